/* One state view for a test file, and the cmocka tear-down that closes it. */
#ifndef TESTS_SUPPORT_VIEW_FIXTURE_H
#define TESTS_SUPPORT_VIEW_FIXTURE_H

#include "tests/support/check.h"
#include "tests/support/view_rig.h"

static struct view_rig rig;

static inline int tear_down(void **state)
{
    (void)state;
    view_rig_close(&rig);
    return 0;
}

#endif

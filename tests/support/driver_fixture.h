/* One ledger driver for a test file, and the cmocka tear-down that closes it. */
#ifndef TESTS_SUPPORT_DRIVER_FIXTURE_H
#define TESTS_SUPPORT_DRIVER_FIXTURE_H

#include "tests/support/check.h"
#include "tests/support/ledger_driver.h"

static struct driver driver;

static inline int tear_down(void **state)
{
    (void)state;
    driver_close(&driver);
    return 0;
}

#endif

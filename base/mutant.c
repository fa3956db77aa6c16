/* Says which built-in fault is active, for builds that have them. */
#include "base/mutant.h"

#ifdef PAYLEDGER_MUTANTS

#include <stdlib.h>
#include <string.h>

/* Set before main(), so threads only read it. */
static const char *active;

__attribute__((constructor)) static void active_read(void)
{
    active = getenv("PAYLEDGER_MUTANT");
}

bool mutant_is_active(const char *name)
{
    /* Comparing the first letter avoids most calls of strcmp, which is slow under a sanitizer. */
    return active != NULL && active[0] == name[0] && strcmp(active, name) == 0;
}

#else

/* An empty translation unit is not C11. */
extern bool mutant_is_absent;
bool mutant_is_absent = true;

#endif

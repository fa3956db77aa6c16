/* A leak: preloaded into a node by test_alarms.py, which then has memory that no part of it owns.
 */
#include <stdlib.h>
#include <string.h>

enum { LEAK_BYTES = 220 * 1000 * 1000 };

static void *volatile lost;

__attribute__((constructor)) static void leak(void)
{
    lost = malloc(LEAK_BYTES);
    if (lost != NULL) {
        memset(lost, 1, LEAK_BYTES);
    }
}

/*
 * Makes one chosen allocation of the product's code fail. Include this in one file of a test that
 * is linked with --wrap for malloc, calloc and realloc.
 */
#ifndef TESTS_SUPPORT_FAILING_MEMORY_H
#define TESTS_SUPPORT_FAILING_MEMORY_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>

static _Thread_local bool memory_may_fail; /* only these threads' allocations count */
static _Atomic long memory_countdown;      /* the allocation that brings it to 0 fails */
static _Atomic bool memory_stays_out;      /* and so do all later ones */

static bool memory_fails(void)
{
    if (!memory_may_fail) {
        return false;
    }
    const long left = atomic_fetch_sub(&memory_countdown, 1) - 1;
    return left == 0 || (left < 0 && atomic_load(&memory_stays_out));
}

/* NOLINTBEGIN: the linker prescribes these names. */
void *__real_malloc(size_t size);
void *__wrap_malloc(size_t size);
void *__wrap_malloc(size_t size)
{
    return memory_fails() ? NULL : __real_malloc(size);
}

void *__real_calloc(size_t count, size_t size);
void *__wrap_calloc(size_t count, size_t size);
void *__wrap_calloc(size_t count, size_t size)
{
    return memory_fails() ? NULL : __real_calloc(count, size);
}

void *__real_realloc(void *old, size_t size);
void *__wrap_realloc(void *old, size_t size);
void *__wrap_realloc(void *old, size_t size)
{
    return memory_fails() ? NULL : __real_realloc(old, size);
}

/* NOLINTEND */

#endif

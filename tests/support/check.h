/*
 * The one header through which tests reach cmocka. Failures print the names of statuses and codes,
 * seeded tests print their seed (PAYLEDGER_SEED replays it).
 */
#ifndef TESTS_SUPPORT_CHECK_H
#define TESTS_SUPPORT_CHECK_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/status.h"
#include "base/u128.h"

/* PAYLEDGER_TEST selects tests by name, with * and ? as wildcards. */
#undef cmocka_run_group_tests
#define cmocka_run_group_tests(tests, setup, teardown)                                             \
    (cmocka_set_test_filter(getenv("PAYLEDGER_TEST")),                                             \
     cmocka_run_group_tests_name(#tests, tests, setup, teardown))

#define check_ok(expression)                                                                       \
    do {                                                                                           \
        enum status check_status_ = (expression);                                                  \
        if (check_status_ != STATUS_OK) {                                                          \
            fail_msg("%s: %s", #expression, status_name(check_status_));                           \
        }                                                                                          \
    } while (0)

#define check_status(expression, wanted)                                                           \
    do {                                                                                           \
        enum status check_status_ = (expression);                                                  \
        if (check_status_ != (wanted)) {                                                           \
            fail_msg("%s: %s, wanted %s", #expression, status_name(check_status_),                 \
                     status_name(wanted));                                                         \
        }                                                                                          \
    } while (0)

/* A temporary directory under $TMPDIR, removed with everything in it by test_dir_remove. */
char *test_dir_make(void);
/* Writes the file of the ledger in `dir`, with its committed state, to a descriptor. */
void test_ledger_copy(const char *dir, int fd);
void test_dir_remove(char *dir);
/* A file of the source tree, whole, with a zero byte behind it: "docs/internals/formats.md". The
 * caller frees it. NULL: there is no such file; size may be NULL. */
char *test_source_read(const char *path, size_t *size);

/* The seed of this run: PAYLEDGER_SEED, or a fresh one; printed once. */
uint64_t test_seed(void);
/* xorshift64*, for tests only. */
uint64_t test_random(uint64_t *state);

#endif

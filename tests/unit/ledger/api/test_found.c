/* The binary form of a query's objects, and the estimate that limits a page. */
#include "ledger/api/found.h"

#include "tests/support/check.h"

static void metadata_counts_once_in_the_estimate(void **state)
{
    (void)state;
    struct account_shown account = {.id = TEXT("alice"),
                                    .currency = TEXT("EUR"),
                                    .overdraft_kind = OVERDRAFT_LIMIT,
                                    .seq = 1,
                                    .changed_seq = 1,
                                    .metadata_seq = 1,
                                    .metadata = TEXT("{\"a\":1}")};
    const struct found found = {.kind = FOUND_ACCOUNT, .account = &account};
    struct buffer answer;
    buffer_init(&answer, 1024);
    const size_t estimate = found_encode(&found, &answer);
    assert_true(estimate > answer.size);
    account.metadata = TEXT("{\"a\":1234}");
    assert_int_equal(found_encode(&found, &answer), estimate + 3);
    buffer_deinit(&answer);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(metadata_counts_once_in_the_estimate)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

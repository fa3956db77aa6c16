/* gateway/render/render.h: users, access, and what a user may not. */
#include "gateway/render/render.h"

#include "base/check.h"
#include "ledger/api/user_shown.h"
#include "tests/support/check.h"
#include "tests/support/render_rig.h"

#define USER                                                                                       \
    "\"id\":\"app\",\"role\":\"operate\",\"accounts\":[\"bank\",\"shop:*\"],\"frozen\":true,"      \
    "\"rate\":0,"                                                                                  \
    "\"keys\":[{\"number\":2,\"until\":" TIME "},{\"number\":5,\"until\":null}],"                  \
    "\"changed_seq\":11"

static struct user a_user(void)
{
    return (struct user){.number = 3,
                         .id = "app",
                         .id_size = 3,
                         .role = ROLE_OPERATE,
                         .frozen = true,
                         .seq = 9,
                         .changed_seq = 11,
                         .patterns_count = 2,
                         .pattern_sizes = {4, 6},
                         .patterns = {"bank", "shop:*"},
                         .keys_made = 5,
                         .keys_count = 2,
                         .keys = {{2, the_time()}, {5, INT64_MAX}}};
}

static void users_show_their_keys(void **state)
{
    (void)state;
    const struct user user = a_user();
    begin("{\"jsonrpc\":\"2.0\",\"id\":7,\"method\":\"user.update\",\"params\":{"
          "\"id\":\"app\",\"frozen\":true}}");
    struct outcome outcome = an_outcome(CODE_OK);
    outcome.kind = COMMAND_USER_UPDATE;
    outcome_write(&call.answer, &outcome);
    user_shown_write(&call.answer, &user, TEXT(""));
    assert_true(render_answer(&call, &out));
    assert_out("{\"jsonrpc\":\"2.0\",\"id\":7,\"result\":{" USER
               ",\"seq\":918274,\"term\":12,\"time\":" TIME ",\"replayed\":false}}");
}

static void lists_of_users_go_on(void **state)
{
    (void)state;
    const struct user user = a_user();
    struct answer_head head = a_head(1);
    head.cursor = 3;
    begin("{\"jsonrpc\":\"2.0\",\"id\":7,\"method\":\"user.list\",\"params\":{\"limit\":1}}");
    answer_head_write(&call.answer, &head);
    scan_finds((struct found){.kind = FOUND_USER, .user = &user});
    assert_true(render_answer(&call, &out));
    assert_out("{\"jsonrpc\":\"2.0\",\"id\":7,\"result\":{\"users\":[{" USER
               "}],\"cursor\":\"3\",\"seq\":42,\"term\":3,\"time\":" TIME "}}");
}

static void who_closes_sees_the_administrators(void **state)
{
    (void)state;
    const struct access_shown access = {
        .closed = true, .admins_count = 2, .admins = {TEXT("ann"), TEXT("ben")}};
    begin("{\"jsonrpc\":\"2.0\",\"id\":7,\"method\":\"access.set\",\"params\":{\"closed\":true}}");
    struct outcome outcome = an_outcome(CODE_OK);
    outcome.kind = COMMAND_ACCESS_SET;
    outcome_write(&call.answer, &outcome);
    access_shown_write(&call.answer, &access);
    assert_true(render_answer(&call, &out));
    assert_has("\"result\":{\"closed\":true,\"admins\":[\"ann\",\"ben\"],\"mandates\":[],"
               "\"mandates_count\":0,\"seq\":918274,");
}

static void a_missing_right_names_the_account_or_the_method(void **state)
{
    (void)state;
    begin_payment();
    struct outcome outcome = an_outcome(CODE_NOT_ALLOWED);
    outcome.seq = 0;
    outcome.field = FIELD_DEBIT;
    outcome.subject = TEXT("alice");
    outcome_write(&call.answer, &outcome);
    assert_false(render_answer(&call, &out));
    assert_out("{\"jsonrpc\":\"2.0\",\"id\":7,\"error\":{\"code\":-32013,"
               "\"message\":\"the user may not pay from alice: that requires the role pay and the "
               "account, or an active mandate in its currency (mandate.list)\",\"data\":{"
               "\"code\":\"not_allowed\",\"param\":\"debit\",\"retryable\":false,"
               "\"recorded\":false,\"account\":\"alice\"}}}");
    buffer_clear(&call.answer);
    buffer_clear(&out);
    outcome.field = FIELD_NONE;
    outcome.subject = TEXT("");
    outcome_write(&call.answer, &outcome);
    assert_false(render_answer(&call, &out));
    assert_has("\"recorded\":false,\"method\":\"payment.create\"}");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(users_show_their_keys),
        cmocka_unit_test(lists_of_users_go_on),
        cmocka_unit_test(who_closes_sees_the_administrators),
        cmocka_unit_test(a_missing_right_names_the_account_or_the_method),
    };
    return cmocka_run_group_tests(tests, render_rig_open, render_rig_close);
}

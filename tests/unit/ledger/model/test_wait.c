/* The forms of a wait for approval: what is read is what was written, and nothing else is read. */
#include "ledger/model/record.h"
#include "ledger/model/wait.h"
#include "tests/support/check.h"
#include "tests/support/ledger_driver.h"

enum { SEQ = 300 };

static struct record record;
static struct command command;

/* Of a payment of one leg that waits under as many rules as there may be. */
static void record_make(struct buffer *out, enum payment_step step, enum payment_status status,
                        enum code code)
{
    struct decision decision = {
        .code = code,
        .seq = SEQ,
        .kind = COMMAND_PAYMENT,
        .wait = {.status = status,
                 .first_seq = step == STEP_NONE ? SEQ : SEQ - 1,
                 .sender = USER_LOCAL + 1,
                 .ends_ns = 9,
                 .count = IN_FORCE_MAX},
        .sides = {{.account = 1, .number = 1, .held_after = 5}, {.account = 2, .number = 1}}};
    for (uint16_t i = 0; i < IN_FORCE_MAX; i++) {
        decision.wait.rules[i] = (struct wait_rule){.seq = 100U + i, .approved = i, .barred = 128};
    }
    command = make_payment(1, "a", "b", 5);
    command.payment.step = (uint8_t)step;
    command.payment.legs[0].debit.number = 1;
    command.payment.legs[0].credit.number = 2;
    decision.sides_count = payment_makes_entries(&command.payment, code, status) ? 2 : 0;
    struct buffer form;
    buffer_init(&form, RECORD_BYTES_MAX);
    command_write(&form, &command);
    buffer_init(out, RECORD_BYTES_MAX);
    record_write(out, (struct text){(const char *)form.data, form.size}, &decision);
    buffer_deinit(&form);
}

/* Where it is read, it is written as the same bytes. */
static bool reads(const struct buffer *bytes, size_t size)
{
    if (record_read_full((struct text){(const char *)bytes->data, size}, SEQ, &record, &command) !=
        STATUS_OK) {
        return false;
    }
    struct buffer again;
    buffer_init(&again, RECORD_BYTES_MAX);
    record_write(&again, record.form, &record.decision);
    assert_int_equal(again.size, size);
    assert_memory_equal(again.data, bytes->data, size);
    buffer_deinit(&again);
    return true;
}

static void only_an_approval_posts(void **state)
{
    (void)state;
    static const struct {
        enum payment_step step;
        enum payment_status status;
        enum code code;
        bool valid;
    } cases[] = {{STEP_NONE, PAYMENT_PENDING, CODE_OK, true},
                 {STEP_APPROVE, PAYMENT_PENDING, CODE_OK, true},
                 {STEP_APPROVE, PAYMENT_APPROVED, CODE_OK, true},
                 {STEP_APPROVE, PAYMENT_REFUSED, CODE_ACCOUNT_FROZEN, true},
                 {STEP_DEADLINE, PAYMENT_LAPSED, CODE_NOT_APPROVED, true},
                 {STEP_NONE, PAYMENT_APPROVED, CODE_OK, false},
                 {STEP_REJECT, PAYMENT_APPROVED, CODE_OK, false},
                 {STEP_REJECT, PAYMENT_REFUSED, CODE_OK, false},
                 {STEP_APPROVE, PAYMENT_PLAIN, CODE_OK, false}};
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        struct buffer bytes;
        record_make(&bytes, cases[i].step, cases[i].status, cases[i].code);
        assert_int_equal(reads(&bytes, bytes.size), cases[i].valid);
        for (size_t bit = 0; cases[i].valid && bit < 8 * bytes.size; bit++) {
            assert_false(reads(&bytes, bit / 8));
            bytes.data[bit / 8] ^= (uint8_t)(1U << bit % 8);
            (void)reads(&bytes, bytes.size);
            bytes.data[bit / 8] ^= (uint8_t)(1U << bit % 8);
        }
        buffer_deinit(&bytes);
    }
}

static void a_view_is_read_whole_or_not_at_all(void **state)
{
    (void)state;
    const struct wait_shown view = {
        .first_seq = SEQ,
        .ends_ns = 9,
        .count = 2,
        .rules = {{"big", 1, 0}, {"fraud", 3, 2, {TEXT("anna"), TEXT("ben")}}}};
    static struct wait_shown read;
    struct buffer bytes;
    buffer_init(&bytes, RECORD_BYTES_MAX);
    wait_shown_write(&bytes, &view);
    for (size_t size = 0; size <= bytes.size; size++) {
        struct reader reader = reader_of(bytes.data, size);
        assert_int_equal(wait_shown_read(&reader, &read), size == bytes.size);
    }
    assert_string_equal(read.rules[1].rule, "fraud");
    assert_true(read.rules[1].need == 3 && text_equal(read.rules[1].by[1], TEXT("ben")));
    buffer_deinit(&bytes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_an_approval_posts),
        cmocka_unit_test(a_view_is_read_whole_or_not_at_all),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

#include "tests/support/check.h"

#include "base/check.h"
#include "ledger/model/command.h"
#include "tests/support/forms.h"

#include <string.h>

static struct forms forms;

static struct command plain_payment(void)
{
    struct command command = {.kind = COMMAND_PAYMENT};
    command.payment = (struct payment){.id = {.bytes = {1, 2, 3}}, .short_form = true};
    command.payment.legs_count = 1;
    command.payment.legs[0] =
        (struct leg){.debit.text = TEXT("alice"), .credit.text = TEXT("shop"), .amount = 1999};
    return command;
}

static enum status read_back(const struct buffer *bytes, size_t size, struct command *command)
{
    /* In memory of its own, so that a read past the end is noticed. */
    uint8_t *copy = malloc(size > 0 ? size : 1);
    assert_non_null(copy);
    if (size > 0) {
        memcpy(copy, bytes->data, size);
    }
    struct reader reader = reader_of(copy, size);
    const enum status status = command_read(&reader, command, NULL);
    free(copy);
    return status;
}

static void a_plain_payment_has_documented_bytes(void **state)
{
    (void)state;
    static const uint8_t wanted[] = {3,   1,   2, 3, 0,   0,   0,   0,   0, 0,    0,   0,
                                     0,   0,   0, 0, 0,   16,  1,   0,   5, 'a',  'l', 'i',
                                     'c', 'e', 0, 4, 's', 'h', 'o', 'p', 0, 0xcf, 0x0f};
    struct buffer out;
    buffer_init(&out, 1024);
    const struct command command = plain_payment();
    command_write(&out, &command);
    assert_int_equal(out.size, sizeof(wanted));
    assert_memory_equal(out.data, wanted, sizeof(wanted));
    buffer_deinit(&out);
}

static void every_command_comes_back_the_same(void **state)
{
    (void)state;
    struct buffer out;
    struct buffer again;
    buffer_init(&out, REQUEST_BYTES_MAX);
    buffer_init(&again, REQUEST_BYTES_MAX);
    forms_init(&forms, test_seed());
    for (int i = 0; i < 3000; i++) {
        struct command command;
        struct command back;
        forms_clear(&forms);
        buffer_clear(&out);
        buffer_clear(&again);
        forms_command(&forms, &command);
        command_write(&out, &command);
        struct reader reader = reader_of(out.data, out.size);
        check_ok(command_read(&reader, &back, NULL));
        assert_int_equal(reader_left(&reader), 0);
        assert_int_equal(back.kind, command.kind);
        command_write(&again, &back);
        assert_int_equal(again.size, out.size);
        assert_memory_equal(again.data, out.data, out.size);
    }
    buffer_deinit(&out);
    buffer_deinit(&again);
}

static void a_payment_keeps_every_field(void **state)
{
    (void)state;
    struct command command = plain_payment();
    struct payment *payment = &command.payment;
    payment->short_form = false;
    payment->has_valid_until = payment->has_effective_at = true;
    payment->has_reference = payment->has_metadata = true;
    payment->valid_until_ns = INT64_MAX;
    payment->effective_at_ns = -5;
    payment->reference = TEXT("invoice 7");
    payment->metadata = TEXT("{\"a\": 1}");
    payment->legs_count = 2;
    payment->legs[1] = (struct leg){.debit.text = TEXT("b"),
                                    .credit.text = TEXT("c"),
                                    .currency.text = TEXT("EUR"),
                                    .amount = AMOUNT_LIMIT - 1};
    struct buffer out;
    buffer_init(&out, 1024);
    command_write(&out, &command);
    struct reader reader = reader_of(out.data, out.size);
    struct command back;
    check_ok(command_read(&reader, &back, NULL));
    assert_true(uuid_equal(&back.payment.id, &payment->id));
    assert_false(back.payment.short_form);
    assert_true(back.payment.has_valid_until && back.payment.has_effective_at);
    assert_true(back.payment.has_reference && back.payment.has_metadata);
    assert_true(back.payment.valid_until_ns == INT64_MAX);
    assert_true(back.payment.effective_at_ns == -5);
    assert_true(text_equal(back.payment.reference, payment->reference));
    assert_true(text_equal(back.payment.metadata, payment->metadata));
    assert_int_equal(back.payment.legs_count, 2);
    assert_int_equal(back.payment.legs[0].currency.text.size, 0);
    assert_true(text_equal(back.payment.legs[1].currency.text, TEXT("EUR")));
    assert_true(back.payment.legs[1].amount == AMOUNT_LIMIT - 1);
    buffer_deinit(&out);
}

static void every_cut_is_refused(void **state)
{
    (void)state;
    struct buffer out;
    buffer_init(&out, REQUEST_BYTES_MAX);
    forms_init(&forms, test_seed());
    forms.legs_max = 3;
    for (int i = 0; i < 100; i++) {
        struct command command;
        forms_clear(&forms);
        buffer_clear(&out);
        forms_command(&forms, &command);
        command_write(&out, &command);
        for (size_t size = 0; size < out.size; size++) {
            check_status(read_back(&out, size, &command), STATUS_INVALID);
        }
    }
    buffer_deinit(&out);
}

/* Offsets in the plain payment: kind 0, id 1-16, flags 17, legs 18, debit 19-25 (no number,
 * then the text), credit 26-31, currency 32, amount 33-34. */
static void damage_is_refused(void **state)
{
    (void)state;
    static const struct {
        size_t at;
        uint8_t value;
    } damages[] = {
        {0, 0},              /* no such kind */
        {18, 0},   {18, 2},  /* no leg; two in the short form */
        {18, 65},            /* more than LEGS_MAX */
        {20, 0},   {20, 65}, /* an empty and a long account id */
        {21, ' '},           /* not in the alphabet */
        {32, 1},             /* a currency's text that does not follow */
        {34, 0},             /* not the shortest varint */
    };
    struct buffer out;
    buffer_init(&out, 1024);
    for (size_t i = 0; i < sizeof(damages) / sizeof(damages[0]); i++) {
        struct command command = plain_payment();
        buffer_clear(&out);
        command_write(&out, &command);
        check_ok(read_back(&out, out.size, &command));
        out.data[damages[i].at] = damages[i].value;
        check_status(read_back(&out, out.size, &command), STATUS_INVALID);
    }
    struct command command;
    memset(out.data + 1, 0, 16); /* the nil id */
    check_status(read_back(&out, out.size, &command), STATUS_INVALID);
    buffer_deinit(&out);
}

/* What a later release may write is told apart from damage. */
static void what_is_newer_is_no_damage(void **state)
{
    (void)state;
    static const struct {
        size_t at;
        uint8_t value;
    } cases[] = {
        {0, COMMAND_KINDS},
        {0, 63}, /* a kind */
        {0, 64 | COMMAND_PAYMENT},
        {17, 128 | 16}, /* signed; extras of a payment */
    };
    struct buffer out;
    buffer_init(&out, 1024);
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        struct command command = plain_payment();
        buffer_clear(&out);
        command_write(&out, &command);
        out.data[cases[i].at] = cases[i].value;
        write_varint(&out, 1024); /* the first flag of the extras that is not in use */
        check_status(read_back(&out, out.size, &command), STATUS_NEWER);
    }
    buffer_deinit(&out);
}

static void the_short_form_has_one_leg(void **state)
{
    (void)state;
    struct buffer out;
    buffer_init(&out, 1024);
    struct command command = plain_payment();
    command.payment.short_form = false;
    command.payment.legs_count = 2;
    command.payment.legs[1] = command.payment.legs[0];
    command_write(&out, &command);
    check_ok(read_back(&out, out.size, &command));
    out.data[17] = 16;
    check_status(read_back(&out, out.size, &command), STATUS_INVALID);
    buffer_deinit(&out);
}

static void amounts_are_in_range(void **state)
{
    (void)state;
    const u128 amounts[] = {0, STORED_AMOUNT_LIMIT, ~(u128)0};
    struct buffer out;
    buffer_init(&out, 1024);
    for (size_t i = 0; i < sizeof(amounts) / sizeof(amounts[0]); i++) {
        struct command command = plain_payment();
        buffer_clear(&out);
        command_write(&out, &command);
        buffer_truncate(&out, out.size - 2);
        write_varint128(&out, amounts[i]);
        check_status(read_back(&out, out.size, &command), STATUS_INVALID);
    }
    buffer_deinit(&out);
}

static void a_command_says_who_sends_it(void **state)
{
    (void)state;
    static const struct sender senders[] = {{1, 1}, {300, 2}, {USER_LOCAL + 3, 0}};
    static const size_t bytes[] = {2, 3, 6};
    struct buffer out;
    buffer_init(&out, 1024);
    struct command command = plain_payment();
    command_write(&out, &command);
    const size_t plain_size = out.size;
    for (size_t i = 0; i < ARRAY_COUNT(senders); i++) {
        struct command back;
        buffer_clear(&out);
        command.sender = senders[i];
        command_write(&out, &command);
        assert_int_equal(out.size, plain_size + bytes[i]);
        check_ok(read_back(&out, out.size, &back));
        assert_int_equal(back.sender.user, senders[i].user);
        assert_int_equal(back.sender.key, senders[i].key);
    }
    buffer_clear(&out);
    command.sender = senders[0];
    command_write(&out, &command);
    out.data[1] = 0; /* nobody has no flag */
    check_status(read_back(&out, out.size, &command), STATUS_INVALID);
    out.data[1] = 1;
    out.data[2] = 0; /* a user has a key */
    check_status(read_back(&out, out.size, &command), STATUS_INVALID);
    buffer_deinit(&out);
}

static void the_head_says_how_many(void **state)
{
    (void)state;
    static const struct {
        uint8_t version, mode;
        uint32_t count;
        bool valid;
    } heads[] = {
        {3, REQUEST_BARRIER, 0, true},      {3, REQUEST_BARRIER, 1, false},
        {3, REQUEST_SINGLE, 1, true},       {3, REQUEST_SINGLE, 0, false},
        {3, REQUEST_SINGLE, 2, false},      {3, REQUEST_INDEPENDENT, BATCH_ITEMS_MAX, true},
        {3, REQUEST_INDEPENDENT, 0, false}, {3, REQUEST_INDEPENDENT, BATCH_ITEMS_MAX + 1, false},
        {3, REQUEST_ATOMIC, 1, true},       {3, 6, 1, false},
        {2, REQUEST_SINGLE, 1, false},      {4, REQUEST_SINGLE, 1, false},
    };
    for (size_t i = 0; i < sizeof(heads) / sizeof(heads[0]); i++) {
        struct buffer out;
        buffer_init(&out, 64);
        write_u8(&out, heads[i].version);
        write_u8(&out, heads[i].mode);
        write_varint(&out, heads[i].count);
        struct reader reader = reader_of(out.data, out.size);
        enum request_mode mode = REQUEST_BARRIER;
        uint32_t count = 77;
        check_status(request_read_head(&reader, &mode, &count),
                     heads[i].valid ? STATUS_OK : STATUS_INVALID);
        assert_int_equal(count, heads[i].valid ? heads[i].count : 77);
        if (heads[i].valid) {
            struct buffer again;
            buffer_init(&again, 64);
            request_write_head(&again, mode, count);
            assert_int_equal(again.size, out.size);
            assert_memory_equal(again.data, out.data, out.size);
            buffer_deinit(&again);
        }
        buffer_deinit(&out);
    }
}

static void accounts_are_seen_ahead(void **state)
{
    (void)state;
    struct buffer out;
    buffer_init(&out, 4096);
    struct command command = {.kind = COMMAND_PAYMENT,
                              .payment = {.id = {{1}}, .short_form = true, .legs_count = 1}};
    struct leg *leg = &command.payment.legs[0];
    leg->debit.text = TEXT("alice");
    leg->credit.text = TEXT("shop");
    leg->amount = 1999;
    command_write(&out, &command);
    leg->currency.text = TEXT("EUR");
    command_write(&out, &command);
    leg->debit = (struct ref){.number = 7};
    leg->credit = (struct ref){.number = 300};
    leg->currency = (struct ref){0};
    command.sender = (struct sender){.user = 300, .key = 1};
    command_write(&out, &command);
    struct reader reader = reader_of(out.data, out.size);
    struct ref accounts[2];
    for (uint32_t i = 0; i < 2; i++) {
        assert_true(payment_accounts_peek(&reader, accounts));
        assert_true(text_equal(accounts[0].text, TEXT("alice")));
        assert_true(text_equal(accounts[1].text, TEXT("shop")));
    }
    assert_true(payment_accounts_peek(&reader, accounts));
    assert_int_equal(accounts[0].number, 7);
    assert_int_equal(accounts[1].number, 300);
    assert_int_equal(reader_left(&reader), 0);
    buffer_deinit(&out);
}

static void a_request_costs_its_legs(void **state)
{
    (void)state;
    const struct command plain = plain_payment();
    struct command split = plain;
    split.payment.short_form = false;
    split.payment.legs_count = 2;
    split.payment.legs[1] = split.payment.legs[0];
    struct buffer out;
    buffer_init(&out, 4096);
    request_write_head(&out, REQUEST_INDEPENDENT, 4);
    for (uint32_t i = 0; i < 5; i++) { /* the fifth is not part of the request */
        command_write(&out, i == 2 ? &split : &plain);
    }
    assert_int_equal(request_cost(text_in(&out)), 5);
    buffer_deinit(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_request_costs_its_legs),
        cmocka_unit_test(accounts_are_seen_ahead),
        cmocka_unit_test(a_command_says_who_sends_it),
        cmocka_unit_test(a_plain_payment_has_documented_bytes),
        cmocka_unit_test(every_command_comes_back_the_same),
        cmocka_unit_test(a_payment_keeps_every_field),
        cmocka_unit_test(every_cut_is_refused),
        cmocka_unit_test(damage_is_refused),
        cmocka_unit_test(what_is_newer_is_no_damage),
        cmocka_unit_test(the_short_form_has_one_leg),
        cmocka_unit_test(amounts_are_in_range),
        cmocka_unit_test(the_head_says_how_many),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

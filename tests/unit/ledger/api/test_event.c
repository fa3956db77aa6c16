/* Types and cursors of events, and their form. */
#include "ledger/api/event.h"

#include "base/check.h"
#include "base/system/clock.h"
#include "ledger/model/commands.h"
#include "tests/support/check.h"
#include "tests/support/forms.h"

#include <string.h>

static void each_type_has_a_name_of_its_own(void **state)
{
    (void)state;
    uint32_t count = 0;
    for (uint32_t type = 0; type <= EVENT_TYPES; type++) {
        const char *name = event_type_name(type);
        if (name != NULL) {
            const char *point = strchr(name, '.');
            assert_true(point != NULL && point != name && point[1] != '\0');
            assert_int_equal(event_type_find(text_of(name)), type);
            count++;
        }
    }
    assert_int_equal(count, COMMAND_KINDS - 1 + EVENT_TYPES - EVENT_HELD);
    assert_int_equal(event_type_find(TEXT("payment.stolen")), 0);
    assert_int_equal(event_type_find(TEXT("")), 0);
}

static void the_type_of_a_payment_is_what_its_seq_made_of_it(void **state)
{
    (void)state;
    struct decision decision = {.kind = COMMAND_PAYMENT, .code = CODE_OK};
    struct payment payment = {.legs_count = 1};
    assert_string_equal(event_type_name(event_type_of(&decision, &payment)), "payment.posted");
    payment.kind = KIND_CAPTURE;
    assert_string_equal(event_type_name(event_type_of(&decision, &payment)), "payment.posted");
    payment = (struct payment){.kind = KIND_HOLD};
    assert_string_equal(event_type_name(event_type_of(&decision, &payment)), "payment.held");
    payment = (struct payment){.kind = KIND_RELEASE};
    assert_string_equal(event_type_name(event_type_of(&decision, &payment)), "payment.released");
    payment.kind = KIND_END;
    assert_string_equal(event_type_name(event_type_of(&decision, &payment)), "payment.expired");
    decision.code = CODE_OVERFLOW;
    assert_string_equal(event_type_name(event_type_of(&decision, &payment)), "payment.refused");
    decision = (struct decision){.kind = COMMAND_ACCOUNT_OPEN};
    assert_string_equal(event_type_name(event_type_of(&decision, NULL)), "account.opened");
}

/* Clients keep them for years. */
static void cursors_are_those_of_the_document(void **state)
{
    (void)state;
    static const struct {
        uint64_t seq;
        const char *time;
        const char *cursor;
    } vectors[] = {{6, "2026-12-17T15:00:00.123Z", "6-c8395d08"},
                   {5, "2026-12-17T14:59:00Z", "5-656013a3"},
                   {9, "2026-12-17T15:20:00Z", "9-b00e0cca"},
                   {0, "1970-01-01T00:00:00Z", "0-daeda3e9"}};
    for (size_t i = 0; i < ARRAY_COUNT(vectors); i++) {
        int64_t time_ns = 0;
        char text[EVENT_CURSOR_BYTES];
        struct event_cursor parsed;
        assert_true(time_parse(text_of(vectors[i].time), &time_ns));
        const struct event_cursor cursor = event_cursor_of(vectors[i].seq, time_ns, CODE_OK);
        event_cursor_format(&cursor, text);
        assert_string_equal(text, vectors[i].cursor);
        assert_true(event_cursor_parse(text_of(text), &parsed));
        assert_true(parsed.seq == cursor.seq && parsed.check == cursor.check);
        assert_true(event_cursor_of(cursor.seq, time_ns, CODE_OVERFLOW).check != cursor.check);
        assert_true(event_cursor_of(cursor.seq, time_ns + 1, CODE_OK).check != cursor.check);
    }
}

static void what_is_no_cursor_is_refused(void **state)
{
    (void)state;
    static const char *const others[] = {"",
                                         "6",
                                         "-c8395d08",
                                         "6-",
                                         "6-c8395d0",
                                         "6-C8395D08",
                                         "6-c8395d08 ",
                                         "06-c8395d08",
                                         "6_c8395d08",
                                         "6-c8395d0g",
                                         "x-c8395d08",
                                         "6-c8395d088",
                                         "-6-c8395d08",
                                         "9007199254740992-c8395d08"};
    struct event_cursor cursor = {.seq = 7, .check = 8};
    for (size_t i = 0; i < ARRAY_COUNT(others); i++) {
        if (event_cursor_parse(text_of(others[i]), &cursor)) {
            fail_msg("'%s' is no cursor", others[i]);
        }
        assert_true(cursor.seq == 7 && cursor.check == 8);
    }
}

static void forms_come_back_as_they_were(void **state)
{
    (void)state;
    static struct forms forms;
    static struct event_shown event;
    static struct event_shown back;
    struct buffer out;
    struct buffer again;
    forms_init(&forms, test_seed());
    buffer_init(&out, REQUEST_BYTES_MAX);
    buffer_init(&again, REQUEST_BYTES_MAX);
    for (int round = 0; round < 3000; round++) {
        forms_clear(&forms);
        buffer_clear(&out);
        buffer_clear(&again);
        event = (struct event_shown){.seq = 1 + forms_below(&forms, SEQ_MAX)};
        forms_command(&forms, &event.command);
        event.type = event.command.kind;
        if (event.command.kind == COMMAND_PAYMENT) {
            forms_payment_shown(&forms, &event.payment);
            event.type = event.payment.outcome.code == CODE_OK ? EVENT_HELD : EVENT_REFUSED;
            event.holds = event.type == EVENT_HELD;
            for (uint32_t i = 0; i < 2 * event.payment.payment.legs_count; i++) {
                event.held[i] = forms_counter(&forms);
            }
        }
        event_shown_write(&out, &event);
        struct reader reader = reader_of(out.data, out.size);
        check_ok(event_shown_read(&reader, &back));
        assert_int_equal(reader_left(&reader), 0);
        event_shown_write(&again, &back);
        assert_int_equal(out.size, again.size);
        assert_memory_equal(out.data, again.data, out.size);
        reader = reader_of(out.data, out.size - 1);
        check_status(event_shown_read(&reader, &back), STATUS_INVALID);
    }
    buffer_deinit(&out);
    buffer_deinit(&again);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_type_has_a_name_of_its_own),
        cmocka_unit_test(the_type_of_a_payment_is_what_its_seq_made_of_it),
        cmocka_unit_test(cursors_are_those_of_the_document),
        cmocka_unit_test(what_is_no_cursor_is_refused),
        cmocka_unit_test(forms_come_back_as_they_were),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

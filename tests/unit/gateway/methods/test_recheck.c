/* Requests that other nodes forward are held to the rules for clients. */
#include "base/system/clock.h"
#include "gateway/methods/recheck.h"
#include "ledger/model/command.h"
#include "tests/support/check.h"

#include <string.h>

enum { NODE = 3 };

static struct payment plain(void)
{
    return (struct payment){.id = {{1}},
                            .short_form = true,
                            .reference = TEXT(""),
                            .metadata = TEXT(""),
                            .legs_count = 1,
                            .legs = {{.debit.text = TEXT("a"),
                                      .credit.text = TEXT("b"),
                                      .currency.text = TEXT("EUR"),
                                      .amount = 1}}};
}

/* The payment stands between two that are fine. */
static bool passes(const struct payment *payment)
{
    struct json_scan scan;
    struct buffer request;
    struct command command = {.kind = COMMAND_PAYMENT, .payment = plain()};
    recheck_init(&scan);
    buffer_init(&request, 64 * 1024);
    request_write_head(&request, REQUEST_INDEPENDENT, 3);
    command_write(&request, &command);
    command.payment = *payment;
    command_write(&request, &command);
    command.payment = plain();
    command_write(&request, &command);
    struct text bytes = {(const char *)request.data, request.size};
    const bool passed = request_recheck(&scan, NODE, bytes);
    bytes.size -= 1;
    assert_false(request_recheck(&scan, NODE, bytes));
    write_u8(&request, 0);
    bytes = (struct text){(const char *)request.data, request.size};
    assert_false(request_recheck(&scan, NODE, bytes));
    buffer_deinit(&request);
    json_scan_deinit(&scan);
    return passed;
}

static bool sender_passes(uint64_t user)
{
    struct json_scan scan;
    struct buffer request;
    const struct command command = {
        .kind = COMMAND_PAYMENT, .sender = {.user = user}, .payment = plain()};
    recheck_init(&scan);
    buffer_init(&request, 64 * 1024);
    request_write_head(&request, REQUEST_SINGLE, 1);
    command_write(&request, &command);
    const bool passed =
        request_recheck(&scan, NODE, (struct text){(const char *)request.data, request.size});
    buffer_deinit(&request);
    json_scan_deinit(&scan);
    return passed;
}

static void a_node_speaks_for_its_own_administrator_alone(void **state)
{
    (void)state;
    assert_true(sender_passes(0));
    assert_true(sender_passes(USER_LOCAL + NODE));
    assert_false(sender_passes(USER_LOCAL + 2));
}

static void times_have_a_text(void **state)
{
    (void)state;
    static const struct {
        int64_t time_ns;
        bool passes;
    } times[] = {
        {0, true}, {TIME_NS_MAX, true}, {-1, false}, {TIME_NS_MAX + 1, false}, {INT64_MIN, false}};
    for (size_t i = 0; i < ARRAY_COUNT(times); i++) {
        struct payment payment = plain();
        payment.has_valid_until = true;
        payment.valid_until_ns = times[i].time_ns;
        assert_int_equal(passes(&payment), times[i].passes);
        payment = plain();
        payment.has_effective_at = true;
        payment.effective_at_ns = times[i].time_ns;
        assert_int_equal(passes(&payment), times[i].passes);
    }
}

static void references_are_text(void **state)
{
    (void)state;
    struct payment payment = plain();
    payment.has_reference = true;
    payment.reference = TEXT("inv \xc3\xa9 \"7\"");
    assert_true(passes(&payment));
    payment.reference = TEXT("inv \xc3");
    assert_false(passes(&payment));
    payment.reference = TEXT("a\nb");
    assert_true(passes(&payment));
    payment.reference = TEXT("a\0b");
    assert_false(passes(&payment));
}

static void metadata_is_a_json_object(void **state)
{
    (void)state;
    const struct {
        struct text metadata;
        bool passes;
    } all[] = {{TEXT("{}"), true},
               {TEXT("{ \"n\" : 1.50, \"a\":[] }"), true},
               {TEXT("[]"), false},
               {TEXT("{}{}"), false},
               {TEXT("{} "), false},
               {TEXT("{\"a\":01}"), false},
               {TEXT("{\"a\":1,\"a\":1}"), false},
               {TEXT("{\"a\":\"\xff\"}"), false},
               {TEXT("{\"a\":\"\\u0000\"}"), false},
               /* As deep as a client's may be, with the envelope and its params around it. */
               {TEXT("{\"a\":[[[[[[[[[[[[[]]]]]]]]]]]]]}"), true},
               {TEXT("{\"a\":[[[[[[[[[[[[[[]]]]]]]]]]]]]]}"), false}};
    for (size_t i = 0; i < ARRAY_COUNT(all); i++) {
        struct payment payment = plain();
        payment.has_metadata = true;
        payment.metadata = all[i].metadata;
        if (passes(&payment) != all[i].passes) {
            fail_msg("%s", all[i].metadata.data);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_node_speaks_for_its_own_administrator_alone),
        cmocka_unit_test(times_have_a_text),
        cmocka_unit_test(references_are_text),
        cmocka_unit_test(metadata_is_a_json_object),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

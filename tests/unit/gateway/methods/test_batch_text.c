#include "gateway/methods/batch_text.h"

#include "base/check.h"
#include "tests/support/batch_ways.h"
#include "tests/support/check.h"

#define HEAD  "{\"jsonrpc\":\"2.0\",\"id\":7,\"method\":\"payment.batch\",\"params\":"
#define ID    "\"id\":\"0198d2c4-a0f0-7c3e-9b1f-5a1122334455\""
#define SIDES "\"debit\":\"alice\",\"credit\":\"shop\""
#define ITEM  "{" ID "," SIDES ",\"amount\":\"1999\"}"
#define MODE  "\"mode\":\"independent\""

static bool taken(const char *text)
{
    return batch_ways_agree(text_of(text));
}

static void plain_batches_are_taken(void **state)
{
    (void)state;
    static const char *const texts[] = {
        HEAD "{" MODE ",\"items\":[" ITEM "]}}",
        HEAD "{" MODE ",\"items\":[" ITEM "," ITEM "]}}", /* one id twice: the ledger's business */
        HEAD "{\"items\":[" ITEM "],\"mode\":\"atomic\"}}",
        HEAD "{" MODE ",\"results\":\"refused\",\"items\":[" ITEM "]}}",
        HEAD "{\"mode\":\"atomic\",\"results\":\"refused\",\"items\":[" ITEM "]}}",
        HEAD "{\"results\":\"all\"," MODE ",\"items\":[" ITEM "]}}",
        HEAD "{" MODE ",\"items\":[{\"currency\":\"EUR\",\"amount\":\"1\"," SIDES "," ID "}]}}",
        HEAD "{" MODE ",\"items\":[{" ID "," SIDES
             ",\"amount\":\"5192296858534827628530496329220095\"}]}}",
        "{\"jsonrpc\":\"2.0\",\"id\":\"a b\",\"method\":\"payment.batch\",\"params\":{" MODE
        ",\"items\":[" ITEM "]}}",
        "{ \"jsonrpc\" : \"2.0\" , \"id\" : -7 ,\n\"method\" :\t\"payment.batch\" ,\r\n"
        "\"params\" : { \"mode\" : \"independent\" , \"items\" : [ { " ID " , " SIDES
        " , \"amount\" : \"1\" } ] } }",
    };
    for (size_t i = 0; i < ARRAY_COUNT(texts); i++) {
        if (!taken(texts[i])) {
            fail_msg("not taken: %s", texts[i]);
        }
    }
}

static void all_else_is_left_to_the_long_way(void **state)
{
    (void)state;
    static const char *const texts[] = {
        "",
        "{",
        "[" HEAD "{" MODE ",\"items\":[" ITEM "]}}]",
        HEAD "{" MODE ",\"items\":[" ITEM "]}}}",
        HEAD "{" MODE ",\"items\":[" ITEM "]}",
        HEAD "{" MODE ",\"items\":[" ITEM "]},\"more\":1}",
        HEAD "{" MODE ",\"items\":[" ITEM "],\"more\":\"1\"}}",
        HEAD "{" MODE "," MODE ",\"items\":[" ITEM "]}}",
        HEAD "{" MODE ",\"items\":[" ITEM "],\"items\":[" ITEM "]}}",
        HEAD "{" MODE ",\"items\":[]}}",
        HEAD "{" MODE ",\"items\":[" ITEM ",]}}",
        HEAD "{\"items\":[" ITEM "]}}",
        HEAD "{\"mode\":\"other\",\"items\":[" ITEM "]}}",
        HEAD "{" MODE ",\"results\":\"some\",\"items\":[" ITEM "]}}",
        HEAD "{" MODE ",\"items\":[{}]}}",
        HEAD "{" MODE ",\"items\":[{" ID "," SIDES "}]}}",
        HEAD "{" MODE ",\"items\":[{" ID "," ID "," SIDES ",\"amount\":\"1\"}]}}",
        HEAD "{" MODE ",\"items\":[{" ID "," SIDES ",\"amount\":1}]}}",
        HEAD "{" MODE ",\"items\":[{" ID "," SIDES ",\"amount\":\"0\"}]}}",
        HEAD "{" MODE ",\"items\":[{" ID "," SIDES ",\"amount\":\"01\"}]}}",
        HEAD "{" MODE ",\"items\":[{" ID "," SIDES
             ",\"amount\":\"5192296858534827628530496329220096\"}]}}",
        HEAD "{" MODE ",\"items\":[{" ID "," SIDES ",\"amount\":\"1\",\"currency\":\"eur\"}]}}",
        HEAD "{" MODE ",\"items\":[{" ID ",\"debit\":\"\\u0061\",\"credit\":\"b\","
             "\"amount\":\"1\"}]}}",
        HEAD "{" MODE ",\"items\":[{" ID ",\"debit\":\"\xC3\xA9\",\"credit\":\"b\","
             "\"amount\":\"1\"}]}}",
        HEAD "{" MODE ",\"items\":[{\"id\":\"00000000-0000-0000-0000-000000000000\"," SIDES
             ",\"amount\":\"1\"}]}}",
        "{\"jsonrpc\":\"2.0\",\"id\":1.5,\"method\":\"payment.batch\",\"params\":{" MODE
        ",\"items\":[" ITEM "]}}",
        "{\"jsonrpc\":\"2.0\",\"method\":\"payment.batch\",\"params\":{" MODE ",\"items\":[" ITEM
        "]}}",
        "{\"jsonrpc\":\"2.0\",\"id\":7,\"method\":\"payment.create\",\"params\":" ITEM "}",
    };
    for (size_t i = 0; i < ARRAY_COUNT(texts); i++) {
        if (taken(texts[i])) {
            fail_msg("taken: %s", texts[i]);
        }
    }
}

static void as_many_items_as_a_batch_may_have(void **state)
{
    (void)state;
    struct buffer text;
    buffer_init(&text, MESSAGE_BYTES_MAX);
    for (uint32_t count = BATCH_ITEMS_MAX; count <= BATCH_ITEMS_MAX + 1; count++) {
        buffer_clear(&text);
        write_format(&text, "%s{%s,\"items\":[%s", HEAD, MODE, ITEM);
        for (uint32_t i = 1; i < count; i++) {
            write_format(&text, ",%s", ITEM);
        }
        write_format(&text, "]}}");
        assert_false(text.failed);
        const bool is_taken =
            batch_ways_agree((struct text){.data = (const char *)text.data, .size = text.size});
        assert_int_equal(is_taken, count == BATCH_ITEMS_MAX);
    }
    buffer_deinit(&text);
}

#define LEG  "{" SIDES ",\"amount\":\"1\"}"
#define LEGS "\"legs\":[" LEG ",{\"currency\":\"EUR\"," SIDES ",\"amount\":\"2\"}]"

/* The item stands between two plain ones, which must not inherit its fields. */
static bool item_taken(const char *mode, const char *members)
{
    struct buffer text;
    buffer_init(&text, MESSAGE_BYTES_MAX);
    write_format(&text, HEAD "{\"items\":[" ITEM ",{" ID ",%s}," ITEM "],\"mode\":\"%s\"}}",
                 members, mode);
    const bool is_taken = batch_ways_agree(text_in(&text));
    buffer_deinit(&text);
    return is_taken;
}

static void orders_are_taken_unless_unusual(void **state)
{
    (void)state;
    static const struct {
        bool taken;
        const char *members;
    } cases[] = {
        {true, LEGS},
        {true, "\"legs\" : [ " LEG " ] , \"metadata\" : { } , \"reference\" : \"r\" "},
        {true, SIDES ",\"amount\":\"1\",\"reference\":\" odd\x7f\""},
        {true, LEGS ",\"metadata\":{\"\\u00e9\":[1.5,null,{\"a\":\"}\xC3\xA9\\\"\"}]}"},
        {false, "\"legs\":[]"},
        {false, "\"legs\":[" LEG ",]"},
        {false, "\"legs\":[{" SIDES "}]"},
        {false, "\"legs\":[{" SIDES "," SIDES ",\"amount\":\"1\"}]"},
        {false, "\"legs\":[{" SIDES ",\"amount\":\"1\",\"up_to\":true}]"},
        {false, LEGS "," LEGS},
        {false, LEGS ",\"amount\":\"1\""},
        {false, "\"currency\":\"EUR\"," LEGS},
        {false, LEGS ",\"reference\":\"\""},
        {false, LEGS ",\"reference\":\"a\\\"\""},
        {false, LEGS ",\"reference\" \"r\""},
        {false, LEGS ",\"metadata\":null"},
        {false, LEGS ",\"metadata\":[]"},
        {false, LEGS ",\"metadata\":{\"a\":1,\"\\u0061\":2}"},
        {false, LEGS ",\"metadata\":{\"a\":\"\xC3\"}"},
        {false, LEGS ",\"metadata\":{\"a\":01}"},
        {true, LEGS ",\"metadata\":{\"a\":[[[[[[[[[[[]]]]]]]]]]]}"},
        {false, LEGS ",\"metadata\":{\"a\":[[[[[[[[[[[[]]]]]]]]]]]]}"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        if (item_taken("atomic", cases[i].members) != cases[i].taken ||
            item_taken("independent", cases[i].members) != cases[i].taken) {
            fail_msg("wrong parser: %s", cases[i].members);
        }
    }
}

/* An item with `part` repeated between `before` and `after`. */
static bool repeated_taken(const char *before, const char *part, size_t count, const char *after)
{
    struct buffer members;
    buffer_init(&members, MESSAGE_BYTES_MAX);
    write_format(&members, "%s", before);
    for (size_t i = 0; i < count; i++) {
        write_format(&members, "%s", part);
    }
    write_bytes(&members, after, strlen(after) + 1);
    const bool is_taken = item_taken("atomic", (const char *)members.data);
    buffer_deinit(&members);
    return is_taken;
}

static void orders_are_taken_up_to_their_limits(void **state)
{
    (void)state;
    const size_t note_max = METADATA_BYTES_MAX - strlen("{\"a\":\"\"}");
    for (size_t more = 0; more <= 1; more++) {
        assert_int_equal(repeated_taken("\"legs\":[" LEG, "," LEG, LEGS_MAX - 1 + more, "]"),
                         !more);
        assert_int_equal(
            repeated_taken(LEGS ",\"reference\":\"", "r", REFERENCE_BYTES_MAX + more, "\""), !more);
        assert_int_equal(
            repeated_taken(LEGS ",\"metadata\":{\"a\":\"", "x", note_max + more, "\"}"), !more);
    }
}

static void too_many_values_are_left_to_the_general_parser(void **state)
{
    (void)state;
    enum { VALUES = 2000 };
    struct buffer item;
    struct buffer text;
    buffer_init(&item, MESSAGE_BYTES_MAX);
    buffer_init(&text, MESSAGE_BYTES_MAX);
    write_format(&item, "{" ID "," LEGS ",\"metadata\":{\"a\":[0");
    for (int i = 0; i < VALUES; i++) {
        write_format(&item, ",0");
    }
    write_format(&item, "]}},");
    write_format(&text, HEAD "{" MODE ",\"items\":[");
    for (int i = 0; i <= MESSAGE_BYTES_MAX / JSON_BYTES_PER_VALUE / VALUES; i++) {
        write_bytes(&text, item.data, item.size);
    }
    write_format(&text, ITEM "]}}");
    assert_false(text.failed);
    assert_false(batch_ways_agree(text_in(&text)));
    buffer_deinit(&item);
    buffer_deinit(&text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(plain_batches_are_taken),
        cmocka_unit_test(all_else_is_left_to_the_long_way),
        cmocka_unit_test(as_many_items_as_a_batch_may_have),
        cmocka_unit_test(orders_are_taken_unless_unusual),
        cmocka_unit_test(orders_are_taken_up_to_their_limits),
        cmocka_unit_test(too_many_values_are_left_to_the_general_parser),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

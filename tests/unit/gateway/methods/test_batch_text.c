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
        HEAD "{" MODE ",\"items\":[{" ID "," SIDES ",\"amount\":\"1\",\"reference\":\"r\"}]}}",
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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(plain_batches_are_taken),
        cmocka_unit_test(all_else_is_left_to_the_long_way),
        cmocka_unit_test(as_many_items_as_a_batch_may_have),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

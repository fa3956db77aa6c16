#include "cli/batch/batch_file.h"

#include "tests/support/check.h"

#include <stdio.h>
#include <string.h>

#define ID       "0198d2c4-a0f0-7c3e-9b1f-5a1122334455"
#define OTHER_ID "0198d2c4-a0f0-7c3e-9b1f-5a1122334456"
#define PAYS     "\"debit\":\"e1\",\"credit\":\"e2\",\"amount\":\"500\""
#define OWN(id)  "{\"id\":\"" id "\"," PAYS "}"

static struct batch_file file;
static char error[BATCH_ERROR_BYTES];

static bool scale_of(void *data, struct text currency, uint8_t *scale)
{
    (void)data;
    *scale = 2;
    return text_equal(currency, TEXT("EUR"));
}

/* Accounts that begin with 'e' are in EUR; there are no others. */
static enum status currency_of(void *data, struct text debit, struct text credit,
                               char code[CURRENCY_CODE_BYTES_MAX + 1])
{
    (void)data;
    if (debit.data[0] != 'e' && credit.data[0] != 'e') {
        return STATUS_NOT_FOUND;
    }
    (void)snprintf(code, CURRENCY_CODE_BYTES_MAX + 1, "EUR");
    return STATUS_OK;
}

static enum status parse(const char *text, const char *name)
{
    const struct batch_options options = {.name = name, .scale = scale_of, .currency = currency_of};
    return batch_file_parse(&file, text_of(text), &options, error);
}

static void check_json(uint32_t index, uint64_t line, const char *wanted)
{
    const struct batch_item item = batch_file_item(&file, index);
    struct buffer json;
    buffer_init(&json, 4096);
    batch_item_write(&file, &item, (struct batch_try){item.number, 0}, &json);
    assert_int_equal(item.line, line);
    if (!text_equal((struct text){(const char *)json.data, json.size}, text_of(wanted))) {
        fail_msg("%.*s is not %s", (int)json.size, (const char *)json.data, wanted);
    }
    buffer_deinit(&json);
}

static void check_named(const char *text, const char *name, const char *what)
{
    check_status(parse(text, name), STATUS_INVALID);
    if (strstr(error, what) == NULL) {
        fail_msg("'%s' does not say '%s'", error, what);
    }
}

static void check_refused(const char *text, const char *what)
{
    check_named(text, "n", what);
}

static void test_csv_amounts_become_minor_units(void **state)
{
    (void)state;
    check_ok(parse("\xef\xbb\xbfid,debit,credit,amount,currency,reference,valid_until\r\n" ID
                   ",alice,shop,19.99,EUR,\"a \"\"b\"\", c\",2026-11-23T10:15:30Z\r\n\n" OTHER_ID
                   ",alice,shop,7.00,EUR,,2026-11-24T00:00:00Z",
                   NULL));
    assert_int_equal(file.items_count, 2);
    check_json(0, 2,
               "{\"id\":\"" ID "\",\"debit\":\"alice\",\"credit\":\"shop\",\"amount\":\"1999\","
               "\"currency\":\"EUR\",\"reference\":\"a \\\"b\\\", c\","
               "\"valid_until\":\"2026-11-23T10:15:30.000000000Z\"}");
    check_json(1, 4,
               "{\"id\":\"" OTHER_ID
               "\",\"debit\":\"alice\",\"credit\":\"shop\",\"amount\":\"700\","
               "\"currency\":\"EUR\",\"valid_until\":\"2026-11-24T00:00:00.000000000Z\"}");
    batch_file_deinit(&file);
}

static void test_json_lines_go_out_as_they_are(void **state)
{
    (void)state;
    check_ok(parse("{ \"id\" : \"" ID "\", " PAYS " }\n", NULL));
    check_json(0, 1, "{ \"id\" : \"" ID "\", " PAYS " }");
    batch_file_deinit(&file);
}

#define CSV_HEAD "debit,credit,amount,currency,reference\n"

/* The ids of a file's first attempts, in the order of its lines. */
static uint32_t ids_of(const char *text, const char *name, struct uuid *ids)
{
    check_ok(parse(text, name));
    const uint32_t count = file.items_count;
    for (uint32_t i = 0; i < count; i++) {
        const struct batch_item item = batch_file_item(&file, i);
        ids[i] = batch_item_id(&item, (struct batch_try){item.number, 0});
    }
    batch_file_deinit(&file);
    return count;
}

/* Programs write null for what is not there: the line is known and sent as if it said nothing. */
static void test_an_id_of_null_is_none(void **state)
{
    (void)state;
#define NOTE ",\"metadata\":{\"id\":null,\"a\":\"\\\"{\"}"
    static const char *const lines[] = {
        "{" PAYS NOTE "}",
        "{\"id\":null," PAYS NOTE "}",
        "{ \"id\" : null , " PAYS NOTE "}",
        "{" PAYS NOTE ",\"id\":null}",
        "{" PAYS ",\"id\": null" NOTE "}",
    };
    struct uuid first;
    struct uuid id;
    char text[UUID_TEXT_BYTES];
    char wanted[256];
    assert_int_equal(ids_of(lines[0], "n", &first), 1);
    uuid_format(&first, text);
    for (size_t i = 0; i < ARRAY_COUNT(lines); i++) {
        assert_int_equal(ids_of(lines[i], "n", &id), 1);
        assert_true(uuid_equal(&id, &first));
        (void)snprintf(wanted, sizeof wanted, "{\"id\":\"%s\",%s%s", text, i == 2 ? "  " : "",
                       lines[0] + 1);
        check_ok(parse(lines[i], "n"));
        check_json(0, 1, wanted);
        batch_file_deinit(&file);
    }
    check_refused("{\"id\":null}", "must be a JSON object with the params");
    check_refused("{\"\\u0069d\":null," PAYS "}", "id");
}

static void test_a_line_is_known_by_what_it_pays(void **state)
{
    (void)state;
    struct uuid ids[3];
    struct uuid other[4];
    assert_int_equal(
        ids_of(CSV_HEAD "ea,b,5.00,EUR,\nea,b,6.00,EUR,\nea,b,5.00,EUR,r\n", "may", ids), 3);
    /* Moved, inserted, with other columns and notes. */
    assert_int_equal(ids_of("amount,debit,credit,currency,reference,effective_at\r\n"
                            "6.00,ea,b,EUR,,\r\n\r\n7.00,ea,b,EUR,,\r\n"
                            "\"5.00\",ea,b,EUR,r,2026-11-23T10:15:30Z\r\n5.00,ea,b,EUR,,",
                            "may", other),
                     4);
    assert_true(uuid_equal(&other[0], &ids[1]));
    assert_true(uuid_equal(&other[2], &ids[2]));
    assert_true(uuid_equal(&other[3], &ids[0]));
    /* As JSON: the short form and legs, with and without the currency, with notes. */
    assert_int_equal(
        ids_of("{\"debit\":\"ea\",\"credit\":\"b\",\"amount\":\"500\",\"currency\":\"EUR\"}\n"
               "{\"metadata\":{\"a\":1},\"amount\":\"600\",\"debit\":\"ea\",\"credit\":\"b\"}\n"
               "{\"legs\":[{\"debit\":\"ea\",\"credit\":\"b\",\"amount\":\"500\"}],"
               "\"reference\":\"r\",\"currency\":null}\n",
               "may", other),
        3);
    for (int i = 0; i < 3; i++) {
        assert_true(uuid_equal(&other[i], &ids[i]));
    }
    /* Another name, account, amount, reference: another payment. Nothing moves between texts. */
    const char *const others[] = {"ea,b,5.01,EUR,", "ea,bc,5.00,EUR,", "eab,b,5.00,EUR,",
                                  "ea,b,5.00,EUR,q"};
    for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++) {
        char text[128];
        (void)snprintf(text, sizeof(text), CSV_HEAD "%s", others[i]);
        assert_int_equal(ids_of(text, "may", other), 1);
        assert_false(uuid_equal(&other[0], &ids[0]));
    }
    assert_int_equal(ids_of(CSV_HEAD "ea,b,5.00,EUR,", "june", other), 1);
    assert_false(uuid_equal(&other[0], &ids[0]));
}

static void test_equal_lines_are_numbered(void **state)
{
    (void)state;
    struct uuid ids[3];
    struct uuid other[4];
    assert_int_equal(ids_of(CSV_HEAD "a,b,5.00,EUR,\na,b,5.00,EUR,\na,b,6.00,EUR,\n", "n", ids), 3);
    assert_false(uuid_equal(&ids[0], &ids[1]));
    assert_int_equal(
        ids_of(CSV_HEAD "a,b,6.00,EUR,\na,b,5.00,EUR,\na,b,7.00,EUR,\na,b,5.00,EUR,\n", "n", other),
        4);
    assert_true(uuid_equal(&other[1], &ids[0]));
    assert_true(uuid_equal(&other[3], &ids[1]));
}

static void test_an_id_is_one_payment(void **state)
{
    (void)state;
    check_named(OWN(ID) "\n" OWN(OTHER_ID) "\n\n" OWN(ID) "\n", NULL,
                "line 4: line 1 has the same id");
}

#define LEG_A "{\"debit\":\"ea\",\"credit\":\"b\",\"amount\":\"500\"}"
#define LEG_B "{\"debit\":\"ea\",\"credit\":\"bc\",\"amount\":\"500\"}"
#define LEG_C "{\"debit\":\"ea\",\"credit\":\"b\",\"amount\":\"50\"}"

static void test_legs_may_come_in_any_order(void **state)
{
    (void)state;
    struct uuid ids[3];
    assert_int_equal(ids_of("{\"legs\":[" LEG_A "," LEG_B "," LEG_C "]}", "n", &ids[0]), 1);
    assert_int_equal(ids_of("{\"legs\":[" LEG_C "," LEG_B "," LEG_A "]}", "n", &ids[1]), 1);
    assert_int_equal(ids_of("{\"legs\":[" LEG_C "," LEG_B "," LEG_B "]}", "n", &ids[2]), 1);
    assert_true(uuid_equal(&ids[0], &ids[1]));
    assert_false(uuid_equal(&ids[0], &ids[2]));
}

/* A line that was paid under a name gets an id later, or the other way round. */
static void test_ids_and_a_name_exclude_each_other(void **state)
{
    (void)state;
    check_refused("debit,credit,amount,currency,id\na,b,5.00,EUR,\na,b,6.00,EUR," ID,
                  "line 3: the payment has an id, and --name would give it another");
    check_refused("{\"id\":\"" ID "\",\"debit\":\"ea\",\"credit\":\"b\",\"amount\":\"500\"}",
                  "line 1: the payment has an id");
    /* An empty column says nothing. */
    check_ok(parse("id,debit,credit,amount,currency\n,a,b,5.00,EUR\n", "n"));
    batch_file_deinit(&file);
}

#define FIVE "{\"debit\":\"ea\",\"credit\":\"b\",\"amount\":\"500\""

static void test_equal_lines_have_equal_notes(void **state)
{
    (void)state;
    check_refused(FIVE ",\"metadata\":{\"n\":1}}\n" FIVE ",\"reference\":\"r\"}\n" FIVE
                       ",\"metadata\":{\"n\":2}}\n",
                  "line 3: pays the same as line 1, and only metadata or effective_at differ");
    check_refused(FIVE "}\n" FIVE ",\"metadata\":{\"n\":2}}\n", "line 2: pays the same as line 1");
    check_refused(FIVE "}\n" FIVE ",\"effective_at\":\"2026-11-23T10:15:30Z\"}\n",
                  "line 2: pays the same as line 1");
    /* By value, as the ledger compares them; valid_until only says when they may run. */
    check_ok(parse(
        FIVE ",\"metadata\":{\"n\":1,\"m\":2},\"valid_until\":\"2026-11-23T10:15:30Z\"}\n" FIVE
             ",\"metadata\":{\"m\":2.0,\"n\":1}}\n",
        "n"));
    batch_file_deinit(&file);
    check_ok(parse(FIVE ",\"metadata\":{}}\n" FIVE ",\"metadata\":null}\n" FIVE "}", "n"));
    batch_file_deinit(&file);
}

static void test_each_attempt_has_its_id(void **state)
{
    (void)state;
    check_ok(parse(CSV_HEAD "a,b,5.00,EUR,", "n"));
    const struct batch_item item = batch_file_item(&file, 0);
    const struct uuid ids[] = {batch_item_id(&item, (struct batch_try){0, 0}),
                               batch_item_id(&item, (struct batch_try){0, 1})};
    assert_false(uuid_equal(&ids[0], &ids[1]));
    char wanted[256];
    char id[UUID_TEXT_BYTES];
    uuid_format(&ids[0], id);
    (void)snprintf(wanted, sizeof(wanted),
                   "{\"id\":\"%s\",\"debit\":\"a\",\"credit\":\"b\",\"amount\":\"500\","
                   "\"currency\":\"EUR\"}",
                   id);
    check_json(0, 2, wanted);
    batch_file_deinit(&file);
}

static void test_json_lines_say_their_unit(void **state)
{
    (void)state;
    check_ok(
        parse("{\"debit\":\"a\",\"credit\":\"b\",\"amount\":\"500\",\"currency\":\"EUR\"}\n", "n"));
    assert_int_equal(file.example.line, 1);
    assert_true(file.example.minor == 500);
    assert_string_equal(file.example.currency, "EUR");
    batch_file_deinit(&file);
    static const struct {
        const char *fields;
        const char *what;
    } rows[] = {{"\"amount\":500", "line 1: amount '500': must be a string of minor units, greater "
                                   "than zero: \"500\" is 5.00 EUR"},
                {"\"amount\":19.99", "amount: 19.99 is not in minor units, write \"1999\""},
                {"\"amount\":\"19.9\"", "amount: 19.9 is not in minor units, write \"1990\""},
                {"\"amount\":\"0\"", "amount '0'"},
                {"\"amount\":\"05\"", "amount '05'"},
                {"\"amount\":[1]", "amount ''"},
                {"\"reference\":\"r\"", "amount is missing"},
                {"\"amount\":\"5\",\"hold_seconds\":5",
                 "hold_seconds: a payment with this field needs its own id"},
                {"\"legs\":[{\"debit\":\"a\",\"credit\":\"b c\",\"amount\":\"1\"}]",
                 "legs[0].credit 'b c'"},
                {"\"legs\":[]", "legs: must be an array of 1 to 64"},
                {"\"legs\":\"x\"", "legs: must be an array of 1 to 64"}};
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        char text[256];
        (void)snprintf(text, sizeof(text), "{\"debit\":\"ea\",\"credit\":\"b\",%s}",
                       rows[i].fields);
        check_refused(text, rows[i].what);
    }
    check_refused("{\"debit\":\"a\",\"credit\":\"b\",\"amount\":\"1\"}",
                  "line 1: currency is missing, and you can read neither a nor b");
}

static void test_errors_name_the_line(void **state)
{
    (void)state;
    static const char head[] = "debit,credit,amount,currency\n";
    char text[512];
    static const struct {
        const char *row;
        const char *what;
    } rows[] = {{"a,b,1.001,EUR", "line 2: amount '1.001': more decimals"},
                {"a,b,500,EUR", "line 2: amount '500' could be minor units"},
                {"a,b,0,EUR", "line 2: amount '0': must be greater than zero"},
                {"a,b,-1,EUR", "line 2: amount '-1'"},
                {"a,b,1e3,EUR", "line 2: amount '1e3'"},
                {"a b,b,1,EUR", "line 2: debit 'a b'"},
                {"a,,1,EUR", "line 2: credit ''"},
                {"a,b,1,e r", "line 2: currency 'E R'"},
                {"a,b,1", "line 2: 3 fields, but the header has 4"},
                {"a,b,1,EUR,x", "line 2: field 5, 'x', has no name"},
                {"a,\"b,1,EUR", "line 2: field 2: unbalanced quotes"},
                {"a,\"b\"x,1,EUR", "line 2: field 2: unbalanced quotes"},
                {"a,b\"c,1,EUR", "line 2: field 2: unbalanced quotes"}};
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        (void)snprintf(text, sizeof(text), "%s%s", head, rows[i].row);
        check_refused(text, rows[i].what);
    }
    check_refused(CSV_HEAD "a,b,1.00,EUR,\xff", "line 2: is not UTF-8");
    check_refused("debit,credit,amount\na,b,1", "line 1: missing in the header: 'currency'");
    check_refused("debit,credit,amount,currency,colour\n", "line 1: unknown columns: 'colour'");
    check_refused("debit,debit,credit,amount,currency\n", "line 1: column 'debit' is given twice");
    check_named(OWN(ID) "\n{\"id\":5}\n", NULL, "line 2: id ''");
    check_named(OWN(ID) "\n{\"a\":01}\n", NULL, "line 2:");
    check_named(OWN(ID) "\n{\"a\":1,\"a\":2}\n", NULL, "line 2:");
    check_named(OWN(ID) "\n[1]\n", NULL, "line 2: must be a JSON object");
    check_status(parse("{" PAYS "}", NULL), STATUS_INVALID);
    assert_non_null(strstr(error, "line 1: the payment has no id"));
    check_refused("{}\n", "line 1: must be a JSON object");
    check_refused("[{\"a\":1}]", "line 1: expected one JSON object per line, not an array");
    check_refused("\n{ \n  \"a\": 1\n}\n", "line 2: each JSON object must be on one line");
    /* What the node would refuse pays nothing of the file. */
    check_refused("{" PAYS "}\n{" PAYS ",\"reference\":\"\"}\n", "line 2: reference: ");
    check_refused("{" PAYS ",\"valid_until\":\"tomorrow\"}\n", "line 1: valid_until: ");
    check_refused("{" PAYS ",\"effective_at\":\"2026-02-30T00:00:00Z\"}\n", "effective_at: ");
    check_refused("{" PAYS ",\"metadata\":[1]}\n", "line 1: metadata: ");
    check_refused("", "no payments");
    check_refused(head, "no payments");
    (void)snprintf(text, sizeof(text), "%sa,b,1,USD", head);
    check_status(parse(text, "n"), STATUS_AGAIN);
}

static void test_all_wrong_lines_are_named_at_once(void **state)
{
    (void)state;
    check_refused("debit,credit,amount,currency\na,b,5,EUR\na,b,5.00,EUR\na,b\n",
                  "write 5.00 or use --major-units\nline 4: 2 fields");
    check_refused("{\"debit\":1}\nno head\n", "\nline 2: ");
    /* What is wrong with all of them is said once. */
    check_named("debit,credit,amount,currency\na,b,5.00,EUR\na,b,6.00,EUR\n", NULL, "no id");
    assert_null(strchr(error, '\n'));
    check_refused("debit,credit\na,b\n", "missing in the head");
    assert_null(strchr(error, '\n'));
    char many[64 + 4 * BATCH_FAULTS_MAX] = "debit,credit,amount,currency\n";
    for (uint32_t i = 0; i < 2 * BATCH_FAULTS_MAX; i++) {
        memcpy(many + strlen(many), "a\n", 3);
    }
    check_refused(many, "line 21: 1 fields, but the header has 4\nline 22: the rest of the file");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_csv_amounts_become_minor_units),
        cmocka_unit_test(test_json_lines_go_out_as_they_are),
        cmocka_unit_test(test_all_wrong_lines_are_named_at_once),
        cmocka_unit_test(test_an_id_of_null_is_none),
        cmocka_unit_test(test_a_line_is_known_by_what_it_pays),
        cmocka_unit_test(test_equal_lines_are_numbered),
        cmocka_unit_test(test_an_id_is_one_payment),
        cmocka_unit_test(test_legs_may_come_in_any_order),
        cmocka_unit_test(test_ids_and_a_name_exclude_each_other),
        cmocka_unit_test(test_equal_lines_have_equal_notes),
        cmocka_unit_test(test_each_attempt_has_its_id),
        cmocka_unit_test(test_json_lines_say_their_unit),
        cmocka_unit_test(test_errors_name_the_line),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

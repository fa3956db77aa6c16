/* CSV as it is saved: every form gives the ids of the clean file, or a message with the cause. */
#include "cli/batch/batch_file.h"

#include "tests/support/check.h"

#include <string.h>

#define HEADER "debit,credit,amount,currency,reference\n"
#define PLAIN  ((struct batch_layout){0})

static char error[BATCH_ERROR_BYTES];

static bool scale_of(void *data, struct text currency, uint8_t *scale)
{
    (void)data;
    *scale = text_equal(currency, TEXT("KWD")) ? 3 : text_equal(currency, TEXT("JPY")) ? 0 : 2;
    return true;
}

static enum status no_currency(void *data, struct text debit, struct text credit,
                               char code[CURRENCY_CODE_BYTES_MAX + 1])
{
    (void)data, (void)debit, (void)credit;
    code[0] = '\0';
    return STATUS_NOT_FOUND;
}

/* There is also USDC. */
static bool is_prefix(void *data, struct text currency)
{
    (void)data;
    return text_equal(currency, TEXT("USD")) || text_equal(currency, TEXT("EU"));
}

static enum status parse(struct batch_file *file, const char *text, struct batch_layout layout)
{
    const struct batch_options options = {.layout = layout,
                                          .name = "n",
                                          .scale = scale_of,
                                          .currency = no_currency,
                                          .is_prefix = is_prefix};
    return batch_file_parse(file, text_of(text), &options, error);
}

static void check_same(const char *text, struct batch_layout layout, const char *clean)
{
    struct batch_file got;
    struct batch_file wanted;
    if (parse(&got, text, layout) != STATUS_OK) {
        fail_msg("%s: %s", text, error);
    }
    check_ok(parse(&wanted, clean, PLAIN));
    assert_int_equal(got.items_count, wanted.items_count);
    assert_int_equal(got.json.size, wanted.json.size);
    assert_memory_equal(got.json.data, wanted.json.data, got.json.size);
    for (uint32_t i = 0; i < got.items_count; i++) {
        assert_memory_equal(batch_file_item(&got, i).content.bytes,
                            batch_file_item(&wanted, i).content.bytes, DIGEST_BYTES);
    }
    batch_file_deinit(&got);
    batch_file_deinit(&wanted);
}

static void check_rejected(const char *text, struct batch_layout layout, const char *cause)
{
    struct batch_file file;
    check_status(parse(&file, text, layout), STATUS_INVALID);
    if (strstr(error, cause) == NULL) {
        fail_msg("'%s' does not say '%s'", error, cause);
    }
}

static void test_ordinary_forms(void **state)
{
    (void)state;
    static const char *const forms[] = {
        "DEBIT , Credit,\"Amount\", Currency ,Reference\n a , b,\t1500.50 , eur, \"r 1\" \n",
        "sep=;\r\ndebit;credit;amount;currency;reference\r\na;b;1.500,50;EUR;r 1\r\n",
        "debit\tcredit\tamount\tcurrency\treference\tEffective at\na\tb\t1500,5\tEUR\tr 1\n",
        "Payouts, 2026,,,\n,,,\n,debit,credit,,amount,currency,reference,\n,,\n,a,b,,1500.5,EUR,r "
        "1,,\n,,",
        HEADER "a,b,\"1,500.50\",EUR,\"r 1\"",
        HEADER "a,b,\"1\xc2\xa0"
               "500,50 \xe2\x82\xac\",EUR,r 1\xc2\xa0\n",
        HEADER "a,b,+01500.5000,EUR,r 1\r",
        "\xc3\x9c,title,in,cells\n" HEADER "a,b,1500.50,EUR,r 1\n",
        "reference|debit|credit|amount|currency\nr 1|a|b|1'500.50|EUR",
        "reference,debit,credit,currency,amount\nr 1,a,b,EUR,1500.50",
    };
    for (size_t i = 0; i < ARRAY_COUNT(forms); i++) {
        check_same(forms[i], PLAIN, HEADER "a,b,1500.50,EUR,r 1\n");
    }
    check_same("debit;credit;amount;currency\na;b;1,500;KWD\n", PLAIN, HEADER "a,b,1.5,KWD,\n");
    check_same(HEADER "a,b,\"1,00,000.00\",EUR,\na,b,\"12,34,56,789.50\",EUR,\n", PLAIN,
               HEADER "a,b,100000.00,EUR,\na,b,123456789.50,EUR,\n");
}

static void test_options_settle_what_a_file_does_not_say(void **state)
{
    (void)state;
    const struct batch_layout foreign = {
        .names = {[COLUMN_CREDIT] = "Pay to", [COLUMN_AMOUNT] = "net"},
        .values = {[COLUMN_DEBIT] = "a", [COLUMN_CURRENCY] = "eur"},
        .ignored = {"Amount", "address"},
        .ignored_count = 2,
        .major_units = true,
        .mark = AMOUNT_MARK_COMMA};
    check_same("Pay to;Amount;Address;Net\nb;9;\"x\r\n\r\ny\";2.300\nc;9;;12,5\n", foreign,
               HEADER "a,b,2300.00,EUR,\na,c,12.50,EUR,\n");
    check_rejected("Pay to;Address;Net\nb;\"x\ny\";1\nb;;12.5\n", foreign, "line 4: amount '12.5'");
    check_rejected("Pay to;Net;Debit\n", foreign, "given twice: here and by --set");
    check_rejected("Payee;Net\n", foreign, "missing in the header: 'Pay to'");
}

static void test_ambiguous_forms(void **state)
{
    (void)state;
    static const struct {
        const char *text, *cause;
    } rows[] = {
        {HEADER "a,b,2300,EUR,\n", "write 2300.00 or use --major-units"},
        {HEADER "a,b,1.500,EUR,\n", "thousands or decimals"},
        {HEADER "a,b,\"1,00,00.00\",EUR,\n", "must be digits"},
        {HEADER "a,b,\"1,00,000,000.00\",EUR,\n", "must be digits"},
        {HEADER "a,b,\"1,000,00,000.00\",EUR,\n", "must be digits"},
        {HEADER "a,b,\"100,00,000.00\",EUR,\n", "must be digits"},
        {HEADER "a,b,\"1.00.000,00\",EUR,\n", "must be digits"},
        {HEADER "a,b,\"1,500\",JPY,\n", "write a whole number without it, like 1500, or use"},
        {HEADER "a,b,\xc2\xa5"
                "12500,JPY,\n",
         "without a currency sign"},
        {HEADER "a,b,$12.50,EUR,\n", "without a currency sign"},
        {HEADER "a,b,12.50 \xc2\xa3,EUR,\n", "must be in the line's currency, EUR"},
        {HEADER "a,b,1e3,EUR,\n", "must be digits"},
        {HEADER "a,b,1\xc2\xa0"
                "50.00,EUR,\n",
         "must be digits"},
        {HEADER "a,b,\"1,500\",KWD,\n", "thousands or decimals"},
        {"debit;credit;amount;currency\na;b;1.500;KWD\n", "--decimal-mark"},
        {HEADER "a,b,\"15,00.50\",EUR,\n", "line 2: amount"},
        {HEADER "a,b,1.500.50,EUR,\n", "line 2: amount"},
        {HEADER "a,b,5.00 USD,EUR,\n", "must be in the line's currency, EUR"},
        {HEADER "a,b,(5.00),EUR,\n", "line 2: amount"},
        {HEADER "a,b,5.00,EUR,x,y\n", "field 6, 'y', has no name"},
        {HEADER "a,b,5.00,EUR,\"x\na,c,5.00,EUR,y\"\n",
         "line 2: reference: must not contain a line"},
        {"a,b,5.00,EUR,x\n" HEADER "e,f,5.00,EUR,y\n", "line 1: looks like a payment"},
        {"a,b,$5.00,USD\n" HEADER "e,f,5.00,EUR,y\n", "line 1: looks like a payment"},
        {"a,b,(5.00),EUR\n" HEADER "e,f,5.00,EUR,y\n", "line 1: looks like a payment"},
        {"a,b,-5.00,EUR\n" HEADER "e,f,5.00,EUR,y\n", "line 1: looks like a payment"},
        {"a,b,5.00-,EUR\n" HEADER "e,f,5.00,EUR,y\n", "line 1: looks like a payment"},
        {"a;b;5,00;EUR;x\n" HEADER "e,f,5.00,EUR,y\n", "line 1: looks like a payment"},
        {"Title\nFrom,To,amount,currency,refrence\n",
         "line 2: unknown columns: 'From', 'To', 'refrence'"},
        {"# June\n{}\n", "line 1: is not a JSON object"},
        {HEADER "a,b,5.00,EUR,r", "may be truncated"},
        {HEADER "a,b,5.00,EUR,", "may be truncated"},
        {HEADER "a,b,5.00,EUR", "may be truncated"},
        {"debit,credit,amount,currency\na,b,5.00,EU", "may be truncated"},
        {"debit,credit,amount,currency\na,b,5.00,USD", "may be truncated"},
        {"debit,credit,currency,amount\na,b,EUR,5.2", "may be truncated"},
        {"debit,credit,currency,amount\na,b,JPY,52", "may be truncated"},
        {"{\"debit\":\"a\",\"refrence\":1}\n",
         "no such field as 'refrence'; did you mean 'reference'"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        check_rejected(rows[i].text, PLAIN, rows[i].cause);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_ordinary_forms),
        cmocka_unit_test(test_options_settle_what_a_file_does_not_say),
        cmocka_unit_test(test_ambiguous_forms),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

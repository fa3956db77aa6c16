/* Keys and rows of every table. */
#include "ledger/model/table.h"

#include "ledger/model/rule.h"
#include "tests/support/check.h"
#include "tests/support/store_rig.h"

#include <stdio.h>
#include <string.h>

static void numbers_stand_in_their_order_and_texts_byte_by_byte(void **state)
{
    (void)state;
    const uint64_t small = 255;
    const uint64_t large = 256; /* its first byte in memory is 0 */
    assert_true(key_compare(TABLE_PAYMENTS, key_of_number(&small), key_of_number(&large)) < 0);
    assert_true(key_compare(TABLE_DIGESTS, key_of_number(&large), key_of_number(&small)) > 0);
    assert_int_equal(key_compare(TABLE_ACCOUNTS, key_of_number(&small), key_of_number(&small)), 0);
    assert_true(key_compare(TABLE_ACCOUNT_IDS, TEXT("ab"), TEXT("abc")) < 0);
    assert_true(key_compare(TABLE_ACCOUNT_IDS, TEXT("b"), TEXT("abc")) > 0);
    assert_int_equal(key_compare(TABLE_REFERENCES, TEXT("abc"), TEXT("abc")), 0);
}

static void keys_of_a_wrong_size_are_none(void **state)
{
    (void)state;
    static char long_key[KEY_BYTES_MAX + 1];
    assert_false(key_valid(TABLE_ACCOUNTS, TEXT("1234")));
    assert_true(key_valid(TABLE_ACCOUNTS, TEXT("12345678")));
    assert_false(key_valid(TABLE_REFERENCES, TEXT("")));
    assert_false(key_valid(TABLE_REFERENCES, (struct text){long_key, sizeof(long_key)}));
    assert_true(key_valid(TABLE_REFERENCES, (struct text){long_key, sizeof(long_key) - 1}));
}

enum { ROWS_TRIED = 20000 };

/* A row that random bytes never make; of other tables none. */
static size_t example_write(enum table table, uint8_t row[ROW_BYTES_MAX])
{
    const struct account account = store_rig_account(1, "alice");
    const struct currency currency = store_rig_euro();
    const struct user user = {.id = "alice",
                              .id_size = 5,
                              .role = ROLE_PAY,
                              .patterns_count = 1,
                              .pattern_sizes = {7},
                              .patterns = {"alice:*"},
                              .keys_count = 1,
                              .keys_made = 2,
                              .keys = {{.number = 2, .until_ns = 9}},
                              .seq = 7,
                              .changed_seq = 8};
    static const struct rule mandate = {
        .id = {1, "m"}, .debit = {3, "a:*"}, .credit = {1, "*"}, .holder = 2, .lent = true};
    static const struct rule rule = {.id = {1, "r"},
                                     .debit = {1, "a"},
                                     .credit = {1, "b"},
                                     .currency = 1,
                                     .has_max = true,
                                     .until_ns = INT64_MAX,
                                     .approvers_count = 2,
                                     .need = 1,
                                     .within_seconds = 60,
                                     .approvers = {3, 4}};
    static const struct in_force in_force = {
        .first_seq = 3, .changed_seq = 90, .count = 2, .seqs = {7, 50}};
    const void *value = table == TABLE_MANDATES     ? (const void *)&mandate
                        : table == TABLE_RULES      ? (const void *)&rule
                        : table == TABLE_IN_FORCE   ? (const void *)&in_force
                        : table == TABLE_ACCOUNTS   ? (const void *)&account
                        : table == TABLE_CURRENCIES ? (const void *)&currency
                        : table == TABLE_USERS      ? (const void *)&user
                                                    : NULL;
    return value == NULL ? 0 : table_kinds[table].encode(value, row);
}

/* The example with a byte changed, or cut off; else 1 to 64 bytes, many of them 0. */
static size_t row_make(uint64_t *random, struct text example, uint8_t row[ROW_BYTES_MAX])
{
    size_t size = example.size;
    if (size > 0) {
        memcpy(row, example.data, size);
        row[test_random(random) % size] = (uint8_t)test_random(random);
        return size - (test_random(random) % 8 == 0 ? 1 : 0);
    }
    size = 1 + test_random(random) % 64;
    for (size_t i = 0; i < size; i++) {
        row[i] = test_random(random) % 2 == 0 ? 0 : (uint8_t)test_random(random);
    }
    return size;
}

/* What is wrong with the codec, as far as this row shows it; NULL: nothing. */
static const char *codec_fault(const struct table_kind *kind, struct text row, uint32_t *taken)
{
    enum { UNTOUCHED = 0xa5 };
    const uint64_t key = 1;
    _Alignas(16) uint8_t value[2 * ROW_BYTES_MAX];
    uint8_t again[ROW_BYTES_MAX];
    memset(value, UNTOUCHED, sizeof(value));
    const enum status status = kind->decode(key_of_number(&key), row, value);
    for (size_t i = kind->value_bytes; i < sizeof(value); i++) {
        if (value[i] != UNTOUCHED) {
            return "has a value longer than .value_bytes";
        }
    }
    if (status != STATUS_OK) {
        return status == STATUS_CORRUPT ? NULL : "refuses a row as something else than corrupt";
    }
    (*taken)++;
    const size_t size = kind->encode(value, again);
    return size == row.size && memcmp(again, row.data, size) == 0
               ? NULL
               : "takes a row that it would write in another way: .decode must refuse it, or "
                 ".encode loses something";
}

/* A row that loses a byte, or a decode that takes anything, is noticed nowhere else. */
static void what_a_table_reads_it_writes_again(void **state)
{
    (void)state;
    uint64_t random = 1;
    for (int table = 0; table < TABLE_COUNT; table++) {
        const struct table_kind *kind = &table_kinds[table];
        uint8_t example[ROW_BYTES_MAX];
        uint8_t row[ROW_BYTES_MAX];
        uint32_t taken = 0;
        if (kind->value_bytes == 0) {
            continue; /* its value is the row */
        }
        const struct text like = {.data = (const char *)example,
                                  .size = example_write((enum table)table, example)};
        for (int i = 0; i < ROWS_TRIED; i++) {
            const struct text text = {.data = (const char *)row,
                                      .size = row_make(&random, like, row)};
            const char *fault = codec_fault(kind, text, &taken);
            if (fault != NULL) {
                fail_msg("ledger/table.c: table %s %s (%zu bytes)", kind->name, fault, text.size);
            }
        }
        if (taken < 10 || taken == ROWS_TRIED) {
            fail_msg("table %s took %u of %d random rows: give it an example here, or its .decode "
                     "a check",
                     kind->name, taken, ROWS_TRIED);
        }
    }
}

/* Tags are in every row and its checksum. */
static void every_tag_is_documented(void **state)
{
    (void)state;
    char *document = test_source_read("docs/internals/formats.md", NULL);
    assert_non_null(document);
    for (unsigned tag = 0; tag < STORE_TABLE_COUNT; tag++) {
        const char *name = table_kinds[tag].name;
        char row[64];
        if (name == NULL) {
            fail_msg("ledger/table.c has no row for tag %u", tag);
        }
        (void)snprintf(row, sizeof(row), "\n| %u | %s | ", tag, name);
        if (strstr(document, row) == NULL) {
            fail_msg("docs/internals/formats.md has no row \"%s\" among the tables", row + 1);
        }
    }
    free(document);
}

/* Of a row that lacks one, the first request or the first scrub would end the node. */
static void every_table_has_all_columns(void **state)
{
    (void)state;
    for (int i = 0; i < TABLE_COUNT; i++) {
        const struct table_kind *kind = &table_kinds[i];
        const char *missing = kind->name == NULL                               ? "name"
                              : kind->scrub == NULL                            ? "scrub"
                              : kind->value_bytes > 0 && kind->encode == NULL  ? "encode"
                              : kind->value_bytes > 0 && kind->decode == NULL  ? "decode"
                              : kind->value_bytes == 0 && kind->decode != NULL ? "value_bytes"
                              : kind->value_bytes > ROW_BYTES_MAX              ? "value_bytes"
                                                                               : NULL;
        if (missing != NULL) {
            fail_msg("ledger/table.c: the row of table %d, %s, has no right .%s", i,
                     kind->name != NULL ? kind->name : "?", missing);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(numbers_stand_in_their_order_and_texts_byte_by_byte),
        cmocka_unit_test(keys_of_a_wrong_size_are_none),
        cmocka_unit_test(what_a_table_reads_it_writes_again),
        cmocka_unit_test(every_tag_is_documented),
        cmocka_unit_test(every_table_has_all_columns),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/*
 * Which tables there are, and how their rows are written.
 */
#include "ledger/model/table.h"

#include "base/check.h"
#include "ledger/model/row.h"
#include "ledger/model/rule_row.h"
#include "ledger/model/user_row.h"

#include <string.h>

static_assert((int)ACCOUNT_ROW_BYTES_MAX <= (int)ROW_BYTES_MAX &&
                  (int)CURRENCY_ROW_BYTES_MAX <= (int)ROW_BYTES_MAX &&
                  (int)POSITION_ROW_BYTES <= (int)ROW_BYTES_MAX &&
                  (int)USER_ROW_BYTES_MAX <= (int)ROW_BYTES_MAX,
              "every row fits the room that its writer is given");

static size_t account_encode(const void *value, uint8_t *row)
{
    return account_row_write(row, value);
}

static enum status account_decode(struct text key, struct text row, void *value)
{
    return account_row_read(row, number_of(key), value);
}

static size_t currency_encode(const void *value, uint8_t *row)
{
    currency_row_write(row, value);
    return currency_row_size(value);
}

static enum status currency_decode(struct text key, struct text row, void *value)
{
    return number_of(key) <= CURRENCIES_MAX
               ? currency_row_read(row, (uint32_t)number_of(key), value)
               : STATUS_CORRUPT;
}

/* A number that another table's row stands under; never 0. */
static size_t number_encode(const void *value, uint8_t *row)
{
    const uint64_t *number = value;
    assert(*number > 0);
    put_u64(row, *number);
    return sizeof(*number);
}

static enum status number_decode(struct text key, struct text row, void *value)
{
    (void)key;
    if (row.size != sizeof(uint64_t) || get_u64((const uint8_t *)row.data) == 0) {
        return STATUS_CORRUPT;
    }
    *(uint64_t *)value = get_u64((const uint8_t *)row.data);
    return STATUS_OK;
}

static size_t digest_encode(const void *value, uint8_t *row)
{
    const struct digest *digest = value;
    memcpy(row, digest->bytes, sizeof(digest->bytes));
    return sizeof(digest->bytes);
}

static enum status digest_decode(struct text key, struct text row, void *value)
{
    (void)key;
    struct digest *digest = value;
    if (row.size != sizeof(digest->bytes)) {
        return STATUS_CORRUPT;
    }
    memcpy(digest->bytes, row.data, sizeof(digest->bytes));
    return STATUS_OK;
}

static uint8_t sign_byte(uint8_t highest)
{
    return highest > INT8_MAX ? UINT8_MAX : 0;
}

/* Little-endian, without the bytes that only extend the sign. */
static size_t sum_encode(const void *value, uint8_t *row)
{
    size_t size = sizeof(struct u192);
    memcpy(row, value, size);
    while (size > 1 && row[size - 1] == sign_byte(row[size - 2])) {
        size--;
    }
    return size;
}

static enum status sum_decode(struct text key, struct text row, void *value)
{
    (void)key;
    const uint8_t *bytes = (const uint8_t *)row.data;
    if (row.size == 0 || row.size > sizeof(struct u192) ||
        (row.size > 1 && bytes[row.size - 1] == sign_byte(bytes[row.size - 2]))) {
        return STATUS_CORRUPT;
    }
    memset(value, sign_byte(bytes[row.size - 1]), sizeof(struct u192));
    memcpy(value, row.data, row.size);
    return STATUS_OK;
}

static size_t mark_encode(const void *value, uint8_t *row)
{
    memcpy(row, value, sizeof(struct digest_mark));
    return sizeof(struct digest_mark);
}

static enum status mark_decode(struct text key, struct text row, void *value)
{
    (void)key;
    if (row.size != sizeof(struct digest_mark)) {
        return STATUS_CORRUPT;
    }
    memcpy(value, row.data, row.size);
    return STATUS_OK;
}

static size_t user_encode(const void *value, uint8_t *row)
{
    return user_row_write(row, value);
}

static enum status user_decode(struct text key, struct text row, void *value)
{
    return user_row_read(row, number_of(key), value);
}

static size_t key_encode(const void *value, uint8_t *row)
{
    return key_row_write(row, value);
}

static enum status key_decode(struct text key, struct text row, void *value)
{
    (void)key;
    return key_row_read(row, value);
}

const struct table_kind table_kinds[] = {
    [TABLE_ACCOUNTS] = {.name = "accounts",
                        .key = KEY_DENSE,
                        .value_bytes = sizeof(struct account),
                        .encode = account_encode,
                        .decode = account_decode,
                        .scrub = scrub_account,
                        .scrub_end = scrub_accounts_end},
    [TABLE_ACCOUNT_IDS] = {.name = "account_ids",
                           .key = KEY_BYTES,
                           .once = true,
                           .value_bytes = sizeof(uint64_t),
                           .encode = number_encode,
                           .decode = number_decode,
                           .scrub = scrub_account_id},
    [TABLE_CURRENCIES] = {.name = "currencies",
                          .key = KEY_DENSE,
                          .value_bytes = sizeof(struct currency),
                          .encode = currency_encode,
                          .decode = currency_decode,
                          .scrub = scrub_currency,
                          .small = true},
    [TABLE_CURRENCY_CODES] = {.name = "currency_codes",
                              .key = KEY_BYTES,
                              .once = true,
                              .value_bytes = sizeof(uint64_t),
                              .encode = number_encode,
                              .decode = number_decode,
                              .scrub = scrub_currency_code,
                              .small = true},
    /* Records of all commands that took a seq (ledger/model/record.c). */
    [TABLE_PAYMENTS] = {.name = "payments",
                        .key = KEY_DENSE,
                        .once = true,
                        .scrub = scrub_payment,
                        .unowned = true},
    [TABLE_PAYMENT_IDS] = {.name = "payment_ids",
                           .key = KEY_BYTES,
                           .once = true,
                           .value_bytes = sizeof(uint64_t),
                           .encode = number_encode,
                           .decode = number_decode,
                           .scrub = scrub_payment_id},
    /* Written again where a hold gave it back (reference_free). */
    [TABLE_REFERENCES] = {.name = "references",
                          .key = KEY_BYTES,
                          .value_bytes = sizeof(uint64_t),
                          .encode = number_encode,
                          .decode = number_decode,
                          .scrub = scrub_reference},
    [TABLE_DIGESTS] = {.name = "digests",
                       .key = KEY_NUMBER,
                       .once = true,
                       .ordered = true,
                       .value_bytes = sizeof(struct digest),
                       .encode = digest_encode,
                       .decode = digest_decode,
                       .scrub = scrub_digest,
                       .small = true,
                       .unowned = true},
    /* What the store says of itself: its format, and the position. */
    [TABLE_META] =
        {.name = "meta", .key = KEY_BYTES, .scrub = scrub_meta, .small = true, .unowned = true},
    /* By the seq of a payment: what followed it (ledger/rules/original.h). */
    [TABLE_FOLLOWED] = {.name = "followed", .key = KEY_NUMBER, .scrub = scrub_followed},
    /* Holds that have not ended, by their end. */
    [TABLE_DUE] = {.name = "due",
                   .key = KEY_BYTES,
                   .once = true,
                   .ordered = true,
                   .value_bytes = sizeof(uint64_t),
                   .encode = number_encode,
                   .decode = number_decode,
                   .scrub = scrub_due,
                   .scrub_end = scrub_held},
    [TABLE_USERS] = {.name = "users",
                     .key = KEY_DENSE,
                     .value_bytes = sizeof(struct user),
                     .encode = user_encode,
                     .decode = user_decode,
                     .scrub = scrub_user,
                     .small = true},
    [TABLE_USER_IDS] = {.name = "user_ids",
                        .key = KEY_BYTES,
                        .once = true,
                        .value_bytes = sizeof(uint64_t),
                        .encode = number_encode,
                        .decode = number_decode,
                        .scrub = scrub_user_id,
                        .small = true},
    /* By the fingerprint. Ended ones stay, so that no late retry brings them back. */
    [TABLE_KEYS] = {.name = "keys",
                    .key = KEY_BYTES,
                    .once = true,
                    .value_bytes = sizeof(struct key_owner),
                    .encode = key_encode,
                    .decode = key_decode,
                    .scrub = scrub_key,
                    .small = true},
    /* Both by the seq of their making. Ended ones stay. */
    [TABLE_MANDATES] = {.name = "mandates",
                        .key = KEY_NUMBER,
                        .value_bytes = sizeof(struct rule),
                        .encode = rule_row_write,
                        .decode = rule_row_read,
                        .scrub = scrub_rule},
    [TABLE_RULES] = {.name = "rules",
                     .key = KEY_NUMBER,
                     .value_bytes = sizeof(struct rule),
                     .encode = rule_row_write,
                     .decode = rule_row_read,
                     .scrub = scrub_rule,
                     .small = true},
    [TABLE_GIVEN_IDS] = {.name = "given_ids",
                         .key = KEY_BYTES,
                         .once = true,
                         .value_bytes = sizeof(uint64_t),
                         .encode = number_encode,
                         .decode = number_decode,
                         .scrub = scrub_given_id},
    [TABLE_COUNTERS] = {.name = "counters",
                        .key = KEY_BYTES,
                        .value_bytes = sizeof(struct counter),
                        .encode = counter_row_write,
                        .decode = counter_row_read,
                        .scrub = scrub_counter},
    /* By the number of the holder; 0: the rules. */
    [TABLE_IN_FORCE] = {.name = "in_force",
                        .key = KEY_NUMBER,
                        .value_bytes = sizeof(struct in_force),
                        .encode = in_force_row_write,
                        .decode = in_force_row_read,
                        .scrub = scrub_in_force},
    /* Two indexes by account (ledger/storage/store_parties.h). */
    [TABLE_ACCOUNT_EVENTS] = {.name = "account_events",
                              .key = KEY_BYTES,
                              .once = true,
                              .value_bytes = sizeof(uint64_t),
                              .encode = number_encode,
                              .decode = number_decode,
                              .scrub = scrub_account_event},
    [TABLE_ACCOUNT_DUE] = {.name = "account_due",
                           .key = KEY_BYTES,
                           .once = true,
                           .ordered = true,
                           .value_bytes = sizeof(uint64_t),
                           .encode = number_encode,
                           .decode = number_decode,
                           .scrub = scrub_account_due},
    /* Balances by effective time (ledger/dates/dates.h). */
    [TABLE_ACCOUNT_DATES] = {.name = "account_dates",
                             .key = KEY_BYTES,
                             .once = true,
                             .value_bytes = sizeof(struct u192),
                             .encode = sum_encode,
                             .decode = sum_decode,
                             .scrub = scrub_account_date},
    [TABLE_DIGEST_MARKS] = {.name = "digest_marks",
                            .key = KEY_DENSE,
                            .once = true,
                            .value_bytes = sizeof(struct digest_mark),
                            .encode = mark_encode,
                            .decode = mark_decode,
                            .scrub = scrub_digest_mark,
                            .unowned = true},
    /* By the number of a main account (ledger/rules/credit/credit_list.h). */
    [TABLE_CREDITS] = {.name = "credits", .key = KEY_NUMBER, .scrub = scrub_credits},
    /* Expiring accounts with money, by their due time. Their rows say which keys there are. */
    [TABLE_EXPIRIES] = {.name = "expiries",
                        .key = KEY_BYTES,
                        .once = true,
                        .ordered = true,
                        .value_bytes = sizeof(uint64_t),
                        .encode = number_encode,
                        .decode = number_decode,
                        .scrub = scrub_expiry,
                        .unowned = true},
    /* Past totals of each currency (ledger/dates/turnover.h). */
    [TABLE_TURNOVERS] = {.name = "turnovers",
                         .key = KEY_NUMBER,
                         .once = true,
                         .value_bytes = sizeof(struct u192),
                         .encode = sum_encode,
                         .decode = sum_decode,
                         .scrub = scrub_turnover,
                         .unowned = true},
    [TABLE_ID_RUNS] = {.name = "id_runs", .key = KEY_BYTES},
    [TABLE_OLD_IDS] = {.name = "old_ids", .key = KEY_BYTES},
    [TABLE_REFERENCE_RUNS] = {.name = "reference_runs", .key = KEY_BYTES},
    [TABLE_OLD_REFERENCES] = {.name = "old_references", .key = KEY_BYTES},
    [TABLE_ACCOUNT_CHANGES] = {.name = "account_changes", .key = KEY_NUMBER},
    [TABLE_ORDERED_IDS] = {.name = "ordered_ids", .key = KEY_BYTES},
    [TABLE_ID_SMALL_RUNS] = {.name = "id_small_runs", .key = KEY_BYTES},
    [TABLE_REFERENCE_SMALL_RUNS] = {.name = "reference_small_runs", .key = KEY_BYTES},
    [TABLE_PAYERS] = {.name = "payers", .key = KEY_NUMBER},
    [TABLE_PAYER_CHANGES] = {.name = "payer_changes", .key = KEY_NUMBER},
};
static_assert(ARRAY_COUNT(table_kinds) == STORE_TABLE_COUNT, "each table has its row");

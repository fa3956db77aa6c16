/* Writes and reads the rows of `account_dates`. docs/internals/formats.md has their bytes. */
#include "ledger/dates/dates.h"

#include "base/check.h"
#include "base/mutant.h"

enum { TIER_BITS = 2, BUCKET_BYTES = 3, SIZE_BITS = 3, NUMBER_BITS = 64 - SIZE_BITS };

static_assert(INT64_MAX / DATE_SLOT_NS < 1 << 8 * BUCKET_BYTES, "every slot fits into a key");

uint32_t date_group_slots = DATE_GROUP_SLOTS;

static uint8_t *big_endian_put(uint8_t *at, uint64_t value, uint32_t size)
{
    while (size-- > 0) {
        *at++ = (uint8_t)(value >> 8 * size);
    }
    return at;
}

/* The size comes first, in three bits, so that the bytes sort as the numbers do. */
static uint8_t *number_put(uint8_t *at, uint64_t number)
{
    assert(number >> NUMBER_BITS == 0);
    uint32_t size = 1;
    while (number >> (8 * size - SIZE_BITS) != 0) {
        size++;
    }
    return big_endian_put(at, (uint64_t)(size - 1) << (8 * size - SIZE_BITS) | number, size);
}

static uint64_t big_endian_read(struct reader *reader, uint64_t upper, uint32_t size)
{
    while (size-- > 0) {
        upper = upper << 8 | read_u8(reader);
    }
    return upper;
}

static uint64_t number_read(struct reader *reader)
{
    const uint32_t first = read_u8(reader);
    return big_endian_read(reader, first & UINT8_MAX >> SIZE_BITS, first >> (8 - SIZE_BITS));
}

struct text date_key_write(const struct date_key *key, uint8_t bytes[DATE_KEY_BYTES])
{
    const uint64_t last = UINT64_MAX >> SIZE_BITS; /* seeks may name a larger seq */
    uint8_t *at = number_put(bytes, (key->account << TIER_BITS | key->tier) & last);
    at = big_endian_put(at, key->bucket, BUCKET_BYTES);
    at = number_put(at, key->seq < last ? key->seq : last);
    return (struct text){.data = (const char *)bytes, .size = (size_t)(at - bytes)};
}

bool date_key_read(struct text bytes, struct date_key *key)
{
    struct reader reader = reader_of(bytes.data, bytes.size);
    const uint64_t owner = number_read(&reader);
    key->account = owner >> TIER_BITS;
    key->tier = owner & ((1U << TIER_BITS) - 1);
    key->bucket = (uint32_t)big_endian_read(&reader, 0, BUCKET_BYTES);
    key->seq = number_read(&reader);
    return !reader.failed && reader_left(&reader) == 0;
}

/* ---- writes -------------------------------------------------------------------------------- */

bool record_posts(const struct payment *payment, const struct decision *decision)
{
    const enum payment_status wait = decision->wait.status;
    return decision->code == CODE_OK &&
           (payment_posts(payment) || (payment->kind == KIND_HOLD && MUTANT("hold-adds-dates"))) &&
           (!payment_waited(wait) || wait == PAYMENT_APPROVED);
}

/* Nets the legs for the account of one side. False if an earlier side has the same account. */
static bool side_net(const struct payment *payment, uint32_t side, struct u192 *net)
{
    const uint64_t account = payment_side(payment, side)->number;
    *net = u192_of(0);
    for (uint32_t i = 0; i < 2 * payment->legs_count; i++) {
        if (payment_side(payment, i)->number != account) {
            continue;
        }
        if (i < side) {
            return false;
        }
        const struct u192 amount = u192_of(payment->legs[i / 2].amount);
        *net = u192_sum(*net, i % 2 == 1 ? amount : u192_negated(amount));
    }
    return true;
}

uint32_t dates_changes(const struct payment *payment, const struct decision *decision,
                       struct date_change changes[DATE_ROWS_MAX])
{
    const uint32_t effective_slot = date_slot(payment_effective_ns(payment, decision->time_ns));
    const uint32_t ledger_slot = date_slot(decision->time_ns);
    uint32_t count = 0;
    if (effective_slot == ledger_slot || !record_posts(payment, decision)) {
        return 0;
    }
    for (uint32_t side = 0; side < 2 * payment->legs_count; side++) {
        const uint64_t account = payment_side(payment, side)->number;
        struct u192 net;
        if (!side_net(payment, side, &net)) {
            continue;
        }
        /* A net of 0 gets its rows too, because they lead a statement to the payment. */
        uint32_t to = effective_slot;
        uint32_t from = ledger_slot;
        for (uint8_t tier = 0; tier < DATE_TIERS && to != from; tier++) {
            changes[count++] = (struct date_change){{account, tier, to, decision->seq}, net};
            changes[count++] =
                (struct date_change){{account, tier, from, decision->seq}, u192_negated(net)};
            to /= date_group_slots;
            from /= date_group_slots;
        }
    }
    return count;
}

void dates_put(struct store_view *store, const struct payment *payment,
               const struct decision *decision)
{
    struct date_change changes[DATE_ROWS_MAX];
    const uint32_t count = dates_changes(payment, decision, changes);
    for (uint32_t i = 0; i < count && store->view.error == STATUS_OK; i++) {
        uint8_t key[DATE_KEY_BYTES];
        struct u192 sum = u192_of(0);
        view_fail(&store->view, dates_sum(store->txn, &changes[i].key, &sum));
        sum = u192_sum(sum, changes[i].amount);
        view_put(&store->view, TABLE_ACCOUNT_DATES, date_key_write(&changes[i].key, key), &sum);
    }
}

/* ---- reads --------------------------------------------------------------------------------- */

/* Decodes the row that a seek found. STATUS_NOT_FOUND if it has another account or tier. */
static enum status row_read(struct store_txn *txn, const struct store_row *row,
                            struct date_key *key, struct u192 *sum)
{
    struct date_key found;
    if (!date_key_read(row->key, &found) ||
        table_kinds[TABLE_ACCOUNT_DATES].decode(row->key, row->value, sum) != STATUS_OK) {
        return store_found_damage(txn, TABLE_ACCOUNT_DATES, row->key, "the row makes no sense");
    }
    if (found.account != key->account || found.tier != key->tier) {
        return STATUS_NOT_FOUND;
    }
    *key = found;
    return STATUS_OK;
}

/* Moves the key to the last row before it. */
static enum status row_previous(struct store_txn *txn, struct date_key *key, struct u192 *sum)
{
    uint8_t bytes[DATE_KEY_BYTES];
    struct store_row row;
    const enum status status =
        store_previous(txn, TABLE_ACCOUNT_DATES, date_key_write(key, bytes), &row);
    return status == STATUS_OK ? row_read(txn, &row, key, sum) : status;
}

enum status dates_previous(struct store_txn *txn, struct date_key *key)
{
    struct u192 ignored;
    return row_previous(txn, key, &ignored);
}

enum status dates_next(struct store_txn *txn, struct date_key *key)
{
    uint8_t bytes[DATE_KEY_BYTES];
    struct store_row row;
    struct u192 ignored;
    const enum status status =
        store_next(txn, TABLE_ACCOUNT_DATES, date_key_write(key, bytes), &row);
    return status == STATUS_OK ? row_read(txn, &row, key, &ignored) : status;
}

enum status dates_sum(struct store_txn *txn, const struct date_key *key, struct u192 *sum)
{
    struct date_key found = *key;
    found.seq++;
    const enum status status = row_previous(txn, &found, sum);
    if (status != STATUS_OK || found.bucket != key->bucket) {
        *sum = u192_of(0);
    }
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

/* Adds up the buckets from `first` to the one before the key's, skipping the empty ones. */
static enum status tier_add(struct store_txn *txn, struct date_key key, uint32_t first,
                            struct u192 *sum, uint32_t *seeks)
{
    const uint64_t seq = key.seq;
    enum status status = STATUS_OK;
    while (status == STATUS_OK && key.bucket > first) {
        struct u192 part = u192_of(0);
        key.bucket--;
        key.seq = seq + 1;
        status = row_previous(txn, &key, &part);
        (*seeks)++;
        if (status == STATUS_OK && key.seq > seq) {
            key.bucket++; /* the last row of an earlier bucket is too new: seek in that bucket */
        } else if (status == STATUS_OK && key.bucket >= first) {
            *sum = u192_sum(*sum, part);
        }
    }
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

enum status dates_before(struct store_txn *txn, uint64_t account, uint32_t slot, uint64_t seq,
                         struct u192 *sum, uint32_t *seeks)
{
    struct date_key key = {.account = account, .bucket = slot, .seq = seq};
    enum status status = STATUS_OK;
    *sum = u192_of(0);
    for (; key.tier < DATE_TIERS && status == STATUS_OK; key.tier++) {
        const uint32_t group = key.tier + 1 < DATE_TIERS ? key.bucket / date_group_slots : 0;
        status = tier_add(txn, key, group * date_group_slots, sum, seeks);
        key.bucket = group;
    }
    return status;
}

enum status dates_period(struct store_txn *txn, struct period_settings *settings)
{
    struct text row = {0};
    const enum status status = store_value(txn, TABLE_META, TEXT(PERIOD_KEY), &row);
    struct reader reader = reader_of(row.data, row.size);
    *settings = (struct period_settings){0};
    if (status == STATUS_OK && !period_settings_read(&reader, settings)) {
        return store_found_damage(txn, TABLE_META, TEXT(PERIOD_KEY), "the row makes no sense");
    }
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

/* Which bytes are a mandate, a rule, a list of them or a counter, and which make no sense. */
#include "ledger/model/rule_row.h"

#include "base/check.h"
#include "base/system/clock.h"

enum {
    PERIOD_BITS = 3,
    ROW_HAS_MAX = 4,
    ROW_LENT = 8,
    ROW_RESTORES = 16,
    ROW_EXEMPT_FORCED = 32,
    ROW_HAS_TIER = 64,
    ROW_RESTORES_UNAPPROVED = 128
};
/*
 * A row goes on with these flags and the seq of its newest update, unless all of them are 0. It
 * ends with the patterns of `except`.
 */
enum {
    MORE_COUNTS_FORCED = 1,
    MORE_COUNTS_ALL_TIERS = 2,
    MORE_PERIOD_BIT = 4, /* the third bit of its period */
    MORE_EACH_CREDIT = 8,
    MORE_HAS_EXCEPT = 16,
    MORE_ALL = 31,
    MORE_BYTES = 9
};
enum { RULE_FIXED_BYTES = 55, IN_FORCE_FIXED_BYTES = 16, COUNTER_BYTES = 56 };

static_assert(RULE_FIXED_BYTES + MORE_BYTES + 4 * APPROVERS_MAX +
                          (4 + EXCEPTIONS_MAX) * sizeof(struct own_name) <=
                      ROW_BYTES_MAX &&
                  IN_FORCE_FIXED_BYTES + 8 * IN_FORCE_MAX <= ROW_BYTES_MAX,
              "each fits its row");

static void wide_put(uint8_t *at, u128 value)
{
    put_u64(at, (uint64_t)value);
    put_u64(at + 8, (uint64_t)(value >> 64));
}

static u128 wide_read(struct reader *reader)
{
    const uint64_t low = read_u64(reader);
    return (u128)read_u64(reader) << 64 | low;
}

static uint8_t *name_put(uint8_t *at, const struct own_name *name)
{
    at[0] = name->size;
    memcpy(at + 1, name->bytes, name->size);
    return at + 1 + name->size;
}

static bool name_read(struct reader *reader, bool (*valid)(struct text text), struct own_name *name)
{
    const struct text text = read_text(reader, sizeof(name->bytes));
    if (reader->failed || !valid(text)) {
        return false;
    }
    if (text.size > 0) {
        name_set(name, text);
    }
    return true;
}

size_t rule_row_write(const void *value, uint8_t *row)
{
    const struct rule *rule = value;
    assert(rule->approvers_count <= APPROVERS_MAX && rule->holder < USER_LOCAL);
    row[0] = (uint8_t)((rule->per & PERIOD_BITS) | (rule->has_max ? ROW_HAS_MAX : 0) |
                       (rule->lent ? ROW_LENT : 0) | (rule->restores ? ROW_RESTORES : 0) |
                       (rule->restores_unapproved ? ROW_RESTORES_UNAPPROVED : 0) |
                       (rule->exempt_forced ? ROW_EXEMPT_FORCED : 0) |
                       (rule->has_tier ? ROW_HAS_TIER : 0));
    row[1] = rule->approvers_count;
    row[2] = rule->need;
    put_u32(row + 3, rule->within_seconds);
    put_u32(row + 7, rule->currency);
    put_u32(row + 11, (uint32_t)rule->holder);
    put_u64(row + 15, rule->giver);
    put_u64(row + 23, rule->ended_seq);
    put_u64(row + 31, (uint64_t)rule->until_ns);
    wide_put(row + 39, rule->max);
    uint8_t *at = row + RULE_FIXED_BYTES;
    for (uint32_t i = 0; i < rule->approvers_count; i++, at += 4) {
        put_u32(at, rule->approvers[i]);
    }
    at = name_put(at, &rule->id);
    at = name_put(at, &rule->debit);
    at = name_put(at, &rule->credit);
    at = rule->has_tier ? name_put(at, &rule->tier) : at;
    const uint8_t more =
        (uint8_t)((rule->counts_forced ? MORE_COUNTS_FORCED : 0) |
                  (rule->counts_all_tiers ? MORE_COUNTS_ALL_TIERS : 0) |
                  (rule->per & MORE_PERIOD_BIT) | (rule->each_credit ? MORE_EACH_CREDIT : 0) |
                  (rule->except_count > 0 ? MORE_HAS_EXCEPT : 0));
    if (more != 0 || rule->updated_seq != 0) {
        at[0] = more;
        put_u64(at + 1, rule->updated_seq);
        at += MORE_BYTES;
    }
    for (uint32_t i = 0; i < rule->except_count; i++) {
        at = name_put(at, &rule->except[i]);
    }
    return (size_t)(at - row);
}

static bool more_read(struct reader *reader, struct rule *rule)
{
    const uint8_t flags = read_u8(reader);
    rule->updated_seq = read_u64(reader);
    rule->counts_forced = (flags & MORE_COUNTS_FORCED) != 0;
    rule->counts_all_tiers = (flags & MORE_COUNTS_ALL_TIERS) != 0;
    rule->per |= flags & MORE_PERIOD_BIT;
    rule->each_credit = (flags & MORE_EACH_CREDIT) != 0;
    while (reader_left(reader) > 0 && rule->except_count < EXCEPTIONS_MAX) {
        if (!name_read(reader, pattern_valid, &rule->except[rule->except_count++])) {
            return false;
        }
    }
    return !reader->failed && (flags & ~(rule->holder != 0 ? MORE_PERIOD_BIT : MORE_ALL)) == 0 &&
           ((flags & MORE_HAS_EXCEPT) != 0) == (rule->except_count > 0) &&
           rule->per <= (rule->each_credit ? PERIOD_BALANCE : PERIOD_YEAR) &&
           IMPLIES(rule->per != PERIOD_PAYMENT, rule->has_max) &&
           IMPLIES(rule->each_credit, rule->approvers_count == 0) &&
           IMPLIES(rule->counts_all_tiers, rule->has_tier) && rule->updated_seq <= SEQ_MAX &&
           (rule->updated_seq == 0 ? flags != 0 : rule->updated_seq > rule->seq);
}

static bool rule_makes_sense(const struct rule *rule)
{
    const bool waits = rule->approvers_count > 0;
    const bool limit_fits = rule->has_max ? rule->currency != 0 && rule->max < AMOUNT_LIMIT
                                          : rule->max == 0 && rule->per == PERIOD_PAYMENT;
    const bool kind_fits = rule->holder != 0
                               ? !waits && !rule->has_tier && !rule->exempt_forced
                               : rule->has_max && !rule->lent && rule->until_ns == INT64_MAX;
    return limit_fits && kind_fits && rule->seq != 0 && rule->seq <= SEQ_MAX &&
           rule->currency <= CURRENCIES_MAX &&
           (rule->ended_seq == 0 || (rule->ended_seq > rule->seq && rule->ended_seq <= SEQ_MAX)) &&
           (rule->until_ns == INT64_MAX ||
            (rule->until_ns >= 0 && rule->until_ns <= TIME_NS_MAX)) &&
           rule->approvers_count <= APPROVERS_MAX && rule->need <= rule->approvers_count &&
           waits == (rule->need > 0) && waits == (rule->within_seconds > 0) &&
           rule->within_seconds <= HOLD_SECONDS_MAX;
}

enum status rule_row_read(struct text key, struct text row, void *value)
{
    struct rule *rule = value;
    struct reader reader = reader_of(row.data, row.size);
    const uint8_t flags = read_u8(&reader);
    assert(key.size == sizeof(rule->seq));
    *rule = (struct rule){.seq = get_u64((const uint8_t *)key.data),
                          .per = flags & PERIOD_BITS,
                          .has_max = (flags & ROW_HAS_MAX) != 0,
                          .lent = (flags & ROW_LENT) != 0,
                          .restores = (flags & ROW_RESTORES) != 0,
                          .restores_unapproved = (flags & ROW_RESTORES_UNAPPROVED) != 0,
                          .exempt_forced = (flags & ROW_EXEMPT_FORCED) != 0,
                          .has_tier = (flags & ROW_HAS_TIER) != 0};
    rule->approvers_count = read_u8(&reader);
    rule->need = read_u8(&reader);
    rule->within_seconds = read_u32(&reader);
    rule->currency = read_u32(&reader);
    rule->holder = read_u32(&reader);
    rule->giver = read_u64(&reader);
    rule->ended_seq = read_u64(&reader);
    rule->until_ns = (int64_t)read_u64(&reader);
    rule->max = wide_read(&reader);
    bool valid = rule_makes_sense(rule);
    for (uint32_t i = 0; valid && i < rule->approvers_count; i++) {
        rule->approvers[i] = read_u32(&reader);
        valid = rule->approvers[i] != 0;
    }
    return valid && name_read(&reader, account_id_valid, &rule->id) &&
                   name_read(&reader, pattern_valid, &rule->debit) &&
                   name_read(&reader, pattern_valid, &rule->credit) &&
                   (!rule->has_tier || name_read(&reader, tier_valid, &rule->tier)) &&
                   (reader_left(&reader) == 0 || more_read(&reader, rule)) &&
                   reader_left(&reader) == 0
               ? STATUS_OK
               : STATUS_CORRUPT;
}

size_t in_force_row_write(const void *value, uint8_t *row)
{
    const struct in_force *in_force = value;
    assert(in_force->count <= IN_FORCE_MAX);
    put_u64(row, in_force->first_seq);
    put_u64(row + 8, in_force->changed_seq);
    for (size_t i = 0; i < in_force->count; i++) {
        put_u64(row + IN_FORCE_FIXED_BYTES + 8 * i, in_force->seqs[i]);
    }
    return IN_FORCE_FIXED_BYTES + 8 * (size_t)in_force->count;
}

enum status in_force_row_read(struct text key, struct text row, void *value)
{
    (void)key;
    struct in_force *in_force = value;
    struct reader reader = reader_of(row.data, row.size);
    in_force->first_seq = read_u64(&reader);
    in_force->changed_seq = read_u64(&reader);
    if (reader.failed || reader_left(&reader) % 8 != 0 || reader_left(&reader) / 8 > IN_FORCE_MAX ||
        in_force->first_seq == 0 || in_force->first_seq > in_force->changed_seq) {
        return STATUS_CORRUPT;
    }
    in_force->count = (uint32_t)(reader_left(&reader) / 8);
    uint64_t last = in_force->first_seq - 1;
    for (uint32_t i = 0; i < in_force->count; i++) {
        in_force->seqs[i] = read_u64(&reader);
        if (in_force->seqs[i] <= last || in_force->seqs[i] > in_force->changed_seq) {
            return STATUS_CORRUPT;
        }
        last = in_force->seqs[i];
    }
    return STATUS_OK;
}

size_t counter_row_write(const void *value, uint8_t *row)
{
    const struct counter *counter = value;
    put_u64(row, counter->first_seq);
    put_u64(row + 8, counter->changed_seq);
    put_u64(row + 16, (uint64_t)counter->resets_ns);
    wide_put(row + 24, counter->used);
    put_u64(row + 40, counter->rule_seq);
    put_u64(row + 48, counter->account);
    return COUNTER_BYTES;
}

enum status counter_row_read(struct text key, struct text row, void *value)
{
    (void)key;
    struct counter *counter = value;
    struct reader reader = reader_of(row.data, row.size);
    counter->first_seq = read_u64(&reader);
    counter->changed_seq = read_u64(&reader);
    counter->resets_ns = (int64_t)read_u64(&reader);
    counter->used = wide_read(&reader);
    counter->rule_seq = read_u64(&reader);
    counter->account = read_u64(&reader);
    return row.size == COUNTER_BYTES && counter->first_seq != 0 &&
                   counter->first_seq <= counter->changed_seq && counter->resets_ns > 0
               ? STATUS_OK
               : STATUS_CORRUPT;
}

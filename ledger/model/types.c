/*
 * Decides which ids, account names and currency codes are valid, and what an account may still pay
 * out.
 */
#include "ledger/model/types.h"

#include "base/check.h"
#include "base/mutant.h"

#include <string.h>

/* The value of a hexadecimal digit, or -1. */
static int hex_value(char digit)
{
    /* A table of value + 1, because branches on random digits are mispredicted. */
    static const uint8_t values[UINT8_MAX + 1] = {
        ['0'] = 1,  ['1'] = 2,  ['2'] = 3,  ['3'] = 4,  ['4'] = 5,  ['5'] = 6,
        ['6'] = 7,  ['7'] = 8,  ['8'] = 9,  ['9'] = 10, ['a'] = 11, ['b'] = 12,
        ['c'] = 13, ['d'] = 14, ['e'] = 15, ['f'] = 16, ['A'] = 11, ['B'] = 12,
        ['C'] = 13, ['D'] = 14, ['E'] = 15, ['F'] = 16};
    return values[(uint8_t)digit] - 1;
}

/* Whether a dash stands in front of the byte at this index of a UUID's text. */
static bool uuid_dash_before(size_t index)
{
    return index == 4 || index == 6 || index == 8 || index == 10;
}

static bool uuid_read(struct text text, struct uuid *uuid)
{
    if (text.size != UUID_TEXT_BYTES - 1) {
        return false;
    }
    struct uuid parsed;
    const char *at = text.data;
    int all = 0; /* negative after any invalid character */
#pragma GCC unroll 16
    for (size_t i = 0; i < sizeof(parsed.bytes); i++) {
        if (uuid_dash_before(i) && *at++ != '-') {
            return false;
        }
        const int byte = hex_value(at[0]) * 16 | hex_value(at[1]);
        all |= byte;
        parsed.bytes[i] = (uint8_t)byte;
        at += 2;
    }
    if (all < 0) {
        return false;
    }
    assert(at == text.data + text.size);
    *uuid = parsed;
    return true;
}

bool uuid_parse(struct text text, struct uuid *uuid)
{
    assert(uuid != NULL);
    struct uuid parsed;
    if (!uuid_read(text, &parsed) || !uuid_valid(&parsed)) {
        return false;
    }
    *uuid = parsed;
    return true;
}

bool uuid_span(struct text prefix, struct uuid *first, struct uuid *last)
{
    char low[UUID_TEXT_BYTES] = "00000000-0000-0000-0000-000000000000";
    char high[UUID_TEXT_BYTES] = "ffffffff-ffff-ffff-ffff-ffffffffffff";
    if (prefix.size == 0 || prefix.size >= UUID_TEXT_BYTES) {
        return false;
    }
    memcpy(low, prefix.data, prefix.size);
    memcpy(high, prefix.data, prefix.size);
    return uuid_read(text_of(low), first) && uuid_read(text_of(high), last);
}

bool uuid_valid(const struct uuid *uuid)
{
    assert(uuid != NULL);
    const uint64_t first = get_u64(uuid->bytes);
    const uint64_t second = get_u64(uuid->bytes + sizeof(first));
    return (first | second) != 0 && (first & second) != UINT64_MAX;
}

void uuid_format(const struct uuid *uuid, char text[UUID_TEXT_BYTES])
{
    assert(uuid != NULL && text != NULL);
    static const char digits[] = "0123456789abcdef";
    char *at = text;
#pragma GCC unroll 16
    for (size_t i = 0; i < sizeof(uuid->bytes); i++) {
        if (uuid_dash_before(i)) {
            *at++ = '-';
        }
        *at++ = digits[uuid->bytes[i] >> 4];
        *at++ = digits[uuid->bytes[i] & 15];
    }
    *at++ = '\0';
    assert(at == text + UUID_TEXT_BYTES);
}

bool uuid_equal(const struct uuid *a, const struct uuid *b)
{
    assert(a != NULL && b != NULL);
    return memcmp(a->bytes, b->bytes, sizeof(a->bytes)) == 0;
}

static bool is_upper(char c)
{
    return c >= 'A' && c <= 'Z';
}

static bool is_digit(char c)
{
    return c >= '0' && c <= '9';
}

/* "1", whose lowest bit is set, for each byte that may stand in an account's id. */
static const uint8_t account_id_bytes[256] =
    "00000000000000000000000000000000"  /* control characters */
    "00000000000001101111111111100000"  /* "-.", "0" to "9", ":" */
    "01111111111111111111111111100001"  /* "A" to "Z", "_" */
    "01111111111111111111111111100000"; /* "a" to "z" */

bool account_id_valid(struct text id)
{
    if (id.size < 1 || id.size > ACCOUNT_ID_BYTES_MAX) {
        return false;
    }
    uint8_t all = 1;
    const uint8_t *at = (const uint8_t *)id.data;
    size_t left = id.size;
    for (; left >= 4; left -= 4, at += 4) {
        all &= account_id_bytes[at[0]] & account_id_bytes[at[1]] & account_id_bytes[at[2]] &
               account_id_bytes[at[3]];
    }
    for (; left > 0; left--, at++) {
        all &= account_id_bytes[*at];
    }
    return all != 0;
}

bool currency_code_valid(struct text code)
{
    if (code.size < 2 || code.size > CURRENCY_CODE_BYTES_MAX || !is_upper(code.data[0])) {
        return false;
    }
    for (size_t i = 1; i < code.size; i++) {
        if (!is_upper(code.data[i]) && !is_digit(code.data[i])) {
            return false;
        }
    }
    return true;
}

bool balance_valid(i128 balance)
{
    return balance > -(i128)BALANCE_LIMIT && balance < (i128)BALANCE_LIMIT;
}

i128 account_posted(const struct account *account)
{
    /* Unsigned, where it wraps by definition: the difference is right in the lower bits alone. */
    const u128 debits = u192_low(account->debits_posted);
    const u128 credits = u192_low(account->credits_posted);
    return account->debit_normal ? (i128)(debits - credits) : (i128)(credits - debits);
}

u128 account_held(const struct account *account)
{
    assert(account->debits_held < BALANCE_LIMIT);
    assert(account->credits_held < BALANCE_LIMIT);
    return account->debit_normal ? account->credits_held : account->debits_held;
}

i128 account_available(const struct account *account)
{
    assert(account->overdraft_limit < STORED_AMOUNT_LIMIT);
    /* Above -2^127 and below 2^127: each number is below 2^126, and at most two add up. */
    const i128 available =
        account_posted(account) - (i128)account_held(account) + (i128)account->overdraft_limit;
    if (MUTANT("incoming-holds-help")) {
        return available +
               (i128)(account->debit_normal ? account->debits_held : account->credits_held);
    }
    return available;
}

uint64_t account_changed_seq(const struct account *account)
{
    const uint64_t terms_seq = account->changed_seq != 0 ? account->changed_seq : account->seq;
    return account->tier_seq > terms_seq ? account->tier_seq : terms_seq;
}

bool tier_valid(struct text tier)
{
    return tier.size == 0 || (tier.size <= TIER_BYTES_MAX && account_id_valid(tier));
}

void account_tier_set(struct account *account, struct text tier, uint64_t seq)
{
    assert(tier.size <= sizeof(account->tier));
    if (text_equal(tier, account_tier(account))) {
        return;
    }
    if (tier.size > 0) {
        memcpy(account->tier, tier.data, tier.size);
    }
    account->tier_size = (uint8_t)tier.size;
    account->tier_seq = seq;
}

const char *const account_state_names[] = {"open", "frozen", "closed", NULL};
static_assert(ARRAY_COUNT(account_state_names) == ACCOUNT_STATE_MAX + 2, "each state has a name");
const char *const account_normal_names[] = {"credit", "debit", NULL};

bool zone_name_valid(struct text name)
{
    bool valid = name.size <= ZONE_NAME_BYTES_MAX;
    for (size_t i = 0; valid && i < name.size; i++) {
        const char one = name.data[i];
        const bool is_inner = (one >= 'a' && one <= 'z') || (one >= '0' && one <= '9') ||
                              one == '/' || one == '_' || one == ':';
        valid = (one >= 'A' && one <= 'Z') || one == '+' || one == '-' || (i > 0 && is_inner);
    }
    return valid;
}

/* A bit of changed_seq. Without the settings of level 4, the bytes are those that 0.3.0 reads. */
#define PERIOD_EXTENDED (UINT64_C(1) << 63)
/* A bit of zone_seq: dated_from_ns follows the zone. */
#define PERIOD_DATED (UINT64_C(1) << 63)

struct text period_settings_bytes(const struct period_settings *settings,
                                  uint8_t room[PERIOD_BYTES_MAX])
{
    const bool dated = settings->dated_from_ns != 0;
    const bool extended = dated || (settings->future_seconds | settings->zone_seq) != 0;
    const size_t zone_size = strlen(settings->zone);
    put_u64(room, (uint64_t)settings->closed_before_ns);
    put_u64(room + 8, settings->window_seconds);
    put_u64(room + 16, settings->changed_seq | (extended ? PERIOD_EXTENDED : 0));
    put_u64(room + 24, settings->future_seconds);
    put_u64(room + 32, settings->zone_seq | (dated ? PERIOD_DATED : 0));
    room[40] = (uint8_t)zone_size;
    memcpy(room + 41, settings->zone, zone_size);
    put_u64(room + 41 + zone_size, (uint64_t)settings->dated_from_ns);
    return (struct text){.data = (const char *)room,
                         .size = extended ? 41 + zone_size + (dated ? 8 : 0) : 24};
}

bool period_settings_read(struct reader *reader, struct period_settings *settings)
{
    *settings = (struct period_settings){.closed_before_ns = (int64_t)read_u64(reader)};
    settings->window_seconds = read_u64(reader);
    settings->changed_seq = read_u64(reader);
    if ((settings->changed_seq & PERIOD_EXTENDED) == 0) {
        return !reader->failed;
    }
    settings->changed_seq &= ~PERIOD_EXTENDED;
    settings->future_seconds = read_u64(reader);
    settings->zone_seq = read_u64(reader);
    const struct text zone = read_text(reader, ZONE_NAME_BYTES_MAX);
    if (!reader->failed && zone.size > 0) {
        memcpy(settings->zone, zone.data, zone.size);
    }
    if ((settings->zone_seq & PERIOD_DATED) != 0) {
        settings->zone_seq &= ~PERIOD_DATED;
        settings->dated_from_ns = (int64_t)read_u64(reader);
    }
    return !reader->failed && zone_name_valid(zone);
}

/*
 * The nouns of the ledger: ids, accounts, currencies. Plain values, no storage.
 */
#ifndef LEDGER_TYPES_H
#define LEDGER_TYPES_H

#include "base/bytes.h"
#include "base/crypto/crypto.h"
#include "base/limits.h"
#include "base/u192.h"

struct uuid {
    uint8_t bytes[16];
};

enum { UUID_TEXT_BYTES = 37 };

/* Clients see a seq as a JSON number, which is exact below 2^53. */
#define SEQ_MAX (((uint64_t)1 << 53) - 1)

/* 8-4-4-4-12 hexadecimal digits of either case (RFC 9562, section 4); nil and max are refused. */
bool uuid_parse(struct text text, struct uuid *uuid);
/* The lowest and the highest that begin so; false where none does. */
bool uuid_span(struct text prefix, struct uuid *first, struct uuid *last);
/* Neither nil nor max. */
bool uuid_valid(const struct uuid *uuid);
/* Lower case, with a terminator. */
void uuid_format(const struct uuid *uuid, char text[UUID_TEXT_BYTES]);
bool uuid_equal(const struct uuid *a, const struct uuid *b);

/* 1-64 of [A-Za-z0-9:._-] */
bool account_id_valid(struct text id);
/* 0-32 of the characters of an account id. Empty stands for no tier. */
bool tier_valid(struct text tier);
/* [A-Z][A-Z0-9]{1,11} */
bool currency_code_valid(struct text code);

enum account_state {
    ACCOUNT_OPEN = 0,
    ACCOUNT_FROZEN = 1, /* it is paid, and does not pay */
    ACCOUNT_CLOSED = 2, /* neither; it is empty */
    ACCOUNT_STATE_MAX = ACCOUNT_CLOSED
};

enum overdraft_kind { OVERDRAFT_LIMIT = 0, OVERDRAFT_UNLIMITED = 1 };

struct currency {
    uint32_t number; /* dense, from 1 */
    char code[CURRENCY_CODE_BYTES_MAX + 1];
    uint8_t scale;
    uint32_t noted_slot; /* not stored: saves a look-up in table `turnovers`; 0: unknown */
    uint64_t seq;        /* of its creation */
    uint64_t term;
    int64_t time_ns;
    /* Totals over all accounts of the currency. */
    struct u192 debits_posted;
    struct u192 credits_posted;
    struct u192 debits_held;
    struct u192 credits_held;
    uint64_t accounts_count;
};

/* Jump levels of an account's history: level l keeps the newest entry numbered k * 16^l. */
enum { HISTORY_LEVELS = 6, HISTORY_RADIX = 16 };

struct account {
    uint64_t number; /* dense, from 1 */
    char id[ACCOUNT_ID_BYTES_MAX + 1];
    uint8_t id_size;
    bool debit_normal;
    uint8_t overdraft_kind; /* enum overdraft_kind */
    uint8_t state;          /* enum account_state */
    uint8_t tier_size;
    uint32_t currency; /* number */
    u128 overdraft_limit;
    uint64_t seq; /* of its opening */
    uint64_t term;
    int64_t time_ns;
    uint64_t changed_seq;  /* of the newest change of state or terms; 0: none */
    uint64_t metadata_seq; /* of the record that has its metadata; 0: none */
    uint64_t tier_seq;     /* of the newest change of its tier; 0: it never had one */
    /* Gross counters in minor units. The posted ones only grow and are never judged; their
     * difference is the balance. */
    struct u192 debits_posted;
    struct u192 credits_posted;
    u128 debits_held;
    u128 credits_held;
    /* History: entries numbered 1..entries_count; payment seq of the newest one of each level;
     * level 0 is simply the newest. 0: none yet. */
    uint64_t entries_count;
    uint64_t history_seq[HISTORY_LEVELS];
    char tier[TIER_BYTES_MAX];
    /* The number of its main account. 0: it does not expire, and the next four mean nothing. */
    uint64_t main;
    uint64_t expires_to; /* number */
    int64_t expires_ns;
    int64_t due_ns; /* its key in table `expiries`; 0: it is not there */
    u128 unused; /* the amount of its dated expiry, if money has returned since its end; else 0 */
};

static inline bool account_has_expired(const struct account *account, int64_t time_ns)
{
    return account->main != 0 && time_ns >= account->expires_ns;
}

#define PERIOD_KEY "period" /* in table meta */

/* The settings of period.set, all zero by default. */
struct period_settings {
    int64_t closed_before_ns;
    uint64_t window_seconds;
    uint64_t changed_seq;
    uint64_t future_seconds;
    uint64_t zone_seq;                  /* of the newest change of the zone */
    char zone[ZONE_NAME_BYTES_MAX + 1]; /* padded with zeros */
    int64_t dated_from_ns; /* date_expiries covers credit that ends from this time on; 0: off */
};

/* Checks only the spelling, because the nodes' zone databases may differ. Empty means no zone. */
bool zone_name_valid(struct text name);

enum { PERIOD_BYTES_MAX = sizeof(struct period_settings) };

/* Encodes the settings for their row and their response. The result points into `room`. */
struct text period_settings_bytes(const struct period_settings *settings,
                                  uint8_t room[PERIOD_BYTES_MAX]);

/* False if the bytes are damaged. */
bool period_settings_read(struct reader *reader, struct period_settings *settings);

/* Between -2^126 and 2^126. */
bool balance_valid(i128 balance);
/* Balance on the normal side: credits - debits, or the mirror image. */
i128 account_posted(const struct account *account);
/* Outgoing holds: debits_held of a credit-normal account, credits_held of a debit-normal one. */
u128 account_held(const struct account *account);
/* Of the newest command that changed its state, terms or tier; the opening is the first. */
uint64_t account_changed_seq(const struct account *account);

static inline struct text account_tier(const struct account *account)
{
    return (struct text){.data = account->tier, .size = account->tier_size};
}

/* Changes nothing if the account already has this tier. */
void account_tier_set(struct account *account, struct text tier, uint64_t seq);
/* "open", "frozen", "closed" */
extern const char *const account_state_names[]; /* NULL behind the last */
/* By whether it is debit-normal; likewise. */
extern const char *const account_normal_names[];
/* posted - held + overdraft limit; meaningless where the overdraft is unlimited. */
i128 account_available(const struct account *account);

/* The same as clients see it: 0 from the account's expiry on. */
static inline i128 account_available_at(const struct account *account, int64_t time_ns)
{
    return account_has_expired(account, time_ns) ? 0 : account_available(account);
}

#endif

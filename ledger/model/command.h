/*
 * What a client asks for. One form for all of its way (docs/internals/formats.md): the gateway
 * writes it, a follower forwards it as bytes, the leader puts numbers in the place of names, the
 * log and LMDB keep it.
 *
 * A request: u8 version, u8 mode, varint count, then count commands.
 */
#ifndef LEDGER_COMMAND_H
#define LEDGER_COMMAND_H

#include "ledger/model/access.h"
#include "ledger/model/next.h"
#include "ledger/model/payment.h"

enum request_mode {
    REQUEST_BARRIER = 0,     /* no commands: answered with the seq of a state read after it */
    REQUEST_SINGLE = 1,      /* exactly one command */
    REQUEST_INDEPENDENT = 2, /* a batch whose items stand alone */
    REQUEST_ATOMIC = 3,      /* a batch of payments: all posted, or none */
    /* Batches of payments whose answer has outcomes of refusals only, each behind its u32 index. */
    REQUEST_BRIEF_INDEPENDENT = 4,
    REQUEST_BRIEF_ATOMIC = 5
};

static inline bool mode_is_atomic(enum request_mode mode)
{
    return mode == REQUEST_ATOMIC || mode == REQUEST_BRIEF_ATOMIC;
}

static inline bool mode_is_brief(enum request_mode mode)
{
    return mode == REQUEST_BRIEF_INDEPENDENT || mode == REQUEST_BRIEF_ATOMIC;
}

/* The kinds of commands: numbers in the log and in LMDB, below 64. Each has a row in commands.c. */
enum command_kind {
    COMMAND_CURRENCY_CREATE = 1,
    COMMAND_ACCOUNT_OPEN = 2,
    COMMAND_PAYMENT = 3,
    COMMAND_LEVEL_RAISE = 4,
    COMMAND_ACCOUNT_UPDATE = 5,
    COMMAND_USER_CREATE = 6,
    COMMAND_USER_UPDATE = 7,
    COMMAND_KEY_CREATE = 8,
    COMMAND_KEY_END = 9,
    COMMAND_ACCESS_SET = 10,
    COMMAND_MANDATE_CREATE = 11,
    COMMAND_MANDATE_END = 12,
    COMMAND_RULE_CREATE = 13,
    COMMAND_RULE_END = 14,
    COMMAND_METADATA_ERASE = 15,
    COMMAND_PERIOD_SET = 16,
    COMMAND_MANDATE_UPDATE = 17,
    COMMAND_RULE_UPDATE = 18,
    NEXT_KIND COMMAND_KINDS /* one more than the last */
};

struct currency_create {
    struct text code;
    uint8_t scale;
};

struct account_open {
    struct text id;
    struct ref currency;
    bool debit_normal;
    bool has_metadata;
    struct overdraft overdraft;
    struct text metadata;
    struct text tier; /* empty: none */
    /* Of an expiring account. */
    struct ref main, expires_to;
    struct text pays; /* a pattern */
    bool has_expires_at;
    int64_t expires_at_ns;
};

/* In the place of a leg: changed_meanwhile is about the metadata. */
enum { ACCOUNT_PART_METADATA = 1 };
/* Likewise: field_invalid is about a tier that no rule names. The subject lists the known ones. */
enum { ACCOUNT_PART_TIER = 2 };

/* What is not given stays as it is. */
struct account_update {
    struct ref account;
    bool has_state;
    bool has_overdraft;
    bool has_if_seq;
    bool has_metadata;
    uint8_t state; /* enum account_state */
    struct overdraft overdraft;
    uint64_t if_seq;      /* refused where the account was changed after it */
    struct text metadata; /* replaces all of it; {} removes it */
    bool has_tier;
    struct text tier; /* empty: removes it */
    bool has_expires_at;
    int64_t expires_at_ns;
};

struct user_create {
    struct text id;
    bool has_role; /* else he pays */
    bool has_fingerprint;
    uint8_t role;              /* enum role */
    struct patterns accounts;  /* none: those under his own id */
    struct digest fingerprint; /* of his first key */
    bool has_rate;             /* else none; LENT_USER_RATE where a `pay` user makes him */
    uint64_t rate;
    uint16_t may; /* enum may */
};

/* What is not given stays as it is. */
struct user_update {
    struct ref user;
    bool has_role;
    bool has_frozen;
    bool has_if_seq;
    uint8_t role;
    bool frozen;
    struct patterns accounts;
    uint64_t if_seq; /* refused where the user was changed after it */
    bool has_rate;
    uint64_t rate;
    bool has_may;
    uint16_t may;
};

struct key_create {
    struct ref user;
    struct digest fingerprint;
    bool has_until;
    int64_t until_ns;
};

struct key_end {
    struct ref user;
    uint64_t number;
};

struct access_set {
    bool closed;
};

/* Of a mandate or a rule (ledger/model/rule.h). What only the other has means nothing. */
struct rule_create {
    struct text id;
    struct text debit, credit; /* patterns; credit may be empty */
    struct ref currency;
    u128 max;
    uint8_t per; /* enum period */
    bool restores;
    bool restores_unapproved;

    /* Of a mandate. */
    struct ref holder;
    bool has_max;
    bool has_until;
    int64_t until_ns;

    /* Of a rule. */
    struct patterns approvers; /* ids of users, each once */
    bool has_need;
    bool has_within_seconds;
    uint64_t need;
    uint64_t within_seconds;
    bool exempt_forced;
    bool has_tier;
    struct text tier;
    bool counts_forced;
    bool counts_all_tiers;
    bool each_credit;
    struct patterns except;
};

/* Of a mandate or a rule. An omitted field stays as it is. */
struct rule_update {
    struct text id;
    u128 max;
    int64_t until_ns; /* of a mandate */
    uint64_t if_seq;
    bool counts_forced; /* of a rule */
    bool has_max;
    bool has_until;
    bool has_counts_forced;
    bool has_if_seq;
};

/* Is it a refusal by a mandate or rule, which records and outcomes then name? */
static inline bool code_names_rule(enum code code)
{
    return code == CODE_LIMIT_EXCEEDED || code == CODE_APPROVAL_NEEDED;
}

struct rule_end {
    struct text id;
};

/* An omitted setting stays. */
struct period_set {
    int64_t closed_before_ns;
    uint64_t window_seconds;
    uint64_t if_seq;
    uint64_t future_seconds;
    struct text zone; /* empty: removes it */
    bool date_expiries;
    bool has_date_expiries;
    bool has_future_seconds;
    bool has_zone;
    bool has_closed_before;
    bool has_window_seconds;
    bool has_if_seq;
};

struct level_raise {
    uint64_t to; /* 0, of requests that the gateway has not completed yet: the newest */
};

/* The seq and the time of the record to erase. */
struct metadata_erase {
    uint64_t record;
    int64_t record_ns;
};

struct command {
    enum command_kind kind;
    struct sender sender;
    union {
        struct currency_create currency_create;
        struct account_open account_open;
        struct account_update account_update;
        struct user_create user_create;
        struct user_update user_update;
        struct key_create key_create;
        struct key_end key_end;
        struct access_set access_set;
        struct rule_create rule_create;
        struct rule_update rule_update;
        struct rule_end rule_end;
        struct level_raise level_raise;
        struct metadata_erase metadata_erase;
        struct period_set period_set;
        struct payment payment;
    };
};

/* The command's own struct, which its fields are counted from. */
static inline void *command_body(struct command *command)
{
    return &command->payment;
}

static inline bool command_is_expiry(const struct command *command)
{
    return command->kind == COMMAND_PAYMENT && command->payment.kind == KIND_EXPIRY;
}

/* The metadata of a command of any kind; NULL if it has none. */
static inline const struct text *command_metadata(const struct command *command)
{
    if (command->kind == COMMAND_PAYMENT) {
        return command->payment.has_metadata ? &command->payment.metadata : NULL;
    }
    if (command->kind == COMMAND_ACCOUNT_UPDATE) {
        return command->account_update.has_metadata ? &command->account_update.metadata : NULL;
    }
    return command->kind == COMMAND_ACCOUNT_OPEN && command->account_open.has_metadata
               ? &command->account_open.metadata
               : NULL;
}

/* Replaces the metadata of a command whose kind can have some. NULL removes it. */
void command_metadata_set(struct command *command, const struct text *metadata);

/* The head of a request; then write `count` commands. */
void request_write_head(struct buffer *out, enum request_mode mode, uint32_t count);
void command_write(struct buffer *out, const struct command *command);

/* Reads and checks the head. STATUS_INVALID on wrong bytes, bounds or a mode that does not fit. */
enum status MUST_CHECK request_read_head(struct reader *reader, enum request_mode *mode,
                                         uint32_t *count);
/* The kind that the first byte of a command's bytes says. */
uint8_t command_kind_of(uint8_t first_byte);

/* Reads one command; texts are borrowed from the reader's bytes. `form` (may be NULL) is set to the
 * command's own bytes. STATUS_INVALID on any damage, STATUS_NEWER for a kind, flag or field that
 * this program does not know; *command is then undefined (it is large, and filled in as it is
 * read). */
enum status MUST_CHECK command_read(struct reader *reader, struct command *command,
                                    struct text *form);

/* The level that a ledger must have for it: the highest of its kind and of its fields. */
uint32_t command_level(const struct command *command);
/* Is it a payment whose reference needs LEVEL_REFERENCE_FORMS? */
bool command_has_odd_reference(const struct command *command);

/* What a command costs, in plain payments: its legs, or the accounts that it examines. */
static inline uint32_t command_cost(const struct command *command)
{
    const struct payment *payment = &command->payment;
    if (command->kind != COMMAND_PAYMENT || payment->legs_count == 0) {
        return 1;
    }
    return payment->use_expiring && payment->examined >= payment->legs_count
               ? payment->examined + 1U
               : payment->legs_count;
}

/* Of all commands of a request; where it is damaged, of those before that. */
uint32_t request_cost(struct text request);
uint32_t request_level(struct text request);

/* A payment alone, for its view. STATUS_INVALID, STATUS_NEWER as above. */
void payment_write(struct buffer *out, const struct payment *payment);
enum status MUST_CHECK payment_read(struct reader *reader, struct payment *payment);
/*
 * Debit and credit of the next command as they stand there, borrowed and unchecked; the reader
 * then stands behind it. Returns the bytes of its id, or NULL if it is not a payment in short form.
 */
const uint8_t *payment_accounts_peek(struct reader *reader, struct ref accounts[2]);
/* The metadata in a command's form, or an empty text. A payment's legs are not read or checked. */
struct text command_metadata_peek(struct text form);

/* The side and the overdraft of an account, for its view. */
void terms_write(struct buffer *out, bool debit_normal, enum overdraft_kind kind, u128 limit);
bool terms_read(struct reader *reader, bool *debit_normal, enum overdraft_kind *kind, u128 *limit);

#endif

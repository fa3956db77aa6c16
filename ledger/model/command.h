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
#include "ledger/model/form.h"
#include "ledger/model/next.h"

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

/* The field that an outcome is about; with a leg where the field belongs to one. Stored in records:
 * never renumbered. A name that two commands share is one field. */
enum field {
    FIELD_NONE = 0,
    FIELD_ID = 1,
    FIELD_DEBIT = 2,
    FIELD_CREDIT = 3,
    FIELD_AMOUNT = 4,
    FIELD_CURRENCY = 5,
    FIELD_LEGS = 6,
    FIELD_VALID_UNTIL = 7,
    FIELD_EFFECTIVE_AT = 8,
    FIELD_REFERENCE = 9,
    FIELD_METADATA = 10,
    FIELD_CODE = 11,
    FIELD_SCALE = 12,
    FIELD_NORMAL = 13,
    FIELD_OVERDRAFT = 14,
    FIELD_TO = 15,
    FIELD_STATE = 16,
    FIELD_IF_SEQ = 17,
    FIELD_REFUND = 18,
    FIELD_AMOUNTS = 19,
    FIELD_HOLD_SECONDS = 20,
    FIELD_CAPTURE = 21,
    FIELD_RELEASE = 22,
    FIELD_FORCE = 23,
    FIELD_ROLE = 24,
    FIELD_ACCOUNTS = 25,
    FIELD_FINGERPRINT = 26,
    FIELD_FROZEN = 27,
    FIELD_USER = 28,
    FIELD_UNTIL = 29,
    FIELD_NUMBER = 30,
    FIELD_CLOSED = 31,
    FIELD_RATE = 32,
    FIELD_HOLDER = 33,
    FIELD_MAX = 34,
    FIELD_PER = 35,
    FIELD_APPROVERS = 36,
    FIELD_NEED = 37,
    FIELD_WITHIN_SECONDS = 38,
    FIELD_UP_TO = 39,
    FIELD_TOTAL = 40,
    FIELD_CONDITIONS = 41,
    FIELD_KEEP = 42,
    FIELD_RAISE = 43,
    FIELD_ACCOUNT = 44,
    FIELD_MIN = 45,
    FIELD_ENTRIES = 46,
    FIELD_MAY = 47,
    FIELD_RECORD = 48,
    FIELD_RECORD_TIME = 49,
    FIELD_CLOSED_BEFORE = 50,
    FIELD_WINDOW_SECONDS = 51,
    FIELD_TIER = 52,
    FIELD_RESTORES = 53,
    FIELD_EXEMPT_FORCED = 54,
    FIELD_ALL_CAPTURES = 55,
    FIELD_ZONE = 56,
    FIELD_FUTURE_SECONDS = 57,
    FIELD_RESTORES_UNAPPROVED = 58,
    FIELD_COUNT
};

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
    NEXT_KIND COMMAND_KINDS /* one more than the last */
};

struct leg {
    struct ref debit, credit;
    struct ref currency; /* neither number nor text: the accounts' own */
    bool up_to;          /* the client's amount is a ceiling (ledger/rules/sweep.h) */
    bool from_credit;    /* of a decided up_to leg: its source is the credit account */
    u128 amount;         /* 0 < amount < 2^112; an amount that the leader decided may be 0 */
    u128 asked;          /* of a decided up_to leg: the ceiling */
};

enum { CONDITIONS_MAX = 8 }; /* of one payment */

/* Tests of one account of a payment's legs (ledger/rules/condition.h). Absent bounds are 0. */
struct condition {
    uint8_t side; /* the first that names the account: 2 * leg, plus 1 for the credit account */
    bool has_min, has_max, has_entries;
    uint64_t entries;
    i128 min, max;
};

/* From KIND_CAPTURE on a payment follows an earlier one, and has its legs
 * (ledger/rules/original.h). */
enum payment_kind {
    KIND_PLAIN = 0,
    KIND_HOLD, /* posts nothing yet */
    KIND_CAPTURE,
    KIND_RELEASE,
    KIND_END, /* a release that the leader made, since the hold ran out: its id is the hold's */
    KIND_REFUND,
    KIND_RAISE, /* adds to a hold, extends it, or both */
    KIND_COUNT
};

/* What happens to a payment that waits for approval (ledger/rules/approval.h). Never renumbered. */
enum payment_step {
    STEP_NONE = 0,
    STEP_APPROVE = 1,
    STEP_REJECT = 2,
    STEP_DEADLINE = 3, /* the leader's own */
    STEP_MAX = STEP_DEADLINE
};

struct payment {
    struct uuid id;
    bool short_form; /* the client wrote debit/credit/amount instead of legs */
    bool has_valid_until;
    bool has_effective_at;
    bool has_reference;
    bool has_metadata;
    uint8_t kind; /* enum payment_kind */
    uint8_t step; /* enum payment_step; as a client asks for one, it has nothing else but the id */
    /* Of one that follows: the client gave the amounts, or else takes all that is left. */
    bool has_amounts;
    /* Of a refund: the payer's funds and his account's state are not asked about. */
    bool force;
    /* And: the legs are whole, as the leader found them. Else only their amounts mean anything. */
    bool has_legs;
    /* The features from level 2 on (ledger/model/extras.h). A plain payment only tests `extras`. */
    union {
        u128 extras;
        struct {
            bool up_to;   /* at least one leg is */
            bool decided; /* the leader has fixed the amounts of those legs */
            bool has_total;
            bool divided; /* the leader has divided the client's one amount, now `total` */
            bool has_conditions;
            bool keep;         /* of a capture: the rest stays held */
            bool extends;      /* of a raise: it has hold_seconds */
            bool has_end;      /* only in responses, of a raise or a hold that has changed */
            bool all_captures; /* of a refund: its original is a hold */
            bool unused[7];    /* so that an initializer zeroes all of `extras` */
        };
    };
    int64_t ends_ns;
    u128 total;
    int64_t valid_until_ns;
    int64_t effective_at_ns;
    struct text reference;
    struct text metadata;  /* the JSON object's own bytes, as the client sent them */
    uint64_t hold_seconds; /* 1..HOLD_SECONDS_MAX */
    struct uuid original;  /* of one that follows: the payment that it names */
    uint32_t legs_count;   /* 1..LEGS_MAX; 0 where it follows and nothing is known yet */
    struct leg legs[LEGS_MAX];
    uint32_t conditions_count;
    struct condition conditions[CONDITIONS_MAX];
};

static inline const struct ref *payment_side(const struct payment *payment, uint32_t side)
{
    return side % 2 == 0 ? &payment->legs[side / 2].debit : &payment->legs[side / 2].credit;
}

/* The amount of a leg before the leader decided it: the ceiling of an up_to leg. */
static inline u128 payment_ceiling(const struct payment *payment, uint32_t leg)
{
    const struct leg *of = &payment->legs[leg];
    return payment->decided && of->up_to ? of->asked : of->amount;
}

/* Does it name an earlier payment? */
static inline bool payment_follows(const struct payment *payment)
{
    return payment->kind >= KIND_CAPTURE;
}

/* Does it give all of a hold back? */
static inline bool payment_releases(const struct payment *payment)
{
    return payment->kind == KIND_RELEASE || payment->kind == KIND_END;
}

/* Does it free what is left of a hold? */
static inline bool payment_ends_hold(const struct payment *payment)
{
    return payment_releases(payment) || (payment->kind == KIND_CAPTURE && !payment->keep);
}

/* Does it change what is held? */
static inline bool payment_holds(const struct payment *payment)
{
    return payment->kind != KIND_PLAIN && payment->kind != KIND_REFUND;
}

/* Does it move money if it is accepted? */
static inline bool payment_posts(const struct payment *payment)
{
    return !payment_holds(payment) || payment->kind == KIND_CAPTURE;
}

/* Does it add its amounts to what is held? */
static inline bool payment_reserves(const struct payment *payment)
{
    return payment->kind == KIND_HOLD || payment->kind == KIND_RAISE;
}

/* Has it the id of an earlier record, and so is no payment of its own? */
static inline bool payment_shares_id(const struct payment *payment)
{
    return payment->kind == KIND_END || payment->step != STEP_NONE;
}

static inline bool payment_is_plain(const struct payment *payment)
{
    return payment->kind == KIND_PLAIN;
}

/* How a payment stands now that is not a plain one. In rows and answers: never renumbered. */
enum payment_status {
    PAYMENT_PLAIN = 0, /* it is one: posted or refused, as its code says */
    PAYMENT_POSTED = 1,
    PAYMENT_HELD = 2,
    PAYMENT_CAPTURED = 3,
    PAYMENT_RELEASED = 4,
    PAYMENT_EXPIRED = 5,
    PAYMENT_PENDING = 6,  /* waits for approval; then one of: */
    PAYMENT_APPROVED = 7, /* and posted */
    PAYMENT_REFUSED = 8,  /* its code says why */
    PAYMENT_LAPSED = 9,   /* refused by its deadline */
    PAYMENT_RAISED = 10,
    PAYMENT_STATUS_COUNT
};

static inline bool payment_waited(enum payment_status status)
{
    return status >= PAYMENT_PENDING && status <= PAYMENT_LAPSED;
}

static inline bool payment_turned_down(enum payment_status status)
{
    return status == PAYMENT_REFUSED || status == PAYMENT_LAPSED;
}

/* Has it ended with nothing posted? Then its reference is free again. */
static inline bool payment_came_to_nothing(enum payment_status status)
{
    return status == PAYMENT_RELEASED || status == PAYMENT_EXPIRED || payment_turned_down(status);
}

/*
 * Does a record with this code and status make entries in its accounts? Also one that ends a wait
 * by a refusal: it frees what was held. Not an approval that leaves the payment waiting.
 */
static inline bool payment_makes_entries(const struct payment *payment, enum code code,
                                         enum payment_status status)
{
    return payment->step == STEP_NONE ? code == CODE_OK : status != PAYMENT_PENDING;
}

/* What goes with each kind of payment. */
struct payment_kind_row {
    const char *name;           /* for clients; NULL: it has none */
    enum field field;           /* that asks for it */
    enum payment_status status; /* that it begins with */
    uint8_t flags;              /* in its form */
};
extern const struct payment_kind_row payment_kinds[KIND_COUNT];

static inline enum field payment_kind_field(const struct payment *payment)
{
    return payment_kinds[payment->kind].field;
}

/* The status that an accepted payment begins with. Any but PAYMENT_PLAIN makes the response carry
 * the payment, which is how the client learns decided amounts. */
static inline enum payment_status payment_first_status(const struct payment *payment)
{
    return payment_is_plain(payment) && payment->up_to ? PAYMENT_POSTED
                                                       : payment_kinds[payment->kind].status;
}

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
};

/* In the place of a leg: changed_meanwhile is about the metadata. */
enum { ACCOUNT_PART_METADATA = 1 };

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
    uint8_t may; /* enum may */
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
    uint8_t may;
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

/* What a command costs, in plain payments: as much as it has legs. */
static inline uint32_t command_cost(const struct command *command)
{
    return command->kind == COMMAND_PAYMENT && command->payment.legs_count > 0
               ? command->payment.legs_count
               : 1;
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

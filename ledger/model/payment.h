/* A payment as a command: its legs, kinds and statuses. command.h has its codec. */
#ifndef LEDGER_PAYMENT_H
#define LEDGER_PAYMENT_H

#include "ledger/model/form.h"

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
    FIELD_LOWER = 59,
    FIELD_COUNTS_FORCED = 60,
    FIELD_COUNTS_ALL_TIERS = 61,
    FIELD_USE_EXPIRING = 62,
    FIELD_MAIN = 63,
    FIELD_PAYS = 64,
    FIELD_EXPIRES_AT = 65,
    FIELD_EXPIRES_TO = 66,
    FIELD_DATE_EXPIRIES = 67,
    FIELD_EACH = 68,
    FIELD_EXCEPT = 69,
    FIELD_COUNT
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

/* From KIND_CAPTURE to KIND_LOWER a payment follows an earlier one, and has its legs
 * (ledger/rules/original.h). Nodes exchange these numbers. */
enum payment_kind {
    KIND_PLAIN = 0,
    KIND_HOLD, /* posts nothing yet */
    KIND_CAPTURE,
    KIND_RELEASE,
    KIND_END, /* a release that the leader made, since the hold ran out: its id is the hold's */
    KIND_REFUND,
    KIND_RAISE,  /* adds to a hold, extends it, or both */
    KIND_LOWER,  /* frees a part of a hold */
    KIND_EXPIRY, /* the leader's own: it empties an expired account (ledger/rules/credit/expiry.h)
                  */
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
    /* It ignores freezes and overdraft limits. Never set in what only frees held money. */
    bool force;
    /* And: the legs are whole, as the leader found them. Else only their amounts mean anything. */
    bool has_legs;
    /* With use_expiring: how many expiring accounts it reads. Only the leader knows this. */
    uint8_t examined;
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
            /* The last leg is the main account's, and the others are its expiring accounts'. The
             * leader also sets this in whatever follows such a payment, and in an expiry. */
            bool use_expiring;
            bool unused[6]; /* so that an initializer zeroes all of `extras` */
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
    return payment->kind >= KIND_CAPTURE && payment->kind <= KIND_LOWER;
}

/* The leg whose accounts stand for those of `leg` in permissions, mandates and rules. */
static inline uint32_t payment_party_leg(const struct payment *payment, uint32_t leg)
{
    return payment->use_expiring ? payment->legs_count - 1 : leg;
}

/* The side of the main account, in a payment with use_expiring and legs. */
static inline uint32_t payment_main_side(const struct payment *payment)
{
    return 2 * (payment->legs_count - 1) + (payment->kind == KIND_REFUND ? 1 : 0);
}

/* A forced payment, hold, raise or capture. A forced refund has its own permission and rules. */
static inline bool payment_forces_debit(const struct payment *payment)
{
    return payment->force && payment->kind != KIND_REFUND;
}

static inline bool payment_is_forced_capture(const struct payment *payment)
{
    return payment->force && payment->kind == KIND_CAPTURE;
}

/* Does it only free held money? That is the payee's decision. */
static inline bool payment_only_frees(const struct payment *payment)
{
    return payment->kind == KIND_RELEASE || payment->kind == KIND_END ||
           payment->kind == KIND_LOWER;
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
    return payment->kind != KIND_PLAIN && payment->kind != KIND_REFUND &&
           payment->kind != KIND_EXPIRY;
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
    PAYMENT_LOWERED = 11,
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
    return payment_is_plain(payment) && (payment->up_to || payment->use_expiring || payment->force)
               ? PAYMENT_POSTED
               : payment_kinds[payment->kind].status;
}

#endif

/*
 * What became of a command, or what a query found: the forms that travel from the ledger to the
 * gateway (and between nodes), where they become JSON.
 */
#ifndef LEDGER_OUTCOME_H
#define LEDGER_OUTCOME_H

#include "ledger/api/misfit.h"
#include "ledger/model/rule.h"
#include "ledger/model/wait.h"

/* One account after the whole payment. */
struct outcome_row {
    struct text account;
    i128 posted;
    bool has_rest;  /* held and available are known (not in a replay) */
    bool unlimited; /* available is null */
    u128 held;
    i128 available;
};

/* What was recorded under an id; seq 0: nothing. */
struct standing {
    uint64_t seq;
    int64_t time_ns;
    enum payment_status status; /* as it stands now; of any refusal PAYMENT_REFUSED */
};

/* Nodes exchange these numbers. */
enum limit_kind { LIMIT_DEBIT_RULE = 0, LIMIT_MANDATE = 1, LIMIT_CREDIT_RULE = 2 };

/* Of the mandate or rule that a refusal names. */
struct outcome_limit {
    uint8_t kind;  /* enum limit_kind */
    uint8_t per;   /* enum period */
    uint8_t scale; /* of its currency */
};

/* The field of an item that is `overloaded` only because an earlier item of its batch was. */
#define FIELD_OF_EARLIER_ITEM FIELD_ID

struct outcome {
    enum code code; /* CODE_OK: posted, created, opened */
    enum command_kind kind;
    bool replayed;
    bool keeps_id;   /* as in struct decision */
    bool short_form; /* of the request that is answered: how its paths are written */
    uint64_t seq;    /* 0 where the answer belongs to no seq (mismatch, refused operator command) */
    uint64_t term;
    int64_t time_ns;
    struct uuid id; /* payments */

    /* Details of a refusal. */
    enum field field;
    uint32_t leg;         /* of the field */
    struct text subject;  /* the account, currency or id that it is about */
    u128 needed;          /* of a refusal over an amount: what was asked for; 0: it is about none */
    i128 available;       /* and what would have passed */
    struct text currency; /* of that; currency_mismatch: what the subject is in */
    struct text wanted;   /* currency_mismatch: what it should be in */
    struct uuid payment;  /* that a refusal names (reference_conflict); nil: none */
    struct standing
        original;         /* idempotency_mismatch; of changed_meanwhile the newest change's seq */
    struct misfit misfit; /* where code_has_misfit */
    struct outcome_limit limit; /* set only where code_names_rule; the subject is its id */

    /* Payments that are not plain, and were not refused; all that waited for approval; hold_ended:
     * of the hold. */
    enum payment_status status;

    /* With use_expiring: the main account, and its credit afterwards. Empty: it is not shown. In
     * not_allowed it is the subject, if that is an expiring account. */
    struct text main;
    struct u192 expiring;

    /* posted payment; account_not_empty: the account, all that is held there in `held` */
    uint32_t rows_count;
    struct outcome_row rows[OUTCOME_ROWS_MAX];

    /* opened account or created currency: its view follows in the bytes (see below); so does a
     * payment that has a status, with names, and then its wait, if it had one */
};

/*
 * Whether a sweep was refused because its sources together fell short. Such an outcome names its
 * own payment, a mark that nodes of earlier releases can read too.
 */
static inline bool outcome_sweep_short(const struct outcome *outcome)
{
    return outcome->code == CODE_INSUFFICIENT_FUNDS && uuid_valid(&outcome->payment);
}

/* An account as account.get shows it. */
struct account_shown {
    struct text id;
    struct text currency;
    uint8_t scale;
    enum account_state state;
    bool debit_normal;
    enum overdraft_kind overdraft_kind;
    u128 overdraft_limit;
    i128 posted;
    u128 held;
    i128 available; /* meaningless where unlimited */
    struct u192 debits_posted, credits_posted;
    u128 debits_held, credits_held;
    uint64_t entries;
    uint64_t changed_seq;  /* of the newest change of state, terms or tier, or of its opening */
    uint64_t metadata_seq; /* 0: it never had any */
    struct text metadata;  /* empty: none */
    bool metadata_erased;
    struct text tier; /* empty: none */
    uint64_t seq;     /* of its opening */
    uint64_t term;
    int64_t time_ns;
    /* Of an expiring account; else `main` is empty. */
    struct own_name main, pays, expires_to;
    int64_t expires_ns;
    /* Of a main account. */
    bool is_main;
    struct u192 expiring;
    int64_t next_expiry_ns; /* INT64_MAX: none */
};

struct currency_shown {
    struct text code;
    uint8_t scale;
    uint64_t seq;
    uint64_t term;
    int64_t time_ns;
    struct u192 debits_posted, credits_posted, debits_held, credits_held;
    uint64_t accounts_count; /* or ACCOUNTS_UNSEEN */
};

#define ACCOUNTS_UNSEEN UINT64_MAX

/* Who sent a command. Empty: nobody had logged in, or it is not told. */
struct sender_shown {
    char id[ACCOUNT_ID_BYTES_MAX + 1];
};

/* The entry that one side of a leg made in its account. */
struct entry_shown {
    i128 balance;    /* after it */
    uint64_t number; /* from 1; 0: the entry is not shown (ledger/rules/sight.h) */
};

/* A payment as payment.get shows it, posted or refused. */
struct payment_shown {
    struct outcome outcome; /* code, seq, term, time, detail; rows as recorded (posted only) */
    struct payment payment; /* as it was asked for, with names */
    struct entry_shown entries[2 * LEGS_MAX]; /* if it made any: leg 0 debit, leg 0 credit ... */
    u128 taken[LEGS_MAX];  /* posted only, of each leg: refunded since, or captured of a hold */
    u128 raised[LEGS_MAX]; /* only of a hold with payment.has_end, as the next two */
    u128 lowered[LEGS_MAX];
    u128 excess[LEGS_MAX];
    u128 refunded[LEGS_MAX];        /* only of a hold: with all_captures, and from its captures */
    struct text original_reference; /* of what it follows, posted only; empty: none */
    struct sender_shown by;
    struct wait_shown wait; /* where its status says that it waited */
};

static inline bool payment_shown_has_entries(const struct payment_shown *view)
{
    return payment_makes_entries(&view->payment, view->outcome.code, view->outcome.status);
}

static inline bool payment_shown_has_changes(const struct payment_shown *view)
{
    return view->payment.has_end && view->payment.kind == KIND_HOLD;
}

static inline u128 payment_shown_raised(const struct payment_shown *view, uint32_t leg)
{
    return payment_shown_has_changes(view) ? view->raised[leg] : 0;
}

static inline u128 payment_shown_refunded(const struct payment_shown *view, uint32_t leg)
{
    return view->payment.kind == KIND_HOLD ? view->refunded[leg] : view->taken[leg];
}

/* An outcome; for a CODE_OK of account.open or currency.create the view follows it directly. */
void outcome_write(struct buffer *out, const struct outcome *outcome);
void account_shown_write(struct buffer *out, const struct account_shown *view);
void currency_shown_write(struct buffer *out, const struct currency_shown *view);
void sender_shown_write(struct buffer *out, const struct sender_shown *view);
void payment_shown_write(struct buffer *out, const struct payment_shown *view);

/* Texts are borrowed from the reader's bytes. STATUS_INVALID on any damage; the
 * outcome or payment view is then undefined. Rows and legs beyond their counts are never set. */
enum status MUST_CHECK outcome_read(struct reader *reader, struct outcome *outcome);
enum status MUST_CHECK account_shown_read(struct reader *reader, struct account_shown *view);
enum status MUST_CHECK currency_shown_read(struct reader *reader, struct currency_shown *view);
enum status MUST_CHECK sender_shown_read(struct reader *reader, struct sender_shown *view);
enum status MUST_CHECK payment_shown_read(struct reader *reader, struct payment_shown *view);

enum { OUTCOME_MESSAGE_BYTES_MAX = 512 };

/*
 * One sentence for people: "alice has 500 available, 1999 needed"; else the code's own text and the
 * subject: "there is no such account: bob". For refusals; appends to out.
 */
void outcome_message(const struct outcome *outcome, struct buffer *out);

/*
 * The path of outcome->field as the client sent it, below `prefix` (e.g. "items[3]."):
 * "debit" in the short form, "legs[2].debit" otherwise. Nothing for FIELD_NONE.
 */
void outcome_path(const struct outcome *outcome, const char *prefix, struct buffer *out);

#endif

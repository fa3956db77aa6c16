/*
 * The state in the rules' own words, on any view: accounts and currencies by name and number,
 * payments by id, references; and what was decided about a command.
 */
#ifndef LEDGER_STATE_H
#define LEDGER_STATE_H

#include "ledger/model/command.h"
#include "ledger/model/view.h"
#include "ledger/model/wait.h"

/* What others took of a payment afterwards (ledger/rules/original.h). */
struct followed {
    enum payment_status
        status;          /* of a hold that has ended, or a wait (ledger/model/wait.h); else 0 */
    uint64_t newest_seq; /* of the newest that followed it; 0: none did */
    uint32_t legs_count; /* the amounts of further legs are undefined */
    /* Of a hold that was raised, extended, lowered, or captured with `keep` or `force`; else 0. */
    int64_t ends_ns;      /* its present end */
    uint64_t capture_seq; /* of the newest capture; 0: none */
    uint64_t raise_seq;   /* of the newest raise; 0: none */
    uint64_t lower_seq;   /* of the newest lowering; 0: none */
    /* Of a hold: the newest record that changed its refunds. With any, capture_seq is set too. */
    uint64_t refund_seq;
    u128 taken[LEGS_MAX];   /* of each leg */
    u128 pending[LEGS_MAX]; /* of that: by refunds that wait for approval */
    /* The rest is of holds. */
    u128 excess[LEGS_MAX]; /* of `taken`: by forced captures, beyond what was held */
    u128 raised[LEGS_MAX];
    u128 lowered[LEGS_MAX];
    u128 lowered_raises[LEGS_MAX]; /* of that: from the raises */
    u128 refunded[LEGS_MAX];       /* by its own refunds and those of its captures */
    u128 refunding[LEGS_MAX];      /* of that: by refunds that are pending approval */
};

/* The amount of a leg, plus raises and excess, minus what was lowered. */
static inline u128 followed_whole(const struct followed *followed, const struct payment *original,
                                  uint32_t leg)
{
    const u128 gross = original->legs[leg].amount + followed->raised[leg] + followed->excess[leg];
    return followed->lowered[leg] < gross ? gross - followed->lowered[leg] : 0;
}

/* What is left of a leg after its captures or refunds. */
static inline u128 followed_left(const struct followed *followed, const struct payment *original,
                                 uint32_t leg)
{
    const u128 whole = followed_whole(followed, original, leg);
    return followed->taken[leg] < whole ? whole - followed->taken[leg] : 0;
}

/* One side of one leg of a posted payment. */
struct entry_side {
    uint64_t account;      /* number */
    i128 balance_after;    /* posted, on the normal side */
    uint64_t number;       /* of the entry in its account: without gaps from 1 */
    uint64_t previous_seq; /* payment of the account's entry before it; 0: first */
    uint64_t jump_seq;     /* payment of the jump target (history); 0: none */
    u128 held_after;       /* what the account may have to pay: account_held() */
};

/* A mandate or rule, and the legs of a payment that it covers: a bit for each. */
struct cover {
    uint64_t seq;
    uint64_t legs;
};

enum { COVERS_MAX = 2 * IN_FORCE_MAX }; /* the payer's mandates, then the rules */

struct covers {
    uint32_t count;
    struct cover list[COVERS_MAX];
};

static inline uint64_t leg_bit(uint32_t leg)
{
    static_assert(LEGS_MAX <= 64, "each leg has its bit");
    return (uint64_t)1 << leg;
}

static inline void covers_copy(struct covers *to, const struct covers *from)
{
    to->count = from->count;
    memcpy(to->list, from->list, from->count * sizeof(from->list[0]));
}

static inline void covers_add(struct covers *covers, uint64_t seq, uint64_t legs)
{
    assert(covers->count < COVERS_MAX && legs != 0);
    covers->list[covers->count++] = (struct cover){.seq = seq, .legs = legs};
}

/* A payment that has its outcome: what later requests with the same id are compared with. */
struct payment_seen {
    uint64_t seq;
    uint64_t now_seq; /* of the step that ended its wait for approval; else the same */
    enum code code;   /* now; CODE_APPROVAL_NEEDED while it waits */
    int64_t time_ns;
    struct text command;   /* entry form, borrowed until the next call on the view */
    bool erased;           /* the metadata in `command` */
    uint32_t rules_count;  /* that made it wait for approval */
    struct covers counted; /* as in its first record */
};

/* The payment that another one follows (ledger/rules/original.h). It must not be copied. */
struct original {
    uint64_t seq;
    enum code code; /* what became of it */
    int64_t time_ns;
    struct command command; /* its texts are not valid */
    struct covers counted;
    struct followed followed;
    /* Of a refund: the hold whose captures it draws on, which may be the original. NULL: none. */
    struct followed *hold;
    uint64_t hold_seq;
    struct followed hold_room;
    bool has_waited; /* for approval, and that has ended */
    bool is_over;    /* of a forced capture: the hold has ended, so that nothing is left of it */
};

/* How a record stores its metadata. The values are flags of the record's third byte. */
enum metadata_form {
    METADATA_PLAIN = 0,    /* it has none, or was written before LEVEL_ERASURE */
    METADATA_READABLE = 4, /* the text and a salt */
    METADATA_ERASED = 8    /* spaces, and the SHA-256 of the salt and the text */
};

enum { SALT_BYTES = 16 };

/* What execution decided about a command, complete: what the store records and outcomes show. */
struct decision {
    enum code code;
    uint64_t seq, term;
    int64_t time_ns;
    enum command_kind kind;
    bool together; /* with the command before it, in one atomic batch */
    enum field field;
    uint32_t leg;
    u128 needed;         /* of a refusal over an amount: what was asked for; 0: it is about none */
    i128 available;      /* and what would have passed */
    struct uuid payment; /* that a refusal names (reference_conflict); nil: none */
    /* Not recorded. Of a tier that no rule names: a bit for the place of each rule that names one.
     */
    uint64_t tier_rules;
    uint64_t rule; /* seq of the mandate or rule that refused it (code_names_rule); else 0 */
    /* Of a payment that follows one: who did so before; 0: nobody. */
    uint64_t follower_before;
    int64_t ends_ns;      /* of an accepted raise: the new end of its hold; else 0 */
    bool shares_id;       /* payment_shares_id */
    bool has_expiring;    /* it has use_expiring and makes entries */
    struct u192 expiring; /* then: the unexpired credit of its main account afterwards */
    bool keeps_id; /* batch_aborted, yet its id is consumed: only in imports of store format 3 */
    enum metadata_form metadata_form;
    struct digest salt; /* readable: the first SALT_BYTES; erased: the hash */
    struct wait wait;
    uint32_t sides_count;                  /* 2 * legs or 0: payment_makes_entries */
    struct entry_side sides[2 * LEGS_MAX]; /* leg 0 debit, leg 0 credit, leg 1 debit ... */
    struct covers counted;                 /* whose counters it moves: down if it frees money */
};

/* Does it change more than its record? A refusal only where it ends a wait. */
static inline bool decision_has_effect(const struct decision *decision)
{
    return decision->code == CODE_OK || payment_waited(decision->wait.status);
}

/* Is the id of this payment consumed, so that a retry gets the same outcome? */
static inline bool decision_recorded(const struct decision *decision)
{
    return code_recorded(decision->code) || decision->keeps_id;
}

/* The head of the record at seq, which must exist. The command's form is borrowed. */
bool state_record(struct view *view, uint64_t seq, struct decision *decision, struct text *form);

/* Each gives false where there is none, or after an operating error of the view. */
bool state_account_number(struct view *view, struct text id, uint64_t *number);
bool state_account(struct view *view, uint64_t number, struct account *account);
uint32_t state_account_currency(struct view *view, uint64_t number); /* 0: no such account */
bool state_currency_number(struct view *view, struct text code, uint32_t *number);
bool state_currency(struct view *view, uint32_t number, struct currency *currency);
bool state_payment(struct view *view, const struct uuid *id, struct payment_seen *seen);
bool state_payment_seq(struct view *view, const struct uuid *id, uint64_t *seq);
/* By its key (reference.h). */
bool state_reference(struct view *view, struct text key, uint64_t *seq);
/* What was asked for at a seq that a row names; texts are borrowed until the next call on the view.
 */
bool state_command(struct view *view, uint64_t seq, struct command *command);
/* Empty if it has none, or if it is *erased; borrowed in the same way. */
struct text state_account_metadata(struct view *view, const struct account *account, bool *erased);
/* Of the payment that took seq, with so many legs (0: not known): all zero where nothing followed
 * it. */
void state_followed(struct view *view, uint64_t seq, uint32_t legs_count,
                    struct followed *followed);
/* The mandates and rules that counted the payment that took seq. */
bool state_counted(struct view *view, uint64_t seq, struct covers *counted);
/* How the wait of the payment that took seq stands now; zeroed where it never waited. */
bool state_wait(struct view *view, uint64_t seq, struct wait *wait);
/* The next hold or wait that ends, in the order of (end, seq), behind *key, which it moves there.
 */
bool state_due_next(struct view *view, struct row_key *key, int64_t *ends_ns, uint64_t *seq);
/* Of the payment that took seq, which there must be. */
bool state_payment_id(struct view *view, uint64_t seq, struct uuid *id);

/* Users by name and number; whose a key is, by its fingerprint. */
bool state_user_number(struct view *view, struct text id, uint64_t *number);
bool state_user(struct view *view, uint64_t number, struct user *user);
bool state_key(struct view *view, const struct digest *fingerprint, struct key_owner *owner);
uint64_t state_users(const struct view *view);
/* A new one also gets his name. */
void state_user_put(struct view *view, const struct user *user);
void state_key_put(struct view *view, const struct digest *fingerprint,
                   const struct key_owner *owner);
/* Whether the ledger is closed stands in view->closed, too. */
void state_access(struct view *view, struct access_rules *rules);
void state_access_put(struct view *view, const struct access_rules *rules);

/* How many there are: a new one has the number behind. */
uint64_t state_accounts(const struct view *view);
uint32_t state_currencies(const struct view *view);

/* A new one also gets its name. */
void state_account_put(struct view *view, const struct account *account);
void state_currency_put(struct view *view, const struct currency *currency);
void state_reference_put(struct view *view, struct text key, uint64_t seq);
void state_followed_put(struct view *view, uint64_t seq, const struct followed *followed);
void state_due_put(struct view *view, int64_t ends_ns, uint64_t seq);
void state_due_delete(struct view *view, int64_t ends_ns, uint64_t seq);

/* The digest of the state at seq; the newest DIGESTS_KEPT stay. */
void state_digest_put(struct view *view, uint64_t seq, const struct digest *digest);

/*
 * Records a command under decision->seq; `form` is its entry form. The record's bytes stay in
 * view->record until the next one.
 */
void state_record_put(struct view *view, struct text form, const struct decision *decision);
/* The payment that is recorded there has the id for ever. */
void state_payment_id_put(struct view *view, const struct uuid *id, uint64_t seq);

#endif

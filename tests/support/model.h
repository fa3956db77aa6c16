/*
 * A second ledger, written from the rules alone (docs/reference/protocol.md), to compare the real
 * one with. It is small and plain: accounts, currencies and references are indexes into fixed
 * tables, an atomic batch is a copy of the books that is put back, and balances are added up anew
 * from the legs.
 */
#ifndef TESTS_SUPPORT_MODEL_H
#define TESTS_SUPPORT_MODEL_H

#include "ledger/model/command.h"
#include "tests/support/model_rules.h"
#include "tests/support/model_users.h"

/* The generators open expiring accounts only from index MODEL_ORDINARY on. */
enum { MODEL_ORDINARY = 40, MODEL_ACCOUNTS = 64 };
enum { MODEL_CURRENCIES = 5, MODEL_REFERENCES = 5000, MODEL_EXPIRIES_MAX = 20000, MODEL_NONE = -1 };
/* `pays` is one account's index, or one of these patterns: "*" and "acct:*". */
enum { MODEL_PAYS_ANY = -1, MODEL_PAYS_NAMED = -2 };

/* The four fields of an expiring account. */
struct model_credit {
    int64_t expires_ns; /* 0: not given, or the account is ordinary */
    int main, pays, expires_to;
};

struct model_leg {
    int debit; /* index of an account, which need not exist */
    int credit;
    int currency; /* MODEL_NONE: not given */
    u128 amount;
    bool up_to;
    u128 excess; /* of a capture: the part of its amount that was not held */
    /* From model_left: the hold's amount plus its raises and excesses, and what was lowered. */
    u128 before, lowered;
};

struct model_payment {
    uint64_t id;
    bool short_form;
    int64_t valid_until_ns;  /* 0: not given */
    int64_t effective_at_ns; /* 0: not given */
    int reference;           /* MODEL_NONE: not given */
    const char *metadata;    /* NULL: not given; a string that lives for ever */
    int metadata_value;      /* texts that say the same have the same; 0: nothing */
    enum field follows;      /* the field that names its original, or none */
    bool force;
    bool use_expiring; /* while it is judged, also of what follows such a payment */
    bool is_expiry;
    /* While it is judged: an administrator forces it; its last approval posts it; its hold has
     * ended. */
    bool passes_expiry, is_approved, is_late;
    bool all_captures;
    uint64_t forced;       /* while it is judged: the set of accounts that `force` applies to */
    uint64_t skipped;      /* while it is simulated: the set of payees whose rules are skipped */
    uint64_t original;     /* 1 + id of the payment that it follows; 0: none */
    bool amounts_given;    /* of one that follows: else all that is left */
    uint64_t hold_seconds; /* 0: it posts at once */
    bool keep;
    uint64_t extend_seconds; /* of a raise; 0: not given */
    u128 total;              /* 0: not given */
    uint32_t conditions_count;
    struct condition conditions[CONDITIONS_MAX];
    uint32_t legs_count;
    struct model_leg legs[LEGS_MAX];
};

struct model_command {
    enum command_kind kind;
    int sender;                 /* 1 + index of a user; 0: nobody; MODEL_LOCAL */
    uint32_t sender_key;        /* number of his key */
    struct model_change change; /* of users, keys and access */
    struct model_grant grant;   /* of mandates and rules */
    uint64_t level;             /* level.raise */
    struct period_set period;
    /* currency.create, account.open, account.update */
    int currency;
    int scale;
    int account;
    bool debit_normal;
    bool unlimited;
    u128 limit;
    /* account.update: what is given; the overdraft stands above */
    bool has_state, has_overdraft, has_if_seq;
    bool is_in_log; /* a faulty leader may have proposed it, although it changes nothing */
    enum account_state state;
    uint64_t if_seq;
    int metadata;               /* 0: not given; else as in model_metadata */
    int tier;                   /* 0: not given; else as in model_tier */
    struct model_credit credit; /* an update has only the time */
    struct metadata_erase erase;
    enum payment_step step; /* an approval decision about `payment` */
    bool is_simulated;
    struct model_payment *payment; /* kept by the caller for as long as the model lives */
};

struct model_row {
    int account;
    i128 posted;
    u128 held;
    i128 available;
    bool has_rest;
    bool unlimited;
};

/* The approval of a payment. In a set of users, each has the bit 1 + its index. */
struct model_wait {
    enum payment_status status; /* PAYMENT_PLAIN: it was never pending */
    int64_t ends_ns;
    uint32_t barred, approved;
    uint32_t rules_count;
    int rules[MODEL_WAIT_RULES]; /* ids of the rules that it exceeds */
};

struct model_outcome {
    enum code code;
    bool replayed;
    uint64_t seq;
    uint64_t term;
    int64_t time_ns;
    enum field field;
    uint32_t leg;
    i128 available;
    u128 needed;
    bool sweep_short; /* its sources together fell short */
    uint64_t about;   /* the set of accounts whose balances these tell of */
    uint64_t sources; /* of a sweep: the set of accounts that its up_to legs draw on */
    bool rule_veiled;
    bool of_payee; /* a rule with `each_credit` refused it */
    int spared_by; /* 1 + id of a rule per balance that accepted a leg larger than its room */
    int named;     /* 1 + the account that a forbidden refund or raise names; 0: not modelled */
    uint64_t original_seq; /* idempotency_mismatch: what stands; 0: nothing; changed_meanwhile */
    uint64_t owner;        /* 1 + id of the payment that a refusal names */
    bool has_expiring;
    int main;
    u128 expiring;
    uint32_t rows_count;
    struct model_row *rows; /* owned */
    struct {                /* of accounts, as the answer shows them */
        i128 posted;
        uint64_t entries, changed_seq, metadata_seq;
        int metadata, tier;
        enum account_state state;
        bool unlimited;
        u128 limit;
        struct model_credit credit;
    } shown;
    enum period per;        /* of the limit that refused it */
    struct model_user user; /* as the answer shows him */
    int rule;               /* id of the mandate or rule that a refusal names */
    bool rule_live;         /* of the one that the answer shows */
    u128 rule_left, rule_max;
    uint64_t rule_changed_seq;
    struct model_wait wait;
    struct period_settings period;
};

struct model_account {
    bool exists;
    bool debit_normal;
    bool unlimited;
    int currency;
    u128 limit;
    bool unlimited_first; /* as it was opened */
    u128 limit_first;
    enum account_state state;
    uint64_t changed_seq; /* the opening is the first change */
    uint64_t metadata_seq;
    int metadata, metadata_first;
    int tier, tier_first; /* 0: none */
    uint64_t tier_seq;
    struct model_credit credit;
    int64_t expires_first_ns;
    int64_t due_ns; /* of its next expiry; 0: none */
    i128 unused;    /* what was free when it ended, and has not left it since */
    struct {        /* its balances when its last expiry was refused */
        i128 posted;
        u128 held;
    } refused;
    u128 debits;
    u128 credits;
    u128 debits_held;
    u128 credits_held;
    uint64_t entries;
    uint64_t seq, term;
    int64_t time_ns;
};

struct model_currency {
    bool exists;
    int scale;
    u128 debits;
    u128 credits;
    u128 held;
    uint64_t accounts;
    uint64_t seq, term;
    int64_t time_ns;
};

struct model_books {
    struct model_account accounts[MODEL_ACCOUNTS];
    struct model_currency currencies[MODEL_CURRENCIES];
    uint64_t references[MODEL_REFERENCES]; /* 1 + id of the payment that has it; 0: free */
};

/* A payment that was posted or became pending, as the list of all of them has it. */
struct model_posted {
    uint64_t id;
    enum field follows;
    uint32_t legs_count;
    struct model_leg *legs; /* owned; of one that follows those that it came to */
    uint64_t original;      /* 1 + place in the list, of one that follows */
    uint64_t before;        /* 1 + place of the one before it that followed the same */
    uint64_t newest;        /* 1 + place of the newest that followed this one */
    int64_t ends_ns;        /* of a hold; else 0 */
    int64_t made_ns;
    int64_t ends_before_ns; /* of a raise: when its hold was to end before it */
    bool keep, swept, forced, use_expiring, is_late, is_expiry;
    uint64_t expired_seq; /* where it ended by itself; 0: it did not */
    int64_t expired_ns;   /* log time there */
};

struct model_record {
    const struct model_payment *payment; /* NULL: the id is new */
    struct model_outcome outcome;
    /* Who sees it; also of items of a batch that is being tried (model_sight.c). */
    int sender;
    uint32_t sender_key;
    uint64_t accounts;   /* the set of those that it names */
    uint64_t last_leg;   /* with `use_expiring`: the set of the main account and the payee */
    uint32_t legs_count; /* 0: not all of its accounts were there */
    bool is_hold, is_refundable, has_one_payer, has_one_payee, use_expiring;
};

/* The metadata of the record at one seq (model_erasure.c). */
struct model_text {
    bool exists, erasable, erased;
    int64_t time_ns;
    const struct model_payment *payment; /* NULL: it is an account's */
    struct model_payment *without;       /* owned: the payment after its erasure */
};

/* A payment that the ledger made itself. Its id in the model is ids_max plus its place here. */
struct model_expiry {
    struct uuid id;                /* the leader's choice */
    struct model_payment *payment; /* owned */
};

struct model {
    uint64_t ids_max;
    struct model_expiry *expiries;
    uint64_t expiries_count;
    struct model_text *texts; /* by seq */
    uint64_t texts_count;
    struct model_books books;
    struct model_users users;
    struct model_rules rules;
    struct period_settings period;
    uint64_t level;
    uint64_t seq;
    uint64_t posted, refused;
    struct model_record *records; /* by id */
    uint64_t records_count;
    struct model_posted *list; /* in their order */
    uint64_t list_count, list_capacity;
    uint64_t *list_places; /* by id: 1 + place; 0: not posted */
    uint64_t *holds;       /* places of holds, ended ones among them */
    uint64_t holds_count, holds_capacity;
};

void model_init(struct model *model, uint64_t ids_max);
void model_deinit(struct model *model);

/* Runs commands of one log entry; the outcomes are the caller's (model_outcome_free). */
void model_run(struct model *model, const struct model_command *commands, uint32_t count,
               bool atomic, uint64_t term, int64_t time_ns, struct model_outcome *outcomes);
void model_outcome_free(struct model_outcome *outcome);
/* The hold with this id has run out by this time, and ends. 0: the next one. Gives its id. */
uint64_t model_end(struct model *model, int64_t time_ns, uint64_t id);

/* The account whose expiry is due first; MODEL_NONE if none is due by this time. */
int model_due(const struct model *model, int64_t time_ns);
/* The ledger pays out the rest of this account under this id. Returns its record. */
const struct model_record *model_expire(struct model *model, int account, const struct uuid *id,
                                        uint64_t term, int64_t time_ns);
bool model_is_expiring(const struct model_account *account);
bool model_is_expired(const struct model_account *account, int64_t time_ns);
/* Posted minus held. */
i128 model_room(const struct model_account *account);
/* Meaningless where the overdraft is unlimited. */
i128 model_available(const struct model_account *account, int64_t time_ns);
/* The room of a main account's unexpired accounts, and the first expiry of one with room, or 0. */
u128 model_expiring(const struct model_books *books, int main, int64_t time_ns, int64_t *next_ns);
/* The account's balance without purchases that used expiring credit, and what followed them. */
i128 model_own_money(const struct model *model, int account);
/* Does money move if a payment that follows another in this way is accepted? */
bool model_follower_posts(enum field follows);

/* The model's form of the update of the mandate or rule with this id. */
struct model_grant model_grant_update(int id, const struct command *command);
/* Is it the end of a hold or an expiry, which the leader makes itself? */
bool model_is_own(const struct command *command);

/* The names of the tables' rows; they live for ever. */
const char *model_account_name(int account);
const char *model_pays_name(int pays);
const char *model_currency_name(int currency);
const char *model_reference_name(int reference);
/* Of accounts. The empty one is {}, and 0 is no text. */
enum { MODEL_METADATA_ERASED = -1, MODEL_METADATA_EMPTY = 1, MODEL_METADATA_LAST = 3 };
const char *model_metadata(int metadata);

/* Notes the metadata of a command that has taken `seq`. model_run does so itself. */
void model_text_note(struct model *model, const struct model_command *command, uint64_t seq,
                     int64_t time_ns);
/* An erasure of a recent record with metadata, if there is one; sometimes a wrong one. */
struct metadata_erase model_erasure_draw(const struct model *model, uint64_t random);
/* Of accounts and rules. The empty one is "", and 0 is no text. */
enum { MODEL_TIER_EMPTY = 1, MODEL_TIER_LAST = 3 };
const char *model_tier(int tier);
int model_tier_of(struct text name);

i128 model_posted(const struct model_account *account);
enum payment_status model_status(const struct model *model, uint64_t id);
/* What the account may have to pay, of all that is held. */
u128 model_held(const struct model_account *account);
/* What was left of each leg once the follower at this place (1 + index; 0: none) had happened. */
void model_left(const struct model *model, const struct model_posted *original, uint64_t place,
                struct model_leg left[LEGS_MAX]);
/* Of a hold: what its captures took of a leg, and what was refunded of it and of its captures. */
u128 model_captured(const struct model *model, const struct model_posted *hold, uint32_t leg);
u128 model_excess(const struct model *model, const struct model_posted *hold, uint32_t leg);
u128 model_refunded(const struct model *model, const struct model_posted *hold, uint32_t leg);
/* Whether a rule limits the account now, and then how much it has left. */
bool model_rule_left(const struct model *model, const struct model_rule *rule, int account,
                     int64_t time_ns, u128 *left);
/* When a period ends; INT64_MAX if it does not. */
int64_t model_period_end(enum period per, int64_t time_ns);
/* Whether a pattern, as in `pays`, matches the account. */
bool model_pattern_takes(int pattern, int account);
/* The sum that a rule per balance limits. */
i128 model_exposure(const struct model_account *account);
bool model_is_sweep(const struct model_payment *payment);
/* NULL: not posted. */
const struct model_posted *model_posted_payment(const struct model *model, uint64_t id);

#endif

/*
 * One row for each kind of command: its name, its fields, what is known of it before it runs, and
 * its rules. Codec, comparison of retries, JSON, documents and the command line walk these rows
 * (docs/internals/adding-a-command.md).
 */
#ifndef LEDGER_COMMANDS_H
#define LEDGER_COMMANDS_H

#include "ledger/model/command.h"
#include "ledger/model/state.h"

/* What stands already under the id that a command names. */
struct seen {
    uint64_t number;        /* a payment's seq; an account's or a currency's number */
    enum code code;         /* what became of it */
    uint32_t legs_count;    /* of a payment, as it was recorded */
    struct command command; /* as it was asked for, with numbers */
};

/* What the answer to a command shows, as it stands after it. An account, currency or user is the
 * one that the command's first field names. */
enum shown {
    SHOWN_PAYMENT = 1,
    SHOWN_ACCOUNT,
    SHOWN_CURRENCY,
    SHOWN_LEVEL,
    SHOWN_USER,
    SHOWN_ACCESS,
    SHOWN_ERASURE,
    SHOWN_PERIOD,
    SHOWN_MANDATE,
    SHOWN_RULE
};

/*
 * What decide found out and effect goes on with: the accounts and currencies that a payment
 * touches, each once, in the order of the legs, as copies that its legs are posted to.
 */
struct plan {
    const struct user
        *payer;      /* NULL: he may pay from all (ledger/rules/rights.h); for decide only */
    bool atomic;     /* an item of an atomic batch can not wait for approval */
    bool replicated; /* as in struct execution */
    bool simulated;  /* likewise */
    bool posted;     /* they are, and the decision's sides are made */
    uint8_t states;  /* of all accounts, or-ed; 0: all are open */
    uint64_t mains;  /* their `main`, or-ed; 0: none of them expires */
    uint32_t accounts_count;
    uint32_t currencies_count;
    uint8_t side_account[2 * LEGS_MAX]; /* index into accounts */
    uint8_t leg_currency[LEGS_MAX];     /* index into currencies */
    i128 posted_before[2 * LEGS_MAX];
    /* Only where the payment changes what is held: before it, of each account; and the hold's
     * amounts, as original_allows() gives them. */
    u128 held_before[2 * LEGS_MAX];
    u128 held[LEGS_MAX];
    struct account accounts[2 * LEGS_MAX];
    struct currency currencies[LEGS_MAX];
    struct covers mandates;    /* by which the payer pays */
    struct original original;  /* of a payment that follows one, as it was before that payment */
    struct text reference_key; /* empty until it is needed */
    char reference_room[REFERENCE_BYTES_MAX];
};

/* Forgets the copies. The plan is large: only what says that it is empty is set. */
static inline void plan_empty(struct plan *plan)
{
    plan->posted = false;
    plan->states = 0;
    plan->mains = 0;
    plan->accounts_count = 0;
    plan->currencies_count = 0;
}

struct scrub;
struct store_row;

/* Who may call a command, beside administrators: bits of enum role. */
enum roles {
    FOR_ADMIN = 0,
    FOR_OPERATE = 1 << ROLE_OPERATE,
    FOR_PAY = 1 << ROLE_PAY,
    FOR_READ = 1 << ROLE_READ
};

/*
 * What a command does to the object that it names. All but a change happen once: a request that
 * differs from what stands is refused. It also says what becomes of one that a restore has lost.
 */
enum does {
    DOES_MAKE = 1, /* after a loss it is sent again */
    DOES_GRANT,    /* makes what gives power: after a loss a person decides */
    DOES_BIND,     /* makes what takes power: the same, and `restore --until` lists it */
    DOES_CHANGE    /* is executed where it differs from what stands; listed as DOES_BIND is */
};

struct command_row {
    const char *method;
    const char *summary;
    uint32_t level; /* since which level of the ledger; 0: in each */
    const struct field_spec *fields;
    uint32_t fields_count;
    const char *event; /* what is told when it was done; of payments see ledger/api/event.h */
    enum shown shown;
    uint32_t roles; /* enum roles */
    /* And what of it they may; NULL: all. Administrators are not asked. */
    bool (*allowed)(struct view *view, const struct command *command, const struct user *user);
    enum does does;
    /* False: nothing stands, or the view has an error. */
    bool (*seen)(struct view *view, const struct command *command, struct seen *seen);
    /*
     * May it happen, at the decision's seq and time? Reads the view, and writes nothing. A refusal
     * whose code is not `stored` (base/errors.def) never reaches the log; only payments may have
     * others. The decision's field says what a refusal is about.
     */
    enum code (*decide)(struct view *view, const struct command *command, struct decision *decision,
                        struct plan *plan);
    /*
     * Does what was decided. Asks no rule and can't refuse, since the state is made anew from
     * records that older rules decided about (ledger/archive/replay.h): the plan is then empty.
     * What the state must have for it, and has not, is STATUS_CORRUPT in view->error.
     */
    void (*effect)(struct view *view, const struct command *command, struct decision *decision,
                   struct plan *plan);
    /*
     * Is what the record in scrub->record says about it still so in the other tables? Later
     * commands may have changed them. STATUS_CORRUPT makes a node give its ledger up.
     */
    enum status (*scrub)(struct scrub *scrub, const struct store_row *row, uint64_t seq);
};

/* NULL: no such kind, or one of a newer program. */
const struct command_row *command_row(uint32_t kind);

/* What a client wrote in a field, for messages; of a payment's legs nothing. */
struct text command_text(const struct command *command, enum field field);

/* "debit", "valid_until" ...; "" for FIELD_NONE. */
const char *field_name(enum field field);

/* The fields of one leg, whose offsets are those of struct leg. */
enum { LEG_FIELDS = 5 };
extern const struct field_spec leg_fields[LEG_FIELDS];

/* The fields of one condition. They have names and numbers, but no offsets. */
enum { CONDITION_ACCOUNT, CONDITION_MIN, CONDITION_MAX, CONDITION_ENTRIES, CONDITION_FIELDS };
extern const struct field_spec condition_fields[CONDITION_FIELDS];

/* ---- the functions of the rows -------------------------------------------------------------- */

bool currency_create_seen(struct view *view, const struct command *command, struct seen *seen);
enum code currency_create_decide(struct view *view, const struct command *command,
                                 struct decision *decision, struct plan *plan);
void currency_create_effect(struct view *view, const struct command *command,
                            struct decision *decision, struct plan *plan);
enum status currency_create_scrub(struct scrub *scrub, const struct store_row *row, uint64_t seq);
bool account_open_seen(struct view *view, const struct command *command, struct seen *seen);
enum code account_open_decide(struct view *view, const struct command *command,
                              struct decision *decision, struct plan *plan);
void account_open_effect(struct view *view, const struct command *command,
                         struct decision *decision, struct plan *plan);
enum status account_open_scrub(struct scrub *scrub, const struct store_row *row, uint64_t seq);
bool account_update_seen(struct view *view, const struct command *command, struct seen *seen);
enum code account_update_decide(struct view *view, const struct command *command,
                                struct decision *decision, struct plan *plan);
void account_update_effect(struct view *view, const struct command *command,
                           struct decision *decision, struct plan *plan);
enum status account_update_scrub(struct scrub *scrub, const struct store_row *row, uint64_t seq);
bool payment_create_seen(struct view *view, const struct command *command, struct seen *seen);
enum code payment_create_decide(struct view *view, const struct command *command,
                                struct decision *decision, struct plan *plan);
void payment_create_effect(struct view *view, const struct command *command,
                           struct decision *decision, struct plan *plan);
enum status payment_create_scrub(struct scrub *scrub, const struct store_row *row, uint64_t seq);
bool level_raise_seen(struct view *view, const struct command *command, struct seen *seen);
enum code level_raise_decide(struct view *view, const struct command *command,
                             struct decision *decision, struct plan *plan);
void level_raise_effect(struct view *view, const struct command *command, struct decision *decision,
                        struct plan *plan);
enum status level_raise_scrub(struct scrub *scrub, const struct store_row *row, uint64_t seq);
bool user_create_seen(struct view *view, const struct command *command, struct seen *seen);
enum code user_create_decide(struct view *view, const struct command *command,
                             struct decision *decision, struct plan *plan);
void user_create_effect(struct view *view, const struct command *command, struct decision *decision,
                        struct plan *plan);
enum status user_create_scrub(struct scrub *scrub, const struct store_row *row, uint64_t seq);
bool user_update_seen(struct view *view, const struct command *command, struct seen *seen);
enum code user_update_decide(struct view *view, const struct command *command,
                             struct decision *decision, struct plan *plan);
void user_update_effect(struct view *view, const struct command *command, struct decision *decision,
                        struct plan *plan);
enum status user_update_scrub(struct scrub *scrub, const struct store_row *row, uint64_t seq);
bool key_create_seen(struct view *view, const struct command *command, struct seen *seen);
enum code key_create_decide(struct view *view, const struct command *command,
                            struct decision *decision, struct plan *plan);
void key_create_effect(struct view *view, const struct command *command, struct decision *decision,
                       struct plan *plan);
enum status key_create_scrub(struct scrub *scrub, const struct store_row *row, uint64_t seq);
bool key_end_seen(struct view *view, const struct command *command, struct seen *seen);
enum code key_end_decide(struct view *view, const struct command *command,
                         struct decision *decision, struct plan *plan);
void key_end_effect(struct view *view, const struct command *command, struct decision *decision,
                    struct plan *plan);
enum status key_end_scrub(struct scrub *scrub, const struct store_row *row, uint64_t seq);
bool access_set_seen(struct view *view, const struct command *command, struct seen *seen);
enum code access_set_decide(struct view *view, const struct command *command,
                            struct decision *decision, struct plan *plan);
void access_set_effect(struct view *view, const struct command *command, struct decision *decision,
                       struct plan *plan);
enum status access_set_scrub(struct scrub *scrub, const struct store_row *row, uint64_t seq);
bool metadata_erase_seen(struct view *view, const struct command *command, struct seen *seen);
enum code metadata_erase_decide(struct view *view, const struct command *command,
                                struct decision *decision, struct plan *plan);
void metadata_erase_effect(struct view *view, const struct command *command,
                           struct decision *decision, struct plan *plan);
enum status metadata_erase_scrub(struct scrub *scrub, const struct store_row *row, uint64_t seq);
bool period_set_seen(struct view *view, const struct command *command, struct seen *seen);
enum code period_set_decide(struct view *view, const struct command *command,
                            struct decision *decision, struct plan *plan);
void period_set_effect(struct view *view, const struct command *command, struct decision *decision,
                       struct plan *plan);
enum status period_set_scrub(struct scrub *scrub, const struct store_row *row, uint64_t seq);
/* Of mandates and rules alike. */
bool rule_create_seen(struct view *view, const struct command *command, struct seen *seen);
enum code rule_create_decide(struct view *view, const struct command *command,
                             struct decision *decision, struct plan *plan);
void rule_create_effect(struct view *view, const struct command *command, struct decision *decision,
                        struct plan *plan);
enum status rule_create_scrub(struct scrub *scrub, const struct store_row *row, uint64_t seq);
bool rule_update_seen(struct view *view, const struct command *command, struct seen *seen);
enum code rule_update_decide(struct view *view, const struct command *command,
                             struct decision *decision, struct plan *plan);
void rule_update_effect(struct view *view, const struct command *command, struct decision *decision,
                        struct plan *plan);
enum status rule_update_scrub(struct scrub *scrub, const struct store_row *row, uint64_t seq);
bool rule_end_seen(struct view *view, const struct command *command, struct seen *seen);
enum code rule_end_decide(struct view *view, const struct command *command,
                          struct decision *decision, struct plan *plan);
void rule_end_effect(struct view *view, const struct command *command, struct decision *decision,
                     struct plan *plan);
enum status rule_end_scrub(struct scrub *scrub, const struct store_row *row, uint64_t seq);

/* Would nobody be left who can come in for good, once this user is changed so?
 * (ledger/rules/user.c) */
bool user_locks_out(struct view *view, const struct user *before, const struct user *after);

#endif

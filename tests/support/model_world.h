/*
 * The ledger beside its model: what random requests are made of, what the model expects of them,
 * and how both are compared. test_model.c says what is done with it.
 */
#ifndef TESTS_SUPPORT_MODEL_WORLD_H
#define TESTS_SUPPORT_MODEL_WORLD_H

#include "tests/support/ledger_driver.h"
#include "tests/support/model.h"

enum { CALLS_MAX = 4096, FLIGHT_PARTS_MAX = 256 };

/* A request on its way, with what the model says about it so far. */
struct model_trial {
    struct call *call;
    struct model_command *commands;
    struct model_outcome *expected;
    uint8_t *known; /* enum model_fate of each command */
    bool *put_off;  /* of each command: the leader has refused it for its work */
    enum request_mode mode;
    uint32_t count;
    uint32_t placed; /* commands that are in entries */
    bool is_capped;  /* an entry stands for its batch_too_large */
};

enum model_fate { FATE_WAITS = 0, FATE_APPLIED = 1, FATE_UNKNOWN = 2, FATE_LOST = 3 };

struct model_part {
    struct model_trial *trial;
    uint32_t from, to;
};

/* An entry in flight. */
struct model_flight {
    uint8_t *data;
    size_t size;
    uint64_t rows_charged;
    uint32_t parts_count;
    struct model_part parts[FLIGHT_PARTS_MAX];
};

struct model_logged {
    uint8_t *data;
    size_t size;
};

struct model_world {
    uint64_t random;
    struct driver leader;
    struct driver follower;
    struct model model;
    struct model_trial *calls[CALLS_MAX]; /* submitted and not given back, in order */
    uint32_t calls_count;
    struct model_flight *flights[ENTRIES_IN_FLIGHT_MAX];
    uint32_t flights_count;
    struct model_logged *log; /* entry at index i is log[i - 1] */
    uint64_t log_count, log_capacity;
    struct model_payment **payments; /* the first with each id */
    uint64_t next_id;
    uint64_t ids_max;
    struct model_payment **made; /* all of them, to be freed: the model borrows them */
    uint64_t made_count, made_capacity;
    uint32_t cards_percent; /* of the commands at level 5 come from model_random_cards.c */
    uint64_t operations;    /* payments that were asked for */
    uint64_t compared, simulated, lost, unknown, restarts;
    uint64_t simulated_past_payee; /* simulations that skipped a rule which refused the payment */
    uint64_t unknown_tiers;        /* refused, because no rule names them */
    uint64_t payees_hidden;        /* refusals that were read by a user who cannot see the payee */
    uint64_t invalid[FIELD_EXCEPT + 1];         /* field_invalid, by field */
    uint64_t ended;                             /* holds, by themselves */
    uint64_t overtaken, put_off, refused_whole; /* requests, items and atomic batches */
    uint64_t capped;                            /* of those batches: the ones that were too large */
    /* If set, it counts reads of LMDB, and no entry may read far more than it was charged. */
    uint64_t (*reads_count)(void);
    uint64_t by_code[CODE_VALUE_MAX + 1];
    uint64_t done[COMMAND_KINDS]; /* by kind: what was executed */
};

/* ---- model_real.c -------------------------------------------------------------------------- */

struct uuid model_uuid(const struct model *model, uint64_t id);
/* The ledger's own payment in the log, the end of a hold or an expiry, must be the model's next
 * one, and the model runs it. Returns its code. */
enum code model_run_own(struct model *model, const struct payment *own, uint64_t term,
                        int64_t time_ns);
void model_real_command(const struct model *model, const struct model_command *command,
                        struct command *real);

/* ---- model_random.c ------------------------------------------------------------------------ */

/* The leader leads; the rest of the world is empty. */
void model_world_open(struct model_world *world, uint64_t ids_max);
void model_world_close(struct model_world *world);
uint64_t model_below(struct model_world *world, uint64_t bound);
bool model_one_in(struct model_world *world, uint64_t bound);
int model_random_account(struct model_world *world);
/* 0, or from feature level 3 sometimes a tier. */
int model_random_tier(struct model_world *world);
struct model_payment *model_payment_new(struct model_world *world);
/* Changes one field, or only the way in which the same thing is said. */
void model_payment_vary(struct model_world *world, struct model_payment *payment);
struct model_command model_random_payment(struct model_world *world);
struct model_command model_account_command(struct model_world *world, int account);
struct model_command model_random_command(struct model_world *world);

/* ---- model_random_users.c ------------------------------------------------------------------ */

/* Who sends it. */
void model_random_sender(struct model_world *world, struct model_command *command);
/* Of a user, a key or the ledger's access. */
struct model_command model_random_change(struct model_world *world);
/* The making or the end of a mandate or rule, with its sender (model_random_rules.c). */
struct model_command model_random_rule(struct model_world *world);

/* ---- model_random_cards.c ------------------------------------------------------------------ */

/* The users that these commands mostly come from, if a test creates them. */
enum { MODEL_CARD_USERS = 6 };
struct model_command model_card_user(int user);
struct model_command model_random_card_payment(struct model_world *world);
/* Creates, updates or ends a mandate or a rule. */
struct model_command model_random_card_limit(struct model_world *world);
/* Of an account, a mandate or a rule. */
struct model_command model_random_card_change(struct model_world *world);
struct model_command model_random_card_period(struct model_world *world);
/* Draws the items of an atomic batch, each of which follows an earlier one or its original. */
void model_random_card_chain(struct model_world *world, struct model_command *chain,
                             uint32_t count);

/* ---- model_random_payees.c ----------------------------------------------------------------- */

/* Gives a drawn mandate or rule the fields of feature level 7. A few get a meaningless mix. */
void model_random_payee_fields(struct model_world *world, struct model_grant *grant);
/* A `max` for a rule per balance, which its account soon reaches or has just passed. */
u128 model_random_balance_max(struct model_world *world, const struct model_grant *grant);
/* Makes a new payment or hold credit an account and debit it too. */
void model_random_passage(struct model_world *world, struct model_payment *payment);

/* ---- model_engine.c ------------------------------------------------------------------------ */

/* A world with a follower, and a store that drains its runs and folds its change log often. */
void model_engine_open(struct model_world *world, uint64_t ids_max);
/* Compares whatever there is to see, and all that was. Then scrubs and rebuilds both ledgers. */
void model_engine_close(struct model_world *world);
void model_submit(struct model_world *world, enum request_mode mode,
                  const struct model_command *commands, uint32_t count);
/* Some random requests; then perhaps an entry is made, one is applied, or the epoch ends. */
void model_step(struct model_world *world);
/* More than one entry takes: a batch goes on in the next one, and may be cut in two by an epoch. */
void model_burst(struct model_world *world);
/* Ends the epoch with entries in flight, and sometimes crashes the leader. */
void model_new_epoch(struct model_world *world);
/* Applies all that waits. */
void model_settle(struct model_world *world);

/* ---- model_work.c -------------------------------------------------------------------------- */

/* Notes the requests of the leader's newest entry in their order, and checks that order. */
void model_parts_note(struct model_world *world, struct model_flight *flight,
                      bool after_extra_cost);
/* Runs one of them on the model, and checks each refusal for work. */
void model_part_run(struct model_world *world, const struct model_part *part,
                    const struct entry_header *header, struct model_outcome *outcomes);
/* Whether an atomic batch was refused whole for its work. */
bool model_is_refused_whole(const struct model_trial *trial);
/* Checks and counts such a refusal. */
void model_refusal_note(struct model_world *world, const struct model_trial *trial);
/* Applies an entry on the leader, and compares what that reads with what was charged. */
struct applied model_apply_measured(struct model_world *world, const struct model_flight *flight);

/* ---- model_compare.c ----------------------------------------------------------------------- */

const char *model_code_name(enum code code);
void model_compare_outcome(const struct model *model, const struct model_command *command,
                           const struct model_outcome *expected, const struct outcome *outcome);
void model_compare_answer(struct model_world *world, const struct model_trial *trial);
void model_compare_totals(struct model_world *world, struct driver *driver);
void model_compare_account(struct model_world *world, struct driver *driver, int index);
void model_compare_accounts(struct model_world *world, struct driver *driver);
void model_compare_follower(struct model_world *world);
/* Every entry of every account: numbered without gaps, with the balance that the legs make. */
void model_check_histories(struct model_world *world);

/* ---- model_simulate.c ---------------------------------------------------------------------- */

/* Before the entry is applied: simulates its first payments. NULL if it starts with none. */
struct call *model_simulate(struct model_world *world, const struct model_flight *flight);
/* After the model has run the entry. Frees the call, which may be NULL. */
void model_compare_simulation(struct model_world *world, const struct model_flight *flight,
                              struct call *call);

/* ---- model_past.c -------------------------------------------------------------------------- */

/* Statements of random spans, and accounts and their sums at random points. */
void model_check_past(struct model_world *world);
/* All that is held now, in the order of its ends. */
void model_compare_holds(struct model_world *world);
/* What each rule has left for the account, after a commit of the leader. */
void model_compare_limits(struct model_world *world, int account);
/* What each user reads of the payees' rules, and of their refusals in payments and events. */
void model_check_payees_hidden(struct model_world *world);
/* What followed a payment: of many. */
void model_check_followers(struct model_world *world);

/* ---- model_random_dates.c ------------------------------------------------------------------ */

/* Near ledger time, on and beside the boundaries of slots, or in the first or last year. */
int64_t model_random_date(struct model_world *world);
struct model_command model_random_period(struct model_world *world);
/* Balances, trial balances and statements by effective time, at random times and seqs. */
void model_check_dates(struct model_world *world, uint32_t reports);

/* ---- model_events.c ------------------------------------------------------------------------- */

/* Balances kept from the follower's events alone. */
void model_check_events(struct model_world *world);
/* The trail of each restricted user has every record that the user sees. */
void model_check_trails(struct model_world *world);

#endif

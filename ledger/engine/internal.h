/*
 * What the files behind ledger.h share: the ledger itself, and what it remembers of an entry in
 * flight.
 *
 * Three views are stacked: the store's (all that was applied), the overlay of all entries in flight
 * over it, and a scratch overlay for the trial of an atomic batch over either.
 */
#ifndef LEDGER_INTERNAL_H
#define LEDGER_INTERNAL_H

#include "ledger/engine/record_hasher.h"
#include "ledger/ledger.h"
#include "ledger/model/commands.h"
#include "ledger/rules/execute.h"
#include "ledger/storage/overlay.h"
#include "ledger/storage/tail.h"

/* How a command of a request gets its answer, once the entry that it waits for is applied. */
enum disposition {
    ITEM_BARRIER,  /* no command at all: the request wants to be answered after the entry */
    ITEM_IN_ENTRY, /* it is the next command of the entry */
    ITEM_REPLAY,   /* recorded before: looked up */
    ITEM_FIXED     /* refused, not recorded: decided already */
};

struct item {
    struct ledger_request *request; /* NULL: nobody's, the leader made the command itself */
    enum disposition disposition;
    bool last; /* the request has no command after this one */
    bool short_form;
    bool plain;            /* a payment that follows no other, and is no hold */
    uint8_t recorded_legs; /* of the payment that has its id already */
    enum command_kind kind;
    enum code code; /* FIXED; REPLAY: what became of it */
    enum field field;
    uint32_t leg;
    struct text subject; /* borrowed from the request */
    struct uuid id;      /* payments */
    uint64_t user;       /* its sender's number */
    /* REPLAY: the payment's seq, or the account's or currency's number. FIXED as a mismatch: the
     * seq of what stands under the id; 0: nothing. */
    uint64_t replay;
    /* FIXED as not_allowed: the original's account that `leg` lacks permission for; 0: none. */
    uint64_t account;
    uint64_t tier_rules; /* FIXED: as in struct decision */
};

/* A verified entry in flight, and whom it answers. */
struct pending {
    struct list node;
    struct ledger_entry entry;
    uint64_t tag;            /* in the overlay */
    uint32_t count;          /* commands in the entry */
    uint32_t cost;           /* of these and of replays */
    uint32_t ends_cost;      /* the part of `cost` that is expiries */
    uint32_t extra_cost;     /* the part of `cost` that is work beyond the usual (work.c) */
    uint32_t extra_cost_max; /* from here on, a batch continues in a later entry */
    struct item *items;
    uint32_t items_count;
    uint32_t items_capacity;
};

/* What clients owe for their work on long holds (long_holds.c). */
struct budgets {
    uint64_t now_ns;
    struct debt {
        uint64_t debtor;
        uint64_t paid_ns; /* when its budget is full again */
    } debts[LONG_HOLD_DEBTORS_MAX];
};

struct ledger {
    struct store *store;
    struct store_txn *txn; /* the open write transaction, or NULL */
    struct store_view store_view;
    struct view *shown;          /* that answers of payments are made from */
    struct simulator *simulator; /* NULL before the first simulation */
    struct record_hasher *hasher;
    struct tail *tail; /* for readers on other threads */
    struct metrics *metrics;
    bool abort_on_difference;
    bool logs_checks;
    bool temporary;
    bool replays_entry; /* a replay has added records that the digest does not cover yet */
    void (*on_replay)(void *data, uint64_t seq);
    void *data;
    const _Atomic bool *cancelled;

    struct position position;
    int64_t applying_ns; /* log time of the entry whose answers are being made */
    struct position written;
    _Atomic uint64_t access;             /* for other threads (login.c) */
    _Atomic uint64_t refused_expiry_seq; /* the newest since the ledger was opened */
    uint64_t uncommitted_bytes;
    struct entry_ids ids;
    /* The newest void record that an entry in flight may not know of; 0: none. */
    uint64_t void_seq;
    bool void_seq_known;

    /* the epoch */
    bool in_epoch;
    bool overlay_full; /* verification waits for an apply */
    bool is_deposed;   /* an entry of a later term was applied during the epoch */
    bool mispredicted; /* a result was not the expected one: all further ones are `unknown` */
    uint64_t epoch;
    uint64_t term;
    uint64_t next_seq;    /* after everything in flight */
    int64_t last_time_ns; /* of everything in flight */
    uint64_t tag;         /* of the newest entry; never used twice */
    struct overlay overlay;
    struct overlay trial;
    /* Holds that end by themselves, and accounts that expire (ends.c). */
    struct row_key end_last;    /* the last that was taken in this epoch */
    int64_t end_next_ns;        /* when the next one ends; 0: not known */
    struct row_key expiry_last; /* the same two for expiring accounts, whose time is always known */
    int64_t expiry_next_ns;
    bool ends_in_entry; /* the newest entry has some */
    bool ends_wait;     /* the next one takes none: a request had no room beside them */
    bool ends_behind;   /* more were due than the last entry took */
    int64_t ends_yield_ns, ends_rest_ns; /* until then, ends give way to requests (ends.c) */
    struct list waiting;                 /* requests */
    uint64_t waiting_commands;           /* in them */
    uint64_t waiting_cost;
    uint64_t waiting_bulk; /* that part of it which is in requests of more than an entry */
    uint32_t wide_legs;    /* of WIDE_LEGS_BURST that were used up at wide_ns */
    int64_t wide_ns;
    struct ledger_effort effort; /* of the last verification */
    bool turn_is_due;            /* extra cost has filled the last entry */
    struct budgets *budgets;     /* `own_budgets`; in a simulator, those of its ledger */
    struct budgets own_budgets;
    struct list in_flight; /* pending entries, oldest first */
    uint32_t in_flight_count;
    struct list spare;      /* pending entries for the next use */
    struct buffer scratch;  /* commands before it is known that they fit the entry */
    struct buffer restated; /* a retry without the defaults that its record omits */
    uint32_t group_offsets[BATCH_ITEMS_MAX]; /* of the item heads of a group, in scratch */
};

/* ---- ledger.c ------------------------------------------------------------------------------ */

/* Opens the write transaction and its view, if they are not open. */
enum status MUST_CHECK ledger_begin(struct ledger *ledger);
/* The parts that need no store, in a zeroed ledger. */
void ledger_init(struct ledger *ledger, const struct ledger_options *options);
void ledger_deinit(struct ledger *ledger);

/* ---- simulate.c ---------------------------------------------------------------------------- */

/* Appends the outcomes of a QUERY_SIMULATE, or sets *code. The write transaction is open. */
enum status MUST_CHECK simulate(struct ledger *ledger, const struct query *query,
                                struct buffer *answer, enum code *code);
void simulator_close(struct simulator *simulator);
/* Decides the request of a check on the applied state, and returns check_verdict of its items. */
enum status MUST_CHECK simulate_check(struct ledger *ledger, const struct execution *execution,
                                      struct text request, uint32_t *verdict);

/* ---- check.c ------------------------------------------------------------------------------- */

/* A checksum of how these items are answered, and of the changeable state that they show. */
uint32_t check_verdict(struct view *view, const struct item *items, uint32_t count);
/*
 * After the leader has decided the items from `first` on without logging a command: appends a check
 * of their commands to the entry, if the ledger logs checks. False: the entry has no room.
 */
bool check_append(struct ledger *ledger, struct pending *pending, uint32_t first,
                  enum request_mode mode, struct text commands);

/* ---- verify.c ------------------------------------------------------------------------------ */

/* The id of the next log entry. */
struct uuid entry_id_make(const struct ledger *ledger);

/* Reads and validates request->bytes, before any part of it is executed. */
enum code request_judge(struct ledger *ledger, struct ledger_request *request);

/* ---- apply.c ------------------------------------------------------------------------------- */

/*
 * An entry's records make a digest, and move the position: between begin and end each is added when
 * it was just written to the store's view. The digest is that of the records alone: whoever has
 * them can compute it, whatever log they came through. The view's errors.
 */
void records_begin(struct ledger *ledger);
void records_add(struct ledger *ledger, const struct command *command,
                 const struct decision *decision);
enum status MUST_CHECK records_end(struct ledger *ledger);

/* ---- login.c ------------------------------------------------------------------------------- */

/* Tells other threads what the position says, and that something changed at this seq. */
void access_note(struct ledger *ledger, uint64_t changed_seq);

/* ---- pending.c ----------------------------------------------------------------------------- */

/* An empty entry, not in flight yet; NULL: no memory. */
struct pending *pending_take(struct ledger *ledger);
void pending_give_back(struct ledger *ledger, struct pending *pending);
void pending_free(struct pending *pending);

/* A new item, zeroed but for its request; NULL: no memory. At most ENTRY_COMMANDS_MAX. */
struct item *pending_add(struct pending *pending, struct ledger_request *request);

/* ---- ledger_warm.c ------------------------------------------------------------------------- */

enum { WARM_ACCOUNTS = 64 }; /* prefetched at once */

/*
 * Prefetch accounts for a request's next commands, for the first waiting requests, and for an
 * entry's next items. Each returns after how many of those to call it again, which is at least 1.
 */
uint32_t warm_commands(struct ledger *ledger, struct reader ahead);
uint32_t warm_requests(struct ledger *ledger);
uint32_t warm_items(const struct ledger *ledger, struct reader ahead);
/* Prefetches for the replay of a journal record, which may be corrupt or empty. */
void warm_record(const struct ledger *ledger, struct text record, uint64_t seq);

/* ---- place.c ------------------------------------------------------------------------------- */

enum place {
    PLACE_DONE,    /* the request is in this entry with its last command */
    PLACE_FULL,    /* the entry takes no more: what is left goes into the next */
    PLACE_REFUSED, /* the request is refused whole: request->code */
    PLACE_FAILED   /* no memory */
};

/* Puts what is left of a request into the entry, as far as it goes. */
enum place place_request(struct ledger *ledger, struct pending *pending,
                         const struct execution *execution, struct ledger_request *request);

/* A command that the leader makes itself: nobody is answered. */
enum place place_own(struct ledger *ledger, struct pending *pending,
                     const struct execution *execution, const struct command *command);

/* ---- wide.c -------------------------------------------------------------------------------- */

/* The legs of a resolved command that count against the rate; of most there are none. */
uint32_t wide_legs(const struct command *command);
/* Before each entry: time has passed, or the clock was set. */
void wide_tick(struct ledger *ledger, int64_t now_ns);
/* False: there is no room for so many at present, and none are taken. */
bool wide_take(struct ledger *ledger, uint32_t legs);
/* Would wide_take succeed? */
bool wide_fits(const struct ledger *ledger, uint32_t legs);

/* ---- work.c -------------------------------------------------------------------------------- */

/* The rows that speculative execution has read so far. */
static inline uint64_t work_rows(const struct ledger *ledger)
{
    return ledger->overlay.view.rows_read + ledger->trial.view.rows_read;
}
/* Adds the rows beyond the usual ones to the entry's cost. request NULL: the leader's own work. */
void work_charge(struct pending *pending, const struct ledger_request *request, uint64_t rows,
                 uint64_t usual_rows);

/* ---- long_holds.c -------------------------------------------------------------------------- */

/* The client whose budget pays if this new, resolved command works on a long hold. 0: none does. */
uint64_t long_hold_debtor(struct view *view, const struct ledger_request *request,
                          const struct command *command);
/* Does the command end or lower a long hold? */
bool long_hold_is_read(struct view *view, const struct payment *payment);
/* Before such a command: CODE_OK, CODE_OVERLOADED or CODE_BATCH_TOO_LARGE. */
enum code long_hold_admit(const struct ledger *ledger, struct ledger_request *request,
                          uint64_t debtor);
/* Charges request->long_holds.rows to the budget, and resets them. */
void long_hold_settle(struct ledger *ledger, struct ledger_request *request);

/* ---- ends.c -------------------------------------------------------------------------------- */

/* Forgets what it knows of the holds that end next, with the epoch. */
void ends_begin(struct ledger *ledger);
/* When the next hold, wait or account is due; 0: not known. */
static inline int64_t ends_next_ns(const struct ledger *ledger)
{
    return ledger->end_next_ns < ledger->expiry_next_ns ? ledger->end_next_ns
                                                        : ledger->expiry_next_ns;
}
/* Puts the ends of holds and the expiries that are due into the entry, before anything else. False:
 * the view's error, or no memory. */
bool ends_place(struct ledger *ledger, struct pending *pending, const struct execution *execution);
/* After the entry was filled. full: a request found no room. */
void ends_look(struct ledger *ledger, bool full);
/* Tells the metrics how many holds there are, and how many are late; on each node. */
void ends_measure(struct ledger *ledger);

/* ---- place_atomic.c ------------------------------------------------------------------------ */

enum place place_atomic(struct ledger *ledger, struct pending *pending,
                        const struct execution *execution, struct ledger_request *request);

/* ---- classify.c ---------------------------------------------------------------------------- */

/* What an answer says of the command itself: its kind, its id or name. */
void item_identify(struct item *item, const struct command *command);

/*
 * Resolves a command on the view and says how it is answered. ITEM_IN_ENTRY: the command is then as
 * the log is to keep it. ITEM_REPLAY: item->code is what became of it then.
 */
void classify(struct view *view, int64_t time_ns, struct command *command, struct item *item);

/* Who may not ask is not told either what became of a command before. New ones are judged when they
 * are executed. */
void classify_sender(struct view *view, int64_t time_ns, const struct command *command,
                     struct item *item);
/* The answer to a command that is refused and not recorded. */
void item_refuse(struct item *item, const struct command *command, enum code code, enum field field,
                 uint32_t leg);

/* ---- level.c ------------------------------------------------------------------------------- */

/* Before an entry is executed: adopts the level at which the leader built it. */
void level_follow(struct ledger *ledger, const struct entry_header *header, struct reader items);

/* ---- answer.c, answer_object.c ------------------------------------------------------------- */

/* Everything but the rows, which count nothing until they are filled in. */
void outcome_begin(struct outcome *outcome, const struct item *item);
void outcome_add(struct ledger_request *request, const struct outcome *outcome);
/* Shows what a command other than a payment made or changed. decision NULL: it is a replay. */
enum status MUST_CHECK answer_object(struct ledger *ledger, const struct item *item,
                                     const struct decision *decision);

/* Answers an IN_ENTRY item: the command was just executed on the store's view. */
enum status MUST_CHECK answer_executed(struct ledger *ledger, const struct item *item,
                                       const struct decision *decision);

/* Answers an item of another disposition from the applied state. */
enum status MUST_CHECK answer_looked_up(struct ledger *ledger, const struct item *item);

/* Answers an item whose entry was lost, or will perhaps be: `unknown` or `leadership_lost`. */
void answer_lost(const struct item *item, enum code code);

/* The request has all its answers: gives it back. */
void answer_finish(struct ledger *ledger, struct ledger_request *request, struct list *answered);

/* Refuses a request as a whole. */
void answer_whole(struct ledger *ledger, struct ledger_request *request, enum code code,
                  struct list *answered);

#endif

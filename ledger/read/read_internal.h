/*
 * What the files of queries share: read_query.c lists what there is, read_past.c what there was,
 * read_followed.c what became of payments, read_ids.c those with ids that begin alike,
 * read_named.c accounts with such ids, read_events.c what happened.
 */
#ifndef LEDGER_READ_INTERNAL_H
#define LEDGER_READ_INTERNAL_H

#include "ledger/read/past.h"
#include "ledger/read/read.h"

/* A query under way. */
struct run {
    struct store_txn *txn;
    const struct position *position;
    struct tail *tail; /* of live queries */
    const struct query *query;
    const struct user *viewer; /* who asks; NULL: he sees all */
    struct store_view store;   /* run_view */
    struct buffer *answer;
    size_t begin;           /* of the answer in the buffer */
    size_t shown;           /* about the bytes that a list will take as JSON */
    uint32_t looked;        /* records that were read to find out what is shown */
    uint32_t sight_cost;    /* run_cost of the record that run_sight judged last */
    uint32_t patterns;      /* EVENT_LIST: of all filters */
    struct buffer takers;   /* EVENT_LIST: places of the filters that take the present event */
    uint64_t effective_seq; /* the last seq before effective_before; 0: not looked up yet */
    struct answer_head head;
};

/* The transaction as a view, for reading. Its error fails the query. */
struct view *run_view(struct run *run);
/* What it costs to judge whether a user sees a record: two rows for a leg, and one for a rule. */
static inline uint32_t run_cost(const struct command *command, const struct decision *decision)
{
    return command_cost(command) +
           (payment_waited(decision->wait.status) ? decision->wait.count / 2 : 0);
}
/* What the asker sees of a seq that there is. */
enum sight run_sight(struct run *run, uint64_t seq);

bool run_full(const struct run *run);
/* Hands an object to the query's callback, and counts it. */
void run_add(struct run *run, const struct found *found);
/* The number of the account that the query names; 0 where the asker sees none. */
enum status MUST_CHECK run_account(const struct run *run, uint64_t *number);
/* An account that there is, and its currency. */
enum status MUST_CHECK run_account_read(struct run *run, uint64_t number, struct account *account,
                                        struct currency *currency);
/* As the asker sees it: perhaps not at all. */
enum status MUST_CHECK run_payment_add(struct run *run, uint64_t seq);
/* The same as this seq left it. */
enum status MUST_CHECK run_payment_then_add(struct run *run, uint64_t seq);

/* As it is, or as it was at the point that the query names. */
enum status MUST_CHECK run_account_show(struct run *run, uint64_t number);
/* Accounts with the query's prefix that the asker sees, in the order of their ids, behind *id. */
enum status MUST_CHECK run_named_list(struct run *run, struct row_key *id);
/* The expiring accounts of the account that the query names, in the order of their opening. */
enum status MUST_CHECK run_credit_list(struct run *run);
/* As run_account, for an expiring account that the asker sees only through its main account. */
enum status MUST_CHECK run_credit_seen(struct run *run, uint64_t *number);
/* Moves *id to the next of these accounts. STATUS_NOT_FOUND at the end. */
enum status MUST_CHECK run_named_next(struct run *run, struct row_key *id, uint64_t *number);
enum status MUST_CHECK run_sum(struct run *run);
/* The head gets the digest at the end of the log entry that contains the query's point. */
enum status MUST_CHECK run_digest(struct run *run);

/* Adds the account as it was after run->head.seq; nothing where it was not open yet. */
enum status MUST_CHECK run_past_account_add(struct run *run, uint64_t number);
/* Notes in the head which point is not reached. With `final`, that becomes the head's code. */
enum status MUST_CHECK run_points_check(struct run *run);
/* The head becomes that of the state at the point. */
enum status MUST_CHECK run_past_begin(struct run *run, const struct point *point);
/* Takes the answer back to this seq, if it is beyond. A `to` then counts as not reached. */
enum status MUST_CHECK run_past_cap(struct run *run, uint64_t seq);
enum status MUST_CHECK run_payment_list(struct run *run);
enum status MUST_CHECK run_statement(struct run *run);

/* The payments that a query is about: those behind `from`, up to `to`. */
struct span {
    struct account account;
    struct visit from;
    struct visit to;
};

/* The payments after `from`, oldest first: as many as a page may have. */
enum status MUST_CHECK run_payments_collect(struct run *run, const struct span *span,
                                            const struct visit *from, uint64_t seqs[LIST_ITEMS_MAX],
                                            uint32_t *count);
/* Moves to the account's previous payment. Before the first one, *visit is zero. */
enum status MUST_CHECK run_visit_back(struct run *run, uint64_t account, struct visit *visit);
/* Fills in a record's line. `posted` is the balance by ledger time before the record. */
enum status MUST_CHECK run_line_fill(struct run *run, const struct account *account,
                                     const struct record *record, const struct payment *payment,
                                     i128 posted, struct line_shown *line);
/* Adds the line, unless it moved nothing. */
void run_line_add(struct run *run, const struct line_shown *line);

/* By effective time, as of run->head.seq. A balance out of range sets the head's code. */
enum status MUST_CHECK run_effective_balance(struct run *run, const struct account *account,
                                             i128 *posted);
/* `head` has everything but the balances. */
enum status MUST_CHECK run_effective_statement(struct run *run, const struct account *account,
                                               struct statement_head *head);

/* What followed the payment that the query names, newest first. */
enum status MUST_CHECK run_follower_list(struct run *run);
/* The holds that have not ended; what ends next comes first. */
enum status MUST_CHECK run_hold_list(struct run *run);

/* The record of a seq that the file does not have yet. */
bool run_tail_decision(struct run *run, uint64_t seq, struct decision *decision);
/*
 * Adds original_reference to an event. The text can point into `room`. STATUS_NOT_FOUND: the event
 * is from the tail, and has to wait until the file has its original.
 */
enum status MUST_CHECK run_event_reference(const struct run *run, char room[REFERENCE_BYTES_MAX],
                                           struct payment_shown *shown);
/* What each seq did, as far as the query's filter takes it. */
enum status MUST_CHECK run_event_list(struct run *run);
/* Payments whose ids lie in the query's span, refused ones too, or those with its reference prefix.
 */
enum status MUST_CHECK run_id_list(struct run *run);
/* The mandates or rules that are live. */
enum status MUST_CHECK run_rule_list(struct run *run);

#endif

/*
 * Questions to the ledger. Each reads one consistent state and says its seq.
 * Point reads run on the ledger thread inside the open transaction; scans run on any thread, in a
 * read transaction of their own (ledger_scan).
 */
#ifndef LEDGER_QUERY_H
#define LEDGER_QUERY_H

#include "ledger/api/found.h"

enum query_kind {
    QUERY_ACCOUNT_GET,
    QUERY_PAYMENT_GET,
    QUERY_TOTALS,
    QUERY_INFO,
    QUERY_DIGEST,
    QUERY_SIMULATE,
    QUERY_PERIOD,
    QUERY_ACCOUNT_LIST, /* scans from here on */
    QUERY_CURRENCY_LIST,
    QUERY_PAYMENT_LIST,
    QUERY_STATEMENT,
    QUERY_FOLLOWER_LIST, /* payments that name an earlier one */
    QUERY_HOLD_LIST,     /* those that have not ended */
    QUERY_ID_LIST,       /* those whose ids lie in a span, or whose references have a prefix */
    QUERY_EVENT_LIST,    /* what each seq did */
    QUERY_USER_LIST,
    QUERY_MANDATE_LIST,
    QUERY_RULE_LIST,
    QUERY_SUM
};

/* A moment in the ledger's history. */
enum point_kind {
    POINT_NOW,  /* not given */
    POINT_SEQ,  /* just after that seq */
    POINT_TIME, /* just before the first command at that time or later */
};

struct point {
    enum point_kind kind;
    uint64_t seq;
    int64_t time_ns;
};

struct query {
    enum query_kind kind;
    struct sender asker; /* the answer has what he sees now (ledger/rules/sight.h) */
    /* Receives each object, on the thread that runs the query. NULL: found_encode. */
    found_callback *on_found;
    void *on_found_data;
    /* ACCOUNT_GET, PAYMENT_LIST, STATEMENT, RULE_LIST; of ACCOUNT_LIST how ids begin, of
     * MANDATE_LIST the holder, or nothing */
    char account[ACCOUNT_ID_BYTES_MAX + 1];
    uint8_t account_size;
    /* PAYMENT_GET: the reference; ID_LIST: a reference_prefix_key. Size 0: by the id. */
    uint8_t reference_size;
    char reference[REFERENCE_BYTES_MAX];
    /* PAYMENT_GET; FOLLOWER_LIST: the payment that they followed; ID_LIST: the first */
    struct uuid id;
    struct uuid id_last; /* ID_LIST */
    bool of_main;        /* ACCOUNT_LIST: the expiring accounts of `account` */
    bool pending;        /* HOLD_LIST: no holds, but payments that wait for approval */
    bool oldest_first;   /* PAYMENT_LIST, EVENT_LIST */
    bool newest_first, with_metadata, with_expiring; /* STATEMENT */
    /* PAYMENT_LIST, STATEMENT, EVENT_LIST: what came after it; now: from the beginning */
    struct point from;
    struct point to;       /* the same: up to there. ACCOUNT_GET, ACCOUNT_LIST: as it was then */
    struct point asked_to; /* `to` as the client gave it; a cursor may have replaced `to` since */
    bool final;            /* an unreached time gets CODE_POINT_NOT_REACHED, as a seq does */
    /* ACCOUNT_GET, ACCOUNT_LIST, SUM, STATEMENT: by effective time, as known at `to`. Both times
     * start a slot (ledger/dates/dates.h). */
    bool effective;
    int64_t effective_from_ns, effective_before_ns;
    uint32_t cursor_slot; /* of such a statement, with `cursor` */
    /* TOTALS: also the debits that were posted before this time, which starts a slot. */
    bool has_before;
    int64_t before_ns;
    /* Lists, TOTALS: 1..LIST_ITEMS_MAX; an answer of many bytes ends earlier. TOTALS, 0: all. */
    uint32_t limit;
    uint64_t cursor; /* the same: 0 from the start; else what an earlier answer gave */
    /* The seq that the client's cursor has seen, or 0. The node reaches it, or passes a read
     * barrier: if the state is before this seq even then, the cursor's history was lost. */
    uint64_t cursor_seq;
    /* The ledger time of the read barrier, or 0. The state includes all records up to it. */
    int64_t now_ns;
    /* Borrowed. SIMULATE: a request form, or nothing. SUM: the currency's code as a text, then
     * perhaps a struct sum to continue. */
    struct text bytes;
    /* ID_LIST pauses among hidden payments with CODE_READ_TIMEOUT. To go on, the caller sets these
     * from the answer: `resume_seq` from the head's cursor, and `bytes` from what follows the head.
     */
    uint64_t resume_seq;
    bool hurries; /* a short page is better than another pause */
    /* EVENT_LIST */
    bool has_after; /* it goes on at this cursor, whatever `from` says */
    struct event_cursor after;
    bool begin_only; /* no events: only where it begins, without `from` at the newest */
    /* Also what is not in the ledger's file yet, but no event behind until_seq. */
    bool live;
    uint64_t until_seq;
    bool catches_up; /* a read that no index serves ends after FEED_PAST_RECORDS_MAX records */
    /* An event that one of these takes is told. They are the caller's, and of one thread at a time,
     * since the ledger notes in them what it looked up; NULL: takes all. */
    struct event_filter *const *filters;
    uint32_t filters_count;
};

/* Whether accounts are shown as account_past. */
static inline bool query_is_past(const struct query *query)
{
    return query->to.kind != POINT_NOW || query->effective;
}

/* The highest seq that the client has named, in a cursor or as a point, or 0. */
uint64_t query_named_seq(const struct query *query);

bool query_is_scan(const struct query *query);
/* True if the result follows from the commands alone, whatever the ledger time is. */
bool query_is_timeless(const struct query *query);

/* The point of a query that the ledger has not reached. The result can then still change. */
enum unreached { UNREACHED_NONE, UNREACHED_FROM, UNREACHED_TO, UNREACHED_CLOSE };

/*
 * The head of every answer, then what on_found wrote for `count` objects:
 *   ACCOUNT_GET, ACCOUNT_LIST: account_shown, of the past account_past; PAYMENT_GET,
 *   PAYMENT_LIST, FOLLOWER_LIST, HOLD_LIST, ID_LIST: payment_shown;
 *   STATEMENT: a statement_head, then line_shown; by effective time also the cursor's u32 slot
 *   and u64 seq; PERIOD: period_settings;
 *   EVENT_LIST: event_shown, each with a varint count and the places of the filters that took it
 *   (plus filters_count where its viewer has SIGHT_ALONE; the caller veils for these viewers);
 *   then the event_cursor where it goes on. The head's cursor is the seq that was looked at last;
 *   with the newest first 0 where there are no more;
 *   TOTALS, CURRENCY_LIST: currency_shown, with `has_before` then a u192; USER_LIST: user_shown;
 *   SIMULATE: outcomes, each accepted one with its payment;
 *   SUM: the scale and a struct sum, which is complete if the head's cursor is 0;
 *   MANDATE_LIST, RULE_LIST: rule_shown; INFO, DIGEST: none (the head says it all).
 */
struct answer_head {
    enum code code; /* CODE_OK, NOT_FOUND, ACCOUNT_NOT_FOUND -> NOT_FOUND for reads, CURSOR_INVALID;
                       EVENT_LIST: CURSOR_FOREIGN, READ_TIMEOUT where it is not there yet */
    uint64_t seq;   /* of the state that was read; of the past: as it was then */
    uint64_t term;  /* of the newest entry in it */
    int64_t time_ns; /* log time of that state */
    uint64_t cursor; /* lists: where to go on; 0 at the end */
    uint64_t accounts_count, payments_count, currencies_count;
    struct digest digest;
    uint32_t count;
    enum unreached unreached;
};

enum { ANSWER_HEAD_BYTES = 96 };

/* Of fixed size, so that it can be overwritten once the views behind it are counted. */
void answer_head_put(uint8_t at[ANSWER_HEAD_BYTES], const struct answer_head *head);
void answer_head_write(struct buffer *out, const struct answer_head *head);
/* STATUS_INVALID on damage. */
enum status MUST_CHECK answer_head_read(struct reader *reader, struct answer_head *head);

#endif

/*
 * Events: what each seq did, told from its record alone (docs/reference/methods/events.md). Nothing
 * is stored for them. A cursor names an event by its seq and a check over what only this history
 * has there.
 */
#ifndef LEDGER_EVENT_H
#define LEDGER_EVENT_H

#include "ledger/api/outcome.h"
#include "ledger/model/state.h"

/*
 * The type of an event is the kind of its command, whose row has its name. Payments that did not
 * post have types of their own. The name is what clients know: the numbers belong to the store
 * format.
 */
enum event_type {
    EVENT_HELD = 64, /* kinds are below */
    EVENT_RELEASED,
    EVENT_EXPIRED,
    EVENT_REFUSED,
    EVENT_PENDING,
    EVENT_APPROVED, /* and waits on */
    EVENT_RAISED,
    EVENT_LOWERED,
    EVENT_TYPES
};

/* "payment.posted"; NULL: there is no such type. */
const char *event_type_name(uint32_t type);
/* 0: there is none of this name. */
uint32_t event_type_find(struct text name);
/* `payment` only of payments. */
uint32_t event_type_of(const struct decision *decision, const struct payment *payment);

/* Which events are meant; what is empty takes all. */
struct event_filter {
    /* Of a subscription: whose sight it has, borrowed for one query; NULL: the query's own. */
    const struct user *viewer;
    struct sender_shown user; /* who sent it */
    u128 types;               /* a bit for each */
    uint32_t accounts_count;  /* at most EVENT_ACCOUNTS_MAX */
    bool without_accounts;    /* only events that name none */
    bool by_name;             /* the ledger's own: some have no number */
    struct event_accounts {
        uint64_t number; /* the ledger's own; 0: not known yet, or several accounts */
        uint8_t size;
        char pattern[ACCOUNT_ID_BYTES_MAX]; /* valid */
    } accounts[];
};
static_assert((int)EVENT_TYPES <= 128, "each type has its bit");

/* With how many patterns it compares each account of an event, its viewer's too; at least 1. */
uint32_t event_filter_patterns(const struct event_filter *filter);

/* Behind an event; seq 0: before the first. */
struct event_cursor {
    uint64_t seq;
    uint32_t check;
};

/* "18014398509481983-c8395d08" */
enum { EVENT_CURSOR_BYTES = 28 };

struct event_cursor event_cursor_of(uint64_t seq, int64_t time_ns, enum code code);
void event_cursor_format(const struct event_cursor *cursor, char text[EVENT_CURSOR_BYTES]);
bool event_cursor_parse(struct text text, struct event_cursor *cursor);

struct event_shown {
    uint32_t type;
    uint64_t seq, term;
    int64_t time_ns;
    enum code code;
    /* Of a payment, with names. Nothing in it is of a later seq: nothing was taken of it yet, and
     * its status is that of then. */
    struct payment_shown payment;
    bool holds;              /* it changes what is held: */
    u128 held[2 * LEGS_MAX]; /* after it, in the order of the payment's entries */
    /* All others, with names. */
    struct command command;
    struct sender_shown by;
};

static inline bool event_is_payment(uint32_t type)
{
    return type == COMMAND_PAYMENT || type >= EVENT_HELD;
}

void event_shown_write(struct buffer *out, const struct event_shown *event);
/* Texts are borrowed from the reader's bytes. STATUS_INVALID on any damage; *event is then
 * undefined. */
enum status MUST_CHECK event_shown_read(struct reader *reader, struct event_shown *event);

void event_cursor_write(struct buffer *out, const struct event_cursor *cursor);
bool event_cursor_read(struct reader *reader, struct event_cursor *cursor);

#endif

/*
 * Sends a file's payments until each has its outcome.
 *
 * Never two payments for one line: an attempt's id is the same in every run, and a further attempt
 * is made only when the id before it was refused and recorded, which is for ever. So two runs at
 * once, lost answers and a client that was killed do no harm. A further attempt that is there is
 * always followed; only `again` makes one.
 *
 * Equal lines differ by their number alone, and which of them was dropped nobody knows. So where
 * one was refused, payments under the numbers of those that are no longer there stand in for it.
 */
#ifndef CLIENT_BATCH_SEND_H
#define CLIENT_BATCH_SEND_H

#include "base/system/progress.h"
#include "cli/batch/batch_file.h"
#include "cli/console/console.h"

enum batch_state {
    BATCH_OPEN, /* surely not executed */
    BATCH_POSTED,
    BATCH_PENDING, /* waits for approval: no further attempt is made at it */
    /* An open hold, or a change of one: */
    BATCH_HELD,
    BATCH_RAISED,
    BATCH_LOWERED,
    BATCH_RELEASED,
    BATCH_REFUSED,
    BATCH_UNKNOWN, /* maybe executed: sent again it has an outcome */
    /* While a request is judged: */
    BATCH_REFUSED_OLD, /* before this run: is there a further attempt? */
    BATCH_MISMATCH     /* its id has other notes: was it refused? */
};

struct batch_outcome {
    uint8_t state;        /* enum batch_state */
    bool before;          /* posted or refused before this run */
    bool ended;           /* refused since it replays a hold that has ended, or a raise of one */
    bool withheld;        /* not sent, since such a line is in its atomic file */
    bool doubtful;        /* an earlier request with this id may have been executed */
    bool taken;           /* refused since its id is that of another payment, which may be posted */
    bool rejected;        /* by somebody's word: that is no reason which could be mended */
    bool conflicts;       /* refused since another payment has its reference */
    bool unchecked;       /* a replayed raise, which says nothing about its hold */
    struct batch_try try; /* whose outcome this is */
    uint32_t refused;     /* so many attempts under the item's own number were refused before */
    uint32_t followed;    /* of the first of equal items: how many dropped ones were looked at */
    size_t error;         /* where its error begins in batch_run.errors */
    size_t error_size;
};

#define BATCH_BEYOND_REQUEST "%u payments do not fit one atomic request (at most %d, and 4 MiB)"

struct batch_run {
    /* set by the caller */
    struct console *console;
    const struct batch_file *file;
    bool atomic;        /* all or none, in one request */
    bool again;         /* one further attempt at what was refused before this run */
    uint32_t items_max; /* of one request */
    /* the outcomes, as many as items */
    struct batch_outcome *outcomes;
    struct buffer errors; /* JSON of the errors */
    uint32_t done;        /* items before this one have an outcome */
    bool is_too_large;    /* for one atomic batch, so the same command would fail again */
    /* private */
    int64_t begin_seq; /* what is not after it was there before this run */
    struct buffer item;
    struct progress progress;
};

/*
 * CLIENT_DONE: every item was answered, one way or the other. Else a message has been printed, and
 * the outcomes say how far it came.
 */
enum client_exit batch_send(struct batch_run *run);
void batch_run_deinit(struct batch_run *run);

/* The message for a line whose hold has this status, or NULL if that hold has not ended. */
const char *batch_hold_ended(struct text status);

/* As a line's `status` is printed: "posted", "held", "unsent". */
const char *batch_state_name(enum batch_state state);

static inline bool batch_state_of_hold(enum batch_state state)
{
    return state >= BATCH_HELD && state <= BATCH_RELEASED;
}

/* The error of a refused or unknown item; "" where there is none. Borrowed from the run. */
struct text batch_error(const struct batch_run *run, const struct batch_outcome *outcome);

#endif

/* Reads the journal of a node that may be running, without slowing the node down. */
#ifndef NODE_LIVE_LEDGER_H
#define NODE_LIVE_LEDGER_H

#include "base/system/log.h"
#include "ledger/ledger.h"
#include "node/config/config.h"
#include "node/tools/backup_barrier.h"

struct live_ledger {
    const struct config *config;
    char path[PATH_BYTES_MAX + 8];
    struct ledger *ledger;             /* of any store format; the caller closes it */
    struct position position;          /* when it was last opened */
    bool is_complete;                  /* the position covers all acknowledged payments */
    uint64_t barrier_seq;              /* then: the last of them; the position may be further */
    char reason[BARRIER_REASON_BYTES]; /* why it may not */
    uint64_t cpu_us, preemptions;      /* at the last rest */
};

/* Call it first, as backup_process_own_id. Returns false after printing the reason. */
bool live_ledger_init(struct live_ledger *live, const struct config *config);

/* Opens the ledger again, which also finds one that has replaced it. Prints any failure. */
enum exit_status live_ledger_open(struct live_ledger *live);

/* The same after a read barrier, which the node's file must have reached. Sets is_complete. */
enum exit_status live_ledger_open_complete(struct live_ledger *live);

/* A barrier advances the time of an idle ledger, but its file follows later. If the position's time
 * looks old, this waits briefly for a newer one. */
enum exit_status live_ledger_await_time(struct live_ledger *live);

/* Gives the process the lowest priority. */
void live_ledger_yield(void);

/* An archive_rest for a struct live_ledger. Deferred signals end the process here. */
void live_ledger_rest(void *data, size_t bytes);

#endif

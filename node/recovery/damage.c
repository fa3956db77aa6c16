/*
 * The ledger's own file is damaged: a checksum or a proof of absence said so, the peers of a
 * scrub's finding (contradiction.c), or a crash while it was read. Whoever notices stops here;
 * nothing that rests on it is answered. With peers the node notes that it needs the state, and
 * starts anew: it then fetches a copy, and its own file stays where it is until the copy is found
 * whole. raft's log is not touched: it has what the copy may lack. Alone, the node stops: an
 * operator must decide.
 */
#include "node/recovery/recovery.h"

#include "base/system/log.h"
#include "ledger/scrub/scrub.h"
#include "node/datadir/fault.h"
#include "node/datadir/offer_marker.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

static const char *const PART = "damage";

enum { START_PAGES_MAX = 1024 }; /* each may cost a random read from the disk */

void damage_require_marker(const char *name, enum status read)
{
    if (read == STATUS_CORRUPT) {
        fail_stop(EXIT_DATA, PART, "the marker file `%s` is corrupt: replace this node", name);
    }
    if (read != STATUS_OK && read != STATUS_NOT_FOUND) {
        fail_stop(EXIT_DISK, PART,
                  "cannot read the marker file `%s`: %s. Check the disk and the file's owner", name,
                  read == STATUS_IO ? strerror(errno) : status_text(read));
    }
}

/* Any state of a peer will do: raft says at the next start if its log begins behind it. */
static void fetch_note(struct node *node)
{
    const struct consensus_manifest any = {.index = 0};
    if (datadir_needs_state_write(node->dir, &any) != STATUS_OK) {
        fail_stop(EXIT_DISK, PART, "cannot write the marker file `needs-state`: check the disk");
    }
}

static void log_index_note(struct node *node, uint64_t index)
{
    uint64_t noted = 0;
    damage_require_marker("log-index", datadir_log_index_read(node->dir, &noted));
    if (index > noted && datadir_log_index_write(node->dir, index) != STATUS_OK) {
        fail_stop(EXIT_DISK, PART, "cannot write the marker file `log-index`: check the disk");
    }
}

/* What was copied does not count: the log need not have it. */
uint64_t damage_opened_index(struct node *node)
{
    uint64_t copied = 0;
    damage_require_marker("copy-index", datadir_copy_index_read(node->dir, &copied));
    return node->opened_index > copied ? node->opened_index : 0;
}

void damage_log_note(struct node *node)
{
    uint64_t index = damage_opened_index(node);
    if (node->ledger_thread != NULL) {
        const uint64_t logged = ledger_thread_logged(node->ledger_thread, node->opened_index);
        index = logged > index ? logged : index;
    }
    log_index_note(node, index);
}

void node_give_up(struct node *node)
{
    if (atomic_exchange(&node->giving_up, true)) {
        for (;;) {
            (void)pause(); /* another thread is about to end the process */
        }
    }
}

void node_damaged(void *data, const char *what)
{
    struct node *node = data;
    node_give_up(node);
    const char *said = what[0] == '\0' ? "a consistency check failed" : what;
    if (node->peers_count == 0) {
        fail_stop(EXIT_DATA, PART,
                  "the ledger's file is corrupt: %s. There is no peer to copy the ledger from: "
                  "keep the data directory, and see docs/reference/recovery.md#corrupt-ledger",
                  said);
    }
    log_error(PART, "the ledger's file is corrupt: %s: fetching the ledger from a peer", said);
    damage_log_note(node);
    fetch_note(node);
    node_restart(node);
}

enum exit_status damage_look(struct node *node)
{
    if (!datadir_is_marked(node->dir)) {
        return EXIT_DONE;
    }
    if (node->peers_count == 0) {
        log_error(PART,
                  "an earlier run crashed while reading the ledger's file: the file is corrupt, "
                  "and there is no peer to copy the ledger from: see "
                  "docs/reference/recovery.md#corrupt-ledger");
        return EXIT_DATA;
    }
    log_error(PART, "an earlier run crashed while reading the ledger's file: the file is corrupt");
    log_index_note(node, datadir_mark_index(node->dir));
    fetch_note(node);
    return datadir_mark_clear(node->dir) == STATUS_OK ? EXIT_DONE : EXIT_DISK;
}

void damage_check(struct node *node, bool is_offered, uint64_t opening_ms)
{
    /* A failed read proves nothing. If it lasts, LMDB meets it as SIGBUS. */
    if (ledger_pages_check(node->ledger, START_PAGES_MAX) == STATUS_CORRUPT) {
        node_damaged(node, ledger_damage(node->ledger));
    }
    struct scrub *scrub = NULL;
    /* Nothing is written yet: one transaction for all, so that each step is short. */
    enum status status = scrub_open(&scrub, node->ledger, SCRUB_AT_ONCE);
    bool done = false;
    const bool was_checked = is_offered && !node->ledger_is_new;
    const uint64_t begin_ms = was_checked ? opening_ms : clock_monotonic_ms(node->clock);
    for (bool late = false; status == STATUS_OK && !done && !late;) {
        status = scrub_step(scrub, SCRUB_START_ROWS, &done);
        metric_set(&node->metrics, METRIC_SCRUB_ROWS,
                   status == STATUS_OK ? scrub_rows_checked(scrub) : 0);
        late = clock_monotonic_ms(node->clock) - begin_ms >= SCRUB_START_MS;
    }
    if (status == STATUS_OK && done) {
        log_info(PART, "scrub complete, the ledger is intact: rows=%llu",
                 (unsigned long long)scrub_rows_checked(scrub));
    } else if (status == STATUS_OK) {
        log_info(PART, "the startup check found no corruption: rows=%llu of %llu",
                 (unsigned long long)scrub_rows_checked(scrub),
                 (unsigned long long)scrub_rows_all(scrub));
    }
    struct scrub_finding finding;
    const bool contradicts = status == STATUS_CORRUPT && scrub_contradicts(scrub, &finding);
    scrub_close(scrub);
    if (contradicts) {
        contradiction_hold(node, &finding);
        return;
    }
    if (status == STATUS_CORRUPT) {
        node_damaged(node, ledger_damage(node->ledger));
    }
    if (status != STATUS_OK) {
        fail_stop(EXIT_DISK, PART, "cannot scrub the ledger: %s", status_text(status));
    }
}

void damage_fetch_offered(struct node *node, const struct consensus_end *end)
{
    struct offer_marker offer = {.end = *end};
    for (uint32_t i = 0; i < node->peers_count; i++) {
        const struct peer_state *peer = &node->peers[i];
        struct consensus_peer *place = &offer.unlisted[offer.unlisted_count];
        place->id = peer->id;
        offer.unlisted_count +=
            config_node(node->config, peer->id) == NULL &&
            peer_is_heard(peer, clock_monotonic_ns(node->clock)) &&
            address_parse(text_of(peer->peer_address), place->host, &place->port);
    }
    node_give_up(node);
    damage_log_note(node);
    if (offer_marker_write(datadir_fd(node->dir), &offer) != STATUS_OK) {
        fail_stop(EXIT_DISK, PART, "cannot write the marker file `offered`: check the disk");
    }
    node_restart(node);
}

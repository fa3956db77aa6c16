/*
 * Tracks the agreed position: the newest position of this ledger for which a quorum of voters has
 * reported the same digest. Only agreed results may become lasting evidence, in a snapshot or in
 * another node's ledger (docs/internals/corruption.md). The reports are the status messages, which
 * every release sends. A digest covers all earlier records, so one match vouches for them all.
 */
#include "node/recovery/recovery.h"

#include "base/mutant.h"
#include "base/system/log.h"
#include "ledger/archive/chain.h"
#include "ledger/model/level.h"
#include "node/datadir/agreed_marker.h"
#include "node/datadir/fault.h"
#include "node/state/errand.h"

#include <errno.h>
#include <string.h>

static const char *const PART = "agreed";

struct voucher {
    uint64_t seq;         /* the peer has this ledger's history up to here */
    uint64_t waiting_seq; /* of a report that is not compared yet; 0: none */
    struct digest waiting;
    bool is_asked; /* the ledger thread is looking for this node's digest */
};

struct agreement {
    struct position newest;    /* agreed, and in this ledger's history */
    struct position candidate; /* a later position of this ledger, which waits for reports */
    struct agreed_marker stored;
    bool is_known;  /* false for the data of an earlier release, until the first agreement */
    bool is_stored; /* the marker file is whole */
    uint64_t store_at_ns;
    struct errand errand; /* writes the marker file, and has the next three meanwhile */
    struct agreed_marker writing;
    bool is_required;                /* a failure of this write stops the node */
    int error;                       /* its errno; 0: it is durable */
    struct voucher peers[NODES_MAX]; /* in the places of node->peers */
};

void agreed_open(struct node *node)
{
    node->agreed = node_state_new(node, sizeof(*node->agreed));
    node->agreed->newest = node->agreed->candidate = (struct position){.level = LEVEL_OLDEST};
}

bool agreed_is_in_ledger(struct node *node, const struct position *durable,
                         const struct position *position)
{
    if (position->index > durable->index || position->seq > durable->seq) {
        return false;
    }
    bool has = false;
    fault_suspect(true);
    const enum status status =
        ledger_has_digest(node->ledger, position->seq, &position->digest, &has);
    fault_suspect(false);
    if (status == STATUS_CORRUPT) {
        node_damaged(node, ledger_damage(node->ledger));
    }
    return status == STATUS_OK && has;
}

bool agreed_covers(const struct node *node, uint64_t seq)
{
    uint32_t count = node->votes ? 1 : 0;
    for (uint32_t i = 0; i < node->peers_count; i++) {
        count += !node->peers[i].is_guest && node->agreed->peers[i].seq >= seq;
    }
    return seq <= node->agreed->newest.seq || count > node_voters(node) / 2;
}

uint64_t agreed_index(const struct node *node)
{
    return node->agreed->newest.index;
}

uint64_t agreed_seq(const struct node *node)
{
    return node->agreed->newest.seq;
}

static void newest_raise(struct agreement *agreed, const struct position *position)
{
    if (position->index >= agreed->newest.index) {
        agreed->newest = *position;
        agreed->is_known = true;
    }
}

/* A crash can take the ledger back, and it may then decide the same entries differently. */
static void stored_adopt(struct node *node, const struct position *durable)
{
    struct agreement *agreed = node->agreed;
    const struct position *stored[] = {&agreed->stored.newest, &agreed->stored.base};
    for (size_t i = 0; i < ARRAY_COUNT(stored); i++) {
        if (stored[i]->index > agreed->newest.index &&
            agreed_is_in_ledger(node, durable, stored[i])) {
            newest_raise(agreed, stored[i]);
        }
    }
}

static void store_run(struct node *node)
{
    struct agreement *agreed = node->agreed;
    errno = EIO;
    const enum status status = agreed_marker_write(datadir_fd(node->dir), &agreed->writing);
    agreed->error = status == STATUS_OK ? 0 : errno;
}

static void store_done(struct node *node)
{
    struct agreement *agreed = node->agreed;
    if (agreed->error == 0) {
        agreed->stored = agreed->writing;
        agreed->is_stored = true;
        return;
    }
    log_warn(PART, "cannot write the marker file `agreed`: %s", strerror(agreed->error));
    if (agreed->is_required) {
        fail_stop(EXIT_DISK, PART, "cannot record the agreed position: check the disk");
    }
}

static void store_prepare(struct agreement *agreed, const struct position *base, bool is_required)
{
    assert(agreed->is_known);
    agreed->writing = (struct agreed_marker){.base = *base, .newest = agreed->newest};
    agreed->is_required = is_required;
}

void agreed_cancel(struct node *node)
{
    errand_cancel(&node->agreed->errand);
}

void agreed_store(struct node *node, const struct position *position)
{
    agreed_cancel(node);
    newest_raise(node->agreed, position);
    store_prepare(node->agreed, position, true);
    store_run(node);
    store_done(node);
}

static bool is_base(const struct agreement *agreed, const struct position *position)
{
    const struct position *base = &agreed->stored.base;
    return agreed->is_stored && base->index == position->index &&
           digest_equal(&base->digest, &position->digest);
}

bool agreed_store_soon(struct node *node, const struct position *position)
{
    struct agreement *agreed = node->agreed;
    newest_raise(agreed, position);
    if (!agreed->errand.is_busy && !is_base(agreed, position)) {
        store_prepare(agreed, position, true);
        errand_start(node, &agreed->errand, store_run, store_done);
    }
    return is_base(agreed, position) || MUTANT("snapshot-before-marker");
}

/* After a rollback, an earlier release has taken snapshots without updating the marker file. */
void agreed_on_format(void *data, uint32_t format)
{
    const struct node *node = data;
    if (format < AGREED_STORE_FORMAT && agreed_marker_remove(datadir_fd(node->dir)) != STATUS_OK) {
        fail_stop(EXIT_DISK, PART, "cannot remove the marker file `agreed`: check the disk");
    }
}

void agreed_begin(struct node *node)
{
    struct agreement *agreed = node->agreed;
    const struct position durable = ledger_written(node->ledger);
    const enum status status = agreed_marker_read(datadir_fd(node->dir), &agreed->stored);
    agreed->is_stored = status == STATUS_OK;
    agreed->is_known = status != STATUS_NOT_FOUND;
    agreed->candidate = durable;
    stored_adopt(node, &durable);
    /* Every node starts from what `format` or `restore` left. */
    if (!agreed->is_stored &&
        (durable.seq == 0 || durable.index <= identity_first_index(datadir_identity(node->dir)))) {
        agreed_store(node, &durable);
    }
}

bool agreed_position(struct node *node, const struct position *durable,
                     const struct position *theirs, struct position *position)
{
    struct agreement *agreed = node->agreed;
    stored_adopt(node, durable);
    if (durable->index <= agreed->newest.index || agreed_covers(node, durable->seq)) {
        *position = *durable;
    } else if (theirs != NULL && theirs->index > agreed->newest.index &&
               agreed_is_in_ledger(node, durable, theirs)) {
        *position = *theirs;
    } else if (agreed->is_known) {
        *position = agreed->newest;
    } else {
        return false;
    }
    assert(position->index <= durable->index && position->seq <= durable->seq);
    return true;
}

/* A node that lags never reaches a busy peer's newest report, so an older one waits for it. */
static void report_compare(struct node *node, uint32_t place, const struct position *own)
{
    struct voucher *peer = &node->agreed->peers[place];
    if (peer->waiting_seq == 0 || peer->waiting_seq > own->seq || peer->is_asked) {
        return;
    }
    if (peer->waiting_seq < own->seq) {
        peer->is_asked = true;
        ledger_thread_ask_digest(node->ledger_thread, peer->waiting_seq, AGREED_TICKET + place,
                                 &peer->waiting);
    } else if (digest_equal(&peer->waiting, &own->digest)) {
        peer->seq = own->seq;
    }
    peer->waiting_seq = 0;
}

void agreed_on_status(struct node *node, uint32_t id, const struct link_status *status)
{
    struct voucher *peer = &node->agreed->peers[node_peer(node, id) - node->peers];
    if (status->seq > peer->seq && (peer->waiting_seq == 0 || status->seq < peer->waiting_seq)) {
        peer->waiting_seq = status->seq;
        peer->waiting = status->digest;
    }
}

void agreed_on_digest(struct node *node, const struct ledger_event *event)
{
    assert(event->ticket - AGREED_TICKET < node->peers_count);
    struct voucher *peer = &node->agreed->peers[event->ticket - AGREED_TICKET];
    assert(peer->is_asked);
    peer->is_asked = false;
    if (event->known && event->seq > peer->seq && digest_equal(&event->ours, &event->theirs)) {
        peer->seq = event->seq;
    }
}

/*
 * Prepares a write of the newest position; false if there is none to store. Safety does not depend
 * on this write. It spares a wait after a log repair.
 */
static bool newest_prepare(struct node *node)
{
    struct agreement *agreed = node->agreed;
    const bool is_first = !agreed->is_stored && agreed->newest.index > 0;
    const bool is_newer = node->peers_count > 0 && agreed->newest.seq > agreed->stored.newest.seq &&
                          agreed->newest.index > agreed->stored.newest.index;
    if (is_first || is_newer) {
        store_prepare(agreed, is_first ? &agreed->newest : &agreed->stored.base, false);
    }
    return is_first || is_newer;
}

void agreed_tick(struct node *node, uint64_t now_ns)
{
    struct agreement *agreed = node->agreed;
    const struct position own = ledger_thread_position(node->ledger_thread);
    for (uint32_t i = 0; i < node->peers_count; i++) {
        report_compare(node, i, &own);
    }
    const uint64_t seq_before = agreed->newest.seq;
    const bool was_known = agreed->is_known;
    if (agreed_covers(node, agreed->candidate.seq)) {
        newest_raise(agreed, agreed_covers(node, own.seq) ? &own : &agreed->candidate);
        agreed->candidate = own;
    }
    /* The flushes would compete with those of payments, so they wait for a pause. */
    const bool has_moved = was_known && agreed->newest.seq != seq_before;
    const bool is_due =
        was_known != agreed->is_known || (!has_moved && now_ns >= agreed->store_at_ns);
    if (has_moved || is_due) {
        agreed->store_at_ns = now_ns + AGREED_STORE_QUIET_MS * UINT64_C(1000000);
    }
    if (is_due && !agreed->errand.is_busy && newest_prepare(node)) {
        errand_start(node, &agreed->errand, store_run, store_done);
    }
}

void agreed_close(struct node *node)
{
    agreed_cancel(node);
    if (newest_prepare(node)) {
        store_run(node);
        store_done(node);
    }
}

/*
 * A scrub found rows that contradict each other, though each is whole. This node's disk gave an old
 * page in place of a new one; or the program has a rule that what it wrote does not keep, and then
 * all nodes find the same. The file can not tell, the peers can: they look at their own.
 *
 * Where a majority finds it as well, it is the program's: the nodes go on, and say so loudly. Were
 * each to give up its ledger, all would end, one after the other, and no copy would be better.
 * Where a peer's rows are fine, this ledger is damaged. While nobody can say, the node goes on
 * asking; one that found it at its start takes no part meanwhile.
 *
 * A node without peers rebuilds its ledger from the journal instead. Equal rows mean a bug.
 */
#include "node/recovery/poll.h"
#include "node/recovery/recovery.h"
#include "node/request/request.h"

#include "base/system/log.h"
#include "ledger/archive/replay.h"
#include "node/datadir/directory.h"
#include "node/datadir/fault.h"

#include <stdio.h>
#include <string.h>

static const char *const PART = "contradiction";

enum {
    ASK_MS = 500,        /* then those are asked again that have said nothing, or could not tell */
    PEER_REST_MS = 1000, /* a peer that asks more often gets no answer */
    ROUNDS_FINE = 4,     /* one peer's rows are fine, and the others are not heard */
    ROUNDS_UNCLEAR = 20, /* a quorum is heard, and none can tell: it lags, or has too many rows */
    ROUNDS_LOG = 20      /* between two lines of the log */
};

/* A peer's finding, which a thread of libuv's pool looks for in this ledger. */
struct finding_question {
    uv_work_t work;
    struct node *node; /* NULL: no search is under way */
    uint64_t taken_ns; /* monotonic; 0: never */
    uint32_t peer;
    uint64_t ticket;
    struct scrub_finding finding;
    enum scrub_verdict verdict;
};

enum contradiction_state { CONTRADICTION_NONE, CONTRADICTION_NEW, CONTRADICTION_ASKED };

struct contradiction {
    _Atomic int state;            /* the scrub sets NEW, and the core loop the others */
    struct scrub_finding finding; /* written before the state becomes NEW */
    struct scrub_known known;
    bool holds; /* found at the start: this node takes no part */
    _Atomic bool stopping;
    struct metrics rebuilt_metrics; /* nobody reads them */
    struct peer_poll poll;
    uint32_t rounds; /* how often the peers were asked */
    uint64_t deadline_ns;
    struct finding_question questions[NODES_MAX]; /* in the places of node->peers */
};

void contradiction_open(struct node *node)
{
    node->contradiction = node_state_new(node, sizeof(*node->contradiction));
}

bool contradiction_holds(const struct node *node)
{
    return node->contradiction->holds;
}

struct scrub_known *contradiction_known(struct node *node)
{
    return &node->contradiction->known;
}

/* ---- this node's finding ------------------------------------------------------------------- */

static void known_add(struct node *node, const struct scrub_finding *finding)
{
    struct scrub_known *known = &node->contradiction->known;
    const uint32_t count = atomic_load(&known->count);
    ledger_damage_forget(node->ledger);
    if (count < SCRUB_KNOWN_MAX) {
        memcpy(known->what[count], finding->what, SCRUB_WHAT_BYTES);
        atomic_store(&known->count, count + 1);
    }
    metric_set(&node->metrics, METRIC_CONTRADICTIONS, atomic_load(&known->count));
}

/* As `payledgerd check --full` does. */
static enum status journal_compare(struct node *node, char *error, size_t error_size)
{
    char path[PATH_BYTES_MAX + sizeof("/ledger.check")];
    (void)snprintf(path, sizeof(path), "%s/ledger.check", datadir_path(node->dir));
    const struct ledger_options options = {.path = path,
                                           .map_bytes = node->config->map_bytes,
                                           .metrics = &node->contradiction->rebuilt_metrics,
                                           .cancelled = &node->contradiction->stopping};
    struct ledger *rebuilt = NULL;
    directory_remove_ledger(path); /* of a run that was killed */
    enum status status =
        directory_make(path) ? ledger_open(&rebuilt, &options, error, error_size) : STATUS_IO;
    if (status == STATUS_OK) {
        status = ledger_rebuild(node->ledger, rebuilt, error, error_size);
        ledger_close(rebuilt);
    }
    if (status != STATUS_OK && error[0] == '\0') {
        (void)snprintf(error, error_size, "cannot write ledger.check: %s",
                       directory_failure_text(path, status));
    }
    directory_remove_ledger(path);
    return status;
}

/* Requests are rejected meanwhile, because no peer would outvote a result from a stale row. */
static void decide_alone(struct node *node, const struct scrub_finding *finding)
{
    char error[DATADIR_ERROR_BYTES] = "";
    log_warn(PART,
             "%s: rebuilding the ledger from its journal to tell a bug from a disk fault. "
             "Requests are rejected until then",
             ledger_damage(node->ledger));
    atomic_store(&node->admission.doubted, true);
    const enum status status = journal_compare(node, error, sizeof(error));
    if (status == STATUS_AGAIN) {
        return;
    }
    if (status != STATUS_OK) {
        log_warn(PART, "the rebuild does not confirm the ledger: %s", error);
        node_damaged(node, ledger_damage(node->ledger));
    }
    log_error(PART,
              "%s: the journal gives the same rows, so it is a bug in payledger and not a "
              "disk fault. Payments continue. Please report it",
              ledger_damage(node->ledger));
    known_add(node, finding);
    atomic_store(&node->admission.doubted, false);
}

void contradiction_stop(struct node *node)
{
    if (node->contradiction != NULL) {
        atomic_store(&node->contradiction->stopping, true);
    }
}

bool contradiction_doubted(void *data, const struct scrub_finding *finding)
{
    struct node *node = data;
    struct contradiction *contradiction = node->contradiction;
    if (scrub_is_known(&contradiction->known, finding->what)) {
        return false;
    }
    if (node->peers_count == 0) {
        decide_alone(node, finding);
        return false;
    }
    if (atomic_load(&contradiction->state) == CONTRADICTION_NONE) {
        contradiction->finding = *finding;
        atomic_store(&contradiction->state, CONTRADICTION_NEW);
    }
    return true;
}

void contradiction_hold(struct node *node, const struct scrub_finding *finding)
{
    if (contradiction_doubted(node, finding)) {
        node->contradiction->holds = true;
        atomic_store(&node->admission.doubted, true);
    }
}

/* All nodes have it. */
static void pass_over(struct node *node, uint32_t same)
{
    struct contradiction *contradiction = node->contradiction;
    log_error(PART,
              "%s: %u of %u nodes find the same inconsistency, so it is a bug in payledger and not "
              "a disk fault. Payments continue. Please report it",
              ledger_damage(node->ledger), same, node_voters(node));
    known_add(node, &contradiction->finding);
    atomic_store(&contradiction->state, CONTRADICTION_NONE);
    if (contradiction->holds) {
        contradiction->holds = false;
        atomic_store(&node->admission.doubted, false);
        node_pause_peers(node);
    }
}

static void decide(struct node *node)
{
    const struct contradiction *contradiction = node->contradiction;
    const struct peer_poll *poll = &contradiction->poll;
    if (poll_has_quorum(node, poll, POLL_SAME)) {
        pass_over(node, poll_count(node, poll, POLL_SAME));
        return;
    }
    const uint32_t silent = poll_count(node, poll, POLL_SILENT);
    const bool has_quorum = 2 * silent < node_voters(node);
    const uint32_t fine = poll_count(node, poll, POLL_OTHER);
    const uint32_t rounds_max = fine > 0 ? ROUNDS_FINE : ROUNDS_UNCLEAR;
    if ((silent == 0 && fine > 0) ||
        ((has_quorum || fine > 0) && contradiction->rounds >= rounds_max)) {
        node_damaged(node, ledger_damage(node->ledger));
    }
}

void contradiction_tick(struct node *node, uint64_t now_ns)
{
    struct contradiction *contradiction = node->contradiction;
    const int state = atomic_load(&contradiction->state);
    if (state == CONTRADICTION_NEW) {
        const struct link_item question = {.kind = LINK_FINDING_ASK,
                                           .ticket = contradiction->poll.question.ticket + 1,
                                           .finding = contradiction->finding};
        contradiction->rounds = 1;
        contradiction->deadline_ns = now_ns + (uint64_t)ASK_MS * 1000000;
        atomic_store(&contradiction->state, CONTRADICTION_ASKED);
        poll_begin(node, &contradiction->poll, &question);
        return;
    }
    if (state != CONTRADICTION_ASKED || now_ns < contradiction->deadline_ns) {
        return;
    }
    decide(node);
    if (atomic_load(&contradiction->state) == CONTRADICTION_ASKED) {
        if (contradiction->rounds % ROUNDS_LOG == 1) {
            log_error(
                PART,
                "%s: checking whether the other nodes find it too, or this disk is at fault%s",
                ledger_damage(node->ledger),
                contradiction->holds ? "; this node does not participate until then" : "");
        }
        contradiction->rounds++;
        contradiction->deadline_ns = now_ns + (uint64_t)ASK_MS * 1000000;
        poll_repeat(node, &contradiction->poll);
    }
}

void contradiction_on_tell(struct node *node, uint32_t peer, const struct link_item *item)
{
    struct contradiction *contradiction = node->contradiction;
    const enum poll_vote vote = item->verdict == SCRUB_SAME   ? POLL_SAME
                                : item->verdict == SCRUB_FINE ? POLL_OTHER
                                                              : POLL_UNCLEAR;
    if (atomic_load(&contradiction->state) == CONTRADICTION_ASKED &&
        item->ticket == contradiction->poll.question.ticket &&
        poll_vote(node, &contradiction->poll, peer, vote)) {
        decide(node);
    }
}

/* ---- a peer's ------------------------------------------------------------------------------ */

static void on_work(uv_work_t *work)
{
    struct finding_question *question = work->data;
    fault_suspect(true);
    question->verdict = scrub_again(question->node->ledger, &question->finding);
    fault_suspect(false);
}

static void on_work_done(uv_work_t *work, int error)
{
    struct finding_question *question = work->data;
    struct node *node = question->node;
    question->node = NULL;
    if (error == 0 && node->stop != STOP_CLOSE) {
        const struct link_item item = {
            .kind = LINK_FINDING_TELL, .ticket = question->ticket, .verdict = question->verdict};
        peer_item(node, question->peer, &item);
    }
}

/* One at a time for each peer, which asks again. */
void contradiction_on_ask(struct node *node, uint32_t peer, const struct link_item *item)
{
    const struct peer_state *state = node_peer(node, peer);
    assert(state != NULL);
    struct finding_question *question = &node->contradiction->questions[state - node->peers];
    const uint64_t now_ns = clock_monotonic_ns(node->clock);
    if (question->node != NULL ||
        (question->taken_ns != 0 &&
         now_ns - question->taken_ns < (uint64_t)PEER_REST_MS * 1000000)) {
        return;
    }
    log_info(PART, "checking this ledger for the inconsistency that node %u found in its own",
             peer);
    *question = (struct finding_question){.work.data = question,
                                          .node = node,
                                          .taken_ns = now_ns,
                                          .peer = peer,
                                          .ticket = item->ticket,
                                          .finding = item->finding};
    if (uv_queue_work(&node->loop, &question->work, on_work, on_work_done) != 0) {
        question->node = NULL;
    }
}

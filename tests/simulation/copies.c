#include "tests/simulation/copies.h"

#include "base/check.h"
#include "ledger/engine/internal.h"
#include "node/datadir/replay_marker.h"
#include "node/recovery/recovery.h"
#include "node/transfer/journal_download.h"
#include "node/transfer/journal_replay.h"
#include "node/transfer/state.h"
#include "node/transfer/transfer.h"
#include "tests/simulation/stale.h"
#include "tests/simulation/wire.h"

#include <stdlib.h>

enum { BYTES_PER_SECOND = 4 * 1024 * 1024, RESPONSE_BYTES_MAX = 64 * 1024 * 1024, POLL_MS = 50 };

/* A sender's state, which the receiver must have after the replay. */
struct expected {
    bool is_known; /* the sender is sound, and sends all that it has */
    struct position position;
    struct digest tables;
};

/* One attempt: from the request until the receiver no longer needs the sender. */
struct attempt {
    struct process *from, *to;
    struct journal_request request;
    uint64_t ticket;
    uint64_t heard_ns;
    struct buffer bytes;
    size_t delivered, breaks_at;
    bool is_flipped;
    bool is_suspect; /* the sender's ledger is faulty */
    uint32_t rounds; /* of the confirmation */
    bool needs_log;
    struct expected expected;
    bool over;
};

/* A process without its state. */
struct fetching {
    struct download download;
    struct journal_replay replay;
    struct attempt *attempt; /* the latest */
    uint32_t next, tries;
    uint64_t retry_ns, given_ns;
    bool replays;
};

uint32_t copies_broken;
uint32_t copies_crashes;
static struct dice dice;
static struct expected expected[PROCESSES_MAX]; /* of each node's replay; it outlives a crash */

void copies_begin(void)
{
    dice_seed(&dice, world.seed * 23 + 5);
}

void copies_crash_point(void)
{
    struct process *process = process_current;
    if (process != NULL && process->inside && process->fetching != NULL &&
        dice_below(&dice, 1000) < copies_crashes) {
        process_start_after(process, dice_between(&dice, 5, 100) * MILLISECONDS);
        process_die(dice_chance(&dice, 50) ? DEATH_POWER : DEATH_KILL, "crash in a transfer");
    }
}

/* The live attempt of the process in this place, or NULL. */
static struct attempt *attempt_of(uint32_t place)
{
    const struct fetching *fetching = processes[place].fetching;
    struct attempt *attempt = fetching != NULL ? fetching->attempt : NULL;
    return attempt != NULL && !attempt->over ? attempt : NULL;
}

static void attempt_end(struct attempt *attempt)
{
    if (attempt != NULL && !attempt->over) {
        attempt->over = true;
        buffer_deinit(&attempt->bytes);
        attempt->to->fetching->retry_ns = world.now_ns + COPY_RETRY_MS * MILLISECONDS;
    }
}

static bool connected(const struct process *one, const struct process *other)
{
    return !wire_is_cut(one->place, other->place) && !wire_is_cut(other->place, one->place);
}

/* The position's digest stands for the journal, whose rows an erasure may change. */
static struct expected state_read(struct ledger *ledger)
{
    struct expected state = {0};
    struct store_txn *txn = NULL;
    struct hasher *hasher = NULL;
    if (store_read_begin(ledger->store, &txn) != STATUS_OK ||
        store_position(txn, &state.position) != STATUS_OK || hasher_open(&hasher) != STATUS_OK) {
        world_fail("cannot read a ledger for a transfer");
    }
    hasher_begin(hasher);
    for (int table = 0; table < TABLE_COUNT; table++) {
        struct store_walk walk = {.table = (enum table)table};
        struct store_row row;
        while (table != TABLE_META && table != TABLE_PAYMENTS &&
               store_walk_next(txn, &walk, &row) == STATUS_OK) {
            hasher_add(hasher, row.key.data, row.key.size);
            hasher_add(hasher, row.value.data, row.value.size);
        }
    }
    state.tables = hasher_end(hasher);
    hasher_close(hasher);
    store_read_end(txn);
    return state;
}

/* ---- the sender ---------------------------------------------------------------------------- */

static void request_arrives(void *data)
{
    struct attempt *attempt = data;
    struct node *node = attempt->from->node;
    if (attempt->over) {
        return;
    }
    if (attempt->request.wants_follower && node->role == ROLE_LEADER) {
        world_note("copy-leads", attempt->from->id, attempt->to->id);
        attempt_end(attempt);
        attempt->to->fetching->retry_ns = 0;
        return;
    }
    attempt->ticket = ++node->transfer->tickets;
    node_copy_asked(node, attempt->to->id, attempt->request.index, attempt->request.term,
                    attempt->ticket);
}

static enum status bytes_add(void *data, const void *bytes, size_t size)
{
    write_bytes(data, bytes, size);
    return STATUS_OK;
}

static void bytes_arrive(void *data);

static void response_make(struct attempt *attempt, const struct position *target)
{
    struct node *node = attempt->from->node;
    struct buffer *bytes = &attempt->bytes;
    attempt->is_suspect = stale_was(attempt->from) || attempt->from->is_apart;
    if (!attempt->is_suspect) {
        attempt->expected = state_read(node->ledger);
        attempt->expected.is_known = attempt->expected.position.index == target->index;
    }
    const struct journal_source source = {.ledger = node->ledger,
                                          .cluster_id = datadir_identity(node->dir)->cluster_id,
                                          .position = *target,
                                          .file_bytes = (size_t)1 << dice_between(&dice, 7, 13),
                                          .send = bytes_add,
                                          .data = bytes};
    if (journal_send(&source, &attempt->request) != STATUS_OK) {
        if (attempt->is_suspect) {
            node_damaged(node, ledger_damage(node->ledger));
        }
        world_fail("node %u cannot send its journal", node->id);
    }
    attempt->needs_log = journal_round_is_last(&attempt->request, source.position.seq);
    attempt->breaks_at = SIZE_MAX;
    if (dice_chance(&dice, copies_broken)) {
        const size_t at = dice_below(&dice, bytes->size);
        attempt->is_flipped = at >= REPLAY_TARGET_BYTES && dice_chance(&dice, 30);
        bytes->data[at] ^= attempt->is_flipped;
        attempt->breaks_at = attempt->is_flipped ? SIZE_MAX : at;
    }
    world_note("journal", attempt->from->id, attempt->to->id);
    world_after(wire_delay(), attempt->to, bytes_arrive, attempt);
}

/* The sender's ledger is durable: the product's core says so. */
void copy_durable(struct node *node, uint64_t ticket, const struct position *position)
{
    for (uint32_t i = 0; i < processes_count; i++) {
        struct attempt *attempt = attempt_of(i);
        if (attempt == NULL || attempt->ticket != ticket || attempt->from->node != node) {
            continue;
        }
        struct position target = *position;
        const enum copy_verdict verdict =
            copy_target(node, attempt->to->id, &attempt->request, position, &target);
        if (verdict != COPY_AGREED && verdict != COPY_FOLLOWS) {
            world_note("copy-not-reached", attempt->from->id, attempt->to->id);
            attempt_end(attempt);
        } else {
            attempt->to->fetching->download.is_agreed = verdict == COPY_AGREED;
            response_make(attempt, &target);
        }
    }
}

void copy_tick(struct node *node, uint64_t now_ns)
{
    for (uint32_t i = 0; i < processes_count; i++) {
        const struct attempt *attempt = attempt_of(i);
        if (attempt != NULL && attempt->needs_log && attempt->from->node == node) {
            node->transfer->retains_until_ns = now_ns + (uint64_t)COPY_AFTER_MS * 1000000;
        }
    }
}

void copy_on_stream(void *data, uint32_t peer, struct stream *stream)
{
    (void)data;
    (void)peer;
    (void)stream;
    assert(false); /* there are no streams here */
}

/* ---- the replay ---------------------------------------------------------------------------- */

static void round_open(struct process *process, struct download_options options)
{
    struct node *node = process->node;
    struct fetching *fetching = process->fetching;
    (void)copy_position(node, datadir_ledger_path(node->dir), &options.own);
    options.short_records = UINT64_C(1) << dice_below(&dice, 8);
    fetching->given_ns = world.now_ns;
    fetching->retry_ns = 0;
    fetching->tries = 0;
    fetching->replays = false;
    download_close(&fetching->download);
    download_open(&fetching->download, node, &options);
}

static void result_check(const struct process *process, const char *path)
{
    static struct metrics metrics;
    char error[512];
    struct ledger *ledger = NULL;
    const struct ledger_options options = {.path = path,
                                           .map_bytes = process->config.map_bytes,
                                           .metrics = &metrics,
                                           .read_only = true};
    if (ledger_open(&ledger, &options, error, sizeof(error)) != STATUS_OK) {
        world_fail("node %u: %s", process->id, error);
    }
    const struct expected found = state_read(ledger);
    ledger_close(ledger);
    uint8_t rows[2][POSITION_ROW_BYTES];
    position_row_write(rows[0], &found.position);
    position_row_write(rows[1], &expected[process->place].position);
    if (memcmp(rows[0], rows[1], POSITION_ROW_BYTES) != 0 ||
        !digest_equal(&found.tables, &expected[process->place].tables)) {
        world_fail("node %u: after the replay, its tables differ from the sender's", process->id);
    }
}

static void state_came(struct process *process, bool is_new, uint64_t index)
{
    if (is_new) {
        pages_forget(&process->pages);
    }
    process->disk.stateless = 0;
    process->copied = true;
    *(is_new ? &process->copies : &process->extensions) += 1;
    world_note(is_new ? "copied" : "extended", process->id, index);
}

static void replay_step(void *data)
{
    struct process *process = data;
    struct fetching *fetching = process->fetching;
    struct journal_replay *replay = &fetching->replay;
    const enum replay_result result = journal_replay_step(replay);
    if (result == REPLAY_FAILED) {
        world_fail("node %u cannot replay a confirmed journal", process->id);
    }
    if (result != REPLAY_DONE) {
        const uint64_t us = result == REPLAY_FULL ? 100000 : dice_between(&dice, 100, 10000);
        world_after(process_delay(process, us * MICROSECONDS), process, replay_step, process);
        return;
    }
    if (expected[process->place].is_known && (replay->is_new || !stale_was(process))) {
        result_check(process, replay->path);
    }
    expected[process->place].is_known = false;
    state_came(process, replay->is_new, replay->target.index);
    journal_replay_install(replay, true);
    const uint64_t records =
        fetching->attempt != NULL ? download_long_round(&fetching->download) : 0;
    if (records == 0) {
        node_restart(process->node);
    }
    attempt_end(fetching->attempt);
    world_note("round", process->id, records);
    round_open(process, (struct download_options){.wanted.index = replay->target.index,
                                                  .offered = true,
                                                  .previous_records = records});
}

static void replay_start(struct process *process)
{
    struct fetching *fetching = process->fetching;
    fetching->replays = true;
    if (!journal_replay_open(&fetching->replay, process->node,
                             UINT64_C(1) << dice_below(&dice, 8))) {
        world_fail("node %u finds nothing to replay", process->id);
    }
    replay_step(process);
}

/* ---- the receiver -------------------------------------------------------------------------- */

static void confirm_run(void *data)
{
    struct attempt *attempt = data;
    if (attempt->over) {
        return;
    }
    struct process *process = attempt->to;
    struct download *download = &process->fetching->download;
    const struct copy_come copy = {.download = download, .giver = attempt->from->id};
    const uint64_t waited_ms = (uint64_t)attempt->rounds++ * COPY_RETRY_MS;
    const enum status status =
        copy_confirm_round(process->node, &copy, &download->target,
                           download_continues_own(download), attempt->rounds, waited_ms);
    if (status == STATUS_AGAIN) {
        attempt->heard_ns = world.now_ns;
        world_after(COPY_RETRY_MS * MILLISECONDS, process, confirm_run, attempt);
        return;
    }
    if (status != STATUS_OK) {
        world_fail("node %u rejects the journal of node %u", process->id, attempt->from->id);
    }
    expected[process->place] = attempt->expected;
    const bool begun = download_accept(download);
    assert(begun);
    replay_start(process);
}

static void download_end(struct attempt *attempt, enum download_result result)
{
    struct process *process = attempt->to;
    const struct download *download = &process->fetching->download;
    world_note("download", process->id, result);
    if (attempt->is_flipped
            ? result == DOWNLOAD_COMPLETE
            : result != DOWNLOAD_COMPLETE && result != DOWNLOAD_AGAIN && !attempt->is_suspect) {
        world_fail("node %u misjudges the journal of node %u", process->id, attempt->from->id);
    }
    if (download->differing != 0 && !stale_begun() && !process->is_apart) {
        world_fail("node %u has diverged without a fault", process->id);
    }
    if (result != DOWNLOAD_COMPLETE) {
        attempt_end(attempt);
        return;
    }
    confirm_run(attempt);
}

static void bytes_arrive(void *data)
{
    struct attempt *attempt = data;
    if (attempt->over) {
        return;
    }
    struct fetching *fetching = attempt->to->fetching;
    const size_t left = attempt->bytes.size - attempt->delivered;
    const size_t most = (size_t)1 << dice_between(&dice, 4, 15);
    const size_t size = left < most ? left : most;
    struct reader from = reader_of(attempt->bytes.data + attempt->delivered, size);
    attempt->delivered += size;
    attempt->heard_ns = fetching->given_ns = world.now_ns;
    if (attempt->delivered > attempt->breaks_at || !connected(attempt->from, attempt->to)) {
        world_note("copy-broken", attempt->from->id, attempt->to->id);
        attempt_end(attempt);
        return;
    }
    const enum download_result result =
        download_feed(&fetching->download, attempt->from->id, &from);
    if (result != DOWNLOAD_MORE || size == left) {
        download_end(attempt, result);
        return;
    }
    const uint64_t duration_ns = size * SECONDS / BYTES_PER_SECOND + 100 * MICROSECONDS;
    world_after(process_delay(attempt->from, duration_ns), attempt->to, bytes_arrive, attempt);
}

static void attempt_begin(struct process *process)
{
    struct fetching *fetching = process->fetching;
    do {
        fetching->next = (fetching->next + 1) % processes_count;
    } while (fetching->next == process->place);
    struct process *from = &processes[fetching->next];
    fetching->tries++;
    fetching->retry_ns = world.now_ns + COPY_RETRY_MS * MILLISECONDS;
    if (!process_serves(from) || !connected(from, process) || fence_outdated_by(from->node) != 0) {
        return;
    }
    struct attempt *attempt = calloc(1, sizeof(*attempt));
    assert(attempt != NULL);
    *attempt = (struct attempt){
        .from = from,
        .to = process,
        .request = download_request(&fetching->download, fetching->tries < processes_count),
        .heard_ns = world.now_ns};
    buffer_init(&attempt->bytes, RESPONSE_BYTES_MAX);
    fetching->attempt = attempt;
    world_after(wire_delay(), from, request_arrives, attempt);
}

static void fetch_poll(void *data)
{
    struct process *process = data;
    struct fetching *fetching = process->fetching;
    struct attempt *attempt = attempt_of(process->place);
    world_after(POLL_MS * MILLISECONDS, process, fetch_poll, process);
    if (fetching->replays) {
        return;
    }
    if (attempt != NULL) {
        if (world.now_ns - attempt->heard_ns > COPY_STALL_MS * MILLISECONDS) {
            attempt_end(attempt);
        }
    } else if (fetching->download.options.offered &&
               world.now_ns - fetching->given_ns > COPY_OFFER_MS * MILLISECONDS) {
        world_note("nobody-has", process->id, fetching->download.options.wanted.index);
        node_restart(process->node);
    } else if (world.now_ns >= fetching->retry_ns) {
        if (world.now_ns - fetching->given_ns > COPY_OFFER_MS * MILLISECONDS) {
            download_ask_less(&fetching->download);
            if (transfer_from_journal(&fetching->download)) {
                node_restart(process->node);
            }
        }
        attempt_begin(process);
    }
}

bool copies_start(struct process *process)
{
    struct node *node = process->node;
    struct download_options options = {0};
    const bool replays = replay_marker_exists(datadir_fd(node->dir));
    const enum status need =
        replays ? STATUS_OK : offer_or_need(node, &options.wanted, &options.offered);
    if (need == STATUS_NOT_FOUND) {
        transfer_leftovers_tidy(node);
        return false;
    }
    if (need != STATUS_OK) {
        world_fail("node %u: the note needs-state is damaged", process->id);
    }
    if (!replays && options.wanted.index == 0 && !stale_was(process)) {
        world_fail("node %u takes its ledger for corrupt without a fault", process->id);
    }
    process->fetching = calloc(1, sizeof(*process->fetching));
    assert(process->fetching != NULL);
    process->fetching->next = (uint32_t)dice_below(&dice, processes_count);
    world_note(replays ? "replaying" : "fetching", process->id, options.wanted.index);
    if (replays) {
        replay_start(process);
    } else {
        round_open(process, options);
    }
    fetch_poll(process);
    return true;
}

void copies_process_down(struct process *process)
{
    for (uint32_t i = 0; i < processes_count; i++) {
        struct attempt *attempt = attempt_of(i);
        if (attempt != NULL && (attempt->from == process || attempt->to == process)) {
            attempt_end(attempt);
        }
    }
    if (process->fetching != NULL) {
        journal_replay_close(&process->fetching->replay);
        download_close(&process->fetching->download);
    }
}

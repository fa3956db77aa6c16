/*
 * The scrub runs on a thread of its own, which may wait for the disk. It reads a piece, and then
 * sleeps: briefly on a quiet node, and much longer than the piece took on a busy one.
 */
#include "node/apply/scrubber.h"

#include "base/check.h"
#include "base/limits.h"
#include "base/system/clock.h"
#include "base/system/log.h"
#include "base/system/process.h"
#include "node/apply/scrub_marker.h"
#include "node/apply/size_watch.h"
#include "node/datadir/fault.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

static const char *const PART = "scrub";

enum {
    MS_PER_S = 1000,
    STRANDED_PERIOD_MS = 1000,
    STRANDED_ACCOUNTS_MAX =
        32768 /* read in each period, so that the search takes little of a core */
};

struct scrubber {
    pthread_t thread;
    pthread_mutex_t lock;
    pthread_cond_t wake;
    bool stopping;                   /* under the lock */
    struct stranded_search stranded; /* the last complete pass; written under the lock */
    struct scrubber_options options;
    /* The rest belongs to the thread. */
    struct scrub *scrub;
    bool resumed;        /* the present pass began in an earlier process */
    uint64_t work_ms;    /* of the present pass */
    int64_t complete_ns; /* when the last complete pass ended, or else the first one began */
    uint64_t save_at_ms;
    uint64_t window_ms, window_load; /* when the present second began, and the load until then */
    bool was_quiet;                  /* in the second before it */
    struct size_watch size;
    struct stranded_search search;
};

/* True where the thread is to end. */
static bool rest(struct scrubber *scrubber, uint64_t pause_ms)
{
    struct timespec until;
    (void)clock_gettime(CLOCK_MONOTONIC, &until);
    const uint64_t ns = (uint64_t)until.tv_nsec + pause_ms * 1000000;
    until.tv_sec += (time_t)(ns / 1000000000);
    until.tv_nsec = (long)(ns % 1000000000);
    pthread_mutex_lock(&scrubber->lock);
    int result = 0;
    while (!scrubber->stopping && result == 0) {
        result = pthread_cond_timedwait(&scrubber->wake, &scrubber->lock, &until);
    }
    const bool stopping = scrubber->stopping;
    pthread_mutex_unlock(&scrubber->lock);
    return stopping;
}

static uint64_t now_ms(void)
{
    return clock_monotonic_ms(clock_system());
}

/* ---- passes -------------------------------------------------------------------------------- */

static void scrub_begin(struct scrubber *scrubber)
{
    scrub_close(scrubber->scrub);
    if (scrub_open(&scrubber->scrub, scrubber->options.ledger, SCRUB_IN_PIECES) != STATUS_OK) {
        fail_stop(EXIT_DISK, PART, "out of memory");
    }
    scrub_pass_over(scrubber->scrub, scrubber->options.known);
    scrubber->resumed = false;
    scrubber->work_ms = 0;
}

static void save(struct scrubber *scrubber)
{
    const struct scrubber_options *options = &scrubber->options;
    if (options->ledger_path != NULL && scrub_rows_all(scrubber->scrub) >= SCRUB_SAVE_ROWS_MIN) {
        scrub_marker_write(options->dir_fd, options->ledger_path, scrubber->scrub,
                           scrubber->complete_ns);
    }
    scrubber->save_at_ms = now_ms() + SCRUB_SAVE_MS;
}

static void resume(struct scrubber *scrubber)
{
    const struct scrubber_options *options = &scrubber->options;
    scrubber->complete_ns = clock_wall_ns(clock_system());
    scrubber->save_at_ms = now_ms() + SCRUB_SAVE_MS;
    scrubber->resumed =
        options->ledger_path != NULL && scrub_marker_read(options->dir_fd, options->ledger_path,
                                                          scrubber->scrub, &scrubber->complete_ns);
    if (scrubber->resumed) {
        log_info(PART, "the scrub continues its pass: rows=%llu",
                 (unsigned long long)scrub_rows_checked(scrubber->scrub));
    }
}

/* Returns the pause before the next pass. An idle node should not scrub all the time. */
static uint64_t pass_done(struct scrubber *scrubber)
{
    const uint64_t earned_ms = SCRUB_PAUSE_FACTOR * scrubber->work_ms;
    scrubber->complete_ns = clock_wall_ns(clock_system());
    scrubber->resumed = false;
    scrubber->work_ms = 0;
    save(scrubber);
    metric_set(scrubber->options.metrics, METRIC_SCRUB_AGE, 0);
    metric_add(scrubber->options.metrics, METRIC_SCRUB_PASSES, 1);
    log_debug(PART, "scrub complete, the ledger is intact: rows=%llu",
              (unsigned long long)scrub_rows_checked(scrubber->scrub));
    return earned_ms < SCRUB_PASS_PAUSE_MS       ? SCRUB_PASS_PAUSE_MS
           : earned_ms > SCRUB_PASS_PAUSE_MS_MAX ? SCRUB_PASS_PAUSE_MS_MAX
                                                 : earned_ms;
}

/* Whether the pass is to begin again after this contradiction, instead of stopping the node. */
static bool is_forgiven(struct scrubber *scrubber, const struct scrub_finding *finding)
{
    const struct scrubber_options *options = &scrubber->options;
    /* Counts from a file are no evidence against a ledger. A whole pass will find the same. */
    if (scrubber->resumed && finding->key_size == 0) {
        log_info(PART, "the continued pass begins again: %s", finding->what);
        ledger_damage_forget(options->ledger);
        return true;
    }
    /* Until it is clear whose fault it is, or the thread is to end. */
    while (options->doubted != NULL && options->doubted(options->data, finding) &&
           !rest(scrubber, SCRUB_PIECE_PAUSE_MS)) {
    }
    return options->doubted != NULL;
}

static void stop_unless_ok(const struct scrubber *scrubber, enum status status)
{
    const struct scrubber_options *options = &scrubber->options;
    if (status == STATUS_CORRUPT) {
        options->damaged(options->data, ledger_damage(options->ledger));
    }
    if (status != STATUS_OK) {
        fail_stop(EXIT_DISK, PART, "cannot scrub the ledger: %s", status_text(status));
    }
}

/* ---- the pace ------------------------------------------------------------------------------ */

/* A node is busy from the moment when its load shows, until a whole second was quiet. */
static bool is_busy(struct scrubber *scrubber)
{
    const struct metrics *metrics = scrubber->options.metrics;
    const uint64_t load = metric_get(metrics, METRIC_SEQ) + metric_get(metrics, METRIC_REQUESTS);
    const uint64_t elapsed_ms = now_ms() - scrubber->window_ms;
    const bool over = elapsed_ms >= MS_PER_S;
    const bool busy = load - scrubber->window_load >=
                      (over ? elapsed_ms * SCRUB_BUSY_PER_S / MS_PER_S : SCRUB_BUSY_PER_S);
    if (over) {
        scrubber->was_quiet = !busy;
        scrubber->window_ms += elapsed_ms;
        scrubber->window_load = load;
    }
    return busy || !scrubber->was_quiet;
}

/* One piece, in one read transaction. Returns the pause that it earns. */
static uint64_t piece(struct scrubber *scrubber)
{
    const bool busy = is_busy(scrubber);
    const uint64_t begin_ms = now_ms();
    enum status status = STATUS_OK;
    bool done = false;
    fault_suspect(true);
    do {
        status = scrub_step_more(scrubber->scrub, SCRUB_PIECE_ROWS, &done);
    } while (status == STATUS_OK && !done && !busy && now_ms() - begin_ms < SCRUB_QUIET_PIECE_MS);
    scrub_pause(scrubber->scrub);
    fault_suspect(false);
    struct scrub_finding finding;
    if (status == STATUS_CORRUPT && scrub_contradicts(scrubber->scrub, &finding) &&
        is_forgiven(scrubber, &finding)) {
        scrub_begin(scrubber);
        return SCRUB_PIECE_PAUSE_MS;
    }
    stop_unless_ok(scrubber, status);
    const uint64_t took_ms = now_ms() - begin_ms;
    scrubber->work_ms += took_ms;
    metric_set(scrubber->options.metrics, METRIC_SCRUB_ROWS, scrub_rows_checked(scrubber->scrub));
    if (done) {
        return pass_done(scrubber);
    }
    if (now_ms() >= scrubber->save_at_ms) {
        save(scrubber);
    }
    return busy ? SCRUB_PIECE_PAUSE_MS + SCRUB_PAUSE_FACTOR * took_ms
                : took_ms / SCRUB_QUIET_PAUSE_DIVISOR;
}

/* ---- refused expiries ---------------------------------------------------------------------- */

static const char *stranded_cause(const struct stranded_search *found)
{
    return found->expires_to.state == ACCOUNT_CLOSED ? "is closed" : "was closed or full";
}

static void stranded_look(struct scrubber *scrubber)
{
    struct stranded_search *search = &scrubber->search;
    fault_suspect(true);
    const enum status status =
        ledger_stranded_search(scrubber->options.ledger, STRANDED_ACCOUNTS_MAX, search);
    fault_suspect(false);
    stop_unless_ok(scrubber, status);
    if (!search->done) {
        return;
    }
    if (search->count > scrubber->stranded.count ||
        (search->count > 0 && search->account.number != scrubber->stranded.account.number)) {
        log_warn("ledger",
                 "the expiry of %s was refused, because %s %s: an administrator must move the "
                 "credit with payledger pay --force. Accounts with such credit: %llu",
                 search->account.id, search->expires_to.id, stranded_cause(search),
                 (unsigned long long)search->count);
    }
    pthread_mutex_lock(&scrubber->lock);
    scrubber->stranded = *search;
    pthread_mutex_unlock(&scrubber->lock);
}

void scrubber_stranded_text(struct scrubber *scrubber, char *text, size_t size)
{
    text[0] = '\0';
    if (scrubber == NULL) {
        return;
    }
    pthread_mutex_lock(&scrubber->lock);
    const struct stranded_search *found = &scrubber->stranded;
    if (found->count > 0) {
        (void)snprintf(text, size,
                       "expiry of %s refused (%llu in all): its expires_to %s; empty it with "
                       "pay --force",
                       found->account.id, (unsigned long long)found->count, stranded_cause(found));
    }
    pthread_mutex_unlock(&scrubber->lock);
}

/* ---- the thread ---------------------------------------------------------------------------- */

static void gauges_set(struct scrubber *scrubber)
{
    const int64_t wall_ns = clock_wall_ns(clock_system());
    const int64_t age_s = (wall_ns - scrubber->complete_ns) / 1000000000;
    metric_set(scrubber->options.metrics, METRIC_SCRUB_AGE, age_s > 0 ? (uint64_t)age_s : 0);
    fault_suspect(true);
    const enum status status = size_watch_look(&scrubber->size, wall_ns);
    fault_suspect(false);
    stop_unless_ok(scrubber, status);
}

static void *scrubber_run(void *argument)
{
    process_thread_name("scrub");
    struct scrubber *scrubber = argument;
    scrub_begin(scrubber);
    fault_suspect(true);
    resume(scrubber);
    fault_suspect(false);
    scrubber->window_ms = now_ms();
    uint64_t piece_at_ms = 0;
    uint64_t gauges_at_ms = 0;
    uint64_t stranded_at_ms = 0;
    for (uint64_t pause_ms = SCRUB_PIECE_PAUSE_MS; !rest(scrubber, pause_ms);) {
        if (now_ms() >= piece_at_ms) {
            pause_ms = piece(scrubber);
            piece_at_ms = now_ms() + pause_ms;
        }
        if (now_ms() >= gauges_at_ms) {
            gauges_set(scrubber);
            gauges_at_ms = now_ms() + SIZE_PERIOD_MS;
        }
        if (now_ms() >= stranded_at_ms) {
            stranded_look(scrubber);
            stranded_at_ms = now_ms() + STRANDED_PERIOD_MS;
        }
        uint64_t wake_ms = piece_at_ms < gauges_at_ms ? piece_at_ms : gauges_at_ms;
        wake_ms = stranded_at_ms < wake_ms ? stranded_at_ms : wake_ms;
        const uint64_t asleep_ms = now_ms();
        pause_ms = wake_ms > asleep_ms ? wake_ms - asleep_ms : 0;
    }
    save(scrubber);
    scrub_close(scrubber->scrub);
    return NULL;
}

enum status scrubber_open(struct scrubber **scrubber, const struct scrubber_options *options)
{
    assert(options->ledger != NULL && options->damaged != NULL);
    struct scrubber *opened = calloc(1, sizeof(*opened));
    if (opened == NULL) {
        return STATUS_NO_MEMORY;
    }
    opened->options = *options;
    opened->size = (struct size_watch){.ledger = options->ledger, .metrics = options->metrics};
    pthread_mutex_init(&opened->lock, NULL);
    pthread_condattr_t attributes;
    pthread_condattr_init(&attributes);
    pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
    pthread_cond_init(&opened->wake, &attributes);
    pthread_condattr_destroy(&attributes);
    if (pthread_create(&opened->thread, NULL, scrubber_run, opened) != 0) {
        pthread_cond_destroy(&opened->wake);
        pthread_mutex_destroy(&opened->lock);
        free(opened);
        return STATUS_NO_MEMORY;
    }
    *scrubber = opened;
    return STATUS_OK;
}

void scrubber_close(struct scrubber *scrubber)
{
    if (scrubber == NULL) {
        return;
    }
    pthread_mutex_lock(&scrubber->lock);
    scrubber->stopping = true;
    pthread_cond_signal(&scrubber->wake);
    pthread_mutex_unlock(&scrubber->lock);
    pthread_join(scrubber->thread, NULL);
    pthread_cond_destroy(&scrubber->wake);
    pthread_mutex_destroy(&scrubber->lock);
    free(scrubber);
}

/*
 * The first rule that fits gives the clock:
 *
 *   1. a majority of all voters lies within CLOCK_GROUP_MS:        the median of that group
 *   2. this process led, or heard of a leader's log clock:         that of the latest term
 *   3. else, after a new leader has listened for CLOCK_LISTEN_MS:  the earliest that fits the
 * ledger
 *
 * An earlier clock is followed at once: log time then stands still, since an entry is always later
 * than the one before. A later one waits for CLOCK_JUMP_MS of rule 1, and one that is later by more
 * than CLOCK_JUMP_DAYS_MAX for a person: nothing can take log time back. So a clock that another
 * node tells is followed to a later time only where a majority shows that to this node as well.
 */
#include "node/policy/log_clock.h"

#include "base/check.h"
#include "base/mutant.h"

#include <stdlib.h>
#include <string.h>

#define NS_PER_MS   INT64_C(1000000)
#define GROUP_NS    (CLOCK_GROUP_MS * NS_PER_MS)
#define BEHIND_NS   (CLOCK_BEHIND_MS * NS_PER_MS)
#define JUMP_NS_MAX (CLOCK_JUMP_DAYS_MAX * 86400 * INT64_C(1000) * NS_PER_MS)
/* 2020-01-01: a clock before it was never set (a machine without a battery starts in 1970). */
#define SET_SINCE_NS INT64_C(1577836800000000000)

enum {
    JUMP_LOOKS = CLOCK_JUMP_MS / STATUS_PERIOD_MS,
    LISTEN_LOOKS = CLOCK_LISTEN_MS / STATUS_PERIOD_MS
};

/* ---- readings ------------------------------------------------------------------------------- */

void clock_readings_add(struct clock_readings *readings, int64_t offset_ns)
{
    readings->offsets_ns[readings->count % CLOCK_READINGS_KEPT] = offset_ns;
    readings->count++;
    if (readings->count == 2 * CLOCK_READINGS_KEPT) {
        readings->count = CLOCK_READINGS_KEPT;
    }
}

int64_t clock_readings_best(const struct clock_readings *readings)
{
    assert(readings->count > 0);
    int64_t best_ns = readings->offsets_ns[0];
    for (uint32_t i = 1; i < readings->count && i < CLOCK_READINGS_KEPT; i++) {
        best_ns = readings->offsets_ns[i] > best_ns ? readings->offsets_ns[i] : best_ns;
    }
    return best_ns;
}

/* ---- the rules ------------------------------------------------------------------------------ */

static int compare_offsets(const void *a, const void *b)
{
    const int64_t x = *(const int64_t *)a;
    const int64_t y = *(const int64_t *)b;
    return x < y ? -1 : x > y ? 1 : 0;
}

bool clock_majority(const int64_t *offsets_ns, uint32_t count, uint32_t voters, int64_t *offset_ns)
{
    assert(count > 0 && count <= voters && voters <= NODES_MAX);
    int64_t sorted[NODES_MAX];
    memcpy(sorted, offsets_ns, count * sizeof(sorted[0]));
    qsort(sorted, count, sizeof(sorted[0]), compare_offsets);
    const uint32_t majority = MUTANT("clock-of-one") ? 1 : voters / 2 + 1;
    const int64_t group_ns = MUTANT("clock-group-wide") ? 2 * GROUP_NS : GROUP_NS;
    for (uint32_t first = 0; first + majority <= count; first++) {
        uint32_t size = 0;
        while (first + size < count && sorted[first + size] - sorted[first] <= group_ns) {
            size++;
        }
        if (size >= majority) {
            *offset_ns = sorted[first + (size - 1) / 2];
            return true;
        }
    }
    return false;
}

/*
 * Rule 3. A clock that is a little behind the ledger's last time passes: time then stands still for
 * so long. Else the only one left could be one that is ahead by years. The view must hold a quorum
 * of the clocks, because fewer can all be wrong.
 */
static int64_t clock_guess(const struct clock_view *view)
{
    const int64_t last_ns = view->last_ns - (int64_t)view->boot_ns;
    int64_t guess_ns = last_ns;
    bool found = false;
    for (uint32_t i = 0; i < view->count; i++) {
        const int64_t offset_ns = view->offsets_ns[i];
        if (offset_ns >= last_ns - BEHIND_NS && (!found || offset_ns < guess_ns)) {
            guess_ns = offset_ns;
            found = true;
        }
    }
    return guess_ns;
}

/* ---- following ------------------------------------------------------------------------------ */

/* No majority shows the present clock: it goes on. */
static void clock_carry_on(struct log_clock *clock)
{
    clock->state = clock->state == LOG_CLOCK_SURE ? LOG_CLOCK_HELD : clock->state;
}

static void clock_take(struct log_clock *clock, enum log_clock_state state, int64_t offset_ns)
{
    clock->state = state;
    clock->offset_ns = offset_ns;
    clock->later_looks = 0;
    clock->refused = false;
}

/* Is the present clock good enough to doubt a majority that is years ahead of it? */
static bool clock_is_defended(const struct log_clock *clock, const struct clock_view *view)
{
    const int64_t now_ns = (int64_t)view->boot_ns + clock->offset_ns;
    return clock->state != LOG_CLOCK_GUESS && now_ns >= view->last_ns && now_ns >= SET_SINCE_NS;
}

/* A majority shows a clock that is later than the present one by more than a group is wide. */
static void clock_later(struct log_clock *clock, const struct clock_view *view, int64_t wanted_ns)
{
    const int64_t moved_ns = wanted_ns - clock->later_ns;
    if (clock->later_looks == 0 || moved_ns > GROUP_NS || moved_ns < -GROUP_NS) {
        clock->later_looks = 0; /* another one than before */
        clock->refused = false;
    }
    clock_carry_on(clock);
    clock->later_ns = wanted_ns;
    clock->later_looks++;
    if (clock->later_looks <= JUMP_LOOKS && !MUTANT("clock-jumps-at-once")) {
        return;
    }
    clock->later_looks = JUMP_LOOKS;
    clock->refused = wanted_ns - clock->offset_ns > JUMP_NS_MAX && clock_is_defended(clock, view);
    if (!clock->refused) {
        clock_take(clock, LOG_CLOCK_SURE, wanted_ns);
    }
}

static void clock_follow(struct log_clock *clock, const struct clock_view *view, bool sure,
                         int64_t wanted_ns)
{
    if (clock->state == LOG_CLOCK_NONE) {
        if (sure) {
            clock_take(clock, LOG_CLOCK_SURE, wanted_ns);
        } else if (clock->looks > LISTEN_LOOKS && view->count > view->voters / 2) {
            clock_take(clock, LOG_CLOCK_GUESS, clock_guess(view));
        }
        return;
    }
    if (!sure) {
        clock_carry_on(clock);
        clock->later_looks = 0;
        clock->refused = false;
        return;
    }
    if (wanted_ns - clock->offset_ns > GROUP_NS) {
        clock_later(clock, view, wanted_ns);
        return;
    }
    clock_take(clock, LOG_CLOCK_SURE, wanted_ns);
}

/* What a follower was told is wrong where a majority shows an earlier clock. */
static void clock_doubt(struct log_clock *clock)
{
    clock->led_term = 0;
    clock->later_looks = 0;
    clock->refused = false;
    if (clock->state != LOG_CLOCK_NONE && clock->agreed &&
        clock->offset_ns - clock->agreed_ns > GROUP_NS) {
        clock_take(clock, LOG_CLOCK_SURE, clock->agreed_ns);
        clock->leader.count = 0;
    }
}

void log_clock_look(struct log_clock *clock, const struct clock_view *view)
{
    clock->agreed = clock_majority(view->offsets_ns, view->count, view->voters, &clock->agreed_ns);
    if (!view->leads) {
        clock_doubt(clock);
        return;
    }
    if (clock->led_term != view->term) {
        clock->led_term = view->term;
        clock->looks = 0;
        if (MUTANT("clock-not-held")) {
            clock->state = LOG_CLOCK_NONE;
        }
    }
    clock->looks += clock->looks <= LISTEN_LOOKS;
    clock_follow(clock, view, clock->agreed, clock->agreed_ns);
    if (clock->state != LOG_CLOCK_NONE) {
        clock->term = view->term;
    }
}

/* Is a told clock later than the present one, without a majority that shows it? */
static bool clock_jumps(const struct log_clock *clock, int64_t offset_ns)
{
    const bool shown = clock->agreed && offset_ns - clock->agreed_ns <= GROUP_NS;
    return clock->state != LOG_CLOCK_NONE && offset_ns - clock->offset_ns > GROUP_NS && !shown;
}

void log_clock_hear(struct log_clock *clock, uint64_t term, bool leads, enum log_clock_state state,
                    int64_t offset_ns)
{
    if (state == LOG_CLOCK_NONE || term < clock->term || (term == clock->term && !leads) ||
        clock_jumps(clock, offset_ns)) {
        return;
    }
    if (term > clock->term || clock->leader.count == 0) {
        clock->leader.count = 0;
        clock->term = term;
    }
    clock_readings_add(&clock->leader, offset_ns);
    clock->state = state;
    clock->offset_ns = clock_readings_best(&clock->leader);
    if (!leads) {
        clock->leader.count = 0; /* hearsay: the leader's own word replaces it */
    }
}

void log_clock_allow(struct log_clock *clock)
{
    if (clock->later_looks > 0) {
        clock_take(clock, LOG_CLOCK_SURE, clock->later_ns);
    }
}

const char *log_clock_state_name(enum log_clock_state state)
{
    static const char *const names[] = {"none", "sure", "held", "guess"};
    assert(state <= LOG_CLOCK_GUESS);
    return names[state];
}

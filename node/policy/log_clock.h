/*
 * Which clock the ledger's time follows. Log time is the machine's time since its start
 * (clock_boot_ns, which nobody sets and which goes on while the machine sleeps) plus an offset; the
 * offset comes from the wall clocks of a majority of the voters, never from one.
 * docs/internals/time.md says why. Pure functions: all that they know is told to them.
 *
 * An offset here is always "that clock, less this machine's clock_boot_ns", in nanoseconds.
 */
#ifndef NODE_LOG_CLOCK_H
#define NODE_LOG_CLOCK_H

#include "base/limits.h"

#include <stdbool.h>
#include <stdint.h>

enum { CLOCK_READINGS_KEPT = 16 };

/* The last readings of another node's clock. Each is late by what its message travelled. */
struct clock_readings {
    int64_t offsets_ns[CLOCK_READINGS_KEPT];
    uint32_t count;
};

void clock_readings_add(struct clock_readings *readings, int64_t offset_ns);
/* The largest one: it travelled least. There must be one. */
int64_t clock_readings_best(const struct clock_readings *readings);

enum log_clock_state {
    LOG_CLOCK_NONE, /* no rule has given a clock yet */
    LOG_CLOCK_SURE, /* a majority of all voters shows it */
    LOG_CLOCK_HELD, /* none does; it is carried on from when one did */
    LOG_CLOCK_GUESS /* none did since the start: the most careful choice among those that are up */
};

struct log_clock {
    enum log_clock_state state;
    int64_t offset_ns;
    uint64_t term;                /* of the leader whose clock this is */
    struct clock_readings leader; /* what that leader told */
    bool agreed;                  /* at the last look a majority showed agreed_ns */
    int64_t agreed_ns;
    /* while this node leads */
    uint64_t led_term;
    uint32_t looks; /* in that term */
    /* A clock that a majority shows and that is later than the present one by more than
     * CLOCK_GROUP_MS: for how many looks, and whether it is refused until somebody allows it. */
    int64_t later_ns;
    uint32_t later_looks;
    bool refused;
};

/* What a node sees when it looks, each STATUS_PERIOD_MS. */
struct clock_view {
    uint64_t boot_ns;
    const int64_t *offsets_ns; /* of its own clock and of those of the reachable voters */
    uint32_t count;            /* at least 1 */
    uint32_t voters;           /* all of them, heard or not */
    int64_t last_ns;           /* the ledger's last time; 0: none */
    bool leads;
    uint64_t term;
};

/*
 * A node told the ledger's clock as it knows it, of that term, which raft has reached; `leads`: it
 * is that term's leader.
 */
void log_clock_hear(struct log_clock *clock, uint64_t term, bool leads, enum log_clock_state state,
                    int64_t offset_ns);

/* One look: judges the clocks; while this node leads it follows them. */
void log_clock_look(struct log_clock *clock, const struct clock_view *view);

/* Somebody allows the later clock that a majority shows: it is taken at the next look. */
void log_clock_allow(struct log_clock *clock);

/*
 * Rule 1: true where a majority of all voters lies within CLOCK_GROUP_MS; gives the median of that
 * group, and of two groups that of the earlier one.
 */
bool clock_majority(const int64_t *offsets_ns, uint32_t count, uint32_t voters, int64_t *offset_ns);

/* "none", "sure", "held", "guess" */
const char *log_clock_state_name(enum log_clock_state state);

#endif

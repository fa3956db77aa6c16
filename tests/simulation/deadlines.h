/*
 * The deadlines of docs/concepts/guarantees.md, with the default settings. Each promised time is a
 * literal, so that a change to the product's constant fails the scenario.
 */
#ifndef TESTS_SIMULATION_DEADLINES_H
#define TESTS_SIMULATION_DEADLINES_H

#include "tests/simulation/world.h"

/* Payments continue within 2 s after the leader's machine falls silent. */
void deadlines_dead_machine(struct dice *dice);
/* After an unclean stop, a node waits for an absent one as long as promised, and no longer. */
void deadlines_peer_wait(struct dice *dice);
/* If keys are required, reads end 10 s after a partition or a start without a quorum. */
void deadlines_cut_off_reads(struct dice *dice);
/* A write that cannot commit and a read that cannot be served both end after 5 s. */
void deadlines_request_timeout(struct dice *dice);
/* Two fast clocks among the three running nodes of five put ledger time at most 1 s ahead. */
void deadlines_fast_clocks(struct dice *dice);
/* Outvoting a faulty leader costs one election. It needs --stale-rows. */
void deadlines_outvoted_leader(struct dice *dice);

#endif

/* Scenarios about time: round trips, deep pipelines, and the pause after a leader's death. */
#ifndef TESTS_SIMULATION_FAILOVERS_H
#define TESTS_SIMULATION_FAILOVERS_H

#include "tests/simulation/world.h"

/* A payment takes one round trip at the leader and two at a follower, at any rate. */
void failovers_round_trips(struct dice *dice);
/* Leaders die, are cut off or transfer leadership while many entries are in flight. */
void failovers_deep_pipeline(struct dice *dice);
/* Payments continue soon after the leader's process is killed. */
void failovers_dead_leader(struct dice *dice);
/* Reset connections, a slow leader and wrong reports of its death cause no election. */
void failovers_false_alarms(struct dice *dice);

#endif

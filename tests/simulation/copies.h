/*
 * State transfer on virtual time. The product's code makes the response, checks and stores its
 * files, and replays them, with tiny files, steps and rounds. Some senders act as earlier releases
 * and send a copy of LMDB. The transport is simulated, and every honest state counts as confirmed.
 */
#ifndef TESTS_SIMULATION_COPIES_H
#define TESTS_SIMULATION_COPIES_H

#include "tests/simulation/process.h"

/* Percent of responses that break off, or have a flipped bit. */
extern uint32_t copies_broken;
/* Per mille of a receiver's flushes and deletions at which it crashes. */
extern uint32_t copies_crashes;

void copies_begin(void);

/* At a start. True: the process does nothing else until it has the state, or an offered one did
 * not come; then it restarts. */
bool copies_start(struct process *process);
void copies_process_down(struct process *process);

/* Called before each flush and deletion of a file. It may not return. */
void copies_crash_point(void);

#endif

/*
 * The clients' side of a node: JSON texts go in and come out, through the gateway's own exchange
 * and the node's own submit. Sockets, frames and workers' threads are left out.
 */
#ifndef TESTS_SIMULATION_DOOR_H
#define TESTS_SIMULATION_DOOR_H

#include "tests/simulation/process.h"

void door_process_up(struct process *process);
void door_process_down(struct process *process);
/* Sends a request, as whoever has logged in; user 0: nobody. Replies come to clients_receive, the
 * end of the connection to clients_lost. */
void door_send_as(struct process *process, struct sender sender, const char *text);
/* The clients do not reach a process that is apart. This does, and counts a success in `served`. */
void door_send_apart(struct process *process, const char *method, const char *params);
/* Sends a request as an administrator or nobody, and runs until the reply. The next call
 * overwrites that text. */
const char *door_call(struct process *process, struct sender sender, const char *method,
                      const char *params);

#endif

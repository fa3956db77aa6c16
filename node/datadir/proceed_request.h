/*
 * Carries `payledgerd proceed` to the node that runs on a data directory. The request is an empty
 * file, and counts only while the command locks it. A leftover thus never ends a later wait.
 */
#ifndef NODE_PROCEED_REQUEST_H
#define NODE_PROCEED_REQUEST_H

#include <stdbool.h>
#include <stdint.h>

/* Command: asks to go on without this node. Returns the file's descriptor, or -1 with errno. */
int proceed_request_open(int dir_fd, uint32_t absent);
/* Command: has the node removed the file? */
bool proceed_request_is_taken(int fd);
/* Command: withdraws the request. Returns whether the node had taken it. */
bool proceed_request_close(int dir_fd, uint32_t absent, int fd);

/* Node: takes the request, if there is one. The command can then read `reply` from its descriptor,
 * unless the disk is full. */
bool proceed_request_take(int dir_fd, uint32_t absent, const char *reply);

#endif

/*
 * Lets a backup ask the node that runs on a data directory for a read barrier. Both sides use only
 * shared byte-range locks on the directory. Unlike a socket, these work with any path and on a
 * read-only mount or a full disk, and leave no file that a copy of the directory could trip over.
 *
 * A lock belongs to the open directory `fd`, and ends when it is closed.
 */
#ifndef NODE_BARRIER_LOCK_H
#define NODE_BARRIER_LOCK_H

#include <stdbool.h>
#include <stdint.h>

/* What a node has passed since its process started. It has one barrier in flight at a time. */
struct barriers_passed {
    uint64_t count;
    uint64_t seq; /* of the last one */
};

/* Backup: asks the node to pass barriers until `fd` is closed. False if locks do not work here. */
bool barrier_lock_ask(int fd);
/* Backup: false if no node publishes, because it is still starting. */
bool barrier_lock_read(int fd, struct barriers_passed *passed);

/* Node: is any backup asking? */
bool barrier_lock_is_asked(int fd);
/* Node: replaces what it published before. After a failure, a backup sees no node. */
void barrier_lock_publish(int fd, const struct barriers_passed *passed);

#endif

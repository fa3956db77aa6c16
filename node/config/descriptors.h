/*
 * Each client costs a descriptor, and raft ends where it can not open the next piece of its log. So
 * clients get what the system allows less DESCRIPTORS_KEPT, however many come.
 */
#ifndef NODE_DESCRIPTORS_H
#define NODE_DESCRIPTORS_H

#include <stdbool.h>
#include <stdint.h>

/*
 * Raises the limit of open files as far as the system lets this process, and says how many sessions
 * each worker may have. False, with a line in the log, where too few are left for them.
 */
bool descriptors_share(uint32_t workers, uint32_t *sessions_max);

#endif

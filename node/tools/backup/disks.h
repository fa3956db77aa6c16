/* Finds out from sysfs which disks hold a directory. */
#ifndef NODE_DISKS_H
#define NODE_DISKS_H

#include <stdbool.h>

/*
 * True if the loss of a disk under `original` is known to affect `copy` too. It looks through
 * partitions, Btrfs, the device mapper and software RAID, and through an image file that holds
 * `copy`. Both paths name directories. A copy on overlayfs always counts, because a container
 * cannot see the disks of its layers, and its own layer is deleted with it.
 */
bool disks_are_shared(const char *copy, const char *original);

#endif

/*
 * Where a file is: the number and the birth of its inode. A file that was copied, unpacked or
 * restored has others; one that was renamed, with whatever folder, keeps both.
 */
#ifndef NODE_INODE_H
#define NODE_INODE_H

#include "base/bytes.h"

enum { INODE_BYTES = 16 };

/* All 0: the file system is none of those that are known to keep both for a file's whole life. */
struct inode {
    uint64_t number;
    int64_t born_ns; /* since 1970 */
};

/* The inode of an open file. */
struct inode inode_of(int fd);
bool inode_is_known(const struct inode *inode);
bool inode_equal(const struct inode *a, const struct inode *b);

/* u64 inode, time of birth. */
void inode_write(struct buffer *out, const struct inode *inode);
struct inode inode_read(struct reader *reader);

#endif

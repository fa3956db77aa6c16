/* A backup locks byte 0. The node locks seq + 1 bytes from byte count + 1. */
#include "node/datadir/barrier_lock.h"

#include <fcntl.h>

enum { ASK_BYTE = 0, PASSED_BYTE = 1, TO_THE_END = 0 };

static bool lock_set(int fd, short type, uint64_t start, uint64_t size)
{
    const struct flock lock = {.l_type = type, .l_start = (off_t)start, .l_len = (off_t)size};
    return fcntl(fd, F_OFD_SETLK, &lock) == 0;
}

static bool lock_find(int fd, off_t start, off_t size, struct flock *found)
{
    *found = (struct flock){.l_type = F_WRLCK, .l_start = start, .l_len = size};
    return fcntl(fd, F_OFD_GETLK, found) == 0 && found->l_type != F_UNLCK;
}

bool barrier_lock_ask(int fd)
{
    return lock_set(fd, F_RDLCK, ASK_BYTE, 1);
}

bool barrier_lock_read(int fd, struct barriers_passed *passed)
{
    struct flock lock;
    if (!lock_find(fd, PASSED_BYTE, TO_THE_END, &lock) || lock.l_len == TO_THE_END) {
        return false;
    }
    *passed = (struct barriers_passed){.count = (uint64_t)lock.l_start - PASSED_BYTE,
                                       .seq = (uint64_t)lock.l_len - 1};
    return true;
}

bool barrier_lock_is_asked(int fd)
{
    struct flock lock;
    return lock_find(fd, ASK_BYTE, 1, &lock);
}

/* The old range goes first, because the kernel would merge the two. */
void barrier_lock_publish(int fd, const struct barriers_passed *passed)
{
    if (lock_set(fd, F_UNLCK, PASSED_BYTE, TO_THE_END)) {
        (void)lock_set(fd, F_RDLCK, PASSED_BYTE + passed->count, passed->seq + 1);
    }
}

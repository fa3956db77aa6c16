/* Both sides end a request by unlinking its file, so exactly one of them succeeds. */
#include "node/datadir/proceed_request.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

struct name {
    char text[sizeof("proceed-without-4294967295")];
};

static struct name name_of(uint32_t absent)
{
    struct name name;
    (void)snprintf(name.text, sizeof(name.text), "proceed-without-%u", absent);
    return name;
}

int proceed_request_open(int dir_fd, uint32_t absent)
{
    /* A second command waits for the lock, and then finds that the first has removed the file. */
    for (;;) {
        const int fd =
            openat(dir_fd, name_of(absent).text, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
        const bool is_locked = fd >= 0 && flock(fd, LOCK_EX) == 0;
        if (fd < 0 || (is_locked && !proceed_request_is_taken(fd))) {
            return fd;
        }
        (void)close(fd);
        if (!is_locked) {
            return -1;
        }
    }
}

bool proceed_request_is_taken(int fd)
{
    struct stat file;
    return fstat(fd, &file) == 0 && file.st_nlink == 0;
}

bool proceed_request_close(int dir_fd, uint32_t absent, int fd)
{
    const bool is_taken = proceed_request_is_taken(fd) ||
                          (unlinkat(dir_fd, name_of(absent).text, 0) != 0 && errno == ENOENT);
    (void)close(fd);
    return is_taken;
}

bool proceed_request_take(int dir_fd, uint32_t absent, const char *reply)
{
    const int fd = openat(dir_fd, name_of(absent).text, O_RDWR | O_CLOEXEC | O_NOFOLLOW);
    if (fd < 0) {
        return false;
    }
    const bool is_locked = flock(fd, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;
    if (is_locked && ftruncate(fd, 0) == 0) {
        (void)!write(fd, reply, strlen(reply));
    }
    (void)close(fd);
    return is_locked && unlinkat(dir_fd, name_of(absent).text, 0) == 0;
}

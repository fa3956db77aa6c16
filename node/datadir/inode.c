/*
 * Which file systems keep the number and birth of a file for its whole life; of all others nothing
 * is concluded.
 */
#include "node/datadir/inode.h"

#include "base/check.h"
#include "base/mutant.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/vfs.h>

/* f_type of statfs(2); linux/magic.h lacks some of them. */
static const uint32_t KEEPING[] = {
    0xef53,     /* ext4; ext2 and ext3 know no birth */
    0x58465342, /* xfs */
    0x9123683e, /* btrfs */
    0xf2f52010, /* f2fs */
    0x2fc12fc1, /* zfs */
    0x01021994, /* tmpfs */
};

static bool keeps_inodes(int fd)
{
    struct statfs system;
    if (fstatfs(fd, &system) != 0) {
        return false;
    }
    for (size_t i = 0; i < ARRAY_COUNT(KEEPING); i++) {
        if ((uint32_t)system.f_type == KEEPING[i]) {
            return true;
        }
    }
    return false;
}

struct inode inode_of(int fd)
{
    const unsigned wanted = STATX_INO | STATX_BTIME;
    struct statx file;
    if (!keeps_inodes(fd) || statx(fd, "", AT_EMPTY_PATH, wanted, &file) != 0 ||
        (file.stx_mask & wanted) != wanted) {
        return (struct inode){0};
    }
    return (struct inode){.number = file.stx_ino,
                          .born_ns = file.stx_btime.tv_sec * 1000000000 + file.stx_btime.tv_nsec};
}

bool inode_is_known(const struct inode *inode)
{
    return inode->number != 0;
}

bool inode_equal(const struct inode *a, const struct inode *b)
{
    return (a->number == b->number && a->born_ns == b->born_ns) || MUTANT("copies-unnoticed");
}

void inode_write(struct buffer *out, const struct inode *inode)
{
    write_u64(out, inode->number);
    write_u64(out, (uint64_t)inode->born_ns);
}

struct inode inode_read(struct reader *reader)
{
    const uint64_t number = read_u64(reader);
    return (struct inode){.number = number, .born_ns = (int64_t)read_u64(reader)};
}

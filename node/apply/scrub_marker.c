/* The payload is in docs/internals/formats.md. */
#include "node/apply/scrub_marker.h"

#include "ledger/storage/store.h"
#include "node/datadir/note.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static const struct note_kind marker = {.name = "scrub", .magic = "paylSCRB", .version = 1};

/*
 * Appends what must be the same for the marker to count. A state transfer, a rebuild and a restore
 * make a new file, whose pages nobody has checked. Another version may count rows differently.
 */
static bool subject_write(const char *ledger_path, struct buffer *out)
{
    char path[PATH_MAX];
    struct stat about;
    (void)snprintf(path, sizeof(path), "%s/data.mdb", ledger_path);
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return false;
    }
    const bool known = fstat(fd, &about) == 0;
    const struct inode inode = inode_of(fd);
    (void)close(fd);
    write_u64(out, known ? about.st_ino : 0);
    write_u64(out, (uint64_t)inode.born_ns);
    write_u32(out, ledger_store_format());
    write_text(out, TEXT(PAYLEDGER_VERSION));
    return known && !out->failed;
}

void scrub_marker_write(int dir_fd, const char *ledger_path, struct scrub *scrub,
                        int64_t complete_ns)
{
    struct buffer payload;
    buffer_init(&payload, NOTE_BYTES_MAX);
    const bool known = subject_write(ledger_path, &payload);
    write_u64(&payload, (uint64_t)complete_ns);
    scrub_save(scrub, &payload);
    if (known && !payload.failed) {
        const enum status written = note_write(dir_fd, &marker, payload.data, payload.size);
        (void)written; /* on a full disk, the older marker stays valid */
    }
    buffer_deinit(&payload);
}

bool scrub_marker_read(int dir_fd, const char *ledger_path, struct scrub *scrub,
                       int64_t *complete_ns)
{
    struct buffer subject;
    struct buffer payload;
    buffer_init(&subject, NOTE_BYTES_MAX);
    buffer_init(&payload, NOTE_BYTES_MAX);
    bool resumed = false;
    if (note_read(dir_fd, &marker, &payload) == STATUS_OK && subject_write(ledger_path, &subject) &&
        payload.size >= subject.size + sizeof(*complete_ns) &&
        memcmp(payload.data, subject.data, subject.size) == 0) {
        const size_t head = subject.size + sizeof(*complete_ns);
        *complete_ns = (int64_t)get_u64(payload.data + subject.size);
        resumed = scrub_resume(
            scrub, (struct text){(const char *)payload.data + head, payload.size - head});
    }
    buffer_deinit(&subject);
    buffer_deinit(&payload);
    return resumed;
}

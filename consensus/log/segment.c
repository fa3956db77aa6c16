/*
 * Tells a damaged segment from one whose last write was torn. raft writes over zeros, and begins a
 * write only when the one before is on the disk. A write may hold many batches, and any of its
 * sectors may be missing: whole batches behind a bad one prove nothing. But a sector that is
 * missing still has its zeros. So a bad batch without such a sector was whole once.
 */
#include "consensus/log/segment.h"

#include "base/bytes.h"
#include "base/check.h"
#include "base/limits.h"
#include "base/system/log.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <pthread.h>
#include <raft.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    FORM = SEGMENT_FORMAT,
    FORM_BYTES = SEGMENT_FORMAT_BYTES,
    BATCH_DATA_SUM_AT = 4,
    BATCH_COUNT_AT = 8,
    BATCH_HEADS_AT = 16,
    HEAD_TYPE_AT = 8,
    HEAD_SIZE_AT = 12,
    HEAD_BYTES = 16,
    SUM_STEP_BYTES = 8,
    SUM_POLYNOMIAL = 0x04c11db7,
};

/* ---- libraft's checksum --------------------------------------------------------------------- */

/* [n][byte] is the checksum of that byte followed by n zero bytes. */
static uint32_t sums[SUM_STEP_BYTES][UINT8_MAX + 1];

static void sums_init(void)
{
    for (uint32_t i = 0; i <= UINT8_MAX; i++) {
        uint32_t sum = i << 24;
        for (int bit = 0; bit < 8; bit++) {
            sum = (sum << 1) ^ (sum >> 31 != 0 ? SUM_POLYNOMIAL : 0U);
        }
        sums[0][i] = sum;
    }
    for (size_t zeros = 1; zeros < SUM_STEP_BYTES; zeros++) {
        for (uint32_t i = 0; i <= UINT8_MAX; i++) {
            const uint32_t sum = sums[zeros - 1][i];
            sums[zeros][i] = (sum << 8) ^ sums[0][sum >> 24];
        }
    }
}

__attribute__((used)) uint32_t segment_checksum_add(const uint8_t *bytes, size_t size, uint32_t sum)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    const int result = pthread_once(&once, sums_init);
    assert(result == 0);
    size_t at = 0;
    for (; size - at >= SUM_STEP_BYTES; at += SUM_STEP_BYTES) {
        const uint64_t word = get_u64(bytes + at) ^ __builtin_bswap32(sum);
        sum = 0;
        for (size_t i = 0; i < SUM_STEP_BYTES; i++) {
            sum ^= sums[SUM_STEP_BYTES - 1 - i][(uint8_t)(word >> 8 * i)];
        }
    }
    for (; at < size; at++) {
        sum = (sum << 8) ^ sums[0][(sum >> 24) ^ bytes[at]];
    }
    return sum;
}

uint32_t segment_checksum(const uint8_t *bytes, size_t size)
{
    return segment_checksum_add(bytes, size, 0);
}

/* ---- the bytes of one ----------------------------------------------------------------------- */

struct scan {
    const uint8_t *bytes;
    size_t size;
    size_t at;  /* where the next batch begins */
    size_t end; /* of the batch that was judged last; 0 unless its header is whole */
};

static uint32_t sum_of(const struct scan *scan, size_t from, size_t to)
{
    assert(from <= to && to <= scan->size);
    return segment_checksum(scan->bytes + from, to - from);
}

static bool is_blank(const struct scan *scan, size_t from, size_t to)
{
    assert(from <= to && to <= scan->size);
    const uint8_t *first = scan->bytes + from;
    return from == to || (first[0] == 0 && memcmp(first, first + 1, to - from - 1) == 0);
}

/* Of a batch that is wrong somewhere before `to`. Its first sector may hold earlier writes too. */
static enum segment_state fault_judge(const struct scan *scan, size_t to)
{
    for (size_t from = scan->at; from < to;) {
        const size_t next = from - from % SEGMENT_SECTOR_BYTES + SEGMENT_SECTOR_BYTES;
        if (next <= scan->size && is_blank(scan, from, next)) {
            return SEGMENT_TORN;
        }
        from = next;
    }
    return SEGMENT_DAMAGED;
}

/* Moves on where the batch is whole. */
static enum segment_state batch_judge(struct scan *scan)
{
    scan->end = 0;
    if (scan->size - scan->at < BATCH_HEADS_AT) {
        return SEGMENT_CUT;
    }
    const uint8_t *batch = scan->bytes + scan->at;
    const uint64_t count = get_u64(batch + BATCH_COUNT_AT);
    size_t end = scan->at + BATCH_HEADS_AT;
    if (count > (scan->size - end) / HEAD_BYTES) {
        return scan->size < SEGMENT_BYTES ? SEGMENT_CUT : SEGMENT_DAMAGED;
    }
    /* A damaged count must not lead on to the zeros behind the log: they would excuse it. */
    bool plausible = count > 0;
    uint64_t data_size = 0;
    for (uint64_t i = 0; i < count && plausible; i++, end += HEAD_BYTES) {
        const uint8_t type = scan->bytes[end + HEAD_TYPE_AT];
        plausible = type == RAFT_COMMAND || type == RAFT_BARRIER || type == RAFT_CHANGE;
        data_size += get_u32(scan->bytes + end + HEAD_SIZE_AT);
    }
    if (!plausible || sum_of(scan, scan->at + BATCH_COUNT_AT, end) != get_u32(batch)) {
        return fault_judge(scan, end);
    }
    if (data_size > scan->size - end) {
        /* A batch that no segment has room for gets its own, which grows by that write. */
        return scan->at == FORM_BYTES && scan->size >= SEGMENT_BYTES ? SEGMENT_TORN : SEGMENT_CUT;
    }
    scan->end = end + data_size;
    if (sum_of(scan, end, end + data_size) != get_u32(batch + BATCH_DATA_SUM_AT)) {
        return fault_judge(scan, end + data_size);
    }
    scan->at = end + data_size;
    return SEGMENT_WHOLE;
}

/* A few zeros may be the beginning of a checksum. */
static bool is_at_end(const struct scan *scan)
{
    const size_t left = scan->size - scan->at;
    return left == 0 || (left >= BATCH_COUNT_AT && is_blank(scan, scan->at, scan->size));
}

struct segment_verdict segment_judge(const uint8_t *bytes, size_t size)
{
    struct scan scan = {.bytes = bytes, .size = size};
    if (is_at_end(&scan)) {
        return (struct segment_verdict){.state = SEGMENT_WHOLE};
    }
    if (size < FORM_BYTES) {
        return (struct segment_verdict){.state = SEGMENT_CUT};
    }
    if (get_u64(bytes) != FORM) {
        return (struct segment_verdict){.state = fault_judge(&scan, FORM_BYTES)};
    }
    scan.at = FORM_BYTES;
    enum segment_state state = batch_judge(&scan);
    while (state == SEGMENT_WHOLE && !is_at_end(&scan)) {
        state = batch_judge(&scan);
    }
    return (struct segment_verdict){state, scan.at > FORM_BYTES ? scan.at : 0};
}

/* The batches from `at` up to `size` are whole. */
static void entries_visit(const uint8_t *bytes, size_t at, size_t size,
                          const struct segment_visitor *visitor)
{
    while (at < size) {
        const uint64_t count = get_u64(bytes + at + BATCH_COUNT_AT);
        const uint8_t *head = bytes + at + BATCH_HEADS_AT;
        at += BATCH_HEADS_AT + count * HEAD_BYTES;
        for (uint64_t i = 0; i < count; i++, head += HEAD_BYTES) {
            const struct segment_entry entry = {
                .term = get_u64(head),
                .kind = head[HEAD_TYPE_AT] == RAFT_COMMAND   ? SEGMENT_COMMAND
                        : head[HEAD_TYPE_AT] == RAFT_BARRIER ? SEGMENT_ELECTION
                                                             : SEGMENT_MEMBERS,
                .bytes = {(const char *)bytes + at, get_u32(head + HEAD_SIZE_AT)}};
            visitor->on_entry(visitor->data, &entry);
            at += entry.bytes.size;
        }
    }
}

/* Describes the bad batch at scan->at, and moves on to the next batch. */
static struct segment_gap gap_pass(struct scan *scan, enum segment_state state)
{
    struct segment_gap gap = {.state = state, .is_counted = scan->end != 0, .end = scan->end};
    const uint8_t *batch = scan->bytes + scan->at;
    gap.count = gap.is_counted ? get_u64(batch + BATCH_COUNT_AT) : 0;
    gap.has_only_commands = gap.is_counted;
    for (uint64_t i = 0; i < gap.count; i++) {
        const uint8_t type = batch[BATCH_HEADS_AT + i * HEAD_BYTES + HEAD_TYPE_AT];
        gap.has_only_commands = gap.has_only_commands && type != RAFT_CHANGE;
    }
    /* Every entry's size is a multiple of 8, and so is every batch's offset. */
    for (size_t at = scan->at + 8; gap.end == 0; at += 8) {
        scan->at = at < scan->size ? at : scan->size;
        gap.end = at >= scan->size ? scan->size : batch_judge(scan) == SEGMENT_WHOLE ? at : 0;
    }
    scan->at = gap.end;
    gap.is_last = is_at_end(scan);
    return gap;
}

size_t segment_salvage(const uint8_t *bytes, size_t size, const struct segment_visitor *visitor)
{
    struct scan scan = {.bytes = bytes, .size = size};
    if (size < FORM_BYTES || is_at_end(&scan)) {
        return 0;
    }
    scan.at = FORM_BYTES;
    const struct segment_gap format = {
        .state = SEGMENT_DAMAGED, .is_counted = true, .has_only_commands = true, .end = FORM_BYTES};
    if (get_u64(bytes) != FORM && !visitor->on_gap(visitor->data, &format)) {
        return 0;
    }
    while (!is_at_end(&scan)) {
        const size_t at = scan.at;
        const enum segment_state state = batch_judge(&scan);
        if (state == SEGMENT_WHOLE) {
            entries_visit(bytes, at, scan.at, visitor);
            continue;
        }
        const struct segment_gap gap = gap_pass(&scan, state);
        if (!visitor->on_gap(visitor->data, &gap)) {
            return at;
        }
    }
    return scan.at;
}

/* ---- the files ------------------------------------------------------------------------------ */

struct segment_file {
    const char *name;
    size_t size;
    struct segment_verdict verdict;
};

uint8_t *segment_load(int dir_fd, const char *name, size_t *size)
{
    const int fd = openat(dir_fd, name, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return NULL;
    }
    struct stat about;
    uint8_t *bytes = fstat(fd, &about) == 0 ? malloc((size_t)about.st_size + 1) : NULL;
    size_t done = 0;
    ssize_t count = 0;
    do {
        done += (size_t)count;
        count = bytes == NULL ? -1 : read(fd, bytes + done, (size_t)about.st_size - done);
    } while (count > 0);
    (void)posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED); /* the next scrub must read the disk */
    (void)close(fd);
    if (count < 0) {
        free(bytes);
        return NULL;
    }
    *size = done;
    return bytes;
}

bool segment_store(int dir_fd, const char *name, const void *bytes, size_t size)
{
    static const char temporary[] = "tmp-store"; /* libraft deletes it at a start */
    const int fd = openat(dir_fd, temporary, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (fd < 0) {
        return false;
    }
    errno = ENOSPC; /* of a short write */
    const bool done = write(fd, bytes, size) == (ssize_t)size && fsync(fd) == 0;
    (void)close(fd);
    return done && renameat(dir_fd, temporary, dir_fd, name) == 0 && fsync(dir_fd) == 0;
}

bool segment_store_first(int dir_fd, const uint8_t *members, size_t size)
{
    enum { DATA_AT = BATCH_HEADS_AT + HEAD_BYTES };
    assert(size <= RAFT_CONFIGURATION_BYTES_MAX);
    uint8_t bytes[FORM_BYTES + DATA_AT + RAFT_CONFIGURATION_BYTES_MAX] = {0};
    uint8_t *batch = bytes + FORM_BYTES;
    put_u64(bytes, FORM);
    put_u64(batch + BATCH_COUNT_AT, 1);
    put_u64(batch + BATCH_HEADS_AT, 1);
    batch[BATCH_HEADS_AT + HEAD_TYPE_AT] = RAFT_CHANGE;
    put_u32(batch + BATCH_HEADS_AT + HEAD_SIZE_AT, (uint32_t)size);
    memcpy(batch + DATA_AT, members, size);
    put_u32(batch, segment_checksum(batch + BATCH_COUNT_AT, DATA_AT - BATCH_COUNT_AT));
    put_u32(batch + BATCH_DATA_SUM_AT, segment_checksum(members, size));
    return segment_store(dir_fd, "0000000000000001-0000000000000001", bytes,
                         FORM_BYTES + DATA_AT + size);
}

bool segment_torn_mark(int dir_fd)
{
    return segment_store(dir_fd, SEGMENT_TORN_MARKER, "", 0);
}

/* Fails with errno. `visitor` may be NULL. */
static enum status file_read(int dir_fd, struct segment_file *file,
                             const struct segment_visitor *visitor)
{
    uint8_t *bytes = segment_load(dir_fd, file->name, &file->size);
    if (bytes == NULL) {
        return errno == ENOMEM ? STATUS_NO_MEMORY : STATUS_IO;
    }
    file->verdict = segment_judge(bytes, file->size);
    if (visitor != NULL) {
        entries_visit(bytes, FORM_BYTES, file->verdict.whole_size, visitor);
    }
    free(bytes);
    return STATUS_OK;
}

enum status segment_read(int dir_fd, const char *name, const struct segment_visitor *visitor,
                         struct segment_verdict *verdict)
{
    struct segment_file file = {.name = name};
    const enum status status = file_read(dir_fd, &file, visitor);
    *verdict = file.verdict;
    return status;
}

/* Fails with errno. raft can not load a segment that is full but for one word: that is cut off. */
static enum status file_prepare(int dir_fd, struct segment_file *file)
{
    const int fd = openat(dir_fd, file->name, O_RDWR | O_CLOEXEC);
    if (fd < 0) {
        return STATUS_IO;
    }
    enum status status = file_read(dir_fd, file, NULL);
    const size_t left = file->size - file->verdict.whole_size;
    if (status == STATUS_OK && file->verdict.state == SEGMENT_WHOLE && left > 0 &&
        left < BATCH_HEADS_AT && ftruncate(fd, (off_t)file->verdict.whole_size) != 0) {
        status = STATUS_IO;
    }
    (void)close(fd);
    return status;
}

/* Fails with errno, or with STATUS_CORRUPT. `bad` is the file that is torn or failed, if any. */
static enum status files_prepare(int dir_fd, struct dirent **names, int count,
                                 struct segment_file *bad)
{
    for (int i = 0; i < count; i++) {
        struct segment_file file = {.name = names[i]->d_name};
        const enum status status = file_prepare(dir_fd, &file);
        const enum segment_state state = file.verdict.state;
        if (status != STATUS_OK || state == SEGMENT_DAMAGED || state == SEGMENT_CUT) {
            *bad = file;
            return status != STATUS_OK ? status : STATUS_CORRUPT;
        }
        if (bad->verdict.state == SEGMENT_TORN &&
            (state == SEGMENT_TORN || file.verdict.whole_size > 0)) {
            return STATUS_CORRUPT; /* only the last write can be torn */
        }
        if (state == SEGMENT_TORN) {
            *bad = file;
        }
    }
    /* Loading the log erases the evidence. */
    if (bad->verdict.state == SEGMENT_TORN && !segment_torn_mark(dir_fd)) {
        return STATUS_IO;
    }
    /* raft refuses a segment that lacks its first sector. It passes over this name. */
    const bool is_void = bad->verdict.state == SEGMENT_TORN && bad->verdict.whole_size == 0;
    return is_void && (renameat(dir_fd, bad->name, dir_fd, "torn") != 0 || fsync(dir_fd) != 0)
               ? STATUS_IO
               : STATUS_OK;
}

static int is_open_segment(const struct dirent *entry)
{
    const char *name = entry->d_name;
    return fnmatch("open-?*", name, 0) == 0 && fnmatch("open-*[!0-9]*", name, 0) != 0;
}

enum status segments_prepare(const char *dir, char *error, size_t error_size)
{
    assert(dir != NULL);
    const int dir_fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (dir_fd < 0 && (errno == ENOENT || errno == ENOTDIR)) {
        return STATUS_OK;
    }
    struct dirent **names = NULL;
    const int count = dir_fd < 0 ? -1 : scandir(dir, &names, is_open_segment, versionsort);
    struct segment_file bad = {.name = ""};
    const enum status status = count < 0 ? STATUS_IO : files_prepare(dir_fd, names, count, &bad);
    if (status == STATUS_CORRUPT) {
        (void)snprintf(error, error_size,
                       "Raft log in %s: %s is %s after byte %zu: acknowledged entries may be lost",
                       dir, bad.name, bad.verdict.state == SEGMENT_CUT ? "truncated" : "corrupt",
                       bad.verdict.whole_size);
    } else if (status != STATUS_OK) {
        (void)snprintf(error, error_size, "Raft log in %s/%s: %s", dir, bad.name, strerror(errno));
    } else if (bad.verdict.state == SEGMENT_TORN) {
        log_warn("raft",
                 "%s is torn after byte %zu, as after a power failure during a write: the log ends "
                 "there. If there was no crash, the disk has lost a sector",
                 bad.name, bad.verdict.whole_size);
    }
    for (int i = 0; i < count; i++) {
        free(names[i]);
    }
    free((void *)names);
    if (dir_fd >= 0) {
        (void)close(dir_fd);
    }
    return status;
}

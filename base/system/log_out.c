/*
 * Standard error may be a pipe that nobody reads or a file on a disk that hangs, so a thread of its
 * own writes, and all others only put lines into a buffer. What finds no room there is counted, and
 * said as soon as there is room again.
 *
 * There are two buffers: threads fill one while the other is being written. A pipe takes up to
 * PIPE_BUF bytes whole or not at all: so many are written at a time, in whole lines, and none is
 * torn wherever the process ends.
 */
#include "base/system/log_out.h"

#include "base/check.h"
#include "base/system/log_line.h"
#include "base/system/metrics.h"
#include "base/system/process.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

enum {
    NOTE_BYTES = 192,                      /* the line that says how many were lost */
    IMPORTANT_BYTES = LOG_BUFFER_BYTES / 8 /* room that only warnings and errors may use */
};

struct lines {
    size_t size;
    char bytes[LOG_BUFFER_BYTES + NOTE_BYTES];
};

/* One process has one standard error. */
static struct {
    _Atomic bool started;
    _Atomic size_t waiting; /* bytes in both buffers and in `last`, not yet written */
    struct metrics *metrics;
    pthread_mutex_t lock;
    pthread_cond_t filled;
    struct lines buffers[2];
    struct lines *filling;
    uint64_t lost; /* lines, since it was last said */
    size_t last_size;
    char last[LOG_LINE_BYTES_MAX];
} out = {.lock = PTHREAD_MUTEX_INITIALIZER,
         .filled = PTHREAD_COND_INITIALIZER,
         .filling = &out.buffers[0]};

/* Whole, unless standard error fails; then false. */
static bool write_all(const char *bytes, size_t size)
{
    static _Thread_local bool torn; /* a full disk took half of a line */
    if (torn) {
        torn = write(STDERR_FILENO, "\n", 1) != 1;
    }
    size_t done = 0;
    while (done < size) {
        const ssize_t result = write(STDERR_FILENO, bytes + done, size - done);
        if (result > 0) {
            done += (size_t)result;
        } else if (result < 0 && errno == EAGAIN) {
            struct pollfd ready = {.fd = STDERR_FILENO, .events = POLLOUT};
            (void)poll(&ready, 1, -1);
        } else if (result == 0 || errno != EINTR) {
            torn = done > 0;
            return false;
        }
    }
    return true;
}

static uint64_t lines_count(const char *bytes, size_t size)
{
    uint64_t count = 0;
    for (size_t i = 0; i < size; i++) {
        count += bytes[i] == '\n';
    }
    return count;
}

/* Under the lock. */
static void lines_lost(uint64_t count)
{
    out.lost += count;
    metric_add(out.metrics, METRIC_LOG_LINES_DROPPED, (int64_t)count);
}

/* ---- the thread that writes ---------------------------------------------------------------- */

static size_t line_make(char *line, enum log_level level, const char *part, const char *format, ...)
    __attribute__((format(printf, 4, 5)));

static size_t line_make(char *line, enum log_level level, const char *part, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    const size_t size = log_line_text(line, level, part, format, arguments);
    va_end(arguments);
    return size;
}

/* Under the lock: the lines before this one were kept, those after it are newer than the loss. */
static void note_append(struct lines *lines)
{
    if (out.lost == 0) {
        return;
    }
    char note[LOG_LINE_BYTES_MAX];
    const size_t size =
        line_make(note, LOG_WARN, "log",
                  "%llu log lines were dropped: standard error was not read fast enough",
                  (unsigned long long)out.lost);
    assert(size <= NOTE_BYTES);
    memcpy(lines->bytes + lines->size, note, size);
    lines->size += size;
    atomic_fetch_add(&out.waiting, size);
    out.lost = 0;
}

/* Writes the last words, if there are any: they overtake all else. */
static void last_write(void)
{
    pthread_mutex_lock(&out.lock);
    char last[LOG_LINE_BYTES_MAX];
    const size_t size = out.last_size;
    memcpy(last, out.last, size);
    out.last_size = 0;
    pthread_mutex_unlock(&out.lock);
    if (size > 0) {
        (void)write_all(last, size);
        atomic_fetch_sub(&out.waiting, size);
    }
}

/* As many whole lines as a pipe takes in one piece. */
static size_t piece_size(const char *bytes, size_t size)
{
    if (size <= PIPE_BUF) {
        return size;
    }
    const char *end = memrchr(bytes, '\n', PIPE_BUF);
    assert(end != NULL);
    return (size_t)(end - bytes) + 1;
}

static void lines_write(struct lines *lines)
{
    size_t done = 0;
    while (done < lines->size) {
        last_write();
        const char *piece = lines->bytes + done;
        const size_t size = piece_size(piece, lines->size - done);
        if (!write_all(piece, size)) {
            pthread_mutex_lock(&out.lock);
            lines_lost(lines_count(piece, size));
            pthread_mutex_unlock(&out.lock);
        }
        done += size;
        atomic_fetch_sub(&out.waiting, size);
    }
    lines->size = 0;
}

static void *writer_run(void *data)
{
    process_thread_name("log");
    (void)data;
    for (;;) {
        pthread_mutex_lock(&out.lock);
        while (out.filling->size == 0 && out.last_size == 0) {
            pthread_cond_wait(&out.filled, &out.lock);
        }
        struct lines *full = out.filling;
        out.filling = full == &out.buffers[0] ? &out.buffers[1] : &out.buffers[0];
        assert(out.filling->size == 0);
        note_append(full);
        pthread_mutex_unlock(&out.lock);
        last_write();
        lines_write(full);
    }
    return NULL;
}

/* ---- the others ---------------------------------------------------------------------------- */

static void line_put(const char *line, size_t size, bool important)
{
    const size_t bytes_max = LOG_BUFFER_BYTES - (important ? 0 : IMPORTANT_BYTES);
    struct lines *lines = out.filling;
    if (lines->size + size > bytes_max) {
        lines_lost(1);
        return;
    }
    memcpy(lines->bytes + lines->size, line, size);
    lines->size += size;
    atomic_fetch_add(&out.waiting, size);
    pthread_cond_signal(&out.filled);
}

void log_out(const char *line, size_t size, bool important)
{
    assert(size > 0 && size <= LOG_LINE_BYTES_MAX);
    if (!atomic_load(&out.started)) {
        (void)write_all(line, size);
        return;
    }
    pthread_mutex_lock(&out.lock);
    line_put(line, size, important);
    pthread_mutex_unlock(&out.lock);
}

void log_out_last(const char *line, size_t size)
{
    assert(size > 0 && size <= LOG_LINE_BYTES_MAX);
    if (!atomic_load(&out.started)) {
        (void)write_all(line, size);
        return;
    }
    pthread_mutex_lock(&out.lock);
    if (atomic_load(&out.waiting) <= LOG_URGENT_BYTES || out.last_size > 0) {
        line_put(line, size, true);
    } else {
        memcpy(out.last, line, size);
        out.last_size = size;
        atomic_fetch_add(&out.waiting, size);
        pthread_cond_signal(&out.filled);
    }
    pthread_mutex_unlock(&out.lock);
    log_flush(LOG_STOP_MS);
}

void log_flush(uint32_t timeout_ms)
{
    const struct timespec nap = {.tv_nsec = 100000};
    struct timespec now;
    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    const int64_t end_us = now.tv_sec * INT64_C(1000000) + now.tv_nsec / 1000 + timeout_ms * 1000;
    while (atomic_load(&out.waiting) > 0 &&
           now.tv_sec * INT64_C(1000000) + now.tv_nsec / 1000 < end_us) {
        (void)nanosleep(&nap, NULL);
        (void)clock_gettime(CLOCK_MONOTONIC, &now);
    }
}

/*
 * A failed assertion and a crash write by themselves, in whichever thread, and must end the process
 * even where nobody reads. A pipe or a terminal opened once more has flags of its own, so that
 * O_NONBLOCK holds for nobody else who has it. Where that is not allowed, all stays as it is.
 */
static void standard_error_reopen(void)
{
    struct stat about;
    if (fstat(STDERR_FILENO, &about) != 0 ||
        (!S_ISFIFO(about.st_mode) && !S_ISCHR(about.st_mode))) {
        return;
    }
    const int fd = open("/proc/self/fd/2", O_WRONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
    if (fd >= 0) {
        (void)dup2(fd, STDERR_FILENO);
        (void)close(fd);
    }
}

/* systemd says which stream goes to its journal: as "DEVICE:INODE" (systemd.exec(5)). */
static bool standard_error_is_journal(void)
{
    const char *told = getenv("JOURNAL_STREAM");
    struct stat about;
    char own[64];
    if (told == NULL || fstat(STDERR_FILENO, &about) != 0) {
        return false;
    }
    (void)snprintf(own, sizeof own, "%llu:%llu", (unsigned long long)about.st_dev,
                   (unsigned long long)about.st_ino);
    return strcmp(told, own) == 0;
}

enum status log_start(struct metrics *metrics)
{
    assert(metrics != NULL && !atomic_load(&out.started));
    pthread_t thread;
    log_line_set_priority(standard_error_is_journal());
    standard_error_reopen();
    out.metrics = metrics;
    if (pthread_create(&thread, NULL, writer_run, NULL) != 0) {
        return STATUS_NO_MEMORY;
    }
    const int result = pthread_detach(thread);
    assert(result == 0);
    atomic_store(&out.started, true);
    return STATUS_OK;
}

/*
 * Ends the process where the ledger's file can not be read, in signal handlers, and leaves a mark,
 * so that the next start fetches the state from a peer.
 */
#include "node/datadir/fault.h"

#include "base/bytes.h"
#include "base/check.h"
#include "base/limits.h"
#include "base/system/log.h"
#include "ledger/storage/store.h"
#include "node/datadir/datadir.h"
#include "node/datadir/directory.h"

#include <fcntl.h>
#include <signal.h>
#include <stdatomic.h>
#include <string.h>
#include <unistd.h>

/* A signal handler has no other way to know. */
static volatile sig_atomic_t mark_fd = -1;
static volatile sig_atomic_t discard_fd = -1;
static _Atomic uint64_t log_index;
static_assert(ATOMIC_LLONG_LOCK_FREE == 2, "a signal handler reads it");
static _Thread_local volatile sig_atomic_t suspected;
static struct sigaction before_segv;
static struct sigaction before_abort;

/* Only what is safe in a signal handler: the thread may hold any lock. */
static void mark(void)
{
    if (mark_fd < 0) {
        return;
    }
    const int fd = openat((int)mark_fd, DATADIR_DAMAGED, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (fd >= 0) {
        const uint64_t index = atomic_load(&log_index);
        uint8_t bytes[DATADIR_MARK_BYTES];
        put_u64(bytes, index);
        put_u64(bytes + 8, ~index);
        const ssize_t written = write(fd, bytes, sizeof(bytes));
        (void)written; /* without it the mark is still one */
        (void)fsync(fd);
        (void)fsync((int)mark_fd);
    }
}

/* After what was logged before, if standard error takes it. */
static void say(const char *text, size_t size)
{
    log_flush(LOG_STOP_MS);
    const ssize_t written = write(STDERR_FILENO, text, size);
    (void)written;
}

static void discard_if_wanted(void)
{
    static const char text[] = "error disk: the process crashed while continuing ledger.next, "
                               "which may be corrupt and is discarded: try again\n";
    if (discard_fd >= 0 && unlinkat((int)discard_fd, DIRECTORY_REBUILT, 0) == 0) {
        say(text, sizeof(text) - 1);
        _exit(EXIT_DISK);
    }
}

enum mapped { MAPPED_OTHER, MAPPED_LEDGER, MAPPED_LOCK };

/* A line of /proc/self/maps, read one character at a time: "FROM-TO ... PATH". */
struct map_line {
    uintptr_t bounds[2];
    size_t field;
    char end[sizeof("/data.mdb") - 1]; /* its last characters */
    enum mapped file;
};

static void map_line_add(struct map_line *line, char next)
{
    if (line->field < 2 && (next == '-' || next == ' ')) {
        line->field++;
    } else if (line->field < 2) {
        const int digit = next <= '9' ? next - '0' : next - 'a' + 10;
        line->bounds[line->field] = line->bounds[line->field] * 16 + (uintptr_t)digit;
    }
    memmove(line->end, line->end + 1, sizeof(line->end) - 1);
    line->end[sizeof(line->end) - 1] = next;
    line->file = memcmp(line->end, "/data.mdb", sizeof(line->end)) == 0   ? MAPPED_LEDGER
                 : memcmp(line->end, "/lock.mdb", sizeof(line->end)) == 0 ? MAPPED_LOCK
                                                                          : line->file;
}

/* Which file is mapped at this address? LMDB does not tell where it maps its files. */
static enum mapped mapped_at(uintptr_t address)
{
    const int fd = open("/proc/self/maps", O_RDONLY | O_CLOEXEC);
    struct map_line line = {0};
    char text[1024];
    for (ssize_t size = 0; fd >= 0 && (size = read(fd, text, sizeof(text))) > 0;) {
        for (ssize_t i = 0; i < size; i++) {
            if (text[i] != '\n') {
                map_line_add(&line, text[i]);
            } else if (line.bounds[0] <= address && address < line.bounds[1]) {
                return line.file; /* the process is about to end: the file may stay open */
            } else {
                line = (struct map_line){0};
            }
        }
    }
    return MAPPED_OTHER;
}

/*
 * Only a fault in the map of the ledger's own file says anything about the ledger. LMDB writes its
 * lock file through a map, and a copy-on-write file system needs a free block for each such write.
 */
static void on_bus_error(int number, siginfo_t *info, void *context)
{
    static const char *const texts[] = {
        [MAPPED_OTHER] =
            "error disk: SIGBUS outside the ledger's files: check the machine's memory "
            "and the program's files. The ledger is kept\n",
        [MAPPED_LEDGER] = "error disk: cannot read a page of the ledger's file: the disk failed, "
                          "or the file was truncated\n",
        [MAPPED_LOCK] = "error disk: cannot write the ledger's lock file (lock.mdb): the disk is "
                        "full or failing. Free some space and start again. The ledger is kept\n"};
    (void)number;
    (void)context;
    /* A signal that a process sent has no address. */
    const enum mapped file = info->si_code > 0 ? mapped_at((uintptr_t)info->si_addr) : MAPPED_OTHER;
    if (file == MAPPED_LEDGER) {
        discard_if_wanted();
        mark();
    }
    say(texts[file], strlen(texts[file]));
    _exit(EXIT_DISK);
}

static void handle(int number, void (*handler)(int number), struct sigaction *before)
{
    struct sigaction action = {.sa_handler = handler};
    sigemptyset(&action.sa_mask);
    const int result = sigaction(number, &action, before);
    assert(result == 0);
}

static void on_crash(int number)
{
    static const char text[] =
        "error disk: the process crashed while reading the ledger's file: the file is corrupt\n";
    discard_if_wanted();
    if (suspected != 0 || store_is_in_lmdb()) {
        mark();
        say(text, sizeof(text) - 1);
        _exit(mark_fd < 0 ? EXIT_DATA : EXIT_DISK); /* another start is of use only with a mark */
    }
    log_flush(LOG_STOP_MS);
    (void)sigaction(number, number == SIGSEGV ? &before_segv : &before_abort, NULL);
    (void)raise(number);
}

void fault_watch(void)
{
    struct sigaction bus = {.sa_sigaction = on_bus_error, .sa_flags = SA_SIGINFO};
    sigemptyset(&bus.sa_mask);
    const int result = sigaction(SIGBUS, &bus, NULL);
    assert(result == 0);
    handle(SIGSEGV, on_crash, &before_segv);
    handle(SIGABRT, on_crash, &before_abort);
}

void fault_mark_in(int dir_fd)
{
    mark_fd = dir_fd;
}

void fault_discard_in(int dir_fd)
{
    discard_fd = dir_fd;
}

void fault_log_index(uint64_t index)
{
    if (index > atomic_load(&log_index)) {
        atomic_store(&log_index, index);
    }
}

void fault_suspect(bool ledger)
{
    suspected = ledger;
}

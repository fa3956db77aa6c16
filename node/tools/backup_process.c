/* Gives a reader of the ledger a process id of its own, and defers the signals that end it. */
#include "node/tools/backup_process.h"

#include "base/check.h"
#include "base/limits.h"
#include "base/system/log.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

enum {
    FORKS_MAX = 16,      /* each one skips the id of one process that has the ledger open */
    SIGNAL_STATUS = 128, /* a shell reports this plus the number of the signal */
    LOCK_PATH_BYTES = PATH_BYTES_MAX + 32
};

/* Shared with the signal handler. */
static _Atomic pid_t child;
static _Atomic bool is_deferred;
static _Atomic int pending;
static const char *_Atomic temporary;

/* The kernel ignores the signal in process 1, which then exits with the equivalent status. */
static void end_by(int number)
{
    const char *path = atomic_load(&temporary);
    const int fd = path != NULL ? open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
    if (fd >= 0) {
        (void)unlinkat(fd, "data.mdb", 0);
        (void)unlinkat(fd, "lock.mdb", 0);
        (void)rmdir(path);
    }
    (void)signal(number, SIG_DFL);
    (void)raise(number);
    _exit(SIGNAL_STATUS + number);
}

static void on_signal(int number)
{
    const int reason = errno;
    const pid_t target = atomic_load(&child);
    atomic_store(&pending, number);
    if (target > 0) {
        (void)kill(target, number);
    } else if (!atomic_load(&is_deferred)) {
        end_by(number);
    }
    errno = reason;
}

/* A signal that the caller ignores, as nohup does, stays ignored. */
static void signals_catch(void)
{
    static const int numbers[] = {SIGTERM, SIGINT, SIGHUP};
    const struct sigaction action = {.sa_handler = on_signal, .sa_flags = SA_RESTART | SA_NODEFER};
    for (size_t i = 0; i < ARRAY_COUNT(numbers); i++) {
        struct sigaction before;
        if (sigaction(numbers[i], NULL, &before) == 0 && before.sa_handler != SIG_IGN) {
            (void)sigaction(numbers[i], &action, NULL);
        }
    }
}

void backup_signals_defer(bool deferred)
{
    atomic_store(&is_deferred, deferred);
    if (!deferred && atomic_load(&pending) != 0) {
        end_by(atomic_load(&pending));
    }
}

void backup_signals_remove(const char *ledger_path)
{
    atomic_store(&temporary, ledger_path);
    signals_catch();
}

/* Each process that has the ledger open locks byte 0, and each reader the byte at its id. */
static bool byte_is_locked(const char *ledger_path, off_t offset)
{
    char path[LOCK_PATH_BYTES];
    (void)snprintf(path, sizeof(path), "%s/lock.mdb", ledger_path);
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return false;
    }
    struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET, .l_start = offset, .l_len = 1};
    const bool locked = fcntl(fd, F_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
    (void)close(fd);
    return locked;
}

bool backup_ledger_in_use(const char *ledger_path)
{
    return byte_is_locked(ledger_path, 0);
}

static void child_follow(pid_t pid)
{
    int status = 0;
    atomic_store(&child, pid);
    if (waitpid(pid, &status, 0) != pid) {
        _exit(EXIT_AGAIN);
    }
    if (WIFSIGNALED(status)) {
        end_by(WTERMSIG(status));
    }
    _exit(WEXITSTATUS(status));
}

/* Id 1 is avoided even when it is free: a node that restarts in its container needs it. */
bool backup_process_own_id(const char *ledger_path)
{
    signals_catch();
    for (uint32_t i = 0; i < FORKS_MAX; i++) {
        if (getpid() != 1 && !byte_is_locked(ledger_path, getpid())) {
            return true;
        }
        (void)signal(SIGCHLD, SIG_DFL);
        const pid_t pid = fork();
        if (pid < 0) {
            break;
        }
        if (pid > 0) {
            child_follow(pid);
        }
        (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    }
    (void)fprintf(stderr,
                  "payledgerd: cannot read %s: process id %ld may belong to a process in another "
                  "container, and no child process with a free id could be started. Run the "
                  "command in the node's container\n",
                  ledger_path, (long)getpid());
    return false;
}

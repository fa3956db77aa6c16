#include "node/dev_data.h"

#include "node/datadir/datadir.h"
#include "node/datadir/directory.h"
#include "node/datadir/fault.h"
#include "node/tools/backup/backup.h"
#include "node/tools/backup/backup_files.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

enum {
    DEV_RESTORE_POLL_NS = 20 * 1000 * 1000,
    DEV_MAP_TIMES_BACKUP = 8 /* a ledger of nothing but accounts is several times its records */
};

static enum exit_status rejected(enum exit_status status, const char *path, const char *why)
{
    (void)fprintf(stderr, "payledgerd: %s: %s\n", path, why);
    return status;
}

/* Returns the size of the file `name` in `dir`, or -1 if there is none. */
static off_t file_size(const char *dir, const char *name)
{
    char path[2 * PATH_BYTES_MAX];
    struct stat entry;
    (void)snprintf(path, sizeof path, "%s/%s", dir, name);
    return stat(path, &entry) == 0 ? entry.st_size : -1;
}

/* Whether `path`, which need not exist yet, lies in the backup or in a node's data directory. */
static bool is_inside_other_data(const char *path, const char *from)
{
    char part[PATH_BYTES_MAX + 2];
    (void)snprintf(part, sizeof part, "%s%s", path[0] == '/' ? "/" : "./", path);
    char *real = realpath(part, NULL);
    for (char *slash = NULL; real == NULL && (slash = strrchr(part, '/')) != NULL;) {
        *slash = '\0';
        real = realpath(part, NULL);
    }
    char *backup = from != NULL ? realpath(from, NULL) : NULL;
    bool inside = false;
    for (char *slash = NULL; real != NULL && !inside && (slash = strrchr(real, '/')) != NULL;) {
        inside = (backup != NULL && strcmp(real, backup) == 0) ||
                 (file_size(real, "identity") >= 0 && file_size(real, "ledger") >= 0);
        *slash = '\0';
    }
    free(backup);
    free(real);
    return inside;
}

static enum exit_status kept_directory_choose(const struct dev_data *data, struct config *config)
{
    static const char *const own[] = {DEV_DATA_NAME};
    if ((size_t)snprintf(config->data, sizeof config->data, "%s/" DEV_DATA_NAME, data->keep) >=
        sizeof config->data) {
        return rejected(EXIT_USAGE, "--data", "the path is too long");
    }
    const enum status found = directory_empty_but(data->keep, own, ARRAY_COUNT(own));
    if (found == STATUS_IO && errno != ENOENT) {
        return rejected(EXIT_DISK, data->keep, strerror(errno));
    }
    struct stat entry;
    if (found == STATUS_EXISTS || is_inside_other_data(data->keep, data->from) ||
        (lstat(config->data, &entry) == 0 && !S_ISDIR(entry.st_mode))) {
        return rejected(EXIT_DATA, data->keep,
                        "holds other files, or lies in a backup or a node's data directory. "
                        "--data needs a new directory, or one that `payledgerd dev` made");
    }
    return EXIT_DONE;
}

/* A child process restores, so that a stop need not wait for it. Returns false if it was stopped.
 */
static bool restore(const struct dev_data *data, const struct config *config,
                    enum exit_status *status)
{
    (void)signal(SIGCHLD, SIG_DFL);
    const pid_t child = fork();
    if (child == 0) {
        (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
        (void)dup2(STDERR_FILENO, STDOUT_FILENO); /* standard output has only the URL */
        fault_watch();
        const struct backup_until all = {SEQ_MAX, INT64_MAX};
        const enum exit_status restored = restore_run(config, data->from, &all, false);
        (void)fflush(NULL);
        _exit((int)restored);
    }
    if (child < 0) {
        *status = rejected(EXIT_AGAIN, "cannot start the restore", strerror(errno));
        return true;
    }
    int ended = 0;
    while (waitpid(child, &ended, WNOHANG) == 0) {
        if (data->stop_is_due(data->context)) {
            (void)kill(child, SIGKILL);
            (void)waitpid(child, NULL, 0);
            return false;
        }
        (void)nanosleep(&(struct timespec){.tv_nsec = DEV_RESTORE_POLL_NS}, NULL);
    }
    *status = WIFEXITED(ended) ? (enum exit_status)WEXITSTATUS(ended)
                               : rejected(EXIT_AGAIN, data->from, "the restore was killed");
    return true;
}

/* A copy of a kept directory is a ledger of its own: it has no peers that it could mislead. */
static enum exit_status kept_ledger_adopt(const struct dev_data *data, const struct config *config)
{
    char error[DATADIR_ERROR_BYTES] = "cannot write its identity";
    struct datadir *dir = NULL;
    enum status status = datadir_open(&dir, config, error, sizeof error);
    if (status == STATUS_OK && datadir_place(dir) == IDENTITY_COPIED) {
        status = datadir_vouch(dir);
    }
    datadir_close(dir);
    if (status != STATUS_OK) {
        return rejected(datadir_exit(status), "--data", error);
    }
    if (data->from != NULL) {
        (void)fprintf(stderr,
                      "payledgerd: warning: %s already has a ledger, so %s is not read. Delete the "
                      "directory to start from the backup again\n",
                      data->keep, data->from);
    }
    return EXIT_DONE;
}

/* The configured size is what the ledger may grow by. The restore reports a bad backup. */
static void map_enlarge(const struct dev_data *data, struct config *config)
{
    const off_t kept = file_size(config->data, "ledger/data.mdb");
    uint64_t bytes = kept > 0 ? (uint64_t)kept : 0;
    if (data->from != NULL) {
        static struct backup_files files;
        if (backup_files_open(&files, data->from) == EXIT_DONE) {
            bytes += DEV_MAP_TIMES_BACKUP * backup_files_size(&files);
        }
        backup_files_close(&files);
    }
    config->map_bytes += bytes >> 20 << 20;
}

bool dev_data_prepare(const struct dev_data *data, struct config *config, enum exit_status *status)
{
    *status = data->keep != NULL ? kept_directory_choose(data, config) : EXIT_DONE;
    if (*status != EXIT_DONE) {
        return false;
    }
    map_enlarge(data, config);
    char error[DATADIR_ERROR_BYTES];
    if (file_size(config->data, "identity") >= 0) {
        *status = kept_ledger_adopt(data, config);
    } else if (data->from != NULL) {
        return restore(data, config, status) && *status == EXIT_DONE;
    } else if (file_size(config->data, DATADIR_STANDBY) >= 0) {
        *status = rejected(EXIT_DATA, config->data, "its restore has not finished: add --from");
    } else if (datadir_format(config, error, sizeof error) != STATUS_OK) {
        *status = rejected(EXIT_DISK, "cannot set up the development node", error);
    }
    return *status == EXIT_DONE;
}

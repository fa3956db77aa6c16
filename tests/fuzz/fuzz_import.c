/*
 * The input of `payledgerd import`: a history and, after a form feed, the file of --expect. An
 * import either refuses the data and leaves no backup, or writes one that passes a full check.
 */
#include "base/check.h"
#include "node/tools/backup/backup.h"
#include "node/tools/import/import.h"
#include "tests/support/check.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void file_write(const char *path, const uint8_t *data, size_t size)
{
    FILE *file = fopen(path, "wbe");
    assert(file != NULL);
    const size_t written = fwrite(data, 1, size, file);
    const int closed = fclose(file);
    assert(written == size && closed == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char history[PATH_BYTES_MAX];
    char balances[PATH_BYTES_MAX];
    char backup[PATH_BYTES_MAX];
    char *dir = test_dir_make();
    (void)snprintf(history, sizeof(history), "%s/history.jsonl", dir);
    (void)snprintf(balances, sizeof(balances), "%s/balances.csv", dir);
    (void)snprintf(backup, sizeof(backup), "%s/backup", dir);

    const uint8_t *separator = memchr(data, '\f', size);
    const size_t history_size = separator != NULL ? (size_t)(separator - data) : size;
    file_write(history, data, history_size);
    if (separator != NULL) {
        file_write(balances, separator + 1, size - history_size - 1);
    }
    const enum exit_status status =
        import_run(history, backup, separator != NULL ? balances : NULL, NULL);
    if (status == EXIT_DONE) {
        const enum exit_status checked = restore_check(backup, true, true);
        assert(checked == EXIT_DONE);
    } else {
        assert(status == EXIT_DATA && access(backup, F_OK) != 0);
    }
    test_dir_remove(dir);
    return 0;
}

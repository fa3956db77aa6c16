/* The node reads the job's settings itself, so that it also reports a job that never runs. */
#include "node/config/off_site.h"

#include "base/limits.h"
#include "ledger/model/types.h"
#include "node/config/config_path.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    SETTINGS_BYTES_MAX = 16384, /* a few lines, with room for comments */
    LINE_BYTES_MAX = 64         /* the record: two numbers */
};

/* Reads the beginning of a file as a string. False with errno, and the string is then empty. */
static bool string_read(int dir_fd, const char *path, char *text, size_t size)
{
    text[0] = '\0';
    const int fd = openat(dir_fd, path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0) {
        return false;
    }
    const ssize_t count = read(fd, text, size - 1);
    (void)close(fd);
    text[count > 0 ? count : 0] = '\0';
    return count >= 0;
}

/* As in any environment file of systemd, the last assignment counts, and it may have quotes. Any
 * value but "no" counts as on, so that a mistyped one raises the alert. */
static bool settings_enable(char *text)
{
    static const char separators[] = "=\"' \t\r";
    bool is_on = false;
    char *lines = NULL;
    for (char *line = strtok_r(text, "\n", &lines); line != NULL;
         line = strtok_r(NULL, "\n", &lines)) {
        char *words = NULL;
        const char *name = strtok_r(line, separators, &words);
        if (name != NULL && strcmp(name, "OFF_SITE") == 0) {
            const char *value = strtok_r(NULL, separators, &words);
            is_on = value != NULL && strcmp(value, "no") != 0;
        }
    }
    return is_on;
}

static bool is_configured(const char *config_path, bool has_record)
{
    char path[PATH_BYTES_MAX];
    char text[SETTINGS_BYTES_MAX];
    struct stat node;
    /* Without the units' file `node`, `backup` may be the backup's volume, which can hang. */
    if (config_path == NULL || !config_path_expand(config_path, "node", 0, path) ||
        stat(path, &node) != 0 || !S_ISREG(node.st_mode) ||
        !config_path_expand(config_path, "backup", 0, path)) {
        return false;
    }
    if (!string_read(AT_FDCWD, path, text, sizeof(text))) {
        return errno != ENOENT && has_record; /* perhaps only root may read the settings */
    }
    return settings_enable(text);
}

struct off_site off_site_read(int dir_fd, const char *config_path, uint64_t time_max_s)
{
    char text[LINE_BYTES_MAX];
    const bool has_record = string_read(dir_fd, "off-site", text, sizeof(text));
    struct off_site copy = {.is_configured = is_configured(config_path, has_record)};
    char *time_end = NULL;
    char *seq_end = NULL;
    const uint64_t time_s = strtoull(text, &time_end, 10);
    const uint64_t seq = strtoull(time_end, &seq_end, 10);
    if (copy.is_configured && *time_end == ' ' && *seq_end == '\n' && time_s <= time_max_s &&
        seq <= SEQ_MAX) {
        copy.time_s = time_s;
        copy.seq = seq;
    }
    return copy;
}

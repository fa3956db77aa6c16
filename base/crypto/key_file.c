/* A key in a file is as good as money: it is read only where nobody else can. */
#include "base/crypto/key_file.h"

#include "base/check.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static enum status fail(const char *path, const char *why, char *error, size_t error_size)
{
    (void)snprintf(error, error_size, "%s: %s", path, why);
    return STATUS_IO;
}

/* Takes the text without the end of its line. */
static enum status text_take(struct own_key *key, const char *where, char *text, char *error,
                             size_t error_size)
{
    struct digest fingerprint;
    text[strcspn(text, "\r\n")] = '\0';
    if (!key_fingerprint(text_of(text), &fingerprint)) {
        (void)snprintf(error, error_size,
                       "%s: not a valid API key (expected plk1_ followed by 43 characters)", where);
        return STATUS_INVALID;
    }
    memcpy(key->text, text, sizeof key->text);
    return STATUS_OK;
}

static enum status file_read(struct own_key *key, char *error, size_t error_size)
{
    char text[LOGIN_KEY_TEXT_BYTES + 2] = "";
    struct stat about;
    const int fd = open(key->path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return errno == ENOENT || errno == ENOTDIR
                   ? STATUS_OK
                   : fail(key->path, strerror(errno), error, error_size);
    }
    enum status status = STATUS_OK;
    if (fstat(fd, &about) != 0 || read(fd, text, sizeof text - 1) < 0) {
        status = fail(key->path, strerror(errno), error, error_size);
    } else if ((about.st_mode & (S_IRWXG | S_IRWXO)) != 0) {
        status = fail(key->path,
                      "other users can read this key file: run chmod 600, and revoke the key if it "
                      "may have leaked",
                      error, error_size);
    } else {
        status = text_take(key, key->path, text, error, error_size);
        key->of_file = true;
    }
    explicit_bzero(text, sizeof text);
    (void)close(fd);
    return status;
}

enum status own_key_find(struct own_key *key, char *error, size_t error_size)
{
    const char *given = getenv("PAYLEDGER_KEY");
    const char *home = getenv("HOME");
    *key = (struct own_key){.text = ""};
    if (home != NULL && home[0] != '\0') {
        const int size = snprintf(key->path, sizeof key->path, "%s/.config/payledger/key", home);
        if (size < 0 || (size_t)size >= sizeof key->path) {
            key->path[0] = '\0';
        }
    }
    if (given != NULL && given[0] == '\0') {
        /* What a failed KEY=$(...) leaves. The file's key may do far more than the one meant. */
        (void)snprintf(error, error_size,
                       "PAYLEDGER_KEY: is empty: set it to an API key, or unset it");
        return STATUS_INVALID;
    }
    if (given != NULL) {
        char text[LOGIN_KEY_TEXT_BYTES + 2];
        (void)snprintf(text, sizeof text, "%s", given);
        return text_take(key, "PAYLEDGER_KEY", text, error, error_size);
    }
    return key->path[0] == '\0' ? STATUS_OK : file_read(key, error, error_size);
}

/* The folders above the file, below the first slash. */
static bool folders_make(const char *path)
{
    char folder[PATH_BYTES_MAX];
    const size_t size = strlen(path);
    assert(size < sizeof folder);
    for (size_t i = 1; i < size; i++) {
        if (path[i] == '/') {
            memcpy(folder, path, i);
            folder[i] = '\0';
            if (mkdir(folder, S_IRWXU) != 0 && errno != EEXIST) {
                return false;
            }
        }
    }
    return true;
}

enum status own_key_keep(const struct own_key *key, char *error, size_t error_size)
{
    assert(key->text[0] != '\0');
    if (key->path[0] == '\0') {
        return fail("HOME", "is not set: cannot locate the API key file", error, error_size);
    }
    if (!folders_make(key->path)) {
        return fail(key->path, strerror(errno), error, error_size);
    }
    const int fd = open(key->path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, S_IRUSR | S_IWUSR);
    if (fd < 0) {
        return fail(key->path, strerror(errno), error, error_size);
    }
    char line[LOGIN_KEY_TEXT_BYTES + 1];
    (void)snprintf(line, sizeof line, "%s\n", key->text);
    const bool written = write(fd, line, strlen(line)) == (ssize_t)strlen(line) && fsync(fd) == 0;
    const int reason = errno;
    explicit_bzero(line, sizeof line);
    (void)close(fd);
    if (!written) {
        (void)unlink(key->path);
        return fail(key->path, strerror(reason), error, error_size);
    }
    return STATUS_OK;
}

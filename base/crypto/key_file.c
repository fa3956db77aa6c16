/* A key in a file is as good as money: it is read only where nobody else can. */
#include "base/crypto/key_file.h"

#include "base/check.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* The random end of a file's name, which tells clusters with the same name apart. */
enum { NAME_DIGITS = 8 };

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

/* Sets key->path to the start of the names of a cluster's files. Returns its size, or 0. */
static size_t prefix_set(struct own_key *key, const char *usual, struct text cluster)
{
    const int size =
        snprintf(key->path, sizeof key->path, "%s-%.*s-", usual, (int)cluster.size, cluster.data);
    if (usual[0] == '\0' || size < 0 || (size_t)size + NAME_DIGITS >= sizeof key->path) {
        return 0;
    }
    for (char *at = key->path + strlen(usual); *at != '\0'; at++) {
        *at = isalnum((uint8_t)*at) ? *at : '-';
    }
    return (size_t)size;
}

/* Makes the name of a file durable. False with errno. */
static bool folder_sync(const char *path)
{
    char copy[PATH_BYTES_MAX];
    (void)snprintf(copy, sizeof copy, "%s", path);
    const int fd = open(dirname(copy), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const bool synced = fd >= 0 && (fsync(fd) == 0 || errno == EINVAL);
    if (fd >= 0) {
        (void)close(fd);
    }
    return synced;
}

enum status own_key_make(struct own_key *key, const char *usual, struct text cluster, char *error,
                         size_t error_size)
{
    uint32_t number = 0;
    *key = (struct own_key){.of_file = true};
    const size_t size = prefix_set(key, usual, cluster);
    if (size == 0) {
        return fail("HOME", "is not set, or too long: cannot save an API key", error, error_size);
    }
    random_bytes(&number, sizeof number);
    (void)snprintf(key->path + size, NAME_DIGITS + 1, "%08x", number);
    const int fd = folders_make(key->path)
                       ? open(key->path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, S_IRUSR | S_IWUSR)
                       : -1;
    if (fd < 0) {
        return fail(key->path, strerror(errno), error, error_size);
    }
    key_draw(key->text);
    const bool written = dprintf(fd, "%s\n", key->text) == LOGIN_KEY_BYTES + 1 && fsync(fd) == 0 &&
                         folder_sync(key->path);
    const int reason = errno;
    (void)close(fd);
    if (!written) {
        (void)unlink(key->path);
        return fail(key->path, strerror(reason), error, error_size);
    }
    return STATUS_OK;
}

bool own_key_search(struct own_key *key, const char *usual, struct text cluster,
                    bool (*fits)(void *data), void *data)
{
    char error[PATH_BYTES_MAX + 128];
    char folder[PATH_BYTES_MAX];
    const size_t size = prefix_set(key, usual, cluster);
    (void)snprintf(folder, sizeof folder, "%s", usual);
    DIR *files = size > 0 ? opendir(dirname(folder)) : NULL;
    if (files == NULL) {
        return false;
    }
    char *name = strrchr(key->path, '/') + 1;
    const size_t shared = (size_t)(key->path + size - name);
    bool found = false;
    for (const struct dirent *file; !found && (file = readdir(files)) != NULL;) {
        if (strncmp(file->d_name, name, shared) == 0 &&
            strlen(file->d_name) == shared + NAME_DIGITS) {
            memcpy(name, file->d_name, shared + NAME_DIGITS + 1);
            key->text[0] = '\0';
            found = file_read(key, error, sizeof error) == STATUS_OK && key->text[0] != '\0' &&
                    fits(data);
        }
    }
    (void)closedir(files);
    return found;
}

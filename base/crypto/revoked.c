/* Decides which keys are revoked. A line that can not be read is an error: it may mean a key. */
#include "base/crypto/revoked.h"

#include "base/limits.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { REVOKED_PATH_BYTES = PATH_BYTES_MAX + 8, REVOKED_LINE_BYTES = 256 };

static const char TOO_MANY[] = "too many revoked keys: create a new CA";

static void path_of(const char *ca_path, char path[REVOKED_PATH_BYTES])
{
    const char *slash = strrchr(ca_path, '/');
    (void)snprintf(path, REVOKED_PATH_BYTES, "%.*srevoked",
                   slash == NULL ? 0 : (int)(slash - ca_path) + 1, ca_path);
}

static enum status failed(const char *path, const char *why, char *error, size_t error_size)
{
    (void)snprintf(error, error_size, "%s: %s", path, why);
    return STATUS_TLS;
}

/* NULL, or what is wrong with it. */
static const char *line_take(const char *line, struct revoked *revoked)
{
    if (line[strspn(line, " \r\n")] == '\0') {
        return NULL;
    }
    if (revoked->count == REVOKED_KEYS_MAX) {
        return TOO_MANY;
    }
    const struct text word = {line, strcspn(line, " \r\n")};
    return digest_parse(word, &revoked->keys[revoked->count++])
               ? NULL
               : "must begin with 64 hexadecimal digits, as `payledger pki revoke` writes them";
}

enum status revoked_read(const char *ca_path, struct revoked *revoked, char *error,
                         size_t error_size)
{
    char path[REVOKED_PATH_BYTES];
    char line[REVOKED_LINE_BYTES];
    struct revoked found = {.count = 0};
    path_of(ca_path, path);
    FILE *file = fopen(path, "re");
    if (file == NULL && errno != ENOENT) {
        return failed(path, strerror(errno), error, error_size);
    }
    const char *wrong = NULL;
    uint32_t number = 0;
    if (file != NULL) {
        for (; wrong == NULL && fgets(line, sizeof(line), file) != NULL; number++) {
            wrong = line_take(line, &found);
        }
        wrong = ferror(file) ? strerror(errno) : wrong;
        (void)fclose(file);
    }
    if (wrong != NULL) {
        (void)snprintf(error, error_size, "%s:%u: %s", path, number, wrong);
        return STATUS_TLS;
    }
    *revoked = found;
    return STATUS_OK;
}

bool revoked_has(const struct revoked *revoked, const struct digest *key)
{
    for (uint32_t i = 0; i < revoked->count; i++) {
        if (digest_equal(&revoked->keys[i], key)) {
            return true;
        }
    }
    return false;
}

enum status revoked_add(const char *ca_path, const struct digest *key, uint32_t node, char *error,
                        size_t error_size)
{
    char path[REVOKED_PATH_BYTES];
    char hex[DIGEST_HEX_BYTES];
    struct revoked revoked;
    const enum status status = revoked_read(ca_path, &revoked, error, error_size);
    if (status != STATUS_OK || revoked_has(&revoked, key)) {
        return status;
    }
    path_of(ca_path, path);
    if (revoked.count == REVOKED_KEYS_MAX) {
        return failed(path, TOO_MANY, error, error_size);
    }
    digest_format(key, hex);
    FILE *file = fopen(path, "ae");
    if (file == NULL) {
        return failed(path, strerror(errno), error, error_size);
    }
    /* An editor may have left the last line without its end. */
    const bool written =
        fprintf(file, "%s%s node %u\n", ftell(file) > 0 ? "\n" : "", hex, node) > 0 &&
        fflush(file) == 0 && fsync(fileno(file)) == 0;
    return fclose(file) == 0 && written ? STATUS_OK
                                        : failed(path, strerror(errno), error, error_size);
}

uint64_t revoked_fingerprint(const struct revoked *revoked)
{
    uint64_t sum = 0;
    for (uint32_t i = 0; i < revoked->count; i++) {
        sum += get_u64(revoked->keys[i].bytes);
    }
    return sum;
}

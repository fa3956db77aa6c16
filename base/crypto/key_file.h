/*
 * The key of whoever runs a program: PAYLEDGER_KEY in the environment, else what stands in
 * ~/.config/payledger/key.
 */
#ifndef BASE_KEY_FILE_H
#define BASE_KEY_FILE_H

#include "base/crypto/key.h"
#include "base/limits.h"

struct own_key {
    char text[LOGIN_KEY_TEXT_BYTES]; /* empty: there is none */
    bool of_file;                    /* it may belong to another cluster, unlike one just given */
    char path[PATH_BYTES_MAX];       /* of the file, there or not; empty where HOME is not set */
};

/*
 * STATUS_OK also where there is no key. STATUS_INVALID: what is there is none; STATUS_IO: the file
 * can't be read, or others may read it too. Then `error` is a sentence, without the key.
 */
enum status MUST_CHECK own_key_find(struct own_key *key, char *error, size_t error_size);

/*
 * Writes key->text to key->path, for its owner alone, and makes the folders. STATUS_IO with a
 * sentence, also where there is a file already.
 */
enum status MUST_CHECK own_key_keep(const struct own_key *key, char *error, size_t error_size);

#endif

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
 * Generates a key, and saves it durably in a new file USUAL-CLUSTER-RANDOM that only its owner can
 * read. `usual` is the path that own_key_find reads. STATUS_IO with a sentence.
 */
enum status MUST_CHECK own_key_make(struct own_key *key, const char *usual, struct text cluster,
                                    char *error, size_t error_size);

/*
 * Reads into *key each key that own_key_make has saved under this cluster name, until `fits`
 * returns true. Other clusters can have the same name, so `fits` must not send the key.
 */
bool own_key_search(struct own_key *key, const char *usual, struct text cluster,
                    bool (*fits)(void *data), void *data);

#endif

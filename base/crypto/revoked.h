/*
 * Keys of nodes that were stolen: the file `revoked` beside the CA's certificate. A line begins
 * with the SHA-256 of a public key, in hexadecimal; what follows is for people. It names keys,
 * since a renewed certificate has the same one; and it never ends, as a CRL would, which then locks
 * all out.
 */
#ifndef BASE_REVOKED_H
#define BASE_REVOKED_H

#include "base/crypto/crypto.h"

enum { REVOKED_KEYS_MAX = 64 }; /* with more thefts it is time for another CA */

struct revoked {
    struct digest keys[REVOKED_KEYS_MAX];
    uint32_t count;
};

/* None where there is no such file. STATUS_TLS with a sentence that names file and line. */
enum status MUST_CHECK revoked_read(const char *ca_path, struct revoked *revoked, char *error,
                                    size_t error_size);
bool revoked_has(const struct revoked *revoked, const struct digest *key);

/* Adds a node's key, durably; one that is there is fine. STATUS_TLS with a sentence. */
enum status MUST_CHECK revoked_add(const char *ca_path, const struct digest *key, uint32_t node,
                                   char *error, size_t error_size);

/* A number that is equal for lists of the same keys, in any order. */
uint64_t revoked_fingerprint(const struct revoked *revoked);

#endif

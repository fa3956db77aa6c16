/*
 * Computes the digest of an entry's records. Records with metadata are costly to hash, and that
 * needs no ledger state, so a second thread can do it while the next commands are executed. The
 * digest is the same whichever thread hashes what. Only one thread may call these functions.
 */
#ifndef LEDGER_RECORD_HASHER_H
#define LEDGER_RECORD_HASHER_H

#include "base/crypto/crypto.h"

struct record_hasher;

enum status MUST_CHECK record_hasher_open(struct record_hasher **hasher);
/* Starts the second thread, at most once. If that fails, the caller keeps hashing everything. */
void record_hasher_start(struct record_hasher *hasher);
/* NULL is fine. */
void record_hasher_close(struct record_hasher *hasher);

/* Begins after the digest of the previous entry. It drops a digest that was not ended. */
void record_hasher_begin(struct record_hasher *hasher, const struct digest *previous);
/* The record need not outlive the call. */
void record_hasher_add(struct record_hasher *hasher, struct text record);
struct digest record_hasher_end(struct record_hasher *hasher);

#endif

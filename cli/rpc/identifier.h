/*
 * Ids of payments. A payment's id is its idempotency key: whoever may send again must know it
 * before sending first.
 */
#ifndef CLIENT_IDENTIFIER_H
#define CLIENT_IDENTIFIER_H

#include "base/crypto/crypto.h"
#include "ledger/model/types.h"

/* A fresh UUIDv7 (RFC 9562, 5.7): milliseconds since 1970, then random bits. */
struct uuid identifier_fresh(int64_t wall_ns);

enum { IDENTIFIER_PREFIX_BYTES = 6 };

/*
 * A UUIDv8 (RFC 9562, 5.8) of a payment that is known by what it pays: its content, its number
 * among equal ones, and the attempt, both from 0. It begins with what related payments share.
 */
struct uuid identifier_derived(const uint8_t prefix[IDENTIFIER_PREFIX_BYTES],
                               const struct digest *content, uint32_t number, uint32_t attempt);

/* The UUIDv8 that release ce315c18 gave to a line of a batch file; lines count from 1. */
struct uuid identifier_by_line(struct text name, uint64_t line, struct text text);

#endif

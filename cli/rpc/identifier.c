/*
 * Makes the ids of payments that were given none: fresh ones, or for a file's lines those that
 * follow from what they pay.
 */
#include "cli/rpc/identifier.h"

#include "base/check.h"

#include <string.h>

/* Sets the version and the variant (RFC 9562, 4). */
static void identifier_mark(struct uuid *uuid, uint8_t version)
{
    uuid->bytes[6] = (uint8_t)((uuid->bytes[6] & 0x0f) | (version << 4));
    uuid->bytes[8] = (uint8_t)((uuid->bytes[8] & 0x3f) | 0x80);
}

struct uuid identifier_fresh(int64_t wall_ns)
{
    assert(wall_ns >= 0);
    struct uuid uuid;
    random_bytes(uuid.bytes, sizeof(uuid.bytes));
    const uint64_t ms = (uint64_t)wall_ns / 1000000;
    for (int i = 0; i < 6; i++) {
        uuid.bytes[i] = (uint8_t)(ms >> (8 * (5 - i)));
    }
    identifier_mark(&uuid, 7);
    return uuid;
}

struct uuid identifier_derived(const uint8_t prefix[IDENTIFIER_PREFIX_BYTES],
                               const struct digest *content, uint32_t number, uint32_t attempt)
{
    uint8_t all[DIGEST_BYTES + 8];
    memcpy(all, content->bytes, DIGEST_BYTES);
    put_u32(all + DIGEST_BYTES, number);
    put_u32(all + DIGEST_BYTES + 4, attempt);
    const struct digest digest = digest_of(all, sizeof(all));
    struct uuid uuid;
    memcpy(uuid.bytes, digest.bytes, sizeof(uuid.bytes));
    memcpy(uuid.bytes, prefix, IDENTIFIER_PREFIX_BYTES);
    identifier_mark(&uuid, 8);
    return uuid;
}

struct uuid identifier_by_line(struct text name, uint64_t line, struct text text)
{
    uint8_t all[2 * DIGEST_BYTES + 8];
    const struct digest of_name = digest_of(name.data, name.size);
    const struct digest of_text = digest_of(text.data, text.size);
    memcpy(all, of_name.bytes, DIGEST_BYTES);
    memcpy(all + DIGEST_BYTES, of_text.bytes, DIGEST_BYTES);
    put_u64(all + 2 * DIGEST_BYTES, line);
    const struct digest digest = digest_of(all, sizeof(all));
    struct uuid uuid;
    memcpy(uuid.bytes, digest.bytes, sizeof(uuid.bytes));
    identifier_mark(&uuid, 8);
    return uuid;
}

/*
 * Digests by OpenSSL, random bytes by the kernel. A digest that can not be computed is a broken
 * installation, not an operating error: the process stops.
 *
 * SHA-256 uses the deprecated direct interface. EVP allocates a context for every digest, which
 * costs more than hashing a payment's metadata.
 */
#define OPENSSL_SUPPRESS_DEPRECATED

#include "base/crypto/crypto.h"

#include "base/check.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/sha.h>

enum { HASHER_STAGED_BYTES = 2048 };

static_assert(DIGEST_BYTES == SHA256_DIGEST_LENGTH, "a digest is a SHA-256");

struct hasher {
    SHA256_CTX context;
    /* Short pieces are joined here: OpenSSL is much faster on whole blocks. */
    size_t staged_size;
    uint8_t staged[HASHER_STAGED_BYTES];
};

enum status hasher_open(struct hasher **hasher)
{
    assert(hasher != NULL);
    struct hasher *made = malloc(sizeof *made);
    if (made == NULL) {
        return STATUS_NO_MEMORY;
    }
    *hasher = made;
    return STATUS_OK;
}

void hasher_close(struct hasher *hasher)
{
    free(hasher);
}

void hasher_begin(struct hasher *hasher)
{
    assert(hasher != NULL);
    int result = SHA256_Init(&hasher->context);
    assert(result == 1);
    hasher->staged_size = 0;
}

static void hasher_update(struct hasher *hasher, const void *data, size_t size)
{
    int result = SHA256_Update(&hasher->context, data, size);
    assert(result == 1);
}

void hasher_add(struct hasher *hasher, const void *data, size_t size)
{
    assert(hasher != NULL);
    assert(data != NULL || size == 0);
    if (size > HASHER_STAGED_BYTES - hasher->staged_size) {
        hasher_update(hasher, hasher->staged, hasher->staged_size);
        hasher->staged_size = 0;
    }
    if (size > HASHER_STAGED_BYTES) {
        hasher_update(hasher, data, size);
    } else if (size > 0) {
        memcpy(hasher->staged + hasher->staged_size, data, size);
        hasher->staged_size += size;
    }
}

struct digest hasher_end(struct hasher *hasher)
{
    assert(hasher != NULL);
    struct digest digest;
    hasher_update(hasher, hasher->staged, hasher->staged_size);
    int result = SHA256_Final(digest.bytes, &hasher->context);
    assert(result == 1);
    return digest;
}

struct digest digest_of(const void *data, size_t size)
{
    assert(data != NULL || size == 0);
    struct digest digest;
    SHA256_CTX context;
    const bool done = SHA256_Init(&context) == 1 && SHA256_Update(&context, data, size) == 1 &&
                      SHA256_Final(digest.bytes, &context) == 1;
    assert(done);
    return digest;
}

bool digest_equal(const struct digest *a, const struct digest *b)
{
    assert(a != NULL && b != NULL);
    return CRYPTO_memcmp(a->bytes, b->bytes, DIGEST_BYTES) == 0;
}

void digest_format(const struct digest *digest, char text[DIGEST_HEX_BYTES])
{
    static const char digits[] = "0123456789abcdef";
    assert(digest != NULL && text != NULL);
    for (size_t i = 0; i < DIGEST_BYTES; i++) {
        text[2 * i] = digits[digest->bytes[i] >> 4];
        text[2 * i + 1] = digits[digest->bytes[i] & 15];
    }
    text[2 * DIGEST_BYTES] = '\0';
}

bool digest_parse(struct text text, struct digest *digest)
{
    static const char digits[] = "0123456789abcdef";
    uint8_t bytes[DIGEST_BYTES] = {0};
    if (text.size != 2 * DIGEST_BYTES) {
        return false;
    }
    for (size_t i = 0; i < text.size; i++) {
        const char *digit = memchr(digits, text.data[i], sizeof digits - 1);
        if (digit == NULL) {
            return false;
        }
        bytes[i / 2] = (uint8_t)(bytes[i / 2] << 4 | (digit - digits));
    }
    memcpy(digest->bytes, bytes, DIGEST_BYTES);
    return true;
}

void random_bytes(void *data, size_t size)
{
    assert(data != NULL || size == 0);
    size_t done = 0;
    while (done < size) {
        ssize_t result = getrandom((uint8_t *)data + done, size - done, 0);
        assert(result >= 0 || errno == EINTR);
        done += result > 0 ? (size_t)result : 0;
    }
}

void websocket_accept_key(struct text key, char text[29])
{
    static const char guid[] = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
    enum { SHA1_BYTES = 20, KEY_BYTES_MAX = 256 };
    assert(key.size <= KEY_BYTES_MAX);
    uint8_t joined[KEY_BYTES_MAX + sizeof guid];
    if (key.size > 0) {
        memcpy(joined, key.data, key.size);
    }
    memcpy(joined + key.size, guid, sizeof guid - 1);
    uint8_t sha1[SHA1_BYTES];
    unsigned size = 0;
    int result = EVP_Digest(joined, key.size + sizeof guid - 1, sha1, &size, EVP_sha1(), NULL);
    assert(result == 1 && size == SHA1_BYTES);
    base64_write(sha1, SHA1_BYTES, text, 29);
}

void base64_write(const uint8_t *bytes, size_t size, char *text, size_t text_size)
{
    assert(text_size == (size + 2) / 3 * 4 + 1);
    (void)EVP_EncodeBlock((unsigned char *)text, bytes, (int)size);
}

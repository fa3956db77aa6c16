/*
 * The form of keys, and how clients send them in a header. All of it comes from strangers: what has
 * another length than a key is refused before it is looked at.
 */
#include "base/crypto/key.h"

#include "base/check.h"

#include <string.h>
#include <strings.h>

#define KEY_PREFIX "plk1_"

/* A name, which means nothing and may be a mail address; a colon; the key. */
enum { BASIC_NAME_BYTES_MAX = 256, BASIC_BYTES_MAX = BASIC_NAME_BYTES_MAX + 1 + LOGIN_KEY_BYTES };

static const char url_digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

/* -1: none. The alphabets differ in the last two (RFC 4648, 4 and 5). */
static int digit_value(char c)
{
    const char *at = c == '\0' ? NULL : strchr(url_digits, c == '+' ? '-' : c == '/' ? '_' : c);
    return at == NULL ? -1 : (int)(at - url_digits);
}

bool key_fingerprint(struct text key, struct digest *fingerprint)
{
    const size_t prefix = strlen(KEY_PREFIX);
    if (key.size != LOGIN_KEY_BYTES || memcmp(key.data, KEY_PREFIX, prefix) != 0) {
        return false;
    }
    for (size_t i = prefix; i < key.size; i++) {
        if (key.data[i] == '+' || key.data[i] == '/' || digit_value(key.data[i]) < 0) {
            return false;
        }
    }
    *fingerprint = digest_of(key.data, key.size);
    return true;
}

/* Returns how many bytes the text says; 0 where it is no base64 or says more than there is room. */
static size_t base64_read(struct text text, uint8_t room[BASIC_BYTES_MAX])
{
    while (text.size > 0 && text.data[text.size - 1] == '=') {
        text.size--;
    }
    const size_t size = text.size * 3 / 4;
    uint32_t group = 0;
    if (size > BASIC_BYTES_MAX || text.size % 4 == 1) {
        return 0;
    }
    for (size_t i = 0; i < text.size; i++) {
        const int value = digit_value(text.data[i]);
        if (value < 0) {
            return 0;
        }
        group = group << 6 | (uint32_t)value;
        if (i % 4 > 0) {
            room[i / 4 * 3 + i % 4 - 1] = (uint8_t)(group >> (6 - 2 * (i % 4)));
        }
    }
    return size;
}

/* RFC 7617, 2 has no colon in a name, but users are called carol:bot. A key has none. */
static bool basic_read(struct text text, struct digest *fingerprint)
{
    uint8_t room[BASIC_BYTES_MAX];
    const size_t size = base64_read(text, room);
    const uint8_t *colon = size == 0 ? NULL : memrchr(room, ':', size);
    bool good = false;
    if (colon != NULL) {
        const size_t begin = (size_t)(colon - room) + 1;
        const struct text key = {.data = (const char *)room + begin, .size = size - begin};
        good = key_fingerprint(key, fingerprint);
    }
    explicit_bzero(room, sizeof room);
    return good;
}

/* "Scheme rest": steps over the scheme, in any case, and the blanks behind it. */
static bool scheme_skip(struct text *header, const char *scheme)
{
    const size_t size = strlen(scheme);
    if (header->size <= size || strncasecmp(header->data, scheme, size) != 0 ||
        header->data[size] != ' ') {
        return false;
    }
    size_t used = size;
    while (used < header->size && header->data[used] == ' ') {
        used++;
    }
    header->data += used;
    header->size -= used;
    return true;
}

bool key_authorization(struct text header, struct digest *fingerprint)
{
    assert(header.data != NULL && fingerprint != NULL);
    if (scheme_skip(&header, "Bearer")) {
        return key_fingerprint(header, fingerprint);
    }
    return scheme_skip(&header, "Basic") && basic_read(header, fingerprint);
}

void key_draw(char key[LOGIN_KEY_TEXT_BYTES])
{
    uint8_t bytes[DIGEST_BYTES + 1] = {0}; /* one zero makes the last group whole */
    const size_t prefix = strlen(KEY_PREFIX);
    random_bytes(bytes, DIGEST_BYTES);
    memcpy(key, KEY_PREFIX, prefix);
    for (size_t i = 0; i + prefix < LOGIN_KEY_BYTES; i++) {
        const size_t at = i * 6 / 8;
        const uint32_t pair = (uint32_t)bytes[at] << 8 | bytes[at + 1];
        key[prefix + i] = url_digits[pair >> (10 - i * 6 % 8) & 63];
    }
    key[LOGIN_KEY_BYTES] = '\0';
    explicit_bzero(bytes, sizeof bytes);
}

/*
 * Characters, escapes and integers of JSON text.
 */
#include "base/text/json_text.h"

#include "base/check.h"

#include <string.h>

/* A word with this byte eight times. */
#define EACH_BYTE(byte) (UINT64_C(0x0101010101010101) * (byte))

/*
 * Eight bytes at a time: a subtraction sets the top bit of each byte that is too small. What it
 * borrows can mark later bytes, too, but never one before the first that is meant.
 */
size_t json_plain_size(struct text text)
{
    const uint8_t *bytes = (const uint8_t *)text.data;
    size_t size = 0;
    for (; text.size - size >= sizeof(uint64_t); size += sizeof(uint64_t)) {
        const uint64_t word = get_u64(bytes + size);
        const uint64_t control = word - EACH_BYTE(0x20);
        const uint64_t quote = (word ^ EACH_BYTE('"')) - EACH_BYTE(1);
        const uint64_t backslash = (word ^ EACH_BYTE('\\')) - EACH_BYTE(1);
        const uint64_t marked = (word | control | quote | backslash) & EACH_BYTE(0x80);
        if (marked != 0) {
            return size + (size_t)__builtin_ctzll(marked) / 8;
        }
    }
    while (size < text.size && bytes[size] >= 0x20 && bytes[size] < 0x80 && bytes[size] != '"' &&
           bytes[size] != '\\') {
        size++;
    }
    return size;
}

bool json_is_digit(char c)
{
    return c >= '0' && c <= '9';
}

size_t json_utf8_sequence(const char *at, const char *end)
{
    assert(at < end);
    unsigned char lead = (unsigned char)at[0];
    size_t size = lead >= 0xF0 ? 4 : lead >= 0xE0 ? 3 : 2;
    if (lead < 0xC2 || lead > 0xF4 || (size_t)(end - at) < size) {
        return 0;
    }
    /* The second byte carries the rules against overlong forms, surrogates and > U+10FFFF. */
    unsigned char low = lead == 0xE0 ? 0xA0 : lead == 0xF0 ? 0x90 : 0x80;
    unsigned char high = lead == 0xED ? 0x9F : lead == 0xF4 ? 0x8F : 0xBF;
    unsigned char second = (unsigned char)at[1];
    if (second < low || second > high) {
        return 0;
    }
    for (size_t i = 2; i < size; i++) {
        if (((unsigned char)at[i] & 0xC0) != 0x80) {
            return 0;
        }
    }
    return size;
}

uint32_t json_utf8_character(const char *at, const char *end, size_t *size)
{
    const unsigned char lead = (unsigned char)*at;
    *size = lead < 0x80 ? 1 : json_utf8_sequence(at, end);
    assert(*size > 0); /* it is well-formed */
    static const uint8_t lead_bits[] = {0, 0x7F, 0x1F, 0x0F, 0x07};
    uint32_t character = lead & lead_bits[*size];
    for (size_t i = 1; i < *size; i++) {
        character = character << 6 | ((unsigned char)at[i] & 0x3F);
    }
    return character;
}

bool json_is_control(uint32_t character)
{
    static const struct {
        uint32_t first, last;
    } spans[] = {
        {0x00, 0x1F},     {0x7F, 0x9F},     {0x061C, 0x061C},
        {0x200E, 0x200F}, {0x2028, 0x202E}, {0x2066, 0x2069},
    };
    for (size_t i = 0; i < ARRAY_COUNT(spans); i++) {
        if (character >= spans[i].first && character <= spans[i].last) {
            return true;
        }
    }
    return false;
}

bool json_utf8_valid(struct text text)
{
    const char *at = text.data;
    const char *end = text.data + text.size;
    while (at < end) {
        if (end - at >= 8 && (get_u64((const uint8_t *)at) & EACH_BYTE(0x80)) == 0) {
            at += 8;
            continue;
        }
        size_t size = (unsigned char)*at < 0x80 ? 1 : json_utf8_sequence(at, end);
        if (size == 0) {
            return false;
        }
        at += size;
    }
    return true;
}

int json_hex_value(char c)
{
    return json_is_digit(c)       ? c - '0'
           : c >= 'a' && c <= 'f' ? c - 'a' + 10
           : c >= 'A' && c <= 'F' ? c - 'A' + 10
                                  : -1;
}

/* The four hexadecimal digits at `at`; false where they are not there. */
static bool hex4_read(const char *at, const char *end, uint32_t *value)
{
    if (end - at < 4) {
        return false;
    }
    uint32_t result = 0;
    for (size_t i = 0; i < 4; i++) {
        const int digit = json_hex_value(at[i]);
        if (digit < 0) {
            return false;
        }
        result = result * 16 + (uint32_t)digit;
    }
    *value = result;
    return true;
}

size_t json_escape_read(const char *at, const char *end, uint32_t *character)
{
    assert(at < end && *at == '\\');
    if (end - at < 2) {
        return 0;
    }
    static const char letters[] = "\"\\/bfnrt";
    static const char meanings[] = "\"\\/\b\f\n\r\t";
    const char *letter = at[1] == 0 ? NULL : strchr(letters, at[1]);
    if (letter != NULL) {
        *character = (unsigned char)meanings[letter - letters];
        return 2;
    }
    uint32_t high = 0;
    if (at[1] != 'u' || !hex4_read(at + 2, end, &high) || high == 0) {
        return 0;
    }
    if (high < 0xD800 || high > 0xDFFF) {
        *character = high;
        return 6;
    }
    uint32_t low = 0;
    if (high > 0xDBFF || end - at < 12 || at[6] != '\\' || at[7] != 'u' ||
        !hex4_read(at + 8, end, &low) || low < 0xDC00 || low > 0xDFFF) {
        return 0;
    }
    *character = 0x10000 + ((high - 0xD800) << 10) + (low - 0xDC00);
    return 12;
}

size_t json_utf8_put(char bytes[4], uint32_t character)
{
    assert(character > 0 && character <= 0x10FFFF);
    if (character < 0x80) {
        bytes[0] = (char)character;
        return 1;
    }
    const size_t size = character < 0x800 ? 2 : character < 0x10000 ? 3 : 4;
    static const uint8_t leads[] = {0, 0, 0xC0, 0xE0, 0xF0};
    for (size_t i = size - 1; i > 0; i--) {
        bytes[i] = (char)(0x80 | (character & 0x3F));
        character >>= 6;
    }
    bytes[0] = (char)(leads[size] | character);
    return size;
}

void json_utf8_write(struct buffer *out, uint32_t character)
{
    char bytes[4];
    write_bytes(out, bytes, json_utf8_put(bytes, character));
}

size_t json_shorten(struct text json, size_t size_max, char *out)
{
    const char *end = json.data + json.size;
    size_t size = 0;
    size_t taken = 0;
    bool quoted = false;
    for (const char *at = json.data; at < end; at += taken) {
        char utf8[4];
        struct text piece = {at, 1};
        taken = 1;
        if (quoted && *at == '\\') {
            uint32_t character = 0;
            taken = json_escape_read(at, end, &character);
            assert(taken > 0);
            const bool stands = character >= 0x20 && character != '"' && character != '\\';
            piece = stands ? (struct text){utf8, json_utf8_put(utf8, character)}
                           : (struct text){at, taken};
        } else if (*at == '"') {
            quoted = !quoted;
        } else if (!quoted && (*at == ' ' || *at == '\n' || *at == '\r' || *at == '\t')) {
            continue;
        }
        if (piece.size > size_max - size) {
            return 0;
        }
        memcpy(out + size, piece.data, piece.size);
        size += piece.size;
    }
    return size;
}

bool json_is_integer(struct text number)
{
    const size_t sign = number.size > 0 && number.data[0] == '-' ? 1 : 0;
    if (number.size == sign || (number.data[sign] == '0' && number.size > sign + 1)) {
        return false;
    }
    for (size_t i = sign; i < number.size; i++) {
        if (!json_is_digit(number.data[i])) {
            return false;
        }
    }
    return true;
}

bool json_integer_parse(struct text number, int64_t *value)
{
    size_t sign = number.size > 0 && number.data[0] == '-' ? 1 : 0;
    size_t digits = number.size - sign;
    /* 2^53 has 16 digits. */
    if (digits == 0 || digits > 16 || (number.data[sign] == '0' && digits > 1)) {
        return false;
    }
    int64_t result = 0;
    for (size_t i = sign; i < number.size; i++) {
        if (!json_is_digit(number.data[i])) {
            return false;
        }
        result = result * 10 + (number.data[i] - '0');
    }
    if (result > JSON_INTEGER_MAX) {
        return false;
    }
    *value = sign == 1 ? -result : result;
    return true;
}

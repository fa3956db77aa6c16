/*
 * Characters, escapes and integers inside JSON text.
 */
#ifndef BASE_JSON_TEXT_H
#define BASE_JSON_TEXT_H

#include "base/bytes.h"

/* Integers are exact in every client's arithmetic up to 2^53. */
#define JSON_INTEGER_MAX ((int64_t)1 << 53)

bool json_is_digit(char c);
/* Of a hexadecimal digit, in either case; -1: it is none. */
int json_hex_value(char c);

/* How many bytes at the text's beginning are ASCII that stands for itself inside a string. */
size_t json_plain_size(struct text text);

/* The length of the well-formed UTF-8 sequence of two to four bytes at `at`; 0 where it is none. */
size_t json_utf8_sequence(const char *at, const char *end);

/* The character at `at` of a text that is well-formed; *size is its bytes. */
uint32_t json_utf8_character(const char *at, const char *end, size_t *size);

/* Whether it acts on others: Unicode's categories Cc, Zl and Zp, and the property Bidi_Control. */
bool json_is_control(uint32_t character);

/*
 * The escape that starts with the backslash at `at`: its length in the source and the character it
 * stands for. 0 where it is none, or where it stands for U+0000 or half a surrogate pair.
 */
size_t json_escape_read(const char *at, const char *end, uint32_t *character);

/* A character other than U+0000 as UTF-8: how many bytes it takes. */
size_t json_utf8_put(char bytes[4], uint32_t character);
void json_utf8_write(struct buffer *out, uint32_t character);

/*
 * Writes valid JSON without blanks, and with characters in place of their escapes where JSON lets
 * them stand. Returns its size; 0 where that is more than size_max. `out` has room for size_max.
 */
size_t json_shorten(struct text json, size_t size_max, char *out);

/* True where the bytes are well-formed UTF-8 (RFC 3629). */
bool json_utf8_valid(struct text text);

/* Whether a text is a JSON number written as an integer, however long: -?(0|[1-9][0-9]*). */
bool json_is_integer(struct text number);

/*
 * The exact integer that a JSON number's source text says: -?(0|[1-9][0-9]*), within 2^53 either
 * way ("7.0" and "1e3" are not integers here). False on anything else.
 */
bool json_integer_parse(struct text number, int64_t *value);

#endif

/*
 * Two JSON texts, with a zero between them: whether they are the same does not depend on their
 * order, each is the same as itself, and a valid one is the same after it was written anew with
 * blanks, escapes and its first member last.
 */
#include "base/check.h"
#include "base/text/json_same.h"
#include "gateway/json/json.h"

#include <stdio.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { FUZZ_BYTES_MAX = METADATA_BYTES_MAX / 8, LONG_EXPONENT = 17 };

/* A text under way: what stands at its next byte. */
struct walk {
    bool in_string, escaped;
    int depth;
    int exponent; /* digits since the letter e */
    bool long_exponent;
};

static void walk_on(struct walk *walk, char c)
{
    if (walk->in_string) {
        walk->in_string = walk->escaped || c != '"';
        walk->escaped = !walk->escaped && c == '\\';
        return;
    }
    walk->in_string = c == '"';
    walk->depth += (c == '{' || c == '[') - (c == '}' || c == ']');
    if (c == 'e' || c == 'E') {
        walk->exponent = 1;
    } else if (walk->exponent > 0 && json_is_digit(c)) {
        walk->exponent++;
    } else if (c != '+' && c != '-') {
        walk->exponent = 0;
    }
    walk->long_exponent = walk->long_exponent || walk->exponent > LONG_EXPONENT;
}

/* A blank before each mark, and letters of strings as escapes. */
static void write_anew(struct buffer *out, struct text text, struct walk *walk)
{
    for (size_t i = 0; i < text.size; i++) {
        const char c = text.data[i];
        const bool letter = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
        /* The four digits behind \u are none of their own. */
        const bool plain = walk->in_string && !walk->escaped && memchr(text.data, '\\', i) == NULL;
        if (plain && letter) {
            write_format(out, "\\u%04x", (unsigned)c);
        } else if (!walk->in_string && strchr("{}[],:", c) != NULL) {
            write_format(out, " %c\n", c);
        } else {
            write_u8(out, (uint8_t)c);
        }
        walk_on(walk, c);
    }
}

/* Where the first member or element ends with a comma; 0 where there is none. */
static size_t first_end(struct text text)
{
    struct walk walk = {.depth = 0};
    for (size_t i = 0; i < text.size; i++) {
        if (!walk.in_string && walk.depth == 1 && text.data[i] == ',') {
            return i;
        }
        walk_on(&walk, text.data[i]);
    }
    return 0;
}

static void check_anew(struct text text)
{
    struct walk walk = {.depth = 0};
    struct buffer out;
    buffer_init(&out, 8 * METADATA_BYTES_MAX);
    write_anew(&out, text, &walk);
    const struct text anew = {.data = (const char *)out.data, .size = out.size};
    assert(walk.long_exponent || json_same(text, anew));
    buffer_clear(&out);
    const size_t comma = first_end(text);
    const char *open = memchr(text.data, '{', text.size);
    const char *close = text.data + text.size;
    while (close > text.data && *--close != '}') {
    }
    if (comma > 0 && open != NULL && strspn(text.data, " \t\r\n") == (size_t)(open - text.data)) {
        write_u8(&out, '{');
        write_bytes(&out, text.data + comma + 1, (size_t)(close - (text.data + comma + 1)));
        write_u8(&out, ',');
        write_bytes(&out, open + 1, (size_t)(text.data + comma - (open + 1)));
        write_u8(&out, '}');
        const struct text turned = {.data = (const char *)out.data, .size = out.size};
        assert(walk.long_exponent || json_same(text, turned));
    }
    buffer_deinit(&out);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size == 0 || size > FUZZ_BYTES_MAX) {
        return 0;
    }
    char copy[FUZZ_BYTES_MAX + 1];
    memcpy(copy, data, size);
    copy[size] = '\0';
    const size_t first = strlen(copy);
    const struct text a = {.data = copy, .size = first};
    const struct text b = {.data = copy + first + (first < size ? 1 : 0),
                           .size = first < size ? size - first - 1 : 0};
    assert(json_same(a, a) && json_same(b, b));
    assert(json_same(a, b) == json_same(b, a));
    struct json_scan scan;
    json_scan_init(&scan, FUZZ_BYTES_MAX, FUZZ_BYTES_MAX);
    if (json_check(&scan, a) == CODE_OK) {
        check_anew(a);
    }
    json_scan_deinit(&scan);
    return 0;
}

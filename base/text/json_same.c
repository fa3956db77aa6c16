/*
 * Each text is written in the one form that all texts of its value share, and the forms are
 * compared as bytes. In that form members stand in the order of their keys, strings have no escapes
 * and end with a zero, and a number is its digits without zeros at either end, with a power of ten.
 */
#include "base/text/json_same.h"

#include "base/check.h"
#include "base/limits.h"
#include "base/text/json_text.h"

#include <stdlib.h>
#include <string.h>

enum {
    /* A form is longer than its text only by the powers of ten: 1.2 becomes 12e-1. */
    FORM_BYTES_MAX = 2 * METADATA_BYTES_MAX,
    MEMBERS_MAX = METADATA_BYTES_MAX / 5 /* the shortest is "":0, */
};

static_assert(JSON_EXPONENT_DIGITS_MAX <= 17, "with some thousands more they fit 64 bits");

struct frame {
    bool is_object;
    uint32_t members_begin; /* its members on the stack of members */
};

struct form {
    const char *at, *end; /* what is left of the text */
    bool failed;
    uint32_t depth;
    uint32_t members_count;
    size_t size;
    struct frame frames[JSON_DEPTH_MAX];
    struct text members[MEMBERS_MAX]; /* of the open objects: where their forms begin */
    char bytes[FORM_BYTES_MAX];
};

static void put(struct form *form, char byte)
{
    if (form->size == sizeof form->bytes) {
        form->failed = true;
        return;
    }
    form->bytes[form->size++] = byte;
}

/* ---- tokens --------------------------------------------------------------------------------- */

static char next(struct form *form)
{
    while (form->at < form->end &&
           (*form->at == ' ' || *form->at == '\n' || *form->at == '\r' || *form->at == '\t')) {
        form->at++;
    }
    return form->at < form->end ? *form->at : '\0';
}

static bool mark_take(struct form *form, char mark)
{
    if (next(form) != mark) {
        return false;
    }
    form->at++;
    return true;
}

static bool string_take(struct form *form)
{
    if (!mark_take(form, '"')) {
        return false;
    }
    put(form, '"');
    while (form->at < form->end && *form->at != '"') {
        if ((unsigned char)*form->at < 0x20) {
            return false;
        }
        if (*form->at != '\\') {
            put(form, *form->at++);
            continue;
        }
        uint32_t character = 0;
        const size_t size = json_escape_read(form->at, form->end, &character);
        if (size == 0) {
            return false;
        }
        char utf8[4];
        const size_t utf8_size = json_utf8_put(utf8, character);
        for (size_t i = 0; i < utf8_size; i++) {
            put(form, utf8[i]);
        }
        form->at += size;
    }
    put(form, '\0');
    return mark_take(form, '"');
}

/* Appends digits but for zeros in front of the first other one; how many there were. */
static int64_t digits_take(struct form *form, size_t begin)
{
    const char *first = form->at;
    while (form->at < form->end && json_is_digit(*form->at)) {
        if (*form->at != '0' || form->size > begin) {
            put(form, *form->at);
        }
        form->at++;
    }
    return form->at - first;
}

/* What follows the letter e; false where it is no number, or too long a one. */
static bool exponent_take(struct form *form, int64_t *exponent)
{
    const bool negative = form->at < form->end && *form->at == '-';
    if (form->at < form->end && (*form->at == '-' || *form->at == '+')) {
        form->at++;
    }
    const char *first = form->at;
    int64_t value = 0;
    uint32_t digits = 0;
    while (form->at < form->end && json_is_digit(*form->at)) {
        digits += digits > 0 || *form->at != '0' ? 1 : 0;
        if (digits > JSON_EXPONENT_DIGITS_MAX) {
            return false;
        }
        value = value * 10 + (*form->at++ - '0');
    }
    *exponent += negative ? -value : value;
    return form->at > first;
}

static bool number_take(struct form *form)
{
    const size_t sign_at = form->size;
    if (*form->at == '-') {
        put(form, *form->at++);
    }
    const size_t begin = form->size;
    const bool zero_first = form->at < form->end && *form->at == '0';
    const int64_t whole = digits_take(form, begin);
    if (whole == 0 || (zero_first && whole > 1)) {
        return false;
    }
    int64_t exponent = 0;
    if (form->at < form->end && *form->at == '.') {
        form->at++;
        exponent = -digits_take(form, begin);
        if (exponent == 0) {
            return false;
        }
    }
    if (form->at < form->end && (*form->at == 'e' || *form->at == 'E')) {
        form->at++;
        if (!exponent_take(form, &exponent)) {
            return false;
        }
    }
    while (form->size > begin && form->bytes[form->size - 1] == '0') {
        form->size--;
        exponent++;
    }
    if (form->size == begin) {
        form->size = sign_at;
        put(form, '0');
        exponent = 0;
    }
    if (exponent != 0) {
        put(form, exponent < 0 ? '-' : '+');
    }
    for (uint64_t rest = (uint64_t)(exponent < 0 ? -exponent : exponent); rest > 0; rest /= 10) {
        put(form, (char)('0' + (int)(rest % 10))); /* from its last digit: nobody reads it */
    }
    put(form, '\0');
    return true;
}

static bool word_take(struct form *form)
{
    static const char *const words[] = {"true", "false", "null"};
    for (size_t i = 0; i < ARRAY_COUNT(words); i++) {
        const size_t size = strlen(words[i]);
        if ((size_t)(form->end - form->at) >= size && memcmp(form->at, words[i], size) == 0) {
            put(form, words[i][0]);
            form->at += size;
            return true;
        }
    }
    return false;
}

/* ---- containers ----------------------------------------------------------------------------- */

/* Members begin with their key, which ends with a zero. */
static int member_compare(const void *a, const void *b)
{
    return strcmp(((const struct text *)a)->data, ((const struct text *)b)->data);
}

/* Puts the members of the object that ends here in order. */
static void members_sort(struct form *form, uint32_t members_begin)
{
    struct text *members = &form->members[members_begin];
    const uint32_t count = form->members_count - members_begin;
    form->members_count = members_begin;
    if (count == 0 || form->failed) {
        return;
    }
    char *begin = &form->bytes[members[0].data - form->bytes];
    const size_t size = (size_t)(&form->bytes[form->size] - begin);
    for (uint32_t i = 0; i < count; i++) {
        const char *end = i + 1 < count ? members[i + 1].data : begin + size;
        members[i].size = (size_t)(end - members[i].data);
    }
    qsort(members, count, sizeof *members, member_compare);
    char sorted[FORM_BYTES_MAX];
    size_t at = 0;
    for (uint32_t i = 0; i < count; i++) {
        form->failed = form->failed || (i > 0 && member_compare(&members[i - 1], &members[i]) == 0);
        memcpy(sorted + at, members[i].data, members[i].size);
        at += members[i].size;
    }
    assert(at == size);
    memcpy(begin, sorted, size);
}

/* The end of the innermost container, where it stands here. */
static bool end_take(struct form *form)
{
    assert(form->depth > 0);
    const struct frame *frame = &form->frames[form->depth - 1];
    const char mark = frame->is_object ? '}' : ']';
    if (!mark_take(form, mark)) {
        return false;
    }
    if (frame->is_object) {
        members_sort(form, frame->members_begin);
    }
    put(form, mark);
    form->depth--;
    return true;
}

static bool key_take(struct form *form)
{
    if (form->members_count == MEMBERS_MAX) {
        return false;
    }
    form->members[form->members_count++] = (struct text){.data = &form->bytes[form->size]};
    return string_take(form) && mark_take(form, ':');
}

/* A value, or the begin of a container. */
static bool value_take(struct form *form, bool *opened)
{
    const char c = next(form);
    *opened = c == '{' || c == '[';
    if (*opened) {
        if (form->depth == JSON_DEPTH_MAX) {
            return false;
        }
        form->frames[form->depth++] =
            (struct frame){.is_object = c == '{', .members_begin = form->members_count};
        form->at++;
        put(form, c);
        return true;
    }
    if (c == '"') {
        return string_take(form);
    }
    return c == '-' || json_is_digit(c) ? number_take(form) : word_take(form);
}

/* False where the text has no form. */
static bool form_make(struct form *form, struct text text)
{
    form->at = text.data;
    form->end = text.data + text.size;
    form->failed = false;
    form->depth = 0;
    form->members_count = 0;
    form->size = 0;
    do {
        const bool in_object = form->depth > 0 && form->frames[form->depth - 1].is_object;
        bool opened = false;
        if ((in_object && !key_take(form)) || !value_take(form, &opened)) {
            return false;
        }
        if (opened && !end_take(form)) {
            continue; /* with its first value */
        }
        while (form->depth > 0 && end_take(form)) {
        }
        if (form->depth > 0 && !mark_take(form, ',')) {
            return false;
        }
    } while (form->depth > 0);
    return next(form) == '\0' && form->at == form->end && !form->failed;
}

bool json_same(struct text a, struct text b)
{
    if (text_equal(a, b)) {
        return true;
    }
    if (a.size > METADATA_BYTES_MAX || b.size > METADATA_BYTES_MAX) {
        return false;
    }
    struct form forms[2];
    return form_make(&forms[0], a) && form_make(&forms[1], b) && forms[0].size == forms[1].size &&
           memcmp(forms[0].bytes, forms[1].bytes, forms[0].size) == 0;
}

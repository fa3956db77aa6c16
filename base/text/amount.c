/*
 * Reads and writes amounts as people do, with a currency's decimals; the protocol has minor units
 * only.
 */
#include "base/text/amount.h"

#include "base/check.h"
#include "base/text/json_text.h"

#include <ctype.h>
#include <string.h>

enum amount_error amount_parse(struct text text, uint8_t scale, u128 *minor)
{
    assert(scale <= CURRENCY_SCALE_MAX);
    u128 value = 0;
    size_t whole = 0;    /* digits before the point */
    size_t decimals = 0; /* and after it */
    bool point = false;
    bool large = false;
    for (size_t i = 0; i < text.size; i++) {
        char byte = text.data[i];
        if (byte == '.' && !point && whole > 0) {
            point = true;
            continue;
        }
        if (byte < '0' || byte > '9') {
            return AMOUNT_SYNTAX;
        }
        if (point) {
            decimals += 1;
        } else {
            whole += 1;
        }
        /* Up to 2^112 / 10, ten times the value and a digit still fit 128 bits. */
        const u128 digit = (uint8_t)(byte - '0');
        large = large || value > AMOUNT_LIMIT / 10;
        value = large ? value : (u128)(value * 10 + digit);
    }
    if (whole == 0 || (point && decimals == 0) || (whole > 1 && text.data[0] == '0')) {
        return AMOUNT_SYNTAX;
    }
    if (decimals > scale) {
        return AMOUNT_TOO_PRECISE;
    }
    for (size_t i = decimals; i < scale && !large && value > 0; i++) {
        large = value > AMOUNT_LIMIT / 10;
        value = large ? value : (u128)(value * 10);
    }
    if (large || value >= AMOUNT_LIMIT) {
        return AMOUNT_TOO_LARGE;
    }
    *minor = value;
    return AMOUNT_OK;
}

/* The size of the space, no-break space or narrow no-break space at `at`; 0 if there is none. */
static size_t space_size(struct text text, size_t at)
{
    static const char *const spaces[] = {" ", "\xc2\xa0", "\xe2\x80\xaf"};
    for (size_t i = 0; i < ARRAY_COUNT(spaces); i++) {
        const size_t size = strlen(spaces[i]);
        if (text.size - at >= size && memcmp(text.data + at, spaces[i], size) == 0) {
            return size;
        }
    }
    return 0;
}

static bool has_symbol(struct text text)
{
    for (size_t at = 0; at < text.size; at++) {
        if (text.data[at] != '$' && (uint8_t)text.data[at] < 0x80) {
            continue;
        }
        const size_t space = space_size(text, at);
        if (space == 0) {
            return true;
        }
        at += space - 1;
    }
    return false;
}

/* Where the decimal mark is; text.size if there is none, and SIZE_MAX if that is ambiguous. */
static size_t mark_find(struct text text, uint8_t scale, enum amount_mark mark)
{
    size_t digits = text.size; /* where the last run of digits starts */
    while (digits > 0 && json_is_digit(text.data[digits - 1])) {
        digits -= 1;
    }
    const size_t at = digits - 1;
    if (digits == 0 || (text.data[at] != '.' && text.data[at] != ',')) {
        return text.size;
    }
    const bool point = text.data[at] == '.';
    if (mark == AMOUNT_MARK_POINT || mark == AMOUNT_MARK_COMMA) {
        return point == (mark == AMOUNT_MARK_POINT) ? at : text.size;
    }
    if (memchr(text.data, text.data[at], at) != NULL) {
        return text.size;
    }
    const bool may_group = text.size - digits == 3 && at >= 1 && at <= 3 && text.data[0] != '0';
    const bool usual = mark == (point ? AMOUNT_MARK_USUALLY_POINT : AMOUNT_MARK_USUALLY_COMMA);
    /* With fewer decimals, 1.234 is rejected as too precise, but 1.500 would pass as 1.50. */
    return may_group && !(usual && (scale >= 3 || text.data[text.size - 1] != '0')) ? SIZE_MAX : at;
}

bool amount_has_mark(struct text text, uint8_t scale, enum amount_mark mark)
{
    return mark_find(text, scale, mark) < text.size;
}

/*
 * Copies the digits of a whole number. Separators must be of one kind, and between thousands.
 * Commas can also separate lakhs and crores, as in 1,00,00,000.
 */
static bool whole_copy(struct text whole, char decimal_mark, char *out, size_t *size)
{
    size_t group = 0;
    size_t inner = 0; /* the size of the groups between two separators */
    char separator = '\0';
    for (size_t at = 0; at < whole.size; at++) {
        const char byte = whole.data[at];
        if (json_is_digit(byte)) {
            out[*size] = byte;
            *size += *size > 0 || byte != '0' ? 1 : 0;
            group += 1;
            continue;
        }
        const size_t space = space_size(whole, at);
        if (separator != '\0' && inner == 0) {
            inner = group == 2 && byte == ',' && *size <= 4 ? 2 : 3;
        }
        const bool fits = separator == '\0' ? group >= 1 && group <= 3 && whole.data[0] != '0'
                                            : group == inner && byte == separator;
        if (!fits || byte == decimal_mark ||
            (space == 0 && byte != '.' && byte != ',' && byte != '\'')) {
            return false;
        }
        at += space > 0 ? space - 1 : 0;
        separator = byte;
        group = 0;
    }
    return separator == '\0' || group == 3;
}

enum amount_error amount_typed(struct text text, uint8_t scale, enum amount_mark mark, u128 *minor)
{
    enum { TYPED_BYTES_MAX = 127 };
    char plain[TYPED_BYTES_MAX + 2];
    size_t size = 0;
    if (text.size > 1 && text.data[0] == '+') {
        text = (struct text){text.data + 1, text.size - 1};
    }
    if (has_symbol(text)) {
        return AMOUNT_SYMBOL;
    }
    if (text.size == 0 || text.size > TYPED_BYTES_MAX || !json_is_digit(text.data[text.size - 1])) {
        return AMOUNT_SYNTAX;
    }
    const size_t found = mark_find(text, scale, mark);
    const size_t at = found == SIZE_MAX ? text.size : found;
    const bool decimals = at < text.size;
    /* Exports pad minor units with zeros: 0001250. */
    const bool padded = !decimals && text.size > 1 && text.data[0] == '0';
    const char known = mark == AMOUNT_MARK_POINT ? '.' : mark == AMOUNT_MARK_COMMA ? ',' : '\0';
    if (padded ||
        !whole_copy((struct text){text.data, at}, decimals ? text.data[at] : known, plain, &size)) {
        return AMOUNT_SYNTAX;
    }
    if (found == SIZE_MAX) {
        return scale == 0 ? AMOUNT_GROUPED : AMOUNT_AMBIGUOUS;
    }
    if (size == 0) {
        plain[size++] = '0';
    }
    while (text.size > at + 1 && text.data[text.size - 1] == '0') {
        text.size -= 1;
    }
    if (text.size > at + 1) {
        memcpy(plain + size, text.data + at, text.size - at);
        plain[size] = '.';
        size += text.size - at;
    }
    return amount_parse((struct text){plain, size}, scale, minor);
}

const char *amount_error_text(enum amount_error error)
{
    switch (error) {
    case AMOUNT_OK:
        return "fine";
    case AMOUNT_SYNTAX:
        return "an amount must be digits with at most one decimal point, like 19.99";
    case AMOUNT_SYMBOL:
        return "an amount must be a number without a currency sign or other symbol";
    case AMOUNT_TOO_PRECISE:
        return "more decimals than the currency has";
    case AMOUNT_AMBIGUOUS:
        return "the separator could mark thousands or decimals: write it like 1500.00 or 1.5";
    case AMOUNT_GROUPED:
        return "the separator could mark thousands or decimals: write a whole number without it, "
               "like 1500";
    case AMOUNT_TOO_LARGE:
        return "too large: an amount must be below 2^112 minor units";
    }
    assert(false);
    return "";
}

/* Takes `affix` off the start or the end of a text. */
static bool affix_take(struct text *text, const char *affix)
{
    const size_t size = strlen(affix);
    const bool first = text->size >= size && memcmp(text->data, affix, size) == 0;
    if (!first && (text->size < size || memcmp(text->data + text->size - size, affix, size) != 0)) {
        return false;
    }
    *text = (struct text){text->data + (first ? size : 0), text->size - size};
    return true;
}

struct text blanks_trim(struct text text)
{
    static const char *const blanks[] = {" ",        "\t",           "\r",
                                         "\xc2\xa0", "\xe2\x80\xaf", "\xef\xbb\xbf"};
    size_t i = 0;
    while (i < ARRAY_COUNT(blanks) && text.size > 0 &&
           !(isgraph((uint8_t)text.data[0]) && isgraph((uint8_t)text.data[text.size - 1]))) {
        i = affix_take(&text, blanks[i]) ? 0 : i + 1;
    }
    return text;
}

bool money_split(struct text text, struct text *number, struct text *currency)
{
    text = blanks_trim(text);
    struct text code = affix_take(&text, "\xe2\x82\xac") ? TEXT("EUR")
                       : affix_take(&text, "\xc2\xa3")   ? TEXT("GBP")
                                                         : TEXT("");
    size_t at = 0;
    if (code.size == 0 && text.size > 0 && isalpha((uint8_t)text.data[0])) {
        /* A code may end in a digit, so a space must follow it. */
        while (at < text.size && space_size(text, at) == 0) {
            at += 1;
        }
        code = (struct text){text.data, at};
        text = (struct text){text.data + at, text.size - at};
    } else if (code.size == 0) {
        while (at < text.size && !isalpha((uint8_t)text.data[at])) {
            at += 1;
        }
        code = (struct text){text.data + at, text.size - at};
        text.size = at;
    }
    text = blanks_trim(text);
    if (text.size == 0 || code.size == 0 || memchr(code.data, ' ', code.size) != NULL) {
        return false;
    }
    *number = text;
    *currency = code;
    return true;
}

struct text currency_upper(struct text code, char room[CURRENCY_CODE_BYTES_MAX])
{
    for (size_t i = 0; i < CURRENCY_CODE_BYTES_MAX && i < code.size; i++) {
        room[i] = (char)toupper((uint8_t)code.data[i]);
    }
    return code.size > CURRENCY_CODE_BYTES_MAX ? code : (struct text){room, code.size};
}

bool i128_parse(struct text text, i128 *value)
{
    const bool negative = text.size > 0 && text.data[0] == '-';
    const size_t skip = negative ? 1 : 0;
    u128 size = 0;
    if (!u128_parse(text.data + skip, text.size - skip, &size)) {
        return false;
    }
    /* 38 digits stay below 2^127. */
    *value = negative ? -(i128)size : (i128)size;
    return true;
}

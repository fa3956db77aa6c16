#include "base/text/date_text.h"

#include "base/check.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

enum { PARTS = 3, YEAR_DIGITS = 4, COMPACT_DIGITS = 8, TYPED_BYTES_MAX = 52 };

#define DIGITS "0123456789"

static bool is_word(struct text part)
{
    return isalpha((unsigned char)part.data[0]) != 0;
}

/* Returns what follows the three numbers or words, or NULL. */
static const char *parts_split(const char *at, struct text parts[PARTS])
{
    if (strspn(at, DIGITS) == COMPACT_DIGITS) {
        parts[0] = (struct text){at, YEAR_DIGITS};
        parts[1] = (struct text){at + YEAR_DIGITS, 2};
        parts[2] = (struct text){at + YEAR_DIGITS + 2, 2};
        return at + COMPACT_DIGITS;
    }
    for (int i = 0; i < PARTS; i++) {
        if (i > 0) {
            at += *at == '-' || *at == '/' || *at == '.' || (*at == ',' && at[1] == ' ') ? 1 : 0;
            at += strspn(at, " ");
        }
        parts[i] = (struct text){at, strspn(at, DIGITS)};
        while (is_word(parts[i]) && isalpha((unsigned char)at[parts[i].size])) {
            parts[i].size++;
        }
        if (parts[i].size == 0) {
            return NULL;
        }
        at += parts[i].size;
    }
    return at + (*at == '.' ? 1 : 0);
}

/* -1 if it is not a number of at most so many digits. */
static int number_of(struct text part, size_t digits_max)
{
    int number = 0;
    if (is_word(part) || part.size > digits_max) {
        return -1;
    }
    for (size_t i = 0; i < part.size; i++) {
        number = 10 * number + (part.data[i] - '0');
    }
    return number;
}

static int month_of(struct text part)
{
    static const char *const names[] = {"january",   "february", "march",    "april",
                                        "may",       "june",     "july",     "august",
                                        "september", "october",  "november", "december"};
    int month = 0;
    for (int i = 0; i < (int)ARRAY_COUNT(names); i++) {
        if (strncasecmp(names[i], part.data, part.size) == 0) {
            month = month == 0 ? i + 1 : -1;
        }
    }
    return is_word(part) ? month : number_of(part, 2);
}

/* The date as the number 20261231, or 0 if this order gives none. */
static int reading_of(const struct text parts[PARTS], const char *order)
{
    static const int days[] = {31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};
    const struct text digits = parts[strcspn(order, "y")];
    const int year = number_of(digits, YEAR_DIGITS) + (digits.size == 2 ? 2000 : 0);
    const int month = month_of(parts[strcspn(order, "m")]);
    const int day = number_of(parts[strcspn(order, "d")], 2);
    const bool leaps = month == 2 && year % 4 == 0 && (year % 100 != 0 || year % 400 == 0);
    const bool valid = !is_word(digits) && (digits.size == 2 || digits.size == YEAR_DIGITS) &&
                       month >= 1 && month <= 12 && day >= 1 &&
                       day <= days[month - 1] + (leaps ? 1 : 0);
    return valid ? year * 10000 + month * 100 + day : 0;
}

/* Some forms have only one order. A date with points starts with its day unless told otherwise. */
static const char *order_of(const struct text parts[PARTS], const char *given)
{
    if (is_word(parts[0]) || parts[0].size == YEAR_DIGITS) {
        return is_word(parts[0]) ? "mdy" : "ymd";
    }
    if (given == NULL) {
        return is_word(parts[1]) || parts[0].data[parts[0].size] == '.' ? "dmy" : NULL;
    }
    return is_word(parts[1]) && strcmp(given, "mdy") == 0 ? "dmy" : given;
}

enum date_reading date_text_read(struct text text, const char *order, char iso[DATE_TEXT_BYTES])
{
    static const char *const orders[] = {"dmy", "mdy", "ymd"};
    char typed[TYPED_BYTES_MAX + 1] = "";
    struct text parts[PARTS];
    if (text.size == 0 || text.size > TYPED_BYTES_MAX ||
        memchr(text.data, '\0', text.size) != NULL) {
        return DATE_NONE;
    }
    memcpy(typed, text.data, text.size);
    const char *rest = parts_split(typed, parts);
    if (rest == NULL || (*rest != '\0' && strchr("Tt, ", *rest) == NULL)) {
        return DATE_NONE;
    }
    const char *only = order_of(parts, order);
    int date = 0;
    for (size_t i = 0; i < ARRAY_COUNT(orders); i++) {
        const int reading =
            only == NULL || strcmp(only, orders[i]) == 0 ? reading_of(parts, orders[i]) : 0;
        if (reading != 0 && date != 0 && reading != date) {
            return DATE_AMBIGUOUS;
        }
        date = reading != 0 ? reading : date;
    }
    if (date == 0) {
        return DATE_NONE;
    }
    const char *time = *rest == '\0' ? rest : rest + 1 + strspn(rest + 1, " ");
    const char *joint = *rest == '\0' ? "" : strspn(time, DIGITS) == 1 ? "T0" : "T";
    (void)snprintf(iso, DATE_TEXT_BYTES, "%04u-%02u-%02u%s%.48s", (unsigned)date / 10000 % 10000,
                   (unsigned)date / 100 % 100, (unsigned)date % 100, joint, time);
    return DATE_READ;
}

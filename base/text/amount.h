/*
 * Amounts as people write them: "19.99 EUR" is 1999 minor units of a currency with scale 2. Exact
 * in both directions; no rounding, no floating point.
 */
#ifndef BASE_AMOUNT_H
#define BASE_AMOUNT_H

#include "base/bytes.h"
#include "base/limits.h"
#include "base/text/decimal.h"
#include "base/u192.h"

enum amount_error {
    AMOUNT_OK,
    AMOUNT_SYNTAX,      /* not digits with at most one point */
    AMOUNT_SYMBOL,      /* it has a currency sign, or another character outside ASCII */
    AMOUNT_TOO_PRECISE, /* more decimals than the currency has */
    AMOUNT_AMBIGUOUS,   /* 1,500: decimals or thousands? */
    AMOUNT_GROUPED,     /* the same, in a currency without decimals */
    AMOUNT_TOO_LARGE    /* 2^112 minor units or more */
};

/* (0|[1-9][0-9]*)(\.[0-9]+)? ; "0" is fine here. */
enum amount_error MUST_CHECK amount_parse(struct text text, uint8_t scale, u128 *minor);

/* What is known of the decimal mark. */
enum amount_mark {
    AMOUNT_MARK_UNKNOWN,
    AMOUNT_MARK_USUALLY_POINT, /* settles only 1.500, in a currency with three decimals or more */
    AMOUNT_MARK_USUALLY_COMMA, /* the same for 1,500 */
    AMOUNT_MARK_POINT,
    AMOUNT_MARK_COMMA
};

/* Any spelling that has one meaning: 1500.5, 1500,50, 1,500.50, 1.500,50, 1 500,50, 1'500.50. */
enum amount_error MUST_CHECK amount_typed(struct text text, uint8_t scale, enum amount_mark mark,
                                          u128 *minor);
/* Whether an amount that amount_typed accepts has a decimal mark. */
bool amount_has_mark(struct text text, uint8_t scale, enum amount_mark mark);

/* A sentence for people, without the amount. */
const char *amount_error_text(enum amount_error error);

/* Without spaces of any kind, tabs and byte order marks at its ends. */
struct text blanks_trim(struct text text);

/*
 * Splits "19.99 EUR", "19.99eur" or "EUR 19.99". The signs of the euro and the pound become codes.
 * False, and nothing is set, unless there are both parts. Neither part is checked.
 */
bool money_split(struct text text, struct text *number, struct text *currency);

/* The code in capitals, in `room`; or `code` itself, if it is too long for a currency. */
struct text currency_upper(struct text code, char room[CURRENCY_CODE_BYTES_MAX]);

/* The decimal integer of a JSON string: -?[0-9]{1,38} without leading zeros. */
bool i128_parse(struct text text, i128 *value);

#endif

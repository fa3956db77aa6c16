/* Minor units as people read them: 1999 of a currency with scale 2 is "19.99". */
#ifndef BASE_DECIMAL_H
#define BASE_DECIMAL_H

#include "base/bytes.h"
#include "base/u192.h"

/* Sign, 58 digits, point, leading zero, terminator. */
enum { AMOUNT_TEXT_BYTES = 64, AMOUNT_SHOWN_DIGITS_MAX = U192_TEXT_BYTES - 1 };
/* The decimal integer of a JSON string with the point in its place; false where it is none. Takes
 * the counters of totals too, which are longer than any balance. */
bool amount_point(struct text minor, uint8_t scale, char text[AMOUNT_TEXT_BYTES]);
void amount_format(i128 minor, uint8_t scale, char text[AMOUNT_TEXT_BYTES]);

#endif

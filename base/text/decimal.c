/* Where the point stands in an amount that people read. */
#include "base/text/decimal.h"

#include "base/check.h"
#include "base/limits.h"

bool amount_point(struct text minor, uint8_t scale, char text[AMOUNT_TEXT_BYTES])
{
    assert(scale <= CURRENCY_SCALE_MAX);
    const bool negative = minor.size > 0 && minor.data[0] == '-';
    const struct text digits = {minor.data + negative, minor.size - negative};
    if (digits.size == 0 || digits.size > AMOUNT_SHOWN_DIGITS_MAX) {
        return false;
    }
    for (size_t i = 0; i < digits.size; i++) {
        if (digits.data[i] < '0' || digits.data[i] > '9') {
            return false;
        }
    }
    /* At least one digit stands before the point. */
    const size_t zeros = digits.size > scale ? 0 : scale + 1 - digits.size;
    size_t at = 0;
    if (negative) {
        text[at++] = '-';
    }
    for (size_t i = 0; i < zeros + digits.size; i++) {
        if (scale > 0 && i == zeros + digits.size - scale) {
            text[at++] = '.';
        }
        text[at++] = i < zeros ? '0' : digits.data[i - zeros];
    }
    assert(at < AMOUNT_TEXT_BYTES);
    text[at] = '\0';
    return true;
}

void amount_format(i128 minor, uint8_t scale, char text[AMOUNT_TEXT_BYTES])
{
    char digits[U128_TEXT_BYTES];
    const size_t size = i128_format(minor, digits);
    const bool done = amount_point((struct text){digits, size}, scale, text);
    assert(done);
    (void)done;
}

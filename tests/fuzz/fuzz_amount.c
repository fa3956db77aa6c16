/* Any bytes as money: an accepted amount has the typed digits, and the strict parser agrees. */
#include "base/text/amount.h"

#include "tests/support/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* The sum of the digits does not depend on where the decimal mark is. */
static size_t digit_sum(struct text text)
{
    size_t sum = 0;
    for (size_t i = 0; i < text.size; i++) {
        sum += text.data[i] >= '0' && text.data[i] <= '9' ? (size_t)(text.data[i] - '0') : 0;
    }
    return sum;
}

static void check(struct text number, uint8_t scale, enum amount_mark mark)
{
    u128 minor = 0;
    u128 other = 0;
    char shown[AMOUNT_TEXT_BYTES];
    if (amount_typed(number, scale, mark, &minor) != AMOUNT_OK) {
        assert(mark != AMOUNT_MARK_USUALLY_POINT ||
               amount_parse(number, scale, &other) != AMOUNT_OK);
        return;
    }
    amount_format((i128)minor, scale, shown);
    assert(digit_sum(text_of(shown)) == digit_sum(number));
    assert(amount_parse(text_of(shown), scale, &other) == AMOUNT_OK && other == minor);
    if (mark != AMOUNT_MARK_COMMA && amount_parse(number, scale, &other) == AMOUNT_OK) {
        assert(other == minor);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const uint8_t scales[] = {0, 2, 3, CURRENCY_SCALE_MAX};
    struct text number = {(const char *)data, size};
    struct text currency = TEXT("");
    char room[CURRENCY_CODE_BYTES_MAX];
    (void)money_split(number, &number, &currency);
    assert(currency_upper(currency, room).size == currency.size);
    for (size_t i = 0; i < ARRAY_COUNT(scales); i++) {
        for (int mark = AMOUNT_MARK_UNKNOWN; mark <= AMOUNT_MARK_COMMA; mark++) {
            check(number, scales[i], (enum amount_mark)mark);
        }
    }
    return 0;
}

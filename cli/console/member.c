/* Reads the members of a JSON object that may be absent. */
#include "cli/console/console.h"

#include "base/text/decimal.h"

const struct value *member(const struct value *object, const char *name)
{
    return value_member(object, name);
}

struct text member_text(const struct value *object, const char *name)
{
    return value_text(member(object, name));
}

struct text member_time(const struct value *object, const char *name)
{
    struct text time = member_text(object, name);
    time.size = time.size < 19 ? time.size : 19;
    return time;
}

int64_t member_integer(const struct value *object, const char *name)
{
    const struct value *value = member(object, name);
    int64_t integer = 0;
    return value != NULL && value_integer(value, &integer) ? integer : 0;
}

bool member_boolean(const struct value *object, const char *name)
{
    const struct value *value = member(object, name);
    bool boolean = false;
    return value != NULL && value_boolean(value, &boolean) && boolean;
}

const char *member_amount(const struct value *object, const char *name, uint8_t scale, char *text)
{
    return scale <= CURRENCY_SCALE_MAX && amount_point(member_text(object, name), scale, text)
               ? text
               : "";
}

/* Any bytes as a time: an accepted one survives being printed, in UTC and with an offset. */
#include "base/system/zone.h"

#include "tests/support/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct text text = {(const char *)data, size};
    const struct zone east = {.offset_s = 1800};
    char shown[ZONE_TIME_BYTES];
    int64_t time_ns = 0;
    int64_t again_ns = 0;
    const bool strict = time_parse(text, &again_ns);
    if (!time_read(text, &time_ns)) {
        assert(!strict);
        return 0;
    }
    assert(!strict || again_ns == time_ns);
    time_format(time_ns, shown);
    assert(time_parse(text_of(shown), &again_ns) && again_ns == time_ns);
    zone_format(&east, time_ns, shown);
    assert(time_parse(text_of(shown), &again_ns));
    assert(again_ns == time_ns || time_next_day_ns(time_ns) > TIME_NS_MAX);
    assert(zone_to_utc(&east, time_next_month_ns(time_ns), &again_ns) && again_ns <= TIME_NS_MAX);
    return 0;
}

#include "node/tools/missing/missing_period.h"

#include "base/system/clock.h"

#include <stdio.h>
#include <string.h>

#define SECOND_NS INT64_C(1000000000)

bool periods_read(struct periods *periods, struct missing *missing)
{
    struct json_writer writer = missing_question(missing, "period.get");
    const struct value *answer = missing_answer(missing, &writer);
    const struct value *row = value_member(answer, "result");
    const struct value *future = value_member(row, "future_seconds");
    periods->dates_expiries = value_member(row, "date_expiries") != NULL;
    if (time_parse(missing_text(row, "time"), &periods->now_ns)) {
        (void)time_parse(missing_text(row, "closed_before"), &periods->closed_before_ns);
        (void)value_integer(value_member(row, "changed_seq"), &periods->changed_seq);
    }
    if (future != NULL) {
        (void)value_integer(future, &periods->future_seconds);
    }
    char name[PATH_BYTES_MAX / 2];
    const struct text zone = missing_text(row, "zone");
    (void)snprintf(name, sizeof(name), "%.*s", (int)zone.size, zone.data);
    periods->zone_unknown = zone.size > 0 && !zone_open(&periods->zone, name);
    return answer != NULL;
}

bool periods_same(const struct periods *periods, int64_t one_ns, int64_t other_ns)
{
    /* An unknown zone can be up to 14 hours from UTC. */
    const int64_t margin_ns = periods->zone_unknown ? SECOND_NS * 14 * 3600 : 0;
    const int64_t first_ns = one_ns < other_ns ? one_ns : other_ns;
    const int64_t last_ns = one_ns < other_ns ? other_ns : one_ns;
    char first[ZONE_TIME_BYTES];
    char last[ZONE_TIME_BYTES];
    zone_format(&periods->zone, first_ns - margin_ns, first);
    zone_format(&periods->zone, last_ns + margin_ns, last);
    return one_ns == other_ns ||
           (memcmp(first, last, strlen("2026-12")) == 0 &&
            (first_ns < periods->closed_before_ns) == (last_ns < periods->closed_before_ns));
}

bool periods_reject(const struct periods *periods, const struct payment *payment)
{
    return payment->has_effective_at && payment_posts(payment) &&
           (payment->effective_at_ns < periods->closed_before_ns ||
            (periods->future_seconds > 0 &&
             (payment->effective_at_ns - periods->now_ns) / SECOND_NS >= periods->future_seconds));
}

/* Ends with an open `params` object. */
static void settings_print(const struct periods *periods, bool lifts)
{
    char time[TIME_TEXT_BYTES];
    time_format(periods->closed_before_ns, time);
    (void)printf("{\"method\":\"period.set\",\"params\":{\"closed_before\":\"%s\"",
                 lifts ? "1970-01-01T00:00:00Z" : time);
    if (periods->future_seconds > 0) {
        (void)printf(",\"future_seconds\":%lld", lifts ? 0 : (long long)periods->future_seconds);
    }
}

/* `if_seq` allows only one change, so it lifts everything that a later payment may need. */
uint64_t periods_lift(struct periods *periods, const struct payment *payment)
{
    const bool is_early = payment->effective_at_ns < periods->closed_before_ns;
    periods->too_early += is_early ? 1 : 0;
    periods->too_late += is_early ? 0 : 1;
    if (periods->too_early + periods->too_late > 1) {
        return 0;
    }
    settings_print(periods, true);
    (void)printf(",\"if_seq\":%lld}}\n", (long long)periods->changed_seq);
    return 1;
}

uint64_t periods_restore(const struct periods *periods)
{
    if (periods->too_early + periods->too_late == 0) {
        return 0;
    }
    settings_print(periods, false);
    (void)printf("}}\n");
    if (periods->too_early > 0) {
        char time[TIME_TEXT_BYTES];
        time_format(periods->closed_before_ns, time);
        (void)fprintf(
            stderr,
            "payledgerd: the period before %s is closed, but has lost payments (%llu): the "
            "requests reopen it and close it again, so its reports will change\n",
            time, (unsigned long long)periods->too_early);
    }
    if (periods->too_late > 0) {
        (void)fprintf(stderr,
                      "payledgerd: lost payments (%llu) are dated beyond future_seconds: the "
                      "requests lift the period settings and put them back\n",
                      (unsigned long long)periods->too_late);
    }
    return 1;
}

/*
 * Times as people type them, and time zones.
 */
#ifndef BASE_ZONE_H
#define BASE_ZONE_H

#include "base/system/clock.h"

/* What a message says of a time that time_read rejects. */
#define TIME_FORMS                                                                                 \
    "like 2026-11-23T10:15:30Z, or with a UTC offset like 2026-11-23T11:15:30+01:00, " TIME_RANGE
#define ZONE_FORMS                                                                                 \
    "Use a name from the tzdata package, such as Europe/Berlin, or an offset such as +01:00. "     \
    "Old names such as US/Eastern may need the package tzdata-legacy"
#define ZONE_CORRUPT "the time zone's file is truncated or corrupt. Reinstall the tzdata package"
#define TIME_RANGE   "in the years 1970 to 2261"

/*
 * RFC 3339, and what else has one meaning: a space for the T, no seconds, and an offset written as
 * +01, +0100 or UTC. A time without an offset is rejected.
 */
bool time_read(struct text text, int64_t *time_ns);

enum { QUARTER_HOUR_S = 900 }; /* the offsets of all present zones are multiples of it */

/* Zeroed: UTC. */
struct zone {
    bool named;       /* the process's zone, which zone_open has set */
    int64_t offset_s; /* otherwise this fixed offset, east of UTC */
    bool is_corrupt;  /* zone_open has failed although the zone has a file */
};

/* "Europe/Berlin" from the system's zone database, "UTC" or "+01:00". False if it is unknown. */
bool zone_open(struct zone *zone, const char *name);

/*
 * The first instant at which the zone's clocks show a time, given as if it were UTC. The result is
 * clamped to 0..TIME_NS_MAX. False if the clocks skip that time or show it twice.
 */
bool zone_to_utc(const struct zone *zone, int64_t local_ns, int64_t *time_ns);

/*
 * Reads what time_read does, a date as the start of its day, and with `zoned` also a time without
 * an offset, unless the zone's clocks skip or repeat it.
 */
bool zone_time_read(const struct zone *zone, bool zoned, struct text text, int64_t *time_ns);

/* Whether the text is a date, or a time without an offset, so that its meaning depends on a zone.
 */
bool time_is_local(struct text text);

/* Whether a day starts at this instant. Where the clocks skip midnight, they do not show 00:00. */
bool zone_day_starts(const struct zone *zone, int64_t time_ns);

/* Whether the date or time that means `time_ns` in this zone can mean `other_ns` in another. */
bool zone_same_reading(const struct zone *zone, int64_t time_ns, int64_t other_ns);

enum { ZONE_TIME_BYTES = TIME_TEXT_BYTES + 8 };

/* "2026-11-23T11:15:30.201000001+01:00" */
void zone_format(const struct zone *zone, int64_t time_ns, char text[ZONE_TIME_BYTES]);

#endif

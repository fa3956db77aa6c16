/* The ledger's period settings, and what they mean for the dates that a command reads and shows. */
#ifndef CLIENT_BOOKS_H
#define CLIENT_BOOKS_H

#include "base/system/zone.h"
#include "cli/console/console.h"

/*
 * Fills console->books, once. It replaces console->params and the last reply. A release without
 * period.get has no settings. Prints what is wrong.
 */
enum client_exit books_read(struct console *console);
/* Fills it from the result of period.get or period.set. */
void books_take(struct console *console, const struct value *result);

/* The zone in use: that of --tz, or else the ledger's, or else UTC. */
const char *books_zone_name(const struct console *console);
/* Whether --tz or the ledger names it. Only then may a time omit its offset. */
bool books_zoned(const struct console *console);
/* Opens it. An unknown zone is an error, because a guess could book into another month. */
enum client_exit books_zone(struct console *console, struct zone *zone);

/* A time to the second in the zone in use, or in UTC if that zone is unknown. "" for no time. */
const char *books_time_text(const struct console *console, struct text time,
                            char text[ZONE_TIME_BYTES]);

/* Warns if the closed period does not end at midnight in the zone in use. */
void books_boundary_check(struct console *console, const struct zone *zone);

/* Reads the settings, opens the zone and checks the boundary, before a date is read in that zone.
 */
enum client_exit books_for_dates(struct console *console, struct zone *zone);

/* Warns about an effective time far in the future, unless the ledger has its own limit. */
enum client_exit books_future_check(struct console *console, const char *what, int64_t time_ns);

/* Whether an earlier run of the same command may have read its dates in another zone. */
bool books_zone_changed(const struct console *console);

/*
 * Replaces *time_ns, a date or time that was read in `zone`, with the effective time of a recorded
 * payment, if that can be the same text read in an earlier zone. A retry then gets the first
 * outcome, and no idempotency_mismatch that would tempt the user to pay under a new id.
 */
bool books_date_recall(const struct console *console, const struct zone *zone,
                       const struct value *payment, int64_t *time_ns);

#endif

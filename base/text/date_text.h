/*
 * Dates as people and spreadsheets write them: 2026-12-31, 20261231, 31.12.2026, 12/31/2026,
 * 31 Dec 2026 or December 31, 2026. connect/payledger_connect/bank_values.py has the same rules.
 */
#ifndef BASE_DATE_TEXT_H
#define BASE_DATE_TEXT_H

#include "base/bytes.h"

enum { DATE_TEXT_BYTES = 64 };

enum date_reading { DATE_NONE, DATE_READ, DATE_AMBIGUOUS };

/*
 * Rewrites the date at the start of a text as 2026-12-31, and keeps a time that follows it.
 * `order` is "dmy", "mdy", "ymd" or NULL, and settles a date such as 01/02/2026. Only DATE_READ
 * fills `iso`.
 */
enum date_reading date_text_read(struct text text, const char *order, char iso[DATE_TEXT_BYTES]);

#endif

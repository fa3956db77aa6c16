/* The options of the reports in the table of verbs.c. */
#ifndef CLIENT_REPORT_OPTIONS_H
#define CLIENT_REPORT_OPTIONS_H

#include "base/text/args.h"

extern const struct option get_options[];
extern const struct option accounts_options[];
extern const struct option history_options[];
extern const struct option statement_options[];
extern const struct option events_options[];
extern const struct option totals_options[];
extern const struct option trial_options[];
extern const struct option payment_options[];
extern const struct option waiting_options[];

#endif

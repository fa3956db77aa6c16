/* Each function takes a lost record, and returns false after printing an error. */
#ifndef NODE_MISSING_NOTES_H
#define NODE_MISSING_NOTES_H

#include "node/tools/missing/missing_period.h"

/* Prints the request for a change, and names its sender if the effect depends on that user. */
bool missing_note_change(struct missing *missing, uint64_t seq, const struct command *command,
                         struct text request);

/* Names the approver, if the record is an approval of the payment `id`. */
bool missing_note_approval(struct missing *missing, uint64_t seq, const struct command *command,
                           const char *id);

/* Warns if the loss may have changed an expiry of credit. The record must have had an effect. */
bool missing_note_expiries(struct missing *missing, const struct periods *periods,
                           const struct decision *decision, const struct command *command);

#endif

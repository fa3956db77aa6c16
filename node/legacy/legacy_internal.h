/*
 * What the files of node/legacy/ share. docs/internals/formats.md describes the old forms.
 */
#ifndef NODE_LEGACY_INTERNAL_H
#define NODE_LEGACY_INTERNAL_H

#include "node/legacy/legacy.h"

/* Reads a command in its old form. Texts are borrowed. False: it is malformed. */
bool legacy_command_read(struct reader *reader, struct command *command);

/* Whether the first release stored this code in records. */
bool legacy_code_valid(uint8_t code);

/* Appends today's record of an old command, and consumes the id of an aborted batch item. */
void legacy_record_write(struct buffer *out, const struct command *command,
                         struct decision *decision);

/* Appends today's form of the old record at `seq`. False: the old record is malformed. */
bool legacy_record_translate(struct text old, uint64_t seq, struct buffer *out);

/*
 * Decides a payment by the rules of the first release: sets code, details and sides of *decision.
 * The caller says whether the reference is taken, because references are compared differently
 * today. A posted payment changes the accounts and currencies of `view`, and nothing else.
 */
void legacy_payment_decide(struct view *view, const struct payment *payment, bool reference_taken,
                           struct decision *decision);

#endif

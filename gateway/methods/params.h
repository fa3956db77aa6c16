/*
 * A command as the request that a client would send for it: the inverse of method_command.c, from
 * the same rows (ledger/model/commands.h).
 */
#ifndef GATEWAY_PARAMS_H
#define GATEWAY_PARAMS_H

#include "gateway/json/json.h"
#include "ledger/model/commands.h"

/*
 * {"method":"payment.create","params":{...}} of a command with names (ledger/archive/recall.h).
 * The request is for another history, in which the same changes have other seqs, so `if_seq` is
 * omitted.
 */
void command_request_write(struct json_writer *writer, const struct command *command);

/* The object behind "params" alone; and its members without braces, `defaults` too: what is meant
 * where a client gives nothing, and not what a retry may have otherwise. */
void command_params_write(struct json_writer *writer, const struct command *command);
void command_fields_write(struct json_writer *writer, const struct command *command, bool defaults);

/* True if an omitted field still has a value, which events show: credit, or an overdraft of "0". */
bool field_has_default(const struct field_spec *field);

/*
 * Some fields are optional in a record, but their default allows too much for a request to omit
 * them. Returns the error message for such an omission, or NULL if this command may omit the field.
 */
const char *field_needed(const struct command *command, const struct field_spec *field);

#endif

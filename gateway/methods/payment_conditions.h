/* The conditions of a payment, from JSON and to JSON. */
#ifndef GATEWAY_PAYMENT_CONDITIONS_H
#define GATEWAY_PAYMENT_CONDITIONS_H

#include "gateway/methods/field_json.h"
#include "gateway/methods/fields.h"
#include "ledger/model/commands.h"

/* Reads the field at `index`, which is present. The payment has its legs already. */
void conditions_parse(struct fields *fields, uint32_t index, struct payment *payment);

/* Writes the member "conditions" if the payment has any. Its legs have names. */
void conditions_json_write(struct json_writer *writer, const struct payment *payment);

#endif

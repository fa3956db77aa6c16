/* What clients sent of each payment, to be found again in the log. */
#ifndef TESTS_SIMULATION_SENT_H
#define TESTS_SIMULATION_SENT_H

#include "tests/simulation/oracle.h"

/* Fails the run where the payment is in the log otherwise than it was sent. */
void sent_compare(const struct model_payment *payment);

/* A payment of the log without what the leader decided; valid until the next call. */
const struct payment *sent_as_asked(const struct payment *logged);
/* The account that was sent for a side of a payment, by its name. */
struct ref sent_account(const struct uuid *id, uint32_t side);
/* Copies the fields of level 2 that belong to no leg. */
void sent_extras_take(const struct payment *from, struct model_payment *payment);
/* The model's number of its reference, or MODEL_NONE. */
int sent_reference(const struct payment *payment);

/* The model's index of a currency. Fails the run if it has none. */
int sent_currency(struct text code);

#endif

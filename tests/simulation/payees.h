/*
 * With --payees, the limits that agents.c creates have the fields of feature level 7. Rules then
 * limit what accounts receive and hold, and leave out some legs.
 */
#ifndef TESTS_SIMULATION_PAYEES_H
#define TESTS_SIMULATION_PAYEES_H

#include "tests/simulation/answers.h"
#include "tests/support/model.h"

void payees_begin(void);
bool payees_begun(void);

/* Adds the new fields to a drawn mandate or rule. The result is always valid. */
void payees_fields_draw(struct dice *dice, struct model_grant *grant);
/* Writes `each` and `except` as JSON members, each after a comma. */
void payees_fields_write(struct buffer *out, const struct model_grant *grant);

#endif

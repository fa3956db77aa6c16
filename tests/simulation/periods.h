/* Dated payments and period closes in the simulator, and the check of reports by effective time. */
#ifndef TESTS_SIMULATION_PERIODS_H
#define TESTS_SIMULATION_PERIODS_H

#include "tests/simulation/process.h"
#include "tests/support/model.h"

void periods_begin(void);
bool periods_begun(void);

/* Sometimes appends `effective_at` to a payment's JSON object, if the run has begun with dates. */
void periods_date_write(struct dice *dice, struct buffer *out);
/* The parameters of a random period.set. */
void periods_change_write(struct dice *dice, struct buffer *out);

/* Call it after the model has run a command. */
void periods_note(const struct model *model);
/* The node's reports equal the model's, and none changed while its period was closed. */
void periods_compare(struct process *process);

#endif

/* The commands of the log, in the reference model's form. */
#ifndef TESTS_SIMULATION_LOGGED_H
#define TESTS_SIMULATION_LOGGED_H

#include "tests/support/model.h"

/* The model has run this opening of an account or currency, which gets the next number. */
void logged_open(const struct model_command *command);
int logged_account(const struct ref *ref);
/* For an aborted item: puts what was sent in the place of numbers that a faulty leader made up. */
void logged_unopened_rename(struct payment *payment);
/* As its client sent it. The caller owns the result. */
struct model_payment *logged_payment(const struct payment *logged);
struct model_command logged_command(const struct command *from);

#endif

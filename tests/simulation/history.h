/* The model's accounts after each seq that changed them. */
#ifndef TESTS_SIMULATION_HISTORY_H
#define TESTS_SIMULATION_HISTORY_H

#include "tests/support/model.h"

void history_add(int account, uint64_t seq, const struct model_account *state);
/* An account after seq, where an entry ends; NULL if it was not open then. */
const struct model_account *history_at(int account, uint64_t seq);
/* The same for its balance; false if it was not open. */
bool history_balance(int account, uint64_t seq, i128 *posted, uint64_t *entries);

#endif

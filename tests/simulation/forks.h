/*
 * Scenarios in which a machine returns with another history or a replaced incarnation. The oracle
 * follows the history that goes on. A process outside it is "apart": the scenario checks it, and it
 * stays down after any exit or restart.
 */
#ifndef TESTS_SIMULATION_FORKS_H
#define TESTS_SIMULATION_FORKS_H

#include "tests/simulation/world.h"

void forks_older_point(struct dice *dice);
void forks_older_point_shrunk(struct dice *dice);
void forks_split_site(struct dice *dice);
void forks_split_torn(struct dice *dice);
void forks_split_corrupt(struct dice *dice);
void forks_split_new_disk(struct dice *dice);
void forks_split_lagging(struct dice *dice);
void forks_stale_witness(struct dice *dice);
void forks_old_boots_first(struct dice *dice);
void forks_old_beside_new(struct dice *dice);

#endif

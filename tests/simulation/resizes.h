/* Scenarios in which nodes crash while the voters change. */
#ifndef TESTS_SIMULATION_RESIZES_H
#define TESTS_SIMULATION_RESIZES_H

#include "tests/simulation/world.h"

void resizes_unsent_promotion(struct dice *dice);
void resizes_unheard_promotion(struct dice *dice);
void resizes_unaware_reporter(struct dice *dice);
void resizes_half_lost(struct dice *dice);
void resizes_lost_removal(struct dice *dice);
void resizes_outdated_voters(struct dice *dice);
void resizes_torn_during_copy(struct dice *dice);
void resizes_return_during_copy(struct dice *dice);

#endif

/* Scenarios in which a log is short after an unclean stop, or may be. */
#ifndef TESTS_SIMULATION_SHORT_LOGS_H
#define TESTS_SIMULATION_SHORT_LOGS_H

#include "tests/simulation/world.h"

void short_logs_torn_tail(struct dice *dice);
void short_logs_lost_promotion(struct dice *dice);
void short_logs_late_holder(struct dice *dice);
void short_logs_cut_off_holder(struct dice *dice);
void short_logs_unheard_leader(struct dice *dice);
void short_logs_reporter_without_log(struct dice *dice);

#endif

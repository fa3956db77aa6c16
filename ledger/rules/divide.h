/* Divides a total in proportion to weights, exactly and in integers. */
#ifndef LEDGER_DIVIDE_H
#define LEDGER_DIVIDE_H

#include "ledger/model/types.h"

/*
 * Rounds each share down, then gives one unit each to the largest remainders, earlier shares first.
 * There are at most LEGS_MAX weights, each below AMOUNT_LIMIT, and 0 < total <= their sum. No share
 * exceeds its weight.
 */
void divide_total(u128 total, const u128 *weights, uint32_t count, u128 *shares);

#endif

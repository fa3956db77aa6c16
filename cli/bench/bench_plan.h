/*
 * What is paid: between which accounts, under which ids. Ids are a function of the payment's place
 * (lane, number), so that they can be made again instead of being kept.
 */
#ifndef CLIENT_BENCH_PLAN_H
#define CLIENT_BENCH_PLAN_H

#include "cli/bench/bench_options.h"
#include "ledger/model/types.h"

/*
 * Zipf's law: rank k of 1..n is drawn with a probability in proportion to 1 / k^exponent. Exact,
 * without a table, by rejection-inversion (W. Hoermann, G. Derflinger, "Rejection-inversion to
 * generate variates from monotone discrete distributions", ACM TOMACS 6(3), 1996).
 */
struct bench_zipf {
    double exponent;
    double first; /* the hat's integral up to 1.5, less the height at 1 */
    double last;  /* up to n + 0.5 */
    double sure;  /* so close to its rank a draw needs no comparison */
};

struct bench_plan {
    const struct bench_options *options;
    uint64_t ids_key; /* by chance: each run pays anew */
    int64_t begin_ms; /* since 1970; UUIDv7 */
    uint64_t stride;  /* spreads the ranks of Zipf's law over the accounts */
    struct bench_zipf zipf;
};

void bench_plan_init(struct bench_plan *plan, const struct bench_options *options,
                     int64_t begin_ns);

/* Random numbers of one thread. */
struct bench_dice {
    uint64_t state;
};
/* The same seed and stream give the same numbers. */
struct bench_dice bench_dice_of(uint64_t seed, uint32_t stream);
uint64_t bench_dice_next(struct bench_dice *dice);
/* Below `bound`, which is at least 1. */
uint32_t bench_dice_below(struct bench_dice *dice, uint32_t bound);
/* In (0, 1]: a logarithm of 0 does not exist. */
double bench_dice_unit(struct bench_dice *dice);

/* An account by the distribution, or two different ones. */
uint32_t bench_plan_account(const struct bench_plan *plan, struct bench_dice *dice);
void bench_plan_accounts(const struct bench_plan *plan, struct bench_dice *dice, uint32_t *debit,
                         uint32_t *credit);

/* number: of the payment in its lane; ms: since the run's begin, for UUIDv7. */
struct uuid bench_plan_id(const struct bench_plan *plan, uint32_t lane, uint64_t number,
                          uint32_t ms);

#endif

/* Decides who pays whom, and under which id. */
#include "cli/bench/bench_plan.h"

#include "base/check.h"
#include "base/crypto/crypto.h"

#include <math.h>

/* splitmix64 (G. Steele, D. Lea, C. Flood, "Fast splittable pseudorandom number generators"). */
enum { DRAWS_PER_ACCOUNT_MAX = 8 };
#define GOLDEN 0x9E3779B97F4A7C15ULL

static uint64_t scramble(uint64_t x)
{
    x = (x ^ (x >> 30)) * 0xBF58476D1CE4E5B9ULL;
    x = (x ^ (x >> 27)) * 0x94D049BB133111EBULL;
    return x ^ (x >> 31);
}

static uint64_t common_divisor(uint64_t a, uint64_t b)
{
    while (b != 0) {
        const uint64_t rest = a % b;
        a = b;
        b = rest;
    }
    return a;
}

/* ---- Zipf's law --------------------------------------------------------------------------- */

/* Of the height x^-exponent, from 1 to x. */
static double zipf_integral(double exponent, double x)
{
    return exponent == 1 ? log(x) : (1 - pow(x, 1 - exponent)) / (exponent - 1);
}

static double zipf_inverse(double exponent, double integral)
{
    return exponent == 1 ? exp(integral) : pow(1 - integral * (exponent - 1), 1 / (1 - exponent));
}

/* The least integral that is accepted for a rank. */
static double zipf_edge(double exponent, double rank)
{
    return zipf_integral(exponent, rank + 0.5) - pow(rank, -exponent);
}

/* A rank from 1 to count. */
static uint32_t zipf_draw(const struct bench_zipf *zipf, uint32_t count, struct bench_dice *dice)
{
    for (;;) {
        const double under = zipf->last + bench_dice_unit(dice) * (zipf->first - zipf->last);
        const double x = zipf_inverse(zipf->exponent, under);
        double rank = floor(x + 0.5);
        rank = rank < 1 ? 1 : rank;
        rank = rank > count ? count : rank;
        if (rank - x <= zipf->sure || under >= zipf_edge(zipf->exponent, rank)) {
            return (uint32_t)rank;
        }
    }
}

/* ---- the plan ----------------------------------------------------------------------------- */

void bench_plan_init(struct bench_plan *plan, const struct bench_options *options, int64_t begin_ns)
{
    assert(options->accounts >= 2 && begin_ns > 0);
    *plan = (struct bench_plan){.options = options, .begin_ms = begin_ns / 1000000};
    random_bytes(&plan->ids_key, sizeof(plan->ids_key));
    const double exponent = options->exponent;
    plan->zipf = (struct bench_zipf){.exponent = exponent,
                                     .first = zipf_edge(exponent, 1),
                                     .last = zipf_integral(exponent, options->accounts + 0.5),
                                     .sure = 2 - zipf_inverse(exponent, zipf_edge(exponent, 2))};
    /* Near the golden section, so that neighbours in rank lie far apart; coprime: one to one. */
    plan->stride = (uint64_t)options->accounts * 618 / 1000 + 1;
    while (common_divisor(plan->stride, options->accounts) != 1) {
        plan->stride += 1;
    }
}

struct bench_dice bench_dice_of(uint64_t seed, uint32_t stream)
{
    return (struct bench_dice){.state = scramble(scramble(seed) + stream)};
}

uint64_t bench_dice_next(struct bench_dice *dice)
{
    dice->state += GOLDEN;
    return scramble(dice->state);
}

uint32_t bench_dice_below(struct bench_dice *dice, uint32_t bound)
{
    assert(bound >= 1);
    /* Uneven by less than 2^-32 of a part: not to be measured. */
    return (uint32_t)((bench_dice_next(dice) >> 32) * bound >> 32);
}

double bench_dice_unit(struct bench_dice *dice)
{
    return (double)((bench_dice_next(dice) >> 11) + 1) * 0x1p-53;
}

uint32_t bench_plan_account(const struct bench_plan *plan, struct bench_dice *dice)
{
    const uint32_t count = plan->options->accounts;
    switch (plan->options->distribution) {
    case BENCH_UNIFORM:
        return bench_dice_below(dice, count);
    case BENCH_ZIPF: {
        const uint64_t rank = zipf_draw(&plan->zipf, count, dice) - 1;
        return (uint32_t)(rank * plan->stride % count);
    }
    case BENCH_HOT:
        return 0;
    }
    assert(false);
    return 0;
}

/* Any account but `other`. */
static uint32_t account_beside(const struct bench_plan *plan, struct bench_dice *dice,
                               uint32_t other)
{
    const uint32_t count = plan->options->accounts;
    return (other + 1 + bench_dice_below(dice, count - 1)) % count;
}

void bench_plan_accounts(const struct bench_plan *plan, struct bench_dice *dice, uint32_t *debit,
                         uint32_t *credit)
{
    const uint32_t first = bench_plan_account(plan, dice);
    uint32_t second = first;
    if (plan->options->distribution == BENCH_ZIPF) {
        for (int i = 0; second == first && i < DRAWS_PER_ACCOUNT_MAX; i++) {
            second = bench_plan_account(plan, dice);
        }
    }
    if (second == first) {
        second = account_beside(plan, dice, first);
    }
    /* Either way: a hot account pays as often as it is paid. */
    const bool swapped = bench_dice_next(dice) >> 63 == 1;
    *debit = swapped ? second : first;
    *credit = swapped ? first : second;
}

struct uuid bench_plan_id(const struct bench_plan *plan, uint32_t lane, uint64_t number,
                          uint32_t ms)
{
    assert(lane < BENCH_THREADS_MAX);
    const uint64_t key = plan->ids_key + scramble((uint64_t)lane + 1);
    struct bench_dice dice = {.state = scramble(key + number * GOLDEN)};
    struct uuid uuid;
    put_u64(uuid.bytes, bench_dice_next(&dice));
    put_u64(uuid.bytes + 8, bench_dice_next(&dice));
    if (plan->options->ids_v7) {
        const uint64_t time_ms = (uint64_t)plan->begin_ms + ms;
        for (int i = 0; i < 6; i++) {
            uuid.bytes[i] = (uint8_t)(time_ms >> (8 * (5 - i)));
        }
    }
    uuid.bytes[6] = (uint8_t)((uuid.bytes[6] & 0x0f) | (plan->options->ids_v7 ? 0x70 : 0x40));
    uuid.bytes[8] = (uint8_t)((uuid.bytes[8] & 0x3f) | 0x80);
    return uuid;
}

/* Effective time in the reference model. It adds up payments, and knows no slots or tiers. */
#include "tests/support/model_world.h"

#include "base/system/clock.h"

#define QUARTER_NS ((int64_t)900 * 1000000000)

int64_t model_random_date(struct model_world *world)
{
    static const int64_t spans[] = {2, 8, 40, 600, 70000}; /* in quarters of an hour */
    const int64_t now_ns = world->leader.now_ns;
    if (model_one_in(world, 20)) {
        return model_one_in(world, 2) ? 1 : TIME_NS_MAX;
    }
    if (model_one_in(world, 5)) {
        return now_ns - 5000 + (int64_t)model_below(world, 100000);
    }
    const int64_t span = spans[model_below(world, ARRAY_COUNT(spans))];
    const int64_t quarter =
        now_ns / QUARTER_NS - span + (int64_t)model_below(world, (uint64_t)(span + span / 2 + 1));
    const int64_t time_ns = quarter * QUARTER_NS - 1 + (int64_t)model_below(world, 3);
    return time_ns > 0 ? time_ns : 1;
}

/* The depth and the pace of a pipeline, from its shortest recent round trip. */
#include "node/apply/pipeline.h"

#include "base/check.h"
#include "base/limits.h"

static uint64_t shortest_trip_ns(const struct pipeline *pipeline)
{
    const uint64_t *shortest = pipeline->shortest_ns;
    return shortest[1] != 0 && shortest[1] < shortest[0] ? shortest[1] : shortest[0];
}

uint64_t pipeline_wait_ns(const struct pipeline *pipeline, uint64_t now_ns)
{
    if (pipeline->in_flight < pipeline->window) {
        return 0;
    }
    const uint64_t trip_ns = shortest_trip_ns(pipeline);
    if (trip_ns < PIPELINE_TRIP_US_MIN * UINT64_C(1000)) {
        return PIPELINE_FULL;
    }
    const uint64_t span_ns = trip_ns + trip_ns / 2; /* most trips take longer than the shortest */
    const uint64_t spread_ns = span_ns / pipeline->depth_max;
    const uint64_t gap_ns = spread_ns > pipeline->pace_ns ? spread_ns : pipeline->pace_ns;
    if (pipeline->in_flight >= pipeline->depth_max || pipeline->in_flight >= span_ns / gap_ns) {
        return PIPELINE_FULL;
    }
    const uint64_t due_ns = pipeline->started_ns + gap_ns;
    return due_ns > now_ns ? due_ns - now_ns : 0;
}

void pipeline_start(struct pipeline *pipeline, uint64_t now_ns)
{
    assert(pipeline->in_flight < pipeline->depth_max);
    pipeline->in_flight++;
    pipeline->started_ns = now_ns;
}

void pipeline_end(struct pipeline *pipeline)
{
    assert(pipeline->in_flight > 0);
    pipeline->in_flight--;
}

void pipeline_measure(struct pipeline *pipeline, uint64_t started_ns, uint64_t now_ns, bool bulk)
{
    const uint64_t trip_ns = now_ns > started_ns ? now_ns - started_ns : 1;
    uint64_t *shortest = pipeline->shortest_ns;
    if (shortest[0] == 0 || (now_ns >= pipeline->period_ends_ns && !bulk)) {
        shortest[1] = shortest[0];
        shortest[0] = trip_ns;
        pipeline->period_ends_ns = now_ns + PIPELINE_PERIOD_MS * UINT64_C(1000000);
    } else if (trip_ns < shortest[0]) {
        shortest[0] = trip_ns;
    }
}

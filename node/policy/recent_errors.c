/* Books what the nodes' counters of errors have grown by under the second in which it is heard. */
#include "node/policy/recent_errors.h"

enum { NS_PER_SECOND = 1000000000 };

static const struct cluster_errors none;

static uint64_t growth(uint64_t before, uint64_t now)
{
    return now > before ? now - before : 0;
}

static void growth_add(struct cluster_errors *sum, const struct cluster_errors *before,
                       const struct cluster_errors *now)
{
    sum->all += growth(before->all, now->all);
    sum->overloaded += growth(before->overloaded, now->overloaded);
    sum->unknown += growth(before->unknown, now->unknown);
}

static void node_hear(struct errors_heard *last, const struct cluster_node *node, uint64_t now_s,
                      uint64_t wall_s, struct cluster_errors *sum)
{
    const struct errors_heard heard = {.node = node->id,
                                       .started_s = node->counters[METRIC_START_TIME],
                                       .at_s = now_s,
                                       .total = {.all = node->counters[METRIC_REQUESTS_FAILED],
                                                 .overloaded = node->counters[METRIC_OVERLOADED],
                                                 .unknown = node->counters[METRIC_UNKNOWN]}};
    if (last->node == heard.node && last->started_s == heard.started_s &&
        now_s - last->at_s < RECENT_SECONDS) {
        growth_add(sum, &last->total, &heard.total);
    } else if (growth(heard.started_s, wall_s) < RECENT_SECONDS) {
        growth_add(sum, &none, &heard.total);
    }
    *last = heard;
}

void recent_errors_look(struct recent_errors *recent, uint64_t now_ns,
                        struct cluster_status *status)
{
    const uint64_t now_s = now_ns / NS_PER_SECOND;
    const uint64_t wall_s = (uint64_t)status->wall_ns / NS_PER_SECOND;
    const uint64_t place = now_s % RECENT_SECONDS;
    if (recent->seconds[place].at_s != now_s) {
        recent->seconds[place].at_s = now_s;
        recent->seconds[place].errors = none;
    }
    for (uint32_t i = 0; i < status->nodes_count; i++) {
        if (status->nodes[i].reachable) {
            node_hear(&recent->heard[i], &status->nodes[i], now_s, wall_s,
                      &recent->seconds[place].errors);
        }
    }
    status->errors = none;
    for (uint32_t i = 0; i < RECENT_SECONDS; i++) {
        if (now_s - recent->seconds[i].at_s < RECENT_SECONDS) {
            growth_add(&status->errors, &none, &recent->seconds[i].errors);
        }
    }
}

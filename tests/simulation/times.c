#include "tests/simulation/times.h"

#include "base/check.h"
#include "node/cluster/cluster.h"

#define SECOND INT64_C(1000000000)
#define DAY    (86400 * SECOND)
#define SLACK  (SECOND / 10) /* clocks that are right may differ by this */
#define AHEAD  (SECOND + SLACK)

static struct {
    bool sound;        /* a majority of the clocks is right all the time */
    uint32_t minority; /* whose clocks may be wrong then, a bit for each place */
    int64_t last_ns;
    uint64_t behind_ns;
} times;

static int64_t true_now(void)
{
    const struct process *process = &processes[0];
    return clock_wall_ns(&process->clock) - process->wall_offset_ns;
}

void times_begin(void)
{
    struct dice dice;
    dice_seed(&dice, world.seed * 17 + 3);
    times.sound = dice_chance(&dice, 75);
    for (uint32_t i = 0; i < (processes_count - 1) / 2; i++) {
        times.minority |= 1U << ((dice_below(&dice, 2) * 2 + i) % processes_count);
    }
}

void times_disturb(struct process *process, struct dice *dice)
{
    static const int64_t errors_ns[] = {
        -300 * DAY, -SECOND * 3600,  -4 * SECOND, -SECOND * 6 / 10, 0,
        0,          SECOND * 6 / 10, 4 * SECOND,  SECOND * 3600,    300 * DAY};
    const int64_t error_ns = errors_ns[dice_below(dice, ARRAY_COUNT(errors_ns))];
    if (dice_chance(dice, 20)) {
        process_sleep(process, dice_between(dice, 100, 12000) * MILLISECONDS);
        return;
    }
    if (times.sound && (times.minority >> process->place & 1) == 0) {
        process->wall_offset_ns = (int64_t)dice_below(dice, 2 * SLACK) - SLACK;
    } else {
        process->wall_offset_ns = error_ns;
    }
    world_note("clock", process->id, (uint64_t)process->wall_offset_ns);
}

bool times_allow_shrink(const struct process *one, const struct process *other)
{
    const uint32_t wrong = times.minority & ~(1U << one->place | 1U << other->place);
    return !times.sound || 2 * (uint32_t)__builtin_popcount(wrong) < processes_count - 2;
}

void times_end(void)
{
    for (uint32_t i = 0; i < processes_count; i++) {
        processes[i].wall_offset_ns = 0;
    }
}

void times_look(const struct entry_header *header)
{
    if (header->time_ns == 0) {
        return; /* a barrier of a term */
    }
    if (header->time_ns <= times.last_ns) {
        world_fail("log time goes back: %lld after %lld", (long long)header->time_ns,
                   (long long)times.last_ns);
    }
    times.last_ns = header->time_ns;
    const int64_t ahead_ns = header->time_ns - true_now();
    if (times.sound && ahead_ns > AHEAD) {
        world_fail("log time is %lld ms ahead of the true time", (long long)(ahead_ns / 1000000));
    }
    if (times.behind_ns > 0 && -ahead_ns > (int64_t)times.behind_ns) {
        world_fail("log time is %lld ms behind", (long long)(-ahead_ns / 1000000));
    }
}

void times_expect(uint64_t behind_ns)
{
    times.sound = true;
    times.behind_ns = behind_ns;
}

bool times_settled(void)
{
    const struct process *leader = process_leader();
    if (!times.sound || leader == NULL) {
        return !times.sound;
    }
    const struct log_clock *clock = clocks_log(leader->node);
    const int64_t ahead_ns = (int64_t)clock_boot_ns(&leader->clock) + clock->offset_ns - true_now();
    return clock->state == LOG_CLOCK_SURE && ahead_ns <= AHEAD && -ahead_ns <= AHEAD;
}

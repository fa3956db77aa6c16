/* Random dates, period settings and reports by effective time. */
#include "tests/support/model_world.h"

#include "base/system/clock.h"
#include "tests/support/check.h"
#include "tests/support/model_dates.h"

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
    const int64_t quarter = now_ns / MODEL_QUARTER_NS - span +
                            (int64_t)model_below(world, (uint64_t)(span + span / 2 + 1));
    const int64_t time_ns = quarter * MODEL_QUARTER_NS - 1 + (int64_t)model_below(world, 3);
    return time_ns > 0 ? time_ns : 1;
}

struct model_command model_random_period(struct model_world *world)
{
    const bool reopens_all = model_one_in(world, 3);
    struct model_command command = {.kind = COMMAND_PERIOD_SET};
    command.period.has_closed_before = !model_one_in(world, 4);
    command.period.closed_before_ns = reopens_all ? 0 : model_random_date(world);
    command.period.has_window_seconds = model_one_in(world, 3);
    command.period.window_seconds = model_one_in(world, 2) ? 0 : model_below(world, 40000);
    command.period.has_if_seq = !model_one_in(world, 3);
    command.period.if_seq = model_one_in(world, 5) ? 0 : world->model.period.changed_seq;
    if (world->model.level >= 4) {
        static const char *const zones[] = {"", "UTC", "America/New_York", "+05:45"};
        command.period.has_zone = model_one_in(world, 4);
        command.period.zone = text_of(zones[model_below(world, ARRAY_COUNT(zones))]);
        command.period.has_future_seconds = model_one_in(world, 3);
        command.period.future_seconds = model_one_in(world, 3) ? 0 : model_below(world, 40000);
    }
    if (world->model.level >= 6) {
        command.period.has_date_expiries = model_one_in(world, 3);
        command.period.date_expiries = !model_one_in(world, 3);
    }
    return command;
}

/* The start of the quarter of an hour at or after a payment's effective time or ledger time. */
static int64_t random_boundary(struct model_world *world)
{
    const struct model *model = &world->model;
    const struct model_record *record =
        &model->records[model->list[model_below(world, model->list_count)].id];
    const int64_t time_ns = record->payment->effective_at_ns != 0 && !model_one_in(world, 3)
                                ? record->payment->effective_at_ns
                                : record->outcome.time_ns;
    return (time_ns / MODEL_QUARTER_NS + (int64_t)model_below(world, 2)) * MODEL_QUARTER_NS;
}

void model_check_dates(struct model_world *world, uint32_t reports)
{
    check_ok(ledger_commit(world->leader.ledger));
    for (uint32_t i = 0; i < reports; i++) {
        const int64_t one_ns = random_boundary(world);
        const int64_t other_ns = random_boundary(world);
        struct model_report report = {.from_ns = one_ns < other_ns ? one_ns : other_ns,
                                      .before_ns = one_ns < other_ns ? other_ns : one_ns,
                                      .account = model_random_account(world)};
        const uint64_t seqs = model_one_in(world, 10) ? 100 : world->model.seq;
        report.seq = model_one_in(world, 3) ? world->model.seq : 1 + model_below(world, seqs);
        report.limit = 1 + (uint32_t)model_below(world, model_one_in(world, 10) ? 20 : 1000);
        uint64_t ignored = 0;
        const char *fault =
            model_report_fault(&world->model, world->leader.ledger, &report, &ignored);
        if (fault != NULL) {
            fail_msg("by effective time: %s: account %d from %lld before %lld at seq %llu", fault,
                     report.account, (long long)report.from_ns, (long long)report.before_ns,
                     (unsigned long long)report.seq);
        }
    }
}

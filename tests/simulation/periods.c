#include "tests/simulation/periods.h"

#include "base/check.h"
#include "ledger/dates/dates.h"
#include "node/state/internal.h"
#include "tests/simulation/cards.h"
#include "tests/simulation/oracle.h"
#include "tests/support/model_dates.h"

enum { QUARTERS = 24, CHANGES_MAX = 1024 }; /* dates lie in so many quarters of an hour */

static bool begun;
static int64_t start_ns; /* of the quarter of an hour in which the run began */
static const struct model *books;
static struct period_settings changes[CHANGES_MAX];
static uint32_t changes_count;

void periods_begin(void)
{
    begun = true;
    start_ns = clock_wall_ns(&processes[0].clock) / MODEL_QUARTER_NS * MODEL_QUARTER_NS;
    date_group_slots = 2 + (uint32_t)(world.seed % 3);
}

bool periods_begun(void)
{
    return begun;
}

static void time_write(struct buffer *out, const char *name, int64_t time_ns)
{
    char time[TIME_TEXT_BYTES];
    time_format(time_ns, time);
    write_format(out, "\"%s\":\"%s\"", name, time);
}

void periods_date_write(struct dice *dice, struct buffer *out)
{
    if (begun && dice_chance(dice, 40)) {
        const int64_t quarters = (int64_t)dice_below(dice, QUARTERS + 4) - QUARTERS;
        write_format(out, ",");
        time_write(out, "effective_at",
                   start_ns + quarters * MODEL_QUARTER_NS - (int64_t)dice_below(dice, 2));
    }
}

void periods_change_write(struct dice *dice, struct buffer *out)
{
    write_format(out, "{");
    time_write(out, "closed_before",
               start_ns - (int64_t)dice_between(dice, 1, QUARTERS) * MODEL_QUARTER_NS);
    if (dice_chance(dice, 50)) {
        write_format(out, ",\"if_seq\":%llu", (unsigned long long)oracle_seq());
    }
    if (cards_begun()) {
        write_format(out, ",\"date_expiries\":%s", oracle_seq() % 4 != 0 ? "true" : "false");
    }
    write_format(out, "}");
}

void periods_note(const struct model *model)
{
    books = model;
    if (model->period.changed_seq >
        (changes_count > 0 ? changes[changes_count - 1].changed_seq : 0)) {
        assert(changes_count < CHANGES_MAX);
        changes[changes_count++] = model->period;
    }
}

static uint64_t report_compare(struct process *process, int64_t before_ns, uint64_t seq,
                               uint32_t salt)
{
    const struct model_report report = {.before_ns = before_ns,
                                        .seq = seq,
                                        .account = (int)(salt % ORACLE_ACCOUNTS),
                                        .limit = 1 + salt % 7};
    uint64_t fingerprint = 0;
    const char *fault = model_report_fault(books, process->node->ledger, &report, &fingerprint);
    if (fault != NULL) {
        world_fail("node %u, by effective time at seq %llu: %s", process->id,
                   (unsigned long long)seq, fault);
    }
    return fingerprint;
}

void periods_compare(struct process *process)
{
    const uint64_t written = ledger_written(process->node->ledger).seq;
    if (!begun || books == NULL) {
        return;
    }
    (void)report_compare(process, start_ns + MODEL_QUARTER_NS, written, process->id);
    for (uint32_t i = 0; i < changes_count && changes[i].changed_seq <= written; i++) {
        const int64_t before_ns = changes[i].closed_before_ns;
        uint32_t next = i + 1; /* the change that reopens the period */
        while (next < changes_count && changes[next].closed_before_ns >= before_ns) {
            next++;
        }
        const uint64_t end = next < changes_count && changes[next].changed_seq < written
                                 ? changes[next].changed_seq
                                 : written;
        if (report_compare(process, before_ns, changes[i].changed_seq, i) !=
            report_compare(process, before_ns, end, i)) {
            world_fail("node %u: a report changed between seq %llu and %llu, in a closed period",
                       process->id, (unsigned long long)changes[i].changed_seq,
                       (unsigned long long)end);
        }
    }
}

/* This node's own log is left out throughout: Raft never votes for a shorter one. */
#include "node/policy/safe_end.h"

#include "base/check.h"
#include "base/mutant.h"

static struct consensus_end later(struct consensus_end a, struct consensus_end b)
{
    return consensus_end_before(&a, &b) ? b : a;
}

static struct consensus_end earlier(struct consensus_end a, struct consensus_end b)
{
    return consensus_end_before(&a, &b) ? a : b;
}

/* A committed entry is on a quorum of disks, and this node's may have lost it. */
static uint32_t others_needed(const struct log_reports *reports, uint32_t others)
{
    const uint32_t quorum = reports->voters / 2 + 1;
    const uint32_t needed = reports->voters - quorum + (MUTANT("quorum-is-enough") ? 0 : 1);
    return needed < others && !reports->needs_all ? needed : others;
}

static bool is_counted(const struct log_report *report, bool with_unaware)
{
    return !report->is_replaced || (with_unaware && report->is_unaware);
}

/*
 * Counts the reports that end at or before `end`. A sender that is still in this node's term could
 * yet store an entry, which its leader would commit with this node's lost acknowledgment.
 */
static uint32_t reports_within(const struct log_reports *reports, struct consensus_end end,
                               bool with_unaware, bool have_all_reported)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < reports->others_count; i++) {
        const struct log_report *report = &reports->others[i];
        const bool is_final = report->term > reports->term || MUTANT("old-term-reports") ||
                              (report->has_no_term && have_all_reported);
        count += is_counted(report, with_unaware) && report->end.term != 0 && is_final &&
                 !consensus_end_before(&end, &report->end);
    }
    return count;
}

/* Lowers safe->end to what the reports prove. Returns whether enough have come, in any term. */
static bool reports_apply(const struct log_reports *reports, bool with_unaware,
                          struct safe_end *safe)
{
    uint32_t others = 0;
    uint32_t reported = 0;
    for (uint32_t i = 0; i < reports->others_count; i++) {
        const struct log_report *report = &reports->others[i];
        others += is_counted(report, with_unaware);
        reported += is_counted(report, with_unaware) && report->end.term != 0;
    }
    const uint32_t needed = others_needed(reports, others);
    for (uint32_t i = 0; i <= reports->others_count; i++) {
        const struct consensus_end end =
            i == 0 ? safe->longest_up : later(safe->longest_up, reports->others[i - 1].end);
        if (reports_within(reports, end, with_unaware, reported == others) >= needed) {
            safe->end = earlier(safe->end, end);
        }
    }
    return reported >= needed;
}

/* A voter that cannot lead still votes, but only for a log that reaches its own. */
static bool is_up(const struct log_report *report, struct consensus_end longest)
{
    return report->end.term != 0 && report->is_reachable &&
           (!report->is_cut_off ||
            (!consensus_end_before(&longest, &report->end) && !MUTANT("cut-off-never-votes")));
}

/* Fills in longest_up, has_quorum, absent and slowest. */
static void presence_find(const struct log_reports *reports, struct safe_end *safe)
{
    static const struct consensus_end UNKNOWN = {.term = UINT64_MAX};
    for (uint32_t i = 0; i < reports->others_count; i++) {
        const struct log_report *report = &reports->others[i];
        if (!report->is_replaced && is_up(report, (struct consensus_end){0})) {
            safe->longest_up = later(safe->longest_up, report->end);
        }
    }
    struct consensus_end absent_end = {0};
    struct consensus_end slowest_end = {0};
    uint32_t up = reports->votes;
    for (uint32_t i = 0; i < reports->others_count; i++) {
        const struct log_report *report = &reports->others[i];
        if (report->is_replaced) {
            up += report->is_unaware && report->is_reachable;
            continue;
        }
        const bool counts = is_up(report, later(safe->longest_up, reports->own));
        const bool is_known = counts ? report->term > reports->term : report->end.term != 0;
        const struct consensus_end most = is_known ? report->end : UNKNOWN;
        struct consensus_end *worst = counts ? &slowest_end : &absent_end;
        up += counts;
        if (consensus_end_before(worst, &most)) {
            *worst = most;
            *(counts ? &safe->slowest : &safe->absent) = report->id;
        }
    }
    safe->has_quorum = up > reports->voters / 2;
}

struct consensus_end safe_end_of_leader(const struct log_report *report, uint64_t term,
                                        struct consensus_end known)
{
    const bool has_led = report->led.term != 0 && report->led.term >= term;
    return has_led ? earlier(known, later(report->led, report->end)) : known;
}

struct safe_end safe_end_find(const struct log_reports *reports)
{
    assert(reports->others_count + reports->votes <= reports->voters);
    struct safe_end safe = {.end = {.term = reports->term + 1}, .longest_up = {.term = 1}};
    presence_find(reports, &safe);
    for (uint32_t i = 0; i < reports->others_count; i++) {
        safe.end = safe_end_of_leader(&reports->others[i], reports->term, safe.end);
    }
    /* A voter that has missed its promotion is never needed, but its log is as good as any. */
    const bool enough_without = reports_apply(reports, false, &safe);
    const bool enough_with = reports_apply(reports, true, &safe);
    safe.needs_term =
        (enough_without || enough_with) && consensus_end_before(&safe.longest_up, &safe.end);
    return safe;
}

struct safe_end safe_end_of_both(const struct safe_end *a, const struct safe_end *b)
{
    const bool b_binds = consensus_end_before(&a->end, &b->end);
    const struct safe_end *other = b_binds ? a : b;
    struct safe_end both = b_binds ? *b : *a;
    both.longest_up = later(a->longest_up, b->longest_up);
    both.absent = both.absent != 0 ? both.absent : other->absent;
    both.has_quorum = a->has_quorum && b->has_quorum;
    both.needs_term = a->needs_term || b->needs_term;
    return both;
}

/*
 * An odd number of voters needs the reports of a majority, which could elect the longer log. If one
 * of them is the faulty node, this node's own log completes that majority. With an even number the
 * reports are only half, and that log's last change may not be committed.
 */
struct safe_end safe_end_of_newer(const struct safe_end *own, const struct safe_end *newer,
                                  uint32_t voters, struct consensus_end end)
{
    const bool is_proved = voters % 2 == 1 && !consensus_end_before(&end, &newer->end);
    struct safe_end both = *newer;
    both.end = is_proved ? earlier(own->end, end) : own->end;
    both.longest_up = later(own->longest_up, newer->longest_up);
    both.needs_term = own->needs_term || newer->needs_term;
    if (voters % 2 == 0 && both.absent == 0) {
        both.absent = own->absent;
    }
    return both;
}

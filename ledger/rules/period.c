/* period.set, and the checks that its settings add to a dated payment. */
#include "ledger/rules/period.h"

#include "base/mutant.h"
#include "ledger/model/commands.h"
#include "ledger/rules/credit/expiry.h"
#include "ledger/rules/sight.h"

#include <string.h>

const struct period_settings *period_settings(struct view *view)
{
    struct text row = {0};
    if (view->period_known) {
        return &view->period;
    }
    view->period = (struct period_settings){0};
    if (view_get(view, TABLE_META, TEXT(PERIOD_KEY), &row)) {
        struct reader reader = reader_of(row.data, row.size);
        if (!period_settings_read(&reader, &view->period)) {
            view_fail(view, STATUS_CORRUPT);
        }
    }
    view->period_known = true;
    return &view->period;
}

static bool refuse(struct decision *decision, enum code code)
{
    decision->code = code;
    decision->field = FIELD_EFFECTIVE_AT;
    decision->leg = 0;
    return false;
}

bool period_is_open(struct view *view, const struct payment *payment, struct decision *decision)
{
    if (!payment_posts(payment)) {
        return true;
    }
    const struct period_settings *settings = period_settings(view);
    const i128 future_ns = (i128)settings->future_seconds * 1000000000;
    if (future_ns != 0 && payment->effective_at_ns > decision->time_ns + future_ns) {
        return refuse(decision, CODE_TOO_FAR_AHEAD);
    }
    return payment->effective_at_ns >= settings->closed_before_ns ||
           refuse(decision, CODE_PERIOD_CLOSED);
}

bool period_window_allows(struct view *view, const struct user *payer,
                          const struct payment *payment, struct decision *decision)
{
    const i128 window_ns = (i128)period_settings(view)->window_seconds * 1000000000;
    const i128 distance_ns = (i128)payment->effective_at_ns - decision->time_ns;
    return window_ns == 0 || !payment_posts(payment) ||
           (distance_ns >= -window_ns && distance_ns <= window_ns) || sight_viewer(payer) == NULL ||
           refuse(decision, CODE_NOT_ALLOWED);
}

bool period_set_seen(struct view *view, const struct command *command, struct seen *seen)
{
    const struct period_settings *settings = period_settings(view);
    seen->number = 0;
    seen->code = CODE_OK;
    seen->command.period_set = command->period_set;
    seen->command.period_set.closed_before_ns = settings->closed_before_ns;
    seen->command.period_set.window_seconds = settings->window_seconds;
    seen->command.period_set.future_seconds = settings->future_seconds;
    seen->command.period_set.date_expiries = settings->dated_from_ns != 0;
    seen->command.period_set.zone = text_of(settings->zone);
    return true;
}

/* Credit that ends exactly at the boundary belongs to the period before it. */
static bool close_waits(struct view *view, const struct period_set *set)
{
    const struct period_settings *settings = period_settings(view);
    const bool dates = set->has_date_expiries ? set->date_expiries : settings->dated_from_ns != 0;
    struct row_key key = {0};
    int64_t due_ns = 0;
    uint64_t number = 0;
    return dates && set->has_closed_before && set->closed_before_ns > settings->closed_before_ns &&
           expiry_next(view, &key, &due_ns, &number) &&
           due_ns <= set->closed_before_ns - (MUTANT("close-passes-last-expiry") ? 1 : 0);
}

enum code period_set_decide(struct view *view, const struct command *command,
                            struct decision *decision, struct plan *plan)
{
    (void)plan;
    const struct period_set *set = &command->period_set;
    const struct period_settings *settings = period_settings(view);
    const bool reopens = set->has_closed_before &&
                         set->closed_before_ns < settings->closed_before_ns &&
                         !MUTANT("reopened-without-if-seq");
    /* With a seq that the ledger has not reached, a delayed retry could undo a later change. */
    if (set->has_if_seq ? settings->changed_seq > set->if_seq || set->if_seq >= decision->seq
                        : reopens) {
        decision->field = FIELD_IF_SEQ;
        return CODE_CHANGED_MEANWHILE;
    }
    /* Ledger time never goes back, so a payment without `effective_at` needs no check. */
    if (set->has_closed_before && set->closed_before_ns > decision->time_ns) {
        decision->field = FIELD_CLOSED_BEFORE;
        return CODE_NOT_NOW;
    }
    if (close_waits(view, set)) {
        decision->field = FIELD_DATE_EXPIRIES;
        return CODE_NOT_NOW;
    }
    return CODE_OK;
}

void period_set_effect(struct view *view, const struct command *command, struct decision *decision,
                       struct plan *plan)
{
    (void)plan;
    const struct period_set *set = &command->period_set;
    struct period_settings next = *period_settings(view);
    next.closed_before_ns = set->has_closed_before ? set->closed_before_ns : next.closed_before_ns;
    next.window_seconds = set->has_window_seconds ? set->window_seconds : next.window_seconds;
    next.future_seconds = set->has_future_seconds ? set->future_seconds : next.future_seconds;
    next.changed_seq = decision->seq;
    /* Credit that has ended stays undated: nobody noted what has returned to it since. */
    if (set->has_date_expiries && set->date_expiries != (next.dated_from_ns != 0)) {
        next.dated_from_ns = set->date_expiries ? decision->time_ns + 1 : 0;
    }
    if (set->has_zone && !text_equal(set->zone, text_of(next.zone))) {
        next.zone_seq = decision->seq;
        memset(next.zone, 0, sizeof(next.zone));
        memcpy(next.zone, set->zone.size > 0 ? set->zone.data : "", set->zone.size);
    }
    view->period = next;
    uint8_t room[PERIOD_BYTES_MAX];
    const struct text row = period_settings_bytes(&next, room);
    view_put(view, TABLE_META, TEXT(PERIOD_KEY), &row);
}

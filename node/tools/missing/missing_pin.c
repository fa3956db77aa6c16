#include "node/tools/missing/missing_pin.h"

#include "ledger/rules/compare.h"

#include <stdio.h>
#include <stdlib.h>

#define SECOND_NS INT64_C(1000000000)

/* Elapsed time counts in whole minutes, so that two runs in a row mostly write the same file. */
enum { ELAPSED_STEP_SECONDS = 60 };

bool pin_is_marked(const struct value *payment)
{
    int64_t until_ns = 0;
    return time_parse(missing_text(payment, "valid_until"), &until_ns) &&
           pinned_flags(until_ns) != 0;
}

void pin_mark(struct payment *payment, uint32_t pinned)
{
    payment->has_valid_until = true;
    payment->valid_until_ns = TIME_NS_MAX - pinned;
}

struct command pin_in_time(const struct command *command)
{
    struct command copy = *command;
    copy.payment.has_valid_until = payment_is_recovered(&copy.payment);
    return copy;
}

static void event_take(void *data, const struct value *event)
{
    struct pins *pins = data;
    struct uuid id;
    if (!pin_is_marked(event) && uuid_parse(missing_text(event, "id"), &id)) {
        const bool waited = value_member(event, "pending_seq") != NULL;
        write_bytes(waited ? &pins->waited : &pins->resent, &id, sizeof(id));
    }
}

bool pins_open(struct pins *pins, struct missing *missing, uint64_t common)
{
    static const char *const types[] = {"payment.posted", "payment.held", "payment.raised",
                                        "payment.pending", NULL};
    buffer_init(&pins->resent, MISSING_TABLE_BYTES_MAX);
    buffer_init(&pins->waited, MISSING_TABLE_BYTES_MAX);
    return missing_now(missing, &pins->now_ns) &&
           missing_events(missing, common, types, event_take, pins) &&
           missing_table_sort(&pins->resent, sizeof(struct uuid)) &&
           missing_table_sort(&pins->waited, sizeof(struct uuid));
}

void pins_close(struct pins *pins)
{
    buffer_deinit(&pins->resent);
    buffer_deinit(&pins->waited);
}

static uint64_t seconds_left(int64_t time_ns, int64_t ends_ns, int64_t now_ns)
{
    if (now_ns >= ends_ns) {
        return 0;
    }
    const int64_t elapsed = now_ns > time_ns ? (now_ns - time_ns) / SECOND_NS : 0;
    const int64_t whole = (ends_ns - time_ns + SECOND_NS - 1) / SECOND_NS;
    return (uint64_t)(whole - elapsed + elapsed % ELAPSED_STEP_SECONDS);
}

void pin_payment(const struct pins *pins, int64_t time_ns, int64_t ends_ns, uint64_t seconds_min,
                 struct payment *payment)
{
    if (missing_table_find(&pins->waited, sizeof(struct uuid), &payment->id) != NULL) {
        pin_mark(payment, PINNED_TIME);
        return;
    }
    if (missing_table_find(&pins->resent, sizeof(struct uuid), &payment->id) != NULL) {
        return;
    }
    uint32_t pinned = 0;
    if (payment_posts(payment)) {
        pinned |= payment->has_effective_at ? 0 : PINNED_TIME;
        pinned |= payment_follows(payment) && !payment->has_amounts ? PINNED_AMOUNTS : 0;
        payment->effective_at_ns = payment->has_effective_at ? payment->effective_at_ns : time_ns;
        payment->has_effective_at = true;
        payment->has_amounts = payment_follows(payment);
    } else if (payment->kind == KIND_HOLD || payment->extends) {
        const uint64_t left = seconds_left(time_ns, ends_ns, pins->now_ns);
        const uint64_t seconds = left > seconds_min ? left : seconds_min;
        pinned = seconds != payment->hold_seconds ? PINNED_TIME : 0;
        payment->hold_seconds = seconds;
    }
    if (pinned != 0) {
        pin_mark(payment, pinned);
    }
}

/* What clients sent of each payment, to be found again in the log. */
#include "tests/simulation/sent.h"

#include "base/check.h"
#include "ledger/model/extras.h"
#include "tests/simulation/world.h"

#include <string.h>

/* A payment as its client wrote it. */
struct sent {
    uint32_t count;
    int debits[SENT_LEGS_MAX], credits[SENT_LEGS_MAX];
    uint64_t amounts[SENT_LEGS_MAX];
    uint64_t hold_seconds;
    enum field follows; /* then only amounts were sent, at most one */
    uint64_t original;
};

static struct sent all[PAYMENTS_MAX];

struct uuid payment_uuid(uint64_t number)
{
    struct uuid uuid = {.bytes = {0x51, 0x3d, 0x75, 0x1a, 0x70, 0x00, 0x70, 0x01}};
    for (int i = 0; i < 8; i++) {
        uuid.bytes[15 - i] = (uint8_t)(number >> (8 * i));
    }
    return uuid;
}

uint64_t payment_number(const struct uuid *uuid)
{
    uint64_t number = 0;
    for (int i = 8; i < 16; i++) {
        number = number << 8 | uuid->bytes[i];
    }
    struct uuid same = payment_uuid(number);
    return number < PAYMENTS_MAX && uuid_equal(&same, uuid) ? number : 0;
}

void oracle_expect(uint64_t number, uint32_t leg, int debit, int credit, uint64_t amount)
{
    assert(number < PAYMENTS_MAX && leg < SENT_LEGS_MAX);
    struct sent *sent = &all[number];
    sent->count = leg + 1;
    sent->debits[leg] = debit;
    sent->credits[leg] = credit;
    sent->amounts[leg] = amount;
}

void oracle_expect_hold(uint64_t number, uint64_t seconds)
{
    all[number].hold_seconds = seconds;
}

void oracle_expect_follower(uint64_t number, enum field follows, uint64_t original, uint64_t amount)
{
    all[number] = (struct sent){.count = amount != 0 ? 1 : 0,
                                .amounts = {amount},
                                .follows = follows,
                                .original = original};
}

const struct payment *sent_as_asked(const struct payment *logged)
{
    static struct payment asked;
    asked = *logged;
    payment_as_asked(&asked);
    return &asked;
}

struct ref sent_account(const struct uuid *id, uint32_t side)
{
    const struct sent *sent = &all[payment_number(id)];
    assert(side / 2 < sent->count);
    const int account = side % 2 == 0 ? sent->debits[side / 2] : sent->credits[side / 2];
    return (struct ref){.text = text_of(model_account_name(account))};
}

int sent_currency(struct text code)
{
    for (int i = 0; i < MODEL_CURRENCIES; i++) {
        if (text_equal(code, text_of(model_currency_name(i)))) {
            return i;
        }
    }
    world_fail("an entry names an unknown currency");
}

int sent_reference(const struct payment *payment)
{
    for (int i = 0; payment->has_reference && i < MODEL_REFERENCES; i++) {
        if (text_equal(payment->reference, text_of(model_reference_name(i)))) {
            return i;
        }
    }
    return MODEL_NONE;
}

void sent_extras_take(const struct payment *from, struct model_payment *payment)
{
    payment->keep = from->keep;
    payment->effective_at_ns = from->has_effective_at ? from->effective_at_ns : 0;
    payment->force = from->force;
    payment->use_expiring = from->use_expiring;
    payment->all_captures = from->all_captures;
    payment->metadata = from->has_metadata ? "{}" : NULL; /* no retry changes it */
    payment->extend_seconds = from->extends ? from->hold_seconds : 0;
    payment->total = from->has_total ? from->total : 0;
    payment->conditions_count = from->has_conditions ? from->conditions_count : 0;
    memcpy(payment->conditions, from->conditions,
           payment->conditions_count * sizeof(from->conditions[0]));
}

void sent_compare(const struct model_payment *payment)
{
    const struct sent *sent = &all[payment->id];
    const uint64_t original = sent->follows != FIELD_NONE ? sent->original + 1 : 0;
    bool same = sent->count == payment->legs_count && sent->follows == payment->follows &&
                sent->hold_seconds == payment->hold_seconds && original == payment->original;
    for (uint32_t i = 0; same && i < sent->count; i++) {
        const struct model_leg *leg = &payment->legs[i];
        same =
            leg->amount == sent->amounts[i] &&
            (original != 0 || (leg->debit == sent->debits[i] && leg->credit == sent->credits[i]));
    }
    if (!same) {
        world_fail("payment %llu is in the log otherwise than it was sent",
                   (unsigned long long)payment->id);
    }
}

/*
 * What lost payments were paid again meanwhile under other ids? Ids make the rest safe: a payment
 * that its own sender has sent again is the same one.
 *
 * A sign that is sure enough to leave a payment out: the old ledger has refused an id before it
 * that pays the same, and the cluster, which lost the refusal, has posted that id. So it is where
 * a file of payments, of which a line was refused and paid with a further attempt, is sent again.
 * Otherwise the same accounts and the same amount are a hint for people.
 */
#include "node/tools/missing/missing_since.h"

#include "base/check.h"

#include <stdio.h>
#include <stdlib.h>

/* A payment that the cluster posted behind the loss. */
struct since_payment {
    struct uuid id;
    struct digest pays;
    uint64_t refused_seq; /* where the old ledger refused this id; 0: it does not have it */
    uint32_t taken;       /* of the first that pays so: so many were found */
    bool is_back;         /* the old ledger has posted it, too */
};

static int pays_compare(const void *a, const void *b)
{
    const struct since_payment *one = a;
    const struct since_payment *other = b;
    const int order = memcmp(&one->pays, &other->pays, sizeof(one->pays));
    return order != 0
               ? order
               : (one->refused_seq > other->refused_seq) - (one->refused_seq < other->refused_seq);
}

/* ---- what a payment pays -------------------------------------------------------------------- */

static void leg_write(struct buffer *pays, struct text debit, struct text credit, u128 amount)
{
    write_text(pays, debit);
    write_text(pays, credit);
    write_varint128(pays, amount);
}

/* With its reference: only what was refused and tried again has the same. */
static struct digest pays_of(struct buffer *pays, const struct payment *payment, bool whole)
{
    buffer_clear(pays);
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        const struct leg *leg = &payment->legs[i];
        leg_write(pays, leg->debit.text, leg->credit.text, leg->amount);
    }
    if (whole) {
        write_u8(pays, 0); /* no account is empty: no leg begins so */
        write_text(pays, payment->reference);
    }
    return digest_of(pays->data, pays->size);
}

static void event_take(void *data, const struct value *event)
{
    struct since *since = data;
    struct since_payment payment = {0};
    buffer_clear(&since->pays);
    for (const struct value *leg = value_first(value_member(event, "legs")); leg != NULL;
         leg = value_next(leg)) {
        const struct text digits = missing_text(leg, "amount");
        u128 amount = 0;
        (void)u128_parse(digits.data, digits.size, &amount);
        leg_write(&since->pays, missing_text(leg, "debit"), missing_text(leg, "credit"), amount);
    }
    payment.pays = digest_of(since->pays.data, since->pays.size);
    if (uuid_parse(missing_text(event, "id"), &payment.id)) {
        write_bytes(&since->payments, &payment, sizeof(payment));
    }
}

/* ---- what the cluster has posted, and the old ledger knows ---------------------------------- */

static void old_use(void *data, const struct decision *decision, const struct command *command)
{
    struct since *since = data;
    const bool posted = decision->code == CODE_OK;
    if (command->kind != COMMAND_PAYMENT || command->payment.kind == KIND_END ||
        decision->wait.status == PAYMENT_PENDING || (!posted && !code_recorded(decision->code))) {
        return;
    }
    struct since_payment *payment =
        missing_table_find(&since->payments, sizeof(*payment), &command->payment.id);
    if (payment == NULL) {
        return;
    }
    payment->is_back = posted;
    if (!posted) {
        char id[UUID_TEXT_BYTES];
        uuid_format(&payment->id, id);
        payment->refused_seq = decision->seq;
        payment->pays = pays_of(&since->pays, &command->payment, true);
        (void)fprintf(stderr,
                      "payledgerd: seq %llu: payment %s was refused in the old ledger, and the "
                      "cluster has posted it since: any replacement payment is no longer due\n",
                      (unsigned long long)decision->seq, id);
    }
}

/* Those that are the same payment here and there are known by their ids from now on. */
static void back_part(struct since *since)
{
    struct since_payment *payments = (struct since_payment *)(void *)since->payments.data;
    const size_t count = since->payments.size / sizeof(*payments);
    size_t kept = 0;
    for (size_t i = 0; i < count; i++) {
        if (payments[i].is_back) {
            write_bytes(&since->back, &payments[i].id, sizeof(payments[i].id));
        } else {
            payments[kept++] = payments[i];
        }
    }
    since->payments.size = kept * sizeof(*payments);
    if (kept > 0) {
        qsort(payments, kept, sizeof(*payments), pays_compare);
    }
}

enum exit_status since_read(struct since *since, struct missing *missing, uint64_t common,
                            uint64_t last)
{
    *since = (struct since){.missing = missing};
    buffer_init(&since->payments, MISSING_TABLE_BYTES_MAX);
    buffer_init(&since->back, MISSING_TABLE_BYTES_MAX);
    buffer_init(&since->pays, MESSAGE_BYTES_MAX);
    static const char *const types[] = {"payment.posted", NULL};
    if (!missing_events(missing, common, types, event_take, since)) {
        return EXIT_AGAIN;
    }
    if (!missing_table_sort(&since->payments, sizeof(struct since_payment))) {
        return EXIT_DISK;
    }
    if (since->payments.size > 0) {
        for (uint64_t seq = common + 1; seq <= last; seq++) {
            if (!missing_recall(missing, seq, old_use, since)) {
                return EXIT_DATA;
            }
        }
        back_part(since);
    }
    if (since->back.failed || since->pays.failed) {
        (void)fprintf(stderr,
                      "payledgerd: out of memory while reading the cluster's newer payments\n");
        return EXIT_DISK;
    }
    return EXIT_DONE;
}

void since_deinit(struct since *since)
{
    buffer_deinit(&since->payments);
    buffer_deinit(&since->back);
    buffer_deinit(&since->pays);
}

/* ---- is it among them? ---------------------------------------------------------------------- */

/* The next that pays so, if it was refused before this seq; each is found once. */
static bool payment_find(struct since *since, const struct digest *pays, uint64_t seq,
                         struct uuid *id)
{
    struct since_payment *payments = (struct since_payment *)(void *)since->payments.data;
    const size_t count = since->payments.size / sizeof(*payments);
    size_t low = 0;
    size_t high = count;
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (memcmp(&payments[middle].pays, pays, sizeof(*pays)) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    const size_t at = low < count ? low + payments[low].taken : count;
    if (at >= count || memcmp(&payments[at].pays, pays, sizeof(*pays)) != 0 ||
        payments[at].refused_seq >= seq) {
        return false;
    }
    payments[low].taken += 1;
    *id = payments[at].id;
    return true;
}

bool since_is_back(const struct since *since, const struct uuid *id)
{
    return missing_table_find(&since->back, sizeof(*id), id) != NULL;
}

enum since_found since_find(struct since *since, uint64_t seq, const struct payment *payment,
                            struct uuid *id)
{
    if (since->payments.size == 0 || (payment_follows(payment) && !payment->has_legs) ||
        since_is_back(since, &payment->id)) {
        return SINCE_NOTHING;
    }
    const struct digest whole = pays_of(&since->pays, payment, true);
    if (payment_find(since, &whole, seq, id)) {
        return SINCE_IN_ITS_PLACE;
    }
    const struct digest legs = pays_of(&since->pays, payment, false);
    return payment_find(since, &legs, seq, id) ? SINCE_ALIKE : SINCE_NOTHING;
}

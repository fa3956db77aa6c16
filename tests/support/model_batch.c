/* Atomic batches in the model: the books are copied, and put back where an item is refused. */
#include "tests/support/model_internal.h"

#include "tests/support/check.h"

/* The first payment of the batch with this one's id: itself, or one before it. */
static uint32_t first_item(const struct model_command *commands, uint32_t item)
{
    uint32_t first = 0;
    while (commands[first].payment->id != commands[item].payment->id) {
        first++;
    }
    return first;
}

/* Does this item keep the batch from succeeding, whatever the books say? */
static bool is_hopeless(struct model *model, const struct model_command *commands, uint32_t i,
                        int64_t time_ns)
{
    const struct model_payment *payment = commands[i].payment;
    const struct model_record *kept = &model->records[payment->id];
    const struct model_payment *then =
        kept->payment != NULL ? kept->payment : commands[first_item(commands, i)].payment;
    const uint64_t seq = kept->payment != NULL ? kept->outcome.seq : model->seq + 1;
    const bool stands = kept->payment != NULL || first_item(commands, i) != i;
    struct model_outcome ignored = {0};
    return model_differ(&model->books, payment, then, seq, model_guesses(model, &commands[i]),
                        &ignored) ||
           (kept->payment != NULL && kept->outcome.code != CODE_OK) ||
           model_hidden(model, &commands[i], payment->id) ||
           (stands && model_may(model, &commands[i], time_ns) != CODE_OK);
}

/* How many items are tried before a hopeless one is found. Recorded ids are looked up first. */
static uint32_t items_tried(struct model *model, const struct model_command *commands,
                            uint32_t count, int64_t time_ns)
{
    uint32_t tried = count;
    for (uint32_t i = count; i-- > 0 && tried > 0;) {
        if (is_hopeless(model, commands, i, time_ns)) {
            tried = model->records[commands[i].payment->id].payment != NULL ? 0 : i;
        }
    }
    return tried;
}

/* The first of the new payments that is refused after those before it; count: none. */
static uint32_t find_culprit(struct model *model, const struct model_command *commands,
                             uint32_t count, uint64_t term, int64_t time_ns,
                             struct model_outcome *refusal)
{
    struct model_books *books = malloc(sizeof(*books));
    assert_non_null(books);
    *books = model->books;
    const uint64_t listed = model->list_count;
    uint32_t culprit = count;
    uint64_t seq = model->seq;
    for (uint32_t i = 0; i < count && culprit == count; i++) {
        const struct model_payment *payment = commands[i].payment;
        if (model->records[payment->id].payment != NULL || first_item(commands, i) != i) {
            continue;
        }
        seq++;
        struct model_outcome outcome = {.seq = seq, .term = term, .time_ns = time_ns};
        model_judge(model, books, &commands[i], &outcome);
        if (outcome.code != CODE_OK) {
            culprit = i;
            *refusal = outcome;
        }
        model_outcome_free(&outcome);
    }
    model_list_cut(model, listed);
    free(books);
    return culprit;
}

/* What stands is told, and nothing is added to it. */
static void run_hopeless(struct model *model, const struct model_command *commands, uint32_t count,
                         int64_t time_ns, struct model_outcome *outcomes)
{
    for (uint32_t i = 0; i < count; i++) {
        const struct model_payment *payment = commands[i].payment;
        const struct model_payment *first = commands[first_item(commands, i)].payment;
        const enum code may = model_may(model, &commands[i], time_ns);
        if (model->records[payment->id].payment != NULL) {
            model_run_payment(model, &commands[i], 0, time_ns, &outcomes[i]);
        } else if (first_item(commands, i) != i && may != CODE_OK) {
            outcomes[i].code = may;
        } else if (!model_differ(&model->books, payment, first, model->seq + 1, false,
                                 &outcomes[i])) {
            outcomes[i] = (struct model_outcome){.code = CODE_BATCH_ABORTED};
        }
    }
}

/* Where one is refused, it alone is remembered: the others only took their places in the order. */
void model_run_atomic(struct model *model, const struct model_command *commands, uint32_t count,
                      uint64_t term, int64_t time_ns, struct model_outcome *outcomes)
{
    struct model_outcome refusal = {0};
    const uint32_t tried = items_tried(model, commands, count, time_ns);
    const uint32_t culprit = find_culprit(model, commands, tried, term, time_ns, &refusal);
    if (tried < count) {
        if (!refusal.of_payee ||
            (model_seen_by(model, commands[culprit].sender) & refusal.about) != 0) {
            run_hopeless(model, commands, count, time_ns, outcomes);
            return;
        }
        /* The refusal of a hidden payee is always recorded, so the batch ends with it. */
        for (; count > culprit + 1; count--) {
            if (model->records[commands[count - 1].payment->id].payment != NULL) {
                model_run_payment(model, &commands[count - 1], 0, time_ns, &outcomes[count - 1]);
            } else {
                outcomes[count - 1] = (struct model_outcome){.code = CODE_BATCH_ABORTED};
            }
        }
    }
    if (culprit < count && model_is_barred(refusal.code)) {
        run_hopeless(model, commands, count, time_ns, outcomes);
        outcomes[culprit] = (struct model_outcome){.code = refusal.code,
                                                   .field = refusal.field,
                                                   .leg = refusal.leg,
                                                   .named = refusal.named};
        return;
    }
    for (uint32_t i = 0; i < count; i++) {
        const struct model_payment *payment = commands[i].payment;
        const uint32_t first = first_item(commands, i);
        if (model->records[payment->id].payment != NULL || culprit == count) {
            model_run_payment(model, &commands[i], term, time_ns, &outcomes[i]);
        } else if (first != i) {
            outcomes[i] = outcomes[first];
        } else {
            model_begin(model, term, time_ns, &outcomes[i]);
            outcomes[i].code = CODE_BATCH_ABORTED;
        }
        if (i == culprit) {
            assert_true(outcomes[i].seq == refusal.seq);
            outcomes[i] = refusal;
            model_record(model, payment, &refusal);
        }
    }
}

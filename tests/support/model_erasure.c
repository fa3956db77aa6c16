/* metadata.erase in the reference model, as docs/reference/methods/ledger.md describes it. */
#include "tests/support/model_internal.h"

#include "tests/support/check.h"

#include <string.h>

void model_text_note(struct model *model, const struct model_command *command, uint64_t seq,
                     int64_t time_ns)
{
    const bool pays = command->kind == COMMAND_PAYMENT;
    if (seq >= model->texts_count) {
        struct model_text *texts = realloc(model->texts, 2 * seq * sizeof(*texts));
        assert_non_null(texts);
        memset(texts + model->texts_count, 0, (2 * seq - model->texts_count) * sizeof(*texts));
        model->texts = texts;
        model->texts_count = 2 * seq;
    }
    model->texts[seq] = (struct model_text){.exists = pays ? command->payment->metadata != NULL
                                                           : command->metadata != 0,
                                            .erasable = model->level >= 3,
                                            .time_ns = time_ns,
                                            .payment = pays ? command->payment : NULL};
}

void model_texts_free(struct model *model)
{
    for (uint64_t seq = 0; seq < model->texts_count; seq++) {
        free(model->texts[seq].without);
    }
    free(model->texts);
}

/* An aborted batch item has left its id free, so no retry is compared with it. */
static void payment_erase(struct model *model, struct model_text *text, uint64_t seq)
{
    struct model_record *kept = &model->records[text->payment->id];
    if (kept->payment != NULL && kept->outcome.seq == seq) {
        text->without = malloc(sizeof(*text->without));
        assert_non_null(text->without);
        *text->without = *kept->payment;
        text->without->metadata_value = MODEL_METADATA_ERASED;
        kept->payment = text->without;
    }
}

void model_run_erase(struct model *model, const struct model_command *command, uint64_t term,
                     int64_t time_ns, struct model_outcome *outcome)
{
    const uint64_t seq = command->erase.record;
    struct model_text *text = seq < model->texts_count ? &model->texts[seq] : NULL;
    if (text == NULL || !text->exists || text->time_ns != command->erase.record_ns) {
        outcome->code = CODE_NOT_FOUND;
        outcome->field = text != NULL && text->exists ? FIELD_RECORD_TIME : FIELD_RECORD;
        return;
    }
    if (!text->erasable) {
        outcome->code = CODE_NOT_ERASABLE;
        outcome->field = FIELD_RECORD;
        return;
    }
    model_begin(model, term, time_ns, outcome);
    if (text->payment != NULL && !text->erased) {
        payment_erase(model, text, seq);
    }
    text->erased = true;
    for (int i = 0; i < MODEL_ACCOUNTS; i++) {
        struct model_account *account = &model->books.accounts[i];
        account->metadata =
            account->metadata_seq == seq ? MODEL_METADATA_ERASED : account->metadata;
        if (account->seq == seq) {
            account->metadata_first = MODEL_METADATA_ERASED;
        }
    }
}

struct metadata_erase model_erasure_draw(const struct model *model, uint64_t random)
{
    const uint64_t choice = random % 16;
    random /= 16;
    const struct model_account *account = &model->books.accounts[random % 12];
    uint64_t seq = choice < 4    ? account->metadata_seq
                   : choice < 5  ? account->seq
                   : choice < 12 ? model->seq - random % (model->seq < 40 ? model->seq + 1 : 40)
                                 : random % (model->seq + 2);
    if (seq >= model->texts_count) {
        return (struct metadata_erase){.record = seq};
    }
    while (choice > 5 && seq > 0 && !model->texts[seq].exists) {
        seq--;
    }
    return (struct metadata_erase){seq, model->texts[seq].time_ns + (choice == 11 ? 1 : 0)};
}

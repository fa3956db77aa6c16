/*
 * metadata.erase. A state transfer or a restore can deliver a record in its erased form before its
 * erasure. The decision is therefore the same for both forms, and the effect accepts both.
 */
#include "ledger/model/commands.h"
#include "ledger/model/record.h"

/* A repeated erasure is never a replay: it takes a new seq. */
bool metadata_erase_seen(struct view *view, const struct command *command, struct seen *seen)
{
    (void)view;
    (void)command;
    (void)seen;
    return false;
}

enum code metadata_erase_decide(struct view *view, const struct command *command,
                                struct decision *decision, struct plan *plan)
{
    (void)plan;
    const struct metadata_erase *erase = &command->metadata_erase;
    struct decision target;
    struct command recorded;
    struct text form;
    decision->field = FIELD_RECORD;
    if (erase->record == 0 || erase->record >= decision->seq ||
        !state_command(view, erase->record, &recorded) ||
        !state_record(view, erase->record, &target, &form)) {
        return CODE_NOT_FOUND;
    }
    /* An approval decision that follows the erasure of its payment never had the text. */
    const struct text *metadata = command_metadata(&recorded);
    const bool erasable = target.metadata_form != METADATA_PLAIN;
    if (!erasable && (metadata == NULL || metadata_is_erased(*metadata))) {
        return CODE_NOT_FOUND;
    }
    if (target.time_ns != erase->record_ns) {
        decision->field = FIELD_RECORD_TIME;
        return CODE_NOT_FOUND;
    }
    decision->field = erasable ? FIELD_NONE : FIELD_RECORD;
    return erasable ? CODE_OK : CODE_NOT_ERASABLE;
}

void metadata_erase_effect(struct view *view, const struct command *command,
                           struct decision *decision, struct plan *plan)
{
    (void)decision;
    (void)plan;
    const uint64_t seq = command->metadata_erase.record;
    struct text record = {0};
    char room[RECORD_BYTES_MAX];
    if (!view_get(view, TABLE_PAYMENTS, key_of_number(&seq), &record)) {
        view_fail(view, STATUS_CORRUPT); /* it was there when this was decided */
    } else if (record_is_readable(record)) {
        view->functions->erase(view, seq, record_erased(record, room));
    }
}

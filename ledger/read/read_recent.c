/* Finds records for live events that the ledger's file may not have yet. */
#include "ledger/read/read_internal.h"

#include "ledger/model/record.h"

#include <string.h>

enum { CANDIDATES_MAX = 16 }; /* clients choose ids, so a bucket can be long */

/* The command's texts point into `bytes`. */
static bool recent_payment(const struct run *run, struct uuid id, struct buffer *bytes,
                           struct command *command)
{
    uint64_t seq = tail_id_seq(run->tail, &id, 0);
    for (uint32_t i = 0; i < CANDIDATES_MAX && seq > run->position->seq; i++) {
        struct record record;
        buffer_clear(bytes);
        const bool there = tail_read(run->tail, seq, 0, bytes) > 0;
        struct reader reader = reader_of(bytes->data, bytes->size);
        if (there &&
            record_read_full(read_text(&reader, RECORD_BYTES_MAX), seq, &record, command) ==
                STATUS_OK &&
            command->kind == COMMAND_PAYMENT && record.decision.code == CODE_OK &&
            !payment_shares_id(&command->payment) && uuid_equal(&record.id, &id)) {
            return true;
        }
        seq = tail_id_seq(run->tail, &id, seq);
    }
    return false;
}

static enum status recent_reference(const struct run *run, const struct payment *payment,
                                    char room[REFERENCE_BYTES_MAX], struct text *reference)
{
    struct buffer bytes;
    struct command originals[ORIGINALS_MAX];
    buffer_init(&bytes, 2 * RECORD_BYTES_MAX);
    *reference = TEXT("");
    for (uint32_t i = 0; i < ORIGINALS_MAX && payment_follows(payment); i++) {
        if (!recent_payment(run, payment->original, &bytes, &originals[i])) {
            break;
        }
        payment = &originals[i].payment;
        if (payment->has_reference) {
            memcpy(room, payment->reference.data, payment->reference.size);
            *reference = (struct text){room, payment->reference.size};
        }
    }
    buffer_deinit(&bytes);
    if (!payment_follows(payment)) {
        return STATUS_OK;
    }
    uint64_t seq = 0;
    struct text older = TEXT("");
    enum status status = store_payment_seq(run->txn, &payment->original, &seq);
    status = status == STATUS_OK ? read_original_reference(run->txn, payment, &older) : status;
    *reference = older.size > 0 ? older : *reference;
    return status;
}

enum status run_event_reference(const struct run *run, char room[REFERENCE_BYTES_MAX],
                                struct payment_shown *shown)
{
    if (shown->outcome.code != CODE_OK || !payment_follows(&shown->payment)) {
        return STATUS_OK;
    }
    return shown->outcome.seq > run->position->seq
               ? recent_reference(run, &shown->payment, room, &shown->original_reference)
               : read_original_reference(run->txn, &shown->payment, &shown->original_reference);
}

bool run_tail_decision(struct run *run, uint64_t seq, struct decision *decision)
{
    struct buffer bytes;
    struct text form;
    buffer_init(&bytes, 2 * RECORD_BYTES_MAX);
    const bool there = run->query->live && tail_read(run->tail, seq, 0, &bytes) > 0;
    struct reader reader = reader_of(bytes.data, bytes.size);
    const struct text record = there ? read_text(&reader, RECORD_BYTES_MAX) : TEXT("");
    reader = reader_of(record.data, record.size);
    const bool read = there && record_head_read(&reader, seq, decision, &form);
    buffer_deinit(&bytes);
    return read;
}

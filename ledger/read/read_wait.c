/*
 * A payment that waited for approval has several records. It is shown by the first while it waits,
 * and then by the one that decided about it: that is where its money moved, or was freed.
 */
#include "ledger/read/read_wait.h"

#include "base/check.h"
#include "ledger/model/rule.h"

#include <string.h>

enum status read_seq_now(struct store_txn *txn, uint64_t *seq)
{
    struct followed followed;
    const enum status status = store_followed(txn, *seq, &followed);
    if (status == STATUS_OK && payment_waited(followed.status) &&
        followed.status != PAYMENT_PENDING) {
        *seq = followed.newest_seq;
    }
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

enum status read_record_now(struct store_txn *txn, struct record *record, struct command *command)
{
    struct wait *wait = &record->decision.wait;
    struct followed followed;
    assert(wait->status == PAYMENT_PENDING);
    enum status status = store_followed(txn, wait->first_seq, &followed);
    if (status == STATUS_OK) {
        status = store_command(txn, followed.newest_seq, record, command);
    }
    if (status == STATUS_OK && (!payment_waited(wait->status) || wait->status != followed.status)) {
        return STATUS_CORRUPT;
    }
    if (status == STATUS_OK && wait->status == PAYMENT_PENDING) {
        const struct wait now = *wait;
        status = store_command(txn, now.first_seq, record, command);
        *wait = now;
    }
    return store_referred(status);
}

static enum status approvals_fill(struct store_txn *txn, const struct wait_rule *of,
                                  struct approvals_shown *view)
{
    struct rule rule;
    enum status status = store_value(txn, TABLE_RULES, key_of_number(&of->seq), &rule);
    if (status != STATUS_OK) {
        return status;
    }
    *view = (struct approvals_shown){.need = rule.need};
    memcpy(view->rule, rule.id.bytes, rule.id.size);
    for (uint32_t i = 0; i < rule.approvers_count && status == STATUS_OK; i++) {
        if ((of->approved >> i & 1) != 0) {
            status = store_user_id(txn, rule.approvers[i], &view->by[view->by_count++]);
        }
    }
    return status;
}

enum status read_wait(struct store_txn *txn, const struct wait *wait, const struct command *command,
                      struct payment_shown *view)
{
    enum status status = STATUS_OK;
    assert(payment_waited(wait->status));
    view->outcome.status = wait->status;
    view->wait.first_seq = wait->first_seq;
    view->wait.ends_ns = wait->ends_ns;
    view->wait.count = wait->count;
    for (uint32_t i = 0; i < wait->count && status == STATUS_OK; i++) {
        status = approvals_fill(txn, &wait->rules[i], &view->wait.rules[i]);
    }
    if (status == STATUS_OK && wait->status == PAYMENT_REFUSED &&
        command->payment.step == STEP_REJECT && command->sender.user != 0 &&
        !sender_is_local(&command->sender)) {
        status = store_user_id(txn, command->sender.user, &view->outcome.subject);
    }
    return store_referred(status);
}

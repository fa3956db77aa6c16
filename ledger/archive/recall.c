#include "ledger/archive/recall.h"

#include "ledger/engine/internal.h"
#include "ledger/model/record.h"
#include "ledger/model/rule.h"
#include "ledger/read/read.h"
#include "ledger/read/read_wait.h"
#include "ledger/rules/hold.h"

#include <string.h>

/* A request cannot say that its metadata is erased, so it is repeated without any. An update
 * still removes the text that it replaced. */
static void erased_drop(struct command *command)
{
    const struct text *metadata = command_metadata(command);
    if (metadata != NULL && metadata_is_erased(*metadata)) {
        const struct text none = TEXT("{}");
        command_metadata_set(command, command->kind == COMMAND_ACCOUNT_UPDATE ? &none : NULL);
    }
}

void recall_if_seq_drop(struct command *command, uint64_t seq)
{
    if (command->kind == COMMAND_PERIOD_SET && command->period_set.if_seq > seq) {
        command->period_set.has_if_seq = false;
    }
}

enum status ledger_recall(struct ledger *ledger, uint64_t seq, recall_use use, void *data)
{
    struct store_txn *txn = NULL;
    enum status status = store_read_begin(ledger->store, &txn);
    if (status != STATUS_OK) {
        return status;
    }
    struct record record;
    struct command command;
    status = read_any_command(txn, &ledger->written, seq, &record, &command);
    if (status == STATUS_OK) {
        status = recall_names(txn, &command);
    }
    if (status == STATUS_OK) {
        erased_drop(&command);
        use(data, &record.decision, &command);
    }
    store_read_end(txn);
    return status;
}

enum status ledger_recall_later(struct ledger *ledger, uint64_t seq, struct text bytes,
                                recall_use use, void *data)
{
    struct record record;
    struct command command;
    struct store_txn *txn = NULL;
    if (record_read_full(bytes, seq, &record, &command) != STATUS_OK) {
        return STATUS_CORRUPT;
    }
    if (command.kind == COMMAND_METADATA_ERASE &&
        command.metadata_erase.record > ledger->written.seq) {
        return STATUS_NOT_FOUND;
    }
    enum status status = store_read_begin(ledger->store, &txn);
    if (status != STATUS_OK) {
        return status;
    }
    uint64_t made = 0;
    const struct command_row *row = command_row(command.kind);
    status = row->does == DOES_CHANGE && (row->shown == SHOWN_MANDATE || row->shown == SHOWN_RULE)
                 ? store_value(txn, TABLE_GIVEN_IDS, command_text(&command, FIELD_ID), &made)
                 : command_named(txn, &command);
    if (status == STATUS_OK) {
        recall_if_seq_drop(&command, ledger->written.seq);
        erased_drop(&command);
        use(data, &record.decision, &command);
    }
    store_read_end(txn);
    return status;
}

/* The created row decides, because the sender's role may have changed since. */
enum status ledger_recall_sender(struct ledger *ledger, uint64_t seq, const struct command *command,
                                 struct user *user)
{
    struct store_txn *txn = NULL;
    enum status status = store_read_begin(ledger->store, &txn);
    if (status != STATUS_OK) {
        return status;
    }
    struct user created = {0};
    struct rule mandate = {0};
    if (command->kind == COMMAND_USER_CREATE) {
        uint64_t number = 0;
        status = store_value(txn, TABLE_USER_IDS, command->user_create.id, &number);
        if (status == STATUS_OK) {
            status = store_value(txn, TABLE_USERS, key_of_number(&number), &created);
        }
    } else if (command->kind == COMMAND_MANDATE_CREATE) {
        status = store_value(txn, TABLE_MANDATES, key_of_number(&seq), &mandate);
    }
    const bool approves = command->kind == COMMAND_PAYMENT && command->payment.step == STEP_APPROVE;
    user->number = 0;
    if (status == STATUS_OK && (created.maker != 0 || mandate.lent || approves)) {
        status = store_value(txn, TABLE_USERS, key_of_number(&command->sender.user), user);
    }
    store_read_end(txn);
    return store_referred(status);
}

enum status ledger_recall_account(struct ledger *ledger, struct text id, struct account *account)
{
    struct store_txn *txn = NULL;
    enum status status = store_read_begin(ledger->store, &txn);
    if (status != STATUS_OK) {
        return status;
    }
    uint64_t number = 0;
    status = store_account_number(txn, id, &number);
    if (status == STATUS_OK) {
        status = store_account(txn, number, account);
    }
    store_read_end(txn);
    return store_referred(status);
}

enum status ledger_recall_hold(struct ledger *ledger, const struct uuid *id,
                               struct hold_recalled *hold)
{
    struct store_txn *txn = NULL;
    enum status status = store_read_begin(ledger->store, &txn);
    if (status != STATUS_OK) {
        return status;
    }
    struct payment_shown shown = {.outcome.status = PAYMENT_HELD};
    uint64_t seq = 0;
    status = store_payment_seq(txn, id, &seq);
    if (status == STATUS_OK) {
        status = read_payment(txn, seq, &shown);
    }
    store_read_end(txn);
    if (status == STATUS_OK) {
        const struct payment *payment = &shown.payment;
        *hold = (struct hold_recalled){
            .seq = seq, .status = shown.outcome.status, .changed = payment->has_end};
        if (payment->kind == KIND_HOLD) {
            hold->ends_ns =
                payment->has_end ? payment->ends_ns : hold_ends_ns(payment, shown.outcome.time_ns);
        } else if (payment->kind == KIND_CAPTURE) {
            hold->original = payment->original;
        }
        for (uint32_t i = 0; payment->kind == KIND_HOLD && i < payment->legs_count; i++) {
            hold->has_captures = hold->has_captures || shown.taken[i] > 0;
            hold->outgrown =
                hold->outgrown || (payment->use_expiring && payment->legs[i].amount == 0 &&
                                   (shown.raised[i] | shown.excess[i]) != 0);
        }
    }
    return store_referred(status);
}

/*
 * Adds the capture at *next to `left`, or subtracts the refund, if it counts at this moment. Moves
 * *next to the previous follower. *refund_seq: the newest refund of a capture, or 0.
 */
static enum status follower_count(struct store_txn *txn, struct recall_moment moment,
                                  uint64_t *next, uint64_t *refund_seq, u128 left[LEGS_MAX])
{
    struct record record;
    struct command command;
    struct followed followed = {0};
    enum status status = store_followed(txn, *next, &followed);
    if (status == STATUS_OK || status == STATUS_NOT_FOUND) {
        status = store_command(txn, *next, &record, &command);
    }
    if (status != STATUS_OK || command.kind != COMMAND_PAYMENT ||
        record.decision.follower_before >= *next) {
        return status != STATUS_OK ? status : STATUS_CORRUPT;
    }
    const struct payment *payment = &command.payment;
    const bool is_pending = followed.status == PAYMENT_PENDING ||
                            (payment_waited(followed.status) && followed.newest_seq > moment.seq);
    const bool counts = is_pending ? *next <= moment.common
                                   : *next <= moment.seq && !payment_turned_down(followed.status);
    for (uint32_t i = 0; counts && i < payment->legs_count; i++) {
        /* Newer records come first, so the sum may wrap until the captures are added. */
        left[i] += payment->kind == KIND_CAPTURE ? payment->legs[i].amount : 0;
        left[i] -= payment->kind == KIND_REFUND ? payment->legs[i].amount : 0;
    }
    *refund_seq = payment->kind == KIND_CAPTURE ? followed.newest_seq : 0;
    *next = record.decision.follower_before;
    return STATUS_OK;
}

enum status ledger_recall_unrefunded(struct ledger *ledger, const struct uuid *hold,
                                     struct recall_moment moment, u128 left[LEGS_MAX])
{
    struct store_txn *txn = NULL;
    enum status status = store_read_begin(ledger->store, &txn);
    if (status != STATUS_OK) {
        return status;
    }
    struct followed followed = {0};
    uint64_t hold_seq = 0;
    memset(left, 0, LEGS_MAX * sizeof(left[0]));
    status = store_payment_seq(txn, hold, &hold_seq);
    if (status == STATUS_OK) {
        status = read_seq_now(txn, &hold_seq);
    }
    if (status == STATUS_OK) {
        status = store_followed(txn, hold_seq, &followed);
    }
    for (uint64_t next = followed.newest_seq; status == STATUS_OK && next != 0;) {
        uint64_t refund_seq = 0;
        status = follower_count(txn, moment, &next, &refund_seq, left);
        while (status == STATUS_OK && refund_seq != 0) {
            status = follower_count(txn, moment, &refund_seq, &(uint64_t){0}, left);
        }
    }
    store_read_end(txn);
    return store_referred(status);
}

/*
 * A void record is an aborted release of a payment that does not exist, so that every release of
 * payledger can read it. No client can cause one: an item of an aborted batch names no field.
 */
#include "ledger/rules/void.h"

#include "base/check.h"
#include "base/mutant.h"
#include "ledger/model/commands.h"
#include "ledger/model/record.h"
#include "ledger/rules/compare.h"
#include "ledger/rules/resolve.h"

#include <stdio.h>

static const struct uuid void_id = {.bytes[15] = 1};

enum { VOID_METADATA_BYTES = 128 };

/* Accounts, currencies and users get consecutive numbers, which later commands refer to. */
static bool takes_number(const struct command *command)
{
    const struct command_row *row = command_row(command->kind);
    return row->does != DOES_CHANGE && (row->shown == SHOWN_ACCOUNT ||
                                        row->shown == SHOWN_CURRENCY || row->shown == SHOWN_USER);
}

/* A sound leader answers such a change as a replay. A restored node may have any level. */
static bool changes_nothing(struct view *view, const struct command *command)
{
    const struct command_row *row = command_row(command->kind);
    struct seen seen;
    /* Metadata cannot be compared, because some nodes may have erased theirs already. */
    if (row->does != DOES_CHANGE || row->shown == SHOWN_LEVEL ||
        command_metadata(command) != NULL || !row->seen(view, command, &seen)) {
        return false;
    }
    seen.command.kind = command->kind;
    return compare_command(view, command, &seen.command).field == FIELD_NONE;
}

bool void_id_is_used(struct view *view, const struct payment *payment)
{
    uint64_t seq = 0;
    return !payment_shares_id(payment) && !MUTANT("leader-trusted") &&
           state_payment_seq(view, &payment->id, &seq);
}

bool void_command_fits(struct view *view, const struct claim *claim, const struct command *command)
{
    /* A suspect leader may have given the next number to an object that is void here. */
    if (claim->suspect && (takes_number(command) || command_level(command) > view_level(view))) {
        return false;
    }
    if (command->kind != COMMAND_PAYMENT) {
        return view_level(view) < LEVEL_LEADER_CHECKED || !changes_nothing(view, command);
    }
    return !void_id_is_used(view, &command->payment) && resolve_holds(view, &command->payment);
}

void void_record(struct view *view, const struct execution *execution, uint64_t seq,
                 const struct command *command, struct command *recorded, struct decision *decision)
{
    char id[UUID_TEXT_BYTES] = "";
    char metadata[VOID_METADATA_BYTES];
    if (command->kind == COMMAND_PAYMENT) {
        uuid_format(&command->payment.id, id);
    }
    (void)snprintf(metadata, sizeof(metadata), "{\"void\":\"%s\",\"id\":\"%s\"}",
                   command_row(command->kind)->method, id);
    *recorded = (struct command){.kind = COMMAND_PAYMENT,
                                 .payment = {.id = void_id,
                                             .kind = KIND_RELEASE,
                                             .original = void_id,
                                             .has_metadata = true,
                                             .metadata = text_of(metadata)}};
    *decision = (struct decision){.code = CODE_BATCH_ABORTED,
                                  .field = FIELD_ID,
                                  .kind = COMMAND_PAYMENT,
                                  .seq = seq,
                                  .term = execution->term,
                                  .time_ns = execution->time_ns};
    struct buffer form;
    buffer_init(&form, RECORD_BYTES_MAX);
    command_write(&form, recorded);
    if (form.failed) {
        view_fail(view, STATUS_NO_MEMORY);
    } else {
        ledger_record(view, recorded, text_in(&form), decision);
    }
    buffer_deinit(&form);
    recorded->payment.has_metadata = false;
    recorded->payment.metadata = (struct text){0};
}

uint64_t void_newest(struct view *view, uint64_t after, uint64_t last)
{
    for (uint64_t seq = last; seq > after; seq--) {
        struct decision decision;
        struct text form;
        if (state_record(view, seq, &decision, &form) && decision.code == CODE_BATCH_ABORTED &&
            decision.field == FIELD_ID) {
            return seq;
        }
    }
    return 0;
}

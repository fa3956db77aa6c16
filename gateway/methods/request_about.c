/* Names are copied: a line is written when the message that had them is gone. */
#include "gateway/methods/request_about.h"

#include "base/check.h"
#include "ledger/model/commands.h"

#include <stdlib.h>
#include <string.h>

static void account_set(struct request_about *about, int side, struct text account)
{
    if (account_id_valid(account)) {
        about->accounts_size[side] = (uint8_t)account.size;
        memcpy(about->accounts[side], account.data, account.size);
    }
}

void about_command(struct request_about *about, const struct command *command, uint32_t leg)
{
    const struct command_row *row = command_row(command->kind);
    const struct payment *payment = &command->payment;
    if (row->shown == SHOWN_ACCOUNT) {
        account_set(about, 0, field_text(&row->fields[0], payment));
    } else if (row->shown == SHOWN_PAYMENT) {
        about->payment = payment->id;
        if (payment->step == STEP_NONE && !payment_follows(payment) && leg < payment->legs_count) {
            account_set(about, 0, payment->legs[leg].debit.text);
            account_set(about, 1, payment->legs[leg].credit.text);
        }
    }
}

static struct text member_of(const struct value *object, const char *name)
{
    return value_text(value_member(object, name));
}

/* The leg that a path names, or the first; in the short form the payment itself. NULL: none. */
static const struct value *leg_at(const struct value *payment, const char *path)
{
    const struct value *legs = value_member(payment, "legs");
    if (legs == NULL || value_kind(legs) != VALUE_ARRAY) {
        return payment;
    }
    const char *named = strstr(path, "legs[");
    unsigned long index = named == NULL ? 0 : strtoul(named + strlen("legs["), NULL, 10);
    const struct value *leg = value_first(legs);
    for (; leg != NULL && index > 0; index--) {
        leg = value_next(leg);
    }
    return leg;
}

void about_malformed(struct request_about *about, const struct value *payment,
                     const struct failure *failure)
{
    const struct value *leg = leg_at(payment, failure->param);
    struct uuid id;
    if (uuid_parse(member_of(payment, "id"), &id)) {
        about->payment = id;
    }
    account_set(about, 0, member_of(leg, "debit"));
    account_set(about, 1, member_of(leg, "credit"));
}

void refusals_note(struct refusals *refusals, uint32_t command, const struct outcome *outcome)
{
    const bool recorded = outcome->seq != 0;
    if (outcome->code == CODE_OK || outcome->code == CODE_BATCH_ABORTED ||
        (refusals->code != CODE_OK && (recorded || !refusals->recorded))) {
        return;
    }
    refusals->code = outcome->code;
    refusals->recorded = recorded;
    refusals->command = command;
    refusals->leg = outcome->leg;
}

struct command_walk command_walk_of(const struct call *call)
{
    struct command_walk walk = {.count = 0};
    enum request_mode mode = REQUEST_SINGLE;
    if (call != NULL) {
        walk.reader = reader_of(call->request.data, call->request.size);
        if (request_read_head(&walk.reader, &mode, &walk.count) != STATUS_OK) {
            walk.count = 0;
        }
    }
    return walk;
}

void about_command_at(struct request_about *about, struct command_walk *walk, uint32_t index,
                      uint32_t leg)
{
    struct command command;
    while (walk->next <= index && index < walk->count) {
        if (command_read(&walk->reader, &command, NULL) != STATUS_OK) {
            walk->count = 0;
        } else if (walk->next++ == index) {
            about_command(about, &command, leg);
        }
    }
}

struct request_about about_answered(const struct call *call)
{
    const struct rpc_request *request = &call->rpc;
    const struct refusals *refusals = &request->refusals;
    const bool batch = request->items_count > 0;
    if (refusals->code == CODE_OK || request->about.refusal != CODE_OK ||
        (!batch && refusals->leg == 0)) {
        return request->about;
    }
    struct request_about about = {.payment = request->about.payment,
                                  .refusal = batch ? refusals->code : CODE_OK};
    struct command_walk walk = command_walk_of(call);
    about_command_at(&about, &walk, refusals->command, refusals->leg);
    return about;
}

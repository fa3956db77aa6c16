/* Finds the earlier command that a currency, account, payment or level command repeats. */
#include "ledger/model/commands.h"

#include "ledger/model/extras.h"
#include "ledger/model/level.h"
#include "ledger/model/state.h"
#include "ledger/rules/compare.h"
#include "ledger/rules/execute.h"

bool currency_create_seen(struct view *view, const struct command *command, struct seen *seen)
{
    uint32_t number = 0;
    struct currency currency;
    if (!state_currency_number(view, command->currency_create.code, &number) ||
        !state_currency(view, number, &currency)) {
        return false;
    }
    seen->number = number;
    seen->code = CODE_OK;
    seen->command.currency_create =
        (struct currency_create){.code = command->currency_create.code, .scale = currency.scale};
    return true;
}

/* As it was opened: a retry is the same command, whatever became of the account since. */
bool account_open_seen(struct view *view, const struct command *command, struct seen *seen)
{
    struct account account;
    seen->code = CODE_OK;
    return state_account_number(view, command->account_open.id, &seen->number) &&
           state_account(view, seen->number, &account) &&
           state_command(view, account.seq, &seen->command);
}

bool payment_create_seen(struct view *view, const struct command *command, struct seen *seen)
{
    struct payment_seen recorded;
    if (!state_payment(view, &command->payment.id, &recorded)) {
        return false;
    }
    struct reader reader = reader_of(recorded.command.data, recorded.command.size);
    if (command_read(&reader, &seen->command, NULL) != STATUS_OK ||
        seen->command.kind != COMMAND_PAYMENT) {
        view_fail(view, STATUS_CORRUPT);
        return false;
    }
    seen->legs_count = seen->command.payment.legs_count;
    /* The response is made when the entry is applied, but it counts towards the entry's size. */
    view->rows_read += (uint64_t)WORK_SHOWN_ROWS * (seen->legs_count + recorded.rules_count) +
                       apply_work_of_refusal(recorded.code);
    if (recorded.erased) {
        seen->command.payment.metadata = TEXT("");
    }
    payment_as_asked(&seen->command.payment);
    if (payment_is_recovered(&seen->command.payment) && view_level(view) >= LEVEL_BOOKS) {
        compare_unpin(&command->payment, &seen->command.payment);
    }
    seen->number = recorded.seq;
    seen->code = recorded.code;
    return true;
}

/* A ledger at that level or above it has nothing to do. */
bool level_raise_seen(struct view *view, const struct command *command, struct seen *seen)
{
    seen->number = 0;
    seen->code = CODE_OK;
    seen->command.level_raise = command->level_raise;
    return command->level_raise.to <= view_level(view);
}

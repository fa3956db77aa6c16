/*
 * To end or lower a long hold, every node reads up to RESTORE_RECORDS_MAX records, and a client can
 * repeat that with a few bytes. Each client therefore has a budget of rows for this work. A request
 * that has been admitted finishes, and may overdraw the budget, so no request waits for ever.
 */
#include "ledger/engine/internal.h"

#include "base/mutant.h"
#include "ledger/rules/restore.h"
#include "ledger/rules/rights.h"

enum { BURST_NS = 1000000000, ROW_NS = BURST_NS / LONG_HOLD_ROWS_PER_SECOND };

void ledger_budgets_tick(struct ledger *ledger, uint64_t now_ns)
{
    ledger->budgets->now_ns = now_ns;
}

uint64_t long_hold_debtor(struct view *view, const struct ledger_request *request,
                          const struct command *command)
{
    /* A payment has no legs if its sender cannot see the hold, whose length must not show. */
    if (command->kind != COMMAND_PAYMENT || !payment_follows(&command->payment) ||
        !command->payment.has_legs || (request->checked && !MUTANT("checks-have-budgets")) ||
        (view->count[TABLE_RULES] | view->count[TABLE_MANDATES]) == 0) {
        return 0;
    }
    const struct user *user = rights_payer(view, command->sender.user);
    if (user == NULL) {
        return 0;
    }
    /* A user and the group of its delegated users are two clients. */
    return user_is_lent(user) ? 2 * user->maker + 1 : 2 * user->number;
}

bool long_hold_is_read(struct view *view, const struct payment *payment)
{
    return (payment_ends_hold(payment) || payment->kind == KIND_LOWER) &&
           restore_is_long(view, &payment->original);
}

/* The debtor's own place, or else that of the smallest debt. */
static struct debt *debt_find(struct budgets *budgets, uint64_t debtor)
{
    struct debt *least = budgets->debts;
    for (struct debt *debt = least; debt < budgets->debts + LONG_HOLD_DEBTORS_MAX; debt++) {
        if (debt->debtor == debtor) {
            return debt;
        }
        least = debt->paid_ns < least->paid_ns ? debt : least;
    }
    return least;
}

enum code long_hold_admit(const struct ledger *ledger, struct ledger_request *request,
                          uint64_t debtor)
{
    request->long_holds.debtor = debtor;
    if (request->long_holds.rows > 0) {
        /* If this followed the budget, each retry would use up what the next one needs. */
        return request->simulated && request->long_holds.rows >= LONG_HOLD_REQUEST_ROWS
                   ? CODE_BATCH_TOO_LARGE
                   : CODE_OK;
    }
    const struct debt *debt = debt_find(ledger->budgets, debtor);
    return debt->debtor == debtor && debt->paid_ns > ledger->budgets->now_ns + BURST_NS
               ? CODE_OVERLOADED
               : CODE_OK;
}

void long_hold_settle(struct ledger *ledger, struct ledger_request *request)
{
    if (request->long_holds.rows == 0) {
        return;
    }
    const uint64_t debtor = request->long_holds.debtor;
    const uint64_t now_ns = ledger->budgets->now_ns;
    struct debt *debt = debt_find(ledger->budgets, debtor);
    const uint64_t from_ns =
        debt->debtor == debtor && debt->paid_ns > now_ns ? debt->paid_ns : now_ns;
    const uint64_t paid_ns = from_ns + request->long_holds.rows * ROW_NS;
    const uint64_t latest_ns = now_ns + LONG_HOLD_DEBT_MS_MAX * UINT64_C(1000000);
    *debt = (struct debt){.debtor = debtor, .paid_ns = paid_ns < latest_ns ? paid_ns : latest_ns};
    request->long_holds.rows = 0;
}

/* Notes on standard error about what an administrator's requests cannot bring back. */
#include "node/tools/missing/missing_notes.h"

#include <stdio.h>

static bool was_read(const struct missing *missing, enum status status)
{
    if (status != STATUS_OK) {
        (void)fprintf(stderr, "payledgerd: %s: %s\n", missing->from, status_text(status));
    }
    return status == STATUS_OK;
}

bool missing_note_change(struct missing *missing, uint64_t seq, const struct command *command,
                         struct text request)
{
    struct user user;
    if (!was_read(missing, ledger_recall_sender(missing->ledger, seq, command, &user))) {
        return false;
    }
    (void)fprintf(stderr, "payledgerd: seq %llu: a lost change is left out. If it still applies, ",
                  (unsigned long long)seq);
    if (user.number != 0) {
        (void)fprintf(stderr, "user %.*s, NOT an administrator, must ", user.id_size, user.id);
    }
    (void)fprintf(stderr, "send it after the payments: %.*s\n", (int)request.size, request.data);
    return true;
}

bool missing_note_approval(struct missing *missing, uint64_t seq, const struct command *command,
                           const char *id)
{
    struct user user;
    if (!was_read(missing, ledger_recall_sender(missing->ledger, seq, command, &user))) {
        return false;
    }
    if (user.number != 0) {
        (void)fprintf(stderr,
                      "payledgerd: seq %llu: user %.*s must repeat the approval of payment %s if "
                      "it is pending after you send the requests\n",
                      (unsigned long long)seq, user.id_size, user.id, id);
    }
    return true;
}

static void expiries_warn(uint64_t seq, struct text accounts)
{
    (void)fprintf(stderr,
                  "payledgerd: warning: seq %llu: expiries may differ in amount or period for "
                  "%.*s: see docs/operations/old-disk.md#correct-the-period-of-an-expiry\n",
                  (unsigned long long)seq, (int)accounts.size, accounts.data);
}

/* The account's end decides, because neither ledger need have recorded the expiry yet. */
static bool account_note(struct missing *missing, const struct periods *periods,
                         const struct decision *decision, struct text id)
{
    struct account account;
    if (!was_read(missing, ledger_recall_account(missing->ledger, id, &account))) {
        return false;
    }
    if (account.main != 0 && account.expires_ns <= periods->now_ns &&
        (periods->dates_expiries || !periods_same(periods, account.expires_ns, periods->now_ns))) {
        expiries_warn(decision->seq, id);
    }
    return true;
}

static bool moved_end_note(struct missing *missing, const struct periods *periods, uint64_t seq,
                           const struct account_update *update)
{
    const struct value *there = NULL;
    int64_t ends_ns = INT64_MAX;
    const bool answered = missing_account(missing, update->account.text, &there);
    (void)time_parse(missing_text(there, "expires_at"), &ends_ns);
    if (ends_ns <= periods->now_ns || update->expires_at_ns <= periods->now_ns) {
        expiries_warn(seq, update->account.text);
    }
    return answered;
}

bool missing_note_expiries(struct missing *missing, const struct periods *periods,
                           const struct decision *decision, const struct command *command)
{
    const struct payment *payment = &command->payment;
    if (command->kind == COMMAND_PERIOD_SET && command->period_set.has_date_expiries) {
        expiries_warn(decision->seq, TEXT("all credit that has ended since date_expiries was set"));
    }
    if (command->kind == COMMAND_ACCOUNT_UPDATE && command->account_update.has_expires_at) {
        return moved_end_note(missing, periods, decision->seq, &command->account_update);
    }
    /* The cluster repeats a dated expiry exactly, unless another lost record has changed it. */
    if (command->kind != COMMAND_PAYMENT ||
        (command_is_expiry(command) && payment->has_effective_at && periods->dates_expiries)) {
        return true;
    }
    bool read = true;
    for (uint32_t i = 0; i < payment->legs_count && read; i++) {
        read = account_note(missing, periods, decision, payment->legs[i].debit.text) &&
               account_note(missing, periods, decision, payment->legs[i].credit.text);
    }
    return read;
}

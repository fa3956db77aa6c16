/*
 * account.update: which changes of an account's state, overdraft, metadata, tier and expiry are
 * allowed. What is so already is no change, whoever made it; so a retry is answered with what
 * stands.
 */
#include "base/mutant.h"
#include "base/text/json_same.h"
#include "ledger/model/commands.h"
#include "ledger/model/level.h"
#include "ledger/model/state.h"
#include "ledger/rules/credit/terms.h"
#include "ledger/rules/tiers/tier.h"

/* Erased metadata is empty, and so differs from that of every request. */
static struct text metadata_of(struct view *view, const struct account *account)
{
    bool erased = false;
    const struct text metadata = state_account_metadata(view, account, &erased);
    return metadata.size > 0 || erased ? metadata : TEXT("{}");
}

static bool moves_expiry(const struct account_update *update, const struct account *account)
{
    return update->has_expires_at &&
           (account->main == 0 || update->expires_at_ns != account->expires_ns);
}

/* Metadata and tier have their own seqs, or a stolen key could fail every freeze with if_seq. */
static bool changes_terms(const struct account_update *update, const struct account *account)
{
    const struct overdraft *overdraft = &update->overdraft;
    const bool same_overdraft =
        overdraft->kind == account->overdraft_kind &&
        (overdraft->kind == OVERDRAFT_UNLIMITED || overdraft->limit == account->overdraft_limit);
    return (!update->has_metadata && !update->has_tier) ||
           (update->has_state && update->state != account->state) ||
           (update->has_overdraft && !same_overdraft) || moves_expiry(update, account);
}

/* Has the state, overdraft or tier changed since if_seq, and would the update change it again? */
static bool is_late(const struct account_update *update, const struct account *account)
{
    const bool changes_tier = update->has_tier && !text_equal(update->tier, account_tier(account));
    const bool changes = changes_terms(update, account);
    return (changes && account->changed_seq > update->if_seq) ||
           (changes_tier && account->tier_seq > update->if_seq) ||
           ((changes || changes_tier) && account->seq > update->if_seq);
}

bool account_update_seen(struct view *view, const struct command *command, struct seen *seen)
{
    struct account account;
    if (!state_account(view, command->account_update.account.number, &account)) {
        return false;
    }
    struct account_update *stands = &seen->command.account_update;
    *stands = command->account_update;
    if (stands->has_state) {
        stands->state = account.state;
    }
    if (stands->has_overdraft) {
        stands->overdraft = (struct overdraft){.kind = (enum overdraft_kind)account.overdraft_kind,
                                               .limit = account.overdraft_limit};
    }
    if (stands->has_metadata) {
        stands->metadata = metadata_of(view, &account);
    }
    if (stands->has_tier && !text_equal(stands->tier, account_tier(&account))) {
        stands->has_tier = false; /* differs from the request, without borrowing from `account` */
    }
    stands->has_expires_at = stands->has_expires_at && !moves_expiry(stands, &account);
    seen->number = account.number;
    seen->code = CODE_OK;
    return true;
}

static bool is_empty(const struct account *account)
{
    return account_posted(account) == 0 && (account->debits_held | account->credits_held) == 0;
}

enum code account_update_decide(struct view *view, const struct command *command,
                                struct decision *decision, struct plan *plan)
{
    const struct account_update *update = &command->account_update;
    struct account account;
    if (!state_account(view, update->account.number, &account)) {
        decision->field = FIELD_ID;
        return CODE_NOT_FOUND;
    }
    if (update->has_overdraft && update->overdraft.limit >= AMOUNT_LIMIT) {
        decision->field = FIELD_OVERDRAFT;
        return CODE_AMOUNT_OUT_OF_RANGE;
    }
    if (update->has_if_seq && is_late(update, &account)) {
        decision->field = FIELD_IF_SEQ;
        return CODE_CHANGED_MEANWHILE;
    }
    const bool compares = !plan->replicated || view_level(view) < LEVEL_ERASURE ||
                          MUTANT("update-compares-when-applied");
    if (compares && update->has_if_seq && update->has_metadata &&
        account.metadata_seq > update->if_seq &&
        !json_same(update->metadata, metadata_of(view, &account))) {
        decision->field = FIELD_IF_SEQ;
        decision->leg = ACCOUNT_PART_METADATA;
        return CODE_CHANGED_MEANWHILE;
    }
    const enum code code = credit_update_decide(update, &account, decision);
    if (code != CODE_OK) {
        return code;
    }
    if (update->has_state && update->state == ACCOUNT_CLOSED && !is_empty(&account)) {
        decision->field = FIELD_STATE;
        return CODE_ACCOUNT_NOT_EMPTY;
    }
    return update->has_tier ? tier_decide(view, &account, update->tier, decision) : CODE_OK;
}

void account_update_effect(struct view *view, const struct command *command,
                           struct decision *decision, struct plan *plan)
{
    (void)plan;
    const struct account_update *update = &command->account_update;
    struct account account;
    if (!state_account(view, update->account.number, &account)) {
        view_fail(view, STATUS_CORRUPT); /* it was there when this was decided */
        return;
    }
    if (changes_terms(update, &account) || MUTANT("metadata-moves-changed-seq")) {
        account.changed_seq = decision->seq;
    }
    if (update->has_metadata) {
        account.metadata_seq = decision->seq;
    }
    if (update->has_state) {
        account.state = update->state;
    }
    if (update->has_overdraft) {
        account.overdraft_kind = (uint8_t)update->overdraft.kind;
        account.overdraft_limit = update->overdraft.limit;
    }
    if (update->has_tier) {
        account_tier_set(&account, update->tier, decision->seq);
    }
    if (moves_expiry(update, &account)) {
        credit_expiry_move(view, update->expires_at_ns, decision, &account);
    }
    state_account_put(view, &account);
}

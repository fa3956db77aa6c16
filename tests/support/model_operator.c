/* What the commands that are no payments do to the books. */
#include "tests/support/model_internal.h"

#include "tests/support/check.h"

#include <stdio.h>

enum { NAME_BYTES = 16 };

const char *model_account_name(int account)
{
    static char names[MODEL_ACCOUNTS][NAME_BYTES];
    assert_in_range(account, 0, MODEL_ACCOUNTS - 1);
    (void)snprintf(names[account], NAME_BYTES, "acct:%02d", account % 100);
    return names[account];
}

const char *model_pays_name(int pays)
{
    return pays == MODEL_PAYS_ANY     ? "*"
           : pays == MODEL_PAYS_NAMED ? "acct:*"
                                      : model_account_name(pays);
}

const char *model_currency_name(int currency)
{
    static const char *const names[MODEL_CURRENCIES] = {"EUR", "USD", "BIG", "LATE", "NEVER"};
    return names[currency];
}

const char *model_reference_name(int reference)
{
    static char names[MODEL_REFERENCES][NAME_BYTES];
    (void)snprintf(names[reference], NAME_BYTES, "ref-%05d", reference % 100000);
    return names[reference];
}

void model_run_currency(struct model *model, const struct model_command *command, uint64_t term,
                        int64_t time_ns, struct model_outcome *outcome)
{
    struct model_currency *currency = &model->books.currencies[command->currency];
    if (currency->exists && currency->scale != command->scale) {
        outcome->code = CODE_ALREADY_EXISTS;
        outcome->field = FIELD_SCALE;
        return;
    }
    outcome->replayed = currency->exists;
    if (!currency->exists) {
        model_begin(model, term, time_ns, outcome);
        *currency = (struct model_currency){.exists = true,
                                            .scale = command->scale,
                                            .seq = outcome->seq,
                                            .term = term,
                                            .time_ns = time_ns};
    }
    outcome->seq = currency->seq;
    outcome->term = currency->term;
    outcome->time_ns = currency->time_ns;
}

void model_run_level(struct model *model, const struct model_command *command, uint64_t term,
                     int64_t time_ns, struct model_outcome *outcome)
{
    outcome->replayed = command->level <= model->level;
    if (!outcome->replayed) {
        model_begin(model, term, time_ns, outcome);
        model->level = command->level;
    }
}

const char *model_metadata(int metadata)
{
    static const char *const texts[MODEL_METADATA_LAST + 1] = {"", "{}", "{\"a\":1}", "{\"a\":2}"};
    return metadata == MODEL_METADATA_ERASED ? "" : texts[metadata];
}

/* What an account shows of it. */
static int metadata_kept(int metadata)
{
    return metadata == MODEL_METADATA_EMPTY ? 0 : metadata;
}

const char *model_tier(int tier)
{
    static const char *const names[MODEL_TIER_LAST + 1] = {"", "", "gold", "golden"};
    return names[tier];
}

int model_tier_of(struct text name)
{
    int tier = MODEL_TIER_LAST;
    while (tier > MODEL_TIER_EMPTY && !text_equal(name, text_of(model_tier(tier)))) {
        tier--;
    }
    return tier;
}

static int tier_kept(int tier)
{
    return tier == MODEL_TIER_EMPTY ? 0 : tier;
}

static uint64_t changed_seq_shown(const struct model_account *account)
{
    return account->tier_seq > account->changed_seq ? account->tier_seq : account->changed_seq;
}

static void show_account(const struct model_account *account, struct model_outcome *outcome)
{
    outcome->shown.posted = model_posted(account);
    outcome->shown.entries = account->entries;
    outcome->shown.changed_seq = changed_seq_shown(account);
    outcome->shown.tier = account->tier;
    outcome->shown.metadata_seq = account->metadata_seq;
    outcome->shown.metadata = account->metadata;
    outcome->shown.state = account->state;
    outcome->shown.unlimited = account->unlimited;
    outcome->shown.limit = account->limit;
    outcome->shown.credit = account->credit;
}

/* The field that this account cannot take; or FIELD_NONE. */
static enum field update_invalid(const struct model_account *account,
                                 const struct model_command *command, int64_t time_ns)
{
    const int64_t expires_ns = command->credit.expires_ns;
    if (!model_is_expiring(account)) {
        return expires_ns != 0 ? FIELD_EXPIRES_AT : FIELD_NONE;
    }
    const bool moves = expires_ns != 0 && expires_ns != account->credit.expires_ns;
    return moves && model_is_expired(account, time_ns)                            ? FIELD_EXPIRES_AT
           : command->has_state && command->state == ACCOUNT_CLOSED               ? FIELD_STATE
           : command->has_overdraft && (command->unlimited || command->limit > 0) ? FIELD_OVERDRAFT
           : tier_kept(command->tier) != 0                                        ? FIELD_TIER
                                                                                  : FIELD_NONE;
}

static void update_apply(const struct model_command *command, uint64_t seq,
                         struct model_account *account)
{
    if (command->metadata != 0) {
        account->metadata = metadata_kept(command->metadata);
        account->metadata_seq = seq;
    }
    account->state = command->has_state ? command->state : account->state;
    if (command->has_overdraft) {
        account->unlimited = command->unlimited;
        account->limit = command->unlimited ? 0 : command->limit;
    }
    if (command->credit.expires_ns != 0 &&
        command->credit.expires_ns != account->credit.expires_ns) {
        account->credit.expires_ns = command->credit.expires_ns;
        account->due_ns = 0;
        account->unused = 0;
    }
}

void model_run_update(struct model *model, const struct model_command *command, uint64_t term,
                      int64_t time_ns, struct model_outcome *outcome)
{
    struct model_account *account = &model->books.accounts[command->account];
    if (!account->exists) {
        outcome->code = CODE_NOT_FOUND;
        outcome->field = FIELD_ID;
        return;
    }
    const bool other_expiry =
        command->credit.expires_ns != 0 && command->credit.expires_ns != account->credit.expires_ns;
    const bool other_overdraft =
        command->has_overdraft && (account->unlimited != command->unlimited ||
                                   (!account->unlimited && account->limit != command->limit));
    const bool other_terms =
        other_overdraft || other_expiry || (command->has_state && account->state != command->state);
    const bool other_metadata =
        command->metadata != 0 && metadata_kept(command->metadata) != account->metadata;
    const bool other_tier = command->tier != 0 && tier_kept(command->tier) != account->tier;
    const bool late_terms = (other_terms && command->if_seq < account->changed_seq) ||
                            (other_tier && command->if_seq < account->tier_seq);
    const bool late_metadata = other_metadata && command->if_seq < account->metadata_seq;
    /* Nodes cannot compare metadata that some have erased, so they record such an update. */
    const bool is_recorded = command->is_in_log && command->metadata != 0;
    if (!other_terms && !other_metadata && !other_tier && !is_recorded) {
        outcome->replayed = true;
    } else if (command->has_if_seq && (late_terms || late_metadata)) {
        outcome->code = CODE_CHANGED_MEANWHILE;
        outcome->field = FIELD_IF_SEQ;
        outcome->original_seq = late_terms ? changed_seq_shown(account) : account->metadata_seq;
        return;
    } else if (update_invalid(account, command, time_ns) != FIELD_NONE) {
        (void)model_refuse(outcome, CODE_FIELD_INVALID, update_invalid(account, command, time_ns),
                           0);
        return;
    } else if (command->has_state && command->state == ACCOUNT_CLOSED &&
               (model_posted(account) != 0 || account->debits_held + account->credits_held != 0)) {
        outcome->code = CODE_ACCOUNT_NOT_EMPTY;
        outcome->field = FIELD_STATE;
        outcome->rows = calloc(1, sizeof(*outcome->rows));
        assert_non_null(outcome->rows);
        outcome->rows[0] = (struct model_row){.account = command->account,
                                              .posted = model_posted(account),
                                              .held = account->debits_held + account->credits_held,
                                              .has_rest = true,
                                              .unlimited = true};
        outcome->rows_count = 1;
        return;
    } else if (other_tier &&
               !model_tier_is_known(model, command->account, account, tier_kept(command->tier))) {
        (void)model_refuse(outcome, CODE_FIELD_INVALID, FIELD_TIER, ACCOUNT_PART_TIER);
        return;
    } else {
        model_begin(model, term, time_ns, outcome);
        account->changed_seq = other_terms ? outcome->seq : account->changed_seq;
        account->tier = other_tier ? tier_kept(command->tier) : account->tier;
        account->tier_seq = other_tier ? outcome->seq : account->tier_seq;
        update_apply(command, outcome->seq, account);
        model_dues_update(&model->books, time_ns);
    }
    show_account(account, outcome);
}

/* The field in which an opening differs from that of the account; or FIELD_NONE. */
static enum field opening_differs(const struct model_account *account,
                                  const struct model_command *command)
{
    const struct model_credit *now = &command->credit;
    const bool expires = now->expires_ns != 0;
    return account->currency != command->currency           ? FIELD_CURRENCY
           : account->debit_normal != command->debit_normal ? FIELD_NORMAL
           : account->unlimited_first != command->unlimited ||
                   (!command->unlimited && account->limit_first != command->limit)
               ? FIELD_OVERDRAFT
           : account->metadata_first != MODEL_METADATA_ERASED &&
                   account->metadata_first != metadata_kept(command->metadata)
               ? FIELD_METADATA
           : account->tier_first != tier_kept(command->tier)                            ? FIELD_TIER
           : expires != model_is_expiring(account) || now->main != account->credit.main ? FIELD_MAIN
           : now->pays != account->credit.pays                                          ? FIELD_PAYS
           : now->expires_ns != account->expires_first_ns  ? FIELD_EXPIRES_AT
           : now->expires_to != account->credit.expires_to ? FIELD_EXPIRES_TO
                                                           : FIELD_NONE;
}

static bool first_tier_valid(const struct model *model, const struct model_command *command,
                             struct model_outcome *outcome)
{
    const struct model_account account = {.currency = command->currency,
                                          .debit_normal = command->debit_normal};
    return model_tier_is_known(model, command->account, &account, tier_kept(command->tier)) ||
           model_refuse(outcome, CODE_FIELD_INVALID, FIELD_TIER, ACCOUNT_PART_TIER);
}

void model_run_account(struct model *model, const struct model_command *command, uint64_t term,
                       int64_t time_ns, struct model_outcome *outcome)
{
    struct model_account *account = &model->books.accounts[command->account];
    struct model_currency *currency = &model->books.currencies[command->currency];
    if (account->exists) {
        const enum field field = opening_differs(account, command);
        if (field != FIELD_NONE) {
            (void)model_refuse(outcome, CODE_ALREADY_EXISTS, field, 0);
            return;
        }
        outcome->replayed = true;
    } else if (!currency->exists) {
        outcome->code = CODE_CURRENCY_NOT_FOUND;
        outcome->field = FIELD_CURRENCY;
        return;
    } else if (!model_credit_valid(&model->books, command, outcome) ||
               !first_tier_valid(model, command, outcome)) {
        return;
    } else {
        model_begin(model, term, time_ns, outcome);
        *account = (struct model_account){.exists = true,
                                          .debit_normal = command->debit_normal,
                                          .unlimited = command->unlimited,
                                          .currency = command->currency,
                                          .limit = command->unlimited ? 0 : command->limit,
                                          .unlimited_first = command->unlimited,
                                          .limit_first = command->limit,
                                          .changed_seq = outcome->seq,
                                          .tier = tier_kept(command->tier),
                                          .tier_first = tier_kept(command->tier),
                                          .tier_seq = outcome->seq,
                                          .credit = command->credit,
                                          .expires_first_ns = command->credit.expires_ns,
                                          .metadata = metadata_kept(command->metadata),
                                          .metadata_first = metadata_kept(command->metadata),
                                          .metadata_seq = command->metadata != 0 ? outcome->seq : 0,
                                          .seq = outcome->seq,
                                          .term = term,
                                          .time_ns = time_ns};
        currency->accounts++;
    }
    outcome->seq = account->seq;
    outcome->term = account->term;
    outcome->time_ns = account->time_ns;
    show_account(account, outcome);
}

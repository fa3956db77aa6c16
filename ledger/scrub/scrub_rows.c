/*
 * One row of each table: does it make sense, and do the rows that it leads to lead back to it?
 */
#include "ledger/scrub/scrub_internal.h"

#include "base/check.h"
#include "ledger/model/commands.h"
#include "ledger/model/reference.h"
#include "ledger/model/row.h"
#include "ledger/model/user_row.h"
#include "ledger/read/past.h"
#include "ledger/storage/store_parties.h"

#include <string.h>

/* ---- currencies ---------------------------------------------------------------------------- */

enum status scrub_currency(struct scrub *scrub, const struct store_row *row, const void *value)
{
    const struct currency *currency = value;
    if (!u192_equal(currency->debits_posted, currency->credits_posted) ||
        !u192_equal(currency->debits_held, currency->credits_held)) {
        return scrub_wrong(scrub, row, "its books do not balance");
    }
    uint64_t found = 0;
    enum status status = store_currency_number(scrub->txn, text_of(currency->code), &found);
    status = scrub_referred(scrub, row, status, "its code is not in currency_codes");
    if (status == STATUS_OK && found != currency->number) {
        return scrub_wrong(scrub, row, "its code leads to another currency");
    }
    return status;
}

enum status scrub_currency_code(struct scrub *scrub, const struct store_row *row, const void *value)
{
    const uint64_t *number = value;
    if (*number > scrub->now.currencies_count) {
        return scrub_wrong(scrub, row, "it leads beyond the currencies");
    }
    struct text code = {0};
    enum status status = store_currency_code(scrub->txn, (uint32_t)*number, &code);
    status = scrub_referred(scrub, row, status, "the currency is missing");
    return status == STATUS_OK && !text_equal(code, row->key)
               ? scrub_wrong(scrub, row, "the currency has another code")
               : status;
}

/* ---- accounts ------------------------------------------------------------------------------ */

/* The newest entry of an account, as the payment has it that the account names. */
static enum status newest_entry(struct scrub *scrub, const struct store_row *row,
                                const struct account *account)
{
    const uint64_t seq = account->history_seq[0];
    if (account->entries_count == 0 || seq == 0 || seq > scrub->now.seq) {
        return account->entries_count == 0 && seq == 0 &&
                       u192_equal(account->debits_posted, u192_of(0)) &&
                       u192_equal(account->credits_posted, u192_of(0))
                   ? STATUS_OK
                   : scrub_wrong(scrub, row, "its entries are not those of its balance");
    }
    struct text bytes = {0};
    enum status status = store_record_bytes(scrub->txn, seq, &bytes);
    status = scrub_referred(scrub, row, status, "the payment of its newest entry is missing");
    if (status != STATUS_OK) {
        return status;
    }
    if (record_read_full(bytes, seq, &scrub->record, &scrub->command) != STATUS_OK) {
        return scrub_wrong(scrub, row, "the payment of its newest entry makes no sense");
    }
    const struct decision *decision = &scrub->record.decision;
    for (uint32_t i = decision->sides_count; i > 0; i--) {
        const struct entry_side *side = &decision->sides[i - 1];
        if (side->account == account->number) {
            return side->number == account->entries_count &&
                           side->balance_after == account_posted(account)
                       ? STATUS_OK
                       : scrub_wrong(scrub, row, "its newest entry has another balance or number");
        }
    }
    return scrub_wrong(scrub, row, "its newest entry is in no payment");
}

static enum status entries_count(struct scrub *scrub, const struct account *account)
{
    struct visit visit = {.last = account->entries_count};
    uint32_t looked = 0;
    const enum status status =
        account->history_seq[0] > scrub->begin.seq
            ? past_at_seq(scrub->txn, account, scrub->begin.seq, &visit, &looked)
            : STATUS_OK;
    scrub->unmatched.entries += visit.last;
    return status;
}

enum status scrub_account(struct scrub *scrub, const struct store_row *row, const void *value)
{
    const struct account *account = value;
    const uint64_t number = account->number;
    uint64_t found = 0;
    if (account->currency > scrub->now.currencies_count || account->metadata_seq > scrub->now.seq ||
        account->tier_seq > scrub->now.seq) {
        return scrub_wrong(scrub, row, "the row makes no sense");
    }
    const struct text id = {.data = account->id, .size = account->id_size};
    enum status status = store_account_number(scrub->txn, id, &found);
    status = scrub_referred(scrub, row, status, "its id is not in account_ids");
    if (status == STATUS_OK && found != number) {
        return scrub_wrong(scrub, row, "its id leads to another account");
    }
    if (status == STATUS_OK) {
        status = newest_entry(scrub, row, account);
    }
    if (status == STATUS_OK) {
        status = entries_count(scrub, account);
    }
    if (status == STATUS_OK && account->main != 0) {
        status = scrub_expiring_account(scrub, row, account);
    }
    if (status == STATUS_OK) {
        status = scrub_payer(scrub, row, number);
    }
    if (scrub->entries != NULL && number <= scrub->begin.accounts_count) {
        scrub->entries[number] = account->entries_count;
    }
    struct scrub_sum *sum = &scrub->sums[account->currency];
    sum->debits_posted = u192_sum(sum->debits_posted, account->debits_posted);
    sum->credits_posted = u192_sum(sum->credits_posted, account->credits_posted);
    sum->debits_held = u192_plus(sum->debits_held, account->debits_held);
    sum->credits_held = u192_plus(sum->credits_held, account->credits_held);
    sum->accounts++;
    return status;
}

enum status scrub_account_id(struct scrub *scrub, const struct store_row *row, const void *value)
{
    const uint64_t *number = value;
    if (*number > scrub->now.accounts_count) {
        return scrub_wrong(scrub, row, "it leads beyond the accounts");
    }
    struct text id = {0};
    uint32_t currency = 0;
    enum status status = store_account_id(scrub->txn, *number, &id, &currency);
    status = scrub_referred(scrub, row, status, "the account is missing");
    return status == STATUS_OK && !text_equal(id, row->key)
               ? scrub_wrong(scrub, row, "the account has another id")
               : status;
}

/* No account may be behind an update, and the newest one's fields are what it has. */
enum status account_update_scrub(struct scrub *scrub, const struct store_row *row, uint64_t seq)
{
    const struct account_update *update = &scrub->command.account_update;
    struct account account;
    enum status status = store_account(scrub->txn, update->account.number, &account);
    status = scrub_referred(scrub, row, status, "the account that it changed is missing");
    if (status != STATUS_OK) {
        return status;
    }
    const bool same = (!update->has_state || account.state == update->state) &&
                      (!update->has_overdraft || overdraft_is(&account, &update->overdraft)) &&
                      (!update->has_expires_at ||
                       (account.main != 0 && account.expires_ns == update->expires_at_ns));
    const bool behind =
        update->has_metadata ? account.metadata_seq < seq : account_changed_seq(&account) < seq;
    const bool other_tier = update->has_tier && account.tier_seq <= seq &&
                            !text_equal(account_tier(&account), update->tier);
    if (behind || other_tier || (account.changed_seq <= seq && !same) ||
        (account.metadata_seq == seq && !update->has_metadata)) {
        return scrub_damage(scrub, TABLE_ACCOUNTS,
                            (struct text){.data = (const char *)&update->account.number, .size = 8},
                            "the account is behind a change of its own");
    }
    return STATUS_OK;
}

/* ---- what belongs to the position ---------------------------------------------------------- */

enum status scrub_digest(struct scrub *scrub, const struct store_row *row, const void *value)
{
    (void)value;
    const uint64_t seq = get_u64((const uint8_t *)row->key.data);
    return seq > 0 && seq <= scrub->now.seq ? STATUS_OK
                                            : scrub_wrong(scrub, row, "the row makes no sense");
}

enum status scrub_meta(struct scrub *scrub, const struct store_row *row, const void *value)
{
    (void)value;
    /* They are read by those who know them: the version at the opening, the others each time. */
    return text_equal(row->key, TEXT("format")) || text_equal(row->key, TEXT("position")) ||
                   text_equal(row->key, TEXT(ACCESS_KEY)) ||
                   text_equal(row->key, TEXT(PERIOD_KEY)) ||
                   text_equal(row->key, TEXT(USER_EVENTS_KEY))
               ? STATUS_OK
               : scrub_wrong(scrub, row, "there is no such row");
}

/* ---- payments ------------------------------------------------------------------------------ */

/* The account of a side of the payment: how many entries it has, or at least `enough`. */
static enum status entries_of(struct scrub *scrub, const struct store_row *row, uint64_t number,
                              uint64_t enough, uint64_t *entries)
{
    const bool noted =
        scrub->entries != NULL && number >= 1 && number <= scrub->begin.accounts_count;
    if (noted && scrub->entries[number] >= enough) {
        *entries = scrub->entries[number];
        return STATUS_OK;
    }
    const enum status status = store_account_entries(scrub->txn, number, enough, entries);
    if (noted && status == STATUS_OK) {
        scrub->entries[number] = *entries;
    }
    return scrub_referred(scrub, row, status, "an account of it is missing");
}

/* No account may be behind an entry: that would be an old page in place of a new one. */
static enum status sides_reached(struct scrub *scrub, const struct store_row *row)
{
    const struct decision *decision = &scrub->record.decision;
    for (uint32_t i = 0; i < decision->sides_count; i++) {
        const struct entry_side *side = &decision->sides[i];
        uint64_t entries = 0;
        const enum status status = entries_of(scrub, row, side->account, side->number, &entries);
        if (status != STATUS_OK) {
            return status;
        }
        if (entries < side->number) {
            return scrub_damage(scrub, TABLE_ACCOUNTS,
                                (struct text){.data = (const char *)&side->account, .size = 8},
                                "the account is behind a payment of its own");
        }
    }
    return STATUS_OK;
}

/*
 * Whether the payment at `later` has another spelling of the reference being checked. Store format
 * 3 compared references byte by byte, so a ledger imported from it may have both posted.
 */
static bool respelled_by(struct scrub *scrub, uint64_t later)
{
    const struct text ours = scrub->command.payment.reference;
    struct text bytes = {0};
    struct record record;
    struct command command;
    return store_record_bytes(scrub->txn, later, &bytes) == STATUS_OK &&
           record_read_full(bytes, later, &record, &command) == STATUS_OK &&
           command.kind == COMMAND_PAYMENT && !text_equal(command.payment.reference, ours) &&
           reference_same(command.payment.reference, ours);
}

/* A payment that came to nothing may have lost its reference to a later payment. */
static enum status reference_led_to(struct scrub *scrub, const struct store_row *row, uint64_t seq)
{
    uint64_t found = 0;
    enum status status = store_reference_seq(scrub->txn, scrub->command.payment.reference, &found);
    status = scrub_referred(scrub, row, status, "its reference is not in references");
    if (status != STATUS_OK || found == seq) {
        scrub_owns(scrub, TABLE_REFERENCES, seq);
        return status;
    }
    struct followed followed = {0};
    status = store_followed(scrub->txn, seq, &followed);
    if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
        return status;
    }
    return found > seq && (payment_came_to_nothing(followed.status) || respelled_by(scrub, found))
               ? STATUS_OK
               : scrub_wrong(scrub, row, "its reference leads to another payment");
}

enum status payment_create_scrub(struct scrub *scrub, const struct store_row *row, uint64_t seq)
{
    const struct payment *payment = &scrub->command.payment;
    const bool posted = scrub->record.decision.code == CODE_OK;
    uint64_t found = 0;
    if (!decision_recorded(&scrub->record.decision)) {
        return STATUS_OK; /* aborted with its batch: its id may be another payment's */
    }
    enum status status = payment->has_effective_at ? scrub_dates_indexed(scrub, row) : STATUS_OK;
    if (status == STATUS_OK && payment_waited(scrub->record.decision.wait.status)) {
        status = scrub_wait(scrub, row);
    }
    if (status == STATUS_OK && payment->kind == KIND_REFUND) {
        status = scrub_refund(scrub, row);
    }
    if (status != STATUS_OK || payment->step != STEP_NONE) {
        status = status == STATUS_OK ? scrub_counted(scrub, row) : status;
        return status == STATUS_OK ? sides_reached(scrub, row) : status;
    }
    if (payment->kind != KIND_END) { /* an end has the id of its hold */
        status = store_payment_seq(scrub->txn, &payment->id, &found);
        status = scrub_referred(scrub, row, status, "its id is not in payment_ids");
        scrub_owns(scrub, TABLE_PAYMENT_IDS, seq);
    }
    if (status == STATUS_OK && payment->kind != KIND_END && found != seq) {
        return scrub_wrong(scrub, row, "its id leads to another payment");
    }
    if (status == STATUS_OK && posted && payment->has_reference) {
        status = reference_led_to(scrub, row, seq);
    }
    if (status == STATUS_OK && posted && payment_follows(payment)) {
        status = scrub_follower(scrub, row);
    }
    if (status == STATUS_OK && posted && payment->kind == KIND_HOLD) {
        status = scrub_hold(scrub, row);
    }
    if (status == STATUS_OK) {
        status = scrub_counted(scrub, row);
    }
    return status == STATUS_OK && posted ? sides_reached(scrub, row) : status;
}

/* Side and currency stay for ever, the others until an update. */
static bool terms_are(const struct account *account, const struct account_open *open)
{
    return account->debit_normal == open->debit_normal &&
           account->currency == open->currency.number &&
           (account->tier_seq > account->seq || text_equal(account_tier(account), open->tier)) &&
           (open->has_metadata ? account->metadata_seq != 0
                               : account->metadata_seq != account->seq) &&
           (account->changed_seq != 0 ||
            (account->state == ACCOUNT_OPEN && overdraft_is(account, &open->overdraft)));
}

enum status account_open_scrub(struct scrub *scrub, const struct store_row *row, uint64_t seq)
{
    uint64_t number = 0;
    struct account account;
    if (scrub->record.decision.code != CODE_OK) {
        return STATUS_OK; /* it made nothing */
    }
    scrub_owns(scrub, TABLE_ACCOUNTS, seq);
    scrub_owns(scrub, TABLE_ACCOUNT_IDS, seq);
    enum status status = store_account_number(scrub->txn, scrub->command.account_open.id, &number);
    if (status == STATUS_OK) {
        status = store_account(scrub->txn, number, &account);
    }
    status = scrub_referred(scrub, row, status, "the account that it opened is missing");
    if (status == STATUS_OK && account.seq != seq) {
        return scrub_wrong(scrub, row, "the account that it opened has another seq");
    }
    if (status == STATUS_OK && !terms_are(&account, &scrub->command.account_open)) {
        return scrub_wrong(scrub, row, "the account that it opened has other terms");
    }
    return status == STATUS_OK ? scrub_credit_opened(scrub, row, &account) : status;
}

enum status currency_create_scrub(struct scrub *scrub, const struct store_row *row, uint64_t seq)
{
    uint64_t number = 0;
    struct currency currency;
    if (scrub->record.decision.code != CODE_OK) {
        return STATUS_OK;
    }
    scrub_owns(scrub, TABLE_CURRENCIES, seq);
    scrub_owns(scrub, TABLE_CURRENCY_CODES, seq);
    enum status status =
        store_currency_number(scrub->txn, scrub->command.currency_create.code, &number);
    if (status == STATUS_OK) {
        status = store_currency(scrub->txn, (uint32_t)number, &currency);
    }
    status = scrub_referred(scrub, row, status, "the currency that it created is missing");
    if (status == STATUS_OK && currency.seq != seq) {
        return scrub_wrong(scrub, row, "the currency that it created has another seq");
    }
    if (status == STATUS_OK && currency.scale != scrub->command.currency_create.scale) {
        return scrub_wrong(scrub, row, "the currency that it created has another scale");
    }
    return status;
}

enum status level_raise_scrub(struct scrub *scrub, const struct store_row *row, uint64_t seq)
{
    (void)seq;
    return scrub->record.decision.code != CODE_OK ||
                   scrub->now.level >= scrub->command.level_raise.to
               ? STATUS_OK
               : scrub_wrong(scrub, row, "the ledger is below the level that it was raised to");
}

enum status scrub_payment(struct scrub *scrub, const struct store_row *row, const void *value)
{
    (void)value;
    const uint64_t seq = get_u64((const uint8_t *)row->key.data);
    if (record_read_full(row->value, seq, &scrub->record, &scrub->command) != STATUS_OK) {
        return scrub_wrong(scrub, row, "the record makes no sense");
    }
    scrub->unmatched.entries -= seq <= scrub->begin.seq ? scrub->record.decision.sides_count : 0;
    const enum status status = scrub_events_indexed(scrub, row, seq);
    return status == STATUS_OK ? command_row(scrub->record.decision.kind)->scrub(scrub, row, seq)
                               : status;
}

enum status scrub_payment_at(struct scrub *scrub, const struct store_row *row, uint64_t seq)
{
    struct text bytes = {0};
    enum status status = store_record_bytes(scrub->txn, seq, &bytes);
    status = scrub_referred(scrub, row, status, "the payment is missing");
    if (status != STATUS_OK) {
        return status;
    }
    if (record_read_full(bytes, seq, &scrub->record, &scrub->command) != STATUS_OK ||
        scrub->record.decision.kind != COMMAND_PAYMENT ||
        !decision_recorded(&scrub->record.decision)) {
        return scrub_wrong(scrub, row, "it leads to no payment");
    }
    return STATUS_OK;
}

/*
 * A pass does not look up the payments of its beginning, which would read the journal in random
 * order. The walk through the payments found a row here for each of them, which leads back to it
 * and never changes. As many rows as payments can then be no others, and the table's end compares
 * those numbers.
 */
enum status scrub_payment_id(struct scrub *scrub, const struct store_row *row, const void *value)
{
    const uint64_t *seq = value;
    const struct uuid *id = &scrub->command.payment.id;
    if (*seq > scrub->now.seq || row->key.size != sizeof(id->bytes)) {
        return scrub_wrong(scrub, row, "it leads beyond the payments");
    }
    if (scrub->walk.begun && *seq <= scrub->begin.seq) {
        scrub->ids_counted++;
        return STATUS_OK;
    }
    const enum status status = scrub_payment_at(scrub, row, *seq);
    return status == STATUS_OK && memcmp(row->key.data, id->bytes, sizeof(id->bytes)) != 0
               ? scrub_wrong(scrub, row, "the payment has another id")
               : status;
}

enum status scrub_reference(struct scrub *scrub, const struct store_row *row, const void *value)
{
    const uint64_t *seq = value;
    const enum status status = scrub_payment_at(scrub, row, *seq);
    if (status != STATUS_OK) {
        return status;
    }
    const struct payment *payment = &scrub->command.payment;
    char room[REFERENCE_BYTES_MAX];
    return scrub->record.decision.code == CODE_OK && payment->has_reference &&
                   text_equal(reference_key(payment->reference, room), row->key)
               ? STATUS_OK
               : scrub_wrong(scrub, row, "the payment has another reference, or none");
}

/*
 * Expiring accounts: each with money is in table `expiries`, each that has not expired is in the
 * list of its main account, and the rows of both tables lead back to it.
 */
#include "ledger/scrub/scrub_internal.h"

#include "ledger/rules/credit/credit_list.h"

#include <string.h>

static enum status list_find(struct scrub *scrub, const struct store_row *row,
                             const struct account *account, struct credit_list *credits)
{
    struct text bytes = {0};
    enum status status =
        store_value(scrub->txn, TABLE_CREDITS, key_of_number(&account->main), &bytes);
    status = scrub_referred(scrub, row, status, "the list of its main account is missing");
    return status == STATUS_OK && !credit_list_read(bytes, -1, credits)
               ? scrub_wrong(scrub, row, "the list of its main account makes no sense")
               : status;
}

static const struct credit *credit_find(const struct credit_list *credits, uint64_t number)
{
    for (uint32_t i = 0; i < credits->count; i++) {
        if (credits->list[i].number == number) {
            return &credits->list[i];
        }
    }
    return NULL;
}

/* Under a leader of release 0.5.0, a pending payment could hold money that its own legs bring. */
static bool held_fits(const struct account *account)
{
    const i128 posted = account_posted(account);
    return posted >= 0 && account_held(account) <= (u128)posted + account->credits_held;
}

/* Only an expiry that was refused leaves an account with money outside the table. */
static bool due_fits(const struct account *account, int64_t time_ns)
{
    if (account->unused != 0) {
        return account->unused < credit_room(account) && account->due_ns == account->expires_ns &&
               account_has_expired(account, time_ns);
    }
    if (credit_room(account) == 0) {
        return account->due_ns == 0;
    }
    return account_has_expired(account, time_ns)
               ? account->due_ns == 0 || account->due_ns >= account->expires_ns
               : account->due_ns == account->expires_ns;
}

enum status scrub_expiring_account(struct scrub *scrub, const struct store_row *row,
                                   const struct account *account)
{
    struct credit_list credits = {.count = 0};
    uint8_t key[DUE_KEY_BYTES];
    struct store_row found;
    if (account->due_ns < 0 || !held_fits(account) || !due_fits(account, scrub->now.time_ns)) {
        return scrub_wrong(scrub, row, "its due time does not fit its balance and its expiry");
    }
    enum status status = STATUS_OK;
    if (account->due_ns != 0) {
        due_key_write(key, account->due_ns, account->number);
        status = store_row_at(scrub->txn, TABLE_EXPIRIES,
                              (struct text){(const char *)key, sizeof(key)}, &found);
        status = scrub_referred(scrub, row, status, "it is not in expiries");
    }
    if (status != STATUS_OK || account_has_expired(account, scrub->now.time_ns)) {
        return status;
    }
    status = list_find(scrub, row, account, &credits);
    return status == STATUS_OK && credit_find(&credits, account->number) == NULL
               ? scrub_wrong(scrub, row, "it is not in the list of its main account")
               : status;
}

enum status scrub_expiry(struct scrub *scrub, const struct store_row *row, const void *value)
{
    const uint64_t number = *(const uint64_t *)value;
    struct account account;
    uint8_t key[DUE_KEY_BYTES];
    const enum status status = store_account(scrub->txn, number, &account);
    if (status != STATUS_OK) {
        return scrub_referred(scrub, row, status, "the account is missing");
    }
    due_key_write(key, account.main != 0 && account.due_ns > 0 ? account.due_ns : 0, number);
    return text_equal(row->key, (struct text){(const char *)key, sizeof(key)})
               ? STATUS_OK
               : scrub_wrong(scrub, row, "the account is not due at this time");
}

enum status scrub_credits(struct scrub *scrub, const struct store_row *row, const void *value)
{
    (void)value;
    struct credit_list credits;
    if (!credit_list_read(row->value, -1, &credits) || credits.changed_seq > scrub->now.seq) {
        return scrub_wrong(scrub, row, "the row makes no sense");
    }
    for (uint32_t i = 0; i < credits.count; i++) {
        struct account account;
        const enum status status = store_account(scrub->txn, credits.list[i].number, &account);
        if (status != STATUS_OK) {
            return scrub_referred(scrub, row, status, "an account of it is missing");
        }
        if (account.main != number_of(row->key) ||
            account.expires_ns != credits.list[i].expires_ns) {
            return scrub_wrong(scrub, row, "it lists an account with other terms");
        }
    }
    return STATUS_OK;
}

enum status scrub_credit_opened(struct scrub *scrub, const struct store_row *row,
                                const struct account *account)
{
    const struct account_open *open = &scrub->command.account_open;
    struct credit_list credits = {.count = 0};
    if (account->main != open->main.number ||
        (account->main != 0 &&
         (account->expires_to != open->expires_to.number ||
          (account->changed_seq == 0 && account->expires_ns != open->expires_at_ns)))) {
        return scrub_wrong(scrub, row, "the account that it opened has other terms");
    }
    const enum status status =
        account->main == 0 ? STATUS_OK : list_find(scrub, row, account, &credits);
    if (status != STATUS_OK || account->main == 0) {
        return status;
    }
    if (credits.first_seq == account->seq) {
        scrub_owns(scrub, TABLE_CREDITS, account->seq);
    }
    const struct credit *listed = credit_find(&credits, account->number);
    return credits.changed_seq < account->seq ||
                   (listed != NULL && !text_equal(name_text(&listed->pays), open->pays))
               ? scrub_wrong(scrub, row, "the list of its main account lacks this account")
               : STATUS_OK;
}

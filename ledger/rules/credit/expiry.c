/* Keeps table `expiries`, and makes the payments that empty expired accounts. */
#include "ledger/rules/credit/expiry.h"

#include "base/mutant.h"
#include "ledger/rules/credit/credit_list.h"
#include "ledger/rules/period.h"

#include <stddef.h>

static struct text key_of(uint8_t key[DUE_KEY_BYTES], const struct account *account)
{
    due_key_write(key, account->due_ns, account->number);
    return (struct text){.data = (const char *)key, .size = DUE_KEY_BYTES};
}

void expiry_unindex(struct view *view, struct account *account)
{
    uint8_t key[DUE_KEY_BYTES];
    if (account->due_ns != 0) {
        view_delete(view, TABLE_EXPIRIES, key_of(key, account));
        account->due_ns = 0;
        account->unused = 0;
    }
}

void expiry_index(struct view *view, struct account *account, int64_t time_ns)
{
    uint8_t key[DUE_KEY_BYTES];
    const bool expired = account_has_expired(account, time_ns);
    if (credit_room(account) == 0) {
        expiry_unindex(view, account);
    } else if (account->due_ns == 0 && !(expired && MUTANT("returned-credit-stays"))) {
        account->due_ns = expired ? time_ns + 1 : account->expires_ns;
        view_put(view, TABLE_EXPIRIES, key_of(key, account), &account->number);
    }
}

/* The date never lies in a closed period, because a close waits for such an expiry. */
static bool is_dated(struct view *view, const struct account *account)
{
    const int64_t from_ns = period_settings(view)->dated_from_ns;
    return from_ns != 0 && (account->expires_ns >= from_ns || MUTANT("earlier-credit-dated")) &&
           (account->due_ns == account->expires_ns || MUTANT("every-expiry-dated"));
}

void expiry_note_change(struct view *view, struct account *account, u128 room_before)
{
    const u128 unused = account->unused != 0 ? account->unused : room_before;
    const bool has_returned = credit_room(account) > unused && !MUTANT("returned-credit-dated");
    account->unused = has_returned && is_dated(view, account) ? unused : 0;
}

bool expiry_next(struct view *view, struct row_key *key, int64_t *due_ns, uint64_t *number)
{
    if (view->count[TABLE_EXPIRIES] == 0 || !view_next(view, TABLE_EXPIRIES, key, number)) {
        return false;
    }
    *due_ns = due_key_ends(row_key_text(key));
    return true;
}

/* More than one amount can hold expires in several payments. */
static u128 amount_of(struct view *view, const struct account *account)
{
    const u128 room = account->unused != 0 && is_dated(view, account) ? account->unused
                      : MUTANT("held-credit-expires") ? (u128)account_posted(account)
                                                      : credit_room(account);
    return room < AMOUNT_LIMIT ? room : AMOUNT_LIMIT - 1;
}

/* A UUID of version 8. The label keeps it apart from the salt of this seq, which is secret. */
static struct uuid id_of(const struct uuid *entry_id, uint64_t seq)
{
    static const char label[] = "expiry";
    uint8_t source[sizeof(*entry_id) + sizeof(seq) + sizeof(label)];
    memcpy(source, entry_id->bytes, sizeof(*entry_id));
    put_u64(source + sizeof(*entry_id), seq);
    memcpy(source + sizeof(*entry_id) + sizeof(seq), label, sizeof(label));
    const struct digest digest = digest_of(source, sizeof(source));
    struct uuid id;
    memcpy(id.bytes, digest.bytes, sizeof(id.bytes));
    id.bytes[6] = (uint8_t)(0x80 | (id.bytes[6] & 0x0f));
    id.bytes[8] = (uint8_t)(0x80 | (id.bytes[8] & 0x3f));
    return id;
}

void expiry_make(struct view *view, uint64_t number, const struct uuid *entry_id, uint64_t seq,
                 struct command *expiry)
{
    struct payment *payment = &expiry->payment;
    struct account account;
    if (!state_account(view, number, &account) || account.main == 0 ||
        amount_of(view, &account) == 0) {
        view_fail(view, STATUS_CORRUPT); /* a row of the table led here */
        return;
    }
    expiry->kind = COMMAND_PAYMENT;
    expiry->sender = (struct sender){0};
    memset(payment, 0, offsetof(struct payment, legs));
    payment->id = id_of(entry_id, seq);
    payment->kind = KIND_EXPIRY;
    payment->use_expiring = true;
    payment->has_effective_at = is_dated(view, &account);
    payment->effective_at_ns = payment->has_effective_at ? account.expires_ns - 1 : 0;
    payment->legs_count = 2;
    payment->legs[0] = (struct leg){.debit.number = number,
                                    .credit.number = account.expires_to,
                                    .amount = amount_of(view, &account)};
    payment->legs[1] =
        (struct leg){.debit.number = account.main, .credit.number = account.expires_to};
}

bool expiry_is_due(struct view *view, const struct payment *expiry, int64_t time_ns)
{
    const struct leg *legs = expiry->legs;
    struct account account;
    return state_account(view, legs[0].debit.number, &account) && account.main != 0 &&
           account.due_ns != 0 && account.due_ns <= time_ns &&
           expiry->has_effective_at == is_dated(view, &account) &&
           (!expiry->has_effective_at || expiry->effective_at_ns == account.expires_ns - 1) &&
           legs[0].amount == amount_of(view, &account) &&
           legs[0].credit.number == account.expires_to && legs[1].amount == 0 &&
           legs[1].debit.number == account.main && legs[1].credit.number == account.expires_to;
}

void expiry_refused(struct view *view, const struct payment *expiry)
{
    struct account account;
    if (!state_account(view, expiry->legs[0].debit.number, &account) || account.main == 0) {
        view_fail(view, STATUS_CORRUPT);
        return;
    }
    expiry_unindex(view, &account);
    state_account_put(view, &account);
}

/*
 * An expiring account holds credit of its main account. Table `credits` has one row for each main
 * account, which lists its unexpired accounts in the order of spending: earliest expiry first, then
 * oldest first. Expired ones are dropped whenever the row is written, so a row stays short however
 * many accounts have expired.
 */
#ifndef LEDGER_CREDIT_LIST_H
#define LEDGER_CREDIT_LIST_H

#include "ledger/model/rule.h"
#include "ledger/model/state.h"

static_assert(CREDITS_MAX + 1 == LEGS_MAX,
              "a hold has a leg for each, and one for the main account");

struct credit {
    uint64_t number;
    int64_t expires_ns;
    struct own_name pays;
};

struct credit_list {
    uint64_t first_seq, changed_seq; /* of the commands that wrote the row first and last */
    uint32_t count;
    struct credit list[CREDITS_MAX];
};

/* Decodes the accounts of a row that have not expired at this time. False on damage. */
bool credit_list_read(struct text row, int64_t time_ns, struct credit_list *credits);

/* The same from a view. False, and an empty list, if the account never had an expiring account. */
bool credit_list_get(struct view *view, uint64_t main, int64_t time_ns,
                     struct credit_list *credits);

/* Lists an account that was just opened, or moves it to its new expiry. */
void credit_list_place(struct view *view, const struct account *account, struct text pays,
                       const struct decision *decision);

/* What an expiring account can spend, or will lose at its expiry. */
static inline u128 credit_room(const struct account *account)
{
    const i128 room = account_posted(account) - (i128)account_held(account);
    return room > 0 ? (u128)room : 0;
}

struct credit_sum {
    struct u192 room;
    int64_t next_ns; /* the first expiry of an account with room; INT64_MAX: none */
};

/* Adds up the unexpired accounts. False, and a sum of 0, if it is no main account. */
bool credit_sum_get(struct view *view, uint64_t main, int64_t time_ns, struct credit_sum *sum);

#endif

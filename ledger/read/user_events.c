/* Writes the index of records by user. */
#include "ledger/read/user_events.h"

#include "base/check.h"
#include "ledger/model/rule.h"
#include "ledger/rules/sight.h"

static void user_add(struct record_users *users, uint64_t number)
{
    bool known = number == 0 || number >= USER_LOCAL;
    for (uint32_t i = 0; i < users->count && !known; i++) {
        known = users->numbers[i] == number;
    }
    if (!known) {
        assert(users->count < ARRAY_COUNT(users->numbers));
        users->numbers[users->count++] = number;
    }
}

/* The expiry of a hold has no sender, and is seen by the sender of the hold. */
static enum status hold_sender_add(struct store_txn *txn, const struct uuid *id,
                                   struct record_users *users)
{
    uint64_t seq = 0;
    struct record record;
    struct command hold;
    enum status status = store_payment_seq(txn, id, &seq);
    status = status == STATUS_OK ? store_command(txn, seq, &record, &hold) : status;
    if (status == STATUS_OK) {
        user_add(users, hold.sender.user);
    }
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

static enum status waiters_add(struct store_txn *txn, const struct wait *wait,
                               struct record_users *users)
{
    enum status status = STATUS_OK;
    user_add(users, wait->sender);
    for (uint32_t i = 0; i < wait->count && status == STATUS_OK; i++) {
        struct rule rule;
        status = store_value(txn, TABLE_RULES, key_of_number(&wait->rules[i].seq), &rule);
        for (uint32_t k = 0; status == STATUS_OK && k < rule.approvers_count; k++) {
            user_add(users, rule.approvers[k]);
        }
    }
    return status;
}

enum status record_users_find(struct store_txn *txn, const struct command *command,
                              const struct decision *decision, struct record_users *users)
{
    users->count = 0;
    if (command->kind != COMMAND_PAYMENT) {
        return STATUS_OK;
    }
    user_add(users, command->sender.user);
    if (command->payment.kind == KIND_END) {
        return hold_sender_add(txn, &command->payment.id, users);
    }
    return payment_waited(decision->wait.status) ? waiters_add(txn, &decision->wait, users)
                                                 : STATUS_OK;
}

struct party user_event_party(const struct decision *decision, uint64_t user)
{
    return user_party(
        decision->sides_count > 0 ? USER_EVENTS_WITH_ENTRIES : USER_EVENTS_WITHOUT_ENTRIES, user);
}

/* The accounts of a delegated user do not count, because they change with those of its parent. */
static bool needs_row(struct view *view, const struct command *command, uint64_t number)
{
    struct user stored;
    const struct user *user = view->sender.number == number ? &view->sender : &stored;
    if (user == &stored && !state_user(view, number, &stored)) {
        return false;
    }
    bool named = !user_is_lent(user) && sight_viewer(user) == NULL;
    struct party parties[PARTIES_MAX];
    const uint32_t count = named || user_is_lent(user) ? 0 : command_parties(command, parties);
    for (uint32_t i = 0; i < count && !named; i++) {
        struct account account;
        named = parties[i].number == 0
                    ? sight_account(user, parties[i].id)
                    : state_account(view, parties[i].number, &account) &&
                          sight_account(user, (struct text){account.id, account.id_size});
    }
    return !named;
}

void user_events_put(struct store_view *store, const struct command *command,
                     const struct decision *decision)
{
    struct record_users users;
    view_fail(&store->view,
              store_referred(record_users_find(store->txn, command, decision, &users)));
    for (uint32_t i = 0; i < users.count; i++) {
        if (needs_row(&store->view, command, users.numbers[i])) {
            const struct party party = user_event_party(decision, users.numbers[i]);
            account_event_put(&store->view, &party, decision->seq);
        }
    }
}

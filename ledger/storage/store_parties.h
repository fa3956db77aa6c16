/*
 * Two indexes by account. Each row leads to a seq. A posted payment adds none.
 *
 * `account_events` has the records that name an account but are not in its history: refusals and
 * account updates, for example. `account_due` has the rows of table `due` again, under each account
 * of the hold or pending payment. The store maintains that one by itself.
 */
#ifndef LEDGER_STORE_PARTIES_H
#define LEDGER_STORE_PARTIES_H

#include "ledger/api/event.h"
#include "ledger/api/party.h"
#include "ledger/storage/store.h"

enum { ACCOUNT_DUE_PREFIX_BYTES = 9 };

/* The seq at the end of a key of either index, or of table `due`. */
uint64_t key_seq(struct text key);

/* The key of a record under the party's number, or under its id if the number is 0. All keys of one
 * party have one size. */
void account_event_key(struct row_key *key, const struct party *party, uint64_t seq);
/* The parties under which a record is in `account_events`, each once. Returns their number. */
uint32_t account_event_parties(const struct command *command, const struct decision *decision,
                               struct party parties[PARTIES_MAX + 1]);
/* Call once for each record that is written to the store's view. */
void account_events_put(struct view *view, const struct command *command,
                        const struct decision *decision);

/* A record is also under its event type, unless that is one of the two common ones. */
static inline bool event_type_is_indexed(uint32_t type)
{
    return type != COMMAND_PAYMENT && type != EVENT_HELD;
}

static inline struct party type_party(uint32_t type, bool names_accounts)
{
    return (struct party){.number = UINT64_C(1) << 61 | type << 1 | (names_accounts ? 1 : 0)};
}

/* The opening of an expiring account is also in a list of its main account. */
static inline struct party main_party(uint64_t main)
{
    return (struct party){.number = UINT64_C(1) << 60 | main};
}

/* `account_events` also has rows under users (ledger/read/user_events.h). */
enum user_events {
    USER_EVENTS_WITHOUT_ENTRIES = 1,
    USER_EVENTS_WITH_ENTRIES = 2,
    USER_EVENTS_NARROWED = 3 /* updates that changed the user's role or took accounts from it */
};

/* The party under which these rows are. No account has such a number. */
static inline struct party user_party(enum user_events kind, uint64_t user)
{
    return (struct party){.number = (uint64_t)kind << 62 | user};
}

static inline bool account_event_is_of_user(struct text key)
{
    return key.size > 1 && key.data[0] == 0 && (uint8_t)key.data[1] >> 6 != 0;
}

/* The store counts these rows in table `meta`, because the journal does not tell their number. */
#define USER_EVENTS_KEY "user_events"
enum status MUST_CHECK user_events_count(struct store_txn *txn, uint64_t *count);

void account_event_put(struct view *view, const struct party *party, uint64_t seq);

/* `due` is a key of table `due`, or empty for the prefix alone. */
void account_due_key(struct row_key *key, bool pending, uint64_t account, struct text due);
/* The accounts under which a due record is in `account_due`, each once. A pending payment is also
 * under account 0, so that all of them can be listed without the holds. Returns their number. */
uint32_t account_due_accounts(const struct decision *decision, uint64_t accounts[PARTIES_MAX + 1]);

#endif

/*
 * Users and keys as the write transaction has them, for threads that may not wait for its end: who
 * was told that a key has ended must not see it let anybody in. They change seldom, so that a lock
 * costs nothing; all other tables are read from LMDB alone, or by the ledger thread.
 */
#include "ledger/storage/store_internal.h"

#include "base/check.h"

/* The tables that are kept so. */
static struct map *news_of(struct store *store, enum table table)
{
    return table == TABLE_USERS  ? &store->users_news
           : table == TABLE_KEYS ? &store->keys_news
                                 : NULL;
}

void store_news_init(struct store *store)
{
    pthread_mutex_init(&store->news_lock, NULL);
    map_init(&store->users_news, sizeof(uint64_t), sizeof(struct user), USER_NEWS_MAX);
    map_init(&store->keys_news, DIGEST_BYTES, sizeof(struct key_owner), USER_NEWS_MAX);
}

void store_news_deinit(struct store *store)
{
    map_deinit(&store->users_news);
    map_deinit(&store->keys_news);
    pthread_mutex_destroy(&store->news_lock);
}

enum status store_news_put(struct store *store, enum table table, struct text key,
                           const void *value)
{
    struct map *news = news_of(store, table);
    if (news == NULL) {
        return STATUS_OK;
    }
    pthread_mutex_lock(&store->news_lock);
    void *held = map_put(news, key.data, key.size, 0);
    if (held != NULL) {
        memcpy(held, value, table_kinds[table].value_bytes);
    }
    pthread_mutex_unlock(&store->news_lock);
    return held != NULL ? STATUS_OK : STATUS_NO_MEMORY;
}

void store_news_clear(struct store *store)
{
    pthread_mutex_lock(&store->news_lock);
    map_release(&store->users_news, UINT64_MAX);
    map_release(&store->keys_news, UINT64_MAX);
    pthread_mutex_unlock(&store->news_lock);
}

bool store_news_many(const struct store *store)
{
    return store->users_news.count > USER_NEWS_MAX / 2 ||
           store->keys_news.count > USER_NEWS_MAX / 2;
}

static enum status newest(struct store_txn *txn, enum table table, struct text key, void *value)
{
    const void *held = map_find(news_of(txn->store, table), key.data, key.size);
    if (held == NULL) {
        return store_value(txn, table, key, value);
    }
    memcpy(value, held, table_kinds[table].value_bytes);
    return STATUS_OK;
}

static enum status user_newest(struct store_txn *txn, uint64_t number, struct user *user)
{
    struct user maker;
    enum status status = newest(txn, TABLE_USERS, key_of_number(&number), user);
    if (status != STATUS_OK || !user_is_lent(user)) {
        return status;
    }
    status = store_referred(newest(txn, TABLE_USERS, key_of_number(&user->maker), &maker));
    if (status == STATUS_OK) {
        user_narrow(user, &maker);
    }
    return status;
}

/* The lock is held for all rows, and for LMDB's: nothing is forgotten that is not written. */
enum status store_key_user(struct store *store, const struct digest *fingerprint,
                           struct key_owner *owner, struct user *user)
{
    const struct text key = {.data = (const char *)fingerprint->bytes, .size = DIGEST_BYTES};
    struct store_txn *txn = NULL;
    pthread_mutex_lock(&store->news_lock);
    enum status status = store_read_begin(store, &txn);
    if (status == STATUS_OK) {
        status = newest(txn, TABLE_KEYS, key, owner);
        if (status == STATUS_OK) {
            status = store_referred(user_newest(txn, owner->user, user));
        }
        store_read_end(txn);
    }
    pthread_mutex_unlock(&store->news_lock);
    return status;
}

enum status store_user_newest(struct store_txn *txn, uint64_t number, struct user *user)
{
    struct store *store = txn->store;
    struct store_txn *fresh = NULL;
    if (txn == &store->write) {
        return user_newest(txn, number, user); /* only this thread changes anything */
    }
    pthread_mutex_lock(&store->news_lock);
    enum status status = store_read_begin(store, &fresh);
    if (status == STATUS_OK) {
        status = user_newest(fresh, number, user);
        store_read_end(fresh);
    }
    pthread_mutex_unlock(&store->news_lock);
    return status;
}

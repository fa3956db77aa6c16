/*
 * The state that the rules see and change, as rows of tables: LMDB (store_view), or an overlay over
 * another view (entries in flight on the leader; the trial run of an atomic batch). The same rules
 * run on both, so that what was verified is what is applied. ledger/model/state.h has the words for
 * it.
 *
 * An operating error inside (a disk, no memory) is remembered in ->error, the first one stays, and
 * the functions then answer "absent"; whoever executed an entry checks it once at the end and stops
 * the node: a replica may not decide anything because of its own disk.
 */
#ifndef LEDGER_VIEW_H
#define LEDGER_VIEW_H

#include "ledger/model/access.h"
#include "ledger/model/table.h"

struct rules;
struct view;

/* A key with its own memory: where a walk stands. Size 0: before the first row. */
struct row_key {
    uint8_t size;
    uint8_t bytes[KEY_BYTES_MAX];
};

/*
 * Values are as table_kinds says: a struct, or a struct text whose bytes are borrowed until the
 * next call on the view. Numbers are keys in memory order (key_of_number).
 */
struct view_functions {
    /* False where there is no such row, which the rows beside its place have then proved. */
    bool (*get)(struct view *view, enum table table, struct text key, void *value);
    void (*put)(struct view *view, enum table table, struct text key, const void *value);
    /* Replaces the record at seq, which exists, with its erased form. */
    void (*erase)(struct view *view, uint64_t seq, struct text erased);
    /* The row is there. Only where table_kinds says `ordered`. */
    void (*delete)(struct view *view, enum table table, struct text key);
    /* The first row behind *key, which it moves there; false at the end, *key is then undefined.
     * Only where table_kinds says `ordered`. */
    bool (*next)(struct view *view, enum table table, struct row_key *key, void *value);
    /* Of an account, without the rest of it; 0: there is none. It never changes, so that nobody
     * needs to look for a newer one. */
    uint32_t (*account_currency)(struct view *view, uint64_t number);
    /* Where state_rules may keep the rules in force until one changes; NULL: nowhere. */
    struct rules *(*rules_copy)(struct view *view);
};

struct view {
    const struct view_functions *functions;
    enum status error;
    uint32_t level; /* of the ledger: view_level */
    bool closed;    /* to all without a key (state_access) */
    /* Rows of tables with dense keys, and of those written `once`; of others: 0 if it is empty. */
    uint64_t count[TABLE_COUNT];
    struct buffer record; /* the record that was written last (ledger/model/state.h) */
    /* Of the log entry that is being applied; salts derive from it. Nil in speculation. */
    struct uuid entry_id;
    /* Who was asked for last, as he counts now (rights_sender): commands come in runs of one
     * sender. Number 0: nobody, as after each change of any user, and whenever the view begins
     * anew. */
    struct user sender;
    bool period_known; /* `period` is a copy of its row: see period_settings() */
    struct period_settings period;
    /* A measure of work (ledger/engine/work.c). It differs between nodes, so no rule may read it.
     */
    uint64_t rows_read;
    uint64_t walked_records; /* of these, to restore limits (ledger/engine/batch_work.c) */
};

/* Remembers an operating error: the first one stays. */
static inline void view_fail(struct view *view, enum status error)
{
    view->error = view->error == STATUS_OK ? error : view->error;
}

static inline bool view_get(struct view *view, enum table table, struct text key, void *value)
{
    view->rows_read++;
    return view->functions->get(view, table, key, value);
}

static inline void view_put(struct view *view, enum table table, struct text key, const void *value)
{
    view->functions->put(view, table, key, value);
}

static inline void view_delete(struct view *view, enum table table, struct text key)
{
    view->functions->delete (view, table, key);
}

static inline bool view_next(struct view *view, enum table table, struct row_key *key, void *value)
{
    return view->functions->next(view, table, key, value);
}

/* Which rules there are (ledger/model/level.h). */
static inline uint32_t view_level(const struct view *view)
{
    return view->level;
}

/* view->count after a row was put. */
static inline uint64_t table_count_after(enum table table, struct text key, uint64_t count)
{
    if (table_kinds[table].key != KEY_DENSE) {
        return count + 1;
    }
    const uint64_t number = get_u64((const uint8_t *)key.data);
    return number > count ? number : count;
}

static inline struct text row_key_text(const struct row_key *key)
{
    return (struct text){.data = (const char *)key->bytes, .size = key->size};
}

static inline void row_key_set(struct row_key *key, struct text text)
{
    assert(text.size <= sizeof(key->bytes));
    key->size = (uint8_t)text.size;
    memcpy(key->bytes, text.data, text.size);
}

#endif

/*
 * Answers the rules as if all entries in flight were applied already: from what they wrote, else
 * from the view below.
 */
#include "ledger/storage/overlay.h"

#include "base/check.h"
#include "base/mutant.h"
#include "ledger/model/record.h"
#include "ledger/model/rule.h"

enum {
    /* Rows that one command writes once, like its record and its id. */
    OVERLAY_COMMANDS_MAX = (ENTRIES_IN_FLIGHT_MAX + 1) * ENTRY_COMMANDS_MAX,
    /* A record is its command's form, which is part of its entry, up to 64 bytes around it, and 136
     * for each leg, which takes at least 5 in the form. What is noted of a payment that is followed
     * has 8 bytes, and up to 112 for each leg; of one that waits, 8 and 16. */
    ENTRY_RECORDS_BYTES_MAX =
        ENTRY_BYTES_MAX + (64 + 2 * 8 + COUNTED_BYTES_MAX + WAIT_BYTES_MAX) * ENTRY_COMMANDS_MAX +
        (136 + 112 + 16) * (ENTRY_BYTES_MAX / 5),
    /* Erased records in flight. Further commands wait until some of them are applied. */
    OVERLAY_ERASURES_MAX = 1024,
    /* A payment can delete one key for each of its accounts, and put another. */
    OVERLAY_EXPIRIES_MAX = 2 * OVERLAY_KEYS_MAX,
    /* An entry has one time, and so at most one row for each currency. */
    OVERLAY_TURNOVERS_MAX = (ENTRIES_IN_FLIGHT_MAX + 1) * CURRENCIES_MAX,
    /* A chunk may stay open at both ends, and a record that does not fit leaves room behind. */
    OVERLAY_CHUNKS_MAX =
        (ENTRIES_IN_FLIGHT_MAX + 2) * 2 * (ENTRY_RECORDS_BYTES_MAX / ARENA_CHUNK_BYTES) +
        2 * OVERLAY_ERASURES_MAX * RECORD_BYTES_MAX / ARENA_CHUNK_BYTES
};

static struct overlay *overlay_of(struct view *view)
{
    return CONTAINER_OF(view, struct overlay, view);
}

/* Whatever the view below answers, its errors are the overlay's too. */
static bool below(struct overlay *overlay, bool found)
{
    if (overlay->base->error != STATUS_OK) {
        view_fail(&overlay->view, overlay->base->error);
        return false;
    }
    return found;
}

/* Unlike view_get, this does not count the row a second time. */
static bool base_get(struct overlay *overlay, enum table table, struct text key, void *value)
{
    return below(overlay, overlay->base->functions->get(overlay->base, table, key, value));
}

/* Values of any size stand among the texts. */
static uint32_t held_bytes(enum table table)
{
    const uint32_t bytes = table_kinds[table].value_bytes;
    return bytes != 0 ? bytes : sizeof(struct text);
}

/* Where rows may be deleted a byte behind the value says that this one was. */
static bool *deleted_mark(enum table table, void *held)
{
    assert(table_kinds[table].ordered);
    return (bool *)held + held_bytes(table);
}

static bool is_deleted(enum table table, void *held)
{
    return table_kinds[table].ordered && *deleted_mark(table, held);
}

static bool record_get(struct overlay *overlay, struct text key, void *value)
{
    const struct text *erased = map_find(&overlay->maps[TABLE_PAYMENTS], key.data, key.size);
    if (erased != NULL) {
        *(struct text *)value = *erased;
        return true;
    }
    return ring_get(&overlay->records, get_u64((const uint8_t *)key.data), value) ||
           base_get(overlay, TABLE_PAYMENTS, key, value);
}

/* A copy that lives as long as the entry is in flight; NULL: no memory. */
static struct text text_keep(struct overlay *overlay, const struct text *value)
{
    return (struct text){.data =
                             arena_copy(&overlay->texts, value->data, value->size, overlay->tag),
                         .size = value->size};
}

static void record_put(struct overlay *overlay, struct text key, const struct text *value)
{
    const struct text text = text_keep(overlay, value);
    if (text.data == NULL ||
        !ring_put(&overlay->records, get_u64((const uint8_t *)key.data), text, overlay->tag)) {
        view_fail(&overlay->view, STATUS_NO_MEMORY);
    }
}

static bool get(struct view *view, enum table table, struct text key, void *value)
{
    struct overlay *overlay = overlay_of(view);
    if (table == TABLE_PAYMENTS) {
        return record_get(overlay, key, value);
    }
    void *held = map_find(&overlay->maps[table], key.data, key.size);
    if (held == NULL || (table == TABLE_ACCOUNTS && MUTANT("overlay-blind"))) {
        return base_get(overlay, table, key, value);
    }
    if (is_deleted(table, held)) {
        return false;
    }
    memcpy(value, held, held_bytes(table));
    return true;
}

static void *held_for(struct overlay *overlay, enum table table, struct text key)
{
    void *held = map_put(&overlay->maps[table], key.data, key.size, overlay->tag);
    if (held == NULL) {
        view_fail(&overlay->view, STATUS_NO_MEMORY);
    }
    return held;
}

static void text_put(struct overlay *overlay, struct text *held, const struct text *value)
{
    *held = text_keep(overlay, value);
    if (held->data == NULL) {
        view_fail(&overlay->view, STATUS_NO_MEMORY);
    }
}

static void put(struct view *view, enum table table, struct text key, const void *value)
{
    struct overlay *overlay = overlay_of(view);
    view->count[table] = table_count_after(table, key, view->count[table]);
    if (table == TABLE_PAYMENTS) {
        record_put(overlay, key, value);
        return;
    }
    void *held = held_for(overlay, table, key);
    if (held == NULL) {
        return;
    }
    if (table_kinds[table].value_bytes == 0) {
        text_put(overlay, held, value);
        return;
    }
    memcpy(held, value, held_bytes(table));
    if (table_kinds[table].ordered) {
        *deleted_mark(table, held) = false;
    }
}

static void erase(struct view *view, uint64_t seq, struct text erased)
{
    struct text *held = held_for(overlay_of(view), TABLE_PAYMENTS, key_of_number(&seq));
    if (held != NULL) {
        text_put(overlay_of(view), held, &erased);
    }
}

static void delete (struct view *view, enum table table, struct text key)
{
    void *held = held_for(overlay_of(view), table, key);
    if (held != NULL) {
        *deleted_mark(table, held) = true;
        view->count[table]--;
    }
}

static bool next(struct view *view, enum table table, struct row_key *key, void *value)
{
    struct overlay *overlay = overlay_of(view);
    for (;;) {
        struct row_key lower = *key;
        const bool has_lower = below(overlay, view_next(overlay->base, table, &lower, value));
        struct text held_key = {0};
        void *held = map_next(&overlay->maps[table], row_key_text(key), &held_key);
        if (held == NULL || (has_lower && key_compare(table, row_key_text(&lower), held_key) < 0)) {
            *key = lower;
            return has_lower;
        }
        row_key_set(key, held_key);
        if (!is_deleted(table, held)) {
            memcpy(value, held, held_bytes(table));
            return true;
        }
    }
}

static uint32_t account_currency(struct view *view, uint64_t number)
{
    struct overlay *overlay = overlay_of(view);
    if (number > overlay->base->count[TABLE_ACCOUNTS]) {
        const struct account *held =
            map_find(&overlay->maps[TABLE_ACCOUNTS], &number, sizeof(number));
        return held == NULL ? 0 : held->currency;
    }
    const uint32_t currency = overlay->base->functions->account_currency(overlay->base, number);
    return below(overlay, true) ? currency : 0;
}

/* Each command that changes the list of rules in force also writes a rule. */
static struct rules *rules_copy(struct view *view)
{
    struct overlay *overlay = overlay_of(view);
    return overlay->maps[TABLE_RULES].count == 0 || MUTANT("rules-in-flight-unseen")
               ? overlay->base->functions->rules_copy(overlay->base)
               : NULL;
}

static const struct view_functions overlay_functions = {.get = get,
                                                        .rules_copy = rules_copy,
                                                        .put = put,
                                                        .erase = erase,
                                                        .delete = delete,
                                                        .next = next,
                                                        .account_currency = account_currency};

static void overlay_reset_view(struct overlay *overlay, struct view *base)
{
    overlay->base = base;
    overlay->tag = 0;
    overlay->view.functions = &overlay_functions;
    overlay->view.error = base->error;
    overlay->view.level = base->level;
    overlay->view.closed = base->closed;
    overlay->view.sender.number = 0;
    overlay->view.period_known = false;
    memcpy(overlay->view.count, base->count, sizeof(base->count));
}

static uint32_t held_max(enum table table)
{
    return table == TABLE_EXPIRIES                              ? OVERLAY_EXPIRIES_MAX
           : table == TABLE_TURNOVERS                           ? OVERLAY_TURNOVERS_MAX
           : table == TABLE_ACCOUNTS || table == TABLE_COUNTERS ? OVERLAY_KEYS_MAX
                                                                : OVERLAY_COMMANDS_MAX;
}

void overlay_init(struct overlay *overlay, struct view *base)
{
    *overlay = (struct overlay){0};
    for (int i = 0; i < TABLE_COUNT; i++) {
        const enum table table = (enum table)i;
        const struct table_kind *kind = &table_kinds[table];
        const uint32_t key_bytes_max = table == TABLE_PAYMENT_IDS ? (uint32_t)sizeof(struct uuid)
                                       : table == TABLE_COUNTERS  ? (uint32_t)COUNTER_KEY_BYTES
                                       : kind->key == KEY_BYTES   ? (uint32_t)KEY_BYTES_MAX
                                                                  : (uint32_t)sizeof(uint64_t);
        const uint32_t mark_bytes = kind->ordered ? sizeof(bool) : 0;
        map_init(&overlay->maps[table], key_bytes_max, held_bytes(table) + mark_bytes,
                 held_max(table));
        if (kind->ordered) {
            map_keep_order(&overlay->maps[table], kind->key != KEY_BYTES);
        }
    }
    ring_init(&overlay->records, OVERLAY_COMMANDS_MAX);
    arena_init(&overlay->texts, OVERLAY_CHUNKS_MAX);
    buffer_init(&overlay->view.record, RECORD_BYTES_MAX);
    overlay_reset_view(overlay, base);
}

void overlay_deinit(struct overlay *overlay)
{
    for (int table = 0; table < TABLE_COUNT; table++) {
        map_deinit(&overlay->maps[table]);
    }
    ring_deinit(&overlay->records);
    arena_deinit(&overlay->texts);
    buffer_deinit(&overlay->view.record);
}

void overlay_clear(struct overlay *overlay, struct view *base)
{
    overlay_release(overlay, UINT64_MAX);
    assert(overlay_empty(overlay));
    overlay_reset_view(overlay, base);
}

void overlay_begin(struct overlay *overlay, uint64_t tag)
{
    assert(tag >= overlay->tag);
    overlay->tag = tag;
}

void overlay_release(struct overlay *overlay, uint64_t tag)
{
    for (int table = 0; table < TABLE_COUNT; table++) {
        map_release(&overlay->maps[table], tag);
    }
    ring_release(&overlay->records, tag);
    arena_release(&overlay->texts, tag);
}

bool overlay_has_room(const struct overlay *overlay, uint32_t accounts, uint32_t counters)
{
    return overlay->maps[TABLE_PAYMENTS].count < OVERLAY_ERASURES_MAX &&
           overlay->maps[TABLE_ACCOUNTS].count + accounts <= OVERLAY_KEYS_MAX &&
           overlay->maps[TABLE_EXPIRIES].count + 2 * accounts <= OVERLAY_EXPIRIES_MAX &&
           overlay->maps[TABLE_COUNTERS].count + counters <= OVERLAY_KEYS_MAX;
}

bool overlay_empty(const struct overlay *overlay)
{
    for (int table = 0; table < TABLE_COUNT; table++) {
        if (overlay->maps[table].count > 0) {
            return false;
        }
    }
    return ring_count(&overlay->records) == 0;
}

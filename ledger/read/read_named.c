/*
 * Lists accounts in the order of their ids. Who sees only some is led from one of his patterns to
 * the next: others' accounts cost him no time, and no page or cursor tells of them.
 */
#include "ledger/read/read_internal.h"

#include "base/check.h"

#include <string.h>

static bool is_before(struct text a, struct text b)
{
    const int order = memcmp(a.data, b.data, a.size < b.size ? a.size : b.size);
    return order < 0 || (order == 0 && a.size < b.size);
}

static bool begins_with(struct text text, struct text prefix)
{
    return text.size >= prefix.size && memcmp(text.data, prefix.data, prefix.size) == 0;
}

/* The next id with the prefix, which may be one itself. STATUS_NOT_FOUND: there are no more. */
static enum status prefixed_next(struct run *run, struct text prefix, struct row_key *id,
                                 uint64_t *number)
{
    struct store_row row = {0};
    if (is_before(row_key_text(id), prefix)) {
        row_key_set(id, prefix);
        const enum status status = store_account_number(run->txn, prefix, number);
        if (status != STATUS_NOT_FOUND) {
            return status;
        }
    }
    const enum status status = store_next(run->txn, TABLE_ACCOUNT_IDS, row_key_text(id), &row);
    if (status != STATUS_OK) {
        return status;
    }
    if (!begins_with(row.key, prefix)) {
        return STATUS_NOT_FOUND;
    }
    if (row.value.size != sizeof(*number)) {
        return STATUS_CORRUPT;
    }
    row_key_set(id, row.key);
    *number = get_u64((const uint8_t *)row.value.data);
    return STATUS_OK;
}

/* The first of those that his patterns have next. */
enum status run_named_next(struct run *run, struct row_key *id, uint64_t *number)
{
    const struct text prefix = {.data = run->query->account, .size = run->query->account_size};
    if (run->viewer == NULL) {
        return prefixed_next(run, prefix, id, number);
    }
    const struct row_key last = *id;
    bool found = false;
    for (uint32_t i = 0; i < run->viewer->patterns_count; i++) {
        struct text stem = user_pattern(run->viewer, i);
        stem.size -= stem.data[stem.size - 1] == '*' ? 1 : 0;
        struct row_key next = last;
        uint64_t next_number = 0;
        const enum status status =
            prefixed_next(run, stem.size > prefix.size ? stem : prefix, &next, &next_number);
        if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
            return status;
        }
        const struct text name = row_key_text(&next);
        if (status == STATUS_OK && begins_with(name, prefix) && sight_account(run->viewer, name) &&
            (!found || is_before(name, row_key_text(id)))) {
            *id = next;
            *number = next_number;
            found = true;
        }
    }
    return found ? STATUS_OK : STATUS_NOT_FOUND;
}

enum status run_named_list(struct run *run, struct row_key *id)
{
    uint64_t number = 0;
    uint64_t listed = 0;
    enum status status = run_named_next(run, id, &number);
    while (status == STATUS_OK && !run_full(run)) {
        struct account account;
        status = store_referred(store_account(run->txn, number, &account));
        if (status == STATUS_OK && account.seq <= run->head.seq) {
            status = run_account_show(run, number);
        }
        listed = account.seq;
        run->looked++;
        if (status == STATUS_OK) {
            status = run_named_next(run, id, &number);
        }
    }
    run->head.cursor = status == STATUS_OK ? listed : 0;
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

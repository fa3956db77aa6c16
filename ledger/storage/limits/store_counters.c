/*
 * Where a counter is kept. A payer's counters under rules share one held row. The counters of
 * mandates, and those for which that row has no room, are rows of table `counters`. A counter's
 * place follows from the journal alone, so all ledgers have the same rows.
 */
#include "ledger/storage/store_internal.h"

#include "base/check.h"
#include "base/mutant.h"
#include "ledger/storage/limits/payer_row.h"

enum status store_payer_row(struct store_txn *txn, uint64_t account, struct text *row)
{
    const bool is_write = txn == &txn->store->write;
    const struct held_row *held =
        is_write ? cache_find(&txn->store->held[HELD_PAYERS], account) : NULL;
    if (held != NULL) {
        *row = held_text(held);
        return STATUS_OK;
    }
    struct payer payer;
    const enum status status = store_get(txn, TABLE_PAYERS, store_number_key(&account), row);
    if (status == STATUS_NOT_FOUND) {
        *row = PAYER_ROW_EMPTY;
    } else if (status != STATUS_OK) {
        return status;
    } else if (!payer_row_read(*row, account, &payer)) {
        return store_found_damage(txn, TABLE_PAYERS, key_of_number(&account),
                                  "the row makes no sense");
    }
    return is_write ? held_keep(txn, HELD_PAYERS, account, *row) : STATUS_OK;
}

enum status store_counter_get(struct store_txn *txn, struct text key, struct counter *counter)
{
    assert(key.size == COUNTER_KEY_BYTES);
    const uint64_t rule_seq = get_u64((const uint8_t *)key.data);
    const uint64_t account = get_u64((const uint8_t *)key.data + sizeof(rule_seq));
    if (account != 0) {
        struct text row = {0};
        const enum status status = store_payer_row(txn, account, &row);
        if (status != STATUS_OK || payer_row_get(row, rule_seq, account, counter)) {
            return status;
        }
        if (!payer_row_has_more(row)) {
            return STATUS_NOT_FOUND;
        }
    }
    return store_limit_get(txn, TABLE_COUNTERS, key, counter);
}

/* Both tables are read before the change log. A counter that has moved is in `counters`. */
enum status store_counter_since(struct store_txn *txn, uint64_t rule_seq, uint64_t account,
                                uint64_t seq, struct counter *counter)
{
    uint8_t room[COUNTER_KEY_BYTES];
    const struct text key = counter_key(room, rule_seq, account);
    enum status status = store_limit_get(txn, TABLE_COUNTERS, key, counter);
    if (status != STATUS_NOT_FOUND || account == 0) {
        return status;
    }
    struct text row = {0};
    struct payer payer;
    status = store_get_plain(txn, TABLE_PAYERS, store_number_key(&account), &row);
    if (status == STATUS_OK && payer_row_read(row, account, &payer) &&
        payer_row_get(row, rule_seq, account, counter) && counter->changed_seq >= seq) {
        return STATUS_OK;
    }
    return status == STATUS_OK || status == STATUS_NOT_FOUND ? store_counter_get(txn, key, counter)
                                                             : status;
}

/* Moves the counters of ended rules to table `counters`. Their last record then owns their rows. */
static enum status ended_move(struct store_txn *txn, struct payer *payer)
{
    const uint64_t no_holder = 0;
    struct in_force rules = {0};
    enum status status =
        store_referred(store_limit_get(txn, TABLE_IN_FORCE, key_of_number(&no_holder), &rules));
    uint32_t kept = 0;
    for (uint32_t i = 0; i < payer->count && status == STATUS_OK; i++) {
        struct counter counter = payer->counters[i];
        bool is_in_force = false;
        for (uint32_t k = 0; k < rules.count; k++) {
            is_in_force = is_in_force || rules.seqs[k] == counter.rule_seq;
        }
        if (is_in_force) {
            payer->counters[kept++] = counter;
        } else if (!MUTANT("ended-counter-dropped")) {
            uint8_t key[COUNTER_KEY_BYTES];
            counter.first_seq = counter.changed_seq;
            status = store_limit_put(txn, TABLE_COUNTERS,
                                     counter_key(key, counter.rule_seq, counter.account), &counter);
        }
    }
    payer->count = kept;
    return status;
}

/* A payer's first count under a rule. */
static enum status counter_add(struct store_txn *txn, struct text key, struct payer *payer,
                               const struct counter *counter)
{
    const bool is_full = payer->count == PAYER_COUNTERS_MAX;
    enum status status = is_full ? ended_move(txn, payer) : STATUS_OK;
    if (status == STATUS_OK && payer->count == PAYER_COUNTERS_MAX) {
        status = store_limit_put(txn, TABLE_COUNTERS, key, counter);
    } else if (status == STATUS_OK) {
        payer->counters[payer->count++] = *counter;
    }
    payer->has_more = payer->has_more || is_full;
    uint8_t room[PAYER_ROW_BYTES_MAX];
    return status == STATUS_OK
               ? held_put(txn, HELD_PAYERS, counter->account, payer_row_write(room, payer), true)
               : status;
}

enum status store_counter_put(struct store_txn *txn, struct text key, const struct counter *counter)
{
    if (counter->account == 0) {
        return store_limit_put(txn, TABLE_COUNTERS, key, counter);
    }
    struct text row = {0};
    enum status status = store_payer_row(txn, counter->account, &row);
    if (status != STATUS_OK) {
        return status;
    }
    uint8_t room[PAYER_ROW_BYTES_MAX];
    const struct text changed = payer_row_replace(room, row, counter);
    if (changed.size != 0) {
        return held_put(txn, HELD_PAYERS, counter->account, changed,
                        !MUTANT("counter-not-committed"));
    }
    struct counter stored;
    status = payer_row_has_more(row) ? store_limit_get(txn, TABLE_COUNTERS, key, &stored)
                                     : STATUS_NOT_FOUND;
    if (status != STATUS_NOT_FOUND) {
        return status == STATUS_OK ? store_limit_put(txn, TABLE_COUNTERS, key, counter) : status;
    }
    struct payer payer;
    const bool is_valid = payer_row_read(row, counter->account, &payer);
    assert(is_valid);
    return counter_add(txn, key, &payer, counter);
}

void store_warm_payer(struct store_txn *txn, uint64_t account, bool is_credited)
{
    if (!is_credited || txn->store->limits.rules.counts_credits) {
        cache_warm_row(&txn->store->held[HELD_PAYERS], account);
    }
}

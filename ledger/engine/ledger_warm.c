/*
 * Prefetches the accounts and counters of upcoming payments, and the filters for their ids and
 * references. These lie at random addresses, so fetching several at once overlaps their cache
 * misses. Nothing here affects a result.
 */
#include "ledger/engine/internal.h"

#include "ledger/model/record.h"

struct upcoming {
    struct ref accounts[WARM_ACCOUNTS];
    uint32_t count;        /* always even */
    const struct map *ids; /* the overlay's, if the payments will be validated */
};

static void id_warm(struct store_txn *txn, const struct upcoming *upcoming, const uint8_t *id)
{
    store_warm_key(txn, TABLE_PAYMENT_IDS, (struct text){(const char *)id, sizeof(struct uuid)});
    if (upcoming->ids != NULL) {
        map_warm_slot(upcoming->ids, id, sizeof(struct uuid));
    }
}

/* Adds the accounts of the next command. False: it is not a payment that names its accounts. */
static bool upcoming_add(struct store_txn *txn, struct upcoming *upcoming, struct reader *ahead)
{
    struct reader plain = *ahead;
    const uint8_t *id = payment_accounts_peek(&plain, &upcoming->accounts[upcoming->count]);
    if (id != NULL) {
        id_warm(txn, upcoming, id);
        *ahead = plain;
        upcoming->count += 2;
        return true;
    }
    struct command command;
    if (command_read(ahead, &command, NULL) != STATUS_OK || command.kind != COMMAND_PAYMENT ||
        payment_follows(&command.payment)) {
        return false;
    }
    id_warm(txn, upcoming, command.payment.id.bytes);
    if (command.payment.has_reference) {
        store_warm_key(txn, TABLE_REFERENCES, command.payment.reference);
    }
    for (uint32_t i = 0; i < command.payment.legs_count && upcoming->count < WARM_ACCOUNTS; i++) {
        upcoming->accounts[upcoming->count++] = command.payment.legs[i].debit;
        upcoming->accounts[upcoming->count++] = command.payment.legs[i].credit;
    }
    return true;
}

/* Debits have the even places. */
static void payer_warm(const struct ledger *ledger, uint32_t place, uint64_t account)
{
    if (ledger->store_view.view.count[TABLE_RULES] != 0) {
        store_warm_payer(ledger->txn, account, place % 2 == 1);
    }
}

static __attribute__((flatten)) void warm_by_name(struct ledger *ledger,
                                                  const struct upcoming *upcoming)
{
    struct map *overlay = &ledger->overlay.maps[TABLE_ACCOUNTS];
    uint64_t numbers[WARM_ACCOUNTS];
    for (uint32_t i = 0; i < upcoming->count; i++) {
        store_warm_name(ledger->txn, upcoming->accounts[i].text);
    }
    for (uint32_t i = 0; i < upcoming->count; i++) {
        numbers[i] = store_warm_number(ledger->txn, upcoming->accounts[i].text);
        map_warm_slot(overlay, &numbers[i], sizeof(numbers[i]));
        payer_warm(ledger, i, numbers[i]);
    }
    for (uint32_t i = 0; i < upcoming->count; i++) {
        map_warm_node(overlay, &numbers[i], sizeof(numbers[i]));
    }
}

uint32_t warm_commands(struct ledger *ledger, struct reader ahead)
{
    struct upcoming upcoming;
    upcoming.count = 0;
    upcoming.ids = &ledger->overlay.maps[TABLE_PAYMENT_IDS];
    uint32_t commands = 0;
    while (upcoming.count < WARM_ACCOUNTS && upcoming_add(ledger->txn, &upcoming, &ahead)) {
        commands++;
    }
    warm_by_name(ledger, &upcoming);
    return commands > 0 ? commands : WARM_ACCOUNTS;
}

uint32_t warm_requests(struct ledger *ledger)
{
    if (ledger->waiting.next->next == &ledger->waiting) {
        return 1; /* a single request has nothing to overlap with */
    }
    struct upcoming upcoming;
    upcoming.count = 0;
    upcoming.ids = &ledger->overlay.maps[TABLE_PAYMENT_IDS];
    uint32_t requests = 0;
    for (struct list *node = ledger->waiting.next;
         node != &ledger->waiting && upcoming.count < WARM_ACCOUNTS && requests < WARM_ACCOUNTS;
         node = node->next, requests++) {
        const struct ledger_request *request = CONTAINER_OF(node, struct ledger_request, node);
        struct reader ahead = request->rest;
        if (request->count == 1) {
            (void)upcoming_add(ledger->txn, &upcoming, &ahead);
        }
    }
    warm_by_name(ledger, &upcoming);
    return requests;
}

uint32_t warm_items(const struct ledger *ledger, struct reader ahead)
{
    struct upcoming upcoming;
    upcoming.count = 0;
    upcoming.ids = NULL;
    uint32_t commands = 0;
    uint32_t warmed = 0;
    struct entry_item item;
    while (upcoming.count < WARM_ACCOUNTS && entry_item_read(&ahead, &item) == STATUS_OK &&
           item.kind == ENTRY_ITEM_COMMAND && upcoming_add(ledger->txn, &upcoming, &ahead)) {
        commands++;
        /* Between the commands, because a processor may drop prefetches that come in a burst. */
        for (; warmed < upcoming.count; warmed++) {
            store_warm_account(ledger->txn, upcoming.accounts[warmed].number);
            payer_warm(ledger, warmed, upcoming.accounts[warmed].number);
        }
    }
    return commands > 0 ? commands : WARM_ACCOUNTS;
}

void warm_record(const struct ledger *ledger, struct text record, uint64_t seq)
{
    struct reader ahead = reader_of(record.data, record.size);
    struct decision decision;
    struct text form;
    if (!record_head_read(&ahead, seq, &decision, &form)) {
        return;
    }
    struct upcoming upcoming;
    upcoming.count = 0;
    upcoming.ids = NULL;
    ahead = reader_of(form.data, form.size);
    (void)upcoming_add(ledger->txn, &upcoming, &ahead);
    for (uint32_t i = 0; i < upcoming.count; i++) {
        store_warm_account(ledger->txn, upcoming.accounts[i].number);
        payer_warm(ledger, i, upcoming.accounts[i].number);
    }
}

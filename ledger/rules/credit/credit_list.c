/* Reads and writes the rows of table `credits` (docs/internals/formats.md). */
#include "ledger/rules/credit/credit_list.h"

#include "base/mutant.h"

enum {
    HEAD_BYTES = 16,
    CREDIT_FIXED_BYTES = 17,
    LIST_BYTES = HEAD_BYTES + CREDITS_MAX * (CREDIT_FIXED_BYTES + ACCOUNT_ID_BYTES_MAX)
};

bool credit_list_read(struct text row, int64_t time_ns, struct credit_list *credits)
{
    struct reader reader = reader_of(row.data, row.size);
    credits->first_seq = read_u64(&reader);
    credits->changed_seq = read_u64(&reader);
    credits->count = 0;
    while (!reader.failed && reader_left(&reader) > 0) {
        const uint64_t number = read_u64(&reader);
        const int64_t expires_ns = (int64_t)read_u64(&reader);
        const struct text pays = read_text(&reader, ACCOUNT_ID_BYTES_MAX);
        if (reader.failed || number == 0 || pays.size == 0 || credits->count == CREDITS_MAX) {
            return false;
        }
        if (expires_ns > time_ns || (expires_ns == time_ns && MUTANT("credit-lasts-at-expiry"))) {
            struct credit *credit = &credits->list[credits->count++];
            credit->number = number;
            credit->expires_ns = expires_ns;
            name_set(&credit->pays, pays);
        }
    }
    return !reader.failed && credits->first_seq != 0 && credits->first_seq <= credits->changed_seq;
}

bool credit_list_get(struct view *view, uint64_t main, int64_t time_ns, struct credit_list *credits)
{
    struct text row = {0};
    if (view_get(view, TABLE_CREDITS, key_of_number(&main), &row)) {
        if (credit_list_read(row, time_ns, credits)) {
            return true;
        }
        view_fail(view, STATUS_CORRUPT);
    }
    credits->first_seq = credits->changed_seq = 0;
    credits->count = 0;
    return false;
}

static uint8_t *credit_write(uint8_t *at, const struct credit *credit)
{
    put_u64(at, credit->number);
    put_u64(at + 8, (uint64_t)credit->expires_ns);
    at[16] = credit->pays.size;
    memcpy(at + CREDIT_FIXED_BYTES, credit->pays.bytes, credit->pays.size);
    return at + CREDIT_FIXED_BYTES + credit->pays.size;
}

static bool is_spent_before(const struct credit *a, const struct credit *b)
{
    return a->expires_ns == b->expires_ns || MUTANT("oldest-credit-first")
               ? a->number < b->number
               : a->expires_ns < b->expires_ns;
}

void credit_list_place(struct view *view, const struct account *account, struct text pays,
                       const struct decision *decision)
{
    struct credit_list credits;
    struct credit placed = {.number = account->number, .expires_ns = account->expires_ns};
    uint8_t row[LIST_BYTES + CREDIT_FIXED_BYTES + ACCOUNT_ID_BYTES_MAX];
    uint8_t *at = row + HEAD_BYTES;
    bool missing = !account_has_expired(account, decision->time_ns);
    name_set(&placed.pays, pays);
    (void)credit_list_get(view, account->main, decision->time_ns, &credits);
    put_u64(row, credits.first_seq != 0 ? credits.first_seq : decision->seq);
    put_u64(row + 8, decision->seq);
    for (uint32_t i = 0; i < credits.count; i++) {
        if (missing && is_spent_before(&placed, &credits.list[i])) {
            at = credit_write(at, &placed);
            missing = false;
        }
        at = credits.list[i].number != placed.number ? credit_write(at, &credits.list[i]) : at;
    }
    at = missing ? credit_write(at, &placed) : at;
    view_put(view, TABLE_CREDITS, key_of_number(&account->main),
             &(struct text){.data = (const char *)row, .size = (size_t)(at - row)});
}

bool credit_sum_get(struct view *view, uint64_t main, int64_t time_ns, struct credit_sum *sum)
{
    struct credit_list credits;
    const bool is_main = credit_list_get(view, main, time_ns, &credits);
    *sum = (struct credit_sum){.next_ns = INT64_MAX};
    for (uint32_t i = 0; i < credits.count; i++) {
        struct account account;
        if (!state_account(view, credits.list[i].number, &account)) {
            view_fail(view, STATUS_CORRUPT);
            return false;
        }
        const u128 room = credit_room(&account);
        sum->room = u192_plus(sum->room, room);
        if (room > 0 && sum->next_ns == INT64_MAX) {
            sum->next_ns = credits.list[i].expires_ns;
        }
    }
    return is_main;
}

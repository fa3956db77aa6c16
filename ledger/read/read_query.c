/*
 * Queries. The head is written first and again at the end, when the views behind it are counted.
 */
#include "ledger/read/read_internal.h"

#include "base/check.h"
#include "base/mutant.h"
#include "ledger/dates/turnover.h"
#include "ledger/model/codec.h"
#include "ledger/model/commands.h"
#include "ledger/model/record.h"

#include <string.h>

struct view *run_view(struct run *run)
{
    if (run->store.txn == NULL) {
        const enum status status = store_view_init(&run->store, run->txn);
        view_fail(&run->store.view, status);
    }
    return &run->store.view;
}

enum sight run_sight(struct run *run, uint64_t seq)
{
    struct record record;
    struct command command;
    run->sight_cost = 1;
    if (run->viewer == NULL) {
        return SIGHT_WHOLE;
    }
    struct view *view = run_view(run);
    view_fail(view, store_referred(store_command(run->txn, seq, &record, &command)));
    if (view->error != STATUS_OK) {
        return SIGHT_NONE;
    }
    run->sight_cost = MUTANT("hidden-legs-uncounted") ? 1 : run_cost(&command, &record.decision);
    return sight_record(view, run->viewer, &command, &record.decision);
}

bool run_full(const struct run *run)
{
    const size_t shown_max = run->query->live ? FEED_UNSENT_BYTES_MAX : LIST_BYTES_MAX;
    return run->head.count >= run->query->limit || run->shown >= shown_max ||
           run->looked >= LIST_RECORDS_MAX || run->answer->failed;
}

void run_add(struct run *run, const struct found *found)
{
    const struct query *query = run->query;
    const size_t size = query->on_found == NULL
                            ? found_encode(found, run->answer)
                            : query->on_found(query->on_found_data, found, run->answer);
    if (found->kind != FOUND_STATEMENT) { /* it precedes the lines of every page */
        run->shown += size;
        run->head.count++;
    }
}

enum status run_account_read(struct run *run, uint64_t number, struct account *account,
                             struct currency *currency)
{
    const enum status status = store_referred(store_account(run->txn, number, account));
    return status == STATUS_OK
               ? store_referred(store_currency(run->txn, account->currency, currency))
               : status;
}

static enum status account_add(struct run *run, uint64_t number)
{
    struct account account;
    struct currency currency;
    const enum status status = run_account_read(run, number, &account, &currency);
    if (status != STATUS_OK) {
        return status;
    }
    struct account_shown view;
    account_shown_of(&account, &currency, &view);
    const enum status listed =
        account.main != 0
            ? STATUS_OK
            : store_value(run->txn, TABLE_CREDITS, key_of_number(&number), &(struct text){0});
    if (listed == STATUS_OK) {
        account_shown_credit(run_view(run), &account, run->head.time_ns, &view);
    } else if (listed != STATUS_NOT_FOUND) {
        return listed;
    }
    if (account.metadata_seq != 0) {
        view.metadata = state_account_metadata(run_view(run), &account, &view.metadata_erased);
    }
    run_add(run, &(struct found){.kind = FOUND_ACCOUNT, .account = &view});
    return STATUS_OK;
}

static enum status currency_add(struct run *run, uint32_t number)
{
    struct currency currency;
    enum status status = store_referred(store_currency(run->txn, number, &currency));
    if (status != STATUS_OK) {
        return status;
    }
    struct currency_shown view;
    currency_shown_of(&currency, &view);
    sight_veil_currency(run->viewer, &view);
    run_add(run, &(struct found){.kind = FOUND_CURRENCY, .currency = &view});
    if (run->query->has_before) {
        struct u192 sum = {0};
        status = turnover_before(run->txn, &currency, run->query->before_ns, &sum);
        write_u192(run->answer, sum);
    }
    return status;
}

static enum status payment_then(struct store_txn *txn, uint64_t seq, struct payment_shown *view)
{
    struct record record;
    struct command command;
    enum status status = store_command(txn, seq, &record, &command);
    if (status == STATUS_OK) {
        status = read_payment_then(txn, &record, &command, view);
    }
    return status == STATUS_OK ? read_sender(txn, command.sender.user, &view->by) : status;
}

static enum status payment_add(struct run *run, uint64_t seq, bool then)
{
    const enum sight sight = run_sight(run, seq);
    if (sight == SIGHT_NONE) {
        run->looked += run->sight_cost;
        return STATUS_OK;
    }
    struct payment_shown view;
    enum status status = store_referred(then ? payment_then(run->txn, seq, &view)
                                             : read_payment(run->txn, seq, &view));
    if (status == STATUS_OK && view.outcome.code == CODE_OK) {
        status = read_original_reference(run->txn, &view.payment, &view.original_reference);
    }
    if (status != STATUS_OK) {
        return status;
    }
    sight_veil_payment(run->viewer, sight, &view);
    run_add(run, &(struct found){.kind = FOUND_PAYMENT, .payment = &view});
    return STATUS_OK;
}

enum status run_payment_add(struct run *run, uint64_t seq)
{
    return payment_add(run, seq, false);
}

enum status run_payment_then_add(struct run *run, uint64_t seq)
{
    return payment_add(run, seq, true);
}

enum status run_account(const struct run *run, uint64_t *number)
{
    const struct text id = {.data = run->query->account, .size = run->query->account_size};
    if (!account_id_valid(id)) {
        return STATUS_INVALID;
    }
    const enum status status = sight_account(run->viewer, id)
                                   ? store_account_number(run->txn, id, number)
                                   : STATUS_NOT_FOUND;
    if (status == STATUS_NOT_FOUND) {
        *number = 0;
        return STATUS_OK;
    }
    return status;
}

static enum status run_account_get(struct run *run)
{
    uint64_t number;
    enum status status = run_account(run, &number);
    if (status == STATUS_OK && number == 0 && run->viewer != NULL) {
        status = run_credit_seen(run, &number);
    }
    if (status != STATUS_OK) {
        return status;
    }
    if (number == 0) {
        run->head.code = CODE_NOT_FOUND;
        return STATUS_OK;
    }
    if (!query_is_past(run->query)) {
        return account_add(run, number);
    }
    const enum status begun = run_past_begin(run, &run->query->to);
    return begun == STATUS_OK ? run_past_account_add(run, number) : begun;
}

static enum status run_payment_get(struct run *run)
{
    uint64_t seq;
    const struct text reference = {.data = run->query->reference,
                                   .size = run->query->reference_size};
    const enum status status = reference.size > 0
                                   ? store_reference_seq(run->txn, reference, &seq)
                                   : store_payment_seq(run->txn, &run->query->id, &seq);
    if (status == STATUS_NOT_FOUND || (status == STATUS_OK && run_sight(run, seq) == SIGHT_NONE)) {
        run->head.code = CODE_NOT_FOUND;
        return STATUS_OK;
    }
    return status == STATUS_OK ? run_payment_add(run, seq) : status;
}

/* Accounts and currencies are listed by number, which is the order of their opening. */
static enum status run_number_list(struct run *run, uint64_t number, uint64_t count,
                                   enum status (*add)(struct run *run, uint64_t number))
{
    if (number > count) {
        run->head.code = CODE_CURSOR_INVALID;
        return STATUS_OK;
    }
    while (number < count && !run_full(run)) {
        const enum status status = add(run, number + 1);
        if (status != STATUS_OK) {
            return status;
        }
        number++;
    }
    run->head.cursor = number < count ? number : 0;
    return STATUS_OK;
}

static enum status currency_list_add(struct run *run, uint64_t number)
{
    assert(number <= CURRENCIES_MAX);
    return currency_add(run, (uint32_t)number);
}

static enum status user_add(struct run *run, uint64_t number)
{
    struct user user;
    struct user maker = {0};
    enum status status =
        store_referred(store_value(run->txn, TABLE_USERS, key_of_number(&number), &user));
    if (status == STATUS_OK && user.maker != 0) {
        status =
            store_referred(store_value(run->txn, TABLE_USERS, key_of_number(&user.maker), &maker));
    }
    if (status != STATUS_OK) {
        return status;
    }
    run_add(run, &(struct found){.kind = FOUND_USER, .user = &user, .maker = text_of(maker.id)});
    return STATUS_OK;
}

static enum status run_totals(struct run *run)
{
    if (run->query->limit > 0) {
        return run_number_list(run, run->query->cursor, run->head.currencies_count,
                               currency_list_add);
    }
    for (uint32_t number = 1; number <= run->head.currencies_count; number++) {
        const enum status status = currency_add(run, number);
        if (status != STATUS_OK) {
            return status;
        }
    }
    return STATUS_OK;
}

/* ---- accounts ------------------------------------------------------------------------------ */

enum status run_account_show(struct run *run, uint64_t number)
{
    return !query_is_past(run->query) ? account_add(run, number)
                                      : run_past_account_add(run, number);
}

/* The id of the account that was opened at a seq; STATUS_NOT_FOUND where none was. */
static enum status opened_at(struct run *run, uint64_t seq, struct row_key *id)
{
    struct record record;
    struct command command;
    const enum status status = store_command(run->txn, seq, &record, &command);
    if (status != STATUS_OK) {
        return status;
    }
    if (command_row(command.kind)->seen != account_open_seen ||
        !sight_account(run->viewer, command.account_open.id)) {
        return STATUS_NOT_FOUND;
    }
    row_key_set(id, command.account_open.id);
    return STATUS_OK;
}

/* In the order of their opening. */
static enum status run_opened_list(struct run *run, const struct row_key *last)
{
    uint64_t number = 0;
    uint64_t count = 0;
    struct account account = {0};
    enum status status = past_accounts(run->txn, run->position, run->head.seq, &count);
    if (status == STATUS_OK && last->size > 0) {
        status = store_referred(store_account_number(run->txn, row_key_text(last), &number));
    }
    if (status == STATUS_OK) {
        status = run_number_list(run, number, count, run_account_show);
    }
    if (status == STATUS_OK && run->head.cursor != 0) {
        status = store_referred(store_account(run->txn, run->head.cursor, &account));
        run->head.cursor = account.seq;
    }
    return status;
}

/* The cursor is the seq at which the last one was opened. */
static enum status run_account_list(struct run *run)
{
    struct row_key last = {0};
    enum status status = run_past_begin(run, &run->query->to);
    if (status == STATUS_OK && run->query->of_main) {
        return run_credit_list(run);
    }
    if (status == STATUS_OK && run->query->cursor != 0) {
        status = opened_at(run, run->query->cursor, &last);
        if (status == STATUS_NOT_FOUND) {
            run->head.code = CODE_CURSOR_INVALID;
            return STATUS_OK;
        }
    }
    if (status != STATUS_OK) {
        return status;
    }
    return run->query->account_size > 0 || run->viewer != NULL ? run_named_list(run, &last)
                                                               : run_opened_list(run, &last);
}

static enum status run_period(struct run *run)
{
    struct period_settings settings;
    const enum status status = dates_period(run->txn, &settings);
    uint8_t room[PERIOD_BYTES_MAX];
    const struct text bytes = period_settings_bytes(&settings, room);
    write_bytes(run->answer, bytes.data, bytes.size);
    return status;
}

static enum status run_kind(struct run *run)
{
    switch (run->query->kind) {
    case QUERY_ACCOUNT_GET:
        return run_account_get(run);
    case QUERY_PAYMENT_GET:
        return run_payment_get(run);
    case QUERY_TOTALS:
        return run_totals(run);
    case QUERY_INFO:
    case QUERY_SIMULATE:  /* ledger_query adds the outcomes */
        return STATUS_OK; /* the head says it all */
    case QUERY_DIGEST:
        return run_digest(run);
    case QUERY_PERIOD:
        return run_period(run);
    case QUERY_SUM:
        return run_sum(run);
    case QUERY_ACCOUNT_LIST:
        return run_account_list(run);
    case QUERY_CURRENCY_LIST:
        return run_number_list(run, run->query->cursor, run->head.currencies_count,
                               currency_list_add);
    case QUERY_PAYMENT_LIST:
        return run_payment_list(run);
    case QUERY_STATEMENT:
        return run_statement(run);
    case QUERY_FOLLOWER_LIST:
        return run_follower_list(run);
    case QUERY_HOLD_LIST:
        return run_hold_list(run);
    case QUERY_EVENT_LIST:
        return run_event_list(run);
    case QUERY_ID_LIST:
        return run_id_list(run);
    case QUERY_MANDATE_LIST:
    case QUERY_RULE_LIST:
        return run_rule_list(run);
    case QUERY_USER_LIST:
        return run_number_list(run, run->query->cursor, run->position->users_count, user_add);
    }
    return STATUS_INVALID;
}

/* Those that show a viewer what is his. A new kind is refused to him until it stands here. */
static bool heeds_sight(enum query_kind kind)
{
    return kind == QUERY_ACCOUNT_GET || kind == QUERY_ACCOUNT_LIST || kind == QUERY_STATEMENT ||
           kind == QUERY_CURRENCY_LIST || kind == QUERY_PAYMENT_GET || kind == QUERY_PAYMENT_LIST ||
           kind == QUERY_FOLLOWER_LIST || kind == QUERY_HOLD_LIST || kind == QUERY_ID_LIST ||
           kind == QUERY_EVENT_LIST || kind == QUERY_MANDATE_LIST || kind == QUERY_RULE_LIST ||
           kind == QUERY_SIMULATE || kind == QUERY_PERIOD || kind == QUERY_SUM;
}

static enum status run_from_cursor(struct run *run)
{
    const uint64_t seq = run->query->cursor_seq;
    if (seq > run->position->seq && (!run->query->live || seq > tail_seq(run->tail))) {
        run->head.code = CODE_CURSOR_FOREIGN;
        return STATUS_OK;
    }
    const enum status status = run_points_check(run);
    return status == STATUS_OK && run->head.code == CODE_OK ? run_kind(run) : status;
}

/* With his rights of now, whatever state is read, and however long the question has waited. */
static enum status run_for_asker(struct run *run, struct user *user)
{
    const struct sender *asker = &run->query->asker;
    if (asker->user == 0 || sender_is_local(asker)) {
        return run_from_cursor(run);
    }
    const enum status status = store_user_newest(run->txn, asker->user, user);
    if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
        return status;
    }
    if (status == STATUS_NOT_FOUND || user->frozen || user_key_find(user, asker->key) == NULL) {
        run->head.code = CODE_KEY_UNKNOWN;
        return STATUS_OK;
    }
    run->viewer = MUTANT("reads-see-all") ? NULL : sight_viewer(user);
    if (run->viewer != NULL && !heeds_sight(run->query->kind)) {
        run->head.code = CODE_NOT_ALLOWED;
        return STATUS_OK;
    }
    return run_from_cursor(run);
}

enum status query_run(struct store_txn *txn, const struct position *position, struct tail *tail,
                      const struct query *query, struct buffer *answer)
{
    assert(txn != NULL && position != NULL);
    assert(query != NULL && answer != NULL);
    if (query->limit > LIST_ITEMS_MAX || (query_is_scan(query) && query->limit < 1)) {
        return STATUS_INVALID;
    }
    /* The barrier's entry may have changed only the time, and be missing from a follower or from
     * the file. A live query's file may lack records too. */
    const bool is_behind =
        query->now_ns > position->time_ns && !query->live && !MUTANT("read-time-lags");
    struct run run = {
        .txn = txn,
        .position = position,
        .tail = tail,
        .query = query,
        .answer = answer,
        .begin = answer->size,
        .head = {.code = CODE_OK,
                 .seq = position->seq,
                 .term = position->term,
                 .time_ns = is_behind ? query->now_ns : position->time_ns,
                 .accounts_count = position->accounts_count,
                 .payments_count = position->payments_count,
                 .currencies_count = position->currencies_count,
                 .digest = position->digest},
    };
    answer_head_write(answer, &run.head);
    struct user asker;
    enum status status = run_for_asker(&run, &asker);
    status = status == STATUS_OK ? run.store.view.error : status;
    store_view_deinit(&run.store);
    if (status == STATUS_OK && answer->failed) {
        status = STATUS_NO_MEMORY;
    }
    if (status != STATUS_OK) {
        buffer_truncate(answer, run.begin);
        return status;
    }
    answer_head_put(answer->data + run.begin, &run.head);
    return STATUS_OK;
}

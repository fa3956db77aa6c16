/*
 * Which rows an account, a currency or a payment is made of.
 */
#include "ledger/model/state.h"

#include "base/check.h"
#include "base/mutant.h"
#include "base/text/json_same.h"
#include "ledger/model/record.h"
#include "ledger/model/row.h"
#include "ledger/model/user_row.h"

#include <stddef.h>

static struct text key_of_uuid(const struct uuid *id)
{
    return (struct text){.data = (const char *)id->bytes, .size = sizeof(id->bytes)};
}

bool state_account_number(struct view *view, struct text id, uint64_t *number)
{
    return view_get(view, TABLE_ACCOUNT_IDS, id, number);
}

bool state_account(struct view *view, uint64_t number, struct account *account)
{
    return number != 0 && view_get(view, TABLE_ACCOUNTS, key_of_number(&number), account);
}

uint32_t state_account_currency(struct view *view, uint64_t number)
{
    return number == 0 ? 0 : view->functions->account_currency(view, number);
}

bool state_currency_number(struct view *view, struct text code, uint32_t *number)
{
    uint64_t wide = 0;
    assert(currency_code_valid(code));
    if (!view_get(view, TABLE_CURRENCY_CODES, code, &wide)) {
        return false;
    }
    assert(wide <= CURRENCIES_MAX); /* of a row that was checked */
    *number = (uint32_t)wide;
    return true;
}

bool state_currency(struct view *view, uint32_t number, struct currency *currency)
{
    const uint64_t wide = number;
    return number != 0 && view_get(view, TABLE_CURRENCIES, key_of_number(&wide), currency);
}

bool state_record(struct view *view, uint64_t seq, struct decision *decision, struct text *form)
{
    struct text bytes = {0};
    struct reader reader = {0};
    if (view_get(view, TABLE_PAYMENTS, key_of_number(&seq), &bytes)) {
        reader = reader_of(bytes.data, bytes.size);
    }
    view->rows_read += bytes.size / WORK_ROW_BYTES;
    if (!record_head_read(&reader, seq, decision, form)) {
        view_fail(view, STATUS_CORRUPT);
        return false;
    }
    return true;
}

bool state_counted(struct view *view, uint64_t seq, struct covers *counted)
{
    struct decision decision;
    struct text form;
    if (!state_record(view, seq, &decision, &form)) {
        return false;
    }
    *counted = decision.counted;
    return true;
}

/* The newest record of the payment that began to wait at seq. */
static bool newest_step(struct view *view, uint64_t seq, const struct followed *followed,
                        struct decision *decision)
{
    struct text form;
    if (!payment_waited(followed->status) ||
        !state_record(view, followed->newest_seq, decision, &form) ||
        decision->wait.status != followed->status || decision->wait.first_seq != seq) {
        view_fail(view, STATUS_CORRUPT);
        return false;
    }
    return true;
}

bool state_wait(struct view *view, uint64_t seq, struct wait *wait)
{
    struct followed followed;
    struct decision decision;
    *wait = (struct wait){0};
    state_followed(view, seq, 0, &followed);
    if (payment_waited(followed.status) && newest_step(view, seq, &followed, &decision)) {
        *wait = decision.wait;
    }
    return view->error == STATUS_OK;
}

/* What became of a payment that had to wait. Its command is borrowed anew. */
static bool waited_at(struct view *view, struct payment_seen *seen)
{
    struct followed followed;
    struct decision decision;
    state_followed(view, seen->seq, 0, &followed);
    seen->code = CODE_APPROVAL_NEEDED;
    if (followed.status != PAYMENT_PENDING) {
        if (!newest_step(view, seen->seq, &followed, &decision)) {
            return false;
        }
        seen->now_seq = decision.seq;
        seen->code = decision.code;
    }
    return state_record(view, seen->seq, &decision, &seen->command);
}

static bool payment_at(struct view *view, uint64_t seq, struct payment_seen *seen)
{
    struct decision decision;
    struct text form;
    if (!state_record(view, seq, &decision, &form) || decision.kind != COMMAND_PAYMENT) {
        view_fail(view, STATUS_CORRUPT);
        return false;
    }
    seen->seq = seen->now_seq = seq;
    seen->code = decision.code;
    seen->time_ns = decision.time_ns;
    seen->command = form;
    seen->erased = decision.metadata_form == METADATA_ERASED;
    seen->rules_count = 0;
    covers_copy(&seen->counted, &decision.counted);
    if (!payment_waited(decision.wait.status)) {
        return true;
    }
    seen->rules_count = decision.wait.count;
    return waited_at(view, seen);
}

bool state_payment_seq(struct view *view, const struct uuid *id, uint64_t *seq)
{
    return view_get(view, TABLE_PAYMENT_IDS, key_of_uuid(id), seq);
}

bool state_payment(struct view *view, const struct uuid *id, struct payment_seen *seen)
{
    uint64_t seq = 0;
    return state_payment_seq(view, id, &seq) && payment_at(view, seq, seen);
}

void state_followed(struct view *view, uint64_t seq, uint32_t legs_count, struct followed *followed)
{
    struct text row = {0};
    /* Only the legs that there are: the struct is large. */
    memset(followed, 0, offsetof(struct followed, taken));
    followed->legs_count = legs_count;
    for (uint32_t i = 0; i < legs_count; i++) {
        followed->taken[i] = followed->pending[i] = followed->excess[i] = followed->raised[i] = 0;
        followed->lowered[i] = followed->lowered_raises[i] = 0;
        followed->refunded[i] = followed->refunding[i] = 0;
    }
    if (view_get(view, TABLE_FOLLOWED, key_of_number(&seq), &row) &&
        (followed_row_read(row, followed) != STATUS_OK ||
         (legs_count != 0 && followed->legs_count != legs_count))) {
        view_fail(view, STATUS_CORRUPT);
    }
}

static struct text key_of_due(const uint8_t key[DUE_KEY_BYTES])
{
    return (struct text){.data = (const char *)key, .size = DUE_KEY_BYTES};
}

bool state_due_next(struct view *view, struct row_key *key, int64_t *ends_ns, uint64_t *seq)
{
    if (!view_next(view, TABLE_DUE, key, seq)) {
        return false;
    }
    *ends_ns = due_key_ends(row_key_text(key));
    return true;
}

void state_due_put(struct view *view, int64_t ends_ns, uint64_t seq)
{
    uint8_t key[DUE_KEY_BYTES];
    due_key_write(key, ends_ns, seq);
    view_put(view, TABLE_DUE, key_of_due(key), &seq);
}

void state_due_delete(struct view *view, int64_t ends_ns, uint64_t seq)
{
    uint8_t key[DUE_KEY_BYTES];
    due_key_write(key, ends_ns, seq);
    view_delete(view, TABLE_DUE, key_of_due(key));
}

void state_followed_put(struct view *view, uint64_t seq, const struct followed *followed)
{
    uint8_t bytes[FOLLOWED_ROW_BYTES_MAX];
    const struct text row = {.data = (const char *)bytes,
                             .size = followed_row_write(bytes, followed)};
    view_put(view, TABLE_FOLLOWED, key_of_number(&seq), &row);
}

bool state_reference(struct view *view, struct text key, uint64_t *seq)
{
    return view_get(view, TABLE_REFERENCES, key, seq);
}

bool state_command(struct view *view, uint64_t seq, struct command *command)
{
    struct decision decision;
    struct text form;
    if (!state_record(view, seq, &decision, &form)) {
        return false;
    }
    struct reader reader = reader_of(form.data, form.size);
    if (command_read(&reader, command, NULL) != STATUS_OK ||
        !record_metadata_take(&decision, command)) {
        view_fail(view, STATUS_CORRUPT);
        return false;
    }
    return true;
}

bool state_payment_id(struct view *view, uint64_t seq, struct uuid *id)
{
    struct command command;
    if (!state_command(view, seq, &command) || command.kind != COMMAND_PAYMENT) {
        view_fail(view, STATUS_CORRUPT);
        return false;
    }
    *id = command.payment.id;
    return true;
}

uint64_t state_accounts(const struct view *view)
{
    return view->count[TABLE_ACCOUNTS];
}

uint32_t state_currencies(const struct view *view)
{
    assert(view->count[TABLE_CURRENCIES] <= CURRENCIES_MAX);
    return (uint32_t)view->count[TABLE_CURRENCIES];
}

void state_account_put(struct view *view, const struct account *account)
{
    const bool is_new = account->number > state_accounts(view);
    assert(account->number >= 1);
    if (account->number > state_accounts(view) + 1) {
        view_fail(view, STATUS_CORRUPT); /* the table has lost rows */
        return;
    }
    view_put(view, TABLE_ACCOUNTS, key_of_number(&account->number), account);
    if (is_new) {
        const struct text id = {.data = account->id, .size = account->id_size};
        view_put(view, TABLE_ACCOUNT_IDS, id, &account->number);
    }
}

void state_currency_put(struct view *view, const struct currency *currency)
{
    const uint64_t number = currency->number;
    const bool is_new = number > state_currencies(view);
    assert(number >= 1);
    if (number > state_currencies(view) + 1) {
        view_fail(view, STATUS_CORRUPT); /* the table has lost rows */
        return;
    }
    view_put(view, TABLE_CURRENCIES, key_of_number(&number), currency);
    if (is_new) {
        view_put(view, TABLE_CURRENCY_CODES, text_of(currency->code), &number);
    }
}

void state_reference_put(struct view *view, struct text key, uint64_t seq)
{
    view_put(view, TABLE_REFERENCES, key, &seq);
}

void state_digest_put(struct view *view, uint64_t seq, const struct digest *digest)
{
    view_put(view, TABLE_DIGESTS, key_of_number(&seq), digest);
    struct row_key oldest = {0};
    struct digest ignored;
    if (view->count[TABLE_DIGESTS] > DIGESTS_KEPT &&
        view_next(view, TABLE_DIGESTS, &oldest, &ignored)) {
        view_delete(view, TABLE_DIGESTS, row_key_text(&oldest));
    }
}

void state_record_put(struct view *view, struct text form, const struct decision *decision)
{
    struct buffer *record = &view->record;
    buffer_clear(record);
    if (view->error != STATUS_OK || decision->follower_before > decision->seq) {
        view_fail(view, STATUS_CORRUPT); /* the decision may rest on corrupt rows */
        return;
    }
    record_write(record, form, decision);
    if (record->failed) {
        view_fail(view, STATUS_NO_MEMORY);
        return;
    }
    const struct text bytes = {.data = (const char *)record->data, .size = record->size};
    view_put(view, TABLE_PAYMENTS, key_of_number(&decision->seq), &bytes);
}

void state_payment_id_put(struct view *view, const struct uuid *id, uint64_t seq)
{
    view_put(view, TABLE_PAYMENT_IDS, key_of_uuid(id), &seq);
}

struct text state_account_metadata(struct view *view, const struct account *account, bool *erased)
{
    struct command command;
    *erased = false;
    if (account->metadata_seq == 0 || !state_command(view, account->metadata_seq, &command)) {
        return TEXT("");
    }
    const struct text *text = command_metadata(&command);
    if (text == NULL || command.kind == COMMAND_PAYMENT) {
        view_fail(view, STATUS_CORRUPT);
        return TEXT("");
    }
    *erased = metadata_is_erased(*text);
    return json_same(*text, TEXT("{}")) ? TEXT("") : *text;
}

/* ---- users ---------------------------------------------------------------------------------- */

static struct text key_of_digest(const struct digest *digest)
{
    return (struct text){.data = (const char *)digest->bytes, .size = sizeof(digest->bytes)};
}

uint64_t state_users(const struct view *view)
{
    return view->count[TABLE_USERS];
}

bool state_user_number(struct view *view, struct text id, uint64_t *number)
{
    assert(account_id_valid(id));
    return view_get(view, TABLE_USER_IDS, id, number);
}

bool state_user(struct view *view, uint64_t number, struct user *user)
{
    return number != 0 && view_get(view, TABLE_USERS, key_of_number(&number), user);
}

void state_user_put(struct view *view, const struct user *user)
{
    const bool is_new = user->number > state_users(view);
    assert(user->number >= 1 && user->number <= state_users(view) + 1);
    if (!MUTANT("sender-remembered")) {
        view->sender.number = 0; /* it may be he, or his maker */
    }
    view_put(view, TABLE_USERS, key_of_number(&user->number), user);
    if (is_new) {
        const struct text id = {.data = user->id, .size = user->id_size};
        view_put(view, TABLE_USER_IDS, id, &user->number);
    }
}

bool state_key(struct view *view, const struct digest *fingerprint, struct key_owner *owner)
{
    return view_get(view, TABLE_KEYS, key_of_digest(fingerprint), owner);
}

void state_key_put(struct view *view, const struct digest *fingerprint,
                   const struct key_owner *owner)
{
    view_put(view, TABLE_KEYS, key_of_digest(fingerprint), owner);
}

void state_access(struct view *view, struct access_rules *rules)
{
    struct text row = {0};
    *rules = (struct access_rules){.closed = false};
    if (view_get(view, TABLE_META, TEXT(ACCESS_KEY), &row) &&
        access_row_read(row, rules) != STATUS_OK) {
        view_fail(view, STATUS_CORRUPT);
    }
}

void state_access_put(struct view *view, const struct access_rules *rules)
{
    uint8_t bytes[ACCESS_ROW_BYTES_MAX];
    const struct text row = {.data = (const char *)bytes, .size = access_row_write(bytes, rules)};
    view_put(view, TABLE_META, TEXT(ACCESS_KEY), &row);
    view->closed = rules->closed;
}

/*
 * Queries about what became of payments: those that followed one, and holds that have not ended.
 * Each record of a payment that follows another leads to the one before it, and table `due` has
 * holds in the order of their ends. Table `account_due` has the same for each account.
 */
#include "ledger/read/read_internal.h"

#include "base/check.h"
#include "ledger/model/record.h"
#include "ledger/read/read_wait.h"
#include "ledger/read/trail.h"
#include "ledger/rules/hold.h"
#include "ledger/storage/store_parties.h"

#include <string.h>

/* The posted payment that took seq; of a step, its first record. STATUS_NOT_FOUND where none did.
 */
static enum status posted_read(struct run *run, uint64_t seq, struct record *record,
                               struct command *command)
{
    enum status status = store_command(run->txn, seq, record, command);
    if (status == STATUS_OK && payment_waited(record->decision.wait.status)) {
        status = store_command(run->txn, record->decision.wait.first_seq, record, command);
    }
    if (status != STATUS_OK) {
        return status;
    }
    return command->kind == COMMAND_PAYMENT && record->decision.code == CODE_OK ? STATUS_OK
                                                                                : STATUS_NOT_FOUND;
}

/* ---- what followed a payment ---------------------------------------------------------------- */

/* *before: the one before it; 0: it is the first. STATUS_NOT_FOUND: it followed another payment. */
static enum status follower_before(struct run *run, uint64_t seq, uint64_t *before)
{
    struct record record;
    struct command command;
    const enum status status = posted_read(run, seq, &record, &command);
    if (status != STATUS_OK) {
        return status;
    }
    *before = record.decision.follower_before;
    return payment_follows(&command.payment) &&
                   uuid_equal(&command.payment.original, &run->query->id)
               ? STATUS_OK
               : STATUS_NOT_FOUND;
}

static enum status newest_follower(struct run *run, uint64_t original, uint64_t *seq)
{
    struct followed followed = {0};
    enum status status = read_seq_now(run->txn, &original);
    if (status == STATUS_OK) {
        status = store_followed(run->txn, original, &followed);
    }
    *seq = status == STATUS_OK && followed.status != PAYMENT_PENDING ? followed.newest_seq : 0;
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

enum status run_follower_list(struct run *run)
{
    uint64_t original = 0;
    uint64_t next = 0;
    uint64_t listed = run->query->cursor;
    enum status status = store_payment_seq(run->txn, &run->query->id, &original);
    if (status == STATUS_NOT_FOUND ||
        (status == STATUS_OK && run_sight(run, original) == SIGHT_NONE)) {
        run->head.code = CODE_NOT_FOUND;
        return STATUS_OK;
    }
    if (status == STATUS_OK) {
        status = listed == 0 ? newest_follower(run, original, &next)
                             : follower_before(run, listed, &next);
    }
    if (status == STATUS_NOT_FOUND) {
        run->head.code = CODE_CURSOR_INVALID;
        return STATUS_OK;
    }
    while (status == STATUS_OK && next != 0 && !run_full(run)) {
        listed = next;
        status = run_payment_add(run, listed);
        if (status == STATUS_OK) {
            status = store_referred(follower_before(run, listed, &next));
        }
    }
    run->head.cursor = next != 0 ? listed : 0;
    return status;
}

/* ---- open holds ----------------------------------------------------------------------------- */

/* Where the hold or raise that took seq put its row in table `due`. STATUS_NOT_FOUND: none did. */
static enum status due_place(struct run *run, uint64_t seq, struct row_key *place)
{
    struct record record;
    struct command command;
    uint8_t key[DUE_KEY_BYTES];
    enum status status = posted_read(run, seq, &record, &command);
    if (status != STATUS_OK) {
        return status;
    }
    int64_t ends_ns = due_ns(&command.payment, &record.decision);
    if (command.payment.kind == KIND_RAISE) {
        ends_ns = record.decision.ends_ns;
        status = store_referred(store_payment_seq(run->txn, &command.payment.original, &seq));
    }
    if (status != STATUS_OK || ends_ns == 0) {
        return status == STATUS_OK ? STATUS_NOT_FOUND : status;
    }
    due_key_write(key, ends_ns, seq);
    row_key_set(place, (struct text){.data = (const char *)key, .size = sizeof(key)});
    return STATUS_OK;
}

/* The next hold behind the place, which becomes its own. STATUS_NOT_FOUND: there are no more. */
static enum status due_next(struct run *run, uint64_t party, struct row_key *place, uint64_t *seq)
{
    const bool indexed = party != 0 || run->query->pending;
    const size_t prefix = indexed ? ACCOUNT_DUE_PREFIX_BYTES : 0;
    struct row_key key = *place;
    struct store_row row = {0};
    if (indexed) {
        account_due_key(&key, run->query->pending, party, row_key_text(place));
    }
    const enum status status =
        store_next(run->txn, indexed ? TABLE_ACCOUNT_DUE : TABLE_DUE, row_key_text(&key), &row);
    if (status != STATUS_OK || row.key.size != prefix + DUE_KEY_BYTES) {
        return status == STATUS_OK ? STATUS_CORRUPT : status;
    }
    if (memcmp(row.key.data, key.bytes, prefix) != 0) {
        return STATUS_NOT_FOUND;
    }
    row_key_set(place, (struct text){row.key.data + prefix, DUE_KEY_BYTES});
    *seq = key_seq(row.key);
    return STATUS_OK;
}

/* The rows of some accounts in `account_due`, merged. Account 0 stands for all rows. */
struct dues {
    uint32_t count;
    struct due_source {
        uint64_t account;
        struct row_key next; /* size 0: the source has ended */
    } sources[TRAIL_ACCOUNTS_MAX];
};

/* Replaces all rows by those of the viewer's accounts, if these are few and have all that it sees.
 */
static enum status dues_narrow(struct run *run, struct dues *dues)
{
    bool suffice = false;
    struct trail trail;
    trail_init(&trail, run->txn, true);
    enum status status = trail_accounts_suffice(run->txn, run->viewer, &suffice);
    status = status == STATUS_OK && suffice ? trail_add_viewer(&trail, run->viewer) : status;
    if (status != STATUS_OK || !suffice) {
        return status == STATUS_LIMIT ? STATUS_OK : status;
    }
    dues->count = 0;
    for (uint32_t i = 0; i < trail.count; i++) {
        dues->sources[dues->count].account = trail.accounts[i].account.number;
        dues->count += trail.accounts[i].account.number != 0 ? 1 : 0;
    }
    return STATUS_OK;
}

/* As due_next, for the first row of any source. With `first`, all sources begin at the place. */
static enum status dues_next(struct run *run, struct dues *dues, bool first, struct row_key *place,
                             uint64_t *seq)
{
    const struct row_key *least = NULL;
    for (uint32_t i = 0; i < dues->count; i++) {
        struct row_key *next = &dues->sources[i].next;
        if (first || text_equal(row_key_text(next), row_key_text(place))) {
            *next = *place;
            const enum status status = due_next(run, dues->sources[i].account, next, seq);
            if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
                return status;
            }
            next->size = status == STATUS_OK ? next->size : 0;
        }
        if (next->size > 0 &&
            (least == NULL || memcmp(next->bytes, least->bytes, DUE_KEY_BYTES) < 0)) {
            least = next;
        }
    }
    if (least == NULL) {
        return STATUS_NOT_FOUND;
    }
    *place = *least;
    *seq = key_seq(row_key_text(place));
    return STATUS_OK;
}

/* Holds and waits share the table. *cursor is the record that set the row's present end: a later
 * extension of this hold must not make the next page skip others. */
static enum status due_add(struct run *run, uint64_t seq, uint64_t *cursor)
{
    struct followed followed;
    const enum status status = store_followed(run->txn, seq, &followed);
    if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
        return status;
    }
    *cursor = status == STATUS_OK && followed.raise_seq != 0 ? followed.raise_seq : seq;
    if ((status == STATUS_OK && payment_waited(followed.status)) != run->query->pending) {
        run->looked++;
        return STATUS_OK;
    }
    return run_payment_add(run, seq);
}

/* Goes on behind the last one listed, also where that has ended meanwhile. */
enum status run_hold_list(struct run *run)
{
    struct row_key place = {0};
    uint64_t next = 0;
    uint64_t listed = run->query->cursor;
    enum status status = listed == 0 ? STATUS_OK : due_place(run, listed, &place);
    if (status == STATUS_NOT_FOUND) {
        run->head.code = CODE_CURSOR_INVALID;
        return STATUS_OK;
    }
    uint64_t party = 0;
    if (status == STATUS_OK && run->query->account_size > 0) {
        status = run_account(run, &party);
        if (status == STATUS_OK && party == 0) {
            run->head.code = CODE_NOT_FOUND;
            return STATUS_OK;
        }
    }
    struct dues dues = {.count = 1, .sources = {{.account = party}}};
    if (status == STATUS_OK && party == 0 && run->viewer != NULL) {
        status = dues_narrow(run, &dues);
    }
    if (status == STATUS_OK) {
        status = dues_next(run, &dues, true, &place, &next);
    }
    while (status == STATUS_OK && !run_full(run)) {
        status = due_add(run, next, &listed);
        if (status == STATUS_OK) {
            status = dues_next(run, &dues, false, &place, &next);
        }
    }
    run->head.cursor = status == STATUS_OK ? listed : 0;
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

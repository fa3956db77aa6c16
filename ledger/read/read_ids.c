/*
 * Lists payments whose ids lie in a span, in their order: table `payment_ids` has it. So whoever
 * gives related payments ids that begin alike finds them again, as `payledger batch` does.
 */
#include "ledger/read/read_internal.h"

#include "base/check.h"

#include <string.h>

/* The next payment behind the place that lies in the span. STATUS_NOT_FOUND: there are no more. */
static enum status spanned_next(struct run *run, struct row_key *place, uint64_t *seq)
{
    const struct query *query = run->query;
    struct store_row row = {0};
    do {
        const enum status status =
            store_next(run->txn, TABLE_PAYMENT_IDS, row_key_text(place), &row);
        if (status != STATUS_OK) {
            return status;
        }
        if (row.key.size != sizeof(query->id) || row.value.size != sizeof(*seq)) {
            return STATUS_CORRUPT;
        }
        row_key_set(place, row.key);
    } while (memcmp(row.key.data, query->id.bytes, row.key.size) < 0);
    *seq = get_u64((const uint8_t *)row.value.data);
    return memcmp(row.key.data, query->id_last.bytes, row.key.size) <= 0 ? STATUS_OK
                                                                         : STATUS_NOT_FOUND;
}

/*
 * Is the span that of a file's name: six bytes of a hash, then version 8? Who asks for it is about
 * to pay what he does not find, so he is given all of it or nothing. No shorter or longer prefix
 * says as much: he learns that a name which he knows is in use, and no digit of an id.
 */
static bool spans_a_name(const struct query *query)
{
    enum { VERSION_AT = 6 };
    return memcmp(query->id.bytes, query->id_last.bytes, VERSION_AT) == 0 &&
           query->id.bytes[VERSION_AT] == 0x80 && query->id_last.bytes[VERSION_AT] == 0x8f;
}

/*
 * The next that the asker sees, unless too many were looked at. A cursor never names another's
 * payment: whether a span takes it would spell its id out, digit by digit.
 */
static enum status seen_next(struct run *run, struct row_key *place, uint64_t *seq)
{
    enum status status = spanned_next(run, place, seq);
    while (status == STATUS_OK && run->looked < LIST_RECORDS_MAX &&
           run_sight(run, *seq) == SIGHT_NONE) {
        if (spans_a_name(run->query)) {
            run->head.code = CODE_NOT_ALLOWED;
            return STATUS_NOT_FOUND;
        }
        run->looked++;
        status = spanned_next(run, place, seq);
    }
    return status;
}

/* In the order of their ids, refused ones too. The cursor is the seq of the last one. */
enum status run_id_list(struct run *run)
{
    /* Without its last byte the first id stands before itself, and hardly any other one between. */
    struct text last = {(const char *)run->query->id.bytes, sizeof(run->query->id) - 1};
    struct record record = {0};
    struct command command;
    struct row_key place = {0};
    uint64_t next = 0;
    uint64_t listed = 0;
    if (run->query->cursor != 0) {
        const enum status status = store_command(run->txn, run->query->cursor, &record, &command);
        if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
            return status;
        }
        last = (struct text){(const char *)record.id.bytes, sizeof(record.id)};
        if (status == STATUS_NOT_FOUND || command.kind != COMMAND_PAYMENT ||
            run_sight(run, run->query->cursor) == SIGHT_NONE ||
            memcmp(last.data, run->query->id.bytes, last.size) < 0) {
            run->head.code = CODE_CURSOR_INVALID;
            return STATUS_OK;
        }
    }
    row_key_set(&place, last);
    const size_t empty = run->answer->size;
    enum status status = seen_next(run, &place, &next);
    while (status == STATUS_OK && !run_full(run)) {
        listed = next;
        status = run_payment_add(run, listed);
        if (status == STATUS_OK) {
            status = seen_next(run, &place, &next);
        }
    }
    if (status == STATUS_OK && listed == 0) {
        run->head.code = CODE_NOT_ALLOWED; /* no page could get past the others' */
    }
    if (run->head.code != CODE_OK) {
        buffer_truncate(run->answer, empty);
        run->head.count = 0;
    }
    run->head.cursor = status == STATUS_OK ? listed : 0;
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

/*
 * Lists payments whose ids lie in a span, in their order: table `payment_ids` has it. So whoever
 * gives related payments ids that begin alike finds them again, as `payledger batch` does.
 * Table `references` serves a prefix of references in the same way.
 */
#include "ledger/read/read_internal.h"

#include "base/check.h"
#include "ledger/model/reference.h"

#include <string.h>

/* The query's reference prefix without a final space, which is the lowest key that matches. */
static struct text stem_of(const struct query *query)
{
    const size_t size = query->reference_size;
    return (struct text){query->reference, query->reference[size - 1] == ' ' ? size - 1 : size};
}

/* "order 7 " matches "order 7" and "order 7 tip", but not "order 70". */
static bool reference_matches(const struct query *query, struct text key)
{
    return text_equal(key, stem_of(query)) ||
           (key.size >= query->reference_size &&
            memcmp(key.data, query->reference, query->reference_size) == 0);
}

static enum status reference_next(struct run *run, struct row_key *place, uint64_t *seq)
{
    struct store_row row = {0};
    const enum status status = store_next(run->txn, TABLE_REFERENCES, row_key_text(place), &row);
    if (status != STATUS_OK || row.value.size != sizeof(*seq)) {
        return status == STATUS_OK ? STATUS_CORRUPT : status;
    }
    row_key_set(place, row.key);
    *seq = get_u64((const uint8_t *)row.value.data);
    return reference_matches(run->query, row.key) ? STATUS_OK : STATUS_NOT_FOUND;
}

/* The next payment behind the place that lies in the span. STATUS_NOT_FOUND: there are no more. */
static enum status spanned_next(struct run *run, struct row_key *place, uint64_t *seq)
{
    const struct query *query = run->query;
    struct store_row row = {0};
    if (query->reference_size > 0) {
        return reference_next(run, place, seq);
    }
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
    return query->reference_size == 0 &&
           memcmp(query->id.bytes, query->id_last.bytes, VERSION_AT) == 0 &&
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

/* The key after which the first page begins. */
static void first_place(const struct query *query, struct row_key *place)
{
    if (query->reference_size == 0) {
        /* Without its last byte the first id stands before itself, and hardly any other between. */
        row_key_set(place, (struct text){(const char *)query->id.bytes, sizeof(query->id) - 1});
        return;
    }
    /* No key lies between this one and the stem, because UTF-8 has no byte 0xff. */
    row_key_set(place, stem_of(query));
    place->bytes[place->size - 1]--;
    if (place->size < sizeof(place->bytes)) {
        place->bytes[place->size++] = 0xff;
    }
}

/* The key of the cursor's payment. STATUS_NOT_FOUND: no page of this list can have ended there. */
static enum status cursor_place(struct run *run, struct row_key *place)
{
    const struct query *query = run->query;
    struct record record;
    struct command command;
    const enum status status = store_command(run->txn, query->cursor, &record, &command);
    if (status != STATUS_OK || command.kind != COMMAND_PAYMENT) {
        return status == STATUS_OK ? STATUS_NOT_FOUND : status;
    }
    bool matches = false;
    if (query->reference_size == 0) {
        row_key_set(place, (struct text){(const char *)record.id.bytes, sizeof(record.id)});
        matches = memcmp(record.id.bytes, query->id.bytes, sizeof(record.id)) >= 0;
    } else if (command.payment.has_reference) {
        char room[REFERENCE_BYTES_MAX];
        row_key_set(place, reference_key(command.payment.reference, room));
        matches = reference_matches(query, row_key_text(place));
    }
    return matches && run_sight(run, query->cursor) != SIGHT_NONE ? STATUS_OK : STATUS_NOT_FOUND;
}

/* In the order of the index. The cursor is the seq of the last payment. */
enum status run_id_list(struct run *run)
{
    struct row_key place = {0};
    uint64_t next = 0;
    uint64_t listed = 0;
    first_place(run->query, &place);
    const enum status placed = run->query->cursor == 0 ? STATUS_OK : cursor_place(run, &place);
    if (placed != STATUS_OK) {
        run->head.code = CODE_CURSOR_INVALID;
        return placed == STATUS_NOT_FOUND ? STATUS_OK : placed;
    }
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

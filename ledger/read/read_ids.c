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

/* The payments of a page, and one more if another page follows. */
struct matches {
    uint32_t count;
    uint64_t seqs[LIST_ITEMS_MAX + 1];
    uint64_t last; /* the last payment that was looked at, which may be hidden */
};

/* Collects those that the asker sees. STATUS_NOT_FOUND: there are no more. STATUS_AGAIN: it has
 * looked at too many. */
static enum status matches_collect(struct run *run, struct row_key *place, struct matches *matches)
{
    for (uint32_t looked = 0; matches->count <= run->query->limit; looked += run->sight_cost) {
        const enum status status =
            looked < LIST_RECORDS_MAX ? spanned_next(run, place, &matches->last) : STATUS_AGAIN;
        if (status != STATUS_OK) {
            return status;
        }
        if (run_sight(run, matches->last) != SIGHT_NONE) {
            matches->seqs[matches->count++] = matches->last;
        } else if (spans_a_name(run->query)) {
            run->head.code = CODE_NOT_ALLOWED;
            matches->count = 0;
            return STATUS_NOT_FOUND;
        }
    }
    return STATUS_OK;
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

/* The key of a payment. STATUS_NOT_FOUND: no page of this list can have ended there. */
static enum status payment_place(struct run *run, uint64_t seq, struct row_key *place)
{
    const struct query *query = run->query;
    struct record record;
    struct command command;
    const enum status status = store_command(run->txn, seq, &record, &command);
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
    return matches ? STATUS_OK : STATUS_NOT_FOUND;
}

/* A client's cursor never names another's payment: whether a span takes it would spell its id out,
 * digit by digit. */
static enum status begin_place(struct run *run, struct row_key *place)
{
    const struct query *query = run->query;
    if (query->resume_seq != 0) {
        return payment_place(run, query->resume_seq, place);
    }
    if (query->cursor == 0) {
        first_place(query, place);
        return STATUS_OK;
    }
    const enum status status = payment_place(run, query->cursor, place);
    return status == STATUS_OK && run_sight(run, query->cursor) == SIGHT_NONE ? STATUS_NOT_FOUND
                                                                              : status;
}

/* In the order of the index. The cursor is the seq of the last payment. */
enum status run_id_list(struct run *run)
{
    const struct query *query = run->query;
    struct row_key place = {0};
    enum status status = begin_place(run, &place);
    if (status != STATUS_OK) {
        run->head.code = CODE_CURSOR_INVALID;
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    struct matches matches = {0};
    struct reader earlier = reader_of(query->bytes.data, query->bytes.size);
    while (reader_left(&earlier) > 0 && matches.count < query->limit) {
        matches.seqs[matches.count++] = read_u64(&earlier);
    }
    status = matches_collect(run, &place, &matches);
    if (status == STATUS_AGAIN && (matches.count == 0 || !query->hurries)) {
        run->head.code = CODE_READ_TIMEOUT;
        run->head.cursor = matches.last;
        write_bytes(run->answer, matches.seqs, matches.count * sizeof(matches.seqs[0]));
        return STATUS_OK;
    }
    const bool ends = status == STATUS_NOT_FOUND;
    status = ends || status == STATUS_AGAIN ? STATUS_OK : status;
    uint32_t listed = 0;
    while (status == STATUS_OK && listed < matches.count && !run_full(run)) {
        run->head.cursor = matches.seqs[listed++];
        status = run_payment_add(run, run->head.cursor);
    }
    run->head.cursor = ends && listed == matches.count ? 0 : run->head.cursor;
    return status;
}

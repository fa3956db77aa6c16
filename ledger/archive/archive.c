/* Writes and reads pieces of the archive. Records of one entry, and only they, have one log time.
 */
#include "ledger/archive/archive.h"

#include "base/check.h"
#include "base/mutant.h"
#include "ledger/archive/chain.h"
#include "ledger/engine/internal.h"
#include "ledger/model/level.h"
#include "ledger/model/record.h"

#include <string.h>

static const char MAGIC[8] = {'p', 'a', 'y', 'l', 'A', 'R', 'C', 'H'};

enum {
    ARCHIVE_VERSION = 1,
    AT_VERSION = 8,
    AT_LEVEL = 12,
    AT_CLUSTER = 16,
    AT_FIRST = 48,
    AT_LAST = 56,
    HEAD_BYTES = ARCHIVE_HEAD_BYTES,
    TAIL_BYTES = 2 * DIGEST_BYTES, /* after the last record, and of all before */
    SLICE_RECORDS = 2000,          /* of one read transaction: some milliseconds */
    SLICE_BYTES = 512 * 1024       /* to hash so many takes as long */
};

/* Log time is above 0: each entry's is later than the one before. */
static bool time_read(struct text record, uint64_t seq, int64_t *time_ns)
{
    struct reader reader = reader_of(record.data, record.size);
    struct decision decision;
    struct text form;
    if (!record_head_read(&reader, seq, &decision, &form) || decision.time_ns <= 0) {
        return false;
    }
    *time_ns = decision.time_ns;
    return true;
}

/* ---- writing --------------------------------------------------------------------------------- */

struct writing {
    struct archive_piece *piece;
    struct buffer *out;
    size_t begin; /* of the piece in it */
    struct chain chain;
    uint64_t next, last;
    bool whole;
};

static enum status record_add(struct writing *writing, struct store_txn *txn)
{
    struct text record = {0};
    int64_t time_ns = 0;
    const enum status status = store_referred(store_record_bytes(txn, writing->next, &record));
    if (status != STATUS_OK) {
        return status;
    }
    if (!time_read(record, writing->next, &time_ns)) {
        return STATUS_CORRUPT;
    }
    const size_t enough = writing->piece->bytes_enough;
    if ((time_ns != writing->chain.time_ns || MUTANT("piece-ends-anywhere")) &&
        writing->next > writing->piece->first &&
        writing->out->size - writing->begin >= (enough != 0 ? enough : ARCHIVE_PIECE_BYTES)) {
        writing->whole = true;
        return STATUS_OK;
    }
    chain_add(&writing->chain, record, time_ns);
    write_text(writing->out, record);
    writing->next++;
    writing->whole = writing->next > writing->last;
    return writing->out->failed ? STATUS_NO_MEMORY : STATUS_OK;
}

static enum status slice_write(struct writing *writing, struct ledger *ledger)
{
    struct store_txn *txn = NULL;
    struct position position = {0};
    enum status status = store_read_begin(ledger->store, &txn);
    if (status != STATUS_OK) {
        return status;
    }
    status = store_position(txn, &position);
    writing->piece->level = position.level;
    const size_t size_max = writing->out->size + SLICE_BYTES;
    for (uint32_t i = 0; i < SLICE_RECORDS && writing->out->size < size_max &&
                         status == STATUS_OK && !writing->whole;
         i++) {
        status = record_add(writing, txn);
    }
    store_read_end(txn);
    return status;
}

static void head_write(const struct archive_piece *piece, struct buffer *out)
{
    write_bytes(out, MAGIC, sizeof(MAGIC));
    write_u32(out, ARCHIVE_VERSION);
    write_u32(out, piece->level);
    write_bytes(out, piece->cluster_id.bytes, DIGEST_BYTES);
    write_u64(out, piece->first);
    write_u64(out, piece->last);
}

/* Of all that is there of the piece. */
static void sum_write(const struct writing *writing, archive_rest rest, void *data)
{
    struct hasher *hasher = writing->chain.hasher;
    struct buffer *out = writing->out;
    size_t at = writing->begin;
    hasher_begin(hasher);
    for (; out->size - at > SLICE_BYTES; at += SLICE_BYTES) {
        hasher_add(hasher, out->data + at, SLICE_BYTES);
        rest(data, 0);
    }
    hasher_add(hasher, out->data + at, out->size - at);
    const struct digest sum = hasher_end(hasher);
    write_bytes(out, sum.bytes, DIGEST_BYTES);
}

enum status archive_write(struct ledger *ledger, struct archive_piece *piece, uint64_t last,
                          archive_rest rest, void *data, struct buffer *out)
{
    assert(piece->first >= 1 && piece->first <= last);
    struct writing writing = {.piece = piece,
                              .out = out,
                              .begin = out->size,
                              .chain = {.digest = piece->digest},
                              .next = piece->first,
                              .last = last};
    enum status status = hasher_open(&writing.chain.hasher);
    if (status != STATUS_OK) {
        return status;
    }
    piece->last = 0;
    head_write(piece, out);
    while (status == STATUS_OK && !writing.whole) {
        const size_t before = out->size;
        status = slice_write(&writing, ledger);
        rest(data, out->size - before);
    }
    chain_end(&writing.chain);
    if (status == STATUS_OK) {
        piece->last = writing.next - 1;
        piece->digest = writing.chain.digest;
        put_u32(out->data + writing.begin + AT_LEVEL, piece->level);
        put_u64(out->data + writing.begin + AT_LAST, piece->last);
        write_bytes(out, piece->digest.bytes, DIGEST_BYTES);
        sum_write(&writing, rest, data);
    }
    hasher_close(writing.chain.hasher);
    if (status != STATUS_OK || out->failed) {
        return status == STATUS_OK ? STATUS_NO_MEMORY : status;
    }
    const size_t at = writing.begin + HEAD_BYTES;
    piece->records = (struct text){(const char *)out->data + at, out->size - at - TAIL_BYTES};
    return STATUS_OK;
}

void archive_encode(const struct archive_piece *piece, struct buffer *out)
{
    assert(out->size == 0);
    head_write(piece, out);
    write_bytes(out, piece->records.data, piece->records.size);
    write_bytes(out, piece->digest.bytes, DIGEST_BYTES);
    const struct digest sum = digest_of(out->data, out->size);
    write_bytes(out, sum.bytes, DIGEST_BYTES);
}

/* ---- reading --------------------------------------------------------------------------------- */

enum status archive_read(struct text bytes, struct archive_piece *piece)
{
    const uint8_t *at = (const uint8_t *)bytes.data;
    struct digest sum;
    if (bytes.size < HEAD_BYTES + TAIL_BYTES || memcmp(at, MAGIC, sizeof(MAGIC)) != 0) {
        return STATUS_CORRUPT;
    }
    memcpy(sum.bytes, at + bytes.size - DIGEST_BYTES, DIGEST_BYTES);
    const struct digest found = digest_of(at, bytes.size - DIGEST_BYTES);
    if (!digest_equal(&sum, &found)) {
        return STATUS_CORRUPT;
    }
    struct archive_piece read = {
        .level = get_u32(at + AT_LEVEL),
        .first = get_u64(at + AT_FIRST),
        .last = get_u64(at + AT_LAST),
        .records = {bytes.data + HEAD_BYTES, bytes.size - HEAD_BYTES - TAIL_BYTES}};
    if (get_u32(at + AT_VERSION) != ARCHIVE_VERSION || read.level > LEVEL_NEWEST) {
        return STATUS_NEWER;
    }
    if (read.first < 1 || read.first > read.last || read.last > SEQ_MAX) {
        return STATUS_CORRUPT;
    }
    memcpy(read.cluster_id.bytes, at + AT_CLUSTER, DIGEST_BYTES);
    memcpy(read.digest.bytes, at + bytes.size - TAIL_BYTES, DIGEST_BYTES);
    *piece = read;
    return STATUS_OK;
}

bool archive_peek(struct text bytes, struct archive_start *start)
{
    struct reader reader = reader_of(bytes.data, bytes.size);
    const uint8_t *head = read_bytes(&reader, HEAD_BYTES);
    const struct text record = read_text(&reader, RECORD_BYTES_MAX);
    int64_t time_ns = 0;
    if (head == NULL || reader.failed || !time_read(record, SEQ_MAX, &time_ns)) {
        return false;
    }
    *start = (struct archive_start){.level = get_u32(head + AT_LEVEL), .time_ns = time_ns};
    memcpy(start->cluster_id.bytes, head + AT_CLUSTER, DIGEST_BYTES);
    return true;
}

bool archive_begins_with(const struct archive_piece *piece, const struct archive_piece *part)
{
    struct reader ours = reader_of(piece->records.data, piece->records.size);
    struct reader theirs = reader_of(part->records.data, part->records.size);
    bool same = piece->first == part->first && piece->last >= part->last &&
                digest_equal(&piece->cluster_id, &part->cluster_id);
    for (uint64_t seq = part->first; same && seq <= part->last; seq++) {
        same = chain_records_same(read_text(&ours, RECORD_BYTES_MAX),
                                  read_text(&theirs, RECORD_BYTES_MAX));
    }
    return same;
}

bool archive_heads_differ(const uint8_t one[ARCHIVE_HEAD_BYTES],
                          const uint8_t other[ARCHIVE_HEAD_BYTES])
{
    return memcmp(one + AT_CLUSTER, other + AT_CLUSTER, DIGEST_BYTES) != 0;
}

void archive_skip(struct archive_piece *piece, uint64_t seq)
{
    struct reader records = reader_of(piece->records.data, piece->records.size);
    for (; piece->first <= seq && piece->first <= piece->last; piece->first++) {
        (void)read_text(&records, RECORD_BYTES_MAX);
    }
    piece->records.data += piece->records.size - reader_left(&records);
    piece->records.size = reader_left(&records);
}

enum status archive_verify(const struct archive_piece *piece, const struct digest *before)
{
    struct reader records = reader_of(piece->records.data, piece->records.size);
    struct chain chain = {.digest = *before};
    enum status status = hasher_open(&chain.hasher);
    for (uint64_t seq = piece->first; seq <= piece->last && status == STATUS_OK; seq++) {
        const struct text record = read_text(&records, RECORD_BYTES_MAX);
        int64_t time_ns = 0;
        if (records.failed || !time_read(record, seq, &time_ns)) {
            status = STATUS_CORRUPT;
        } else {
            chain_add(&chain, record, time_ns);
        }
    }
    if (chain.hasher != NULL) {
        chain_end(&chain);
        hasher_close(chain.hasher);
    }
    if (status == STATUS_OK &&
        (reader_left(&records) != 0 || !digest_equal(&chain.digest, &piece->digest))) {
        status = STATUS_CORRUPT;
    }
    return status;
}

uint64_t archive_entry(struct reader records, uint64_t first, int64_t *time_ns)
{
    int64_t next_ns = 0;
    uint64_t seq = first;
    if (!time_read(read_text(&records, RECORD_BYTES_MAX), seq, time_ns)) {
        return 0;
    }
    while (reader_left(&records) > 0 &&
           time_read(read_text(&records, RECORD_BYTES_MAX), seq + 1, &next_ns) &&
           next_ns == *time_ns) {
        seq++;
    }
    return seq;
}

/*
 * A backup's first file. It is read as it is, and again with its last seq, digest and checksum
 * recomputed, so that changed records reach the replay. A replay that succeeds must give the file's
 * digest.
 */
#include "base/check.h"
#include "ledger/archive/chain.h"
#include "ledger/archive/replay.h"
#include "ledger/archive/uncovered.h"
#include "ledger/model/record.h"
#include "tests/support/check.h"

#include <stdlib.h>
#include <string.h>

/* The file's layout is in docs/internals/formats.md. */
enum { AT_LAST = 56, TAIL_BYTES = 2 * DIGEST_BYTES };
enum { MAP_BYTES = 64 * 1024 * 1024, ERROR_BYTES = 512 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Cuts the file after its last readable record, and makes it consistent. Returns the new size. */
static size_t file_seal(uint8_t *file, size_t size)
{
    struct chain chain = {0};
    check_ok(hasher_open(&chain.hasher));
    size_t end = ARCHIVE_HEAD_BYTES;
    struct reader records = reader_of(file + end, size - end - TAIL_BYTES);
    for (uint64_t seq = 1; reader_left(&records) > 0; seq++) {
        const struct text record = read_text(&records, RECORD_BYTES_MAX);
        struct reader head = reader_of(record.data, record.size);
        struct decision decision;
        struct text form;
        if (records.failed || !record_head_read(&head, seq, &decision, &form)) {
            break;
        }
        chain_add(&chain, record, decision.time_ns);
        put_u64(file + AT_LAST, seq);
        end = (size_t)(records.at - file);
    }
    chain_end(&chain);
    hasher_close(chain.hasher);
    memcpy(file + end, chain.digest.bytes, DIGEST_BYTES);
    const struct digest sum = digest_of(file, end + DIGEST_BYTES);
    memcpy(file + end + DIGEST_BYTES, sum.bytes, DIGEST_BYTES);
    return end + TAIL_BYTES;
}

static void piece_replay(const struct archive_piece *piece)
{
    static struct metrics metrics;
    char *dir = test_dir_make();
    const struct ledger_options options = {
        .path = dir, .map_bytes = MAP_BYTES, .metrics = &metrics, .temporary = true};
    char error[ERROR_BYTES];
    struct ledger *ledger = NULL;
    check_ok(ledger_open(&ledger, &options, error, sizeof(error)));
    if (piece->level > ledger_position(ledger).level) {
        ledger_level_set(ledger, piece->level);
    }
    if (ledger_replay_piece(ledger, piece, piece->last) == STATUS_OK) {
        const struct position end = ledger_position(ledger);
        assert(end.seq == piece->last && digest_equal(&end.digest, &piece->digest));
        struct uncovered uncovered = {0};
        uncovered_add_piece(&uncovered, piece);
        assert(uncovered_find(&uncovered).count <= piece->last);
        uncovered_close(&uncovered);
    }
    ledger_close(ledger);
    test_dir_remove(dir);
}

static void file_restore(const uint8_t *file, size_t size)
{
    struct archive_piece piece;
    if (archive_read((struct text){(const char *)file, size}, &piece) == STATUS_OK) {
        piece_replay(&piece);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    file_restore(data, size);
    if (size >= ARCHIVE_HEAD_BYTES + TAIL_BYTES) {
        uint8_t *file = malloc(size);
        assert(file != NULL);
        memcpy(file, data, size);
        file_restore(file, file_seal(file, size));
        free(file);
    }
    return 0;
}

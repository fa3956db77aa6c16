#include "tests/simulation/erasures.h"

#include "base/check.h"
#include "ledger/archive/replay.h"
#include "ledger/engine/internal.h"
#include "ledger/model/level.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

enum { SEQS_MAX = 1 << 17, RECENT = 6, RESTORE_MAP_BYTES = 64 * 1024 * 1024 };

static struct {
    bool begun;
    char root[PATH_BYTES_MAX / 2];
    uint64_t erasable[SEQS_MAX]; /* seqs */
    uint32_t erasable_count;
    struct erasure_fact {
        enum metadata_form form;
        int64_t time_ns;
        struct uuid payment; /* of a payment's first record; else nil */
        struct text first_seen;
    } facts[SEQS_MAX];
} erasures;

void erasures_begin(const char *root)
{
    erasures.begun = true;
    (void)snprintf(erasures.root, sizeof(erasures.root), "%s", root);
    for (uint32_t i = 0; i < processes_count; i++) {
        processes[i].config.snapshot_seconds = 1 + (uint32_t)(world.seed % 3);
        processes[i].config.confirm_results = world.seed % 4 != 3;
    }
}

bool erasures_begun(void)
{
    return erasures.begun;
}

bool erasures_draw(struct dice *dice, struct metadata_erase *erase)
{
    const uint32_t count = erasures.erasable_count;
    if (count == 0 || !erasures.begun || !dice_chance(dice, 12)) {
        return false;
    }
    const uint64_t back =
        dice_below(dice, count > RECENT && dice_chance(dice, 70) ? RECENT : count);
    erase->record = erasures.erasable[count - 1 - back];
    erase->record_ns = erasures.facts[erase->record].time_ns;
    return true;
}

void erasures_params_write(struct buffer *out, const struct metadata_erase *erase)
{
    char time[TIME_TEXT_BYTES];
    time_format(erase->record_ns, time);
    write_format(out, "{\"record\":%llu,\"record_time\":\"%s\"}", (unsigned long long)erase->record,
                 time);
}

static bool payment_is_erased(const struct uuid *id)
{
    for (uint32_t i = 0; i < erasures.erasable_count; i++) {
        const struct erasure_fact *fact = &erasures.facts[erasures.erasable[i]];
        if (fact->form == METADATA_ERASED && uuid_equal(&fact->payment, id)) {
            return true;
        }
    }
    return false;
}

void erasures_logged(const struct command *command, uint64_t seq, const struct entry_header *header)
{
    const struct text *metadata = command_metadata(command);
    const bool pays = command->kind == COMMAND_PAYMENT;
    assert(seq < SEQS_MAX);
    if (command->kind == COMMAND_METADATA_ERASE) {
        erasures.facts[command->metadata_erase.record].form = METADATA_ERASED;
    }
    if (metadata == NULL || metadata_is_erased(*metadata) || header->level < LEVEL_ERASURE) {
        return;
    }
    const bool is_step = pays && command->payment.step != STEP_NONE;
    if (is_step && payment_is_erased(&command->payment.id)) {
        world_fail("seq %llu copies metadata that was erased before", (unsigned long long)seq);
    }
    erasures.facts[seq].form = METADATA_READABLE;
    erasures.facts[seq].time_ns = header->time_ns;
    if (pays && !is_step) {
        erasures.facts[seq].payment = command->payment.id;
    }
    erasures.erasable[erasures.erasable_count++] = seq;
}

void erasures_seen(uint64_t seq, struct text record)
{
    struct text *first = &erasures.facts[seq].first_seen;
    if (erasures.begun && first->size == 0) {
        char *copy = malloc(record.size);
        assert(copy != NULL);
        *first = (struct text){memcpy(copy, record.data, record.size), record.size};
    }
}

static struct text record_of(struct ledger *ledger, uint64_t seq)
{
    struct text bytes = {0};
    if (ledger_begin(ledger) != STATUS_OK ||
        store_record_bytes(ledger->txn, seq, &bytes) != STATUS_OK) {
        world_fail("seq %llu cannot be read", (unsigned long long)seq);
    }
    return bytes;
}

static void forms_compare(struct ledger *ledger, const char *whose)
{
    static struct record record;
    for (uint64_t seq = 1; seq <= ledger->position.seq; seq++) {
        if (record_read(record_of(ledger, seq), seq, &record) != STATUS_OK ||
            record.decision.metadata_form != erasures.facts[seq].form) {
            world_fail("%s has the metadata of seq %llu in another form than the log says", whose,
                       (unsigned long long)seq);
        }
    }
}

static void restore_compare(struct ledger *source, bool from_before)
{
    static struct metrics metrics;
    char path[PATH_BYTES_MAX];
    char error[512] = "";
    struct ledger *restored = NULL;
    (void)snprintf(path, sizeof(path), "%s/restored%d", erasures.root, from_before);
    const struct ledger_options options = {
        .path = path, .map_bytes = RESTORE_MAP_BYTES, .metrics = &metrics};
    if (mkdir(path, 0700) != 0 ||
        ledger_open(&restored, &options, error, sizeof(error)) != STATUS_OK) {
        world_fail("%s: %s", path, error);
    }
    enum status status = ledger_replay_begin(restored);
    for (uint64_t seq = 1; seq <= source->position.seq && status == STATUS_OK; seq++) {
        const struct text first = erasures.facts[seq].first_seen;
        status =
            ledger_replay(restored, from_before && first.size > 0 ? first : record_of(source, seq));
    }
    if (status != STATUS_OK || ledger_replay_end(restored, 0) != STATUS_OK ||
        !digest_equal(&restored->position.digest, &source->position.digest)) {
        world_fail("a backup from %s the erasures restores to another digest",
                   from_before ? "before" : "after");
    }
    forms_compare(restored, "a restored ledger");
    ledger_close(restored);
}

void erasures_end(void)
{
    struct ledger *ledger = NULL;
    for (uint32_t i = 0; erasures.begun && i < processes_count; i++) {
        if (process_serves(&processes[i])) {
            ledger = processes[i].node->ledger;
            forms_compare(ledger, "a node");
        }
    }
    if (ledger != NULL && ledger->position.seq > 0) {
        restore_compare(ledger, true);
        restore_compare(ledger, false);
    }
}

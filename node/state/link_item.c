/*
 * The bytes of what nodes say to each other. A peer is not trusted to write them right: what does
 * not fit its kind is refused here, for all who read items. What is added later stands at the end
 * of its item, or is a kind of its own, since programs that do not know it read on behind it.
 */
#include "node/state/link_item.h"

#include "base/net/address.h"

#include <string.h>

enum {
    ITEM_HEAD_BYTES = 2 + 4, /* kind, size of what follows */
    LINK_COUNTERS_MAX = 1024
};

static_assert((int)METRIC_COUNT <= (int)LINK_COUNTERS_MAX, "all counters of a node are told");

static void digest_write(struct buffer *out, const struct digest *digest)
{
    write_bytes(out, digest->bytes, DIGEST_BYTES);
}

static void digest_read(struct reader *reader, struct digest *digest)
{
    const uint8_t *bytes = read_bytes(reader, DIGEST_BYTES);
    if (bytes != NULL) {
        memcpy(digest->bytes, bytes, DIGEST_BYTES);
    }
}

/* All that is left. */
static struct text rest_read(struct reader *reader)
{
    const size_t size = reader_left(reader);
    return (struct text){(const char *)read_bytes(reader, size), size};
}

/* ---- status -------------------------------------------------------------------------------- */

static void report_write(struct buffer *out, const struct node_report *report)
{
    write_varint(out, report->ledger_ms);
    write_u8(out, (uint8_t)report->faults_count);
    for (uint32_t i = 0; i < report->faults_count; i++) {
        write_u32(out, report->faults[i].peer);
        write_u8(out, (uint8_t)report->faults[i].fault);
    }
    write_u8(out, (uint8_t)report->settings_count);
    for (uint32_t i = 0; i < report->settings_count; i++) {
        write_varint(out, report->settings[i]);
    }
}

static void report_read(struct reader *reader, struct node_report *report)
{
    report->ledger_ms = read_varint(reader);
    report->faults_count = read_u8(reader);
    reader->failed = reader->failed || report->faults_count > NODES_MAX;
    for (uint32_t i = 0; i < report->faults_count && !reader->failed; i++) {
        report->faults[i].peer = read_u32(reader);
        const uint8_t fault = read_u8(reader);
        report->faults[i].fault = fault > LINK_NO_TRUST ? LINK_DOWN : (enum link_fault)fault;
    }
    const uint32_t count = read_u8(reader);
    for (uint32_t i = 0; i < count; i++) {
        const uint64_t value = read_varint(reader);
        if (i < SHARED_COUNT) {
            report->settings[report->settings_count++] = value;
        }
    }
}

static void status_write(struct buffer *out, const struct link_status *status)
{
    assert(status->counters_count <= METRIC_COUNT);
    write_u8(out, status->role);
    write_u8(out, status->copy_active ? 1 : 0);
    write_u64(out, status->leader);
    write_u64(out, status->term);
    write_u64(out, status->seq);
    write_u64(out, status->index);
    write_u64(out, (uint64_t)status->wall_ns);
    digest_write(out, &status->digest);

    write_text(out, status->client_address);
    write_text(out, status->peer_address);

    write_u8(out, (uint8_t)status->clock_state);
    write_u8(out, status->clock_allowed ? 1 : 0);
    write_u64(out, status->clock_term);
    write_u64(out, (uint64_t)status->clock_ns);
    write_u64(out, (uint64_t)status->clock_refused_ns);

    write_u8(out, (uint8_t)status->room);

    write_u16(out, status->level_oldest);
    write_u16(out, status->level_known);
    write_text(out, status->version);

    write_varint(out, status->counters_count);
    for (uint32_t i = 0; i < status->counters_count; i++) {
        write_varint(out, status->counters[i]);
    }

    write_u8(out, status->flags);

    write_u64(out, status->sent_ns);
    write_u64(out, status->echo_ns);
    report_write(out, &status->report);
}

static void clock_read(struct reader *reader, struct link_status *status)
{
    const uint8_t state = read_u8(reader);
    status->clock_state = state > LOG_CLOCK_GUESS ? LOG_CLOCK_NONE : (enum log_clock_state)state;
    status->clock_allowed = read_u8(reader) == 1;
    status->clock_term = read_u64(reader);
    status->clock_ns = (int64_t)read_u64(reader);
    status->clock_refused_ns = (int64_t)read_u64(reader);
}

static void counters_read(struct reader *reader, struct link_status *status)
{
    const uint64_t count = read_varint(reader);
    if (count > LINK_COUNTERS_MAX) {
        reader->failed = true;
        return;
    }
    /* A later program may have more: they are passed over. */
    for (uint64_t i = 0; i < count; i++) {
        const uint64_t counter = read_varint(reader);
        if (i < METRIC_COUNT) {
            status->counters[i] = counter;
        }
    }
    status->counters_count = (uint32_t)(count < METRIC_COUNT ? count : METRIC_COUNT);
}

static void status_read(struct reader *reader, struct link_status *status)
{
    status->role = read_u8(reader);
    status->copy_active = read_u8(reader) == 1;
    status->leader = read_u64(reader);
    status->term = read_u64(reader);
    status->seq = read_u64(reader);
    status->index = read_u64(reader);
    status->wall_ns = (int64_t)read_u64(reader);
    digest_read(reader, &status->digest);
    status->client_address = read_text(reader, ADDRESS_TEXT_BYTES - 1);
    status->peer_address = read_text(reader, ADDRESS_TEXT_BYTES - 1);
    clock_read(reader, status);
    /* Short of something that this program does not know: it will not lead. */
    const uint8_t room = read_u8(reader);
    status->room = room > ROOM_REFUSES ? ROOM_SHORT : (enum node_room)room;
    status->level_oldest = read_u16(reader);
    status->level_known = read_u16(reader);
    status->version = read_text(reader, VERSION_BYTES_MAX);
    counters_read(reader, status);
    status->flags = read_u8(reader);
    status->sent_ns = read_u64(reader);
    status->echo_ns = read_u64(reader);
    report_read(reader, &status->report);
}

/* ---- log ----------------------------------------------------------------------------------- */

static void end_write(struct buffer *out, const struct consensus_end *end)
{
    write_u64(out, end->term);
    write_u64(out, end->index);
}

static struct consensus_end end_read(struct reader *reader)
{
    const uint64_t term = read_u64(reader);
    return (struct consensus_end){.term = term, .index = read_u64(reader)};
}

static void voters_write(struct buffer *out, const struct consensus_voters *voters)
{
    write_u8(out, (uint8_t)voters->count);
    for (uint32_t i = 0; i < voters->count; i++) {
        write_u64(out, voters->raft_ids[i]);
    }
}

static void log_write(struct buffer *out, const struct link_log *log)
{
    write_u64(out, log->raft_id);
    write_u64(out, log->run);
    end_write(out, &log->end);
    write_u64(out, log->heard_run);
    end_write(out, &log->told);
    end_write(out, &log->committed);
    write_u64(out, log->members_index);
    write_u8(out, log->is_member ? 1 : 0);
    end_write(out, &log->led);
    write_u64(out, log->term);
    write_u64(out, log->wanted_term);
    write_u8(out, log->stands_aside ? 1 : 0);
    write_u8(out, log->is_cut_off ? 1 : 0);
    write_u8(out, log->vouches ? 1 : 0);
    voters_write(out, &log->voters);
    if (log->lost.after.count != 0) {
        end_write(out, &log->lost.at);
        voters_write(out, &log->lost.after);
    }
}

static void voters_read(struct reader *reader, struct consensus_voters *voters)
{
    const uint8_t count = read_u8(reader);
    reader->failed = reader->failed || count > MEMBERS_MAX;
    while (voters->count < count && !reader->failed) {
        const uint64_t raft_id = read_u64(reader);
        reader->failed = reader->failed || consensus_number(raft_id) == 0;
        voters->raft_ids[voters->count++] = raft_id;
    }
}

static void log_read(struct reader *reader, struct link_log *log)
{
    log->raft_id = read_u64(reader);
    log->run = read_u64(reader);
    log->end = end_read(reader);
    log->heard_run = read_u64(reader);
    log->told = end_read(reader);
    log->committed = end_read(reader);
    log->members_index = read_u64(reader);
    log->is_member = read_u8(reader) == 1;
    log->led = end_read(reader);
    log->term = read_u64(reader);
    log->wanted_term = read_u64(reader);
    log->stands_aside = read_u8(reader) == 1;
    log->is_cut_off = read_u8(reader) == 1;
    log->vouches = read_u8(reader) == 1;
    voters_read(reader, &log->voters);
    if (reader_left(reader) > 0) {
        log->lost.at = end_read(reader);
        voters_read(reader, &log->lost.after);
    }
    if (log->run == 0) {
        reader->failed = true;
    }
}

static void history_write(struct buffer *out, const struct link_history *history)
{
    write_u64(out, history->raft_id);
    write_u64(out, history->run);
    write_u64(out, history->ticket);
    write_u64(out, history->echo);
    write_u8(out, (uint8_t)history->match);
    write_u8(out, history->pays ? 1 : 0);
    write_u64(out, history->term);
    write_u64(out, history->ledger.index);
    write_u64(out, history->ledger.seq);
    write_u64(out, history->ledger.term);
    write_u64(out, (uint64_t)history->ledger.time_ns);
    end_write(out, &history->committed);
    write_u64(out, history->committed_id);
    end_write(out, &history->end);
    end_write(out, &history->shared);
    write_u64(out, history->shared_id);
    write_u32(out, history->outdated_by);
    for (uint32_t i = 0; i < NODES_MAX; i++) {
        write_u64(out, history->left_behind[i]);
    }
}

static void history_read(struct reader *reader, struct link_history *history)
{
    history->raft_id = read_u64(reader);
    history->run = read_u64(reader);
    history->ticket = read_u64(reader);
    history->echo = read_u64(reader);
    const uint8_t match = read_u8(reader);
    history->match = match <= HISTORY_FORKED ? (enum history_match)match : HISTORY_OTHER;
    history->pays = read_u8(reader) == 1;
    history->term = read_u64(reader);
    history->ledger.index = read_u64(reader);
    history->ledger.seq = read_u64(reader);
    history->ledger.term = read_u64(reader);
    history->ledger.time_ns = (int64_t)read_u64(reader);
    history->committed = end_read(reader);
    history->committed_id = read_u64(reader);
    history->end = end_read(reader);
    history->shared = end_read(reader);
    history->shared_id = read_u64(reader);
    history->outdated_by = read_u32(reader);
    for (uint32_t i = 0; i < NODES_MAX; i++) {
        history->left_behind[i] = read_u64(reader);
    }
    reader->failed = reader->failed || history->run == 0;
}

/* ---- requests and answers ------------------------------------------------------------------ */

static void answer_write(struct buffer *out, const struct link_item *item)
{
    write_u64(out, item->ticket);
    write_u16(out, (uint16_t)item->code);
    if (item->code == CODE_OK) {
        write_varint(out, item->seq);
        write_varint(out, item->term);
        write_u64(out, (uint64_t)item->time_ns);
        write_varint(out, item->outcomes_count);
        write_bytes(out, item->bytes.data, item->bytes.size);
    }
}

static void answer_read(struct reader *reader, struct link_item *item)
{
    item->ticket = read_u64(reader);
    const uint16_t code = read_u16(reader);
    if (code != CODE_OK) {
        const bool known = code <= CODE_VALUE_MAX && code_info((enum code)code) != NULL;
        item->code = known ? (enum code)code : CODE_UNKNOWN;
        return;
    }
    item->code = CODE_OK;
    item->seq = read_varint(reader);
    item->term = read_varint(reader);
    item->time_ns = (int64_t)read_u64(reader);
    const uint64_t count = read_varint(reader);
    item->outcomes_count = (uint32_t)count;
    item->bytes = rest_read(reader);
    if (count > BATCH_ITEMS_MAX || item->bytes.size > ANSWER_BYTES_MAX) {
        reader->failed = true;
    }
}

/* ---- findings of a scrub ------------------------------------------------------------------- */

static void finding_write(struct buffer *out, const struct scrub_finding *finding)
{
    write_u64(out, finding->seq);
    /* A program of store format 9 rejects later tables. No key asks it for a whole pass. */
    const bool known = finding->table <= TABLE_IN_FORCE;
    write_u8(out, (uint8_t)(known ? finding->table : TABLE_PAYMENTS));
    write_text(out, (struct text){(const char *)finding->key, known ? finding->key_size : 0});
    write_text(out, text_of(finding->what));
}

static void finding_read(struct reader *reader, struct scrub_finding *finding)
{
    const uint64_t seq = read_u64(reader);
    const uint8_t table = read_u8(reader);
    const struct text key = read_text(reader, KEY_BYTES_MAX);
    const struct text what = read_text(reader, SCRUB_WHAT_BYTES - 1);
    if (reader->failed || table >= TABLE_COUNT ||
        (key.size > 0 && !key_valid((enum table)table, key))) {
        reader->failed = true;
        return;
    }
    *finding = (struct scrub_finding){.seq = seq, .table = (enum table)table, .key_size = key.size};
    if (key.size > 0) {
        memcpy(finding->key, key.data, key.size);
    }
    memcpy(finding->what, what.data, what.size);
}

static enum scrub_verdict verdict_read(struct reader *reader)
{
    const uint8_t verdict = read_u8(reader);
    return verdict > SCRUB_FINE ? SCRUB_UNCLEAR : (enum scrub_verdict)verdict;
}

/* ---- members ------------------------------------------------------------------------------- */

static void members_write(struct buffer *out, const struct members_wish *wish)
{
    write_u8(out, (uint8_t)wish->want);
    write_u32(out, wish->count);
    for (uint32_t i = 0; i < wish->count; i++) {
        write_u32(out, wish->nodes[i]);
    }
}

static void members_read(struct reader *reader, struct members_wish *wish)
{
    const uint8_t want = read_u8(reader);
    wish->count = read_u32(reader);
    reader->failed = reader->failed || want > MEMBERS_LEAD || wish->count > NODES_MAX;
    for (uint32_t i = 0; i < wish->count && !reader->failed; i++) {
        wish->nodes[i] = read_u32(reader);
    }
    wish->want = (enum members_want)want;
}

/* ---- items --------------------------------------------------------------------------------- */

static void applied_write(struct buffer *out, const struct link_applied *applied)
{
    write_u64(out, applied->index);
    write_u64(out, applied->seq);
    digest_write(out, &applied->digest);
    write_u64(out, applied->disputed_index);
    write_u64(out, applied->disputed_term);
}

static void applied_read(struct reader *reader, struct link_applied *applied)
{
    applied->index = read_u64(reader);
    applied->seq = read_u64(reader);
    digest_read(reader, &applied->digest);
    applied->disputed_index = read_u64(reader);
    applied->disputed_term = read_u64(reader);
}

static void body_write(struct buffer *out, const struct link_item *item)
{
    switch (item->kind) {
    case LINK_REQUEST:
        write_u64(out, item->ticket);
        write_bytes(out, item->bytes.data, item->bytes.size);
        break;
    case LINK_SHARE:
        write_u16(out, item->share.slot);
        write_u8(out, item->share.urgent ? 1 : 0);
        write_u16(out, item->share.delegate);
        break;
    case LINK_ANSWER:
        answer_write(out, item);
        break;
    case LINK_STATUS:
        status_write(out, &item->status);
        break;
    case LINK_DIGEST_ASK:
        write_u64(out, item->seq);
        digest_write(out, &item->digest);
        break;
    case LINK_DIGEST_TELL:
        write_u64(out, item->seq);
        write_u8(out, item->known ? 1 : 0);
        digest_write(out, &item->digest);
        break;
    case LINK_HISTORY:
        history_write(out, &item->history);
        break;
    case LINK_LOG:
        log_write(out, &item->log);
        break;
    case LINK_FINDING_ASK:
        write_u64(out, item->ticket);
        finding_write(out, &item->finding);
        break;
    case LINK_FINDING_TELL:
        write_u64(out, item->ticket);
        write_u8(out, (uint8_t)item->verdict);
        break;
    case LINK_MEMBERS:
        members_write(out, &item->members);
        break;
    case LINK_APPLIED:
        applied_write(out, &item->applied);
        break;
    case LINK_FLUSHED:
        write_u64(out, item->flushed.follower);
        end_write(out, &item->flushed.end);
        break;
    case LINK_READ:
    case LINK_TERM_TELL:
        write_u64(out, item->ticket);
        write_u64(out, item->confirmation.raft_id);
        write_u64(out, item->confirmation.term);
        write_bytes(out, item->bytes.data, item->bytes.size);
        break;
    case LINK_PROCEED:
        write_u64(out, item->ticket);
        write_u32(out, item->without);
        break;
    case LINK_TERM_ASK:
        write_u64(out, item->ticket);
        break;
    case LINK_UNKNOWN:
        assert(false); /* nobody makes one */
    }
}

void link_item_write(struct buffer *out, const struct link_item *item)
{
    const size_t at = out->size;
    write_u16(out, (uint16_t)item->kind);
    write_u32(out, 0);
    body_write(out, item);
    if (!out->failed) {
        put_u32(out->data + at + 2, (uint32_t)(out->size - at - ITEM_HEAD_BYTES));
    }
}

static void body_read(struct reader *reader, struct link_item *item)
{
    switch (item->kind) {
    case LINK_REQUEST:
        item->ticket = read_u64(reader);
        item->bytes = rest_read(reader);
        reader->failed = reader->failed || item->bytes.size > REQUEST_BYTES_MAX;
        break;
    case LINK_SHARE:
        item->share.slot = read_u16(reader);
        item->share.urgent = read_u8(reader) == 1;
        item->share.delegate = read_u16(reader);
        break;
    case LINK_ANSWER:
        answer_read(reader, item);
        break;
    case LINK_STATUS:
        status_read(reader, &item->status);
        break;
    case LINK_DIGEST_ASK:
        item->seq = read_u64(reader);
        digest_read(reader, &item->digest);
        break;
    case LINK_DIGEST_TELL:
        item->seq = read_u64(reader);
        item->known = read_u8(reader) == 1;
        digest_read(reader, &item->digest);
        break;
    case LINK_HISTORY:
        history_read(reader, &item->history);
        break;
    case LINK_LOG:
        log_read(reader, &item->log);
        break;
    case LINK_FINDING_ASK:
        item->ticket = read_u64(reader);
        finding_read(reader, &item->finding);
        break;
    case LINK_FINDING_TELL:
        item->ticket = read_u64(reader);
        item->verdict = verdict_read(reader);
        break;
    case LINK_MEMBERS:
        members_read(reader, &item->members);
        break;
    case LINK_APPLIED:
        applied_read(reader, &item->applied);
        break;
    case LINK_FLUSHED:
        item->flushed.follower = read_u64(reader);
        item->flushed.end = end_read(reader);
        break;
    case LINK_READ:
    case LINK_TERM_TELL:
        item->ticket = read_u64(reader);
        item->confirmation.raft_id = read_u64(reader);
        item->confirmation.term = read_u64(reader);
        item->bytes = rest_read(reader);
        break;
    case LINK_PROCEED:
        item->ticket = read_u64(reader);
        item->without = read_u32(reader);
        break;
    case LINK_TERM_ASK:
        item->ticket = read_u64(reader);
        break;
    case LINK_UNKNOWN:
        break;
    }
}

enum status link_item_read(struct reader *reader, struct link_item *item)
{
    const uint16_t kind = read_u16(reader);
    const uint32_t size = read_u32(reader);
    const uint8_t *bytes = read_bytes(reader, size);
    if (bytes == NULL) {
        return STATUS_PROTOCOL;
    }
    struct link_item read = {.kind =
                                 kind <= LINK_FLUSHED ? (enum link_item_kind)kind : LINK_UNKNOWN};
    struct reader body = reader_of(bytes, size);
    body_read(&body, &read);
    if (body.failed) {
        return STATUS_PROTOCOL;
    }
    *item = read;
    return STATUS_OK;
}

/* test_decode.c compares this decoder with the installed library's encoder and decoder. */
#include "consensus/transport/decode.h"

#include "consensus/transport/heads.h"

#include <string.h>

enum {
    CONFIGURATION_FORMAT = 1,
    VERSION_IMPLIED = 2 /* of a vote or a result without a version, at the lengths of heads.c */
};

static const char *decode_append(struct reader *head, uint8_t *payload,
                                 struct raft_append_entries *append)
{
    append->term = read_u64(head);
    append->prev_log_index = read_u64(head);
    append->prev_log_term = read_u64(head);
    append->leader_commit = read_u64(head);
    append->n_entries = (unsigned)read_u64(head);
    if (append->n_entries == 0) {
        return NULL;
    }
    append->entries = raft_calloc(append->n_entries, sizeof(*append->entries));
    if (append->entries == NULL) {
        return "out of memory";
    }
    size_t offset = 0;
    for (unsigned i = 0; i < append->n_entries; i++) {
        struct raft_entry *entry = &append->entries[i];
        entry->term = read_u64(head);
        entry->type = (uint8_t)read_u32(head);
        entry->buf.len = read_u32(head);
        entry->buf.base = payload + offset;
        entry->batch = payload;
        offset += entry->buf.len;
    }
    return NULL;
}

static void decode_append_result(struct reader *head, struct raft_append_entries_result *result)
{
    result->term = read_u64(head);
    result->rejected = read_u64(head);
    result->last_log_index = read_u64(head);
    result->features = read_u16(head);
    result->capacity = read_u16(head);
}

static void decode_vote(struct reader *head, struct raft_request_vote *vote)
{
    vote->term = read_u64(head);
    vote->candidate_id = read_u64(head);
    vote->last_log_index = read_u64(head);
    vote->last_log_term = read_u64(head);
    const uint64_t flags = read_u64(head);
    vote->disrupt_leader = (flags & 1) != 0;
    vote->pre_vote = (flags & 2) != 0;
}

static void decode_vote_result(struct reader *head, struct raft_request_vote_result *result)
{
    result->term = read_u64(head);
    result->vote_granted = read_u64(head) != 0;
    result->pre_vote = (read_u16(head) & 1) != 0;
    result->features = read_u16(head);
    result->capacity = read_u16(head);
}

/* u8 format, u64 count, then for each server u64 id, its address with a terminator, u8 role. */
static bool decode_members(struct reader reader, struct raft_configuration *members)
{
    const uint8_t format = read_u8(&reader);
    const uint64_t count = read_u64(&reader);
    if (format != CONFIGURATION_FORMAT || count == 0 || count > NODES_MAX) {
        return false;
    }
    for (uint64_t i = 0; i < count; i++) {
        const raft_id id = read_u64(&reader);
        const char *address = (const char *)reader.at;
        (void)read_bytes(&reader, strnlen(address, reader_left(&reader)) + 1);
        const uint8_t role = read_u8(&reader);
        if (reader.failed || id == 0 || raft_configuration_add(members, id, address, role) != 0) {
            return false;
        }
    }
    return true;
}

static const char *decode_install(struct reader *head, uint8_t *payload,
                                  struct raft_install_snapshot *install)
{
    install->term = read_u64(head);
    install->last_index = read_u64(head);
    install->last_term = read_u64(head);
    install->conf_index = read_u64(head);
    const size_t members_size = read_u64(head);
    const uint8_t *members = read_bytes(head, members_size);
    install->data.len = read_u64(head);
    install->data.base = payload;
    raft_configuration_init(&install->conf);
    if (!decode_members(reader_of(members, members_size), &install->conf)) {
        raft_configuration_close(&install->conf);
        return "a Raft snapshot has a corrupt member list";
    }
    return NULL;
}

const char *decode_message(const uint8_t *head, uint8_t *payload, struct raft_message *message)
{
    struct reader reader = reader_of(head + HEAD_PREAMBLE_BYTES, get_u64(head + 8));
    const uint8_t version = head[2];
    const uint8_t implied = version == 0 ? VERSION_IMPLIED : version;
    memset(message, 0, sizeof(*message));
    message->type = head[0];
    switch (message->type) {
    case RAFT_APPEND_ENTRIES:
        message->append_entries.version = version;
        return decode_append(&reader, payload, &message->append_entries);
    case RAFT_APPEND_ENTRIES_RESULT:
        message->append_entries_result.version = implied;
        decode_append_result(&reader, &message->append_entries_result);
        break;
    case RAFT_REQUEST_VOTE:
        message->request_vote.version = implied;
        decode_vote(&reader, &message->request_vote);
        break;
    case RAFT_REQUEST_VOTE_RESULT:
        message->request_vote_result.version = implied;
        decode_vote_result(&reader, &message->request_vote_result);
        break;
    case RAFT_INSTALL_SNAPSHOT:
        message->install_snapshot.version = version;
        return decode_install(&reader, payload, &message->install_snapshot);
    case RAFT_TIMEOUT_NOW:
        message->timeout_now.term = read_u64(&reader);
        message->timeout_now.last_log_index = read_u64(&reader);
        message->timeout_now.last_log_term = read_u64(&reader);
        break;
    }
    return NULL;
}

void message_drop(struct raft_message *message)
{
    if (message->type == RAFT_INSTALL_SNAPSHOT) {
        raft_configuration_close(&message->install_snapshot.conf);
        raft_free(message->install_snapshot.data.base);
    } else if (message->type == RAFT_APPEND_ENTRIES && message->append_entries.n_entries > 0) {
        raft_free(message->append_entries.entries[0].batch); /* one piece for all of them */
        raft_free(message->append_entries.entries);
    }
}

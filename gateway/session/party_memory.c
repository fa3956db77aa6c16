/*
 * Keeps the responses of all workers within one budget. Above three quarters of it, the largest
 * holders get `overloaded` instead of further responses. Events and the results of writes cannot be
 * rejected, so above the whole budget these holders lose connections.
 */
#include "gateway/session/login.h"

static uint64_t node_bytes(const struct gateway_worker *worker)
{
    return (uint64_t)atomic_load(&worker->memory->total) * RESPONSE_UNIT_BYTES;
}

/* Small delegates can be many, so far above the budget only their group counts. */
static bool is_minor(const struct session *session)
{
    struct response_memory *memory = session->worker->memory;
    return shares_is_minor(&memory->shares, session->party->slot, 0) ||
           (session->delegate != NULL &&
            node_bytes(session->worker) <= session->worker->unsent_bytes_max / 4 * 5 &&
            shares_is_minor(&memory->delegates, session->delegate->slot, 0));
}

uint64_t responses_count(struct session *session)
{
    const uint64_t bytes = session->dropped ? 0
                                            : session->output.size + session->waiting_bytes +
                                                  stream_held_bytes(session->stream);
    const uint32_t units = (uint32_t)(bytes / RESPONSE_UNIT_BYTES);
    if (units != session->member.held[HOLDING_MEMORY]) {
        party_hold(session, HOLDING_MEMORY, units);
    }
    return bytes;
}

bool responses_excessive(const struct session *session)
{
    const struct gateway_worker *worker = session->worker;
    return node_bytes(worker) > worker->unsent_bytes_max / 4 * 3 && !is_minor(session);
}

bool responses_admit(struct session *session)
{
    const uint64_t bytes = responses_count(session);
    if (!responses_excessive(session)) {
        return true;
    }
    const uint64_t held = shares_held(&session->worker->memory->shares, session->party->slot);
    return (login_is_admin(session) ? bytes : held * RESPONSE_UNIT_BYTES) <= RESPONSE_BYTES_FREE;
}

void responses_drop(struct session *session)
{
    party_report(session, SHORTAGE_MEMORY);
    session_drop(session);
    (void)responses_count(session);
}

void responses_bound(struct gateway_worker *worker)
{
    while (node_bytes(worker) > worker->unsent_bytes_max) {
        struct worker_party *party = party_largest(worker, HOLDING_MEMORY);
        struct session *session =
            party == NULL ? NULL : party_largest_session(party, HOLDING_MEMORY);
        if (session == NULL || is_minor(session)) {
            return; /* the largest holder's connections belong to other workers */
        }
        responses_drop(session);
    }
}

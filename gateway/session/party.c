/* Groups a worker's sessions into parties, and counts what each party holds. */
#include "gateway/session/party.h"

#include "base/check.h"
#include "gateway/session/login.h"

#include <stdlib.h>

void parties_init(struct worker_parties *parties)
{
    list_init(&parties->users);
    for (uint32_t i = 0; i < PARTY_BUCKETS; i++) {
        list_init(&parties->buckets[i]);
    }
    for (uint32_t i = 0; i < PARTY_LANES; i++) {
        list_init(&parties->lanes[i]);
    }
}

/* A party is not freed with its last session, because turns_run may be serving it then. */
void parties_sweep(struct worker_parties *parties)
{
    for (struct list *node = parties->users.next; node != &parties->users;) {
        struct worker_party *party = CONTAINER_OF(node, struct worker_party, node);
        node = node->next;
        if (list_empty(&party->sessions)) {
            list_remove(&party->node);
            list_remove(&party->bucket);
            list_remove(&party->lane);
            free(party);
        }
    }
}

static void party_init(struct worker_party *party, uint64_t user, uint16_t slot)
{
    *party = (struct worker_party){.user = user, .slot = slot};
    list_init(&party->node);
    list_init(&party->bucket);
    list_init(&party->sessions);
    list_init(&party->lane);
    list_init(&party->waiting);
}

/* NULL: no memory. */
static struct worker_party *party_of_user(struct worker_parties *parties, uint64_t user)
{
    struct list *bucket = &parties->buckets[user % PARTY_BUCKETS];
    LIST_FOREACH(node, bucket)
    {
        struct worker_party *party = CONTAINER_OF(node, struct worker_party, bucket);
        if (party->user == user) {
            return party;
        }
    }
    struct worker_party *party = malloc(sizeof *party);
    if (party != NULL) {
        party_init(party, user, share_slot_of_user(user > USER_LOCAL ? 0 : user));
        list_push(bucket, &party->bucket);
        list_push(&parties->users, &party->node);
    }
    return party;
}

void party_hold(struct session *session, enum holding holding, uint32_t amount)
{
    struct worker_party *party = session->party;
    struct response_memory *memory = session->worker->memory;
    const uint32_t before = session->member.held[holding];
    session->member.held[holding] = amount;
    party->held[holding] = party->held[holding] - before + amount;
    if (holding == HOLDING_MEMORY && amount > before) {
        atomic_fetch_add(&memory->total, amount - before);
        shares_take(&memory->shares, party->slot, amount - before);
    } else if (holding == HOLDING_MEMORY && amount < before) {
        atomic_fetch_sub(&memory->total, before - amount);
        shares_give_back(&memory->shares, party->slot, before - amount);
    }
}

void party_enter(struct session *session, int fd)
{
    session->party = &session->member.own;
    party_init(session->party, 0, share_slot_of_connection((uint32_t)fd));
    list_init(&session->member.node);
    list_push(&session->party->sessions, &session->member.node);
    party_hold(session, HOLDING_CONNECTIONS, session->refused ? 0 : 1);
}

void party_leave(struct session *session)
{
    for (uint32_t i = 0; i < HOLDINGS; i++) {
        party_hold(session, (enum holding)i, 0);
    }
    list_remove(&session->member.node);
    list_remove(&session->member.own.lane);
    list_remove(&session->scanning);
}

void party_update(struct session *session)
{
    const uint64_t user = login_principal(session);
    if (user == session->party->user) {
        return;
    }
    struct worker_party *party = user == 0 ? NULL : party_of_user(&session->worker->parties, user);
    const struct party_member before = session->member;
    const bool waits = !list_empty(&session->scanning);
    party_leave(session);
    session->party = party != NULL ? party : &session->member.own;
    list_push(&session->party->sessions, &session->member.node);
    for (uint32_t i = 0; i < HOLDINGS; i++) {
        party_hold(session, (enum holding)i, before.held[i]);
    }
    if (waits) {
        turn_wait(session);
    }
}

static struct worker_party *larger(struct worker_party *best, struct worker_party *party,
                                   enum holding holding)
{
    return party->held[holding] > (best == NULL ? 0 : best->held[holding]) ? party : best;
}

struct worker_party *party_largest_user(struct gateway_worker *worker, enum holding holding)
{
    struct worker_party *best = NULL;
    LIST_FOREACH(node, &worker->parties.users)
    {
        best = larger(best, CONTAINER_OF(node, struct worker_party, node), holding);
    }
    return best;
}

struct worker_party *party_largest(struct gateway_worker *worker, enum holding holding)
{
    struct worker_party *best = NULL;
    LIST_FOREACH(node, &worker->sessions)
    {
        best = larger(best, CONTAINER_OF(node, struct session, node)->party, holding);
    }
    return best;
}

struct session *party_largest_session(struct worker_party *party, enum holding holding)
{
    assert(!list_empty(&party->sessions));
    struct session *best = CONTAINER_OF(party->sessions.next, struct session, member.node);
    LIST_FOREACH(node, &party->sessions)
    {
        struct session *session = CONTAINER_OF(node, struct session, member.node);
        best = session->member.held[holding] > best->member.held[holding] ? session : best;
    }
    return best;
}

/* With a difference of one, two parties would take the same place from each other for ever. */
bool party_gives_way(const struct worker_party *holder, const struct session *session,
                     enum holding holding)
{
    return holder != NULL &&
           (holder->held[holding] > session->party->held[holding] + 1 || login_is_admin(session));
}

void party_report(const struct session *session, enum shortage shortage)
{
    const struct gateway_backend *backend = &session->worker->options->backend;
    if (backend->shortage != NULL) {
        backend->shortage(backend->data, shortage, session->party->user,
                          stream_peer_address(session->stream));
    }
}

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

static bool is_active(const struct activity *activity)
{
    for (uint32_t i = 0; i < USAGE_SWEEPS; i++) {
        if (activity->requests[i] > 0 || activity->rejections[i] > 0) {
            return true;
        }
    }
    return false;
}

/* A party is not freed with its last session, because turns_run may be serving it then. */
void parties_sweep(struct worker_parties *parties, bool ends)
{
    for (struct list *node = parties->users.next; node != &parties->users;) {
        struct worker_party *party = CONTAINER_OF(node, struct worker_party, node);
        node = node->next;
        if (party->sessions_count == 0 && (ends || !is_active(&party->activity))) {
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
    list_init(&party->light);
}

/* NULL: no memory. */
static struct worker_party *party_of_user(struct worker_parties *parties, uint64_t user,
                                          bool is_delegate)
{
    struct list *bucket = &parties->buckets[user % PARTY_BUCKETS];
    LIST_FOREACH(node, bucket)
    {
        struct worker_party *party = CONTAINER_OF(node, struct worker_party, bucket);
        if (party->user == user && party->is_delegate == is_delegate) {
            return party;
        }
    }
    struct worker_party *party = malloc(sizeof *party);
    if (party != NULL) {
        party_init(party, user,
                   (user & CLIENT_DELEGATES) != 0
                       ? share_slot_of_delegates(user & ~CLIENT_DELEGATES)
                       : share_slot_of_user(user > USER_LOCAL && !is_delegate ? 0 : user));
        party->is_delegate = is_delegate;
        list_push(bucket, &party->bucket);
        list_push(&parties->users, &party->node);
    }
    return party;
}

static void shares_change(struct shares *shares, uint16_t slot, uint32_t before, uint32_t amount)
{
    if (amount > before) {
        shares_take(shares, slot, amount - before);
    } else {
        shares_give_back(shares, slot, before - amount);
    }
}

void party_hold(struct session *session, enum holding holding, uint32_t amount)
{
    struct worker_party *delegate = session->delegate;
    struct response_memory *memory = session->worker->memory;
    const uint32_t before = session->member.held[holding];
    session->member.held[holding] = amount;
    session->party->held[holding] += amount - before;
    if (delegate != NULL) {
        delegate->held[holding] += amount - before;
    }
    if (holding == HOLDING_INPUT) {
        session->worker->input_units += amount - before;
    }
    if (holding != HOLDING_MEMORY || amount == before) {
        return;
    }
    atomic_fetch_add(&memory->total, amount - before);
    shares_change(&memory->shares, session->party->slot, before, amount);
    if (delegate != NULL) {
        shares_change(&memory->delegates, delegate->slot, before, amount);
    }
}

static void party_join(struct session *session, struct worker_party *party,
                       struct worker_party *delegate)
{
    session->party = party;
    session->delegate = delegate;
    list_push(&party->sessions, &session->member.node);
    party->sessions_count++;
    if (delegate != NULL) {
        delegate->sessions_count++;
    }
}

void party_enter(struct session *session, int fd)
{
    party_init(&session->member.own, 0, share_slot_of_connection((uint32_t)fd));
    list_init(&session->member.node);
    party_join(session, &session->member.own, NULL);
    party_hold(session, HOLDING_CONNECTIONS, session->refused ? 0 : 1);
}

void party_leave(struct session *session)
{
    for (uint32_t i = 0; i < HOLDINGS; i++) {
        party_hold(session, (enum holding)i, 0);
    }
    session->party->sessions_count--;
    if (session->delegate != NULL) {
        session->delegate->sessions_count--;
    }
    list_remove(&session->member.node);
    list_remove(&session->member.own.lane);
    list_remove(&session->scanning);
}

/* The session's user, or its connection if it has none. */
static struct worker_party *person_of(const struct session *session)
{
    return session->delegate != NULL ? session->delegate : session->party;
}

void party_update(struct session *session)
{
    struct worker_parties *parties = &session->worker->parties;
    const uint64_t user = login_user(session);
    const uint64_t client = login_client(session);
    if (client == session->party->user && user == person_of(session)->user) {
        return;
    }
    struct worker_party *party = client == 0 ? NULL : party_of_user(parties, client, false);
    const struct party_member before = session->member;
    const bool waits = !list_empty(&session->scanning);
    party_leave(session);
    party_join(session, party != NULL ? party : &session->member.own,
               party != NULL && user != client ? party_of_user(parties, user, true) : NULL);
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
    return !party->is_delegate && party->held[holding] > (best == NULL ? 0 : best->held[holding])
               ? party
               : best;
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

/* Orders by what the session's user holds, then by what the session holds and can give up. */
static uint64_t session_rank(const struct session *session, enum holding holding)
{
    const uint64_t own = session->member.held[holding];
    /* A connection without a request in flight loses nothing when it is closed. */
    const bool is_idle = holding == HOLDING_CONNECTIONS && session->requests_count == 0;
    return own == 0 ? 0 : (uint64_t)person_of(session)->held[holding] << 32 | (own + is_idle);
}

struct session *party_largest_session(struct worker_party *party, enum holding holding)
{
    assert(!list_empty(&party->sessions));
    struct session *best = CONTAINER_OF(party->sessions.next, struct session, member.node);
    LIST_FOREACH(node, &party->sessions)
    {
        struct session *session = CONTAINER_OF(node, struct session, member.node);
        best = session_rank(session, holding) > session_rank(best, holding) ? session : best;
    }
    return best;
}

/* With a difference of one, two parties would take the same place from each other for ever. */
struct session *party_giving_way(struct worker_party *largest, const struct session *session,
                                 enum holding holding)
{
    if (largest != NULL &&
        (largest->held[holding] > session->party->held[holding] + 1 || login_is_admin(session))) {
        return party_largest_session(largest, holding);
    }
    if (session->delegate == NULL) {
        return NULL;
    }
    struct session *other = party_largest_session(session->party, holding);
    return person_of(other)->held[holding] > session->delegate->held[holding] + 1 ? other : NULL;
}

static struct activity *activity_of(const struct session *session)
{
    return session->party->user != 0 ? &session->party->activity
                                     : &session->worker->parties.keyless;
}

void party_count_request(const struct session *session)
{
    activity_of(session)->requests[0]++;
    if (session->delegate != NULL) {
        session->delegate->activity.requests[0]++;
    }
}

/* Did the session's delegate cause this by itself, rather than its group as a whole? */
static bool delegate_is_cause(const struct session *session, enum shortage shortage)
{
    static const enum holding holdings[SHORTAGES] = {[SHORTAGE_FEEDS] = HOLDING_FEEDS,
                                                     [SHORTAGE_CONNECTIONS] = HOLDING_CONNECTIONS,
                                                     [SHORTAGE_MEMORY] = HOLDING_MEMORY,
                                                     [SHORTAGE_INPUT] = HOLDING_INPUT};
    const struct worker_party *delegate = session->delegate;
    if (shortage <= SHORTAGE_WRITES) {
        return shortage <= SHORTAGE_WINDOW || 2 * delegate->busy_ns > session->party->busy_ns;
    }
    return 2 * delegate->held[holdings[shortage]] > session->party->held[holdings[shortage]];
}

void party_report(const struct session *session, enum shortage shortage)
{
    const struct gateway_backend *backend = &session->worker->options->backend;
    const uint32_t rejected = shortage != SHORTAGE_TIME ? 1 : 0;
    uint64_t user = session->party->user;
    activity_of(session)->rejections[0] += rejected;
    if (session->delegate != NULL) {
        session->delegate->activity.rejections[0] += rejected;
        user = delegate_is_cause(session, shortage) ? session->delegate->user : user;
    }
    if (backend->shortage != NULL) {
        backend->shortage(backend->data, shortage, user, stream_peer_address(session->stream));
    }
}

/*
 * Shares a worker's time. In one turn of the loop, each party may spend WORKER_SCAN_TURN_US on
 * requests and responses, and all parties together as much on scans. Further work waits in one of
 * two lanes. A party starts in LANE_NEW, which is served first, and moves to LANE_BUSY if it needs
 * more than one turn. Parties rotate within a lane, and sessions within a party. Within a group,
 * the sessions of delegates that have used little of its time go first.
 */
#include "gateway/session/session.h"

enum { LIGHT_PART = 8 }; /* a delegate with less than this part of its group's time is light */

static const uint64_t TURN_NS = WORKER_SCAN_TURN_US * UINT64_C(1000);

bool turn_allows(const struct session *session, bool scans)
{
    const struct gateway_worker *worker = session->worker;
    const struct worker_party *party = session->party;
    if (scans && worker->scanned_ns >= TURN_NS) {
        return false;
    }
    const bool shared = worker->now_ms < worker->parties.shared_ms;
    /* A node that stops must get its last responses out. */
    return party->turn != worker->parties.turn ||
           party->spent_ns < (shared ? TURN_NS : WORKER_LONE_TURN_US * UINT64_C(1000)) ||
           atomic_load(&worker->draining);
}

void turn_charge(struct session *session, bool scanned)
{
    struct worker_parties *parties = &session->worker->parties;
    struct worker_party *party = session->party;
    const uint64_t now_ns = clock_monotonic_ns(session->worker->options->clock);
    const uint64_t spent_ns = now_ns - parties->charged_ns;
    parties->charged_ns = now_ns;
    if (party->slot != parties->last_slot) {
        parties->last_slot = party->slot;
        parties->shared_ms = session->worker->now_ms + WORKER_SHARED_MS;
    }
    if (party->turn != parties->turn) {
        party->turn = parties->turn;
        party->spent_ns = 0;
    }
    party->spent_ns += scanned ? 0 : spent_ns; /* a user's export must not delay its payments */
    party->busy_ns += spent_ns;
    if (session->delegate != NULL) {
        session->delegate->busy_ns += spent_ns;
    }
}

void turn_wait(struct session *session)
{
    struct worker_parties *parties = &session->worker->parties;
    struct worker_party *party = session->party;
    if (!list_empty(&session->scanning)) {
        return;
    }
    const bool is_light =
        session->delegate != NULL && session->delegate->busy_ns < party->busy_ns / LIGHT_PART;
    list_push(is_light ? &party->light : &party->waiting, &session->scanning);
    if (party != parties->served && list_empty(&party->lane)) {
        parties->contended = parties->contended || !list_empty(&parties->lanes[LANE_BUSY]);
        list_push(&parties->lanes[turn_allows(session, false) ? LANE_NEW : LANE_BUSY],
                  &party->lane);
        worker_wake(session->worker);
    }
}

/* Those that were not served stay ahead of those that were. */
static void unserved_return(struct list *queue, struct list *unserved)
{
    list_move_all(unserved, queue);
    list_move_all(queue, unserved);
}

/* False: the party's turn is over. */
static bool sessions_serve(struct gateway_worker *worker, struct list *waiting)
{
    struct list sessions;
    bool goes_on = true;
    list_init(&sessions);
    list_move_all(&sessions, waiting);
    for (struct list *node; goes_on && (node = list_pop(&sessions)) != NULL;) {
        struct session *session = CONTAINER_OF(node, struct session, scanning);
        session_pump(session);
        goes_on = turn_allows(session, !atomic_load(&worker->draining));
    }
    unserved_return(waiting, &sessions);
    return goes_on;
}

static void party_serve(struct gateway_worker *worker, struct worker_party *party)
{
    worker->parties.served = party;
    if (sessions_serve(worker, &party->light)) {
        (void)sessions_serve(worker, &party->waiting);
    }
    worker->parties.served = NULL;
    if (!list_empty(&party->light) || !list_empty(&party->waiting)) {
        list_push(&worker->parties.lanes[LANE_BUSY], &party->lane);
    }
}

static void lane_serve(struct gateway_worker *worker, struct list *lane)
{
    const uint64_t end_ns = worker->parties.charged_ns + TURN_NS;
    if (!list_empty(lane)) {
        worker->scanned_ns = 0;
    }
    while (!list_empty(lane) &&
           (worker->parties.charged_ns < end_ns || atomic_load(&worker->draining))) {
        struct worker_party *party = CONTAINER_OF(lane->next, struct worker_party, lane);
        list_remove(&party->lane);
        party_serve(worker, party);
    }
}

void turns_run(struct gateway_worker *worker)
{
    struct worker_parties *parties = &worker->parties;
    struct list due[PARTY_LANES];
    parties->turn++;
    worker->scanned_ns = 0;
    for (uint32_t i = 0; i < PARTY_LANES; i++) {
        list_init(&due[i]);
        list_move_all(&due[i], &parties->lanes[i]);
    }
    for (uint32_t i = 0; i < PARTY_LANES; i++) {
        lane_serve(worker, &due[i]);
        unserved_return(&parties->lanes[i], &due[i]);
    }
    if (!list_empty(&parties->lanes[LANE_NEW]) || !list_empty(&parties->lanes[LANE_BUSY])) {
        worker_wake(worker);
    }
}

static struct session *busiest_session(const struct worker_party *party)
{
    struct session *best = CONTAINER_OF(party->sessions.next, struct session, member.node);
    LIST_FOREACH(node, &party->sessions)
    {
        struct session *session = CONTAINER_OF(node, struct session, member.node);
        if (session->delegate != NULL &&
            (best->delegate == NULL || session->delegate->busy_ns > best->delegate->busy_ns)) {
            best = session;
        }
    }
    return best;
}

void turns_sweep(struct gateway_worker *worker)
{
    const uint64_t half_ns = worker->times->sweep_ms * UINT64_C(1000000) / 2;
    LIST_FOREACH(node, &worker->sessions)
    {
        struct session *session = CONTAINER_OF(node, struct session, node);
        if (worker->parties.contended && session->party->busy_ns > half_ns) {
            party_report(busiest_session(session->party), SHORTAGE_TIME);
        }
        session->party->busy_ns = 0;
        if (session->delegate != NULL) {
            session->delegate->busy_ns = 0;
        }
    }
    worker->parties.contended = false;
}

/*
 * All feeds of a worker are looked at together, a few milliseconds after the ledger has told
 * something new. Subscriptions that stand at the same seq are read for once: an event is found and
 * written once, and copied to all that want it. One read is for so many patterns, and its copying
 * ends with the turn. Who is behind is read for by one worker at a time, so that a thousand readers
 * of the whole past leave the processors to payments.
 *
 * A client that takes its events slowly is not read for until it has; nothing is kept for it but a
 * cursor. One that takes nothing at all is closed, as every other (session_sweep.c).
 */
#include "gateway/events/feed.h"

#include "base/check.h"
#include "base/mutant.h"
#include "base/system/process.h"
#include "gateway/events/feed_share.h"
#include "gateway/events/feed_write.h"
#include "gateway/session/exchange.h"
#include "gateway/session/login.h"
#include "gateway/session/worker_scan.h"
#include "ledger/rules/sight.h"

#include <stdlib.h>

/* One look at all feeds of a worker. */
struct turn {
    struct gateway_worker *worker;
    uint64_t told_seq; /* all are brought up to there, so that they meet */
    uint64_t now_ns;
    bool past; /* it is at those who are far behind */
    bool bulk; /* it is at the feeds of users that have very many */
};

static struct list *turn_feeds(const struct turn *turn)
{
    return &turn->worker->feeds[turn->past][turn->bulk];
}

/* ---- an event.list that waits --------------------------------------------------------------- */

/* Scans on from where the call has come to. True: there is no event for it, as far as it looked. */
static bool finds_nothing(struct call *call, struct event_cursor *after)
{
    struct answer_head head;
    buffer_clear(&call->answer);
    worker_scan_call(call);
    struct reader reader = reader_of(call->answer.data, call->answer.size);
    if (call->code != CODE_OK || answer_head_read(&reader, &head) != STATUS_OK ||
        head.code != CODE_OK || head.count > 0 || !event_cursor_read(&reader, after)) {
        return false;
    }
    call->query.has_after = true;
    call->query.after = *after;
    return true;
}

static bool time_is_up(const struct session *session, const struct call *call, uint64_t now_ns)
{
    const uint64_t rest_ns = FEED_REST_MS * UINT64_C(1000000);
    return atomic_load(&session->worker->draining) || session_ending(session) ||
           now_ns + rest_ns >= call->deadline_ns;
}

/* ---- the lists ------------------------------------------------------------------------------ */

void feed_end(struct feed *feed)
{
    struct gateway_worker *worker = feed->session->worker;
    assert(feed->session->feeds_count > 0 && worker->feeds_count > 0);
    list_remove(&feed->node);
    list_remove(&feed->turn);
    party_hold(feed->session, HOLDING_FEEDS, --feed->session->feeds_count);
    worker->feeds_count--;
    metric_add(worker->options->metrics, METRIC_FEEDS, -1);
    if (worker->feeds_count == 0) {
        (void)uv_timer_stop(&worker->feeding);
    }
    free(feed->filter);
    free(feed);
}

static void on_feeding(uv_timer_t *timer);

/* NULL: there are too many, or there is no memory. The call's code says which. */
static struct feed *feed_make(struct session *session, struct call *call)
{
    struct gateway_worker *worker = session->worker;
    if (session->feeds_count >= SESSION_FEEDS_MAX || !feed_make_room(session)) {
        call->code = CODE_TOO_MANY_SUBSCRIPTIONS;
        return NULL;
    }
    struct feed *feed = calloc(1, sizeof *feed);
    if (feed == NULL) {
        call->code = CODE_OVERLOADED;
        return NULL;
    }
    feed->session = session;
    feed->told_ms = worker->now_ms;
    list_init(&feed->node);
    list_init(&feed->turn);
    list_push(&session->feeds, &feed->node);
    list_push(&worker->feeds[true][false], &feed->turn); /* until it is found near */
    if (session->feeds_count++ == 0) {
        stream_bound_unsent(session->stream, FEED_UNSENT_BYTES_MAX);
    }
    party_hold(session, HOLDING_FEEDS, session->feeds_count);
    worker->feeds_count++;
    metric_add(worker->options->metrics, METRIC_FEEDS, 1);
    if (worker->feeds_count == 1) {
        const int result =
            uv_timer_start(&worker->feeding, on_feeding, FEED_PERIOD_MS, FEED_PERIOD_MS);
        assert(result == 0);
    }
    return feed;
}

/* ---- turns ---------------------------------------------------------------------------------- */

/* A call that waited goes on with the answer of its last scan. */
static void call_resume(struct feed *feed)
{
    struct session *session = feed->session;
    struct call *call = feed->call;
    feed_end(feed);
    if (call->code == CODE_OK) {
        call->code = login_refusal(session); /* the key may have ended meanwhile */
    }
    exchange_resume(session, call);
    exchange_pump(session);
}

/* With so much unsent a client is not read for. */
static bool takes_more(const struct session *session)
{
    return session->output.size + stream_write_bytes(session->stream) <= FEED_UNSENT_BYTES_MAX;
}

/* Those with few patterns are not kept to the pace of those with many. */
static bool is_wide(const struct feed *feed)
{
    return feed->filter->accounts_count >= EVENT_PATTERNS_PER_LOOK;
}

/* In the past, a feed that takes all accounts would make the others read every record too. */
static bool takes_all(const struct feed *feed)
{
    return feed->filter->accounts_count == 0 && login_viewer(feed->session) == NULL;
}

/* Gives its patterns; 0: it is not to be read for. */
static uint32_t companion_add(struct gateway_worker *worker, struct feed *feed)
{
    if (!takes_more(feed->session) || login_refusal(feed->session) != CODE_OK) {
        return 0;
    }
    feed->filter->viewer = login_viewer(feed->session);
    write_bytes(&worker->companions, (const void *)&feed, sizeof feed);
    write_bytes(&worker->filters, (const void *)&feed->filter, sizeof feed->filter);
    return event_filter_patterns(feed->filter);
}

/* It, and subscriptions that stand where it does, with their filters in the same order. */
static void companions_find(const struct turn *turn, struct feed *feed)
{
    struct gateway_worker *worker = turn->worker;
    const size_t count_max = turn->past ? FEED_PAST_COMPANIONS_MAX : WORKER_FEEDS_MAX;
    buffer_clear(&worker->companions);
    buffer_clear(&worker->filters);
    uint32_t patterns = companion_add(worker, feed);
    LIST_FOREACH(node, turn_feeds(turn))
    {
        struct feed *other = CONTAINER_OF(node, struct feed, turn);
        if (patterns >= FEED_PATTERNS_MAX || worker->companions.size == count_max * sizeof other) {
            return;
        }
        if (other != feed && other->call == NULL && other->after.seq == feed->after.seq &&
            is_wide(other) == is_wide(feed) &&
            (!turn->past || takes_all(other) == takes_all(feed))) {
            patterns += companion_add(worker, other);
        }
    }
}

static bool viewers_same(const struct user *a, const struct user *b)
{
    return a == NULL || b == NULL ? a == b : a->number == b->number;
}

/* The events of one read, on their way to those whom it was for. */
struct telling {
    struct gateway_worker *worker;
    struct reader reader;
    struct feed *const *feeds;
    size_t feeds_count;
    uint64_t end_ns;
    struct event_cursor told; /* all have got what they want up to there */
};

static void feeds_advance(const struct telling *telling, struct event_cursor cursor)
{
    for (size_t i = 0; i < telling->feeds_count; i++) {
        telling->feeds[i]->after = cursor;
    }
}

/* *whole: it sees the payment that the event names, too. */
static struct feed *taker_read(struct telling *telling, bool *whole)
{
    const uint64_t place = read_varint(&telling->reader);
    assert(!telling->reader.failed && place < 2 * telling->feeds_count);
    *whole = place < telling->feeds_count;
    return telling->feeds[place % telling->feeds_count];
}

/*
 * One event, to those who want it, as each sees it. False: the time is over, and each feed stands
 * where it has come to; one at least has got the event.
 */
static bool event_tell(struct telling *telling)
{
    struct gateway_worker *worker = telling->worker;
    const struct reader begin = telling->reader;
    struct event_shown event;
    enum status status = event_shown_read(&telling->reader, &event);
    assert(status == STATUS_OK); /* it was written a moment ago, by this very thread */
    const struct event_cursor cursor = event_cursor_of(event.seq, event.time_ns, event.code);
    const struct user *veiled_for = NULL;
    struct text members = TEXT("");
    const uint64_t takers = read_varint(&telling->reader);
    uint64_t left = takers;
    bool in_time = true;
    bool whole = false;
    for (; left > 0 && in_time; left--) {
        struct feed *feed = taker_read(telling, &whole);
        const struct user *viewer = feed->filter->viewer;
        if (members.size == 0 || !viewers_same(viewer, veiled_for)) {
            struct reader again = begin;
            status = veiled_for != NULL ? event_shown_read(&again, &event) : STATUS_OK;
            assert(status == STATUS_OK);
            sight_veil_event(viewer, whole ? SIGHT_WHOLE : SIGHT_ALONE, &event);
            members = feed_event_render(worker, &event);
            veiled_for = viewer;
        }
        feed->told_ms = worker->now_ms;
        feed_event_write(feed, &cursor, members);
        in_time = clock_monotonic_ns(worker->options->clock) < telling->end_ns;
    }
    metric_add(worker->options->metrics, METRIC_EVENTS_SENT, (int64_t)(takers - left));
    if (!in_time) {
        feeds_advance(telling, cursor);
    }
    for (; left > 0; left--) {
        taker_read(telling, &whole)->after = telling->told;
    }
    telling->told = cursor;
    return in_time;
}

/* Tells the answer of a read. Gives the seq that the foremost has come to; 0: none. */
static uint64_t events_tell(struct telling *telling)
{
    struct answer_head head = {0};
    const enum status status = answer_head_read(&telling->reader, &head);
    assert(status == STATUS_OK);
    if (head.code != CODE_OK) {
        return 0; /* what was told from memory stands in the file in a moment */
    }
    for (uint32_t i = 0; i < head.count; i++) {
        if (!event_tell(telling)) {
            return telling->told.seq;
        }
    }
    const bool read = event_cursor_read(&telling->reader, &telling->told);
    assert(read);
    feeds_advance(telling, telling->told);
    return telling->told.seq;
}

/* Reads on for this one and its companions, who have had their turn with that. As events_tell. */
static uint64_t subscriptions_read(const struct turn *turn, struct feed *first)
{
    struct gateway_worker *worker = turn->worker;
    companions_find(turn, first);
    struct feed *const *feeds = (struct feed *const *)(const void *)worker->companions.data;
    const size_t count = worker->companions.size / sizeof *feeds;
    if (count == 0 || worker->companions.failed || worker->filters.failed) {
        return 0;
    }
    for (size_t i = 0; i < count; i++) {
        list_remove(&feeds[i]->turn);
        list_push(turn_feeds(turn), &feeds[i]->turn);
    }
    const struct query query = {
        .kind = QUERY_EVENT_LIST,
        .limit = turn->past ? FEED_PAST_EVENTS_MAX : LIST_ITEMS_MAX,
        .oldest_first = true,
        .live = true,
        .until_seq = turn->told_seq,
        .catches_up = turn->past,
        .has_after = true,
        .after = first->after,
        .filters = (struct event_filter *const *)(const void *)worker->filters.data,
        .filters_count = (uint32_t)count};
    buffer_clear(&worker->told);
    if (worker_scan(worker, &query, &worker->told) != STATUS_OK) {
        return 0;
    }
    /* What one read gives to a few is little: they are not parted for it. */
    const uint64_t end_ns =
        count <= FEED_PAST_COMPANIONS_MAX
            ? UINT64_MAX
            : clock_monotonic_ns(worker->options->clock) + FEED_TURN_US * UINT64_C(1000);
    struct telling telling = {.worker = worker,
                              .reader = reader_of(worker->told.data, worker->told.size),
                              .feeds = feeds,
                              .feeds_count = count,
                              .end_ns = end_ns,
                              .told = first->after};
    return events_tell(&telling);
}

/* Ends a feed that is over, tells a silent one how far it is, and moves it to where it belongs. */
static void feed_tend(const struct turn *turn, struct feed *feed)
{
    struct gateway_worker *worker = turn->worker;
    const uint64_t near_seqs = turn->past ? FEED_PAST_SEQS : TAIL_RECORDS_MAX;
    const bool past = feed->after.seq + near_seqs < turn->told_seq;
    const bool bulk = feed_is_bulk(feed);
    if (past != turn->past || bulk != turn->bulk) {
        list_remove(&feed->turn);
        list_push(&worker->feeds[past][bulk], &feed->turn);
    }
    if (feed->call != NULL) {
        if (time_is_up(feed->session, feed->call, turn->now_ns)) {
            call_resume(feed);
        }
        return;
    }
    const enum code refusal = atomic_load(&worker->draining)     ? CODE_SHUTTING_DOWN
                              : feed->after.seq < turn->told_seq ? login_refusal(feed->session)
                                                                 : CODE_OK;
    if (refusal != CODE_OK) {
        feed_ended_write(feed, refusal);
        feed_end(feed);
    } else if (worker->now_ms - feed->told_ms >= FEED_PROGRESS_MS && takes_more(feed->session)) {
        feed->told_ms = worker->now_ms;
        feed_progress_write(feed);
    }
}

static void feeds_tend(const struct turn *turn)
{
    struct list left;
    list_init(&left);
    list_move_all(&left, turn_feeds(turn));
    for (struct list *node; (node = list_pop(&left)) != NULL;) {
        list_push(turn_feeds(turn), node);
        feed_tend(turn, CONTAINER_OF(node, struct feed, turn));
    }
}

/* One read for this feed, which may end by it. False: it did not get on. */
static bool feed_read(const struct turn *turn, struct feed *feed)
{
    const uint64_t before = feed->after.seq;
    if (feed->call == NULL) {
        return subscriptions_read(turn, feed) > before;
    }
    feed->call->query.until_seq = turn->told_seq;
    feed->call->query.catches_up = turn->past;
    if (finds_nothing(feed->call, &feed->after)) {
        return feed->after.seq > before;
    }
    call_resume(feed);
    return true;
}

/* A subscriber that is behind must not read on with a key that may have been revoked. */
static bool may_read(const struct gateway_backend *backend)
{
    return backend->access == NULL || !backend->access(backend->data).is_outdated ||
           MUTANT("cut-off-events-flow");
}

/* Round and round, until nobody gets on or the time is over: the next turn goes on from there. */
static void feeds_read(const struct turn *turn, uint64_t end_ns)
{
    struct gateway_worker *worker = turn->worker;
    struct list *feeds = turn_feeds(turn);
    uint64_t stuck_seq = SEQ_MAX; /* what is behind it can't be read at the moment */
    uint32_t left = may_read(&worker->options->backend) ? worker->feeds_count : 0;
    while (left-- > 0 && !list_empty(feeds)) {
        struct list *node = list_pop(feeds);
        struct feed *feed = CONTAINER_OF(node, struct feed, turn);
        const uint64_t seq = feed->after.seq;
        list_push(feeds, node);
        if (seq >= turn->told_seq || seq == stuck_seq ||
            (feed->call == NULL && !takes_more(feed->session))) {
            continue;
        }
        if (feed_read(turn, feed)) {
            left = worker->feeds_count;
        } else {
            stuck_seq = seq;
        }
        if (clock_monotonic_ns(worker->options->clock) >= end_ns) {
            break;
        }
    }
    worker_flush(worker);
}

/* Requests are refused; or payments go on, and this thread has had to give its processor up. */
static bool processors_scarce(const struct turn *turn)
{
    struct gateway_worker *worker = turn->worker;
    const struct gateway_backend *backend = &worker->options->backend;
    const uint64_t preemptions = process_thread_preemptions();
    const bool crowded =
        turn->told_seq != worker->paced_seq && preemptions != worker->paced_preemptions;
    worker->paced_seq = turn->told_seq;
    worker->paced_preemptions = preemptions;
    return crowded || (backend->busy != NULL && backend->busy(backend->data));
}

static void past_read(const struct turn *turn)
{
    struct gateway_worker *worker = turn->worker;
    struct feed_pace alone = {0};
    struct feed_pace *pace = worker->pace != NULL ? worker->pace : &alone;
    if (feed_pace_take(pace, clock_monotonic_ns(worker->options->clock))) {
        const uint64_t end_ns = feed_pace_end_ns(pace, processors_scarce(turn));
        struct turn bulk = *turn;
        bulk.bulk = true;
        feeds_read(turn, end_ns);
        feeds_read(&bulk, end_ns); /* it gets at least one read */
        feed_pace_rest(pace, clock_monotonic_ns(worker->options->clock));
    }
}

static void on_feeding(uv_timer_t *timer)
{
    struct gateway_worker *worker = timer->data;
    const struct gateway_backend *backend = &worker->options->backend;
    if (backend->doubted != NULL && backend->doubted(backend->data)) {
        return; /* a moment later it is cleared, or the node has ended */
    }
    const struct turn present = {.worker = worker,
                                 .told_seq = ledger_told(worker->options->ledger),
                                 .now_ns = clock_monotonic_ns(worker->options->clock)};
    struct turn past = present;
    past.past = true;
    worker_tick(worker);
    worker->scanned_ns = 0;
    struct turn bulk = past;
    bulk.bulk = true;
    feeds_tend(&past);
    feeds_tend(&bulk);
    feeds_tend(&present);
    feeds_read(&present, present.now_ns + FEED_TURN_US * UINT64_C(1000));
    bulk.past = false;
    feeds_tend(&bulk);
    feeds_read(&bulk, present.now_ns + FEED_TURN_US * UINT64_C(1000));
    if (!list_empty(&worker->feeds[true][false]) || !list_empty(&worker->feeds[true][true])) {
        past_read(&past);
    }
}

/* ---- beginnings and ends -------------------------------------------------------------------- */

/* The answer says where it begins; the filter goes over from the call to the feed. */
static void subscribe(struct session *session, struct call *call)
{
    struct answer_head head = {0};
    struct event_cursor begin;
    worker_scan_call(call);
    struct reader reader = reader_of(call->answer.data, call->answer.size);
    if (call->code != CODE_OK || answer_head_read(&reader, &head) != STATUS_OK ||
        head.code != CODE_OK || !event_cursor_read(&reader, &begin)) {
        return; /* the answer says why */
    }
    struct feed *feed = feed_make(session, call);
    if (feed == NULL) {
        return;
    }
    session->subscriptions++;
    feed->after = begin;
    feed->number = session->subscriptions;
    feed->filter = call->filter;
    call->filter = NULL;
    call->rpc.subscription = feed->number;
}

bool feed_begin(struct session *session, struct call *call)
{
    const bool subscribes = call->rpc.has_method && call->rpc.method == METHOD_EVENT_SUBSCRIBE;
    if (call->code != CODE_OK || (!subscribes && !call->rpc.waits)) {
        return false;
    }
    call->kind = CALL_READ; /* its answer is there */
    call->rpc.waits = false;
    if (subscribes) {
        subscribe(session, call);
        return false;
    }
    struct event_cursor after = {0};
    if (!finds_nothing(call, &after) ||
        time_is_up(session, call, clock_monotonic_ns(session->worker->options->clock))) {
        return false;
    }
    struct feed *feed = feed_make(session, call);
    if (feed == NULL) {
        return false;
    }
    feed->after = after;
    feed->call = call;
    call->rpc.waited = true;
    return true;
}

static bool feed_stop(struct session *session, struct call *call)
{
    LIST_FOREACH(node, &session->feeds)
    {
        struct feed *feed = CONTAINER_OF(node, struct feed, node);
        if (feed->call == NULL && feed->number == call->rpc.subscription) {
            call->query.after = feed->after;
            feed_end(feed);
            return true;
        }
    }
    return false;
}

bool feed_allows(struct session *session, struct call *call, struct failure *failure)
{
    if (!call->rpc.has_method) {
        return true;
    }
    if (call->rpc.method == METHOD_EVENT_SUBSCRIBE && session->state != SESSION_WEBSOCKET &&
        session->stream_form == STREAM_NONE) {
        failure_set(failure, CODE_INVALID_REQUEST, "method",
                    "subscriptions require a WebSocket; over HTTP, use GET /v1/events");
        return false;
    }
    if (call->rpc.method == METHOD_EVENT_UNSUBSCRIBE && !feed_stop(session, call)) {
        failure_set(failure, CODE_NOT_FOUND, "subscription",
                    "this connection has no such subscription");
        return false;
    }
    return true;
}

void feeds_drop(struct session *session)
{
    for (struct list *node; (node = session->feeds.next) != &session->feeds;) {
        struct feed *feed = CONTAINER_OF(node, struct feed, node);
        if (feed->call != NULL) {
            list_push(&session->answered, &feed->call->node);
        }
        feed_end(feed);
    }
}

void feeds_open(struct gateway_worker *worker)
{
    const int result = uv_timer_init(&worker->loop, &worker->feeding);
    assert(result == 0);
    worker->feeding.data = worker;
    for (uint32_t past = 0; past < 2; past++) {
        list_init(&worker->feeds[past][false]);
        list_init(&worker->feeds[past][true]);
    }
    buffer_init(&worker->companions, WORKER_FEEDS_MAX * sizeof(struct feed *));
    buffer_init(&worker->filters, WORKER_FEEDS_MAX * sizeof(struct event_filter *));
    buffer_init(&worker->told, ANSWER_BYTES_MAX);
    buffer_init(&worker->notice, ANSWER_BYTES_MAX);
}

void feeds_close(struct gateway_worker *worker)
{
    uv_close((uv_handle_t *)&worker->feeding, NULL);
    buffer_deinit(&worker->companions);
    buffer_deinit(&worker->filters);
    buffer_deinit(&worker->told);
    buffer_deinit(&worker->notice);
}

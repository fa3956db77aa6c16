/* Decides which party's feeds give way. */
#include "gateway/events/feed_share.h"

#include "gateway/events/feed_write.h"
#include "gateway/session/exchange.h"

bool feed_make_room(struct session *session)
{
    struct gateway_worker *worker = session->worker;
    if (worker->feeds_count < worker->feeds_max) {
        return true;
    }
    struct session *holder =
        party_giving_way(party_largest(worker, HOLDING_FEEDS), session, HOLDING_FEEDS);
    if (holder == NULL) {
        party_report(session, SHORTAGE_FEEDS);
        return false;
    }
    struct feed *feed = CONTAINER_OF(holder->feeds.next, struct feed, node);
    party_report(holder, SHORTAGE_FEEDS);
    if (feed->call != NULL) {
        exchange_resume(holder, feed->call); /* an empty page, as at the end of its wait */
        session_dirty(holder);
    } else {
        feed_ended_write(feed, CODE_OVERLOADED);
    }
    feed_end(feed);
    return true;
}

bool feed_is_bulk(const struct feed *feed)
{
    const uint32_t held = feed->session->party->held[HOLDING_FEEDS];
    return held > SESSION_FEEDS_MAX && held > feed->session->worker->feeds_count / FEEDS_BULK_PART;
}

/* How parties (gateway/session/party.h) share a worker's feeds. */
#ifndef GATEWAY_FEED_SHARE_H
#define GATEWAY_FEED_SHARE_H

#include "gateway/events/feed.h"

/* True if the session may have another feed. A full worker ends one of the party that has most. */
bool feed_make_room(struct session *session);

/* True if the feed's party has so many feeds that those of other parties are served first. */
bool feed_is_bulk(const struct feed *feed);

#endif

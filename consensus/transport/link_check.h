/*
 * Finds out whether a link that is up would connect again. An open connection outlives a change of
 * certificates, addresses or firewall rules, so only a new one is evidence.
 *
 * The trial connection completes TLS and sends nothing, which every release ignores silently.
 */
#ifndef CONSENSUS_LINK_CHECK_H
#define CONSENSUS_LINK_CHECK_H

#include "consensus/transport/dial.h"

struct link_check {
    struct endpoint *endpoint;
    struct dial *dial;
    struct stream *stream; /* TLS is up, but the peer may still reject this node's certificate */
    uint64_t due_ms;       /* with a stream, the end of that wait; otherwise the next trial */
    uint32_t failures;     /* in a row */
    enum status result;    /* as consensus_reconnects returns it */
};

/* Abandons a trial in progress, and keeps the result. The next one is due at `due_ms`. */
void link_check_cancel(struct link_check *check, uint64_t due_ms);

/* Begins or ends a trial if that is due. Call it regularly while the link is up. */
void link_check_watch(struct link_check *check, const struct consensus_peer *peer);

#endif

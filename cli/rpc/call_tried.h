/* What a call has found at each address. `nodes` has an entry for each of the options' nodes. */
#ifndef CLI_CALL_TRIED_H
#define CLI_CALL_TRIED_H

#include "cli/rpc/call.h"

/* How the newest attempt at a node ended. */
struct tried {
    bool refused;     /* nobody listens there */
    bool unanswered;  /* it closed the last connection without a response */
    char reason[400]; /* empty: not tried */
};

/* Nobody listens at any of the addresses. */
bool tried_all_refused(const struct client_options *options, const struct tried *nodes);

/* Asks for the reason where a connection was closed without a response. A starting node answers
 * only probes, and a peer port none. */
void tried_probe(const struct client_options *options, struct tried *nodes);

/* Lists the addresses that were tried, each with its reason. */
void tried_write(const struct client_options *options, const struct tried *nodes,
                 char text[CLIENT_REASON_BYTES_MAX]);

#endif

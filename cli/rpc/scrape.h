/*
 * One GET over HTTP: a node's /metrics or /readyz.
 */
#ifndef CLIENT_SCRAPE_H
#define CLIENT_SCRAPE_H

#include "cli/rpc/call.h"

/*
 * Appends the body of /metrics of node `index`. STATUS_TIMEOUT after timeout_ms; other statuses
 * where there is no answer with status 200.
 */
enum status MUST_CHECK scrape_metrics(const struct client_options *client, uint32_t index,
                                      uint32_t timeout_ms, struct buffer *body);

/* Does /readyz of node `index` say "not ready: ..."? If so, `text` gets that line. */
bool scrape_unready(const struct client_options *client, uint32_t index, char *text, size_t size);

/* Whether the port also rejects a client that uses TLS, as a peer port does. Sends no key. */
bool scrape_rejects_tls(const struct client_options *client, uint32_t index);

#endif

/* Fetches a node's /metrics for the load generator. */
#include "cli/rpc/scrape.h"

#include "base/check.h"
#include "gateway/http/http_ask.h"

enum status scrape_metrics(const struct client_options *client, uint32_t index, uint32_t timeout_ms,
                           struct buffer *body)
{
    assert(index < client->nodes_count && timeout_ms > 0);
    const struct client_node *node = &client->nodes[index];
    const struct http_ask ask = {.host = node->host,
                                 .port = node->port,
                                 .tls = client->tls,
                                 .ca_path = client->ca_path,
                                 .timeout_ms = timeout_ms,
                                 .path = "/metrics",
                                 .key = client->key};
    return http_ask(&ask, body);
}

/* Fetches a node's /metrics for the load generator, and its /readyz for messages. */
#include "cli/rpc/scrape.h"

#include "base/check.h"
#include "gateway/http/http_ask.h"

#include <stdio.h>
#include <string.h>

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

bool scrape_unready(const struct client_options *client, uint32_t index, char *text, size_t size)
{
    static const char prefix[] = "not ready: ";
    const struct client_node *node = &client->nodes[index];
    char path[sizeof(node->path) + sizeof("/readyz")];
    (void)snprintf(path, sizeof(path), "%s/readyz", node->path);
    const struct http_ask ask = {.host = node->host,
                                 .port = node->port,
                                 .tls = client->tls,
                                 .ca_path = client->ca_path,
                                 .timeout_ms =
                                     CLIENT_CONNECT_MS / 2, /* it only improves a message */
                                 .path = path,
                                 .expected = 503};
    struct buffer body;
    buffer_init(&body, CLIENT_REASON_BYTES_MAX);
    const bool is_unready = http_ask(&ask, &body) == STATUS_OK && body.size >= sizeof(prefix) &&
                            memcmp(body.data, prefix, sizeof(prefix) - 1) == 0;
    if (is_unready) {
        size_t plain = 0;
        while (plain < body.size && body.data[plain] >= ' ' && body.data[plain] <= '~') {
            plain++;
        }
        (void)snprintf(text, size, "%.*s", (int)plain, (const char *)body.data);
    }
    buffer_deinit(&body);
    return is_unready;
}

bool scrape_rejects_tls(const struct client_options *client, uint32_t index)
{
    const struct http_ask ask = {.host = client->nodes[index].host,
                                 .port = client->nodes[index].port,
                                 .tls = true,
                                 .timeout_ms = CLIENT_CONNECT_MS / 2,
                                 .path = "/livez"};
    struct buffer body;
    buffer_init(&body, CLIENT_REASON_BYTES_MAX);
    const enum status status = http_ask(&ask, &body);
    buffer_deinit(&body);
    return status == STATUS_TLS;
}

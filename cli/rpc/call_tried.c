/* Explains why a call has reached no node. */
#include "cli/rpc/call_tried.h"

#include "base/check.h"
#include "cli/rpc/scrape.h"

#include <stdio.h>

bool tried_all_refused(const struct client_options *options, const struct tried *nodes)
{
    for (uint32_t i = 0; i < options->nodes_count; i++) {
        if (!nodes[i].refused) {
            return false;
        }
    }
    return true;
}

void tried_probe(const struct client_options *options, struct tried *nodes)
{
    for (uint32_t i = 0; i < options->nodes_count; i++) {
        struct tried *tried = &nodes[i];
        if (tried->unanswered &&
            !scrape_unready(options, i, tried->reason, sizeof(tried->reason)) && !options->tls &&
            scrape_rejects_tls(options, i)) {
            (void)snprintf(tried->reason, sizeof(tried->reason),
                           "the other side closed the connection" CONNECTION_PEER_HINT);
        }
    }
}

void tried_write(const struct client_options *options, const struct tried *nodes,
                 char text[CLIENT_REASON_BYTES_MAX])
{
    size_t used = 0;
    text[0] = '\0';
    for (uint32_t i = 0; i < options->nodes_count; i++) {
        const struct client_node *node = &options->nodes[i];
        char address[ADDRESS_TEXT_BYTES];
        address_format(node->host, node->port, address);
        if (nodes[i].reason[0] == '\0') {
            continue;
        }
        int size = snprintf(text + used, CLIENT_REASON_BYTES_MAX - used, "%s%.100s: %s",
                            used > 0 ? "; " : "", address, nodes[i].reason);
        assert(size > 0);
        if ((size_t)size >= CLIENT_REASON_BYTES_MAX - used) {
            break; /* cut: the rest says nothing new */
        }
        used += (size_t)size;
    }
}

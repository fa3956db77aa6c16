/*
 * Who may ask: for which names this node answers, and pages of which origins.
 *
 * A name that an attacker owns can point to this machine for a moment; his page then counts as one
 * of this host, and could pay (DNS rebinding). The browser still says which name it asked for, so
 * that only names which nobody else can own are answered.
 */
#include "gateway/session/route.h"

#include <arpa/inet.h>
#include <string.h>

/* An address of IPv4, or of IPv6 in brackets. */
static bool is_address(struct text name)
{
    char text[INET6_ADDRSTRLEN];
    uint8_t address[sizeof(struct in6_addr)];
    const bool brackets = name.size > 2 && name.data[0] == '[';
    if (brackets) {
        name.data++;
        name.size -= 2;
    }
    if (name.size >= sizeof text) {
        return false;
    }
    memcpy(text, name.data, name.size);
    text[name.size] = '\0';
    return inet_pton(brackets ? AF_INET6 : AF_INET, text, address) == 1;
}

bool route_host_allowed(const struct gateway_options *options, struct text host)
{
    struct text name;
    if (host.data == NULL) {
        return true; /* HTTP/1.0, which no browser speaks */
    }
    if (!http_host_name(host, &name) || name.size == 0) {
        return false;
    }
    if (is_address(name) || http_text_equal(name, "localhost") ||
        (options->name != NULL && http_text_equal(name, options->name))) {
        return true;
    }
    return options->origins != NULL && origins_have_host(options->origins, name);
}

bool route_origin_own(const struct gateway_options *options, struct text origin, struct text host)
{
    return http_origin_matches_host(origin, host, options->tls) &&
           (options->origins == NULL || !origins_rule(options->origins, host));
}

bool route_origin_listed(const struct gateway_options *options, struct text origin)
{
    return options->origins != NULL && origins_have(options->origins, origin);
}

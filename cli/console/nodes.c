/* Reads node addresses and URLs, and decides whether they use TLS and which CA verifies them. */
#include "cli/console/nodes.h"

#include "base/check.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

enum { HTTP_PORT = 80, HTTPS_PORT = 443 };

/* The kinds of URL among the nodes. */
struct schemes {
    bool plain, secure;
};

static bool prefix_take(struct text *text, const char *prefix)
{
    const size_t size = strlen(prefix);
    const bool found = text->size >= size && strncasecmp(text->data, prefix, size) == 0;
    *text = found ? (struct text){text->data + size, text->size - size} : *text;
    return found;
}

/* A proxy may serve the API below a path. "/v1" at its end is optional. */
static bool path_parse(struct text path, struct client_node *node)
{
    while (path.size > 0 && path.data[path.size - 1] == '/') {
        path.size--;
    }
    path.size -= path.size >= 3 && memcmp(path.data + path.size - 3, "/v1", 3) == 0 ? 3 : 0;
    for (size_t i = 0; i < path.size; i++) {
        if (!isgraph((uint8_t)path.data[i]) || path.data[i] == '?' || path.data[i] == '#') {
            return false;
        }
    }
    const int size = snprintf(node->path, sizeof(node->path), "%.*s", (int)path.size, path.data);
    return (size_t)size < sizeof(node->path);
}

static bool node_parse(struct text text, struct client_node *node, struct schemes *schemes)
{
    const bool secure = prefix_take(&text, "https://") || prefix_take(&text, "wss://");
    const bool plain = !secure && (prefix_take(&text, "http://") || prefix_take(&text, "ws://"));
    if (!secure && !plain) {
        return address_parse(text, node->host, &node->port);
    }
    schemes->secure = schemes->secure || secure;
    schemes->plain = schemes->plain || plain;
    const char *slash = memchr(text.data, '/', text.size);
    const size_t size = slash != NULL ? (size_t)(slash - text.data) : text.size;
    char address[ADDRESS_TEXT_BYTES];
    const int written = snprintf(address, sizeof(address), "%.*s:%d", (int)size, text.data,
                                 secure ? HTTPS_PORT : HTTP_PORT);
    return (address_parse((struct text){text.data, size}, node->host, &node->port) ||
            ((size_t)written < sizeof(address) &&
             address_parse(text_of(address), node->host, &node->port))) &&
           path_parse((struct text){text.data + size, text.size - size}, node);
}

/* `source` is how messages introduce the list. */
static enum client_exit list_read(struct console *console, const char *source, const char *list,
                                  struct schemes *schemes)
{
    static const char separators[] = ", \t\r\n";
    struct client_options *options = &console->options;
    if (strchr(list, '@') != NULL || strstr(list, "plk1_") != NULL) {
        return console_usage(console, "%s...: must not contain credentials; set PAYLEDGER_KEY",
                             source);
    }
    const char *at = list + strspn(list, separators);
    do {
        const size_t size = strcspn(at, separators);
        if (options->nodes_count == CLIENT_NODES_MAX ||
            !node_parse((struct text){at, size}, &options->nodes[options->nodes_count], schemes)) {
            return console_usage(console,
                                 "%s%.80s: must be HOST:PORT or an http, https, ws or wss URL, at "
                                 "most %d of them",
                                 source, list, CLIENT_NODES_MAX);
        }
        options->nodes_count++;
        at += size + strspn(at + size, separators);
    } while (*at != '\0');
    return CLIENT_DONE;
}

static const char *variable(const char *name)
{
    const char *value = getenv(name);
    return value != NULL && value[0] != '\0' ? value : NULL;
}

/* The file of the public CAs that this system trusts, or NULL. */
static const char *system_cas(void)
{
    static const char *const paths[] = {"/etc/ssl/certs/ca-certificates.crt",
                                        "/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/cert.pem"};
    const char *path = variable("SSL_CERT_FILE");
    for (size_t i = 0; i < ARRAY_COUNT(paths) && path == NULL; i++) {
        path = access(paths[i], R_OK) == 0 ? paths[i] : NULL;
    }
    return path;
}

static enum client_exit tls_choose(struct console *console, struct schemes schemes)
{
    struct client_options *options = &console->options;
    options->ca_path = args_value(&console->args, "--ca", 0);
    options->tls = schemes.secure || options->ca_path != NULL || args_has(&console->args, "--tls");
    if (schemes.plain) {
        return options->tls ? console_usage(console, "an http or ws URL cannot be used with --ca, "
                                                     "--tls, or an https or wss URL")
                            : CLIENT_DONE;
    }
    if (options->ca_path == NULL) {
        options->plain_hint = schemes.secure ? CONNECTION_PLAIN_HINT("use an http or ws URL")
                                             : CONNECTION_PLAIN_HINT("unset PAYLEDGER_CA");
    } else if (schemes.secure) {
        options->plain_hint = CONNECTION_PLAIN_HINT("use an http or ws URL, and omit --ca");
    }
    options->ca_path = options->ca_path != NULL ? options->ca_path : variable("PAYLEDGER_CA");
    options->ca_path = options->ca_path == NULL && schemes.secure ? system_cas() : options->ca_path;
    if (options->tls && options->ca_path == NULL) {
        return console_usage(console,
                             "%s: needs --ca FILE, the CA certificate that signed the node "
                             "certificates (pki/ca.pem), to verify the nodes",
                             schemes.secure ? "an https or wss URL" : "--tls");
    }
    options->tls = options->ca_path != NULL;
    return CLIENT_DONE;
}

enum client_exit nodes_read(struct console *console)
{
    static const char fallback[] = "127.0.0.1:2346,127.0.0.1:2347,127.0.0.1:2348";
    struct schemes schemes = {false, false};
    enum client_exit end = CLIENT_DONE;
    for (uint32_t i = 0; end == CLIENT_DONE && args_value(&console->args, "--node", i) != NULL;
         i++) {
        end = list_read(console, "--node ", args_value(&console->args, "--node", i), &schemes);
    }
    if (end == CLIENT_DONE && console->options.nodes_count == 0) {
        const char *list = variable("PAYLEDGER_NODES");
        end = list_read(console, "PAYLEDGER_NODES=", list != NULL ? list : fallback, &schemes);
    }
    return end == CLIENT_DONE ? tls_choose(console, schemes) : end;
}

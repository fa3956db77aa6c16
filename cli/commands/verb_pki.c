/* pki init, add, renew and revoke: certificates for a cluster. */
#include "base/check.h"
#include "base/net/certificate.h"
#include "base/net/tls.h"
#include "cli/commands/verbs.h"

#include <dirent.h>
#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { PKI_HOSTS_MAX = CERTIFICATE_HOSTS_MAX };

/* Where the documentation keeps the certificates in use. */
#define PKI_CURRENT "pki"

struct pki {
    const char *dir;
    uint64_t nodes_count;
    bool replaces; /* a new CA for the nodes and names in PKI_CURRENT */
};

static bool is_current_node(uint64_t node)
{
    char path[64];
    (void)snprintf(path, sizeof(path), PKI_CURRENT "/node%llu.pem", (unsigned long long)node);
    if (access(path, R_OK) == 0) {
        return true;
    }
    (void)snprintf(path, sizeof(path), PKI_CURRENT "/node%llu.pem.revoked",
                   (unsigned long long)node);
    return access(path, R_OK) == 0;
}

/* The node of "3=shop.example", and its name; false where it is something else. */
static bool host_split(const struct pki *pki, const char *host, uint64_t *node, const char **name)
{
    char id[16];
    const char *equals = strchr(host, '=');
    if (equals == NULL || equals == host || equals[1] == '\0' ||
        (size_t)(equals - host) >= sizeof(id) || strlen(equals + 1) > HOST_BYTES_MAX) {
        return false;
    }
    memcpy(id, host, (size_t)(equals - host));
    id[equals - host] = '\0';
    *name = equals + 1;
    return number_parse(id, pki->nodes_count, node) && *node > 0;
}

/* The names given for one node. */
static enum client_exit hosts_of(struct console *console, const struct pki *pki, uint64_t node,
                                 const char *hosts[PKI_HOSTS_MAX], uint32_t *count)
{
    *count = 0;
    for (uint32_t i = 0; args_value(&console->args, "--host", i) != NULL; i++) {
        const char *host = args_value(&console->args, "--host", i);
        uint64_t id = 0;
        const char *name = NULL;
        if (!host_split(pki, host, &id, &name)) {
            return console_usage(console, "--host %.80s: must be ID=NAME with an ID from 1 to %llu",
                                 host, (unsigned long long)pki->nodes_count);
        }
        if (id != node) {
            continue;
        }
        if (*count == PKI_HOSTS_MAX) {
            return console_usage(console, "--host %.80s: more than %d names for node %llu", host,
                                 PKI_HOSTS_MAX, (unsigned long long)node);
        }
        hosts[*count] = name;
        *count += 1;
    }
    return CLIENT_DONE;
}

static enum client_exit pki_read(struct console *console, struct pki *pki)
{
    char error[ARGS_ERROR_BYTES];
    pki->dir = args_value(&console->args, "--dir", 0);
    pki->replaces = !args_has(&console->args, "--nodes");
    if (!pki->replaces && args_number(&console->args, "--nodes", 0, 1, NODE_ID_MAX,
                                      &pki->nodes_count, error) != STATUS_OK) {
        return console_usage(console, "%s", error);
    }
    for (uint64_t node = 1; pki->replaces && node <= NODE_ID_MAX; node++) {
        pki->nodes_count = is_current_node(node) ? node : pki->nodes_count;
    }
    if (pki->dir == NULL || pki->dir[0] == '\0' || pki->nodes_count == 0) {
        return console_usage(console,
                             "--dir and --nodes are required. To replace the CA in ./" PKI_CURRENT
                             " for the same nodes and names, omit --nodes");
    }
    /* All arguments are checked before the first file is written. */
    for (uint64_t node = 1; node <= pki->nodes_count; node++) {
        const char *hosts[PKI_HOSTS_MAX];
        uint32_t count = 0;
        enum client_exit end = hosts_of(console, pki, node, hosts, &count);
        if (end != CLIENT_DONE) {
            return end;
        }
    }
    return CLIENT_DONE;
}

/* A certificate is good only as long as its CA is. */
static void ca_end_warn(struct console *console, const char *dir, uint64_t node)
{
    char ca[PATH_BYTES_MAX];
    char cert[PATH_BYTES_MAX];
    char key[PATH_BYTES_MAX];
    (void)snprintf(ca, sizeof(ca), "%s/ca.pem", dir);
    (void)snprintf(cert, sizeof(cert), "%s/node%llu.pem", dir, (unsigned long long)node);
    (void)snprintf(key, sizeof(key), "%s/node%llu.key", dir, (unsigned long long)node);
    const struct tls_options options = {.ca_path = ca, .cert_path = cert, .key_path = key};
    struct tls_context *context = NULL;
    if (tls_context_open(&context, &options, NULL, 0) != STATUS_OK) {
        return;
    }
    const struct tls_ends ends = tls_context_ends(context);
    tls_context_close(context);
    if (ends.ca_s > 0 && ends.ca_s < ends.own_s) {
        char end[TIME_TEXT_BYTES];
        time_format(ends.ca_s * 1000000000, end);
        (void)console_fail(
            console, "warning: %s is valid only until %.10s, when its CA ends: see " TLS_CA_REMEDY,
            cert, end);
    }
}

enum client_exit pki_add_run(struct console *console)
{
    struct pki pki = {.dir = args_value(&console->args, "--dir", 0), .nodes_count = NODE_ID_MAX};
    const char *nodes = args_value(&console->args, "--nodes", 0);
    if (pki.dir == NULL || pki.dir[0] == '\0' || nodes == NULL) {
        return console_usage(console, "--dir and --nodes are required");
    }
    char text[8 * NODES_MAX];
    (void)snprintf(text, sizeof(text), "%s", nodes);
    char *rest = NULL;
    uint32_t made = 0;
    for (char *word = strtok_r(text, ",", &rest); word != NULL; word = strtok_r(NULL, ",", &rest)) {
        uint64_t node = 0;
        const char *hosts[PKI_HOSTS_MAX];
        uint32_t count = 0;
        char error[1024] = "";
        if (strlen(nodes) >= sizeof(text) || !number_parse(word, NODE_ID_MAX, &node) || node == 0) {
            return console_usage(console, "--nodes %.80s: must be node numbers, such as 4,5",
                                 nodes);
        }
        const enum client_exit end = hosts_of(console, &pki, node, hosts, &count);
        if (end != CLIENT_DONE) {
            return end;
        }
        if (certificate_make_node(pki.dir, (uint32_t)node, hosts, count, error, sizeof(error)) !=
            STATUS_OK) {
            (void)console_fail(console, "%s", error);
            return CLIENT_REFUSED;
        }
        (void)fprintf(console->out, "made %s/node%llu.pem\n", pki.dir, (unsigned long long)node);
        ca_end_warn(console, pki.dir, node);
        made++;
    }
    return made > 0 ? CLIENT_DONE : console_usage(console, "--nodes: must be node numbers");
}

enum client_exit pki_init_run(struct console *console)
{
    struct pki pki = {.nodes_count = 0};
    char error[1024] = "";
    enum client_exit end = pki_read(console, &pki);
    if (end != CLIENT_DONE) {
        return end;
    }
    if (mkdir(pki.dir, 0700) != 0 && errno != EEXIST) {
        return console_fail(console, "%s: %s", pki.dir, strerror(errno));
    }
    enum status status = certificate_make_ca(pki.dir, error, sizeof(error));
    for (uint64_t node = 1; node <= pki.nodes_count && status == STATUS_OK; node++) {
        const char *hosts[PKI_HOSTS_MAX];
        uint32_t count = 0;
        end = hosts_of(console, &pki, node, hosts, &count);
        assert(end == CLIENT_DONE);
        if (!pki.replaces || is_current_node(node)) {
            status = certificate_make_node_like(pki.dir, pki.replaces ? PKI_CURRENT : pki.dir,
                                                (uint32_t)node, hosts, count, error, sizeof(error));
        }
    }
    if (status != STATUS_OK) {
        (void)console_fail(console, "%s", error);
        return CLIENT_REFUSED;
    }
    if (pki.replaces) {
        (void)fprintf(console->out,
                      "made %s/ca.pem and certificates for the nodes and names in " PKI_CURRENT
                      "; keep ca.key away from the nodes\n",
                      pki.dir);
        return CLIENT_DONE;
    }
    (void)fprintf(console->out,
                  "made %s/ca.pem and certificates for nodes 1 to %llu; keep ca.key away from "
                  "the nodes\n",
                  pki.dir, (unsigned long long)pki.nodes_count);
    return CLIENT_DONE;
}

static enum client_exit renew(struct console *console, const char *dir, uint64_t node)
{
    char error[1024] = "";
    const struct pki pki = {.dir = dir, .nodes_count = NODE_ID_MAX};
    const char *hosts[PKI_HOSTS_MAX];
    uint32_t count = 0;
    const enum client_exit end = hosts_of(console, &pki, node, hosts, &count);
    if (end != CLIENT_DONE) {
        return end;
    }
    if (certificate_renew_node(dir, (uint32_t)node, hosts, count, error, sizeof(error)) !=
        STATUS_OK) {
        (void)console_fail(console, "%s", error);
        return CLIENT_REFUSED;
    }
    (void)fprintf(console->out, "renewed %s/node%llu.pem\n", dir, (unsigned long long)node);
    ca_end_warn(console, dir, node);
    return CLIENT_DONE;
}

/* The N of "nodeN.pem"; false for any other name. */
static bool node_of_file(const char *name, uint64_t *node)
{
    static const char front[] = "node";
    static const char back[] = ".pem";
    char id[16];
    const size_t size = strlen(name);
    const size_t around = sizeof(front) - 1 + sizeof(back) - 1;
    if (size <= around || size - around >= sizeof(id) ||
        strncmp(name, front, sizeof(front) - 1) != 0 ||
        strcmp(name + size - (sizeof(back) - 1), back) != 0) {
        return false;
    }
    memcpy(id, name + sizeof(front) - 1, size - around);
    id[size - around] = '\0';
    return number_parse(id, NODE_ID_MAX, node) && *node > 0;
}

enum client_exit pki_renew_run(struct console *console)
{
    char error[ARGS_ERROR_BYTES];
    uint64_t node = 0;
    const char *dir = args_value(&console->args, "--dir", 0);
    if (dir == NULL || dir[0] == '\0') {
        return console_usage(console, "--dir is required");
    }
    if (args_has(&console->args, "--node")) {
        if (args_number(&console->args, "--node", 0, 1, NODE_ID_MAX, &node, error) != STATUS_OK) {
            return console_usage(console, "%s", error);
        }
        return renew(console, dir, node);
    }
    DIR *files = opendir(dir);
    if (files == NULL) {
        return console_fail(console, "%s: %s", dir, strerror(errno));
    }
    enum client_exit end = CLIENT_DONE;
    uint32_t count = 0;
    while (end == CLIENT_DONE) {
        errno = 0;
        const struct dirent *file = readdir(files);
        if (file == NULL) {
            end = errno == 0 ? end : console_fail(console, "%s: %s", dir, strerror(errno));
            break;
        }
        if (node_of_file(file->d_name, &node)) {
            end = renew(console, dir, node);
            count++;
        }
    }
    (void)closedir(files);
    return count > 0 || end != CLIENT_DONE
               ? end
               : console_fail(console, "%s: there is no nodeN.pem", dir);
}

enum client_exit pki_revoke_run(struct console *console)
{
    char error[ARGS_ERROR_BYTES + PATH_BYTES_MAX];
    uint64_t node = 0;
    const char *dir = args_value(&console->args, "--dir", 0);
    if (dir == NULL || dir[0] == '\0' || !args_has(&console->args, "--node")) {
        return console_usage(console, "--dir and --node are required");
    }
    if (args_number(&console->args, "--node", 0, 1, NODE_ID_MAX, &node, error) != STATUS_OK) {
        return console_usage(console, "%s", error);
    }
    if (certificate_revoke_node(dir, (uint32_t)node, error, sizeof(error)) != STATUS_OK) {
        (void)console_fail(console, "%s", error);
        return CLIENT_REFUSED;
    }
    (void)fprintf(console->out,
                  "the key is listed in %s/revoked: copy that file next to ca.pem on all nodes, "
                  "and send each a SIGHUP\n"
                  "to issue a new key for the node: payledger pki add --dir %s --nodes %u\n",
                  dir, dir, (unsigned)node);
    return CLIENT_DONE;
}

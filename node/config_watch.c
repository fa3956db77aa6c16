/* The files are read by an errand, because they may be on a slow disk. */
#include "node/config_watch.h"

#include "base/system/log.h"
#include "node/config/config_change.h"
#include "node/config/credentials.h"
#include "node/policy/problems.h"
#include "node/state/errand.h"

#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

static const char *const PART = "reload";

enum { CONFIG_WATCH_MS = 5000 };

struct config_watch {
    struct errand errand;
    uint64_t read_at_ns;
    bool reload_failed;
    char logged[CREDENTIALS_ERROR_BYTES];
    struct tls_ends in_use; /* a copy for the errand */
    /* What the errand found. */
    enum credentials_verdict verdict; /* CREDENTIALS_INVALID also for an invalid cluster.conf */
    struct config fresh;
    struct credentials found;
    char error[CREDENTIALS_ERROR_BYTES];
    /* It counts only in a change, because other problems report it once it is in effect. */
    const char *misplaced; /* what is wrong with the data directory or an address, or NULL */
};

void config_watch_open(struct node *node)
{
    node->config_watch = node_state_new(node, sizeof(*node->config_watch));
    /* A pipe can be read only once, and a development node has no file. */
    struct stat file;
    if (node->config->dev != NULL || stat(node->config->path, &file) != 0 ||
        !S_ISREG(file.st_mode)) {
        node->config_watch->read_at_ns = UINT64_MAX;
    }
}

/* A name is not resolved, because that can take long. */
static bool is_foreign_address(const char *host)
{
    const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST, .ai_socktype = SOCK_STREAM};
    struct addrinfo *found = NULL;
    if (getaddrinfo(host, NULL, &hints, &found) != 0) {
        return false;
    }
    const int fd = socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    const bool is_foreign =
        fd >= 0 && bind(fd, found->ai_addr, found->ai_addrlen) != 0 && errno == EADDRNOTAVAIL;
    if (fd >= 0) {
        (void)close(fd);
    }
    freeaddrinfo(found);
    return is_foreign;
}

static const char *misplaced_find(const struct config *config)
{
    const struct config_node *self = config_self(config);
    char identity[PATH_BYTES_MAX + sizeof("/identity")];
    (void)snprintf(identity, sizeof(identity), "%s/identity", config->data);
    if (access(identity, F_OK) != 0) {
        return "`data` names no data directory";
    }
    return is_foreign_address(self->peer_listen_host) ||
                   is_foreign_address(self->client_listen_host)
               ? "this machine lacks an address on which the node would listen"
               : NULL;
}

static void files_read(struct node *node)
{
    struct config_watch *watch = node->config_watch;
    const bool is_loaded = config_load(&watch->fresh, node->config->path, node->id, watch->error,
                                       sizeof(watch->error)) == STATUS_OK;
    watch->verdict =
        is_loaded ? credentials_read(&watch->fresh, &watch->in_use, &watch->found, watch->error)
                  : CREDENTIALS_INVALID;
    if (watch->verdict == CREDENTIALS_GOOD) {
        watch->misplaced = misplaced_find(&watch->fresh);
    }
}

/* Unless the files are invalid, watch->error gets the keys that need a restart. */
static enum config_state state_find(const struct node *node, struct config_watch *watch)
{
    const struct config *now = node->config;
    if (watch->verdict != CREDENTIALS_GOOD) {
        return CONFIG_INVALID;
    }
    if (!config_same_cluster(now, &watch->fresh)) {
        (void)snprintf(watch->error, sizeof(watch->error),
                       "%s: the cluster name differs from that of the running node", now->path);
        return CONFIG_INVALID;
    }
    const struct consensus_trust trust = consensus_trust(node->consensus);
    const bool same_certificates = watch->found.ends.chain == node->expiry.ends.chain &&
                                   watch->found.cas == trust.cas &&
                                   watch->found.revoked == trust.revoked;
    config_pending(now, &watch->fresh, watch->error);
    if (watch->error[0] != '\0' && watch->misplaced != NULL) {
        (void)snprintf(watch->error, sizeof(watch->error), "%s: %s", now->path, watch->misplaced);
        return CONFIG_INVALID;
    }
    if (watch->error[0] != '\0') {
        return CONFIG_NEEDS_RESTART;
    }
    return watch->reload_failed || !same_certificates || !config_is_adopted(now, &watch->fresh)
               ? CONFIG_NEEDS_RELOAD
               : CONFIG_IN_EFFECT;
}

static void state_publish(struct node *node)
{
    struct config_watch *watch = node->config_watch;
    if (node->consensus == NULL || node->stop == STOP_CLOSE) {
        return;
    }
    const enum config_state state = state_find(node, watch);
    if (state == CONFIG_INVALID && strcmp(watch->error, watch->logged) != 0) {
        log_warn(PART, "%s would fail: %s",
                 watch->verdict == CREDENTIALS_UNVERIFIED ? "a reload" : "the next start",
                 watch->error);
    } else if (state == CONFIG_NEEDS_RESTART && strcmp(watch->error, watch->logged) != 0) {
        log_info(PART, "the next start changes: %s", watch->error);
    }
    memcpy(watch->logged, watch->error, sizeof(watch->logged));
    metric_set(&node->metrics, METRIC_KEY_MISMATCH, strstr(watch->error, TLS_KEY_MISMATCH) != NULL);
    metric_set(&node->metrics, METRIC_CONFIG_STATE, state);
    metric_set(&node->metrics, METRIC_ADMIN_LINE, node->config->has_admin);
}

void config_watch_tick(struct node *node, uint64_t now_ns)
{
    struct config_watch *watch = node->config_watch;
    if (now_ns >= watch->read_at_ns && !watch->errand.is_busy) {
        watch->read_at_ns = now_ns + CONFIG_WATCH_MS * UINT64_C(1000000);
        watch->in_use = node->expiry.ends;
        errand_start(node, &watch->errand, files_read, state_publish);
    }
}

void config_watch_reloaded(struct node *node, bool has_succeeded)
{
    struct config_watch *watch = node->config_watch;
    watch->reload_failed = !has_succeeded;
    watch->read_at_ns = watch->read_at_ns == UINT64_MAX ? UINT64_MAX : 0;
}

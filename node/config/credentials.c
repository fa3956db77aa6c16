/*
 * Decides before the first connection whether peers will accept this node's certificate, and says
 * otherwise what is wrong with it.
 */
#include "node/config/credentials.h"

#include "base/crypto/revoked.h"
#include "base/system/log.h"

#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

static const char *const PART = "node";

static void key_check(const char *path)
{
    struct stat entry;
    if (stat(path, &entry) != 0) {
        return;
    }
    /* Root may share a key with the node's group, as Kubernetes does with a Secret. */
    const bool shared = entry.st_uid == 0 && geteuid() != 0;
    const mode_t excessive = (shared ? S_IWGRP | S_IXGRP : S_IRWXG) | S_IRWXO;
    if ((entry.st_mode & excessive) != 0) {
        log_warn(PART,
                 "%s: the private key is accessible to group or others (mode %04o): run chmod %s",
                 path, (unsigned)(entry.st_mode & 07777), shared ? "640" : "600");
    }
}

static bool is_revoked(const struct config *config, const struct digest *key, uint64_t *fingerprint,
                       char error[CREDENTIALS_ERROR_BYTES])
{
    struct revoked revoked;
    if (revoked_read(config->tls_ca, &revoked, error, CREDENTIALS_ERROR_BYTES) != STATUS_OK) {
        return true;
    }
    (void)snprintf(error, CREDENTIALS_ERROR_BYTES,
                   "%s: its key is revoked: create a new one with `payledger pki add`",
                   config->tls_cert);
    *fingerprint = revoked_fingerprint(&revoked);
    return revoked_has(&revoked, key);
}

/* Completes `ends`. Fails only for a fault that the certificates of `in_use` do not have too. */
static bool chain_check(const struct config *config, struct tls_context *context,
                        const struct tls_ends *in_use, struct tls_ends *ends,
                        char error[CREDENTIALS_ERROR_BYTES])
{
    bool is_about_ca = false;
    ends->has_peers = config->nodes_count > 1;
    const bool is_new = in_use != NULL && in_use->chain != ends->chain;
    const bool is_known = in_use != NULL && !is_new && (in_use->has_peers || !ends->has_peers);
    const char *objection = tls_context_objection(context, ends->has_peers, is_new, &is_about_ca);
    const char *obstacle = objection == NULL && ends->has_peers ? tls_context_trial(context) : NULL;
    if (objection != NULL) {
        (void)snprintf(error, CREDENTIALS_ERROR_BYTES, "%s: fails verification against %s: %s%s",
                       config->tls_cert, config->tls_ca, objection,
                       is_about_ca ? " (that of a CA: see " TLS_CA_REMEDY ")" : "");
    } else if (obstacle != NULL) {
        (void)snprintf(
            error, CREDENTIALS_ERROR_BYTES,
            "peers need TLS 1.3, but a trial handshake with %s fails: %s. Check the "
            "system's openssl.cnf (or OPENSSL_CONF), the key's type and the chain's size",
            config->tls_cert, obstacle);
    }
    ends->is_rejected = objection != NULL || obstacle != NULL;
    return !ends->is_rejected || (is_known && in_use->is_rejected);
}

enum credentials_verdict credentials_read(const struct config *config,
                                          const struct tls_ends *in_use, struct credentials *found,
                                          char error[CREDENTIALS_ERROR_BYTES])
{
    const uint32_t self = config_self(config)->id;
    const struct tls_options options = {.ca_path = config->tls_ca,
                                        .cert_path = config->tls_cert,
                                        .key_path = config->tls_key,
                                        .verify_peer = true,
                                        .tls13_only = true};
    struct tls_context *context = NULL;
    if (tls_context_open(&context, &options, error, CREDENTIALS_ERROR_BYTES) != STATUS_OK) {
        return CREDENTIALS_INVALID;
    }
    const uint32_t named = tls_context_node(context);
    struct credentials read = {.ends = tls_context_ends(context),
                               .cas = tls_context_trust(context)};
    const struct digest key = tls_context_key(context);
    read.names_host = tls_context_names(context, config_self(config)->client_host);
    char chain_fault[CREDENTIALS_ERROR_BYTES];
    const bool is_usable = chain_check(config, context, in_use, &read.ends, chain_fault);
    tls_context_close(context);
    if (!is_usable && in_use == NULL) {
        /* A sole voter pays even so, and a reload can bring other files. */
        log_warn(PART, "%s", chain_fault);
    }
    if (is_revoked(config, &key, &read.revoked, error)) {
        return CREDENTIALS_INVALID;
    }
    if (named == 0) {
        (void)snprintf(error, CREDENTIALS_ERROR_BYTES,
                       "%s: the certificate names no node (urn:payledger:node:%u is needed)",
                       config->tls_cert, self);
        return CREDENTIALS_INVALID;
    }
    if (named != self) {
        (void)snprintf(error, CREDENTIALS_ERROR_BYTES,
                       "%s: is the certificate of node %u, and this is node %u", config->tls_cert,
                       named, self);
        return CREDENTIALS_INVALID;
    }
    if (!is_usable && in_use != NULL) {
        (void)snprintf(error, CREDENTIALS_ERROR_BYTES, "%s", chain_fault);
        return CREDENTIALS_UNVERIFIED;
    }
    *found = read;
    return CREDENTIALS_GOOD;
}

bool credentials_check(const struct config *config, const struct tls_ends *in_use,
                       struct tls_ends *ends)
{
    const struct config_node *self = config_self(config);
    char error[CREDENTIALS_ERROR_BYTES];
    struct credentials found;
    if (credentials_read(config, in_use, &found, error) != CREDENTIALS_GOOD) {
        log_error(PART, "%s", error);
        return false;
    }
    if (config->tls_clients &&
        !found.names_host) { /* no error: clients may know it by another name */
        log_warn(PART,
                 "%s: does not name %s, so clients will reject it at that address: run `payledger "
                 "pki renew --dir DIR --node %u --host %u=%s`",
                 config->tls_cert, self->client_host, self->id, self->id, self->client_host);
    }
    key_check(config->tls_key);
    *ends = found.ends;
    return true;
}

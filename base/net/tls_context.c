/*
 * What engines are made from: certificates, keys, and whom they trust. And what a certificate says
 * about its owner.
 */
#include "base/check.h"
#include "base/limits.h"
#include "base/net/tls_error.h"
#include "base/net/tls_internal.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <openssl/err.h>
#include <openssl/x509v3.h>

enum { SECONDS_PER_DAY = 86400 };
enum { TRIAL_STEPS_MAX = 64 }; /* a step passes up to 17 KiB, and a chain has at most 100 KiB */

/* The number in a URI "urn:payledger:node:N" with N = [1-9][0-9]{0,4}; 0 for any other text. */
static uint32_t node_of_uri(struct text uri)
{
    static const struct text prefix = {.data = "urn:payledger:node:", .size = 19};
    enum { DIGITS_MAX = 5 };
    if (uri.size <= prefix.size || uri.size > prefix.size + DIGITS_MAX ||
        memcmp(uri.data, prefix.data, prefix.size) != 0 || uri.data[prefix.size] == '0') {
        return 0;
    }
    uint32_t node = 0;
    for (size_t i = prefix.size; i < uri.size; i++) {
        if (uri.data[i] < '0' || uri.data[i] > '9') {
            return 0;
        }
        node = node * 10 + (uint32_t)(uri.data[i] - '0');
    }
    assert(node <= NODE_ID_MAX);
    return node;
}

/* A certificate that names two nodes names none. */
uint32_t tls_certificate_node(const X509 *certificate)
{
    GENERAL_NAMES *names = X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
    uint32_t found = 0;
    bool twice = false;
    for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
        int kind = 0;
        const ASN1_STRING *value = GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(names, i), &kind);
        if (kind != GEN_URI || ASN1_STRING_length(value) <= 0) {
            continue;
        }
        struct text uri = {.data = (const char *)ASN1_STRING_get0_data(value),
                           .size = (size_t)ASN1_STRING_length(value)};
        uint32_t node = node_of_uri(uri);
        twice = twice || (node != 0 && found != 0);
        found = node != 0 ? node : found;
    }
    GENERAL_NAMES_free(names);
    return twice ? 0 : found;
}

struct digest tls_certificate_key(const X509 *certificate)
{
    const ASN1_BIT_STRING *key = X509_get0_pubkey_bitstr(certificate);
    return digest_of(ASN1_STRING_get0_data(key), (size_t)ASN1_STRING_length(key));
}

static void error_write(char *error, size_t error_size, const char *what, const char *path,
                        const char *reason)
{
    assert(error != NULL || error_size == 0);
    (void)snprintf(error, error_size, "%s %s: %s", what, path, reason);
}

int tls_no_pass_phrase(char *text, int size, int writing, void *data)
{
    (void)text;
    (void)size;
    (void)writing;
    (void)data;
    return -1;
}

/*
 * Takes a certificate, or a CA's, that has ended by up to CERTIFICATE_GRACE_DAYS, or has not begun:
 * a CA gives none for later, so this machine's clock is wrong. Everything else about it is judged
 * as before.
 */
static int times_forgive(int valid, X509_STORE_CTX *store)
{
    const int error = X509_STORE_CTX_get_error(store);
    if (valid != 1 && error == X509_V_ERR_CERT_NOT_YET_VALID) {
        X509_STORE_CTX_set_error(store, X509_V_OK);
        return 1;
    }
    if (valid == 1 || error != X509_V_ERR_CERT_HAS_EXPIRED) {
        return valid;
    }
    const X509 *certificate = X509_STORE_CTX_get_current_cert(store);
    time_t earliest = time(NULL) - (time_t)CERTIFICATE_GRACE_DAYS * SECONDS_PER_DAY;
    if (certificate == NULL || X509_cmp_time(X509_get0_notAfter(certificate), &earliest) <= 0) {
        return 0;
    }
    X509_STORE_CTX_set_error(store, X509_V_OK);
    return 1;
}

static bool context_configure(SSL_CTX *ssl, const struct tls_options *options)
{
    int version_least = options->tls13_only ? TLS1_3_VERSION : TLS1_2_VERSION;
    if (SSL_CTX_set_min_proto_version(ssl, version_least) != 1 ||
        SSL_CTX_set_cipher_list(ssl, "ECDHE+AESGCM:ECDHE+CHACHA20") != 1) {
        return false;
    }
    /* Peers are this very program. Else a stranger's hello chooses what costs the most: P-384. */
    char groups[] = "X25519:P-256"; /* OpenSSL's macro takes no constant */
    if (options->tls13_only && SSL_CTX_set1_groups_list(ssl, groups) != 1) {
        return false;
    }
    SSL_CTX_set_options(ssl, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION);
    SSL_CTX_set_mode(ssl, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
    SSL_CTX_set_session_cache_mode(ssl, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_default_passwd_cb(ssl, tls_no_pass_phrase);
    if (options->verify_peer) {
        SSL_CTX_set_verify(ssl, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT,
                           options->forgive_times ? times_forgive : NULL);
        /* Without tickets no session is resumed: each connection verifies its certificate anew. */
        SSL_CTX_set_options(ssl, SSL_OP_NO_TICKET);
        if (SSL_CTX_set_num_tickets(ssl, 0) != 1) {
            return false;
        }
    }
    return true;
}

static bool context_load(SSL_CTX *ssl, const struct tls_options *options, char *error,
                         size_t error_size)
{
    if (options->ca_path != NULL && SSL_CTX_load_verify_file(ssl, options->ca_path) != 1) {
        error_write(error, error_size, "CA", options->ca_path,
                    tls_file_error(options->ca_path, false));
        return false;
    }
    if (options->cert_path == NULL) {
        return true;
    }
    if (SSL_CTX_use_certificate_chain_file(ssl, options->cert_path) != 1) {
        error_write(error, error_size, "certificate", options->cert_path,
                    tls_file_error(options->cert_path, false));
        return false;
    }
    BIO *file = BIO_new_file(options->key_path, "r");
    EVP_PKEY *key =
        file != NULL ? PEM_read_bio_PrivateKey(file, NULL, tls_no_pass_phrase, NULL) : NULL;
    BIO_free(file);
    if (key == NULL) {
        error_write(error, error_size, "key", options->key_path,
                    tls_file_error(options->key_path, true));
        return false;
    }
    /* The first call accepts a key of another type, and leaves the context without a certificate.
     */
    const bool matches =
        SSL_CTX_use_PrivateKey(ssl, key) == 1 && SSL_CTX_check_private_key(ssl) == 1;
    EVP_PKEY_free(key);
    if (!matches) {
        (void)snprintf(
            error, error_size,
            "key %s: " TLS_KEY_MISMATCH
            " %s: install both files of one pair, with the node's certificate before any CA's",
            options->key_path, options->cert_path);
    }
    return matches;
}

enum status tls_context_open(struct tls_context **context, const struct tls_options *options,
                             char *error, size_t error_size)
{
    assert(context != NULL && options != NULL);
    assert((options->cert_path == NULL) == (options->key_path == NULL));
    ERR_clear_error();
    if (options->verify_peer && options->ca_path == NULL) {
        (void)snprintf(error, error_size, "a CA certificate is required to verify the other side");
        return STATUS_TLS;
    }
    if (options->server && options->cert_path == NULL) {
        (void)snprintf(error, error_size, "a TLS server needs a certificate");
        return STATUS_TLS;
    }
    struct tls_context *made = calloc(1, sizeof *made);
    SSL_CTX *ssl = SSL_CTX_new(options->server ? TLS_server_method() : TLS_client_method());
    if (made == NULL || ssl == NULL || !context_configure(ssl, options)) {
        (void)snprintf(error, error_size, "TLS: %s", tls_error_text(ERR_peek_error()));
        goto fail;
    }
    if (!context_load(ssl, options, error, error_size)) {
        goto fail;
    }
    const int locked = pthread_mutex_init(&made->lock, NULL);
    assert(locked == 0);
    made->ssl = ssl;
    made->server = options->server;
    made->verify_peer = options->verify_peer;
    made->verify_host = options->verify_host;
    *context = made;
    return STATUS_OK;

fail:
    ERR_clear_error();
    SSL_CTX_free(ssl);
    free(made);
    return STATUS_TLS;
}

void tls_context_close(struct tls_context *context)
{
    if (context == NULL) {
        return;
    }
    SSL_CTX_free(context->ssl);
    (void)pthread_mutex_destroy(&context->lock);
    free(context);
}

void tls_context_renew(struct tls_context *context, struct tls_context *fresh)
{
    assert(context != NULL && fresh != NULL && context != fresh);
    assert(context->server == fresh->server && context->verify_peer == fresh->verify_peer);
    (void)pthread_mutex_lock(&context->lock);
    SSL_CTX *before = context->ssl;
    context->ssl = fresh->ssl;
    (void)pthread_mutex_unlock(&context->lock);
    fresh->ssl = before; /* engines that are open hold it as long as they need it */
    tls_context_close(fresh);
}

SSL *tls_context_ssl(struct tls_context *context)
{
    (void)pthread_mutex_lock(&context->lock);
    SSL *ssl = SSL_new(context->ssl);
    (void)pthread_mutex_unlock(&context->lock);
    return ssl;
}

uint32_t tls_context_node(const struct tls_context *context)
{
    assert(context != NULL);
    const X509 *own = SSL_CTX_get0_certificate(context->ssl);
    return own == NULL ? 0 : tls_certificate_node(own);
}

bool tls_certificate_names(X509 *certificate, const char *host)
{
    const int found = X509_check_ip_asc(certificate, host, 0); /* below 0: it is no address */
    return found >= 0 ? found == 1
                      : X509_check_host(certificate, host, 0, X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS,
                                        NULL) == 1;
}

bool tls_context_names(const struct tls_context *context, const char *host)
{
    return tls_certificate_names(SSL_CTX_get0_certificate(context->ssl), host);
}

struct digest tls_context_key(const struct tls_context *context)
{
    return tls_certificate_key(SSL_CTX_get0_certificate(context->ssl));
}

uint64_t tls_context_trust(const struct tls_context *context)
{
    uint64_t sum = 0;
    STACK_OF(X509) *trusted = X509_STORE_get1_all_certs(SSL_CTX_get_cert_store(context->ssl));
    for (int i = 0; i < sk_X509_num(trusted); i++) {
        const struct digest key = tls_certificate_key(sk_X509_value(trusted, i));
        sum += get_u64(key.bytes);
    }
    sk_X509_pop_free(trusted, X509_free);
    return sum;
}

static int times_ignore(int valid, X509_STORE_CTX *store)
{
    const int error = X509_STORE_CTX_get_error(store);
    if (error != X509_V_ERR_CERT_NOT_YET_VALID && error != X509_V_ERR_CERT_HAS_EXPIRED) {
        return valid;
    }
    X509_STORE_CTX_set_error(store, X509_V_OK);
    return 1;
}

/* Verifies the own certificate as a peer would. The caller frees the result, which can be NULL. */
static X509_STORE_CTX *own_verify(const struct tls_context *context, int purpose, bool checks_times)
{
    STACK_OF(X509) *sent = NULL;
    X509_STORE_CTX *store = X509_STORE_CTX_new();
    if (store == NULL || SSL_CTX_get0_chain_certs(context->ssl, &sent) != 1 ||
        X509_STORE_CTX_init(store, SSL_CTX_get_cert_store(context->ssl),
                            SSL_CTX_get0_certificate(context->ssl), sent) != 1 ||
        X509_STORE_CTX_set_purpose(store, purpose) != 1) {
        X509_STORE_CTX_free(store);
        store = NULL;
    } else {
        X509_VERIFY_PARAM_set_auth_level(X509_STORE_CTX_get0_param(store),
                                         SSL_CTX_get_security_level(context->ssl));
        if (!checks_times) {
            X509_STORE_CTX_set_verify_cb(store, times_ignore);
        }
        (void)X509_verify_cert(store);
    }
    ERR_clear_error();
    return store;
}

const char *tls_context_objection(const struct tls_context *context, bool has_peers,
                                  bool checks_times, bool *is_about_ca)
{
    static const int purposes[] = {X509_PURPOSE_SSL_SERVER, X509_PURPOSE_SSL_CLIENT};
    int error = X509_V_OK;
    for (size_t i = 0; i < (has_peers ? ARRAY_COUNT(purposes) : 1) && error == X509_V_OK; i++) {
        X509_STORE_CTX *store = own_verify(context, purposes[i], checks_times);
        error = store != NULL ? X509_STORE_CTX_get_error(store) : X509_V_ERR_OUT_OF_MEM;
        *is_about_ca = store != NULL && X509_STORE_CTX_get_error_depth(store) > 0;
        X509_STORE_CTX_free(store);
    }
    return error == X509_V_OK                    ? NULL
           : error == X509_V_ERR_INVALID_PURPOSE ? "it must allow both serverAuth and clientAuth"
                                                 : X509_verify_cert_error_string(error);
}

/* The server finishes last, when it has verified the client. */
static bool trial_run(SSL *client, SSL *server)
{
    BIO *ends[2] = {NULL, NULL};
    if (client == NULL || server == NULL || SSL_set_ssl_method(server, TLS_server_method()) != 1 ||
        BIO_new_bio_pair(&ends[0], 0, &ends[1], 0) != 1) {
        return false;
    }
    SSL *const sides[2] = {client, server};
    for (size_t i = 0; i < ARRAY_COUNT(sides); i++) {
        SSL_set_bio(sides[i], ends[i], ends[i]);
        SSL_set_verify(sides[i], SSL_get_verify_mode(sides[i]), times_ignore);
    }
    SSL_set_connect_state(client);
    SSL_set_accept_state(server);
    for (int step = 0; step < TRIAL_STEPS_MAX; step++) {
        SSL *side = sides[step % 2];
        const int state = SSL_get_error(side, SSL_do_handshake(side));
        if (state == SSL_ERROR_SSL || (state == SSL_ERROR_NONE && side == server)) {
            return state == SSL_ERROR_NONE;
        }
    }
    return false;
}

const char *tls_context_trial(struct tls_context *context)
{
    assert(!context->server && context->verify_peer);
    ERR_clear_error();
    SSL *client = tls_context_ssl(context);
    SSL *server = tls_context_ssl(context);
    const char *reason = trial_run(client, server) ? NULL : tls_error_text(ERR_peek_error());
    /* Both sides allow the same versions, but a server skips one for which it cannot sign. */
    if (reason != NULL && ERR_GET_REASON(ERR_peek_error()) == SSL_R_UNSUPPORTED_PROTOCOL) {
        reason = "no allowed signature algorithm suits the key";
    }
    SSL_free(client);
    SSL_free(server);
    ERR_clear_error();
    return reason;
}

static int64_t seconds_of(const ASN1_TIME *time)
{
    struct tm parts = {0};
    return ASN1_TIME_to_tm(time, &parts) == 1 ? (int64_t)timegm(&parts) : 0;
}

/* A trusted certificate with the same name and key takes over when a CA's certificate ends. */
static const X509 *ca_longest(const X509 *ca, STACK_OF(X509) * trusted)
{
    for (int i = 0; i < sk_X509_num(trusted); i++) {
        const X509 *other = sk_X509_value(trusted, i);
        if (X509_subject_name_cmp(ca, other) == 0 &&
            EVP_PKEY_eq(X509_get0_pubkey(ca), X509_get0_pubkey(other)) == 1 &&
            seconds_of(X509_get0_notAfter(other)) > seconds_of(X509_get0_notAfter(ca))) {
            ca = other;
        }
    }
    return ca;
}

static uint64_t fingerprint_of(const X509 *certificate)
{
    struct digest digest = {0};
    (void)X509_digest(certificate, EVP_sha256(), digest.bytes, NULL);
    return get_u64(digest.bytes);
}

struct tls_ends tls_context_ends(const struct tls_context *context)
{
    assert(context != NULL);
    struct tls_ends ends = {0};
    const X509 *own = SSL_CTX_get0_certificate(context->ssl);
    if (own == NULL) {
        return ends;
    }
    ends.own_s = seconds_of(X509_get0_notAfter(own));
    ends.own_begin_s = seconds_of(X509_get0_notBefore(own));
    ends.chain = fingerprint_of(own);
    /* OpenSSL builds the chain before it checks times, so an expired one is complete too. */
    X509_STORE_CTX *store = own_verify(context, X509_PURPOSE_SSL_SERVER, true);
    STACK_OF(X509) *chain = store != NULL ? X509_STORE_CTX_get0_chain(store) : NULL;
    STACK_OF(X509) *trusted = X509_STORE_get1_all_certs(SSL_CTX_get_cert_store(context->ssl));
    for (int i = 1; i < sk_X509_num(chain) && i <= TLS_CAS_MAX; i++) {
        const X509 *ca = ca_longest(sk_X509_value(chain, i), trusted);
        const int64_t end_s = seconds_of(X509_get0_notAfter(ca));
        ends.ca_s = ends.ca_s == 0 || end_s < ends.ca_s ? end_s : ends.ca_s;
        ends.chain += fingerprint_of(ca);
        ends.cas[ends.cas_count++] =
            (struct tls_validity){end_s, end_s - seconds_of(X509_get0_notBefore(ca))};
    }
    sk_X509_pop_free(trusted, X509_free);
    X509_STORE_CTX_free(store);
    ERR_clear_error();
    return ends;
}

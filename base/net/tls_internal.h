/*
 * What the files that use OpenSSL's TLS and certificates share; only for them.
 */
#ifndef BASE_TLS_INTERNAL_H
#define BASE_TLS_INTERNAL_H

#include "base/net/tls.h"

#include <pthread.h>

#include <openssl/ssl.h>

struct tls_context {
    pthread_mutex_t lock; /* of ssl, which tls_context_renew exchanges */
    SSL_CTX *ssl;
    bool server;
    bool verify_peer;
    bool verify_host;
};

/* OpenSSL's callback for keys with a pass phrase: they are refused, since a node must not ask its
 * terminal. */
int tls_no_pass_phrase(char *text, int size, int writing, void *data);

/* A new SSL with what the context has now; NULL: no memory. */
SSL *tls_context_ssl(struct tls_context *context);

/* The n of "urn:payledger:node:n"; 0 where there is none. A certificate that names two nodes names
 * none. */
uint32_t tls_certificate_node(const X509 *certificate);

/* SHA-256 of its public key. */
struct digest tls_certificate_key(const X509 *certificate);
/* Would a client that asks for this DNS name or IP address find it there? */
bool tls_certificate_names(X509 *certificate, const char *host);

#endif

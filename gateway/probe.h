/*
 * Answers health probes on the client port until the gateway runs: /livez with 200, /readyz with
 * 503 and the reason. It has a thread of its own, because a start blocks for long periods.
 *
 * GET / is answered like /readyz. Any other request is closed unanswered. Clients treat that like
 * a refused connection and try another node, whereas a 503 ends an EventSource for good.
 */
#ifndef GATEWAY_PROBE_H
#define GATEWAY_PROBE_H

#include "base/status.h"

#include <stddef.h>

enum { PROBE_REASON_BYTES = 256 };

struct probe;

struct probe_options {
    int listener; /* a bound socket; it stays the caller's */
    bool tls;
    const char *tls_cert_path, *tls_key_path;
    const char *reason; /* the first one */
};

/* `error` gets a sentence (STATUS_NETWORK, STATUS_TLS, STATUS_NO_MEMORY). */
enum status MUST_CHECK probe_open(struct probe **probe, const struct probe_options *options,
                                  char *error, size_t error_size);

/* Sets the reason that /readyz gives. Any thread. NULL is fine. */
void probe_tell(struct probe *probe, const char *reason);

/* As gateway_renew. NULL is fine. */
enum status MUST_CHECK probe_renew(struct probe *probe, const char *cert_path, const char *key_path,
                                   char *error, size_t error_size);

/* Stops accepting, and waits a moment for requests in flight. New connections stay in the
 * listener's backlog. Any thread, any number of times. NULL is fine. */
void probe_stop(struct probe *probe);

/* Stops and frees it. NULL is fine. */
void probe_close(struct probe *probe);

#endif

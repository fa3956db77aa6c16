/*
 * A linearizable `ledger.digest` is a read barrier and returns its seq.
 *
 * Backup scripts have no API key, so a cluster that requires authentication rejects that request.
 * However, a node answers `key_unknown` only after it has passed a read barrier, because the key
 * may just have been created at another node (gateway/session/login_wait.c). The backup therefore
 * sends a random key, and then reads the applied seq from /metrics, which the node serves to its
 * own machine. Every release with authentication behaves this way.
 */
#include "node/tools/backup_barrier.h"

#include "base/crypto/key.h"
#include "base/system/clock.h"
#include "base/system/metrics.h"
#include "gateway/http/http_ask.h"
#include "gateway/json/message.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
    BARRIER_ASK_MS = 10000,  /* one request */
    BARRIER_RETRY_MS = 5000, /* outlasts an election */
    BARRIER_PAUSE_MS = 200
};

struct barrier {
    const struct config *config;
    struct http_ask ask;
    struct message_reader *reader;
    struct buffer body;
    enum status status; /* of the last request */
    struct reply reply; /* to the last request; borrows from the reader */
    char *reason;
};

/* Returns false if the node sent no JSON-RPC response. */
static bool digest_ask(struct barrier *barrier, const char *key)
{
    struct http_ask ask = barrier->ask;
    struct failure failure = {0};
    const struct value *root = NULL;
    ask.path = "/v1";
    ask.key = key;
    ask.json = TEXT("{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"ledger.digest\",\"params\":{}}");
    buffer_clear(&barrier->body);
    barrier->reply = (struct reply){.result = NULL};
    barrier->status = http_ask(&ask, &barrier->body);
    const struct text body = {(const char *)barrier->body.data, barrier->body.size};
    if (barrier->status == STATUS_OK &&
        (message_parse(barrier->reader, body, &root, &failure) != CODE_OK ||
         !reply_read(root, &barrier->reply))) {
        barrier->status = STATUS_PROTOCOL;
    }
    return barrier->status == STATUS_OK;
}

static bool reply_is(const struct barrier *barrier, enum code code)
{
    return barrier->status == STATUS_OK && barrier->reply.result == NULL &&
           text_equal(barrier->reply.code, text_of(code_info(code)->name));
}

/* A key is sent only to a node whose certificate is verified. */
static bool metrics_seq(struct barrier *barrier, const char *key, uint64_t *seq)
{
    struct http_ask ask = barrier->ask;
    char line[64];
    ask.path = "/metrics";
    ask.key = key;
    ask.ca_path = key != NULL && ask.tls ? barrier->config->tls_ca : NULL;
    buffer_clear(&barrier->body);
    if (http_ask(&ask, &barrier->body) != STATUS_OK) {
        return false;
    }
    write_u8(&barrier->body, 0);
    const int size = snprintf(line, sizeof(line), "\n%s ", metric_name(METRIC_SEQ));
    const char *at = barrier->body.failed ? NULL : strstr((const char *)barrier->body.data, line);
    if (at != NULL) {
        *seq = strtoull(at + size, NULL, 10);
    }
    return at != NULL;
}

static bool barrier_try(struct barrier *barrier, uint64_t *seq)
{
    if (digest_ask(barrier, NULL) && barrier->reply.result != NULL) {
        const struct value *value = value_member(barrier->reply.result, "seq");
        int64_t number = 0;
        if (value != NULL && value_integer(value, &number)) {
            *seq = (uint64_t)number;
            return true;
        }
        barrier->status = STATUS_PROTOCOL;
    }
    if (reply_is(barrier, CODE_LOGIN_REQUIRED)) {
        char random_key[LOGIN_KEY_TEXT_BYTES];
        key_draw(random_key);
        (void)digest_ask(barrier, random_key);
    }
    if (reply_is(barrier, CODE_KEY_UNKNOWN)) {
        const char *key = getenv("PAYLEDGER_KEY");
        (void)snprintf(barrier->reason, BARRIER_REASON_BYTES,
                       "the node did not serve /metrics. Run the backup on the node's network "
                       "address, or set PAYLEDGER_KEY to a key that can read all accounts");
        return metrics_seq(barrier, NULL, seq) || (key != NULL && metrics_seq(barrier, key, seq));
    }
    const bool answered = barrier->status == STATUS_OK;
    const struct text why = answered ? barrier->reply.code : text_of(status_text(barrier->status));
    (void)snprintf(barrier->reason, BARRIER_REASON_BYTES,
                   "the node at %s:%u %s (%.*s). Try again, or back up beside another node",
                   barrier->ask.host, barrier->ask.port,
                   answered ? "cannot confirm with a quorum that it is up to date"
                            : "does not serve requests",
                   (int)why.size, why.data);
    return false;
}

static bool barrier_at(struct barrier *barrier, const char *host, uint16_t port, uint64_t *seq)
{
    const uint64_t end_ms = clock_monotonic_ms(clock_system()) + BARRIER_RETRY_MS;
    barrier->ask.host = host;
    barrier->ask.port = port;
    while (!barrier_try(barrier, seq)) {
        if (barrier->status == STATUS_NETWORK || reply_is(barrier, CODE_KEY_UNKNOWN) ||
            clock_monotonic_ms(clock_system()) >= end_ms) {
            return false;
        }
        (void)usleep(BARRIER_PAUSE_MS * 1000);
    }
    return true;
}

/* The listen address comes first: a proxy at the client address makes this machine look remote. */
bool backup_barrier(const struct config *config, uint64_t *seq, char reason[BARRIER_REASON_BYTES])
{
    const struct config_node *self = config_self(config);
    const char *listen = strcmp(self->client_listen_host, "0.0.0.0") == 0 ? "127.0.0.1"
                         : strcmp(self->client_listen_host, "::") == 0    ? "::1"
                                                                       : self->client_listen_host;
    struct barrier barrier = {.config = config,
                              .ask = {.tls = config->tls_clients, .timeout_ms = BARRIER_ASK_MS},
                              .reason = reason};
    if (message_reader_open(&barrier.reader, MESSAGE_BYTES_MAX) != STATUS_OK) {
        (void)snprintf(reason, BARRIER_REASON_BYTES, "out of memory");
        return false;
    }
    buffer_init(&barrier.body, MESSAGE_BYTES_MAX);
    const bool passed = barrier_at(&barrier, listen, self->client_listen_port, seq) ||
                        (barrier.status == STATUS_NETWORK &&
                         barrier_at(&barrier, self->client_host, self->client_port, seq));
    buffer_deinit(&barrier.body);
    message_reader_close(barrier.reader);
    return passed;
}

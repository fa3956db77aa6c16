/*
 * The barrier comes through the data directory, so a backup needs neither a network nor an API key.
 * A node of an earlier release does not answer there. It gets a linearizable `ledger.digest`.
 *
 * Without a key, that request may be rejected. But a node reports `key_unknown` only after a read
 * barrier, because the key may just have been created at another node. So the backup sends a random
 * key, and then reads the applied seq from /metrics, which the node serves to its own machine.
 */
#include "node/tools/backup_barrier.h"

#include "base/crypto/key.h"
#include "base/system/clock.h"
#include "base/system/metrics.h"
#include "gateway/http/http_ask.h"
#include "gateway/json/message.h"
#include "node/datadir/barrier_lock.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
    BARRIER_ASK_MS = 10000,  /* one request, or the wait for a node that has been seen */
    BARRIER_RETRY_MS = 5000, /* outlasts an election */
    BARRIER_PAUSE_MS = 200,
    BARRIER_POLL_MS = 10,
    BARRIER_NAME_BYTES = 64 /* of an error code or a metric */
};

/* The next barrier may have begun before the backup did, so only the one after it counts. */
static bool directory_wait(int fd, struct barriers_passed first, uint64_t *seq, char *reason)
{
    const uint64_t end_ms = clock_monotonic_ms(clock_system()) + BARRIER_ASK_MS;
    struct barriers_passed now = first;
    while (now.count < first.count + 2 && clock_monotonic_ms(clock_system()) < end_ms) {
        (void)usleep(BARRIER_POLL_MS * 1000);
        if (barrier_lock_read(fd, &now) && now.count < first.count) {
            first = now; /* the node has restarted */
        }
    }
    (void)snprintf(reason, BARRIER_REASON_BYTES,
                   "the node cannot confirm with a quorum that it is up to date. Try again, or "
                   "back up beside another node");
    *seq = now.seq;
    return now.count >= first.count + 2;
}

/* STATUS_AGAIN: the node responded with an error. */
static enum status digest_read(struct text body, uint64_t *seq, char *why, size_t why_size)
{
    struct message_reader *reader = NULL;
    struct failure failure = {0};
    const struct value *root = NULL;
    struct reply reply = {.result = NULL};
    int64_t number = 0;
    if (message_reader_open(&reader, MESSAGE_BYTES_MAX) != STATUS_OK) {
        return STATUS_NO_MEMORY;
    }
    enum status status = STATUS_PROTOCOL;
    if (message_parse(reader, body, &root, &failure) == CODE_OK && reply_read(root, &reply)) {
        const struct value *value = value_member(reply.result, "seq");
        status = value != NULL && value_integer(value, &number) ? STATUS_OK : STATUS_AGAIN;
        (void)snprintf(why, why_size, "%.*s", (int)reply.code.size, reply.code.data);
    }
    message_reader_close(reader);
    *seq = (uint64_t)number;
    return status;
}

static enum status digest_send(const struct http_ask *ask, uint64_t *seq,
                               char code[BARRIER_NAME_BYTES])
{
    struct buffer body;
    buffer_init(&body, MESSAGE_BYTES_MAX);
    enum status status = http_ask(ask, &body);
    if (status == STATUS_OK) {
        const struct text text = {(const char *)body.data, body.size};
        status = digest_read(text, seq, code, BARRIER_NAME_BYTES);
    }
    buffer_deinit(&body);
    return status;
}

static bool keyless_ask(struct http_ask ask, uint64_t *seq)
{
    char key[LOGIN_KEY_TEXT_BYTES];
    char code[BARRIER_NAME_BYTES] = "";
    key_draw(key);
    ask.key = key;
    if (digest_send(&ask, seq, code) != STATUS_AGAIN ||
        strcmp(code, code_info(CODE_KEY_UNKNOWN)->name) != 0) {
        return false;
    }
    ask.key = NULL;
    ask.path = "/metrics";
    ask.json = (struct text){0};
    char line[BARRIER_NAME_BYTES];
    const int size = snprintf(line, sizeof(line), "\n%s ", metric_name(METRIC_SEQ));
    struct buffer body;
    buffer_init(&body, MESSAGE_BYTES_MAX);
    const bool is_served = http_ask(&ask, &body) == STATUS_OK;
    write_u8(&body, 0);
    const char *at = is_served && !body.failed ? strstr((const char *)body.data, line) : NULL;
    const bool is_found = at != NULL;
    if (is_found) {
        *seq = strtoull(at + size, NULL, 10);
    }
    buffer_deinit(&body);
    return is_found;
}

/* With TLS, the user's key is sent only to a node whose certificate is verified. */
static enum status digest_ask(const struct config *config, const char *host, uint16_t port,
                              const char *key, uint64_t *seq, char *reason)
{
    const struct http_ask ask = {
        .host = host,
        .port = port,
        .path = "/v1",
        .json = TEXT("{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"ledger.digest\",\"params\":{}}"),
        .key = key,
        .tls = config->tls_clients,
        .ca_path = key != NULL && config->tls_clients ? config->tls_ca : NULL,
        .timeout_ms = BARRIER_ASK_MS};
    char code[BARRIER_NAME_BYTES] = "";
    const enum status status = digest_send(&ask, seq, code);
    if (strcmp(code, code_info(CODE_LOGIN_REQUIRED)->name) == 0 && keyless_ask(ask, seq)) {
        return STATUS_OK;
    }
    (void)snprintf(reason, BARRIER_REASON_BYTES,
                   "the node is starting or runs an earlier release, and gave no read barrier at "
                   "%s:%u (%s). Until it is restarted with this release, the backup must reach "
                   "that address, from the node's machine or with PAYLEDGER_KEY",
                   host, port, status == STATUS_AGAIN ? code : status_text(status));
    return status;
}

/* The listen address comes first: a proxy at the client address makes this machine look remote. */
static bool network_ask(const struct config *config, const char *key, uint64_t *seq, char *reason)
{
    const struct config_node *self = config_self(config);
    const char *listen = strcmp(self->client_listen_host, "0.0.0.0") == 0 ? "127.0.0.1"
                         : strcmp(self->client_listen_host, "::") == 0    ? "::1"
                                                                       : self->client_listen_host;
    enum status status = digest_ask(config, listen, self->client_listen_port, key, seq, reason);
    if (status != STATUS_OK && status != STATUS_AGAIN) {
        status = digest_ask(config, self->client_host, self->client_port, key, seq, reason);
    }
    return status == STATUS_OK;
}

bool backup_barrier(const struct config *config, uint64_t *seq, char reason[BARRIER_REASON_BYTES])
{
    const uint64_t end_ms = clock_monotonic_ms(clock_system()) + BARRIER_RETRY_MS;
    const char *key = getenv("PAYLEDGER_KEY");
    const int fd = open(config->data, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const bool is_asking = fd >= 0 && barrier_lock_ask(fd);
    bool passed = false;
    for (struct barriers_passed first;; (void)usleep(BARRIER_PAUSE_MS * 1000)) {
        if (is_asking && barrier_lock_read(fd, &first)) {
            passed = directory_wait(fd, first, seq, reason);
            break;
        }
        passed = network_ask(config, NULL, seq, reason) ||
                 (key != NULL && network_ask(config, key, seq, reason));
        if (passed || clock_monotonic_ms(clock_system()) >= end_ms) {
            break;
        }
    }
    if (fd >= 0) {
        (void)close(fd);
    }
    return passed;
}

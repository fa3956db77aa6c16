/* Payments from a test client of gateway_rig.h, and checks of the responses. */
#ifndef TESTS_SUPPORT_PEER_PAYMENTS_H
#define TESTS_SUPPORT_PEER_PAYMENTS_H

#include "tests/support/check.h"
#include "tests/support/gateway_rig.h"

#include <stdio.h>
#include <string.h>

enum { REPLY_MS = 5000, REQUEST_BYTES = 512 };

static inline const char *text_of_peer(const struct peer *peer)
{
    return (const char *)peer->text.data;
}

static inline void check_has(const struct peer *peer, const char *wanted)
{
    if (strstr(text_of_peer(peer), wanted) == NULL) {
        fail_msg("no '%s' in '%s'", wanted, text_of_peer(peer));
    }
}

static inline void check_reply(struct peer *peer, const char *wanted)
{
    if (!peer_reply(peer, REPLY_MS)) {
        fail_msg("no reply, wanted '%s'", wanted);
    }
    check_has(peer, wanted);
}

static inline void pay(char text[REQUEST_BYTES], uint32_t id)
{
    (void)snprintf(text, REQUEST_BYTES,
                   "{\"jsonrpc\":\"2.0\",\"id\":%u,\"method\":\"payment.create\",\"params\":{"
                   "\"id\":\"0198d2c4-a0f0-7c3e-9b1f-%012x\",\"debit\":\"alice\","
                   "\"credit\":\"shop\",\"amount\":\"1999\"}}",
                   (unsigned)id, (unsigned)id);
}

static inline void send_payment(struct peer *peer, uint32_t id)
{
    char text[REQUEST_BYTES];
    pay(text, id);
    peer_message(peer, text);
}

#endif

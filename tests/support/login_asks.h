/* What tests of logins send on a WebSocket, and how they look at the replies. */
#ifndef TESTS_SUPPORT_LOGIN_ASKS_H
#define TESTS_SUPPORT_LOGIN_ASKS_H

#include "tests/support/check.h"
#include "tests/support/gateway_rig.h"

#include <string.h>

enum { REPLY_MS = 5000 };

#define ASK "{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"ledger.info\"}"
#define PAYMENT                                                                                    \
    "{\"jsonrpc\":\"2.0\",\"id\":2,\"method\":\"payment.create\",\"params\":{\"id\":"              \
    "\"0198d2c4-a0f0-7c3e-9b1f-5a1122334455\",\"debit\":\"a\",\"credit\":\"b\",\"amount\":\"1\"}}"
#define LOGIN(key)                                                                                 \
    "{\"jsonrpc\":\"2.0\",\"id\":\"in\",\"method\":\"session.login\",\"params\":{\"key\":\"" key   \
    "\"}}"

static inline void check_has(const struct peer *peer, const char *wanted)
{
    if (strstr((const char *)peer->text.data, wanted) == NULL) {
        fail_msg("no '%s' in '%s'", wanted, (const char *)peer->text.data);
    }
}

static inline void check_reply(struct peer *peer, const char *wanted)
{
    if (!peer_reply(peer, REPLY_MS)) {
        fail_msg("no reply, wanted '%s'", wanted);
    }
    check_has(peer, wanted);
}

static inline void ask(struct peer *peer, const char *message, const char *wanted)
{
    peer_message(peer, message);
    check_reply(peer, wanted);
}

#endif

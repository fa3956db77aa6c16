/*
 * session.login: who asks on a WebSocket from now on. For browsers, which can send no key with the
 * handshake.
 */
#include "base/check.h"
#include "base/crypto/key.h"
#include "gateway/methods/method_table.h"

enum { LOGIN_KEY };

static const struct field_spec login_specs[] = {
    {"key", TYPE_STRING, true, "the API key, as printed when it was created"},
};

static enum code login_parse(const struct value *params, struct call *call, bool *immediate,
                             struct failure *failure)
{
    struct fields fields =
        fields_read(params, login_specs, ARRAY_COUNT(login_specs), PARENT_NONE, failure);
    struct text key = TEXT("");
    fields_string(&fields, LOGIN_KEY, LOGIN_KEY_BYTES, &key);
    if (fields.code == CODE_OK && !key_fingerprint(key, &call->rpc.fingerprint)) {
        fields_fail(&fields, LOGIN_KEY, CODE_KEY_UNKNOWN,
                    "an API key must be plk1_ followed by 43 characters");
    }
    *immediate = true;
    return fields.code;
}

const struct method method_session_login = {
    .name = "session.login",
    .right = RIGHT_ANYBODY,
    .summary = "Authenticates this WebSocket connection",
    .parse = login_parse,
    .params = login_specs,
    .params_count = ARRAY_COUNT(login_specs),
    .object = login_schema,
};

/* Classifies requests by the name of their method, and updates also by their `if_seq`. */
#include "cli/rpc/call_repeat.h"

#include "base/limits.h"
#include "gateway/json/message.h"

#include <string.h>

static bool method_ends(const char *method, const char *verb)
{
    const char *dot = strrchr(method, '.');
    return dot != NULL && strcmp(dot + 1, verb) == 0;
}

bool call_reads(const char *method)
{
    return method_ends(method, "get") || method_ends(method, "list") ||
           strncmp(method, "ledger.", strlen("ledger.")) == 0 ||
           strncmp(method, "rpc.", strlen("rpc.")) == 0 || strcmp(method, "cluster.status") == 0 ||
           strcmp(method, "cluster.clock") == 0 || strcmp(method, "cluster.clients") == 0;
}

bool call_updates(const char *method)
{
    return method_ends(method, "update") || method_ends(method, "set");
}

bool call_is_unguarded(const char *method, struct text params)
{
    if (!call_updates(method)) {
        return false;
    }
    struct message_reader *reader = NULL;
    struct failure failure = {.code = CODE_OK};
    const struct value *root = NULL;
    const struct value *if_seq = NULL;
    if (message_reader_open(&reader, MESSAGE_BYTES_MAX) == STATUS_OK &&
        message_parse(reader, params, &root, &failure) == CODE_OK) {
        if_seq = value_member(root, "if_seq");
    }
    const bool unguarded = if_seq == NULL || value_kind(if_seq) == VALUE_NULL;
    message_reader_close(reader);
    return unguarded;
}

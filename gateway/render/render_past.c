/* The warning and the error for a point that the ledger has not reached. */
#include "gateway/render/render_parts.h"

#include "base/system/clock.h"

#include <stdio.h>

const char *unreached_param(const struct query *query, enum unreached unreached)
{
    const bool at = query->kind == QUERY_ACCOUNT_GET || query->kind == QUERY_ACCOUNT_LIST ||
                    query->kind == QUERY_SUM || query->kind == QUERY_DIGEST || query->effective;
    return unreached == UNREACHED_CLOSE  ? "effective_before"
           : unreached == UNREACHED_FROM ? "from"
           : at                          ? "at"
                                         : "to";
}

struct text unreached_message(const struct query *query, enum unreached unreached,
                              char text[FAILURE_MESSAGE_BYTES_MAX])
{
    const struct point *point = unreached == UNREACHED_FROM ? &query->from : &query->asked_to;
    char hint[UNIX_HINT_BYTES];
    if (unreached == UNREACHED_CLOSE) {
        return TEXT("the period is still open, so the result can still change");
    }
    (void)snprintf(text, FAILURE_MESSAGE_BYTES_MAX,
                   "`%s` is a %s that the ledger has not reached%s",
                   unreached_param(query, unreached), point->kind == POINT_SEQ ? "seq" : "time",
                   point->kind == POINT_SEQ ? time_unix_hint(point->seq, hint)
                                            : ", so the result can still change");
    return text_of(text);
}

void provisional_write(struct json_writer *writer, const struct query *query,
                       const struct answer_head *head)
{
    char text[FAILURE_MESSAGE_BYTES_MAX];
    if (head->unreached != UNREACHED_NONE) {
        json_field_boolean(writer, "provisional", true);
        json_field_text(writer, "warning", unreached_message(query, head->unreached, text));
    }
}

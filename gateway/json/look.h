/*
 * Tokens of plain JSON, read where they stand: strings are printable ASCII without escapes. Whoever
 * meets anything else leaves the text to the real reader (message.h). Inline, since every payment
 * of a large batch passes through it.
 */
#ifndef GATEWAY_LOOK_H
#define GATEWAY_LOOK_H

#include "gateway/json/message.h"

struct look {
    const char *at;
    const char *end;
};

static inline void look_space(struct look *look)
{
    while (look->at < look->end &&
           (*look->at == ' ' || *look->at == '\n' || *look->at == '\r' || *look->at == '\t')) {
        look->at++;
    }
}

/* Steps over this character, and space before and behind it. */
static inline bool look_mark(struct look *look, char mark)
{
    look_space(look);
    if (look->at == look->end || *look->at != mark) {
        return false;
    }
    look->at++;
    look_space(look);
    return true;
}

/* What stands between two quotes; borrowed from the text. */
static inline bool look_string(struct look *look, struct text *string)
{
    if (look->at == look->end || *look->at != '"') {
        return false;
    }
    const char *begin = look->at + 1;
    const char *at = begin;
    while (at < look->end && *at != '"') {
        if (*at < 0x20 || *at > 0x7e || *at == '\\') {
            return false;
        }
        at++;
    }
    if (at == look->end) {
        return false;
    }
    *string = (struct text){.data = begin, .size = (size_t)(at - begin)};
    look->at = at + 1;
    return true;
}

/* A string with its colon: the key of a member. */
static inline bool look_key(struct look *look, struct text *key)
{
    return look_string(look, key) && look_mark(look, ':');
}

/* The id of a request, as envelope_read takes it (glance.c). */
bool look_id(struct look *look, struct request_id *id);

#endif

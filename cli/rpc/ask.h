/*
 * Many small requests of one method, all of which may be repeated: to open accounts, to ask for
 * ids. They go out in arrays, one after the other.
 */
#ifndef CLIENT_ASK_H
#define CLIENT_ASK_H

#include "cli/rpc/call.h"

struct ask {
    struct caller *caller;
    const char *method;
    uint64_t count;
    /* Appends the params of a request; numbers run from 0 to count - 1. */
    void (*write)(void *data, uint64_t number, struct buffer *params);
    /* What it was answered in the end; false: no more arrays are sent. */
    bool (*answer)(void *data, uint64_t number, const struct reply *reply);
    void *data;
};

/* CALL_DONE: each was answered, or `answer` wanted no more. Else as caller_call(). */
enum call_end MUST_CHECK ask_run(const struct ask *ask);

#endif

/* Makes sure that the accounts exist between which the load pays. */
#include "cli/bench/bench_accounts.h"

#include "base/check.h"
#include "cli/bench/bench_message.h"
#include "cli/rpc/ask.h"

struct opening {
    uint64_t opened;
    bool refused; /* for good */
    char reason[256];
};

static void open_write(void *data, uint64_t number, struct buffer *params)
{
    char name[BENCH_ACCOUNT_BYTES];
    (void)data;
    bench_account_name((uint32_t)number, name);
    write_format(params, "{\"id\":\"%s\",\"currency\":\"BENCH\",\"overdraft\":\"unlimited\"}",
                 name);
}

static bool open_answer(void *data, uint64_t number, const struct reply *reply)
{
    struct opening *opening = data;
    (void)number;
    if (reply->result != NULL) {
        opening->opened += 1;
        return true;
    }
    opening->refused = opening->refused || !reply->retryable;
    (void)snprintf(opening->reason, sizeof(opening->reason), "%.*s: %.*s", (int)reply->code.size,
                   reply->code.data, reply->message.size < 150 ? (int)reply->message.size : 150,
                   reply->message.data);
    return false;
}

static enum client_exit accounts_open(struct console *console, uint32_t count)
{
    struct opening opening = {.opened = 0};
    const struct ask ask = {.caller = console_caller(console),
                            .method = "account.open",
                            .count = count,
                            .write = open_write,
                            .answer = open_answer,
                            .data = &opening};
    assert(ask.caller != NULL); /* the currency was asked for before */
    const enum call_end end = ask_run(&ask);
    if (opening.opened == count) {
        return CLIENT_DONE;
    }
    (void)fprintf(console->errors, "%llu accounts could not be opened: %s\n",
                  (unsigned long long)(count - opening.opened),
                  end == CALL_DONE ? opening.reason : caller_reason(ask.caller));
    return opening.refused ? CLIENT_REFUSED : CLIENT_UNREACHABLE;
}

/* The account that says that the others are open. */
static bool accounts_ready(struct console *console, uint32_t count)
{
    struct reply reply;
    struct caller *caller = console_caller(console);
    if (caller == NULL) {
        return false;
    }
    buffer_clear(&console->params);
    write_format(&console->params, "{\"id\":\"bench-ready-%u\"}", count);
    const struct text params = {(const char *)console->params.data, console->params.size};
    return caller_call(caller, "account.get", params, &reply) == CALL_DONE;
}

enum client_exit bench_accounts_open(struct console *console, const struct bench_options *options)
{
    struct reply reply;
    if (accounts_ready(console, options->accounts)) {
        return CLIENT_DONE;
    }
    buffer_clear(&console->params);
    write_format(&console->params, "{\"code\":\"BENCH\",\"scale\":%d}", BENCH_SCALE);
    enum client_exit end = console_call(console, "currency.create", &reply);
    if (end != CLIENT_DONE) {
        return end;
    }
    end = accounts_open(console, options->accounts);
    if (end == CLIENT_DONE) {
        buffer_clear(&console->params);
        write_format(&console->params, "{\"id\":\"bench-ready-%u\",\"currency\":\"BENCH\"}",
                     options->accounts);
        end = console_call(console, "account.open", &reply);
    }
    return end;
}

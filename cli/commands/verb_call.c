/* call: passes requests through, one from the command line or those of a file. */
#include "base/check.h"
#include "base/text/amount.h"
#include "cli/commands/verbs.h"
#include "cli/rpc/call_repeat.h"
#include "ledger/model/extras.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

/*
 * A batch is answered also where none of its payments was posted: its end is that of its items.
 * CLIENT_UNKNOWN: sent again, some may be posted.
 */
static enum client_exit items_end(struct console *console, const struct value *result)
{
    const struct value *all = member(result, "results");
    const struct value *rows = all != NULL ? all : member(result, "refused");
    const bool is_batch = rows != NULL && value_kind(rows) == VALUE_ARRAY;
    uint32_t refused = 0;
    uint32_t open = 0;
    uint32_t ended = 0;
    for (const struct value *row = is_batch ? value_first(rows) : NULL; row != NULL;
         row = value_next(row)) {
        const struct value *error = member(row, "error");
        refused += error != NULL ? 1 : 0;
        const struct value *item = member(row, "result");
        ended += text_equal(member_text(item, "kind"), TEXT("hold")) &&
                         hold_ended(member_text(item, "status"))
                     ? 1
                     : 0;
        open += member_boolean(member(error, "data"), "retryable") ? 1 : 0;
    }
    ended_holds_warn(console, ended);
    if (refused == 0) {
        return CLIENT_DONE;
    }
    (void)fprintf(console->errors, "%u payment%s of the batch %s not posted%s\n", refused,
                  refused > 1 ? "s" : "", refused > 1 ? "were" : "was",
                  open > 0 ? "; send it again: some may succeed" : "");
    return open > 0 ? CLIENT_UNKNOWN : CLIENT_REFUSED;
}

static enum client_exit call_one(struct console *console)
{
    const char *method = console->args.words[0];
    const char *params = console->args.words_count > 1 ? console->args.words[1] : "{}";
    if (method[0] == '\0' || strlen(method) > METHOD_BYTES_MAX) {
        return console_usage(console, "METHOD must have 1 to %d bytes", METHOD_BYTES_MAX);
    }
    struct json_scan scan;
    json_scan_init(&scan, MESSAGE_BYTES_MAX, MESSAGE_BYTES_MAX);
    const char *at = params + strspn(params, " \t\r\n");
    const bool valid = *at == '{' && json_check(&scan, text_of(params)) == CODE_OK;
    json_scan_deinit(&scan);
    if (!valid) {
        return console_usage(console, "JSON %.80s: must be a valid object", params);
    }
    buffer_clear(&console->params);
    write_bytes(&console->params, params, strlen(params));
    struct reply reply;
    enum client_exit end = console_call(console, method, &reply);
    if (end == CLIENT_DONE) {
        (void)console_json(console, &reply);
        end = items_end(console, reply.result);
    }
    return end == CLIENT_DONE ? replay_end(console, reply.result) : end;
}

/* ---- a file of requests --------------------------------------------------------------------- */

struct requests {
    struct message_reader *reader;
    uint64_t line;
    uint64_t done, refused;
    bool has_unguarded;    /* an update without if_seq is done, so the file must not be repeated */
    struct text recovered; /* the line's payment id if `payledgerd missing` has marked it */
};

/* Reads the method of a line, and puts its params into console->params. */
static enum client_exit line_read(struct console *console, struct requests *requests,
                                  struct text line, char method[METHOD_BYTES_MAX + 1])
{
    const unsigned long long number = requests->line;
    static_assert(MESSAGE_BYTES_MAX == 4 << 20, "the message names this bound");
    if (line.size > MESSAGE_BYTES_MAX) {
        return console_fail(console,
                            "line %llu has %zu bytes, and a request can have at most 4 MiB: split "
                            "it into smaller requests",
                            number, line.size);
    }
    struct failure failure = {0};
    const struct value *request = NULL;
    if (message_parse(requests->reader, line, &request, &failure) != CODE_OK) {
        return console_fail(console, "line %llu cannot be read as JSON: %s", number,
                            failure.message[0] != '\0' ? failure.message : "out of memory");
    }
    const struct text name = member_text(request, "method");
    const struct value *params = member(request, "params");
    if (name.size == 0 || name.size > METHOD_BYTES_MAX || params == NULL ||
        value_kind(params) != VALUE_OBJECT) {
        return console_fail(
            console, "line %llu is not a request: expected {\"method\":...,\"params\":{...}}",
            number);
    }
    memcpy(method, name.data, name.size);
    method[name.size] = '\0';
    int64_t until_ns = 0;
    const bool is_marked =
        time_parse(member_text(params, "valid_until"), &until_ns) && pinned_flags(until_ns) != 0;
    requests->recovered = is_marked ? member_text(params, "id") : TEXT("");
    const struct text source = value_source(params);
    buffer_clear(&console->params);
    write_bytes(&console->params, source.data, source.size);
    return CLIENT_DONE;
}

/*
 * The same request may be done later, or with another key. What comes behind it may need it, such
 * as a payment the account: refused for want of that, its id would be used up.
 */
static bool may_be_done_yet(const struct reply *reply)
{
    return reply->retryable || reply->rpc_number == code_info(CODE_NOT_ALLOWED)->rpc_number;
}

/*
 * A recovered request may differ from the pending payment that has its id, for example by metadata
 * that was erased. The requests behind it still need that payment's money.
 */
static enum client_exit mismatch_end(struct console *console, struct text id)
{
    struct reply reply;
    console_param(console, "id", id);
    const enum client_exit end = console_call(console, "payment.get", &reply);
    return end == CLIENT_DONE ? payment_end(console, reply.result) : end;
}

/* Another refusal does not end the file: what comes behind it may have nothing to do with it. */
static enum client_exit line_send(struct console *console, struct requests *requests,
                                  struct text line)
{
    char method[METHOD_BYTES_MAX + 1];
    enum client_exit end = line_read(console, requests, line, method);
    if (end != CLIENT_DONE) {
        return end;
    }
    const struct text params = {(const char *)console->params.data, console->params.size};
    const bool is_unguarded = call_is_unguarded(method, params);
    struct reply reply;
    end = console_call(console, method, &reply);
    if (end == CLIENT_DONE) {
        requests->has_unguarded = requests->has_unguarded || is_unguarded;
        (void)console_json(console, &reply);
        end = items_end(console, reply.result);
    }
    if (end == CLIENT_DONE && strcmp(method, "payment.create") == 0) {
        end = payment_end(console, reply.result); /* what comes behind it may need its money */
    }
    requests->done += end == CLIENT_DONE ? 1 : 0;
    if (end == CLIENT_REFUSED) {
        (void)fprintf(console->errors, "line %llu was refused\n",
                      (unsigned long long)requests->line);
        requests->refused++;
        if (reply.result == NULL && requests->recovered.size > 0 &&
            text_equal(member_text(member(reply.data, "original"), "status"), TEXT("pending"))) {
            return mismatch_end(console, requests->recovered);
        }
        return reply.result == NULL && may_be_done_yet(&reply) ? CLIENT_REFUSED : CLIENT_DONE;
    }
    return end;
}

static enum client_exit lines_send(struct console *console, struct requests *requests, FILE *in,
                                   const char *path)
{
    enum client_exit end = CLIENT_DONE;
    char *line = NULL;
    size_t room = 0;
    ssize_t size = 0;
    while (end == CLIENT_DONE && (size = getline(&line, &room, in)) >= 0) {
        requests->line++;
        const struct text text =
            blanks_trim((struct text){line, (size_t)size - (line[size - 1] == '\n' ? 1 : 0)});
        if (!json_utf8_valid(text) || memchr(text.data, '\0', text.size) != NULL) {
            end = console_fail(console, "line %llu is not UTF-8 text: save the file as UTF-8",
                               (unsigned long long)requests->line);
        } else if (text.size > 0) {
            end = line_send(console, requests, text);
        }
    }
    free(line);
    if (end == CLIENT_DONE && ferror(in) != 0) {
        end = console_fail(console, "%s: %s", path, strerror(errno));
    }
    (void)fprintf(console->errors, "%llu done, %llu refused%s", (unsigned long long)requests->done,
                  (unsigned long long)requests->refused,
                  end == CLIENT_DONE ? "\n" : "; the rest was not sent: ");
    if (end != CLIENT_DONE && requests->has_unguarded) {
        (void)fprintf(console->errors,
                      "send the file from line %llu on, because a repeat of its earlier updates "
                      "could undo a later change\n",
                      (unsigned long long)requests->line);
    } else if (end != CLIENT_DONE) {
        (void)fprintf(console->errors, "send the file again\n");
    }
    return end == CLIENT_DONE && requests->refused > 0 ? CLIENT_REFUSED : end;
}

static enum client_exit call_file(struct console *console, const char *path)
{
    struct requests requests = {0};
    FILE *in = strcmp(path, "-") == 0 ? stdin : fopen(path, "re");
    if (in == NULL) {
        return console_fail(console, "%s: %s", path, strerror(errno));
    }
    enum client_exit end = CLIENT_USAGE;
    if (message_reader_open(&requests.reader, MESSAGE_BYTES_MAX) != STATUS_OK) {
        end = console_fail(console, "out of memory");
    } else {
        end = lines_send(console, &requests, in, path);
    }
    message_reader_close(requests.reader);
    if (in != stdin) {
        (void)fclose(in);
    }
    return end;
}

enum client_exit call_run(struct console *console)
{
    const char *path = args_value(&console->args, "--file", 0);
    console->json = true; /* there is no table for methods in general */
    if ((path != NULL) == (console->args.words_count > 0)) {
        return console_usage(console, "give either METHOD or --file FILE");
    }
    return path != NULL ? call_file(console, path) : call_one(console);
}

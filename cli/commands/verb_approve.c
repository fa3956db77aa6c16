/*
 * approve, reject; and what all commands say of a payment that waits. It is named by its id alone:
 * a reference may be another payment's by the time that somebody has made up his mind.
 */
#include "cli/commands/verbs.h"

#include <string.h>

bool payment_pending(const struct value *payment)
{
    return text_equal(member_text(payment, "status"), TEXT("pending"));
}

static void rule_write(struct buffer *out, const struct value *approval)
{
    const struct text rule = member_text(approval, "rule");
    const struct value *by = member(approval, "by");
    const struct value *first = value_first(by);
    write_format(out, "%s%.*s: %u of %lld", out->size > 0 ? "; " : "", (int)rule.size, rule.data,
                 first == NULL ? 0 : value_count(by), (long long)member_integer(approval, "need"));
    for (const struct value *user = first; user != NULL; user = value_next(user)) {
        const struct text id = value_text(user);
        write_format(out, "%s%.*s%s", user == first ? " (" : ", ", (int)id.size, id.data,
                     value_next(user) == NULL ? ")" : "");
    }
}

const char *approvals_text(const struct value *payment, char text[APPROVALS_TEXT_BYTES])
{
    struct buffer out;
    buffer_init(&out, MESSAGE_BYTES_MAX);
    for (const struct value *approval = value_first(member(payment, "approvals")); approval != NULL;
         approval = value_next(approval)) {
        rule_write(&out, approval);
    }
    (void)snprintf(text, APPROVALS_TEXT_BYTES, "%.*s", (int)out.size,
                   out.size > 0 ? (const char *)out.data : "");
    buffer_deinit(&out);
    return text;
}

enum client_exit payment_end(struct console *console, const struct value *payment)
{
    if (!payment_pending(payment)) {
        return replay_end(console, payment);
    }
    char approvals[APPROVALS_TEXT_BYTES];
    const struct text id = member_text(payment, "id");
    const struct text end = member_time(payment, "ends_at");
    (void)fflush(console->out);
    (void)fprintf(console->errors,
                  "not paid yet: pending approval until %.*s UTC; %s\n"
                  "to approve it, an approver runs: payledger approve %.*s\n",
                  (int)end.size, end.data, approvals_text(payment, approvals), (int)id.size,
                  id.data);
    return CLIENT_PENDING;
}

bool hold_ended(struct text status)
{
    return text_equal(status, TEXT("captured")) || text_equal(status, TEXT("released")) ||
           text_equal(status, TEXT("expired"));
}

enum client_exit replay_end(struct console *console, const struct value *result)
{
    const bool fails = strncmp(console->verb->name, "reserve", strlen("reserve")) == 0;
    const struct text kind = member_text(result, "kind");
    struct text status = member_text(result, member(result, "would") != NULL ? "would" : "status");
    if (!member_boolean(result, "replayed") ||
        !(text_equal(kind, TEXT("hold")) || text_equal(status, TEXT("raised")))) {
        return CLIENT_DONE;
    }
    (void)fflush(console->out);
    if (text_equal(status, TEXT("raised"))) { /* this says nothing about the hold */
        struct reply reply;
        enum call_end sent = CALL_REFUSED;
        console_param(console, "id", member_text(result, "original"));
        if (console_send(console, "payment.get", &sent, &reply) != CLIENT_DONE ||
            sent != CALL_DONE) {
            (void)console_fail(console, "the hold could not be read, and may have ended");
            return fails ? CLIENT_UNKNOWN : CLIENT_DONE;
        }
        status = member_text(reply.result, "status");
    }
    if (!hold_ended(status)) {
        return CLIENT_DONE;
    }
    (void)fprintf(console->errors, "%s: the hold is already %.*s, so nothing is reserved%s\n",
                  fails ? "refused" : "warning", (int)status.size, status.data,
                  fails ? " (hold_ended)" : "");
    return fails ? CLIENT_REFUSED : CLIENT_DONE;
}

void ended_holds_warn(const struct console *console, uint64_t count)
{
    if (count > 0) {
        (void)fprintf(console->errors,
                      "warning: %llu of the payments that were sent before %s to a hold that has "
                      "ended, so %s nothing\n",
                      (unsigned long long)count, count > 1 ? "belong" : "belongs",
                      count > 1 ? "they reserve" : "it reserves");
    }
}

enum client_exit approve_run(struct console *console)
{
    const bool approves = strcmp(console->verb->name, "approve") == 0;
    const char *id = console->args.words[0];
    struct uuid ignored;
    if (!uuid_parse(text_of(id), &ignored)) {
        return console_usage(console, "ID %.80s: must be a UUID, as `payledger waiting` shows it",
                             id);
    }
    struct reply reply;
    console_param(console, "id", text_of(id));
    const enum client_exit end =
        console_call(console, approves ? "payment.approve" : "payment.reject", &reply);
    if (end != CLIENT_DONE || console_json(console, &reply)) {
        return end;
    }
    char approvals[APPROVALS_TEXT_BYTES];
    const struct text status = member_text(reply.result, "status");
    const struct text why = approves ? text_of(approvals_text(reply.result, approvals))
                                     : member_text(member(reply.result, "error"), "message");
    (void)fprintf(console->out, "%.*s: %.*s\n", (int)status.size, status.data, (int)why.size,
                  why.data);
    return CLIENT_DONE;
}

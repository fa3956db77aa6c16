/*
 * What all commands share: options, the way to the cluster, how results and refusals are printed,
 * and the exit status.
 */
#include "cli/console/console.h"

#include "base/check.h"
#include "base/text/amount.h"
#include "cli/console/escape.h"
#include "cli/console/nodes.h"
#include "ledger/model/types.h"

#include <poll.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

/* ---- messages ----------------------------------------------------------------------------- */

static __attribute__((format(printf, 2, 0))) void say(struct console *console, const char *format,
                                                      va_list arguments)
{
    (void)fprintf(console->errors, "payledger%s%s: ", console->verb != NULL ? " " : "",
                  console->verb != NULL ? console->verb->name : "");
    char *text = NULL;
    const int size = vasprintf(&text, format, arguments);
    escape_message(console->errors, size >= 0 ? text_of(text) : TEXT("out of memory"));
    free(size >= 0 ? text : NULL);
    (void)fputc('\n', console->errors);
}

enum client_exit console_usage(struct console *console, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    say(console, format, arguments);
    va_end(arguments);
    if (console->verb != NULL) {
        (void)fprintf(console->errors, "usage: payledger %s%s%s   (payledger help %s)\n",
                      console->verb->name, console->verb->words[0] != '\0' ? " " : "",
                      console->verb->words, console->verb->name);
    }
    return CLIENT_USAGE;
}

enum client_exit console_fail(struct console *console, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    say(console, format, arguments);
    va_end(arguments);
    return CLIENT_USAGE;
}

void console_id(struct console *console, const struct uuid *uuid)
{
    if (args_value(&console->args, "--id", 0) != NULL) {
        return;
    }
    char id[UUID_TEXT_BYTES];
    FILE *out = console->json ? console->errors : console->out;
    uuid_format(uuid, id);
    (void)fprintf(out, "id %s\n", id);
    (void)fflush(out);
}

static void error_print_json(struct console *console, int64_t number, struct text message,
                             struct text code, const struct value *data)
{
    struct buffer out;
    buffer_init(&out, CLIENT_ANSWER_BYTES_MAX);
    struct json_writer writer = json_writer_of(&out);
    json_object_open(&writer);
    json_key(&writer, "error");
    json_object_open(&writer);
    json_field_signed(&writer, "code", number);
    json_field_text(&writer, "message", message);
    json_key(&writer, "data");
    if (data != NULL) {
        json_raw(&writer, value_source(data));
    } else {
        json_object_open(&writer);
        json_field_text(&writer, "code", code);
        json_object_close(&writer);
    }
    json_object_close(&writer);
    json_object_close(&writer);
    if (!out.failed) {
        escape_json(console->out, (struct text){(const char *)out.data, out.size});
        (void)fputc('\n', console->out);
    }
    buffer_deinit(&out);
}

/* The scale of a currency that was asked for before; false where it was not. */
static bool scale_known(const struct console *console, struct text code, uint8_t *scale)
{
    for (size_t at = 0; at < console->currencies.size; at += sizeof(struct currency_scale)) {
        struct currency_scale known;
        memcpy(&known, console->currencies.data + at, sizeof(known));
        if (text_equal(text_of(known.code), code)) {
            *scale = known.scale;
            return true;
        }
    }
    return false;
}

void console_refusal(const struct console *console, struct text message, const struct value *data,
                     char text[REFUSAL_TEXT_BYTES])
{
    char available[AMOUNT_TEXT_BYTES];
    char needed[AMOUNT_TEXT_BYTES];
    const struct text account = member_text(data, "account");
    const struct text currency = member_text(data, "currency");
    uint8_t scale = 0;
    const bool exceeds = text_equal(member_text(data, "code"), TEXT("exceeds_original")) &&
                         !text_equal(member_text(data, "param"), TEXT("all_captures"));
    const bool funds = text_equal(member_text(data, "code"), TEXT("insufficient_funds"));
    const bool amounts = (exceeds || funds) && scale_known(console, currency, &scale) &&
                         member_amount(data, "available", scale, available)[0] != '\0' &&
                         member_amount(data, "needed", scale, needed)[0] != '\0';
    if (!amounts) {
        (void)snprintf(text, REFUSAL_TEXT_BYTES, "%.*s", (int)message.size, message.data);
        return;
    }
    if (exceeds) {
        (void)snprintf(text, REFUSAL_TEXT_BYTES, "%s %.*s is left of the payment, %s %.*s needed",
                       available, (int)currency.size, currency.data, needed, (int)currency.size,
                       currency.data);
        return;
    }
    if (member_boolean(data, "sweep")) {
        (void)snprintf(text, REFUSAL_TEXT_BYTES,
                       "the sources have %s %.*s together for this sweep, %s %.*s needed",
                       available, (int)currency.size, currency.data, needed, (int)currency.size,
                       currency.data);
        return;
    }
    (void)snprintf(text, REFUSAL_TEXT_BYTES, "%.*s has %s %.*s available, %s %.*s needed",
                   (int)account.size, account.data, available, (int)currency.size, currency.data,
                   needed, (int)currency.size, currency.data);
}

/* The way to a key, or what is wrong with the one that was found. */
static enum client_exit login_tell(struct console *console)
{
    const struct own_key *key = &console->own_key;
    if (key->of_file && console_in_clear(console)) {
        (void)fprintf(console->errors,
                      "refused: an API key is required (login_required). " KEY_WITHHELD "\n",
                      key->path);
    } else if (key->of_file) {
        (void)fprintf(
            console->errors,
            "refused: the cluster requires an API key, and does not know the key in %s "
            "(login_required). Put this cluster's key in PAYLEDGER_KEY. `payledger access "
            "close` saves each cluster's key beside that file, as key-CLUSTER-RANDOM\n",
            key->path);
    } else {
        (void)fprintf(
            console->errors,
            "refused: an API key is required: set PAYLEDGER_KEY, or store the key in %s. An "
            "administrator creates keys with `payledger user create` (login_required)\n",
            key->path);
    }
    return CLIENT_REFUSED;
}

static enum client_exit refused_print(struct console *console, const struct reply *reply)
{
    if (console->json) {
        error_print_json(console, reply->rpc_number, reply->message, reply->code, reply->data);
        return CLIENT_REFUSED;
    }
    char text[REFUSAL_TEXT_BYTES];
    console_refusal(console, reply->message, reply->data, text);
    if (text_equal(reply->code, TEXT("login_required"))) {
        return login_tell(console);
    }
    const struct text time = member_time(reply->data, "time");
    if (member_boolean(reply->data, "replayed") && !caller_doubtful(console->caller)) {
        (void)fprintf(console->errors, "refused before, at %.*s UTC: ", (int)time.size, time.data);
    } else {
        (void)fprintf(console->errors, "refused: ");
    }
    /* Who was told that it is paid already must not be shown how to pay again. */
    const bool again = reply->recorded == YES &&
                       !text_equal(reply->code, TEXT("reference_conflict")) &&
                       !text_equal(reply->code, TEXT("exceeds_original")) &&
                       !text_equal(reply->code, TEXT("hold_ended"));
    (void)fprintf(console->errors, "%s (%.*s%s%.*s)%s\n", text, (int)reply->code.size,
                  reply->code.data, reply->param.size > 0 ? ", " : "", (int)reply->param.size,
                  reply->param.data,
                  again ? "; this id stays refused: to try again, use a new id" : "");
    if (text_equal(reply->code, TEXT("idempotency_mismatch")) &&
        text_equal(reply->param, TEXT("effective_at"))) {
        (void)fprintf(console->errors,
                      "warning: if this is a retry, a new id could pay again. Use the "
                      "first attempt's --tz, or check with payledger payment get\n");
    }
    return CLIENT_REFUSED;
}

enum client_exit console_end(struct console *console, enum call_end end, const struct reply *reply)
{
    const char *reason = caller_reason(console->caller);
    switch (end) {
    case CALL_DONE:
        return CLIENT_DONE;
    case CALL_REFUSED:
        return refused_print(console, reply);
    case CALL_UNKNOWN:
        if (console->json) {
            error_print_json(console, -32015, text_of(reason), TEXT("unknown"), NULL);
        } else {
            (void)fprintf(console->errors,
                          "unknown: the request was sent, but no node reported its outcome. %s\n"
                          "%s\n",
                          caller_updates(console->caller)
                              ? "Read the current state before you repeat this update, because a "
                                "repeat could undo a later change."
                              : "Send it again with the same id to find out.",
                          reason);
        }
        return CLIENT_UNKNOWN;
    case CALL_UNREACHABLE:
        if (console->json) {
            error_print_json(console, -32014, text_of(reason), TEXT("unreachable"), NULL);
        } else if (caller_put_off(console->caller).size > 0) {
            const struct text code = caller_put_off(console->caller);
            (void)fprintf(console->errors, "not possible now (%.*s); nothing was executed.\n%s\n",
                          (int)code.size, code.data, reason);
        } else {
            (void)fprintf(console->errors,
                          "unreachable: no node responded; nothing was executed.\n"
                          "%s\n",
                          reason);
        }
        return CLIENT_UNREACHABLE;
    }
    assert(false);
    return CLIENT_UNKNOWN;
}

bool console_reader_gone(FILE *out)
{
    struct pollfd output = {.fd = fileno(out)};
    return poll(&output, 1, 0) == 1 && (output.revents & POLLERR) != 0;
}

bool console_json(struct console *console, const struct reply *reply)
{
    assert(reply->result != NULL);
    if (!console->json) {
        return false;
    }
    escape_json(console->out, value_source(reply->result));
    (void)fputc('\n', console->out);
    return true;
}

/* ---- calls -------------------------------------------------------------------------------- */

bool console_in_clear(const struct console *console)
{
    bool elsewhere = false;
    for (uint32_t i = 0; i < console->options.nodes_count; i++) {
        elsewhere = elsewhere || !address_is_loopback(console->options.nodes[i].host);
    }
    return elsewhere && !console->options.tls;
}

enum client_exit console_own_key(struct console *console)
{
    char error[PATH_BYTES_MAX + 128];
    if (console->own_key_found) {
        return CLIENT_DONE;
    }
    if (own_key_find(&console->own_key, error, sizeof(error)) != STATUS_OK) {
        return console_fail(console, "%s", error);
    }
    console->own_key_found = true;
    const bool withheld = console->own_key.of_file && console_in_clear(console);
    console->options.key =
        console->own_key.text[0] != '\0' && !withheld ? console->own_key.text : NULL;
    console->options.key_spare = console->own_key.of_file;
    return CLIENT_DONE;
}

void console_use_key(struct console *console, const char *key)
{
    caller_close(console->caller);
    console->caller = NULL;
    console->options.key = key;
    console->options.key_spare = false;
}

struct caller *console_caller(struct console *console)
{
    if (console->caller == NULL) {
        char error[512];
        if (console_own_key(console) != CLIENT_DONE) {
            return NULL;
        }
        if (caller_open(&console->caller, &console->options, error, sizeof(error)) != STATUS_OK) {
            (void)console_fail(console, "%s", error);
            return NULL;
        }
    }
    return console->caller;
}

struct json_writer console_params(struct console *console)
{
    buffer_clear(&console->params);
    struct json_writer writer = json_writer_of(&console->params);
    json_object_open(&writer);
    return writer;
}

void console_param(struct console *console, const char *name, struct text value)
{
    struct json_writer writer = console_params(console);
    json_field_text(&writer, name, value);
    json_object_close(&writer);
}

enum client_exit console_send(struct console *console, const char *method, enum call_end *sent,
                              struct reply *reply)
{
    if (console->params.failed) {
        return console_fail(console, "the request is larger than %d bytes", MESSAGE_BYTES_MAX);
    }
    struct caller *caller = console_caller(console);
    if (caller == NULL) {
        return CLIENT_USAGE;
    }
    const struct text params = {(const char *)console->params.data, console->params.size};
    *sent = caller_call(caller, method, params, reply);
    if (*sent == CALL_DONE && !console->point_warned &&
        member_boolean(reply->result, "provisional")) {
        const struct text warning = member_text(reply->result, "warning");
        (void)console_fail(console, "warning: %.*s", (int)warning.size, warning.data);
        console->point_warned = true;
    }
    return CLIENT_DONE;
}

enum client_exit console_call(struct console *console, const char *method, struct reply *reply)
{
    enum call_end sent = CALL_REFUSED;
    const enum client_exit end = console_send(console, method, &sent, reply);
    return end == CLIENT_DONE ? console_end(console, sent, reply) : end;
}

enum client_exit console_find(struct console *console, const char *method, struct reply *reply)
{
    enum call_end sent = CALL_REFUSED;
    const enum client_exit end = console_send(console, method, &sent, reply);
    if (end != CLIENT_DONE ||
        (sent == CALL_REFUSED && text_equal(reply->code, TEXT("not_found")))) {
        reply->result = NULL;
        return end;
    }
    return console_end(console, sent, reply);
}

enum client_exit console_sees_all(struct console *console, bool *sees_all)
{
    struct reply reply;
    enum call_end sent = CALL_REFUSED;
    struct json_writer writer = console_params(console);
    json_object_close(&writer);
    const enum client_exit end = console_send(console, "ledger.info", &sent, &reply);
    *sees_all = sent == CALL_DONE;
    if (end != CLIENT_DONE ||
        (sent == CALL_REFUSED && text_equal(reply.code, TEXT("not_allowed")))) {
        return end;
    }
    return console_end(console, sent, &reply);
}

enum client_exit console_position(struct console *console, struct reply *reply)
{
    struct json_writer writer = console_params(console);
    json_field_unsigned(&writer, "limit", 1);
    const enum client_exit end = console_read_mode(console, &writer);
    json_object_close(&writer);
    return end == CLIENT_DONE ? console_call(console, "currency.list", reply) : end;
}

enum client_exit console_read_mode(struct console *console, struct json_writer *writer)
{
    char error[ARGS_ERROR_BYTES];
    uint64_t min_seq = 0;
    if (args_number(&console->args, "--min-seq", 0, 0, (uint64_t)JSON_INTEGER_MAX, &min_seq,
                    error) != STATUS_OK) {
        return console_usage(console, "%s", error);
    }
    if (args_has(&console->args, "--stale") && args_has(&console->args, "--min-seq")) {
        return console_usage(console, "--stale and --min-seq cannot be used together");
    }
    if (args_has(&console->args, "--stale")) {
        json_field_boolean(writer, "stale", true);
    }
    if (args_has(&console->args, "--min-seq")) {
        json_field_unsigned(writer, "min_seq", min_seq);
    }
    return CLIENT_DONE;
}

/* Appends one page of currencies; *cursor is where the next begins, empty at the end. */
static enum client_exit currencies_page(struct console *console, char *cursor, size_t cursor_size)
{
    struct buffer params;
    buffer_init(&params, MESSAGE_BYTES_MAX);
    struct json_writer writer = json_writer_of(&params);
    json_object_open(&writer);
    json_field_unsigned(&writer, "limit", LIST_ITEMS_MAX);
    if (cursor[0] != '\0') {
        json_field_string(&writer, "cursor", cursor);
    }
    json_object_close(&writer);
    struct reply reply;
    buffer_swap(&params, &console->params);
    enum client_exit end = console_call(console, "currency.list", &reply);
    buffer_swap(&params, &console->params);
    buffer_deinit(&params);
    if (end != CLIENT_DONE) {
        return end;
    }
    for (const struct value *row = value_first(member(reply.result, "currencies")); row != NULL;
         row = value_next(row)) {
        struct currency_scale scale = {.scale = (uint8_t)member_integer(row, "scale")};
        const struct text code = member_text(row, "code");
        if (code.size > 0 && code.size < sizeof(scale.code) && scale.scale <= CURRENCY_SCALE_MAX) {
            memcpy(scale.code, code.data, code.size);
            write_bytes(&console->currencies, &scale, sizeof(scale));
        }
    }
    const struct text next = member_text(reply.result, "cursor");
    (void)snprintf(cursor, cursor_size, "%.*s", (int)next.size, next.data);
    return CLIENT_DONE;
}

enum client_exit console_currencies(struct console *console)
{
    char cursor[64] = "";
    for (uint32_t page = 0; !console->currencies_known && page <= CURRENCIES_MAX; page++) {
        enum client_exit end = currencies_page(console, cursor, sizeof(cursor));
        if (end != CLIENT_DONE) {
            return end;
        }
        console->currencies_known = cursor[0] == '\0';
    }
    return CLIENT_DONE;
}

enum client_exit console_scale(struct console *console, struct text code, uint8_t *scale)
{
    const enum client_exit end = console_currencies(console);
    if (end != CLIENT_DONE) {
        return end;
    }
    if (scale_known(console, code, scale)) {
        return CLIENT_DONE;
    }
    (void)console_fail(console, "there is no currency '%.*s'; payledger currency list shows all",
                       (int)code.size, code.data);
    return CLIENT_REFUSED;
}

enum client_exit console_money(struct console *console, uint32_t word, struct money *money)
{
    const struct args *args = &console->args;
    const bool two = args->words_count > word + 1;
    const int size = snprintf(money->text, sizeof(money->text), "%s%s%s", args->words[word],
                              two ? " " : "", two ? args->words[word + 1] : "");
    if (money->text[0] == '-') {
        return console_usage(console,
                             "AMOUNT '%.80s': cannot be negative. To move money the other way, "
                             "swap the accounts, or use payledger refund-amount",
                             money->text);
    }
    struct text number;
    /* A stray word must not become thousands: 1 "500 EUR". */
    const char *gap = money->text + strnlen(args->words[word], sizeof(money->text));
    const bool valid = size > 0 && (size_t)size < sizeof(money->text) &&
                       money_split(text_of(money->text), &number, &money->currency) &&
                       (number.data > gap || number.data + number.size <= gap);
    money->currency = currency_upper(valid ? money->currency : TEXT(""), money->code);
    if (!currency_code_valid(money->currency)) {
        return console_usage(console, "AMOUNT '%.80s': must be like \"19.99 EUR\"", money->text);
    }
    const enum client_exit end = console_scale(console, money->currency, &money->scale);
    if (end != CLIENT_DONE) {
        return end;
    }
    const enum amount_error error =
        amount_typed(number, money->scale, AMOUNT_MARK_USUALLY_POINT, &money->minor);
    if (error != AMOUNT_OK) {
        return console_usage(console, "AMOUNT '%.80s': %s (%.*s has %u)", money->text,
                             amount_error_text(error), (int)money->currency.size,
                             money->currency.data, (unsigned)money->scale);
    }
    if (money->minor == 0) {
        return console_usage(console, "AMOUNT '%.80s': must be greater than zero", money->text);
    }
    return CLIENT_DONE;
}

/* ---- options ------------------------------------------------------------------------------ */

/* To some commands a node is a number, and none is asked. Completion runs when a shell starts. */
static bool asks_no_node(const struct console *console)
{
    const struct args *args = &console->args;
    for (uint32_t i = 0; i < args->options_count; i++) {
        const struct option *option = args->options[i].option;
        if (strcmp(option->name, "--node") == 0) {
            return strcmp(option->value, "N") == 0;
        }
    }
    return strncmp(console->verb->name, "completion ", strlen("completion ")) == 0;
}

enum client_exit console_open(struct console *console, const struct verb *verb)
{
    assert(console->out != NULL && console->errors != NULL);
    char error[ARGS_ERROR_BYTES];
    console->verb = verb;
    buffer_init(&console->params, MESSAGE_BYTES_MAX);
    buffer_init(&console->currencies, CLIENT_CURRENCIES_MAX * sizeof(struct currency_scale));
    console->json = args_has(&console->args, "--json");
    uint64_t timeout_ms = 0;
    if (args_number(&console->args, "--timeout", CLIENT_TIMEOUT_MS, 1, CLIENT_TIMEOUT_MS_MAX,
                    &timeout_ms, error) != STATUS_OK) {
        return console_usage(console, "%s", error);
    }
    console->options.timeout_ms = (uint32_t)timeout_ms;
    /* Whoever says how long means it, also while nothing listens yet. */
    console->options.refused_ms =
        args_has(&console->args, "--timeout") ? (uint32_t)timeout_ms : (uint32_t)CLIENT_REFUSED_MS;
    console->options.notices = console->errors;
    return asks_no_node(console) ? CLIENT_DONE : nodes_read(console);
}

void console_close(struct console *console)
{
    caller_close(console->caller);
    buffer_deinit(&console->params);
    buffer_deinit(&console->currencies);
}

/*
 * The commands of the ledger as commands of the command line, each made from its row in
 * ledger/commands.c: what it needs is a word, what it may have an option. Whether they are right is
 * asked of the gateway's own parser, before anything is sent. Payments have a verb of their own.
 */
#include "base/check.h"
#include "base/text/amount.h"
#include "cli/commands/verbs.h"
#include "cli/console/books.h"
#include "cli/console/iso4217.h"
#include "cli/console/point.h"
#include "gateway/methods/field_json.h"
#include "gateway/methods/method.h"
#include "ledger/model/commands.h"

#include <ctype.h>
#include <stdarg.h>
#include <string.h>

/* ---- words and options ---------------------------------------------------------------------- */

/* Unlike other times, the expiry of an account can be a date in the zone of the books. */
static bool is_expiry(const struct field_spec *field)
{
    return strcmp(field->name, "expires_at") == 0;
}

/* "effective_at" as a word, EFFECTIVE_AT, or as an option, --effective-at. */
static void field_label(const struct field_spec *field, char label[COMMAND_LABEL_BYTES])
{
    const char *name = is_expiry(field) ? "expires" : field->name;
    const size_t size = strlen(name);
    const size_t begin = field->required ? 0 : 2;
    assert(begin + size < COMMAND_LABEL_BYTES);
    memcpy(label, "--", 2);
    for (size_t i = 0; i <= size; i++) {
        const char letter = name[i];
        label[begin + i] = field->required ? (char)toupper((unsigned char)letter)
                           : letter == '_' ? '-'
                                           : letter;
    }
}

/* "account.open" is `account open`. */
static void method_words(const char *method, char words[COMMAND_NAME_BYTES])
{
    const int size = snprintf(words, COMMAND_NAME_BYTES, "%s", method);
    char *point = strchr(words, '.');
    assert(size < COMMAND_NAME_BYTES && point != NULL);
    *point = ' ';
}

static const struct command_row *row_of(const struct console *console, uint32_t *kind)
{
    char name[COMMAND_NAME_BYTES];
    for (*kind = 1; *kind < COMMAND_KINDS; (*kind)++) {
        method_words(command_row(*kind)->method, name);
        if (strcmp(name, console->verb->name) == 0) {
            return command_row(*kind);
        }
    }
    assert(false);
    return NULL;
}

/* "Opens an account; safe to retry" is "open an account" in a list of verbs. */
static void summary_cut(const char *sentence, char summary[COMMAND_SUMMARY_BYTES])
{
    const size_t verb = strcspn(sentence, " ");
    assert(verb > 1 && sentence[verb - 1] == 's');
    (void)snprintf(summary, COMMAND_SUMMARY_BYTES, "%.*s%.*s", (int)verb - 1, sentence,
                   (int)strcspn(sentence + verb, ";"), sentence + verb);
    summary[0] = (char)tolower((unsigned char)summary[0]);
}

/* Appends to the words of a verb, as its help shows them. */
static __attribute__((format(printf, 2, 3))) void words_add(struct command_verb *made,
                                                            const char *format, ...)
{
    const size_t used = strlen(made->words);
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(made->words + used, sizeof(made->words) - used, format, arguments);
    va_end(arguments);
}

const struct verb *command_verb(struct command_verb *made, uint32_t kind)
{
    const struct command_row *row = command_row(kind);
    uint32_t options_count = 0;
    summary_cut(row->summary, made->summary);
    method_words(row->method, made->name);
    made->words[0] = '\0';
    made->verb = (struct verb){.name = made->name,
                               .words = made->words,
                               .summary = made->summary,
                               .details = "",
                               .options = made->options,
                               .run = command_run};
    for (uint32_t i = 0; i < row->fields_count; i++) {
        const struct field_spec *field = &row->fields[i];
        char *label = made->labels[i];
        assert(i < COMMAND_FIELDS_MAX);
        field_label(field, label);
        const char *separator = i > 0 ? " " : "";
        if (field->required) {
            made->verb.words_max++;
            words_add(made, "%s%s", separator, label);
            continue;
        }
        char *value = made->values[i];
        field_json_option(field, value, COMMAND_LABEL_BYTES);
        const char *help = field->text;
        if (is_expiry(field)) {
            assert(row->fields_count < COMMAND_FIELDS_MAX);
            made->options[options_count++] = (struct option)ZONE_OPTION;
            (void)snprintf(value, COMMAND_LABEL_BYTES, "DATE|TIME");
            help = "when an expiring account expires; a date means the start of that day";
        }
        made->options[options_count] =
            (struct option){.name = label, .value = value[0] != '\0' ? value : NULL, .help = help};
        options_count++;
        words_add(made, "%s[%s%s%s]", separator, label, value[0] != '\0' ? " " : "", value);
    }
    made->verb.words_min = made->verb.words_max;
    made->options[options_count] = (struct option)OPTIONS_END;
    return &made->verb;
}

/* ---- the request ---------------------------------------------------------------------------- */

/* What was given for a field; NULL: nothing. `word` counts those that stand without an option. */
static const char *field_argument(const struct console *console, const struct field_spec *field,
                                  uint32_t *word)
{
    if (field->required) {
        return console->args.words[(*word)++];
    }
    char label[COMMAND_LABEL_BYTES];
    field_label(field, label);
    const char *value = args_value(&console->args, label, 0);
    return value == NULL && args_has(&console->args, label) ? "" : value;
}

/* "100.00" or "100.00 EUR" where the command has a currency, else "100.00 EUR". */
static enum client_exit money_write(struct console *console, struct json_writer *writer,
                                    const struct field_spec *field, const char *value,
                                    struct text currency)
{
    const struct text own = currency;
    struct text number = text_of(value);
    char label[COMMAND_LABEL_BYTES];
    u128 minor = 0;
    uint8_t scale = 0;
    field_label(field, label);
    if (strcmp(value, "unlimited") == 0 ||
        (!money_split(number, &number, &currency) && !currency_code_valid(currency))) {
        json_field_string(writer, field->name, value);
        return CLIENT_DONE;
    }
    char code[CURRENCY_CODE_BYTES_MAX];
    currency = currency_upper(currency, code);
    /* The node reads the amount in the account's currency, whatever was meant here. */
    if (own.size > 0 && !text_equal(currency, own)) {
        return console_usage(console, "%s '%.60s': the %s is in %.*s", label, value,
                             field->type == TYPE_OVERDRAFT ? "account" : "limit", (int)own.size,
                             own.data);
    }
    const enum client_exit end = console_scale(console, currency, &scale);
    if (end != CLIENT_DONE) {
        return end;
    }
    const enum amount_error error = amount_typed(number, scale, AMOUNT_MARK_USUALLY_POINT, &minor);
    if (error != AMOUNT_OK) {
        return console_usage(console, "%s %.60s: %s", label, value, amount_error_text(error));
    }
    json_field_u128(writer, field->name, minor);
    return CLIENT_DONE;
}

void patterns_write(struct json_writer *writer, const char *name, const char *value)
{
    json_key(writer, name);
    json_array_open(writer);
    for (const char *at = value[0] != '\0' ? value : NULL; at != NULL;) {
        const size_t size = strcspn(at, ",");
        json_text(writer, (struct text){.data = at, .size = size});
        at = at[size] == ',' ? at + size + 1 : NULL;
    }
    json_array_close(writer);
}

static enum client_exit value_write(struct console *console, struct json_writer *writer,
                                    const struct field_spec *field, const char *value,
                                    struct text currency)
{
    uint64_t number = 0;
    if (field->type == TYPE_AMOUNT || field->type == TYPE_MAX || field->type == TYPE_OVERDRAFT) {
        return money_write(console, writer, field, value, currency);
    }
    if (is_expiry(field)) {
        int64_t time_ns = 0;
        const enum client_exit end = point_time(console, "--expires", false, &time_ns);
        json_field_time(writer, field->name, end == CLIENT_DONE ? time_ns : 0);
        return end;
    }
    if (field->type == TYPE_BOOLEAN &&
        (strcmp(value, "true") == 0 || strcmp(value, "false") == 0)) {
        json_field_boolean(writer, field->name, value[0] == 't');
    } else if (field->type == TYPE_PATTERNS || field->type == TYPE_CHOICES) {
        patterns_write(writer, field->name, value);
    } else if (field->type == TYPE_METADATA) {
        json_key(writer, field->name);
        json_raw(writer, text_of(value));
    } else if ((field->type == TYPE_SCALE || field->type == TYPE_INTEGER) &&
               number_parse(value, SEQ_MAX, &number)) {
        json_field_unsigned(writer, field->name, number);
    } else {
        json_field_string(writer, field->name, value);
    }
    return CLIENT_DONE;
}

/* Amounts are in the currency of what is changed, unless the command names one. */
static enum client_exit params_write(struct console *console, const struct command_row *row,
                                     const struct account_found *found)
{
    struct text currency = text_of(found->currency);
    char code[CURRENCY_CODE_BYTES_MAX];
    uint32_t word = 0;
    enum client_exit end = CLIENT_DONE;
    struct json_writer writer = console_params(console);
    for (uint32_t i = 0; i < row->fields_count && end == CLIENT_DONE; i++) {
        const struct field_spec *field = &row->fields[i];
        const char *value = field_argument(console, field, &word);
        if (value != NULL && field->type == TYPE_CURRENCY) {
            currency = currency_upper(text_of(value), code);
            json_field_text(&writer, field->name, currency);
        } else if (value != NULL) {
            end = value_write(console, &writer, field, value, currency);
        } else if (field->number == FIELD_IF_SEQ && found->changed_seq != 0) {
            json_field_signed(&writer, field->name, found->changed_seq);
        }
    }
    json_object_close(&writer);
    return end;
}

/* Says which word or option a refusal is about. */
static enum client_exit failure_tell(struct console *console, const struct command_row *row,
                                     const struct failure *failure)
{
    const char *why =
        failure->message[0] != '\0' ? failure->message : code_info(failure->code)->text;
    uint32_t word = 0;
    for (uint32_t i = 0; i < row->fields_count; i++) {
        const char *value = field_argument(console, &row->fields[i], &word);
        if (strcmp(row->fields[i].name, failure->param) == 0 && value != NULL) {
            char label[COMMAND_LABEL_BYTES];
            field_label(&row->fields[i], label);
            return console_usage(console, "%s %.80s: %s", label, value, why);
        }
    }
    return console_usage(console, "%s: %s", failure->param, why);
}

/* Asks the gateway's parser, as the node will. */
static enum client_exit params_check(struct console *console, const struct command_row *row)
{
    struct message_reader *reader = NULL;
    struct buffer text;
    struct message message;
    struct call call;
    struct failure failure = {.code = CODE_OK};
    if (message_reader_open(&reader, MESSAGE_BYTES_MAX) != STATUS_OK) {
        return console_fail(console, "out of memory");
    }
    buffer_init(&text, MESSAGE_BYTES_MAX);
    call_init(&call);
    message_write_request(&text, 1, text_of(row->method),
                          (struct text){(const char *)console->params.data, console->params.size});
    enum client_exit end = CLIENT_DONE;
    if (message_read(reader, (struct text){(const char *)text.data, text.size}, &message,
                     &failure) != CODE_OK ||
        method_prepare(message.first, &call, &failure) != PREPARED_CALL) {
        end = failure_tell(console, row, &failure);
    }
    call_deinit(&call);
    buffer_deinit(&text);
    message_reader_close(reader);
    return end;
}

/* Does it change what is there? */
static bool has_if_seq(const struct command_row *row)
{
    uint32_t i = 0;
    while (i < row->fields_count && row->fields[i].number != FIELD_IF_SEQ) {
        i++;
    }
    return i < row->fields_count;
}

/* Another scale can be intended, as for prices in fractions of a cent. */
static void scale_warn(struct console *console, const struct value *currency)
{
    const struct text code = member_text(currency, "code");
    const int64_t scale = member_integer(currency, "scale");
    uint8_t standard = 0;
    if (iso4217_scale(code, &standard) && scale != standard) {
        (void)fprintf(console->errors,
                      "warning: %.*s has %lld decimals in this ledger, but ISO 4217 says %u. The "
                      "scale cannot be changed, so every client must convert amounts with %lld\n",
                      (int)code.size, code.data, (long long)scale, (unsigned)standard,
                      (long long)scale);
    }
}

/* A past time can be intended, to end credit at once. */
static void expiry_warn(struct console *console, const struct value *account)
{
    int64_t expires_ns = 0;
    int64_t now_ns = 0;
    if (time_parse(member_text(account, "expires_at"), &expires_ns) &&
        time_parse(member_text(account, "time"), &now_ns) && expires_ns <= now_ns) {
        char now[ZONE_TIME_BYTES];
        (void)console_fail(console,
                           "warning: --expires is in the past (ledger time is %s), so the account "
                           "has expired for good. New credit needs another account",
                           books_time_text(console, member_text(account, "time"), now));
    }
}

enum client_exit command_run(struct console *console)
{
    uint32_t kind = 0;
    const struct command_row *row = row_of(console, &kind);
    struct account_found found = {.changed_seq = 0};
    enum client_exit end = CLIENT_DONE;
    if (has_if_seq(row) && row->shown == SHOWN_ACCOUNT) {
        end = account_find(console, console->args.words[0], &found);
    } else if (has_if_seq(row) && (row->shown == SHOWN_MANDATE || row->shown == SHOWN_RULE)) {
        end = rule_find(console, console->args.words[0], &found);
    }
    if (end == CLIENT_DONE) {
        end = params_write(console, row, &found);
    }
    if (end == CLIENT_DONE) {
        end = params_check(console, row);
    }
    struct reply reply;
    if (end == CLIENT_DONE) {
        end = console_call(console, row->method, &reply);
        if (end == CLIENT_REFUSED) {
            account_not_empty_note(console, &reply, &found);
        }
    }
    if (end == CLIENT_DONE && kind == COMMAND_CURRENCY_CREATE) {
        scale_warn(console, reply.result);
    }
    if (end == CLIENT_DONE && args_has(&console->args, "--expires")) {
        expiry_warn(console, reply.result);
    }
    if (end != CLIENT_DONE || console_json(console, &reply)) {
        return end;
    }
    done_print(console, reply.result);
    switch (row->shown) {
    case SHOWN_ACCOUNT:
        account_print(console, reply.result);
        break;
    case SHOWN_LEVEL:
        (void)fprintf(console->out, "the ledger is at level %lld\n",
                      (long long)member_integer(reply.result, "level"));
        break;
    case SHOWN_USER:
        user_print(console, reply.result);
        if (kind == COMMAND_KEY_END) {
            (void)fprintf(console->errors, "note: payments sent with it that are still pending "
                                           "approval can no longer be posted\n");
        }
        break;
    case SHOWN_MANDATE:
    case SHOWN_RULE:
        if (has_if_seq(row)) {
            rule_print(console, reply.result, console->out);
        }
        break;
    case SHOWN_ACCESS:
    case SHOWN_ERASURE:
    case SHOWN_PERIOD:
    case SHOWN_CURRENCY:
    case SHOWN_PAYMENT:
        break;
    }
    return CLIENT_DONE;
}

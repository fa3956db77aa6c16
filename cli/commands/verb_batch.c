/* batch FILE: reads a file of payments, sends it, and says what became of each line. */
#include "base/check.h"
#include "base/crypto/crc32c.h"
#include "base/text/amount.h"
#include "base/text/encoding.h"
#include "base/text/plain_form.h"
#include "cli/batch/batch_dates.h"
#include "cli/batch/batch_edits.h"
#include "cli/batch/batch_send.h"
#include "cli/commands/dry_run.h"
#include "cli/commands/verbs.h"
#include "cli/console/escape.h"
#include "cli/console/point.h"
#include "cli/console/table.h"
#include "gateway/json/plain_text.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

/* ---- the file ----------------------------------------------------------------------------- */

/* "-" is the standard input. */
static enum client_exit file_read(struct console *console, const char *path, struct buffer *bytes)
{
    FILE *in = strcmp(path, "-") == 0 ? stdin : fopen(path, "re");
    if (in == NULL) {
        return console_fail(console, "%s: %s", path, strerror(errno));
    }
    struct stat info;
    bool large = fstat(fileno(in), &info) == 0 && info.st_size > CLIENT_FILE_BYTES_MAX;
    size_t count = 1;
    while (count > 0 && !large && buffer_reserve(bytes, STREAM_READ_BYTES)) {
        count = fread(bytes->data + bytes->size, 1, STREAM_READ_BYTES, in);
        bytes->size += count;
        large = bytes->size > CLIENT_FILE_BYTES_MAX;
    }
    const bool failed = ferror(in) != 0;
    const int reason = errno;
    if (in != stdin) {
        (void)fclose(in);
    }
    if (failed) {
        return console_fail(console, "%s: %s", path, strerror(reason));
    }
    if (large) {
        return console_fail(console, "%s: larger than %d bytes: split it into smaller files", path,
                            CLIENT_FILE_BYTES_MAX);
    }
    return bytes->failed ? console_fail(console, "%s: out of memory", path) : CLIENT_DONE;
}

static enum client_exit layout_read(struct console *console, struct batch_layout *layout)
{
    for (uint32_t i = 0; i < console->args.options_count; i++) {
        const char *option = console->args.options[i].option->name;
        const char *value = console->args.options[i].value;
        if (strcmp(option, "--column") == 0 || strcmp(option, "--set") == 0) {
            const size_t size = strcspn(value, "=");
            const enum column column = batch_column_find((struct text){value, size});
            const char **list = strcmp(option, "--set") == 0 ? layout->values : layout->names;
            if (value[size] != '=' || column == COLUMN_COUNT || layout->names[column] != NULL ||
                layout->values[column] != NULL) {
                return console_usage(
                    console, "%s %.80s: must be %s, once for each of the fields " BATCH_FIELDS,
                    option, value, console->args.options[i].option->value);
            }
            if (list == layout->values && value[size + 1] == '\0') {
                return console_usage(console, "--set %s: the value is empty", value);
            }
            list[column] = value + size + 1;
        } else if (strcmp(option, "--ignore") == 0) {
            layout->ignored[layout->ignored_count++] = value;
        } else if (strcmp(option, "--major-units") == 0) {
            layout->major_units = true;
        } else if (strcmp(option, "--date-order") == 0) {
            if (strcmp(value, "dmy") != 0 && strcmp(value, "mdy") != 0 &&
                strcmp(value, "ymd") != 0) {
                return console_usage(console, "--date-order %.20s: must be dmy, mdy or ymd", value);
            }
            layout->date_order = value;
        } else if (strcmp(option, "--decimal-mark") == 0) {
            if (strcmp(value, ".") != 0 && strcmp(value, ",") != 0) {
                return console_usage(console, "--decimal-mark %.20s: must be '.' or ','", value);
            }
            layout->mark = value[0] == '.' ? AMOUNT_MARK_POINT : AMOUNT_MARK_COMMA;
        } else {
            continue;
        }
        layout->given = true;
    }
    return CLIENT_DONE;
}

/* The currency of an account, as far as it was asked for. */
struct account_currency {
    char id[ACCOUNT_ID_BYTES_MAX + 1];
    char code[CURRENCY_CODE_BYTES_MAX + 1];
};

enum { ACCOUNTS_KNOWN_MAX = 4096 };

/* What the file needs to know of the ledger. */
struct asker {
    struct console *console;
    enum client_exit end;
    struct account_currency *accounts; /* ACCOUNTS_KNOWN_MAX, by a hash of their ids */
    struct text name;                  /* as typed */
    struct text bytes;                 /* the file */
    bool zone_asked;
    enum client_exit zone_end;
    struct zone zone;
};

static bool zone_ask(void *data, struct zone *zone, bool *zoned)
{
    struct asker *asker = data;
    if (!asker->zone_asked) {
        asker->zone_asked = true;
        asker->zone_end = books_for_dates(asker->console, &asker->zone);
    }
    *zone = asker->zone;
    *zoned = books_zoned(asker->console);
    return asker->zone_end == CLIENT_DONE;
}

static bool scale_ask(void *data, struct text currency, uint8_t *scale)
{
    struct asker *asker = data;
    asker->end = console_scale(asker->console, currency, scale);
    return asker->end == CLIENT_DONE;
}

static bool prefix_ask(void *data, struct text currency)
{
    struct asker *asker = data;
    const struct buffer *known = &asker->console->currencies;
    asker->end = console_currencies(asker->console);
    bool found = asker->end != CLIENT_DONE; /* ends the file */
    for (size_t at = 0; at < known->size && !found; at += sizeof(struct currency_scale)) {
        const char *code = ((const struct currency_scale *)(known->data + at))->code;
        found = strlen(code) > currency.size && memcmp(code, currency.data, currency.size) == 0;
    }
    return found;
}

/* STATUS_NOT_FOUND; STATUS_AGAIN after a message. */
static enum status account_ask(struct asker *asker, struct text id,
                               struct account_currency *account)
{
    struct console *console = asker->console;
    console_param(console, "id", id);
    struct reply reply;
    asker->end = console_find(console, "account.get", &reply);
    if (asker->end != CLIENT_DONE) {
        return STATUS_AGAIN;
    }
    if (reply.result == NULL) {
        return STATUS_NOT_FOUND;
    }
    const struct text currency = member_text(reply.result, "currency");
    (void)snprintf(account->id, sizeof(account->id), "%.*s", (int)id.size, id.data);
    (void)snprintf(account->code, sizeof(account->code), "%.*s", (int)currency.size, currency.data);
    return STATUS_OK;
}

/* An account's currency never changes, and a payment has that of both its accounts. */
static enum status currency_ask(void *data, struct text debit, struct text credit,
                                char code[CURRENCY_CODE_BYTES_MAX + 1])
{
    struct asker *asker = data;
    const struct text ids[] = {debit, credit};
    enum status status = STATUS_NOT_FOUND;
    for (size_t i = 0; i < ARRAY_COUNT(ids) && status == STATUS_NOT_FOUND; i++) {
        struct account_currency *account =
            &asker->accounts[crc32c(0, ids[i].data, ids[i].size) % ACCOUNTS_KNOWN_MAX];
        status = text_equal(text_of(account->id), ids[i]) ? STATUS_OK
                                                          : account_ask(asker, ids[i], account);
        if (status == STATUS_OK) {
            memcpy(code, account->code, sizeof(account->code));
        }
    }
    return status;
}

static enum client_exit batch_parse(struct asker *asker, struct batch_file *file, const char *name)
{
    struct console *console = asker->console;
    const char *path = console->args.words[0];
    char error[BATCH_ERROR_BYTES];
    struct batch_options options = {.name = name[0] != '\0' ? name : NULL,
                                    .zone = zone_ask,
                                    .scale = scale_ask,
                                    .currency = currency_ask,
                                    .is_prefix = prefix_ask,
                                    .data = asker};
    if (layout_read(console, &options.layout) != CLIENT_DONE) {
        return CLIENT_USAGE;
    }
    asker->accounts = calloc(ACCOUNTS_KNOWN_MAX, sizeof(*asker->accounts));
    if (asker->accounts == NULL) {
        return console_fail(console, "out of memory");
    }
    enum status status = batch_file_parse(file, asker->bytes, &options, error);
    free(asker->accounts);
    asker->end = asker->zone_end != CLIENT_DONE ? asker->zone_end : asker->end;
    if (options.name != NULL && asker->end == CLIENT_DONE) {
        asker->end = batch_old_ids_find(console, status == STATUS_OK ? file : NULL, asker->name,
                                        asker->bytes);
    }
    if (status != STATUS_OK && asker->end != CLIENT_DONE) {
        return asker->end;
    }
    if (status != STATUS_OK) {
        return console_fail(console, "%s: %s", strcmp(path, "-") == 0 ? "standard input" : path,
                            error);
    }
    if (asker->end != CLIENT_DONE) {
        batch_file_deinit(file);
    }
    return asker->end;
}

enum { NAME_ROOM = PLAIN_FORM_ROOM + 1 };

/* What looks like the same name must be the same: another one pays everything again. */
static enum client_exit name_read(struct asker *asker, char name[NAME_ROOM])
{
    const struct text text = asker->name;
    const char *fault = text.size == 0                      ? "must not be empty"
                        : text.size > NORMAL_FORM_BYTES_MAX ? "must have at most 512 bytes"
                        : !json_utf8_valid(text)            ? "must be UTF-8"
                                                            : NULL;
    if (fault == NULL) {
        fault = plain_text_fault(normal_form_of(text, name));
        const struct text form = plain_form(text, name);
        memmove(name, form.data, form.size);
        name[form.size] = '\0';
        if (fault != NULL && form.size > 0) {
            asker->end = batch_old_ids_find(asker->console, NULL, text, asker->bytes);
        }
    }
    return fault == NULL || asker->end != CLIENT_DONE
               ? asker->end
               : console_usage(asker->console, "--name '%.80s': %s", text.data, fault);
}

/* name: empty without --name. */
static enum client_exit batch_read(struct console *console, struct batch_file *file,
                                   char name[NAME_ROOM])
{
    const char *path = console->args.words[0];
    const char *given = args_value(&console->args, "--name", 0);
    struct buffer bytes;
    struct buffer decoded;
    buffer_init(&bytes, (size_t)CLIENT_FILE_BYTES_MAX + STREAM_READ_BYTES);
    buffer_init(&decoded, 2 * (size_t)CLIENT_FILE_BYTES_MAX);
    enum client_exit end = file_read(console, path, &bytes);
    struct text text = {(const char *)bytes.data, bytes.size};
    const char *fault = end == CLIENT_DONE ? encoding_decode(&text, &decoded) : NULL;
    if (fault != NULL) {
        end = console_fail(console, "%s: the file %s. Save it as CSV or JSON lines in UTF-8", path,
                           fault);
    }
    struct asker asker = {.console = console,
                          .end = CLIENT_DONE,
                          .name = text_of(given != NULL ? given : ""),
                          .bytes = text};
    name[0] = '\0';
    end = end == CLIENT_DONE && given != NULL ? name_read(&asker, name) : end;
    end = end == CLIENT_DONE ? batch_parse(&asker, file, name) : end;
    buffer_deinit(&decoded);
    buffer_deinit(&bytes);
    return end;
}

/* What a glance should catch before it is paid: another unit, and lines that are there twice. */
static enum client_exit batch_notice(struct console *console, const struct batch_file *file)
{
    const struct batch_example *example = &file->example;
    uint8_t scale = 0;
    if (example->line > 0) {
        char amount[AMOUNT_TEXT_BYTES];
        enum client_exit end = console_scale(console, text_of(example->currency), &scale);
        if (end != CLIENT_DONE) {
            return end;
        }
        amount_format((i128)example->minor, scale, amount);
        (void)fprintf(console->errors, "amounts are minor units: line %llu pays %s %s\n",
                      (unsigned long long)example->line, amount, example->currency);
    }
    uint32_t equal = 0;
    uint64_t line = 0;
    for (uint32_t i = 0; i < file->items_count; i++) {
        const struct batch_item item = batch_file_item(file, i);
        if (item.derived && item.number > 0) {
            line = equal == 0 ? item.line : line;
            equal += 1;
        }
    }
    if (equal > 0) {
        (void)fprintf(console->errors,
                      "line %llu equals an earlier one%s: equal lines are separate payments\n",
                      (unsigned long long)line, equal > 1 ? ", and so do other lines" : "");
    }
    return CLIENT_DONE;
}

/* ---- what became of it -------------------------------------------------------------------- */

struct counts {
    uint64_t posted, posted_before, pending, holds, refused, refused_before, unknown, unsent;
    uint64_t refused_derived; /* of the refused ones: what --again tries */
    uint64_t taken;           /* and what must not be tried under another id */
    uint64_t conflicts;       /* and what another id does not help */
    uint64_t ended;           /* and what was accepted, but reserves nothing now */
    uint64_t own_ids;         /* and what needs a new id from its sender */
};

static struct counts batch_count(const struct batch_run *run)
{
    struct counts counts = {.posted = 0};
    for (uint32_t i = 0; i < run->file->items_count; i++) {
        const struct batch_outcome *outcome = &run->outcomes[i];
        const bool refused = outcome->state == BATCH_REFUSED;
        const bool posted = outcome->state == BATCH_POSTED;
        counts.posted += posted && !outcome->before ? 1 : 0;
        counts.posted_before += posted && outcome->before ? 1 : 0;
        counts.refused += refused && !outcome->before ? 1 : 0;
        counts.refused_before += refused && outcome->before ? 1 : 0;
        counts.pending += outcome->state == BATCH_PENDING ? 1 : 0;
        counts.unknown += outcome->state == BATCH_UNKNOWN ? 1 : 0;
        counts.unsent += outcome->state == BATCH_OPEN ? 1 : 0;
        counts.holds += batch_state_of_hold((enum batch_state)outcome->state) ? 1 : 0;
        counts.ended += outcome->ended ? 1 : 0;
        counts.taken += refused && outcome->taken ? 1 : 0;
        counts.conflicts += refused && outcome->conflicts ? 1 : 0;
        if (refused && !outcome->taken && !outcome->conflicts && !outcome->rejected &&
            !outcome->ended && !outcome->withheld) {
            *(batch_file_item(run->file, i).derived ? &counts.refused_derived : &counts.own_ids) +=
                1;
        }
    }
    return counts;
}

/* One document: a row for each line, and the sums. */
static void batch_print_json(const struct batch_run *run, const struct counts *counts)
{
    FILE *out = run->console->out;
    struct buffer row;
    buffer_init(&row, MESSAGE_BYTES_MAX);
    (void)fprintf(out, "{\"payments\":[");
    for (uint32_t i = 0; i < run->file->items_count; i++) {
        const struct batch_item item = batch_file_item(run->file, i);
        const struct batch_outcome *outcome = &run->outcomes[i];
        const struct uuid uuid = batch_item_id(&item, outcome->try);
        const struct text error = batch_error(run, outcome);
        buffer_clear(&row);
        struct json_writer writer = json_writer_of(&row);
        json_object_open(&writer);
        json_field_unsigned(&writer, "line", item.line);
        json_field_uuid(&writer, "id", &uuid);
        json_field_string(&writer, "status", batch_state_name((enum batch_state)outcome->state));
        json_field_boolean(&writer, "replayed", outcome->before);
        if (error.size > 0) {
            json_key(&writer, "error");
            json_raw(&writer, error);
        }
        json_object_close(&writer);
        (void)fputs(i > 0 ? ",\n" : "\n", out);
        escape_json(out, (struct text){(const char *)row.data, row.size});
    }
    buffer_clear(&row);
    struct json_writer writer = json_writer_of(&row);
    json_object_open(&writer);
    json_field_unsigned(&writer, "posted", counts->posted);
    json_field_unsigned(&writer, "posted_before", counts->posted_before);
    if (counts->pending > 0) {
        json_field_unsigned(&writer, "pending", counts->pending);
    }
    if (counts->holds > 0) {
        json_field_unsigned(&writer, "holds", counts->holds);
    }
    json_field_unsigned(&writer, "refused", counts->refused);
    json_field_unsigned(&writer, "refused_before", counts->refused_before);
    json_field_unsigned(&writer, "unknown", counts->unknown);
    json_field_unsigned(&writer, "unsent", counts->unsent);
    json_object_close(&writer);
    (void)fprintf(out, "\n],%.*s\n", (int)row.size - 1, (const char *)row.data + 1);
    buffer_deinit(&row);
}

/* A row for each line that was not posted; an old refusal with the time at which it was made. */
static enum client_exit refusals_print(const struct batch_run *run)
{
    struct table table;
    struct message_reader *reader = NULL;
    if (message_reader_open(&reader, MESSAGE_BYTES_MAX) != STATUS_OK) {
        return console_fail(run->console, "out of memory");
    }
    table_init(&table, ">line|outcome|time (UTC)|code|message|id");
    uint32_t held_up = 0;
    for (uint32_t i = 0; i < run->file->items_count; i++) {
        const struct batch_outcome *outcome = &run->outcomes[i];
        const struct batch_item item = batch_file_item(run->file, i);
        const struct value *error = NULL;
        struct failure failure;
        const bool accepted = outcome->state == BATCH_PENDING ||
                              batch_state_of_hold((enum batch_state)outcome->state);
        if (!accepted && outcome->error_size == 0) {
            continue;
        }
        if (outcome->error_size > 0 &&
            message_parse(reader, batch_error(run, outcome), &error, &failure) != CODE_OK) {
            error = NULL;
        }
        char text[REFUSAL_TEXT_BYTES];
        const struct value *data = member(error, "data");
        if (run->atomic && text_equal(member_text(data, "code"), TEXT("batch_aborted"))) {
            held_up++; /* thousands of them would hide the line that is to be mended */
            continue;
        }
        const struct uuid uuid = batch_item_id(&item, outcome->try);
        (void)snprintf(text, sizeof(text), "%llu", (unsigned long long)item.line);
        table_string(&table, text);
        table_string(&table, !accepted && outcome->before
                                 ? "refused before"
                                 : batch_state_name((enum batch_state)outcome->state));
        table_cell(&table, member_time(data, "time"));
        table_cell(&table, member_text(data, "code"));
        console_refusal(run->console, member_text(error, "message"), data, text);
        table_string(&table, text);
        uuid_format(&uuid, text);
        table_string(&table, text);
    }
    table_print(&table, run->console->out);
    if (held_up > 0) {
        (void)fprintf(run->console->out, "%u other line%s aborted as a result\n", held_up,
                      held_up > 1 ? "s were" : " was");
    }
    table_deinit(&table);
    message_reader_close(reader);
    return CLIENT_DONE;
}

/* The ways out. */
static void advice_print(const struct batch_run *run, const struct counts *counts)
{
    FILE *errors = run->console->errors;
    if (counts->ended > 0) {
        (void)fprintf(errors,
                      "lines with hold_ended were accepted before, and may be captured: check "
                      "with payledger payment get ID, and remove them from the file\n");
    }
    if (run->is_too_large && counts->unknown == 0) {
        (void)fprintf(errors, "the file is too large for one atomic batch: split it, or omit "
                              "--atomic\n");
    } else if (counts->unknown + counts->unsent > 0) {
        (void)fprintf(errors, "run the same command again to resume: nothing is paid twice\n");
    }
    if (counts->pending > 0) {
        (void)fprintf(errors, "pending lines are not paid until they are approved: run the same "
                              "command later to see their outcome\n");
    }
    if (counts->refused_derived > 0 && !run->again) {
        (void)fprintf(errors, "refused lines stay refused; run the same command with --again to "
                              "retry them. Nothing is paid twice\n");
    }
    if (counts->taken > 0) {
        (void)fprintf(errors, "lines with idempotency_mismatch may be paid already, with different "
                              "fields or by another user: a new id or name would pay them again\n");
    }
    if (counts->conflicts > 0) {
        (void)fprintf(errors, "lines with reference_conflict may be paid already: check with "
                              "payledger payment get REFERENCE.\n"
                              "A refunded payment keeps its reference, so an additional payment "
                              "needs a different one\n");
    }
    if (counts->own_ids > 0) {
        (void)fprintf(
            errors,
            "a refused id stays refused: to retry a line that has its own id, give it a new one\n");
    }
}

static enum client_exit batch_end(const struct batch_run *run)
{
    const struct counts counts = batch_count(run);
    if (run->console->json) {
        batch_print_json(run, &counts);
    } else {
        FILE *out = run->console->out;
        if (counts.posted + counts.posted_before < run->file->items_count) {
            (void)refusals_print(run);
        }
        if (counts.pending > 0) {
            (void)fprintf(out, "%llu pending, ", (unsigned long long)counts.pending);
        }
        if (counts.holds > 0) {
            (void)fprintf(out, "%llu hold%s, ", (unsigned long long)counts.holds,
                          counts.holds == 1 ? "" : "s");
        }
        (void)fprintf(out, "%llu posted, %llu posted before, %llu refused, ",
                      (unsigned long long)counts.posted, (unsigned long long)counts.posted_before,
                      (unsigned long long)counts.refused);
        (void)fprintf(out, "%llu refused before, %llu unknown, %llu not sent\n",
                      (unsigned long long)counts.refused_before, (unsigned long long)counts.unknown,
                      (unsigned long long)counts.unsent);
        (void)fflush(out);
    }
    advice_print(run, &counts);
    if (counts.unknown > 0) {
        return CLIENT_UNKNOWN;
    }
    return counts.refused + counts.refused_before > 0 ? CLIENT_REFUSED
           : counts.pending > 0                       ? CLIENT_PENDING
                                                      : CLIENT_DONE;
}

enum client_exit batch_run(struct console *console)
{
    char error[ARGS_ERROR_BYTES];
    uint64_t chunk = 0;
    struct batch_file file;
    struct batch_run run = {.console = console,
                            .file = &file,
                            .atomic = args_has(&console->args, "--atomic"),
                            .again = args_has(&console->args, "--again")};
    if (args_number(&console->args, "--chunk", CLIENT_CHUNK_ITEMS, 1, BATCH_ITEMS_MAX, &chunk,
                    error) != STATUS_OK) {
        return console_usage(console, "%s", error);
    }
    if (run.atomic && args_has(&console->args, "--chunk")) {
        return console_usage(console, "--atomic and --chunk cannot be used together");
    }
    char name[NAME_ROOM];
    run.items_max = run.atomic ? BATCH_ITEMS_MAX : (uint32_t)chunk;
    enum client_exit end = batch_read(console, &file, name);
    if (end != CLIENT_DONE) {
        return end;
    }
    end = batch_notice(console, &file);
    end = end == CLIENT_DONE ? batch_dates_check(console, &file) : end;
    if (end == CLIENT_DONE && name[0] != '\0' && !args_has(&console->args, "--as-new")) {
        end = batch_edits_find(console, &file, name);
    }
    if (end == CLIENT_DONE && args_has(&console->args, "--dry-run")) {
        end = dry_run_batch(&run);
    } else if (end == CLIENT_DONE) {
        end = batch_send(&run);
        const enum client_exit summary = run.outcomes == NULL ? end : batch_end(&run);
        end = end != CLIENT_DONE ? end : summary;
    }
    if (end == CLIENT_DONE || end == CLIENT_REFUSED || end == CLIENT_PENDING) {
        batch_refund_dates_warn(console, &file);
    }
    batch_run_deinit(&run);
    batch_file_deinit(&file);
    return end;
}

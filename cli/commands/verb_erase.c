/*
 * erase: finds records with event.list and erases their metadata. An approval that is logged during
 * the search copies the text again, so the search goes on until a last page has nothing to erase.
 */
#include "base/system/clock.h"
#include "cli/commands/erase/erase_legless.h"
#include "cli/commands/erase/erase_related.h"
#include "cli/commands/verbs.h"
#include "cli/console/point.h"

#include <stdlib.h>
#include <string.h>

enum { CURSOR_BYTES_MAX = 64, SELECTED_BYTES_MAX = 1024 * 1024 * 1024 };

struct record_found {
    int64_t seq;
    char time[TIME_TEXT_BYTES];
    char type[COMMAND_NAME_BYTES];
    char id[ACCOUNT_ID_BYTES_MAX + 1];      /* of the payment or account */
    char account[ACCOUNT_ID_BYTES_MAX + 1]; /* whose metadata it sets; "": a payment's */
};

struct search {
    char account[ACCOUNT_ID_BYTES_MAX + 1]; /* a pattern; "": any */
    char payment[UUID_TEXT_BYTES];          /* "": any */
    uint64_t after_seq, last_seq;
    char cursor[CURSOR_BYTES_MAX];
    bool end;
    bool keeps_current; /* the metadata that an open account has now */
    uint64_t matched;   /* records, with metadata or without */
    uint64_t found, erased, not_erasable;
    uint32_t count; /* of the current page */
    struct record_found page[LIST_ITEMS_MAX];
    struct legless legless; /* only for --account and the related records */
    struct related related;
    bool is_wide;           /* it searches for the related records */
    struct buffer selected; /* the seqs that it found before that */
};

static void text_copy(char *to, size_t size, struct text text)
{
    (void)snprintf(to, size, "%.*s", (int)text.size, text.data);
}

/* ---- what to search for --------------------------------------------------------------------- */

/* A payment that needed approval has several records, which all name its first account. */
static enum client_exit payment_select(struct console *console, const char *name,
                                       struct search *search)
{
    struct reply reply;
    const enum client_exit end = payment_look(console, name, &reply);
    if (end != CLIENT_DONE) {
        return end;
    }
    const uint64_t seq = (uint64_t)member_integer(reply.result, "seq");
    const uint64_t first = (uint64_t)member_integer(reply.result, "pending_seq");
    text_copy(search->payment, sizeof(search->payment), member_text(reply.result, "id"));
    search->after_seq = (first != 0 ? first : seq) - 1;
    search->last_seq = payment_pending(reply.result) ? SEQ_MAX : seq;
    if (first != 0) {
        text_copy(search->account, sizeof(search->account),
                  member_text(value_first(member(reply.result, "legs")), "debit"));
    }
    return related_to_payment(console, &search->related, reply.result);
}

static enum client_exit seq_select(struct console *console, struct search *search)
{
    char error[ARGS_ERROR_BYTES];
    struct reply reply;
    uint64_t *seq = &search->last_seq;
    if (args_number(&console->args, "--seq", 0, 1, SEQ_MAX, seq, error) != STATUS_OK) {
        return console_usage(console, "%s", error);
    }
    search->after_seq = *seq - 1;
    /* event.list would wait for a seq that the ledger has not reached. */
    const enum client_exit end = console_position(console, &reply);
    if (end == CLIENT_DONE && (uint64_t)member_integer(reply.result, "seq") < *seq) {
        search->after_seq = search->last_seq = 0;
    }
    return end;
}

static enum client_exit search_select(struct console *console, struct search *search)
{
    const struct args *args = &console->args;
    const char *account = args_value(args, "--account", 0);
    const char *payment = args_value(args, "--payment", 0);
    const int given = (account != NULL) + (payment != NULL) + args_has(args, "--seq");
    if (given > 1 || (given == 0 && !args_has(args, "--to"))) {
        return console_usage(console, "give one of --account, --payment and --seq, or only --to");
    }
    if (account != NULL && (account[0] == '\0' || strlen(account) > ACCOUNT_ID_BYTES_MAX)) {
        return console_usage(console, "--account %.80s: must be an account id or pattern", account);
    }
    if (args_has(args, "--related") && account == NULL && payment == NULL) {
        return console_usage(console, "--related needs --account or --payment");
    }
    search->last_seq = SEQ_MAX;
    search->keeps_current = given == 0;
    if (account != NULL && strcmp(account, "*") != 0) {
        text_copy(search->account, sizeof(search->account), text_of(account));
        related_to_accounts(&search->related, account);
        return legless_read(console, &search->legless);
    }
    return payment != NULL           ? payment_select(console, payment, search)
           : args_has(args, "--seq") ? seq_select(console, search)
                                     : CLIENT_DONE;
}

static bool can_widen(const struct search *search)
{
    return !search->is_wide && search->related.accounts[0] != '\0';
}

/* Starts the search again, with the related records. */
static enum client_exit search_widen(struct console *console, struct search *search)
{
    search->is_wide = true;
    search->payment[0] = search->cursor[0] = '\0';
    search->after_seq = 0;
    search->last_seq = SEQ_MAX;
    search->end = false;
    return args_has(&console->args, "--payment") ? legless_read(console, &search->legless)
                                                 : CLIENT_DONE;
}

/* ---- searching ------------------------------------------------------------------------------ */

/* Whether there is another page. At the end of a pass, it begins the next one. */
static bool search_goes_on(struct search *search)
{
    if (search->end && related_next(&search->related)) {
        search->cursor[0] = '\0';
        search->end = false;
    }
    return !search->end;
}

static void event_take(struct search *search, const struct value *event)
{
    const int64_t seq = member_integer(event, "seq");
    const struct text type = member_text(event, "type");
    const bool is_payment = member(event, "legs") != NULL;
    search->end = search->end || (uint64_t)seq >= search->last_seq;
    if ((uint64_t)seq > search->last_seq ||
        (search->is_wide ? !related_takes(&search->related, event)
                         : related_is_foreign(search->account, event)) ||
        (search->payment[0] != '\0' &&
         !(is_payment && text_equal(member_text(event, "id"), text_of(search->payment))))) {
        return;
    }
    search->matched++;
    if (is_payment) {
        legless_match(&search->legless, member_text(event, "id"));
    }
    if (member(event, "metadata") != NULL && search->count < LIST_ITEMS_MAX) {
        struct record_found *record = &search->page[search->count++];
        record->seq = seq;
        text_copy(record->time, sizeof(record->time), member_text(event, "time"));
        text_copy(record->type, sizeof(record->type), type);
        text_copy(record->id, sizeof(record->id), member_text(event, "id"));
        text_copy(record->account, sizeof(record->account),
                  is_payment ? TEXT("") : member_text(event, "id"));
    }
}

/* It never prints the metadata, which would leave a copy in terminals and job logs. */
static void record_print(struct console *console, const char *state,
                         const struct record_found *record)
{
    (void)fprintf(console->out,
                  console->json
                      ? "{\"state\":\"%s\",\"seq\":%lld,\"time\":\"%s\",\"type\":\"%s\"}\n"
                      : "%s: seq %lld  %s  %s\n",
                  state, (long long)record->seq, record->time, record->type);
}

static enum client_exit account_ask(struct console *console, const char *id, struct reply *reply)
{
    console_param(console, "id", text_of(id));
    return console_call(console, "account.get", reply);
}

/* Takes the records out of the page that hold the current metadata of an open account. */
static enum client_exit current_keep(struct console *console, struct search *search)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < search->count; i++) {
        const struct record_found *record = &search->page[i];
        if (record->account[0] != '\0') {
            struct reply reply;
            const enum client_exit end = account_ask(console, record->account, &reply);
            if (end != CLIENT_DONE) {
                return end;
            }
            if (member_integer(reply.result, "metadata_seq") == record->seq &&
                !text_equal(member_text(reply.result, "state"), TEXT("closed"))) {
                record_print(console, "kept", record);
                continue;
            }
        }
        search->page[count++] = *record;
    }
    search->count = count;
    return CLIENT_DONE;
}

static void page_count(struct search *search)
{
    search->found += search->count;
    for (uint32_t i = 0; can_widen(search) && i < search->count; i++) {
        write_bytes(&search->selected, &search->page[i].seq, sizeof(int64_t));
    }
}

/* Fills the page with the next records that have metadata. */
static enum client_exit page_read(struct console *console, struct search *search)
{
    struct reply reply;
    struct json_writer writer = console_params(console);
    if (search->is_wide) {
        related_filter_write(&search->related, &writer);
    } else if (search->account[0] != '\0') {
        patterns_write(&writer, "accounts", search->account);
    }
    if (search->cursor[0] != '\0') {
        json_field_string(&writer, "cursor", search->cursor);
    } else {
        json_field_unsigned(&writer, "from", search->after_seq);
    }
    json_field_unsigned(&writer, "limit", LIST_ITEMS_MAX);
    if (args_has(&console->args, "--to")) {
        json_field_boolean(&writer, "final", true); /* a mistyped year must not mean "now" */
    }
    enum client_exit end = point_option(console, &writer, "--to", "to");
    json_object_close(&writer);
    end = end == CLIENT_DONE ? console_call(console, "event.list", &reply) : end;
    search->count = 0;
    if (end != CLIENT_DONE) {
        return end;
    }
    search->end = member_boolean(reply.result, "end");
    for (const struct value *event = value_first(member(reply.result, "events")); event != NULL;
         event = value_next(event)) {
        event_take(search, event);
    }
    text_copy(search->cursor, sizeof(search->cursor), member_text(reply.result, "cursor"));
    end = search->keeps_current ? current_keep(console, search) : CLIENT_DONE;
    page_count(search);
    return related_failed(&search->related) ? console_fail(console, "out of memory") : end;
}

/* Fills the page with the next refusals without legs that belong to the account. */
static bool legless_page(struct search *search, size_t *at)
{
    const struct legless_refusal *refusal = NULL;
    search->count = 0;
    while (search->count < LIST_ITEMS_MAX &&
           (refusal = legless_next(&search->legless, at)) != NULL) {
        struct record_found *record = &search->page[search->count++];
        *record = (struct record_found){.seq = refusal->seq, .type = "payment.refused"};
        time_format(refusal->time_ns, record->time);
        uuid_format(&refusal->id, record->id);
    }
    page_count(search);
    return search->count > 0;
}

static void page_print(struct console *console, const struct search *search)
{
    for (uint32_t i = 0; i < search->count; i++) {
        record_print(console, "found", &search->page[i]);
    }
}

static enum client_exit records_list(struct console *console, struct search *search)
{
    enum client_exit end = CLIENT_DONE;
    while (end == CLIENT_DONE && search_goes_on(search)) {
        end = page_read(console, search);
        page_print(console, search);
    }
    for (size_t at = 0; end == CLIENT_DONE && legless_page(search, &at);) {
        page_print(console, search);
    }
    return end;
}

static bool user_confirms(struct console *console, uint64_t count)
{
    char answer[8] = "";
    (void)fflush(console->out);
    (void)fprintf(console->errors, "Erase the metadata of %llu record%s permanently? [y/N] ",
                  (unsigned long long)count, count == 1 ? "" : "s");
    if (fgets(answer, sizeof(answer), stdin) == NULL) {
        (void)fputc('\n', console->errors);
    }
    answer[strcspn(answer, "\r\n")] = '\0';
    return strcasecmp(answer, "y") == 0 || strcasecmp(answer, "yes") == 0;
}

/* ---- erasing -------------------------------------------------------------------------------- */

enum result { RESULT_OPEN, RESULT_ERASED, RESULT_NOT_ERASABLE };

static enum result result_of(const struct value *result, struct text code)
{
    return result != NULL                           ? RESULT_ERASED
           : text_equal(code, TEXT("not_erasable")) ? RESULT_NOT_ERASABLE
                                                    : RESULT_OPEN;
}

static void params_write(struct json_writer *writer, const struct record_found *record)
{
    json_field_signed(writer, "record", record->seq);
    json_field_string(writer, "record_time", record->time);
    json_object_close(writer);
}

/* Sends up to ENVELOPES_MAX erasures in one message. One that fails stays RESULT_OPEN. */
static enum client_exit many_erase(struct console *console, const struct record_found *records,
                                   uint32_t count, enum result results[ENVELOPES_MAX])
{
    struct reply reply;
    buffer_clear(&console->params);
    struct json_writer writer = json_writer_of(&console->params);
    json_array_open(&writer);
    for (uint32_t i = 0; i < count; i++) {
        json_object_open(&writer);
        json_field_string(&writer, "jsonrpc", "2.0");
        json_field_unsigned(&writer, "id", i);
        json_field_string(&writer, "method", "metadata.erase");
        json_key(&writer, "params");
        json_object_open(&writer);
        params_write(&writer, &records[i]);
        json_object_close(&writer);
    }
    json_array_close(&writer);
    const enum call_end sent =
        caller_call_many(console->caller, "metadata.erase", text_in(&console->params), &reply);
    if (sent != CALL_DONE) {
        return console_end(console, sent, &reply);
    }
    for (const struct value *one = value_first(reply.result); one != NULL; one = value_next(one)) {
        struct reply answer;
        uint64_t id = 0;
        if (reply_read(one, &answer) && request_id_number(&answer.id, &id) && id < count) {
            results[id] = result_of(answer.result, answer.code);
        }
    }
    return CLIENT_DONE;
}

/* A single call has retries, and reports its error as every other command does. */
static enum client_exit one_erase(struct console *console, const struct record_found *record,
                                  enum result *result)
{
    struct reply reply = {.result = NULL};
    enum call_end sent = CALL_DONE;
    struct json_writer writer = console_params(console);
    params_write(&writer, record);
    const enum client_exit end = console_send(console, "metadata.erase", &sent, &reply);
    *result = result_of(reply.result, reply.code);
    return end == CLIENT_DONE && *result == RESULT_OPEN ? console_end(console, sent, &reply) : end;
}

static enum client_exit page_erase(struct console *console, struct search *search)
{
    enum client_exit end = CLIENT_DONE;
    for (uint32_t at = 0; at < search->count && end == CLIENT_DONE; at += ENVELOPES_MAX) {
        const struct record_found *records = &search->page[at];
        const uint32_t left = search->count - at;
        const uint32_t count = left < ENVELOPES_MAX ? left : ENVELOPES_MAX;
        enum result results[ENVELOPES_MAX] = {RESULT_OPEN};
        end = many_erase(console, records, count, results);
        for (uint32_t i = 0; i < count; i++) {
            if (results[i] == RESULT_OPEN && end == CLIENT_DONE) {
                end = one_erase(console, &records[i], &results[i]);
            }
            if (results[i] == RESULT_NOT_ERASABLE) {
                record_print(console, "not_erasable", &records[i]);
                search->not_erasable++;
            }
            search->erased += results[i] == RESULT_ERASED;
        }
    }
    return end;
}

static enum client_exit records_erase(struct console *console, struct search *search)
{
    enum client_exit end = CLIENT_DONE;
    search->cursor[0] = '\0';
    search->found = 0;
    related_restart(&search->related);
    for (uint32_t rounds = 0; end == CLIENT_DONE; rounds += search->end) {
        if (rounds == CLIENT_ERASE_ROUNDS_MAX + search->related.credits_end) { /* a round a pass */
            (void)console_fail(console, "new records with metadata keep arriving. Stop their "
                                        "sender, or limit the search with --to");
            return CLIENT_REFUSED;
        }
        end = page_read(console, search);
        if (end != CLIENT_DONE || (search->count == 0 && !search_goes_on(search))) {
            break;
        }
        end = page_erase(console, search);
    }
    for (size_t at = 0; end == CLIENT_DONE && legless_page(search, &at);) {
        end = page_erase(console, search);
    }
    return end;
}

static void summary_print(struct console *console, const struct search *search)
{
    if (args_has(&console->args, "--dry-run")) { /* an event does not show whether it is erasable */
        (void)fprintf(console->out,
                      console->json ? "{\"found\":%llu}\n"
                                    : "records with metadata: %llu found. A dry run does not check "
                                      "whether they are erasable\n",
                      (unsigned long long)search->found);
        return;
    }
    (void)fprintf(console->out,
                  console->json ? "{\"found\":%llu,\"erased\":%llu,\"not_erasable\":%llu}\n"
                                : "records with metadata: %llu found, %llu erased, %llu not "
                                  "erasable\n",
                  (unsigned long long)search->found, (unsigned long long)search->erased,
                  (unsigned long long)search->not_erasable);
    (void)fflush(console->out);
    if (search->not_erasable > 0) {
        (void)console_fail(console, "metadata written before feature level 3 cannot be erased");
    }
    if (search->erased > 0) {
        (void)fprintf(console->errors, "note: ledger files and backups keep the old bytes until "
                                       "you follow docs/guides/personal-data.md\n");
    }
}

static int seq_compare(const void *one, const void *other)
{
    const int64_t a = *(const int64_t *)one;
    const int64_t b = *(const int64_t *)other;
    return (a > b) - (a < b);
}

static void remains_print(struct console *console, const struct search *search, uint64_t *count)
{
    const size_t selected = search->selected.size / sizeof(int64_t);
    for (uint32_t i = 0; i < search->count; i++) {
        const struct record_found *record = &search->page[i];
        if ((selected == 0 || bsearch(&record->seq, search->selected.data, selected,
                                      sizeof(int64_t), seq_compare) == NULL) &&
            ++*count <= RELATED_SHOWN_MAX) {
            (void)fprintf(console->errors, "remains: seq %lld  %s  %s  %s\n",
                          (long long)record->seq, record->time, record->type, record->id);
        }
    }
}

struct remains {
    struct console *console;
    struct search *search;
    uint64_t count;
};

static void linked_print(void *data, const struct value *payment)
{
    struct remains *remains = data;
    struct record_found *record = &remains->search->page[0];
    const bool is_hold = text_equal(member_text(payment, "kind"), TEXT("hold"));
    const struct text status = is_hold ? TEXT("held") : member_text(payment, "status");
    record->seq = member_integer(payment, "seq");
    text_copy(record->time, sizeof(record->time), member_text(payment, "time"));
    text_copy(record->id, sizeof(record->id), member_text(payment, "id"));
    (void)snprintf(record->type, sizeof(record->type), "payment.%.*s", (int)status.size,
                   status.data);
    remains->search->count = member(payment, "metadata") != NULL ? 1 : 0;
    remains_print(remains->console, remains->search, &remains->count);
}

static enum client_exit remains_search(struct console *console, struct search *search,
                                       uint64_t *count)
{
    bool is_short = true;
    enum client_exit end = search->related.ids.size > 0
                               ? related_is_short(console, &search->related, &is_short)
                               : CLIENT_DONE;
    if (end == CLIENT_DONE && !is_short) { /* a warning is not worth a whole history */
        struct remains remains = {console, search, 0};
        end = related_list(console, &search->related, linked_print, &remains);
        *count = remains.count;
        (void)fprintf(console->errors, "note: only --related searches this account's long history "
                                       "for refused attempts at the same order\n");
        return end;
    }
    end = end == CLIENT_DONE ? search_widen(console, search) : end;
    while (end == CLIENT_DONE && search_goes_on(search)) {
        end = page_read(console, search);
        remains_print(console, search, count);
    }
    for (size_t at = 0; end == CLIENT_DONE && legless_page(search, &at);) {
        remains_print(console, search, count);
    }
    return end;
}

/* Names the related records that keep their metadata. */
static enum client_exit remains_report(struct console *console, struct search *search)
{
    if (!can_widen(search)) {
        return CLIENT_DONE;
    }
    uint64_t count = 0;
    if (search->selected.size > 0) {
        qsort(search->selected.data, search->selected.size / sizeof(int64_t), sizeof(int64_t),
              seq_compare);
    }
    (void)fflush(console->out);
    const enum client_exit end = remains_search(console, search, &count);
    if (count > 0) {
        (void)fprintf(
            console->errors,
            "warning: metadata remains in %llu record%s of %s. Add --related to erase it too\n",
            (unsigned long long)count, count == 1 ? "" : "s",
            search->related.ids.size > 0 ? "linked payments" : "related accounts");
    }
    return end;
}

/* A restricted key could find nothing, and the command would then report success. */
static enum client_exit visibility_check(struct console *console)
{
    struct reply reply = {.result = NULL};
    enum call_end sent = CALL_DONE;
    struct json_writer writer = console_params(console);
    json_object_close(&writer);
    const enum client_exit end = console_send(console, "ledger.info", &sent, &reply);
    if (end == CLIENT_DONE && text_equal(reply.code, TEXT("not_allowed"))) {
        (void)console_fail(console, "this key does not see all accounts, and erasing metadata "
                                    "requires the role admin (not_allowed)");
        return CLIENT_REFUSED;
    }
    return end == CLIENT_DONE && reply.result == NULL ? console_end(console, sent, &reply) : end;
}

static enum client_exit search_run(struct console *console, struct search *search)
{
    const bool dry_run = args_has(&console->args, "--dry-run");
    const bool asks = !dry_run && !args_has(&console->args, "--yes");
    enum client_exit end = search_select(console, search);
    end = end == CLIENT_DONE ? visibility_check(console) : end;
    if (end == CLIENT_DONE && args_has(&console->args, "--related") && can_widen(search)) {
        end = search_widen(console, search);
    }
    if (end == CLIENT_DONE && (dry_run || asks)) {
        end = records_list(console, search);
    }
    if (end != CLIENT_DONE) {
        return end;
    }
    if (asks && search->found > 0 && !user_confirms(console, search->found)) {
        (void)console_fail(console, "nothing was erased. Answer y, or pass --yes");
        return CLIENT_REFUSED;
    }
    if (!dry_run && (!asks || search->found > 0)) {
        end = records_erase(console, search);
    }
    if (end == CLIENT_DONE && search->matched == 0 && !args_has(&console->args, "--to")) {
        (void)console_fail(console, "no record matches. Check the account or seq");
        (void)remains_report(console, search);
        return CLIENT_REFUSED;
    }
    if (end == CLIENT_DONE && search->matched == 0 && account_id_valid(text_of(search->account))) {
        struct reply reply; /* an account may be newer than --to, but it must exist */
        end = account_ask(console, search->account, &reply);
    }
    if (end == CLIENT_DONE || search->erased > 0) {
        summary_print(console, search);
    }
    end = end == CLIENT_DONE ? remains_report(console, search) : end;
    related_strangers_print(console, &search->related);
    return end == CLIENT_DONE && search->not_erasable > 0 ? CLIENT_REFUSED : end;
}

enum client_exit erase_run(struct console *console)
{
    struct search search = {.end = false};
    legless_init(&search.legless);
    related_init(&search.related);
    buffer_init(&search.selected, SELECTED_BYTES_MAX);
    const enum client_exit end = search_run(console, &search);
    legless_deinit(&search.legless);
    related_deinit(&search.related);
    buffer_deinit(&search.selected);
    return end;
}

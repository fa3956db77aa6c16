/*
 * erase: finds records with event.list and erases their metadata. An approval that is logged during
 * the search copies the text again, so the search goes on until a last page has nothing to erase.
 * It fails if it knows of a record that keeps metadata of the same order or account.
 */
#include "base/system/clock.h"
#include "cli/commands/erase/erase_legless.h"
#include "cli/commands/erase/erase_order.h"
#include "cli/commands/erase/erase_related.h"
#include "cli/commands/verbs.h"
#include "cli/console/point.h"

#include <stdlib.h>
#include <string.h>

enum { REMAINS_SHOWN_MAX = 20 }; /* further records that --related erases are only counted */

struct search {
    char account[ACCOUNT_ID_BYTES_MAX + 1]; /* a pattern; "": any */
    char absent[ACCOUNT_ID_BYTES_MAX + 1];  /* an id in that pattern that no account has */
    char payment[UUID_TEXT_BYTES];          /* "": any */
    uint64_t after_seq, last_seq;
    char cursor[ERASE_CURSOR_BYTES];
    bool end;
    bool keeps_current; /* the metadata that an open account has now */
    uint64_t matched;   /* records, with metadata or without */
    uint64_t found;
    struct erase_counts counts;
    uint32_t count; /* of the current page */
    struct erase_record page[LIST_ITEMS_MAX];
    struct order order;     /* only for --payment */
    size_t order_at;        /* the first of its records that was on no page yet */
    struct legless legless; /* only for --account */
    struct related related; /* the same */
    bool is_wide;           /* it searches for the related records */
    struct buffer selected; /* the seqs that it found before that */
};

/* ---- what to search for --------------------------------------------------------------------- */

/* Writes --to, and closes the params of event.list. */
static enum client_exit events_ask(struct console *console, struct json_writer *writer,
                                   struct reply *reply)
{
    if (args_has(&console->args, "--to")) {
        json_field_boolean(writer, "final", true); /* a mistyped year must not mean "now" */
    }
    const enum client_exit end = point_option(console, writer, "--to", "to");
    json_object_close(writer);
    return end == CLIENT_DONE ? console_call(console, "event.list", reply) : end;
}

/* A payment that needed approval has several records. Earlier ones with its id were aborted. */
static enum client_exit payment_select(struct console *console, const char *name,
                                       struct search *search)
{
    struct reply reply;
    enum client_exit end = payment_look(console, name, &reply);
    if (end != CLIENT_DONE) {
        return end;
    }
    const uint64_t seq = (uint64_t)member_integer(reply.result, "seq");
    const uint64_t first = (uint64_t)member_integer(reply.result, "pending_seq");
    text_copy(search->payment, sizeof(search->payment), member_text(reply.result, "id"));
    search->after_seq = (first != 0 ? first : seq) - 1;
    end = order_open(&search->order, console, reply.result);
    if (end != CLIENT_DONE || !args_has(&console->args, "--to")) {
        return end;
    }
    struct json_writer writer = console_params(console);
    json_field_string(&writer, "order", "newest");
    json_field_unsigned(&writer, "limit", 1);
    end = events_ask(console, &writer, &reply);
    if (end == CLIENT_DONE) {
        const struct value *last = value_first(member(reply.result, "events"));
        search->last_seq = (uint64_t)member_integer(last, "seq");
    }
    return end;
}

/* Refusals can name an id that no account has, but `customer` must not stand for `customer:*`. */
static enum client_exit accounts_select(struct console *console, const char *patterns,
                                        struct search *search)
{
    for (const char *at = patterns; *at != '\0'; at += strspn(at, ",")) {
        const struct text id = {at, strcspn(at, ",")};
        struct reply reply;
        at += id.size;
        if (!account_id_valid(id)) {
            continue;
        }
        console_param(console, "id", id);
        const enum client_exit end = console_find(console, "account.get", &reply);
        if (end != CLIENT_DONE) {
            return end;
        }
        if (reply.result == NULL) {
            text_copy(search->absent, sizeof(search->absent), id);
        }
    }
    text_copy(search->account, sizeof(search->account), text_of(patterns));
    related_to_accounts(&search->related, patterns);
    return legless_read(console, &search->legless);
}

static enum client_exit absent_fail(struct console *console, const struct search *search)
{
    const char *id = search->absent;
    (void)console_fail(console,
                       "there is no account %s. If you mean every account under it, write "
                       "--account '%s%s*'%s",
                       id, id, id[strlen(id) - 1] == ':' ? "" : ":",
                       args_has(&console->args, "--related")
                           ? ". For refusals that name this id itself, omit --related"
                           : "");
    return CLIENT_REFUSED;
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
        return accounts_select(console, account, search);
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
static void search_widen(struct search *search)
{
    search->is_wide = true;
    search->cursor[0] = '\0';
    search->end = false;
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

static void record_take(struct search *search, const struct erase_record *record)
{
    search->matched++;
    if (record->has_metadata && search->count < LIST_ITEMS_MAX) {
        search->page[search->count++] = *record;
    }
}

static void event_take(struct search *search, const struct value *event)
{
    const struct erase_record record = erase_record_of(event);
    search->end = search->end || (uint64_t)record.seq >= search->last_seq;
    if ((uint64_t)record.seq > search->last_seq ||
        (search->is_wide ? !related_takes(&search->related, event)
                         : related_is_foreign(search->account, event))) {
        return;
    }
    if (record.is_payment) {
        legless_match(&search->legless, text_of(record.id));
    }
    record_take(search, &record);
}

/* Takes the records out of the page that hold the current metadata of an open account. */
static enum client_exit current_keep(struct console *console, struct search *search)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < search->count; i++) {
        const struct erase_record *record = &search->page[i];
        if (!record->is_payment) {
            struct reply reply;
            console_param(console, "id", text_of(record->id));
            const enum client_exit end = console_call(console, "account.get", &reply);
            if (end != CLIENT_DONE) {
                return end;
            }
            if (member_integer(reply.result, "metadata_seq") == record->seq &&
                !text_equal(member_text(reply.result, "state"), TEXT("closed"))) {
                erase_record_print(console, "kept", record);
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

static bool order_selects(const struct search *search, const struct erase_record *record)
{
    return (uint64_t)record->seq <= search->last_seq &&
           ((search->is_wide && !record->is_uncertain) ||
            ((uint64_t)record->seq > search->after_seq &&
             strcmp(record->id, search->payment) == 0));
}

static enum client_exit order_page(struct search *search)
{
    const struct buffer *records = &search->order.records;
    const enum client_exit end =
        search->order_at == erase_records_count(records) ? order_find(&search->order) : CLIENT_DONE;
    search->count = 0;
    while (end == CLIENT_DONE && search->order_at < erase_records_count(records) &&
           search->count < LIST_ITEMS_MAX) {
        const struct erase_record *record = erase_record_at(records, search->order_at++);
        if (order_selects(search, record)) {
            record_take(search, record);
        }
    }
    search->end = search->order_at == erase_records_count(records);
    page_count(search);
    return end;
}

/* Fills the page with the next records that have metadata. */
static enum client_exit page_read(struct console *console, struct search *search)
{
    if (search->payment[0] != '\0') {
        return order_page(search);
    }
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
    enum client_exit end = events_ask(console, &writer, &reply);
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
        struct erase_record *record = &search->page[search->count++];
        *record = (struct erase_record){.seq = refusal->seq, .type = "payment.refused"};
        time_format(refusal->time_ns, record->time);
        uuid_format(&refusal->id, record->id);
    }
    page_count(search);
    return search->count > 0;
}

static void page_print(struct console *console, const struct search *search)
{
    for (uint32_t i = 0; i < search->count; i++) {
        erase_record_print(console, "found", &search->page[i]);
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

static enum client_exit records_erase(struct console *console, struct search *search)
{
    enum client_exit end = CLIENT_DONE;
    search->cursor[0] = '\0';
    search->found = search->order_at = 0;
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
        end = erase_records_send(console, search->page, search->count, &search->counts);
    }
    for (size_t at = 0; end == CLIENT_DONE && legless_page(search, &at);) {
        end = erase_records_send(console, search->page, search->count, &search->counts);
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
                  (unsigned long long)search->found, (unsigned long long)search->counts.erased,
                  (unsigned long long)search->counts.not_erasable);
    (void)fflush(console->out);
    if (search->counts.not_erasable > 0) {
        (void)console_fail(console, "metadata written before feature level 3 cannot be erased");
    }
    if (search->counts.erased > 0) {
        (void)fprintf(console->errors, "note: ledger files and backups keep the old bytes until "
                                       "you follow docs/guides/personal-data.md\n");
    }
}

/* ---- what remains --------------------------------------------------------------------------- */

struct remains {
    uint64_t related, uncertain;
};

static void remains_add(struct console *console, const struct erase_record *record,
                        struct remains *remains)
{
    if (record->is_uncertain) {
        remains->uncertain++;
        (void)fprintf(
            console->errors, "uncertain: seq %lld  %s  %s  %s  (payledger erase --seq %lld)\n",
            (long long)record->seq, record->time, record->type, record->id, (long long)record->seq);
    } else if (++remains->related <= REMAINS_SHOWN_MAX) {
        (void)fprintf(console->errors, "remains: seq %lld  %s  %s  %s\n", (long long)record->seq,
                      record->time, record->type, record->id);
    }
}

static int seq_compare(const void *one, const void *other)
{
    const int64_t a = *(const int64_t *)one;
    const int64_t b = *(const int64_t *)other;
    return (a > b) - (a < b);
}

/* Searches as --related would, for the records that the narrow search has not selected. */
static enum client_exit related_search(struct console *console, struct search *search,
                                       struct remains *remains)
{
    const size_t selected = search->selected.size / sizeof(int64_t);
    if (selected > 0) {
        qsort(search->selected.data, selected, sizeof(int64_t), seq_compare);
    }
    search_widen(search);
    enum client_exit end = CLIENT_DONE;
    for (size_t at = 0; end == CLIENT_DONE;) {
        if (search_goes_on(search)) {
            end = page_read(console, search);
        } else if (!legless_page(search, &at)) {
            break;
        }
        for (uint32_t i = 0; i < search->count; i++) {
            if (selected == 0 || bsearch(&search->page[i].seq, search->selected.data, selected,
                                         sizeof(int64_t), seq_compare) == NULL) {
                remains_add(console, &search->page[i], remains);
            }
        }
    }
    return end;
}

/* Names the records of the order or account that keep their metadata, and fails if there are any.
 */
static enum client_exit remains_report(struct console *console, struct search *search)
{
    const bool is_order = search->payment[0] != '\0';
    struct remains remains = {0};
    (void)fflush(console->out);
    const enum client_exit end =
        can_widen(search) ? related_search(console, search, &remains) : CLIENT_DONE;
    const struct buffer *records = is_order ? &search->order.records : &search->related.uncertain;
    for (size_t i = 0; i < erase_records_count(records); i++) {
        const struct erase_record *record = erase_record_at(records, i);
        if (record->has_metadata && (uint64_t)record->seq <= search->last_seq &&
            !(is_order && order_selects(search, record))) {
            remains_add(console, record, &remains);
        }
    }
    if (remains.related > 0 && search->absent[0] != '\0') {
        (void)absent_fail(console, search);
    } else if (remains.related > 0) {
        (void)console_fail(console,
                           "metadata remains in %llu record%s of %s. Add --related to erase it too",
                           (unsigned long long)remains.related, remains.related == 1 ? "" : "s",
                           is_order ? "linked payments" : "related accounts");
    }
    if (remains.uncertain > 0) {
        (void)console_fail(
            console,
            "metadata remains in %llu record%s that may be another customer's. Check "
            "each, and run `payledger erase --seq SEQ` if it belongs to this %s",
            (unsigned long long)remains.uncertain, remains.uncertain == 1 ? "" : "s",
            is_order ? "order" : "customer");
    }
    return end == CLIENT_DONE && remains.related + remains.uncertain > 0 ? CLIENT_REFUSED : end;
}

/* ---- the command ---------------------------------------------------------------------------- */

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
    if (end == CLIENT_DONE && args_has(&console->args, "--related")) {
        if (search->absent[0] != '\0') {
            return absent_fail(console, search);
        }
        search->is_wide = can_widen(search) || search->payment[0] != '\0';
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
    if (end == CLIENT_DONE && search->matched == 0 && search->absent[0] != '\0') {
        return absent_fail(console, search);
    }
    if (end == CLIENT_DONE && search->matched == 0 && !args_has(&console->args, "--to")) {
        (void)console_fail(console, "no record matches. Check the account or seq");
        return CLIENT_REFUSED;
    }
    if (end == CLIENT_DONE || search->counts.erased > 0) {
        summary_print(console, search);
    }
    end = end == CLIENT_DONE ? remains_report(console, search) : end;
    return end == CLIENT_DONE && search->counts.not_erasable > 0 ? CLIENT_REFUSED : end;
}

enum client_exit erase_run(struct console *console)
{
    struct search search = {.end = false};
    legless_init(&search.legless);
    related_init(&search.related);
    buffer_init(&search.selected, ERASE_TABLE_BYTES_MAX);
    const enum client_exit end = search_run(console, &search);
    order_close(&search.order);
    legless_deinit(&search.legless);
    related_deinit(&search.related);
    buffer_deinit(&search.selected);
    return end;
}

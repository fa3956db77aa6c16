/*
 * Decides for each line of a file what became of it, and whether it is sent again: no line may be
 * paid twice.
 */
#include "cli/batch/batch_send.h"

#include "base/check.h"
#include "base/system/clock.h"
#include "cli/rpc/ask.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* A part of the file that goes out in one request. */
struct chunk {
    uint32_t first;
    uint32_t count;
    uint64_t deadline_ms;
    uint64_t pause_ms; /* 0: nothing is worth another request */
};

const char *batch_state_name(enum batch_state state)
{
    static const char *const names[] = {
        [BATCH_OPEN] = "unsent",       [BATCH_POSTED] = "posted",   [BATCH_PENDING] = "pending",
        [BATCH_HELD] = "held",         [BATCH_RAISED] = "raised",   [BATCH_LOWERED] = "lowered",
        [BATCH_RELEASED] = "released", [BATCH_REFUSED] = "refused", [BATCH_UNKNOWN] = "unknown"};
    return names[state < ARRAY_COUNT(names) ? state : BATCH_OPEN];
}

static enum batch_state state_of(const struct value *result)
{
    const struct text status = member_text(result, "status");
    enum batch_state state = BATCH_RELEASED;
    while (state > BATCH_POSTED && !text_equal(status, text_of(batch_state_name(state)))) {
        state--;
    }
    return state;
}

struct text batch_error(const struct batch_run *run, const struct batch_outcome *outcome)
{
    if (outcome->error_size == 0) {
        return TEXT("");
    }
    return (struct text){(const char *)run->errors.data + outcome->error, outcome->error_size};
}

static void error_keep(struct batch_run *run, struct batch_outcome *outcome,
                       const struct value *error)
{
    const struct text source = error == NULL ? TEXT("") : value_source(error);
    const struct value *data = member(error, "data");
    outcome->taken = text_equal(member_text(data, "code"), TEXT("idempotency_mismatch")) &&
                     !text_equal(member_text(member(data, "original"), "status"), TEXT("refused"));
    outcome->rejected = text_equal(member_text(data, "code"), TEXT("not_approved")) &&
                        member_text(data, "by").size > 0;
    outcome->conflicts = text_equal(member_text(data, "code"), TEXT("reference_conflict"));
    outcome->error = run->errors.size;
    write_bytes(&run->errors, source.data, source.size);
    outcome->error_size = run->errors.size - outcome->error;
}

/* A refusal that the command makes itself. */
static void outcome_refuse(struct batch_run *run, struct batch_outcome *outcome, enum code code,
                           const char *message)
{
    *outcome = (struct batch_outcome){
        .state = BATCH_REFUSED, .try = outcome->try, .error = run->errors.size};
    write_format(&run->errors,
                 "{\"code\":%d,\"message\":\"%s\",\"data\":{\"code\":\"%s\",\"retryable\":false}}",
                 code_info(code)->rpc_number, message, code_info(code)->name);
    outcome->error_size = run->errors.size - outcome->error;
}

const char *batch_hold_ended(struct text status)
{
#define ALREADY(status) "the hold is already " status ", so nothing is reserved"
    return text_equal(status, TEXT("captured"))   ? ALREADY("captured")
           : text_equal(status, TEXT("released")) ? ALREADY("released")
           : text_equal(status, TEXT("expired"))  ? ALREADY("expired")
                                                  : NULL;
}

static void hold_judge(struct batch_run *run, struct batch_outcome *outcome,
                       const struct value *hold)
{
    const char *message = batch_hold_ended(member_text(hold, "status"));
    if (message != NULL) {
        outcome_refuse(run, outcome, CODE_HOLD_ENDED, message);
        outcome->ended = true;
    }
}

/* ---- one request -------------------------------------------------------------------------- */

/* An atomic request has all items each time: those that are posted come back as replays. */
static bool item_goes(const struct batch_run *run, uint32_t index)
{
    return run->atomic ? !run->outcomes[index].withheld : run->outcomes[index].state == BATCH_OPEN;
}

/* Writes the request for what is open from `first` on; returns how many items it reached. */
static uint32_t chunk_write(struct batch_run *run, uint32_t first, uint32_t count_max)
{
    struct buffer *params = &run->console->params;
    uint32_t count = 0;
    buffer_clear(params);
    struct json_writer writer = json_writer_of(params);
    json_object_open(&writer);
    json_field_string(&writer, "mode", run->atomic ? "atomic" : "independent");
    json_key(&writer, "items");
    json_array_open(&writer);
    while (first + count < run->file->items_count && count < count_max) {
        const uint32_t index = first + count;
        const struct batch_item item = batch_file_item(run->file, index);
        if (item_goes(run, index)) {
            buffer_clear(&run->item);
            batch_item_write(run->file, &item, run->outcomes[index].try, &run->item);
            if (params->size + run->item.size > CLIENT_CHUNK_BYTES_MAX && count > 0) {
                break;
            }
            json_raw(&writer, (struct text){(const char *)run->item.data, run->item.size});
        }
        count += 1;
    }
    json_array_close(&writer);
    json_object_close(&writer);
    return count;
}

/* An error that says nothing for good: the same request may tell more. */
static void judge_open(struct chunk *chunk, struct batch_outcome *outcome, const struct value *data)
{
    const int64_t wait_ms = member_integer(data, "retry_after_ms");
    const uint64_t pause_ms = wait_ms > CLIENT_RETRY_MS ? (uint64_t)wait_ms : CLIENT_RETRY_MS;
    chunk->pause_ms = pause_ms > chunk->pause_ms ? pause_ms : chunk->pause_ms;
    outcome->state = BATCH_OPEN;
}

static void judge_error(struct batch_run *run, struct chunk *chunk, const struct batch_item *item,
                        struct batch_outcome *outcome, const struct value *error)
{
    const struct value *data = member(error, "data");
    const bool recorded = member_boolean(data, "recorded");
    const struct value *said = member(data, "recorded");
    error_keep(run, outcome, error);
    if (text_equal(member_text(data, "code"), TEXT("unknown")) ||
        (said != NULL && value_kind(said) == VALUE_NULL)) {
        outcome->doubtful = true;
        judge_open(chunk, outcome, data);
        return;
    }
    if (!recorded && member_boolean(data, "retryable")) {
        judge_open(chunk, outcome, data);
        return;
    }
    if (item->derived && text_equal(member_text(data, "code"), TEXT("idempotency_mismatch"))) {
        outcome->state = BATCH_MISMATCH;
        return;
    }
    outcome->before = recorded && member_boolean(data, "replayed") &&
                      member_integer(data, "seq") <= run->begin_seq;
    outcome->state = outcome->before && item->derived ? BATCH_REFUSED_OLD : BATCH_REFUSED;
    /* What is not recorded says nothing of the requests before it, but that a batch was aborted:
     * the item that refused it is recorded, and all or none were posted each time. */
    if (!recorded && outcome->doubtful &&
        !text_equal(member_text(data, "code"), TEXT("batch_aborted"))) {
        outcome->state = BATCH_UNKNOWN;
    }
}

static void judge(struct batch_run *run, struct chunk *chunk, uint32_t index,
                  const struct value *answer)
{
    struct batch_outcome *outcome = &run->outcomes[index];
    const struct batch_item item = batch_file_item(run->file, index);
    const struct value *result = member(answer, "result");
    if (result == NULL) {
        judge_error(run, chunk, &item, outcome, member(answer, "error"));
        return;
    }
    outcome->error_size = 0;
    if (outcome->state == BATCH_POSTED) {
        return; /* an atomic request has all items each time */
    }
    outcome->state = (uint8_t)state_of(result);
    outcome->unchecked = outcome->state == BATCH_RAISED && member_boolean(result, "replayed");
    /* Since this run began it was posted by a request of its own whose answer was lost; where none
     * was, by another run that is at work beside it. */
    const bool own = outcome->doubtful || caller_doubtful(run->console->caller);
    outcome->before = member_boolean(result, "replayed") &&
                      (!own || member_integer(result, "seq") <= run->begin_seq);
    if (item.is_hold) {
        hold_judge(run, outcome, result);
    }
}

/* Calls with console->params. The messages of its end go to people: the summary follows. */
static enum call_end run_call(struct batch_run *run, const char *method, struct reply *reply)
{
    const struct buffer *params = &run->console->params;
    return caller_call(run->console->caller, method,
                       (struct text){(const char *)params->data, params->size}, reply);
}

/* doubtful: so many payments may have been executed. */
static enum client_exit call_fail(struct batch_run *run, enum call_end end,
                                  const struct reply *reply, uint32_t doubtful)
{
    FILE *errors = run->console->errors;
    progress_clear(&run->progress);
    if (end == CALL_REFUSED) {
        char text[REFUSAL_TEXT_BYTES];
        console_refusal(run->console, reply->message, reply->data, text);
        (void)fprintf(errors, "refused: %s (%.*s%s%.*s)\n", text, (int)reply->code.size,
                      reply->code.data, reply->param.size > 0 ? ", " : "", (int)reply->param.size,
                      reply->param.data);
        return CLIENT_REFUSED;
    }
    const char *reason = caller_reason(run->console->caller);
    (void)fprintf(errors, "%s%s%s\n",
                  doubtful > 0 ? "unknown: no node reported the outcome of the last payments"
                               : "unreachable: no node responded",
                  reason[0] != '\0' ? "\n" : "", reason);
    return doubtful > 0 ? CLIENT_UNKNOWN : CLIENT_UNREACHABLE;
}

/* Nobody says more: what may have been executed is unknown, the rest was not. */
static uint32_t chunk_end(struct batch_run *run, const struct chunk *chunk, bool all_doubtful)
{
    uint32_t doubtful = 0;
    for (uint32_t i = chunk->first; i < chunk->first + chunk->count; i++) {
        struct batch_outcome *outcome = &run->outcomes[i];
        if (outcome->state == BATCH_OPEN && (all_doubtful || outcome->doubtful)) {
            outcome->state = BATCH_UNKNOWN;
            doubtful += 1;
        }
    }
    return doubtful;
}

/* Leaves the second half of what is open to the next chunk. False: the items belong together. */
static bool chunk_halve(struct batch_run *run, struct chunk *chunk)
{
    uint32_t open = 0;
    for (uint32_t i = chunk->first; i < chunk->first + chunk->count; i++) {
        open += item_goes(run, i) ? 1 : 0;
    }
    if (run->atomic || open < 2) {
        return false;
    }
    for (uint32_t left = open / 2; left > 0; chunk->count--) {
        left -= item_goes(run, chunk->first + chunk->count - 1) ? 1 : 0;
    }
    (void)chunk_write(run, chunk->first, chunk->count);
    return true;
}

/* Sends what is open of a chunk once, and judges each result. */
static enum client_exit chunk_ask(struct batch_run *run, struct chunk *chunk)
{
    struct reply reply;
    if (run->console->params.failed) {
        return console_fail(run->console, "the request is larger than %d bytes", MESSAGE_BYTES_MAX);
    }
    enum call_end end = run_call(run, "payment.batch", &reply);
    while (end == CALL_REFUSED && reply_wants_fewer(&reply) && chunk_halve(run, chunk)) {
        end = run_call(run, "payment.batch", &reply);
    }
    if (end != CALL_DONE) {
        run->is_too_large = run->atomic && end == CALL_REFUSED &&
                            (text_equal(reply.code, TEXT("batch_too_large")) ||
                             text_equal(reply.code, TEXT("too_many_items")));
        return call_fail(run, end, &reply, chunk_end(run, chunk, end == CALL_UNKNOWN));
    }
    const struct value *result = value_first(member(reply.result, "results"));
    chunk->pause_ms = 0;
    uint32_t missing = 0;
    for (uint32_t i = chunk->first; i < chunk->first + chunk->count; i++) {
        if (!item_goes(run, i)) {
            continue;
        }
        if (result == NULL) {
            run->outcomes[i].state = BATCH_UNKNOWN;
            missing += 1;
            continue;
        }
        judge(run, chunk, i, result);
        /* A node may take only a part each time. The timeout counts from the last progress. */
        if (!run->atomic && run->outcomes[i].state != BATCH_OPEN) {
            chunk->deadline_ms =
                clock_monotonic_ms(clock_system()) + run->console->options.timeout_ms;
        }
        result = value_next(result);
    }
    if (missing > 0 || result != NULL) {
        (void)console_fail(run->console, "the response does not have one result per payment");
        return CLIENT_UNKNOWN;
    }
    return CLIENT_DONE;
}

/* ---- further attempts --------------------------------------------------------------------- */

/* Is there a payment with this id of an item? *error: why it was refused, or NULL. */
static enum client_exit try_find(struct batch_run *run, uint32_t index, struct batch_try try,
                                 bool *found, const struct value **error)
{
    struct console *console = run->console;
    const struct batch_item item = batch_file_item(run->file, index);
    const struct uuid uuid = batch_item_id(&item, try);
    struct json_writer writer = console_params(console);
    json_field_uuid(&writer, "id", &uuid);
    json_field_signed(&writer, "min_seq", run->begin_seq);
    json_object_close(&writer);
    struct reply reply;
    enum call_end end = run_call(run, "payment.get", &reply);
    *found = end == CALL_DONE;
    *error = *found ? member(reply.result, "error") : NULL;
    if (*found || (end == CALL_REFUSED && text_equal(reply.code, TEXT("not_found")))) {
        return CLIENT_DONE;
    }
    return call_fail(run, end, &reply, 0);
}

/* The id has other notes. A payment that was posted stays as it is; a refused one is an attempt. */
static enum client_exit mismatch_settle(struct batch_run *run, uint32_t index)
{
    struct batch_outcome *outcome = &run->outcomes[index];
    bool found = false;
    const struct value *error = NULL;
    enum client_exit end = try_find(run, index, outcome->try, &found, &error);
    outcome->state = BATCH_REFUSED;
    if (end == CLIENT_DONE && error != NULL) {
        error_keep(run, outcome, error);
        outcome->before = member_integer(member(error, "data"), "seq") <= run->begin_seq;
        outcome->state = outcome->before ? BATCH_REFUSED_OLD : BATCH_REFUSED;
    }
    return end;
}

/* Goes on to the next id that is there, or that is wanted. */
static enum client_exit refused_settle(struct batch_run *run, uint32_t index)
{
    struct batch_outcome *outcome = &run->outcomes[index];
    const struct batch_item item = batch_file_item(run->file, index);
    struct batch_outcome *first = &run->outcomes[item.group];
    const struct value *error = NULL;
    bool found = false;
    if (outcome->try.number == item.number) {
        outcome->refused = outcome->try.attempt + 1;
    }
    struct batch_try next = {outcome->try.number, outcome->try.attempt + 1};
    enum client_exit end = try_find(run, index, next, &found, &error);
    if (end == CLIENT_DONE && !found) {
        next = (struct batch_try){item.equals + first->followed, 0};
        end = try_find(run, index, next, &found, &error);
        first->followed += found ? 1 : 0;
    }
    if (!found && run->again && !outcome->rejected && outcome->refused < CLIENT_ATTEMPTS_MAX) {
        next = (struct batch_try){item.number, outcome->refused};
        found = true;
    }
    outcome->state = BATCH_REFUSED;
    if (end == CLIENT_DONE && found) {
        outcome->state = BATCH_OPEN;
        outcome->before = false;
        outcome->doubtful = false;
        outcome->try = next;
    }
    return end;
}

/* The outcome of a replayed raise is unknown while its hold cannot be read. */
static enum client_exit raise_settle(struct batch_run *run, uint32_t index)
{
    const struct batch_item item = batch_file_item(run->file, index);
    struct reply reply;
    struct json_writer writer = console_params(run->console);
    json_field_uuid(&writer, "id", &item.original);
    json_object_close(&writer);
    const enum call_end end = run_call(run, "payment.get", &reply);
    if (end != CALL_DONE) {
        (void)console_fail(run->console,
                           "line %llu: the hold could not be read, and may have ended",
                           (unsigned long long)item.line);
        return end == CALL_REFUSED ? CLIENT_DONE : call_fail(run, end, &reply, 0);
    }
    run->outcomes[index].unchecked = false;
    hold_judge(run, &run->outcomes[index], reply.result);
    return CLIENT_DONE;
}

/* Settles what a request left open; *further says that there is something to send. */
static enum client_exit chunk_settle(struct batch_run *run, const struct chunk *chunk,
                                     bool *further)
{
    enum client_exit end = CLIENT_DONE;
    *further = false;
    for (uint32_t i = chunk->first; i < chunk->first + chunk->count; i++) {
        struct batch_outcome *outcome = &run->outcomes[i];
        if (end == CLIENT_DONE && outcome->state == BATCH_MISMATCH) {
            end = mismatch_settle(run, i);
        }
        if (end == CLIENT_DONE && outcome->state == BATCH_REFUSED_OLD) {
            end = refused_settle(run, i);
        }
        if (end == CLIENT_DONE && outcome->unchecked) {
            end = raise_settle(run, i);
        }
        outcome->state = outcome->unchecked ? BATCH_UNKNOWN : outcome->state;
        if (outcome->state == BATCH_MISMATCH || outcome->state == BATCH_REFUSED_OLD) {
            outcome->state = BATCH_REFUSED; /* nobody could say more */
        }
        *further = *further || outcome->state == BATCH_OPEN;
    }
    for (uint32_t i = 0; i < run->file->items_count && run->atomic && *further; i++) {
        /* All go again: what was refused only because of another item may be posted now. */
        if (run->outcomes[i].state != BATCH_POSTED && !run->outcomes[i].withheld) {
            run->outcomes[i].state = BATCH_OPEN;
        }
    }
    return end;
}

/* ---- an atomic file with holds ------------------------------------------------------------ */

struct lookup {
    struct batch_run *run;
    enum client_exit end;
};

static void lookup_write(void *data, uint64_t number, struct buffer *params)
{
    const struct lookup *lookup = data;
    const struct batch_item item = batch_file_item(lookup->run->file, (uint32_t)number);
    char id[UUID_TEXT_BYTES];
    uuid_format(&item.id, id); /* each line of a file with holds has its own */
    write_format(params, "{\"id\":\"%s\",\"min_seq\":%lld}", id, (long long)lookup->run->begin_seq);
}

static bool lookup_read(void *data, uint64_t number, const struct reply *reply)
{
    struct lookup *lookup = data;
    struct batch_outcome *outcome = &lookup->run->outcomes[number];
    if (reply->result == NULL && !text_equal(reply->code, TEXT("not_found"))) {
        lookup->end = call_fail(lookup->run, CALL_REFUSED, reply, 0);
    }
    outcome->withheld = reply->result == NULL;
    outcome->unchecked = state_of(reply->result) == BATCH_RAISED;
    if (text_equal(member_text(reply->result, "kind"), TEXT("hold"))) {
        hold_judge(lookup->run, outcome, reply->result);
    }
    return lookup->end == CLIENT_DONE;
}

/* To the node, the replay of an ended hold is a success, so it would post the file's new lines. */
static enum client_exit new_lines_withhold(struct batch_run *run)
{
    struct lookup lookup = {run, CLIENT_DONE};
    const uint32_t count = run->file->items_count;
    const struct ask ask = {.caller = run->console->caller,
                            .method = "payment.get",
                            .count = count,
                            .write = lookup_write,
                            .answer = lookup_read,
                            .data = &lookup};
    if (ask_run(&ask) != CALL_DONE && lookup.end == CLIENT_DONE) {
        lookup.end = call_fail(run, CALL_UNREACHABLE, NULL, 0);
    }
    bool ended = false;
    for (uint32_t i = 0; i < count && !ended && lookup.end == CLIENT_DONE; i++) {
        lookup.end = run->outcomes[i].unchecked ? raise_settle(run, i) : CLIENT_DONE;
        ended = run->outcomes[i].ended || run->outcomes[i].unchecked;
    }
    for (uint32_t i = 0; i < count; i++) {
        struct batch_outcome *outcome = &run->outcomes[i];
        if (ended && outcome->withheld) {
            outcome_refuse(run, outcome, CODE_BATCH_ABORTED, "the hold of another line has ended");
            outcome->withheld = true;
        } else {
            *outcome = (struct batch_outcome){.try = outcome->try};
        }
    }
    return lookup.end;
}

/* ---- the file ----------------------------------------------------------------------------- */

/* Sends one chunk until each of its items has its outcome, or the time is over. */
static enum client_exit chunk_send(struct batch_run *run, struct chunk *chunk)
{
    const struct clock *clock = clock_system();
    bool further = true;
    for (;;) {
        enum client_exit end = chunk_ask(run, chunk);
        if (end == CLIENT_DONE) {
            end = chunk_settle(run, chunk, &further);
        }
        if (end != CLIENT_DONE || !further) {
            return end;
        }
        const uint64_t now_ms = clock_monotonic_ms(clock);
        if (chunk->pause_ms > 0 && now_ms + chunk->pause_ms >= chunk->deadline_ms) {
            return call_fail(run, CALL_UNREACHABLE, NULL, chunk_end(run, chunk, false));
        }
        (void)usleep((useconds_t)(chunk->pause_ms * 1000));
        (void)chunk_write(run, chunk->first, chunk->count);
    }
}

/* What is there already: a read that has seen all that was acknowledged. */
static enum client_exit run_begin(struct batch_run *run)
{
    struct reply reply;
    if (console_caller(run->console) == NULL) {
        return CLIENT_USAGE;
    }
    buffer_clear(&run->console->params);
    write_format(&run->console->params, "{\"limit\":1}");
    enum call_end end = run_call(run, "currency.list", &reply);
    if (end != CALL_DONE) {
        return call_fail(run, end, &reply, 0);
    }
    run->begin_seq = member_integer(reply.result, "seq");
    return CLIENT_DONE;
}

enum client_exit batch_send(struct batch_run *run)
{
    const uint32_t items_count = run->file->items_count;
    assert(items_count > 0 && run->items_max > 0);
    buffer_init(&run->errors, CLIENT_TABLE_BYTES_MAX);
    buffer_init(&run->item, MESSAGE_BYTES_MAX);
    run->outcomes = calloc(items_count, sizeof(*run->outcomes));
    if (run->outcomes == NULL) {
        return console_fail(run->console, "out of memory");
    }
    for (uint32_t i = 0; i < items_count; i++) {
        const struct batch_item item = batch_file_item(run->file, i);
        run->outcomes[i].try = (struct batch_try){item.number, 0};
    }
    enum client_exit end = run_begin(run);
    if (end == CLIENT_DONE && run->atomic && run->file->holds_count > 0) {
        end = new_lines_withhold(run);
    }
    run->progress = progress_begin("sending", items_count, "payments");
    while (end == CLIENT_DONE && run->done < items_count) {
        struct chunk chunk = {.first = run->done};
        chunk.count = chunk_write(run, run->done, run->items_max);
        assert(chunk.count > 0);
        if (run->atomic && chunk.count < items_count) {
            run->is_too_large = true;
            return console_fail(run->console, BATCH_BEYOND_REQUEST, items_count, BATCH_ITEMS_MAX);
        }
        progress_show(&run->progress, run->done);
        chunk.deadline_ms = clock_monotonic_ms(clock_system()) + run->console->options.timeout_ms;
        end = chunk_send(run, &chunk);
        if (end != CLIENT_DONE) {
            /* What a halving left behind may have been sent before. */
            const struct chunk rest = {.first = run->done, .count = items_count - run->done};
            end = chunk_end(run, &rest, false) > 0 ? CLIENT_UNKNOWN : end;
        }
        run->done += end == CLIENT_DONE ? chunk.count : 0;
    }
    progress_clear(&run->progress);
    return end;
}

void batch_run_deinit(struct batch_run *run)
{
    buffer_deinit(&run->errors);
    buffer_deinit(&run->item);
    free(run->outcomes);
    run->outcomes = NULL;
}

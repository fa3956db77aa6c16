/*
 * A fixed number of blocks circulates between the parser's thread and the caller. A block is handed
 * over before each read, so it holds at most one long line and the lines of one read, and no line
 * waits for later input.
 */
#include "node/tools/import/import_parse.h"

#include "base/check.h"
#include "base/queue.h"
#include "base/system/clock.h"
#include "gateway/methods/method_table.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

enum { BLOCKS = 8, BLOCK_BYTES_MAX = 2 * REQUEST_BYTES_MAX };

/* Blocks on their way to one thread. */
struct inbox {
    struct queue queue;
    struct list taken;
    struct parsed *current;
};

struct parser {
    pthread_t thread;
    int stop_fd;
    struct parsed blocks[BLOCKS];
    struct inbox filled; /* to the caller */
    struct inbox spare;  /* to the parser's thread, which owns all that follows */
    struct input *history;
    struct message_reader *reader;
    struct call call;
    int64_t now_ns;
    int64_t line_ns; /* time of the previous line */
    enum status status;
};

/* ---- one line ------------------------------------------------------------------------------- */

static bool failure_fail(struct input *history, const char *prefix, const struct failure *failure)
{
    const bool has_param = failure->param[0] != '\0';
    return input_fail(
        history, "%s%s%s%s", has_param ? prefix : "", failure->param, has_param ? ": " : "",
        failure->message[0] != '\0' ? failure->message : code_info(failure->code)->text);
}

static bool method_take(struct text name, enum method_kind *kind)
{
    static const uint32_t kinds[] = {COMMAND_PAYMENT,         METHOD_PAYMENT_BATCH,
                                     COMMAND_ACCOUNT_OPEN,    COMMAND_ACCOUNT_UPDATE,
                                     COMMAND_CURRENCY_CREATE, COMMAND_PERIOD_SET};
    for (size_t i = 0; i < ARRAY_COUNT(kinds); i++) {
        *kind = (enum method_kind)kinds[i];
        if (text_equal(name, text_of(method_name(*kind)))) {
            return true;
        }
    }
    return false;
}

/* Leaves the line's request in parser->call. */
static bool line_parse(struct parser *parser, struct text line, int64_t *time_ns)
{
    enum { LINE_TIME, LINE_METHOD, LINE_PARAMS };
    static const struct field_spec specs[] = {{"time", TYPE_TIME, true, ""},
                                              {"method", TYPE_STRING, true, ""},
                                              {"params", TYPE_OBJECT, true, ""}};
    struct input *history = parser->history;
    struct call *call = &parser->call;
    const struct value *root = NULL;
    struct failure failure;
    if (line.data[0] != '{') {
        return input_fail(history, "each line must be a JSON object with time, method and params");
    }
    if (message_parse(parser->reader, line, &root, &failure) != CODE_OK) {
        return failure_fail(history, "", &failure);
    }
    struct fields fields = fields_read(root, specs, ARRAY_COUNT(specs), PARENT_NONE, &failure);
    fields_time(&fields, LINE_TIME, time_ns);
    if (fields.code != CODE_OK) {
        return failure_fail(history, "", &failure);
    }
    if (!method_take(value_text(fields.values[LINE_METHOD]), &call->rpc.method)) {
        return input_fail(history, "method: must be currency.create, account.open, account.update, "
                                   "period.set, payment.create or payment.batch");
    }
    const struct value *params = fields.values[LINE_PARAMS];
    if (value_kind(params) != VALUE_OBJECT) {
        return input_fail(history, "params: must be an object");
    }
    const struct value *mode =
        call->rpc.method == METHOD_PAYMENT_BATCH ? value_member(params, "mode") : NULL;
    if (mode != NULL && !text_equal(value_text(mode), TEXT("atomic"))) {
        return input_fail(history, "params.mode: must be \"atomic\". Give independent payments a "
                                   "line each");
    }
    bool immediate = false;
    buffer_clear(&call->request);
    return method_row(call->rpc.method).parse(params, call, &immediate, &failure) == CODE_OK ||
           failure_fail(history, "params.", &failure);
}

static bool time_take(struct parser *parser, int64_t time_ns)
{
    struct input *history = parser->history;
    if (time_ns > parser->now_ns) {
        return input_fail(history, "time: lies in the future. Check its time zone");
    }
    if (time_ns < parser->line_ns) {
        char before[TIME_TEXT_BYTES];
        time_format(parser->line_ns, before);
        return input_fail(history, "time: is before the previous line's %s. Sort the lines by time",
                          before);
    }
    parser->line_ns = time_ns;
    return true;
}

/* Adds the parsed request to the block. Payments ask for the brief response. */
static bool line_add(struct parser *parser, struct parsed *block)
{
    const struct input *history = parser->history;
    const struct call *call = &parser->call;
    struct reader reader = reader_of(call->request.data, call->request.size);
    struct parsed_line line = {.number = history->line, .time_ns = parser->line_ns};
    if (call->request.failed || request_read_head(&reader, &line.mode, &line.count) != STATUS_OK ||
        !buffer_reserve(&block->commands, reader_left(&reader)) ||
        !buffer_reserve(&block->lines, sizeof(line))) {
        parser->status = STATUS_NO_MEMORY;
        return false;
    }
    if (mode_is_atomic(line.mode) || (int)call->rpc.method == COMMAND_PAYMENT) {
        line.mode = batch_mode(mode_is_atomic(line.mode), true);
    }
    line.size = reader_left(&reader);
    write_bytes(&block->commands, reader.at, line.size);
    write_bytes(&block->lines, &line, sizeof(line));
    return true;
}

/* ---- the thread ----------------------------------------------------------------------------- */

/* Passes the current block on, and waits for the next. NULL: the inbox is closed and empty. */
static struct parsed *block_exchange(struct inbox *ours, struct inbox *theirs)
{
    if (ours->current != NULL) {
        queue_push_always(&theirs->queue, &ours->current->node, 0);
    }
    if (list_empty(&ours->taken)) {
        (void)queue_wait(&ours->queue, &ours->taken, -1);
    }
    struct list *node = list_pop(&ours->taken);
    ours->current = node != NULL ? CONTAINER_OF(node, struct parsed, node) : NULL;
    return ours->current;
}

static bool input_wait(void *data)
{
    struct parser *parser = data;
    struct parsed *block = block_exchange(&parser->spare, &parser->filled);
    if (block == NULL) {
        return false;
    }
    buffer_clear(&block->lines);
    buffer_clear(&block->commands);
    block->offset = parser->history->offset;
    struct pollfd fds[] = {{.fd = parser->stop_fd, .events = POLLIN},
                           {.fd = parser->history->fd, .events = POLLIN}};
    while (poll(fds, ARRAY_COUNT(fds), -1) < 0 && errno == EINTR) {
    }
    return fds[0].revents == 0;
}

static void *parser_run(void *data)
{
    struct parser *parser = data;
    struct text line;
    int64_t time_ns = 0;
    bool fine = true;
    while (fine && input_next(parser->history, &line)) {
        fine = line_parse(parser, line, &time_ns) && time_take(parser, time_ns) &&
               line_add(parser, parser->spare.current);
    }
    if (parser->spare.current != NULL) {
        queue_push_always(&parser->filled.queue, &parser->spare.current->node, 0);
    }
    queue_close(&parser->filled.queue);
    return NULL;
}

static void parser_free(struct parser *parser)
{
    for (size_t i = 0; i < BLOCKS; i++) {
        buffer_deinit(&parser->blocks[i].lines);
        buffer_deinit(&parser->blocks[i].commands);
    }
    if (parser->stop_fd >= 0) {
        (void)close(parser->stop_fd);
    }
    parser->history->wait = NULL;
    message_reader_close(parser->reader);
    call_deinit(&parser->call);
    free(parser);
}

enum status parser_open(struct parser **parser, struct input *history)
{
    struct parser *opened = calloc(1, sizeof(*opened));
    if (opened == NULL) {
        return STATUS_NO_MEMORY;
    }
    opened->history = history;
    opened->now_ns = clock_wall_ns(clock_system());
    opened->stop_fd = eventfd(0, EFD_CLOEXEC);
    history->wait = input_wait;
    history->wait_data = opened;
    call_init(&opened->call);
    list_init(&opened->filled.taken);
    list_init(&opened->spare.taken);
    for (size_t i = 0; i < BLOCKS; i++) {
        buffer_init(&opened->blocks[i].lines, BLOCK_BYTES_MAX);
        buffer_init(&opened->blocks[i].commands, BLOCK_BYTES_MAX);
        list_init(&opened->blocks[i].node);
        list_push(&opened->spare.taken, &opened->blocks[i].node);
    }
    const bool has_filled = queue_init(&opened->filled.queue, BLOCKS, NULL, NULL) == STATUS_OK;
    const bool has_spare = queue_init(&opened->spare.queue, BLOCKS, NULL, NULL) == STATUS_OK;
    if (has_filled && has_spare && opened->stop_fd >= 0 &&
        message_reader_open(&opened->reader, MESSAGE_BYTES_MAX) == STATUS_OK &&
        pthread_create(&opened->thread, NULL, parser_run, opened) == 0) {
        *parser = opened;
        return STATUS_OK;
    }
    if (has_filled) {
        queue_deinit(&opened->filled.queue);
    }
    if (has_spare) {
        queue_deinit(&opened->spare.queue);
    }
    parser_free(opened);
    return STATUS_NO_MEMORY;
}

const struct parsed *parser_next(struct parser *parser)
{
    return block_exchange(&parser->filled, &parser->spare);
}

enum status parser_close(struct parser *parser)
{
    queue_close(&parser->spare.queue);
    const int stopped = eventfd_write(parser->stop_fd, 1);
    const int joined = pthread_join(parser->thread, NULL);
    assert(stopped == 0 && joined == 0);
    (void)queue_pop_all(&parser->filled.queue, &parser->filled.taken);
    (void)queue_pop_all(&parser->spare.queue, &parser->spare.taken);
    queue_deinit(&parser->filled.queue);
    queue_deinit(&parser->spare.queue);
    const enum status status = parser->status;
    parser_free(parser);
    return status;
}

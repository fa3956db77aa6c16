/* One connection of the load: its slots, what it sends, what it makes of answers. */
#include "base/check.h"
#include "cli/bench/bench_lane.h"

#include <stdio.h>
#include <stdlib.h>

static struct bench_batch batch_of(const struct lane *lane, const struct slot *slot)
{
    return (struct bench_batch){
        .plan = lane->plan, .lane = lane->index, .number = slot->number, .ms = slot->ms};
}

/* A line that could send stands in the queue. */
static void line_update(struct line *line)
{
    list_remove(&line->ready);
    if (line->open && line->free_count > 0 && uv_is_active((uv_handle_t *)&line->rest) == 0) {
        list_push(&line->lane->ready, &line->ready);
    }
}

/* No more may be sent on it; on_close judges what was under way. */
static void line_break(struct line *line, const char *reason)
{
    bench_load_note(line->lane->load, reason);
    connection_close(line->connection);
    line->open = false;
    line_update(line);
}

static void line_resume(struct line *line);

static void on_rested(uv_timer_t *timer)
{
    struct line *line = timer->data;
    if (line->connection == NULL) {
        line_connect(line);
    }
    line_resume(line);
}

static void line_rest(struct line *line, uint32_t rest_ms)
{
    if (!line->lane->closing && uv_is_active((uv_handle_t *)&line->rest) == 0) {
        int result = uv_timer_start(&line->rest, on_rested, rest_ms, 0);
        assert(result == 0);
    }
}

/* ---- requests ----------------------------------------------------------------------------- */

/* Of a payment that this lane has had acknowledged, once there is one; else of an account. */
static void read_write(struct lane *lane, uint32_t index, struct bench_dice *dice)
{
    const struct bench_options *options = lane->plan->options;
    const uint32_t account = bench_plan_account(lane->plan, dice);
    const uint64_t choice = options->read_payments ? bench_dice_next(dice) : 0;
    if (!options->read_payments || lane->kept_count == 0) {
        bench_request_account(account, index, options->stale, &lane->request);
        return;
    }
    const uint64_t at =
        choice % (lane->kept_count < lane->kept_max ? lane->kept_count : lane->kept_max);
    const struct slot paid = {.number = lane->kept[at].number, .ms = lane->kept[at].ms};
    const struct bench_batch batch = batch_of(lane, &paid);
    const struct uuid id = bench_item_id(&batch, (uint32_t)(choice >> 32) % options->payments);
    bench_request_payment(&id, index, options->stale, &lane->request);
}

/* Returns the slot's dice as the request leaves them. */
static struct bench_dice slot_send(struct line *line, uint32_t index)
{
    struct lane *lane = line->lane;
    const struct slot *slot = &line->slots[index];
    struct bench_dice dice = slot->dice;
    buffer_clear(&lane->request);
    if (slot->reads) {
        read_write(lane, index, &dice);
    } else {
        const struct bench_batch batch = batch_of(lane, slot);
        bench_request_pay(&batch, &dice, index, &lane->request);
    }
    const struct text request = {(const char *)lane->request.data, lane->request.size};
    const enum status status =
        lane->request.failed ? STATUS_NO_MEMORY : connection_send(line->connection, request);
    if (status != STATUS_OK) {
        line_break(line, status_text(status));
    }
    return dice;
}

void line_send(struct line *line, uint64_t intended_ns, uint64_t now_ns)
{
    struct lane *lane = line->lane;
    const struct bench_options *options = lane->plan->options;
    assert(line->open && line->free_count > 0);
    line->free_count -= 1;
    const uint32_t index = line->free[line->free_count];
    struct slot *slot = &line->slots[index];
    *slot = (struct slot){.intended_ns = intended_ns,
                          .number = lane->given,
                          .ms = (uint32_t)((now_ns - lane->start_ns) / 1000000),
                          .busy = true};
    lane->given += 1;
    lane->busy += 1;
    slot->reads = options->mix_reads > 0 &&
                  bench_dice_below(&lane->dice, options->mix_payments + options->mix_reads) >=
                      options->mix_payments;
    lane->meant_requests += !slot->reads && intended_ns >= lane->window_begin_ns ? 1 : 0;
    slot->dice = lane->dice;
    lane->dice = slot_send(line, index);
    line_update(line);
}

/* Sends the retries first, then new requests. */
static void line_resume(struct line *line)
{
    struct lane *lane = line->lane;
    for (uint32_t i = 0; i < lane->plan->options->in_flight && line->open; i++) {
        if (line->slots[i].resting) {
            line->slots[i].resting = false;
            lane_second(lane, lane_now_ns())->counts.retries += 1;
            (void)slot_send(line, i);
        }
    }
    line_update(line);
    lane_pump(lane);
}

static void slot_free(struct line *line, uint32_t index)
{
    assert(line->slots[index].busy);
    line->slots[index].busy = false;
    line->slots[index].resting = false;
    line->free[line->free_count] = (uint16_t)index;
    line->free_count += 1;
    line->lane->busy -= 1;
    line_update(line);
}

/* ---- answers ------------------------------------------------------------------------------ */

static void latency_note(struct lane *lane, const struct slot *slot, uint64_t now_ns)
{
    const uint64_t latency_us = (now_ns - slot->intended_ns) / 1000;
    if (!slot->reads) {
        histogram_add(&lane_second(lane, now_ns)->latency_us, latency_us);
    }
    if (slot->intended_ns >= lane->window_begin_ns) {
        histogram_add(slot->reads ? &lane->read_latency_us : &lane->latency_us, latency_us);
    }
}

/* The answer to a payment; false where it is none. */
static bool pay_judge(struct lane *lane, const struct bench_batch *batch, struct text message,
                      struct bench_verdict *verdict)
{
    const struct value *root = NULL;
    struct failure failure;
    struct reply reply;
    return bench_answer_scan(batch, message, verdict) ||
           (message_parse(lane->reader, message, &root, &failure) == CODE_OK &&
            reply_read(root, &reply) && bench_answer_read(batch, &reply, &lane->errors, verdict));
}

static void pay_count(struct lane *lane, const struct slot *slot,
                      const struct bench_verdict *verdict, uint64_t now_ns)
{
    struct bench_counts *counts = &lane_second(lane, now_ns)->counts;
    counts->requests += 1;
    counts->posted += verdict->posted;
    counts->refused += slot->doubtful ? 0 : verdict->refused;
    counts->overloaded += verdict->overloaded;
    counts->unknown += verdict->unknown + (slot->doubtful ? verdict->refused : 0);
    atomic_fetch_add_explicit(&lane->posted, verdict->posted, memory_order_relaxed);
    lane->seq = verdict->seq > lane->seq ? verdict->seq : lane->seq;
    if (verdict->posted > 0) {
        latency_note(lane, slot, now_ns);
    }
    if (verdict->posted == lane->plan->options->payments && lane->kept_max > 0) {
        const uint64_t at = lane->kept_count % lane->kept_max;
        lane->kept[at].number = slot->number;
        lane->kept[at].ms = slot->ms;
        lane->kept_count += 1;
    }
}

static void on_message(struct connection *connection, void *data, struct text message)
{
    struct line *line = data;
    struct lane *lane = line->lane;
    uint32_t index = 0;
    uint32_t rest_ms = 0;
    const uint64_t now_ns = lane_now_ns();
    assert(line->connection == connection);
    if (!bench_answer_slot(message, &index) || index >= lane->plan->options->in_flight ||
        !line->slots[index].busy || line->slots[index].resting) {
        line_break(line, "a response matches no request");
        return;
    }
    struct slot *slot = &line->slots[index];
    if (slot->reads) {
        const bool found = bench_answer_has_result(message);
        struct bench_counts *counts = &lane_second(lane, now_ns)->counts;
        counts->reads += found ? 1 : 0;
        counts->reads_failed += found ? 0 : 1;
        rest_ms = found ? 0 : (uint32_t)CLIENT_RETRY_MS;
        if (found) {
            latency_note(lane, slot, now_ns);
        }
    } else {
        const struct bench_batch batch = batch_of(lane, slot);
        struct bench_verdict verdict;
        if (!pay_judge(lane, &batch, message, &verdict)) {
            char reason[256];
            (void)snprintf(reason, sizeof(reason), "cannot parse a response: %.*s",
                           message.size < 150 ? (int)message.size : 150, message.data);
            line_break(line, reason);
            return;
        }
        if (verdict.retryable && lane->plan->options->retry) {
            slot->resting = true;
            slot->doubtful = slot->doubtful || verdict.posted + verdict.unknown > 0;
            line_rest(line, verdict.retry_after_ms > 0 ? verdict.retry_after_ms : CLIENT_RETRY_MS);
            line_update(line);
            return;
        }
        pay_count(lane, slot, &verdict, now_ns);
        rest_ms = verdict.retry_after_ms;
    }
    /* The closed loop leaves a node in peace that refuses for now, as a client would; the open
     * loop's arrivals go on whatever the node says. */
    if (rest_ms > 0 && lane->plan->options->rate_per_s == 0) {
        line_rest(line, rest_ms);
    }
    slot_free(line, index);
    lane_pump(lane);
}

/* ---- life --------------------------------------------------------------------------------- */

static void on_open(struct connection *connection, void *data)
{
    struct line *line = data;
    assert(line->connection == connection);
    line->open = true;
    if (!line->counted) {
        line->counted = true;
        atomic_fetch_add(&line->lane->load->connected, 1);
    }
    line_resume(line);
}

/* What was under way on a connection that is gone may have been executed. */
static void slots_lost(struct line *line)
{
    const struct bench_options *options = line->lane->plan->options;
    struct bench_counts *counts = &lane_second(line->lane, lane_now_ns())->counts;
    for (uint32_t i = 0; i < options->in_flight; i++) {
        struct slot *slot = &line->slots[i];
        if (!slot->busy) {
            continue;
        }
        slot->doubtful = slot->doubtful || !slot->resting;
        slot->resting = options->retry && !slot->reads && !line->lane->closing;
        if (slot->resting) {
            continue;
        }
        if (slot->reads) {
            counts->reads_failed += 1;
        } else {
            *(slot->doubtful ? &counts->unknown : &counts->refused) += options->payments;
        }
        slot_free(line, i);
    }
}

static void on_close(struct connection *connection, void *data, const char *reason)
{
    struct line *line = data;
    struct lane *lane = line->lane;
    assert(line->connection == connection);
    line->connection = NULL;
    line->open = false;
    slots_lost(line);
    line_update(line);
    line->node = (line->node + 1) % lane->load->targets_count;
    if (!lane->closing) {
        bench_load_note(lane->load, reason);
        (void)uv_timer_stop(&line->rest);
        line_rest(line, CLIENT_RETRY_MS);
        lane_pump(lane);
    }
}

void line_connect(struct line *line)
{
    struct lane *lane = line->lane;
    const struct client_options *client = lane->load->client;
    const struct client_node *node = &client->nodes[lane->load->targets[line->node]];
    const struct connection_options options = {
        .loop = &lane->loop,
        .host = node->host,
        .port = node->port,
        .path = node->path,
        .tls = lane->tls,
        .open_timeout_ms = CLIENT_CONNECT_MS,
        .key = lane->load->client->key,
        .callbacks = {.on_open = on_open, .on_message = on_message, .on_close = on_close},
        .data = line};
    assert(line->connection == NULL);
    enum status status = connection_open(&line->connection, &options);
    if (status != STATUS_OK) {
        line->connection = NULL;
        bench_load_note(lane->load, status_text(status));
        line_rest(line, CLIENT_RETRY_MS);
    }
}

enum status line_init(struct line *line, struct lane *lane, uint32_t node)
{
    const uint32_t in_flight = lane->plan->options->in_flight;
    *line = (struct line){.lane = lane, .node = node};
    list_init(&line->ready);
    line->slots = calloc(in_flight, sizeof(*line->slots));
    line->free = calloc(in_flight, sizeof(*line->free));
    if (line->slots == NULL || line->free == NULL) {
        return STATUS_NO_MEMORY;
    }
    int result = uv_timer_init(&lane->loop, &line->rest);
    assert(result == 0);
    line->rest.data = line;
    while (line->free_count < in_flight) {
        line->free[line->free_count] = (uint16_t)line->free_count;
        line->free_count += 1;
    }
    return STATUS_OK;
}

void line_close(struct line *line)
{
    assert(line->lane->closing);
    if (line->slots == NULL || line->free == NULL) {
        return; /* never came to life */
    }
    uv_close((uv_handle_t *)&line->rest, NULL);
    if (line->connection != NULL) {
        connection_close(line->connection); /* on_close settles the slots */
    } else if (line->lane->started) {
        slots_lost(line); /* retries that wait for a connection */
    }
    line->open = false;
    list_remove(&line->ready);
}

void line_free(struct line *line)
{
    free(line->slots);
    free(line->free);
}

#include "tests/support/node_rig.h"

#include "consensus/raft/internal.h"
#include "gateway/methods/method.h"
#include "node/apply/ledger_internal.h"
#include "node/cluster/cluster.h"
#include "node/request/confirm.h"
#include "node/request/request.h"
#include "node/wiring.h"
#include "tests/support/check.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

enum { STEPS_MAX = 1000 };
#define WALL_OFFSET_NS INT64_C(1790000000000000000)

static uint64_t rig_monotonic(void *data)
{
    return ((const struct node_rig *)data)->now_ns;
}

static int64_t rig_wall(void *data)
{
    const struct node_rig *rig = data;
    return WALL_OFFSET_NS + (int64_t)rig->now_ns + rig->wall_error_ns;
}

static void ledger_set_up(struct node_rig *rig)
{
    struct node *node = &rig->node;
    char error[DATADIR_ERROR_BYTES] = "";
    check_ok(datadir_format(&rig->config, error, sizeof(error)));
    check_ok(datadir_open(&node->dir, &rig->config, error, sizeof(error)));
    const struct ledger_options options = {.path = datadir_ledger_path(node->dir),
                                           .map_bytes = rig->config.map_bytes,
                                           .metrics = &node->metrics};
    check_ok(ledger_open(&node->ledger, &options, error, sizeof(error)));
    const struct ledger_thread_options thread_options = {.ledger = node->ledger,
                                                         .metrics = &node->metrics,
                                                         .clock = &rig->clock,
                                                         .events = &node->events,
                                                         .entries_window = ENTRIES_WINDOW,
                                                         .manual = true};
    check_ok(ledger_thread_open(&node->ledger_thread, &thread_options));
}

int node_rig_set_up(void **state)
{
    static const char text[] = "cluster = \"rig\" data = \"node{id}\" map_mb = 64\n"
                               "confirm_results = false\n"
                               "node 1 { peer = \"a:1\" client = \"localhost:1\" }\n"
                               "node 2 { peer = \"b:1\" client = \"localhost:2\" }\n"
                               "node 3 { peer = \"c:1\" client = \"localhost:3\" }\n"
                               "tls { ca = \"a\" cert = \"b\" key = \"c\" }";
    struct node_rig *rig = calloc(1, sizeof(*rig));
    assert_non_null(rig);
    rig->root = test_dir_make();
    rig->now_ns = UINT64_C(1000000000);
    rig->clock = (struct clock){
        .data = rig, .monotonic_ns = rig_monotonic, .wall_ns = rig_wall, .boot_ns = rig_monotonic};
    char path[512];
    char error[CONFIG_ERROR_BYTES] = "";
    (void)snprintf(path, sizeof(path), "%s/cluster.conf", rig->root);
    if (config_parse(&rig->config, text_of(text), path, 1, error, sizeof(error)) != STATUS_OK) {
        fail_msg("%s", error);
    }
    check_ok(node_prepare(&rig->node, &rig->config, &rig->clock, NULL));
    ledger_set_up(rig);
    check_ok(queue_init(&rig->worker.answers, 1024, NULL, NULL));
    for (uint32_t i = 0; i < rig->node.peers_count; i++) {
        rig->node.peers[i].link_up = true;
        rig->node.peers[i].answers = true;
    }
    static struct raft raft; /* an empty log */
    static struct consensus consensus = {.raft = &raft};
    rig->node.consensus = &consensus;
    rig->node.role = ROLE_FOLLOWER;
    rig->node.term = 1;
    rig->node.leader = 2;
    log_clock_hear(clocks_log(&rig->node), 1, true, LOG_CLOCK_SURE, WALL_OFFSET_NS);
    *state = rig;
    return 0;
}

static void jobs_free(struct list *jobs)
{
    for (struct list *item = list_pop(jobs); item != NULL; item = list_pop(jobs)) {
        struct job *job = CONTAINER_OF(item, struct job, node);
        list_move_all(jobs, &job->reads);
        job_refuse(job, CODE_SHUTTING_DOWN);
        job_free(job);
    }
}

int node_rig_tear_down(void **state)
{
    struct node_rig *rig = *state;
    struct node *node = &rig->node;
    for (uint32_t id = 2; id <= 3; id++) {
        forward_link_down(node, id);
    }
    ledger_thread_close(node->ledger_thread);
    struct list events;
    list_init(&events);
    (void)queue_pop_all(&node->events, &events);
    for (struct list *item = list_pop(&events); item != NULL; item = list_pop(&events)) {
        struct job *job = ledger_event_job(item);
        if (job == NULL) {
            free(CONTAINER_OF(item, struct ledger_event, queued.node));
        } else if (job->queued.kind == LEDGER_EVENT_BARRIER) {
            node_barrier_done(node, job, CODE_NO_LEADER);
        } else {
            job_free(job);
        }
    }
    submit_drain(node, &node->epoch_jobs);
    jobs_free(&node->epoch_jobs);
    assert_int_equal(atomic_load(&node->admission.jobs), 0);
    for (uint32_t i = 0; i < READ_MODES; i++) {
        assert_int_equal(atomic_load(&node->admission.reads[i]), 0);
    }
    assert_int_equal(atomic_load(&node->admission.bytes), 0);
    ledger_close(node->ledger);
    node_release(node);
    queue_deinit(&rig->worker.answers);
    datadir_close(node->dir);
    test_dir_remove(rig->root);
    free(rig);
    return 0;
}

void node_rig_confirm(struct node_rig *rig)
{
    rig->config.confirm_results = true;
    rig->node.votes = true;
    rig->node.ledger_thread->options.confirms = true;
    ledger_events_confirm(rig->node.ledger, 0);
    check_ok(confirm_open(&rig->node));
}

void node_rig_lead(struct node_rig *rig)
{
    struct node *node = &rig->node;
    node->role = ROLE_LEADER;
    node->leader = node->id;
    node->epoch++;
    node->epoch_runs = true;
    ledger_thread_epoch_begin(node->ledger_thread, node->epoch, node->term);
    node_rig_step(rig);
    assert_true(ledger_thread_leading(node->ledger_thread));
}

void node_rig_step(struct node_rig *rig)
{
    for (int i = 0; i < STEPS_MAX; i++) {
        if (ledger_thread_step(rig->node.ledger_thread) == LEDGER_STEP_IDLE) {
            return;
        }
    }
    fail_msg("the ledger thread does not rest");
}

void node_rig_apply(struct node_rig *rig, uint64_t index)
{
    struct list events;
    list_init(&events);
    assert_int_equal(queue_pop_all(&rig->node.events, &events), 1);
    struct ledger_event *event = CONTAINER_OF(list_pop(&events), struct ledger_event, queued.node);
    assert_int_equal(event->queued.kind, LEDGER_EVENT_ENTRY);
    event->entry->proposed = true;
    ledger_thread_stored(rig->node.ledger_thread, index);
    ledger_thread_apply(rig->node.ledger_thread, index, event->entry->bytes.data,
                        event->entry->bytes.size);
    free(event);
    node_rig_step(rig);
}

static struct call *call_new(struct node_rig *rig, enum call_kind kind)
{
    struct call *call = malloc(sizeof(*call));
    assert_non_null(call);
    call_init(call);
    call->worker = &rig->worker;
    call->kind = kind;
    call->deadline_ns = rig->now_ns + UINT64_C(60000000000);
    call->code = CODE_INTERNAL;
    return call;
}

struct call *node_rig_execute(struct node_rig *rig, const char *code)
{
    struct call *call = call_new(rig, CALL_EXECUTE);
    const struct command command = {.kind = COMMAND_CURRENCY_CREATE,
                                    .currency_create = {.code = text_of(code), .scale = 2}};
    request_write_head(&call->request, REQUEST_SINGLE, 1);
    command_write(&call->request, &command);
    return call;
}

struct call *node_rig_batch(struct node_rig *rig, uint32_t count)
{
    struct call *call = call_new(rig, CALL_EXECUTE);
    const struct command command = {.kind = COMMAND_CURRENCY_CREATE,
                                    .currency_create = {.code = TEXT("EUR"), .scale = 2}};
    request_write_head(&call->request, REQUEST_INDEPENDENT, count);
    for (uint32_t i = 0; i < count; i++) {
        command_write(&call->request, &command);
    }
    return call;
}

struct call *node_rig_legs(struct node_rig *rig, uint32_t count)
{
    struct call *call = call_new(rig, CALL_EXECUTE);
    struct command command = {.kind = COMMAND_PAYMENT, .payment = {.legs_count = LEGS_MAX}};
    for (uint32_t i = 0; i < LEGS_MAX; i++) {
        command.payment.legs[i] =
            (struct leg){.debit = {.text = TEXT("a")}, .credit = {.text = TEXT("b")}, .amount = 1};
    }
    request_write_head(&call->request, REQUEST_INDEPENDENT, count);
    for (uint32_t i = 0; i < count; i++) {
        command.payment.id.bytes[0] = (uint8_t)(i + 1);
        command.payment.id.bytes[1] = (uint8_t)(i >> 8);
        command.payment.id.bytes[2] = 1;
        command_write(&call->request, &command);
    }
    return call;
}

struct call *node_rig_read(struct node_rig *rig)
{
    struct call *call = call_new(rig, CALL_READ);
    call->query.kind = QUERY_TOTALS;
    call->read_mode = READ_LINEARIZABLE;
    return call;
}

void node_rig_call_free(struct call *call)
{
    call_deinit(call);
    free(call);
}

bool node_rig_answered(struct node_rig *rig, const struct call *call)
{
    struct list answers;
    list_init(&answers);
    (void)queue_pop_all(&rig->worker.answers, &answers);
    for (struct list *item = list_pop(&answers); item != NULL; item = list_pop(&answers)) {
        struct call *answered = CONTAINER_OF(item, struct call, node);
        assert_non_null(answered->worker); /* once only */
        answered->worker = NULL;
    }
    return call->worker == NULL;
}

bool node_rig_sent(struct node_rig *rig, uint32_t peer, struct link_item *item)
{
    static uint8_t bytes[65536];
    struct buffer *out = &node_peer(&rig->node, peer)->out;
    assert_true(out->size <= sizeof(bytes));
    if (out->size == 0) {
        return false;
    }
    memcpy(bytes, out->data, out->size);
    struct reader reader = reader_of(bytes, out->size);
    check_ok(link_item_read(&reader, item));
    const size_t left = reader_left(&reader);
    const size_t used = out->size - left;
    buffer_clear(out);
    write_bytes(out, bytes + used, left);
    return true;
}

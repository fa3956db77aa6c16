#include "tests/simulation/door.h"

#include "base/check.h"
#include "gateway/events/feed.h"
#include "gateway/session/exchange.h"
#include "gateway/session/login.h"
#include "node/cluster/cluster.h"
#include "node/request/request.h"
#include "tests/simulation/approvals.h"
#include "tests/simulation/clients.h"
#include "tests/simulation/faults.h"
#include "tests/simulation/long_holds.h"
#include "tests/simulation/oracle.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static struct session *sessions[PROCESSES_MAX];
static char call_reply[512]; /* the start of the reply to door_call() */

#define CALL_HEAD "{\"jsonrpc\":\"2.0\",\"id\":\"call\","

static uint64_t door_delay(void)
{
    uint64_t most_us = dice_chance(&world.dice, 95) ? 800 : 60000;
    return dice_between(&world.dice, 50, most_us) * MICROSECONDS;
}

/* ---- what the gateway's exchange asks of its session ---------------------------------------- */

struct written {
    struct process *process;
    uint32_t life;
    char text[];
};

static void reply_arrives(void *data)
{
    struct written *reply = data;
    /* What a node wrote just before its end may arrive or not. */
    if (reply->process->life == reply->life || dice_chance(&world.dice, 50)) {
        (approvals_begun()    ? approvals_receive
         : long_holds_begun() ? long_holds_receive
                              : clients_receive)(reply->text);
    }
    free(reply);
}

void session_reply(struct session *session, struct text json)
{
    struct process *process = process_current;
    assert(sessions[process->place] == session);
    if (process->is_apart) {
        return;
    }
    if (json.size > strlen(CALL_HEAD) && memcmp(json.data, CALL_HEAD, strlen(CALL_HEAD)) == 0) {
        (void)snprintf(call_reply, sizeof(call_reply), "%.*s", (int)json.size, json.data);
        return;
    }
    struct written *reply = malloc(sizeof(*reply) + json.size + 1);
    assert(reply != NULL);
    reply->process = process;
    reply->life = process->life;
    memcpy(reply->text, json.data, json.size);
    reply->text[json.size] = '\0';
    world_after(door_delay(), NULL, reply_arrives, reply);
}

void session_end(struct session *session, uint16_t code, const char *reason)
{
    (void)session;
    world_fail("a session ends: %u %s", code, reason);
}

bool session_ending(const struct session *session)
{
    (void)session;
    return false;
}

bool session_write_full(const struct session *session)
{
    (void)session;
    return false;
}

void login_begin(struct session *session, const struct call *call)
{
    (void)session;
    (void)call;
    world_fail("a client of the simulation logs in");
}

void login_spoil(struct session *session)
{
    login_begin(session, NULL);
}

/* The one session shares the worker with nobody, and its work takes no virtual time. */
bool turn_allows(const struct session *session, bool scans)
{
    (void)scans;
    return session->worker->scanned_ns < WORKER_SCAN_TURN_US * UINT64_C(1000);
}

void turn_wait(struct session *session)
{
    (void)session;
    world_fail("a scan took virtual time");
}

void turn_charge(struct session *session, bool scanned)
{
    (void)session;
    (void)scanned;
}

uint64_t responses_count(struct session *session)
{
    return session->waiting_bytes;
}

void session_rest(struct session *session)
{
    (void)session;
}

bool responses_admit(struct session *session)
{
    (void)session;
    return true;
}

void party_count_request(const struct session *session)
{
    (void)session;
}

void party_report(const struct session *session, enum shortage shortage)
{
    (void)session;
    (void)shortage;
}

/* Nobody follows the events here. */
bool feed_begin(struct session *session, struct call *call)
{
    (void)session;
    (void)call;
    return false;
}

bool feed_allows(struct session *session, struct call *call, struct failure *failure)
{
    (void)session;
    (void)call;
    (void)failure;
    return true;
}

void feeds_drop(struct session *session)
{
    (void)session;
}

static void answer_run(void *data)
{
    struct call *call = data;
    atomic_fetch_sub(&call->worker->calls, 1);
    exchange_answer(call);
}

/* The node is done with a call: back to its worker. */
void gateway_answer(struct call *call)
{
    struct process *process = process_current;
    process->served += process->is_apart && call->code == CODE_OK;
    if (call->code == CODE_OK && call->kind == CALL_EXECUTE && !process->is_apart) {
        oracle_committed(call->seq);
    }
    faults_moment(MOMENT_ANSWER, process);
    uint64_t delay = dice_between(&world.dice, 1, 100) * MICROSECONDS;
    world_after(process_delay(process, delay), process, answer_run, call);
}

/* ---- requests ------------------------------------------------------------------------------ */

struct request {
    struct process *process;
    uint32_t life;
    struct sender sender;
    enum role role;
    char *text;
};

static void request_run(void *data)
{
    struct request *request = data;
    struct session *session = sessions[request->process->place];
    session->login.given = request->sender.user != 0;
    session->login.found = true;
    session->login.who =
        (struct login){.sender = request->sender, .role = request->role, .until_ns = INT64_MAX};
    session->order.newest = NULL; /* the clients share the session, but not their order */
    /* Only turns need the senders to be different clients. */
    session->party->slot = long_holds_begun() ? share_slot_of_user(request->sender.user) : 0;
    exchange_begin(session, text_of(request->text));
}

static void request_arrives(void *data)
{
    struct request *request = data;
    struct process *process = request->process;
    if (!process_serves(process) || process->life != request->life || process->is_apart) {
        clients_lost(process->place, request->life);
        return;
    }
    world_after(MICROSECONDS, process, request_run, request);
}

void door_send_as(struct process *process, struct sender sender, const char *text)
{
    struct request *request = malloc(sizeof(*request));
    assert(request != NULL);
    *request = (struct request){
        .process = process, .life = process->life, .sender = sender, .text = strdup(text)};
    assert(request->text != NULL);
    world_after(door_delay(), NULL, request_arrives, request);
}

void door_send_apart(struct process *process, const char *method, const char *params)
{
    char text[256];
    (void)snprintf(text, sizeof(text),
                   "{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"%s\",\"params\":%s}", method,
                   params);
    if (process->is_apart && process_serves(process)) {
        process_enter(process, request_run, &(struct request){.process = process, .text = text});
    }
}

const char *door_call(struct process *process, struct sender sender, const char *method,
                      const char *params)
{
    char text[512];
    (void)snprintf(text, sizeof(text), CALL_HEAD "\"method\":\"%s\",\"params\":%s}", method,
                   params);
    struct request request = {
        .process = process, .sender = sender, .role = ROLE_ADMIN, .text = text};
    call_reply[0] = '\0';
    process_enter(process, request_run, &request);
    for (const uint64_t end_ns = world.now_ns + 60 * SECONDS; call_reply[0] == '\0';) {
        if (world.now_ns > end_ns || !world_step()) {
            world_fail("node %u does not reply to %s", process->id, method);
        }
    }
    return call_reply;
}

void door_process_up(struct process *process)
{
    struct gateway_worker *worker = calloc(1, sizeof(*worker));
    struct session *session = calloc(1, sizeof(*session));
    assert(worker != NULL && session != NULL);
    struct node *node = process->node;
    process->gateway = (struct gateway_options){
        .session_requests_max = SESSION_REQUESTS_MAX,
        .request_timeout_ms = process->config.request_timeout_ms,
        .ledger = node->ledger,
        .metrics = &node->metrics,
        .backend = {.data = node, .submit = node_submit, .status = node_status},
        .clock = &process->clock};
    worker->options = &process->gateway;
    enum status status = message_reader_open(&worker->reader, MESSAGE_BYTES_MAX);
    assert(status == STATUS_OK);
    buffer_init(&worker->reply, SESSION_WRITE_BYTES_MAX);
    session->worker = worker;
    session->party = &session->member.own;
    session->state = SESSION_WEBSOCKET;
    list_init(&session->exchanges);
    list_init(&session->answered);
    list_init(&session->scanning);
    list_init(&worker->waiting);
    process->worker = worker;
    sessions[process->place] = session;
}

struct lost {
    uint32_t place;
    uint32_t life;
};

static void lost_tell(void *data)
{
    struct lost *lost = data;
    clients_lost(lost->place, lost->life);
    free(lost);
}

void door_process_down(struct process *process)
{
    if (process->worker != NULL) {
        message_reader_close(process->worker->reader);
        process->worker = NULL;
    }
    struct lost *lost = malloc(sizeof(*lost));
    assert(lost != NULL);
    *lost = (struct lost){.place = process->place, .life = process->life - 1};
    world_after(door_delay(), NULL, lost_tell, lost);
}

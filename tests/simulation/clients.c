#include "tests/simulation/clients.h"

#include "base/check.h"
#include "tests/simulation/agents.h"
#include "tests/simulation/answers.h"
#include "tests/simulation/cards.h"
#include "tests/simulation/door.h"
#include "tests/simulation/erasures.h"
#include "tests/simulation/oracle.h"
#include "tests/simulation/payments.h"
#include "tests/simulation/periods.h"
#include "tests/simulation/stale.h"
#include "tests/simulation/updates.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    ATTEMPTS_MAX = 1 << 16,
    OPERATIONS_MAX = 1 << 14,
    TIMEOUT_MS = 3500 /* then a client gives an attempt up; nodes do after 2 s */
};

static struct operation *operations[OPERATIONS_MAX];
static uint32_t operations_count;
static struct attempt attempts[ATTEMPTS_MAX];
static uint32_t attempts_count;
static uint64_t next_number;
static struct clients_options options;
static struct clients_figures figures;
static struct dice dice;
static bool finishing;
static bool prepared; /* currencies and accounts are there */

static void attempt_send(struct operation *operation, struct process *process);
static void new_run(void *data);

struct clients_figures clients_figures(void)
{
    return figures;
}

/* ---- what is asked ------------------------------------------------------------------------- */

static struct operation *operation_make(enum operation_kind kind)
{
    assert(operations_count < OPERATIONS_MAX);
    struct operation *operation = calloc(1, sizeof(*operation));
    assert(operation != NULL);
    operation->kind = kind;
    buffer_init(&operation->request, 64 * 1024);
    operations[operations_count++] = operation;
    figures.requests++;
    return operation;
}

static uint64_t number_take(uint32_t count)
{
    uint64_t number = next_number;
    next_number += count;
    assert(next_number < PAYMENTS_MAX);
    return number;
}

static struct operation *make_payment(void)
{
    struct operation *operation = operation_make(OPERATION_PAYMENT);
    operation->number = number_take(1);
    operation->count = 1;
    operation->once = dice_chance(&dice, 25);
    operation->sender =
        options.mandates && dice_chance(&dice, 70) ? agents_sender() : (struct sender){0};
    operation->method = "payment.create";
    payments_write(&dice, &operation->request, operation->number);
    return operation;
}

static struct operation *make_batch(void)
{
    struct operation *operation = operation_make(OPERATION_BATCH);
    operation->count = (uint32_t)dice_between(&dice, 2, BATCH_MAX);
    operation->number = number_take(operation->count);
    operation->method = "payment.batch";
    operation->sender = agents_wallet(&dice);
    const bool atomic = dice_chance(&dice, 50);
    const bool brief = dice_chance(&dice, 50);
    write_format(&operation->request, "{\"mode\":\"%s\",\"results\":\"%s\",\"items\":[",
                 atomic ? "atomic" : "independent", brief ? "refused" : "all");
    for (uint32_t i = 0; i < operation->count; i++) {
        write_format(&operation->request, "%s", i > 0 ? "," : "");
        operation->item_at[i] = operation->request.size;
        payments_write(&dice, &operation->request, operation->number + i);
    }
    operation->item_at[operation->count] = operation->request.size + 1;
    write_format(&operation->request, "]}");
    return operation;
}

static struct operation *make_update(void)
{
    struct operation *operation = operation_make(OPERATION_UPDATE);
    operation->method = "account.update";
    operation->sender = agents_wallet(&dice);
    updates_write(&dice, &operation->request, next_number);
    return operation;
}

static struct operation *make_mismatch(void)
{
    uint64_t number = dice_between(&dice, 1, next_number - 1);
    if (next_number < 2 || oracle_payment(number) == NULL) {
        return make_payment();
    }
    struct uuid uuid = payment_uuid(number);
    char id[UUID_TEXT_BYTES];
    uuid_format(&uuid, id);
    struct operation *operation = operation_make(OPERATION_MISMATCH);
    operation->number = number;
    operation->count = 1;
    operation->method = "payment.create";
    write_format(&operation->request,
                 "{\"id\":\"%s\",\"debit\":\"%s\",\"credit\":\"%s\",\"amount\":\"999999\"}", id,
                 model_account_name(1), model_account_name(2));
    return operation;
}

static const char *freshness(char *text, size_t size, struct operation *operation)
{
    uint64_t chance = dice_below(&dice, 10);
    if (chance < 5) {
        operation->mode = READ_LINEARIZABLE;
        return "";
    }
    if (chance < 8) {
        operation->mode = READ_MIN_SEQ;
        operation->min_seq = answers_acknowledged();
        (void)snprintf(text, size, ",\"min_seq\":%llu", (unsigned long long)operation->min_seq);
        return text;
    }
    operation->mode = READ_STALE;
    return ",\"stale\":true";
}

/* What was at a seq that somebody was told of, or between two. */
static struct operation *make_past(void)
{
    const bool is_statement = dice_chance(&dice, 50);
    struct operation *operation =
        operation_make(is_statement ? OPERATION_STATEMENT : OPERATION_PAST);
    operation->account = (int)dice_below(&dice, ORACLE_ACCOUNTS);
    operation->at = dice_below(&dice, answers_acknowledged() + 1);
    operation->from = dice_below(&dice, operation->at + 1);
    operation->mode = READ_LINEARIZABLE;
    operation->method = is_statement ? "account.statement" : "account.get";
    write_format(&operation->request, "{\"id\":\"%s\",", model_account_name(operation->account));
    if (is_statement) {
        write_format(&operation->request, "\"limit\":1000,\"from\":%llu,\"to\":%llu}",
                     (unsigned long long)operation->from, (unsigned long long)operation->at);
    } else {
        write_format(&operation->request, "\"at\":%llu}", (unsigned long long)operation->at);
    }
    return operation;
}

static struct operation *make_sum(void)
{
    struct operation *operation = operation_make(OPERATION_SUM);
    char text[64];
    operation->method = "account.sum";
    operation->at = dice_chance(&dice, 50) ? dice_below(&dice, answers_acknowledged() + 1) : 0;
    write_format(&operation->request, "{\"currency\":\"%s\"", model_currency_name(0));
    if (operation->at != 0) {
        write_format(&operation->request, ",\"at\":%llu}", (unsigned long long)operation->at);
    } else {
        write_format(&operation->request, "%s}", freshness(text, sizeof(text), operation));
    }
    return operation;
}

/* Its id must never appear in the log. */
static struct operation *make_simulation(void)
{
    struct operation *operation = operation_make(OPERATION_SIMULATE);
    struct buffer *request = &operation->request;
    char text[64];
    operation->method = "payment.simulate";
    operation->sender = agents_wallet(&dice);
    operation->number = number_take(1);
    oracle_forbid(operation->number);
    write_format(request, "{\"mode\":\"independent\",\"items\":[");
    const size_t begin = request->size;
    payments_write(&dice, request, operation->number);
    operation->simulated =
        payments_read((struct text){(const char *)request->data + begin, request->size - begin});
    write_format(request, "]%s}", freshness(text, sizeof(text), operation));
    return operation;
}

static struct operation *make_read(void)
{
    if (dice_chance(&dice, 20)) {
        return dice_chance(&dice, 40) ? make_sum() : make_simulation();
    }
    if (dice_chance(&dice, 15)) {
        return make_past();
    }
    struct operation *operation = operation_make(OPERATION_ACCOUNT_GET);
    char text[64];
    const char *fresh = freshness(text, sizeof(text), operation);
    operation->account = cards_account(&dice, (int)dice_below(&dice, ORACLE_ACCOUNTS));
    uint64_t chance = dice_below(&dice, 10);
    if (chance < 5) {
        operation->method = "account.get";
        write_format(&operation->request, "{\"id\":\"%s\"%s}",
                     model_account_name(operation->account), fresh);
    } else if (chance < 8 && next_number > 1) {
        operation->kind = OPERATION_PAYMENT_GET;
        operation->method = "payment.get";
        operation->number = dice_between(&dice, 1, next_number - 1);
        struct uuid uuid = payment_uuid(operation->number);
        char id[UUID_TEXT_BYTES];
        uuid_format(&uuid, id);
        write_format(&operation->request, "{\"id\":\"%s\"%s}", id, fresh);
    } else if (chance < 9) {
        operation->kind = OPERATION_LIST;
        operation->method = "account.list";
        write_format(&operation->request, "{\"limit\":20%s}", fresh);
    } else {
        operation->kind = OPERATION_TOTALS;
        operation->method = "ledger.totals";
        write_format(&operation->request, "{%s}", fresh[0] == ',' ? fresh + 1 : fresh);
    }
    return operation;
}

/* ---- attempts ------------------------------------------------------------------------------ */

static void retry_run(void *data);

static struct process *choose_process(void)
{
    struct process *process = &processes[dice_below(&dice, processes_count)];
    /* A client soon finds a node that answers. */
    for (uint32_t i = 0; i < 3 && !process_serves(process); i++) {
        process = &processes[dice_below(&dice, processes_count)];
    }
    return process;
}

static void retry_plan(struct operation *operation)
{
    if (operation->done || operation->planned || operation->open > 0) {
        return;
    }
    if (operation->mode == READ_STALE || operation->kind == OPERATION_MISMATCH) {
        operation->done = true; /* nothing depends on it */
        return;
    }
    operation->planned = true;
    world_after(dice_between(&dice, 50, 700) * MILLISECONDS, NULL, retry_run, operation);
}

static void attempt_end(struct attempt *attempt)
{
    if (attempt->open) {
        attempt->open = false;
        attempt->operation->open--;
    }
}

static void timeout_run(void *data)
{
    struct attempt *attempt = data;
    if (attempt->open) {
        figures.unknown++;
        attempt->operation->uncertain = true;
        attempt_end(attempt);
        retry_plan(attempt->operation);
    }
}

static void attempt_write(struct attempt *attempt, uint64_t id, struct buffer *text)
{
    const struct operation *operation = attempt->operation;
    if (!attempt->asks) {
        write_format(text, "{\"jsonrpc\":\"2.0\",\"id\":%llu,\"method\":\"%s\",\"params\":",
                     (unsigned long long)id, operation->method);
        write_bytes(text, operation->request.data, operation->request.size);
        write_format(text, "}");
        return;
    }
    struct uuid uuid = payment_uuid(operation->number);
    char uuid_text[UUID_TEXT_BYTES];
    uuid_format(&uuid, uuid_text);
    write_format(text,
                 "{\"jsonrpc\":\"2.0\",\"id\":%llu,\"method\":\"payment.get\",\"params\":"
                 "{\"id\":\"%s\"}}",
                 (unsigned long long)id, uuid_text);
}

static void attempt_send(struct operation *operation, struct process *process)
{
    assert(attempts_count < ATTEMPTS_MAX);
    uint32_t id = attempts_count++;
    struct attempt *attempt = &attempts[id];
    *attempt = (struct attempt){.operation = operation,
                                .place = process->place,
                                .life = process->life,
                                .open = true,
                                .acknowledged = answers_acknowledged()};
    attempt->asks =
        operation->kind == OPERATION_PAYMENT && operation->tries > 0 && dice_chance(&dice, 30);
    struct user user;
    attempt->before_user =
        operation->sender.user != 0 && process_serves(process) &&
        ledger_user(process->node->ledger, operation->sender.user, &user) == STATUS_NOT_FOUND;
    operation->tries++;
    operation->open++;
    figures.attempts++;
    struct buffer text;
    buffer_init(&text, 128 * 1024);
    attempt_write(attempt, id, &text);
    write_u8(&text, 0);
    assert(!text.failed);
    world_note("request", process->id, id);
    world_say("  %s", (const char *)text.data);
    /* What became of a payment must be found out also once its key has ended. */
    door_send_as(process, attempt->asks ? (struct sender){0} : operation->sender,
                 (const char *)text.data);
    buffer_deinit(&text);
    world_after(TIMEOUT_MS * MILLISECONDS, NULL, timeout_run, attempt);
}

static void retry_run(void *data)
{
    struct operation *operation = data;
    operation->planned = false;
    if (!operation->done && operation->open == 0) {
        attempt_send(operation, choose_process());
    }
}

static bool has_room(void)
{
    return next_number + 8 < PAYMENTS_MAX && operations_count + 8 < OPERATIONS_MAX &&
           attempts_count + 256 < ATTEMPTS_MAX;
}

/* Who was aborted with others may come alone, as he was. */
static void send_innocents(const struct operation *batch)
{
    for (uint32_t i = 0; i < batch->count; i++) {
        if ((batch->aborted & 1U << i) == 0 || !has_room() || dice_chance(&dice, 50)) {
            continue;
        }
        struct operation *operation = operation_make(OPERATION_PAYMENT);
        operation->number = batch->number + i;
        operation->count = 1;
        operation->method = "payment.create";
        write_bytes(&operation->request, batch->request.data + batch->item_at[i],
                    batch->item_at[i + 1] - 1 - batch->item_at[i]);
        attempt_send(operation, choose_process());
    }
}

/* ---- answers ------------------------------------------------------------------------------- */

static void verdict_take(struct attempt *attempt, enum verdict verdict)
{
    struct operation *operation = attempt->operation;
    bool was_open = attempt->open;
    attempt_end(attempt);
    switch (verdict) {
    case VERDICT_DEFINITE:
        if (!operation->done) {
            operation->done = true;
            send_innocents(operation);
        }
        return;
    case VERDICT_UNSURE:
        operation->uncertain = true;
        figures.unknown++;
        break;
    case VERDICT_NOT_EXECUTED:
        figures.retryable++;
        if (operation->once && operation->tries == 1 && was_open) {
            operation->done = true;
            oracle_forbid(operation->number);
            return;
        }
        break;
    case VERDICT_ABSENT:
        break;
    }
    retry_plan(operation);
}

void clients_receive(const char *text)
{
    static struct message_reader *reader;
    if (reader == NULL && message_reader_open(&reader, 8 * 1024 * 1024) != STATUS_OK) {
        abort();
    }
    const struct value *root = NULL;
    struct failure failure = {0};
    struct reply reply;
    uint64_t id = 0;
    if (message_parse(reader, text_of(text), &root, &failure) != CODE_OK ||
        !reply_read(root, &reply) || !request_id_number(&reply.id, &id) || id >= attempts_count) {
        world_fail("an answer that is none: %s", text);
    }
    world_note("reply", id, disk_hash(text, strlen(text)));
    world_say("  %s", text);
    struct attempt *attempt = &attempts[id];
    const bool writes = !attempt->asks && attempt->operation->kind <= OPERATION_MISMATCH;
    verdict_take(attempt, !writes && stale_is(&processes[attempt->place])
                              ? VERDICT_UNSURE
                              : answers_judge(attempt, &reply, &figures));
}

void clients_lost(uint32_t place, uint32_t life)
{
    for (uint32_t i = 0; i < attempts_count; i++) {
        struct attempt *attempt = &attempts[i];
        if (attempt->open && attempt->place == place && attempt->life == life) {
            attempt->operation->uncertain = true;
            attempt_end(attempt);
            retry_plan(attempt->operation);
        }
    }
}

/* ---- the stream of requests ---------------------------------------------------------------- */

static uint32_t open_count(void)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < operations_count; i++) {
        count += !operations[i]->done;
    }
    return count;
}

static void new_plan(void)
{
    world_after(dice_below(&dice, 2 * options.pause_us) * MICROSECONDS, NULL, new_run, NULL);
}

static struct operation *make_any(void)
{
    struct metadata_erase erase;
    if (erasures_draw(&dice, &erase)) {
        struct operation *operation = operation_make(OPERATION_UPDATE);
        operation->method = "metadata.erase";
        erasures_params_write(&operation->request, &erase);
        return operation;
    }
    if (dice_chance(&dice, options.reads)) {
        return make_read();
    }
    if (dice_chance(&dice, options.batches)) {
        return make_batch();
    }
    if (dice_chance(&dice, options.mandates ? agents_change_percent() : 0)) {
        struct operation *operation = operation_make(OPERATION_UPDATE);
        agents_change(operation, &dice);
        return operation;
    }
    if (cards_begun() && dice_chance(&dice, next_number < 20 ? 40 : 10)) {
        struct operation *operation = operation_make(OPERATION_UPDATE);
        operation->sender = agents_wallet(&dice);
        cards_change(operation, &dice);
        return operation;
    }
    if (periods_begun() && dice_chance(&dice, 3)) {
        struct operation *operation = operation_make(OPERATION_UPDATE);
        operation->method = "period.set";
        periods_change_write(&dice, &operation->request);
        return operation;
    }
    if (dice_chance(&dice, erasures_begun() ? 20 : 3)) {
        return make_update();
    }
    return next_number > 1 && dice_chance(&dice, 4) ? make_mismatch() : make_payment();
}

/* A late retry of a recent write, which a ledger that has lost a row may take for a new one. */
static void resend(void)
{
    const uint64_t back = dice_below(&dice, operations_count < 60 ? operations_count : 60);
    struct operation *operation = operations[operations_count - 1 - back];
    if (operation->done && !operation->once && operation->sender.user == 0 &&
        operation->kind <= OPERATION_UPDATE) {
        operation->done = false;
        attempt_send(operation, choose_process());
    }
}

static void new_run(void *data)
{
    (void)data;
    if (finishing) {
        return;
    }
    if (prepared && open_count() < options.open_max && has_room()) {
        if (stale_begun()) {
            resend();
        }
        struct operation *operation = make_any();
        struct process *process = choose_process();
        if (dice_chance(&dice, options.doubles)) {
            operation->once = false;
            attempt_send(operation, &processes[(process->place + 1) % processes_count]);
        }
        attempt_send(operation, process);
    } else if (open_count() == 0) {
        prepared = true;
    }
    new_plan();
}

static void prepare_currency(int currency)
{
    struct operation *operation = operation_make(OPERATION_OPEN);
    operation->method = "currency.create";
    write_format(&operation->request, "{\"code\":\"%s\",\"scale\":2}",
                 model_currency_name(currency));
}

static void prepare_account(int account)
{
    struct operation *operation = operation_make(OPERATION_OPEN);
    operation->method = "account.open";
    const char *overdraft = account == SETTLEMENT ? "unlimited" : account % 3 == 0 ? "500" : "0";
    write_format(&operation->request, "{\"id\":\"%s\",\"currency\":\"%s\",\"overdraft\":\"%s\"%s}",
                 model_account_name(account),
                 model_currency_name(account == ORACLE_ACCOUNTS - 1 ? 1 : 0), overdraft,
                 account == SETTLEMENT ? ",\"normal\":\"debit\"" : "");
}

void clients_begin(const struct clients_options *chosen)
{
    options = *chosen;
    dice_seed(&dice, world.seed * 7 + 3);
    next_number = 1;
    for (int i = 0; i < 2; i++) {
        prepare_currency(i);
    }
    for (int i = 0; i < ORACLE_ACCOUNTS; i++) {
        prepare_account(i);
    }
    if (options.mandates) {
        agents_hire(operation_make(OPERATION_OPEN), &dice);
    }
    for (uint32_t i = 0; i < operations_count; i++) {
        operations[i]->planned = true;
        world_after((100 + 10 * i) * MILLISECONDS, NULL, retry_run, operations[i]);
    }
    new_plan();
}

void clients_finish(void)
{
    finishing = true;
}

bool clients_done(void)
{
    return open_count() == 0;
}

void clients_explain(void)
{
    for (uint32_t i = 0; i < operations_count; i++) {
        const struct operation *operation = operations[i];
        if (!operation->done) {
            (void)printf("  still open: %s number %llu tries %u open %u\n", operation->method,
                         (unsigned long long)operation->number, operation->tries, operation->open);
        }
    }
}

uint64_t clients_pay(struct process *process)
{
    struct operation *operation = make_payment();
    operation->once = false;
    attempt_send(operation, process);
    return operation->number;
}

bool clients_has_response(uint64_t number)
{
    for (uint32_t i = operations_count; i > 0; i--) {
        if (operations[i - 1]->number == number && !operations[i - 1]->done) {
            return false;
        }
    }
    return true;
}

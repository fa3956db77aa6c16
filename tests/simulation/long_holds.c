#include "tests/simulation/long_holds.h"

#include "base/check.h"
#include "ledger/model/commands.h"
#include "tests/simulation/agents.h"
#include "tests/simulation/door.h"
#include "tests/simulation/payments.h"
#include "tests/simulation/steps.h"

#include <stdlib.h>
#include <string.h>

enum {
    TILL = 1,
    NEIGHBOR = 2,
    FIRST_WALLET = 3,
    WALLETS = 2,
    FUNDS = 100000, /* each wallet's overdraft, and the limit of the rule */
    UNDER_CAP = 4,  /* lowerings */
    OVER_CAP = 160, /* for a hold with at least 350 records */
    SIMULATED_MAX = 64,
    SMALL_PER_ATTEMPT = 6,
    ATTEMPTS_MAX = 1 << 14,
    TIMEOUT_MS = 3500,
    FINISH_S = 120
};

/* Each batch is more than a full budget. The model has no RESTORE_RECORDS_MAX, so a hold stays
 * below it. */
static const uint32_t batch_sizes[] = {380, 150, 120, 100, 90};

/* `operation` comes first, because an attempt points to it. */
struct wish {
    struct operation operation;
    bool is_independent, is_too_large;
};

struct wallet {
    int account;
    uint64_t hold;
};

static struct {
    struct dice *dice;
    struct message_reader *reader;
    struct attempt attempts[ATTEMPTS_MAX];
    uint32_t attempts_count;
    uint32_t open; /* wishes */
    uint64_t last_number;
    bool is_small[PAYMENTS_MAX]; /* by number: a payment of the second client */
    struct clients_figures figures;
    uint32_t turns, overloads, too_large, interrupted;
} story;

bool long_holds_begun(void)
{
    return story.dice != NULL;
}

/* ---- requests ------------------------------------------------------------------------------- */

static struct wish *wish_make(enum operation_kind kind, const char *method)
{
    struct wish *wish = calloc(1, sizeof(*wish));
    assert(wish != NULL);
    wish->operation =
        (struct operation){.kind = kind, .method = method, .number = story.last_number + 1};
    buffer_init(&wish->operation.request, 128 * 1024);
    story.open++;
    return wish;
}

static void id_write(struct buffer *out, const char *name, uint64_t number)
{
    const struct uuid uuid = payment_uuid(number);
    char text[UUID_TEXT_BYTES];
    uuid_format(&uuid, text);
    write_format(out, "\"%s\":\"%s\"", name, text);
}

static uint64_t item_begin(struct wish *wish)
{
    assert(story.last_number + 1 < PAYMENTS_MAX);
    write_format(&wish->operation.request, "%s{", wish->operation.count++ > 0 ? "," : "");
    id_write(&wish->operation.request, "id", ++story.last_number);
    return story.last_number;
}

static uint64_t payment_add(struct wish *wish, int debit, uint64_t amount, bool is_hold)
{
    const uint64_t number = item_begin(wish);
    oracle_expect(number, 0, debit, TILL, amount);
    oracle_expect_hold(number, is_hold ? 3600 : 0);
    write_format(&wish->operation.request,
                 ",\"debit\":\"%s\",\"credit\":\"%s\",\"amount\":\"%llu\"%s}",
                 model_account_name(debit), model_account_name(TILL), (unsigned long long)amount,
                 is_hold ? ",\"hold_seconds\":3600" : "");
    return number;
}

static void follower_add(struct wish *wish, enum field follows, uint64_t hold, uint64_t amount)
{
    oracle_expect_follower(item_begin(wish), follows, hold, amount);
    write_format(&wish->operation.request, ",");
    id_write(&wish->operation.request, field_name(follows), hold);
    write_format(&wish->operation.request, ",\"amount\":\"%llu\"}", (unsigned long long)amount);
}

/* The wallet's request, up to the end of its lowerings. */
static struct wish *batch_begin(enum operation_kind kind, bool atomic, uint64_t hold,
                                uint32_t lowerings)
{
    struct wish *wish =
        wish_make(kind, kind == OPERATION_BATCH ? "payment.batch" : "payment.simulate");
    struct buffer *out = &wish->operation.request;
    wish->operation.sender = agents_sender();
    wish->operation.mode = READ_LINEARIZABLE;
    wish->is_independent = kind == OPERATION_BATCH && !atomic;
    write_format(out, "{\"mode\":\"%s\",\"items\":[", atomic ? "atomic" : "independent");
    for (uint32_t i = 0; i < lowerings; i++) {
        const size_t begin = out->size;
        follower_add(wish, FIELD_LOWER, hold, 1);
        if (i == 0 && kind == OPERATION_SIMULATE) {
            wish->operation.simulated =
                payments_read((struct text){(const char *)out->data + begin, out->size - begin});
        }
    }
    return wish;
}

/* ---- attempts ------------------------------------------------------------------------------- */

static void attempt_send(void *data);

static void small_send(void *data)
{
    (void)data;
    struct wish *wish = wish_make(OPERATION_PAYMENT, "payment.create");
    story.is_small[payment_add(wish, NEIGHBOR, 1, false)] = true;
    attempt_send(wish);
}

static void attempt_give_up(void *data)
{
    struct attempt *attempt = data;
    if (attempt->open) {
        attempt->open = false;
        world_after(dice_between(story.dice, 100, 700) * MILLISECONDS, NULL, attempt_send,
                    attempt->operation);
    }
}

static void attempt_send(void *data)
{
    struct wish *wish = data;
    struct operation *operation = &wish->operation;
    if (operation->done) {
        return;
    }
    struct process *process = &processes[dice_below(story.dice, processes_count)];
    while (!process_serves(process) && dice_chance(story.dice, 90)) {
        process = &processes[dice_below(story.dice, processes_count)];
    }
    assert(story.attempts_count < ATTEMPTS_MAX);
    const uint32_t id = story.attempts_count++;
    story.attempts[id] = (struct attempt){
        .operation = operation, .open = true, .acknowledged = answers_acknowledged()};
    operation->tries++;
    struct buffer text;
    buffer_init(&text, 256 * 1024);
    write_format(&text, "{\"jsonrpc\":\"2.0\",\"id\":%u,\"method\":\"%s\",\"params\":", id,
                 operation->method);
    write_bytes(&text, operation->request.data, operation->request.size);
    write_bytes(&text, "}", sizeof("}"));
    assert(!text.failed && !operation->request.failed);
    world_note("request", process->id, id);
    world_say("  %.300s", (const char *)text.data);
    door_send_as(process, operation->sender, (const char *)text.data);
    buffer_deinit(&text);
    world_after(TIMEOUT_MS * MILLISECONDS, NULL, attempt_give_up, &story.attempts[id]);
    for (uint32_t i = 0; wish->is_independent && i < SMALL_PER_ATTEMPT; i++) {
        world_after(dice_below(story.dice, 4000) * MICROSECONDS, NULL, small_send, NULL);
    }
}

/* ---- responses ------------------------------------------------------------------------------ */

static bool has_small_between(uint64_t after_seq, uint64_t before_seq)
{
    for (uint64_t number = 1; number <= story.last_number; number++) {
        const struct model_outcome *small = story.is_small[number] ? oracle_payment(number) : NULL;
        if (small != NULL && small->seq > after_seq && small->seq < before_seq) {
            return true;
        }
    }
    return false;
}

/* A turn counts only between two items that this very request has executed. */
static void independent_look(const struct operation *operation, const struct value *result)
{
    uint64_t number = operation->number;
    uint64_t last_seq = 0;
    bool put_off = false;
    for (const struct value *item = value_first(value_member(result, "results")); item != NULL;
         item = value_next(item), number++) {
        const struct value *data = value_member(value_member(item, "error"), "data");
        const struct value *flag = value_member(value_member(item, "result"), "replayed");
        bool replayed = false;
        if (flag != NULL && !value_boolean(flag, &replayed)) {
            world_fail("a result does not say whether it is a replay");
        }
        if (text_equal(value_text(value_member(data, "code")), TEXT("overloaded"))) {
            /* Only a refusal for work names a field. */
            story.overloads += !put_off && value_member(data, "param") != NULL ? 1 : 0;
            put_off = true;
        } else if (put_off && !replayed) {
            world_fail("payment %llu is decided after an overloaded item of its batch",
                       (unsigned long long)number);
        } else if (data == NULL && !replayed) {
            const uint64_t seq = oracle_payment(number)->seq;
            story.turns += last_seq != 0 && seq > last_seq + 1 && has_small_between(last_seq, seq);
            last_seq = seq;
        }
    }
}

static enum verdict reply_judge(const struct attempt *attempt, const struct reply *reply)
{
    const struct wish *wish = (const struct wish *)attempt->operation;
    if (wish->is_too_large && reply->result != NULL) {
        world_fail("a %s beyond the cap has a result", wish->operation.method);
    }
    if (wish->is_too_large && text_equal(reply->code, TEXT("batch_too_large"))) {
        story.too_large++;
        return VERDICT_DEFINITE;
    }
    const enum verdict verdict = answers_judge(attempt, reply, &story.figures);
    if (wish->is_independent && reply->result != NULL) {
        independent_look(&wish->operation, reply->result);
    }
    return verdict;
}

void long_holds_receive(const char *text)
{
    const struct value *root = NULL;
    struct failure failure = {0};
    struct reply reply;
    uint64_t id = 0;
    if (message_parse(story.reader, text_of(text), &root, &failure) != CODE_OK ||
        !reply_read(root, &reply) || !request_id_number(&reply.id, &id) ||
        id >= story.attempts_count) {
        world_fail("an invalid response: %.300s", text);
    }
    world_note("reply", id, disk_hash(text, strlen(text)));
    world_say("  %.300s", text);
    struct attempt *attempt = &story.attempts[id];
    if (reply_judge(attempt, &reply) != VERDICT_DEFINITE) {
        attempt_give_up(attempt);
    } else if (!attempt->operation->done) {
        attempt->operation->done = true;
        story.open--;
    }
}

/* ---- the story ------------------------------------------------------------------------------ */

static void all_await(void)
{
    for (const uint64_t end_ns = world.now_ns + FINISH_S * SECONDS; story.open > 0;) {
        if (world.now_ns > end_ns || !world_step()) {
            world_fail("scenario: %u requests never finish", story.open);
        }
    }
}

static void finish(struct wish *wish)
{
    attempt_send(wish);
    all_await();
}

static void posted_require(const struct operation *operation)
{
    for (uint64_t number = operation->number; number < operation->number + operation->count;
         number++) {
        const struct model_outcome *outcome = oracle_payment(number);
        if (outcome == NULL || outcome->code != CODE_OK) {
            world_fail("scenario: payment %llu is not posted (code %d)", (unsigned long long)number,
                       outcome == NULL ? -1 : (int)outcome->code);
        }
    }
}

static void prepare(void)
{
    struct wish *wish = wish_make(OPERATION_OPEN, "currency.create");
    write_format(&wish->operation.request, "{\"code\":\"%s\",\"scale\":2}", model_currency_name(0));
    finish(wish);
    for (int account = TILL; account < FIRST_WALLET + WALLETS; account++) {
        wish = wish_make(OPERATION_OPEN, "account.open");
        write_format(&wish->operation.request,
                     "{\"id\":\"%s\",\"currency\":\"%s\",\"overdraft\":\"%d\"}",
                     model_account_name(account), model_currency_name(0), FUNDS);
        finish(wish);
    }
    wish = wish_make(OPERATION_OPEN, NULL);
    agents_hire_wallet(&wish->operation, story.dice);
    finish(wish);
    wish = wish_make(OPERATION_OPEN, NULL);
    agents_limit_all(&wish->operation, FUNDS);
    finish(wish);
}

/* The hold takes all the money, and all that the rule allows. */
static struct wallet wallet_hold(int account)
{
    struct wish *wish = batch_begin(OPERATION_BATCH, true, 0, 0);
    const struct wallet wallet = {.account = account, .hold = payment_add(wish, account, 1, true)};
    follower_add(wish, FIELD_RAISE, wallet.hold, FUNDS - 1);
    write_format(&wish->operation.request, "]}");
    finish(wish);
    posted_require(&wish->operation);
    return wallet;
}

/* Lowerings, and a payment of what they free plus `more`. */
static struct wish *freeing(const struct wallet *wallet, bool atomic, uint32_t count, uint64_t more)
{
    struct wish *wish = batch_begin(OPERATION_BATCH, atomic, wallet->hold, count);
    (void)payment_add(wish, wallet->account, count + more, false);
    write_format(&wish->operation.request, "]}");
    return wish;
}

/* Has the leader placed only a part of a request? */
static bool is_midway(const struct process *leader)
{
    if (leader == NULL || !leader->node->epoch_runs) {
        return false;
    }
    const struct ledger_request *oldest = ledger_backlog(leader->node->ledger).oldest;
    return oldest != NULL && oldest->next > 0;
}

/* The leader fails between two entries of the batch, or when the first of them is committed. */
static void interrupt(const struct operation *batch)
{
    const bool awaits_commit = dice_chance(story.dice, 50);
    const uint64_t end_ns = world.now_ns + WAIT_S * SECONDS;
    while (!batch->done && world.now_ns < end_ns && !is_midway(process_leader()) && world_step()) {
    }
    struct process *leader = process_leader();
    if (!is_midway(leader)) {
        return;
    }
    while (awaits_commit && oracle_payment(batch->number) == NULL && world.now_ns < end_ns &&
           world_step()) {
    }
    story.interrupted++;
    if (dice_chance(story.dice, 50)) {
        process_end(leader, dice_chance(story.dice, 50) ? DEATH_KILL : DEATH_POWER);
    } else {
        only_among(ALL & ~bit(leader));
    }
    pass(dice_between(story.dice, 300, 4000) * MILLISECONDS);
    wire_heal();
    revive(leader);
}

static struct wish *never_logged(struct wish *wish, bool is_too_large)
{
    write_format(&wish->operation.request, "]}");
    wish->is_too_large = is_too_large;
    for (uint32_t i = 0; i < wish->operation.count; i++) {
        oracle_forbid(wish->operation.number + i);
    }
    return wish;
}

/* With confirm_results, the other nodes decide the resend of an aborted batch again. */
static void abort_twice(const struct wallet *wallet)
{
    struct wish *wish = freeing(wallet, true, UNDER_CAP, 1);
    finish(wish);
    wish->operation.done = false;
    story.open++;
    finish(wish);
    if (wish->operation.aborted != (1U << UNDER_CAP) - 1) {
        world_fail("scenario: a batch that lacks money is not aborted");
    }
}

static void round_run(const struct wallet *wallet, uint32_t count, bool fails)
{
    struct wish *wish = freeing(wallet, false, count, 0);
    attempt_send(wish);
    if (fails) {
        interrupt(&wish->operation);
    }
    all_await();
    posted_require(&wish->operation);

    const bool atomic = dice_chance(story.dice, 50);
    finish(never_logged(batch_begin(OPERATION_BATCH, true, wallet->hold, OVER_CAP), true));
    finish(never_logged(batch_begin(OPERATION_SIMULATE, atomic, wallet->hold, UNDER_CAP), false));
    wish = freeing(wallet, true, UNDER_CAP, 0);
    finish(wish);
    posted_require(&wish->operation);
    abort_twice(wallet);
}

static void seen_require(const char *what, uint32_t count)
{
    world_note(what, count, 0);
    if (count == 0) {
        world_fail("scenario: it saw no %s", what);
    }
}

void long_holds_run(struct dice *dice)
{
    const enum status status = message_reader_open(&story.reader, MESSAGE_BYTES_MAX);
    assert(status == STATUS_OK);
    story.dice = dice;
    for (uint32_t i = 0; i < processes_count; i++) {
        processes[i].config.confirm_results = world.seed % 2 == 1;
    }
    (void)leader_of(ALL);
    prepare();
    for (int account = FIRST_WALLET; account < FIRST_WALLET + WALLETS; account++) {
        const struct wallet wallet = wallet_hold(account);
        for (uint32_t i = 0; i < ARRAY_COUNT(batch_sizes); i++) {
            round_run(&wallet, batch_sizes[i], (i + (uint32_t)account) % 3 != 0);
        }
        const bool atomic = account % 2 == 0;
        finish(never_logged(batch_begin(OPERATION_SIMULATE, atomic, wallet.hold, SIMULATED_MAX),
                            true));
    }
    seen_require("turns", story.turns);
    seen_require("overloaded-for-work", story.overloads);
    seen_require("batch-too-large", story.too_large);
    seen_require("failovers-within-a-batch", story.interrupted);
}

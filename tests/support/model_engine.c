/*
 * Runs a leader and a follower beside the model: entries in flight, epochs that end with entries
 * lost or applied late, and crashes that lose what was not committed.
 */
#include "tests/support/model_world.h"

#include "ledger/engine/internal.h"
#include "ledger/model/commands.h"
#include "ledger/storage/store_sizes.h"
#include "tests/support/check.h"

#include <stdio.h>
#include <string.h>

enum { ITEMS_MAX = 24 }; /* of a usual batch */

void model_submit(struct model_world *world, enum request_mode mode,
                  const struct model_command *commands, uint32_t count)
{
    assert_true(world->calls_count < CALLS_MAX);
    struct model_trial *trial = calloc(1, sizeof(*trial));
    struct command *real = calloc(count + 1, sizeof(*real));
    assert_non_null(trial);
    assert_non_null(real);
    trial->mode = mode;
    trial->count = count;
    trial->commands = calloc(count + 1, sizeof(*trial->commands));
    trial->expected = calloc(count + 1, sizeof(*trial->expected));
    trial->known = calloc(count + 1, sizeof(*trial->known));
    trial->put_off = calloc(count + 1, sizeof(*trial->put_off));
    for (uint32_t i = 0; i < count; i++) {
        trial->commands[i] = commands[i];
        if (mode == REQUEST_ATOMIC) { /* it comes over one connection */
            trial->commands[i].sender = commands[0].sender;
            trial->commands[i].sender_key = commands[0].sender_key;
        }
        model_real_command(&world->model, &trial->commands[i], &real[i]);
    }
    trial->call = call_make(mode, real, count);
    trial->call->request.client = count == 0 ? 0 : (uint8_t)commands[0].sender;
    free(real);
    world->calls[world->calls_count] = trial;
    world->calls_count++;
    driver_submit(&world->leader, trial->call);
}

static void submit_burst(struct model_world *world)
{
    static struct model_command commands[BATCH_ITEMS_MAX];
    for (uint32_t batch = 0; batch < 3; batch++) {
        const uint32_t count = BATCH_ITEMS_MAX - (uint32_t)model_below(world, 2000);
        for (uint32_t i = 0; i < count; i++) {
            commands[i] = model_random_payment(world);
        }
        model_submit(world, model_one_in(world, 4) ? REQUEST_ATOMIC : REQUEST_INDEPENDENT, commands,
                     count);
    }
}

static void submit_random(struct model_world *world)
{
    static struct model_command commands[BATCH_ITEMS_MAX];
    const uint64_t kind = model_below(world, 20);
    if (kind == 0) {
        model_submit(world, REQUEST_BARRIER, NULL, 0);
        return;
    }
    if (kind > 4) {
        commands[0] = model_random_command(world);
        model_submit(world, REQUEST_SINGLE, commands, 1);
        return;
    }
    const bool atomic = kind <= 2;
    uint32_t count = 1 + (uint32_t)model_below(world, ITEMS_MAX);
    if (atomic) {
        count = 1 + (uint32_t)model_below(world, 4);
    }
    for (uint32_t i = 0; i < count; i++) {
        commands[i] = atomic ? model_random_payment(world) : model_random_command(world);
        /* The same id twice in a batch. */
        if (i > 0 && model_one_in(world, 15)) {
            const struct model_command *earlier = &commands[model_below(world, i)];
            if (earlier->kind == COMMAND_PAYMENT) {
                commands[i] = *earlier;
                if (model_one_in(world, 3)) {
                    commands[i].payment = model_payment_new(world);
                    *commands[i].payment = *earlier->payment;
                    model_payment_vary(world, commands[i].payment);
                }
            }
        }
    }
    model_submit(world, atomic ? REQUEST_ATOMIC : REQUEST_INDEPENDENT, commands, count);
}

/* ---- answers ------------------------------------------------------------------------------- */

static void trial_free(struct model_trial *trial)
{
    for (uint32_t i = 0; i < trial->count; i++) {
        model_outcome_free(&trial->expected[i]);
    }
    call_free(trial->call);
    free(trial->commands);
    free(trial->expected);
    free(trial->known);
    free(trial->put_off);
    free(trial);
}

/* Every request that was given back is compared; the rest keeps its order. */
static void collect_answers(struct model_world *world)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < world->calls_count; i++) {
        struct model_trial *trial = world->calls[i];
        if (trial->call->answered) {
            model_compare_answer(world, trial);
            trial_free(trial);
        } else {
            world->calls[kept] = trial;
            kept++;
        }
    }
    world->calls_count = kept;
}

/* ---- entries ------------------------------------------------------------------------------- */

/* Verifies one entry and notes which commands are in it. */
static bool verify(struct model_world *world)
{
    if (world->flights_count == ENTRIES_IN_FLIGHT_MAX) {
        return false;
    }
    const bool after_extra_cost = world->leader.ledger->turn_is_due;
    struct ledger_entry *entry = driver_verify(&world->leader);
    if (entry == NULL) {
        return false;
    }
    entry->proposed = !model_one_in(world, 20);
    struct model_flight *flight = calloc(1, sizeof(*flight));
    assert_non_null(flight);
    flight->size = entry->bytes.size;
    flight->data = malloc(flight->size);
    assert_non_null(flight->data);
    memcpy(flight->data, entry->bytes.data, flight->size);
    model_parts_note(world, flight, after_extra_cost);
    world->flights[world->flights_count] = flight;
    world->flights_count++;
    return true;
}

static void log_append(struct model_world *world, uint8_t *data, size_t size)
{
    if (world->log_count == world->log_capacity) {
        world->log_capacity = world->log_capacity == 0 ? 1024 : world->log_capacity * 2;
        world->log = realloc(world->log, world->log_capacity * sizeof(*world->log));
        assert_non_null(world->log);
    }
    world->log[world->log_count] = (struct model_logged){.data = data, .size = size};
    world->log_count++;
}

/* Holds that ran out stand before everything else, in the order of their ends. Expiries follow. */
static void model_apply_ends(struct model_world *world, const struct model_flight *flight)
{
    struct entry_header header;
    struct entry_item item;
    struct reader items;
    static struct command command;
    check_ok(entry_read(flight->data, flight->size, &header, &items));
    uint32_t count = 0;
    while (reader_left(&items) > 0 && entry_item_read(&items, &item) == STATUS_OK &&
           item.kind == ENTRY_ITEM_COMMAND) {
        check_ok(command_read(&items, &command, NULL));
        if (!model_is_own(&command)) {
            break;
        }
        assert_int_equal(item.expected, model_run_own(&world->model, &command.payment, header.term,
                                                      header.time_ns));
        count += command.payment.kind == KIND_END ? 1 : 0;
    }
    assert_true(count <= EXPIRIES_PER_ENTRY_MAX);
    world->ended += count;
}

/* The next command of an entry, and what the leader expects of it; false: there is none. */
static bool entry_next(struct reader *items, struct command *command, enum code *expected)
{
    struct entry_item item = {.kind = ENTRY_ITEM_GROUP};
    while (reader_left(items) > 0 && item.kind == ENTRY_ITEM_GROUP) {
        check_ok(entry_item_read(items, &item));
    }
    if (item.kind == ENTRY_ITEM_GROUP) {
        return false;
    }
    check_ok(command_read(items, command, NULL));
    *expected = item.expected;
    return true;
}

/* Says what is wrong with an entry, and which commands it has. */
static void entry_fail(const struct model_flight *flight, const char *what)
{
    struct entry_header header;
    struct reader items;
    static struct command command;
    enum code expected = CODE_OK;
    char commands[1024] = "";
    size_t size = 0;
    check_ok(entry_read(flight->data, flight->size, &header, &items));
    while (size < sizeof(commands) - 128 && entry_next(&items, &command, &expected)) {
        size += (size_t)snprintf(commands + size, sizeof(commands) - size, " %s=%s",
                                 command_row(command.kind)->method, model_code_name(expected));
    }
    fail_msg("%s; the entry has %u commands:%s", what, header.count, commands);
}

static bool is_command(const struct model_command *asked, const struct command *command)
{
    if (asked->kind != command->kind || asked->kind != COMMAND_PAYMENT) {
        return asked->kind == command->kind;
    }
    const struct uuid id = uuid_of(asked->payment->id + 1);
    return uuid_equal(&id, &command->payment.id);
}

/* Names the first command that only one of both gave a seq. */
static void seqs_fail(const struct model_flight *flight, uint64_t first_seq)
{
    struct entry_header header;
    struct reader items;
    static struct command command;
    enum code code = CODE_OK;
    check_ok(entry_read(flight->data, flight->size, &header, &items));
    bool more = entry_next(&items, &command, &code);
    while (more && model_is_own(&command)) {
        more = entry_next(&items, &command, &code);
    }
    for (uint32_t i = 0; i < flight->parts_count; i++) {
        const struct model_part *part = &flight->parts[i];
        for (uint32_t k = part->from; part->trial->mode != REQUEST_BARRIER && k < part->to; k++) {
            const struct model_command *asked = &part->trial->commands[k];
            const struct model_outcome *expected = &part->trial->expected[k];
            const bool in_entry = more && is_command(asked, &command);
            const bool in_model = !expected->replayed && expected->seq >= first_seq;
            if (in_entry != in_model) {
                fail_msg("%s: the ledger gives it %s seq, the model %s: %s%s",
                         command_row(asked->kind)->method, in_entry ? "a" : "no",
                         in_model ? "does" : "does not", model_code_name(expected->code),
                         expected->replayed ? ", as it was before" : "");
            }
            more = in_entry ? entry_next(&items, &command, &code) : more;
        }
    }
    entry_fail(flight, "the model gives other seqs");
}

/* The model runs what is in the entry, in its order. */
static void model_apply(struct model_world *world, const struct model_flight *flight)
{
    struct entry_header header;
    struct reader items;
    check_ok(entry_read(flight->data, flight->size, &header, &items));
    const uint64_t first_seq = world->model.seq + 1;
    model_apply_ends(world, flight);
    for (uint32_t i = 0; i < flight->parts_count; i++) {
        const struct model_part *part = &flight->parts[i];
        struct model_trial *trial = part->trial;
        if (trial->mode == REQUEST_BARRIER) {
            trial->known[0] = FATE_APPLIED;
            continue;
        }
        if (trial->is_capped) {
            model_refusal_note(world, trial);
            continue;
        }
        model_part_run(world, part, &header, &trial->expected[part->from]);
        for (uint32_t k = part->from; k < part->to; k++) {
            trial->known[k] = FATE_APPLIED;
        }
    }
    if (header.count != world->model.seq + 1 - first_seq) {
        seqs_fail(flight, first_seq);
    }
    assert_true(header.count == 0 || header.first_seq == first_seq);
}

static void check_applied(const struct model_flight *flight, const struct applied *applied)
{
    const char *what = applied->was_void    ? "the entry is void"
                       : applied->different ? "an outcome is not the one that the leader expected"
                       : applied->diverged  ? "the digest is not the leader's"
                       : applied->skipped   ? "the entry was applied before"
                                            : NULL;
    if (what != NULL) {
        entry_fail(flight, what);
    }
}

/* Applies the oldest entry in flight on both nodes; `own`: within the leader's epoch. */
static void apply(struct model_world *world, bool own)
{
    assert_true(world->flights_count > 0);
    struct model_flight *flight = world->flights[0];
    world->flights_count--;
    memmove((void *)world->flights, (void *)&world->flights[1],
            world->flights_count * sizeof(struct model_flight *));
    if (own) {
        struct call *simulation = model_simulate(world, flight);
        model_apply(world, flight);
        model_compare_simulation(world, flight, simulation);
    }
    struct applied applied = model_apply_measured(world, flight);
    assert_true(applied.own == own);
    check_applied(flight, &applied);
    applied = driver_apply(&world->follower, flight->data, flight->size);
    assert_false(applied.own);
    check_applied(flight, &applied);
    log_append(world, flight->data, flight->size);
    free(flight);
    if (own) {
        collect_answers(world);
    }
    model_compare_follower(world);
    if (world->log_count % 4 == 0) {
        model_compare_totals(world, &world->leader);
        model_compare_account(world, &world->leader, model_random_account(world));
    }
    if (model_one_in(world, 100)) {
        model_compare_holds(world);
    }
    if (model_one_in(world, 10)) {
        model_compare_limits(world, model_random_account(world)); /* commits */
    }
    if (model_one_in(world, 10)) {
        check_ok(ledger_commit(world->follower.ledger));
    }
}

static void flight_drop(struct model_flight *flight)
{
    free(flight->data);
    free(flight);
}

/*
 * The epoch ends with entries in flight. The first few of them may turn out to be committed: raft
 * then applies them late, to a ledger that no longer calls them its own.
 */
static void end_epoch(struct model_world *world)
{
    const uint32_t late = (uint32_t)model_below(world, world->flights_count + 1);
    struct model_outcome *ignored = calloc(BATCH_ITEMS_MAX, sizeof(*ignored));
    assert_non_null(ignored);
    /* What is not in an entry now, or in one that was not proposed, is surely lost. */
    for (uint32_t i = 0; i < world->calls_count; i++) {
        struct model_trial *trial = world->calls[i];
        for (uint32_t k = trial->placed; k < trial->count; k++) {
            trial->known[k] = FATE_LOST;
        }
    }
    /* The trials are gone with their answers: the model runs late entries from a copy of them. */
    driver_resign(&world->leader);
    for (uint32_t i = 0; i < world->calls_count; i++) {
        assert_true(world->calls[i]->call->answered);
        model_compare_answer(world, world->calls[i]);
    }
    for (uint32_t i = 0; i < late; i++) {
        const struct model_flight *flight = world->flights[0];
        struct entry_header header;
        struct reader items;
        check_ok(entry_read(flight->data, flight->size, &header, &items));
        model_apply_ends(world, flight);
        for (uint32_t p = 0; p < flight->parts_count; p++) {
            const struct model_part *part = &flight->parts[p];
            if (part->trial->mode == REQUEST_BARRIER || part->trial->is_capped) {
                continue;
            }
            model_part_run(world, part, &header, ignored);
            for (uint32_t k = 0; k < part->to - part->from; k++) {
                model_outcome_free(&ignored[k]);
            }
        }
        apply(world, false);
    }
    for (uint32_t i = 0; i < world->flights_count; i++) {
        flight_drop(world->flights[i]);
    }
    world->flights_count = 0;
    for (uint32_t i = 0; i < world->calls_count; i++) {
        trial_free(world->calls[i]);
    }
    world->calls_count = 0;
    free(ignored);
}

/* A crash: what was not committed comes back from the log. */
static void restart(struct model_world *world)
{
    world->restarts++;
    driver_restart(&world->leader);
    assert_true(world->leader.index <= world->log_count);
    /* raft also hands over entries that the store already has. */
    const uint64_t again = world->leader.index > 3 ? world->leader.index - 3 : 0;
    struct list answered;
    list_init(&answered);
    for (uint64_t index = again + 1; index <= world->log_count; index++) {
        const struct model_logged *logged = &world->log[index - 1];
        struct applied applied;
        check_ok(ledger_apply(world->leader.ledger, index, logged->data, logged->size, &applied,
                              &answered));
        assert_true(applied.skipped == (index <= world->leader.index));
        assert_false(applied.was_void || applied.different || applied.diverged);
    }
    world->leader.index = world->log_count;
    model_compare_follower(world);
    model_compare_accounts(world, &world->leader);
}

void model_new_epoch(struct model_world *world)
{
    end_epoch(world);
    if (model_one_in(world, 3)) {
        restart(world);
    }
    world->leader.now_ns -= (int64_t)model_below(world, 3000); /* another leader's clock */
    driver_lead(&world->leader);
}

/* ---- the whole ----------------------------------------------------------------------------- */

void model_step(struct model_world *world)
{
    for (uint64_t submits = model_below(world, 12); submits > 0; submits--) {
        submit_random(world);
    }
    if (model_below(world, 10) < 7) {
        (void)verify(world);
    }
    if (world->flights_count > 0 && model_below(world, 10) < 7) {
        apply(world, true);
    }
    if (model_one_in(world, 200)) {
        model_new_epoch(world);
    }
}

void model_burst(struct model_world *world)
{
    submit_burst(world);
    (void)verify(world);
    if (world->flights_count > 0 && model_one_in(world, 2)) {
        model_new_epoch(world);
    }
}

void model_settle(struct model_world *world)
{
    while (verify(world) || world->flights_count > 0) {
        apply(world, true);
    }
    collect_answers(world);
}

void model_engine_open(struct model_world *world, uint64_t ids_max)
{
    store_sizes.small_run_keys = 60;
    store_sizes.run_keys = 500;
    store_sizes.drain_runs = 16;
    store_sizes.all_ids_in_runs = true;
    store_sizes.accounts_min = 1;
    store_sizes.accounts_per_block = 1;
    model_world_open(world, ids_max);
    driver_open(&world->follower);
}

void model_engine_close(struct model_world *world)
{
    model_compare_accounts(world, &world->leader);
    model_compare_accounts(world, &world->follower);
    model_compare_totals(world, &world->follower);
    model_check_histories(world);
    model_check_past(world);
    model_check_followers(world);
    model_check_payees_hidden(world);
    model_check_events(world);
    model_check_trails(world);
    driver_close(&world->follower);
    for (uint64_t i = 0; i < world->log_count; i++) {
        free(world->log[i].data);
    }
    free(world->log);
    model_world_close(world);
}

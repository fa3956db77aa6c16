/*
 * What the limits on work may do. The model does not predict when a budget runs out. It takes the
 * leader's turns and refusals, checks that each is allowed, and then decides all other commands.
 */
#include "tests/support/model_world.h"

#include "ledger/engine/internal.h"
#include "tests/support/check.h"

/* An entry may read so many times the rows that it was charged, and some for its own digest. */
enum { READS_PER_ROW_MAX = 3, ENTRY_READS = 100 };
enum { USUAL_ROWS_MAX = WORK_COMMAND_ROWS + WORK_LEG_ROWS + WORK_ORIGINAL_ROWS };

static bool frees(const struct model_command *command)
{
    const struct model_payment *payment = command->payment;
    return command->kind == COMMAND_PAYMENT &&
           (payment->follows == FIELD_RELEASE || payment->follows == FIELD_LOWER ||
            (payment->follows == FIELD_CAPTURE && !payment->keep));
}

static bool has_user(const struct model_command *command)
{
    return command->sender != 0 && command->sender != MODEL_LOCAL;
}

bool model_is_refused_whole(const struct model_trial *trial)
{
    const enum code code = trial->call->request.code;
    return trial->call->answered && (code == CODE_OVERLOADED || code == CODE_BATCH_TOO_LARGE);
}

/* One new item always fits, and a batch with a recorded refusal always gets that outcome. */
void model_refusal_note(struct model_world *world, const struct model_trial *trial)
{
    const bool is_capped = trial->is_capped;
    uint32_t new_count = 0;
    uint32_t freeing = 0;
    assert_true(trial->mode == REQUEST_ATOMIC && trial->placed == 0 && has_user(trial->commands));
    for (uint32_t i = 0; i < trial->count; i++) {
        const struct model_record *kept = &world->model.records[trial->commands[i].payment->id];
        /* A later request may have recorded it since the refusal. */
        const bool is_new =
            kept->payment == NULL || (!is_capped && kept->outcome.seq > trial->call->request.seq);
        assert_true(is_new || kept->outcome.code == CODE_OK);
        new_count += is_new ? 1 : 0;
        freeing += is_new && frees(&trial->commands[i]) ? 1 : 0;
    }
    assert_true(is_capped ? new_count > 1 : freeing > 0);
    world->refused_whole++;
    world->capped += is_capped ? 1 : 0;
}

/* Finds a request that the entry is about to take, and checks what it overtakes. */
static struct model_trial *trial_take(struct model_world *world,
                                      const struct ledger_request *request, bool after_extra_cost)
{
    for (uint32_t i = 0; i < world->calls_count; i++) {
        struct model_trial *earlier = world->calls[i];
        if (&earlier->call->request == request) {
            return earlier;
        }
        if (earlier->placed < earlier->count && !earlier->call->answered && !earlier->is_capped) {
            assert_true(after_extra_cost && request->cost <= FAIR_SMALL_COST &&
                        !request->raises_level);
            assert_true(request->count == 0 || request->client != earlier->call->request.client);
            world->overtaken++;
        }
    }
    fail_msg("the entry has a request that was not submitted");
    return NULL;
}

void model_parts_note(struct model_world *world, struct model_flight *flight, bool after_extra_cost)
{
    const struct pending *pending =
        CONTAINER_OF(world->leader.ledger->in_flight.previous, struct pending, node);
    struct model_part *part = NULL;
    uint64_t usual_cost = pending->cost - pending->extra_cost;
    for (uint32_t i = 0; i < world->calls_count; i++) { /* one may have filled an unmade entry */
        after_extra_cost = after_extra_cost || model_is_refused_whole(world->calls[i]);
    }
    for (const struct item *item = pending->items; item < pending->items + pending->items_count;
         item++) {
        if (item->request == NULL) {
            continue;
        }
        if (part == NULL || &part->trial->call->request != item->request) {
            struct model_trial *trial = trial_take(world, item->request, after_extra_cost);
            assert_true(flight->parts_count < FLIGHT_PARTS_MAX);
            part = &flight->parts[flight->parts_count++];
            *part = (struct model_part){.trial = trial, .from = trial->placed, .to = trial->placed};
            usual_cost += trial->mode == REQUEST_ATOMIC ? item->request->cost : 0;
        }
        part->trial->is_capped = item->request->code == CODE_BATCH_TOO_LARGE;
        if (item->disposition != ITEM_BARRIER) {
            part->trial->known[part->to] = pending->entry.proposed ? FATE_UNKNOWN : FATE_LOST;
            part->trial->put_off[part->to] =
                item->disposition == ITEM_FIXED && item->code == CODE_OVERLOADED;
            part->trial->placed = ++part->to;
        }
    }
    flight->rows_charged = usual_cost * USUAL_ROWS_MAX + pending->extra_cost * WORK_ROWS_PER_COST;
}

/* By the definition in docs/reference/limits.md. */
static bool is_on_long_hold(const struct model *model, const struct model_command *command)
{
    const struct model_posted *hold =
        frees(command) ? model_posted_payment(model, command->payment->original - 1) : NULL;
    uint32_t records = 0;
    uint32_t refunds = 0;
    bool raised = false;
    for (uint64_t place = hold == NULL ? 0 : hold->newest; place != 0;
         place = model->list[place - 1].before) {
        records++;
        refunds += model->list[place - 1].follows == FIELD_REFUND ? 1 : 0;
        raised = raised || model->list[place - 1].follows == FIELD_RAISE;
    }
    return raised && (records - refunds > 16 || records > 64);
}

static bool follows_put_off(const struct model_trial *trial, uint32_t item)
{
    bool found = false;
    for (uint32_t k = item; k > 0 && !found; k--) {
        found = trial->put_off[k - 1];
    }
    return found;
}

void model_part_run(struct model_world *world, const struct model_part *part,
                    const struct entry_header *header, struct model_outcome *outcomes)
{
    struct model *model = &world->model;
    const struct model_trial *trial = part->trial;
    if (trial->mode == REQUEST_ATOMIC) {
        model_run(model, trial->commands, trial->count, true, header->term, header->time_ns,
                  outcomes);
        return;
    }
    bool behind = follows_put_off(trial, part->from);
    for (uint32_t k = part->from; k < part->to; k++, outcomes++) {
        const struct model_command *command = &trial->commands[k];
        const uint64_t seq = model->seq;
        if (!trial->put_off[k]) {
            model_run(model, command, 1, false, header->term, header->time_ns, outcomes);
            assert_false(behind && model->seq > seq);
            continue;
        }
        assert_true(command->kind != COMMAND_PAYMENT ||
                    model->records[command->payment->id].payment == NULL);
        assert_true(behind || (has_user(command) && is_on_long_hold(model, command) &&
                               model->users.users[command->sender - 1].role != ROLE_ADMIN));
        *outcomes = (struct model_outcome){.code = CODE_OVERLOADED};
        behind = true;
        world->put_off++;
    }
}

/* Rows from the caches count too, and so do those that the responses read past the view. */
static uint64_t reads_so_far(const struct model_world *world)
{
    return world->reads_count() + world->leader.ledger->store_view.view.rows_read;
}

struct applied model_apply_measured(struct model_world *world, const struct model_flight *flight)
{
    if (world->reads_count == NULL) {
        return driver_apply(&world->leader, flight->data, flight->size);
    }
    check_ok(ledger_begin(world->leader.ledger));
    const uint64_t before = reads_so_far(world);
    const struct applied applied = driver_apply(&world->leader, flight->data, flight->size);
    const uint64_t reads = reads_so_far(world) - before;
    if (reads > ENTRY_READS + READS_PER_ROW_MAX * flight->rows_charged) {
        fail_msg("an entry of %u commands has read %llu rows, and was charged %llu", applied.count,
                 (unsigned long long)reads, (unsigned long long)flight->rows_charged);
    }
    return applied;
}

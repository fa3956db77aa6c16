/* A simulation of the next entry's first request must say what the model then makes of it. */
#include "tests/support/model_world.h"

#include "tests/support/check.h"
#include "tests/support/model_internal.h"

/* The accounts that each item's sender saw: a later command of the entry may change that. */
static uint64_t seen_then[SIMULATE_ITEMS_MAX];
/* The model's simulation of the first item, if its id is new. */
static struct model_outcome first_simulated;

static void first_simulate(struct model *model, struct model_command command,
                           const struct entry_header *header)
{
    static struct model_books books;
    const uint64_t listed = model->list_count;
    model_outcome_free(&first_simulated);
    first_simulated = (struct model_outcome){
        .seq = model->seq + 1, .term = header->term, .time_ns = header->time_ns};
    if (model->level >= 7 && model->records[command.payment->id].payment == NULL) {
        books = model->books;
        command.is_simulated = true;
        model_judge(model, &books, &command, &first_simulated);
        model_veil(model, &command, &first_simulated);
        model_list_cut(model, listed);
    }
}

static bool starts_with_expiry(struct reader items)
{
    static struct command command;
    struct entry_item item;
    return reader_left(&items) > 0 && entry_item_read(&items, &item) == STATUS_OK &&
           item.kind == ENTRY_ITEM_COMMAND && command_read(&items, &command, NULL) == STATUS_OK &&
           model_is_own(&command);
}

struct call *model_simulate(struct model_world *world, const struct model_flight *flight)
{
    static struct command real[SIMULATE_ITEMS_MAX];
    const struct model_part *part = &flight->parts[0];
    struct entry_header header;
    struct reader items;
    check_ok(entry_read(flight->data, flight->size, &header, &items));
    if (flight->parts_count == 0 || part->trial->count > SIMULATE_ITEMS_MAX || part->from > 0 ||
        starts_with_expiry(items)) {
        return NULL;
    }
    const struct model_trial *trial = part->trial;
    uint32_t count = 0;
    while (count < trial->count && count < part->to && !trial->put_off[count] &&
           trial->commands[count].kind == COMMAND_PAYMENT) {
        model_real_command(&world->model, &trial->commands[count], &real[count]);
        seen_then[count] = model_seen_by(&world->model, trial->commands[count].sender);
        count++;
    }
    if (count == 0) {
        return NULL;
    }
    first_simulate(&world->model, trial->commands[0], &header);
    struct call *call = call_make(
        trial->mode == REQUEST_ATOMIC ? REQUEST_ATOMIC : REQUEST_INDEPENDENT, real, count);
    (void)driver_simulate(model_one_in(world, 2) ? &world->leader : &world->follower, call,
                          header.time_ns);
    return call;
}

/* Whether the payment would lower an account that its sender cannot read. Credit that the ledger
 * chose counts as its main account. */
static bool lowers_unseen(const struct model *model, uint64_t seen,
                          const struct model_posted *posted)
{
    const enum field follows = posted->follows;
    const struct model_account *accounts = model->books.accounts;
    bool lowers = false;
    for (uint32_t i = 0;
         i < posted->legs_count && follows != FIELD_RELEASE && follows != FIELD_LOWER; i++) {
        const struct model_leg *leg =
            &posted->legs[posted->use_expiring ? posted->legs_count - 1 : i];
        const uint64_t lowered = (uint64_t)!accounts[leg->debit].debit_normal << leg->debit |
                                 (uint64_t)accounts[leg->credit].debit_normal << leg->credit;
        lowers = lowers ||
                 ((lowered & ~seen) != 0 && (follows == FIELD_NONE || posted->legs[i].amount > 0));
    }
    return lowers;
}

/* True if it was withheld, so that the items after it are not judged as the real ones were. */
static bool item_compare(struct model_world *world, uint64_t seen,
                         const struct model_command *command, const struct model_outcome *expected,
                         struct reader *reader)
{
    static struct outcome outcome;
    static struct payment shown;
    check_ok(outcome_read(reader, &outcome));
    const struct model_posted *posted = model_posted_payment(&world->model, command->payment->id);
    const bool is_new = expected->code == CODE_OK && !expected->replayed;
    const bool withheld = outcome.code == CODE_NOT_ALLOWED && seen != UINT64_MAX;
    if (is_new) {
        assert_int_equal(withheld, lowers_unseen(&world->model, seen, posted));
    }
    if (withheld) {
        return true;
    }
    outcome.term = expected->term; /* a simulation has that of the state */
    model_compare_outcome(&world->model, command, expected, &outcome);
    if (outcome.code == CODE_OK) {
        check_ok(payment_read(reader, &shown));
        assert_int_equal(shown.legs_count, posted->legs_count);
        for (uint32_t i = 0; i < posted->legs_count; i++) {
            assert_true(shown.legs[i].amount == posted->legs[i].amount);
        }
    }
    world->simulated++;
    return false;
}

/* An item that is withheld aborts its atomic batch. */
static bool has_forbidden(struct reader reader)
{
    static struct outcome outcome;
    static struct payment shown;
    bool found = false;
    while (reader_left(&reader) > 0 && !found) {
        check_ok(outcome_read(&reader, &outcome));
        check_ok(outcome.code == CODE_OK ? payment_read(&reader, &shown) : STATUS_OK);
        found = outcome.code == CODE_NOT_ALLOWED;
    }
    return found;
}

/* Whether the real payment was refused by a rule that the simulation skips. */
static bool is_hidden_refusal(const struct model_outcome *expected)
{
    return expected->of_payee && expected->rule_veiled && !expected->replayed;
}

/* The simulation must not reveal that refusal. The model knows the outcome of the first item. */
static void hidden_refusal_compare(struct model_world *world, const struct model_trial *trial,
                                   uint32_t item, struct reader *reader)
{
    static struct outcome outcome;
    check_ok(outcome_read(reader, &outcome));
    assert_true(outcome.code != CODE_LIMIT_EXCEEDED || outcome.subject.size > 0);
    if (item == 0 && outcome.code != CODE_NOT_ALLOWED) {
        outcome.term = first_simulated.term;
        model_compare_outcome(&world->model, &trial->commands[0], &first_simulated, &outcome);
        world->simulated_past_payee++;
    }
}

/* The set of an accepted item's payees whose rules have not counted it in the simulation. */
static uint64_t uncounted_of(const struct model *model, const struct model_trial *trial,
                             uint32_t item)
{
    const struct model_posted *posted =
        model_posted_payment(model, trial->commands[item].payment->id);
    uint64_t payees = 0;
    for (uint32_t i = 0; model->level >= 7 && posted != NULL && i < posted->legs_count; i++) {
        payees |= (uint64_t)1 << posted->legs[i].credit;
    }
    return payees & ~seen_then[item];
}

void model_compare_simulation(struct model_world *world, const struct model_flight *flight,
                              struct call *call)
{
    if (call == NULL) {
        return;
    }
    const struct model_trial *trial = flight->parts[0].trial;
    struct reader reader = reader_of(call->request.outcomes.data, call->request.outcomes.size);
    assert_true(call->request.code == CODE_OK || call->request.code == CODE_BATCH_TOO_LARGE ||
                (call->request.code == CODE_OVERLOADED && world->reads_count != NULL));
    bool withheld = trial->mode == REQUEST_ATOMIC && has_forbidden(reader);
    for (uint32_t i = 0; trial->mode == REQUEST_ATOMIC && i < trial->count; i++) {
        withheld = withheld || is_hidden_refusal(&trial->expected[i]);
    }
    /* Unlike a client's, these items can have different senders. */
    uint64_t uncounted = 0;
    for (uint32_t i = 0; reader_left(&reader) > 0 && !withheld && (uncounted & seen_then[i]) == 0;
         i++) {
        if (is_hidden_refusal(&trial->expected[i])) {
            hidden_refusal_compare(world, trial, i, &reader);
            break;
        }
        withheld =
            item_compare(world, seen_then[i], &trial->commands[i], &trial->expected[i], &reader);
        uncounted |= uncounted_of(&world->model, trial, i);
    }
    call_free(call);
}

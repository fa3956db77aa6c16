/* Random commands, and the same ones again with small changes. */
#include "tests/support/model_world.h"

#include "base/check.h"
#include "ledger/dates/dates.h"
#include "tests/support/check.h"

#include <string.h>

enum {
    OPERATIONS_AT_LEVEL_1 = 1000,
    OPERATIONS_BELOW_LEVEL_3 = 2000,
    OPERATIONS_BELOW_LEVEL_4 = 3000,
    OPERATIONS_BELOW_LEVEL_5 = 4000,
    OPERATIONS_BELOW_LEVEL_6 = 5000,
    OPERATIONS_BELOW_LEVEL_7 = 20000
};

void model_world_open(struct model_world *world, uint64_t ids_max)
{
    date_group_slots = 2 + (uint32_t)(test_seed() % 3); /* so that all tiers are used */
    memset(world, 0, sizeof(*world));
    world->random = test_seed();
    world->ids_max = ids_max;
    world->cards_percent = 20;
    world->payments = (struct model_payment **)calloc(ids_max, sizeof(struct model_payment *));
    assert_non_null((void *)world->payments);
    model_init(&world->model, ids_max);
    driver_open(&world->leader);
    driver_lead(&world->leader);
}

void model_world_close(struct model_world *world)
{
    driver_close(&world->leader);
    model_deinit(&world->model);
    for (uint64_t i = 0; i < world->made_count; i++) {
        free(world->made[i]);
    }
    free((void *)world->made);
    free((void *)world->payments);
}

uint64_t model_below(struct model_world *world, uint64_t bound)
{
    return test_random(&world->random) % bound;
}

bool model_one_in(struct model_world *world, uint64_t bound)
{
    return model_below(world, bound) == 0;
}

int model_random_account(struct model_world *world)
{
    /* A few accounts take most of the traffic; the last ones are opened late or never. */
    return (int)model_below(world, model_one_in(world, 4) ? MODEL_ORDINARY : 12);
}

int model_random_tier(struct model_world *world)
{
    const bool given = world->model.level >= 3 && model_one_in(world, 3);
    return given ? 1 + (int)model_below(world, MODEL_TIER_LAST) : 0;
}

/* The largest mostly in one currency, where two accounts are full (test_model.c). */
static u128 random_amount(struct model_world *world, int account)
{
    switch (model_below(world, account % 3 == 2 ? 100 : 20000)) {
    case 0:
        return ((u128)1 << 111) + model_below(world, 1000);
    case 1:
        return (((u128)1 << 112) - 1) - model_below(world, 3);
    case 2:
        return ((u128)model_below(world, 1000) << 64) + 1;
    default:
        return 1 + model_below(world, 300);
    }
}

static void random_metadata(struct model_world *world, struct model_payment *payment)
{
    static const struct {
        const char *text;
        int value;
    } texts[] = {
        {NULL, 0},
        {NULL, 0},
        {NULL, 0},
        {"{}", 0},
        {"{ }", 0},
        {"{\"a\":1}", 1},
        {"{ \"a\" : 1.0 }", 1},
        {"{\"a\":2}", 2},
        {"{\"a\":2,\"b\":[10,\"x\"]}", 3},
        {"{\"b\":[1e1,\"\\u0078\"],\"a\":2}", 3},
    };
    const uint64_t at = model_below(world, ARRAY_COUNT(texts));
    payment->metadata = texts[at].text;
    payment->metadata_value = texts[at].value;
}

static int64_t random_time(struct model_world *world)
{
    return world->leader.now_ns - 5000 + (int64_t)model_below(world, 100000);
}

struct model_payment *model_payment_new(struct model_world *world)
{
    if (world->made_count == world->made_capacity) {
        world->made_capacity = world->made_capacity == 0 ? 1024 : world->made_capacity * 2;
        world->made = (struct model_payment **)realloc(
            (void *)world->made, world->made_capacity * sizeof(struct model_payment *));
        assert_non_null((void *)world->made);
    }
    struct model_payment *payment = calloc(1, sizeof(*payment));
    assert_non_null(payment);
    world->made[world->made_count] = payment;
    world->made_count++;
    return payment;
}

/* Near what the account has, so that both outcomes occur. */
static struct condition random_condition(struct model_world *world,
                                         const struct model_payment *payment)
{
    const uint32_t side = (uint32_t)model_below(world, (uint64_t)2 * payment->legs_count);
    const struct model_leg *leg = &payment->legs[side / 2];
    const struct model_account *account =
        &world->model.books.accounts[side % 2 == 0 ? leg->debit : leg->credit];
    const uint64_t tests = 1 + model_below(world, 7);
    const i128 near = model_posted(account) % ((i128)1 << 100);
    struct condition condition = {.side = (uint8_t)side,
                                  .has_min = (tests & 1) != 0,
                                  .has_max = (tests & 2) != 0,
                                  .has_entries = tests == 4 || tests == 7};
    condition.min = condition.has_min ? near - (i128)model_below(world, 1500) : 0;
    condition.max = condition.has_max ? near + (i128)model_below(world, 1500) : 0;
    condition.entries = condition.has_entries ? account->entries + model_below(world, 2) : 0;
    return condition;
}

/* Drops the total and the conditions that do not fit the legs. */
static void extras_fit(struct model_payment *payment)
{
    u128 fixed = 0;
    u128 all = 0;
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        fixed += payment->legs[i].up_to ? 0 : payment->legs[i].amount;
        all += payment->legs[i].amount;
    }
    if (payment->total <= fixed || payment->total > all || payment->total >= AMOUNT_LIMIT) {
        payment->total = 0;
    }
    for (uint32_t i = 0; i < payment->conditions_count; i++) {
        payment->conditions_count =
            payment->conditions[i].side < 2 * payment->legs_count ? payment->conditions_count : i;
    }
}

static void random_extras(struct model_world *world, struct model_payment *payment)
{
    const bool sweeps = model_one_in(world, 2);
    u128 all = 0;
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        struct model_leg *leg = &payment->legs[i];
        leg->up_to = sweeps && !model_one_in(world, 3);
        leg->amount += leg->up_to && leg->amount < 1000 ? model_below(world, 3000) : 0;
        all += leg->amount;
    }
    payment->total = model_one_in(world, 2) ? all - model_below(world, 2000) % all : 0;
    payment->conditions_count =
        sweeps && !model_one_in(world, 4) ? 0 : 1 + (uint32_t)model_below(world, 2);
    for (uint32_t i = 0; i < payment->conditions_count; i++) {
        payment->conditions[i] = random_condition(world, payment);
    }
    extras_fit(payment);
}

/* Drops `force` and `use_expiring` where the payment's form does not allow them. */
static void cards_fit(const struct model_world *world, struct model_payment *payment)
{
    payment->force = payment->force && (payment->hold_seconds == 0 || world->model.level >= 6) &&
                     !model_is_sweep(payment);
    payment->use_expiring =
        payment->use_expiring && payment->short_form && !model_is_sweep(payment);
}

static struct model_payment *payment_make(struct model_world *world)
{
    struct model_payment *payment = model_payment_new(world);
    payment->id = world->next_id++;
    assert_true(payment->id < world->ids_max);
    payment->legs_count = model_one_in(world, 5) ? 1 + (uint32_t)model_below(world, 6) : 1;
    if (model_one_in(world, 500)) {
        payment->legs_count = LEGS_MAX;
    }
    payment->short_form = payment->legs_count == 1 && !model_one_in(world, 3);
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        struct model_leg *leg = &payment->legs[i];
        leg->debit =
            i > 0 && payment->id % 2 == 0 ? payment->legs[0].debit : model_random_account(world);
        /* Mostly of the same currency: accounts are of currency index % 3. */
        leg->credit =
            model_one_in(world, 30)
                ? model_random_account(world)
                : (leg->debit + 3 * (1 + (int)model_below(world, 3))) % (MODEL_ORDINARY - 1);
        leg->currency = MODEL_NONE;
        if (model_one_in(world, 3)) {
            leg->currency = model_one_in(world, 20) ? (int)model_below(world, MODEL_CURRENCIES)
                                                    : leg->debit % 3;
        }
        leg->amount = random_amount(world, leg->debit);
    }
    payment->reference =
        model_one_in(world, 8) ? (int)model_below(world, MODEL_REFERENCES) : MODEL_NONE;
    payment->valid_until_ns = model_one_in(world, 10) ? random_time(world) : 0;
    payment->effective_at_ns = model_one_in(world, 5) ? model_random_date(world) : 0;
    payment->hold_seconds = model_one_in(world, 5) ? 1 + model_below(world, 20) : 0;
    if (world->model.level >= 2 && model_one_in(world, 5)) {
        random_extras(world, payment);
    }
    payment->force = world->model.level >= 5 && model_one_in(world, 20);
    payment->use_expiring = world->model.level >= 5 && model_one_in(world, 5);
    cards_fit(world, payment);
    random_metadata(world, payment);
    world->payments[payment->id] = payment;
    return payment;
}

/* Mostly of what was posted, often the same again; sometimes of what never was. */
static uint64_t random_original(struct model_world *world)
{
    const struct model *model = &world->model;
    if (model->list_count > 0 && !model_one_in(world, 4)) {
        const uint64_t reach = model_one_in(world, 3) ? model->list_count : 20;
        return model
            ->list[model->list_count - 1 -
                   model_below(world, reach < model->list_count ? reach : 1)]
            .id;
    }
    return model_below(world, world->next_id);
}

/* A hold that has not ended where there is one. */
static uint64_t random_hold(struct model_world *world)
{
    const struct model *model = &world->model;
    for (int i = 0; i < 4 && model->holds_count > 0; i++) {
        const uint64_t back = model_below(world, model->holds_count < 30 ? model->holds_count : 30);
        const uint64_t place = model->holds[model->holds_count - 1 - back];
        if (model_status(model, model->list[place].id) == PAYMENT_HELD) {
            return model->list[place].id;
        }
    }
    return random_original(world);
}

/* A recent capture, or its hold, where there is one. */
static uint64_t random_captured(struct model_world *world, bool hold)
{
    const struct model *model = &world->model;
    for (uint64_t back = model_below(world, 200); back < model->list_count && back < 400; back++) {
        const struct model_posted *posted = &model->list[model->list_count - 1 - back];
        if (posted->follows == FIELD_CAPTURE) {
            return hold ? model->list[posted->original - 1].id : posted->id;
        }
    }
    return random_original(world);
}

static struct model_payment *follow_make(struct model_world *world)
{
    const bool has_extras = world->model.level >= 2;
    const uint64_t kind = model_below(world, has_extras ? 11 : 8);
    const enum field follows = kind < 3    ? FIELD_REFUND
                               : kind < 7  ? FIELD_CAPTURE
                               : kind == 7 ? FIELD_RELEASE
                                           : FIELD_RAISE;
    const bool all_captures =
        follows == FIELD_REFUND && world->model.level >= 3 && model_one_in(world, 3);
    const uint64_t original =
        follows != FIELD_REFUND && !model_one_in(world, 10) ? random_hold(world)
        : follows == FIELD_REFUND && !model_one_in(world, all_captures ? 8 : 2)
            ? random_captured(world, all_captures)
            : random_original(world);
    struct model_payment *payment = model_payment_new(world);
    payment->id = world->next_id++;
    assert_true(payment->id < world->ids_max);
    payment->follows = follows;
    payment->all_captures = all_captures;
    payment->force =
        (follows == FIELD_REFUND || (follows == FIELD_RAISE && world->model.level >= 6)) &&
        model_one_in(world, 5);
    payment->original = 1 + (model_one_in(world, 50) ? world->ids_max - 1 : original);
    const struct model_payment *first = original < world->ids_max
                                            ? world->payments[original]
                                            : world->model.records[original].payment;
    payment->amounts_given = follows != FIELD_RELEASE && !model_one_in(world, 3);
    if (payment->amounts_given) {
        payment->legs_count = model_one_in(world, 3) ? 1
                              : model_one_in(world, 20) || first->legs_count == 0
                                  ? 1 + (uint32_t)model_below(world, 3)
                                  : first->legs_count;
    }
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        const u128 most = i < first->legs_count ? first->legs[i].amount : 100;
        payment->legs[i].amount =
            model_one_in(world, 4) ? most : model_below(world, 200) % (most + 1);
    }
    if (payment->amounts_given && payment->legs[0].amount == 0) {
        payment->legs[0].amount = 1; /* not all may be zero */
    }
    payment->keep =
        has_extras && follows == FIELD_CAPTURE && payment->amounts_given && !model_one_in(world, 3);
    if (follows == FIELD_RAISE && (!payment->amounts_given || model_one_in(world, 2))) {
        payment->extend_seconds = 1 + model_below(world, 20);
    }
    payment->short_form = payment->legs_count == 1 && !model_one_in(world, 4);
    payment->reference =
        model_one_in(world, 8) ? (int)model_below(world, MODEL_REFERENCES) : MODEL_NONE;
    payment->valid_until_ns = model_one_in(world, 20) ? random_time(world) : 0;
    payment->effective_at_ns = model_one_in(world, 5) ? model_random_date(world) : 0;
    random_metadata(world, payment);
    world->payments[payment->id] = payment;
    return payment;
}

/* Changes one field of what follows another payment. */
static void follow_vary(struct model_world *world, struct model_payment *payment)
{
    switch (model_below(world, 8)) {
    case 0:
        payment->original = 1 + model_below(world, world->next_id);
        break;
    case 1:
        payment->amounts_given = payment->follows == FIELD_LOWER ||
                                 (!payment->amounts_given && payment->follows != FIELD_RELEASE);
        payment->force = payment->force && payment->follows == FIELD_REFUND;
        payment->legs_count = payment->amounts_given ? 1 : 0;
        payment->legs[0].amount = 7;
        break;
    case 2:
        payment->legs[0].amount = 1 + model_below(world, 300);
        break;
    case 3:
        random_metadata(world, payment);
        break;
    case 4:
        payment->force = payment->all_captures = false;
        payment->follows = payment->amounts_given || payment->follows == FIELD_REFUND
                               ? FIELD_CAPTURE
                               : FIELD_RELEASE;
        payment->keep = false;
        payment->extend_seconds = 0;
        break;
    case 5:
        payment->keep = false;
        payment->all_captures = false;
        payment->extend_seconds /= 2;
        break;
    default:
        break;
    }
    payment->short_form =
        payment->amounts_given && payment->legs_count == 1 && model_one_in(world, 2);
}

void model_payment_vary(struct model_world *world, struct model_payment *payment)
{
    if (payment->original != 0) {
        follow_vary(world, payment);
        return;
    }
    struct model_leg *leg = &payment->legs[model_below(world, payment->legs_count)];
    switch (model_below(world, 12)) {
    case 0:
        leg->debit = model_random_account(world);
        break;
    case 1:
        leg->credit = model_random_account(world);
        break;
    case 2:
        leg->amount = random_amount(world, 0);
        break;
    case 3:
        leg->currency = (int)model_below(world, MODEL_CURRENCIES);
        break;
    case 4:
        leg->currency = MODEL_NONE;
        break;
    case 5:
        payment->legs_count = payment->legs_count % 3 + 1;
        break;
    case 6:
        payment->valid_until_ns = random_time(world);
        break;
    case 7:
        payment->effective_at_ns = 0;
        break;
    case 8:
        payment->reference = (int)model_below(world, MODEL_REFERENCES);
        break;
    case 9:
        random_metadata(world, payment);
        break;
    case 10:
        payment->hold_seconds = model_below(world, 3);
        break;
    default:
        if (world->model.level >= 2 && model_one_in(world, 2)) {
            random_extras(world, payment);
        }
        break;
    }
    payment->short_form = payment->legs_count == 1 && model_one_in(world, 2);
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        if (payment->legs[i].amount == 0) {
            payment->legs[i] =
                (struct model_leg){.debit = 1, .credit = 4, .currency = MODEL_NONE, .amount = 5};
        }
    }
    extras_fit(payment);
    payment->short_form =
        payment->short_form ||
        (payment->use_expiring && payment->legs_count == 1 && !model_one_in(world, 8));
    cards_fit(world, payment);
}

/* An id that was sent before: applied, refused, in flight or lost. */
static struct model_payment *payment_again(struct model_world *world)
{
    const uint64_t reach = model_one_in(world, 2) ? 40 : world->next_id;
    const uint64_t back = 1 + model_below(world, reach < world->next_id ? reach : world->next_id);
    struct model_payment *copy = model_payment_new(world);
    *copy = *world->payments[world->next_id - back];
    model_payment_vary(world, copy);
    return copy;
}

static bool draws_card(struct model_world *world)
{
    return world->model.level >= 5 && model_below(world, 100) < world->cards_percent;
}

struct model_command model_random_payment(struct model_world *world)
{
    world->operations++;
    const bool again = world->next_id > 0 && model_one_in(world, 8);
    if (!again && draws_card(world)) {
        return model_random_card_payment(world);
    }
    const bool refund = world->next_id > 0 && model_one_in(world, 8);
    struct model_command command = {.kind = COMMAND_PAYMENT,
                                    .payment = again    ? payment_again(world)
                                               : refund ? follow_make(world)
                                                        : payment_make(world)};
    model_random_sender(world, &command);
    return command;
}

static int account_metadata(struct model_world *world)
{
    const bool given = world->model.level >= 2 && model_one_in(world, 2);
    return given ? 1 + (int)model_below(world, MODEL_METADATA_LAST) : 0;
}

struct model_command model_account_command(struct model_world *world, int account)
{
    struct model_command command = {.kind = COMMAND_ACCOUNT_OPEN,
                                    .account = account,
                                    .currency = account % 3,
                                    .debit_normal = account % 5 == 4,
                                    .unlimited = account % 4 == 3,
                                    .tier = model_random_tier(world),
                                    .metadata = account_metadata(world),
                                    .limit = account % 2 == 0 ? 0 : 1000};
    if (account > 30) {
        command.currency = 3;
    }
    if (model_one_in(world, 30)) {
        command.currency = (int)model_below(world, MODEL_CURRENCIES);
        command.debit_normal = model_one_in(world, 2);
        command.limit = model_below(world, 2000);
    }
    return command;
}

/* Of any account, also one that is not there; mostly of what its sender has just seen. */
static struct model_command random_update(struct model_world *world)
{
    const int index = model_random_account(world);
    const struct model_account *account = &world->model.books.accounts[index];
    struct model_command command = {.kind = COMMAND_ACCOUNT_UPDATE,
                                    .account = index,
                                    .has_state = !model_one_in(world, 4),
                                    .has_overdraft = model_one_in(world, 3),
                                    .has_if_seq = model_one_in(world, 2),
                                    .unlimited = model_one_in(world, 3),
                                    .limit = model_below(world, 2000),
                                    .if_seq = account->changed_seq};
    command.metadata = account_metadata(world);
    command.tier = model_random_tier(world);
    command.has_state = command.has_state && (command.metadata == 0 || model_one_in(world, 2));
    /* Mostly open, or there would soon be no payments. */
    if (model_one_in(world, 6)) {
        command.state = model_one_in(world, 2) ? ACCOUNT_FROZEN : ACCOUNT_CLOSED;
    }
    if (model_one_in(world, 5)) {
        command.if_seq = model_below(world, world->model.seq + 2);
    }
    return command;
}

static struct model_command random_other(struct model_world *world)
{
    if (model_one_in(world, 3)) {
        /* The last account and the last currency never come to be. */
        return model_account_command(world, (int)model_below(world, MODEL_ORDINARY - 1));
    }
    if (model_one_in(world, 10)) {
        return (struct model_command){.kind = COMMAND_CURRENCY_CREATE,
                                      .currency = (int)model_below(world, MODEL_CURRENCIES - 1),
                                      .scale = model_one_in(world, 5) ? 3 : 2};
    }
    if (world->model.level >= 3 && model_one_in(world, 6)) {
        return model_random_period(world);
    }
    if (model_one_in(world, 3)) {
        return random_update(world);
    }
    return model_one_in(world, 8)
               ? (struct model_command){.kind = COMMAND_LEVEL_RAISE,
                                        .level = model_below(world, world->model.level + 1)}
               : model_random_change(world);
}

struct model_command model_random_command(struct model_world *world)
{
    const uint64_t level = world->operations > OPERATIONS_BELOW_LEVEL_7   ? 7
                           : world->operations > OPERATIONS_BELOW_LEVEL_6 ? 6
                           : world->operations > OPERATIONS_BELOW_LEVEL_5 ? 5
                           : world->operations > OPERATIONS_BELOW_LEVEL_4 ? 4
                           : world->operations > OPERATIONS_BELOW_LEVEL_3 ? 3
                           : world->operations > OPERATIONS_AT_LEVEL_1    ? 2
                                                                          : 1;
    if (level > world->model.level && model_one_in(world, 50)) {
        return (struct model_command){
            .kind = COMMAND_LEVEL_RAISE, .level = level, .sender = MODEL_LOCAL};
    }
    if (world->model.level >= 3 && model_one_in(world, 30)) {
        struct model_command erase = {
            .kind = COMMAND_METADATA_ERASE,
            .sender = MODEL_LOCAL,
            .erase = model_erasure_draw(&world->model, test_random(&world->random))};
        if (model_one_in(world, 4)) {
            model_random_sender(world, &erase);
        }
        return erase;
    }
    if (draws_card(world) && model_one_in(world, 8)) {
        return model_random_card_change(world);
    }
    if (model_one_in(world, 40)) {
        return model_random_rule(world);
    }
    if (!model_one_in(world, 20)) {
        return model_random_payment(world);
    }
    struct model_command command = random_other(world);
    model_random_sender(world, &command);
    if (command.kind >= COMMAND_USER_CREATE && model_one_in(world, 2)) {
        command.sender = MODEL_LOCAL; /* else few would ever be allowed */
        command.sender_key = 0;
    }
    return command;
}

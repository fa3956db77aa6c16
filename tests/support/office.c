#include "tests/support/office.h"

#include "base/check.h"
#include "tests/support/model_world.h"

enum { SECOND_NS = 1000000000, OVERDRAFT = 1500, REFERENCES = 8, TIER_GOLD = MODEL_TIER_EMPTY + 1 };
/* The ids of mandates that the clerk may give are multiples of this. */
enum { CLERKS_IDS = MODEL_USERS / 2 };

static struct command real_of(const struct office *office, struct model_command command)
{
    struct command real;
    command.sender_key = 1;
    model_real_command(&office->model, &command, &real);
    return real;
}

static enum code run(struct office *office, struct model_command command, int64_t time_ns)
{
    struct model_outcome outcome;
    command.sender_key = 1;
    model_run(&office->model, &command, 1, false, 1, time_ns, &outcome);
    model_outcome_free(&outcome);
    return outcome.code;
}

/* ---- the opening ---------------------------------------------------------------------------- */

static struct model_command user_of(int user, uint64_t level)
{
    const uint8_t may = (level >= 3 ? 2 * MAY_TIER - 1 : 0) | (level >= 5 ? MAY_FORCE_PAY : 0);
    const bool is_clerk = user == OFFICE_CLERK;
    return (struct model_command){.kind = COMMAND_USER_CREATE,
                                  .sender = user == OFFICE_BOT ? OFFICE_CLERK : 0,
                                  .change = {.user = user - 1,
                                             .has_role = true,
                                             .role = is_clerk ? ROLE_PAY : ROLE_READ,
                                             .has_accounts = is_clerk,
                                             .accounts = 1U << OFFICE_SELLER | 1U << OFFICE_SHOP,
                                             .may = is_clerk ? may : 0,
                                             .has_key = true,
                                             .key = user}};
}

static struct model_command rule_of(bool is_each, uint64_t level)
{
    const bool is_level_3 = level >= 3;
    const uint32_t others =
        is_each ? 1U << OFFICE_ANNA | 1U << OFFICE_BEN | 1U << OFFICE_BOT : 1U << OFFICE_FRIEND;
    return (struct model_command){
        .kind = COMMAND_RULE_CREATE,
        .grant = {.id = is_each ? OFFICE_RULE_EACH : OFFICE_RULE_TOTAL,
                  .holder = MODEL_NONE,
                  .debit = is_each ? OFFICE_SELLER : MODEL_NONE,
                  .credit = MODEL_NONE,
                  .max = is_each ? 100 : 1500,
                  .per = is_each ? PERIOD_PAYMENT : PERIOD_TOTAL,
                  .restores = is_level_3,
                  .restores_unapproved = level >= 4,
                  .exempt_forced = is_level_3 && is_each,
                  .tier = is_level_3 && is_each ? MODEL_TIER_EMPTY : 0,
                  .approvers = 1U << OFFICE_CLERK | 1U << OFFICE_CLEO | others,
                  .need = is_each ? 2 : 1,
                  .within_seconds = is_each ? 4 : 2}};
}

static struct model_grant payee_rule_of(int id)
{
    const bool is_total = id == OFFICE_RULE_RECEIVED;
    return (struct model_grant){.id = id,
                                .holder = MODEL_NONE,
                                .each_credit = true,
                                .debit = MODEL_NONE,
                                .credit = id == OFFICE_RULE_GOLD ? OFFICE_SELLER : MODEL_PAYS_NAMED,
                                .max = is_total                 ? 4000
                                       : id == OFFICE_RULE_GOLD ? 100
                                                                : 500,
                                .per = is_total ? PERIOD_TOTAL : PERIOD_BALANCE,
                                .restores = is_total,
                                .restores_unapproved = is_total,
                                .tier = id == OFFICE_RULE_GOLD ? TIER_GOLD : 0};
}

static struct model_command opening(int index, uint64_t level)
{
    enum {
        USERS_AT = OFFICE_SHOP + 1,
        RULES_AT = USERS_AT + OFFICE_BOT,
        MANDATES_AT = RULES_AT + 2
    };
    assert(index < OFFICE_OPENING);
    if (index == 0) {
        return (struct model_command){.kind = COMMAND_CURRENCY_CREATE, .scale = 2};
    }
    if (index < USERS_AT) {
        return (struct model_command){
            .kind = COMMAND_ACCOUNT_OPEN, .account = index, .limit = OVERDRAFT};
    }
    if (index < MANDATES_AT) {
        return index < RULES_AT ? user_of(index - USERS_AT + 1, level)
                                : rule_of(index == RULES_AT, level);
    }
    return (struct model_command){
        .kind = COMMAND_MANDATE_CREATE,
        .sender = OFFICE_CLERK,
        .grant = {.id = (index - MANDATES_AT) * CLERKS_IDS,
                  .holder = (index == MANDATES_AT ? OFFICE_FRIEND : OFFICE_BOT) - 1,
                  .debit = OFFICE_SELLER,
                  .credit = MODEL_NONE,
                  .currency = MODEL_NONE}};
}

void office_init(struct office *office, uint32_t level)
{
    office->count = 0;
    model_init(&office->model, OFFICE_PAYMENTS_MAX);
    office->model.level = level;
    for (int i = 0; i < OFFICE_OPENING; i++) {
        const enum code code = run(office, opening(i, level), 0);
        assert(code == CODE_OK);
    }
}

void office_deinit(struct office *office)
{
    model_deinit(&office->model);
}

struct command office_opening(const struct office *office, uint32_t index)
{
    return real_of(office, opening((int)index, office->model.level));
}

/* ---- random requests ------------------------------------------------------------------------ */

/* Each draw uses up a part of *random. */
static uint32_t below(uint64_t *random, uint32_t bound)
{
    const uint32_t drawn = (uint32_t)(*random % bound);
    *random /= bound;
    return drawn;
}

static uint32_t recent(const struct office *office, uint64_t *random, uint32_t reach)
{
    return office->count - below(random, office->count < reach ? office->count : reach);
}

static bool is_active_hold(const struct office *office, uint32_t id)
{
    return model_posted_payment(&office->model, id) != NULL &&
           model_status(&office->model, id) == PAYMENT_HELD;
}

/* The clerk refunds a recent payment, or continues with the newest active hold. */
static void linked_draw(const struct office *office, uint64_t *random, struct model_payment *one)
{
    static const enum field kinds[] = {FIELD_CAPTURE, FIELD_CAPTURE, FIELD_CAPTURE, FIELD_RAISE,
                                       FIELD_RAISE,   FIELD_RAISE,   FIELD_RELEASE};
    uint32_t hold = office->count;
    while (hold > 0 && !is_active_hold(office, hold)) {
        hold--;
    }
    one->original = 1 + recent(office, random, 8);
    one->follows = FIELD_REFUND;
    if (below(random, hold > 0 ? 2 : 8) == 0) {
        one->original = hold > 0 ? 1 + hold : one->original;
        one->follows = kinds[below(random, ARRAY_COUNT(kinds))];
        one->legs[0].amount = 1 + one->legs[0].amount / 5;
        one->keep = one->follows == FIELD_CAPTURE && below(random, 4) != 0;
    }
    uint32_t capture = one->follows == FIELD_REFUND && below(random, 2) == 0 ? office->count : 0;
    while (capture > 0 && office->payments[capture].follows != FIELD_CAPTURE) {
        capture--;
    }
    if (capture > 0) {
        one->all_captures = below(random, 2) == 0;
        one->original = one->all_captures ? office->payments[capture].original : 1 + capture;
        one->legs[0].amount = 1 + one->legs[0].amount / 20;
    }
    one->force = one->follows == FIELD_REFUND && below(random, 3) == 0;
    one->amounts_given = one->follows != FIELD_RELEASE;
    one->legs_count = one->amounts_given ? 1 : 0; /* a refund or capture gives a total */
    if (one->follows == FIELD_RAISE && office->payments[one->original - 1].legs_count > 1) {
        one->legs[one->legs_count++].amount = below(random, 2);
    }
}

static void plain_draw(uint64_t *random, bool by_clerk, struct model_payment *one)
{
    struct model_leg *legs = one->legs;
    legs[0].debit = by_clerk && below(random, 4) != 0 ? OFFICE_SHOP : OFFICE_SELLER;
    legs[0].credit = OFFICE_SELLER + OFFICE_SHOP - legs[0].debit;
    legs[0].currency = MODEL_NONE;
    legs[0].up_to = below(random, 4) == 0;
    one->legs_count = 1 + below(random, 2);
    legs[1] = legs[0];
    legs[1].amount = 13;
    legs[1].up_to = legs[0].up_to && below(random, 2) == 0;
    if (below(random, 4) == 0) {
        one->hold_seconds = 86400;
        one->reference = MODEL_NONE;
        legs[0].amount /= 3;
    }
    if (by_clerk && below(random, 3) == 0) {
        const int64_t bound = 200 * (int64_t)below(random, 5);
        one->conditions_count = 1;
        one->conditions[0] = below(random, 2) == 0
                                 ? (struct condition){.has_min = true, .min = -bound}
                                 : (struct condition){.side = 1, .has_max = true, .max = bound};
    }
}

static int credits_end(const struct office *office)
{
    int end = OFFICE_FIRST_CREDIT;
    while (end < OFFICE_ACCOUNTS - 1 && office->model.books.accounts[end].exists) {
        end++;
    }
    return end;
}

/* Turns some payments into those of level 5. Grants and chains come without a key. */
static void cards_draw(const struct office *office, uint64_t random, int *sender,
                       struct model_payment *one)
{
    if (one->follows == FIELD_CAPTURE) {
        one->force = below(&random, 2) == 0;
        one->legs[0].amount *= one->force ? 4 : 1;
    } else if (one->follows == FIELD_RAISE && below(&random, 2) == 0) {
        one->follows = FIELD_LOWER;
        one->legs_count = 1;
    } else if (one->follows == FIELD_RAISE && office->payments[one->original - 1].use_expiring) {
        one->legs_count = 1;
    } else if (one->follows == FIELD_NONE && below(&random, 8) == 0) {
        const int through = credits_end(office) - 1;
        const u128 amount = one->legs[0].amount;
        const u128 onward = 1 + amount * below(&random, 5) / 4;
        one->legs[0] = (struct model_leg){OFFICE_SELLER, through, MODEL_NONE, amount};
        one->legs[1] = (struct model_leg){through, OFFICE_SHOP, MODEL_NONE, onward};
        one->legs_count = 2;
        one->force = (one->hold_seconds == 0 || office->model.level >= 6) && below(&random, 3) != 0;
        *sender = 0;
    } else if (one->follows == FIELD_NONE && below(&random, 4) != 0) {
        one->legs_count = 1;
        one->legs[0].up_to = false;
        one->force = *sender == OFFICE_CLERK &&
                     (one->hold_seconds == 0 || office->model.level >= 6) && below(&random, 3) == 0;
        one->use_expiring = below(&random, 3) != 0;
        one->legs[0].debit = one->use_expiring ? OFFICE_SELLER : OFFICE_SHOP;
        one->legs[0].credit =
            one->use_expiring ? OFFICE_SHOP : credits_end(office) - 1 - (int)below(&random, 2);
        *sender = one->use_expiring ? *sender : 0;
    }
}

static struct model_command payee_change_draw(const struct office *office, uint64_t *random)
{
    const int id = OFFICE_RULE_BALANCE + (int)below(random, 3);
    const struct model_grant first = payee_rule_of(id);
    if (office->model.rules.by_id[id].seq == 0) {
        return (struct model_command){.kind = COMMAND_RULE_CREATE, .grant = first};
    }
    return (struct model_command){.kind = COMMAND_RULE_UPDATE,
                                  .grant = {.id = id,
                                            .has_max = true,
                                            .max = first.max * (1 + below(random, 6)) / 2,
                                            .has_counts_forced = true,
                                            .counts_forced = below(random, 2) == 0}};
}

/* A balance rule nets the second leg only if the payment needs no approval. */
static void return_leg_add(struct model_payment *one)
{
    const struct model_leg first = one->legs[0];
    one->legs[1] = (struct model_leg){first.credit, first.debit, MODEL_NONE, first.amount};
}

static struct model_command card_change_draw(const struct office *office, uint64_t *random,
                                             int64_t time_ns)
{
    if (below(random, 2) == 0) {
        const bool is_each = below(random, 2) == 0;
        return (struct model_command){
            .kind = COMMAND_RULE_UPDATE,
            .grant = {.id = is_each ? OFFICE_RULE_EACH : OFFICE_RULE_TOTAL,
                      .has_max = true,
                      .max = is_each ? 100 + 20 * below(random, 2) : 1000 * below(random, 6),
                      .has_counts_forced = true,
                      .counts_forced = below(random, 2) == 0}};
    }
    return (struct model_command){.kind = COMMAND_ACCOUNT_OPEN,
                                  .account = credits_end(office),
                                  .credit = {time_ns + (int64_t)(1 + below(random, 8)) * SECOND_NS,
                                             OFFICE_SELLER, MODEL_PAYS_ANY, OFFICE_SHOP}};
}

static uint32_t payment_draw(struct office *office, uint64_t *random, int64_t time_ns)
{
    static const int senders[] = {OFFICE_CLERK, OFFICE_CLERK, OFFICE_CLERK, OFFICE_FRIEND,
                                  OFFICE_BOT};
    static const u128 amounts[] = {7, 100, 101, 150, 300, 700};
    const uint64_t more_random = *random * UINT64_C(0x9e3779b97f4a7c15) >> 32;
    const uint32_t id = office->count + 1;
    assert(id < OFFICE_PAYMENTS_MAX);
    struct model_payment *one = &office->payments[id];
    office->senders[id] = senders[below(random, ARRAY_COUNT(senders))];
    *one = (struct model_payment){.id = id};
    one->legs[0].amount = amounts[below(random, ARRAY_COUNT(amounts))];
    one->reference = below(random, 4) == 0 ? (int)below(random, REFERENCES) - 1 : MODEL_NONE;
    one->valid_until_ns = below(random, 6) == 0 ? time_ns + SECOND_NS : 0;
    const bool by_clerk = office->senders[id] == OFFICE_CLERK;
    if (by_clerk && office->count > 0 && below(random, 2) == 0) {
        linked_draw(office, random, one);
    } else {
        plain_draw(random, by_clerk, one);
    }
    if (office->model.level >= 5) {
        cards_draw(office, more_random, &office->senders[id], one);
    }
    if (office->model.level >= 7 && one->follows == FIELD_NONE && one->legs_count == 2 &&
        office->senders[id] == OFFICE_CLERK) {
        return_leg_add(one);
    }
    one->short_form = one->legs_count == 1;
    return ++office->count;
}

struct command office_draw(struct office *office, uint64_t random, int64_t time_ns)
{
    const uint32_t what = below(&random, 100);
    const int user = OFFICE_CLERK + (int)below(&random, OFFICE_BOT);
    const bool frozen = below(&random, 6) == 0;
    struct model_command command = {.kind = COMMAND_PAYMENT, .sender = user};
    if (what < 20 || office->count == 0) {
        const uint32_t id = what < 16 || office->count == 0 ? payment_draw(office, &random, time_ns)
                                                            : recent(office, &random, 8);
        command.sender = office->senders[id];
        command.payment = &office->payments[id];
    } else if (what < 30) {
        command = (struct model_command){
            .kind = COMMAND_USER_UPDATE,
            .change = {.user = user - 1, .has_frozen = true, .frozen = frozen}};
    } else if (what >= 97 && office->model.level >= 5) {
        command = card_change_draw(office, &random, time_ns);
    } else if (what >= 93 && office->model.level >= 7) {
        command = payee_change_draw(office, &random);
    } else if (what < 35) {
        const int tier = frozen ? TIER_GOLD : MODEL_TIER_EMPTY;
        command = (struct model_command){.kind = COMMAND_ACCOUNT_UPDATE,
                                         .sender = OFFICE_CLERK,
                                         .account = 1 + user % 2,
                                         .has_state = what > 30,
                                         .state = frozen ? ACCOUNT_FROZEN : ACCOUNT_OPEN,
                                         .tier = what == 30 ? tier : 0};
    } else {
        command.payment = &office->payments[recent(office, &random, 3)];
        command.step = what < 39 ? STEP_REJECT : STEP_APPROVE;
    }
    return real_of(office, command);
}

/* ---- what the model makes of them ----------------------------------------------------------- */

uint32_t office_id(const struct office *office, const struct uuid *id)
{
    const uint32_t number = (uint32_t)(id->bytes[14] << 8 | id->bytes[15]) - 1;
    assert(number >= 1 && number <= office->count);
    return number;
}

uint32_t office_count(const struct office *office, enum payment_status status)
{
    uint32_t count = 0;
    for (uint32_t id = 1; id <= office->count; id++) {
        count += office->model.records[id].outcome.wait.status == status ? 1 : 0;
    }
    return count;
}

/* The log refers to a user or account by number, and a client by name. */
static int index_of(const struct ref *ref, const char *(*name_of)(int), int first)
{
    int index = ref->number == 0 ? first : first + (int)ref->number - 1;
    while (ref->number == 0 && !text_equal(ref->text, text_of(name_of(index)))) {
        index++;
    }
    return index;
}

enum code office_run(struct office *office, const struct command *command, int64_t time_ns,
                     bool *recorded)
{
    struct model_command same = {.kind = command->kind, .sender = (int)command->sender.user};
    if (model_is_own(command)) {
        *recorded = true;
        return model_run_own(&office->model, &command->payment, 1, time_ns);
    }
    if (command->kind == COMMAND_ACCOUNT_OPEN) {
        const struct account_open *open = &command->account_open;
        same.account = index_of(&(struct ref){.text = open->id}, model_account_name, 0);
        same.credit =
            (struct model_credit){open->expires_at_ns, OFFICE_SELLER, MODEL_PAYS_ANY, OFFICE_SHOP};
    } else if (command->kind == COMMAND_RULE_CREATE) {
        same.grant = payee_rule_of(
            index_of(&(struct ref){.text = command->rule_create.id}, model_rule_name, 0));
    } else if (command->kind == COMMAND_RULE_UPDATE) {
        const int id = index_of(&(struct ref){.text = command->rule_update.id}, model_rule_name, 0);
        same.grant = model_grant_update(id, command);
    } else if (command->kind == COMMAND_USER_UPDATE) {
        same.change.user = index_of(&command->user_update.user, model_user_name, 0);
        same.change.has_frozen = true;
        same.change.frozen = command->user_update.frozen;
    } else if (command->kind == COMMAND_ACCOUNT_UPDATE) {
        const struct account_update *update = &command->account_update;
        same.account = index_of(&update->account, model_account_name, OFFICE_SELLER);
        same.has_state = update->has_state;
        same.state = update->state;
        same.tier = update->has_tier ? model_tier_of(update->tier) : 0;
    } else {
        same.payment = &office->payments[office_id(office, &command->payment.id)];
        same.step = command->payment.step;
    }
    const uint64_t seq = office->model.seq;
    const enum code code = run(office, same, time_ns);
    *recorded = office->model.seq != seq;
    return code;
}

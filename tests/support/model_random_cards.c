/*
 * Random commands of levels 5 and 6, among a few accounts of the first currency so that they meet:
 * expiring credit, purchases, holds and all that can follow them, and limits that change.
 */
#include "tests/support/model_world.h"

#include "base/check.h"
#include "tests/support/check.h"

#define SECOND_NS         INT64_C(1000000000)
#define GRID_NS           (4 * SECOND_NS)
#define PICK(world, list) ((list)[model_below(world, ARRAY_COUNT(list))])

/* By model_account_command, 3 and 15 have no overdraft limit, 21 has one, and 9 is debit-normal. */
enum { FUNDER = 15, MOSTLY_EMPTY = 30 };
static const int mains[] = {0, 0, 0, 6, 21};
static const int payees[] = {3, 3, 3, 12, 12, 9, 6};
static const int receivers[] = {18, 18, 12, 6, 9, MOSTLY_EMPTY, MOSTLY_EMPTY};

struct model_command model_card_user(int user)
{
    const uint64_t customers = 1U << 0 | 1U << 6 | 1U << 21;
    const uint64_t shops = 1U << 3 | 1U << 12;
    const struct model_change users[MODEL_CARD_USERS] = {
        {.accounts = UINT64_MAX, .may = UINT8_MAX},
        {.accounts = UINT64_MAX, .may = MAY_FORCE_PAY - 1},
        {.accounts = shops, .may = MAY_FORCE | MAY_FORCE_PAY | MAY_EXPIRE},
        {.accounts = customers, .may = MAY_FORCE_PAY},
        {.accounts = 1U << 3},
        {.accounts = 1U << 0 | 1U << 3 | 1U << FUNDER | 1U << 18 | (uint64_t)15 << MODEL_ORDINARY,
         .may = MAY_FORCE_PAY | MAY_EXPIRE}};
    struct model_command command = {
        .kind = COMMAND_USER_CREATE, .sender = MODEL_LOCAL, .change = users[user]};
    command.change.user = command.change.key = user;
    command.change.has_role = command.change.has_accounts = command.change.has_key = true;
    command.change.role = user == 4 ? ROLE_READ : ROLE_PAY;
    return command;
}

static void sender_draw(struct model_world *world, struct model_command *command)
{
    const int user = (int)model_below(world, MODEL_CARD_USERS + 4);
    command->sender = MODEL_LOCAL;
    if (user < MODEL_CARD_USERS && world->model.users.users[user].keys_count > 0) {
        command->sender = user + 1;
        command->sender_key = world->model.users.users[user].keys[0].number;
    }
}

/* Mostly one that has not expired. It may not exist. */
static int credit_draw(struct model_world *world)
{
    int index = 0;
    for (uint64_t tries = model_one_in(world, 5) ? 2 : 30; tries > 0; tries--) {
        index = MODEL_ORDINARY + (int)model_below(world, MODEL_ACCOUNTS - MODEL_ORDINARY);
        const struct model_account *account = &world->model.books.accounts[index];
        if (account->exists && (tries <= 2 || !model_is_expired(account, world->leader.now_ns))) {
            break;
        }
    }
    return index;
}

/* On a coarse grid, so that accounts expire together. Some times are past. */
static int64_t expiry_draw(struct model_world *world)
{
    return (world->leader.now_ns / GRID_NS + (int64_t)model_below(world, 10)) * GRID_NS + 1;
}

static struct model_command open_draw(struct model_world *world)
{
    static const int patterns[] = {MODEL_PAYS_ANY, MODEL_PAYS_ANY, MODEL_PAYS_NAMED, 3};
    struct model_command command = {.kind = COMMAND_ACCOUNT_OPEN, .account = MODEL_ORDINARY};
    while (command.account + 1 < MODEL_ACCOUNTS &&
           world->model.books.accounts[command.account].exists) {
        command.account++;
    }
    command.credit.main = PICK(world, mains);
    command.credit.pays = PICK(world, patterns);
    command.credit.expires_to = PICK(world, receivers);
    command.credit.expires_ns = expiry_draw(world);
    if (model_one_in(world, 4)) { /* a retry, or a near miss */
        const struct model_credit other = command.credit;
        command.account = credit_draw(world);
        const struct model_account *account = &world->model.books.accounts[command.account];
        command.credit = account->exists ? account->credit : other;
        command.credit.expires_ns = account->exists ? account->expires_first_ns : other.expires_ns;
        command.credit.pays = model_one_in(world, 4) ? other.pays : command.credit.pays;
    }
    switch (model_below(world, 24)) {
    case 0:
        command.credit.main = (int)model_below(world, MODEL_ACCOUNTS);
        break;
    case 1:
        command.credit.expires_to = (int)model_below(world, MODEL_ACCOUNTS);
        break;
    case 2:
        command.debit_normal = true;
        break;
    case 3:
        command.limit = 5;
        break;
    case 4:
        command.tier = MODEL_TIER_LAST;
        break;
    default:
        break;
    }
    return command;
}

static struct model_command update_draw(struct model_world *world)
{
    struct model_command command = {.kind = COMMAND_ACCOUNT_UPDATE};
    const uint64_t whose = model_below(world, 8);
    command.account = whose < 3   ? credit_draw(world)
                      : whose < 6 ? PICK(world, mains)
                      : whose < 7 ? PICK(world, payees)
                                  : MOSTLY_EMPTY;
    command.has_if_seq = model_one_in(world, 4);
    command.if_seq =
        world->model.books.accounts[command.account].changed_seq - model_below(world, 2);
    command.if_seq = command.if_seq < SEQ_MAX ? command.if_seq : 0;
    if (model_one_in(world, whose < 3 ? 2 : 30)) {
        command.credit.expires_ns = expiry_draw(world);
    } else if (model_one_in(world, 4)) {
        command.tier = 1 + (int)model_below(world, MODEL_TIER_LAST);
    } else if (model_one_in(world, 20)) {
        command.has_overdraft = true;
        command.limit = model_below(world, 2) * 200;
    } else {
        command.has_state = true;
        command.state = model_one_in(world, whose == 7 ? 2 : 8) ? ACCOUNT_CLOSED
                        : model_one_in(world, 5)                ? ACCOUNT_FROZEN
                                                                : ACCOUNT_OPEN;
    }
    return command;
}

/* ---- limits --------------------------------------------------------------------------------- */

static struct model_command limit_draw(struct model_world *world)
{
    struct model_command command = model_random_rule(world);
    struct model_grant *grant = &command.grant;
    const bool is_new = grant->id >= world->model.rules.ids_end;
    if (is_new && !grant->each_credit &&
        (command.kind == COMMAND_RULE_CREATE || command.kind == COMMAND_MANDATE_CREATE)) {
        grant->debit = model_one_in(world, 6) ? credit_draw(world) : PICK(world, mains);
        grant->credit = model_one_in(world, 4) ? PICK(world, payees) : MODEL_NONE;
        grant->currency = grant->currency == MODEL_NONE ? MODEL_NONE : 0;
        grant->max += grant->per == PERIOD_PAYMENT && grant->currency == 0 ? 150 : 0;
        grant->holder = grant->holder == MODEL_NONE ? MODEL_NONE : model_one_in(world, 2) ? 4 : 2;
    }
    if (model_one_in(world, 2)) {
        command.sender = MODEL_LOCAL;
        command.sender_key = 0;
    }
    return command;
}

static struct model_command limit_update_draw(struct model_world *world)
{
    const struct model_rules *rules = &world->model.rules;
    const int id = rules->standing_count > 0 && !model_one_in(world, 10)
                       ? rules->standing[model_below(world, (uint64_t)rules->standing_count)]
                       : (int)model_below(world, (uint64_t)rules->ids_end + 1) % MODEL_RULES;
    const struct model_rule *rule = &rules->by_id[id];
    const bool is_rule = (rule->grant.holder == MODEL_NONE) != model_one_in(world, 20);
    struct model_command command = {.kind = is_rule ? COMMAND_RULE_UPDATE : COMMAND_MANDATE_UPDATE,
                                    .grant.id = id};
    struct model_grant *grant = &command.grant;
    grant->has_max = !model_one_in(world, 4);
    grant->max = model_one_in(world, 3) ? rule->grant.max / (1 + model_below(world, 3))
                                        : rule->first.max + model_below(world, 2000);
    if (rule->grant.per == PERIOD_BALANCE) {
        grant->max = model_random_balance_max(world, &rule->grant);
    }
    grant->has_counts_forced = is_rule && model_one_in(world, 3);
    grant->counts_forced = model_one_in(world, 2);
    grant->until_ns = !is_rule && model_one_in(world, 4) ? expiry_draw(world) : 0;
    grant->has_if_seq = model_one_in(world, 2);
    grant->if_seq = model_one_in(world, 4) ? rule->seq : rule->changed_seq;
    sender_draw(world, &command);
    if (rule->lender != 0 && model_one_in(world, 2)) {
        command.sender = rule->lender;
        command.sender_key = 1;
    }
    return command;
}

/* ---- payments ------------------------------------------------------------------------------- */

static struct model_leg leg_of(int debit, int credit, u128 amount)
{
    return (struct model_leg){debit, credit, MODEL_NONE, amount};
}

static void first_draw(struct model_world *world, struct model_payment *payment)
{
    const uint64_t what = model_below(world, 20);
    struct model_leg *leg = &payment->legs[0];
    const int main = PICK(world, mains);
    *leg = leg_of(main, PICK(world, payees), 1 + model_below(world, 300));
    payment->legs_count = 1;
    payment->use_expiring = what >= 9;
    payment->force = model_one_in(world, 8);
    if (what < 3) { /* a grant */
        *leg = leg_of(FUNDER, credit_draw(world), 1 + model_below(world, 600));
    } else if (what < 5) { /* cash */
        *leg = leg_of(FUNDER, main, 1 + model_below(world, 1200));
    } else if (what == 5) {
        leg->debit = credit_draw(world);
        leg->up_to = !payment->force && model_one_in(world, 4);
    } else if (what < 8) { /* several sources */
        payment->legs[1] = *leg;
        payment->legs[1].debit = model_one_in(world, 4) ? credit_draw(world) : PICK(world, mains);
        payment->legs[2] = leg_of(FUNDER, leg->credit, 1 + model_below(world, 50));
        payment->legs_count = 2 + (uint32_t)model_below(world, 2);
    } else if (what == 8 && !model_one_in(world, 4)) { /* a chain through an expiring account */
        const int through = credit_draw(world);
        payment->legs[1] = leg_of(through, leg->credit, 1 + model_below(world, 300));
        leg->credit = through;
        payment->legs_count = 2;
        payment->force = model_one_in(world, 2);
    } else if (model_one_in(world, 20)) {
        *(model_one_in(world, 2) ? &leg->credit : &leg->debit) =
            (int)model_below(world, MODEL_ACCOUNTS);
    } else if (model_one_in(world, 20)) {
        leg->currency = (int)model_below(world, 2);
    } else if (model_one_in(world, 20)) {
        payment->conditions_count = 1;
        payment->conditions[0] =
            (struct condition){.side = (uint8_t)model_below(world, 2), .has_min = true, .min = 100};
    }
    if ((!payment->force || world->model.level >= 6) && model_one_in(world, what < 5 ? 10 : 2)) {
        payment->hold_seconds = 1 + model_below(world, 20);
    }
    payment->short_form = payment->legs_count == 1;
}

/* A recent payment that the follower fits, if a short search finds one. */
static const struct model_posted *original_draw(struct model_world *world,
                                                const struct model_payment *payment)
{
    const struct model *model = &world->model;
    const bool wants_hold = payment->follows != FIELD_REFUND || payment->all_captures;
    const bool may_have_ended =
        payment->all_captures || model_one_in(world, payment->force ? 2 : 20);
    const struct model_posted *posted = NULL;
    for (int tries = 0; tries < 30; tries++) {
        const uint64_t reach = model_one_in(world, 3) ? 300 : 25;
        posted =
            &model->list[model->list_count - 1 -
                         model_below(world, reach < model->list_count ? reach : model->list_count)];
        if (wants_hold ? posted->ends_ns != 0 &&
                             (may_have_ended || model_status(model, posted->id) == PAYMENT_HELD)
                       : posted->ends_ns == 0 && model_follower_posts(posted->follows)) {
            break;
        }
    }
    return posted;
}

static void amounts_draw(struct model_world *world, const struct model_posted *original,
                         struct model_payment *payment)
{
    struct model_leg left[LEGS_MAX];
    model_left(&world->model, original, original->newest, left);
    const bool adds =
        payment->follows == FIELD_RAISE || (payment->follows == FIELD_CAPTURE && payment->force);
    payment->short_form = !model_one_in(world, 4);
    payment->legs_count = payment->short_form ? 1 : original->legs_count;
    u128 all = 0;
    for (uint32_t i = 0; i < original->legs_count; i++) {
        all += left[i].amount;
    }
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        const u128 most = (payment->short_form ? all : left[i].amount) % 10000;
        const u128 amount =
            model_one_in(world, 6) ? most : model_below(world, (uint64_t)most / 2 + 3);
        payment->legs[i].amount =
            amount + (adds && model_one_in(world, 2) ? model_below(world, 200) : 0);
    }
    payment->legs[0].amount += payment->legs[0].amount == 0 ? 1 : 0; /* not all may be zero */
    if (adds && model_one_in(world, 200)) {
        payment->legs[0].amount = AMOUNT_LIMIT - 1;
    }
}

static void follower_draw(struct model_world *world, struct model_payment *payment)
{
    static const enum field kinds[] = {FIELD_REFUND,  FIELD_REFUND,  FIELD_REFUND,  FIELD_CAPTURE,
                                       FIELD_CAPTURE, FIELD_CAPTURE, FIELD_CAPTURE, FIELD_RAISE,
                                       FIELD_RAISE,   FIELD_RAISE,   FIELD_LOWER,   FIELD_LOWER,
                                       FIELD_LOWER,   FIELD_RELEASE};
    const enum field follows = payment->follows = PICK(world, kinds);
    payment->force = (follows == FIELD_REFUND || follows == FIELD_CAPTURE ||
                      (follows == FIELD_RAISE && world->model.level >= 6)) &&
                     model_one_in(world, 3);
    payment->all_captures = follows == FIELD_REFUND && model_one_in(world, 4);
    const struct model_posted *original = original_draw(world, payment);
    payment->original = original->id + 1;
    payment->amounts_given = follows == FIELD_LOWER ||
                             (follows == FIELD_CAPTURE && payment->force) ||
                             (follows != FIELD_RELEASE && !model_one_in(world, 5));
    if (payment->amounts_given) {
        amounts_draw(world, original, payment);
    }
    payment->keep = follows == FIELD_CAPTURE && payment->amounts_given && model_one_in(world, 2);
    if (follows == FIELD_RAISE && (!payment->amounts_given || model_one_in(world, 4))) {
        payment->extend_seconds = 1 + model_below(world, 20);
    }
}

struct model_command model_random_card_payment(struct model_world *world)
{
    struct model_command command = {.kind = COMMAND_PAYMENT, .payment = model_payment_new(world)};
    struct model_payment *payment = command.payment;
    payment->id = world->next_id++;
    assert_true(payment->id < world->ids_max);
    world->payments[payment->id] = payment;
    payment->reference = model_one_in(world, 20) ? (int)model_below(world, 60) : MODEL_NONE;
    const bool follows = world->model.list_count > 0 && model_one_in(world, 2);
    if (!follows && world->model.level >= 7 && model_one_in(world, 5)) {
        model_random_passage(world, payment);
    } else {
        (follows ? follower_draw : first_draw)(world, payment);
    }
    sender_draw(world, &command);
    return command;
}

/* ---- atomic batches whose items follow each other ------------------------------------------- */

void model_random_card_chain(struct model_world *world, struct model_command *chain, uint32_t count)
{
    static const enum field kinds[] = {FIELD_CAPTURE, FIELD_CAPTURE, FIELD_CAPTURE,
                                       FIELD_RAISE,   FIELD_LOWER,   FIELD_RELEASE};
    chain[0] = model_random_card_payment(world);
    for (uint32_t i = 1; i < count; i++) {
        const struct model_payment *before = chain[model_below(world, i)].payment;
        const bool is_hold = before->hold_seconds != 0;
        const bool has_posted = !is_hold && model_follower_posts(before->follows);
        const bool is_original = before->follows == FIELD_NONE || before->follows == FIELD_CAPTURE;
        chain[i] = model_random_card_payment(world);
        struct model_payment *next = chain[i].payment;
        *next = (struct model_payment){.id = next->id,
                                       .reference = MODEL_NONE,
                                       .follows = has_posted ? FIELD_REFUND : PICK(world, kinds),
                                       .original = is_original ? before->id + 1 : before->original};
        if (next->follows == FIELD_RAISE || next->follows == FIELD_LOWER ||
            (next->follows != FIELD_RELEASE && model_one_in(world, 2))) {
            next->amounts_given = next->short_form = true;
            next->legs_count = 1;
            next->legs[0].amount = 1 + model_below(world, 40);
        }
    }
}

/* ---- settings ------------------------------------------------------------------------------- */

/* Closes up to the end of some credit, or 1 ns beside it. */
struct model_command model_random_card_period(struct model_world *world)
{
    const int64_t end_ns = world->leader.now_ns / GRID_NS * GRID_NS + 1;
    struct model_command command = {.kind = COMMAND_PERIOD_SET};
    command.period.has_closed_before = !model_one_in(world, 4);
    command.period.closed_before_ns = end_ns - 1 + (int64_t)model_below(world, 3);
    command.period.has_date_expiries = model_one_in(world, 3);
    command.period.date_expiries = !model_one_in(world, 4);
    sender_draw(world, &command);
    return command;
}

/* Two parents set the rates of delegates, and an administrator changes what those parents may. */
static struct model_command rate_draw(struct model_world *world)
{
    const int parent = (int)model_below(world, 2);
    const int user = MODEL_CARD_USERS + (int)model_below(world, MODEL_USERS - MODEL_CARD_USERS);
    struct model_command command = {.kind = COMMAND_USER_UPDATE, .sender = MODEL_LOCAL};
    struct model_change *change = &command.change;
    change->has_rate = true;
    change->rate = model_below(world, 4);
    if (model_one_in(world, 4) || !world->model.users.users[parent].exists) {
        change->user = parent;
        change->has_may = true;
        change->may = model_card_user(parent).change.may | (model_one_in(world, 4) ? 0 : MAY_RATE);
        return command;
    }
    command.sender = parent + 1;
    command.sender_key = 1;
    change->user = model_one_in(world, 10) ? parent : user;
    command.kind =
        world->model.users.users[change->user].exists ? COMMAND_USER_UPDATE : COMMAND_USER_CREATE;
    change->has_role = command.kind == COMMAND_USER_CREATE || model_one_in(world, 10);
    change->has_frozen = model_one_in(world, 6);
    return command;
}

struct model_command model_random_card_limit(struct model_world *world)
{
    return model_one_in(world, 2) ? limit_draw(world) : limit_update_draw(world);
}

struct model_command model_random_card_change(struct model_world *world)
{
    if (world->model.level >= 6 && model_one_in(world, 4)) {
        return model_one_in(world, 4) ? model_random_card_period(world) : rate_draw(world);
    }
    const uint64_t what = model_below(world, 20);
    if (what < 8) {
        return what < 4 ? limit_draw(world) : limit_update_draw(world);
    }
    struct model_command command = what < 11 ? open_draw(world) : update_draw(world);
    sender_draw(world, &command);
    return command;
}

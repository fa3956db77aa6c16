/* What the office asks for, and what must come of it. */
#include "tests/support/model_office.h"

#include "base/check.h"
#include "ledger/model/rule.h"

#include <string.h>

#define SECOND_NS ((int64_t)1000000000)

static const char *const accounts[] = {"", "seller", "shop"};
static const char *const users[] = {"", "clerk", "anna", "ben", "cleo", "friend", "clerk:bot"};
static const char *const references[] = {"", "a", "b", "c", "d", "e", "f", "g"};

static const struct {
    const char *id, *debit;
    enum period per;
    int64_t max;
    uint32_t need, seconds;
    bool names[OFFICE_BOT + 1];
} rules[OFFICE_RULES] = {{"each",
                          "seller",
                          PERIOD_PAYMENT,
                          100,
                          2,
                          4,
                          {[OFFICE_CLERK] = true,
                           [OFFICE_ANNA] = true,
                           [OFFICE_BEN] = true,
                           [OFFICE_CLEO] = true,
                           [OFFICE_BOT] = true}},
                         {"total",
                          "*",
                          PERIOD_TOTAL,
                          1500,
                          1,
                          2,
                          {[OFFICE_CLERK] = true, [OFFICE_CLEO] = true, [OFFICE_FRIEND] = true}}};

static uint32_t other(uint32_t account)
{
    return account == OFFICE_SELLER ? OFFICE_SHOP : OFFICE_SELLER;
}

struct uuid office_id(uint32_t number)
{
    struct uuid id = {{0x0f}};
    put_u64(id.bytes + 8, number);
    return id;
}

struct office_payment *office_payment(struct office *office, const struct uuid *id)
{
    const uint64_t number = get_u64(id->bytes + 8);
    assert(number >= 1 && number <= office->count);
    return &office->payments[number];
}

/* Posted, or it may still be. */
static bool stands(const struct office_payment *one)
{
    return one->known && one->code == CODE_OK;
}

static bool is_active_hold(const struct office_payment *one)
{
    return stands(one) && one->kind == KIND_HOLD && !one->ended;
}

/* ---- what is asked for ---------------------------------------------------------------------- */

static struct command user_of(uint32_t user, bool is_level_3)
{
    struct command command = {.kind = COMMAND_USER_CREATE,
                              .user_create = {.id = text_of(users[user]),
                                              .has_role = true,
                                              .role = user == OFFICE_CLERK ? ROLE_PAY : ROLE_READ,
                                              .has_fingerprint = true,
                                              .fingerprint = digest_of(&user, sizeof(user))}};
    if (user == OFFICE_CLERK) {
        command.user_create.accounts = (struct patterns){2, {TEXT("seller"), TEXT("shop")}};
        command.user_create.may = is_level_3 ? 2 * MAY_TIER - 1 : 0;
    } else if (user == OFFICE_BOT) {
        command.sender = (struct sender){OFFICE_CLERK, 1};
    }
    return command;
}

static struct command rule_of(uint32_t i, bool is_level_3)
{
    struct command command = {.kind = COMMAND_RULE_CREATE,
                              .rule_create = {.id = text_of(rules[i].id),
                                              .debit = text_of(rules[i].debit),
                                              .currency = {.text = TEXT("EUR")},
                                              .max = (u128)rules[i].max,
                                              .has_max = true,
                                              .per = (uint8_t)rules[i].per,
                                              .restores = is_level_3,
                                              .exempt_forced = is_level_3 && i == 0,
                                              .has_tier = is_level_3 && i == 0,
                                              .has_need = true,
                                              .need = rules[i].need,
                                              .has_within_seconds = true,
                                              .within_seconds = rules[i].seconds}};
    struct patterns *approvers = &command.rule_create.approvers;
    for (uint32_t user = OFFICE_CLERK; user <= OFFICE_BOT; user++) {
        if (rules[i].names[user]) {
            approvers->list[approvers->count++] = text_of(users[user]);
        }
    }
    return command;
}

struct command office_opening(uint32_t index, uint32_t level)
{
    enum {
        USERS_AT = OFFICE_SHOP + 1,
        RULES_AT = USERS_AT + OFFICE_BOT,
        MANDATES_AT = RULES_AT + OFFICE_RULES
    };
    assert(index < OFFICE_OPENING);
    if (index == 0) {
        return (struct command){.kind = COMMAND_CURRENCY_CREATE,
                                .currency_create = {TEXT("EUR"), 2}};
    }
    if (index < USERS_AT) {
        return (struct command){.kind = COMMAND_ACCOUNT_OPEN,
                                .account_open = {.id = text_of(accounts[index]),
                                                 .currency = {.text = TEXT("EUR")},
                                                 .overdraft = {.limit = OFFICE_OVERDRAFT}}};
    }
    if (index < MANDATES_AT) {
        return index < RULES_AT ? user_of(index - USERS_AT + 1, level >= 3)
                                : rule_of(index - RULES_AT, level >= 3);
    }
    const bool first = index == MANDATES_AT;
    return (struct command){
        .kind = COMMAND_MANDATE_CREATE,
        .sender = {OFFICE_CLERK, 1},
        .rule_create = {.id = text_of(first ? "clerk:1" : "clerk:2"),
                        .debit = TEXT("seller"),
                        .holder = {.text = text_of(users[first ? OFFICE_FRIEND : OFFICE_BOT])}}};
}

static uint32_t below(uint64_t *random, uint32_t bound)
{
    const uint32_t drawn = (uint32_t)(*random % bound);
    *random /= bound;
    return drawn;
}

static struct command payment_of(const struct office *office, uint32_t number)
{
    const struct office_payment *one = &office->payments[number];
    const bool by_total = one->kind == KIND_REFUND || one->kind == KIND_CAPTURE;
    struct command command = {.kind = COMMAND_PAYMENT,
                              .sender = {one->sender, 1},
                              .payment = {.id = office_id(number),
                                          .kind = (uint8_t)one->kind,
                                          .original = office_id(one->original),
                                          .has_amounts = one->kind != KIND_RELEASE,
                                          .has_reference = one->reference != 0,
                                          .reference = text_of(references[one->reference]),
                                          .has_valid_until = one->valid_until_ns != 0,
                                          .valid_until_ns = one->valid_until_ns,
                                          .hold_seconds = one->kind == KIND_HOLD ? 86400 : 0}};
    struct payment *payment = &command.payment;
    payment->legs_count = one->kind == KIND_RELEASE ? 0 : by_total ? 1 : one->legs_count;
    payment->short_form = payment->legs_count == 1;
    payment->keep = one->keep;
    payment->force = one->force;
    payment->all_captures = one->all_captures;
    payment->up_to = one->up_to[0] || one->up_to[1];
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        payment->legs[i] = (struct leg){.debit = {.text = text_of(accounts[one->from])},
                                        .credit = {.text = text_of(accounts[other(one->from)])},
                                        .up_to = one->up_to[i],
                                        .amount = (u128)one->asked[i]};
    }
    payment->has_conditions = one->condition != FIELD_NONE;
    payment->conditions_count = payment->has_conditions ? 1 : 0;
    payment->conditions[0] =
        one->condition == FIELD_MIN
            ? (struct condition){.has_min = true, .min = one->bound}
            : (struct condition){.side = 1, .has_max = true, .max = one->bound};
    return command;
}

static uint32_t recent(const struct office *office, uint64_t *random, uint32_t reach)
{
    return office->count - below(random, office->count < reach ? office->count : reach);
}

/* The clerk refunds a recent payment, or goes on with the newest active hold. */
static void follower_draw(const struct office *office, uint64_t *random, struct office_payment *one)
{
    static const enum payment_kind kinds[] = {KIND_CAPTURE, KIND_CAPTURE, KIND_CAPTURE, KIND_RAISE,
                                              KIND_RAISE,   KIND_RAISE,   KIND_RELEASE};
    uint32_t hold = office->count;
    while (hold > 0 && !is_active_hold(&office->payments[hold])) {
        hold--;
    }
    one->original = recent(office, random, 8);
    one->kind = KIND_REFUND;
    if (below(random, hold > 0 ? 2 : 8) == 0) {
        one->original = hold > 0 ? hold : one->original;
        one->kind = kinds[below(random, ARRAY_COUNT(kinds))];
        one->asked[0] = 1 + one->asked[0] / 5;
        one->keep = one->kind == KIND_CAPTURE && below(random, 4) != 0;
    }
    uint32_t capture = one->kind == KIND_REFUND && below(random, 2) == 0 ? office->count : 0;
    while (capture > 0 && office->payments[capture].kind != KIND_CAPTURE) {
        capture--;
    }
    if (capture > 0) {
        one->all_captures = below(random, 2) == 0;
        one->original = one->all_captures ? office->payments[capture].original : capture;
        one->asked[0] = 1 + one->asked[0] / 20;
    }
    one->force = one->kind == KIND_REFUND && below(random, 3) == 0;
    const struct office_payment *original = &office->payments[one->original];
    one->from = one->kind == KIND_REFUND ? other(original->from) : original->from;
    one->legs_count = original->legs_count;
    one->asked[1] = one->kind == KIND_RAISE && one->legs_count > 1 ? below(random, 2) : 0;
}

static void extras_draw(uint64_t *random, struct office_payment *one)
{
    one->legs_count = 1 + below(random, OFFICE_LEGS);
    one->asked[1] = one->legs_count > 1 ? 13 : 0;
    one->up_to[0] = below(random, 4) == 0;
    one->up_to[1] = one->up_to[0] && one->legs_count > 1 && below(random, 2) == 0;
    if (below(random, 4) == 0) {
        one->kind = KIND_HOLD;
        one->asked[0] /= 3;
        one->reference = 0;
    }
    if (one->sender == OFFICE_CLERK && below(random, 3) == 0) {
        one->condition = below(random, 2) == 0 ? FIELD_MIN : FIELD_MAX;
        one->bound = (one->condition == FIELD_MIN ? -200 : 200) * (int64_t)below(random, 5);
    }
}

static struct command payment_draw(struct office *office, uint64_t *random, int64_t time_ns)
{
    static const uint32_t senders[] = {OFFICE_CLERK, OFFICE_CLERK, OFFICE_CLERK, OFFICE_FRIEND,
                                       OFFICE_BOT};
    static const int64_t amounts[] = {7, 100, 101, 150, 300, 700};
    struct office_payment one = {.sender = senders[below(random, ARRAY_COUNT(senders))],
                                 .from = OFFICE_SELLER};
    one.asked[0] = amounts[below(random, ARRAY_COUNT(amounts))];
    one.reference = below(random, 4) == 0 ? below(random, ARRAY_COUNT(references)) : 0;
    one.valid_until_ns = below(random, 6) == 0 ? time_ns + SECOND_NS : 0;
    if (one.sender == OFFICE_CLERK && office->count > 0 && below(random, 2) == 0) {
        follower_draw(office, random, &one);
    } else {
        one.from = one.sender == OFFICE_CLERK && below(random, 4) != 0 ? OFFICE_SHOP : one.from;
        extras_draw(random, &one);
    }
    assert(office->count + 1 < OFFICE_PAYMENTS_MAX);
    office->payments[++office->count] = one;
    return payment_of(office, office->count);
}

struct command office_draw(struct office *office, uint64_t random, int64_t time_ns)
{
    const uint32_t what = below(&random, 100);
    const uint32_t user = OFFICE_CLERK + below(&random, OFFICE_BOT);
    const bool frozen = below(&random, 6) == 0;
    if (what < 16 || office->count == 0) {
        return payment_draw(office, &random, time_ns);
    }
    if (what < 20) {
        return payment_of(office, recent(office, &random, 8));
    }
    if (what < 30) {
        return (struct command){.kind = COMMAND_USER_UPDATE,
                                .user_update = {.user = {.text = text_of(users[user])},
                                                .has_frozen = true,
                                                .frozen = frozen}};
    }
    if (what < 35) {
        return (struct command){
            .kind = COMMAND_ACCOUNT_UPDATE,
            .sender = {OFFICE_CLERK, 1},
            .account_update = {.account = {.text = text_of(accounts[1 + user % 2])},
                               .has_state = what > 30,
                               .has_tier = what == 30,
                               .tier = text_of(frozen ? "gold" : ""),
                               .state = frozen ? ACCOUNT_FROZEN : ACCOUNT_OPEN}};
    }
    return (struct command){.kind = COMMAND_PAYMENT,
                            .sender = {user, 1},
                            .payment = {.id = office_id(recent(office, &random, 3)),
                                        .step = what < 39 ? STEP_REJECT : STEP_APPROVE}};
}

/* ---- the books ------------------------------------------------------------------------------ */

/* A leg's amount plus its raises; with `left`, minus its captures or refunds. */
static int64_t leg_now(const struct office *office, uint32_t number, uint32_t leg, bool left)
{
    int64_t sum = office->payments[number].legs[leg];
    for (uint32_t i = 1; i <= office->count; i++) {
        const struct office_payment *one = &office->payments[i];
        if (stands(one) && one->original == number && !one->all_captures) {
            sum += one->kind == KIND_RAISE ? one->legs[leg] : left ? -one->legs[leg] : 0;
        }
    }
    return sum;
}

static int64_t legs_now(const struct office *office, uint32_t number, bool left)
{
    return leg_now(office, number, 0, left) + leg_now(office, number, 1, left);
}

/* The sum of a leg over what followed a hold or its captures, and is of this kind. */
static int64_t hold_sum(const struct office *office, uint32_t hold, enum payment_kind kind,
                        uint32_t leg)
{
    int64_t sum = 0;
    for (uint32_t i = 1; i <= office->count; i++) {
        const struct office_payment *one = &office->payments[i];
        const bool follows =
            one->original == hold || office->payments[one->original].original == hold;
        sum += stands(one) && follows && one->kind == kind ? one->legs[leg] : 0;
    }
    return sum;
}

static int64_t left_for(const struct office *office, const struct office_payment *one, uint32_t leg)
{
    const struct office_payment *original = &office->payments[one->original];
    const uint32_t hold = one->all_captures ? one->original : original->original;
    const int64_t left = leg_now(office, one->original, leg, true);
    const int64_t rest =
        hold_sum(office, hold, KIND_CAPTURE, leg) - hold_sum(office, hold, KIND_REFUND, leg);
    return one->all_captures || (hold != 0 && rest < left) ? rest : left;
}

static bool reserves(const struct office_payment *one)
{
    return one->kind == KIND_HOLD || one->kind == KIND_RAISE;
}

int64_t office_posted(const struct office *office, uint32_t account)
{
    int64_t sum = 0;
    for (uint32_t i = 1; i <= office->count; i++) {
        const struct office_payment *one = &office->payments[i];
        if (stands(one) && one->wait != PAYMENT_PENDING && !reserves(one) &&
            one->kind != KIND_RELEASE) {
            sum += one->from == account ? -one->amount : one->amount;
        }
    }
    return sum;
}

int64_t office_held(const struct office *office, uint32_t account)
{
    int64_t sum = 0;
    for (uint32_t i = 1; i <= office->count; i++) {
        const struct office_payment *one = &office->payments[i];
        if (one->from == account) {
            sum += is_active_hold(one)            ? legs_now(office, i, true)
                   : one->wait == PAYMENT_PENDING ? one->amount
                                                  : 0;
        }
    }
    return sum;
}

/* ---- payments ------------------------------------------------------------------------------- */

static bool is_live(const struct office *office, uint32_t user)
{
    return !office->user_frozen[user] && (user != OFFICE_BOT || !office->user_frozen[OFFICE_CLERK]);
}

/* Divides a total in proportion to what is left of the original's legs. */
static enum code original_judge(const struct office *office, struct office_payment *one)
{
    const struct office_payment *original = &office->payments[one->original];
    const bool fits = one->kind != KIND_REFUND || one->all_captures
                          ? original->kind == KIND_HOLD
                          : original->kind == KIND_PLAIN || original->kind == KIND_CAPTURE;
    if (!stands(original) || original->wait == PAYMENT_PENDING || !fits) {
        return original->known ? CODE_ORIGINAL_DIFFERS : CODE_PAYMENT_NOT_FOUND;
    }
    if ((original->ended && !one->all_captures) || one->kind == KIND_RAISE) {
        return original->ended ? CODE_HOLD_ENDED : CODE_OK;
    }
    const int64_t left = left_for(office, one, 0) + left_for(office, one, 1);
    const int64_t total = one->kind == KIND_RELEASE ? left : one->asked[0];
    if (total > left) {
        return CODE_EXCEEDS_ORIGINAL;
    }
    /* Of two legs, the first has the larger remainder from one half on. */
    one->legs[0] = (2 * total * left_for(office, one, 0) + left) / (2 * left);
    one->legs[1] = total - one->legs[0];
    return CODE_OK;
}

/* False: its up_to legs take nothing. */
static bool sweep(struct office_payment *one, int64_t room)
{
    int64_t taken = 0;
    room -= one->up_to[1] ? 0 : one->legs[1];
    for (uint32_t i = 0; i < OFFICE_LEGS && one->up_to[i]; i++) {
        const int64_t most = room > taken ? room - taken : 0;
        one->legs[i] = one->legs[i] < most ? one->legs[i] : most;
        taken += one->legs[i];
    }
    return taken > 0 || !one->up_to[0];
}

static enum code money_judge(const struct office *office, struct office_payment *one)
{
    const int64_t held = office_held(office, one->from);
    const int64_t room = office_posted(office, one->from) - held;
    const bool swept = sweep(one, room);
    one->amount = one->legs[0] + one->legs[1];
    const int64_t payee_most = office_posted(office, other(one->from)) + held + one->amount;
    const bool fails = (one->condition == FIELD_MIN && room - one->amount < one->bound) ||
                       (one->condition == FIELD_MAX && payee_most > one->bound);
    return !swept                                    ? CODE_INSUFFICIENT_FUNDS
           : one->kind == KIND_RELEASE || one->force ? CODE_OK
           : office->account_frozen[one->from]       ? CODE_ACCOUNT_FROZEN
           : one->kind == KIND_CAPTURE               ? CODE_OK
           : one->amount > room + OFFICE_OVERDRAFT   ? CODE_INSUFFICIENT_FUNDS
           : fails                                   ? CODE_CONDITION_FAILED
                                                     : CODE_OK;
}

static enum code payment_judge(const struct office *office, struct office_payment *one,
                               int64_t time_ns)
{
    bool conflict = false;
    for (uint32_t i = 1; i <= office->count; i++) {
        const struct office_payment *earlier = &office->payments[i];
        conflict = conflict ||
                   (stands(earlier) && one->reference != 0 && earlier->reference == one->reference);
    }
    memcpy(one->legs, one->asked, sizeof(one->legs));
    const enum code code = one->original != 0 ? original_judge(office, one) : CODE_OK;
    return code != CODE_OK                                              ? code
           : office->user_frozen[OFFICE_CLERK]                          ? CODE_NOT_ALLOWED
           : conflict                                                   ? CODE_REFERENCE_CONFLICT
           : one->valid_until_ns != 0 && time_ns >= one->valid_until_ns ? CODE_PAYMENT_EXPIRED
                                                                        : money_judge(office, one);
}

/* A hold or raise cannot wait. A limit per payment is for a hold with all its raises. */
static enum code rules_apply(const struct office *office, struct office_payment *one,
                             int64_t time_ns)
{
    int64_t total = one->amount;
    for (uint32_t i = 1; i <= office->count; i++) {
        const struct office_payment *earlier = &office->payments[i];
        total += earlier->counted && earlier->from == one->from ? earlier->amount : 0;
        for (uint32_t leg = 0; earlier->ended && earlier->from == one->from && leg < 2; leg++) {
            total -= leg_now(office, i, leg, false) - hold_sum(office, i, KIND_CAPTURE, leg);
        }
    }
    const int64_t before = one->kind == KIND_RAISE ? legs_now(office, one->original, false) : 0;
    const bool each = one->from == OFFICE_SELLER && !office->has_tier[OFFICE_SELLER] &&
                      !one->force && before + one->amount > rules[0].max;
    if (reserves(one) && (each || total > rules[1].max)) {
        return CODE_APPROVAL_NEEDED;
    }
    one->beyond[0] = each;
    one->beyond[1] = total > rules[1].max;
    one->counted = !one->beyond[1];
    one->wait = one->beyond[0] || one->beyond[1] ? PAYMENT_PENDING : PAYMENT_PLAIN;
    one->ends_ns = time_ns + rules[one->beyond[1] ? 1 : 0].seconds * SECOND_NS;
    if (one->valid_until_ns != 0 && one->valid_until_ns < one->ends_ns) {
        one->ends_ns = one->valid_until_ns;
    }
    return CODE_OK;
}

static enum code payment_run(struct office *office, struct office_payment *one, int64_t time_ns,
                             bool *recorded)
{
    if (one->known) {
        return one->code;
    }
    one->code = payment_judge(office, one, time_ns);
    if (one->code == CODE_OK && (one->kind == KIND_CAPTURE || one->kind == KIND_RELEASE)) {
        office->payments[one->original].ended =
            !one->keep || one->amount == legs_now(office, one->original, true);
    } else if (one->code == CODE_OK) {
        one->code = rules_apply(office, one, time_ns);
    }
    one->known = one->code != CODE_NOT_ALLOWED;
    *recorded = one->known;
    return one->code;
}

/* ---- steps ---------------------------------------------------------------------------------- */

static bool has_enough(const struct office *office, const struct office_payment *one)
{
    bool enough = true;
    for (uint32_t i = 0; i < OFFICE_RULES; i++) {
        uint32_t count = 0;
        for (uint32_t user = OFFICE_CLERK; user <= OFFICE_BOT; user++) {
            count += rules[i].names[user] && one->approved[user] && is_live(office, user) ? 1 : 0;
        }
        enough = enough && (!one->beyond[i] || count >= rules[i].need);
    }
    return enough;
}

static enum code step_right(const struct office_payment *one, enum payment_step step, uint32_t user,
                            int64_t time_ns)
{
    const bool named =
        (one->beyond[0] && rules[0].names[user]) || (one->beyond[1] && rules[1].names[user]);
    /* Whoever sends it, it is the clerk's right that he uses. */
    const bool counts = named && user != one->sender && user != OFFICE_CLERK && user != OFFICE_BOT;
    if (step == STEP_DEADLINE) {
        return time_ns >= one->ends_ns ? CODE_OK : CODE_NOT_ALLOWED;
    }
    if (!one->known || (!named && user != one->sender && user != OFFICE_CLERK)) {
        return CODE_NOT_FOUND;
    }
    return (step == STEP_APPROVE ? counts : named || user == one->sender) ? CODE_OK
                                                                          : CODE_NOT_ALLOWED;
}

static enum code step_run(struct office *office, const struct command *command, int64_t time_ns,
                          bool *recorded)
{
    struct office_payment *one = office_payment(office, &command->payment.id);
    const uint32_t user = (uint32_t)command->sender.user;
    const enum code right = step_right(one, command->payment.step, user, time_ns);
    if (right != CODE_OK || one->wait != PAYMENT_PENDING) {
        return right != CODE_OK ? right : one->code;
    }
    *recorded = true;
    if (time_ns >= one->ends_ns || command->payment.step == STEP_REJECT) {
        one->wait = time_ns >= one->ends_ns ? PAYMENT_LAPSED : PAYMENT_REFUSED;
        one->code = CODE_NOT_APPROVED;
        return one->code;
    }
    const bool again = one->approved[user];
    one->approved[user] = true;
    if (!has_enough(office, one)) {
        *recorded = !again;
        return CODE_OK;
    }
    one->code = office->user_frozen[one->sender] || office->user_frozen[OFFICE_CLERK]
                    ? CODE_NOT_APPROVED
                : office->account_frozen[one->from] && !one->force ? CODE_ACCOUNT_FROZEN
                                                                   : CODE_OK;
    one->wait = one->code == CODE_OK ? PAYMENT_APPROVED : PAYMENT_REFUSED;
    return one->code;
}

/* Gives whether that is a change. */
static bool flag_set(bool *flags, const char *const *names, const struct ref *ref, bool value)
{
    uint64_t number = ref->number;
    while (ref->number == 0 && !text_equal(ref->text, text_of(names[number]))) {
        number++;
    }
    const bool before = flags[number];
    flags[number] = value;
    return before != value;
}

enum code office_run(struct office *office, const struct command *command, int64_t time_ns,
                     bool *recorded)
{
    const struct account_update *update = &command->account_update;
    *recorded = false;
    if (!is_live(office, (uint32_t)command->sender.user)) {
        return CODE_KEY_UNKNOWN;
    }
    if (command->kind == COMMAND_USER_UPDATE) {
        *recorded = flag_set(office->user_frozen, users, &command->user_update.user,
                             command->user_update.frozen);
        return CODE_OK;
    }
    if (command->kind == COMMAND_ACCOUNT_UPDATE) {
        *recorded =
            flag_set(update->has_tier ? office->has_tier : office->account_frozen, accounts,
                     &update->account,
                     update->has_tier ? update->tier.size > 0 : update->state == ACCOUNT_FROZEN);
        return CODE_OK;
    }
    return command->payment.step != STEP_NONE
               ? step_run(office, command, time_ns, recorded)
               : payment_run(office, office_payment(office, &command->payment.id), time_ns,
                             recorded);
}

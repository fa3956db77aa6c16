/* Expiring accounts in the model. It has no index: it looks through all accounts each time. */
#include "tests/support/model_internal.h"

#include "tests/support/check.h"

bool model_is_expiring(const struct model_account *account)
{
    return account->credit.expires_ns != 0;
}

bool model_is_expired(const struct model_account *account, int64_t time_ns)
{
    return model_is_expiring(account) && time_ns >= account->credit.expires_ns;
}

i128 model_room(const struct model_account *account)
{
    return model_posted(account) - (i128)model_held(account);
}

i128 model_available(const struct model_account *account, int64_t time_ns)
{
    return model_is_expired(account, time_ns) ? 0 : model_room(account) + (i128)account->limit;
}

static bool is_live_credit(const struct model_account *account, int main, int64_t time_ns)
{
    return model_is_expiring(account) && account->credit.main == main &&
           !model_is_expired(account, time_ns);
}

u128 model_expiring(const struct model_books *books, int main, int64_t time_ns, int64_t *next_ns)
{
    u128 sum = 0;
    int64_t first_ns = 0;
    for (int i = 0; i < MODEL_ACCOUNTS; i++) {
        const struct model_account *account = &books->accounts[i];
        if (is_live_credit(account, main, time_ns) && model_room(account) > 0) {
            sum += (u128)model_room(account);
            if (first_ns == 0 || account->credit.expires_ns < first_ns) {
                first_ns = account->credit.expires_ns;
            }
        }
    }
    if (next_ns != NULL) {
        *next_ns = first_ns;
    }
    return sum;
}

bool model_credit_valid(const struct model_books *books, const struct model_command *command,
                        struct model_outcome *outcome)
{
    const struct model_account *main = &books->accounts[command->credit.main];
    const struct model_account *to = &books->accounts[command->credit.expires_to];
    if (command->credit.expires_ns == 0) {
        return true;
    }
    const enum field own = command->debit_normal                      ? FIELD_NORMAL
                           : command->tier > MODEL_TIER_EMPTY         ? FIELD_TIER
                           : command->unlimited || command->limit > 0 ? FIELD_OVERDRAFT
                                                                      : FIELD_NONE;
    if (own != FIELD_NONE) {
        return model_refuse(outcome, CODE_FIELD_INVALID, own, 0);
    }
    if (!main->exists || main->debit_normal || model_is_expiring(main) ||
        main->currency != command->currency) {
        return model_refuse(outcome, main->exists ? CODE_FIELD_INVALID : CODE_NOT_FOUND, FIELD_MAIN,
                            0);
    }
    return (to->exists && to != main && !model_is_expiring(to) &&
            to->currency == command->currency) ||
           model_refuse(outcome, to->exists ? CODE_FIELD_INVALID : CODE_NOT_FOUND, FIELD_EXPIRES_TO,
                        0);
}

/* ---- spending ------------------------------------------------------------------------------- */

int model_main_of(const struct model_payment *whole)
{
    const struct model_leg *last = &whole->legs[whole->legs_count - 1];
    return whole->follows == FIELD_REFUND ? last->credit : last->debit;
}

bool model_is_chosen(const struct model_payment *whole, uint32_t side)
{
    return whole->use_expiring && side / 2 + 1 < whole->legs_count &&
           side % 2 == (whole->follows == FIELD_REFUND ? 1 : 0);
}

void model_as_main(const struct model_payment *whole, struct model_payment *as_main)
{
    *as_main = *whole;
    for (uint32_t side = 0; side < 2 * whole->legs_count; side++) {
        struct model_leg *leg = &as_main->legs[side / 2];
        if (model_is_chosen(whole, side)) {
            *(side % 2 == 0 ? &leg->debit : &leg->credit) = model_main_of(whole);
        }
    }
}

u128 model_fresh(const struct model_payment *whole, uint32_t leg)
{
    const bool adds = whole->follows == FIELD_NONE || whole->follows == FIELD_RAISE;
    return adds && !whole->is_approved ? whole->legs[leg].amount : whole->legs[leg].excess;
}

void model_credit_take(const struct model_books *books, u128 amount, struct model_payment *whole,
                       int64_t time_ns)
{
    for (uint32_t i = 0; i + 1 < whole->legs_count; i++) {
        const struct model_account *account = &books->accounts[whole->legs[i].debit];
        const u128 room =
            account->state == ACCOUNT_OPEN ? (u128)model_available(account, time_ns) : 0;
        const u128 taken = room < amount ? room : amount;
        whole->legs[i].amount += taken;
        amount -= taken;
    }
    whole->legs[whole->legs_count - 1].amount += amount;
}

static bool is_usable(const struct model_books *books, int index, const struct model_leg *sent,
                      int64_t time_ns)
{
    const struct model_account *account = &books->accounts[index];
    const int pays = account->credit.pays;
    return is_live_credit(account, sent->debit, time_ns) && account->state == ACCOUNT_OPEN &&
           index != sent->credit &&
           (pays == MODEL_PAYS_ANY ? !books->accounts[sent->credit].debit_normal
                                   : pays == MODEL_PAYS_NAMED || pays == sent->credit);
}

static bool is_spent_before(const struct model_account *a, const struct model_account *b)
{
    return a->credit.expires_ns != b->credit.expires_ns
               ? a->credit.expires_ns < b->credit.expires_ns
               : a->seq < b->seq;
}

void model_credit_choose(const struct model_books *books, struct model_payment *whole,
                         int64_t time_ns)
{
    const struct model_leg sent = whole->legs[0];
    const struct model_account *accounts = books->accounts;
    const int currency = accounts[sent.debit].currency;
    if (!accounts[sent.credit].exists || sent.debit == sent.credit ||
        accounts[sent.credit].currency != currency ||
        (sent.currency != MODEL_NONE && sent.currency != currency)) {
        return;
    }
    uint32_t count = 0;
    for (int i = 0; i < MODEL_ACCOUNTS; i++) {
        if (is_usable(books, i, &sent, time_ns)) {
            uint32_t at = count++;
            for (; at > 0 && is_spent_before(&accounts[i], &accounts[whole->legs[at - 1].debit]);
                 at--) {
                whole->legs[at] = whole->legs[at - 1];
            }
            whole->legs[at] = (struct model_leg){i, sent.credit, MODEL_NONE};
        }
    }
    whole->legs[count] = (struct model_leg){sent.debit, sent.credit, sent.currency};
    whole->legs_count = count + 1;
    model_credit_take(books, sent.amount, whole, time_ns);
    whole->legs_count = 0;
    for (uint32_t i = 0; i <= count; i++) {
        if (whole->legs[i].amount > 0 || i == count || whole->hold_seconds != 0) {
            whole->legs[whole->legs_count++] = whole->legs[i];
        }
    }
    for (uint32_t i = 0; i < whole->conditions_count; i++) {
        whole->conditions[i].side += (uint8_t)(2 * (whole->legs_count - 1));
    }
}

void model_credit_refusal(const struct model_books *books, const struct model_payment *whole,
                          struct model_outcome *outcome)
{
    if (outcome->code == CODE_CONDITION_FAILED || outcome->field == FIELD_ACCOUNT) {
        return; /* its `leg` is the number of a condition */
    }
    outcome->leg = 0;
    if (outcome->code != CODE_INSUFFICIENT_FUNDS || whole->legs_count == 1 ||
        whole->follows == FIELD_REFUND || outcome->about != (uint64_t)1 << model_main_of(whole)) {
        return;
    }
    const i128 cash = model_available(&books->accounts[model_main_of(whole)], outcome->time_ns);
    outcome->available = cash > 0 ? cash : 0;
    for (uint32_t i = 0; i + 1 < whole->legs_count; i++) {
        outcome->available += (i128)whole->legs[i].amount;
        outcome->needed += whole->legs[i].amount;
    }
}

/* ---- expiry --------------------------------------------------------------------------------- */

void model_dues_update(struct model_books *books, int64_t time_ns)
{
    for (int i = 0; i < MODEL_ACCOUNTS; i++) {
        struct model_account *account = &books->accounts[i];
        if (!model_is_expiring(account)) {
            continue;
        }
        if (account->refused.posted != model_posted(account) ||
            account->refused.held != model_held(account)) {
            account->refused.posted = 0;
        }
        if (!model_is_expired(account, time_ns) || model_room(account) < account->unused) {
            account->unused = model_room(account);
        }
        if (model_room(account) == 0 || account->refused.posted != 0) {
            account->due_ns = 0;
        } else if (account->due_ns == 0) {
            account->due_ns =
                model_is_expired(account, time_ns) ? time_ns + 1 : account->credit.expires_ns;
        }
    }
}

int model_due(const struct model *model, int64_t time_ns)
{
    const struct model_account *first = NULL;
    for (int i = 0; i < MODEL_ACCOUNTS; i++) {
        const struct model_account *account = &model->books.accounts[i];
        if (account->due_ns != 0 && account->due_ns <= time_ns &&
            (first == NULL || account->due_ns < first->due_ns ||
             (account->due_ns == first->due_ns && account->seq < first->seq))) {
            first = account;
        }
    }
    return first == NULL ? MODEL_NONE : (int)(first - model->books.accounts);
}

static struct model_payment *expiry_make(struct model *model, int index, const struct uuid *id)
{
    const struct model_account *account = &model->books.accounts[index];
    const bool is_dated = account->unused > 0 && model->period.dated_from_ns != 0 &&
                          account->credit.expires_ns >= model->period.dated_from_ns;
    const u128 room = (u128)(is_dated ? account->unused : model_room(account));
    const int to = account->credit.expires_to;
    struct model_payment *payment = malloc(sizeof(*payment));
    assert_non_null(payment);
    assert_true(model->expiries_count < MODEL_EXPIRIES_MAX);
    *payment = (struct model_payment){
        .id = model->records_count++,
        .reference = MODEL_NONE,
        .use_expiring = true,
        .is_expiry = true,
        .effective_at_ns = is_dated ? account->credit.expires_ns - 1 : 0,
        .legs_count = 2,
        .legs = {{index, to, MODEL_NONE, room < AMOUNT_LIMIT ? room : AMOUNT_LIMIT - 1},
                 {account->credit.main, to, MODEL_NONE}}};
    model->expiries[model->expiries_count++] = (struct model_expiry){*id, payment};
    return payment;
}

const struct model_record *model_expire(struct model *model, int index, const struct uuid *id,
                                        uint64_t term, int64_t time_ns)
{
    struct model_books *books = &model->books;
    struct model_account *account = &books->accounts[index];
    if (!model_is_expired(account, time_ns) || model_room(account) <= 0) {
        fail_msg("%s expires early, or twice", model_account_name(index));
    }
    struct model_payment *payment = expiry_make(model, index, id);
    if (payment->effective_at_ns != 0 &&
        payment->effective_at_ns < model->period.closed_before_ns) {
        fail_msg("the expiry of %s changes a closed period", model_account_name(index));
    }
    const struct model_command command = {.kind = COMMAND_PAYMENT, .payment = payment};
    struct model_outcome outcome = {0};
    model_begin(model, term, time_ns, &outcome);
    model_sight_note(model, &command);
    model_text_note(model, &command, outcome.seq, time_ns);
    model->records[payment->id].is_refundable = false;
    if (books->accounts[account->credit.expires_to].state == ACCOUNT_CLOSED) {
        (void)model_refuse(&outcome, CODE_ACCOUNT_CLOSED, FIELD_CREDIT, 0);
    } else if (model_check_overflow(books, payment, &outcome)) {
        model_post(books, payment, &outcome);
        model_list_add(model, payment, time_ns);
    }
    if (outcome.code != CODE_OK) {
        account->refused.posted = model_posted(account);
        account->refused.held = model_held(account);
    }
    account->due_ns = 0;
    account->unused = 0;
    model_dues_update(books, time_ns);
    model_record(model, payment, &outcome);
    model_outcome_free(&outcome);
    return &model->records[payment->id];
}

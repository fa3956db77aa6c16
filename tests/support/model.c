#include "tests/support/model_dates.h"
#include "tests/support/model_internal.h"

#include "tests/support/check.h"

#include <string.h>

/* No balance, whatever its sign, has so many minor units. */
static const i128 balance_end = (i128)1 << 126;

void model_init(struct model *model, uint64_t ids_max)
{
    memset(model, 0, sizeof(*model));
    model->level = 1;
    model->records = calloc(ids_max, sizeof(*model->records));
    model->records_count = ids_max;
    model->list_places = calloc(ids_max, sizeof(*model->list_places));
    assert_non_null(model->records);
    assert_non_null(model->list_places);
}

void model_deinit(struct model *model)
{
    model_texts_free(model);
    for (uint64_t i = 0; i < model->records_count; i++) {
        model_outcome_free(&model->records[i].outcome);
    }
    model_list_cut(model, 0);
    free(model->list);
    free(model->list_places);
    free(model->holds);
    free(model->records);
}

void model_outcome_free(struct model_outcome *outcome)
{
    free(outcome->rows);
    outcome->rows = NULL;
}

i128 model_posted(const struct model_account *account)
{
    /* What was counted may have wrapped, on either side. */
    const i128 balance = (i128)(account->credits - account->debits);
    return account->debit_normal ? -balance : balance;
}

/* Money that leaves the account on its normal side, minus money that comes in. */
static i128 net_fall(const struct model_books *books, const struct model_payment *payment,
                     int account)
{
    i128 fall = 0;
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        const i128 amount = (i128)payment->legs[i].amount;
        if (payment->legs[i].debit == account) {
            fall += amount;
        }
        if (payment->legs[i].credit == account) {
            fall -= amount;
        }
    }
    return books->accounts[account].debit_normal ? -fall : fall;
}

/* What the payment may cost the account: of a hold all that it may have to pay. */
static i128 cost_of(const struct model_books *books, const struct model_payment *payment,
                    int account)
{
    i128 cost = 0;
    if (payment->hold_seconds == 0) {
        return net_fall(books, payment, account);
    }
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        const struct model_leg *leg = &payment->legs[i];
        const int payer = books->accounts[account].debit_normal ? leg->credit : leg->debit;
        cost += payer == account ? (i128)leg->amount : 0;
    }
    return cost;
}

bool model_refuse(struct model_outcome *outcome, enum code code, enum field field, uint32_t leg)
{
    outcome->code = code;
    outcome->field = field;
    outcome->leg = leg;
    return false;
}

/* ---- rules --------------------------------------------------------------------------------- */

static bool check_names(const struct model_books *books, const struct model_payment *payment,
                        struct model_outcome *outcome)
{
    const struct model_leg *legs = payment->legs;
    const struct model_account *accounts = books->accounts;
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        if (!accounts[legs[i].debit].exists) {
            return model_refuse(outcome, CODE_ACCOUNT_NOT_FOUND, FIELD_DEBIT, i);
        }
        if (!accounts[legs[i].credit].exists) {
            return model_refuse(outcome, CODE_ACCOUNT_NOT_FOUND, FIELD_CREDIT, i);
        }
    }
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        const int debit = accounts[legs[i].debit].currency;
        const int credit = accounts[legs[i].credit].currency;
        const int given = legs[i].currency;
        if (given != MODEL_NONE && (given != debit || given != credit)) {
            return model_refuse(outcome, CODE_CURRENCY_MISMATCH, FIELD_CURRENCY, i);
        }
        if (debit != credit) {
            return model_refuse(outcome, CODE_CURRENCY_MISMATCH, FIELD_CREDIT, i);
        }
    }
    for (uint32_t i = 0; i < payment->legs_count && payment->total != 0; i++) {
        if (accounts[legs[i].debit].currency != accounts[legs[0].debit].currency) {
            return model_refuse(outcome, CODE_CURRENCY_MISMATCH, FIELD_TOTAL, i);
        }
    }
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        if (legs[i].debit == legs[i].credit) {
            return model_refuse(outcome, CODE_SAME_ACCOUNT, FIELD_CREDIT, i);
        }
    }
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        if (legs[i].amount > 0 && accounts[legs[i].debit].state == ACCOUNT_CLOSED) {
            return model_refuse(outcome, CODE_ACCOUNT_CLOSED, FIELD_DEBIT, i);
        }
        if (legs[i].amount > 0 && accounts[legs[i].credit].state == ACCOUNT_CLOSED) {
            return model_refuse(outcome, CODE_ACCOUNT_CLOSED, FIELD_CREDIT, i);
        }
    }
    return true;
}

/* More debits, or more credits, would be held of the account than it can count. */
static bool is_held_beyond(const struct model_books *books, const struct model_payment *payment,
                           int account, struct model_outcome *outcome)
{
    for (int side = 0; side < 2; side++) {
        const struct model_account *state = &books->accounts[account];
        const u128 before = side == 0 ? state->debits_held : state->credits_held;
        u128 more = 0;
        for (uint32_t i = 0; i < payment->legs_count; i++) {
            const struct model_leg *leg = &payment->legs[i];
            more += (side == 0 ? leg->debit : leg->credit) == account ? leg->amount : 0;
        }
        if (before + more >= (u128)balance_end) {
            outcome->available = balance_end - 1 - (i128)before;
            outcome->needed = more;
            return true;
        }
    }
    return false;
}

/* The payment carries the account's balance beyond its end: says how far it could have gone. */
static bool is_beyond(const struct model_books *books, const struct model_payment *payment,
                      int account, struct model_outcome *outcome)
{
    if (payment->hold_seconds != 0) {
        return is_held_beyond(books, payment, account, outcome);
    }
    const i128 before = model_posted(&books->accounts[account]);
    const i128 rise = -net_fall(books, payment, account);
    if (before + rise >= balance_end) {
        outcome->available = balance_end - 1 - before;
        outcome->needed = (u128)rise;
        return true;
    }
    if (before + rise <= -balance_end) {
        outcome->available = before + balance_end - 1;
        outcome->needed = (u128)-rise;
        return true;
    }
    return false;
}

static bool check_overflow(const struct model_books *books, const struct model_payment *payment,
                           struct model_outcome *outcome)
{
    for (uint32_t i = 0; i < payment->legs_count && payment->follows == FIELD_RAISE; i++) {
        const u128 room = ((u128)1 << 112) - 1 - payment->legs[i].before;
        if (payment->legs[i].amount > room) {
            outcome->available = (i128)room;
            outcome->needed = payment->legs[i].amount;
            return model_refuse(outcome, CODE_OVERFLOW, FIELD_AMOUNT, i);
        }
    }
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        if (is_beyond(books, payment, payment->legs[i].debit, outcome) ||
            is_beyond(books, payment, payment->legs[i].credit, outcome)) {
            return model_refuse(outcome, CODE_OVERFLOW, FIELD_AMOUNT, i);
        }
    }
    return true;
}

/* Money may come into a frozen account, and pass through it; in all it may not have less. */
static bool check_frozen(const struct model_books *books, const struct model_payment *payment,
                         struct model_outcome *outcome)
{
    for (uint32_t i = 0; i < 2 * payment->legs_count; i++) {
        const bool debited = i % 2 == 0;
        const int index = debited ? payment->legs[i / 2].debit : payment->legs[i / 2].credit;
        const struct model_account *account = &books->accounts[index];
        if (account->state == ACCOUNT_FROZEN && account->debit_normal != debited &&
            (payment->forced >> index & 1) == 0 &&
            (cost_of(books, payment, index) > 0 || payment->extend_seconds != 0)) {
            return model_refuse(outcome, CODE_ACCOUNT_FROZEN, debited ? FIELD_DEBIT : FIELD_CREDIT,
                                i / 2);
        }
    }
    return true;
}

/* The account of this side pays through it, and can not afford what the payment takes in all. */
static bool side_is_short(const struct model_books *books, const struct model_payment *payment,
                          int index, bool debited, struct model_outcome *outcome)
{
    const struct model_account *account = &books->accounts[index];
    if (account->unlimited || account->debit_normal == debited ||
        (payment->forced >> index & 1) != 0) {
        return false;
    }
    const i128 fall = cost_of(books, payment, index);
    const i128 available = model_posted(account) + (i128)account->limit - (i128)model_held(account);
    if (fall <= 0 || available >= fall) {
        return false;
    }
    outcome->available = available;
    outcome->needed = (u128)fall;
    return true;
}

static bool check_limits(const struct model_books *books, const struct model_payment *payment,
                         struct model_outcome *outcome)
{
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        if (side_is_short(books, payment, payment->legs[i].debit, true, outcome)) {
            return model_refuse(outcome, CODE_INSUFFICIENT_FUNDS, FIELD_DEBIT, i);
        }
        if (side_is_short(books, payment, payment->legs[i].credit, false, outcome)) {
            return model_refuse(outcome, CODE_INSUFFICIENT_FUNDS, FIELD_CREDIT, i);
        }
    }
    return true;
}

static void add_row(const struct model_books *books, int account, struct model_outcome *outcome)
{
    for (uint32_t i = 0; i < outcome->rows_count; i++) {
        if (outcome->rows[i].account == account) {
            return;
        }
    }
    const struct model_account *state = &books->accounts[account];
    const i128 posted = model_posted(state);
    outcome->rows[outcome->rows_count] = (struct model_row){
        .account = account,
        .posted = posted,
        .held = model_held(state),
        .available = state->unlimited ? 0 : posted + (i128)state->limit - (i128)model_held(state),
        .has_rest = true,
        .unlimited = state->unlimited};
    outcome->rows_count++;
}

static void post(struct model_books *books, const struct model_payment *payment,
                 struct model_outcome *outcome)
{
    const bool holds = payment->hold_seconds != 0 || outcome->wait.status == PAYMENT_PENDING;
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        const struct model_leg *leg = &payment->legs[i];
        const bool moves = !holds && payment->follows != FIELD_RELEASE;
        const u128 amount = moves ? leg->amount : 0;
        struct model_currency *currency = &books->currencies[books->accounts[leg->debit].currency];
        books->accounts[leg->debit].debits += amount;
        books->accounts[leg->debit].entries++;
        books->accounts[leg->credit].credits += amount;
        books->accounts[leg->credit].entries++;
        currency->debits += amount;
        currency->credits += amount;
    }
    if (holds) {
        model_hold(books, payment->legs, payment->legs_count, false);
    }
    if (payment->reference != MODEL_NONE) {
        books->references[payment->reference] = payment->id + 1;
    }
    outcome->rows = calloc((size_t)2 * payment->legs_count, sizeof(*outcome->rows));
    assert_non_null(outcome->rows);
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        add_row(books, payment->legs[i].debit, outcome);
        add_row(books, payment->legs[i].credit, outcome);
    }
}

void model_post_approved(struct model_books *books, const struct model_payment *payment,
                         struct model_outcome *outcome)
{
    if (check_names(books, payment, outcome) && check_frozen(books, payment, outcome)) {
        post(books, payment, outcome);
    }
}

/* A hold that ended with nothing captured has given its reference back. */
static uint64_t reference_owner(const struct model *model, const struct model_books *books,
                                const struct model_payment *payment)
{
    const uint64_t owner =
        payment->reference == MODEL_NONE ? 0 : books->references[payment->reference];
    if (owner == 0) {
        return 0;
    }
    const struct model_posted *posted = model_posted_payment(model, owner - 1);
    const enum payment_status status = model_status(model, owner - 1);
    return posted->ends_ns != 0 && (status == PAYMENT_RELEASED || status == PAYMENT_EXPIRED)
               ? 0
               : owner;
}

static void judge_whole(struct model *model, struct model_books *books, int sender,
                        struct model_payment *payment, struct model_outcome *outcome)
{
    if (!check_names(books, payment, outcome)) {
        return;
    }
    outcome->owner = reference_owner(model, books, payment);
    if (outcome->owner != 0) {
        (void)model_refuse(outcome, CODE_REFERENCE_CONFLICT, FIELD_REFERENCE, 0);
        return;
    }
    if (payment->valid_until_ns != 0 && outcome->time_ns >= payment->valid_until_ns) {
        (void)model_refuse(outcome, CODE_PAYMENT_EXPIRED, FIELD_VALID_UNTIL, 0);
        return;
    }
    if (!model_period_open(model, payment, outcome)) {
        return;
    }
    const bool free = payment->follows == FIELD_RELEASE;
    if (free || ((!model_is_sweep(payment) || model_sweep(books, payment, outcome)) &&
                 check_overflow(books, payment, outcome) && check_frozen(books, payment, outcome) &&
                 (payment->follows == FIELD_CAPTURE || check_limits(books, payment, outcome)) &&
                 model_conditions_met(books, payment, outcome) &&
                 model_rules_allow(model, sender, payment, outcome))) {
        model_rules_note(model, sender, payment, outcome);
        post(books, payment, outcome);
    }
    if (outcome->code == CODE_INSUFFICIENT_FUNDS || outcome->code == CODE_OVERFLOW) {
        const struct model_leg *leg = &payment->legs[outcome->leg];
        outcome->about = (uint64_t)(outcome->field != FIELD_CREDIT) << leg->debit |
                         (uint64_t)(outcome->field != FIELD_DEBIT) << leg->credit;
    }
}

/* outcome has seq, term and time. */
void model_judge(struct model *model, struct model_books *books,
                 const struct model_command *command, struct model_outcome *outcome)
{
    const struct model_payment *payment = command->payment;
    struct model_payment whole;
    outcome->code = model_may(model, command, outcome->time_ns);
    if (outcome->code != CODE_OK) {
        return;
    }
    model_sight_note(model, command);
    if (payment->original == 0) {
        whole = *payment;
        if (model_may_pay(model, command, payment, outcome) &&
            model_window_allows(model, command, outcome) &&
            model_conditions_seen(model_seen_by(model, command->sender), payment, outcome)) {
            judge_whole(model, books, command->sender, &whole, outcome);
        }
    } else if (model_hidden(model, command, payment->original - 1)) {
        (void)model_refuse(outcome, CODE_PAYMENT_NOT_FOUND, payment->follows, 0);
    } else if (model_follow_whole(model, payment, &whole, outcome) &&
               model_may_pay(model, command, &whole, outcome) &&
               model_window_allows(model, command, outcome)) {
        const struct model_posted *original = model_posted_payment(model, payment->original - 1);
        const bool frees = payment->follows == FIELD_CAPTURE || payment->follows == FIELD_RELEASE;
        struct model_leg left[LEGS_MAX];
        model_left(model, original, original->newest, left);
        whole.forced = model_forced(model, command);
        const struct model_leg *freed = payment->keep ? whole.legs : left;
        if (frees) {
            model_hold(books, freed, original->legs_count, true);
        }
        judge_whole(model, books, command->sender, &whole, outcome);
        if (frees && outcome->code != CODE_OK) {
            model_hold(books, freed, original->legs_count, false);
        }
        const bool of_leg = outcome->code != CODE_OK && outcome->field != FIELD_REFERENCE &&
                            outcome->field != FIELD_VALID_UNTIL &&
                            outcome->field != FIELD_EFFECTIVE_AT;
        outcome->field =
            of_leg ? payment->follows : outcome->field; /* the client named no accounts */
    }
    if (outcome->code == CODE_OK) {
        model_list_add(model, &whole, outcome->time_ns);
    }
}

static void replay(const struct model_outcome *recorded, struct model_outcome *outcome)
{
    *outcome = *recorded;
    outcome->replayed = true;
    outcome->rows = NULL;
    if (recorded->rows_count > 0) {
        outcome->rows = calloc(recorded->rows_count, sizeof(*outcome->rows));
        assert_non_null(outcome->rows);
    }
    for (uint32_t i = 0; i < recorded->rows_count; i++) {
        outcome->rows[i] = (struct model_row){.account = recorded->rows[i].account,
                                              .posted = recorded->rows[i].posted};
    }
}

void model_begin(struct model *model, uint64_t term, int64_t time_ns, struct model_outcome *outcome)
{
    model->seq++;
    outcome->seq = model->seq;
    outcome->term = term;
    outcome->time_ns = time_ns;
}

void model_record(struct model *model, const struct model_payment *payment,
                  const struct model_outcome *outcome)
{
    struct model_record *kept = &model->records[payment->id];
    assert_null(kept->payment);
    kept->payment = payment;
    kept->outcome = *outcome;
    kept->outcome.rows = NULL;
    if (outcome->rows_count > 0) {
        kept->outcome.rows = calloc(outcome->rows_count, sizeof(*outcome->rows));
        assert_non_null(kept->outcome.rows);
        memcpy(kept->outcome.rows, outcome->rows, outcome->rows_count * sizeof(*outcome->rows));
    }
    if (outcome->code == CODE_OK) {
        model->posted++;
    } else {
        model->refused++;
    }
}

/* Nothing is known of it afterwards. */
bool model_is_barred(enum code code)
{
    return code == CODE_LOGIN_REQUIRED || code == CODE_KEY_UNKNOWN || code == CODE_NOT_ALLOWED;
}

void model_run_payment(struct model *model, const struct model_command *command, uint64_t term,
                       int64_t time_ns, struct model_outcome *outcome)
{
    const struct model_payment *payment = command->payment;
    const struct model_record *kept = &model->records[payment->id];
    if (command->step != STEP_NONE) {
        model_run_step(model, command, term, time_ns, outcome);
        return;
    }
    if (kept->payment != NULL) {
        outcome->code = model_may(model, command, time_ns);
        if (outcome->code != CODE_OK) {
            return;
        }
        if (model_hidden(model, command, payment->id)) {
            outcome->code = CODE_IDEMPOTENCY_MISMATCH;
        } else if (model_differ(&model->books, payment, kept->payment, kept->outcome.seq,
                                outcome)) {
            outcome->original_seq = kept->outcome.seq;
        } else if (model_guesses(model, command)) {
            (void)model_refuse(outcome, CODE_IDEMPOTENCY_MISMATCH, FIELD_CONDITIONS, 0);
            outcome->original_seq = kept->outcome.seq;
        } else {
            replay(&kept->outcome, outcome);
        }
        return;
    }
    model_begin(model, term, time_ns, outcome);
    model_judge(model, &model->books, command, outcome);
    if (model_is_barred(outcome->code)) {
        *outcome = (struct model_outcome){
            .code = outcome->code, .field = outcome->field, .leg = outcome->leg};
        model->seq--;
        return;
    }
    model_record(model, payment, outcome);
}

static void run_atomic(struct model *model, const struct model_command *commands, uint32_t count,
                       uint64_t term, int64_t time_ns, struct model_outcome *outcomes)
{
    uint64_t noted = model->seq;
    model_run_atomic(model, commands, count, term, time_ns, outcomes);
    for (uint32_t i = 0; i < count; i++) {
        if (outcomes[i].seq > noted) {
            model_text_note(model, &commands[i], ++noted, time_ns);
        }
        model_veil(model, &commands[i], &outcomes[i]);
    }
}

void model_run(struct model *model, const struct model_command *commands, uint32_t count,
               bool atomic, uint64_t term, int64_t time_ns, struct model_outcome *outcomes)
{
    memset(outcomes, 0, count * sizeof(*outcomes));
    if (atomic) {
        run_atomic(model, commands, count, term, time_ns, outcomes);
        return;
    }
    for (uint32_t i = 0; i < count; i++) {
        if (commands[i].kind != COMMAND_PAYMENT) {
            outcomes[i].code = model_may(model, &commands[i], time_ns);
        }
        if (outcomes[i].code != CODE_OK) {
            continue;
        }
        const uint64_t seq_before = model->seq;
        switch (commands[i].kind) {
        case COMMAND_METADATA_ERASE:
            model_run_erase(model, &commands[i], term, time_ns, &outcomes[i]);
            break;
        case COMMAND_CURRENCY_CREATE:
            model_run_currency(model, &commands[i], term, time_ns, &outcomes[i]);
            break;
        case COMMAND_ACCOUNT_OPEN:
            model_run_account(model, &commands[i], term, time_ns, &outcomes[i]);
            break;
        case COMMAND_ACCOUNT_UPDATE:
            model_run_update(model, &commands[i], term, time_ns, &outcomes[i]);
            break;
        case COMMAND_LEVEL_RAISE:
            model_run_level(model, &commands[i], term, time_ns, &outcomes[i]);
            break;
        case COMMAND_USER_CREATE:
            model_run_user(model, &commands[i], term, time_ns, &outcomes[i]);
            break;
        case COMMAND_USER_UPDATE:
            model_run_user_update(model, &commands[i], term, time_ns, &outcomes[i]);
            break;
        case COMMAND_KEY_CREATE:
            model_run_key(model, &commands[i], term, time_ns, &outcomes[i]);
            break;
        case COMMAND_KEY_END:
            model_run_key_end(model, &commands[i], term, time_ns, &outcomes[i]);
            break;
        case COMMAND_ACCESS_SET:
            model_run_access(model, &commands[i], term, time_ns, &outcomes[i]);
            break;
        case COMMAND_PAYMENT:
            model_run_payment(model, &commands[i], term, time_ns, &outcomes[i]);
            model_veil(model, &commands[i], &outcomes[i]);
            break;
        case COMMAND_MANDATE_CREATE:
        case COMMAND_RULE_CREATE:
            model_run_rule(model, &commands[i], term, time_ns, &outcomes[i]);
            break;
        case COMMAND_MANDATE_END:
        case COMMAND_RULE_END:
            model_run_rule_end(model, &commands[i], term, time_ns, &outcomes[i]);
            break;
        case COMMAND_PERIOD_SET:
            model_run_period(model, &commands[i], term, time_ns, &outcomes[i]);
            break;
        case COMMAND_KINDS:
            assert(false);
        }
        if (model->seq > seq_before) {
            model_text_note(model, &commands[i], model->seq, time_ns);
        }
        if (commands[i].kind != COMMAND_PAYMENT && commands[i].change.user < MODEL_USERS) {
            outcomes[i].user = model->users.users[commands[i].change.user];
        }
    }
}

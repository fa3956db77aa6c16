#include "tests/support/model_dates.h"
#include "tests/support/model_internal.h"

#include "tests/support/check.h"

#include <string.h>

void model_init(struct model *model, uint64_t ids_max)
{
    memset(model, 0, sizeof(*model));
    model->level = 1;
    model->ids_max = ids_max;
    model->records = calloc(ids_max + MODEL_EXPIRIES_MAX, sizeof(*model->records));
    model->records_count = ids_max;
    model->list_places = calloc(ids_max + MODEL_EXPIRIES_MAX, sizeof(*model->list_places));
    model->expiries = calloc(MODEL_EXPIRIES_MAX, sizeof(*model->expiries));
    assert_non_null(model->expiries);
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
    for (uint64_t i = 0; i < model->expiries_count; i++) {
        free(model->expiries[i].payment);
    }
    free(model->expiries);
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

bool model_refuse(struct model_outcome *outcome, enum code code, enum field field, uint32_t leg)
{
    outcome->code = code;
    outcome->field = field;
    outcome->leg = leg;
    return false;
}

/* ---- rules --------------------------------------------------------------------------------- */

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
        .available = state->unlimited ? 0 : model_available(state, outcome->time_ns),
        .has_rest = true,
        .unlimited = state->unlimited};
    outcome->rows_count++;
}

void model_post(struct model_books *books, const struct model_payment *payment,
                struct model_outcome *outcome)
{
    const bool holds = payment->hold_seconds != 0 || outcome->wait.status == PAYMENT_PENDING;
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        const struct model_leg *leg = &payment->legs[i];
        const bool moves = !holds && model_follower_posts(payment->follows);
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
    if (payment->use_expiring) {
        outcome->has_expiring = true;
        outcome->main = model_main_of(payment);
        outcome->expiring = model_expiring(books, outcome->main, outcome->time_ns, NULL);
    }
}

void model_post_approved(struct model_books *books, const struct model_payment *payment,
                         struct model_outcome *outcome)
{
    if (model_check_names(books, payment, outcome) && model_check_frozen(books, payment, outcome)) {
        model_post(books, payment, outcome);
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

/* A pending payment is judged like a hold. Force lifts that, except for expiring accounts. */
static bool can_wait(const struct model_books *books, const struct model_payment *payment,
                     struct model_outcome *outcome)
{
    struct model_payment hold = *payment;
    hold.hold_seconds = 1;
    hold.forced = payment->force ? UINT64_MAX : 0;
    if (model_check_frozen(books, &hold, outcome) && model_check_funds(books, &hold, outcome)) {
        return true;
    }
    outcome->wait = (struct model_wait){0};
    outcome->code = payment->force ? CODE_APPROVAL_NEEDED : outcome->code;
    return false;
}

static void judge_whole(struct model *model, struct model_books *books, int sender,
                        struct model_payment *payment, struct model_outcome *outcome)
{
    if (!model_check_names(books, payment, outcome)) {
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
    const bool free = payment->follows == FIELD_RELEASE || payment->follows == FIELD_LOWER;
    if (free || ((!model_is_sweep(payment) || model_sweep(books, payment, outcome)) &&
                 model_check_overflow(books, payment, outcome) &&
                 model_check_frozen(books, payment, outcome) &&
                 model_check_funds(books, payment, outcome) &&
                 model_conditions_met(books, payment, outcome) &&
                 model_rules_allow(model, books, sender, payment, outcome) &&
                 (outcome->wait.status != PAYMENT_PENDING || can_wait(books, payment, outcome)))) {
        model_rules_note(model, sender, payment, outcome);
        model_post(books, payment, outcome);
    }
    if (outcome->code == CODE_INSUFFICIENT_FUNDS || outcome->code == CODE_OVERFLOW) {
        const struct model_leg *leg = &payment->legs[outcome->leg];
        outcome->about = (uint64_t)(outcome->field != FIELD_CREDIT) << leg->debit |
                         (uint64_t)(outcome->field != FIELD_DEBIT) << leg->credit;
    }
}

/* What a capture, release or lower frees of each leg of its hold. */
static void freed_find(const struct model *model, const struct model_payment *whole,
                       struct model_leg freed[LEGS_MAX])
{
    const struct model_posted *original = model_posted_payment(model, whole->original - 1);
    const bool frees =
        whole->follows != FIELD_REFUND && whole->follows != FIELD_RAISE && !whole->is_late;
    model_left(model, original, original->newest, freed);
    for (uint32_t i = 0; i < whole->legs_count; i++) {
        if (!frees || whole->keep || whole->follows == FIELD_LOWER) {
            freed[i].amount = frees ? whole->legs[i].amount - whole->legs[i].excess : 0;
        }
    }
}

static void judge_follower(struct model *model, struct model_books *books, int sender,
                           struct model_payment *whole, struct model_outcome *outcome)
{
    struct model_leg freed[LEGS_MAX];
    freed_find(model, whole, freed);
    model_hold(books, freed, whole->legs_count, true);
    judge_whole(model, books, sender, whole, outcome);
    if (outcome->code == CODE_OK) {
        return;
    }
    model_hold(books, freed, whole->legs_count, false);
    if (outcome->field != FIELD_REFERENCE && outcome->field != FIELD_VALID_UNTIL &&
        outcome->field != FIELD_EFFECTIVE_AT) {
        outcome->field = whole->follows; /* the client named no accounts */
    }
}

/* The payment with all its legs; false if there is none. */
static bool whole_find(struct model *model, const struct model_books *books,
                       const struct model_command *command, struct model_payment *whole,
                       struct model_outcome *outcome)
{
    const struct model_payment *payment = command->payment;
    *whole = *payment;
    if (payment->original == 0) {
        if (payment->use_expiring) {
            model_credit_choose(books, whole, outcome->time_ns);
        }
        return true;
    }
    if (model_hidden(model, command, payment->original - 1)) {
        return model_refuse(outcome, CODE_PAYMENT_NOT_FOUND, payment->follows, 0);
    }
    return model_follow_whole(model, books, payment, whole, outcome);
}

/* outcome has seq, term and time. */
void model_judge(struct model *model, struct model_books *books,
                 const struct model_command *command, struct model_outcome *outcome)
{
    const struct model_payment *payment = command->payment;
    struct model_payment whole;
    i128 exposures[MODEL_ACCOUNTS];
    outcome->code = model_may(model, command, outcome->time_ns);
    if (outcome->code != CODE_OK) {
        return;
    }
    model_sight_note(model, command);
    const bool is_whole = whole_find(model, books, command, &whole, outcome);
    model_exposures(books, exposures);
    whole.forced = model_forced(model, command);
    whole.skipped = command->is_simulated ? ~model_seen_by(model, command->sender) : 0;
    whole.passes_expiry = payment->force && payment->hold_seconds == 0 &&
                          payment->follows != FIELD_RAISE &&
                          model_is_unbound(model, command->sender);
    if (is_whole && model_may_pay(model, command, &whole, outcome) &&
        model_window_allows(model, command, outcome) &&
        model_conditions_seen(model_seen_by(model, command->sender), payment, outcome)) {
        (payment->original == 0 ? judge_whole : judge_follower)(model, books, command->sender,
                                                                &whole, outcome);
    }
    const bool is_shown_as_sent = outcome->code != CODE_OK && payment->short_form;
    if (whole.use_expiring) {
        model_sight_legs(model, &whole, is_shown_as_sent);
    }
    if (whole.use_expiring && is_shown_as_sent) {
        model_credit_refusal(books, &whole, outcome);
    }
    model_properties_check(model, books, command, &whole, outcome);
    if (outcome->code == CODE_OK) {
        model_balances_check(model, books, exposures, &whole, outcome);
        model_list_add(model, &whole, outcome->time_ns);
        model_dues_update(books, outcome->time_ns);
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
                                model_guesses(model, command), outcome)) {
            outcome->original_seq = kept->outcome.seq;
        } else {
            replay(&kept->outcome, outcome);
        }
        return;
    }
    const bool is_purchase = payment->use_expiring && payment->conditions_count == 0 &&
                             !model->books.accounts[payment->legs[0].debit].debit_normal;
    const struct model_verdict as_cash =
        is_purchase ? model_judge_as_cash(model, command, time_ns) : (struct model_verdict){0};
    model_begin(model, term, time_ns, outcome);
    model_judge(model, &model->books, command, outcome);
    if (is_purchase) {
        model_check_as_cash(as_cash, outcome);
    }
    if (model_is_barred(outcome->code)) {
        *outcome = (struct model_outcome){.code = outcome->code,
                                          .field = outcome->field,
                                          .leg = outcome->leg,
                                          .named = outcome->named};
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

static void (*const runs[COMMAND_KINDS])(struct model *model, const struct model_command *command,
                                         uint64_t term, int64_t time_ns,
                                         struct model_outcome *outcome) = {
    [COMMAND_METADATA_ERASE] = model_run_erase,    [COMMAND_CURRENCY_CREATE] = model_run_currency,
    [COMMAND_ACCOUNT_OPEN] = model_run_account,    [COMMAND_ACCOUNT_UPDATE] = model_run_update,
    [COMMAND_LEVEL_RAISE] = model_run_level,       [COMMAND_USER_CREATE] = model_run_user,
    [COMMAND_USER_UPDATE] = model_run_user_update, [COMMAND_KEY_CREATE] = model_run_key,
    [COMMAND_KEY_END] = model_run_key_end,         [COMMAND_ACCESS_SET] = model_run_access,
    [COMMAND_PAYMENT] = model_run_payment,         [COMMAND_MANDATE_CREATE] = model_run_rule,
    [COMMAND_RULE_CREATE] = model_run_rule,        [COMMAND_MANDATE_END] = model_run_rule_end,
    [COMMAND_RULE_END] = model_run_rule_end,       [COMMAND_MANDATE_UPDATE] = model_run_rule_update,
    [COMMAND_RULE_UPDATE] = model_run_rule_update, [COMMAND_PERIOD_SET] = model_run_period,
};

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
        assert_non_null(runs[commands[i].kind]);
        runs[commands[i].kind](model, &commands[i], term, time_ns, &outcomes[i]);
        if (commands[i].kind == COMMAND_PAYMENT) {
            model_veil(model, &commands[i], &outcomes[i]);
        }
        if (model->seq > seq_before) {
            model_text_note(model, &commands[i], model->seq, time_ns);
        }
        if (commands[i].kind != COMMAND_PAYMENT && commands[i].change.user < MODEL_USERS) {
            outcomes[i].user = model->users.users[commands[i].change.user];
        }
    }
}

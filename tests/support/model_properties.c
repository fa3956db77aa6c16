/*
 * What forced payments and expiring credit must never do. These checks judge the model's own rules
 * on every payment. They hold for the ledger as far as the ledger agrees with the model.
 */
#include "tests/support/model_internal.h"

#include "tests/support/check.h"

#define MUST(holds, property)                                                                      \
    do {                                                                                           \
        if (!(holds)) {                                                                            \
            fail_msg("seq %llu breaks a property: %s", (unsigned long long)outcome->seq,           \
                     property);                                                                    \
        }                                                                                          \
    } while (0)

static bool may_be_paid(const struct model_books *books, int source, int payee)
{
    const int pays = books->accounts[source].credit.pays;
    return pays == payee || pays == MODEL_PAYS_NAMED ||
           (pays == MODEL_PAYS_ANY && !books->accounts[payee].debit_normal);
}

/* Only an administrator's force on a leg that names the account can spend expired credit. */
static void credit_is_spent_in_time(const struct model_books *books,
                                    const struct model_payment *whole,
                                    const struct model_outcome *outcome)
{
    for (uint32_t i = 0; i < whole->legs_count; i++) {
        const struct model_leg *leg = &whole->legs[i];
        const struct model_account *source = &books->accounts[leg->debit];
        const bool is_chosen = model_is_chosen(whole, 2 * i);
        if (!model_is_expiring(source)) {
            continue;
        }
        MUST(model_room(source) >= 0, "credit is never overdrawn");
        MUST(model_fresh(whole, i) == 0 || outcome->time_ns < source->credit.expires_ns ||
                 (whole->passes_expiry && !is_chosen),
             "expired credit is never spent");
        MUST(model_fresh(whole, i) == 0 || outcome->time_ns < source->credit.expires_ns ||
                 (whole->hold_seconds == 0 && whole->follows != FIELD_RAISE),
             "expired credit is never newly held");
        MUST(!is_chosen || (may_be_paid(books, leg->debit, leg->credit) &&
                            source->credit.main == model_main_of(whole)),
             "credit pays only its payees, and only for its main account");
    }
}

/* A refund returns to each account at most what that account paid. */
static void credit_never_becomes_cash(const struct model *model, const struct model_payment *whole,
                                      const struct model_outcome *outcome)
{
    const struct model_posted *first = model_posted_payment(model, whole->original - 1);
    MUST(!first->is_expiry, "an expiry is never refunded");
    first = first->follows == FIELD_CAPTURE ? &model->list[first->original - 1] : first;
    for (uint32_t i = 0; i < whole->legs_count; i++) {
        const u128 paid =
            first->ends_ns != 0 ? model_captured(model, first, i) : first->legs[i].amount;
        MUST(whole->legs[i].credit == first->legs[i].debit &&
                 model_refunded(model, first, i) + whole->legs[i].amount <= paid,
             "credit never becomes cash");
    }
}

i128 model_own_money(const struct model *model, int account)
{
    i128 own = 0;
    for (uint64_t i = 0; i < model->list_count; i++) {
        const struct model_posted *posted = &model->list[i];
        const bool posts = posted->ends_ns == 0 && model_follower_posts(posted->follows);
        for (uint32_t k = 0; posts && k < posted->legs_count; k++) {
            const struct model_leg *leg = &posted->legs[k];
            const bool is_own =
                !posted->use_expiring || (posted->is_expiry && leg->credit == account);
            own += is_own && leg->credit == account ? (i128)leg->amount : 0;
            own -= is_own && leg->debit == account ? (i128)leg->amount : 0;
        }
    }
    return model->books.accounts[account].debit_normal ? -own : own;
}

/* A client that sends one amount never learns how many legs there are, and moves that amount. */
static void legs_do_not_matter(const struct model_payment *sent, const struct model_payment *whole,
                               const struct model_outcome *outcome)
{
    u128 sum = 0;
    for (uint32_t i = 0; i < whole->legs_count; i++) {
        sum += whole->legs[i].amount;
    }
    MUST(outcome->code != CODE_OK || sum == sent->legs[0].amount, "the legs add up to the amount");
    MUST(outcome->code != CODE_ORIGINAL_DIFFERS, "a total always fits a purchase");
    MUST(outcome->code != CODE_EXCEEDS_ORIGINAL || outcome->needed == sent->legs[0].amount,
         "only the total can exceed a purchase");
}

/* What a user without `force_pay` and `expire` gets accepted, it could have done at level 4. */
static void level_gives_no_right(const struct model *model, const struct model_books *books,
                                 const struct model_command *command,
                                 const struct model_payment *whole,
                                 const struct model_outcome *outcome)
{
    const struct model_user *user = &model->users.users[command->sender - 1];
    const bool may_force = (user->may & MAY_FORCE_PAY) != 0;
    for (uint32_t i = 0; i < whole->legs_count; i++) {
        const struct model_leg *leg = &whole->legs[i];
        const bool is_chosen = model_is_chosen(whole, 2 * i);
        const int payer = is_chosen ? model_main_of(whole) : leg->debit;
        const bool is_forced =
            (whole->force && whole->follows != FIELD_REFUND) || leg->excess > 0 || whole->is_late;
        MUST(!is_forced || (may_force && (user->accounts >> payer & 1) != 0),
             "only force_pay forces a payment, and only from its holder's accounts");
        MUST(whole->follows != FIELD_LOWER ||
                 (user->role == ROLE_PAY && (user->accounts >> leg->credit & 1) != 0),
             "only the payee lowers a hold");
        MUST(model_fresh(whole, i) == 0 || (user->may & MAY_EXPIRE) != 0 ||
                 !(model_is_expiring(&books->accounts[payer]) ||
                   model_is_expiring(&books->accounts[leg->credit])),
             "only expire moves money into an expiring account, or out of it by name");
    }
}

void model_properties_check(const struct model *model, const struct model_books *books,
                            const struct model_command *command, const struct model_payment *whole,
                            const struct model_outcome *outcome)
{
    if (whole->use_expiring && command->payment->short_form) {
        legs_do_not_matter(command->payment, whole, outcome);
    }
    if (outcome->code != CODE_OK) {
        return;
    }
    credit_is_spent_in_time(books, whole, outcome);
    if (whole->follows == FIELD_REFUND) {
        credit_never_becomes_cash(model, whole, outcome);
    }
    if (!model_is_unbound(model, command->sender)) {
        level_gives_no_right(model, books, command, whole, outcome);
    }
}

void model_exposures(const struct model_books *books, i128 exposures[MODEL_ACCOUNTS])
{
    for (int i = 0; i < MODEL_ACCOUNTS; i++) {
        exposures[i] = model_exposure(&books->accounts[i]);
    }
}

static void balance_check(const struct model_books *books, const struct model_grant *grant,
                          i128 before, const struct model_payment *whole, uint32_t leg,
                          struct model_outcome *outcome)
{
    const i128 after = model_exposure(&books->accounts[whole->legs[leg].credit]);
    const bool may_pass = whole->follows == FIELD_REFUND || grant->debit != MODEL_NONE ||
                          grant->except_count > 0 || (grant->counts_forced && whole->force);
    MUST(after <= before || after <= (i128)grant->max || may_pass,
         "no payment raises a balance above its limit");
    if (before + (i128)whole->legs[leg].amount > (i128)grant->max && grant->debit == MODEL_NONE) {
        outcome->spared_by = 1 + grant->id;
    }
}

void model_balances_check(const struct model *model, const struct model_books *books,
                          const i128 before[MODEL_ACCOUNTS], const struct model_payment *whole,
                          struct model_outcome *outcome)
{
    for (int i = 0; i < model->rules.standing_count; i++) {
        const struct model_rule *rule = &model->rules.by_id[model->rules.standing[i]];
        for (uint32_t k = 0; k < whole->legs_count && rule->grant.per == PERIOD_BALANCE; k++) {
            const int payee = whole->legs[k].credit;
            u128 left = 0;
            if (whole->legs[k].amount > 0 && (whole->skipped >> payee & 1) == 0 &&
                model_rule_left(model, rule, payee, outcome->time_ns, &left)) {
                balance_check(books, &rule->grant, before[payee], whole, k, outcome);
            }
        }
    }
}

/* ---- limits, approvals and freezes bind as if the credit were cash -------------------------- */

struct model_verdict model_judge_as_cash(struct model *model, const struct model_command *command,
                                         int64_t time_ns)
{
    static struct model_books books;
    static struct model_payment plain;
    struct model_command same = *command;
    struct model_outcome outcome = {.seq = model->seq + 1, .time_ns = time_ns};
    const uint64_t listed = model->list_count;
    plain = *command->payment;
    plain.use_expiring = false;
    same.payment = &plain;
    books = model->books;
    struct model_account *main = &books.accounts[plain.legs[0].debit];
    const i128 debt = -model_available(main, time_ns);
    u128 credit = 0;
    for (int i = 0; i < MODEL_ACCOUNTS; i++) {
        const struct model_account *account = &books.accounts[i];
        if (model_is_expiring(account) && account->credit.main == plain.legs[0].debit &&
            account->state == ACCOUNT_OPEN && i != plain.legs[0].credit &&
            may_be_paid(&books, i, plain.legs[0].credit)) {
            credit += (u128)model_available(account, time_ns);
        }
    }
    main->credits += credit + (credit > 0 && debt > 0 ? (u128)debt : 0); /* credit pays no debt */
    model_judge(model, &books, &same, &outcome);
    model_list_cut(model, listed);
    model_outcome_free(&outcome);
    return (struct model_verdict){outcome.code, outcome.wait.status};
}

void model_check_as_cash(struct model_verdict as_cash, const struct model_outcome *outcome)
{
    MUST(as_cash.code == outcome->code && as_cash.wait == outcome->wait.status,
         "a purchase with credit is judged as if the credit were cash");
}

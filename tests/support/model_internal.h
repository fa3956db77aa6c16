/*
 * What the files of the model share: model.c judges payments, model_follow.c makes refunds
 * payments, model_same.c compares retries, model_operator.c runs the rest.
 */
#ifndef TESTS_SUPPORT_MODEL_INTERNAL_H
#define TESTS_SUPPORT_MODEL_INTERNAL_H

#include "tests/support/model.h"

/* The outcome gets the next seq. */
void model_begin(struct model *model, uint64_t term, int64_t time_ns,
                 struct model_outcome *outcome);

void model_run_currency(struct model *model, const struct model_command *command, uint64_t term,
                        int64_t time_ns, struct model_outcome *outcome);
void model_run_erase(struct model *model, const struct model_command *command, uint64_t term,
                     int64_t time_ns, struct model_outcome *outcome);
void model_texts_free(struct model *model);
void model_run_level(struct model *model, const struct model_command *command, uint64_t term,
                     int64_t time_ns, struct model_outcome *outcome);
void model_run_account(struct model *model, const struct model_command *command, uint64_t term,
                       int64_t time_ns, struct model_outcome *outcome);
void model_run_update(struct model *model, const struct model_command *command, uint64_t term,
                      int64_t time_ns, struct model_outcome *outcome);

void model_run_user(struct model *model, const struct model_command *command, uint64_t term,
                    int64_t time_ns, struct model_outcome *outcome);
void model_run_user_update(struct model *model, const struct model_command *command, uint64_t term,
                           int64_t time_ns, struct model_outcome *outcome);
void model_run_key(struct model *model, const struct model_command *command, uint64_t term,
                   int64_t time_ns, struct model_outcome *outcome);
void model_run_key_end(struct model *model, const struct model_command *command, uint64_t term,
                       int64_t time_ns, struct model_outcome *outcome);
void model_run_access(struct model *model, const struct model_command *command, uint64_t term,
                      int64_t time_ns, struct model_outcome *outcome);

/* May the sender call this at all, at that time? Else the code, which is never recorded. */
enum code model_may(struct model *model, const struct model_command *command, int64_t time_ns);
/* The set of accounts whose freezes and overdraft limits the payment ignores. */
uint64_t model_forced(const struct model *model, const struct model_command *command);
/* Is the sender an administrator, or as good as one? */
bool model_is_unbound(const struct model *model, int sender);
/* May he pay all legs of the payment, which has them whole? */
bool model_may_pay(const struct model *model, const struct model_command *command,
                   const struct model_payment *whole, struct model_outcome *outcome);

/* ---- model_rules.c and model_grants.c ------------------------------------------------------- */

void model_run_rule(struct model *model, const struct model_command *command, uint64_t term,
                    int64_t time_ns, struct model_outcome *outcome);
void model_run_rule_end(struct model *model, const struct model_command *command, uint64_t term,
                        int64_t time_ns, struct model_outcome *outcome);
void model_run_rule_update(struct model *model, const struct model_command *command, uint64_t term,
                           int64_t time_ns, struct model_outcome *outcome);
bool model_rule_is_live(const struct model_rule *rule, int64_t time_ns);
/* What this account's counter still allows, or a mandate's. */
u128 model_rule_room(const struct model *model, const struct model_rule *rule, int account,
                     int64_t time_ns);
/* The side of a leg that a user has no right on without a mandate; or FIELD_NONE. */
enum field model_own_lack(const struct model *model, int sender, const struct model_leg *leg);
/* Is it a mandate that its sender, a payer, may give or end? */
bool model_payer_gives(const struct model *model, const struct model_command *command);
/* The side of a leg that a user has no right on, not even by a mandate; or FIELD_NONE. */
enum field model_leg_lack(const struct model *model, int sender, const struct model_leg *leg,
                          int64_t time_ns);
/* May a user take less of this leg than was held? */
bool model_takes_less(const struct model *model, int sender, const struct model_leg *leg,
                      int64_t time_ns);
/* Does it fit into all limits, or can it wait for approval? Then outcome->wait says so. The books
 * no longer hold what a capture frees. */
bool model_rules_allow(const struct model *model, const struct model_books *books, int sender,
                       const struct model_payment *payment, struct model_outcome *outcome);
/* Whether the account, which may be about to open, can be given this tier. 0 is no tier. */
bool model_tier_is_known(const struct model *model, int index, const struct model_account *account,
                         int tier);
/* Of the payment that the list gets next; and forgets those behind its first `count`. */
void model_rules_note(struct model *model, int sender, const struct model_payment *payment,
                      const struct model_outcome *outcome);
void model_rules_cut(struct model *model, uint64_t count);

/* ---- model_approval.c ----------------------------------------------------------------------- */

/* The payment exceeds this rule, and waits for the rule's approvers. */
void model_wait_add(const struct model_rule *rule, const struct model_payment *payment,
                    struct model_outcome *outcome);
/* Excludes a sender or grantor from approving, with every user of the same parent. */
void model_wait_bar(const struct model *model, int sender, struct model_wait *wait);
void model_run_step(struct model *model, const struct model_command *command, uint64_t term,
                    int64_t time_ns, struct model_outcome *outcome);
/* In model.c: posts a payment whose funds were held, unless an account's state forbids it. */
void model_post_approved(struct model_books *books, const struct model_payment *payment,
                         struct model_outcome *outcome);

/* ---- model_checks.c ------------------------------------------------------------------------- */

/* Each is false if it refuses the payment. */
bool model_check_names(const struct model_books *books, const struct model_payment *payment,
                       struct model_outcome *outcome);
bool model_check_overflow(const struct model_books *books, const struct model_payment *payment,
                          struct model_outcome *outcome);
bool model_check_frozen(const struct model_books *books, const struct model_payment *payment,
                        struct model_outcome *outcome);
bool model_check_funds(const struct model_books *books, const struct model_payment *payment,
                       struct model_outcome *outcome);

/* ---- model_credit.c ------------------------------------------------------------------------- */

/* The main account of a payment with `use_expiring`, of what follows it, or of an expiry. */
int model_main_of(const struct model_payment *whole);
/* Is this side (2 * leg, plus 1 for the credit) an expiring account that the ledger chose? */
bool model_is_chosen(const struct model_payment *whole, uint32_t side);
/* The payment with its main account in the place of each chosen one. */
void model_as_main(const struct model_payment *whole, struct model_payment *as_main);
/* What a leg takes that no earlier payment has reserved or spent. */
u128 model_fresh(const struct model_payment *whole, uint32_t leg);
/* Replaces the one leg of a new payment or hold with those of its credit. */
void model_credit_choose(const struct model_books *books, struct model_payment *whole,
                         int64_t time_ns);
/* Adds an amount to the legs: the room of each chosen account, and the rest to the last leg. */
void model_credit_take(const struct model_books *books, u128 amount, struct model_payment *whole,
                       int64_t time_ns);
/* Makes the refusal of a payment that was sent with one amount that of one leg. */
void model_credit_refusal(const struct model_books *books, const struct model_payment *whole,
                          struct model_outcome *outcome);
/* After each change of balances. */
void model_dues_update(struct model_books *books, int64_t time_ns);
/* The fields of a new account. */
bool model_credit_valid(const struct model_books *books, const struct model_command *command,
                        struct model_outcome *outcome);

/* ---- model_properties.c --------------------------------------------------------------------- */

struct model_verdict {
    enum code code;
    enum payment_status wait;
};

/* How a purchase would end if its usable credit were in the main account. Changes nothing. */
struct model_verdict model_judge_as_cash(struct model *model, const struct model_command *command,
                                         int64_t time_ns);
void model_check_as_cash(struct model_verdict as_cash, const struct model_outcome *outcome);
/* The exposure of every account, for model_balances_check. */
void model_exposures(const struct model_books *books, i128 exposures[MODEL_ACCOUNTS]);
/* Fails the test if an accepted payment has raised an account's exposure above a rule's `max`.
 * Sets outcome->spared_by. */
void model_balances_check(const struct model *model, const struct model_books *books,
                          const i128 before[MODEL_ACCOUNTS], const struct model_payment *whole,
                          struct model_outcome *outcome);
/* After a payment was judged, and before it joins the list. Fails the test if a property fails. */
void model_properties_check(const struct model *model, const struct model_books *books,
                            const struct model_command *command, const struct model_payment *whole,
                            const struct model_outcome *outcome);

/* ---- model.c, for batches ------------------------------------------------------------------- */

/* One payment by itself. */
void model_run_payment(struct model *model, const struct model_command *command, uint64_t term,
                       int64_t time_ns, struct model_outcome *outcome);
/* Judges it on these books, and posts it there; outcome has seq, term and time. */
void model_judge(struct model *model, struct model_books *books,
                 const struct model_command *command, struct model_outcome *outcome);
/* Moves or holds the amounts of the legs. */
void model_post(struct model_books *books, const struct model_payment *payment,
                struct model_outcome *outcome);
/* What its id stands for from now on. */
void model_record(struct model *model, const struct model_payment *payment,
                  const struct model_outcome *outcome);
/* A refusal of which nothing is known afterwards. */
bool model_is_barred(enum code code);

void model_run_atomic(struct model *model, const struct model_command *commands, uint32_t count,
                      uint64_t term, int64_t time_ns, struct model_outcome *outcomes);

/* Always false. */
bool model_refuse(struct model_outcome *outcome, enum code code, enum field field, uint32_t leg);

/* Whether a request asks for something else than what was recorded at this seq; then the outcome
 * says so. `guesses` is from model_guesses: a right guess gets the response of a wrong one. */
bool model_differ(const struct model_books *books, const struct model_payment *now,
                  const struct model_payment *then, uint64_t recorded_seq, bool guesses,
                  struct model_outcome *outcome);

/* Puts a posted payment into the list; takes out again all behind the first `count`. */
void model_list_add(struct model *model, const struct model_payment *payment, int64_t time_ns);
void model_list_cut(struct model *model, uint64_t count);

/* back: the legs of a hold that has ended. */
void model_hold(struct model_books *books, const struct model_leg *legs, uint32_t count, bool back);

/* What the captures of a hold did not take, and has been freed, of a part: the hold or a raise. */
u128 model_freed(const struct model *model, const struct model_posted *part, uint32_t leg);
/* What follows another payment as a payment between accounts, or why there can be none. */
bool model_follow_whole(const struct model *model, const struct model_books *books,
                        const struct model_payment *payment, struct model_payment *whole,
                        struct model_outcome *outcome);

/* ---- model_extras.c ------------------------------------------------------------------------- */

/* Is its one amount a total, to be divided over this original? */
bool model_divides(const struct model *model, const struct model_payment *payment,
                   const struct model_record *original);
bool model_has_one_payer(const struct model_leg *legs, uint32_t count);
bool model_has_one_payee(const struct model_leg *legs, uint32_t count);
/* Replaces each leg's amount with what the total takes of it, from the first or the last leg on. */
void model_take_in_order(u128 total, struct model_leg *legs, uint32_t count, bool reverse);
/* Replaces each leg's amount, its weight, with its share of the total. */
void model_divide(u128 total, struct model_leg *legs, uint32_t count);
/* Replaces the ceilings with the amounts that are taken. */
bool model_sweep(const struct model_books *books, struct model_payment *payment,
                 struct model_outcome *outcome);
bool model_conditions_seen(uint64_t seen, const struct model_payment *payment,
                           struct model_outcome *outcome);
/* On the books before the payment. */
bool model_conditions_met(const struct model_books *books, const struct model_payment *payment,
                          struct model_outcome *outcome);
/* The first field of level 2 in which a retry differs, apart from the legs; or FIELD_NONE. */
enum field model_extras_differ(const struct model_payment *now, const struct model_payment *then,
                               bool guesses);

/* ---- model_sight.c -------------------------------------------------------------------------- */

/* The set of accounts that a sender sees. */
uint64_t model_seen_by(const struct model *model, int sender);
/* Is there a payment with this id that the command's sender does not see? */
bool model_hidden(const struct model *model, const struct model_command *command, uint64_t id);
/* Whether it resends another user's payment with a condition on an account that it cannot see. */
bool model_guesses(const struct model *model, const struct model_command *command);
/* Before a new payment is judged: notes who will see it. */
void model_sight_note(struct model *model, const struct model_command *command);
/* After it was judged: notes the legs that the ledger chose, or that a refusal shows. */
void model_sight_legs(struct model *model, const struct model_payment *whole, bool only_last);
/* Takes out of a payment's outcome what its sender is not told. */
void model_veil(const struct model *model, const struct model_command *command,
                struct model_outcome *outcome);

#endif

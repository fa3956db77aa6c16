#include "tests/simulation/cards.h"

#include "base/check.h"
#include "ledger/model/commands.h"
#include "tests/simulation/oracle.h"
#include "tests/simulation/payments.h"

enum { MAINS = 2, FIRST_MAIN = 1, PAYEES = 2, FIRST_PAYEE = 4, RECENT = 4 };

static struct {
    bool begun;
    int opened; /* expiring accounts that were asked for */
    struct {
        uint64_t number;
        bool is_hold;
    } recent[RECENT];
} cards;

void cards_begin(void)
{
    cards.begun = true;
}

bool cards_begun(void)
{
    return cards.begun;
}

/* ---- accounts ------------------------------------------------------------------------------- */

static bool is_unexpired(int account)
{
    return oracle_model()->books.accounts[account].credit.expires_ns >
           clock_wall_ns(&processes[0].clock);
}

/* Mostly an unexpired one. The others may not be open yet. */
static int credit_draw(struct dice *dice)
{
    int account = MODEL_ORDINARY;
    for (int tries = dice_chance(dice, 85) ? 30 : 1; tries > 0 && cards.opened > 0; tries--) {
        account = MODEL_ORDINARY + (int)dice_below(dice, (uint64_t)cards.opened);
        tries = is_unexpired(account) ? 0 : tries;
    }
    return account;
}

int cards_account(struct dice *dice, int ordinary)
{
    return cards.begun && dice_chance(dice, 30) ? credit_draw(dice) : ordinary;
}

/* On whole seconds, so that accounts expire together. */
static void expiry_write(struct dice *dice, struct buffer *out)
{
    char time[TIME_TEXT_BYTES];
    const int64_t now_s = clock_wall_ns(&processes[0].clock) / (int64_t)SECONDS;
    time_format((now_s + (int64_t)dice_below(dice, 8)) * (int64_t)SECONDS, time);
    write_format(out, ",\"expires_at\":\"%s\"", time);
}

void cards_change(struct operation *operation, struct dice *dice)
{
    struct buffer *out = &operation->request;
    const bool opens = cards.opened < MODEL_ACCOUNTS - MODEL_ORDINARY &&
                       (cards.opened < 4 || dice_chance(dice, 60));
    const int account = opens ? MODEL_ORDINARY + cards.opened++ : credit_draw(dice);
    operation->method = opens ? "account.open" : "account.update";
    operation->may_be_late = true;
    write_format(out, "{\"id\":\"%s\"", model_account_name(account));
    if (opens) {
        const int main = FIRST_MAIN + (int)dice_below(dice, MAINS);
        const int pays = dice_chance(dice, 70) ? MODEL_PAYS_ANY : FIRST_PAYEE;
        const int expires_to = (int)dice_between(dice, FIRST_PAYEE, ORACLE_ACCOUNTS - 2);
        write_format(out,
                     ",\"currency\":\"%s\",\"main\":\"%s\",\"pays\":\"%s\",\"expires_to\":\"%s\"",
                     model_currency_name(0), model_account_name(main), model_pays_name(pays),
                     model_account_name(expires_to));
    }
    if (opens || dice_chance(dice, 60)) {
        expiry_write(dice, out);
    } else {
        write_format(out, ",\"state\":\"%s\"", dice_chance(dice, 50) ? "open" : "frozen");
    }
    write_format(out, "}");
}

bool cards_expire_after(int64_t time_ns)
{
    for (int i = MODEL_ORDINARY; cards.begun && i < MODEL_ACCOUNTS; i++) {
        const int64_t expires_ns = oracle_model()->books.accounts[i].credit.expires_ns;
        for (uint32_t k = 0; k < processes_count && expires_ns > time_ns; k++) {
            if (expires_ns <= clock_wall_ns(&processes[k].clock) + (int64_t)SECONDS / 10) {
                return true;
            }
        }
    }
    return false;
}

bool cards_settled(void)
{
    const struct process *leader = process_leader();
    return !cards.begun || (leader != NULL &&
                            model_due(oracle_model(), clock_wall_ns(&leader->clock)) == MODEL_NONE);
}

/* ---- payments ------------------------------------------------------------------------------- */

static void leg_write(struct buffer *out, uint64_t number, uint32_t leg, int debit, int credit,
                      uint64_t amount)
{
    oracle_expect(number, leg, debit, credit, amount);
    write_format(out, "\"debit\":\"%s\",\"credit\":\"%s\",\"amount\":\"%llu\"",
                 model_account_name(debit), model_account_name(credit), (unsigned long long)amount);
}

/* A purchase that uses credit, or one from two named accounts, of which one may fund the other. */
static void purchase_write(struct dice *dice, struct buffer *out, uint64_t number)
{
    const int main = FIRST_MAIN + (int)dice_below(dice, MAINS);
    const int payee = FIRST_PAYEE + (int)dice_below(dice, PAYEES);
    const uint64_t amount = dice_between(dice, 1, 250);
    const bool is_hold = dice_chance(dice, 55);
    if (dice_chance(dice, 80)) {
        leg_write(out, number, 0, main, payee, amount);
        write_format(out, ",\"use_expiring\":true");
    } else {
        const bool is_chain = dice_chance(dice, 40);
        const int other = is_chain ? credit_draw(dice) : cards_account(dice, 3);
        write_format(out, "\"legs\":[{");
        leg_write(out, number, 0, other, payee, 1 + amount / 4);
        write_format(out, "},{");
        leg_write(out, number, 1, main, is_chain ? other : payee, amount);
        write_format(out, "}]");
    }
    if (is_hold) {
        const uint64_t seconds = dice_between(dice, 1, 4);
        oracle_expect_hold(number, seconds);
        write_format(out, ",\"hold_seconds\":%llu", (unsigned long long)seconds);
    }
    if (is_hold ? number % 5 == 0 : dice_chance(dice, 20)) {
        write_format(out, ",\"force\":true");
    }
    const uint64_t slot = dice_below(dice, RECENT);
    cards.recent[slot].number = number;
    cards.recent[slot].is_hold = is_hold;
}

/* Always by one total: the client does not know how many legs its original has. */
static void follower_write(struct dice *dice, struct buffer *out, uint64_t number, uint64_t slot)
{
    static const enum field kinds[] = {FIELD_CAPTURE, FIELD_CAPTURE, FIELD_CAPTURE, FIELD_LOWER,
                                       FIELD_LOWER,   FIELD_RAISE,   FIELD_REFUND};
    const bool is_hold = cards.recent[slot].is_hold;
    const enum field follows = is_hold ? kinds[dice_below(dice, ARRAY_COUNT(kinds))] : FIELD_REFUND;
    const bool force =
        follows == FIELD_RAISE ? number % 3 == 0 : follows != FIELD_LOWER && dice_chance(dice, 40);
    const uint64_t amount = dice_between(dice, 1, force && follows == FIELD_CAPTURE ? 300 : 80);
    const struct uuid uuid = payment_uuid(cards.recent[slot].number);
    char original[UUID_TEXT_BYTES];
    uuid_format(&uuid, original);
    oracle_expect_follower(number, follows, cards.recent[slot].number, amount);
    write_format(out, "\"%s\":\"%s\",\"amount\":\"%llu\"%s%s", field_name(follows), original,
                 (unsigned long long)amount, force ? ",\"force\":true" : "",
                 is_hold && follows == FIELD_REFUND ? ",\"all_captures\":true" : "");
    if (follows == FIELD_CAPTURE && dice_chance(dice, 50)) {
        write_format(out, ",\"keep\":true");
    }
}

void cards_payment_write(struct dice *dice, struct buffer *out, uint64_t number)
{
    const uint64_t slot = dice_below(dice, RECENT);
    if (dice_chance(dice, 35)) {
        const int to =
            dice_chance(dice, 70) ? credit_draw(dice) : FIRST_MAIN + (int)dice_below(dice, MAINS);
        leg_write(out, number, 0, SETTLEMENT, to, dice_between(dice, 1, 600));
    } else if (cards.recent[slot].number != 0 && dice_chance(dice, 55)) {
        follower_write(dice, out, number, slot);
    } else {
        purchase_write(dice, out, number);
    }
}

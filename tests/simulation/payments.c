/* The random payments of simulated clients, as JSON. */
#include "tests/simulation/payments.h"

#include "base/check.h"
#include "gateway/methods/method_table.h"
#include "tests/simulation/agents.h"
#include "tests/simulation/cards.h"
#include "tests/simulation/clients.h"
#include "tests/simulation/erasures.h"
#include "tests/simulation/oracle.h"
#include "tests/simulation/periods.h"
#include "tests/simulation/stale.h"

#include <stdlib.h>

/* A condition on the account of a leg, which fails now and then. */
static void write_condition(struct dice *dice, struct buffer *out, int account)
{
    const bool is_min = dice_chance(dice, 50);
    write_format(out, ",\"conditions\":[{\"account\":\"%s\",\"%s\":\"%llu\"}]",
                 model_account_name(account), is_min ? "min" : "max",
                 (unsigned long long)dice_below(dice, 3000));
}

static void write_legs(struct dice *dice, struct buffer *out, uint64_t number, uint32_t legs)
{
    const bool has_one_payer = dice_chance(dice, 40);
    const bool sweeps = dice_chance(dice, 15);
    int debit = 0;
    int credit = 0;
    uint64_t all = 0;
    uint64_t fixed = 0;
    write_format(out, "%s", legs > 1 ? "\"legs\":[" : "");
    for (uint32_t i = 0; i < legs; i++) {
        if (i == 0 || !has_one_payer) {
            debit = dice_chance(dice, 45) ? SETTLEMENT : (int)dice_below(dice, ORACLE_ACCOUNTS);
            debit = dice_chance(dice, 1) ? MISSING : debit;
        }
        credit = (int)dice_below(dice, ORACLE_ACCOUNTS);
        /* Rarely more than a double can hold exactly. */
        const uint64_t amount = dice_chance(dice, 1)
                                    ? (UINT64_C(1) << 53) + dice_below(dice, 1000) * 2 + 1
                                    : dice_between(dice, 1, sweeps ? 3000 : 300);
        const bool up_to = sweeps && dice_chance(dice, 70);
        all += amount;
        fixed += up_to ? 0 : amount;
        oracle_expect(number, i, debit, credit, amount);
        write_format(out, "%s%s\"debit\":\"%s\",\"credit\":\"%s\",\"amount\":\"%llu\"%s%s",
                     i > 0 ? "," : "", legs > 1 ? "{" : "", model_account_name(debit),
                     model_account_name(credit), (unsigned long long)amount,
                     up_to ? ",\"up_to\":true" : "", legs > 1 ? "}" : "");
    }
    write_format(out, "%s", legs > 1 ? "]" : "");
    if (all > fixed && dice_chance(dice, 40)) {
        write_format(out, ",\"total\":\"%llu\"",
                     (unsigned long long)dice_between(dice, fixed + 1, all));
    }
    if (dice_chance(dice, 8)) {
        write_condition(dice, out, credit);
    }
}

/* The numbers of the newest hold, of the newest capture of such a hold, and of that one's hold. */
static struct {
    uint64_t hold, capture, captured;
} newest;

/* Prefers these to `drawn`, so that holds are raised, captured in parts and refunded. */
static uint64_t original_choose(struct dice *dice, enum field follows, uint64_t number,
                                uint64_t drawn)
{
    if (!agents_hired() || newest.hold == 0 || dice_chance(dice, 25)) {
        return drawn;
    }
    if (follows == FIELD_REFUND) {
        return newest.capture == 0     ? drawn
               : dice_chance(dice, 50) ? newest.capture
                                       : newest.captured;
    }
    if (follows == FIELD_CAPTURE) {
        newest.capture = number;
        newest.captured = newest.hold;
    }
    return newest.hold;
}

/* Gives an earlier payment back, or takes what was held; often of the last few, which may be of the
 * same batch, or not have happened. */
static void write_follower(struct dice *dice, struct buffer *out, uint64_t number, const char *id)
{
    static const struct {
        enum field field;
        const char *name;
    } kinds[] = {{FIELD_REFUND, "refund"},
                 {FIELD_CAPTURE, "capture"},
                 {FIELD_RELEASE, "release"},
                 {FIELD_CAPTURE, "capture"},
                 {FIELD_RAISE, "raise"}};
    const uint64_t kind = dice_below(dice, ARRAY_COUNT(kinds));
    const uint64_t reach = number - 1 < 12 ? number - 1 : 12;
    const uint64_t original =
        original_choose(dice, kinds[kind].field, number, number - 1 - dice_below(dice, reach));
    const bool has_amount = kinds[kind].field != FIELD_RELEASE && dice_chance(dice, 50);
    const uint64_t amount = has_amount ? dice_between(dice, 1, 300) : 0;
    const struct uuid uuid = payment_uuid(original);
    char original_id[UUID_TEXT_BYTES];
    uuid_format(&uuid, original_id);
    oracle_expect_follower(number, kinds[kind].field, original, amount);
    write_format(out, "{\"id\":\"%s\",\"%s\":\"%s\"", id, kinds[kind].name, original_id);
    if (has_amount) {
        write_format(out, ",\"amount\":\"%llu\"", (unsigned long long)amount);
    }
    if (kinds[kind].field == FIELD_REFUND && agents_hired()) {
        write_format(out, "%s%s", original == newest.captured ? ",\"all_captures\":true" : "",
                     dice_chance(dice, 30) ? ",\"force\":true" : "");
    }
    if (kinds[kind].field == FIELD_CAPTURE && has_amount && dice_chance(dice, 70)) {
        write_format(out, ",\"keep\":true");
    }
    if (kinds[kind].field == FIELD_RAISE && (!has_amount || dice_chance(dice, 50))) {
        write_format(out, ",\"hold_seconds\":%llu", (unsigned long long)dice_between(dice, 1, 4));
    }
    periods_date_write(dice, out);
    write_format(out, "}");
}

void payments_write(struct dice *dice, struct buffer *out, uint64_t number)
{
    struct uuid uuid = payment_uuid(number);
    char id[UUID_TEXT_BYTES];
    uuid_format(&uuid, id);
    if (cards_begun() && dice_chance(dice, 70)) {
        write_format(out, "{\"id\":\"%s\",", id);
        cards_payment_write(dice, out, number);
        write_format(out, "}");
        return;
    }
    if (number > 1 && dice_chance(dice, 20)) {
        write_follower(dice, out, number, id);
        return;
    }
    uint32_t legs = dice_chance(dice, 75) ? 1 : (uint32_t)dice_between(dice, 2, 4);
    write_format(out, "{\"id\":\"%s\",", id);
    write_legs(dice, out, number, legs);
    if (dice_chance(dice, 15)) {
        const uint64_t seconds = dice_between(dice, 1, 4);
        oracle_expect_hold(number, seconds);
        newest.hold = number;
        write_format(out, ",\"hold_seconds\":%llu", (unsigned long long)seconds);
    }
    if (stale_begun() && dice_chance(dice, 30)) { /* often one of the last few again */
        const uint64_t reference = (number / 8 + dice_below(dice, 4)) % MODEL_REFERENCES;
        write_format(out, ",\"reference\":\"%s\"", model_reference_name((int)reference));
    }
    if (erasures_begun() && dice_chance(dice, 50)) {
        write_format(out, ",\"metadata\":{\"order\":%llu}", (unsigned long long)number);
    }
    if (dice_chance(dice, 10)) {
        char time[TIME_TEXT_BYTES];
        int64_t at_ns = clock_wall_ns(&processes[0].clock) - 500 * (int64_t)MILLISECONDS +
                        (int64_t)dice_below(dice, 3000 * MILLISECONDS);
        time_format(at_ns, time);
        write_format(out, ",\"valid_until\":\"%s\"", time);
    }
    periods_date_write(dice, out);
    write_format(out, "}");
}

const struct payment *payments_read(struct text json)
{
    struct message_reader *reader = NULL;
    const struct value *params = NULL;
    struct failure failure;
    struct call *call = malloc(sizeof(*call));
    struct command *command = malloc(sizeof(*command));
    enum request_mode mode = REQUEST_SINGLE;
    uint32_t count = 0;
    bool immediate = false;
    assert(call != NULL && command != NULL);
    call_init(call);
    call->rpc.method = (enum method_kind)COMMAND_PAYMENT;
    bool read = message_reader_open(&reader, MESSAGE_BYTES_MAX) == STATUS_OK &&
                message_parse(reader, json, &params, &failure) == CODE_OK &&
                method_row(call->rpc.method).parse(params, call, &immediate, &failure) == CODE_OK;
    struct reader form = reader_of(call->request.data, call->request.size);
    read = read && request_read_head(&form, &mode, &count) == STATUS_OK &&
           command_read(&form, command, NULL) == STATUS_OK;
    assert(read);
    message_reader_close(reader);
    free(call); /* the command borrows its request */
    return &command->payment;
}

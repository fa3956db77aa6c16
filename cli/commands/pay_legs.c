/* Turns --up-to, --split, --leg, --total and --if-* into the legs and conditions of a payment. */
#include "cli/commands/pay_legs.h"

#include "base/check.h"
#include "base/text/amount.h"
#include "gateway/methods/params.h"
#include "ledger/model/extras.h"

#include <string.h>

enum { PERCENT_DECIMALS = 4, PERCENT_WHOLE = 1000000 };

/* One use of an option, while its value is taken apart. */
struct given {
    struct console *console;
    const char *option;
    const char *value;
    struct text rest;
};

static bool given_find(struct console *console, const char *option, uint32_t n, struct given *given)
{
    const char *value = args_value(&console->args, option, n);
    *given = (struct given){console, option, value, text_of(value != NULL ? value : "")};
    return value != NULL;
}

static enum client_exit given_fail(const struct given *given, const char *why)
{
    return console_usage(given->console, "%s '%.80s': %s", given->option, given->value, why);
}

/* Takes an account id, and the separator behind it. */
static bool account_take(struct given *given, char separator, struct text *account)
{
    const char *end = memchr(given->rest.data, separator, given->rest.size);
    if (end == NULL) {
        return false;
    }
    *account = (struct text){given->rest.data, (size_t)(end - given->rest.data)};
    given->rest = (struct text){end + 1, given->rest.size - account->size - 1};
    return account_id_valid(*account);
}

static enum client_exit amount_take(const struct given *given, struct text currency, u128 *amount)
{
    uint8_t scale = 0;
    struct text number = given->rest;
    struct text typed;
    char rooms[2][CURRENCY_CODE_BYTES_MAX];
    if (money_split(given->rest, &number, &typed) &&
        !text_equal(currency_upper(typed, rooms[0]), currency_upper(currency, rooms[1]))) {
        return console_usage(given->console, "%s '%.80s': must be an amount in %.*s", given->option,
                             given->value, (int)currency.size, currency.data);
    }
    const enum client_exit end = console_scale(given->console, currency, &scale);
    if (end != CLIENT_DONE) {
        return end;
    }
    const enum amount_error error = amount_typed(number, scale, AMOUNT_MARK_USUALLY_POINT, amount);
    return error == AMOUNT_OK ? CLIENT_DONE : given_fail(given, amount_error_text(error));
}

static enum client_exit leg_add(const struct given *given, const struct leg *leg,
                                struct payment *payment)
{
    static_assert(LEGS_MAX == 64, "the message names this bound");
    if (payment->legs_count == LEGS_MAX) {
        return given_fail(given, "a payment has at most 64 legs");
    }
    payment->legs[payment->legs_count++] = *leg;
    payment->short_form = false;
    return CLIENT_DONE;
}

/* A percentage is of the whole amount, rounded down. The payee's leg keeps the rest. */
static enum client_exit split_read(struct given *given, u128 whole, struct payment *payment)
{
    struct leg leg = payment->legs[0];
    if (payment->up_to) {
        return given_fail(given, "cannot be combined with --up-to, whose amount is not known yet");
    }
    if (!account_take(given, '=', &leg.credit.text) || given->rest.size == 0) {
        return given_fail(given, "must be like fees=9.5% or vat=1.60");
    }
    if (given->rest.data[given->rest.size - 1] == '%') {
        u128 parts = 0;
        given->rest.size--;
        if (amount_parse(given->rest, PERCENT_DECIMALS, &parts) != AMOUNT_OK ||
            parts > PERCENT_WHOLE) {
            return given_fail(given, "a percentage is 0 to 100, with at most 4 decimals");
        }
        leg.amount = whole / PERCENT_WHOLE * parts + whole % PERCENT_WHOLE * parts / PERCENT_WHOLE;
    } else {
        const enum client_exit end = amount_take(given, leg.currency.text, &leg.amount);
        if (end != CLIENT_DONE) {
            return end;
        }
    }
    if (leg.amount >= payment->legs[0].amount) {
        return given_fail(given, "the shares leave nothing for the payee");
    }
    payment->legs[0].amount -= leg.amount;
    return leg.amount == 0 ? CLIENT_DONE : leg_add(given, &leg, payment);
}

/* The ledger's spelling of a code, which lasts as long as the console; else `typed` itself. */
static struct text code_of(const struct console *console, struct text typed)
{
    char room[CURRENCY_CODE_BYTES_MAX];
    const struct buffer *known = &console->currencies;
    for (size_t at = 0; at < known->size; at += sizeof(struct currency_scale)) {
        const struct text code = text_of(((const struct currency_scale *)(known->data + at))->code);
        if (text_equal(code, currency_upper(typed, room))) {
            return code;
        }
    }
    return typed;
}

static enum client_exit leg_read(struct given *given, struct payment *payment)
{
    struct leg leg = {0};
    if (!account_take(given, ',', &leg.debit.text) || !account_take(given, ',', &leg.credit.text) ||
        !money_split(given->rest, &given->rest, &leg.currency.text) ||
        !currency_code_valid(code_of(given->console, leg.currency.text))) {
        return given_fail(given, "must be like \"desk:usd,carol:usd,10.85 USD\"");
    }
    leg.currency.text = code_of(given->console, leg.currency.text);
    const enum client_exit end = amount_take(given, leg.currency.text, &leg.amount);
    if (end != CLIENT_DONE) {
        return end;
    }
    return leg.amount == 0 ? given_fail(given, "the amount must be above 0")
                           : leg_add(given, &leg, payment);
}

/* Makes every leg a ceiling. */
static enum client_exit total_read(const struct given *given, struct payment *payment)
{
    if (args_has(&given->console->args, "--split")) {
        return given_fail(given, "cannot be combined with --split");
    }
    for (uint32_t i = 0; i < payment->legs_count; i++) {
        payment->legs[i].up_to = true;
    }
    payment->up_to = payment->has_total = true;
    const enum client_exit end =
        amount_take(given, payment->legs[0].currency.text, &payment->total);
    return end != CLIENT_DONE || payment_total_fits(payment)
               ? end
               : given_fail(given, "must be above 0, and at most the sum of the legs");
}

/* 2 * legs_count if no leg names the account. */
static uint32_t side_find(const struct payment *payment, struct text account)
{
    uint32_t side = 0;
    while (side < 2 * payment->legs_count &&
           !text_equal(payment_side(payment, side)->text, account)) {
        side++;
    }
    return side;
}

struct text pay_legs_currency(const struct payment *payment, struct text account)
{
    const uint32_t leg = side_find(payment, account) / 2;
    return payment->legs[leg < payment->legs_count ? leg : 0].currency.text;
}

static enum client_exit test_read(struct given *given, struct text currency,
                                  struct condition *condition)
{
    const bool is_min = strcmp(given->option, "--if-min") == 0;
    const bool is_max = strcmp(given->option, "--if-max") == 0;
    bool *has = is_min   ? &condition->has_min
                : is_max ? &condition->has_max
                         : &condition->has_entries;
    if (*has) {
        return given_fail(given, "is given twice for this account");
    }
    *has = true;
    if (!is_min && !is_max) {
        return number_parse(given->rest.data, SEQ_MAX, &condition->entries)
                   ? CLIENT_DONE
                   : given_fail(given, "the number of entries must be a whole number");
    }
    const size_t sign = given->rest.data[0] == '-' ? 1 : 0;
    u128 amount = 0;
    given->rest = (struct text){given->rest.data + sign, given->rest.size - sign};
    const enum client_exit end = amount_take(given, currency, &amount);
    *(is_min ? &condition->min : &condition->max) = sign == 1 ? -(i128)amount : (i128)amount;
    return end;
}

static enum client_exit condition_read(struct given *given, struct payment *payment)
{
    static_assert(CONDITIONS_MAX == 8, "the message names this bound");
    struct text account;
    if (!account_take(given, '=', &account)) {
        return given_fail(given, "must be an account, then = and a number");
    }
    const uint32_t side = side_find(payment, account);
    if (side == 2 * payment->legs_count) {
        return given_fail(given, "the account is not part of this payment");
    }
    uint32_t index = 0;
    while (index < payment->conditions_count && payment->conditions[index].side != side) {
        index++;
    }
    if (index == CONDITIONS_MAX) {
        return given_fail(given, "at most 8 accounts can have conditions");
    }
    if (index == payment->conditions_count) {
        payment->conditions[payment->conditions_count++] =
            (struct condition){.side = (uint8_t)side};
        payment->has_conditions = true;
    }
    return test_read(given, payment->legs[side / 2].currency.text, &payment->conditions[index]);
}

enum client_exit pay_legs_read(struct console *console, struct payment *payment)
{
    static const char *const tests[] = {"--if-min", "--if-max", "--if-entries"};
    const u128 whole = payment->legs[0].amount;
    enum client_exit end = CLIENT_DONE;
    struct given given;
    payment->up_to = payment->legs[0].up_to = args_has(&console->args, "--up-to");
    for (uint32_t n = 0; end == CLIENT_DONE && given_find(console, "--split", n, &given); n++) {
        end = split_read(&given, whole, payment);
    }
    for (uint32_t n = 0; end == CLIENT_DONE && given_find(console, "--leg", n, &given); n++) {
        end = leg_read(&given, payment);
    }
    if (end == CLIENT_DONE && given_find(console, "--total", 0, &given)) {
        end = total_read(&given, payment);
    }
    for (size_t i = 0; i < ARRAY_COUNT(tests); i++) {
        for (uint32_t n = 0; end == CLIENT_DONE && given_find(console, tests[i], n, &given); n++) {
            end = condition_read(&given, payment);
        }
    }
    return end;
}

void pay_legs_write(struct json_writer *writer, const struct command *command)
{
    command_fields_write(writer, command, false);
}

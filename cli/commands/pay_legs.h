/* The options of pay and hold that shape the legs, and the conditions on their accounts. */
#ifndef CLIENT_PAY_LEGS_H
#define CLIENT_PAY_LEGS_H

#include "cli/commands/verbs.h"
#include "ledger/model/command.h"

#define PAY_LEGS_OPTIONS                                                                           \
    {"--up-to", NULL, false, "the amount is a ceiling: take what FROM has, without overdraft"},    \
        {"--split", "ACCOUNT=SHARE", true,                                                         \
         "pay a part to ACCOUNT instead: fees=9.5% or vat=1.60"},                                  \
        {"--leg", "FROM,TO,AMOUNT", true, "add a leg: \"desk:usd,carol:usd,10.85 USD\""},          \
        {"--total", "AMOUNT", false, "pay exactly this: each leg in turn takes up to its amount"}, \
        {"--if-min", "ACCOUNT=AMOUNT", true, "only if ACCOUNT keeps this much, less its holds"},   \
        {"--if-max", "ACCOUNT=AMOUNT", true,                                                       \
         "only if ACCOUNT, with incoming holds, stays within this"},                               \
    {                                                                                              \
        "--if-entries", "ACCOUNT=N", true, "only if ACCOUNT has exactly N entries beforehand"      \
    }

/*
 * Applies these options to a payment whose one leg is the whole amount. Afterwards the scales of
 * all its currencies are known. Prints what is wrong. Texts are borrowed from the arguments.
 */
enum client_exit pay_legs_read(struct console *console, struct payment *payment);

/* Writes the fields of the payment as members of an open object. */
void pay_legs_write(struct json_writer *writer, const struct command *command);

/* The currency of an account of the legs. */
struct text pay_legs_currency(const struct payment *payment, struct text account);

#endif

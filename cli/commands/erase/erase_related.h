/*
 * What an erasure usually concerns besides the payment or account that it names: the payments of
 * the same order, or the accounts under the same id.
 */
#ifndef CLIENT_ERASE_RELATED_H
#define CLIENT_ERASE_RELATED_H

#include "cli/console/console.h"
#include "ledger/model/reference.h"

/* Each id in a list of patterns can add a pattern that is two bytes longer. */
enum { RELATED_PATTERNS_BYTES = 4 * ACCOUNT_ID_BYTES_MAX };

struct related {
    char accounts[RELATED_PATTERNS_BYTES];   /* the patterns to search; "": nothing is related */
    struct buffer ids;                       /* the order's payments so far; empty for accounts */
    char reference[REFERENCE_BYTES_MAX + 1]; /* of the order, as the ledger compares it */
};

void related_init(struct related *related);
void related_deinit(struct related *related);

/* Takes the patterns of --account, and adds `customer:7:*` for `customer:7`. */
void related_to_accounts(struct related *related, const char *patterns);

/* Takes a result of payment.get, and finds the hold or payment that began its order. The result
 * is invalid afterwards. Prints any error. */
enum client_exit related_to_payment(struct console *console, struct related *related,
                                    const struct value *payment);

/* Takes the events of related->accounts, oldest first. */
bool related_takes(struct related *related, const struct value *event);

#endif

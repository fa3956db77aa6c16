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

/* Whether one request can return all events of related->accounts. Prints any error. */
enum client_exit related_is_short(struct console *console, const struct related *related,
                                  bool *is_short);

/* Passes the order's first payment and those linked to it to `take`, which must send no request.
 * It reads no history, and therefore misses refused attempts. Prints any error. */
enum client_exit related_list(struct console *console, struct related *related,
                              void (*take)(void *data, const struct value *payment), void *data);

/* Takes the events of related->accounts, oldest first. */
bool related_takes(struct related *related, const struct value *event);

#endif

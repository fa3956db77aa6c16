/*
 * What an erasure usually concerns besides the payment or account that it names: the payments of
 * the same order, or the accounts under the same id and their expiring accounts.
 *
 * A search takes several passes over the events. The first pass reads those of `accounts`, which
 * include the openings of their expiring accounts. Each further pass reads those of as many of
 * these expiring accounts as one request can name.
 */
#ifndef CLIENT_ERASE_RELATED_H
#define CLIENT_ERASE_RELATED_H

#include "cli/console/console.h"
#include "ledger/model/reference.h"

/* An account of each leg, with commas. What --account gives and adds is shorter. */
enum { RELATED_PATTERNS_BYTES = LEGS_MAX * (ACCOUNT_ID_BYTES_MAX + 1) };
enum { RELATED_SHOWN_MAX = 20 }; /* further records that keep their metadata are only counted */

struct related {
    char accounts[RELATED_PATTERNS_BYTES];   /* the patterns to search; "": nothing is related */
    struct buffer ids;                       /* the order's payments so far; empty for accounts */
    char reference[REFERENCE_BYTES_MAX + 1]; /* of the order, as the ledger compares it */
    struct buffer parties;                   /* the order's accounts, and their main accounts */
    struct buffer credits;                   /* the expiring accounts that the first pass found */
    size_t credits_first, credits_end;       /* those of this pass; both are 0 in the first */
    struct buffer strangers; /* seqs with metadata that are linked, but have other accounts */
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

/* Goes back to the first pass. */
void related_restart(struct related *related);
/* Goes on to the next pass. False: there is none. */
bool related_next(struct related *related);
/* Writes the parameter `accounts` of event.list for this pass. */
void related_filter_write(const struct related *related, struct json_writer *writer);

/* Takes the events of this pass, oldest first. It is true in at most one pass for each event. */
bool related_takes(struct related *related, const struct value *event);
/* Whether a buffer has reached its bound, so that the search is incomplete. */
bool related_failed(const struct related *related);
/* Names the records that were passed over although they have the order's id or reference. */
void related_strangers_print(struct console *console, const struct related *related);

/* Whether the event opens someone else's credit, and names the patterns only in `expires_to`. */
bool related_is_foreign(const char *patterns, const struct value *event);

#endif

/*
 * What an erasure usually concerns besides the accounts that it names: the accounts under the same
 * id, and their expiring accounts.
 *
 * A search takes several passes over the events. The first pass reads those of `accounts`, which
 * include the openings of their expiring accounts. Each further pass reads those of as many of
 * these expiring accounts as one request can name.
 */
#ifndef CLIENT_ERASE_RELATED_H
#define CLIENT_ERASE_RELATED_H

#include "cli/commands/erase/erase_record.h"

/* What --account gives, and each of its ids again with a comma and ":*". */
enum { RELATED_PATTERNS_BYTES = 4 * (ACCOUNT_ID_BYTES_MAX + 1) };

struct related {
    const char *given;                     /* the patterns of --account */
    char accounts[RELATED_PATTERNS_BYTES]; /* the patterns to search; "": nothing is related */
    struct buffer credits;                 /* the expiring accounts that the first pass found */
    size_t credits_first, credits_end;     /* those of this pass; both are 0 in the first */
    struct buffer strangers; /* expiring accounts under a given id, whose `main` is not related */
    struct buffer uncertain; /* struct erase_record: the records of those accounts */
};

void related_init(struct related *related);
void related_deinit(struct related *related);

/* Borrows the patterns of --account, and adds `customer:7:*` for `customer:7`. */
void related_to_accounts(struct related *related, const char *patterns);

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

/* Whether the event opens someone else's credit, and names the patterns only in `expires_to`. */
bool related_is_foreign(const char *patterns, const struct value *event);

#endif

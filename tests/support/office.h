/*
 * A random workload for approvals, judged by the reference model.
 *
 * The accounts seller and shop pay each other. The clerk pays from both, and has given mandates on
 * seller to a friend and to a bot that the clerk created. All three are also approvers.
 * Rule EACH needs two approvals within 4 s for a payment above 100 from seller. Rule TOTAL needs
 * one within 2 s above a total of 1500 from either account. Holds never expire.
 * From feature level 3 the clerk has every `may`, both rules restore, and EACH exempts forced
 * refunds and applies only while seller has no tier.
 * From level 5 seller has expiring credit, which shop grants and gets back. Payments are also
 * forced or chained through that credit, holds are lowered, and both rules change.
 * From level 7 further rules are created on the way. They limit every balance, seller's balance in
 * a tier, and what each account receives in total. Some payments go there and back.
 */
#ifndef TESTS_SUPPORT_OFFICE_H
#define TESTS_SUPPORT_OFFICE_H

#include "tests/support/model.h"

/* The ledger's numbers. In the model an account has the same index, and a user one less. */
enum { OFFICE_SELLER = 1, OFFICE_SHOP, OFFICE_FIRST_CREDIT, OFFICE_ACCOUNTS = 32 };
enum { OFFICE_CLERK = 1, OFFICE_ANNA, OFFICE_BEN, OFFICE_CLEO, OFFICE_FRIEND, OFFICE_BOT };
enum {
    OFFICE_RULE_EACH = 1,
    OFFICE_RULE_TOTAL,
    OFFICE_RULE_BALANCE = 6, /* the mandates have the ids 0 and 5 */
    OFFICE_RULE_GOLD,
    OFFICE_RULE_RECEIVED
};
enum { OFFICE_PAYMENTS_MAX = 2048, OFFICE_OPENING = 13 };

struct office {
    struct model model;
    uint32_t count; /* of payments that were drawn; their ids begin at 1 */
    struct model_payment payments[OFFICE_PAYMENTS_MAX];
    int senders[OFFICE_PAYMENTS_MAX];
};

/* Runs the opening commands in the model. The caller sends them to the ledger. */
void office_init(struct office *office, uint32_t level);
void office_deinit(struct office *office);
/* The commands that set up an empty ledger, from 0 to OFFICE_OPENING - 1. */
struct command office_opening(const struct office *office, uint32_t index);
/* The next request, from feature level 3 on. From level 4, the rules have `restores_unapproved`. */
struct command office_draw(struct office *office, uint64_t random, int64_t time_ns);
/* Runs a drawn command, a deadline or an expiry in the model, in the client's form or in that of
 * the log. Returns the code of its response. *recorded tells whether it takes a seq. */
enum code office_run(struct office *office, const struct command *command, int64_t time_ns,
                     bool *recorded);

/* The model's id of a drawn payment. */
uint32_t office_id(const struct office *office, const struct uuid *id);
/* The number of payments whose approval has this status. */
uint32_t office_count(const struct office *office, enum payment_status status);

#endif

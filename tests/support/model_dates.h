/* Effective time in the reference model. It adds up payments, and knows no groups or tiers. */
#ifndef TESTS_SUPPORT_MODEL_DATES_H
#define TESTS_SUPPORT_MODEL_DATES_H

#include "ledger/ledger.h"
#include "tests/support/model.h"

#define MODEL_QUARTER_NS ((int64_t)900 * 1000000000)

void model_run_period(struct model *model, const struct model_command *command, uint64_t term,
                      int64_t time_ns, struct model_outcome *outcome);
/* Both return false after they have put the refusal into the outcome. */
bool model_period_open(const struct model *model, const struct model_payment *payment,
                       struct model_outcome *outcome);
bool model_window_allows(const struct model *model, const struct model_command *command,
                         struct model_outcome *outcome);

/* A report by effective time, as known at a seq. Both times lie on a quarter of an hour. */
struct model_report {
    int64_t from_ns, before_ns;
    uint64_t seq;
    int account;    /* of the statement */
    uint32_t limit; /* of a page */
};

/*
 * Compares all balances, the trial balances and one statement of the ledger's committed state with
 * the model. Returns what differs, or NULL. *fingerprint stands for the ledger's balances and
 * lines.
 */
const char *model_report_fault(const struct model *model, struct ledger *ledger,
                               const struct model_report *report, uint64_t *fingerprint);

/* The expiring credit of this main account that the payment's legs take or return. */
u128 model_credit_moved(const struct model_posted *posted, int account);

#endif

/*
 * Payments that waited for approval: table `followed` leads to the newest of their records, and
 * they are due as long as they wait.
 */
#include "ledger/scrub/scrub_internal.h"

#include "base/check.h"

enum status scrub_wait(struct scrub *scrub, const struct store_row *row)
{
    const struct decision *decision = &scrub->record.decision;
    const struct wait *wait = &decision->wait;
    struct followed followed;
    assert(payment_waited(wait->status));
    enum status status = store_followed(scrub->txn, wait->first_seq, &followed);
    status = scrub_referred(scrub, row, status, "its approval state is missing");
    if (status != STATUS_OK) {
        return status;
    }
    if (!payment_waited(followed.status) || followed.newest_seq < decision->seq ||
        (wait->status != PAYMENT_PENDING && followed.newest_seq != decision->seq)) {
        return scrub_wrong(scrub, row, "its approval state does not match this record");
    }
    if (decision->seq != wait->first_seq) {
        return STATUS_OK;
    }
    scrub_owns(scrub, TABLE_FOLLOWED, decision->seq);
    return scrub_is_due(scrub, row, followed.status == PAYMENT_PENDING);
}

enum status scrub_wait_row(struct scrub *scrub, const struct store_row *row, uint64_t seq,
                           const struct followed *followed)
{
    const struct wait *wait = &scrub->record.decision.wait;
    const enum status status = scrub_payment_at(scrub, row, followed->newest_seq);
    return status == STATUS_OK && (wait->status != followed->status || wait->first_seq != seq ||
                                   scrub->command.payment.legs_count != followed->legs_count)
               ? scrub_wrong(scrub, row, "it disagrees with the newest approval record")
               : status;
}

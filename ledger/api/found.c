/* Encodes the objects of point reads and subscriptions. */
#include "ledger/api/found.h"

#include "base/check.h"

size_t found_encode(const struct found *found, struct buffer *answer)
{
    const size_t begin = answer->size;
    size_t metadata_size = 0;
    if (found->kind == FOUND_ACCOUNT) {
        account_shown_write(answer, found->account);
        metadata_size = found->account->metadata.size;
    } else if (found->kind == FOUND_CURRENCY) {
        currency_shown_write(answer, found->currency);
    } else if (found->kind == FOUND_PAYMENT) {
        payment_shown_write(answer, found->payment);
        metadata_size = found->payment->payment.metadata.size;
    } else {
        assert(found->kind == FOUND_EVENT);
        const struct event_shown *event = found->event;
        event_shown_write(answer, event);
        metadata_size = event_is_payment(event->type) ? event->payment.payment.metadata.size : 0;
    }
    const size_t size = answer->size - begin;
    return size < metadata_size ? 0 : JSON_GROWTH * (size - metadata_size) + metadata_size;
}

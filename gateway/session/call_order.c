/* The chain has no head of its own, so that a zeroed session needs no set-up. */
#include "gateway/session/call_order.h"

#include "base/mutant.h"

bool call_order_holds(const struct call_order *order, const struct call *call)
{
    return order->newest != NULL && call->kind != CALL_EXECUTE &&
           call->read_mode == READ_LINEARIZABLE && !MUTANT("read-overtakes-write");
}

void call_order_add(struct call_order *order, struct call *call)
{
    call->earlier = order->newest;
    call->later = NULL;
    if (call->earlier != NULL) {
        call->earlier->later = call;
    }
    order->newest = call;
}

struct call *call_order_remove(struct call_order *order, struct call *call)
{
    struct call *earlier = call->earlier;
    struct call *later = call->later;
    if (earlier != NULL) {
        earlier->later = later;
    }
    if (later != NULL) {
        later->earlier = earlier;
    }
    if (order->newest == call) {
        order->newest = earlier;
    }
    return earlier == NULL && later != NULL && later->kind != CALL_EXECUTE ? later : NULL;
}

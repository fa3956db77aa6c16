/* The cluster's period settings as obstacles to lost payments (missing_obstacles.h). */
#ifndef NODE_MISSING_PERIOD_H
#define NODE_MISSING_PERIOD_H

#include "base/system/zone.h"
#include "node/tools/missing/missing_internal.h"

struct periods {
    int64_t closed_before_ns, future_seconds, changed_seq, now_ns; /* of period.get */
    struct zone zone;
    bool dates_expiries;
    bool zone_unknown;            /* to this machine */
    uint64_t too_early, too_late; /* lost payments */
};

/* False: an error was printed. */
bool periods_read(struct periods *periods, struct missing *missing);
bool periods_reject(const struct periods *periods, const struct payment *payment);

/* Whether two times are in one month of the ledger's zone, and on one side of the close. */
bool periods_same(const struct periods *periods, int64_t one_ns, int64_t other_ns);

/* Both return how many requests they wrote. The first takes a payment that would be rejected. */
uint64_t periods_lift(struct periods *periods, const struct payment *payment);
uint64_t periods_restore(const struct periods *periods);

#endif

/*
 * The end of this node's certificate and of its CA's: told in time, and again and again after it.
 * Nodes take each other's for CERTIFICATE_GRACE_DAYS more, clients do not.
 */
#ifndef NODE_EXPIRY_H
#define NODE_EXPIRY_H

#include "base/net/tls.h"
#include "base/system/metrics.h"

enum expiry_state { EXPIRY_FAR, EXPIRY_NEAR, EXPIRY_URGENT, EXPIRY_PAST };

struct expiry {
    struct tls_ends ends;
    uint64_t look_at_ns; /* monotonic */
    uint32_t looks;      /* since the ends were set */
};

/* Other certificates, from now on; they are looked at with the next expiry_tick. */
void expiry_set(struct expiry *expiry, const struct tls_ends *ends, struct metrics *metrics);

/* Publishes the most urgent certificate. Once an hour, it also logs what must be told: a near end
 * each day, one that is past each hour. */
void expiry_tick(struct expiry *expiry, uint64_t now_ns, int64_t wall_ns, struct metrics *metrics);

/* Judges a certificate by its own lifetime. now_s: seconds since 1970. */
enum expiry_state expiry_state(struct tls_validity validity, int64_t now_s);

#endif

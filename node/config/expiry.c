/*
 * When an operator hears of a certificate's end: once a day from CERTIFICATE_WARN_DAYS before it,
 * and each hour after it. And each hour in which the machine's clock is before its beginning.
 */
#include "node/config/expiry.h"

#include "base/check.h"
#include "base/limits.h"
#include "base/system/clock.h"
#include "base/system/log.h"

static const char *const PART = "certificate";

enum { SECONDS_PER_DAY = 86400, LOOKS_PER_DAY = 24 };

static const uint64_t look_period_ns = UINT64_C(3600) * 1000000000;

void expiry_set(struct expiry *expiry, const struct tls_ends *ends, struct metrics *metrics)
{
    *expiry = (struct expiry){.ends = *ends};
    metric_set(metrics, METRIC_CERTIFICATE_END_NODE, (uint64_t)ends->own_s);
    metric_set(metrics, METRIC_CERTIFICATE_END_CA, (uint64_t)ends->ca_s);
}

enum expiry_state expiry_state(int64_t end_s, int64_t now_s)
{
    if (end_s <= now_s) {
        return EXPIRY_PAST;
    }
    return end_s - now_s <= (int64_t)CERTIFICATE_WARN_DAYS * SECONDS_PER_DAY ? EXPIRY_NEAR
                                                                             : EXPIRY_FAR;
}

static void tell(const char *whose, const char *command, int64_t end_s, int64_t now_s,
                 bool each_day)
{
    const enum expiry_state state = expiry_state(end_s, now_s);
    const long long days = (long long)((end_s - now_s) / SECONDS_PER_DAY);
    if (state == EXPIRY_PAST) {
        log_error(PART,
                  "%s certificate expired %lld days ago: clients reject it, and other nodes will "
                  "from day %d on: %s",
                  whose, -days, CERTIFICATE_GRACE_DAYS, command);
    } else if (state == EXPIRY_NEAR && each_day) {
        log_warn(PART, "%s certificate expires in %lld days: %s", whose, days, command);
    }
}

void expiry_tick(struct expiry *expiry, uint64_t now_ns, int64_t wall_ns)
{
    if (expiry->ends.own_s == 0 || now_ns < expiry->look_at_ns) {
        return;
    }
    const int64_t now_s = wall_ns / 1000000000;
    const bool each_day = expiry->looks % LOOKS_PER_DAY == 0;
    expiry->look_at_ns = now_ns + look_period_ns;
    expiry->looks++;
    if (now_s < expiry->ends.own_begin_s) {
        log_error(
            PART,
            "this machine's clock is %lld days before the start of this node's certificate: other "
            "nodes accept it, but clients with the same clock do not. Fix the time service",
            (long long)((expiry->ends.own_begin_s - now_s) / SECONDS_PER_DAY));
    }
    tell("this node's", "run payledger pki renew, copy the certificate here, then send SIGHUP",
         expiry->ends.own_s, now_s, each_day);
    if (expiry->ends.ca_s != 0) {
        tell("the CA's", "see " TLS_CA_REMEDY, expiry->ends.ca_s, now_s, each_day);
    }
}

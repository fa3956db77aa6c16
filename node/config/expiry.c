/*
 * When an operator hears of a certificate's end: once a day while it is near,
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

/* A certificate is valid in its last second too, so some issuers make 90 days one second less. */
static int64_t limit_s(int64_t lifetime_s, int64_t days, int64_t percent)
{
    const int64_t long_s = (int64_t)CERTIFICATE_LONG_DAYS * SECONDS_PER_DAY - 1;
    const int64_t share_s =
        lifetime_s > 0 && lifetime_s < long_s ? lifetime_s * percent / 100 : INT64_MAX;
    return share_s < days * SECONDS_PER_DAY ? share_s : days * SECONDS_PER_DAY;
}

enum expiry_state expiry_state(struct tls_validity validity, int64_t now_s)
{
    if (validity.end_s <= now_s) {
        return EXPIRY_PAST;
    }
    const int64_t left_s = validity.end_s - now_s;
    if (left_s <= limit_s(validity.lifetime_s, CERTIFICATE_ERROR_DAYS, CERTIFICATE_ERROR_PERCENT)) {
        return EXPIRY_URGENT;
    }
    return left_s <= limit_s(validity.lifetime_s, CERTIFICATE_WARN_DAYS, CERTIFICATE_WARN_PERCENT)
               ? EXPIRY_NEAR
               : EXPIRY_FAR;
}

/* Of `due` and the CAs, the certificate in the worst state, and of those the first to end. */
static struct tls_validity most_due(struct tls_validity due, const struct tls_ends *ends,
                                    int64_t now_s)
{
    for (const struct tls_validity *ca = ends->cas; ca < ends->cas + ends->cas_count; ca++) {
        const enum expiry_state state = expiry_state(*ca, now_s);
        const enum expiry_state worst = expiry_state(due, now_s);
        due = state > worst || (state == worst && ca->end_s < due.end_s) ? *ca : due;
    }
    return due;
}

static void tell(const char *whose, const char *command, struct tls_validity validity,
                 int64_t now_s, bool each_day)
{
    const enum expiry_state state = expiry_state(validity, now_s);
    const long long days = (long long)((validity.end_s - now_s) / SECONDS_PER_DAY);
    if (state == EXPIRY_PAST) {
        log_error(PART,
                  "%s certificate expired %lld days ago: clients reject it, and other nodes will "
                  "from day %d on: %s",
                  whose, -days, CERTIFICATE_GRACE_DAYS, command);
    } else if (state != EXPIRY_FAR && each_day) {
        log_warn(PART, "%s certificate expires in %lld days: %s", whose, days, command);
    }
}

void expiry_tick(struct expiry *expiry, uint64_t now_ns, int64_t wall_ns, struct metrics *metrics)
{
    const struct tls_ends *ends = &expiry->ends;
    const int64_t now_s = wall_ns / 1000000000;
    const struct tls_validity own = {ends->own_s, ends->own_s - ends->own_begin_s};
    const struct tls_validity due = most_due(own, ends, now_s);
    metric_set(metrics, METRIC_CERTIFICATE_DUE_END, (uint64_t)due.end_s);
    metric_set(metrics, METRIC_CERTIFICATE_DUE_LIFETIME,
               due.lifetime_s > 0 ? (uint64_t)due.lifetime_s : 0);
    if (ends->own_s == 0 || now_ns < expiry->look_at_ns) {
        return;
    }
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
    tell("this node's", "run payledger pki renew, copy the certificate here, then send SIGHUP", own,
         now_s, each_day);
    if (ends->cas_count > 0) {
        tell("the CA's", "see " TLS_CA_REMEDY, most_due(ends->cas[0], ends, now_s), now_s,
             each_day);
    }
}

/*
 * Shares the open files that the system allows between raft and the gateway's workers; with too few
 * for both the node does not start.
 */
#include "node/config/descriptors.h"

#include "base/check.h"
#include "base/limits.h"
#include "base/system/log.h"

#include <sys/resource.h>

static const char *const PART = "node";

/* As many as the system lets this process have. */
static uint64_t descriptors_raise(void)
{
    struct rlimit limit;
    int result = getrlimit(RLIMIT_NOFILE, &limit);
    assert(result == 0);
    const rlim_t before = limit.rlim_cur;
    limit.rlim_cur = limit.rlim_max;
    if (before != limit.rlim_max && setrlimit(RLIMIT_NOFILE, &limit) != 0) {
        log_warn(PART, "cannot raise the limit on open files");
        return before;
    }
    return limit.rlim_cur;
}

bool descriptors_share(uint32_t workers, uint32_t *sessions_max)
{
    assert(workers > 0 && workers <= WORKERS_MAX);
    const uint64_t allowed = descriptors_raise();
    const uint64_t share = allowed > DESCRIPTORS_KEPT ? (allowed - DESCRIPTORS_KEPT) / workers : 0;
    if (share < SESSIONS_PER_WORKER_MIN) {
        log_error(PART,
                  "the system allows %llu open files, but workers = %u requires at least %u: raise "
                  "the limit (ulimit -n, LimitNOFILE)",
                  (unsigned long long)allowed, (unsigned)workers,
                  (unsigned)(DESCRIPTORS_KEPT + workers * SESSIONS_PER_WORKER_MIN));
        return false;
    }
    *sessions_max = share < SESSIONS_PER_WORKER_MAX ? (uint32_t)share : SESSIONS_PER_WORKER_MAX;
    log_info(PART, "open file limit: %llu, client connections: %u for each of %u workers",
             (unsigned long long)allowed, (unsigned)*sessions_max, (unsigned)workers);
    return true;
}

/*
 * The barrier is that of a linearizable `ledger.digest`, submitted without a client. It counts as
 * passed once a quorum has this node's digest there.
 */
#include "node/backup_service.h"

#include "base/system/log.h"
#include "gateway/methods/method.h"
#include "node/cluster/cluster.h"
#include "node/config/off_site.h"
#include "node/datadir/backup_record.h"
#include "node/datadir/barrier_lock.h"
#include "node/recovery/recovery.h"
#include "node/request/request.h"
#include "node/state/errand.h"

struct backup_service {
    struct call call;
    bool in_flight;
    _Atomic bool answered; /* any thread */
    struct barriers_passed passed;
    bool awaits_agreement; /* `passed` is not published yet */
    uint64_t look_at_ns;   /* 0: nothing is published yet */
    uint64_t record_at_ns; /* the next read of the record of backups */
    struct errand errand;  /* reads it */
    struct backup_record record;
    struct off_site off_site;
    uint64_t off_site_max_s; /* set before the errand starts */
};

void backup_service_open(struct node *node)
{
    node->backup_service = node_state_new(node, sizeof(*node->backup_service));
}

void backup_service_close(struct node *node)
{
    if (node->backup_service->in_flight) {
        call_deinit(&node->backup_service->call);
    }
}

static void barrier_begin(struct node *node, struct backup_service *service, uint64_t now_ns)
{
    struct call *call = &service->call;
    call_init(call);
    call->answered = &service->answered;
    call->kind = CALL_READ;
    call->read_mode = READ_LINEARIZABLE;
    call->query.kind = QUERY_DIGEST;
    call->deadline_ns = now_ns + node->config->request_timeout_ms * UINT64_C(1000000);
    service->in_flight = node_submit(node, call) == STATUS_OK;
}

static void barrier_end(struct backup_service *service)
{
    struct call *call = &service->call;
    struct reader reader = reader_of(call->answer.data, call->answer.size);
    struct answer_head head;
    if (call->code == CODE_OK && answer_head_read(&reader, &head) == STATUS_OK &&
        head.code == CODE_OK) {
        service->passed = (struct barriers_passed){service->passed.count + 1, head.seq};
        service->awaits_agreement = true;
    }
    call_deinit(call);
    service->in_flight = false;
}

static void record_fetch(struct node *node)
{
    backup_record_read(datadir_fd(node->dir), &node->backup_service->record);
    node->backup_service->off_site = off_site_read(datadir_fd(node->dir), node->config->path,
                                                   node->backup_service->off_site_max_s);
}

/* The job dates its copy by ledger time if this machine's clock is wrong. */
static uint64_t off_site_max_s(const struct node *node)
{
    const struct log_clock *clock = clocks_log(node);
    const int64_t wall_ns = clock_wall_ns(node->clock);
    const int64_t ledger_ns =
        clock->state == LOG_CLOCK_NONE ? 0 : (int64_t)clock_boot_ns(node->clock) + clock->offset_ns;
    return (uint64_t)(ledger_ns > wall_ns ? ledger_ns : wall_ns) / 1000000000 +
           BACKUP_CLOCK_SLACK_S;
}

/* A failed check counts until a day after another directory has taken the place of its own. */
static void check_publish(struct node *node, const struct backup_place *newest, uint64_t now_s)
{
    const struct backup_record *record = &node->backup_service->record;
    const uint64_t newest_s = newest != NULL ? newest->complete_s : 0;
    const struct backup_place *shown = NULL;
    for (const struct backup_place *place = record->places; place < record->places + record->count;
         place++) {
        const struct backup_check *check = &place->check;
        const bool is_used = place->complete_s + BACKUP_VANISHED_SECONDS >= newest_s;
        if (is_used && check->status != 0 && !check->lacks_space) {
            shown = place;
            break;
        }
        const bool is_newer =
            check->end_s <= now_s + BACKUP_CLOCK_SLACK_S &&
            (shown == NULL || (!shown->check.lacks_space && check->end_s > shown->check.end_s));
        if (is_used && (is_newer || check->lacks_space)) {
            shown = place;
        }
    }
    const struct backup_check check = shown != NULL ? shown->check : (struct backup_check){0};
    if (check.status != 0 &&
        (check.status != metric_get(&node->metrics, METRIC_BACKUP_CHECK_STATUS) ||
         check.lacks_space != metric_get(&node->metrics, METRIC_BACKUP_CHECK_NO_SPACE))) {
        log_warn("backup", "the check of %s failed with status %u: %s", shown->path, check.status,
                 check.lacks_space ? "its volume has too little free space for --full"
                                   : "run `payledgerd check --from` there to see why");
    }
    metric_set(&node->metrics, METRIC_BACKUP_CHECK_NO_SPACE, check.lacks_space);
    metric_set(&node->metrics, METRIC_BACKUP_CHECK_STATUS, check.status);
    metric_set(&node->metrics, METRIC_BACKUP_CHECK_TIME, check.end_s);
}

/* The metrics carry the record to the other nodes, and to status. */
static void record_publish(struct node *node)
{
    const struct backup_record *record = &node->backup_service->record;
    const uint64_t now_s = (uint64_t)clock_wall_ns(node->clock) / 1000000000;
    const struct backup_place *newest = NULL;
    const char *vanished = NULL;
    uint64_t vanished_count = 0;
    uint64_t apart_s = 0;
    uint64_t warning_s = 0;
    for (uint32_t i = 0; i < record->count; i++) {
        const struct backup_place *place = &record->places[i];
        if (now_s < place->lost_until_s && vanished_count++ == 0) {
            vanished = place->path;
        }
        if (place->merge_warning_s > warning_s &&
            place->merge_warning_s <= now_s + BACKUP_CLOCK_SLACK_S) {
            warning_s = place->merge_warning_s;
        }
        /* A backup that has left its volume, or has a wrong time, must not silence the alert. */
        if (place->lost_until_s == UINT64_MAX || place->complete_s > now_s + BACKUP_CLOCK_SLACK_S) {
            continue;
        }
        newest = newest == NULL || place->complete_s > newest->complete_s ? place : newest;
        apart_s = place->is_apart && place->complete_s > apart_s ? place->complete_s : apart_s;
    }
    if (vanished != NULL && vanished_count > metric_get(&node->metrics, METRIC_BACKUPS_VANISHED)) {
        log_warn("backup", "a backup has vanished from %s: check that its volume is mounted",
                 vanished);
    }
    metric_set(&node->metrics, METRIC_BACKUPS_VANISHED, vanished_count);
    check_publish(node, newest, now_s);
    metric_set(&node->metrics, METRIC_BACKUP_APART_TIME, apart_s);
    metric_set(&node->metrics, METRIC_BACKUP_MERGE_WARNING_TIME, warning_s);
    metric_set(&node->metrics, METRIC_BACKUP_SEQ, newest != NULL ? newest->complete_seq : 0);
    metric_set(&node->metrics, METRIC_BACKUP_TIME, newest != NULL ? newest->complete_s : 0);
    const struct off_site *off_site = &node->backup_service->off_site;
    metric_set(&node->metrics, METRIC_OFF_SITE_SEQ, off_site->seq);
    metric_set(&node->metrics, METRIC_OFF_SITE_TIME, off_site->time_s);
    metric_set(&node->metrics, METRIC_OFF_SITE_CONFIGURED, off_site->is_configured);
}

void backup_service_tick(struct node *node, uint64_t now_ns)
{
    struct backup_service *service = node->backup_service;
    if (now_ns >= service->record_at_ns && !service->errand.is_busy) {
        service->record_at_ns = now_ns + BACKUP_RECORD_MS * UINT64_C(1000000);
        service->off_site_max_s = off_site_max_s(node);
        errand_start(node, &service->errand, record_fetch, record_publish);
    }
    if (service->look_at_ns == 0) {
        barrier_lock_publish(datadir_fd(node->dir), &service->passed);
    }
    if (atomic_exchange(&service->answered, false)) {
        barrier_end(service);
    }
    if (service->awaits_agreement && agreed_covers(node, service->passed.seq)) {
        service->awaits_agreement = false;
        barrier_lock_publish(datadir_fd(node->dir), &service->passed);
    }
    if (!service->in_flight && !service->awaits_agreement && now_ns >= service->look_at_ns) {
        service->look_at_ns = now_ns + BACKUP_LOOK_MS * UINT64_C(1000000);
        if (barrier_lock_is_asked(datadir_fd(node->dir))) {
            barrier_begin(node, service, now_ns);
        }
    }
}

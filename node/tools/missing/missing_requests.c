/*
 * What an old ledger has posted and the cluster has not, as requests in their order; that the
 * cluster may have got some of them again does no harm: ids make them safe.
 *
 * What was refused comes back as refused: tried now it might succeed. Payments that came together
 * are one request, of which all are posted or none. Holds: node/tools/missing/missing_holds.c. What
 * seems to have been paid again under another id: node/tools/missing/missing_since.c. Freezes,
 * limits and rules that are in the way: node/tools/missing/missing_obstacles.c.
 */
#include "node/tools/missing/missing_internal.h"

#include "base/check.h"
#include "gateway/methods/params.h"
#include "ledger/model/extras.h"
#include "ledger/rules/compare.h"
#include "ledger/rules/hold.h"
#include "node/tools/missing/missing_holds.h"
#include "node/tools/missing/missing_notes.h"
#include "node/tools/missing/missing_obstacles.h"
#include "node/tools/missing/missing_pin.h"
#include "node/tools/missing/missing_since.h"

#include <stdio.h>

enum {
    AROUND_BYTES = 1024, /* of a request around the payments of a batch */
    /* A hold that comes back in steps must outlast the file. If the file also ends it, more time
     * does no harm. */
    OPEN_HOLD_SECONDS_MIN = 600,
    ENDED_HOLD_SECONDS_MIN = 86400,
    ALIKE_TOLD_MAX = 100 /* a shop may have one price */
};

struct requests {
    struct missing *missing;
    uint64_t common; /* the last seq that the cluster has too */
    struct buffer request;
    struct buffer together; /* params of payments that came together, until the last is there */
    uint32_t together_count;
    uint64_t together_seq; /* of the first */
    bool together_grown;   /* by holds that come with their captures */
    bool together_paid;    /* one of them was paid under another id since */
    bool together_broken;  /* one of them cannot be written as a request */
    bool failed;           /* an error was told */
    uint64_t written, left_out, alike;
    struct since since;
    struct obstacles *obstacles;
    struct pins pins;
    const struct decision *decision; /* of the record that is being written */
    const struct payment *payment;
    const struct hold_recalled *hold; /* that the payment follows */
    struct buffer overdue;            /* ids of holds that the last requests release */
    struct buffer rebuilt;            /* ids of the rebuilt holds that were written */
    struct buffer dropped;            /* for missing_amounts_fix */
    struct detached detached;
};

static void request_print(struct requests *requests, FILE *out)
{
    (void)fwrite(requests->request.data, 1, requests->request.size, out);
    (void)fputc('\n', out);
    requests->written += out == stdout ? 1 : 0;
}

static void command_print(struct requests *requests, const struct command *command)
{
    buffer_clear(&requests->request);
    struct json_writer writer = json_writer_of(&requests->request);
    command_request_write(&writer, command);
    request_print(requests, stdout);
}

/* The payments that came together are all there. */
static void together_print(struct requests *requests)
{
    const struct text items = {(const char *)requests->together.data, requests->together.size};
    if (requests->together_count == 0) {
        return;
    }
    buffer_clear(&requests->request);
    struct json_writer writer = json_writer_of(&requests->request);
    json_object_open(&writer);
    if (requests->together_count == 1) {
        json_field_string(&writer, "method", "payment.create");
        json_key(&writer, "params");
        json_raw(&writer, items);
    } else {
        json_field_string(&writer, "method", "payment.batch");
        json_key(&writer, "params");
        json_object_open(&writer);
        json_field_string(&writer, "mode", "atomic");
        json_key(&writer, "items");
        json_array_open(&writer);
        json_raw(&writer, items);
        json_array_close(&writer);
        json_object_close(&writer);
    }
    json_object_close(&writer);
    if (requests->together.failed || requests->request.failed ||
        requests->together_count > BATCH_ITEMS_MAX) {
        (void)fprintf(stderr,
                      "payledgerd: seq %llu: an atomic batch of %u payments is too large for one "
                      "message: it is left out\n",
                      (unsigned long long)requests->together_seq, requests->together_count);
        requests->left_out++;
    } else if (requests->together_broken) {
        (void)fprintf(stderr,
                      "payledgerd: seq %llu is left out, with any payments of its atomic batch: it "
                      "raises or takes from a leg that its "
                      "hold began with at 0. Pay it by hand if it is still due\n",
                      (unsigned long long)requests->together_seq);
        requests->left_out++;
    } else if (requests->together_paid) {
        (void)fprintf(stderr, "payledgerd: left out, since it was paid under another id; send it "
                              "only if both are due: ");
        request_print(requests, stderr);
        requests->left_out++;
    } else {
        request_print(requests, stdout);
    }
    requests->together_count = 0;
    requests->together_grown = false;
    requests->together_paid = false;
    requests->together_broken = false;
}

/*
 * Not among the requests: sent late, or a second time, it would undo what somebody has decided
 * since then.
 */
static void change_tell(struct requests *requests, uint64_t seq, const struct command *command)
{
    buffer_clear(&requests->request);
    struct json_writer writer = json_writer_of(&requests->request);
    struct command again = *command;
    recall_if_seq_drop(&again, requests->common);
    command_request_write(&writer, &again);
    if (!missing_note_change(requests->missing, seq, command, text_in(&requests->request))) {
        requests->failed = true;
    }
}

/*
 * A refused payment must stay so: who pays under a new id once the old one is refused, as files of
 * payments do, would else find the old one free, and pay twice. One that is too late is refused.
 */
static void refused_print(struct requests *requests, const struct command *command)
{
    struct command late = *command;
    if (late.payment.decided || late.payment.use_expiring) {
        payment_as_asked(&late.payment);
    }
    late.payment.has_valid_until = true;
    late.payment.valid_until_ns = 0;
    command_print(requests, &late);
}

static void together_add(void *data, uint64_t seq, const struct command *command)
{
    struct requests *requests = data;
    if (!obstacles_lift(requests->obstacles, &command->payment)) {
        requests->failed = true;
    }
    struct command again = pin_in_time(command);
    if (again.payment.step == STEP_APPROVE &&
        requests->decision->wait.first_seq <= requests->common) {
        /* The cluster has decided the same amounts, and replays only the client's own request. */
        payment_as_asked(&again.payment);
    } else if (!missing_amounts_fix(&requests->dropped, &again.payment)) {
        requests->together_broken = true;
    }
    if (requests->together_count == 0) {
        buffer_clear(&requests->together);
        requests->together_seq = seq;
    } else {
        write_u8(&requests->together, ',');
    }
    struct json_writer writer = json_writer_of(&requests->together);
    command_params_write(&writer, &again);
    requests->together_count++;
}

static void hold_use(void *data, const struct decision *decision, const struct command *command)
{
    struct requests *requests = data;
    struct command hold = *command;
    if (missing_hold_is_rebuilt(requests->hold)) {
        for (uint32_t i = 0; i < hold.payment.legs_count; i++) {
            hold.payment.legs[i].amount = requests->payment->legs[i].amount;
        }
        /* Another payment may own its reference by now. */
        hold.payment.has_reference =
            hold.payment.has_reference && !payment_came_to_nothing(requests->hold->status);
    }
    obstacles_reserved(requests->obstacles, requests->decision, requests->payment, &hold.payment);
    together_add(data, decision->seq, &hold);
}

/* A batch that was no larger than it may be can be so with its holds: then it is cut. */
static bool together_is_full(const struct requests *requests)
{
    return requests->together_grown && (requests->together_count > BATCH_ITEMS_MAX - 2 ||
                                        requests->together.size > ENTRY_BYTES_MAX / 2);
}

/* One that was paid in the place of another is left out, the others are only named. */
static void since_tell(struct requests *requests, uint64_t seq, const struct payment *payment)
{
    struct uuid other;
    char ids[2][UUID_TEXT_BYTES];
    const enum since_found found = since_find(&requests->since, seq, payment, &other);
    if (found == SINCE_IN_ITS_PLACE) {
        requests->together_paid = true;
    } else if (found == SINCE_NOTHING || ++requests->alike > ALIKE_TOLD_MAX) {
        return;
    }
    uuid_format(&payment->id, ids[0]);
    uuid_format(&other, ids[1]);
    (void)fprintf(stderr,
                  "payledgerd: seq %llu: payment %s %s %s, which the cluster has posted since%s\n",
                  (unsigned long long)seq, ids[0],
                  found == SINCE_ALIKE ? "pays the same as" : "was paid in place of", ids[1],
                  found == SINCE_ALIKE ? ": check whether both are due" : "");
}

static void request_pin(struct requests *requests, const struct hold_recalled *hold,
                        enum comes_back way, struct payment *payment)
{
    const int64_t time_ns = requests->decision->time_ns;
    const bool is_overdue = hold->status == PAYMENT_HELD && hold->ends_ns <= requests->pins.now_ns;
    const bool is_open = hold->status == PAYMENT_HELD && !is_overdue;
    const uint64_t seconds_min = way != BACK_LASTING ? 1
                                 : is_open           ? OPEN_HOLD_SECONDS_MIN
                                                     : ENDED_HOLD_SECONDS_MIN;
    const int64_t ends_ns =
        payment->extends ? seconds_later_ns(time_ns, payment->hold_seconds) : hold->ends_ns;
    pin_payment(&requests->pins, time_ns, ends_ns, seconds_min, payment);
    if (way == BACK_LASTING && is_overdue) {
        write_bytes(&requests->overdue, &payment->id, sizeof(payment->id));
    }
}

/* Notes a rebuilt hold. True if it was written with an earlier capture. */
static bool rebuilt_note(struct requests *requests, const struct uuid *hold)
{
    const struct uuid *ids = (const void *)requests->rebuilt.data;
    for (size_t i = requests->rebuilt.size / sizeof(*ids); i > 0; i--) {
        if (uuid_equal(&ids[i - 1], hold)) {
            return true;
        }
    }
    write_bytes(&requests->rebuilt, hold, sizeof(*hold));
    if (requests->rebuilt.failed) {
        (void)fprintf(stderr, "payledgerd: not enough memory to track the holds\n");
        requests->failed = true;
    }
    return false;
}

/* `is_known`: the cluster has the payment as its client sent it. */
static void posted_use(struct requests *requests, uint64_t seq, const struct command *command,
                       bool is_known)
{
    const struct payment *payment = &command->payment;
    struct hold_recalled hold = {.seq = 0};
    if (payment_holds(payment) &&
        !missing_recall_hold(requests->missing,
                             payment->kind == KIND_HOLD ? &payment->id : &payment->original,
                             &hold)) {
        requests->failed = true;
        return;
    }
    /* A change of an expired hold fails, and must not abort its atomic batch. */
    bool expired = false;
    if ((payment->kind == KIND_RAISE || payment_only_frees(payment)) &&
        hold.seq <= requests->common &&
        !missing_hold_expired(requests->missing, payment, &expired)) {
        requests->failed = true;
        return;
    }
    enum comes_back way = expired ? BACK_REFUSED : missing_hold(&hold, requests->common, payment);
    if (way == BACK_BEHIND_ITS_HOLD && missing_hold_is_rebuilt(&hold) &&
        rebuilt_note(requests, &payment->original)) {
        way = BACK_FORCED;
    }
    if (way == BACK_REFUSED) {
        refused_print(requests, command);
    }
    if (way == BACK_REFUSED || way == BACK_NOT) {
        return;
    }
    if (together_is_full(requests)) {
        together_print(requests);
    }
    if (way == BACK_BEHIND_ITS_HOLD) {
        requests->hold = &hold;
        requests->failed =
            !missing_recall(requests->missing, hold.seq, hold_use, requests) || requests->failed;
        requests->hold = NULL;
        requests->together_grown = true;
    }
    struct command again = *command;
    if (is_known) {
        pin_mark(&again.payment, PINNED_TIME);
    } else {
        request_pin(requests, &hold, way, &again.payment);
    }
    if (payment->kind == KIND_CAPTURE && way != BACK_BEHIND_ITS_HOLD &&
        !missing_capture_adapt(requests->missing, &requests->detached, &requests->dropped, seq,
                               way == BACK_FORCED, &again.payment)) {
        requests->failed = true;
        return;
    }
    if (payment->step == STEP_APPROVE || detached_is_newest(&requests->detached, &payment->id)) {
        obstacles_reserved(requests->obstacles, requests->decision, payment, payment);
    }
    since_tell(requests, seq, payment);
    if (!detached_charge(&requests->detached, requests->missing, seq, &again, together_add,
                         requests)) {
        requests->failed = true;
    }
}

/*
 * Sent by an administrator, a mandate would be free of its giver and of its end, and have all of
 * its limit again. A rule would count the payments of many days in one. A user would be free of his
 * maker and his rate, and have a key again that may have been ended. A feature level only rises,
 * and the payments after it may need it.
 */
static bool is_decided_anew(enum command_kind kind)
{
    return command_row(kind)->does != DOES_MAKE && kind != COMMAND_LEVEL_RAISE;
}

static void rejection_print(struct requests *requests, const char *id)
{
    buffer_clear(&requests->request);
    write_format(&requests->request, "{\"method\":\"payment.reject\",\"params\":{\"id\":\"%s\"}}",
                 id);
    request_print(requests, stdout);
}

/* Does this record begin a wait that has not ended in the old ledger? */
static bool waits_still(struct requests *requests, const struct payment *payment)
{
    struct hold_recalled wait = {.status = PAYMENT_PLAIN};
    if (payment->step == STEP_NONE &&
        !missing_recall_hold(requests->missing, &payment->id, &wait)) {
        requests->failed = true;
    }
    return wait.status == PAYMENT_PENDING;
}

/* The cluster may have lost only the approval, and have refused the payment at its deadline. */
static void approved_use(struct requests *requests, uint64_t seq, const char *id,
                         const struct command *command)
{
    const struct value *there = NULL;
    if (!missing_payment(requests->missing, &command->payment.id, &there)) {
        requests->failed = true;
        return;
    }
    const bool refused =
        there != NULL && text_equal(missing_text(there, "status"), TEXT("refused"));
    (void)fprintf(
        stderr, "payledgerd: seq %llu: payment %s was approved and posted: %s",
        (unsigned long long)seq, id,
        refused ? "the cluster has refused it, so it is left out; if it is still unpaid, pay it "
                  "under a new id: "
                : "if it becomes pending again, it must be approved again before its deadline\n");
    if (!refused) {
        posted_use(requests, seq, command, there != NULL && !pin_is_marked(there));
        return;
    }
    struct command again = pin_in_time(command);
    pin_payment(&(struct pins){.now_ns = 0}, requests->decision->time_ns, 0, 0, &again.payment);
    again.payment.has_valid_until = false; /* no client retries the new id */
    (void)missing_amounts_fix(&requests->dropped, &again.payment);
    buffer_clear(&requests->request);
    struct json_writer writer = json_writer_of(&requests->request);
    command_request_write(&writer, &again);
    request_print(requests, stderr);
    requests->left_out++;
}

/*
 * Only what was approved is sent again, where it was posted. All else that waited comes back as
 * refused: on another day, or without its rule, it would pass with nobody's approval. Where the
 * cluster has it as pending that is a mere replay: so what was turned down is rejected first.
 */
static void waited_use(struct requests *requests, const struct decision *decision,
                       const struct command *command)
{
    const unsigned long long seq = decision->seq;
    char id[UUID_TEXT_BYTES];
    uuid_format(&command->payment.id, id);
    if (decision->code == CODE_OK && !missing_note_approval(requests->missing, seq, command, id)) {
        requests->failed = true;
    } else if (decision->wait.status == PAYMENT_APPROVED) {
        approved_use(requests, decision->seq, id, command);
    } else if (payment_turned_down(decision->wait.status)) {
        rejection_print(requests, id);
        refused_print(requests, command);
    } else if (waits_still(requests, &command->payment)) {
        (void)fprintf(stderr,
                      "payledgerd: seq %llu: payment %s was pending approval: unless the cluster "
                      "has it, it comes back as refused\n",
                      seq, id);
        refused_print(requests, command);
    }
}

static void release_print(struct requests *requests, const struct uuid *hold)
{
    const struct command release = missing_expiry(hold);
    together_print(requests);
    command_print(requests, &release);
}

/* A lost hold that was partly captured comes back, so its expiry becomes a release. */
static void expiry_use(struct requests *requests, const struct command *command)
{
    struct hold_recalled hold;
    if (!missing_recall_hold(requests->missing, &command->payment.original, &hold)) {
        requests->failed = true;
    } else if (hold.seq > requests->common && hold.status == PAYMENT_CAPTURED &&
               !missing_hold_is_rebuilt(&hold)) {
        release_print(requests, &command->payment.original);
    }
}

static void erasure_print(struct requests *requests, int64_t seq)
{
    struct command erasure = {.kind = COMMAND_METADATA_ERASE,
                              .metadata_erase.record = (uint64_t)seq};
    const struct value *event = NULL;
    if (seq > (int64_t)requests->common &&
        !missing_event(requests->missing, (uint64_t)seq, &event)) {
        requests->failed = true;
    } else if (value_member(event, "metadata") != NULL &&
               time_parse(missing_text(event, "time"), &erasure.metadata_erase.record_ns)) {
        command_print(requests, &erasure);
    }
}

/* A client may have sent the payment or the opening again since, with the text that was erased. */
static void erased_use(void *data, const struct decision *decision, const struct command *command)
{
    struct requests *requests = data;
    const bool opens = command->kind == COMMAND_ACCOUNT_OPEN;
    const struct value *there = NULL;
    int64_t seq = 0;
    int64_t pending_seq = 0;
    if (!opens && (command->kind != COMMAND_PAYMENT || !code_recorded(decision->code))) {
        return;
    }
    if (opens ? !missing_account(requests->missing, command->account_open.id, &there)
              : !missing_payment(requests->missing, &command->payment.id, &there)) {
        requests->failed = true;
    } else if (there != NULL) {
        const struct value *pending = value_member(there, "pending_seq");
        (void)value_integer(value_member(there, opens ? "opened_seq" : "seq"), &seq);
        if (pending != NULL && value_integer(pending, &pending_seq) && pending_seq != seq) {
            erasure_print(requests, pending_seq);
        }
        erasure_print(requests, seq);
    }
}

/*
 * The cluster can have records after `common`, which is found by payments and openings alone. A
 * lost record comes back without its erased metadata, and under another seq.
 */
static void erasure_use(struct requests *requests, const struct command *command)
{
    const struct metadata_erase *erase = &command->metadata_erase;
    const bool is_common = erase->record <= requests->common;
    const struct value *event = NULL;
    int64_t time_ns = 0;
    if (!is_common && !missing_event(requests->missing, erase->record, &event)) {
        requests->failed = true;
    } else if (is_common ||
               (time_parse(missing_text(event, "time"), &time_ns) && time_ns == erase->record_ns)) {
        command_print(requests, command);
    } else {
        requests->failed =
            !missing_recall(requests->missing, erase->record, erased_use, requests) ||
            requests->failed;
    }
}

static void write_use(void *data, const struct decision *decision, const struct command *command)
{
    struct requests *requests = data;
    requests->decision = decision;
    requests->payment = &command->payment;
    if (payment_waited(decision->wait.status)) {
        together_print(requests);
        waited_use(requests, decision, command);
        return;
    }
    if (command->kind == COMMAND_PAYMENT && command->payment.kind == KIND_END) {
        expiry_use(requests, command);
    }
    const bool refused = command->kind == COMMAND_PAYMENT && decision->code != CODE_OK &&
                         code_recorded(decision->code);
    if ((decision->code != CODE_OK && !refused) || decision->shares_id ||
        command_is_expiry(command)) {
        return; /* holds and credit expire by themselves */
    }
    if (!decision->together || refused) {
        together_print(requests);
    }
    if (!obstacles_note(requests->obstacles, command)) {
        requests->failed = true;
    } else if (refused) {
        refused_print(requests, command);
    } else if (command->kind == COMMAND_PAYMENT) {
        posted_use(requests, decision->seq, command, false);
    } else if (command->kind == COMMAND_METADATA_ERASE) {
        erasure_use(requests, command);
    } else {
        obstacles_tier_lift(requests->obstacles, decision, command);
        if (is_decided_anew(command->kind)) {
            change_tell(requests, decision->seq, command);
        } else {
            command_print(requests, command);
        }
        obstacles_tier_restore(requests->obstacles);
    }
}

static void erasure_count(void *data, const struct value *event)
{
    (void)event;
    *(uint64_t *)data += 1;
}

/* An erasure names a record, so nothing tells which lost records belong to the same request. */
static bool erasures_warn(struct missing *missing, uint64_t common)
{
    static const char *const types[] = {"metadata.erased", NULL};
    uint64_t count = 0;
    const bool read = missing_events(missing, common, types, erasure_count, &count);
    if (count > 0) {
        (void)fprintf(stderr, "payledgerd: the cluster has erased metadata since the loss, and the "
                              "requests may bring back texts about the same people. Repeat those "
                              "`payledger erase` commands afterwards\n");
    }
    return read;
}

enum exit_status missing_requests(struct missing *missing, uint64_t common, uint64_t last,
                                  uint64_t *written)
{
    struct requests requests = {.missing = missing, .common = common};
    buffer_init(&requests.request, MESSAGE_BYTES_MAX);
    buffer_init(&requests.overdue, MISSING_TABLE_BYTES_MAX);
    buffer_init(&requests.rebuilt, MISSING_TABLE_BYTES_MAX);
    buffer_init(&requests.dropped, MESSAGE_BYTES_MAX);
    detached_init(&requests.detached, requests.common);
    /* Less than a message, for what is around it. */
    buffer_init(&requests.together, MESSAGE_BYTES_MAX - AROUND_BYTES);
    enum exit_status status = since_read(&requests.since, missing, common, last);
    if (status == EXIT_DONE &&
        (!obstacles_open(&requests.obstacles, &requests.since, common) ||
         !pins_open(&requests.pins, missing, common) || !erasures_warn(missing, common))) {
        status = EXIT_AGAIN;
    }
    requests.failed = status != EXIT_DONE;
    for (uint64_t seq = common + 1; seq <= last && !requests.failed; seq++) {
        requests.failed = !missing_recall(missing, seq, write_use, &requests) || requests.failed;
    }
    if (!requests.failed) {
        together_print(&requests);
    }
    for (size_t at = 0; at < requests.overdue.size && !requests.failed; at += sizeof(struct uuid)) {
        release_print(&requests, (const void *)(requests.overdue.data + at));
    }
    pins_close(&requests.pins);
    if (status == EXIT_DONE) {
        requests.written += obstacles_restore(requests.obstacles);
    }
    obstacles_close(requests.obstacles);
    if (requests.alike > ALIKE_TOLD_MAX) {
        (void)fprintf(stderr, "payledgerd: and %llu more possible duplicates\n",
                      (unsigned long long)requests.alike - ALIKE_TOLD_MAX);
    }
    since_deinit(&requests.since);
    buffer_deinit(&requests.request);
    buffer_deinit(&requests.overdue);
    buffer_deinit(&requests.rebuilt);
    buffer_deinit(&requests.dropped);
    detached_deinit(&requests.detached);
    buffer_deinit(&requests.together);
    *written = requests.written;
    return status != EXIT_DONE                        ? status
           : requests.failed || requests.left_out > 0 ? EXIT_DATA
                                                      : EXIT_DONE;
}

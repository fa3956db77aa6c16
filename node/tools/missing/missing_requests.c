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
#include "node/tools/missing/missing_holds.h"
#include "node/tools/missing/missing_obstacles.h"
#include "node/tools/missing/missing_since.h"

#include <stdio.h>
#include <string.h>

enum {
    AROUND_BYTES = 1024, /* of a request around the payments of a batch */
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
    bool failed;           /* an error was told */
    uint64_t written, left_out, alike;
    struct since since;
    struct obstacles *obstacles;
    struct buffer waited;  /* struct waited_refund */
    struct buffer dropped; /* for missing_amounts_fix */
    struct detached detached;
};

struct waited_refund {
    struct uuid id, original;
    bool all_captures; /* then it may have taken from any capture */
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
    (void)fprintf(stderr,
                  "payledgerd: seq %llu: an update of an existing object is left out. If it still "
                  "applies, send it after the payments: %.*s\n",
                  (unsigned long long)seq, (int)requests->request.size, requests->request.data);
}

/* A payment that was in time then is so now: what a retry says of it does not count (compare.h). */
static struct command in_time(const struct command *command)
{
    struct command copy = *command;
    copy.payment.has_valid_until = false;
    return copy;
}

/*
 * A refused payment must stay so: who pays under a new id once the old one is refused, as files of
 * payments do, would else find the old one free, and pay twice. One that is too late is refused.
 */
static void refused_print(struct requests *requests, const struct command *command)
{
    struct command late = *command;
    if (late.payment.decided) {
        payment_as_asked(&late.payment);
    }
    late.payment.has_valid_until = true;
    late.payment.valid_until_ns = 0;
    command_print(requests, &late);
}

/* Did another refund of its original wait? That one takes its part later now, or never: so "all
 * that is left" would be more than it was. */
static bool had_less_left(const struct requests *requests, const struct payment *refund)
{
    const struct waited_refund *list = (const void *)requests->waited.data;
    bool found = requests->waited.failed;
    for (size_t i = 0; i < requests->waited.size / sizeof(*list) && !found; i++) {
        found = (list[i].all_captures || uuid_equal(&list[i].original, &refund->original)) &&
                !uuid_equal(&list[i].id, &refund->id);
    }
    return found;
}

/* Could a refund of "all that is left" take more now than it did? The cluster may have captured
 * more of a hold since, and a refund with all_captures may have limited that of a capture. */
static bool could_grow(struct requests *requests, const struct payment *refund)
{
    bool emptied = false;
    if (refund->all_captures || had_less_left(requests, refund)) {
        return true;
    }
    const enum status status = ledger_recall_emptied(requests->missing->ledger, refund, &emptied);
    if (status != STATUS_OK) {
        (void)fprintf(stderr, "payledgerd: %s: %s\n", requests->missing->from, status_text(status));
        requests->failed = true;
    }
    return !emptied;
}

static void together_add(void *data, uint64_t seq, const struct command *command)
{
    struct requests *requests = data;
    const bool was_held = detached_is_newest(&requests->detached, &command->payment.id);
    if (!obstacles_lift(requests->obstacles, &command->payment, was_held)) {
        requests->failed = true;
    }
    struct command again = in_time(command);
    if (!missing_amounts_fix(&requests->dropped, &again.payment)) {
        (void)fprintf(stderr,
                      "payledgerd: seq %llu is left out: it raises or takes from a leg that its "
                      "hold began with at 0. Pay it by hand if it is still due\n",
                      (unsigned long long)seq);
        requests->left_out++;
        return;
    }
    if (requests->together_count == 0) {
        buffer_clear(&requests->together);
        requests->together_seq = seq;
    } else {
        write_u8(&requests->together, ',');
    }
    struct json_writer writer = json_writer_of(&requests->together);
    if (again.payment.kind == KIND_REFUND && !again.payment.has_amounts) {
        again.payment.has_amounts = could_grow(requests, &again.payment);
    }
    command_params_write(&writer, &again);
    requests->together_count++;
}

static void hold_use(void *data, const struct decision *decision, const struct command *command)
{
    together_add(data, decision->seq, command);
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

static void posted_use(struct requests *requests, uint64_t seq, const struct command *command)
{
    enum comes_back way = BACK_AS_ASKED;
    uint64_t hold_seq = 0;
    const enum status status = missing_hold(requests->missing->ledger, requests->common,
                                            &command->payment, &way, &hold_seq);
    if (status != STATUS_OK) {
        (void)fprintf(stderr, "payledgerd: %s: the hold of seq %llu: %s\n", requests->missing->from,
                      (unsigned long long)seq, status_text(status));
        requests->failed = true;
        return;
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
        requests->failed =
            !missing_recall(requests->missing, hold_seq, hold_use, requests) || requests->failed;
        requests->together_grown = true;
    }
    struct command again = *command;
    if (way == BACK_LASTING) {
        missing_hold_lengthen(&again.payment);
    }
    if (way == BACK_AS_ASKED && !missing_capture_detach(requests->missing, &requests->detached,
                                                        &requests->dropped, seq, &again.payment)) {
        requests->failed = true;
        return;
    }
    since_tell(requests, seq, &command->payment);
    if (!detached_charge(&requests->detached, requests->missing, seq, &again, together_add,
                         requests)) {
        requests->failed = true;
    }
}

/*
 * Sent by an administrator, a mandate would be free of its giver and of its end, and have all of
 * its limit again. A rule would count the payments of many days in one. A user would be free of his
 * maker and his rate, and have a key again that may have been ended.
 */
static bool is_decided_anew(enum command_kind kind)
{
    return command_row(kind)->does != DOES_MAKE;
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
    uint64_t seq = 0;
    enum payment_status now = PAYMENT_PLAIN;
    bool changed = false;
    const enum status status =
        payment->step == STEP_NONE
            ? ledger_recall_hold(requests->missing->ledger, &payment->id, &seq, &now, &changed)
            : STATUS_OK;
    if (status != STATUS_OK) {
        (void)fprintf(stderr, "payledgerd: %s: %s\n", requests->missing->from, status_text(status));
        requests->failed = true;
    }
    return now == PAYMENT_PENDING;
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
        posted_use(requests, seq, command);
        return;
    }
    struct command again = in_time(command);
    again.payment.has_amounts =
        again.payment.kind == KIND_REFUND; /* not all that is left by then */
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
    if (command->payment.kind == KIND_REFUND) {
        const struct waited_refund refund = {command->payment.id, command->payment.original,
                                             command->payment.all_captures};
        write_bytes(&requests->waited, &refund, sizeof(refund));
    }
    if (decision->wait.status == PAYMENT_APPROVED) {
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

static void expiry_use(struct requests *requests, const struct command *command)
{
    struct command release = *command;
    bool due = false;
    const enum status status =
        missing_expiry(requests->missing->ledger, requests->common, &release.payment, &due);
    if (status != STATUS_OK) {
        (void)fprintf(stderr, "payledgerd: %s: %s\n", requests->missing->from, status_text(status));
        requests->failed = true;
    } else if (due) {
        together_print(requests);
        command_print(requests, &release);
    }
}

/* The payment's own client may have sent it again since, with the text that was erased. */
static void erased_use(void *data, const struct decision *decision, const struct command *command)
{
    struct requests *requests = data;
    struct command erasure = {.kind = COMMAND_METADATA_ERASE};
    const struct value *there = NULL;
    int64_t seq = 0;
    if (command->kind != COMMAND_PAYMENT || !code_recorded(decision->code)) {
        return;
    }
    if (!missing_payment(requests->missing, &command->payment.id, &there)) {
        requests->failed = true;
    } else if (there != NULL && value_member(there, "metadata") != NULL &&
               value_integer(value_member(there, "seq"), &seq) &&
               time_parse(missing_text(there, "time"), &erasure.metadata_erase.record_ns)) {
        erasure.metadata_erase.record = (uint64_t)seq;
        command_print(requests, &erasure);
    }
}

/*
 * The cluster can have records after `common`, which is found by payments and openings alone. A
 * lost record comes back without its erased metadata, and under another seq.
 */
static void erasure_use(struct requests *requests, const struct command *command)
{
    const struct metadata_erase *erase = &command->metadata_erase;
    bool has = erase->record <= requests->common;
    if (!has && !missing_has_record(requests->missing, erase->record, erase->record_ns, &has)) {
        requests->failed = true;
    } else if (has) {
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
    if ((decision->code != CODE_OK && !refused) || decision->shares_id) {
        return; /* holds end by themselves */
    }
    if (!decision->together || refused) {
        together_print(requests);
    }
    if (!obstacles_note(requests->obstacles, command)) {
        requests->failed = true;
    } else if (refused) {
        refused_print(requests, command);
    } else if (command->kind == COMMAND_PAYMENT) {
        posted_use(requests, decision->seq, command);
    } else if (command->kind == COMMAND_METADATA_ERASE) {
        erasure_use(requests, command);
    } else if (is_decided_anew(command->kind)) {
        change_tell(requests, decision->seq, command);
    } else {
        command_print(requests, command);
    }
}

enum exit_status missing_requests(struct missing *missing, uint64_t common, uint64_t last,
                                  uint64_t *written)
{
    struct requests requests = {.missing = missing, .common = common};
    buffer_init(&requests.request, MESSAGE_BYTES_MAX);
    buffer_init(&requests.waited, MESSAGE_BYTES_MAX);
    buffer_init(&requests.dropped, MESSAGE_BYTES_MAX);
    detached_init(&requests.detached);
    /* Less than a message, for what is around it. */
    buffer_init(&requests.together, MESSAGE_BYTES_MAX - AROUND_BYTES);
    enum exit_status status = since_read(&requests.since, missing, common, last);
    if (status == EXIT_DONE && !obstacles_open(&requests.obstacles, &requests.since, common)) {
        status = EXIT_AGAIN;
    }
    requests.failed = status != EXIT_DONE;
    for (uint64_t seq = common + 1; seq <= last && !requests.failed; seq++) {
        requests.failed = !missing_recall(missing, seq, write_use, &requests) || requests.failed;
    }
    if (!requests.failed) {
        together_print(&requests);
    }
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
    buffer_deinit(&requests.waited);
    buffer_deinit(&requests.dropped);
    detached_deinit(&requests.detached);
    buffer_deinit(&requests.together);
    *written = requests.written;
    return status != EXIT_DONE                        ? status
           : requests.failed || requests.left_out > 0 ? EXIT_DATA
                                                      : EXIT_DONE;
}

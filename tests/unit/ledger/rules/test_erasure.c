/* metadata.erase: the forms of a record, its digest, and nodes that erase at different times. */
#include "ledger/archive/chain.h"
#include "ledger/archive/replay.h"
#include "ledger/engine/internal.h"
#include "ledger/model/level.h"
#include "ledger/read/read.h"
#include "ledger/scrub/scrub.h"
#include "ledger/storage/store_internal.h"
#include "tests/support/driver_fixture.h"
#include "tests/support/found.h"
#include "tests/support/users_rig.h"

#include <string.h>

static const char SECRET[] = "{\"name\":\"Ada\"}";
static const struct uuid ENTRY_ID = {
    .bytes = {'s', 'i', 'x', 't', 'e', 'e', 'n', '-', 'b', 'y', 't', 'e', 's', '-', 'i', 'd'}};

static struct outcome outcome;

static enum code run(struct command command)
{
    return driver_do(&driver, &command, &outcome);
}

static struct command raise_to(uint64_t level)
{
    return (struct command){.kind = COMMAND_LEVEL_RAISE, .level_raise.to = level};
}

static struct command with(const char *metadata, struct command command)
{
    const struct text text = text_of(metadata);
    command_metadata_set(&command, &text);
    return command;
}

static struct command pay(uint64_t id, const char *metadata)
{
    return with(metadata, make_payment(id, "bank", "bob", 5));
}

/* The erasure of the record that the last outcome names. */
static struct command erasure(void)
{
    return (struct command){.kind = COMMAND_METADATA_ERASE,
                            .metadata_erase = {outcome.seq, outcome.time_ns}};
}

/* A copy that lasts for the next three calls. */
static struct text record_at(struct driver *node, uint64_t seq)
{
    static char rooms[4][RECORD_BYTES_MAX];
    static uint32_t calls;
    struct text bytes = {0};
    check_ok(ledger_begin(node->ledger));
    check_ok(store_record_bytes(node->ledger->txn, seq, &bytes));
    return (struct text){memcpy(rooms[calls++ % 4], bytes.data, bytes.size), bytes.size};
}

static bool contains(struct text bytes, const void *part, size_t size)
{
    return memmem(bytes.data, bytes.size, part, size) != NULL;
}

static bool has_secret(struct text bytes)
{
    return contains(bytes, "Ada", 3);
}

static int set_up(void **state)
{
    (void)state;
    driver_open(&driver);
    driver_lead(&driver);
    assert_int_equal(run(raise_to(LEVEL_ERASURE)), CODE_OK);
    driver_make_bank(&driver);
    return 0;
}

static void id_fix(void *data, struct uuid *id)
{
    (void)data;
    *id = ENTRY_ID;
}

/* Computes the salt, the hash and the digest from docs/internals/formats.md alone. */
static void the_digest_covers_the_erased_form(void **state)
{
    (void)state;
    enum { SIZE = sizeof(SECRET) - 1 };
    uint8_t bytes[512];
    const struct digest before = ledger_position(driver.ledger).digest;
    ledger_entry_ids_set(driver.ledger, (struct entry_ids){.draw = id_fix});
    assert_int_equal(run(pay(2, SECRET)), CODE_OK);
    const uint64_t seq = outcome.seq;
    const struct digest after = ledger_position(driver.ledger).digest;
    const struct text readable = record_at(&driver, seq);
    memcpy(bytes, ENTRY_ID.bytes, 16);
    put_u64(bytes + 16, seq);
    const struct digest salt = digest_of(bytes, 24);
    assert_int_equal(readable.data[2], 4);
    assert_memory_equal(readable.data + 3, salt.bytes, 16);
    assert_true(has_secret(readable));

    assert_int_equal(run(erasure()), CODE_OK);
    const struct text erased = record_at(&driver, seq);
    memcpy(bytes, salt.bytes, 16);
    memcpy(bytes + 16, SECRET, SIZE);
    assert_int_equal(erased.data[2], 8);
    assert_false(contains(erased, salt.bytes, 16));
    assert_memory_equal(erased.data + 3, digest_of(bytes, 16 + SIZE).bytes, DIGEST_BYTES);
    assert_int_equal(erased.size, readable.size + 16);
    assert_true(contains(erased, "{            }", SIZE) && !has_secret(erased));

    memcpy(bytes, before.bytes, DIGEST_BYTES);
    memcpy(bytes + DIGEST_BYTES, erased.data, erased.size);
    assert_memory_equal(after.bytes, digest_of(bytes, DIGEST_BYTES + erased.size).bytes,
                        DIGEST_BYTES);
    bool continues = false;
    check_ok(ledger_commit(driver.ledger));
    check_ok(ledger_continues(driver.ledger, 0, &(struct digest){0}, &continues));
    assert_true(continues);
}

static void a_changed_text_changes_the_erased_form(void **state)
{
    (void)state;
    char rooms[3][RECORD_BYTES_MAX];
    assert_int_equal(run(pay(2, SECRET)), CODE_OK);
    const struct text record = record_at(&driver, outcome.seq);
    memcpy(rooms[2], record.data, record.size);
    *(char *)memmem(rooms[2], record.size, "Ada", 3) = 'I';
    assert_false(text_equal(record_erased(record, rooms[0]),
                            record_erased((struct text){rooms[2], record.size}, rooms[1])));
    for (size_t size = 0; size < record.size; size++) { /* a cut record is not read past its end */
        char *cut = malloc(size + 1);
        assert_non_null(cut);
        const struct text part = {memcpy(cut, record.data, size), size};
        assert_in_range(record_erased(part, rooms[0]).size, size, size + 16);
        free(cut);
    }
}

static void only_new_metadata_with_the_right_time_is_erased(void **state)
{
    (void)state;
    driver_open(&driver);
    driver_lead(&driver);
    driver_make_bank(&driver);
    const struct command plain = {.kind = COMMAND_METADATA_ERASE, .metadata_erase.record = 1};
    assert_int_equal(run(pay(2, SECRET)), CODE_OK);
    const struct command old = erasure();
    assert_int_equal(run(old), CODE_NOT_SUPPORTED_YET);
    assert_int_equal(run(raise_to(LEVEL_ERASURE)), CODE_OK);
    assert_int_equal(run(old), CODE_NOT_ERASABLE);
    assert_int_equal(run(plain), CODE_NOT_FOUND);
    assert_int_equal(run(pay(3, SECRET)), CODE_OK);
    struct command late = erasure();
    const uint64_t seq = driver_seq(&driver);
    late.metadata_erase.record_ns++;
    assert_int_equal(run(late), CODE_NOT_FOUND);
    assert_int_equal(outcome.field, FIELD_RECORD_TIME);
    late.metadata_erase.record++;
    assert_int_equal(run(late), CODE_NOT_FOUND);
    assert_int_equal(driver_seq(&driver), seq);
    assert_true(has_secret(record_at(&driver, seq)));
}

static void a_retry_does_not_compare_erased_metadata(void **state)
{
    (void)state;
    const struct command first[] = {pay(2, SECRET), with(SECRET, make_payment(3, "bob", "shop", 9)),
                                    with(SECRET, make_account("ada", "EUR", false, 0))};
    for (size_t i = 0; i < ARRAY_COUNT(first); i++) {
        const enum code code = run(first[i]);
        const struct command erase = erasure();
        assert_int_not_equal(run(with("{}", first[i])), code);
        assert_int_equal(run(erase), CODE_OK);
        assert_int_equal(run(erase), CODE_OK);
        assert_int_equal(outcome.seq, erase.metadata_erase.record + 2);
        assert_int_equal(run(first[i]), code);
        assert_true(outcome.replayed);
        assert_int_equal(run(with("{\"other\":1}", first[i])), code);
        assert_false(has_secret(record_at(&driver, erase.metadata_erase.record)));
    }
    assert_int_equal(run(with(SECRET, make_payment(2, "bank", "bob", 6))),
                     CODE_IDEMPOTENCY_MISMATCH);
}

static bool live_events_have_secret(void)
{
    struct event_filter *const all = NULL;
    const struct query query = {.kind = QUERY_EVENT_LIST,
                                .limit = LIST_ITEMS_MAX,
                                .oldest_first = true,
                                .live = true,
                                .until_seq = SEQ_MAX,
                                .filters = &all,
                                .filters_count = 1};
    struct buffer answer;
    buffer_init(&answer, ANSWER_BYTES_MAX);
    check_ok(found_scan(driver.ledger, &query, &answer));
    const bool found = has_secret(text_in(&answer));
    buffer_deinit(&answer);
    return found;
}

static void subscribers_get_no_text_before_the_commit(void **state)
{
    (void)state;
    for (uint64_t in_file = 0; in_file < 2; in_file++) {
        check_ok(ledger_commit(driver.ledger));
        assert_int_equal(run(pay(2 + in_file, SECRET)), CODE_OK);
        check_ok(in_file ? ledger_commit(driver.ledger) : STATUS_OK);
        assert_true(live_events_have_secret());
        assert_int_equal(run(erasure()), CODE_OK);
        assert_false(live_events_have_secret());
        assert_true(ledger_uncommitted_bytes(driver.ledger) >= COMMIT_ENTRY_BYTES_MAX);
        check_ok(ledger_commit(driver.ledger));
        assert_false(live_events_have_secret());
    }
}

/* ---- a node that has the erased form early -------------------------------------------------- */

enum { ENTRIES_MAX = 16 };
static struct buffer entries[ENTRIES_MAX];
static uint32_t entries_count;

static enum code run_logged(struct command command)
{
    struct call *call = call_make(REQUEST_SINGLE, &command, 1);
    driver_submit(&driver, call);
    const struct ledger_entry *entry = driver_verify(&driver);
    struct buffer *copy = &entries[entries_count++];
    buffer_init(copy, ENTRY_BYTES_MAX);
    write_bytes(copy, entry->bytes.data, entry->bytes.size);
    (void)driver_apply(&driver, copy->data, copy->size);
    const enum code code = call_code(call, 0);
    call_free(call);
    return code;
}

/* Replays the leader's present records up to `seq`, and then applies the entries after it. */
static void follower_agrees(uint64_t seq)
{
    struct driver follower;
    driver_open(&follower);
    check_ok(ledger_replay_begin(follower.ledger));
    for (uint64_t i = 1; i <= seq; i++) {
        check_ok(ledger_replay(follower.ledger, record_at(&driver, i)));
        assert_false(has_secret(record_at(&follower, i)));
    }
    check_ok(ledger_replay_end(follower.ledger, 0));
    check_ok(scrub_all(follower.ledger, &(struct position){0}));
    follower.ledger->abort_on_difference = false;
    for (uint32_t i = 0; i < entries_count; i++) {
        const struct applied applied = driver_apply(&follower, entries[i].data, entries[i].size);
        assert_false(applied.different || applied.disputed || applied.diverged);
        buffer_deinit(&entries[i]);
    }
    entries_count = 0;
    assert_memory_equal(ledger_position(follower.ledger).digest.bytes,
                        ledger_position(driver.ledger).digest.bytes, DIGEST_BYTES);
    driver_close(&follower);
}

static void no_replicated_decision_reads_the_text(void **state)
{
    (void)state;
    struct command update = with(SECRET, make_update("bob", ACCOUNT_OPEN));
    assert_int_equal(run(pay(2, SECRET)), CODE_OK);
    const struct command of_payment = erasure();
    assert_int_equal(run(update), CODE_OK);
    const struct command of_account = erasure();
    const uint64_t seq = driver_seq(&driver);
    driver.ledger->logs_checks = true;
    assert_int_equal(run_logged(update), CODE_OK);
    assert_int_equal(run_logged(pay(2, SECRET)), CODE_OK);
    assert_int_equal(run_logged(pay(2, "{}")), CODE_IDEMPOTENCY_MISMATCH);
    update.account_update.has_if_seq = true;
    update.account_update.if_seq = seq - 1;
    assert_int_equal(run_logged(with("{}", update)), CODE_CHANGED_MEANWHILE);
    update.account_update.state = ACCOUNT_CLOSED;
    assert_int_equal(run_logged(update), CODE_ACCOUNT_NOT_EMPTY);
    update.account_update.state = ACCOUNT_FROZEN;
    assert_int_equal(run_logged(update), CODE_OK);
    assert_int_equal(run_logged(of_payment), CODE_OK);
    assert_int_equal(run_logged(of_account), CODE_OK);
    follower_agrees(seq);
}

static void a_replay_of_the_readable_form_erases_it_later(void **state)
{
    (void)state;
    struct driver restored;
    assert_int_equal(run(pay(2, SECRET)), CODE_OK);
    const uint64_t seq = outcome.seq;
    driver_open(&restored);
    check_ok(ledger_replay_begin(restored.ledger));
    for (uint64_t i = 1; i <= seq; i++) {
        check_ok(ledger_replay(restored.ledger, record_at(&driver, i)));
    }
    assert_true(text_equal(record_at(&restored, seq), record_at(&driver, seq)));
    assert_int_equal(run(erasure()), CODE_OK);
    check_ok(ledger_replay(restored.ledger, record_at(&driver, seq + 1)));
    check_ok(ledger_replay_end(restored.ledger, 0));
    assert_true(text_equal(record_at(&restored, seq), record_at(&driver, seq)));
    assert_memory_equal(ledger_position(restored.ledger).digest.bytes,
                        ledger_position(driver.ledger).digest.bytes, DIGEST_BYTES);
    driver_close(&restored);
}

/* ---- erasures in flight --------------------------------------------------------------------- */

static void an_approval_after_the_erasure_has_no_text(void **state)
{
    (void)state;
    struct command rule = make_rule("ask", "bank", 1, PERIOD_PAYMENT);
    rule.rule_create.approvers = (struct patterns){2, {TEXT("ann"), TEXT("ben")}};
    rule.rule_create.has_need = true;
    rule.rule_create.need = 2;
    const struct command approve = {.kind = COMMAND_PAYMENT,
                                    .payment = {.id = uuid_of(2), .step = STEP_APPROVE}};
    assert_int_equal(run(make_user("ann", ROLE_READ, NULL)), CODE_OK);
    assert_int_equal(run(make_user("ben", ROLE_READ, NULL)), CODE_OK);
    assert_int_equal(run(rule), CODE_OK);
    assert_int_equal(run(pay(2, SECRET)), CODE_OK);
    const uint64_t seq = outcome.seq;
    const struct command commands[] = {sent_by(approve, 1, 1), erasure(), sent_by(approve, 2, 1)};
    struct call *call = call_make(REQUEST_INDEPENDENT, commands, ARRAY_COUNT(commands));
    driver_call(&driver, call);
    call_free(call);
    assert_int_equal(driver_posted(&driver, "bob"), 5);
    assert_false(has_secret(record_at(&driver, seq)));
    assert_true(has_secret(record_at(&driver, seq + 1)));
    assert_false(has_secret(record_at(&driver, seq + 3)));
    static struct payment_shown shown;
    check_ok(read_payment(driver.ledger->txn, seq, &shown));
    assert_true(shown.payment.has_metadata && metadata_is_erased(shown.payment.metadata));
    assert_int_equal(run(pay(2, SECRET)), CODE_OK);
    assert_true(outcome.replayed);
}

static void more_erasures_than_fit_in_flight_all_succeed(void **state)
{
    (void)state;
    enum { COUNT = 2500, PART = 100 };
    struct command *commands = calloc(COUNT, sizeof(*commands));
    const uint64_t first = driver_seq(&driver) + 1;
    assert_non_null(commands);
    for (uint32_t i = 0; i < COUNT; i += PART) {
        struct call *part = call_make_long(REQUEST_INDEPENDENT, 2 + i, PART);
        driver_call(&driver, part);
        call_free(part);
    }
    for (uint32_t i = 0; i < COUNT; i++) {
        struct record record;
        check_ok(record_read(record_at(&driver, first + i), first + i, &record));
        commands[i].kind = COMMAND_METADATA_ERASE;
        commands[i].metadata_erase = (struct metadata_erase){first + i, record.decision.time_ns};
    }
    struct call *call = call_make(REQUEST_INDEPENDENT, commands, COUNT);
    driver_call(&driver, call);
    assert_int_equal(driver_seq(&driver), first - 1 + 2 * COUNT);
    call_free(call);
    free(commands);
}

/* ---- the scrub ------------------------------------------------------------------------------ */

static struct text old_record;

static void old_record_put(struct store_view *view, struct position *position)
{
    const uint64_t seq = position->seq - 1;
    check_ok(store_put(view->txn, TABLE_PAYMENTS, store_number_key(&seq), old_record, 0));
}

static void a_readable_record_after_its_erasure_is_corruption(void **state)
{
    (void)state;
    assert_int_equal(run(pay(2, SECRET)), CODE_OK);
    old_record = record_at(&driver, outcome.seq);
    assert_int_equal(run(erasure()), CODE_OK);
    check_ok(ledger_commit(driver.ledger));
    driver_resign(&driver);
    driver.damaged = true;
    driver_change(&driver, old_record_put);
    check_status(scrub_all(driver.ledger, &(struct position){0}), STATUS_CORRUPT);
    assert_non_null(strstr(ledger_damage(driver.ledger), "still readable"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_digest_covers_the_erased_form),
        TEST(a_changed_text_changes_the_erased_form),
        cmocka_unit_test_teardown(only_new_metadata_with_the_right_time_is_erased, tear_down),
        TEST(a_retry_does_not_compare_erased_metadata),
        TEST(subscribers_get_no_text_before_the_commit),
        TEST(no_replicated_decision_reads_the_text),
        TEST(a_replay_of_the_readable_form_erases_it_later),
        TEST(an_approval_after_the_erasure_has_no_text),
        TEST(more_erasures_than_fit_in_flight_all_succeed),
        TEST(a_readable_record_after_its_erasure_is_corruption),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* A ledger that hashes on a second thread has the digests of one that does not. */
#include "ledger/engine/record_hasher.h"

#include "ledger/model/record.h"
#include "tests/support/check.h"

enum { ENTRIES = 60, RECORDS_MAX = 1500, KINDS = 16 };

/* Every second kind has erasable metadata, of growing size. */
static void record_make(uint32_t kind, struct buffer *record)
{
    static char text[METADATA_BYTES_MAX];
    static struct command command = {.kind = COMMAND_ACCOUNT_OPEN};
    const bool has_metadata = kind % 2 == 1;
    const struct decision decision = {.kind = command.kind,
                                      .seq = 1,
                                      .term = kind + 1,
                                      .time_ns = 1,
                                      .metadata_form =
                                          has_metadata ? METADATA_READABLE : METADATA_PLAIN};
    struct buffer form;
    memset(text, 'a' + (int)kind, sizeof(text));
    command.account_open =
        (struct account_open){.id = TEXT("ann"),
                              .currency.number = 1,
                              .has_metadata = has_metadata,
                              .metadata = {text, sizeof(text) * (kind + 1) / KINDS}};
    buffer_init(&form, RECORD_BYTES_MAX);
    buffer_init(record, RECORD_BYTES_MAX);
    command_write(&form, &command);
    record_write(record, text_in(&form), &decision);
    buffer_deinit(&form);
    assert_int_equal(record_is_readable(text_in(record)), has_metadata);
}

static void a_second_thread_changes_no_digest(void **state)
{
    (void)state;
    uint64_t random = test_seed();
    struct buffer records[KINDS];
    struct record_hasher *threaded = NULL;
    struct hasher *plain = NULL;
    struct digest digest = {0};
    for (uint32_t kind = 0; kind < KINDS; kind++) {
        record_make(kind, &records[kind]);
    }
    check_ok(hasher_open(&plain));
    check_ok(record_hasher_open(&threaded));
    record_hasher_start(threaded);
    for (uint32_t entry = 1; entry <= ENTRIES; entry++) {
        hasher_begin(plain);
        hasher_add(plain, digest.bytes, DIGEST_BYTES);
        record_hasher_begin(threaded, &digest);
        for (uint64_t i = test_random(&random) % (entry % 2 == 0 ? RECORDS_MAX : 30); i > 0; i--) {
            const struct text record = text_in(&records[test_random(&random) % KINDS]);
            record_hash(plain, record);
            record_hasher_add(threaded, record);
        }
        if (entry % 6 != 0) { /* the others fail before their end, also the last one */
            const struct digest expected = hasher_end(plain);
            digest = record_hasher_end(threaded);
            assert_true(digest_equal(&digest, &expected));
        }
    }
    record_hasher_close(threaded);
    hasher_close(plain);
    for (uint32_t kind = 0; kind < KINDS; kind++) {
        buffer_deinit(&records[kind]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_second_thread_changes_no_digest)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

#include "consensus/transport/handshake.h"

#include "base/check.h"
#include "tests/support/check.h"

#include <string.h>

static struct handshake example(void)
{
    struct handshake hello = {.kind = CONNECTION_LINK,
                              .refusal = REFUSAL_NONE,
                              .from = 7ULL << 32 | 7,
                              .to = 9,
                              .standing = {.member_index = 11, .era = INT16_MAX, .pays = true}};
    memset(hello.cluster_id.bytes, 0xab, sizeof hello.cluster_id.bytes);
    return hello;
}

static void frame_survives_the_way(void **state)
{
    (void)state;
    struct handshake sent = example();
    struct handshake got = {0};
    uint8_t frame[HANDSHAKE_BYTES];
    handshake_encode(&sent, frame);
    assert_int_equal(handshake_decode(frame, &got), REFUSAL_NONE);
    assert_int_equal(got.kind, sent.kind);
    assert_true(got.from == sent.from && got.to == 9);
    assert_true(got.standing.member_index == 11 && got.standing.era == INT16_MAX &&
                got.standing.pays);
    assert_memory_equal(got.cluster_id.bytes, sent.cluster_id.bytes, DIGEST_BYTES);
}

static void every_kind_and_refusal_survives(void **state)
{
    (void)state;
    for (int kind = CONNECTION_RAFT; kind <= CONNECTION_COPY; kind++) {
        for (int refusal = REFUSAL_NONE; refusal < REFUSAL_COUNT; refusal++) {
            struct handshake sent = example();
            struct handshake got = {0};
            uint8_t frame[HANDSHAKE_BYTES];
            sent.kind = (enum connection_kind)kind;
            sent.refusal = (enum refusal)refusal;
            handshake_encode(&sent, frame);
            assert_int_equal(handshake_decode(frame, &got), REFUSAL_NONE);
            assert_int_equal(got.kind, kind);
            assert_int_equal(got.refusal, refusal);
        }
    }
}

static void frame_with_a_wrong_field_is_refused(void **state)
{
    (void)state;
    static const struct {
        size_t at;
        enum refusal refusal;
    } cases[] = {
        {0, REFUSAL_PROTOCOL},
        {3, REFUSAL_PROTOCOL},
        {4, REFUSAL_PROTOCOL},
        {6, REFUSAL_KIND},
    };
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        struct handshake hello = example();
        uint8_t frame[HANDSHAKE_BYTES];
        handshake_encode(&hello, frame);
        frame[cases[i].at] ^= 0x70;
        assert_int_equal(handshake_decode(frame, &hello), cases[i].refusal);
    }
}

static void kinds_next_to_the_known_ones_are_refused(void **state)
{
    (void)state;
    struct handshake hello = example();
    uint8_t frame[HANDSHAKE_BYTES];
    handshake_encode(&hello, frame);
    frame[6] = CONNECTION_RAFT - 1;
    assert_int_equal(handshake_decode(frame, &hello), REFUSAL_KIND);
    frame[6] = CONNECTION_COPY + 1;
    assert_int_equal(handshake_decode(frame, &hello), REFUSAL_KIND);
}

static void reasons_of_a_later_program_are_some_reason(void **state)
{
    (void)state;
    struct handshake answer = example();
    uint8_t frame[HANDSHAKE_BYTES];
    handshake_encode(&answer, frame);
    for (int refusal = REFUSAL_OTHER; refusal <= UINT8_MAX; refusal++) {
        frame[7] = (uint8_t)refusal;
        assert_int_equal(handshake_decode(frame, &answer), REFUSAL_NONE);
        assert_int_equal(answer.refusal, REFUSAL_OTHER);
    }
}

/* Programs without a form in common know it, and which of them is too old. */
static void forms_are_compared(void **state)
{
    (void)state;
    static const struct {
        uint8_t oldest, newest;
        enum refusal refusal;
        const char *text;
    } cases[] = {
        {HANDSHAKE_OLDEST, UINT8_MAX, REFUSAL_NONE, "accepted"},
        {1, HANDSHAKE_NEWEST, REFUSAL_NONE, "accepted"},
        {HANDSHAKE_NEWEST + 1, HANDSHAKE_NEWEST + 2, REFUSAL_VERSION,
         "the peer requires handshake version 7, and this node supports 6"},
        {5, 5, REFUSAL_VERSION, "a release before 0.6.3: upgrade all nodes to 0.6.3 first"},
        {0, HANDSHAKE_NEWEST, REFUSAL_PROTOCOL, "not a payledger peer"},
        {3, 2, REFUSAL_PROTOCOL, "not a payledger peer"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        struct handshake hello = example();
        uint8_t frame[HANDSHAKE_BYTES];
        handshake_encode(&hello, frame);
        frame[4] = cases[i].oldest;
        frame[5] = cases[i].newest;
        hello = (struct handshake){0};
        assert_int_equal(handshake_decode(frame, &hello), cases[i].refusal);
        char text[REFUSAL_TEXT_BYTES];
        refusal_explain(cases[i].refusal, &hello, text);
        assert_non_null(strstr(text, cases[i].text));
    }
}

/* The bytes are a contract with nodes of other versions (docs/internals/formats.md). */
static void the_bytes_are_where_the_format_says(void **state)
{
    (void)state;
    struct handshake hello = example();
    uint8_t frame[HANDSHAKE_BYTES];
    hello.from = 0x0807060504030201;
    handshake_encode(&hello, frame);
    static const uint8_t head[] = {'P', 'D', 'E', 'R', 6, 6, 2, 0, 0xab};
    static const uint8_t ids[] = {0xab, 1, 2, 3, 4, 5, 6,    7,    8,  9, 0,
                                  0,    0, 0, 0, 0, 0, 0xff, 0xff, 11, 0};
    assert_memory_equal(frame, head, sizeof head);
    assert_memory_equal(frame + 39, ids, sizeof ids);
}

static void every_refusal_has_a_sentence_of_its_own(void **state)
{
    (void)state;
    for (int i = 0; i < REFUSAL_COUNT; i++) {
        const char *text = refusal_text((enum refusal)i);
        assert_true(strlen(text) > 0);
        for (int k = 0; k < i; k++) {
            assert_string_not_equal(text, refusal_text((enum refusal)k));
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(frame_survives_the_way),
        cmocka_unit_test(every_kind_and_refusal_survives),
        cmocka_unit_test(frame_with_a_wrong_field_is_refused),
        cmocka_unit_test(kinds_next_to_the_known_ones_are_refused),
        cmocka_unit_test(reasons_of_a_later_program_are_some_reason),
        cmocka_unit_test(forms_are_compared),
        cmocka_unit_test(the_bytes_are_where_the_format_says),
        cmocka_unit_test(every_refusal_has_a_sentence_of_its_own),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

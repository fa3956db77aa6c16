/* The forms in which clients send their keys. */
#include "base/crypto/key.h"
#include "tests/support/check.h"

#include <stdio.h>
#include <string.h>

#define KEY "plk1_AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8"
/* printf %s "$KEY" | sha256sum */
#define FINGERPRINT "10574872d2d99fdd70de4191ec7b90f2ca76d2000c5a7a1c7534e01280feacf8"

static bool header_is(const char *header, const char *wanted)
{
    struct digest fingerprint;
    char text[DIGEST_HEX_BYTES];
    if (!key_authorization(text_of(header), &fingerprint)) {
        return false;
    }
    digest_format(&fingerprint, text);
    return strcmp(text, wanted) == 0;
}

static void test_fingerprint_is_the_sha256_of_the_text(void **state)
{
    (void)state;
    struct digest fingerprint;
    char text[DIGEST_HEX_BYTES];
    assert_true(key_fingerprint(TEXT(KEY), &fingerprint));
    digest_format(&fingerprint, text);
    assert_string_equal(text, FINGERPRINT);
}

static void test_what_has_another_form_is_no_key(void **state)
{
    (void)state;
    static const char *const texts[] = {
        "",
        "hunter2",
        KEY "A",
        "plk2_AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8",
        "plk1_AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh",
        "plk1_+AECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8",
        "plk1_/AECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8",
        "plk1_ AECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8",
        ("plk1_\xc3\xa4"
         "CAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8"),
    };
    struct digest fingerprint;
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        assert_false(key_fingerprint(text_of(texts[i]), &fingerprint));
    }
}

static void test_bearer_is_taken_in_any_case(void **state)
{
    (void)state;
    assert_true(header_is("Bearer " KEY, FINGERPRINT));
    assert_true(header_is("bearer  " KEY, FINGERPRINT));
    assert_false(header_is("Bearer" KEY, FINGERPRINT));
    assert_false(header_is("Bearer " KEY " ", FINGERPRINT));
    assert_false(header_is("Bearer", FINGERPRINT));
    assert_false(header_is("Bearer ", FINGERPRINT));
    assert_false(header_is(KEY, FINGERPRINT));
    assert_false(header_is("Token " KEY, FINGERPRINT));
    assert_false(header_is("", FINGERPRINT));
}

/* Made by curl -u NAME:KEY. */
static void test_basic_has_the_key_as_its_password(void **state)
{
    (void)state;
    assert_true(
        header_is("Basic YXBwOnBsazFfQUFFQ0F3UUZCZ2NJQ1FvTERBME9EeEFSRWhNVUZSWVhHQmthR3h3ZEhoOA==",
                  FINGERPRINT));
    assert_true(
        header_is("Basic OnBsazFfQUFFQ0F3UUZCZ2NJQ1FvTERBME9EeEFSRWhNVUZSWVhHQmthR3h3ZEhoOA==",
                  FINGERPRINT)); /* no name */
    assert_true(header_is(
        "Basic YWI6cGxrMV9BQUVDQXdRRkJnY0lDUW9MREEwT0R4QVJFaE1VRlJZWEdCa2FHeHdkSGg4", FINGERPRINT));
    assert_true(
        header_is("Basic YWI6cGxrMV9BQUVDQXdRRkJnY0lDUW9MREEwT0R4QVJFaE1VRlJZWEdCa2FHeHdkSGg4",
                  FINGERPRINT)); /* without padding */
    assert_true(
        header_is("Basic YTpiOnBsazFfQUFFQ0F3UUZCZ2NJQ1FvTERBME9EeEFSRWhNVUZSWVhHQmthR3h3ZEhoOA==",
                  FINGERPRINT)); /* a:b */
    /* Names of 256 and of 257 letters: 85 times three, then one or two. */
    static const char *const ends[] = {
        "bjpwbGsxX0FBRUNBd1FGQmdjSUNRb0xEQTBPRHhBUkVoTVVGUllYR0JrYUd4d2RIaDg=",
        "bm46cGxrMV9BQUVDQXdRRkJnY0lDUW9MREEwT0R4QVJFaE1VRlJZWEdCa2FHeHdkSGg4"};
    for (size_t i = 0; i < ARRAY_COUNT(ends); i++) {
        char header[512] = "Basic ";
        size_t used = strlen(header);
        for (int k = 0; k < 85; k++) {
            used += (size_t)snprintf(header + used, sizeof header - used, "bm5u");
        }
        (void)snprintf(header + used, sizeof header - used, "%s", ends[i]);
        assert_int_equal(header_is(header, FINGERPRINT), i == 0);
    }
    /* A digit too many says nothing (RFC 4648, 4). */
    assert_false(
        header_is("Basic YWI6cGxrMV9BQUVDQXdRRkJnY0lDUW9MREEwT0R4QVJFaE1VRlJZWEdCa2FHeHdkSGg4A",
                  FINGERPRINT));
    assert_false(header_is("Basic", FINGERPRINT));
    assert_false(header_is("Basic ====", FINGERPRINT));
    assert_false(header_is("Basic !!!!", FINGERPRINT));
    assert_false(header_is("Basic YXBwOmh1bnRlcjI=", FINGERPRINT)); /* app:hunter2 */
    assert_false(header_is("Basic YXBw", FINGERPRINT));             /* app */
}

static void test_each_drawn_key_is_a_new_one(void **state)
{
    (void)state;
    char keys[2][LOGIN_KEY_TEXT_BYTES];
    struct digest fingerprints[2];
    for (size_t i = 0; i < 2; i++) {
        key_draw(keys[i]);
        assert_true(key_fingerprint(text_of(keys[i]), &fingerprints[i]));
    }
    assert_false(digest_equal(&fingerprints[0], &fingerprints[1]));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_fingerprint_is_the_sha256_of_the_text),
        cmocka_unit_test(test_what_has_another_form_is_no_key),
        cmocka_unit_test(test_bearer_is_taken_in_any_case),
        cmocka_unit_test(test_basic_has_the_key_as_its_password),
        cmocka_unit_test(test_each_drawn_key_is_a_new_one),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* The form of fields: every type that a command may have, required and not. */
#include "ledger/model/form.h"

#include "base/check.h"
#include "tests/support/check.h"
#include "tests/support/forms.h"

#include <stddef.h>
#include <string.h>

struct sample {
    struct uuid uuid;
    struct text account_id, currency_code, reference, metadata;
    struct ref account, currency;
    u128 amount;
    struct overdraft overdraft;
    int64_t time_ns;
    uint64_t integer;
    uint8_t scale;
    bool normal, flag;
    bool has_time, has_integer;
};

#define FIELD(name, type, required, member)                                                        \
    {                                                                                              \
        name, type, required, "", 0, offsetof(struct sample, member)                               \
    }

/* Each type twice, required and optional: the second half is the first one again. */
static const struct field_spec fields[] = {
    FIELD("uuid", TYPE_UUID, true, uuid),
    FIELD("account_id", TYPE_ACCOUNT_ID, true, account_id),
    FIELD("account", TYPE_ACCOUNT, true, account),
    FIELD("currency_code", TYPE_CURRENCY_CODE, false, currency_code),
    FIELD("currency", TYPE_CURRENCY, false, currency),
    FIELD("amount", TYPE_AMOUNT, false, amount),
    FIELD("overdraft", TYPE_OVERDRAFT, false, overdraft),
    {"normal", TYPE_CHOICE, false, "", 0, offsetof(struct sample, normal),
     .choices = account_normal_names},
    {"time", TYPE_TIME, false, "", 0, offsetof(struct sample, time_ns),
     .has = offsetof(struct sample, has_time)},
    FIELD("reference", TYPE_REFERENCE, false, reference),
    FIELD("metadata", TYPE_METADATA, false, metadata),
    FIELD("scale", TYPE_SCALE, true, scale),
    {"integer", TYPE_INTEGER, false, "", 0, offsetof(struct sample, integer),
     .has = offsetof(struct sample, has_integer)},
    FIELD("flag", TYPE_BOOLEAN, false, flag),
};
enum { FIELDS = ARRAY_COUNT(fields) };

static struct forms forms;
static struct buffer out;

static int set_up(void **state)
{
    (void)state;
    forms_init(&forms, test_seed());
    buffer_init(&out, 64 * 1024);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    buffer_deinit(&out);
    return 0;
}

static void make(struct sample *sample)
{
    memset(sample, 0, sizeof(*sample));
    forms_clear(&forms);
    buffer_clear(&out);
    for (uint32_t i = 0; i < FIELDS; i++) {
        const bool given = fields[i].required || forms_coin(&forms);
        field_give(&fields[i], sample, given);
        if (given) {
            forms_value(&forms, &fields[i], forms_coin(&forms), sample);
        }
    }
    form_write(&out, fields, FIELDS, sample);
}

static void every_field_comes_back(void **state)
{
    (void)state;
    for (int round = 0; round < 2000; round++) {
        struct sample sample;
        struct sample back;
        make(&sample);
        memset(&back, 0x55, sizeof(back));
        struct reader reader = reader_of(out.data, out.size);
        check_ok(form_read(&reader, fields, FIELDS, &back));
        assert_int_equal(reader_left(&reader), 0);
        for (uint32_t i = 0; i < FIELDS; i++) {
            const bool given = field_given(&fields[i], &sample);
            if (given != field_given(&fields[i], &back) ||
                (given && !field_same(&fields[i], &sample, &back))) {
                fail_msg("%s comes back changed", fields[i].name);
            }
        }
    }
}

static void every_cut_is_refused(void **state)
{
    (void)state;
    for (int round = 0; round < 50; round++) {
        struct sample sample;
        make(&sample);
        for (size_t size = 0; size < out.size; size++) {
            struct reader reader = reader_of(out.data, size);
            check_status(form_read(&reader, fields, FIELDS, &sample), STATUS_INVALID);
        }
    }
}

/* An older program has fewer rows: it reads all that has no value in the others. */
static void fields_can_be_added_at_the_end(void **state)
{
    (void)state;
    struct sample sample;
    struct sample back;
    make(&sample);
    sample.flag = false;
    buffer_clear(&out);
    form_write(&out, fields, FIELDS, &sample);
    struct reader reader = reader_of(out.data, out.size);
    check_ok(form_read(&reader, fields, FIELDS - 1, &back));
    sample.flag = true;
    buffer_clear(&out);
    form_write(&out, fields, FIELDS, &sample);
    reader = reader_of(out.data, out.size);
    check_status(form_read(&reader, fields, FIELDS - 1, &back), STATUS_NEWER);
}

static void none_has_one_form(void **state)
{
    (void)state;
    static const uint8_t given_and_false[] = {1, 0};
    struct sample sample = {0};
    struct reader reader = reader_of(given_and_false, sizeof(given_and_false));
    check_status(form_read(&reader, &fields[FIELDS - 1], 1, &sample), STATUS_INVALID);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(every_field_comes_back),
        TEST(every_cut_is_refused),
        TEST(fields_can_be_added_at_the_end),
        TEST(none_has_one_form),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

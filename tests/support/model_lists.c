/* What is held, and what followed a payment: the ledger's lists against the model's own. */
#include "tests/support/model_world.h"

#include "ledger/api/rule_shown.h"
#include "tests/support/check.h"
#include "tests/support/found.h"

enum { ORIGINALS = 3000 };

/* Posted payments, as places in the model's list, in the order in which a list must have them. */
struct expected {
    uint64_t *places;
    uint64_t count;
};

static void place_add(struct expected *expected, uint64_t place)
{
    if ((expected->count & (expected->count + 1)) == 0) { /* full at 1, 3, 7 ... */
        expected->places =
            realloc(expected->places, (2 * expected->count + 2) * sizeof(*expected->places));
        assert_non_null(expected->places);
    }
    expected->places[expected->count] = place;
    expected->count++;
}

/* Page by page. An end has the id of its hold, which then stands there instead. */
static void compare_list(struct model_world *world, struct query query,
                         const struct expected *expected)
{
    struct buffer answer;
    uint64_t at = 0;
    buffer_init(&answer, ANSWER_BYTES_MAX);
    do {
        struct answer_head head;
        query.limit = 1 + (uint32_t)model_below(world, 100);
        buffer_clear(&answer);
        check_ok(found_scan(world->leader.ledger, &query, &answer));
        struct reader reader = reader_of(answer.data, answer.size);
        check_ok(answer_head_read(&reader, &head));
        assert_int_equal(head.code, CODE_OK);
        for (uint32_t i = 0; i < head.count; i++) {
            static struct payment_shown shown;
            check_ok(payment_shown_read(&reader, &shown));
            assert_true(at < expected->count);
            const struct uuid id =
                model_uuid(&world->model, world->model.list[expected->places[at]].id);
            assert_true(uuid_equal(&shown.outcome.id, &id));
            at++;
        }
        query.cursor = head.cursor;
    } while (query.cursor != 0);
    assert_true(at == expected->count);
    buffer_deinit(&answer);
}

void model_compare_holds(struct model_world *world)
{
    const struct model *model = &world->model;
    struct expected expected = {0};
    for (uint64_t i = 0; i < model->holds_count; i++) {
        const uint64_t place = model->holds[i];
        if (model_status(model, model->list[place].id) != PAYMENT_HELD) {
            continue;
        }
        place_add(&expected, place);
        /* What ends next comes first; of those that end together the one that was made first. */
        for (uint64_t k = expected.count - 1;
             k > 0 && model->list[expected.places[k - 1]].ends_ns > model->list[place].ends_ns;
             k--) {
            expected.places[k] = expected.places[k - 1];
            expected.places[k - 1] = place;
        }
    }
    check_ok(ledger_commit(world->leader.ledger));
    compare_list(world, (struct query){.kind = QUERY_HOLD_LIST}, &expected);
    free(expected.places);
}

void model_check_followers(struct model_world *world)
{
    const struct model *model = &world->model;
    check_ok(ledger_commit(world->leader.ledger));
    for (uint32_t i = 0; i < ORIGINALS && i < model->list_count / 5; i++) {
        const uint64_t original = model_below(world, model->list_count);
        struct expected expected = {0};
        uint64_t expired_seq = model->list[original].expired_seq;
        for (uint64_t place = model->list[original].newest; place != 0;
             place = model->list[place - 1].before) {
            /* Only refunds and forced captures follow the expiry of a hold. */
            if (expired_seq > model->records[model->list[place - 1].id].outcome.seq) {
                place_add(&expected, original);
                expired_seq = 0;
            }
            place_add(&expected, place - 1);
        }
        if (expired_seq != 0) {
            place_add(&expected, original);
        }
        const struct query query = {.kind = QUERY_FOLLOWER_LIST,
                                    .id = model_uuid(model, model->list[original].id)};
        compare_list(world, query, &expected);
        free(expected.places);
    }
}

void model_compare_limits(struct model_world *world, int account)
{
    const struct model *model = &world->model;
    const struct text id = text_of(model_account_name(account));
    struct query query = {.kind = QUERY_RULE_LIST, .limit = IN_FORCE_MAX};
    struct answer_head head;
    struct buffer answer;
    memcpy(query.account, id.data, id.size);
    query.account_size = (uint8_t)id.size;
    buffer_init(&answer, ANSWER_BYTES_MAX);
    check_ok(ledger_commit(world->leader.ledger));
    check_ok(found_scan(world->leader.ledger, &query, &answer));
    struct reader reader = reader_of(answer.data, answer.size);
    check_ok(answer_head_read(&reader, &head));
    assert_int_equal(head.code, model->books.accounts[account].exists ? CODE_OK : CODE_NOT_FOUND);
    for (int i = 0; head.code == CODE_OK && i < model->rules.standing_count; i++) {
        const struct model_rule *rule = &model->rules.by_id[model->rules.standing[i]];
        struct rule_shown shown;
        u128 left = 0;
        if (model_rule_left(model, rule, account, head.time_ns, &left)) {
            check_ok(rule_shown_read(&reader, &shown));
            assert_true(shown.rule.seq == rule->seq && shown.of_account && shown.available == left);
            assert_true(shown.resets_ns == model_period_end(rule->grant.per, head.time_ns));
        }
    }
    assert_int_equal(reader_left(&reader), 0);
    buffer_deinit(&answer);
}

/*
 * A payer must learn nothing of a payee that it cannot see. These checks read the ledger as each
 * user, and compare what it shows of the payees' rules and of their refusals with the model.
 */
#include "tests/support/model_world.h"

#include "ledger/api/event.h"
#include "ledger/api/rule_shown.h"
#include "tests/support/check.h"
#include "tests/support/found.h"
#include "tests/support/model_internal.h"

struct reading {
    struct model_world *world;
    int sender;
    struct sender asker;
    struct buffer answer;
    struct answer_head head;
    struct reader reader;
};

static void ask(struct reading *reading, struct query query)
{
    query.asker = reading->asker;
    buffer_clear(&reading->answer);
    check_ok(found_scan(reading->world->leader.ledger, &query, &reading->answer));
    reading->reader = reader_of(reading->answer.data, reading->answer.size);
    check_ok(answer_head_read(&reading->reader, &reading->head));
}

static bool is_payees_refusal(const struct model_record *kept)
{
    return kept->payment != NULL && kept->outcome.of_payee;
}

static void refusal_compare(const struct reading *reading, const struct model_record *kept,
                            const struct outcome *shown)
{
    const struct model_outcome *refusal = &kept->outcome;
    const uint64_t seen = model_seen_by(&reading->world->model, reading->sender);
    const bool sees = (seen & refusal->about) != 0;
    const bool has_amounts = sees && (refusal->sources & ~seen) == 0; /* they reveal a sweep's */
    assert_int_equal(shown->code, CODE_LIMIT_EXCEEDED);
    assert_int_equal(shown->field, refusal->field);
    assert_true(text_equal(shown->subject, text_of(sees ? model_rule_name(refusal->rule) : "")));
    assert_true(shown->available == (has_amounts ? refusal->available : 0));
    assert_true(shown->needed == (has_amounts ? refusal->needed : 0));
    assert_int_equal(shown->currency.size > 0, has_amounts);
    reading->world->payees_hidden += sees ? 0 : 1;
}

/* The payment, and its event. */
static void refusal_check(struct reading *reading, uint64_t id)
{
    static struct payment_shown payment;
    static struct event_shown event;
    const struct model *model = &reading->world->model;
    const struct model_record *kept = &model->records[id];
    ask(reading, (struct query){.kind = QUERY_PAYMENT_GET, .id = model_uuid(model, id)});
    if (reading->head.code != CODE_OK) {
        assert_int_not_equal(kept->sender, reading->sender);
        return;
    }
    check_ok(payment_shown_read(&reading->reader, &payment));
    refusal_compare(reading, kept, &payment.outcome);
    struct event_filter *const all = NULL;
    ask(reading, (struct query){.kind = QUERY_EVENT_LIST,
                                .limit = 1,
                                .oldest_first = true,
                                .from = {.kind = POINT_SEQ, .seq = kept->outcome.seq - 1},
                                .filters = &all,
                                .filters_count = 1});
    assert_true(reading->head.code == CODE_OK && reading->head.count == 1);
    check_ok(event_shown_read(&reading->reader, &event));
    assert_true(event.seq == kept->outcome.seq);
    refusal_compare(reading, kept, &event.payment.outcome);
}

static void rules_check(struct reading *reading)
{
    const struct model *model = &reading->world->model;
    const uint64_t seen = model_seen_by(model, reading->sender);
    ask(reading, (struct query){.kind = QUERY_RULE_LIST, .limit = IN_FORCE_MAX});
    assert_int_equal(reading->head.code, CODE_OK);
    for (int i = 0; i < model->rules.standing_count; i++) {
        const struct model_rule *rule = &model->rules.by_id[model->rules.standing[i]];
        const int credit = rule->grant.credit;
        struct reader reader = reading->reader;
        bool is_listed = false;
        for (uint32_t k = 0; k < reading->head.count; k++) {
            struct rule_shown shown;
            check_ok(rule_shown_read(&reader, &shown));
            is_listed = is_listed || shown.rule.seq == rule->seq;
        }
        /* By default a user has the accounts under its own name, which only "*" touches. */
        if (rule->grant.each_credit && (credit != MODEL_PAYS_ANY || seen != 0)) {
            assert_int_equal(is_listed, credit < 0 ? seen != 0 : (seen >> credit & 1) != 0);
        }
    }
}

static void user_check(struct reading *reading)
{
    const struct model *model = &reading->world->model;
    ask(reading, (struct query){.kind = QUERY_RULE_LIST, .limit = 1});
    if (reading->head.code == CODE_KEY_UNKNOWN) {
        return;
    }
    rules_check(reading);
    for (uint64_t id = 0; id < model->records_count; id++) {
        if (is_payees_refusal(&model->records[id])) {
            refusal_check(reading, id);
        }
    }
}

void model_check_payees_hidden(struct model_world *world)
{
    const struct model_users *users = &world->model.users;
    struct reading reading = {.world = world};
    check_ok(ledger_commit(world->leader.ledger));
    buffer_init(&reading.answer, ANSWER_BYTES_MAX);
    for (int user = 0; user < MODEL_USERS && world->model.level >= 7; user++) {
        if (users->users[user].keys_count > 0) {
            reading.sender = user + 1;
            reading.asker = model_sender(users, user + 1, users->users[user].keys[0].number);
            user_check(&reading);
        }
    }
    buffer_deinit(&reading.answer);
}

/* What was: statements and accounts at random points, against a plain list of all payments. */
#include "tests/support/model_world.h"

#include "ledger/api/past_shown.h"
#include "ledger/api/sum.h"
#include "tests/support/check.h"
#include "tests/support/found.h"
#include "tests/support/model_dates.h"
#include "tests/support/model_internal.h"

#include <string.h>

enum { SPANS = 1500 };

/* What a payment did to an account, as the legs say it. */
struct past_line {
    uint64_t seq;
    int64_t time_ns;
    uint64_t id; /* 1 + the payment's */
    u128 debits, credits;
    u128 expiring; /* the credit of this account that moved */
    i128 posted;
    u128 held;
    uint64_t entries;
    int counterpart; /* MODEL_NONE: several */
};

struct past_list {
    struct past_line *lines;
    uint32_t count, capacity;
};

static struct past_list lists[MODEL_ACCOUNTS];

static struct past_line *line_of(struct past_list *list, const struct model_outcome *outcome,
                                 uint64_t id)
{
    if (list->count > 0 && list->lines[list->count - 1].seq == outcome->seq) {
        return &list->lines[list->count - 1];
    }
    if (list->count == list->capacity) {
        list->capacity = list->capacity == 0 ? 1024 : 2 * list->capacity;
        list->lines = realloc(list->lines, list->capacity * sizeof(*list->lines));
        assert_non_null(list->lines);
    }
    struct past_line *line = &list->lines[list->count];
    *line = list->count > 0 ? list->lines[list->count - 1] : (struct past_line){0};
    line->seq = outcome->seq;
    line->time_ns = outcome->time_ns;
    line->id = id;
    line->debits = 0;
    line->credits = 0;
    line->expiring = 0;
    list->count++;
    return line;
}

static void leg_add(struct model_world *world, const struct model_outcome *outcome, uint64_t id,
                    const struct model_leg *leg, bool debit)
{
    const int account = debit ? leg->debit : leg->credit;
    const int other = debit ? leg->credit : leg->debit;
    const bool grows = world->model.books.accounts[account].debit_normal == debit;
    struct past_line *line = line_of(&lists[account], outcome, id);
    const bool first = line->debits == 0 && line->credits == 0;
    line->entries++;
    if (leg->amount == 0) {
        return; /* of a refund that leaves a leg out, or of a hold */
    }
    line->counterpart = first || line->counterpart == other ? other : MODEL_NONE;
    line->debits += debit ? leg->amount : 0;
    line->credits += debit ? 0 : leg->amount;
    line->posted += grows ? (i128)leg->amount : -(i128)leg->amount;
}

/* A hold takes from what its payers may spend, whichever side that is; its end gives it back. */
static void held_add(struct model_world *world, const struct model_leg *legs, uint32_t count,
                     bool back)
{
    for (uint32_t i = 0; i < 2 * count; i++) {
        const struct model_leg *leg = &legs[i / 2];
        const bool debit = i % 2 == 0;
        const int account = debit ? leg->debit : leg->credit;
        struct past_list *list = &lists[account];
        if (world->model.books.accounts[account].debit_normal != debit) {
            list->lines[list->count - 1].held += back ? 0 - leg->amount : leg->amount;
        }
    }
}

/* What moves no money makes entries all the same. */
static void payment_add(struct model_world *world, const struct model_posted *posted, uint64_t seq,
                        int64_t time_ns, bool ends)
{
    const struct model_outcome outcome = {.seq = seq, .time_ns = time_ns};
    const bool moves = posted->ends_ns == 0 && model_follower_posts(posted->follows) && !ends;
    for (uint32_t i = 0; i < posted->legs_count; i++) {
        struct model_leg leg = posted->legs[i];
        leg.amount = moves ? leg.amount : 0;
        leg_add(world, &outcome, posted->id + 1, &leg, true);
        leg_add(world, &outcome, posted->id + 1, &leg, false);
    }
    const struct model_leg *last = &posted->legs[posted->legs_count - 1];
    const bool back = posted->follows == FIELD_REFUND;
    const int main = back ? last->credit : last->debit;
    if (moves && model_credit_moved(posted, main) != 0) {
        struct past_line *line = line_of(&lists[main], &outcome, posted->id + 1);
        line->expiring = model_credit_moved(posted, main);
        line->counterpart = back ? last->debit : last->credit;
    }
    struct model_leg left[LEGS_MAX];
    if (ends) {
        model_left(&world->model, posted, posted->newest, left);
        held_add(world, left, posted->legs_count, true);
    } else if (posted->ends_ns != 0 || posted->follows == FIELD_RAISE) {
        held_add(world, posted->legs, posted->legs_count, false);
    } else if (posted->keep || posted->is_late || posted->follows == FIELD_LOWER) {
        for (uint32_t i = 0; i < posted->legs_count; i++) {
            left[i] = posted->legs[i];
            left[i].amount -= left[i].excess;
        }
        held_add(world, left, posted->legs_count, true);
    } else if (posted->follows == FIELD_CAPTURE || posted->follows == FIELD_RELEASE) {
        model_left(&world->model, &world->model.list[posted->original - 1], posted->before, left);
        held_add(world, left, posted->legs_count, true);
    }
}

static void lists_make(struct model_world *world)
{
    const uint64_t ended = (uint64_t)1 << 32; /* in by_seq: then the place in the list */
    uint64_t *by_seq = calloc(world->model.seq + 1, sizeof(*by_seq));
    assert_non_null(by_seq);
    for (uint64_t id = 0; id < world->model.records_count; id++) {
        const struct model_record *record = &world->model.records[id];
        if (record->payment != NULL && record->outcome.code == CODE_OK) {
            by_seq[record->outcome.seq] = id + 1;
        }
    }
    for (uint64_t i = 0; i < world->model.list_count; i++) {
        const uint64_t seq = world->model.list[i].expired_seq;
        by_seq[seq] = seq != 0 ? ended + i : 0;
    }
    for (uint64_t seq = 1; seq <= world->model.seq; seq++) {
        if (by_seq[seq] >= ended) {
            const struct model_posted *hold = &world->model.list[by_seq[seq] - ended];
            payment_add(world, hold, seq, hold->expired_ns, true);
        }
        if (by_seq[seq] == 0 || by_seq[seq] >= ended) {
            continue;
        }
        const struct model_record *record = &world->model.records[by_seq[seq] - 1];
        const struct model_posted *posted = model_posted_payment(&world->model, by_seq[seq] - 1);
        payment_add(world, posted, seq, record->outcome.time_ns, false);
    }
    free(by_seq);
}

/* How many lines lie before a point; `otherwise` where none is given. */
static uint32_t lines_before(const struct past_list *list, const struct point *point,
                             uint32_t otherwise)
{
    uint32_t count = 0;
    if (point->kind == POINT_NOW) {
        return otherwise;
    }
    while (count < list->count &&
           (point->kind == POINT_SEQ ? list->lines[count].seq <= point->seq
                                     : list->lines[count].time_ns < point->time_ns)) {
        count++;
    }
    return count;
}

/* Often a command's own seq or time, one before it, or one behind. */
static struct point random_point(struct model_world *world, const struct past_list *list)
{
    struct point point = {.kind = (enum point_kind)model_below(world, 3)};
    if (list->count == 0) {
        return point;
    }
    const struct past_line *line = &list->lines[model_below(world, list->count)];
    point.seq = line->seq + model_below(world, 3) - 1;
    point.seq -= point.seq > world->model.seq ? 1 : 0; /* else it is point_not_reached */
    point.time_ns = line->time_ns + (int64_t)model_below(world, 3) - 1;
    return point;
}

static i128 posted_after(const struct past_list *list, uint32_t count)
{
    return count > 0 ? list->lines[count - 1].posted : 0;
}

static struct reader scan(struct model_world *world, const struct query *query,
                          struct buffer *answer, struct answer_head *head)
{
    buffer_clear(answer);
    check_ok(found_scan(world->leader.ledger, query, answer));
    struct reader reader = reader_of(answer->data, answer->size);
    check_ok(answer_head_read(&reader, head));
    return reader;
}

/* The first payment of the matter that has one, else the next. */
static struct text original_reference(const struct model *model, uint64_t original)
{
    int reference = MODEL_NONE;
    while (original != 0) {
        const struct model_payment *payment = model->records[original - 1].payment;
        reference = payment->reference != MODEL_NONE ? payment->reference : reference;
        original = payment->original;
    }
    return reference == MODEL_NONE ? TEXT("") : text_of(model_reference_name(reference));
}

static void compare_line(const struct model_world *world, const struct past_line *expected,
                         const struct line_shown *line)
{
    const struct model_payment *payment = world->model.records[expected->id - 1].payment;
    const uint64_t original = payment->original;
    const struct uuid original_id = original != 0 ? uuid_of(original) : (struct uuid){0};
    assert_true(line->refund == (payment->follows == FIELD_REFUND));
    assert_true(line->expiry == payment->is_expiry);
    assert_true(line->capture == (payment->follows == FIELD_CAPTURE));
    assert_true(original == 0 || uuid_equal(&line->original, &original_id));
    assert_true(text_equal(line->original_reference, original_reference(&world->model, original)));
    const struct uuid id = model_uuid(&world->model, expected->id - 1);
    const struct text counterpart = expected->counterpart == MODEL_NONE
                                        ? TEXT("")
                                        : text_of(model_account_name(expected->counterpart));
    assert_true(line->seq == expected->seq && line->time_ns == expected->time_ns);
    assert_true(uuid_equal(&line->payment, &id));
    assert_true(line->debits == expected->debits && line->credits == expected->credits);
    assert_true(line->posted == expected->posted);
    assert_true(text_equal(line->counterpart, counterpart));
}

static void compare_metadata(const struct model_payment *payment, struct metadata_shown shown)
{
    const bool given = payment != NULL && payment->metadata != NULL;
    assert_true(shown.erased == (given && payment->metadata_value == MODEL_METADATA_ERASED));
    assert_true(text_equal(shown.json, text_of(given && !shown.erased ? payment->metadata : "")));
}

static void compare_options(const struct model *model, const struct query *query,
                            const struct past_line *expected, const struct line_shown *line)
{
    const struct model_payment *payment = model->records[expected->id - 1].payment;
    const struct model_payment *original = payment;
    const u128 expiring = query->with_expiring ? expected->expiring : 0;
    assert_true(line->expiring_debits == (line->refund ? 0 : expiring));
    assert_true(line->expiring_credits == (line->refund ? expiring : 0));
    do {
        original = original->original != 0 ? model->records[original->original - 1].payment : NULL;
    } while (original != NULL && original->metadata == NULL);
    compare_metadata(query->with_metadata ? payment : NULL, line->metadata);
    compare_metadata(query->with_metadata ? original : NULL, line->original_metadata);
}

/* Takes the next line off one end of the range. What moved nothing has none. */
static const struct past_line *line_take(const struct past_list *list, const struct query *query,
                                         uint32_t *low, uint32_t *high)
{
    while (*low < *high) {
        const struct past_line *line = &list->lines[query->newest_first ? --*high : (*low)++];
        if (line->debits != 0 || line->credits != 0 ||
            (query->with_expiring && line->expiring != 0)) {
            return line;
        }
    }
    return NULL;
}

/* A whole statement, page by page. */
static void compare_statement(struct model_world *world, int account, struct buffer *answer)
{
    const struct past_list *list = &lists[account];
    const struct text id = text_of(model_account_name(account));
    struct query query = {.kind = QUERY_STATEMENT,
                          .from = random_point(world, list),
                          .to = random_point(world, list),
                          .limit = 1 + (uint32_t)model_below(world, 1000),
                          .account_size = (uint8_t)id.size};
    memcpy(query.account, id.data, id.size);
    uint32_t begin = lines_before(list, &query.from, 0);
    const uint32_t end = lines_before(list, &query.to, list->count);
    begin = begin < end ? begin : end; /* a span that ends before it begins is empty */
    uint32_t low = begin;
    uint32_t high = end;
    query.newest_first = model_one_in(world, 2);
    query.with_metadata = model_one_in(world, 2);
    query.with_expiring = model_one_in(world, 2);
    for (uint32_t pages = 0; pages == 0 || query.cursor != 0; pages++) {
        struct answer_head head;
        struct statement_head statement;
        struct reader reader = scan(world, &query, answer, &head);
        assert_int_equal(head.code, CODE_OK);
        found_statement(&reader, &statement);
        assert_true(statement.opening == posted_after(list, begin));
        assert_true(statement.closing == posted_after(list, end));
        for (uint32_t i = 0; i < head.count; i++) {
            struct line_shown line;
            found_line(&reader, &line);
            const struct past_line *expected = line_take(list, &query, &low, &high);
            assert_non_null(expected);
            compare_line(world, expected, &line);
            compare_options(&world->model, &query, expected, &line);
        }
        assert_int_equal(reader_left(&reader), 0);
        query.cursor = head.cursor;
        if (pages == 3 && low < high) {
            return; /* the beginnings of long ones */
        }
    }
    assert_null(line_take(list, &query, &low, &high));
}

static void compare_moment(struct model_world *world, int account, struct buffer *answer)
{
    const struct past_list *list = &lists[account];
    const struct model_account *now = &world->model.books.accounts[account];
    const struct text id = text_of(model_account_name(account));
    struct query query = {.kind = QUERY_ACCOUNT_GET,
                          .limit = 1,
                          .to = {.kind = POINT_SEQ, .seq = model_below(world, world->model.seq)},
                          .account_size = (uint8_t)id.size};
    memcpy(query.account, id.data, id.size);
    struct answer_head head;
    struct reader reader = scan(world, &query, answer, &head);
    assert_true(head.seq == query.to.seq || !now->exists);
    assert_int_equal(head.code, now->exists && now->seq <= query.to.seq ? CODE_OK : CODE_NOT_FOUND);
    if (head.code != CODE_OK) {
        return;
    }
    struct account_past past;
    const uint32_t count = lines_before(list, &query.to, 0);
    found_account_past(&reader, &past);
    assert_true(past.posted == posted_after(list, count));
    assert_true(past.held == (count > 0 ? list->lines[count - 1].held : 0));
    assert_true(past.entries == (count > 0 ? list->lines[count - 1].entries : 0));
}

/* Balances may be negative, and their sum may need more than 128 bits. */
static void side_add(struct sum_side *side, const struct past_list *list, uint32_t count)
{
    const i128 posted = posted_after(list, count);
    struct u192 wide = u192_of((u128)posted);
    wide.words[2] = posted < 0 ? UINT64_MAX : 0;
    side->accounts++;
    side->posted = u192_sum(side->posted, wide);
    side->held = u192_plus(side->held, count > 0 ? list->lines[count - 1].held : 0);
}

static struct sum sum_expected(const struct model *model, int sender, int currency,
                               struct text prefix, uint64_t seq)
{
    const struct point point = {.kind = POINT_SEQ, .seq = seq};
    struct sum sum = {.seq = seq};
    for (int i = 0; i < MODEL_ACCOUNTS; i++) {
        const struct model_account *account = &model->books.accounts[i];
        if (account->exists && account->seq <= seq && account->currency == currency &&
            (model_seen_by(model, sender) >> i & 1) != 0 &&
            memcmp(model_account_name(i), prefix.data, prefix.size) == 0) {
            side_add(&sum.sides[account->debit_normal], &lists[i],
                     lines_before(&lists[i], &point, 0));
        }
    }
    return sum;
}

/* For a random user, prefix and currency, now or at a seq. */
static void compare_sum(struct model_world *world, struct buffer *answer)
{
    const struct model *model = &world->model;
    struct model_command asks = {.kind = COMMAND_PAYMENT};
    model_random_sender(world, &asks);
    const int currency = (int)model_below(world, 3);
    const struct text prefix = {model_account_name(model_random_account(world)),
                                model_below(world, sizeof("acct:00"))};
    const bool is_past = model_one_in(world, 2);
    const uint64_t seq = is_past ? model_below(world, model->seq) : model->seq;
    struct buffer bytes;
    buffer_init(&bytes, 2 * SUM_BYTES_MAX);
    struct query query = {.kind = QUERY_SUM,
                          .limit = 1,
                          .asker = model_sender(&model->users, asks.sender, asks.sender_key),
                          .to = {.kind = is_past ? POINT_SEQ : POINT_NOW, .seq = seq},
                          .account_size = (uint8_t)prefix.size};
    memcpy(query.account, prefix.data, prefix.size);
    struct answer_head head = {.cursor = 1};
    struct sum sum = {0};
    write_text(&bytes, text_of(model_currency_name(currency)));
    for (const size_t size = bytes.size; head.code == CODE_OK && head.cursor != 0;) {
        query.bytes = (struct text){(const char *)bytes.data, bytes.size};
        struct reader reader = scan(world, &query, answer, &head);
        if (head.code == CODE_OK) {
            assert_int_equal(read_u8(&reader), model->books.currencies[currency].scale);
            assert_true(sum_read(&reader, &sum));
            buffer_truncate(&bytes, size);
            sum_write(&bytes, &sum);
        }
    }
    buffer_deinit(&bytes);
    if (head.code == CODE_KEY_UNKNOWN && asks.sender > 0) {
        return;
    }
    const struct sum expected = sum_expected(model, asks.sender, currency, prefix, seq);
    assert_int_equal(head.code, CODE_OK);
    assert_true(sum.seq == seq);
    assert_memory_equal(sum.sides, expected.sides, sizeof(sum.sides));
}

void model_check_past(struct model_world *world)
{
    struct buffer answer;
    buffer_init(&answer, ANSWER_BYTES_MAX);
    check_ok(ledger_commit(world->leader.ledger));
    model_check_dates(world, 25);
    lists_make(world);
    for (uint32_t i = 0; i < SPANS && i < world->model.seq / 30; i++) {
        const int account = model_one_in(world, 4) ? (int)model_below(world, MODEL_ACCOUNTS)
                                                   : model_random_account(world);
        compare_moment(world, account, &answer);
        compare_sum(world, &answer);
        if (world->model.books.accounts[account].exists) {
            compare_statement(world, account, &answer);
        }
    }
    for (int i = 0; i < MODEL_ACCOUNTS; i++) {
        free(lists[i].lines);
        lists[i] = (struct past_list){0};
    }
    buffer_deinit(&answer);
}

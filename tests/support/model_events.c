/*
 * What somebody knows who has only the events: each seq once, and from them the balance of each
 * account. It must be what the model's own books say.
 */
#include "tests/support/model_world.h"

#include "ledger/api/event.h"
#include "ledger/engine/internal.h"
#include "ledger/read/trail.h"
#include "ledger/rules/sight.h"
#include "tests/support/check.h"
#include "tests/support/found.h"

#include <string.h>

struct kept {
    char id[ACCOUNT_ID_BYTES_MAX + 1];
    bool debit_normal;
    i128 posted;
    u128 held;
    uint64_t entries;
};

static struct kept kept[MODEL_ACCOUNTS];
static uint32_t kept_count;

static struct kept *kept_of(struct text id)
{
    for (uint32_t i = 0; i < kept_count; i++) {
        if (text_equal(id, text_of(kept[i].id))) {
            return &kept[i];
        }
    }
    fail_msg("an event names an account that none opened: %.*s", (int)id.size, id.data);
    return NULL;
}

static void keep_side(const struct event_shown *event, uint32_t side)
{
    const struct leg *leg = &event->payment.payment.legs[side / 2];
    const bool is_debit = side % 2 == 0;
    struct kept *account = kept_of(is_debit ? leg->debit.text : leg->credit.text);
    account->entries++;
    assert_true(event->payment.entries[side].number == account->entries); /* none is missing */
    if (event->type == COMMAND_PAYMENT) {
        account->posted +=
            account->debit_normal == is_debit ? (i128)leg->amount : -(i128)leg->amount;
    }
    assert_true(event->payment.entries[side].balance == account->posted);
    account->held = event->holds ? event->held[side] : account->held;
}

static void keep(const struct event_shown *event)
{
    if (event->type == COMMAND_ACCOUNT_OPEN) {
        const struct account_open *open = &event->command.account_open;
        assert_true(kept_count < MODEL_ACCOUNTS);
        struct kept *account = &kept[kept_count++];
        *account = (struct kept){.debit_normal = open->debit_normal};
        memcpy(account->id, open->id.data, open->id.size);
    }
    if (!event_is_payment(event->type) || event->code != CODE_OK) {
        return;
    }
    for (uint32_t i = 0; i < 2 * event->payment.payment.legs_count; i++) {
        keep_side(event, i);
    }
}

static void erasure_compare(const struct model *model, const struct event_shown *event)
{
    const struct payment *payment = &event->payment.payment;
    const struct text *metadata = !event_is_payment(event->type) ? command_metadata(&event->command)
                                  : payment->has_metadata        ? &payment->metadata
                                                                 : NULL;
    assert_int_equal(metadata != NULL && metadata_is_erased(*metadata),
                     event->seq < model->texts_count && model->texts[event->seq].erased);
}

/* All events of a page; false where it has none. */
static bool page_keep(const struct model *model, struct ledger *ledger, struct query *query,
                      struct buffer *answer, uint64_t *seq)
{
    struct answer_head head;
    static struct event_shown event;
    buffer_clear(answer);
    check_ok(found_scan(ledger, query, answer));
    struct reader reader = reader_of(answer->data, answer->size);
    check_ok(answer_head_read(&reader, &head));
    assert_int_equal(head.code, CODE_OK);
    for (uint32_t i = 0; i < head.count; i++) {
        check_ok(event_shown_read(&reader, &event));
        (*seq)++;
        assert_true(event.seq == *seq);
        keep(&event);
        erasure_compare(model, &event);
        assert_true(read_varint(&reader) == 1 && read_varint(&reader) == 0);
    }
    query->has_after = true;
    assert_true(event_cursor_read(&reader, &query->after) && reader_left(&reader) == 0);
    return head.count > 0;
}

void model_check_events(struct model_world *world)
{
    struct ledger *ledger = world->follower.ledger;
    struct event_filter *const all = NULL;
    struct query query = {.kind = QUERY_EVENT_LIST,
                          .limit = LIST_ITEMS_MAX,
                          .oldest_first = true,
                          .filters = &all,
                          .filters_count = 1};
    struct buffer answer;
    uint64_t seq = 0;
    kept_count = 0;
    buffer_init(&answer, ANSWER_BYTES_MAX);
    check_ok(ledger_commit(ledger));
    while (page_keep(&world->model, ledger, &query, &answer, &seq)) {
    }
    buffer_deinit(&answer);
    assert_true(seq == world->model.seq);
    for (int i = 0; i < MODEL_ACCOUNTS; i++) {
        const struct model_account *account = &world->model.books.accounts[i];
        if (account->exists) {
            const struct kept *own = kept_of(text_of(model_account_name(i)));
            assert_true(own->posted == model_posted(account) && own->held == model_held(account));
        }
    }
}

static void trail_check(struct store_view *store, const struct user *viewer, uint64_t newest,
                        bool forward)
{
    static struct trail trail;
    uint64_t next = forward ? 0 : newest + 1;
    trail_init(&trail, store->txn, forward);
    check_ok(trail_add_viewer(&trail, viewer));
    check_ok(trail_next(&trail, next, &next));
    for (uint64_t i = 1; i <= newest; i++) {
        const uint64_t seq = forward ? i : newest + 1 - i;
        if (seq == next) {
            trail.looked = 0; /* the bound is for one page, and this reads the whole history */
            check_ok(trail_next(&trail, seq, &next));
        } else if (sight_seq(&store->view, viewer, seq) != SIGHT_NONE) {
            fail_msg("the trail of %s lacks seq %llu", viewer->id, (unsigned long long)seq);
        }
    }
    assert_true(next == 0);
}

void model_check_trails(struct model_world *world)
{
    struct ledger *ledger = world->follower.ledger;
    struct store_txn *txn = NULL;
    struct store_view store;
    check_ok(ledger_commit(ledger));
    check_ok(store_read_begin(ledger->store, &txn));
    check_ok(store_view_init(&store, txn));
    for (uint64_t number = 1; number <= ledger_position(ledger).users_count; number++) {
        struct user user;
        check_ok(store_user_newest(txn, number, &user));
        if (sight_viewer(&user) != NULL) {
            trail_check(&store, &user, world->model.seq, true);
            trail_check(&store, &user, world->model.seq, false);
        }
    }
    check_ok(store.view.error);
    store_view_deinit(&store);
    store_read_end(txn);
}

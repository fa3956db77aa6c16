/*
 * payledger-history DIR: runs random requests of the reference model, by PAYLEDGER_SEED. It writes
 * two backups: DIR/whole has the whole history, and DIR/cut ends at a random point. Every fourth
 * seed draws from the workload of approvals, one from that of cards, and one stays at level 4.
 * Credit expires within seconds for every third seed, and otherwise outlasts the history and its
 * recovery. Half of the seeds stay below level 7, and so have no rules for payees.
 * The last line has the model's posted balances.
 */
#include "base/text/amount.h"
#include "ledger/model/level.h"
#include "node/tools/backup/backup_files.h"
#include "tests/support/check.h"
#include "tests/support/model_world.h"
#include "tests/support/office.h"

#include <stdio.h>
#include <sys/stat.h>

#define SECOND_NS INT64_C(1000000000)

enum { STEPS = 600, ITEMS_MAX = 3, ACCOUNTS = 24, CURRENCIES = 3, DAY_S = 86400 };

/* 2100-01-28, so that the history crosses a month end, and a development node can go there. */
static const int64_t START_NS = INT64_C(4104777600) * SECOND_NS;

static struct model_world world;
static struct office office;
static bool is_office;
static enum code codes[ITEMS_MAX]; /* of the ledger's last request */

static int64_t expiry_of(int64_t drawn_ns)
{
    return drawn_ns == 0 || test_seed() % 3 == 1 ? drawn_ns : drawn_ns + 400 * (DAY_S * SECOND_NS);
}

static struct command office_command(struct command command)
{
    if (command.kind == COMMAND_ACCOUNT_OPEN && command.account_open.has_expires_at) {
        command.account_open.expires_at_ns = expiry_of(command.account_open.expires_at_ns);
    }
    return command;
}

/* Tells the model of the holds, approvals and credit that ran out. They come first in an entry. */
static int64_t deadlines_run(const struct ledger_entry *entry)
{
    static struct command command;
    struct entry_header header;
    struct entry_item item;
    struct reader items;
    bool recorded = false;
    check_ok(entry_read(entry->bytes.data, entry->bytes.size, &header, &items));
    while (reader_left(&items) > 0 && entry_item_read(&items, &item) == STATUS_OK &&
           item.kind == ENTRY_ITEM_COMMAND) {
        check_ok(command_read(&items, &command, NULL));
        if (model_is_own(&command)) {
            (void)model_run_own(is_office ? &office.model : &world.model, &command.payment,
                                header.term, header.time_ns);
        } else if (command.kind == COMMAND_PAYMENT && command.payment.step == STEP_DEADLINE) {
            (void)office_run(&office, &command, header.time_ns, &recorded);
        }
    }
    return header.time_ns;
}

/* Returns the ledger time of the request. */
static int64_t ledger_run(const struct command *commands, uint32_t count)
{
    struct call *call = call_make(count > 1 ? REQUEST_ATOMIC : REQUEST_SINGLE, commands, count);
    int64_t time_ns = 0;
    driver_submit(&world.leader, call);
    while (!call->answered) {
        const struct ledger_entry *entry = driver_verify(&world.leader);
        assert_non_null(entry);
        time_ns = deadlines_run(entry);
        (void)driver_apply_entry(&world.leader, entry);
    }
    for (uint32_t i = 0; i < count; i++) {
        codes[i] = call_code(call, i);
    }
    call_free(call);
    return time_ns;
}

static void both_run(struct model_command *commands, uint32_t count)
{
    static struct command real[ITEMS_MAX];
    struct model_outcome outcomes[ITEMS_MAX];
    for (uint32_t i = 0; i < count; i++) {
        commands[i].sender = commands[0].sender;
        commands[i].sender_key = commands[0].sender_key;
        model_real_command(&world.model, &commands[i], &real[i]);
    }
    const int64_t time_ns = ledger_run(real, count);
    model_run(&world.model, commands, count, count > 1, world.leader.term, time_ns, outcomes);
    for (uint32_t i = 0; i < count; i++) {
        assert_int_equal(outcomes[i].code, codes[i]);
        model_outcome_free(&outcomes[i]);
    }
    assert_int_equal(world.model.seq, driver_seq(&world.leader));
}

/* A short history needs more changes and linked payments than the model draws by itself. */
static struct model_command command_draw(bool only_payment)
{
    const uint64_t wish = only_payment ? 0 : model_below(&world, 8);
    const bool limits = wish == 7 && world.model.level >= LEVEL_PAYEES && model_one_in(&world, 2);
    for (;;) {
        const uint64_t next_id = world.next_id;
        struct model_command command =
            limits ? model_random_card_limit(&world) : model_random_command(&world);
        const bool pays = command.kind == COMMAND_PAYMENT;
        const bool fits =
            wish == 7 ? !pays && command.kind != COMMAND_ACCESS_SET
                      : pays && (wish < 5 || next_id == 0 || command.payment->original != 0);
        /* A varied retry can be a request that the gateway rejects. */
        if (!fits || (pays && world.next_id == next_id)) {
            world.next_id = next_id;
            continue;
        }
        if (pays && command.payment->conditions_count > 1) {
            command.payment->conditions_count = 1; /* the gateway allows only one for an account */
        }
        if (pays && !model_one_in(&world, 4)) {
            command.payment->hold_seconds *= DAY_S;
            command.payment->extend_seconds *= DAY_S;
        }
        command.credit.expires_ns = expiry_of(command.credit.expires_ns);
        if (!model_one_in(&world, 8)) {
            command.sender = MODEL_LOCAL;
            command.sender_key = 0;
        }
        return command;
    }
}

static void step_run(void)
{
    if (is_office) {
        bool recorded = false;
        world.leader.now_ns += (int64_t)model_below(&world, SECOND_NS / 4);
        const struct command command =
            office_command(office_draw(&office, test_random(&world.random), world.leader.now_ns));
        (void)office_run(&office, &command, ledger_run(&command, 1), &recorded);
        return;
    }
    struct model_command commands[ITEMS_MAX];
    const uint32_t count = model_one_in(&world, 10) ? 2 + (uint32_t)model_below(&world, 2) : 1;
    for (uint32_t i = 0; i < count; i++) {
        commands[i] = command_draw(count > 1);
    }
    both_run(commands, count);
    world.leader.now_ns += model_one_in(&world, 80) ? DAY_S * SECOND_NS : SECOND_NS / 4;
}

static void books_open(void)
{
    const uint32_t level = test_seed() % 4 == 3   ? LEVEL_BOOKS
                           : test_seed() % 16 < 8 ? LEVEL_ADVICE
                                                  : LEVEL_NEWEST;
    /* An empty ledger takes its level without a seq. */
    (void)ledger_run(&(struct command){.kind = COMMAND_LEVEL_RAISE, .level_raise.to = level}, 1);
    world.model.level = level;
    office_init(&office, level);
    for (uint32_t i = 0; is_office && i < OFFICE_OPENING; i++) {
        const struct command command = office_command(office_opening(&office, i));
        (void)ledger_run(&command, 1);
    }
    for (int i = 0; !is_office && i < CURRENCIES; i++) {
        both_run(
            &(struct model_command){.kind = COMMAND_CURRENCY_CREATE, .currency = i, .scale = 2}, 1);
    }
    for (int i = 0; !is_office && i < ACCOUNTS; i++) {
        struct model_command command = model_account_command(&world, i);
        both_run(&command, 1);
    }
}

static void no_rest(void *data, size_t bytes)
{
    (void)data;
    (void)bytes;
}

static void backup_write(const char *directory, const char *name)
{
    char path[PATH_BYTES_MAX];
    struct backup_files files;
    struct archive_piece piece = {.first = 1};
    struct buffer bytes;
    (void)snprintf(path, sizeof(path), "%s/%s", directory, name);
    assert_int_equal(mkdir(path, 0700), 0);
    buffer_init(&bytes, BACKUP_PIECE_BYTES_MAX);
    check_ok(ledger_commit(world.leader.ledger));
    check_ok(archive_write(world.leader.ledger, &piece, driver_seq(&world.leader), no_rest, NULL,
                           &bytes));
    assert_int_equal(backup_files_open(&files, path), EXIT_DONE);
    assert_int_equal(backup_files_add(&files, &piece, text_in(&bytes)), EXIT_DONE);
    backup_files_close(&files);
    buffer_deinit(&bytes);
}

int main(int count, char **words)
{
    if (count != 2) {
        (void)fprintf(stderr, "usage: PAYLEDGER_SEED=N payledger-history DIR\n");
        return EXIT_USAGE;
    }
    (void)setenv("CMOCKA_TEST_ABORT", "1", 1); /* or a failed assertion prints nothing */
    model_world_open(&world, (uint64_t)2 * STEPS * ITEMS_MAX);
    world.leader.now_ns = START_NS;
    is_office = test_seed() % 4 == 0;
    world.cards_percent = test_seed() % 4 == 2 ? 90 : world.cards_percent;
    books_open();
    const uint64_t cut = model_below(&world, STEPS - STEPS / 5);
    for (uint64_t step = 0; step < STEPS; step++) {
        if (step == cut) {
            backup_write(words[1], "cut");
        }
        step_run();
    }
    backup_write(words[1], "whole");
    const struct model *model = is_office ? &office.model : &world.model;
    for (int i = 0; i < MODEL_ACCOUNTS; i++) {
        char posted[AMOUNT_TEXT_BYTES];
        amount_format(model_posted(&model->books.accounts[i]), 0, posted);
        if (model->books.accounts[i].exists) {
            (void)printf("%s=%s ", model_account_name(i), posted);
        }
    }
    (void)printf("\n");
    office_deinit(&office);
    model_world_close(&world);
    return 0;
}

/* A random history that the model accepts is imported, and its backup has the model's accounts. */
#include "node/tools/import/import.h"

#include "gateway/methods/params.h"
#include "ledger/archive/replay.h"
#include "node/tools/backup/backup_files.h"
#include "tests/support/check.h"
#include "tests/support/model_world.h"

#include <stdio.h>

enum { DRAWS = 6000, PATH_BYTES = 512 };

static struct model_world world;

enum { DRAWS_MAX = 4 * DRAWS };

static void credit_expire(int64_t time_ns)
{
    struct model *model = &world.model;
    while (model_due(model, time_ns) != MODEL_NONE) {
        (void)model_expire(model, model_due(model, time_ns), &(struct uuid){0}, 1, time_ns);
    }
}

/* In the order of time: credit that expires before a hold on it ends is returned in two parts. */
static void holds_expire(int64_t time_ns)
{
    struct model *model = &world.model;
    for (;;) {
        int64_t first_ns = INT64_MAX;
        for (uint64_t i = 0; i < model->holds_count; i++) {
            const struct model_posted *hold = &model->list[model->holds[i]];
            if (hold->ends_ns < first_ns && model_status(model, hold->id) == PAYMENT_HELD) {
                first_ns = hold->ends_ns;
            }
        }
        if (first_ns > time_ns) {
            return;
        }
        credit_expire(first_ns - 1);
        (void)model_end(model, first_ns, 0);
        world.ended++;
    }
}

/* Writes the command as a line if the model accepts it. Refusals leave the seqs different. */
static void line_try(FILE *file, struct model_command command)
{
    static struct command real;
    struct model_outcome outcome;
    char time[TIME_TEXT_BYTES];
    command.has_if_seq = false;
    if (command.kind == COMMAND_PAYMENT && command.payment->conditions_count > 1) {
        command.payment->conditions_count = 1; /* the parser rejects two on one account */
    }
    holds_expire(world.leader.now_ns);
    credit_expire(world.leader.now_ns);
    model_run(&world.model, &command, 1, false, 1, world.leader.now_ns, &outcome);
    model_outcome_free(&outcome);
    if (outcome.code != CODE_OK || outcome.replayed) {
        return;
    }
    model_real_command(&world.model, &command, &real);
    if (real.kind == COMMAND_PAYMENT && payment_follows(&real.payment) && real.payment.short_form) {
        real.payment.divided = true; /* is written as `amount` */
        real.payment.total = real.payment.legs[0].amount;
    }
    struct buffer params;
    buffer_init(&params, REQUEST_BYTES_MAX);
    struct json_writer writer = json_writer_of(&params);
    command_params_write(&writer, &real);
    time_format(world.leader.now_ns, time);
    assert_true(fprintf(file, "{\"time\":\"%s\",\"method\":\"%s\",\"params\":%.*s}\n", time,
                        command_row(real.kind)->method, (int)params.size, params.data) > 0);
    buffer_deinit(&params);
    world.leader.now_ns += 1000000 + (int64_t)model_below(&world, 50000000);
}

static bool is_varied(void)
{
    return world.ended > 0 && world.model.expiries_count > 0 && world.model.posted > DRAWS / 20;
}

static void history_write(const char *path)
{
    FILE *file = fopen(path, "we");
    assert_non_null(file);
    for (int i = 0; i < 3; i++) {
        line_try(file, (struct model_command){
                           .kind = COMMAND_CURRENCY_CREATE, .currency = i, .scale = 2});
    }
    for (int i = 0; i < 20; i++) {
        line_try(file, model_account_command(&world, i));
    }
    for (uint32_t i = 0; i < DRAWS || (i < DRAWS_MAX && !is_varied()); i++) {
        const struct model_command command = model_random_command(&world);
        if (command.kind == COMMAND_PAYMENT || command.kind == COMMAND_ACCOUNT_OPEN ||
            command.kind == COMMAND_ACCOUNT_UPDATE) {
            line_try(file, command);
        }
    }
    /* The import releases holds up to its last line. */
    line_try(file, (struct model_command){.kind = COMMAND_CURRENCY_CREATE, .currency = 3});
    assert_int_equal(fclose(file), 0);
}

static void backup_replay(const char *path, struct ledger *ledger)
{
    struct backup_files files;
    assert_int_equal(backup_files_open(&files, path), EXIT_DONE);
    check_ok(ledger_replay_begin(ledger));
    for (uint32_t i = 0; i < files.count; i++) {
        struct archive_piece piece;
        assert_int_equal(backup_files_read(&files, i, &piece), EXIT_DONE);
        struct reader records = reader_of(piece.records.data, piece.records.size);
        while (reader_left(&records) > 0) {
            check_ok(ledger_replay(ledger, read_text(&records, RECORD_BYTES_MAX)));
        }
    }
    check_ok(ledger_replay_end(ledger, 1));
    backup_files_close(&files);
}

static void an_import_agrees_with_the_model(void **state)
{
    (void)state;
    char from[PATH_BYTES];
    char to[PATH_BYTES];
    char *dir = test_dir_make();
    (void)snprintf(from, sizeof(from), "%s/history.jsonl", dir);
    (void)snprintf(to, sizeof(to), "%s/backup", dir);
    model_world_open(&world, DRAWS_MAX);
    world.model.level = 6;
    world.cards_percent = 50;
    history_write(from);
    assert_true(is_varied());

    assert_int_equal(import_run(from, to, NULL, NULL), EXIT_DONE);
    driver_open(&world.follower);
    backup_replay(to, world.follower.ledger);
    model_compare_accounts(&world, &world.follower);
    driver_close(&world.follower);
    model_world_close(&world);
    test_dir_remove(dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(an_import_agrees_with_the_model)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

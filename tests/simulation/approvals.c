#include "tests/simulation/approvals.h"

#include "base/check.h"
#include "gateway/methods/params.h"
#include "tests/simulation/cards.h"
#include "tests/simulation/door.h"
#include "tests/simulation/erasures.h"
#include "tests/simulation/payees.h"
#include "tests/support/office.h"

#include <string.h>

enum { SEQS_MAX = 1 << 14 };

static struct office office;
static bool begun;
static uint32_t opened; /* commands of the opening that are in the log */
static struct {
    int64_t posted, held;
} money[SEQS_MAX][OFFICE_ACCOUNTS];

void approvals_begin(void)
{
    begun = true;
    office_init(&office, payees_begun() ? 7 : cards_begun() ? 5 : 3);
}

bool approvals_begun(void)
{
    return begun;
}

void approvals_ask(struct process *process, struct dice *dice)
{
    struct command command =
        opened < OFFICE_OPENING
            ? office_opening(&office, opened)
            : office_draw(&office, dice_below(dice, UINT64_MAX), clock_wall_ns(&process->clock));
    struct metadata_erase erase;
    if (opened == OFFICE_OPENING && erasures_draw(dice, &erase)) {
        command = (struct command){.kind = COMMAND_METADATA_ERASE, .metadata_erase = erase};
    }
    const bool pays = command.kind == COMMAND_PAYMENT;
    if (pays && erasures_begun()) {
        command_metadata_set(&command, &TEXT("{\"invoice\":1}"));
    }
    char id[UUID_TEXT_BYTES] = "none"; /* of the request: that of its payment */
    struct buffer text;
    buffer_init(&text, REQUEST_BYTES_MAX);
    if (pays) {
        struct payment *payment = &command.payment;
        uuid_format(&payment->id, id);
        payment->divided = payment_follows(payment) && payment->short_form; /* as `amount` */
        payment->total = payment->divided ? payment->legs[0].amount : 0;
    }
    write_format(&text, "{\"jsonrpc\":\"2.0\",\"id\":\"%s\",\"method\":", id);
    if (pays && command.payment.step != STEP_NONE) {
        write_format(&text, "\"payment.%s\",\"params\":{\"id\":\"%s\"}",
                     command.payment.step == STEP_APPROVE ? "approve" : "reject", id);
    } else {
        write_format(&text, "\"%s\",\"params\":", command_row(command.kind)->method);
        struct json_writer writer = json_writer_of(&text);
        command_params_write(&writer, &command);
    }
    write_bytes(&text, "}", sizeof("}"));
    assert(!text.failed);
    world_say("  %s", (const char *)text.data);
    door_send_as(process, command.sender, (const char *)text.data);
    buffer_deinit(&text);
}

void approvals_receive(const char *text)
{
    struct uuid id;
    const char *at = strstr(text, "\"id\":\"");
    world_say("  %s", text);
    const bool has_unknown_tier = strstr(text, "\"param\":\"tier\"") != NULL;
    if (at == NULL || (strstr(text, "\"code\":-326") != NULL && !has_unknown_tier)) {
        world_fail("a request was not understood: %s", text);
    }
    at += strlen("\"id\":\"");
    if (!uuid_parse((struct text){at, strcspn(at, "\"")}, &id)) {
        return;
    }
    const struct model_record *kept = &office.model.records[office_id(&office, &id)];
    const enum payment_status wait = kept->outcome.wait.status;
    const bool refused = kept->payment != NULL && kept->outcome.code != CODE_OK;
    const bool posted = kept->payment != NULL && !refused && wait != PAYMENT_PENDING;
    if ((strstr(text, "\"status\":\"posted\"") != NULL && !posted) ||
        (strstr(text, "\"status\":\"pending\"") != NULL && wait == PAYMENT_PLAIN) ||
        (strstr(text, "\"recorded\":true") != NULL && !refused)) {
        world_fail("the log says something else than %s", text);
    }
}

enum code approvals_logged(const struct command *command, uint64_t seq, int64_t time_ns)
{
    bool recorded = false;
    assert(seq < SEQS_MAX);
    if (command->kind == COMMAND_METADATA_ERASE) {
        memcpy(money[seq], money[seq - 1], sizeof(money[seq]));
        return CODE_OK;
    }
    if (opened < OFFICE_OPENING) {
        opened += command->kind == COMMAND_LEVEL_RAISE ? 0 : 1;
        return CODE_OK;
    }
    const enum code code = office_run(&office, command, time_ns, &recorded);
    if (!recorded) {
        world_fail("seq %llu: the model takes no seq for it (code %d)", (unsigned long long)seq,
                   (int)code);
    }
    for (uint32_t account = OFFICE_SELLER; account < OFFICE_ACCOUNTS; account++) {
        money[seq][account].posted = (int64_t)model_posted(&office.model.books.accounts[account]);
        money[seq][account].held = (int64_t)model_held(&office.model.books.accounts[account]);
    }
    return code;
}

bool approvals_account_is(const struct account *account, uint64_t seq)
{
    assert(account->number < OFFICE_ACCOUNTS && seq < SEQS_MAX);
    return account_posted(account) == money[seq][account->number].posted &&
           account_held(account) == (u128)money[seq][account->number].held;
}

bool approvals_are_varied(void)
{
    return office_count(&office, PAYMENT_APPROVED) > 0 && office_count(&office, PAYMENT_LAPSED) > 0;
}

void approvals_end(void)
{
    if (office_count(&office, PAYMENT_PENDING) > 0) {
        world_fail("a payment waits long after its deadline");
    }
    if (!approvals_are_varied()) {
        world_fail("scenario: no payment was approved, or none ran out");
    }
}

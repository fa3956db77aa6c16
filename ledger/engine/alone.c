/*
 * Executes a command directly on the store. Without a log there is nothing to propose, so the
 * speculative execution and the entry's bytes can be left out. The steps that remain are those of
 * place.c and apply.c, and must give the same record, digest and answer.
 */
#include "ledger/engine/internal.h"

#include "base/check.h"
#include "ledger/model/level.h"

static enum status execute_new(struct ledger *ledger, const struct execution *execution,
                               const struct command *command, struct item *item)
{
    struct view *view = &ledger->store_view.view;
    buffer_clear(&ledger->scratch);
    command_write(&ledger->scratch, command);
    if (ledger->scratch.failed) {
        return STATUS_NO_MEMORY;
    }
    const struct text form = {(const char *)ledger->scratch.data, ledger->scratch.size};
    struct decision decision;
    ledger_execute(view, execution, ledger->position.seq + 1, command, form, &decision);
    if (view->error != STATUS_OK) {
        return view->error;
    }
    if (!code_stored(decision.code)) {
        item_refuse(item, command, decision.code, decision.field, decision.leg);
        return answer_looked_up(ledger, item);
    }
    records_begin(ledger);
    records_add(ledger, command, &decision);
    ledger->uncommitted_bytes += ENTRY_HEADER_BYTES + form.size;
    const enum status answered = answer_executed(ledger, item, &decision);
    return answered == STATUS_OK ? records_end(ledger) : answered;
}

enum status ledger_execute_alone(struct ledger *ledger, int64_t time_ns, enum request_mode mode,
                                 struct text bytes, struct ledger_request *request)
{
    struct position *position = &ledger->position;
    struct view *view = &ledger->store_view.view;
    assert(!ledger->in_epoch && !mode_is_atomic(mode));
    assert(position->seq > 0 && position->level == LEVEL_NEWEST && time_ns > position->time_ns);
    *request = (struct ledger_request){.mode = mode, .count = 1};
    buffer_init(&request->outcomes, ANSWER_BYTES_MAX);
    struct reader reader = reader_of(bytes.data, bytes.size);
    struct command command;
    if (command_read(&reader, &command, NULL) != STATUS_OK) {
        request->code = CODE_INVALID_REQUEST;
        return STATUS_OK;
    }
    assert(command.sender.user == 0);
    enum status status = ledger_begin(ledger);
    if (status != STATUS_OK) {
        return status;
    }
    const struct execution execution = {.term = position->term, .time_ns = time_ns};
    struct item item = {.request = request};
    ledger->applying_ns = time_ns;
    view->entry_id = entry_id_make(ledger);
    classify(view, time_ns, &command, &item);
    status = view->error != STATUS_OK            ? view->error
             : item.disposition == ITEM_IN_ENTRY ? execute_new(ledger, &execution, &command, &item)
                                                 : answer_looked_up(ledger, &item);
    if (status != STATUS_OK) {
        return status;
    }
    position->index++;
    position->time_ns = time_ns;
    struct list answered;
    list_init(&answered);
    answer_finish(ledger, request, &answered);
    list_remove(&request->node);
    return STATUS_OK;
}

uint32_t ledger_prefetch(struct ledger *ledger, struct reader commands)
{
    return ledger->txn != NULL ? warm_commands(ledger, commands) : 1;
}

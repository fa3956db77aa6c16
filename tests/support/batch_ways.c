#include "tests/support/batch_ways.h"

#include "base/check.h"

#include <string.h>

static void long_way(struct text text, struct call *call)
{
    static struct message_reader *reader;
    struct message message;
    struct failure failure;
    if (reader == NULL) {
        const enum status status = message_reader_open(&reader, MESSAGE_BYTES_MAX);
        assert(status == STATUS_OK);
    }
    const enum code code = message_read(reader, text, &message, &failure);
    assert(code == CODE_OK && !message.is_array);
    const enum prepared prepared = method_prepare(message.first, call, &failure);
    assert(prepared == PREPARED_CALL);
}

static void compare(const struct call *a, const struct call *b)
{
    const struct request_id *id = &a->rpc.id;
    assert(id->kind == b->rpc.id.kind && id->size == b->rpc.id.size);
    assert(memcmp(id->text, b->rpc.id.text, id->size) == 0);
    assert(a->rpc.has_method && b->rpc.has_method);
    assert(a->rpc.method == b->rpc.method);
    assert(a->rpc.items_count == b->rpc.items_count);
    assert(a->rpc.refused_count == 0 && b->rpc.refused_count == 0);
    assert(a->rpc.brief == b->rpc.brief);
    assert(a->rpc.odd_reference == b->rpc.odd_reference);
    assert(a->kind == b->kind && a->read_mode == b->read_mode);
    assert(a->min_seq == b->min_seq);
    assert(!a->request.failed && a->request.size == b->request.size);
    assert(memcmp(a->request.data, b->request.data, a->request.size) == 0);
}

bool batch_ways_agree(struct text text)
{
    static struct call shorter;
    static struct call longer;
    call_init(&shorter);
    const bool taken = batch_text_read(text, &shorter);
    if (taken) {
        call_init(&longer);
        long_way(text, &longer);
        compare(&shorter, &longer);
        call_deinit(&longer);
    }
    call_deinit(&shorter);
    return taken;
}

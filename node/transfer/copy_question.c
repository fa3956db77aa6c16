/* Decides when a peer has answered, or will not. */
#include "node/transfer/copy_question.h"

enum { AHEAD_MAX = 0xffffff };

void copy_rejoin_put(uint8_t bytes[COPY_ASK_BYTES], const struct rejoin_ask *ask)
{
    const uint64_t ahead = ask->copy_end.index > ask->index ? ask->copy_end.index - ask->index : 0;
    put_u32(bytes, COPY_MAGIC_LEADS);
    put_u64(bytes + 4, ask->index);
    put_u64(bytes + 12, (ask->flags & ASKER_IS_COPY) != 0 ? ask->copy_end.term : ask->term);
    const uint32_t count = (uint32_t)(ahead < AHEAD_MAX ? ahead : AHEAD_MAX);
    put_u32(bytes + 20, ((ask->flags & ASKER_HAS_GAP) != 0 ? ask->nodes : count) << 8 | ask->flags);
}

struct rejoin_ask copy_rejoin_get(const uint8_t bytes[COPY_ASK_BYTES])
{
    struct rejoin_ask ask = {.index = get_u64(bytes + 4), .flags = bytes[20]};
    if ((ask.flags & ASKER_IS_COPY) != 0) {
        ask.copy_end =
            (struct consensus_end){get_u64(bytes + 12), ask.index + (get_u32(bytes + 20) >> 8)};
    } else {
        ask.term = get_u64(bytes + 12);
        ask.nodes = get_u32(bytes + 20) >> 8;
    }
    return ask;
}

struct rejoin_answer copy_rejoin_answer(const struct copy_question *question)
{
    const uint32_t size = get_u32(question->answer + COPY_RESUME_BYTES);
    return (struct rejoin_answer){
        .verdict = question->answered ? (enum copy_verdict)question->answer[0] : COPY_DENIED,
        .term = get_u64(question->answer + 1),
        .members = {(const char *)question->answer + COPY_RESUME_BYTES + 4,
                    size <= COPY_MEMBERS_FILE_BYTES ? size : 0}};
}

size_t copy_answer_bytes(uint8_t verdict)
{
    return verdict == COPY_NOT_REACHED || verdict == COPY_AHEAD ? COPY_BEHIND_BYTES
           : verdict == COPY_RESUME                             ? COPY_RESUME_BYTES
           : verdict == COPY_RESUME_MEMBERS                     ? COPY_MEMBERS_BYTES
                                                                : 1;
}

static void on_data(struct stream *stream, void *data, const uint8_t *bytes, size_t size)
{
    (void)stream;
    struct copy_question *question = data;
    for (size_t i = 0; i < size && !question->ended; i++) {
        question->answer[question->answer_size] = bytes[i];
        question->answer_size++;
        question->answered = question->answer_size == copy_answer_bytes(question->answer[0]);
        question->ended = question->answered;
    }
}

static void on_close(struct stream *stream, void *data, enum status status)
{
    (void)stream;
    (void)status; /* who says nothing has no voice */
    struct copy_question *question = data;
    question->stream = NULL;
    question->ended = true;
}

static void on_open(void *data, struct stream *stream, enum status status)
{
    static const struct stream_callbacks callbacks = {.on_data = on_data, .on_close = on_close};
    struct copy_question *question = data;
    question->dialing = false;
    if (status != STATUS_OK) {
        question->ended = true;
        return;
    }
    question->stream = stream;
    stream_set_callbacks(stream, &callbacks, question);
    question->ended = stream_write(stream, question->bytes, question->size) != STATUS_OK;
}

void copy_question_ask(struct node *node, const struct consensus_options *options, uint32_t peer,
                       struct copy_question *question)
{
    assert(question->size <= sizeof(question->bytes) && !question->ended);
    question->dialing = true;
    if (consensus_copy_connect(options, peer, on_open, question) != STATUS_OK) {
        return;
    }
    const uint64_t begin_ms = clock_monotonic_ms(node->clock);
    while (!question->ended && node->stop == STOP_NO &&
           clock_monotonic_ms(node->clock) - begin_ms < COPY_ANSWER_MS) {
        (void)uv_run(&node->loop, UV_RUN_ONCE);
    }
    question->ended = true;
    /* What still closes must not touch the question any more. */
    while (question->dialing || question->stream != NULL) {
        if (question->stream != NULL) {
            stream_close(question->stream, STATUS_CLOSED, 0);
        }
        (void)uv_run(&node->loop, UV_RUN_ONCE);
    }
}

void copy_question_pause(struct node *node, uint64_t for_ms)
{
    const uint64_t begin_ms = clock_monotonic_ms(node->clock);
    while (node->stop == STOP_NO && clock_monotonic_ms(node->clock) - begin_ms < for_ms) {
        (void)uv_run(&node->loop, UV_RUN_ONCE);
    }
}

/* Carries the questions about a transferred state, in place of node/transfer/copy_question.c. */
#include "node/recovery/recovery.h"
#include "node/transfer/copy_question.h"
#include "node/transfer/transfer.h"
#include "tests/simulation/process.h"
#include "tests/simulation/wire.h"

struct opinion {
    struct copy_question *question;
    struct node *node;
};

static void opinion_run(void *data)
{
    const struct opinion *opinion = data;
    struct copy_question *question = opinion->question;
    const struct position durable = ledger_written(opinion->node->ledger);
    question->answer_size =
        copy_opinion(opinion->node, question->bytes, &durable, question->answer);
    question->answered = true;
    node_copy_asked(opinion->node, 0, 0, 0, UINT64_MAX); /* the flush that the next round sees */
}

/* The product waits for the answer, so the peer gives it at once. */
void copy_question_ask(struct node *node, const struct consensus_options *options, uint32_t peer,
                       struct copy_question *question)
{
    (void)options;
    struct process *asker = &processes[node->id - 1];
    struct process *asked = &processes[peer - 1];
    if (process_serves(asked) && fence_outdated_by(asked->node) == 0 &&
        !wire_is_cut(asker->place, asked->place) && !wire_is_cut(asked->place, asker->place) &&
        asked->paused_until_ns <= world.now_ns) {
        process_current = NULL;
        process_enter(asked, opinion_run, &(struct opinion){question, asked->node});
        process_current = asker;
    }
}

void copy_question_pause(struct node *node, uint64_t for_ms)
{
    world_fail("node %u blocks for %llu ms", node->id, (unsigned long long)for_ms);
}

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker requires this name */
uint64_t __wrap_audit_covered_term(const struct datadir *dir, const struct position *state);
/* NOLINTEND(bugprone-reserved-identifier) */

/* The simulated log has no files. */
uint64_t __wrap_audit_covered_term(const struct datadir *dir, const struct position *state)
{
    (void)dir;
    const struct disk *disk = &process_current->disk;
    uint64_t term = 0;
    for (size_t i = 0; i < disk->count && disk->first + i != disk->damaged; i++) {
        const struct disk_entry *entry = &disk->entries[i];
        struct entry_header header;
        struct reader items;
        if (entry->type == RAFT_COMMAND &&
            entry_read(entry->bytes, entry->size, &header, &items) == STATUS_OK &&
            header.time_ns != 0 &&
            (header.first_seq <= state->seq || disk->first + i <= state->index)) {
            term = header.term;
        }
    }
    return term;
}

/* No probe asks a simulated node why it is not ready. */
void client_port_waits(struct client_port *port, const char *format, ...)
{
    (void)port;
    (void)format;
}

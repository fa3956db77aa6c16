/*
 * One simulation takes SIMULATE_ITEMS_MAX lines and SIMULATE_LEGS_MAX legs, so a larger file is
 * simulated in parts that do not see each other. This follows funds and references through all
 * parts, and names what it cannot.
 */
#ifndef CLIENT_DRY_RUN_PARTS_H
#define CLIENT_DRY_RUN_PARTS_H

#include "cli/batch/batch_send.h"

struct dry_parts {
    const struct batch_run *run;
    /* A line that its own part accepts would be refused after the earlier lines. */
    void (*refuse)(void *data, uint32_t index, const char *code, const char *message);
    void *data;
    uint32_t count; /* the caller raises it after each part */
    /* Set by dry_parts_check. */
    char doubt[REFUSAL_TEXT_BYTES]; /* why the real run can differ; empty: it cannot */
    bool doubts_refusals;           /* a refused line might be accepted */
    /* Private. */
    bool refused;                /* an earlier line, for certain */
    uint64_t legs, steps, bytes; /* of the new lines, as one atomic batch */
    uint32_t limits;             /* rules and mandates that may cover them */
    bool has_cap;                /* on the work of the user's atomic batches */
    struct buffer uses;
    struct buffer subjects;
    struct message_reader *reader;
};

/* The first three members are set, the others zeroed. False without memory. */
bool dry_parts_open(struct dry_parts *parts);
void dry_parts_close(struct dry_parts *parts);

/* Takes the simulation's result for the line with this index. */
void dry_parts_add(struct dry_parts *parts, uint32_t index, const struct value *result);
/* After all lines. It reads accounts, rules and mandates. */
enum client_exit dry_parts_check(struct dry_parts *parts);

#endif

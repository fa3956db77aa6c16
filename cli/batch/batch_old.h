/*
 * Finds the lines of a file that release ce315c18 sent. Its `batch --name` derived an id from the
 * name, the line's number and the line's text. Such ids have no common prefix, so each line is
 * looked up. A line that is found keeps that id as its first attempt and is not paid again.
 */
#ifndef CLIENT_BATCH_OLD_H
#define CLIENT_BATCH_OLD_H

#include "cli/batch/batch_file.h"
#include "cli/console/console.h"

struct batch_old_line {
    uint64_t line; /* from 1 */
    struct uuid id;
    bool found;
    bool posted;
};

/* Initialise with the first three fields. */
struct batch_old {
    struct console *console;
    struct text name;  /* as typed: that release did not normalise it */
    struct text bytes; /* the file */
    bool looked;
    enum client_exit end;
    struct buffer lines; /* struct batch_old_line, in the order of the file */
    uint32_t found_count;
};

/*
 * Asks the ledger on the first call. STATUS_OK: it has a payment for at least one line;
 * STATUS_NOT_FOUND: for none; STATUS_AGAIN: a message was printed, and `end` is the exit status.
 */
enum status MUST_CHECK batch_old_find(struct batch_old *old);

/* Gives each item whose line was found its old id. */
void batch_old_mark(const struct batch_old *old, struct batch_file *file);

void batch_old_deinit(struct batch_old *old);

#endif

/* Turns the lines of a history into commands, on a thread of its own. */
#ifndef NODE_IMPORT_PARSE_H
#define NODE_IMPORT_PARSE_H

#include "base/list.h"
#include "ledger/model/command.h"
#include "node/tools/import/import_input.h"

struct parsed_line {
    uint64_t number;
    int64_t time_ns; /* not before that of the previous line, and not in the future */
    enum request_mode mode;
    uint32_t count; /* of its commands */
    size_t size;    /* of their bytes */
};

/* Consecutive lines. */
struct parsed {
    struct list node;
    struct buffer lines;    /* struct parsed_line */
    struct buffer commands; /* of all lines, in their order */
    uint64_t offset;        /* of the first line in the file */
};

struct parser;

/* Until parser_close, the caller may use only the path, size and progress of `history`. */
enum status MUST_CHECK parser_open(struct parser **parser, struct input *history);

/* Waits for the next lines, which are valid until the next call. NULL: the history ends here, or
 * its next line is bad. */
const struct parsed *parser_next(struct parser *parser);

/*
 * Stops the thread, even if it waits for input. A bad line is left in `history`, for input_report.
 * STATUS_NO_MEMORY: the lines ended early.
 */
enum status MUST_CHECK parser_close(struct parser *parser);

#endif

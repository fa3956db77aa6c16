/* The input files of an import: their lines, and messages about them. */
#ifndef NODE_IMPORT_INPUT_H
#define NODE_IMPORT_INPUT_H

#include "base/bytes.h"
#include "base/limits.h"
#include "base/system/log.h"
#include "base/system/progress.h"

enum { INPUT_FAULT_BYTES = 1024 };

struct input {
    const char *path; /* NULL: it is not open */
    int fd;
    uint64_t size;   /* 0: unknown, as of a pipe */
    uint64_t offset; /* bytes taken so far */
    uint64_t line;   /* number of the line taken last, from 1 */
    struct buffer bytes;
    size_t at;
    bool at_end;
    enum exit_status status; /* of the first failure */
    char fault[INPUT_FAULT_BYTES];
    struct progress progress;
    /* Set by a thread that reads ahead. It is called before each read, and false ends the input.
     * Failures are then not printed until input_report. */
    bool (*wait)(void *data);
    void *wait_data;
};

/* "-" is standard input. False after a message. Close it in either case. */
bool input_open(struct input *input, const char *path);
void input_close(struct input *input);

/* The next line that is not blank, valid until the next call. False at the end or on failure. */
bool input_next(struct input *input, struct text *line);

/* Reports what is wrong with the current line, and sets EXIT_DATA. Always false. */
bool input_fail(struct input *input, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Prints the last failure. Always false. */
bool input_report(struct input *input);

/* Reports errno, and sets EXIT_DISK. Always false. */
bool input_read_fail(struct input *input);

/* The text without the bytes of `set` at its ends. */
struct text input_trim(struct text text, const char *set);

#endif

/*
 * What the readers of a batch file's lines share. Private to cli/batch/batch_*.c.
 */
#ifndef CLIENT_BATCH_PARSE_H
#define CLIENT_BATCH_PARSE_H

#include "base/text/csv.h"
#include "cli/batch/batch_file.h"
#include "gateway/json/message.h"

#define ACCOUNT_ID_FORM "must be 1-64 of [A-Za-z0-9:._-]"

struct batch_parser {
    struct batch_file *file;
    const struct batch_options *options;
    struct message_reader *reader;
    uint64_t line;
    struct csv lines;     /* also of a file of JSON lines */
    uint64_t header_line; /* 0: not looked for yet */
    bool csv;
    bool begun;    /* its form is known */
    bool hopeless; /* the fault is the whole file's: each further line would have it, too */
    uint32_t faults_count;
    uint32_t columns_count;
    uint8_t columns[CSV_FIELDS_MAX]; /* of the head: enum column */
    /* The first lines whose amounts depend on the usual decimal mark, and contradict it. */
    uint64_t assuming_line, contrary_line;
    struct buffer content; /* what a line without an id is known by */
    size_t legs_begin;     /* where its legs begin there */
    uint32_t legs_count;
    uint32_t legs_bytes[LEGS_MAX];
    char *error;
};

/* STATUS_INVALID, and the line with this sentence is added to the error. */
enum status batch_fail(struct batch_parser *parser, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* How much of a text an error shows, for "%.*s". */
int batch_shown(struct text text);

/* The item has an id of its own. */
enum status MUST_CHECK batch_own_id(struct batch_parser *parser, struct text id,
                                    struct batch_item *item);

/*
 * Or it is known by what it pays: the batch's name, the legs, the reference; each text with its
 * length before it, so that nothing can move from one into the next. The legs may come in any
 * order. Notes (metadata, times) are left out: they say how, not what.
 */
enum status MUST_CHECK batch_content_begin(struct batch_parser *parser, uint32_t legs_count);
void batch_content_leg(struct batch_parser *parser, struct text debit, struct text credit,
                       struct text currency, u128 minor);
enum status MUST_CHECK batch_content_end(struct batch_parser *parser, struct text reference,
                                         struct batch_item *item);

/* The item's JSON stands in file->json from item->offset to its end. */
enum status MUST_CHECK batch_item_end(struct batch_parser *parser, struct batch_item *item);

extern const char *const batch_column_names[COLUMN_COUNT];

enum status MUST_CHECK batch_json_line(struct batch_parser *parser);
/* Takes the lines up to the header, which sets columns_count. */
enum status MUST_CHECK batch_csv_head(struct batch_parser *parser);
enum status MUST_CHECK batch_csv_line(struct batch_parser *parser);
/* Notes whether a line above the header, such as a total, contradicts the usual decimal mark. */
void batch_csv_title(struct batch_parser *parser);

#endif

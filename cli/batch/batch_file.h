/*
 * A file of payments, turned into params of payment.create: JSON objects, one a line, or CSV with a
 * head. Every line that can not be sent is an error that names it; nothing is sent of a file with
 * errors.
 *
 * A line without an id of its own gets one from what it pays, not from where it stands, so that
 * lines may come, go and move without one of them being paid twice. Equal lines are payments of
 * their own, told apart by their number; so they must be equal in their notes too, else a number
 * would be now the one, now the other. Each attempt at a line has an id of its own: who makes a
 * further one must know that the id before it was refused for good.
 *
 * Under one name a line has one way to be known: ids of its own and a name exclude each other.
 */
#ifndef CLIENT_BATCH_FILE_H
#define CLIENT_BATCH_FILE_H

#include "base/crypto/crypto.h"
#include "base/system/zone.h"
#include "base/text/amount.h"
#include "ledger/model/types.h"

struct batch_item {
    uint64_t line;         /* from 1 */
    bool derived;          /* its ids are derived from its content */
    struct uuid id;        /* and begin as this one does; else this is its id */
    struct digest content; /* what it pays, and the batch's name */
    size_t metadata;       /* of one whose ids are derived: where it stands in batch_file.json */
    size_t metadata_size;  /* 0: there is none */
    int64_t effective_at_ns;
    bool effective_is_local; /* it was read in a time zone, and batch_dates.h has not settled it */
    uint32_t number;         /* of the lines before it so many are equal */
    uint32_t equals;         /* so many are equal in all, this one counted */
    uint32_t group;          /* index of the first of them */
    size_t offset;           /* of its JSON in batch_file.json */
    size_t size;
    bool is_refund, all_captures;
    bool is_hold, is_raise;
    struct uuid original; /* of a refund or a raise */
};

/* What an amount of JSON lines is in its currency, as an example for people. */
struct batch_example {
    uint64_t line; /* 0: there is none */
    u128 minor;
    char currency[CURRENCY_CODE_BYTES_MAX + 1];
};

struct batch_file {
    struct buffer json;
    struct buffer items; /* struct batch_item */
    uint32_t items_count;
    uint32_t refunds_count;
    uint32_t holds_count; /* with the raises */
    struct batch_example example;
};

enum column {
    COLUMN_ID,
    COLUMN_DEBIT,
    COLUMN_CREDIT,
    COLUMN_AMOUNT,
    COLUMN_CURRENCY,
    COLUMN_REFERENCE,
    COLUMN_VALID_UNTIL,
    COLUMN_EFFECTIVE_AT,
    COLUMN_COUNT,   /* also: unknown */
    COLUMN_IGNORED, /* by --ignore */
    COLUMN_UNNAMED  /* must be empty */
};

#define BATCH_FIELDS "debit, credit, amount, currency, reference, id, valid_until and effective_at"

/* The field with this name, in any letter case; COLUMN_COUNT if there is none. */
enum column batch_column_find(struct text name);

/* What the user says about a CSV file. Zeroed: nothing. */
struct batch_layout {
    bool given;
    const char *names[COLUMN_COUNT];  /* the file's name for a field, or NULL */
    const char *values[COLUMN_COUNT]; /* a field's value in all lines, or NULL */
    const char *ignored[CLIENT_OPTIONS_MAX];
    uint32_t ignored_count;
    bool major_units; /* 2300 is 2300.00 */
    enum amount_mark mark;
    const char *date_order; /* as date_text_read takes it */
};

struct batch_options {
    struct batch_layout layout;
    /* The zone of the column effective_at, as zone_time_read takes it; false after a message. It is
     * called only for a cell that needs a zone. NULL: UTC. */
    bool (*zone)(void *data, struct zone *zone, bool *zoned);
    const char *name; /* for derived ids: no payment has its own; NULL: every payment has */
    /* The scale of a currency; false after a message. */
    bool (*scale)(void *data, struct text currency, uint8_t *scale);
    /* The currency of two accounts, for JSON lines that do not say it. STATUS_NOT_FOUND: there is
     * neither; STATUS_AGAIN after a message. */
    enum status (*currency)(void *data, struct text debit, struct text credit,
                            char code[CURRENCY_CODE_BYTES_MAX + 1]);
    /* Whether the code of another currency starts with this one. NULL: the text is known to be
     * complete, so its last line needs no newline. */
    bool (*is_prefix)(void *data, struct text currency);
    void *data;
};

enum {
    BATCH_FAULTS_MAX = 20, /* lines that are named at once: a screen, where a column is wrong */
    BATCH_FAULT_BYTES = 640,
    BATCH_ERROR_BYTES = (BATCH_FAULTS_MAX + 1) * BATCH_FAULT_BYTES
};

/*
 * bytes: after encoding_decode.
 * STATUS_INVALID: `error` has a line for each line that is wrong; STATUS_AGAIN: a callback said no;
 * STATUS_NO_MEMORY.
 */
enum status MUST_CHECK batch_file_parse(struct batch_file *file, struct text bytes,
                                        const struct batch_options *options,
                                        char error[BATCH_ERROR_BYTES]);
void batch_file_deinit(struct batch_file *file);

struct batch_item batch_file_item(const struct batch_file *file, uint32_t index);

/* Which id of an item: an attempt at one of its equals, both from 0. */
struct batch_try {
    uint32_t number;
    uint32_t attempt;
};

/* An item with an id of its own has no other. */
struct uuid batch_item_id(const struct batch_item *item, struct batch_try try);
/* Appends the params of payment.create. */
void batch_item_write(const struct batch_file *file, const struct batch_item *item,
                      struct batch_try try, struct buffer *out);

#endif

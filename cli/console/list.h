/*
 * The list methods: all pages as one list. A page may be short or empty; only a cursor of null is
 * the end.
 */
#ifndef CLIENT_LIST_H
#define CLIENT_LIST_H

#include "cli/console/console.h"
#include "cli/console/table.h"

struct list {
    const char *method; /* "payment.list" */
    const char *rows;   /* the member of its result that has the rows: "payments" */
    struct text params; /* members of its own, as "id":"carol"; empty: none */
    /* Takes the first page's result before its rows, for what stands beside them; may be NULL. Not
     * called with --json, which prints those members. */
    void (*begin)(void *data, const struct value *result);
    /* Takes one row of a table; not called with --json. */
    void (*row)(void *data, const struct value *row);
    void *data;
    bool is_input; /* the rows are not the command's output, so --json does not apply */
    int64_t *seq;  /* gets that of the first page: no row is of an older state; may be NULL */
};

/*
 * Reads the rows, as many as --limit says, else all. With --json prints one document as the method
 * gives it: where rows are left, its cursor says where they go on. Else says so on console->errors.
 * The verb has the options of console_read_mode and --limit.
 */
enum client_exit list_run(struct console *console, const struct list *list);
/* The same for rows that go into `table`: prints it unless --json is given, and frees it. */
enum client_exit list_print(struct console *console, const struct list *list, struct table *table);

/* Adds the cells from|to|>amount|currency; the currencies are known already. Returns the scale. */
uint8_t list_leg_cells(struct console *console, struct table *table, const struct value *leg,
                       i128 added);

/* Copies `metadata` or `original_metadata`, with spaces for the line breaks and tabs in it. */
void metadata_line(const struct value *payment, bool of_original, struct buffer *out);
/* Adds the same as a cell. */
void metadata_cell(struct table *table, const struct value *payment, bool of_original);

#endif

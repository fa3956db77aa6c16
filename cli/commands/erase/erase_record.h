/* What `erase` keeps of an event. It never keeps or prints the metadata, which would leave a copy
 * in terminals and job logs. */
#ifndef CLIENT_ERASE_RECORD_H
#define CLIENT_ERASE_RECORD_H

#include "cli/commands/verbs.h"

enum { ERASE_CURSOR_BYTES = 64, ERASE_TABLE_BYTES_MAX = 1024 * 1024 * 1024 };

struct erase_record {
    int64_t seq;
    char time[TIME_TEXT_BYTES];
    char type[COMMAND_NAME_BYTES];
    char id[ACCOUNT_ID_BYTES_MAX + 1]; /* of the payment or account */
    bool is_payment, has_metadata;
    bool is_uncertain; /* it may be another customer's */
};

static inline void text_copy(char *to, size_t size, struct text text)
{
    (void)snprintf(to, size, "%.*s", (int)text.size, text.data);
}

static inline size_t erase_records_count(const struct buffer *records)
{
    return records->size / sizeof(struct erase_record);
}

static inline struct erase_record *erase_record_at(const struct buffer *records, size_t index)
{
    return (struct erase_record *)(void *)records->data + index;
}

struct erase_record erase_record_of(const struct value *event);
/* Prints a line that begins with `state`, such as "found". */
void erase_record_print(struct console *console, const char *state,
                        const struct erase_record *record);

struct erase_counts {
    uint64_t erased, not_erasable;
};

/* Erases the records, and adds to the counts. Prints those that are not erasable, and any error. */
enum client_exit erase_records_send(struct console *console, const struct erase_record *all,
                                    uint32_t all_count, struct erase_counts *counts);

#endif

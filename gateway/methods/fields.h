/*
 * Reading the named fields of one JSON object against a table of what may be there. The same tables
 * make the OpenRPC document. Private to gateway/methods/method_*.c and gateway/methods/discover.c.
 *
 * A reader remembers its first failure (like base/bytes.h), so that a parser is a straight list of
 * calls, checked once at its end. Order of checks within an object: unknown fields, missing fields,
 * fields that exclude each other, then values in the order in which the parser asks.
 */
#ifndef GATEWAY_FIELDS_H
#define GATEWAY_FIELDS_H

#include "gateway/json/message.h"
#include "ledger/api/query.h"
#include "ledger/model/form.h"

/* What an object of the params belongs to; -1: to no array. Makes paths: items[3].legs[2].debit */
struct parent {
    int32_t item;
    int32_t leg;
    bool of_conditions; /* `leg` is an index into conditions */
};

#define PARENT_NONE ((struct parent){.item = -1, .leg = -1})

enum { FIELDS_MAX = 24 };

/* Must every request have it? */
static inline bool field_is_mandatory(const struct field_spec *field)
{
    return field->required && !field->implied;
}

struct fields {
    enum code code; /* CODE_OK, or the first failure (then *failure is set) */
    const struct field_spec *specs;
    uint32_t count;
    struct parent parent;
    struct failure *failure;
    bool oversized; /* amounts may reach STORED_AMOUNT_LIMIT: this repeats a stored command */
    /* For metadata that only blanks and escapes make too long; NULL where no field has any. */
    char *metadata_room;                    /* METADATA_BYTES_MAX */
    const struct value *values[FIELDS_MAX]; /* by index in specs; NULL: absent */
    uint32_t nulls;                         /* a bit for each optional field that was null */
};

/*
 * object NULL is an empty one. Refuses unknown and missing fields. null is the same as leaving an
 * optional field out, unless its row says not_null; a required one is refused for it by whoever
 * reads its value.
 */
struct fields fields_read(const struct value *object, const struct field_spec *specs,
                          uint32_t count, struct parent parent, struct failure *failure);

bool fields_has(const struct fields *fields, uint32_t index);
/* Fails with field_invalid if an optional field was null. */
void fields_null_reject(struct fields *fields, uint32_t index, const char *message);
/* The first failure stays; message NULL: the code's own text. */
void fields_fail(struct fields *fields, uint32_t index, enum code code, const char *message);
/* The path of a field in its parent; name "" gives the parent itself ("items[3]"). */
void parent_path(struct parent parent, const char *name, char *path, size_t path_size);

/*
 * Reads all fields but legs into the struct that their rows describe (ledger/model/form.h), in the
 * order of the rows. Optional ones that are absent become "not given".
 */
void fields_fill(struct fields *fields, void *object);

/*
 * Each reads a field that is present; absent ones leave the target as it was, and so does a
 * failure. Texts are borrowed from the message.
 */
void fields_uuid(struct fields *fields, uint32_t index, struct uuid *uuid);
void fields_account_id(struct fields *fields, uint32_t index, struct text *id);
void fields_currency_code(struct fields *fields, uint32_t index, struct text *code);
void fields_amount(struct fields *fields, uint32_t index, u128 *amount);
void fields_time(struct fields *fields, uint32_t index, int64_t *time_ns);
void fields_integer(struct fields *fields, uint32_t index, int64_t min, int64_t max,
                    int64_t *integer);
void fields_boolean(struct fields *fields, uint32_t index, bool *boolean);
/* 1 to size_max bytes of any characters. */
void fields_any_string(struct fields *fields, uint32_t index, size_t size_max, struct text *text);
/* For people: see gateway/json/plain_text.h. */
void fields_string(struct fields *fields, uint32_t index, size_t size_max, struct text *text);
/* As it was sent, or in the room for it. */
void fields_metadata(struct fields *fields, uint32_t index, struct text *source);
void fields_cursor(struct fields *fields, uint32_t index, uint64_t *cursor);
void fields_point(struct fields *fields, uint32_t index, struct point *point);
/* Which of the field's choices it is. */
void fields_choice(struct fields *fields, uint32_t index, uint32_t *choice);
/* Sets a bit for each word of an array, which must be present. */
void fields_choices(struct fields *fields, uint32_t index, uint16_t *set);

/* Refuses a field for a code of amount_read: says how to write what is nearly an amount, and of
 * all else `otherwise` (NULL: the code's own text). */
void fields_amount_fail(struct fields *fields, uint32_t index, enum code code,
                        const char *otherwise);

/* An amount as a JSON value; CODE_OK or the amount's own code. Also for overdraft limits. */
enum code amount_read(const struct value *value, u128 *amount);
/* The same for a field that is present; it follows fields->oversized. */
enum code fields_amount_read(const struct fields *fields, uint32_t index, u128 *amount);
/* The same for a string's text. */
enum code amount_text_read(struct text text, u128 *amount);

#endif

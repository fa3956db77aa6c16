/*
 * The fields of a command as rows of a table, and what is done by walking them: the binary form,
 * names and numbers, what a retry must repeat. The gateway reads JSON and writes the OpenRPC
 * document from the same rows (gateway/methods/fields.h), and describes its other methods with
 * them.
 *
 * The binary form is a varint with a bit for each optional field that is given, then the values, in
 * the order of the rows. So fields are only ever added at the end, and optional; a form with a bit
 * that no row has is newer than this program.
 */
#ifndef LEDGER_FORM_H
#define LEDGER_FORM_H

#include "ledger/model/types.h"

/* Behind each type that a command may have: its value in C. The others are the gateway's own. */
enum field_type {
    TYPE_UUID,          /* struct uuid */
    TYPE_ACCOUNT_ID,    /* struct text: the name of something new */
    TYPE_ACCOUNT,       /* struct ref: an account that exists */
    TYPE_CURRENCY_CODE, /* struct text: of a new currency */
    TYPE_CURRENCY,      /* struct ref */
    TYPE_AMOUNT,        /* u128, positive */
    TYPE_OVERDRAFT,     /* struct overdraft */
    TYPE_TIME,          /* int64_t */
    TYPE_REFERENCE,     /* struct text */
    TYPE_METADATA,      /* struct text: a JSON object */
    TYPE_SCALE,         /* uint8_t */
    TYPE_INTEGER,       /* uint64_t */
    TYPE_BOOLEAN,       /* bool */
    TYPE_CHOICE,        /* uint8_t, or bool: which of the field's choices */
    TYPE_CHOICES,       /* uint16_t: a set of the field's choices, with a bit for each */
    TYPE_USER,          /* struct ref: a user that exists */
    TYPE_PATTERNS,      /* struct patterns */
    TYPE_PATTERN,       /* struct text */
    TYPE_USERS,         /* struct patterns: ids of users, each once */
    TYPE_MAX,           /* u128: an amount, or zero */
    TYPE_DIGEST,        /* struct digest */
    TYPE_TIER,          /* struct text, which may be empty */
    TYPE_ZONE,          /* struct text, which may be empty */
    TYPE_LEGS,          /* struct leg[LEGS_MAX]; payments only, which have a codec of their own */
    TYPE_AMOUNTS,       /* the amounts of these legs alone */
    TYPE_CONDITIONS,    /* struct condition[CONDITIONS_MAX], on the accounts of these legs */
    TYPE_BALANCE,       /* any amount, also negative or zero */
    TYPE_BALANCE_NULL,  /* or null (available of an unlimited account) */
    TYPE_TURNOVER,      /* sums that only grow (results) */
    TYPE_TIME_NULL,
    TYPE_POINT,          /* a moment in the ledger's history (query.h) */
    TYPE_EVENT_ACCOUNTS, /* patterns (access.h), more than a user has */
    TYPE_EVENT_TYPES,    /* names of them (event.h) */
    TYPE_ITEMS,
    TYPE_LIMIT,
    TYPE_CURSOR,
    TYPE_INTEGER_NULL,
    TYPE_STRING,
    TYPE_ARRAY,
    TYPE_OBJECT,
    TYPE_COUNT
};

struct field_spec {
    const char *name;
    enum field_type type;
    bool required;
    const char *text; /* one phrase for the documents */

    /* Of commands only. */
    uint8_t number;  /* enum field (command.h) */
    uint16_t offset; /* of the value, in the command's own struct */
    /* Of the bool that says whether it is given. 0: a value of zero, or an empty text, is the same
     * as none. */
    uint16_t has;
    /* Fields that exclude each other share that byte, which begins as 0: its value where this one
     * is given. */
    uint8_t is;
    bool shorthand;  /* in JSON only: what it says stands in another field */
    bool retry_free; /* a retry may have another value: the first one stands */
    uint8_t level;   /* since which level of the ledger; 0: since the command's */
    /* A request must not have null here. An omission moves more money, gives more rights or skips a
     * change, and null is usually a value that went missing. */
    bool not_null;
    /* It is required in the command, but the gateway may fill it in for a request that omits it. */
    bool implied;

    /* Of TYPE_CHOICE and TYPE_CHOICES: its words, with NULL behind the last. New ones come at the
     * end. */
    const char *const *choices;

    /* Names a schema of gateway/methods/discover_schemas.c that describes the value more exactly
     * than its type does. For TYPE_ARRAY it describes each element. */
    const char *schema;
};

/* An account or currency: by the text that the client wrote, and by the number that the leader
 * found for it (0: none). The codec writes the number alone where there is one. */
struct ref {
    uint64_t number;
    struct text text;
};

/* Of accounts (ledger/model/access.h). */
struct patterns {
    uint32_t count;
    struct text list[USER_PATTERNS_MAX];
};

/* Are all of them ids, and none is there twice? */
bool patterns_are_ids(const struct patterns *patterns);

struct overdraft {
    enum overdraft_kind kind;
    u128 limit;
};

/* Metadata that was given and has been erased is an empty text. No client can send one. */
static inline bool metadata_is_erased(struct text metadata)
{
    return metadata.size == 0;
}

static inline bool metadata_size_valid(struct text metadata)
{
    return metadata.size >= sizeof("{}") - 1 || metadata_is_erased(metadata);
}

/* What stands in the legs of a payment has no value by itself. */
static inline bool field_in_legs(const struct field_spec *field)
{
    return field->type == TYPE_LEGS || field->type == TYPE_AMOUNTS ||
           field->type == TYPE_CONDITIONS;
}

static inline uint32_t field_choices_count(const struct field_spec *field)
{
    uint32_t count = 0;
    while (field->choices != NULL && field->choices[count] != NULL) {
        count++;
    }
    return count;
}

/* The address of a field's value in its struct. */
static inline void *field_at(const struct field_spec *field, void *object)
{
    return (char *)object + field->offset;
}

static inline const void *field_value(const struct field_spec *field, const void *object)
{
    return (const char *)object + field->offset;
}

/* What a client wrote there, for messages; empty where its type is no text or name. */
struct text field_text(const struct field_spec *field, const void *object);

bool field_given(const struct field_spec *field, const void *object);
/* Whether two values that are given are the same; of refs, `a` is resolved and `b` recorded. */
bool field_same(const struct field_spec *field, const void *a, const void *b);
/* Says whether it is given; its value becomes zero, for the caller to fill in. What `has` says is
 * not given keeps its value, which means nothing, or is another field's. */
void field_give(const struct field_spec *field, void *object, bool given);

void form_write(struct buffer *out, const struct field_spec *fields, uint32_t count,
                const void *object);
/* Texts are borrowed from the reader's bytes. STATUS_INVALID on damage, STATUS_NEWER where it has
 * fields that are not in the rows; *object is then undefined. */
enum status MUST_CHECK form_read(struct reader *reader, const struct field_spec *fields,
                                 uint32_t count, void *object);

/* Whether no account or currency in it has a number. */
bool form_names_only(const struct field_spec *fields, uint32_t count, const void *object);

/* The number, or 0 and the text. */
void ref_write(struct buffer *out, const struct ref *ref);

#endif

/*
 * The next release, for tests of upgrades (cmake -DPAYLEDGER_NEXT=ON): one more level, with one
 * more command and one more field; and another store format. In every other build all of this is
 * empty.
 */
#ifndef LEDGER_NEXT_H
#define LEDGER_NEXT_H

#ifdef PAYLEDGER_NEXT

enum { NEXT_LEVELS = 1, NEXT_FORMATS = 1 };

#define NEXT_KIND COMMAND_NEXT,

/* account.open: a text that only its record keeps. Its value stands behind the command's struct, in
 * the union of all. */
#define NEXT_FIELD                                                                                 \
    {"reference",          TYPE_REFERENCE,       false,                                            \
     "a text of your own", FIELD_REFERENCE,      offsetof(struct payment, legs[LEGS_MAX - 1]),     \
     .retry_free = true,   .level = LEVEL_NEWEST},

/* The same as account.open, under another name. */
#define NEXT_ROW                                                                                   \
    [COMMAND_NEXT] = {.method = "account.next",                                                    \
                      .level = LEVEL_NEWEST,                                                       \
                      .summary = "Opens an account",                                               \
                      .fields = account_open_fields,                                               \
                      .fields_count = ARRAY_COUNT(account_open_fields),                            \
                      .event = "account.opened_next",                                              \
                      .shown = SHOWN_ACCOUNT,                                                      \
                      .does = DOES_MAKE,                                                           \
                      .seen = account_open_seen,                                                   \
                      .decide = account_open_decide,                                               \
                      .effect = account_open_effect,                                               \
                      .scrub = account_open_scrub},

#else

enum { NEXT_LEVELS = 0, NEXT_FORMATS = 0 };

#define NEXT_KIND
#define NEXT_FIELD
#define NEXT_ROW

#endif

#endif

/*
 * What every command needs: its arguments, the cluster, and one way to say how it ended.
 */
#ifndef CLIENT_CONSOLE_H
#define CLIENT_CONSOLE_H

#include "base/crypto/key_file.h"
#include "base/text/args.h"
#include "cli/rpc/call.h"
#include "ledger/model/types.h"

#include <stdio.h>

/* Exit statuses of payledger. */
enum client_exit {
    CLIENT_DONE = 0,
    CLIENT_REFUSED = 1,
    CLIENT_USAGE = 2,
    CLIENT_UNKNOWN = 3,
    CLIENT_UNREACHABLE = 4,
    CLIENT_PENDING = 5 /* not paid yet, and perhaps never: it waits for approval */
};

struct console;

/* One command: a row of the table in verbs.c. */
struct verb {
    const char *name;  /* "account open" */
    const char *words; /* "ID CURRENCY" */
    const char *summary;
    const char *details; /* further lines of its help; "" for none */
    const struct option *options;
    uint32_t words_min, words_max;
    enum client_exit (*run)(struct console *console);
};

/* A currency as far as amounts need it. */
struct currency_scale {
    char code[CURRENCY_CODE_BYTES_MAX + 1];
    uint8_t scale;
};

/* The ledger's period settings. They are all zero until books_read (books.h) has run. */
struct books {
    bool known;
    bool dates_expiries;
    struct period_settings settings;
    int64_t seq;    /* at which they were read */
    int64_t now_ns; /* the later of ledger time and this machine's clock */
};

struct console {
    const struct verb *verb;
    struct args args;
    struct client_options options;
    bool json;
    FILE *out;
    FILE *errors;
    struct own_key own_key; /* found with it */
    bool own_key_found;
    struct caller *caller;    /* opened with the first call */
    struct buffer params;     /* for the command's use */
    struct buffer currencies; /* struct currency_scale, fetched once */
    bool currencies_known;
    struct books books;
    bool point_warned; /* that a point is not reached, which is said once */
};

/* Takes the common options from the arguments and the environment. Prints what is wrong. */
enum client_exit console_open(struct console *console, const struct verb *verb);
void console_close(struct console *console);

/* Says what is wrong with the arguments: CLIENT_USAGE. */
enum client_exit console_usage(struct console *console, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Says what failed on this machine (a file, memory): CLIENT_USAGE as well. */
enum client_exit console_fail(struct console *console, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Whether a key might cross a network without TLS. */
bool console_in_clear(const struct console *console);

/* With the path of the key's file. */
#define KEY_WITHHELD                                                                               \
    "The key in %s is sent to non-loopback addresses only over TLS: pass --ca FILE, or set "       \
    "PAYLEDGER_KEY"

/*
 * Looks for the key of who runs this, once. CLIENT_USAGE where it can't be read, and why is told.
 * That of the file is not used in clear: nobody has said that it is for these nodes.
 */
enum client_exit console_own_key(struct console *console);
/* Which key is sent from now on; NULL: none. Borrowed. Connects anew. */
void console_use_key(struct console *console, const char *key);

/* The cluster, connected when first used; NULL after a message where its options are wrong. */
struct caller *console_caller(struct console *console);

/*
 * Calls with console->params. CLIENT_DONE: reply->result is there. Else the end has been printed.
 */
enum client_exit console_call(struct console *console, const char *method, struct reply *reply);

/* As console_call, but not_found is no failure: it gives CLIENT_DONE and a result of NULL. */
enum client_exit console_find(struct console *console, const char *method, struct reply *reply);

/* Asks whether the API key sees all accounts. */
enum client_exit console_sees_all(struct console *console, bool *sees_all);

/* Makes a cheap read, whose result has the ledger's seq and time. */
enum client_exit console_position(struct console *console, struct reply *reply);

/* As console_call, for who judges himself what the call came to: *sent says it, and nothing is
 * printed of it. Else than CLIENT_DONE nothing was sent, and why is told. */
enum client_exit console_send(struct console *console, const char *method, enum call_end *sent,
                              struct reply *reply);

/* Begins the params of the next call, an object that the caller fills and closes. */
struct json_writer console_params(struct console *console);
/* Sets the params of the next call to an object with this one member. */
void console_param(struct console *console, const char *name, struct text value);

/*
 * Says which id a payment gets that was given none, before it is sent: who does not learn what
 * became of it sends it again with this id, and pays once.
 */
void console_id(struct console *console, const struct uuid *uuid);

/* Prints how a call ended that was not done; returns the exit status. */
enum client_exit console_end(struct console *console, enum call_end end, const struct reply *reply);

enum { REFUSAL_TEXT_BYTES = 512 };

/*
 * A refusal for people: the node's message, amounts in the currency's scale where it is known.
 * data: error.data, or NULL.
 */
void console_refusal(const struct console *console, struct text message, const struct value *data,
                     char text[REFUSAL_TEXT_BYTES]);

/* `payledger account list | head`: who reads has what they want, which is no failure. */
bool console_reader_gone(FILE *out);

/* With --json: prints the result as it came, and true. */
bool console_json(struct console *console, const struct reply *reply);

/* Asks for all currencies, once: no scale needs a call from then on. */
enum client_exit console_currencies(struct console *console);

/* The scale of a currency. Prints what is wrong. */
enum client_exit console_scale(struct console *console, struct text code, uint8_t *scale);

/* An amount with its currency, as people write it: "19.99 EUR", in one word or in two. */
struct money {
    char text[128];
    char code[CURRENCY_CODE_BYTES_MAX];
    struct text currency; /* within code */
    uint8_t scale;
    u128 minor; /* never 0 */
};

/* Reads the words from this one on; asks for the currency's scale. Prints what is wrong. */
enum client_exit console_money(struct console *console, uint32_t word, struct money *money);

/* Appends "min_seq" and "stale" from the options; the verb lists CONSOLE_READ_OPTIONS. */
enum client_exit console_read_mode(struct console *console, struct json_writer *writer);

#define CONSOLE_READ_OPTIONS                                                                       \
    {"--stale", NULL, false, "read this node's local state, which may be stale"},                  \
    {                                                                                              \
        "--min-seq", "SEQ", false, "read a state that includes this seq"                           \
    }

/* Small helpers over values; all accept NULL. */
const struct value *member(const struct value *object, const char *name);
struct text member_text(const struct value *object, const char *name);
/* A time to the second: "2026-12-22T10:11:12". */
struct text member_time(const struct value *object, const char *name);
int64_t member_integer(const struct value *object, const char *name);
bool member_boolean(const struct value *object, const char *name);
/* A string of minor units as "800.01"; "" where it is absent or null. */
const char *member_amount(const struct value *object, const char *name, uint8_t scale, char *text);

#endif

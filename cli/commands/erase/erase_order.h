/*
 * Finds the records of one order: the hold or payment that began it, the payments that follow that
 * one, and other attempts with their ids or references. It reads no account's history, unless a
 * recovery may have detached a capture from its hold.
 *
 * An erasure cannot be undone, and another customer can try the same reference or take the id of an
 * aborted item. A record is therefore certainly the order's only if it has no other accounts.
 */
#ifndef CLIENT_ERASE_ORDER_H
#define CLIENT_ERASE_ORDER_H

#include "cli/commands/erase/erase_record.h"
#include "ledger/model/reference.h"

struct order_account {
    char id[ACCOUNT_ID_BYTES_MAX + 1];
    char main[ACCOUNT_ID_BYTES_MAX + 1]; /* its own id, unless it is an expiring account */
    int64_t entries;
};

struct order {
    struct console *console;
    struct buffer records; /* struct erase_record, in the order of their discovery */
    /* Private. */
    uint32_t accounts_count;
    struct order_account accounts[2 * LEGS_MAX]; /* debit and credit of each leg */
    char reference[REFERENCE_BYTES_MAX + 1];     /* as the ledger compares it */
    int64_t first_seq;                           /* of the payment that began it */
    int64_t lost_ns;     /* the effective time of that payment if it is recovered, else 0 */
    int64_t detach_seq;  /* a detached capture can only come after this seq; 0: there is none */
    int64_t expired_ns;  /* when its hold expired, or 0 */
    bool has_recovered;  /* its hold, which may then lack legs */
    struct buffer links; /* of the events that are indexed by type */
    char cursor[ERASE_CURSOR_BYTES]; /* after the last of those events */
    size_t read_count;               /* of the records; the later ones have only their seq */
    struct buffer references;        /* struct digest, of its payments that are certain */
};

/* Takes a result of payment.get, which is invalid afterwards. Prints any error. Call order_close in
 * any case. */
enum client_exit order_open(struct order *order, struct console *console,
                            const struct value *payment);
void order_close(struct order *order);

/* Appends the records that no earlier call has found. Prints any error. */
enum client_exit order_find(struct order *order);

#endif

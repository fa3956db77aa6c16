/*
 * How a payment stands that has to wait for approval. Each of its records has all of this as it was
 * then: the first one, and one for each step (ledger/rules/approval.h). So nothing else is stored
 * of it but which of them is the newest, in table `followed`.
 */
#ifndef LEDGER_WAIT_H
#define LEDGER_WAIT_H

#include "ledger/model/command.h"

struct wait {
    enum payment_status status; /* PAYMENT_PLAIN: it never waited, and the rest means nothing */
    uint64_t first_seq;         /* at which it began to wait */
    uint64_t sender;            /* the user who sent it then, as in struct sender */
    int64_t ends_ns;
    uint32_t count; /* 1..IN_FORCE_MAX */
    struct wait_rule {
        uint64_t seq; /* of the rule */
        /* A bit for each of its approvers: who has approved, and whose word never counts. */
        uint16_t approved, barred;
    } rules[IN_FORCE_MAX]; /* oldest first */
};
static_assert(APPROVERS_MAX <= 16, "each approver has his bit");

enum { WAIT_BYTES_MAX = 32 + 14 * IN_FORCE_MAX };

/* As a part of the record at seq. False on any damage. */
void wait_part_write(struct buffer *out, const struct wait *wait);
bool wait_part_read(struct reader *reader, uint64_t seq, struct wait *wait);

/* The same with names, as clients see it. */
struct wait_shown {
    uint64_t first_seq;
    int64_t ends_ns;
    uint32_t count; /* 0: the answer has no room for them */
    struct approvals_shown {
        char rule[ACCOUNT_ID_BYTES_MAX + 1];
        uint8_t need;
        uint8_t by_count;
        struct text by[APPROVERS_MAX];
    } rules[IN_FORCE_MAX];
};

void wait_shown_write(struct buffer *out, const struct wait_shown *view);
/* Texts are borrowed from the reader's bytes. False on any damage; *view is then undefined. */
bool wait_shown_read(struct reader *reader, struct wait_shown *view);

#endif

/* Users, and the ledger's own access, as answers have them. */
#ifndef LEDGER_USER_SHOWN_H
#define LEDGER_USER_SHOWN_H

#include "ledger/model/access.h"

struct access_shown {
    bool closed;
    uint32_t admins_count;
    struct text admins[ADMINS_MAX];       /* ids of all administrators */
    uint64_t mandates_count;              /* live ones that were made without a key */
    struct text mandates[LIST_ITEMS_MAX]; /* ids of the oldest of them */
};

/* maker: the id of user->maker, empty where there is none. */
void user_shown_write(struct buffer *out, const struct user *user, struct text maker);
/* STATUS_INVALID on any damage. *maker is borrowed from the reader's bytes. */
enum status MUST_CHECK user_shown_read(struct reader *reader, struct user *user,
                                       struct text *maker);

void access_shown_write(struct buffer *out, const struct access_shown *access);
/* Texts are borrowed from the reader's bytes. */
enum status MUST_CHECK access_shown_read(struct reader *reader, struct access_shown *access);

#endif

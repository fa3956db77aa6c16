/* Users and keys as LMDB keeps them. */
#ifndef LEDGER_USER_ROW_H
#define LEDGER_USER_ROW_H

#include "ledger/model/access.h"

enum {
    USER_ROW_FIXED_BYTES = 52,
    USER_ROW_KEY_BYTES = 12,
    USER_ROW_BYTES_MAX = USER_ROW_FIXED_BYTES + USER_KEYS_MAX * USER_ROW_KEY_BYTES +
                         USER_PATTERNS_MAX * (1 + ACCOUNT_ID_BYTES_MAX) + ACCOUNT_ID_BYTES_MAX,
    KEY_ROW_BYTES = 16,
    ACCESS_ROW_BYTES_MAX = 1 + 4 * ADMINS_MAX
};

/* The key of the rules in table meta; without a row they are all zero. */
#define ACCESS_KEY "access"

/* Gives the size of the row. */
size_t user_row_write(uint8_t row[USER_ROW_BYTES_MAX], const struct user *user);
/* The number is the key. STATUS_CORRUPT on any damage; *user is then undefined. */
enum status MUST_CHECK user_row_read(struct text row, uint64_t number, struct user *user);

size_t key_row_write(uint8_t row[KEY_ROW_BYTES], const struct key_owner *owner);
enum status MUST_CHECK key_row_read(struct text row, struct key_owner *owner);

size_t access_row_write(uint8_t row[ACCESS_ROW_BYTES_MAX], const struct access_rules *rules);
enum status MUST_CHECK access_row_read(struct text row, struct access_rules *rules);

#endif

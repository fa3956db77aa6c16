/*
 * Users, their names and keys: do the rows lead to each other, and are there as many as records
 * have made?
 */
#include "ledger/scrub/scrub_internal.h"

#include "base/check.h"
#include "ledger/model/commands.h"

enum status scrub_user(struct scrub *scrub, const struct store_row *row, const void *value)
{
    const struct user *user = value;
    const struct text id = {.data = user->id, .size = user->id_size};
    uint64_t number = 0;
    if (user->changed_seq > scrub->now.seq) {
        return scrub_wrong(scrub, row, "it was changed after the newest command");
    }
    enum status status = store_value(scrub->txn, TABLE_USER_IDS, id, &number);
    status = scrub_referred(scrub, row, status, "its id is not in user_ids");
    return status == STATUS_OK && number != user->number
               ? scrub_wrong(scrub, row, "its id leads to another user")
               : status;
}

enum status scrub_user_id(struct scrub *scrub, const struct store_row *row, const void *value)
{
    struct user user;
    enum status status =
        store_value(scrub->txn, TABLE_USERS, key_of_number((const uint64_t *)value), &user);
    status = scrub_referred(scrub, row, status, "the user is missing");
    const struct text id = {.data = user.id, .size = user.id_size};
    return status == STATUS_OK && !text_equal(id, row->key)
               ? scrub_wrong(scrub, row, "the user has another id")
               : status;
}

enum status scrub_key(struct scrub *scrub, const struct store_row *row, const void *value)
{
    const struct key_owner *owner = value;
    struct user user;
    enum status status = store_value(scrub->txn, TABLE_USERS, key_of_number(&owner->user), &user);
    status = scrub_referred(scrub, row, status, "its user is missing");
    return status == STATUS_OK && owner->key > user.keys_made
               ? scrub_wrong(scrub, row, "its user has never had so many keys")
               : status;
}

/* ---- what records say ----------------------------------------------------------------------- */

/* Nobody may be behind a change of his own: that would be an old page in place of a new one. */
static enum status user_reached(struct scrub *scrub, const struct store_row *row, uint64_t number,
                                uint64_t seq)
{
    struct user user;
    enum status status = store_value(scrub->txn, TABLE_USERS, key_of_number(&number), &user);
    status = scrub_referred(scrub, row, status, "the user that it changed is missing");
    return status == STATUS_OK && user.changed_seq < seq
               ? scrub_damage(scrub, TABLE_USERS, key_of_number(&number),
                              "the user's row lacks a recorded change")
               : status;
}

/* The key that a record has made, whose user it names. */
static enum status key_made(struct scrub *scrub, const struct store_row *row, uint64_t seq,
                            const struct digest *fingerprint, uint64_t user)
{
    const struct text key = {.data = (const char *)fingerprint->bytes, .size = DIGEST_BYTES};
    struct key_owner owner;
    enum status status = store_value(scrub->txn, TABLE_KEYS, key, &owner);
    status = scrub_referred(scrub, row, status, "the key that it made is missing");
    scrub_owns(scrub, TABLE_KEYS, seq);
    return status == STATUS_OK && (owner.user != user || owner.seq != seq)
               ? scrub_wrong(scrub, row, "the key that it made is another one")
               : status;
}

enum status user_create_scrub(struct scrub *scrub, const struct store_row *row, uint64_t seq)
{
    const struct user_create *create = &scrub->command.user_create;
    uint64_t number = 0;
    struct user user;
    enum status status = store_value(scrub->txn, TABLE_USER_IDS, create->id, &number);
    if (status == STATUS_OK) {
        status = store_value(scrub->txn, TABLE_USERS, key_of_number(&number), &user);
    }
    status = scrub_referred(scrub, row, status, "the user that it made is missing");
    scrub_owns(scrub, TABLE_USERS, seq);
    scrub_owns(scrub, TABLE_USER_IDS, seq);
    if (status == STATUS_OK && user.seq != seq) {
        return scrub_wrong(scrub, row, "the user that it made has another seq");
    }
    return status == STATUS_OK && create->has_fingerprint
               ? key_made(scrub, row, seq, &create->fingerprint, number)
               : status;
}

enum status user_update_scrub(struct scrub *scrub, const struct store_row *row, uint64_t seq)
{
    return user_reached(scrub, row, scrub->command.user_update.user.number, seq);
}

enum status key_create_scrub(struct scrub *scrub, const struct store_row *row, uint64_t seq)
{
    const struct key_create *create = &scrub->command.key_create;
    const enum status status = user_reached(scrub, row, create->user.number, seq);
    return status == STATUS_OK
               ? key_made(scrub, row, seq, &create->fingerprint, create->user.number)
               : status;
}

enum status key_end_scrub(struct scrub *scrub, const struct store_row *row, uint64_t seq)
{
    return user_reached(scrub, row, scrub->command.key_end.user.number, seq);
}

/* Later ones may have opened the ledger again: the newest is compared when all was done anew. */
enum status access_set_scrub(struct scrub *scrub, const struct store_row *row, uint64_t seq)
{
    (void)scrub;
    (void)row;
    (void)seq;
    return STATUS_OK;
}

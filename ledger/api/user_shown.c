/* A user is shown by his row: it has nothing that others may not know. */
#include "ledger/api/user_shown.h"

#include "base/check.h"
#include "ledger/model/codec.h"
#include "ledger/model/user_row.h"

void user_shown_write(struct buffer *out, const struct user *user, struct text maker)
{
    uint8_t row[USER_ROW_BYTES_MAX];
    const struct text bytes = {.data = (const char *)row, .size = user_row_write(row, user)};
    write_varint(out, user->number);
    write_text(out, bytes);
    if (user->maker != 0) {
        write_text(out, maker);
    }
}

enum status user_shown_read(struct reader *reader, struct user *user, struct text *maker)
{
    const uint64_t number = read_varint(reader);
    const struct text row = read_text(reader, USER_ROW_BYTES_MAX);
    *maker = TEXT("");
    return !reader->failed && number > 0 && user_row_read(row, number, user) == STATUS_OK &&
                   (user->maker == 0 || read_account_id(reader, maker))
               ? STATUS_OK
               : STATUS_INVALID;
}

void access_shown_write(struct buffer *out, const struct access_shown *access)
{
    assert(access->admins_count <= ADMINS_MAX);
    write_u8(out, access->closed ? 1 : 0);
    write_u8(out, (uint8_t)access->admins_count);
    for (uint32_t i = 0; i < access->admins_count; i++) {
        write_text(out, access->admins[i]);
    }
    write_varint(out, access->mandates_count);
    for (uint32_t i = 0; i < access->mandates_count && i < LIST_ITEMS_MAX; i++) {
        write_text(out, access->mandates[i]);
    }
}

enum status access_shown_read(struct reader *reader, struct access_shown *access)
{
    const uint8_t closed = read_u8(reader);
    const uint8_t count = read_u8(reader);
    if (reader->failed || closed > 1 || count > ADMINS_MAX) {
        return STATUS_INVALID;
    }
    access->closed = closed == 1;
    access->admins_count = count;
    for (uint32_t i = 0; i < count; i++) {
        if (!read_account_id(reader, &access->admins[i])) {
            return STATUS_INVALID;
        }
    }
    bool valid = read_number(reader, SEQ_MAX, &access->mandates_count);
    for (uint32_t i = 0; valid && i < access->mandates_count && i < LIST_ITEMS_MAX; i++) {
        valid = read_account_id(reader, &access->mandates[i]);
    }
    return valid ? STATUS_OK : STATUS_INVALID;
}

#include "base/text/encoding.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <unistr.h>

enum {
    BYTE_ORDER_MARK = 0xFEFF,
    CONTROL_Z = 0x1A, /* DOS programs end a text file with it */
    HEAD_BYTES = 8,   /* a later control character is an error of its line */
};

#define NOT_TEXT                                                                                   \
    "is a workbook, damaged, or otherwise not text in UTF-8 or in UTF-16 with a byte order mark"

static bool starts_with(struct text text, struct text prefix)
{
    return text.size >= prefix.size && memcmp(text.data, prefix.data, prefix.size) == 0;
}

/* The text starts with a byte order mark. iconv would need modules that the archive cannot load. */
static bool utf16_convert(struct text text, struct buffer *out)
{
    uint16_t *units = text.size % 2 == 0 ? malloc(text.size) : NULL;
    if (units == NULL) {
        return false;
    }
    memcpy(units, text.data, text.size);
    if (units[0] != BYTE_ORDER_MARK) {
        swab(text.data, units, (ssize_t)text.size);
    }
    size_t size = 0;
    uint8_t *utf8 = u16_to_u8(units, text.size / 2, NULL, &size);
    const bool converted = utf8 != NULL;
    free(units);
    write_bytes(out, utf8, converted ? size : 0);
    free(utf8);
    return converted;
}

const char *encoding_decode(struct text *text, struct buffer *room)
{
    if (starts_with(*text, TEXT("\xFF\xFE")) || starts_with(*text, TEXT("\xFE\xFF"))) {
        if (!utf16_convert(*text, room)) {
            return NOT_TEXT;
        }
    } else if (text->size > 0 && memchr(text->data, '\n', text->size) == NULL) {
        write_bytes(room, text->data, text->size);
    }
    if (room->failed) {
        return "does not fit into memory";
    }
    if (room->size > 0) {
        const bool has_newline = memchr(room->data, '\n', room->size) != NULL;
        for (size_t i = 0; i < room->size && !has_newline; i++) {
            room->data[i] = room->data[i] == '\r' ? '\n' : room->data[i];
        }
        *text = (struct text){(const char *)room->data, room->size};
    }
    const struct text mark = TEXT("\xEF\xBB\xBF");
    while (starts_with(*text, mark)) {
        *text = (struct text){text->data + mark.size, text->size - mark.size};
    }
    text->size -= text->size > 0 && text->data[text->size - 1] == CONTROL_Z ? 1 : 0;
    for (size_t i = 0; i < text->size && i < HEAD_BYTES; i++) {
        const uint8_t byte = (uint8_t)text->data[i];
        if (byte < '\t' || (byte > '\r' && byte < ' ')) {
            return NOT_TEXT;
        }
    }
    return NULL;
}

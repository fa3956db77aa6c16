#include "base/text/encoding.h"

#include "base/text/json_text.h"

#include <string.h>

enum {
    SURROGATE_HIGH = 0xD800,
    SURROGATE_LOW = 0xDC00,
    SURROGATE_END = 0xE000,
    CONTROL_Z = 0x1A, /* DOS programs end a text file with it */
};

static bool starts_with(struct text text, struct text prefix)
{
    return text.size >= prefix.size && memcmp(text.data, prefix.data, prefix.size) == 0;
}

static const char *foreign_kind(struct text text)
{
    const struct {
        struct text signature;
        const char *fault;
    } kinds[] = {
        {TEXT("PK\3\4"), "is a workbook (.xlsx, .ods) or a ZIP archive, not text"},
        {TEXT("\xD0\xCF\x11\xE0"), "is a workbook (.xls) or another Office document, not text"},
        {TEXT("%PDF-"), "is a PDF document, not text"},
        {TEXT("{\\rtf"), "is a rich text document, not plain text"},
        {TEXT("\x1F\x8B"), "is compressed with gzip, not text"},
        {TEXT("\xFF\xFE\0\0"), "is UTF-32, not UTF-8"},
        {TEXT("\0\0\xFE\xFF"), "is UTF-32, not UTF-8"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(kinds); i++) {
        if (starts_with(text, kinds[i].signature)) {
            return kinds[i].fault;
        }
    }
    return NULL;
}

/* high: the index of each unit's more significant byte. */
static uint32_t unit_at(struct text text, size_t at, size_t high)
{
    return (uint32_t)(uint8_t)text.data[at + high] << 8 | (uint8_t)text.data[at + 1 - high];
}

/* Whether it starts with a byte order mark, or with two Latin characters. */
static bool is_utf16(struct text text, size_t high)
{
    const uint32_t first = text.size >= 2 ? unit_at(text, 0, high) : 0;
    const uint32_t second = text.size >= 4 ? unit_at(text, 2, high) : 0;
    return first == 0xFEFF ||
           (first > 0 && first <= UINT8_MAX && second > 0 && second <= UINT8_MAX);
}

static bool utf16_convert(struct text text, size_t high, struct buffer *out)
{
    for (size_t at = 0; at + 2 <= text.size; at += 2) {
        uint32_t character = unit_at(text, at, high);
        if (character >= SURROGATE_HIGH && character < SURROGATE_END) {
            at += 2;
            const uint32_t low = at + 2 <= text.size ? unit_at(text, at, high) : 0;
            if (character >= SURROGATE_LOW || low < SURROGATE_LOW || low >= SURROGATE_END) {
                return false;
            }
            character = 0x10000 + ((character - SURROGATE_HIGH) << 10) + (low - SURROGATE_LOW);
        }
        if (character == 0) {
            return false;
        }
        json_utf8_write(out, character);
    }
    return text.size % 2 == 0;
}

const char *encoding_decode(struct text *text, struct buffer *room)
{
    const char *fault = foreign_kind(*text);
    if (fault != NULL || text->size == 0) {
        return fault;
    }
    if (is_utf16(*text, 0) || is_utf16(*text, 1)) {
        if (!utf16_convert(*text, is_utf16(*text, 0) ? 0 : 1, room)) {
            return "is damaged or truncated UTF-16, not UTF-8";
        }
    } else if (memchr(text->data, '\n', text->size) == NULL) {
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
    return NULL;
}

#include "base/text/plain_form.h"

#include "base/check.h"
#include "base/text/json_text.h"

#include <string.h>

struct span {
    uint32_t first, last;
};

/* Joiners and selectors too, though emoji are made with them: a lone one shows as nothing. */
static const struct span hidden[] = {
    {0xAD, 0xAD},     {0x034F, 0x034F}, {0x115F, 0x1160},   {0x17B4, 0x17B5},   {0x180B, 0x180F},
    {0x200B, 0x200D}, {0x2060, 0x206F}, {0x3164, 0x3164},   {0xFE00, 0xFE0F},   {0xFEFF, 0xFEFF},
    {0xFFA0, 0xFFA0}, {0xFFF0, 0xFFFB}, {0x1BCA0, 0x1BCA3}, {0x1D173, 0x1D17A}, {0xE0000, 0xE0FFF},
};

static const struct span blanks[] = {
    {0xA0, 0xA0},     {0x1680, 0x1680}, {0x2000, 0x200A}, {0x202F, 0x202F},
    {0x205F, 0x205F}, {0x2800, 0x2800}, {0x3000, 0x3000},
};

static bool is_among(uint32_t character, const struct span *spans, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (character >= spans[i].first && character <= spans[i].last) {
            return true;
        }
    }
    return false;
}

bool plain_form_is_hidden(uint32_t character)
{
    return is_among(character, hidden, ARRAY_COUNT(hidden));
}

bool plain_form_is_blank(uint32_t character)
{
    return is_among(character, blanks, ARRAY_COUNT(blanks));
}

/* Control characters separate fields and lines: dropping them would join "1|23" and "12|3". */
static bool separates(uint32_t character)
{
    return character <= ' ' || (character >= 0x7F && character <= 0x9F) || character == 0x2028 ||
           character == 0x2029 || plain_form_is_blank(character);
}

bool plain_form_is_ascii(struct text text)
{
    uint8_t others = 0;
    for (size_t i = 0; i < text.size; i++) { /* no early exit, so that it is vectorized */
        others |= (uint8_t)(text.data[i] - ' ') > '~' - ' ';
    }
    return others == 0 &&
           (text.size == 0 || (text.data[0] != ' ' && text.data[text.size - 1] != ' '));
}

struct text plain_form(struct text text, char room[PLAIN_FORM_ROOM])
{
    if (plain_form_is_ascii(text) || text.size > NORMAL_FORM_BYTES_MAX || !json_utf8_valid(text)) {
        return text;
    }
    char kept[NORMAL_FORM_BYTES_MAX];
    size_t kept_size = 0;
    size_t trimmed_size = 0;
    size_t size = 0;
    const char *end = text.data + text.size;
    for (const char *at = text.data; at < end; at += size) {
        const uint32_t character = json_utf8_character(at, end, &size);
        if (separates(character)) {
            kept[kept_size] = ' ';
            kept_size += kept_size > 0 ? 1 : 0;
        } else if (!json_is_control(character) && !plain_form_is_hidden(character)) {
            memcpy(kept + kept_size, at, size);
            kept_size += size;
            trimmed_size = kept_size;
        }
    }
    return (struct text){room, normal_form((struct text){kept, trimmed_size}, room)};
}

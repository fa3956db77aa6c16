/*
 * Which characters a text for people may not have: those that act on others (Unicode's general
 * category Cc, the property Bidi_Control), those that nobody sees (Default_Ignorable_Code_Point),
 * and all blanks but the plain one (White_Space, and the empty Braille pattern). And no letters
 * that are written in another way than everybody else's (normal_form.h).
 */
#include "gateway/json/plain_text.h"

#include "base/check.h"
#include "base/text/json_text.h"
#include "base/text/normal_form.h"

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

void plain_text_mask(char *text)
{
    const char *end = text + strlen(text);
    size_t size = 0;
    for (char *at = text; at < end; at += size) {
        if (json_is_control(json_utf8_character(at, end, &size))) {
            memset(at, '?', size);
        }
    }
}

const char *plain_text_fault(struct text text)
{
    const char *end = text.data + text.size;
    size_t size = 0;
    for (const char *at = text.data; at < end; at += size) {
        const uint32_t character = json_utf8_character(at, end, &size);
        if (json_is_control(character)) {
            return "has a control character, or one that changes the direction of writing";
        }
        if (is_among(character, hidden, ARRAY_COUNT(hidden))) {
            return "has an invisible character, such as a soft hyphen, a zero-width space or a "
                   "joiner of emoji";
        }
        if (is_among(character, blanks, ARRAY_COUNT(blanks))) {
            return "has another blank than the plain one, such as a no-break space";
        }
    }
    if (!normal_form_is(text)) {
        return "is not in Unicode's form NFC, in which texts that look the same are the same: "
               "write it so, as text.normalize(\"NFC\") does";
    }
    const bool bare = text.size == 0 || (text.data[0] != ' ' && end[-1] != ' ');
    return bare ? NULL : "has a blank at its begin or end";
}

/*
 * Which characters a text for people may not have: those that act on others (Unicode's general
 * category Cc, the property Bidi_Control), those that nobody sees (Default_Ignorable_Code_Point),
 * and all blanks but the plain one (White_Space, and the empty Braille pattern). And no letters
 * that are written in another way than everybody else's (normal_form.h).
 */
#include "gateway/json/plain_text.h"

#include "base/text/json_text.h"
#include "base/text/plain_form.h"

#include <string.h>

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
    const char *first = text.data;
    while (first < end && *first >= ' ' && *first <= '~') {
        first++; /* printable ASCII needs none of the Unicode checks */
    }
    for (const char *at = first; at < end; at += size) {
        const uint32_t character = json_utf8_character(at, end, &size);
        if (json_is_control(character)) {
            return "has a control character, or one that changes the text direction";
        }
        if (plain_form_is_hidden(character)) {
            return "has an invisible character, such as a soft hyphen, a zero-width space or an "
                   "emoji joiner";
        }
        if (plain_form_is_blank(character)) {
            return "has a space other than U+0020, such as a no-break space";
        }
    }
    if (first < end && !normal_form_is(text)) {
        return "is not in Unicode normalization form NFC: normalize it, for example with "
               "text.normalize(\"NFC\")";
    }
    const bool bare = text.size == 0 || (text.data[0] != ' ' && end[-1] != ' ');
    return bare ? NULL : "has a leading or trailing space";
}

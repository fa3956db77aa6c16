#include "cli/console/escape.h"

#include "base/text/json_text.h"

enum { ASCII_DELETE = 0x7F };

static void escape(FILE *out, struct text text, bool json)
{
    size_t printed = 0;
    size_t size = 0;
    for (size_t i = 0; i < text.size; i += size) {
        const char *at = text.data + i;
        const char *end = text.data + text.size;
        const uint8_t byte = (uint8_t)*at;
        size = 1;
        if (byte < ASCII_DELETE && (json || byte >= ' ' || byte == '\n')) {
            continue;
        }
        const bool valid = byte <= ASCII_DELETE || json_utf8_sequence(at, end) > 0;
        const uint32_t character = valid ? json_utf8_character(at, end, &size) : 0;
        if (!json_is_control(character)) {
            continue;
        }
        (void)fwrite(text.data + printed, 1, i - printed, out);
        printed = i + size;
        if (json) {
            (void)fprintf(out, "\\u%04x", character);
        } else {
            (void)fwrite("????", 1, size, out);
        }
    }
    if (printed < text.size) {
        (void)fwrite(text.data + printed, 1, text.size - printed, out);
    }
}

void escape_message(FILE *out, struct text message)
{
    escape(out, message, false);
}

void escape_json(FILE *out, struct text json)
{
    escape(out, json, true);
}

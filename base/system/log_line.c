/*
 * A line is put together on the stack. As text it is "TIME LEVEL PART: ...", as JSON an object with
 * these as members; what a field is called is the same in both. Foreign text may neither begin a
 * line of its own nor steer the reader's terminal.
 */
#include "base/system/log_line.h"

#include "base/check.h"
#include "base/system/clock.h"
#include "base/text/json_text.h"

#include <stdatomic.h>
#include <stdio.h>
#include <string.h>

enum {
    MILLISECONDS_END = 23, /* of a time's text */
    TAIL_BYTES = 3         /* that always have room: a quote, a bracket, the newline */
};

static _Atomic int format_now = LOG_TEXT;
static _Atomic bool priority_shown;

struct line {
    char *bytes;
    size_t size;
};

void log_line_set_format(enum log_format format)
{
    assert(format == LOG_TEXT || format == LOG_JSON);
    atomic_store_explicit(&format_now, (int)format, memory_order_relaxed);
}

void log_line_set_priority(bool shown)
{
    atomic_store_explicit(&priority_shown, shown, memory_order_relaxed);
}

static size_t room_of(const struct line *line)
{
    return LOG_LINE_BYTES_MAX - TAIL_BYTES - line->size;
}

/* False, and nothing is written, where it has no room. */
static bool put(struct line *line, const char *bytes, size_t size)
{
    if (size > room_of(line)) {
        return false;
    }
    memcpy(line->bytes + line->size, bytes, size);
    line->size += size;
    return true;
}

static bool put_text(struct line *line, const char *text)
{
    return put(line, text, strlen(text));
}

/* Not a control character, nor a byte that is no UTF-8: terminals take some of those for one. */
static bool is_shown(const char *at, const char *end, size_t *size)
{
    if ((unsigned char)*at >= 0x80 && json_utf8_sequence(at, end) == 0) {
        *size = 1;
        return false;
    }
    return !json_is_control(json_utf8_character(at, end, size));
}

/* Between quotes, as JSON has it; what does not fit is cut. The closing quote has room. */
static void put_quoted(struct line *line, struct text text)
{
    const char *end = text.data + text.size;
    bool fits = put_text(line, "\"");
    for (const char *at = text.data; fits && at < end;) {
        size_t size = 0;
        if (!is_shown(at, end, &size)) {
            fits = put_text(line, "?");
        } else if (*at == '"' || *at == '\\') {
            const char escaped[] = {'\\', *at};
            fits = put(line, escaped, sizeof escaped);
        } else {
            fits = put(line, at, size);
        }
        at += size;
    }
    line->bytes[line->size++] = '"';
}

static void head_put(struct line *line, enum log_level level, const char *part, bool json)
{
    static const char *const names[] = {"debug", "info", "warn", "error"};
    static const char *const priorities[] = {"<7>", "<6>", "<4>", "<3>"};
    assert(level >= LOG_DEBUG && level <= LOG_ERROR && part != NULL);
    char time[TIME_TEXT_BYTES];
    char head[128];
    const int64_t now_ns = clock_wall_ns(clock_system());
    /* A clock that is set to before 1970 must not stop the node from saying so. */
    time_format(now_ns < 0 || now_ns > TIME_NS_MAX ? 0 : now_ns, time);
    if (atomic_load_explicit(&priority_shown, memory_order_relaxed)) {
        (void)put_text(line, priorities[level]);
    }
    (void)snprintf(head, sizeof head,
                   json ? "{\"time\":\"%.*sZ\",\"level\":\"%s\",\"part\":\"%.32s\""
                        : "%.*sZ %-5s %.32s: ",
                   MILLISECONDS_END, time, names[level], part);
    (void)put_text(line, head);
}

static size_t line_end(struct line *line, bool json)
{
    if (json) {
        line->bytes[line->size++] = '}';
    }
    line->bytes[line->size++] = '\n';
    assert(line->size <= LOG_LINE_BYTES_MAX);
    return line->size;
}

static void clean(char *bytes, size_t size)
{
    for (size_t i = 0, step = 0; i < size; i += step) {
        if (!is_shown(bytes + i, bytes + size, &step)) {
            memset(bytes + i, '?', step);
        }
    }
}

size_t log_line_text(char bytes[LOG_LINE_BYTES_MAX], enum log_level level, const char *part,
                     const char *format, va_list arguments)
{
    const bool json = atomic_load_explicit(&format_now, memory_order_relaxed) == LOG_JSON;
    struct line line = {.bytes = bytes};
    char text[LOG_LINE_BYTES_MAX];
    const int wanted = vsnprintf(text, sizeof text, format, arguments);
    assert(wanted >= 0);
    const size_t size = strlen(text);
    head_put(&line, level, part, json);
    if (json) {
        (void)put_text(&line, ",\"text\":");
        put_quoted(&line, (struct text){.data = text, .size = size});
        return line_end(&line, json);
    }
    clean(text, size);
    if (!put(&line, text, size)) {
        (void)put(&line, text, room_of(&line) - 3);
        (void)put_text(&line, "...");
    }
    return line_end(&line, json);
}

/* Can it stand behind its name without quotes? */
static bool is_word(struct text value)
{
    for (size_t i = 0; i < value.size; i++) {
        const char c = value.data[i];
        if (c <= ' ' || c > '~' || c == '"' || c == '=' || c == '\\') {
            return false;
        }
    }
    return value.size > 0;
}

size_t log_line_fields(char bytes[LOG_LINE_BYTES_MAX], enum log_level level, const char *part,
                       const struct log_field *fields, uint32_t count)
{
    const bool json = atomic_load_explicit(&format_now, memory_order_relaxed) == LOG_JSON;
    struct line line = {.bytes = bytes};
    head_put(&line, level, part, json);
    for (uint32_t i = 0; i < count; i++) {
        const struct log_field *field = &fields[i];
        char name[64];
        (void)snprintf(name, sizeof name, json ? ",\"%s\":" : i == 0 ? "%s=" : " %s=", field->name);
        /* All or nothing: half a value would be another one. */
        if (room_of(&line) < strlen(name) + 2 * field->value.size + 2) {
            break;
        }
        (void)put_text(&line, name);
        if (json ? field->is_number : is_word(field->value)) {
            (void)put(&line, field->value.data, field->value.size);
        } else {
            put_quoted(&line, field->value);
        }
    }
    return line_end(&line, json);
}

/* Says what a URL's query means as params. Whether they are good is left to the method. */
#include "gateway/events/feed_url.h"

#include "base/limits.h"
#include "base/text/json_text.h"
#include "gateway/json/json.h"

#include <string.h>

/* %2C is a comma, + a blank. What is no escape stays as it is. */
static void decode(struct text text, struct buffer *out)
{
    for (size_t i = 0; i < text.size; i++) {
        const bool has_two = text.data[i] == '%' && i + 2 < text.size;
        const int high = has_two ? json_hex_value(text.data[i + 1]) : -1;
        const int low = has_two ? json_hex_value(text.data[i + 2]) : -1;
        if (high >= 0 && low >= 0) {
            write_u8(out, (uint8_t)(high * 16 + low));
            i += 2;
        } else {
            write_u8(out, text.data[i] == '+' ? ' ' : (uint8_t)text.data[i]);
        }
    }
}

/* Cuts off what stands before the mark; the rest begins behind it. */
static struct text cut(struct text *rest, char mark)
{
    const char *at = rest->size == 0 ? NULL : memchr(rest->data, mark, rest->size);
    const size_t size = at == NULL ? rest->size : (size_t)(at - rest->data);
    const struct text before = {.data = rest->data, .size = size};
    rest->data += at == NULL ? size : size + 1;
    rest->size -= at == NULL ? size : size + 1;
    return before;
}

static bool is_number(struct text text)
{
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] < '0' || text.data[i] > '9') {
            return false;
        }
    }
    return text.size == 1 || (text.size > 1 && text.data[0] != '0');
}

/* Borrowed from `decoded` until the next call. */
static struct text value_decode(struct text value, struct buffer *decoded)
{
    buffer_clear(decoded);
    decode(value, decoded);
    return decoded->size == 0
               ? TEXT("")
               : (struct text){.data = (const char *)decoded->data, .size = decoded->size};
}

/* accounts=carol,shop:* is a list, and so is accounts=carol&accounts=shop:*, as libraries say it.
 */
static void list_write(struct json_writer *writer, const char *key, struct text rest,
                       struct buffer *decoded)
{
    bool begun = false;
    while (rest.size > 0) {
        struct text value = cut(&rest, '&');
        if (!text_equal(cut(&value, '='), text_of(key))) {
            continue;
        }
        if (!begun) {
            json_key(writer, key);
            json_array_open(writer);
            begun = true;
        }
        value = value_decode(value, decoded);
        do {
            json_text(writer, cut(&value, ','));
        } while (value.size > 0);
    }
    if (begun) {
        json_array_close(writer);
    }
}

/* from=7 is a number; all else is text. */
static void field_write(struct json_writer *writer, struct text name, struct text value)
{
    /* A key is written as it is: a stranger's must not end its string. */
    char key[32] = "";
    for (size_t i = 0; i < name.size && i + 1 < sizeof key; i++) {
        const char letter = name.data[i];
        key[i] =
            (char)(letter < ' ' || letter > '~' || letter == '"' || letter == '\\' ? '?' : letter);
    }
    json_key(writer, key);
    if (strcmp(key, "from") == 0 && is_number(value)) {
        json_raw(writer, value);
    } else {
        json_text(writer, value);
    }
}

static void params_write(struct json_writer *writer, const struct http_message *request,
                         struct buffer *decoded)
{
    struct text rest = request->query;
    const bool resumes = request->last_event_id.size > 0;
    json_object_open(writer);
    list_write(writer, "accounts", rest, decoded);
    list_write(writer, "types", rest, decoded);
    while (rest.size > 0) {
        struct text value = cut(&rest, '&');
        const struct text name = cut(&value, '=');
        /* A browser knows better how far it came; a program has none before its first event. */
        if (text_equal(name, TEXT("cursor")) && (resumes || value.size == 0)) {
            continue;
        }
        if (name.size > 0 && !text_equal(name, TEXT("accounts")) &&
            !text_equal(name, TEXT("types"))) {
            field_write(writer, name, value_decode(value, decoded));
        }
    }
    if (resumes) {
        json_field_text(writer, "cursor", request->last_event_id);
    }
    json_object_close(writer);
}

bool feed_url_message(const struct http_message *request, struct buffer *message)
{
    struct buffer decoded;
    buffer_init(&decoded, HTTP_HEAD_BYTES_MAX);
    struct json_writer writer = json_writer_of(message);
    json_object_open(&writer);
    json_field_string(&writer, "jsonrpc", "2.0");
    json_field_unsigned(&writer, "id", 1);
    json_field_string(&writer, "method", "event.subscribe");
    json_key(&writer, "params");
    params_write(&writer, request, &decoded);
    json_object_close(&writer);
    const bool whole = !message->failed && !decoded.failed;
    buffer_deinit(&decoded);
    return whole;
}

/*
 * One pass over the outermost object. Everything unusual ends it: an array, a key or value with an
 * escape, a second id, characters beyond ASCII, bytes behind the end.
 */
#include "gateway/json/glance.h"

#include "base/check.h"
#include "base/text/json_text.h"
#include "gateway/json/look.h"

#include <string.h>

struct found {
    bool has_version, has_id, has_method;
    struct request_id id;
    struct text method;
};

/* Steps over a string of any kind; `at` stands behind its first quote. */
static bool string_skip(struct look *look)
{
    while (look->at < look->end && *look->at != '"') {
        look->at += *look->at == '\\' && look->at + 1 < look->end ? 2 : 1;
    }
    if (look->at == look->end) {
        return false;
    }
    look->at++;
    return true;
}

/* Steps over a value up to the comma or bracket that ends it. */
static bool value_skip(struct look *look)
{
    uint32_t depth = 0;
    while (look->at < look->end) {
        const char c = *look->at;
        if (depth == 0 && (c == ',' || c == '}')) {
            return true;
        }
        look->at++;
        if (c == '"') {
            if (!string_skip(look)) {
                return false;
            }
        } else if (c == '{' || c == '[') {
            depth++;
        } else if (c == '}' || c == ']') {
            if (depth == 0) {
                return false;
            }
            depth--;
        }
    }
    return false;
}

bool look_id(struct look *look, struct request_id *id)
{
    struct text text;
    if (look->at < look->end && *look->at == '"') {
        id->kind = REQUEST_ID_STRING;
        if (!look_string(look, &text)) {
            return false;
        }
    } else {
        const char *begin = look->at;
        while (look->at < look->end && (json_is_digit(*look->at) || *look->at == '-')) {
            look->at++;
        }
        text = (struct text){.data = begin, .size = (size_t)(look->at - begin)};
        id->kind = REQUEST_ID_INTEGER;
        if (!json_is_integer(text)) {
            return false;
        }
    }
    if (text.size > REQUEST_ID_BYTES_MAX) {
        return false;
    }
    memcpy(id->text, text.data, text.size);
    id->size = (uint8_t)text.size;
    return true;
}

/* Steps over a request; its id is of kind REQUEST_ID_NULL where it has none. */
static bool request_skip(struct look *look, struct request_id *id)
{
    struct text key;
    *id = (struct request_id){.kind = REQUEST_ID_NULL};
    if (!look_mark(look, '{')) {
        return false;
    }
    do {
        if (!look_key(look, &key)) {
            return false;
        }
        const bool is_id = text_equal(key, TEXT("id"));
        if (is_id && id->kind != REQUEST_ID_NULL) {
            return false;
        }
        if (is_id ? !look_id(look, id) : !value_skip(look)) {
            return false;
        }
    } while (look_mark(look, ','));
    return look_mark(look, '}');
}

uint32_t glance_ids(struct text text, bool *is_array, struct request_id ids[ENVELOPES_MAX])
{
    assert(text.data != NULL || text.size == 0);
    struct look look = {.at = text.data, .end = text.data + text.size};
    const bool array = look_mark(&look, '[');
    uint32_t requests_count = 0;
    uint32_t count = 0;
    do {
        if (requests_count == ENVELOPES_MAX || !request_skip(&look, &ids[count])) {
            return 0;
        }
        requests_count++;
        count += ids[count].kind != REQUEST_ID_NULL ? 1 : 0;
    } while (array && look_mark(&look, ','));
    if ((array && !look_mark(&look, ']')) || look.at != look.end || count == 0) {
        return 0;
    }
    *is_array = array;
    return count;
}

/* The value of a key; false where it is none that the glance understands. */
static bool member_take(struct look *look, struct text key, struct found *found)
{
    if (text_equal(key, TEXT("id"))) {
        const bool first = !found->has_id;
        found->has_id = true;
        return first && look_id(look, &found->id);
    }
    if (text_equal(key, TEXT("method"))) {
        const bool first = !found->has_method;
        found->has_method = true;
        return first && look_string(look, &found->method);
    }
    if (text_equal(key, TEXT("jsonrpc"))) {
        struct text version;
        const bool first = !found->has_version;
        found->has_version = true;
        return first && look_string(look, &version) && text_equal(version, TEXT("2.0"));
    }
    return value_skip(look);
}

bool glance(struct text text, struct request_id *id, struct text *method)
{
    assert(text.data != NULL || text.size == 0);
    struct look look = {.at = text.data, .end = text.data + text.size};
    struct found found = {0};
    if (!look_mark(&look, '{')) {
        return false;
    }
    do {
        struct text key;
        if (!look_key(&look, &key) || !member_take(&look, key, &found)) {
            return false;
        }
    } while (look_mark(&look, ','));
    if (!look_mark(&look, '}') || look.at != look.end) {
        return false;
    }
    if (!found.has_version || !found.has_id || !found.has_method) {
        return false;
    }
    *id = found.id;
    *method = found.method;
    return true;
}

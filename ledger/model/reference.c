#include "ledger/model/reference.h"

#include "base/check.h"
#include "base/crypto/crypto.h"

#include <string.h>

/* No UTF-8 text contains this byte, so a substitute key is never the plain form of a reference. */
#define SUBSTITUTE_MARK '\xff'

static_assert(1 + DIGEST_BYTES <= REFERENCE_BYTES_MAX, "a substitute key fits");
static_assert((int)REFERENCE_BYTES_MAX < (int)NORMAL_FORM_BYTES_MAX, "each reference has a form");

struct text reference_key(struct text reference, char room[REFERENCE_BYTES_MAX])
{
    char form_room[PLAIN_FORM_ROOM];
    const struct text form = plain_form(reference, form_room);
    if (form.data == reference.data) {
        return reference;
    }
    if (form.size >= 1 && form.size <= REFERENCE_BYTES_MAX) {
        memcpy(room, form.data, form.size);
        return (struct text){room, form.size};
    }
    const struct digest digest = digest_of(form.data, form.size);
    room[0] = SUBSTITUTE_MARK;
    memcpy(room + 1, digest.bytes, DIGEST_BYTES);
    return (struct text){room, 1 + DIGEST_BYTES};
}

struct text reference_prefix_key(struct text prefix, char room[REFERENCE_BYTES_MAX])
{
    /* A final letter that combines with nothing keeps the spaces before it from being trimmed. */
    char ended[REFERENCE_BYTES_MAX + 1];
    char form_room[PLAIN_FORM_ROOM];
    assert(prefix.size <= REFERENCE_BYTES_MAX);
    memcpy(ended, prefix.data, prefix.size);
    ended[prefix.size] = 'x';
    const struct text form = plain_form((struct text){ended, prefix.size + 1}, form_room);
    size_t size = form.size - 1;
    while (size > 1 && form.data[size - 1] == ' ' && form.data[size - 2] == ' ') {
        size--;
    }
    size = size <= REFERENCE_BYTES_MAX ? size : 0;
    memcpy(room, form.data, size);
    return (struct text){room, size};
}

bool reference_same(struct text a, struct text b)
{
    char a_room[REFERENCE_BYTES_MAX];
    char b_room[REFERENCE_BYTES_MAX];
    return text_equal(a, b) || text_equal(reference_key(a, a_room), reference_key(b, b_room));
}

bool reference_is_plain(struct text reference)
{
    char room[REFERENCE_BYTES_MAX];
    return text_equal(reference_key(reference, room), reference);
}

struct text reference_to_send(struct text reference, char room[PLAIN_FORM_ROOM])
{
    const struct text form = normal_form_of(reference, room);
    return form.size <= REFERENCE_BYTES_MAX ? form : reference;
}

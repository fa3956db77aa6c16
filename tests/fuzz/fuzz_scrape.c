/* An HTTP response as a client reads it, in pieces: the first byte says how large. */
#include "base/check.h"
#include "base/limits.h"
#include "gateway/http/http.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct http *http = NULL;
    if (size == 0 || http_open(&http, HTTP_SIDE_CLIENT) != STATUS_OK) {
        return 0;
    }
    const size_t step = data[0] == 0 ? SIZE_MAX : data[0];
    enum status status = STATUS_AGAIN;
    for (size_t at = 1; at < size && status == STATUS_AGAIN;) {
        const size_t part = size - at < step ? size - at : step;
        size_t taken = 0;
        status = http_feed(http, data + at, part, &taken);
        assert(taken <= part && IMPLIES(status == STATUS_AGAIN, taken == part));
        at += taken;
    }
    assert(status == STATUS_OK || status == STATUS_AGAIN || status == STATUS_PROTOCOL);
    assert(IMPLIES(status == STATUS_OK, http_message(http)->body.size <= MESSAGE_BYTES_MAX));
    http_close(http);
    return 0;
}

/*
 * An open segment of raft's log. What is whole of it is so by itself, too; and with any one sector
 * not written it is never called damaged.
 */
#include "base/check.h"
#include "consensus/log/segment.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const size_t whole = segment_judge(data, size).whole_size;
    assert(whole <= size);
    const struct segment_verdict again = segment_judge(data, whole);
    assert(again.state == SEGMENT_WHOLE && again.whole_size == whole);
    uint8_t *torn = calloc(whole + SEGMENT_SECTOR_BYTES, 1);
    assert(torn != NULL);
    for (size_t at = 0; at < whole; at += SEGMENT_SECTOR_BYTES) {
        memcpy(torn, data, whole);
        memset(torn + at, 0, SEGMENT_SECTOR_BYTES);
        const enum segment_state state = segment_judge(torn, whole + SEGMENT_SECTOR_BYTES).state;
        assert(state == SEGMENT_WHOLE || state == SEGMENT_TORN);
    }
    free(torn);
    return 0;
}

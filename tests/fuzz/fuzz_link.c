/*
 * What a peer sends on a link. Items that are taken read the same after they were written again:
 * what was passed over, and what was missing, is not known then either.
 */
#include "base/check.h"
#include "node/state/link_item.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct buffer once;
    static struct buffer twice;
    struct reader reader = reader_of(data, size);
    struct link_item item;
    while (reader_left(&reader) > 0 && link_item_read(&reader, &item) == STATUS_OK) {
        if (item.kind == LINK_UNKNOWN) {
            continue;
        }
        once.size_max = twice.size_max = LINK_FRAME_BYTES_MAX;
        buffer_clear(&once);
        buffer_clear(&twice);
        link_item_write(&once, &item);
        assert(!once.failed);
        struct reader again = reader_of(once.data, once.size);
        struct link_item same;
        assert(link_item_read(&again, &same) == STATUS_OK && reader_left(&again) == 0);
        link_item_write(&twice, &same);
        assert(once.size == twice.size && memcmp(once.data, twice.data, once.size) == 0);
    }
    return 0;
}

/* Decides when a connection that is open passes nothing on. */
#include "consensus/transport/receipt.h"

#include "base/limits.h"

bool receipt_take(struct receipt *receipt, const uint8_t *bytes, size_t size)
{
    for (size_t i = 0; i < size; i++) {
        if (bytes[i] != RECEIPT_BYTE) {
            return false;
        }
    }
    *receipt = (struct receipt){0};
    return true;
}

bool receipt_is_missing(struct receipt *receipt)
{
    receipt->silent_ms = receipt->awaited ? receipt->silent_ms + PEER_WATCH_MS : 0;
    return receipt->silent_ms >= PEER_STALL_MS;
}

enum status receipt_give(struct stream *stream, bool *came)
{
    static const uint8_t byte = RECEIPT_BYTE;
    if (!*came) {
        return STATUS_OK;
    }
    *came = false;
    return stream_write(stream, &byte, sizeof byte);
}

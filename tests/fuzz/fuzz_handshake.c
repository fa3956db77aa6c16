/*
 * The first frame of a peer's connection. One that is understood says the same after it was written
 * again; of any other there is a sentence.
 */
#include "base/check.h"
#include "consensus/transport/handshake.h"

#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size < HANDSHAKE_BYTES) {
        return 0;
    }
    struct handshake first = {0};
    const enum refusal refusal = handshake_decode(data, &first);
    char text[REFUSAL_TEXT_BYTES] = "";
    refusal_explain(refusal, &first, text);
    assert(strlen(text) > 0);
    if (refusal != REFUSAL_NONE) {
        return 0;
    }
    uint8_t frame[HANDSHAKE_BYTES];
    handshake_encode(&first, frame);
    struct handshake again = {0};
    assert(handshake_decode(frame, &again) == REFUSAL_NONE);
    assert(again.kind == first.kind && again.refusal == first.refusal);
    assert(again.from == first.from && again.to == first.to);
    assert(again.standing.member_index == first.standing.member_index &&
           again.standing.era == first.standing.era && again.standing.pays == first.standing.pays);
    assert(digest_equal(&again.cluster_id, &first.cluster_id));
    return 0;
}

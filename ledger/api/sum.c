/* The checksum catches a cursor that was cut or mistyped. A forged one misleads only its sender. */
#include "ledger/api/sum.h"

#include "base/crypto/crc32c.h"
#include "ledger/model/codec.h"

void sum_write(struct buffer *out, const struct sum *sum)
{
    const size_t begin = out->size;
    write_varint(out, sum->seq);
    write_u32(out, sum->check);
    write_text(out, sum->last);
    for (size_t i = 0; i < 2; i++) {
        write_varint(out, sum->sides[i].accounts);
        write_u192(out, sum->sides[i].posted);
        write_u192(out, sum->sides[i].held);
    }
    write_u32(out, out->failed ? 0 : crc32c(0, out->data + begin, out->size - begin));
}

bool sum_read(struct reader *reader, struct sum *sum)
{
    const uint8_t *begin = reader->at;
    bool valid = read_number(reader, SEQ_MAX, &sum->seq);
    sum->check = read_u32(reader);
    sum->last = read_text(reader, ACCOUNT_ID_BYTES_MAX);
    for (size_t i = 0; i < 2; i++) {
        valid = read_number(reader, SEQ_MAX, &sum->sides[i].accounts) && valid;
        sum->sides[i].posted = read_u192(reader);
        sum->sides[i].held = read_u192(reader);
    }
    const size_t size = (size_t)(reader->at - begin);
    const uint32_t crc = read_u32(reader);
    return valid && !reader->failed && crc == crc32c(0, begin, size);
}

#include "node/datadir/offer_marker.h"

#include "base/net/address.h"

const struct note_kind note_offered = {.name = "offered", .magic = "paylOFFR", .version = 1};

enum status offer_marker_write(int dir_fd, const struct offer_marker *offer)
{
    struct buffer bytes;
    buffer_init(&bytes, NOTE_BYTES_MAX);
    write_u64(&bytes, offer->end.term);
    write_u64(&bytes, offer->end.index);
    for (uint32_t i = 0; i < offer->unlisted_count; i++) {
        char address[ADDRESS_TEXT_BYTES];
        address_format(offer->unlisted[i].host, offer->unlisted[i].port, address);
        write_u32(&bytes, offer->unlisted[i].id);
        write_text(&bytes, text_of(address));
    }
    const enum status status =
        bytes.failed ? STATUS_NO_MEMORY : note_write(dir_fd, &note_offered, bytes.data, bytes.size);
    buffer_deinit(&bytes);
    return status;
}

static bool offer_parse(struct reader from, struct offer_marker *offer)
{
    *offer = (struct offer_marker){0};
    offer->end.term = read_u64(&from);
    offer->end.index = read_u64(&from);
    while (!from.failed && reader_left(&from) > 0 && offer->unlisted_count < NODES_MAX) {
        struct consensus_peer *peer = &offer->unlisted[offer->unlisted_count++];
        peer->id = read_u32(&from);
        const struct text address = read_text(&from, ADDRESS_TEXT_BYTES);
        if (from.failed || peer->id == 0 || !address_parse(address, peer->host, &peer->port)) {
            return false;
        }
    }
    return !from.failed && reader_left(&from) == 0;
}

enum status offer_marker_take(int dir_fd, struct offer_marker *offer)
{
    struct buffer bytes;
    buffer_init(&bytes, NOTE_BYTES_MAX);
    enum status status = note_read(dir_fd, &note_offered, &bytes);
    if (status == STATUS_OK && !offer_parse(reader_of(bytes.data, bytes.size), offer)) {
        status = STATUS_CORRUPT;
    }
    buffer_deinit(&bytes);
    if (status == STATUS_NOT_FOUND) {
        return status;
    }
    const enum status removed = note_remove(dir_fd, &note_offered);
    return status == STATUS_OK ? removed : status;
}

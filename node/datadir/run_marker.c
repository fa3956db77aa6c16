/* The payload is one byte of enum last_stop, and the kernel's boot id. */
#include "node/datadir/run_marker.h"

#include "base/limits.h"
#include "base/system/log.h"
#include "base/system/process.h"
#include "node/datadir/note.h"

#include <string.h>

static const struct note_kind note_run = {.name = "run", .magic = "paylRUNS", .version = 1};

enum last_stop run_marker_read(int dir_fd)
{
    struct buffer bytes;
    buffer_init(&bytes, NOTE_BYTES_MAX);
    const enum status status = note_read(dir_fd, &note_run, &bytes);
    const bool is_whole = status == STATUS_OK && bytes.size == 1 + BOOT_ID_BYTES;
    uint8_t boot_id[BOOT_ID_BYTES];
    enum last_stop stop = LAST_STOP_MACHINE;
    if (status == STATUS_NOT_FOUND || (is_whole && bytes.data[0] == LAST_STOP_CLEAN)) {
        stop = LAST_STOP_CLEAN;
    } else if (is_whole && bytes.data[0] == LAST_STOP_PROCESS && process_boot_id(boot_id) &&
               memcmp(boot_id, bytes.data + 1, BOOT_ID_BYTES) == 0) {
        stop = LAST_STOP_PROCESS;
    }
    buffer_deinit(&bytes);
    return stop;
}

void run_marker_check(void)
{
    uint8_t boot_id[BOOT_ID_BYTES];
    if (!process_boot_id(boot_id)) {
        log_warn("node",
                 "cannot read the boot id in /proc/sys/kernel/random/boot_id: after a crash "
                 "of this process, payments may wait for an absent node as after a power "
                 "cut. Make the file readable; in a systemd unit, remove ProcSubset=pid");
    }
}

enum status run_marker_write(int dir_fd, enum last_stop stop)
{
    uint8_t payload[1 + BOOT_ID_BYTES] = {(uint8_t)stop};
    (void)process_boot_id(payload + 1); /* zeros match no boot */
    return note_write(dir_fd, &note_run, payload, sizeof(payload));
}

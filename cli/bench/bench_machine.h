/*
 * The machine that runs `payledger bench`, and the time that one of its disks takes to flush.
 */
#ifndef CLIENT_BENCH_MACHINE_H
#define CLIENT_BENCH_MACHINE_H

#include "base/bytes.h"
#include "cli/bench/histogram.h"

enum { BENCH_MACHINE_TEXT_BYTES = 160 };

struct bench_machine {
    char cpu[BENCH_MACHINE_TEXT_BYTES];
    char kernel[BENCH_MACHINE_TEXT_BYTES];
    uint64_t cores;
    uint64_t memory_bytes;
    double load; /* average of the last minute */
    struct histogram flush_us;
};

/* Fills all but flush_us. */
void bench_machine_read(struct bench_machine *machine);

/* Times fdatasync on a temporary file in `dir`. Returns 0, or the errno of what failed. */
int bench_machine_flush(const char *dir, struct histogram *flush_us);

#endif

#include "cli/bench/bench_machine.h"

#include "base/system/clock.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/utsname.h>
#include <unistd.h>

enum { FLUSH_COUNT = 200, FLUSH_BYTES = 4096 };

void bench_machine_read(struct bench_machine *machine)
{
    char line[BENCH_MACHINE_TEXT_BYTES];
    struct utsname name = {0};
    (void)snprintf(machine->cpu, sizeof(machine->cpu), "unknown");
    FILE *file = fopen("/proc/cpuinfo", "re");
    if (file != NULL) {
        while (fgets(line, sizeof(line), file) != NULL &&
               sscanf(line, "model name : %150[^\n]", machine->cpu) != 1) {
        }
        (void)fclose(file);
    }
    (void)uname(&name);
    (void)snprintf(machine->kernel, sizeof(machine->kernel), "%s %s", name.sysname, name.release);
    machine->cores = (uint64_t)sysconf(_SC_NPROCESSORS_ONLN);
    machine->memory_bytes = (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE);
    (void)getloadavg(&machine->load, 1);
}

int bench_machine_flush(const char *dir, struct histogram *flush_us)
{
    char path[PATH_MAX];
    if (snprintf(path, sizeof(path), "%s/payledger-flush-XXXXXX", dir) >= (int)sizeof(path)) {
        return ENAMETOOLONG;
    }
    const int file = mkstemp(path);
    if (file < 0) {
        return errno;
    }
    (void)unlink(path);
    int error = 0;
    /* The first write allocates the block and is not counted: the Raft log is preallocated too. */
    for (int i = 0; i <= FLUSH_COUNT && error == 0; i++) {
        const uint8_t bytes[FLUSH_BYTES] = {1, (uint8_t)i};
        const uint64_t begin_ns = clock_monotonic_ns(clock_system());
        errno = ENOSPC; /* a short write sets none */
        if (pwrite(file, bytes, sizeof(bytes), 0) != FLUSH_BYTES || fdatasync(file) != 0) {
            error = errno;
        } else if (i > 0) {
            histogram_add(flush_us, (clock_monotonic_ns(clock_system()) - begin_ns) / 1000);
        }
    }
    (void)close(file);
    return error;
}

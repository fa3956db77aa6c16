/* Anonymous mappings and transparent huge pages. */
#include "base/system/memory.h"

#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>

enum { HUGE_PAGE_BYTES = 2 * 1024 * 1024, PAGE_BYTES = 4096 };
/* The kernel may read no more than a step for one request. */
enum { READ_AHEAD_BYTES = 1024 * 1024, READ_AHEAD_STEP_BYTES = 128 * 1024 };

void memory_prefer_huge(void *memory, size_t size)
{
    /* A table of which only the start is used keeps small pages. */
    const size_t small = HUGE_PAGE_BYTES / 2;
    const size_t skip = small + (0 - ((uintptr_t)memory + small)) % HUGE_PAGE_BYTES;
    if (size >= skip + HUGE_PAGE_BYTES) {
        (void)madvise((char *)memory + skip, (size - skip) / HUGE_PAGE_BYTES * HUGE_PAGE_BYTES,
                      MADV_HUGEPAGE);
    }
}

void *memory_map(size_t size)
{
    void *memory = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (memory == MAP_FAILED) {
        return NULL;
    }
    memory_prefer_huge(memory, size);
    return memory;
}

void memory_prefer_small(void *memory, size_t size)
{
    (void)madvise(memory, size, MADV_NOHUGEPAGE);
}

void memory_unmap(void *memory, size_t size)
{
    if (memory != NULL) {
        (void)munmap(memory, size);
    }
}

bool memory_advise_random(const void *inside)
{
    FILE *maps = fopen("/proc/self/maps", "re");
    if (maps == NULL) {
        return false;
    }
    bool advised = false;
    char *line = NULL;
    size_t capacity = 0;
    while (!advised && getline(&line, &capacity, maps) > 0) {
        char *dash = NULL;
        const uintptr_t first = strtoull(line, &dash, 16);
        const uintptr_t end = strtoull(dash + 1, NULL, 16);
        advised = first <= (uintptr_t)inside && (uintptr_t)inside < end &&
                  madvise((void *)first, end - first, MADV_RANDOM) == 0;
    }
    free(line);
    (void)fclose(maps);
    return advised;
}

void memory_read_ahead(struct read_ahead *ahead, const void *address)
{
    const uintptr_t at = (uintptr_t)address;
    const uintptr_t last = ahead->last;
    ahead->last = at;
    if (at / PAGE_BYTES <= last / PAGE_BYTES || at - last > READ_AHEAD_BYTES) {
        return;
    }
    if (ahead->end < at || ahead->end > at + READ_AHEAD_BYTES + READ_AHEAD_STEP_BYTES) {
        ahead->end = at / READ_AHEAD_STEP_BYTES * READ_AHEAD_STEP_BYTES;
    }
    for (; ahead->end < at + READ_AHEAD_BYTES; ahead->end += READ_AHEAD_STEP_BYTES) {
        (void)madvise((void *)ahead->end, READ_AHEAD_STEP_BYTES, MADV_WILLNEED);
    }
}

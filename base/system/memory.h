/* Memory for large tables that are read at random addresses. */
#ifndef BASE_MEMORY_H
#define BASE_MEMORY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { MEMORY_LINE_BYTES = 64 }; /* of the processor's caches */

/* Asks for huge pages, which save most TLB misses, from the second MiB on. The kernel may refuse.
 */
void memory_prefer_huge(void *memory, size_t size);

/* Zeroed and aligned memory, of which only the written pages count; NULL: none. Prefers huge pages.
 */
void *memory_map(size_t size);
/* Takes that back, for a table that may have few rows far apart. */
void memory_prefer_small(void *memory, size_t size);
/* NULL is allowed. */
void memory_unmap(void *memory, size_t size);

/* Stops the kernel's read-ahead in the mapping that contains this address. False if that failed. */
bool memory_advise_random(const void *inside);

/* Starts to load these bytes into the processor's caches. */
static inline void memory_warm(const void *memory, size_t size)
{
    for (size_t at = 0; at < size; at += MEMORY_LINE_BYTES) {
        __builtin_prefetch((const char *)memory + at);
    }
    __asm__ volatile(""); /* else gcc removes the calls of functions that only prefetch */
}

/* One reader's way through such a mapping. It starts zeroed. */
struct read_ahead {
    uintptr_t last, end;
};

/* Notes that the reader is at this address. While it moves up in small steps, the kernel is asked
 * to read what follows. */
void memory_read_ahead(struct read_ahead *ahead, const void *address);

#endif

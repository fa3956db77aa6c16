/*
 * What this process costs and may cost, and what it tells its supervisor.
 */
#ifndef BASE_PROCESS_H
#define BASE_PROCESS_H

#include "base/bytes.h"

/* CPU time of all threads so far, user and system, in microseconds. */
uint64_t process_cpu_us(void);

/* How often the calling thread has lost its processor to another one while it had work. */
uint64_t process_thread_preemptions(void);

/* Names the calling thread for `top -H`, with at most 15 bytes. The main thread keeps its name,
 * which is also that of the process. */
void process_thread_name(const char *name);

struct process_memory {
    uint64_t resident_bytes;
    uint64_t file_bytes; /* of them: pages of files, which the kernel can take back */
};

/* False where /proc can not be read. */
bool process_memory(struct process_memory *memory);
/* The least that a cgroup around this process allows, or the machine's memory. */
uint64_t process_memory_limit(void);

/* Files and sockets; takes a moment where there are thousands (before Linux 6.2). */
uint32_t process_open_files(void);
uint32_t process_open_files_max(void);

enum { BOOT_ID_BYTES = 36 };

/* Reads the text that the kernel draws at each boot. False if /proc cannot be read. */
bool process_boot_id(uint8_t id[BOOT_ID_BYTES]);

/* Appends CPU time and resident memory as Prometheus text. */
void process_render(struct buffer *out);

/*
 * Tells systemd that the start is over (sd_notify(3): a datagram to $NOTIFY_SOCKET). Nothing is to
 * be done without that variable. False, with errno, where it was not sent.
 */
bool process_tell_ready(void);

#endif

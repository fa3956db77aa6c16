/* Reads what this process costs, and what it may; tells its supervisor that it is ready. */
#include "base/system/process.h"

#include "base/check.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

void process_thread_name(const char *name)
{
    if (gettid() != getpid()) {
        (void)prctl(PR_SET_NAME, name);
    }
}

uint64_t process_thread_preemptions(void)
{
    struct rusage usage;
    return getrusage(RUSAGE_THREAD, &usage) == 0 ? (uint64_t)usage.ru_nivcsw : 0;
}

uint64_t process_cpu_us(void)
{
    struct rusage usage;
    int result = getrusage(RUSAGE_SELF, &usage);
    assert(result == 0);
    return (uint64_t)(usage.ru_utime.tv_sec + usage.ru_stime.tv_sec) * 1000000 +
           (uint64_t)(usage.ru_utime.tv_usec + usage.ru_stime.tv_usec);
}

bool process_boot_id(uint8_t id[BOOT_ID_BYTES])
{
    const int fd = open("/proc/sys/kernel/random/boot_id", O_RDONLY | O_CLOEXEC);
    const bool is_read = fd >= 0 && read(fd, id, BOOT_ID_BYTES) == BOOT_ID_BYTES;
    return fd >= 0 && close(fd) == 0 && is_read;
}

/* The first numbers of a file, as many as asked for. */
static bool numbers_read(const char *path, unsigned long long *numbers, int count)
{
    FILE *file = fopen(path, "re");
    if (file == NULL) {
        return false;
    }
    int read = 0;
    while (read < count && fscanf(file, "%llu", &numbers[read]) == 1) {
        read++;
    }
    (void)fclose(file);
    return read == count;
}

static uint64_t page_bytes(void)
{
    const long bytes = sysconf(_SC_PAGESIZE);
    assert(bytes > 0);
    return (uint64_t)bytes;
}

bool process_memory(struct process_memory *memory)
{
    enum { TOTAL, RESIDENT, SHARED, COUNT };
    unsigned long long pages[COUNT];
    if (!numbers_read("/proc/self/statm", pages, COUNT) || pages[SHARED] > pages[RESIDENT]) {
        return false;
    }
    memory->resident_bytes = pages[RESIDENT] * page_bytes();
    memory->file_bytes = pages[SHARED] * page_bytes();
    return true;
}

/* Of cgroup v2: where this process is, below /sys/fs/cgroup. */
static bool cgroup_read(char *path, size_t size)
{
    static const char mark[] = "0::/";
    bool found = false;
    FILE *file = fopen("/proc/self/cgroup", "re");
    if (file == NULL) {
        return false;
    }
    while (!found && fgets(path, (int)size, file) != NULL) {
        found = strncmp(path, mark, sizeof mark - 1) == 0;
    }
    (void)fclose(file);
    if (found) {
        path[strcspn(path, "\n")] = '\0';
        memmove(path, path + sizeof mark - 2, strlen(path) - (sizeof mark - 3));
    }
    return found;
}

uint64_t process_memory_limit(void)
{
    const long pages = sysconf(_SC_PHYS_PAGES);
    assert(pages > 0);
    uint64_t limit = (uint64_t)pages * page_bytes();
    char path[PATH_MAX];
    char file[PATH_MAX + 64];
    char *end = cgroup_read(path, sizeof path) ? path + strlen(path) : NULL;
    while (end != NULL) {
        unsigned long long max = 0;
        *end = '\0';
        (void)snprintf(file, sizeof file, "/sys/fs/cgroup%s/memory.max", path);
        if (numbers_read(file, &max, 1) && max < limit) { /* else it says "max" */
            limit = max;
        }
        end = strrchr(path, '/');
    }
    return limit;
}

uint32_t process_open_files(void)
{
    struct stat about;
    if (stat("/proc/self/fd", &about) == 0 && about.st_size > 0) {
        return (uint32_t)about.st_size; /* since Linux 6.2 */
    }
    DIR *folder = opendir("/proc/self/fd");
    if (folder == NULL) {
        return 0;
    }
    uint32_t count = 0;
    while (readdir(folder) != NULL) {
        count++;
    }
    (void)closedir(folder);
    return count - 3; /* ".", "..", and the folder itself */
}

uint32_t process_open_files_max(void)
{
    struct rlimit limit;
    const int result = getrlimit(RLIMIT_NOFILE, &limit);
    assert(result == 0);
    return limit.rlim_cur > UINT32_MAX ? UINT32_MAX : (uint32_t)limit.rlim_cur;
}

void process_render(struct buffer *out)
{
    const uint64_t cpu_us = process_cpu_us();
    struct process_memory memory = {0};
    (void)process_memory(&memory);
    assert(out != NULL);
    write_format(out,
                 "# HELP process_cpu_seconds_total CPU time of the process\n"
                 "# TYPE process_cpu_seconds_total counter\n"
                 "process_cpu_seconds_total %llu.%06llu\n",
                 (unsigned long long)(cpu_us / 1000000), (unsigned long long)(cpu_us % 1000000));
    write_format(out,
                 "# HELP process_resident_memory_bytes Resident memory of the process\n"
                 "# TYPE process_resident_memory_bytes gauge\n"
                 "process_resident_memory_bytes %llu\n",
                 (unsigned long long)memory.resident_bytes);
}

bool process_tell_ready(void)
{
    static const char READY[] = "READY=1";
    const char *name = getenv("NOTIFY_SOCKET");
    if (name == NULL) {
        return true;
    }
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    const size_t size = strlen(name);
    if (size > sizeof(address.sun_path)) {
        errno = ENAMETOOLONG;
        return false;
    }
    memcpy(address.sun_path, name, size);
    if (name[0] == '@') {
        address.sun_path[0] = '\0'; /* a name that is no file */
    }
    const int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0) {
        return false;
    }
    const ssize_t sent = sendto(fd, READY, sizeof(READY) - 1, 0, (struct sockaddr *)&address,
                                (socklen_t)(offsetof(struct sockaddr_un, sun_path) + size));
    (void)close(fd);
    return sent >= 0;
}

/*
 * bin/PROGRAM of the self-contained archive. It runs libexec/PROGRAM with the dynamic loader and
 * the libraries in lib/, wherever the archive is unpacked.
 *
 * The kernel finds a program's loader only by an absolute path. Executing the loader instead would
 * make it /proc/self/exe, through which a node restarts itself. So the launcher maps the loader
 * into its own process and jumps to it, and the process keeps its name and its command line.
 *
 * It uses no C library and has no relocations, so no static data may contain a pointer.
 */
#include <elf.h>
#include <fcntl.h>
#include <limits.h>
#include <stddef.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#ifndef PROGRAM
#define PROGRAM "payledgerd"
#endif

enum {
    LINKS_MAX = 40,      /* as in the kernel */
    SEGMENTS_MAX = 32,   /* the loader has about 10 */
    ADDED_WORDS_MAX = 8, /* arguments and variables that the launcher adds */
    EXIT_CANNOT_RUN = 127
};

struct path {
    char text[PATH_MAX];
    size_t size;
};

struct loader {
    long base;
    long page_bytes; /* arm64 kernels have pages of 4, 16 or 64 KiB */
    Elf64_Ehdr header;
};

_Static_assert(ADDED_WORDS_MAX * sizeof(long) == 64, "the room that _start leaves");

#if defined(__aarch64__)
#define MACHINE EM_AARCH64
#define LOADER  "ld-linux-aarch64.so.1"

/* The loader's entry is a landing pad for a jump through x16. */
__asm__(".text\n"
        ".globl _start\n"
        "_start: mov x0, sp\n"
        "        sub sp, sp, #64\n"
        "        bl launch\n"
        "        mov x16, x0\n"
        "        br x16\n");

static long call(long number, long a, long b, long c, long d, long e, long f)
{
    register long x8 __asm__("x8") = number;
    register long x0 __asm__("x0") = a;
    register long x1 __asm__("x1") = b;
    register long x2 __asm__("x2") = c;
    register long x3 __asm__("x3") = d;
    register long x4 __asm__("x4") = e;
    register long x5 __asm__("x5") = f;
    __asm__ volatile("svc 0"
                     : "+r"(x0)
                     : "r"(x8), "r"(x1), "r"(x2), "r"(x3), "r"(x4), "r"(x5)
                     : "memory");
    return x0;
}
#else
#define MACHINE EM_X86_64
#define LOADER  "ld-linux-x86-64.so.2"

__asm__(".text\n"
        ".globl _start\n"
        "_start: mov %rsp, %rdi\n"
        "        sub $64, %rsp\n"
        "        call launch\n"
        "        jmp *%rax\n");

static long call(long number, long a, long b, long c, long d, long e, long f)
{
    register long r10 __asm__("r10") = d;
    register long r8 __asm__("r8") = e;
    register long r9 __asm__("r9") = f;
    __asm__ volatile("syscall"
                     : "+a"(number)
                     : "D"(a), "S"(b), "d"(c), "r"(r10), "r"(r8), "r"(r9)
                     : "rcx", "r11", "memory");
    return number;
}
#endif

static void say(const char *text)
{
    long size = 0;
    while (text[size] != '\0') {
        size++;
    }
    (void)call(SYS_write, STDERR_FILENO, (long)text, size, 0, 0, 0);
}

static void require(int condition, const struct path *path)
{
    if (!condition) {
        say(PROGRAM ": cannot load ");
        say(path->text);
        say(": keep the archive's directories together, on a file system without noexec\n");
        (void)call(SYS_exit_group, EXIT_CANNOT_RUN, 0, 0, 0, 0, 0);
        __builtin_unreachable();
    }
}

static void path_add(struct path *path, const char *text)
{
    for (; *text != '\0'; text++) {
        require(path->size + 1 < PATH_MAX, path);
        path->text[path->size++] = *text;
        path->text[path->size] = '\0';
    }
}

/* Replaces the last component, as the target of a symbolic link does. */
static void path_follow(struct path *path, const char *target)
{
    while (path->size > 0 && (target[0] == '/' || path->text[path->size - 1] != '/')) {
        path->size--;
    }
    path_add(path, target);
}

/* The launcher's absolute path. It does not need /proc, and neither does the client. */
static void path_of_launcher(const char *executed, struct path *path)
{
    static char target[PATH_MAX];
    if (call(SYS_getcwd, (long)target, PATH_MAX, 0, 0, 0, 0) > 0) {
        path_add(path, target);
        path_add(path, "/");
    }
    path_follow(path, executed);
    for (int i = 0; i < LINKS_MAX; i++) {
        const long size =
            call(SYS_readlinkat, AT_FDCWD, (long)path->text, (long)target, PATH_MAX - 1, 0, 0);
        if (size <= 0) {
            return;
        }
        target[size] = '\0';
        path_follow(path, target);
    }
}

static long path_beside(const struct path *launcher, const char *relative, struct path *path)
{
    path_add(path, launcher->text);
    path_follow(path, relative);
    return (long)path->text;
}

/* The zero-filled rest of a segment is anonymous memory, except in the last page of its file. */
static void segment_map(const Elf64_Phdr *segment, const struct loader *loader, long fd,
                        const struct path *path)
{
    const long access = (segment->p_flags & PF_W ? PROT_WRITE : 0) |
                        (segment->p_flags & PF_X ? PROT_EXEC : 0) | PROT_READ;
    const long skew = (long)segment->p_vaddr % loader->page_bytes;
    const long begin = loader->base + (long)segment->p_vaddr - skew;
    const long stored = skew + (long)segment->p_filesz;
    const long size = skew + (long)segment->p_memsz;
    /* The systemd unit's MemoryDenyWriteExecute allows PROT_EXEC in mmap, but not in mprotect. */
    require(call(SYS_mprotect, begin, size, access & ~PROT_EXEC, 0, 0, 0) == 0, path);
    require(call(SYS_mmap, begin, stored, access, MAP_PRIVATE | MAP_FIXED, fd,
                 (long)segment->p_offset - skew) == begin,
            path);
    for (long at = stored; size > stored && at % loader->page_bytes != 0; at++) {
        ((char *)begin)[at] = 0;
    }
}

static void loader_map(const struct path *path, struct loader *loader)
{
    static Elf64_Phdr segments[SEGMENTS_MAX];
    const Elf64_Ehdr *header = &loader->header;
    const long fd = call(SYS_openat, AT_FDCWD, (long)path->text, O_RDONLY, 0, 0, 0);
    require(call(SYS_pread64, fd, (long)header, sizeof(*header), 0, 0, 0) == sizeof(*header), path);
    const long bytes = header->e_phnum * (long)sizeof(segments[0]);
    require(header->e_machine == MACHINE && header->e_phnum <= SEGMENTS_MAX, path);
    require(call(SYS_pread64, fd, (long)segments, bytes, (long)header->e_phoff, 0, 0) == bytes,
            path);
    long span = 0;
    for (int i = 0; i < header->e_phnum; i++) {
        if (segments[i].p_type == PT_LOAD) {
            span = (long)(segments[i].p_vaddr + segments[i].p_memsz);
        }
    }
    loader->base = call(SYS_mmap, 0, span, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    require(loader->base > 0, path);
    for (int i = 0; i < header->e_phnum; i++) {
        if (segments[i].p_type == PT_LOAD) {
            segment_map(&segments[i], loader, fd, path);
        }
    }
    (void)call(SYS_close, fd, 0, 0, 0, 0, 0);
}

static long *auxiliary_value(long *vector, long type)
{
    while (vector[0] != type) { /* the kernel supplies every type that is used here */
        vector += 2;
    }
    return &vector[1];
}

/*
 * `old` is the kernel's stack: argc, the arguments, 0, the environment, 0, the auxiliary vector.
 * Its words are moved down to make room for the loader's arguments. Returns the loader's entry.
 */
long launch(long *old);
long launch(long *old)
{
    static struct path launcher, loader_path, program, zones;
    static struct loader loader;
    long *environment_end = old + 1 + old[0] + 1;
    while (*environment_end != 0) {
        environment_end++;
    }
    long *vector = environment_end + 1;
    path_of_launcher((const char *)*auxiliary_value(vector, AT_EXECFN), &launcher);
    const long name = path_beside(&launcher, "../lib/" LOADER, &loader_path);
    loader.page_bytes = *auxiliary_value(vector, AT_PAGESZ);
    loader_map(&loader_path, &loader);
    *auxiliary_value(vector, AT_ENTRY) = loader.base + (long)loader.header.e_entry;
    *auxiliary_value(vector, AT_PHDR) = loader.base + (long)loader.header.e_phoff;
    *auxiliary_value(vector, AT_PHNUM) = loader.header.e_phnum;

    long *to = old - ADDED_WORDS_MAX;
    const long *from = old + 2;
    *to++ = old[0] + 5;
    *to++ = name;
    *to++ = (long)"--library-path";
    *to++ = (long)"$ORIGIN/../lib"; /* the loader would split the real path at a colon */
    *to++ = (long)"--argv0";
    *to++ = old[1];
    *to++ = path_beside(&launcher, "../libexec/" PROGRAM, &program);
    while (from < environment_end) {
        *to++ = *from++;
    }
    /* The system's time zones are more recent, and a TZDIR of the user comes first. */
    if (call(SYS_faccessat, AT_FDCWD, (long)"/usr/share/zoneinfo/UTC", R_OK, 0, 0, 0) != 0) {
        path_add(&zones, "TZDIR=");
        *to++ = path_beside(&launcher, "../share/zoneinfo", &zones);
    }
    for (const long *end = auxiliary_value(vector, AT_NULL); from <= end;) {
        *to++ = *from++;
    }
    return loader.base + (long)loader.header.e_entry;
}

/*
 * libraft reaches the kernel's asynchronous I/O only through syscall(), so this file defines that
 * function. Every other call goes unchanged to the next definition: the C library's, or that of a
 * preloaded library.
 */
#include "consensus/log/aio.h"

#include "base/check.h"
#include "base/system/process.h"

#include <dlfcn.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <sys/syscall.h>

enum {
    SYSCALL_ARGUMENTS = 6,
    AIO_THREADS_MAX = 8 /* further calls block their caller */
};

typedef long (*syscall_function)(long number, ...);

static _Atomic int closing;
static _Atomic int threads;

#ifdef PAYLEDGER_STATIC
/* Without a dynamic linker, --wrap=syscall redirects the calls. */
long aio_syscall(long number, ...) __asm__("__wrap_syscall");
long aio_real_syscall(long number, ...) __asm__("__real_syscall");

static syscall_function next_syscall(void)
{
    return aio_real_syscall;
}
#else
long aio_syscall(long number, ...) __asm__("syscall");

/* Looked up on first use, because a library's constructor may call before ours would run. */
static syscall_function next_syscall(void)
{
    static _Atomic(syscall_function) known;
    syscall_function next = atomic_load(&known);
    if (next == NULL) {
        *(void **)&next = dlsym(RTLD_NEXT, "syscall");
        assert(next != NULL);
        atomic_store(&known, next);
    }
    return next;
}
#endif

void aio_closing_begin(void)
{
    atomic_fetch_add(&closing, 1);
}

void aio_closing_end(void)
{
    atomic_fetch_sub(&closing, 1);
}

static void *destroy_run(void *context)
{
    process_thread_name("close");
    (void)next_syscall()(SYS_io_destroy, context); /* libraft ignores the result too */
    atomic_fetch_sub(&threads, 1);
    return NULL;
}

static bool destroy_in_background(void *context)
{
    pthread_t thread;
    if (atomic_fetch_add(&threads, 1) < AIO_THREADS_MAX && atomic_load(&closing) == 0 &&
        pthread_create(&thread, NULL, destroy_run, context) == 0) {
        (void)pthread_detach(thread);
        return true;
    }
    atomic_fetch_sub(&threads, 1);
    return false;
}

/* Like the C library, it reads six arguments however many were passed: ASan must not check that. */
__attribute__((used, no_sanitize("address"))) long aio_syscall(long number, ...)
{
    void *words[SYSCALL_ARGUMENTS];
    va_list list;
    va_start(list, number);
    for (int i = 0; i < SYSCALL_ARGUMENTS; i++) {
        words[i] = va_arg(list, void *);
    }
    va_end(list);
    if (number == SYS_io_destroy && destroy_in_background(words[0])) {
        return 0;
    }
    return next_syscall()(number, words[0], words[1], words[2], words[3], words[4], words[5]);
}

/*
 * libuv closes descriptors with syscall(), which the thread sanitizer does not intercept. When a
 * number is reused, it would report a race with the previous user. This library shows it the close.
 */
#include <dlfcn.h>
#include <stdarg.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { SYSCALL_ARGUMENTS = 6 };

long forward_syscall(long number, ...) __asm__("syscall");

long forward_syscall(long number, ...)
{
    long words[SYSCALL_ARGUMENTS];
    va_list list;
    va_start(list, number);
    for (int i = 0; i < SYSCALL_ARGUMENTS; i++) {
        words[i] = va_arg(list, long);
    }
    va_end(list);
    if (number == SYS_close) {
        return close((int)words[0]);
    }
    long (*next)(long number, ...) = NULL;
    *(void **)&next = dlsym(RTLD_NEXT, "syscall");
    return next(number, words[0], words[1], words[2], words[3], words[4], words[5]);
}

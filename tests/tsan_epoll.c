/*
 * libraft closes a segment's eventfd before libuv removes it from the epoll set. If a pool thread
 * has reused the number for a file, the removal fails harmlessly, but the thread sanitizer sees a
 * race. A suppression is not enough: if that file is closed by then, the sanitizer of LLVM 14
 * crashes while it builds the report. So removals bypass it.
 */
#include <sys/epoll.h>
#include <sys/syscall.h>
#include <unistd.h>

int sanitized_epoll_ctl(int set, int operation, int fd,
                        struct epoll_event *event) __asm__("__interceptor_epoll_ctl");
int forward_epoll_ctl(int set, int operation, int fd,
                      struct epoll_event *event) __asm__("epoll_ctl");

int forward_epoll_ctl(int set, int operation, int fd, struct epoll_event *event)
{
    if (operation == EPOLL_CTL_DEL) {
        return (int)syscall(SYS_epoll_ctl, set, operation, fd, event);
    }
    return sanitized_epoll_ctl(set, operation, fd, event);
}

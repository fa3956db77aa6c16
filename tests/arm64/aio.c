/*
 * qemu-user has no asynchronous I/O, so scripts/test-arm64 preloads this stand-in for the calls
 * that libraft makes. A write is done at once, and its event waits in a pipe, which is the context.
 */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/aio_abi.h>
#include <stdarg.h>
#include <sys/eventfd.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

enum { SYSCALL_ARGUMENTS = 6 };

union context {
    long id;
    int pipe[2];
};

static long submit(union context context, const struct iocb *request)
{
    const struct iovec one = {(void *)request->aio_buf, request->aio_nbytes};
    const int many = request->aio_lio_opcode == IOCB_CMD_PWRITEV;
    const int fd = (int)request->aio_fildes;
    const long size =
        pwritev(fd, many ? one.iov_base : &one, many ? (int)one.iov_len : 1, request->aio_offset);
    const struct io_event event = {
        .data = request->aio_data, .obj = (__u64)request, .res = size < 0 ? -errno : size};
    const int notified = (request->aio_flags & IOCB_FLAG_RESFD) != 0 ? (int)request->aio_resfd : -1;
    if (write(context.pipe[1], &event, sizeof(event)) < 0) {
        return -1;
    }
    return notified < 0 || eventfd_write(notified, 1) == 0 ? 1 : -1;
}

long syscall(long number, ...)
{
    long words[SYSCALL_ARGUMENTS];
    va_list list;
    va_start(list, number);
    for (int i = 0; i < SYSCALL_ARGUMENTS; i++) {
        words[i] = va_arg(list, long);
    }
    va_end(list);
    const union context context = {.id = words[0]};
    switch (number) {
    case SYS_io_setup:
        return pipe2(((union context *)words[1])->pipe, O_CLOEXEC);
    case SYS_io_submit:
        return submit(context, *(const struct iocb **)words[2]);
    case SYS_io_getevents:
        return read(context.pipe[0], (void *)words[3], sizeof(struct io_event)) > 0 ? 1 : -1;
    case SYS_io_destroy:
        return close(context.pipe[0]) | close(context.pipe[1]);
    default:
        return ((__typeof__(&syscall))dlsym(RTLD_NEXT, "syscall"))(
            number, words[0], words[1], words[2], words[3], words[4], words[5]);
    }
}

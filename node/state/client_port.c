/* Binds the client port, passes it across an exec, and reports the state of a start. */
#include "node/state/client_port.h"

#include "base/net/acceptor.h"
#include "base/system/log.h"
#include "base/system/process.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static const char *const PART = "node";

/* "PID:FD". The PID keeps a child process, which inherits the variable, from using it. */
#define VARIABLE "PAYLEDGER_LISTENER"

enum { VARIABLE_BYTES = 64, SUSPEND_US = 50 * 1000 };

/* The socket of this process before its exec, if it has this address; otherwise -1. */
static int inherited_take(const struct addrinfo *address)
{
    static bool taken; /* later, its number may be another file's */
    const char *text = getenv(VARIABLE);
    char *end = NULL;
    if (taken || text == NULL || strtol(text, &end, 10) != getpid() || *end != ':') {
        return -1;
    }
    taken = true;
    const int fd = (int)strtol(end + 1, NULL, 10);
    struct sockaddr_storage bound = {0};
    socklen_t size = sizeof(bound);
    if (fd <= STDERR_FILENO || getsockname(fd, (struct sockaddr *)&bound, &size) != 0) {
        return -1;
    }
    if (size != address->ai_addrlen || memcmp(&bound, address->ai_addr, size) != 0 ||
        fcntl(fd, F_SETFD, FD_CLOEXEC) != 0) {
        (void)close(fd); /* cluster.conf has changed */
        return -1;
    }
    return fd;
}

/* The gateway's workers share the port. Only a socket that does not share it can tell whether
 * another process listens there. */
static int fresh_bind(const struct addrinfo *address)
{
    const int alone = acceptor_bind(address->ai_addr, address->ai_addrlen, false);
    if (alone < 0) {
        return -1;
    }
    (void)close(alone);
    return acceptor_bind(address->ai_addr, address->ai_addrlen, true);
}

enum status client_port_open(struct client_port *port, const struct config *config,
                             const struct addrinfo *address)
{
    const int inherited = inherited_take(address);
    const int fd = inherited >= 0 ? inherited : fresh_bind(address);
    if (fd < 0) {
        return STATUS_AGAIN;
    }
    const struct probe_options options = {.listener = fd,
                                          .tls = config->tls_clients,
                                          .tls_cert_path = config->tls_cert,
                                          .tls_key_path = config->tls_key,
                                          .reason = "the node is starting"};
    char error[CONFIG_ERROR_BYTES];
    const enum status status = probe_open(&port->probe, &options, error, sizeof(error));
    if (status != STATUS_OK) {
        log_error(PART, "%s", error);
        (void)close(fd);
        return status;
    }
    atomic_store(&port->fd, fd);
    return STATUS_OK;
}

static void supervisor_tell(struct client_port *port)
{
    if (!port->notified && !process_tell_ready()) {
        log_warn(PART, "cannot notify the supervisor at NOTIFY_SOCKET: %s", strerror(errno));
    }
    port->notified = true;
}

void client_port_waits(struct client_port *port, const char *format, ...)
{
    char reason[PROBE_REASON_BYTES];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(reason, sizeof(reason), format, arguments);
    va_end(arguments);
    probe_tell(port->probe, reason);
    supervisor_tell(port);
}

void client_port_hand_over(struct client_port *port, struct gateway *gateway)
{
    atomic_store(&port->gateway, gateway);
    supervisor_tell(port);
}

int client_port_suspend(struct client_port *port)
{
    struct gateway *gateway = atomic_load(&port->gateway);
    probe_stop(port->probe);
    if (gateway != NULL) {
        gateway_drain(gateway);
        (void)usleep(SUSPEND_US);
    }
    return atomic_exchange(&port->fd, 0);
}

/* Not setenv: other threads may read the environment. */
char **client_port_bequeath(int fd)
{
    size_t count = 0;
    while (environ[count] != NULL) {
        count++;
    }
    static char variable[VARIABLE_BYTES];
    char **variables = (char **)calloc(count + 2, sizeof(*variables));
    if (variables == NULL) {
        fail_stop(EXIT_DISK, PART, "out of memory");
    }
    size_t kept = 0;
    for (size_t i = 0; i < count; i++) {
        if (strncmp(environ[i], VARIABLE "=", sizeof(VARIABLE)) != 0) {
            variables[kept++] = environ[i];
        }
    }
    if (fd > 0 && fcntl(fd, F_SETFD, 0) == 0) {
        (void)snprintf(variable, sizeof(variable), VARIABLE "=%d:%d", (int)getpid(), fd);
        variables[kept] = variable;
    }
    return variables;
}

void client_port_release(struct client_port *port)
{
    const int fd = atomic_exchange(&port->fd, 0);
    if (fd > 0) {
        (void)close(fd);
    }
}

/*
 * The listening socket of the client port. It is bound at the start of the process and survives
 * in-place restarts, so that a health probe is never refused. The probe server (gateway/probe.h)
 * accepts on it first, then the gateway.
 */
#ifndef NODE_CLIENT_PORT_H
#define NODE_CLIENT_PORT_H

#include "gateway/gateway.h"
#include "gateway/probe.h"
#include "node/config/config.h"

#include <netdb.h>
#include <stdatomic.h>

/* Zeroed, it does not listen. */
struct client_port {
    _Atomic int fd; /* 0: none */
    struct probe *probe;
    struct gateway *_Atomic gateway; /* once it has taken over */
    bool notified;                   /* the supervisor was told that the start is over */
};

/*
 * Takes the socket that the process kept across its restart, or binds one, and answers probes on
 * it. STATUS_AGAIN with errno: the address cannot be bound. Other errors are logged.
 */
enum status MUST_CHECK client_port_open(struct client_port *port, const struct config *config,
                                        const struct addrinfo *address);

/*
 * Sets the reason that /readyz gives for a wait of unknown length. The first call tells systemd
 * that the start is over, because systemd holds back a reload until then.
 */
void client_port_waits(struct client_port *port, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* The gateway accepts from now on. Tells systemd that the start is over. */
void client_port_hand_over(struct client_port *port, struct gateway *gateway);

/*
 * Before an exec; any thread. Stops accepting and gives requests in flight a moment. Returns the
 * socket, in whose backlog new connections wait, or 0.
 */
int client_port_suspend(struct client_port *port);

/* The environment for the exec that passes `fd` on. Never freed. */
char **client_port_bequeath(int fd);

/* New connections are refused once the gateway has stopped accepting too. */
void client_port_release(struct client_port *port);

#endif

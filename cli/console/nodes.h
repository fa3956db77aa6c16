/* The nodes that a command talks to, written as for the client libraries. */
#ifndef CLIENT_NODES_H
#define CLIENT_NODES_H

#include "cli/console/console.h"

/*
 * Sets the nodes and TLS in console->options from --node, --ca, --tls and the environment. A node
 * is HOST:PORT or an http, https, ws or wss URL. Prints what is wrong.
 */
enum client_exit nodes_read(struct console *console);

#endif

/*
 * cluster.upgrade: whether the ledger's level may be raised. There is no way back, and a program
 * that does not know the level ends (69); so each node must be up and know it.
 */
#ifndef GATEWAY_UPGRADE_H
#define GATEWAY_UPGRADE_H

#include "gateway/gateway.h"
#include "gateway/json/message.h"

/*
 * Completes the call's request, which a parser has made, with the newest level that a node runs
 * unless the client named one. CODE_NOT_NOW where a node can't go there: the failure names them.
 */
enum code upgrade_prepare(const struct gateway_backend *backend, struct call *call,
                          struct failure *failure);

#endif

/*
 * cluster.add, cluster.remove, cluster.lead: what somebody wants of the members. The leader does it
 * step by step, and who asked asks again until it is done. So each is idempotent.
 */
#ifndef GATEWAY_MEMBERS_H
#define GATEWAY_MEMBERS_H

#include "gateway/gateway.h"
#include "gateway/json/message.h"

/*
 * Hands the call's wish to the node, unless all is so already. CODE_FIELD_INVALID: the cluster
 * would have 0, 2, 4 or too many votes. CODE_NOT_NOW: the failure says which nodes must be up
 * first.
 */
enum code members_prepare(const struct gateway_backend *backend, const struct call *call,
                          struct failure *failure);

/* Looks whether the cluster can do now what a call wants of it: this, or cluster.upgrade. CODE_OK
 * for all others. */
enum code cluster_prepare(const struct gateway_backend *backend, struct call *call,
                          struct failure *failure);

/* Is it as the wish says, as far as the asked node knows? */
bool members_are_so(const struct cluster_status *status, const struct members_wish *wish);

#endif

/*
 * The rules for clients once more, for requests that another node forwards. Its gateway has checked
 * them, if it is whole; what a broken one lets through would stand in the ledger for ever, and no
 * answer that contains it could be read.
 */
#ifndef GATEWAY_RECHECK_H
#define GATEWAY_RECHECK_H

#include "gateway/json/json.h"

/* A scan for request_recheck; the owner deinits it. */
void recheck_init(struct json_scan *scan);

/*
 * Is the whole request form one that the gateway of this node could have made from a client's
 * message? The administrator of a node's own configuration is one at that node alone.
 */
bool request_recheck(struct json_scan *scan, uint32_t node, struct text request);

#endif

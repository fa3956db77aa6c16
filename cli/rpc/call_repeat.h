/*
 * Which requests may be sent again when an attempt has no known outcome. A read changes nothing,
 * and a payment or a creation is identified by its id. An update has no id, so its repeat could
 * undo a change that someone else has made meanwhile, unless `if_seq` prevents that.
 */
#ifndef CLIENT_CALL_REPEAT_H
#define CLIENT_CALL_REPEAT_H

#include "base/bytes.h"

bool call_reads(const char *method);
bool call_updates(const char *method);

/* True for an update whose params, a JSON object as text, have no `if_seq`. */
bool call_is_unguarded(const char *method, struct text params);

#endif

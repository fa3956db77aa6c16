/*
 * What a request asks for, found without parsing it: good enough to refuse it, never to serve it.
 */
#ifndef GATEWAY_GLANCE_H
#define GATEWAY_GLANCE_H

#include "gateway/json/message.h"

/*
 * The id and the method of a message that looks like one plain request: an object with "jsonrpc":
 * "2.0", an id and a method, none of them with escapes or twice. Values of other keys are stepped
 * over, and whether they are JSON is not known afterwards. False: the message has to be parsed to
 * say what it is. `method` borrows from the text.
 */
bool glance(struct text text, struct request_id *id, struct text *method);

/*
 * The ids in a text that the parser refused, so that each of its requests can be answered and no
 * client waits for ever: of a request, or of an array of up to ENVELOPES_MAX. Returns how many
 * there are; 0 where any of it can't be told for sure, `is_array` then stays as it was.
 */
uint32_t glance_ids(struct text text, bool *is_array, struct request_id ids[ENVELOPES_MAX]);

#endif

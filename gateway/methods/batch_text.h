/* payment.batch without a tree of values. */
#ifndef GATEWAY_BATCH_TEXT_H
#define GATEWAY_BATCH_TEXT_H

#include "gateway/methods/method.h"

/*
 * True: the message is one payment.batch in plain form; the call, an inited one, is filled as
 * method_prepare fills it for PREPARED_CALL. False: message_read has to say what it is, and the
 * call is good for call_deinit only.
 */
bool batch_text_read(struct text text, struct call *call);

#endif

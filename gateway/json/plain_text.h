/*
 * Text that people compare by eye, such as a payment's reference: what looks the same is the same.
 */
#ifndef GATEWAY_PLAIN_TEXT_H
#define GATEWAY_PLAIN_TEXT_H

#include "base/bytes.h"

/*
 * NULL, or what is wrong with a text in valid UTF-8: a control character, one that changes the
 * direction of writing, an invisible one, a blank that is not the plain one, or one at an end; or
 * that it is not in its normal form. At most NORMAL_FORM_BYTES_MAX bytes.
 */
const char *plain_text_fault(struct text text);

/* Puts '?' in place of the first two kinds: what others wrote must not steer a terminal. */
void plain_text_mask(char *text);

#endif

/* A batch is read in two ways (gateway/methods/batch_text.c): they must agree on each text. */
#ifndef SUPPORT_BATCH_WAYS_H
#define SUPPORT_BATCH_WAYS_H

#include "gateway/methods/batch_text.h"

/*
 * True where the short way takes the text; the long way must then have made the same call of it,
 * byte for byte. False: it is the long way's.
 */
bool batch_ways_agree(struct text text);

#endif

/*
 * Prints text that other people wrote, so that it cannot act on a terminal or on the text around
 * it.
 */
#ifndef CLIENT_ESCAPE_H
#define CLIENT_ESCAPE_H

#include "base/bytes.h"

#include <stdio.h>

/* Prints '?' for each byte that is not UTF-8 or belongs to a control character, except newlines. */
void escape_message(FILE *out, struct text message);

/* Prints valid JSON with \uXXXX for the control characters that JSON allows in strings. */
void escape_json(FILE *out, struct text json);

#endif

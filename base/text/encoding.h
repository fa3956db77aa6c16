/*
 * Text files as editors and spreadsheets save them.
 */
#ifndef BASE_ENCODING_H
#define BASE_ENCODING_H

#include "base/bytes.h"

/*
 * Converts UTF-16 that has a byte order mark to UTF-8, drops the mark and a final Ctrl-Z, and turns
 * carriage returns into newlines if the text has no newline. Afterwards *text is part of the input,
 * or is in `room`, an empty buffer. Only the first bytes are checked to be text.
 *
 * Returns NULL, or why the file cannot be read, as words that follow "the file".
 */
const char *encoding_decode(struct text *text, struct buffer *room);

#endif

/*
 * Text files as editors and spreadsheets save them.
 */
#ifndef BASE_ENCODING_H
#define BASE_ENCODING_H

#include "base/bytes.h"

/*
 * Converts UTF-16 to UTF-8, drops a byte order mark and a final Ctrl-Z, and turns carriage returns
 * into newlines if the text has no newline. Other bytes are not checked. Afterwards *text is part
 * of the input, or is in `room`, an empty buffer.
 *
 * Returns NULL, or why the file cannot be read as text: "is a PDF document, not text".
 */
const char *encoding_decode(struct text *text, struct buffer *room);

#endif

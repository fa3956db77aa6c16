/*
 * The plain form of a text: one spelling for all texts that differ only in invisible characters, in
 * the kind of their spaces, or in their Unicode normal form.
 *
 * The ledger stores references under this form. Changing it, or the tables of normal_form.h, for
 * any character changes stored keys and therefore needs a new feature level.
 */
#ifndef BASE_PLAIN_FORM_H
#define BASE_PLAIN_FORM_H

#include "base/text/normal_form.h"

enum { PLAIN_FORM_ROOM = 3 * NORMAL_FORM_BYTES_MAX };

/*
 * Drops invisible and bidirectional control characters, replaces each other control character and
 * each kind of space with U+0020, trims both ends, and normalises to NFC. The result may be empty.
 * It is in `room`, or is `text` itself. A text that is not UTF-8, or is longer than
 * NORMAL_FORM_BYTES_MAX, is returned unchanged.
 */
struct text plain_form(struct text text, char room[PLAIN_FORM_ROOM]);

/* Printable ASCII without outer spaces is its own plain form, which then takes no time to find. */
bool plain_form_is_ascii(struct text text);

/* Unicode's Default_Ignorable_Code_Point, without the bidirectional controls. */
bool plain_form_is_hidden(uint32_t character);

/* Spaces other than U+0020 that are no control characters, and the empty Braille pattern. */
bool plain_form_is_blank(uint32_t character);

#endif

/*
 * Unicode's normal form C: many texts that look the same, such as an e with an accent in one
 * character or in two, are one text in it. What people write is compared in this form.
 */
#ifndef BASE_NORMAL_FORM_H
#define BASE_NORMAL_FORM_H

#include "base/bytes.h"

/* Longer texts are no names or references. A text may grow to three times its size. */
enum { NORMAL_FORM_BYTES_MAX = 512 };

/* Of a text in valid UTF-8 of at most NORMAL_FORM_BYTES_MAX; returns the size of its form. */
size_t normal_form(struct text text, char form[3 * NORMAL_FORM_BYTES_MAX]);

/*
 * The same for programs that take texts from people, who can't choose how their machine writes
 * them. What is too long or no UTF-8 comes back as it is: whoever checks the text says so.
 */
struct text normal_form_of(struct text text, char form[3 * NORMAL_FORM_BYTES_MAX]);

/* Whether it is in the form. Costs next to nothing for Latin letters. */
bool normal_form_is(struct text text);

#endif

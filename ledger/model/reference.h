/*
 * The key of a payment's reference. A record keeps the reference as it was given. Uniqueness,
 * lookups and retries use its key, so that two spellings of one reference cannot both post.
 */
#ifndef LEDGER_REFERENCE_H
#define LEDGER_REFERENCE_H

#include "base/limits.h"
#include "base/text/plain_form.h"

/*
 * The plain form of the reference (base/text/plain_form.h), or a substitute of 1 to
 * REFERENCE_BYTES_MAX bytes where that form is empty or too long. It is in `room`, or is
 * `reference` itself.
 */
struct text reference_key(struct text reference, char room[REFERENCE_BYTES_MAX]);

/*
 * The plain form of the beginning of a reference, in `room`. Unlike a key, it keeps one space at
 * its end. It is empty if no key can begin with it.
 */
struct text reference_prefix_key(struct text prefix, char room[REFERENCE_BYTES_MAX]);

bool reference_same(struct text a, struct text b);

/* Whether it is its own key. Any other reference needs LEVEL_REFERENCE_FORMS. */
bool reference_is_plain(struct text reference);

/* For clients: the reference in NFC, which level 1 requires, unless that makes it too long. */
struct text reference_to_send(struct text reference, char room[PLAIN_FORM_ROOM]);

#endif

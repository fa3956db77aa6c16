/*
 * Do two JSON texts say the same? Clients write one value in many ways: a retry by another library
 * has other blanks, another order of members, other escapes.
 */
#ifndef BASE_JSON_SAME_H
#define BASE_JSON_SAME_H

#include "base/bytes.h"

/*
 * By value: objects whatever the order of their members, arrays in their order, strings by their
 * characters (never normalised), numbers exactly, however many digits they have: 1 = 1.0 = 10e-1,
 * -0 = 0, and 9007199254740993 is not 9007199254740992.
 *
 * The same on every machine, without recursion or memory from outside. A text is the same only as
 * its very bytes where it is no JSON, has a member twice, is longer than METADATA_BYTES_MAX or
 * deeper than JSON_DEPTH_MAX, or has an exponent of more than 17 digits.
 */
bool json_same(struct text a, struct text b);

#endif

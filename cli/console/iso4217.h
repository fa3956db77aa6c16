/* The number of decimals ("minor unit") that ISO 4217 gives each currency. */
#ifndef CLI_ISO4217_H
#define CLI_ISO4217_H

#include "base/bytes.h"

/* False if the code is not in the standard, or has no minor unit there, as gold has none. */
bool iso4217_scale(struct text code, uint8_t *scale);

#endif

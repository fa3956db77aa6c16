/*
 * Why a payment could not follow its original: what the messages of original_differs and hold_ended
 * say. The refusal's record does not have it; it is read from the original, as that stood then.
 */
#ifndef LEDGER_MISFIT_H
#define LEDGER_MISFIT_H

#include "ledger/model/command.h"

/* Zeroed: nothing is known, and the code's own text is said. */
struct misfit {
    uint8_t status;     /* enum misfit_status */
    uint8_t kind;       /* of the original */
    uint8_t legs_count; /* of the original */
    int64_t ended_ns;   /* log time of a hold's end */
};

enum misfit_status { MISFIT_UNKNOWN, MISFIT_TAKEN, MISFIT_REFUSED };

struct outcome;

/* The message for a refund of such a hold. */
extern const char MISFIT_NOT_CAPTURED[];

static inline bool code_has_misfit(enum code code)
{
    return code == CODE_ORIGINAL_DIFFERS || code == CODE_HOLD_ENDED;
}

void misfit_write(struct buffer *out, const struct misfit *misfit);
/* False on any damage. */
bool misfit_read(struct reader *reader, struct misfit *misfit);

/* Appends the sentence of an outcome with such a code. */
void misfit_message(const struct outcome *outcome, struct buffer *out);

#endif

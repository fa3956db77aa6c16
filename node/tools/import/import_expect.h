/* The CSV file of balances that an import must end with. */
#ifndef NODE_IMPORT_EXPECT_H
#define NODE_IMPORT_EXPECT_H

#include "base/text/csv.h"
#include "ledger/model/view.h"
#include "node/tools/import/import_input.h"

struct expected {
    struct input input;
    struct buffer text; /* the whole file, as UTF-8 */
    struct buffer rows; /* which borrow from `text` */
    struct csv csv;
    uint32_t id_column, posted_column, columns;
    uint64_t last_line;
    uint64_t checked; /* how many accounts expected_check_opened has seen */
};

/*
 * Reads the whole file, and checks all that does not depend on the history. "-" is standard input.
 * False after messages. Close it in either case.
 */
bool expected_open(struct expected *expected, const char *path);
void expected_close(struct expected *expected);

/*
 * Whether each account that was opened since the last call has a row, with an amount that fits its
 * currency. False after messages.
 */
bool expected_check_opened(struct expected *expected, struct view *view);

/* The last step. Whether the file lists every account with its posted balance. False after
 * messages. */
bool expected_match(struct expected *expected, struct view *view);

#endif

/*
 * The scrub: does the whole ledger say what it must say? Checksums and proofs of absence notice a
 * flipped bit in the row that is read; they can not see a page that hides rows, or an old page in
 * place of a new one, whose rows are all right by themselves. The scrub walks every table and
 * compares what must agree: the numbers of rows, sums, and each row with those that it leads to, as
 * the scrub functions of tables (ledger/table.c) and of commands (ledger/commands.c) say.
 *
 * A pass may be cut into pieces with a read transaction each, while payments go on: only rows that
 * were there at its beginning are counted then. Any thread; one at a time.
 */
#ifndef LEDGER_SCRUB_H
#define LEDGER_SCRUB_H

#include "ledger/ledger.h"
#include "ledger/model/table.h"

#include <stdatomic.h>

struct scrub;

enum { SCRUB_WHAT_BYTES = 96, SCRUB_KNOWN_MAX = 16 };

/*
 * Rows that are whole, each by itself, and contradict each other. A disk that gives an old page in
 * place of a new one does that. So does a mistake in this program, and then every node finds it.
 */
struct scrub_finding {
    uint64_t seq;     /* of the ledger then: one that is behind can not tell */
    enum table table; /* that was walked through */
    size_t key_size;  /* of the row there; 0: it was at the beginning or the end */
    uint8_t key[KEY_BYTES_MAX];
    char what[SCRUB_WHAT_BYTES]; /* nodes compare it, also across releases: never reword one */
};

/* What is known to be a mistake of the program, and is passed over. One thread adds, any reads. */
struct scrub_known {
    _Atomic uint32_t count;
    char what[SCRUB_KNOWN_MAX][SCRUB_WHAT_BYTES];
};

bool scrub_is_known(const struct scrub_known *known, const char *what);

enum scrub_mode {
    SCRUB_AT_ONCE,  /* one read transaction from the beginning to the end, over all steps */
    SCRUB_IN_PIECES /* one for each step; totals are compared where SCRUB_TOTALS_ACCOUNTS_MAX lets
                     */
};

/* STATUS_NO_MEMORY. The ledger must outlive it. */
enum status MUST_CHECK scrub_open(struct scrub **scrub, struct ledger *ledger,
                                  enum scrub_mode mode);
/* NULL is fine. */
void scrub_close(struct scrub *scrub);

/* From now on; borrowed until scrub_close. */
void scrub_pass_over(struct scrub *scrub, const struct scrub_known *known);

/*
 * Checks at most rows_max more rows; in pieces, where totals are compared, all accounts at least.
 * *done: this was the end of a pass; the next step begins another.
 * STATUS_CORRUPT: damage, which ledger_damage names; STATUS_IO, STATUS_NO_MEMORY, STATUS_LIMIT:
 * nothing can be said. After a failure only scrub_close may follow.
 */
enum status MUST_CHECK scrub_step(struct scrub *scrub, uint32_t rows_max, bool *done);

/* As scrub_step, but keeps the transaction for the next call. scrub_pause or scrub_step ends it. */
enum status MUST_CHECK scrub_step_more(struct scrub *scrub, uint32_t rows_max, bool *done);
/* Ends the transaction of a pass in pieces, if it has one. */
void scrub_pause(struct scrub *scrub);

/* Appends where a pass in pieces stands, for this very program. Nothing between two passes. */
void scrub_save(struct scrub *scrub, struct buffer *out);
/*
 * Lets a new scrub in pieces continue a saved pass. Its counts still hold, because the rows of a
 * ledger follow from its journal. False, and nothing changes, unless the ledger still has the
 * newest record that the pass saw. The caller checks that the ledger is the same file.
 */
bool scrub_resume(struct scrub *scrub, struct text saved);

/* After STATUS_CORRUPT: was it a contradiction? False: a checksum or LMDB said it. */
bool scrub_contradicts(const struct scrub *scrub, struct scrub_finding *finding);

enum scrub_verdict { SCRUB_UNCLEAR, SCRUB_SAME, SCRUB_FINE };

/*
 * Does what another node's scrub found come out here, too? Reads one row and what it leads to, or
 * all, where they are at most SCRUB_AGAIN_ROWS_MAX; SCRUB_UNCLEAR where that does not tell. Any
 * thread that may wait.
 */
enum scrub_verdict scrub_again(struct ledger *ledger, const struct scrub_finding *finding);

/* Rows checked in the present pass, and how many there are, as of its beginning. */
uint64_t scrub_rows_checked(const struct scrub *scrub);
uint64_t scrub_rows_all(const struct scrub *scrub);

/* A whole pass at once; the position that was checked. */
enum status MUST_CHECK scrub_all(struct ledger *ledger, struct position *position);

/* The digest after the entry that ends at seq, from the ledger's file. Any thread, and read-only
 * ledgers too. STATUS_NOT_FOUND where it is not kept; the errors of reads. */
enum status MUST_CHECK scrub_digest_at(struct ledger *ledger, uint64_t seq, struct digest *digest);

#endif

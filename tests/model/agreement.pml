/*
 * Digests, snapshots and state transfers on three nodes, one of which has a faulty ledger (rule 1).
 * docs/internals/model.md says what is left out.
 *
 * All logs hold the same entries, which election.pml shows for committed ones. A ledger is right up
 * to its first wrong decision. All wrong digests count as equal, which is the worst case.
 *
 * ENTRIES         the bound
 * ANY_SNAPSHOT    a snapshot needs no agreement
 * ANY_TRANSFER    a transfer ends wherever the sender is
 * NO_POSITION     a request does not carry the receiver's agreed position
 * SAFETY_ONLY     a cluster that is stuck is no error
 */
#define NODES 3
#define FAULTY 0
#define NOBODY NODES
#define NEVER (ENTRIES + 1)
#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define MIN(a, b) ((a) < (b) -> (a) : (b))

byte snapshot[NODES];           /* the log has the entries after this one */
byte stored[NODES];             /* and up to this one */
byte applied[NODES];
byte agreed[NODES];
byte wrong_from[NODES] = NEVER;
byte told_wrong[NODES] = NEVER; /* a report of a wrong digest can arrive at any later time */
bool fetching[NODES];           /* it has given up its ledger */
bool bad_rows = true;           /* until the faulty node's ledger is replaced */
byte gone = NOBODY;

#define UP(n) (gone != n && !fetching[n])
#define COMMITTED(i) ((stored[0] >= i) + (stored[1] >= i) + (stored[2] >= i) >= 2)
#define RIGHT(n, i) (UP(n) && applied[n] >= i && wrong_from[n] > i)
#define QUORUM_RIGHT(i) (RIGHT(0, i) + RIGHT(1, i) + RIGHT(2, i) >= 2)
#define QUORUM_WRONG(i) ((told_wrong[0] <= i) + (told_wrong[1] <= i) + (told_wrong[2] <= i) >= 2)
#define CONFIRMED(n, i) (wrong_from[n] > i -> QUORUM_RIGHT(i) : QUORUM_WRONG(i))
#define OUTVOTED(n) (wrong_from[n] == NEVER -> QUORUM_WRONG(applied[n]) \
                                             : QUORUM_RIGHT(wrong_from[n]))

#ifdef ANY_SNAPSHOT
#define SNAPSHOT_END(n) applied[n]
#else
#define SNAPSHOT_END(n) agreed[n]
#endif

/* Where a transfer from s to r ends. */
#if defined(ANY_TRANSFER)
#define END(s, r) applied[s]
#elif defined(NO_POSITION)
#define END(s, r) agreed[s]
#else
#define END(s, r) (RIGHT(s, agreed[r]) -> MAX(agreed[s], agreed[r]) : agreed[s])
#endif

/* The two reasons to wait for an absent node. */
#define OTHER (NODES - gone)
#define TIE (!fetching[FAULTY] && wrong_from[FAULTY] <= applied[OTHER])
#define ONLY_COPY (fetching[FAULTY] && stored[OTHER] < snapshot[FAULTY])
#define DONE(n) (gone == n || RIGHT(n, ENTRIES))
#define HEALED (DONE(0) && DONE(1) && DONE(2))
#define MAY_WAIT (gone != NOBODY && gone != FAULTY && (TIE || ONLY_COPY))

inline apply(n) {
    applied[n]++;
    if
    :: n == FAULTY && bad_rows ->
        wrong_from[n] = MIN(wrong_from[n], applied[n]);
        told_wrong[n] = wrong_from[n]
    :: true
    fi
}

inline give_up_ledger(n) {
    fetching[n] = true;
    agreed[n] = MIN(agreed[n], snapshot[n]);
    applied[n] = 0;
    wrong_from[n] = NEVER;
    bad_rows = false
}

inline transfer(s, r) {
    applied[r] = END(s, r);
    agreed[r] = applied[r];
    wrong_from[r] = (wrong_from[s] <= applied[r] -> wrong_from[s] : NEVER);
    told_wrong[r] = MIN(told_wrong[r], wrong_from[r]);
    fetching[r] = false
}

/* What the nodes do by themselves. Each of these steps can happen only finitely often. */
#define WORK(n) \
    :: UP(n) && stored[n] < ENTRIES && COMMITTED(stored[n]) && !COMMITTED(stored[n] + 1) && \
       UP(0) + UP(1) + UP(2) >= 2 -> stored[n]++ \
    :: UP(n) && applied[n] < stored[n] && COMMITTED(applied[n] + 1) -> apply(n) \
    :: UP(n) && agreed[n] < applied[n] && CONFIRMED(n, agreed[n] + 1) -> agreed[n]++ \
    :: UP(n) && OUTVOTED(n) -> assert(wrong_from[n] != NEVER); give_up_ledger(n)

#define SEND(s, r) \
    :: UP(s) && UP(r) && snapshot[s] <= stored[r] && stored[r] < stored[s] -> stored[r]++ \
    :: UP(s) && UP(r) && stored[r] < snapshot[s] && END(s, r) >= snapshot[s] -> \
       transfer(s, r); snapshot[r] = snapshot[s]; stored[r] = snapshot[s] \
    :: UP(s) && gone != r && fetching[r] && END(s, r) >= snapshot[r] -> transfer(s, r)

/* What may happen or not: a snapshot, a restart that forgets agreement, and leaving for good. */
#define CHANCE(n) \
    :: UP(n) && snapshot[n] < MIN(SNAPSHOT_END(n), stored[n]) -> snapshot[n]++ \
    :: agreed[n] > snapshot[n] -> agreed[n] = snapshot[n] \
    :: gone == NOBODY -> gone = n

active proctype cluster() {
    do
    :: atomic {
        skip; /* keeps the `else` from seeing the events below */
        if
        WORK(0) WORK(1) WORK(2)
        SEND(0, 1) SEND(0, 2) SEND(1, 0) SEND(1, 2) SEND(2, 0) SEND(2, 1)
#ifdef SAFETY_ONLY
        :: else
#else
        :: else -> assert(HEALED || MAY_WAIT)
#endif
        fi
    }
    :: atomic {
        if
        CHANCE(0) CHANCE(1) CHANCE(2)
        :: bad_rows && UP(FAULTY) -> give_up_ledger(FAULTY) /* it finds a corrupt page */
        fi
    }
    od
}

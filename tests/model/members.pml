/*
 * A cluster that begins with one voter, and gains or loses one voter at a time. One node's disk can
 * drop its last log writes in a crash. docs/internals/model.md says what is left out.
 *
 * An entry is one byte: its term, the voters from that entry on, and a bit that tells two entries
 * of one term and index apart. A log has ENTRIES of them, the first in the lowest byte.
 *
 * FAULTY          the node that drops writes: 0 is the first voter, and 3 stands for none
 * SAME_TERM       a sole voter leads again without a new term
 * SOLE_FREE       a sole voter leads although its vote is restricted
 * NO_MARKER       a log that lost a change goes by the voters that it still has
 * EARLY_CHANGE    the voters change while earlier entries are not committed
 * COPY_IS_FAULTY  a sound node with a copied directory is not awaited
 * UNAWARE_VOTER   a follower may deduce a commit before it has acknowledged its own vote
 * LOST_DISK       one of two voters is replaced, and the other gives the third node a vote
 * NEW_DISK_VOTES  it gives the vote to the new disk instead
 * OLD_TERM        the third node does not leave its term first
 * LONGEST_FORCES  the non-voter changes the voters if it has the longest log
 * ANY_LOG         the voter ignores the third node's log even if that node votes
 * ONE_TERM        the voter ignores a non-voter's longer log only if it ends in the same term
 * WITNESS         fails when three voters have committed an entry, to show that this can happen
 */
#define NODES 3
#define ENTRIES 3
#ifdef LOST_DISK
#define TERMS 4
#define FORCED_TERM 3 /* no election uses it */
#else
#define TERMS 2
#define FORCED_TERM 0
#endif
#define NOBODY NODES
#define BIT(n) (1 << (n))
#define SIZE(s) (((s) & 1) + ((s) >> 1 & 1) + ((s) >> 2 & 1))
#define QUORUM(s) (SIZE(s) / 2 + 1)
#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define MIN(a, b) ((a) < (b) -> (a) : (b))
#define WHEN(condition, action) if :: condition -> action :: else fi

#define AT(log, k) ((log) >> 8 * ((k) - 1) & 255)
#define UP_TO(log, k) ((log) & ((1 << 8 * (k)) - 1))
#define LENGTH(log) (((log) > 0) + ((log) > 255) + ((log) > 65535))
#define TERM_AT(log, k) ((k) == 0 -> 0 : AT(log, k) >> 4)
#define VOTERS_AT(log, k) ((k) == 0 -> BIT(0) : AT(log, k) & 7)
#define VOTERS(log) VOTERS_AT(log, LENGTH(log))
/* Of two positions, the greater number is the more up to date. */
#define POSITION(log, k) (TERM_AT(log, k) * 4 + (k))
#define END(log) POSITION(log, LENGTH(log))

byte term[NODES] = 1;
int disk[NODES];
int sent[TERMS + 1];             /* the log of each term's leader; it can arrive at any time */
byte leader[TERMS + 1] = NOBODY; /* until that process ends */
byte acked[(TERMS + 1) * NODES];
byte told[(TERMS + 1) * NODES];  /* how far the leader has said that it has flushed */
byte known[TERMS + 1];           /* the commit index of each term's leader */
byte newest = 1;                 /* the last term that had a leader */
bit reused;                      /* changes when a leader keeps its term */
int committed;
byte last_node = 1; /* node 2 differs from node 1 only once that has been a voter */

/* The faulty node's marker file `change`, and its restriction. */
byte change_at, change_before, change_after, before_index;
byte safe_end; /* it votes only for a log that reaches this; 0: no restriction */
byte crash_term;

byte replaced; /* as a set */

byte n, t, k, heard; /* the choices of one step */
hidden byte i, j, count, others, longest, is_enough, set, heals;

#define LEADS(t) (leader[t] != NOBODY && term[leader[t]] == t)
#define ACKED(t, n) acked[(t) * NODES + (n)]
#define TOLD(t, n) told[(t) * NODES + (n)]
#ifdef UNAWARE_VOTER
#define KNOWS_VOTERS(v) true
#else
#define KNOWS_VOTERS(v) (VOTERS_AT(sent[t], ACKED(t, v)) == VOTERS(sent[t]))
#endif
#define IS_PAIR(v) (v != leader[t] && VOTERS(sent[t]) == VOTERS_AT(sent[t], known[t]) && \
                    VOTERS(sent[t]) & BIT(v) && VOTERS(sent[t]) & BIT(leader[t]) && KNOWS_VOTERS(v))
#define IS_SOLE(n) (VOTERS(disk[n]) == BIT(n))
#ifdef SOLE_FREE
#define ALLOWS(v) (v != FAULTY || END(disk[n]) >= safe_end || v == n && IS_SOLE(n))
#else
#define ALLOWS(v) (v != FAULTY || END(disk[n]) >= safe_end)
#endif
#define GRANTS(v) (t != FORCED_TERM && term[v] == t && END(disk[v]) <= END(disk[n]) && ALLOWS(v))
#ifdef COPY_IS_FAULTY
#define STANDS_ASIDE(v) true
#else
#define STANDS_ASIDE(v) (!(VOTERS(disk[v]) & BIT(v)))
#endif
#ifdef EARLY_CHANGE
#define MAY_CHANGE (VOTERS(sent[t]) == VOTERS_AT(sent[t], known[t]))
#else
#define MAY_CHANGE (known[t] == LENGTH(sent[t]))
#endif
/* A leader first commits an entry of its own term. The log of `format` counts as one. */
#define HAS_EPOCH (t == 1 || TERM_AT(sent[t], known[t]) == t)

inline choose(variable, low, high) {
    variable = low;
    do
    :: variable < high -> variable++
    :: break
    od;
    skip /* a break cannot jump into a d_step */
}

/* The marker is written before the log stores the change at index j, or the leader sends it. */
inline mark() {
    if
    :: n == FAULTY && VOTERS_AT(sent[t], j) != VOTERS_AT(sent[t], j - 1) &&
       (POSITION(sent[t], j) >= change_at || j > before_index) ->
        change_at = POSITION(sent[t], j);
        change_before = VOTERS_AT(sent[t], j - 1);
        change_after = VOTERS_AT(sent[t], j);
        before_index = j - 1;
        do
        :: before_index > 0 && VOTERS_AT(sent[t], before_index - 1) == change_before ->
            before_index--
        :: else -> break
        od
    :: else
    fi
}

/* The leader appends a payment, or with k > 0 adds or removes the k-th node after itself. */
inline append() {
    j = LENGTH(sent[t]) + 1;
    set = VOTERS(sent[t]) ^ (k > 0 -> BIT((n + k) % NODES) : 0);
    sent[t] = sent[t] | (t << 4 | reused << 3 | set) << 8 * (j - 1);
    WHEN(set & BIT(1), last_node = 2);
    mark();
    skip
}

/* A follower deduces a commit, even if the leader has crashed since and lost the entry. */
inline deduce() {
    for (i : 0 .. NODES - 1) {
        WHEN(LEADS(t) && IS_PAIR(i), TOLD(t, i) = ACKED(t, leader[t]));
        j = MIN(TOLD(t, i), LENGTH(disk[i]));
        WHEN(term[i] == t && j > LENGTH(committed) && TERM_AT(disk[i], j) == t &&
             VOTERS(disk[i]) & BIT(i), committed = UP_TO(disk[i], j))
    }
    skip
}

/* Node n stores the log of term t up to index k. Like Raft, it compares only index and term. */
inline store() {
    k = MIN(k, LENGTH(sent[t]));
    for (j : 1 .. k) { /* libraft sends a node nothing from its removal on */
        WHEN(VOTERS_AT(sent[t], j - 1) & ~VOTERS_AT(sent[t], j) & BIT(n), k = j - 1)
    }
    for (j : 1 .. k) {
        if
        :: TERM_AT(disk[n], j) != TERM_AT(sent[t], j) ->
            mark();
            disk[n] = UP_TO(disk[n], j - 1) | AT(sent[t], j) << 8 * (j - 1)
        :: else
        fi
    }
    WHEN(LEADS(t), ACKED(t, n) = MAX(ACKED(t, n), k));
    for (j : 1 .. LENGTH(sent[t])) {
        count = 0;
        for (i : 0 .. NODES - 1) {
            WHEN(VOTERS(sent[t]) & BIT(i) && ACKED(t, i) >= j, count++)
        }
        WHEN(TERM_AT(sent[t], j) == t && count >= QUORUM(VOTERS(sent[t])), known[t] = j)
    }
    WHEN(known[t] > LENGTH(committed), committed = UP_TO(sent[t], known[t]));
    deduce()
}

/* A sole voter takes its whole log for committed at once. */
inline lead() {
    newest = t;
    leader[t] = n;
    sent[t] = disk[n];
    WHEN(IS_SOLE(n), known[t] = LENGTH(disk[n]));
    WHEN(known[t] > LENGTH(committed), committed = disk[n])
}

inline elect() {
    count = 0;
    for (i : 0 .. NODES - 1) {
        WHEN(VOTERS(disk[n]) & BIT(i) && GRANTS(i), count++)
    }
    WHEN(count >= QUORUM(VOTERS(disk[n])), lead())
}

inline restart() {
    for (i : 1 .. TERMS) {
        WHEN(leader[i] == n, leader[i] = NOBODY)
    }
    skip
}

/* What a sole voter loses is gone, so only writes that had several voters are dropped. */
inline drop_writes() {
    j = LENGTH(disk[n]);
    do
    :: j > k && SIZE(VOTERS_AT(disk[n], j)) > 1 -> j--
    :: else -> break
    od;
    disk[n] = UP_TO(disk[n], j);
    crash_term = term[n];
    safe_end = (crash_term + 1) * 4 /* first safe end: any entry of a later term */
}

/* Third safe end: the longest log among enough reports from the voters in `set`. */
inline reports_count() {
    others = 0;
    count = 0;
    for (i : 0 .. NODES - 1) {
        if
        :: i == FAULTY || !(set & BIT(i)) || heard & BIT(i) && STANDS_ASIDE(i) -> skip
        :: else ->
            others++;
            WHEN(heard & BIT(i) && term[i] > crash_term,
                 count++; longest = MAX(longest, END(disk[i])))
        fi
    }
    WHEN(count < MIN(others, SIZE(set) - QUORUM(set) + 1), is_enough = false)
}

inline report() {
    is_enough = true;
    longest = 0;
    set = VOTERS(disk[FAULTY]);
#ifndef NO_MARKER
    if
    :: END(disk[FAULTY]) < change_at ->
        set = change_before;
        reports_count();
        set = change_after
    :: else
    fi;
#endif
    reports_count();
    WHEN(is_enough, safe_end = MIN(safe_end, longest));
    /* Second safe end: the log of a process that led, and still runs. */
    for (i : crash_term .. TERMS) {
        WHEN(leader[i] != NOBODY && heard & BIT(leader[i]), safe_end = MIN(safe_end, END(sent[i])))
    }
    skip
}

/* Nodes n and k stay. A lost sole voter is beyond the fault model. */
#define THIRD (7 - BIT(n) - BIT(k))
#define MAY_REPLACE (!replaced && MAX(newest, MAX(t, term[k])) < FORCED_TERM && k != n && \
                     VOTERS(committed) != THIRD && VOTERS(sent[newest]) != THIRD)
#define IS_LONGEST(a, b) (END(disk[a]) >= END(disk[b]))
#define LISTS(a, b) (VOTERS(disk[a]) & BIT(b))
#if defined(ANY_LOG)
#define PASSES_OVER(a, b) true
#elif defined(ONE_TERM)
#define PASSES_OVER(a, b) (!LISTS(b, b) && END(disk[a]) / 4 == END(disk[b]) / 4)
#else
#define PASSES_OVER(a, b) (!LISTS(b, b) && LISTS(b, a))
#endif
#define MAY_FORCE(a, b) (VOTERS(disk[a]) == 7 - BIT(b) && (IS_LONGEST(a, b) || PASSES_OVER(a, b)))
#define MAY_WIN(a, b) (IS_SOLE(a) || LISTS(a, a) && LISTS(a, b) && IS_LONGEST(a, b))
#ifdef LONGEST_FORCES
#define FORCES (VOTERS(disk[n]) == 7 - BIT(n) && IS_LONGEST(n, k))
#else
#define FORCES MAY_FORCE(n, k)
#endif

/*
 * A new disk grants every vote and a vacant seat none, so the entry leaves both out. The old
 * machine goes on as if it had not been replaced.
 */
inline force() {
    replaced = THIRD;
    term[n] = FORCED_TERM;
#ifndef OLD_TERM
    term[k] = FORCED_TERM;
#endif
#ifdef NEW_DISK_VOTES
    set = VOTERS(disk[n]) - replaced;
#else
    set = 7 - replaced;
#endif
    disk[n] = disk[n] | (FORCED_TERM << 4 | set) << 8 * LENGTH(disk[n]);
    assert(set & BIT(n)) /* no other node has the entry, so only this one can be elected */
}

/* If the longest log names the lost node as the sole voter, that node may have paid alone. */
inline replace() {
    heals = MAY_WIN(n, k) || MAY_WIN(k, n) || MAY_FORCE(n, k) || MAY_FORCE(k, n);
    WHEN(IS_LONGEST(n, k) && VOTERS(disk[n]) != THIRD, assert(heals));
    WHEN(FORCES && LENGTH(disk[n]) < ENTRIES, force())
}

/* Also clears what can no longer matter, so that equal states look equal. */
inline finish_step() {
    assert(UP_TO(sent[newest], LENGTH(committed)) == committed);
#ifdef WITNESS
    assert(VOTERS(committed) != 7);
#endif
    for (i : 1 .. TERMS) {
        if
        :: !LEADS(i) -> known[i] = 0; ACKED(i, 0) = 0; ACKED(i, 1) = 0; ACKED(i, 2) = 0
        :: else
        fi;
        for (j : 0 .. NODES - 1) {
            WHEN(term[j] > i || TOLD(i, j) <= LENGTH(committed), TOLD(i, j) = 0)
        }
        WHEN(i < newest && MIN(term[0], MIN(term[1], term[2])) > i && leader[i] == NOBODY,
             sent[i] = 0)
    }
    WHEN(FAULTY != NOBODY && END(disk[FAULTY % NODES]) >= safe_end, safe_end = 0; crash_term = 0);
    n = 0; t = 0; k = 0; heard = 0
}

active proctype cluster() {
    leader[1] = 0;
    do
    :: atomic {
        choose(n, 0, last_node);
        t = term[n];
        if
        :: sent[t] -> choose(k, 1, ENTRIES); d_step { store() }
        :: d_step { leader[t] == n && LENGTH(sent[t]) < ENTRIES -> append() }
        :: leader[t] == n && LENGTH(sent[t]) < ENTRIES && HAS_EPOCH && MAY_CHANGE && !replaced ->
            choose(k, 1, last_node);
            d_step { append() }
        :: d_step { t > newest && VOTERS(disk[n]) & BIT(n) && GRANTS(n) -> elect() }
#ifdef SAME_TERM
        :: t == newest && leader[t] == NOBODY && IS_SOLE(n) && !reused ->
            d_step { reused = 1; lead() }
#endif
#ifdef LOST_DISK
        :: choose(k, 0, last_node); d_step { WHEN(MAY_REPLACE, replace()); skip }
#endif
#if FAULTY != NOBODY
        :: n == FAULTY && safe_end ->
            choose(k, 0, 3);
            d_step { heard = (k << n + 1 | k >> 2 - n) & 7; report() } /* any of the others */
        :: n == FAULTY && disk[n] -> choose(k, 0, ENTRIES); d_step { restart(); drop_writes() }
#endif
        :: d_step { (leader[1] == n || leader[t] == n) && n != FAULTY -> restart() }
        :: d_step { t < TERMS -> term[n]++ }
        :: else
        fi;
        d_step { finish_step() }
    }
    od
}

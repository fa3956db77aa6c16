/*
 * Elections and commits, while one node's disk can drop its last log writes in a crash (rule 2).
 * docs/internals/model.md says what is left out.
 *
 * Each leader appends one entry. A log is the set of its entries' terms, one bit each, so the more
 * up-to-date of two logs is the greater number.
 *
 * NODES, TERMS    the bounds
 * NO_RULE         the node votes normally after its crash
 * NO_FENCE        a report counts whatever its sender's term is
 * NO_FENCE_OF_ALL the same, but only once all voters have reported
 * FEW_REPORTS     a quorum of reports is enough
 * ANY_PAIR        a follower deduces a commit among five voters too
 * UNFLUSHED       it does so before the leader's disk has the entry
 * WITNESS         fails when a restricted vote elects a leader, to show that this can happen
 */
#define QUORUM (NODES / 2 + 1)
#if defined(FEW_REPORTS)
#define ENOUGH QUORUM
#elif defined(NO_FENCE_OF_ALL)
#define ENOUGH NODES
#else
#define ENOUGH (NODES - QUORUM + 2)
#endif

#define FAULTY 0
#define NOBODY NODES
#define BIT(n) (1 << (n))
#define UP_TO(log, t) ((log) & (BIT(t + 1) - 1))
#define CONTAINS(log, part) (((log) & (part)) == (part))
#define SIZE(s) ((s & 1) + (s >> 1 & 1) + (s >> 2 & 1) + (s >> 3 & 1) + (s >> 4 & 1))
#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define MIN(a, b) ((a) < (b) -> (a) : (b))

byte term[NODES] = 1;
byte disk[NODES];
byte sent[TERMS + 1];            /* the log of each term's leader; it can arrive at any time */
byte leader[TERMS + 1] = NOBODY; /* until that process ends */
byte acks[TERMS + 1];
byte told[TERMS + 1];            /* the nodes that can hear, at any time, that the leader has flushed */
byte newest = 1;                 /* the last term that had a leader */
byte committed;

/* The faulty node's restriction. That of a sound node could only prevent elections. */
byte safe_end;   /* it votes only for a log that reaches this; 0: no restriction */
byte crash_term;
byte reporters;
byte longest;

byte n, t, k, votes; /* the choices of one step */
hidden byte i, log_end;

#define LEADS(t) (leader[t] != NOBODY && term[leader[t]] == t)
#define GRANTS(v) (term[v] == t && disk[v] <= disk[n] && (v != FAULTY || disk[n] >= safe_end))
#if defined(NO_FENCE) || defined(NO_FENCE_OF_ALL)
#define FENCED(v) true
#else
#define FENCED(v) (term[v] > crash_term)
#endif

#ifdef UNFLUSHED
#define HAS_FLUSHED true
#else
#define HAS_FLUSHED (acks[t] & BIT(leader[t]))
#endif

#define WHEN(condition, action) if :: condition -> action :: else fi

inline choose(variable, low, high) {
    variable = low;
    do
    :: variable < high -> variable++
    :: break
    od;
    skip /* a break cannot jump into a d_step */
}

/* A follower deduces the commit, even if the leader has crashed since and lost the entry. */
inline deduce() {
    WHEN(LEADS(t) && HAS_FLUSHED, told[t] = BIT(NODES) - 1 - BIT(leader[t]));
    for (i : 0 .. NODES - 1) {
        WHEN(told[t] & BIT(i) && term[i] == t && disk[i] & BIT(t), committed = committed | sent[t])
    }
    skip
}

/* Node n stores the log of term t up to entry k. The leader's own disk is as slow as any. */
inline store() {
    WHEN(!CONTAINS(disk[n], UP_TO(sent[t], k)), disk[n] = UP_TO(sent[t], k));
    WHEN(k == t && LEADS(t), acks[t] = acks[t] | BIT(n));
    WHEN(SIZE(acks[t]) >= QUORUM, committed = committed | sent[t]);
#if NODES == 3 || defined(ANY_PAIR)
    deduce()
#endif
}

inline elect() {
    for (i : 0 .. NODES - 1) {
        WHEN(GRANTS(i), votes++)
    }
    if
    :: votes >= QUORUM ->
#ifdef WITNESS
        assert(!(committed && safe_end && votes == QUORUM && GRANTS(FAULTY)));
#endif
        newest = t;
        leader[t] = n;
        sent[t] = disk[n] | BIT(t)
    :: else
    fi
}

inline restart() {
    for (i : 1 .. TERMS) {
        WHEN(leader[i] == n, leader[i] = NOBODY)
    }
    skip
}

inline drop_writes() {
    disk[FAULTY] = UP_TO(disk[FAULTY], k);
#ifndef NO_RULE
    crash_term = term[FAULTY];
    safe_end = BIT(crash_term + 1); /* first safe end: any entry of a later term */
    reporters = BIT(FAULTY);
    longest = disk[FAULTY]
#endif
}

inline report() {
    log_end = disk[n];
    for (i : 1 .. TERMS) {
        if
        :: leader[i] == n ->
            log_end = MAX(log_end, sent[i]);
            /* Second safe end: the log of a process that led, and still runs. */
            WHEN(i >= crash_term, safe_end = MIN(safe_end, log_end))
        :: else
        fi
    }
    if
    :: FENCED(n) && SIZE(reporters) < ENOUGH ->
        reporters = reporters | BIT(n);
        longest = MAX(longest, log_end);
        /* Third safe end: the longest log among enough reports. */
        WHEN(SIZE(reporters) == ENOUGH, safe_end = MIN(safe_end, longest))
    :: else
    fi
}

/* Also clears what can no longer matter, so that equal states look equal. */
inline finish_step() {
    assert(CONTAINS(sent[newest], committed));
    for (i : 1 .. TERMS) {
        WHEN(!LEADS(i) || committed & BIT(i), acks[i] = 0);
        WHEN(committed & BIT(i), told[i] = 0)
    }
    if
    :: disk[FAULTY] >= safe_end -> safe_end = 0; crash_term = 0; reporters = 0; longest = 0
    :: else
    fi;
    n = 0; t = 0; k = 0; votes = 0
}

active proctype cluster() {
    sent[1] = BIT(1);
    if
    :: leader[1] = FAULTY + 1
    :: leader[1] = FAULTY
    fi;
    do
    :: atomic {
        choose(n, 0, NODES - 1);
        t = term[n];
        if
        :: sent[t] -> choose(k, 1, t); d_step { store() }
        :: d_step { t > newest && GRANTS(n) -> elect() }
        :: d_step { n != FAULTY && safe_end -> report() }
        :: d_step { n != FAULTY -> restart() }
        :: n == FAULTY -> choose(k, 0, t); d_step { restart(); drop_writes() }
        :: d_step { t < TERMS -> term[n]++ }
        fi;
        d_step { finish_step() }
    }
    od
}

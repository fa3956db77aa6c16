/*
 * Reads without a log entry (docs/internals/reads.md). Node 0 leads term 2 and serves two batches
 * of reads in turn. Raft's log is reduced to a count of committed writes, each of which a client may
 * have seen at a follower. Confirmations stay in the network, so they arrive late or twice.
 */
#define WRITES 3
#define QUORUM (NODES / 2 + 1)
#define COUNT(set) ((set & 1) + (set >> 1 & 1) + (set >> 2 & 1) + (set >> 3 & 1) + (set >> 4 & 1))

byte left;          /* the nodes that have voted in a later term */
bool replaced;      /* the last node has lost its disk and with it any later term */
byte committed = 1; /* the first write is from term 1 */
byte known;         /* committed writes that node 0 has handed to its ledger thread */
byte applied;       /* and those that the thread has applied */
byte deduced;       /* those that a follower may have deduced from what node 0 has flushed */
bool own_entry;     /* node 0 has committed an entry of its term */
byte ticket;        /* of the present batch */
byte required;      /* the writes that were committed when it closed; 0: no batch is waiting */
byte told[3];       /* by ticket: the nodes whose confirmations count and have been sent */

#ifdef ANY_TERM
#define TERM_FITS(node) true
#else
#define TERM_FITS(node) (!(left >> node & 1) || (replaced && node == NODES - 1))
#endif
#ifdef ANY_INCARNATION
#define ID_FITS(node) true
#else
#define ID_FITS(node) (!replaced || node != NODES - 1)
#endif
#if defined(ANY_TICKET)
#define HEARD (1 | told[1] | told[2])
#elif defined(STATUS)
#define HEARD (1 | told[0] | told[ticket])
#else
#define HEARD (1 | told[ticket])
#endif

/* Ticket 0 stands for a status message, which answers no question. */
inline confirm(number) {
    number <= ticket && TERM_FITS(_pid) && ID_FITS(_pid) -> told[number] = told[number] | 1 << _pid
}

active proctype leader() {
    end: do
    /* A commit may rest on acknowledgments that were sent before their senders left the term. */
    :: d_step { !own_entry -> own_entry = true; known = 1 }
    :: d_step { own_entry && known == committed && committed < WRITES -> committed++; known++ }
    :: d_step { own_entry && known == committed && committed < WRITES -> committed++; deduced = committed }
    :: d_step { known < deduced -> known++ }
    :: d_step { applied < known -> applied++ }
    :: d_step { COUNT(left) >= QUORUM && committed < WRITES -> committed++ } /* a later leader */
    :: d_step { required == 0 && ticket < 2 -> ticket++; required = committed }
    :: d_step {
        (required > 0
#ifdef PAIR
        && COUNT(HEARD) >= 2
#else
        && COUNT(HEARD) >= QUORUM
#endif
#ifndef NO_OWN_ENTRY
        && own_entry
#endif
#ifndef NO_QUEUE
        && applied == known
#endif
#ifndef NO_DEDUCED
        && applied >= deduced
#endif
        ) -> assert(applied >= required);
#ifdef WITNESS
        assert(ticket < 2);
#endif
        required = 0
    }
    od
}

active [NODES - 1] proctype follower() {
    end: do
    :: d_step { !replaced || _pid != NODES - 1 -> left = left | 1 << _pid }
    :: d_step { _pid == NODES - 1 -> replaced = true }
#ifdef STATUS
    :: d_step { confirm(0) }
#endif
    :: d_step { confirm(1) }
    :: d_step { confirm(2) }
    od
}

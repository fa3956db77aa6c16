/*
 * What nodes say to each other over the peer link: a message is a run of items
 * (docs/internals/formats.md). Several are packed into one message, so that a burst of forwards
 * costs one write.
 *
 * Nodes of different releases understand each other: kinds that a program does not know are passed
 * over, and so is what stands at the end of an item behind all that it knows.
 */
#ifndef NODE_LINK_ITEM_H
#define NODE_LINK_ITEM_H

#include "consensus/consensus.h"
#include "gateway/gateway.h"
#include "ledger/scrub/scrub.h"
#include "node/policy/log_clock.h"

enum link_item_kind {
    LINK_UNKNOWN = 0,    /* read only: an item of a later program, to be passed over */
    LINK_REQUEST = 1,    /* to the leader: a request form with the sender's ticket */
    LINK_ANSWER = 2,     /* back: what became of the ticket */
    LINK_STATUS = 3,     /* the sender's state, every STATUS_PERIOD_MS */
    LINK_DIGEST_ASK = 4, /* my digest at seq is this: what is yours? */
    LINK_DIGEST_TELL = 5,
    LINK_LOG = 6, /* after each status: how far the sender's log reaches, and the receiver's did */
    LINK_FINDING_ASK = 7, /* my scrub found this: does it come out with you, too? */
    LINK_FINDING_TELL = 8,
    LINK_MEMBERS = 9,   /* to the leader: somebody wants other members, or another leader */
    LINK_APPLIED = 10,  /* after each entry, from a node with confirm_results */
    LINK_PROCEED = 11,  /* the operator has ended a wait; the ticket says which kind */
    LINK_SHARE = 12,    /* to the leader: the client whose requests follow */
    LINK_READ = 13,     /* a LINK_REQUEST for a timeless barrier, with the sender's confirmation */
    LINK_TERM_ASK = 14, /* the leader asks for a confirmation */
    LINK_TERM_TELL = 15,
    LINK_HISTORY = 16, /* before each status */
    LINK_FLUSHED = 17  /* from the leader: how far its log is on its disk */
};

/* How far a node has applied the log (node/request/confirm.h). */
struct link_applied {
    uint64_t index;
    uint64_t seq;
    struct digest digest;
    /* The newest entry whose checks the node does not vouch for. Term 0: it did not run them. */
    uint64_t disputed_index;
    uint64_t disputed_term;
};

/* A change of the voters that a node has marked, and that its log lacks. {0}: there is none. */
struct lost_change {
    struct consensus_end at;
    struct consensus_voters after;
};

/* What tells a disk that went back in time (node/recovery/told.c). */
struct link_log {
    uint64_t raft_id;               /* the sender's */
    uint64_t run;                   /* the sender's process: random, not 0 */
    struct consensus_end end;       /* of the sender's log on its disk */
    uint64_t heard_run;             /* the receiver's process that the sender hears; 0: none yet */
    struct consensus_end told;      /* the furthest end that the processes before that one told */
    struct consensus_end committed; /* the last entry that the sender knows to be committed */
    uint64_t members_index;   /* raft index of the members that it goes by; 0: they may change */
    bool is_member;           /* the receiver is one of them, in its life that the sender hears */
    struct consensus_end led; /* the last term that the sender's process led, and its last index */
    uint64_t term;            /* the sender's, as its disk has it */
    uint64_t wanted_term;     /* a receiver without a leader is to enter this term; 0: none */
    bool stands_aside;        /* the sender is no voter, or suspects its own disk */
    bool is_cut_off;          /* the sender hears no quorum */
    /* The sender's result of promote_vouches for the receiver. */
    bool vouches;
    struct consensus_voters voters; /* as of `end`; none while a write is under way */
    struct lost_change lost;
};

enum history_match {
    HISTORY_SAME,
    HISTORY_OTHER_TAIL, /* the peer's log has another entry of the same term and index */
    HISTORY_OTHER,      /* the peer has committed entries that this log should have, and lacks */
    HISTORY_FORKED /* both have committed different entries; that holds while both processes run */
};

/* A ledger's position. After a rebuild, the term and time may be those of its last record. */
struct history_mark {
    uint64_t index, seq, term;
    int64_t time_ns;
};

/* What two nodes need to compare their histories (node/recovery/fence.c). */
struct link_history {
    uint64_t raft_id, run;    /* as in struct link_log */
    uint64_t ticket;          /* changes whenever the sender's link to the receiver breaks */
    uint64_t echo;            /* the ticket of the receiver's last report, */
    enum history_match match; /* and what the sender found in that report */
    bool pays;                /* the sender is part of a quorum that commits */
    uint64_t term;
    struct history_mark ledger;
    struct consensus_end committed, end; /* of its log */
    struct consensus_end shared;         /* its last entry that the receiver's log may have too */
    uint64_t committed_id, shared_id;    /* of the stamps there */
    uint32_t outdated_by;                /* of fence_outdated_by */
    uint64_t left_behind[NODES_MAX];     /* Raft ids for fence_is_left_behind, or 0 */
};

/* Disk and map of a node. */
enum node_room {
    ROOM_ENOUGH,
    ROOM_SHORT,  /* it will not lead where another one can */
    ROOM_REFUSES /* it leads, and rejects payments: it or the quorum lacks space */
};

/* Release 0.6.3 needs PEER_ADOPTS_LEVEL and PEER_READ_INDEX, so they are always set. */
enum peer_flag {
    PEER_ADOPTS_LEVEL = 1, /* its ledger takes the feature level that log entries state */
    PEER_LOW_STORAGE = 2,  /* its disk or map is below the reserve */
    PEER_STOPPING = 4,
    PEER_CONFIRMS = 8,    /* it sends LINK_APPLIED */
    PEER_READ_INDEX = 16, /* it knows LINK_READ and LINK_TERM_ASK */
    PEER_DEDUCES = 32     /* it wants LINK_FLUSHED */
};

struct link_status {
    uint8_t role;     /* enum consensus_role */
    bool copy_active; /* it is serving or has just served a copy of its state */
    uint64_t leader;  /* its raft id; 0: none is known */
    uint64_t term;
    uint64_t seq;
    uint64_t index;
    int64_t wall_ns; /* the sender's clock when it was sent */
    struct digest digest;
    /* Where the sender is reached. */
    struct text client_address;
    struct text peer_address;
    /* the ledger's clock as the sender knows it */
    enum log_clock_state clock_state;
    bool clock_allowed;       /* a person has just said that it may jump */
    uint64_t clock_term;      /* of the leader that it comes from */
    int64_t clock_ns;         /* what it showed when this was sent */
    int64_t clock_refused_ns; /* by how much a refused clock is later; 0: none */
    enum node_room room;
    /* its program */
    uint16_t level_oldest; /* the range of levels that it runs */
    uint16_t level_known;
    struct text version;
    /* the first so many of base/system/metrics.h; the others are not known */
    uint32_t counters_count;
    uint64_t counters[METRIC_COUNT];
    uint8_t flags;    /* enum peer_flag */
    uint64_t sent_ns; /* by the sender's monotonic clock */
    uint64_t echo_ns; /* the receiver's last sent_ns, plus the time since it arrived; 0: none */
    struct node_report report;
};

struct link_item {
    enum link_item_kind kind;
    uint64_t ticket;   /* REQUEST, ANSWER, FINDING_*, READ, TERM_* */
    struct text bytes; /* REQUEST: request form; ANSWER: outcome forms */
    enum code code;    /* ANSWER */
    uint32_t outcomes_count;
    uint64_t seq;  /* ANSWER, DIGEST_* */
    uint64_t term; /* ANSWER */
    int64_t time_ns;
    bool known; /* DIGEST_TELL: the digest at seq is still kept */
    struct digest digest;
    uint32_t without; /* PROCEED: the awaited node */
    struct link_status status;
    struct link_log log;
    struct link_history history;
    struct link_applied applied;
    struct consensus_flushed flushed;
    struct scrub_finding finding;          /* FINDING_ASK */
    enum scrub_verdict verdict;            /* FINDING_TELL */
    struct client_share share;             /* SHARE */
    struct members_wish members;           /* MEMBERS */
    struct term_confirmation confirmation; /* READ, TERM_TELL */
};

/* Appends an item. An answer that is no success has its code alone. */
void link_item_write(struct buffer *out, const struct link_item *item);

/* Reads the next item; texts are borrowed. STATUS_PROTOCOL on any damage. A code that this program
 * does not know reads as CODE_UNKNOWN: whether the request was executed can not be told from it. */
enum status MUST_CHECK link_item_read(struct reader *reader, struct link_item *item);

#endif

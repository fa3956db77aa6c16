/* What the receiver's files share: copy_fetch.c, copy_receive.c and replay_run.c. */
#ifndef NODE_FETCH_H
#define NODE_FETCH_H

#include "node/transfer/copy_file.h"
#include "node/transfer/journal_download.h"

enum { FETCH_SLACK_BYTES = 1024 * 1024 }; /* added to each estimate of disk space */

enum fetch_state {
    FETCH_IDLE,
    FETCH_CONNECTING,
    FETCH_VERDICT,
    FETCH_JOURNAL, /* in this state and the next three, data arrives */
    FETCH_CHUNK_SIZE,
    FETCH_CHUNK,
    FETCH_TRAILER,
    FETCH_DONE
};

struct fetch {
    struct node *node;
    const struct consensus_options *options;
    struct download download; /* its options say what is wanted */
    bool wants_copy;          /* the latest request was for a copy of LMDB */
    bool met_earlier; /* a peer runs an earlier release, so even the leader's journal is better */
    enum fetch_state state;
    uint32_t next_peer; /* index into node->peers */
    uint32_t peer;
    uint32_t tries;
    uint32_t slow; /* a bit for each peer, by its index: it was left once since it is slow */
    struct stream *stream;
    uint8_t head[COPY_TRAILER_BYTES]; /* verdict, size or trailer, as far as it has come */
    size_t head_size;
    size_t chunk_left;
    struct copy_file *copy; /* NULL: none is open, or there is no room for it */
    uint64_t came_bytes;
    uint64_t paced_bytes;  /* as many had come */
    uint64_t paced_at_ms;  /* then */
    uint64_t needed_bytes; /* the free space that the transfer waits for; 0: none */
    bool needs_map;        /* map_mb is too small, and only a restart changes it */
    uint64_t heard_at_ms;
    uint64_t retry_at_ms;
    uint64_t given_at_ms; /* until then somebody gave it; or the start */
    bool own_looked;      /* at the own ledger: it is damaged */
    bool own_is_readable;
    bool was_declined;   /* the last peer said that it lacks the state */
    bool own_is_partial; /* a failed replay left it between two positions */
    char dir[PATH_BYTES_MAX + 16];
    char file[PATH_BYTES_MAX + 32];
};

/* ---- copy_fetch.c */
/* Ends the attempt. The next peer is asked after a pause. */
void fetch_fail(struct fetch *fetch, const char *why);
/* Likewise, but no peer is asked until the disk has room for so many bytes. */
void fetch_no_room(struct fetch *fetch, uint64_t bytes);
/* Everything has arrived. */
void fetch_complete(struct fetch *fetch);

uint64_t fetch_free_bytes(const struct node *node);
/* Report missing disk space in the log, and in /readyz. */
void fetch_space_log(const struct node *node, uint64_t needed_bytes);
void fetch_space_show(struct node *node, uint64_t needed_bytes);

/* Can the node's ledger be opened without a crash? False also if the node is to stop. */
bool fetch_own_opens(struct node *node);

/* ---- copy_receive.c */
/* The sender has agreed to send a copy. */
void copy_receive_begin(struct fetch *fetch);
/* Takes some of the bytes that follow. */
void copy_receive(struct fetch *fetch, struct reader *from);
/* Removes the copy, or a download. */
void copy_receive_remove(struct fetch *fetch);

#endif

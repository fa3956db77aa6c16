/*
 * The certificate and key that this node shows its peers.
 */
#ifndef NODE_CREDENTIALS_H
#define NODE_CREDENTIALS_H

#include "base/net/tls.h"
#include "node/config/config.h"

/*
 * False, after an error in the log, where the files can not be loaded or the certificate is not
 * this node's: its peers would refuse it for ever. A key that others may read is only warned of.
 * *ends: until when they are good.
 *
 * The certificates must also pass verification now, unless they are those of `in_use`: a node whose
 * certificate has expired must still take a new CA, a revocation or a setting. Even those must not
 * lose their trusted root, and must suit a node's first peer. A zeroed `in_use` exempts nothing.
 * A start passes NULL. It only warns, and ignores times, because its clock may be wrong.
 */
bool MUST_CHECK credentials_check(const struct config *config, const struct tls_ends *in_use,
                                  struct tls_ends *ends);

enum { CREDENTIALS_ERROR_BYTES = 2 * PATH_BYTES_MAX + CONFIG_ERROR_BYTES };

/* What the TLS files say. The last two are fingerprints, as in struct consensus_trust. */
struct credentials {
    struct tls_ends ends;
    bool names_host; /* the certificate names the node's client host */
    uint64_t cas, revoked;
};

enum credentials_verdict {
    CREDENTIALS_GOOD,
    CREDENTIALS_UNVERIFIED, /* a fault of the chain, of which a start only warns */
    CREDENTIALS_INVALID
};

/* The same check, but after a failure `error` says why. Silent with `in_use`. Any thread. */
enum credentials_verdict credentials_read(const struct config *config,
                                          const struct tls_ends *in_use, struct credentials *found,
                                          char error[CREDENTIALS_ERROR_BYTES]);

#endif

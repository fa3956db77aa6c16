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
 */
bool MUST_CHECK credentials_check(const struct config *config, struct tls_ends *ends);
/* The same, and it must be of the CA and good now. A start does not ask that: the clock may be
 * wrong, or another CA on its way. */
bool credentials_check_strictly(const struct config *config, struct tls_ends *ends);

enum { CREDENTIALS_ERROR_BYTES = 2 * PATH_BYTES_MAX + CONFIG_ERROR_BYTES };

/* What the TLS files say. The last two are fingerprints, as in struct consensus_trust. */
struct credentials {
    struct tls_ends ends;
    bool names_host; /* the certificate names the node's client host */
    uint64_t cas, revoked;
};

/* As the two checks above, but it logs nothing: after a failure `error` says why. Any thread. */
bool credentials_check_quietly(const struct config *config, bool strictly,
                               struct credentials *found, char error[CREDENTIALS_ERROR_BYTES]);

#endif

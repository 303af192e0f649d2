/* Reading what a host prints through ssh. A login script may print other text before it. */
#ifndef PL_TOOLS_CONSTELLATION_SSH_REPLY_H
#define PL_TOOLS_CONSTELLATION_SSH_REPLY_H

#include "attest/attest.h"

enum ssh_certificate {
    SSH_CERTIFICATE_NONE,
    SSH_CERTIFICATE_OWN,
    SSH_CERTIFICATE_OTHER, /* of another key, or unreadable */
};

struct ssh_tpm {
    uint8_t spki[PL_RSA_SPKI_MAX];
    size_t spki_n;
    enum ssh_certificate certificate;
};

/* Reads the output of `pleiad tpm key`, which the host's certificate file may follow. KEY_FORMAT.
 */
PL_CHECKED pl_err ssh_reply_tpm(struct ssh_tpm *out, struct pl_span reply);
/* Reads the pcr_digest, in hex, from the output of `pleiad tee show --json`. JSON_VALUE. */
PL_CHECKED pl_err ssh_reply_measurement(char out[static 65], struct pl_span reply);

#endif

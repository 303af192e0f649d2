/* A team's memo of the cloud provider at which each vault has been seen. A vault that is down or
 * has left shows no evidence, and yet its provider may still have its shares. */
#ifndef PL_CLIENT_RECORDS_KINDS_HOSTS_H
#define PL_CLIENT_RECORDS_KINDS_HOSTS_H

#include "attest/tpm/provider.h"
#include "private/key.h"

enum { PL_HOSTS_MAX = 256 };

struct pl_hosts {
    size_t n;
    struct pl_host {
        uint8_t vault_id[PL_ID_BYTES];
        uint8_t provider; /* an enum pl_provider */
    } at[PL_HOSTS_MAX];   /* the oldest come first, and give way to new ones */
};

/* Returns NULL if the vault is not listed. `hosts` may be NULL. */
const struct pl_host *pl_hosts_find(const struct pl_hosts *hosts, const uint8_t *vault_id);
/* Lists the vault, unless it is listed already. */
void pl_hosts_add(struct pl_hosts *hosts, const uint8_t *vault_id, enum pl_provider provider);

/* Both block. A caller who is no team's member reads an empty memo. Errors: RECORD_*. */
PL_CHECKED pl_err pl_hosts_read(struct pl_hosts *out, struct pl_hsm *hsm);
PL_CHECKED pl_err pl_hosts_merge(struct pl_hsm *hsm, const struct pl_hosts *news);

#endif

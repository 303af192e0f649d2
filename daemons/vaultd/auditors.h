/* The history thread's memory of which keys the last callers of GET /v1/audit may read. */
#ifndef PL_VAULTD_AUDITORS_H
#define PL_VAULTD_AUDITORS_H

#include "vault/team/auditable.h"
#include "vaultd.h"

enum { AUDITORS = 16 };

/* Zero it first. */
struct auditors {
    struct auditor {
        struct pl_auditable *keys;
        uint8_t caller[32];
        uint64_t roster;   /* its serial */
        uint64_t next;     /* the first entry that `keys` has not seen */
        uint64_t followed; /* the index behind the last entry that the caller has got for free */
        int64_t asked_ms;
        bool served; /* `keys` was complete at the caller's last request */
    } at[AUDITORS];
};

/* The job's caller, with their keys as of the request. *out is NULL if more of the log has to be
 * read first, which the next call does, or if all places are taken by such callers. */
PL_CHECKED pl_err auditors_find(struct auditor **out, struct auditors *all, struct vaultd *vd,
                                struct pl_crypto *c, const struct job *job);
void auditors_free(struct auditors *all);

#endif

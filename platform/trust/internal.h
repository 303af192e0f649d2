/* Shared between the reading of a collateral folder and its renewal. */
#ifndef PL_PLATFORM_TRUST_INTERNAL_H
#define PL_PLATFORM_TRUST_INTERNAL_H

#include "attest/x509.h"
#include "platform/trust/trust.h"

/* Shared between the sets that hold it. */
struct pl_trust_entry {
    _Atomic unsigned references;
    struct pl_wr file[PL_COLLATERAL_FILES];
    struct pl_collateral *collateral; /* borrows the files */
    char *folder;
    bool bundled; /* `folder` is one JSON file */
    /* For the renewing thread only: 1 + the last generation in which it was in force, or 0. */
    uint64_t in_force_at;
    bool crl_verified; /* the PCK CRL's issuer came with it, and signed it */
};
void pl_trust_entry_free(struct pl_trust_entry *e); /* drops a reference */

enum { PL_TRUST_PATH_SIZE = 4096 };
/* Fills `read`, `n` and the endorsements. The set owns what was read, also after an error. `at` has
 * PL_TRUST_PATH_SIZE bytes, and receives the path that an error is about. */
PL_CHECKED pl_err pl_trust_read_folder(struct pl_trust_set *t, char *at, struct pl_crypto *c,
                                       const char *dir);
/* Sets *out to the member of a JSON file of collateral that stands for this file of a folder.
 * COLLATERAL_MISSING when there is none. */
PL_CHECKED pl_err pl_trust_bundle_part(struct pl_wr *out, struct pl_span bundle, const char *file);
/* Fills e->collateral from e->file. */
PL_CHECKED pl_err pl_trust_verify_files(struct pl_trust_entry *e, struct pl_crypto *c,
                                        const struct pl_roots *roots);
/* An entry whose files are the next vecs of `in`, not verified yet. It has one reference, also
 * after an error, unless it is NULL. ENTRY_BODY. */
PL_CHECKED pl_err pl_trust_entry_read(struct pl_trust_entry **out, struct pl_rd *in,
                                      const char *origin);
void pl_trust_entry_cleanup(struct pl_trust_entry **e); /* NULL is allowed */
/* Replaces *set by a copy in which `e`, unless it is NULL, is in force for its family, and which
 * has these endorsements. They are copied. TRUST_FULL. */
PL_CHECKED pl_err pl_trust_extend(struct pl_trust_set *_Atomic *set, struct pl_crypto *c,
                                  struct pl_trust_entry *e, const struct pl_endorsement *all,
                                  size_t n, struct pl_interval now);
bool pl_trust_matters(const struct pl_trust_set *t, size_t kept, const struct pl_trust_entry *e,
                      struct pl_interval now);
/* The earliest time in the files PL_TRUST_RENEWED of a folder and its sub-folders, or 0. */
int64_t pl_trust_renewed(const char *dir);
/* Whether endorsement i is a CRL that a trusted root of SEV-SNP signed. If so, sets *out. */
bool pl_trust_crl_at(struct pl_crl *out, const struct pl_trust_set *t, struct pl_crypto *c,
                     size_t i);
/* Whether the set has such a CRL of this issuer. If so, sets *out to the newest. */
bool pl_trust_newest_crl(struct pl_crl *out, const struct pl_trust_set *t, struct pl_crypto *c,
                         struct pl_span issuer);
bool pl_trust_has(const struct pl_endorsement *all, size_t n, struct pl_endorsement one);
/* Keeps a copy of a CRL if a trusted root of SEV-SNP signed it, and it revokes something new. */
PL_CHECKED pl_err pl_trust_keep_revocation(struct pl_trust_set *t, struct pl_crypto *c,
                                           struct pl_span der);
/* The same for all CRLs that `from` has read or kept. It may be `t`. */
PL_CHECKED pl_err pl_trust_keep_revocations(struct pl_trust_set *t, struct pl_crypto *c,
                                            const struct pl_trust_set *from);

#endif

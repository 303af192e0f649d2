/* What a process trusts about TEEs: pinned roots and the collateral on its disk.
 *
 * A collateral folder holds the files of one platform family, sub-folders that do, or both. For
 * Intel these are:
 *     tcb_info.json  tcb_info_issuer_chain.pem  qe_identity.json  qe_identity_issuer_chain.pem
 *     pck_crl.der  root_ca_crl.der  and optionally  pck_crl_issuer_chain.pem
 * A sub-folder with only some of them is taken to be half written, which is an error. For AMD they
 * are any of vcek.pem, vlek.pem, chain.pem, crl.der, ark*.pem, ask*.pem and asvk*.pem. Beside Intel
 * files at the top, only sub-folders whose names start with sgx, tdx or snp are read.
 * In place of the folder, one JSON file may hold Intel's files as members without their endings.
 *
 * Collateral is signed. Whoever can write the folder can make verification fail, or at a start
 * bring back older collateral that has not expired, but cannot make false evidence verify. A
 * process that stores pl_trust_items() refuses older collateral at a start too. A CRL applies to
 * every platform of its CA, whichever sub-folder it is in.
 */
#ifndef PL_PLATFORM_TRUST_TRUST_H
#define PL_PLATFORM_TRUST_TRUST_H

#include "attest/attest.h"
#include "platform/expiry.h"

#include <limits.h>

enum { PL_TRUST_FOLDERS = 64, PL_TRUST_ENDORSEMENTS = 1024 };

struct pl_trust_entry; /* the verified files of one Intel folder */

/* Immutable once loaded; any number of threads may read it. Reference counted. */
struct pl_trust_set {
    struct pl_roots roots; /* borrowed keys: whoever gave them keeps them */
    size_t n;              /* Intel folders */
    struct pl_trust_entry *read[PL_TRUST_FOLDERS];
    struct pl_trust_entry *in_force[PL_TRUST_FOLDERS]; /* as read, or from before */
    struct pl_collateral *collateral;                  /* copies of those in force, as an array */
    /* References to `read` and to every earlier entry that still matters, newest first. */
    struct pl_trust_entry **held;
    struct pl_lists *lists; /* one for each of `held` */
    size_t helds;
    struct pl_endorsement *endorsement;
    size_t endorsements;
    struct pl_wr endorsement_bytes;
    size_t revocations; /* AMD's earlier CRLs, which follow the endorsements in their array */
    struct pl_wr revocation_bytes;
    uint64_t generation;
    _Atomic unsigned references;
};

/* Loads and verifies the folder under these roots. With NULL for a folder, only evidence that needs
 * no collateral verifies. out_bad (may be NULL) names the folder or file that failed; it is valid
 * until this thread's next failure. NULL out on error. TRUST_EMPTY when there is no collateral in
 * it, TRUST_TWICE when two folders are for one platform family, TRUST_FULL, FILE_*, and those of
 * pl_collateral_verify. */
PL_CHECKED pl_err pl_trust_load(struct pl_trust_set **out, struct pl_crypto *c,
                                const struct pl_roots *roots, const char *dir,
                                const char **out_bad);
/* Reads the folder again. If it differs, *set is replaced and its reference to the old set is
 * dropped. On an error of pl_trust_load the old set stays.
 *
 * With three errors, one family keeps what it had while all else, CRLs included, comes into force:
 *   COLLATERAL_ROLLBACK  its signer is revoked, or it is older (pl_collateral_is_older), or
 *                        AMD's CRL is older than the one in force
 *   ROOT_CRL_SIG         no trusted root signed a new CRL of AMD's
 *   COLLATERAL_EARLY     it has not begun `now`, and what the family had is still valid
 * One thread renews; other threads must take the set with pl_trust_hold. */
PL_CHECKED pl_err pl_trust_renew(struct pl_trust_set *_Atomic *set, struct pl_crypto *c,
                                 const char *dir, struct pl_interval now, const char **out_bad);
/* A new reference to the current set. */
struct pl_trust_set *pl_trust_hold(struct pl_trust_set *_Atomic *set);
void pl_trust_free(struct pl_trust_set *t); /* drops a reference; NULL allowed */
/* The dates of the collateral in force. `dir` is the folder that it comes from, or NULL. */
struct pl_collateral_dates pl_trust_dates(struct pl_trust_set *_Atomic *set, const char *dir);
/* When to begin warning that collateral of this TEE, which is valid until to_s, will expire. */
int64_t pl_trust_warning(enum pl_tee tee, int64_t to_s);
/* A verifier over it for one thread; cache may be NULL. */
struct pl_verifier pl_trust_verifier(const struct pl_trust_set *t, struct pl_crypto *c,
                                     struct pl_chain_cache *cache, struct pl_interval now);

/* ---- Across a restart; only for the renewing thread ---- */

/* Appends, each as a vec, what a resumed or renewed set must remember. Unchanged collateral gives
 * the same items. The caller must protect them against changes and rollback. */
PL_CHECKED pl_err pl_trust_items(struct pl_wr *out, const struct pl_trust_set *t,
                                 struct pl_interval now);
/* Gives a set that was just loaded one stored item; call it for the oldest first. An item under a
 * root that is no longer trusted is ignored. ENTRY_BODY if it is malformed. */
PL_CHECKED pl_err pl_trust_recall(struct pl_trust_set *t, struct pl_crypto *c, struct pl_span item);
/* After the last item, and before the set is used: judges the folder as pl_trust_renew() would. The
 * set is usable after COLLATERAL_ROLLBACK, with the remembered collateral in force. */
PL_CHECKED pl_err pl_trust_resume(struct pl_trust_set *t, struct pl_crypto *c,
                                  const char **out_bad);

/* ---- Collateral that a vault serves ---- */

/* Appends the collateral in force, in the format that served.c describes. Whatever would exceed
 * the writer's maximum is left out. */
PL_CHECKED pl_err pl_trust_serve(struct pl_wr *out, const struct pl_trust_set *t);

/* What an unverified peer has sent: its evidence, and the output of its pl_trust_serve(). */
struct pl_served {
    struct pl_span evidence, collateral;
};
/* Adds those parts of the collateral under which the peer's evidence verifies, if they are newer
 * than the set's own. Only evidence can prove a PCK CRL or a VCEK to be genuine, so the parts for
 * other platforms are ignored. `grace_s` is that of a verifier. If anything is added, *set is
 * replaced as by pl_trust_renew(). On an error of verification the old set stays. */
PL_CHECKED pl_err pl_trust_merge(struct pl_trust_set *_Atomic *set, struct pl_crypto *c,
                                 struct pl_served served, struct pl_interval now, uint32_t grace_s);

/* ---- Files ---- */

/* An entry's collateral, and the path of the folder that it was read from. */
const struct pl_collateral *pl_trust_entry_collateral(const struct pl_trust_entry *e);
const char *pl_trust_entry_folder(const struct pl_trust_entry *e);
/* Writes how a message names one of the entry's files: its path, or its member of a JSON file. */
void pl_trust_entry_part(char *out, size_t cap, const struct pl_trust_entry *e, const char *file);

/* Rewrites a file of collateral from the forms of platform/input/input.h to the one that verifiers
 * read: DER for a name that ends in crl.der, text for .json, and otherwise certificates in PEM. */
void pl_collateral_normalise(struct pl_wr *file, const char *name);
/* The name of the Intel file that an error of verification is about; NULL when there is none. */
const char *pl_collateral_file_at_fault(pl_err e);
/* The file in which `pleiad collateral fetch` records when it last renewed a family's folder, as a
 * line of RFC 3339. Only monitoring reads it. */
#define PL_TRUST_RENEWED ".renewed"
/* A number that changes when a file that pl_trust_load reads is written, added or removed. */
uint64_t pl_trust_mark(const char *dir);

/* ---- Root certificates that an operator supplies as files ---- */

struct pl_root_paths {
    size_t n;
    struct pl_root_path {
        char path[PATH_MAX];
        char label[PL_LABEL_MAX + 1]; /* "Test Root.pem" is labelled "test-root" */
        enum pl_tee tee;
    } root[PL_ROOTS_MAX];
};

/* Appends the *.pem files of a directory, by name, as roots of this TEE. FILE_*, ROOTS_FULL. */
PL_CHECKED pl_err pl_root_paths_add(struct pl_root_paths *roots, const char *dir, enum pl_tee tee);
/* Appends the custom roots of a constellation's folder, roots/TEE/LABEL.pem, if it has any. */
PL_CHECKED pl_err pl_root_paths_of_folder(struct pl_root_paths *roots, const char *folder);

#endif

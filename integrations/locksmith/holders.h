/* The holders of a quorum: their certificates, in the order of their shards. */
#ifndef PL_LOCKSMITH_HOLDERS_H
#define PL_LOCKSMITH_HOLDERS_H

#include "integrations/locksmith/pgp.h"
#include "integrations/locksmith/shares.h"

enum { PL_LS_KEYRING_MAX = PL_LIMIT_BUNDLE_BYTES / 4 };

struct pl_ls_holder {
    struct pl_wr bytes; /* the binary certificate */
    struct pl_pgp_cert cert;
    char name[PL_PGP_NAME_MAX + PL_PGP_FINGERPRINT_TEXT + 4]; /* "user id (fingerprint)" */
    /* Caution's service keeps this holder's key and signs once a passkey has approved. It never
     * renews the certificate, so its expiry is ignored. A revocation still counts. */
    bool has_passkey;
    /* Nothing new is encrypted to this holder, so they qualify even after an expiry. */
    bool stays;
};

/* A zeroed value is an empty list. */
struct pl_ls_holders {
    size_t n;
    struct pl_ls_holder *at[PL_LS_HOLDERS_MAX];
};

/* Appends every certificate of a keyring, which is binary or any number of armors. */
PL_CHECKED pl_err pl_ls_holders_add(struct pl_ls_holders *holders, struct pl_span keyring);
void pl_ls_holders_free(struct pl_ls_holders *holders);
/* The holder whose primary key has this fingerprint, or NULL. */
struct pl_ls_holder *pl_ls_holders_find(const struct pl_ls_holders *holders,
                                        const char *fingerprint);
/* Merges newer copies of the holders' certificates. HOLDER_UNKNOWN for any other certificate. */
PL_CHECKED pl_err pl_ls_holders_refresh(struct pl_ls_holders *holders, struct pl_span keyring);
/* Concatenates the binary certificates into a new writer, which the caller frees. */
PL_CHECKED pl_err pl_ls_holders_bytes(struct pl_wr *out, const struct pl_ls_holders *holders);

/* Identifies a proposed rotation: a hash of the threshold and the certificates, in order. */
PL_CHECKED pl_err pl_ls_holders_digest(uint8_t out[static 32], const struct pl_ls_holders *holders,
                                       size_t threshold);

/* Why this certificate cannot be a holder's at now_s, or NULL if it can. */
const char *pl_ls_holder_defect(const struct pl_ls_holder *holder, int64_t now_s);
/* Checks a new quorum. HOLDER_CERT names the certificates that have a defect or share a key.
 * QUORUM_PARAMETERS unless 1 <= threshold <= holders->n. */
PL_CHECKED pl_err pl_ls_holders_qualify(const struct pl_ls_holders *holders, size_t threshold,
                                        int64_t now_s);

/* Finds the index of the one holder whose key made the armored detached `signature` of `data`.
 * HOLDER_UNKNOWN if there is none, and *index is then holders->n. HOLDER_SIGNATURE if several
 * match, the key is not valid at now_s, or the signature's time is too far from now_s. */
PL_CHECKED pl_err pl_ls_holders_identify(size_t *index, const struct pl_ls_holders *holders,
                                         struct pl_span data, struct pl_span signature,
                                         int64_t now_s);

#endif

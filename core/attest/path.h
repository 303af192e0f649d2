/* Certificate paths of any length and algorithm, from a leaf to a pinned root (RFC 5280 6.1,
 * without policies, name constraints and revocation). */
#ifndef PL_ATTEST_PATH_H
#define PL_ATTEST_PATH_H

#include "attest/x509.h"

enum { PL_PATH_CERTS_MAX = 9 };

struct pl_path {
    size_t n;
    struct pl_cert cert[PL_PATH_CERTS_MAX]; /* leaf first; the root may be left out */
};

/* Parses one DER certificate, which stays borrowed, and appends it. CHAIN_LENGTH when full. */
PL_CHECKED pl_err pl_path_add(struct pl_path *path, struct pl_span der);

/* Checks names, CA constraints, signatures and validity at v->now, up to a root that v->roots holds
 * for `tee`. The leaf must not be a CA; its key usage is left to the caller. Sets the trust and the
 * period of the claims, and the TCB status NotRated. Signatures found in v->cache are not verified
 * again; everything else is. Errors: UNTRUSTED_ROOT, X509_*, CHAIN_*, EVIDENCE_TIME. */
PL_CHECKED pl_err pl_path_claims(const struct pl_verifier *v, struct pl_claims *out,
                                 enum pl_tee tee, const struct pl_path *path);
/* Checks the signature of a root's CRL, parsed from `der`, through the cache. ROOT_CRL_SIG. */
PL_CHECKED pl_err pl_crl_verify(const struct pl_verifier *v, const struct pl_crl *crl,
                                struct pl_span der, struct pl_span root_spki);

/* Appends the certificates of a file as concatenated DER. The file is DER, which zeros may follow,
 * or PEM with any text around its blocks. X509_FORMAT when it holds no certificate. */
PL_CHECKED pl_err pl_certs_der(struct pl_wr *out, struct pl_span file);
/* The next whole certificate of concatenated DER; marks the reader bad when there is none. */
struct pl_span pl_certs_next(struct pl_rd *r);

/* Verifies an ECDSA signature given as big-endian r and s of at most 66 bytes each. */
PL_CHECKED pl_err pl_ecdsa_verify_raw(struct pl_crypto *c, struct pl_span spki, enum pl_sig_alg alg,
                                      struct pl_span message, struct pl_span r, struct pl_span s);
bool pl_spki_is_p384(struct pl_span spki);

#endif

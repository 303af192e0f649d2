/* Client certificates that a CA issued, for policies that name the CA and a name (`ca_sha256`,
 * `san`). The other kind, a leaf that signed itself, is attest/ratls.h: the two have no code in
 * common but the reader of certificates.
 *
 * Nobody's CA is trusted here. A chain holds together by itself, from the leaf up to a CA that
 * signed its own certificate, and says by whose keys: whether one of them is the right one is for
 * each key's policy. Revocation is not looked at: whoever cares issues short-lived certificates.
 */
#ifndef PL_ATTEST_ISSUED_H
#define PL_ATTEST_ISSUED_H

#include "attest/attest.h"

enum {
    PL_ISSUED_CERTS = 4, /* the leaf and its CAs, each of at most PL_CERT_MAX bytes */
    PL_ISSUED_NAMES = 8,
    PL_ISSUED_TEXT = 1024,      /* of all names */
    PL_ISSUED_NAME_BYTES = 512, /* of an issuer or subject in a handshake */
};

struct pl_issued {
    size_t cas, names;
    uint8_t ca_sha256[PL_ISSUED_CERTS - 1][PL_SHA256_BYTES]; /* SPKI hashes, the issuer's first */
    struct pl_span name[PL_ISSUED_NAMES]; /* "dns:NAME", "uri:URI", "email:ADDRESS"; in text */
    struct pl_period valid;               /* all of the chain */
    uint8_t text[PL_ISSUED_TEXT];
};

/* The body of a TLS 1.3 Certificate message (RFC 8446 4.4.2), before a library decodes the keys in
 * it: TLS_CERTIFICATE unless it has `most` certificates or fewer, whose keys are pl_spki_known,
 * with short names and few extensions. */
PL_CHECKED pl_err pl_issued_screen(struct pl_span message, size_t most);
/* Key and dates of a leaf, whatever it is for, before anything is verified. X509_*, KEY_FORMAT. */
PL_CHECKED pl_err pl_issued_leaf(struct pl_pub *out_key, struct pl_period *out_valid,
                                 struct pl_span leaf);
/* The whole chain, leaf first. Each certificate is signed by the next one's key and the last by its
 * own; those behind the leaf are CAs that may issue so long a chain, the leaf is none and is for
 * client authentication; all hold now. Name constraints are refused, being honoured nowhere.
 * X509_*, SIGNATURE. `out` holds spans into itself: it cannot be copied. */
PL_CHECKED pl_err pl_issued_verify(struct pl_issued *out, struct pl_crypto *c,
                                   const struct pl_span *chain, size_t n, struct pl_interval now);

#endif

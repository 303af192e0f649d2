#include "attest/path.h"
#include "attest/internal.h"
#include "attest/tpm/authority.h"

#include <string.h>

/* subjectAltName and extKeyUsage: TPM certificates mark them critical. */
static const struct pl_span may_be_critical[] = {{(const uint8_t *)"\x55\x1d\x11", 3},
                                                 {(const uint8_t *)"\x55\x1d\x25", 3}};

pl_err pl_path_add(struct pl_path *path, struct pl_span der)
{
    PL_REQUIRE(path->n < PL_PATH_CERTS_MAX, CHAIN_LENGTH);
    PL_TRY(pl_cert_parse(&path->cert[path->n], der, PL_CERT_MAX, may_be_critical, 2));
    path->n++;
    return PL_OK;
}

/* The cache key of "this key signed these bytes". Both are whole DER values. */
static pl_err link_id(struct pl_crypto *c, uint8_t out[static PL_SHA256_BYTES], struct pl_span der,
                      struct pl_span issuer_spki)
{
    const struct pl_span parts[] = {PL_LIT("pleiad signed by 1"), der, issuer_spki};
    return pl_sha256(c, out, parts, 3);
}

static bool link_cached(const struct pl_verifier *v, struct pl_span der, struct pl_span issuer_spki)
{
    uint8_t id[PL_SHA256_BYTES];
    return v->cache && link_id(v->crypto, id, der, issuer_spki) == PL_OK &&
           pl_cache_get(v->cache, id, NULL, 0);
}

static pl_err link_remember(const struct pl_verifier *v, struct pl_span der,
                            struct pl_span issuer_spki)
{
    uint8_t id[PL_SHA256_BYTES];
    PL_TRY(link_id(v->crypto, id, der, issuer_spki));
    pl_cache_put(v->cache, id, NULL, 0);
    return PL_OK;
}

static pl_err link_verify(const struct pl_verifier *v, const struct pl_cert *cert,
                          struct pl_span issuer_spki)
{
    if (link_cached(v, cert->der, issuer_spki))
        return PL_OK;
    PL_REQUIRE(cert->alg != PL_SIG_RSA_SHA1, X509_ALGORITHM);
    PL_REQUIRE(pl_cert_signed_by(v->crypto, cert, issuer_spki) == PL_OK, CHAIN_SIGNATURE);
    return link_remember(v, cert->der, issuer_spki);
}

pl_err pl_crl_verify(const struct pl_verifier *v, const struct pl_crl *crl, struct pl_span der,
                     struct pl_span root_spki)
{
    if (link_cached(v, der, root_spki))
        return PL_OK;
    PL_REQUIRE(crl->alg != PL_SIG_RSA_SHA1 && pl_crl_signed_by(v->crypto, crl, root_spki) == PL_OK,
               ROOT_CRL_SIG);
    return link_remember(v, der, root_spki);
}

/* The root whose key signed `top`. The first pass only consults the cache, so that a known chain
 * does not pay for a failed signature under each other root. */
static const struct pl_root *signing_root(const struct pl_verifier *v, enum pl_tee tee,
                                          const struct pl_cert *top)
{
    for (unsigned pass = 0; pass < 2; pass++) {
        for (size_t i = 0; i < v->roots->n && i < PL_ROOTS_MAX; i++) {
            const struct pl_root *root = &v->roots->root[i];
            if (pl_root_find(v->roots, tee, root->spki) != root)
                continue;
            if (pass == 0 ? link_cached(v, top->der, root->spki)
                          : link_verify(v, top, root->spki) == PL_OK)
                return root;
        }
    }
    return NULL;
}

/* Unlike pl_cert_may_issue, cRLSign is not required: AMD's and AWS's intermediates lack it. */
static pl_err check_issuer(const struct pl_cert *issuer, const struct pl_cert *cert, size_t below)
{
    PL_REQUIRE(pl_span_eq(cert->issuer, issuer->subject), X509_ISSUER);
    PL_REQUIRE(issuer->ca, X509_NOT_CA);
    PL_REQUIRE(!issuer->has_pathlen || issuer->pathlen >= below, X509_PATHLEN);
    PL_REQUIRE(issuer->has_usage && issuer->usage & PL_KU_KEY_CERT_SIGN, X509_KEY_USAGE);
    return PL_OK;
}

pl_err pl_path_claims(const struct pl_verifier *v, struct pl_claims *out, enum pl_tee tee,
                      const struct pl_path *path)
{
    PL_REQUIRE(path->n > 0, CHAIN_LENGTH);
    const struct pl_cert *top = &path->cert[path->n - 1];
    const bool self_issued = pl_span_eq(top->issuer, top->subject);
    struct pl_root named;
    out->root_of_roster =
        self_issued && tee == PL_TEE_TPM && pl_authority_root(&named, v, top->spki);
    const struct pl_root *root = out->root_of_roster ? &named
                                 : self_issued       ? pl_root_find(v->roots, tee, top->spki)
                                                     : signing_root(v, tee, top);
    PL_REQUIRE(root, UNTRUSTED_ROOT);
    if (self_issued) /* its dates and constraints are used, so they must be the root's own */
        PL_TRY(link_verify(v, top, root->spki));
    PL_REQUIRE(!path->cert[0].ca, X509_IS_CA);
    struct pl_period valid = top->valid;
    /* From the root down, so that only keys that are already trusted are ever used. */
    for (size_t i = path->n - 1; i > 0; i--) {
        PL_TRY(check_issuer(&path->cert[i], &path->cert[i - 1], i - 1));
        PL_TRY(link_verify(v, &path->cert[i - 1], path->cert[i].spki));
        valid = pl_period_both(valid, path->cert[i - 1].valid);
    }
    PL_HOLDS(v->now, valid, CHAIN_EXPIRED);
    out->earliest_s = valid.from_s;
    out->latest_s = out->firm_s = out->certified_s = valid.to_s;
    out->tcb.status = PL_TCB_NOT_RATED;
    return pl_claims_set_root(v->crypto, out, tee, root);
}

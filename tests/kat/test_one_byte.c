/* No change of one byte makes good Intel evidence verify with other claims.
 *
 * Every good vector is changed at every STRIDE-th byte, each starting at another offset, so the
 * vectors of one layout cover it between them. With PL_EVERY_BYTE set, every byte is changed. */
#include "tests/kat/vectors.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { STRIDE = 61 };

static unsigned changes, good;

static pl_err verify(const struct pl_verifier *v, struct pl_claims *out, struct pl_span in,
                     bool is_cert)
{
    struct pl_ratls cert;
    if (!is_cert)
        return pl_evidence_verify(v, out, in, pl_report_data_unchecked());
    PL_TRY(pl_ratls_parse(v->crypto, &cert, in, PL_RATLS_OFFLINE));
    PL_TRY(pl_ratls_binding(v->crypto, &cert));
    memcpy(out->report_data, cert.spki_sha256, sizeof(cert.spki_sha256));
    return PL_OK;
}

static bool same(const struct pl_claims *a, const struct pl_claims *b)
{
    return a->tee == b->tee && (a->tee == PL_TEE_NONE || pl_claims_same_instance(a, b)) &&
           pl_span_eq(pl_span(&a->list, sizeof(a->list)), pl_span(&b->list, sizeof(b->list))) &&
           pl_span_eq(PL_ARR(a->report_data), PL_ARR(b->report_data)) &&
           a->tcb.status == b->tcb.status && a->tcb.advisories == b->tcb.advisories &&
           a->earliest_s == b->earliest_s && a->latest_s == b->latest_s;
}

static void sweep(const char *dir, const struct pl_verifier *v, struct pl_span in, bool is_cert)
{
    static struct pl_claims want, got;
    static uint8_t changed[PL_EVIDENCE_MAX];
    const size_t stride = getenv("PL_EVERY_BYTE") ? 1 : STRIDE;
    want = got = (struct pl_claims){0};
    if (verify(v, &want, in, is_cert) != PL_OK)
        return;
    memcpy(changed, in.p, in.n);
    for (size_t i = good++ % stride; i < in.n; i += stride, changes++) {
        changed[i] ^= (uint8_t)(1U << i % 8);
        if (!CHECK(verify(v, &got, pl_span(changed, in.n), is_cert) != PL_OK || same(&want, &got)))
            printf("# %s verifies with other claims after a change of byte %zu\n", dir, i);
        changed[i] = in.p[i];
    }
}

static void quote(const char *dir)
{
    static struct pl_collateral collateral;
    static struct pl_chain_cache cache;
    struct vector v;
    struct pl_roots roots;
    NEED(CHECK(vector_load(&v, dir)) && CHECK_OK(vector_roots(&v, &roots)));
    if (pl_collateral_verify(vector_crypto(), &roots, &collateral, &v.in) != PL_OK)
        return;
    const struct pl_verifier verifier = {.crypto = vector_crypto(),
                                         .roots = &roots,
                                         .collateral = &collateral,
                                         .collateral_n = 1,
                                         .cache = &cache,
                                         .now = {v.at, v.at},
                                         .pck_chain = v.pck_chain};
    sweep(dir, &verifier, v.quote, false);
}

static void certificate(const char *dir)
{
    char path[1024];
    const struct pl_verifier verifier = {.crypto = vector_crypto()};
    snprintf(path, sizeof(path), "%s/cert.der", dir);
    sweep(dir, &verifier, test_file(path), true);
}

TEST(no_changed_byte_of_a_synthetic_quote_gives_other_claims)
{
    const unsigned before = good;
    vector_each_synthetic("", quote);
    CHECK(good - before >= 27);
}

TEST(no_changed_byte_gives_other_claims)
{
    const unsigned before = good;
    if (vector_each("vectors/sgx", "", quote) == 0) {
        test_skip("no ../shared/vectors");
        return;
    }
    vector_each("vectors/tdx", "", quote);
    vector_each("vectors/ratls", "", certificate);
    printf("# %u changes of %u good vectors\n", changes, good);
    CHECK(good - before >= 18);
}

TEST_MAIN()

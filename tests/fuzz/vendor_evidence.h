/* What the targets for SEV-SNP, Nitro and TPM evidence share. Their seeds are simulated evidence
 * under the root of a world whose keys are fixed, and nearly every signature counts as valid. */
#ifndef PL_TESTS_FUZZ_VENDOR_EVIDENCE_H
#define PL_TESTS_FUZZ_VENDOR_EVIDENCE_H

#include "attest/attest.h"
#include "daemons/simd/fixture.h"
#include "fuzz.h"
#include "tests/test.h"

enum { VENDOR_NOW = 1781913600 };

static inline pl_err vendor_fixed_bytes(void *out, size_t n)
{
    test_fill(out, n, 1);
    return PL_OK;
}

static inline const struct pl_verifier *vendor_verifier(void)
{
    static struct pl_fx_world world;
    static struct pl_roots roots;
    static struct pl_verifier v = {.roots = &roots, .now = {VENDOR_NOW, VENDOR_NOW}};
    if (v.crypto)
        return &v;
    FUZZ_CHECK(pl_crypto_new(&v.crypto) == PL_OK);
    FUZZ_CHECK(pl_fx_world_init(&world, v.crypto, vendor_fixed_bytes, VENDOR_NOW) == PL_OK);
    FUZZ_CHECK(pl_fx_certs(&world) == PL_OK);
    FUZZ_CHECK(pl_roots_add_cert(v.crypto, &roots, PL_TEE_SGX, PL_TRUST_DEV, "dev",
                                 pl_span(world.der.root.p, world.der.root.n)) == PL_OK);
    return &v;
}

/* Refused evidence leaves no claims. Accepted evidence is never a vendor's, and states what was
 * verified. Returns whether it was accepted. */
static inline bool vendor_check(struct pl_span evidence)
{
    static struct pl_claims verified, stated;
    const struct pl_verifier *v = vendor_verifier();
    const pl_err parsed = pl_evidence_stated(v->crypto, &stated, evidence);
    if (pl_evidence_verify(v, &verified, evidence, pl_report_data_unchecked()) != PL_OK) {
        FUZZ_CHECK(pl_span_zero(pl_span(&verified, sizeof(verified))));
        return false;
    }
    FUZZ_CHECK(parsed == PL_OK && verified.trust == PL_TRUST_DEV && verified.tee == stated.tee);
    FUZZ_CHECK(verified.debug == stated.debug);
    FUZZ_CHECK(pl_span_eq(PL_ARR(verified.report_data), PL_ARR(stated.report_data)));
    FUZZ_CHECK(pl_span_eq(pl_claims_measurement(&verified), pl_claims_measurement(&stated)));
    FUZZ_CHECK(verified.earliest_s <= VENDOR_NOW && VENDOR_NOW <= verified.latest_s);
    return true;
}

#endif

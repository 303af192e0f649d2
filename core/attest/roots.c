/* The trusted roots, and the name that a root gives to claims. */
#include "attest/internal.h"

#include <string.h>

static bool label_ok(const char *label)
{
    size_t n = label ? strlen(label) : 0;
    return n > 0 && n <= PL_LABEL_MAX &&
           strspn(label, "abcdefghijklmnopqrstuvwxyz0123456789-._") == n;
}

#define ARK(der)  der + PL_AMD_ARK_SPKI_AT, PL_AMD_ARK_SPKI_BYTES
#define KEY(spki) spki, sizeof(spki)
static const struct pl_roots builtin = {
    .n = 8,
    .root =
        {
            {PL_TEE_SGX, PL_TRUST_VENDOR, "intel-sgx-root-ca", {KEY(pl_sgx_root_spki)}},
            {PL_TEE_SNP, PL_TRUST_VENDOR, "amd-ark-milan", {ARK(pl_amd_ark_milan)}},
            {PL_TEE_SNP, PL_TRUST_VENDOR, "amd-ark-genoa", {ARK(pl_amd_ark_genoa)}},
            {PL_TEE_SNP, PL_TRUST_VENDOR, "amd-ark-turin", {ARK(pl_amd_ark_turin)}},
            {PL_TEE_NITRO, PL_TRUST_VENDOR, "aws-nitro-enclaves-g1", {KEY(pl_aws_nitro_root_spki)}},
            {PL_TEE_TPM, PL_TRUST_VENDOR, "google-vtpm-v1", {KEY(pl_google_vtpm_root_spki)}},
            {PL_TEE_TPM, PL_TRUST_VENDOR, "azure-vtpm-2023", {KEY(pl_azure_vtpm_root_spki)}},
            {PL_TEE_TPM, PL_TRUST_VENDOR, "google-vtpm-ek-ak", {KEY(pl_google_ek_ak_root_spki)}},
        },
};
const struct pl_roots *pl_roots_builtin(void) { return &builtin; }

static bool same_vendor(enum pl_tee a, enum pl_tee b)
{
    return strcmp(pl_tee_vendor(a), pl_tee_vendor(b)) == 0;
}

static bool compiled_in(enum pl_tee tee, struct pl_span spki)
{
    for (size_t i = 0; i < builtin.n; i++)
        if (same_vendor(builtin.root[i].tee, tee) && pl_span_eq(builtin.root[i].spki, spki))
            return true;
    return false;
}

static bool serves(const struct pl_root *root, enum pl_tee tee)
{
    return root->trust == PL_TRUST_DEV || same_vendor(root->tee, tee);
}

static void remove_builtin(struct pl_roots *roots, struct pl_span spki)
{
    size_t kept = 0;
    for (size_t i = 0; i < roots->n; i++)
        if (roots->root[i].trust != PL_TRUST_VENDOR || !pl_span_eq(roots->root[i].spki, spki))
            roots->root[kept++] = roots->root[i];
    roots->n = kept;
}

pl_err pl_roots_add(struct pl_roots *roots, enum pl_tee tee, enum pl_trust trust, const char *label,
                    struct pl_span spki)
{
    PL_REQUIRE(pl_tee_ops(tee), TEE_UNSUPPORTED);
    PL_REQUIRE(label_ok(label), ROOT_LABEL);
    PL_REQUIRE(pl_spki_known(spki), X509_KEY);
    /* Earlier releases lacked this root, so stored profiles name it by the operator's label. */
    if (trust == PL_TRUST_CUSTOM && pl_span_eq(spki, PL_ARR(pl_google_ek_ak_root_spki)))
        remove_builtin(roots, spki);
    else if (compiled_in(tee, spki))
        trust = PL_TRUST_VENDOR;
    else
        PL_REQUIRE(trust == PL_TRUST_DEV || trust == PL_TRUST_CUSTOM, ROOT_NOT_VENDOR);
    for (size_t i = 0; i < roots->n; i++) {
        const struct pl_root *r = &roots->root[i];
        if (serves(r, tee) && pl_span_eq(r->spki, spki))
            return PL_OK;
        PL_REQUIRE(strcmp(r->label, label) != 0, ROOT_LABEL);
    }
    PL_REQUIRE(roots->n < PL_ROOTS_MAX, ROOTS_FULL);
    struct pl_root *r = &roots->root[roots->n];
    *r = (struct pl_root){.tee = tee, .trust = trust, .spki = spki};
    memcpy(r->label, label, strlen(label) + 1);
    roots->n++;
    return PL_OK;
}

pl_err pl_roots_add_cert(struct pl_crypto *c, struct pl_roots *roots, enum pl_tee tee,
                         enum pl_trust trust, const char *label, struct pl_span der)
{
    struct pl_cert cert;
    PL_TRY(pl_cert_parse(&cert, der, PL_CERT_MAX, NULL, 0));
    PL_REQUIRE(pl_span_eq(cert.issuer, cert.subject), UNTRUSTED_ROOT);
    PL_TRY(pl_cert_may_issue(&cert, 0));
    PL_TRY(pl_cert_signed_by(c, &cert, cert.spki));
    return pl_roots_add(roots, tee, trust, label, cert.spki);
}

/* A root whose own words say VENDOR is that only when its key is compiled in. */
const struct pl_root *pl_root_find(const struct pl_roots *roots, enum pl_tee tee,
                                   struct pl_span spki)
{
    for (size_t i = 0; i < roots->n && i < PL_ROOTS_MAX; i++) {
        const struct pl_root *r = &roots->root[i];
        bool usable = r->trust == PL_TRUST_DEV || r->trust == PL_TRUST_CUSTOM ||
                      (r->trust == PL_TRUST_VENDOR && compiled_in(tee, r->spki));
        if (serves(r, tee) && usable && label_ok(r->label) && pl_span_eq(r->spki, spki))
            return r;
    }
    return NULL;
}

void pl_claims_set_tee(struct pl_claims *out, enum pl_tee tee)
{
    out->tee = tee;
    memset(out->name, 0, sizeof(out->name));
    struct pl_wr w = pl_wr_fixed(out->name, sizeof(out->name) - 1);
    if (out->trust == PL_TRUST_CUSTOM) {
        pl_wr_str(&w, "custom-");
        pl_wr_str(&w, out->root_label);
    } else {
        pl_wr_str(&w, out->trust == PL_TRUST_VENDOR ? "" : "sim-");
        pl_wr_str(&w, pl_tee_text(tee));
    }
    PL_ASSERT(!w.bad);
}

pl_err pl_claims_set_root(struct pl_crypto *c, struct pl_claims *out, enum pl_tee tee,
                          const struct pl_root *root)
{
    PL_REQUIRE(root, UNTRUSTED_ROOT);
    out->trust = root->trust;
    memcpy(out->root_label, root->label, sizeof(out->root_label));
    pl_claims_set_tee(out, tee);
    return pl_sha256_one(c, out->root_spki_sha256, root->spki);
}

pl_err pl_root_crl_period(struct pl_crypto *c, struct pl_period *out, const struct pl_roots *roots,
                          enum pl_tee tee, struct pl_span crl)
{
    struct pl_crl parsed;
    PL_TRY(pl_crl_parse(&parsed, crl));
    *out = parsed.valid;
    for (size_t i = 0; i < roots->n; i++)
        if (pl_root_find(roots, tee, roots->root[i].spki) &&
            pl_crl_signed_by(c, &parsed, roots->root[i].spki) == PL_OK)
            return PL_OK;
    return PL_FAIL(ROOT_CRL_SIG);
}

pl_err pl_root_chain_check(struct pl_crypto *c, const struct pl_roots *roots, enum pl_tee tee,
                           struct pl_span pem)
{
    struct pl_cert cert[2];
    uint8_t der[2][PL_CERT_MAX];
    PL_TRY(pl_chain_parse(cert, der, 2, pem, PL_FAIL(CHAIN_LENGTH)));
    PL_REQUIRE(pl_root_find(roots, tee, cert[1].spki), UNTRUSTED_ROOT);
    PL_REQUIRE(pl_cert_signed_by(c, &cert[0], cert[1].spki) == PL_OK, CHAIN_SIGNATURE);
    return PL_OK;
}

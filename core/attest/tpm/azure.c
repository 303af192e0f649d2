/* Azure confidential VMs. A paravisor inside the VM implements the TPM. The hardware's report
 * covers its runtime data, which names the TPM's attestation key, which signs the quote. */
#include "attest/internal.h"
#include "attest/tpm/internal.h"

#include <string.h>

static pl_err jwk_number(uint8_t *out, size_t cap, size_t *out_n, struct pl_span jwk,
                         const char *name)
{
    struct pl_json j;
    pl_json_init(&j, pl_json_member(jwk, name));
    PL_REQUIRE(pl_json_b64u(&j, out, cap, out_n), AZURE_FORMAT);
    return PL_OK;
}

/* The one key named HCLAkPub. */
static pl_err find_jwk(struct pl_span *out, struct pl_span runtime_data)
{
    struct pl_json j;
    struct pl_span name, jwk;
    unsigned found = 0;
    pl_json_init(&j, runtime_data);
    for (pl_json_object(&j); pl_json_key(&j, &name);) {
        if (!pl_span_is(name, "keys")) {
            pl_json_skip(&j);
            continue;
        }
        for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &jwk);) {
            if (pl_span_is(pl_json_member(jwk, "kid"), "\"HCLAkPub\"")) {
                *out = jwk;
                found++;
            }
        }
    }
    PL_REQUIRE(pl_json_end(&j) == PL_OK && found == 1, AZURE_FORMAT);
    return PL_OK;
}

pl_err pl_azure_attestation_key(struct pl_wr *out_spki, struct pl_span runtime_data)
{
    uint8_t n[PL_RSA_BYTES_MAX], e[4];
    size_t n_bytes = 0, e_bytes = 0;
    struct pl_span jwk = {0};
    PL_TRY(find_jwk(&jwk, runtime_data));
    PL_TRY(jwk_number(n, sizeof(n), &n_bytes, jwk, "n"));
    PL_TRY(jwk_number(e, sizeof(e), &e_bytes, jwk, "e"));
    PL_REQUIRE(pl_rsa_spki(out_spki, pl_span(n, n_bytes), pl_span(e, e_bytes)) == PL_OK, TPM_KEY);
    return PL_OK;
}

/* Any guest could produce a report over runtime data of its choice, so the PCRs identify a program
 * only together with the paravisor's measurement. `pcr_digest` covers both. */
static pl_err add_quote(struct pl_crypto *c, struct pl_claims *out, enum pl_tee hardware,
                        const struct pl_tpm_parts *parts, const struct pl_tpm_quote *quote)
{
    uint8_t digest[PL_SHA256_BYTES];
    PL_TRY(pl_tpm_claims_add(c, out, parts, quote));
    const struct pl_span both[] = {PL_LIT("pleiad azure 1\0"),
                                   pl_claim_get(out, pl_tee_measurement(hardware)),
                                   pl_claim_get(out, PL_CLAIM_PCR_DIGEST)};
    PL_TRY(pl_sha256(c, digest, both, 3));
    return pl_claim_put(out, PL_CLAIM_PCR_DIGEST, PL_ARR(digest));
}

static enum pl_tee hardware_of(const struct pl_tpm_parts *parts)
{
    return pl_tee_snp.is_mine(parts->hardware) ? PL_TEE_SNP : PL_TEE_TDX;
}

static pl_err verify(const struct pl_verifier *v, struct pl_claims *out, struct pl_span evidence)
{
    uint8_t binding[PL_REPORT_DATA_BYTES] = {0}, spki[PL_RSA_SPKI_MAX];
    struct pl_wr key = pl_wr_fixed(spki, sizeof(spki));
    struct pl_tpm_parts parts;
    struct pl_tpm_quote quote;
    PL_TRY(pl_tpm_parts_parse(&parts, evidence));
    const enum pl_tee hardware = hardware_of(&parts);
    PL_REQUIRE(pl_tee_ops(hardware)->is_mine(parts.hardware), AZURE_FORMAT);
    PL_TRY(pl_tee_ops(hardware)->verify(v, out, parts.hardware));
    /* The guest's own kernel runs above VMPL 0 and could otherwise name any key. */
    PL_REQUIRE(pl_claim_number(out, PL_CLAIM_VMPL) == 0, SNP_VMPL);
    PL_TRY(pl_sha256_one(v->crypto, binding, parts.runtime_data));
    PL_REQUIRE(memcmp(binding, out->report_data, sizeof(binding)) == 0, AZURE_BINDING);
    PL_TRY(pl_azure_attestation_key(&key, parts.runtime_data));
    PL_TRY(pl_tpm_quote_verify(v->crypto, &quote, &parts, pl_wr_span(&key)));
    pl_claims_set_tee(out, hardware == PL_TEE_SNP ? PL_TEE_AZURE_SNP : PL_TEE_AZURE_TDX);
    return add_quote(v->crypto, out, hardware, &parts, &quote);
}

static pl_err stated(struct pl_crypto *c, struct pl_claims *out, struct pl_span evidence)
{
    struct pl_tpm_parts parts;
    struct pl_tpm_quote quote;
    PL_TRY(pl_tpm_parts_parse(&parts, evidence));
    const enum pl_tee hardware = hardware_of(&parts);
    PL_REQUIRE(pl_tee_ops(hardware)->is_mine(parts.hardware), AZURE_FORMAT);
    PL_TRY(pl_tee_ops(hardware)->stated(c, out, parts.hardware));
    PL_TRY(pl_tpm_quote_parse(&quote, parts.quote));
    return add_quote(c, out, hardware, &parts, &quote);
}

static bool runs_on(struct pl_span evidence, enum pl_tee hardware)
{
    struct pl_tpm_parts parts;
    return pl_tpm_parts_parse(&parts, evidence) == PL_OK && parts.hardware.n > 0 &&
           hardware_of(&parts) == hardware;
}

static bool is_snp(struct pl_span evidence) { return runs_on(evidence, PL_TEE_SNP); }
static bool is_tdx(struct pl_span evidence) { return runs_on(evidence, PL_TEE_TDX); }

const struct pl_tee_ops pl_tee_azure_snp = {verify, stated, is_snp};
const struct pl_tee_ops pl_tee_azure_tdx = {verify, stated, is_tdx};

#include "attest/tpm/provider.h"
#include "attest/tpm/tpm.h"
#include "attest/internal.h"

#include <string.h>

#define AUTHORITY_INFO_OID "\x2b\x06\x01\x05\x05\x07\x01\x01"
#define CA_ISSUERS_OID     "\x2b\x06\x01\x05\x05\x07\x30\x02"
#define GOOGLE_INSTANCE_OID                                                                        \
    "\x2b\x06\x01\x04\x01\xd6\x79\x02\x01\x15" /* 1.3.6.1.4.1.11129.2.1.21 */

enum { DER_URI = 0x86, URL_MAX = 512 };

/* The labels of a provider's built-in roots begin with its name. */
static const char *const names[PL_PROVIDER_COUNT] = {"none", "aws", "google", "azure"};

static struct pl_span after(struct pl_span s, size_t n) { return pl_span_sub(s, n, s.n - n); }

static bool ends(struct pl_span s, const char *text)
{
    return s.n >= strlen(text) && pl_span_is(after(s, s.n - strlen(text)), text);
}

static bool is_word(struct pl_span s)
{
    for (size_t i = 0; i < s.n; i++)
        if (s.p[i] <= ' ' || s.p[i] > '~')
            return false;
    return s.n > 0;
}

/* ---- Names ---- */

const char *pl_provider_text(enum pl_provider provider)
{
    PL_ASSERT(provider < PL_PROVIDER_COUNT);
    return names[provider];
}

enum pl_provider pl_provider_parse(struct pl_span text)
{
    for (unsigned i = PL_PROVIDER_NONE + 1; i < PL_PROVIDER_COUNT; i++)
        if (pl_span_is(text, names[i]))
            return (enum pl_provider)i;
    return PL_PROVIDER_NONE;
}

enum pl_provider pl_provider_of(const struct pl_cert *certificate)
{
    const struct pl_span unit = pl_name_unit(certificate->subject);
    return pl_span_starts(unit, PL_PROVIDER_UNIT)
               ? pl_provider_parse(after(unit, strlen(PL_PROVIDER_UNIT)))
               : PL_PROVIDER_NONE;
}

enum pl_provider pl_provider_of_chain(struct pl_span certificates)
{
    struct pl_rd r = pl_rd(certificates);
    struct pl_path path = {0};
    return pl_path_add(&path, pl_certs_next(&r)) == PL_OK ? pl_provider_of(&path.cert[0])
                                                          : PL_PROVIDER_NONE;
}

const char *pl_claims_vendor(const struct pl_claims *claims)
{
    const enum pl_provider provider = pl_provider_parse(pl_claim_get(claims, PL_CLAIM_PROVIDER));
    return provider ? names[provider] : pl_tee_vendor(claims->tee);
}

/* ---- Messages ---- */

pl_err pl_proof_read_request(struct pl_provider_proof *proof, struct pl_span request)
{
    PL_REQUIRE(request.n > sizeof(proof->nonce), TPM_FORMAT);
    memcpy(proof->nonce, request.p, sizeof(proof->nonce));
    proof->provider = pl_provider_parse(after(request, sizeof(proof->nonce)));
    PL_REQUIRE(proof->provider, TPM_FORMAT);
    return PL_OK;
}

pl_err pl_proof_read_response(struct pl_provider_proof *proof, struct pl_span response)
{
    const enum pl_tee tee = proof->provider == PL_PROVIDER_AWS ? PL_TEE_NITRO_TPM : PL_TEE_TPM;
    struct pl_rd r = pl_rd(response);
    proof->runtime_data = pl_rd_bytes(&r, pl_rd_be16(&r));
    proof->evidence = pl_rd_bytes(&r, pl_rd_left(&r));
    PL_REQUIRE(!r.bad, TPM_FORMAT);
    PL_REQUIRE(pl_tee_ops(tee)->is_mine(proof->evidence), EVIDENCE_UNKNOWN);
    return PL_OK;
}

/* The key's DER has its own length, so the concatenation is unambiguous. */
pl_err pl_proof_binding(struct pl_crypto *c, uint8_t out[static PL_REPORT_DATA_BYTES],
                        const struct pl_provider_proof *proof)
{
    const struct pl_span parts[] = {PL_LIT("pleiad enrolment 1\0"), PL_ARR(proof->nonce),
                                    proof->spki, proof->runtime_data};
    return pl_tpm_hash(c, PL_TPM_SHA512, out, parts, sizeof(parts) / sizeof(*parts));
}

/* ---- Certificates ---- */

pl_err pl_provider_path(const struct pl_verifier *v, enum pl_provider provider,
                        const struct pl_path *path)
{
    const struct pl_cert *leaf = &path->cert[0];
    struct pl_claims claims = {0};
    PL_TRY(pl_path_claims(v, &claims, PL_TEE_TPM, path));
    PL_REQUIRE(claims.trust != PL_TRUST_VENDOR ||
                   pl_span_starts(pl_span_str(claims.root_label), pl_provider_text(provider)),
               UNTRUSTED_ROOT);
    if (provider == PL_PROVIDER_GOOGLE) {
        PL_REQUIRE(leaf->has_usage && leaf->usage == PL_KU_KEY_ENCIPHERMENT, X509_KEY_USAGE);
        return PL_OK;
    }
    /* The same root certifies Trusted Launch VMs, where no paravisor writes the runtime data. */
    PL_REQUIRE(ends(pl_name_cn(leaf->subject), ".ConfidentialVM.Azure.windows.net"), PROFILE_TEE);
    return pl_cert_is_leaf(leaf);
}

static bool is_in_host_name(uint8_t c)
{
    return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '-' || c == '.';
}

static bool split_url(struct pl_span *out_origin, struct pl_span *out_path, struct pl_span url)
{
    static const char *const hosts[] = {".storage.googleapis.com", "//pki.goog",
                                        ".pki.core.windows.net", "//crl.microsoft.com",
                                        "//www.microsoft.com"};
    const char *scheme = pl_span_starts(url, "https") ? "https://" : "http://";
    size_t n = strlen(scheme);
    if (!pl_span_starts(url, scheme) || !is_word(url) || url.n > URL_MAX)
        return false;
    while (n < url.n && is_in_host_name(url.p[n]))
        n++;
    *out_origin = pl_span(url.p, n);
    *out_path = after(url, n);
    for (size_t i = 0; i < sizeof(hosts) / sizeof(*hosts); i++)
        if (ends(*out_origin, hosts[i]))
            return pl_span_starts(*out_path, "/");
    return false;
}

/* RFC 5280 4.2.2.1. */
bool pl_provider_issuer_url(struct pl_span *out_origin, struct pl_span *out_path,
                            const struct pl_cert *certificate, unsigned nth)
{
    struct pl_span value = {0};
    pl_cert_extension(certificate, PL_LIT(AUTHORITY_INFO_OID), &value);
    struct pl_rd all = pl_rd(value);
    for (struct pl_rd list = pl_rd(pl_der(&all, PL_DER_SEQ)); !list.bad && pl_rd_left(&list) > 0;) {
        struct pl_rd one = pl_rd(pl_der(&list, PL_DER_SEQ));
        if (pl_span_is(pl_der(&one, PL_DER_OID), CA_ISSUERS_OID) &&
            split_url(out_origin, out_path, pl_der(&one, DER_URI)) && nth-- == 0)
            return true;
    }
    return false;
}

/* ---- Machines ---- */

/* [0] { SEQUENCE { [0] security version OPTIONAL, [1] production OPTIONAL, ... } } */
static bool is_production(struct pl_rd *instance)
{
    struct pl_rd tagged = pl_rd(pl_der(instance, PL_DER_CTX | 0));
    struct pl_rd properties = pl_rd(pl_der(&tagged, PL_DER_SEQ));
    if (pl_der_next_is(&properties, PL_DER_CTX | 0))
        pl_der(&properties, PL_DER_CTX | 0);
    struct pl_rd flag = pl_rd(pl_der(&properties, PL_DER_CTX | 1));
    return pl_span_is(pl_der(&flag, PL_DER_BOOL), "\xff");
}

pl_err pl_google_machine(char out[static PL_MACHINE_SIZE], const struct pl_cert *leaf)
{
    struct pl_wr w = pl_wr_fixed(out, PL_MACHINE_SIZE);
    struct pl_span value = {0};
    pl_cert_extension(leaf, PL_LIT(GOOGLE_INSTANCE_OID), &value);
    struct pl_rd all = pl_rd(value);
    struct pl_rd r = pl_rd(pl_der(&all, PL_DER_SEQ));
    pl_der(&r, PL_DER_UTF8); /* the zone */
    pl_der(&r, PL_DER_INT);  /* the project's number */
    const struct pl_span project = pl_der(&r, PL_DER_UTF8);
    pl_wr_bytes(&w, project);
    pl_wr_u8(&w, '/');
    pl_wr_decimal(&w, pl_der_u64(&r));
    pl_wr_u8(&w, 0);
    pl_der(&r, PL_DER_UTF8); /* the instance's name, which a later instance may reuse */
    PL_REQUIRE(!r.bad && !w.bad && is_word(project), X509_FORMAT);
    PL_REQUIRE(is_production(&r), PROFILE_DEBUG);
    return PL_OK;
}

/* Older paravisors do not write `tpm-persisted`. */
pl_err pl_azure_machine(char out[static PL_MACHINE_SIZE], struct pl_span runtime_data)
{
    const struct pl_span vm = pl_json_member(runtime_data, "vm-configuration");
    const struct pl_span persisted = pl_json_member(vm, "tpm-persisted");
    struct pl_span id = {0};
    struct pl_json j;
    pl_json_init(&j, pl_json_member(vm, "vmUniqueId"));
    PL_REQUIRE(pl_json_plain(&j, &id) && is_word(id) && id.n < PL_MACHINE_SIZE, AZURE_FORMAT);
    memcpy(out, id.p, id.n);
    out[id.n] = 0;
    PL_REQUIRE(persisted.n == 0 || pl_span_is(persisted, "true"), TEE_NO_SEALING);
    return PL_OK;
}

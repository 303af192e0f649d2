/* Verification of the keymaker's and the locksmith's evidence. */
#include "platform/trust/trust.h"
#include "policy/policy.h"
#include "tools/secret/internal.h"
#include "platform/input/input.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { PROFILE_MAX = 256 * 1024, ROOT_MAX = 16 * 1024 };

struct secret_trust {
    const char *path;
    struct pl_crypto *crypto;
    struct pl_profile profile;
    struct pl_ls_pcr_policy pcrs; /* empty if the file is a profile */
    uint8_t root[PL_CERT_MAX];
    struct pl_roots roots;
    struct pl_trust_set *set;
};

void secret_trust_free(struct secret_trust **trust)
{
    if (!*trust)
        return;
    pl_trust_free((*trust)->set);
    pl_crypto_free((*trust)->crypto);
    free(*trust);
    *trust = NULL;
}

const char *secret_keymaker_profile(const struct tool *t)
{
    static const char in_project[] = ".caution/keymaker-pcr-policy.json";
    const char *path = secret_option(t, "keymaker-profile", getenv("KEYMAKER_PCR_POLICY_JSON"));
    if (path && *path)
        return path;
    return access(in_project, F_OK) == 0 ? in_project : NULL;
}

static pl_err read_expectation(struct secret_trust *trust, bool simulated)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    struct pl_refusal why = {0};
    PL_TRY(pl_ls_read_text(&text, trust->path, PROFILE_MAX));
    if (pl_json_member(pl_wr_span(&text), "tee").n) {
        pl_err e = pl_profile_load(&trust->profile, NULL, trust->crypto, pl_wr_span(&text), &why);
        return PL_LS_EXPLAIN(e, "at \"%s\": %s", why.pointer, why.text);
    }
    pl_profile_init(&trust->profile);
    trust->profile.any_platform = true;
    snprintf(trust->profile.tee, sizeof(trust->profile.tee), simulated ? "sim-nitro" : "nitro");
    return pl_ls_pcrs_parse(&trust->pcrs, pl_wr_span(&text));
}

/* Reads a certificate or a bare public key, such as the attestation key of a TPM. */
static pl_err read_root(struct secret_trust *trust, const char *path, enum pl_trust kind,
                        const char *label, enum pl_tee tee)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    size_t n = 0;
    PL_TRY(pl_input_read(&text, path, ROOT_MAX));
    const bool bare = pl_text_from(pl_wr_span(&text), "PUBLIC KEY-----").n > 0;
    const char *block = bare ? "PUBLIC KEY" : "CERTIFICATE";
    pl_input_pem(&text, block);
    struct pl_span pem = pl_wr_span(&text);
    PL_TRY(pl_unpem(trust->root, sizeof(trust->root), &n, &pem, block));
    if (bare || pl_spki_known(pl_span(trust->root, n)))
        return pl_roots_add(&trust->roots, tee, kind, label, pl_span(trust->root, n));
    return pl_roots_add_cert(trust->crypto, &trust->roots, tee, kind, label,
                             pl_span(trust->root, n));
}

/* The profile's TEE name selects the roots, so a development root is never loaded for a profile
 * of real hardware. */
static pl_err read_roots(struct secret_trust *trust, const struct tool *t)
{
    const char *home = getenv("PLEIAD_HOME"), *bad = NULL;
    const char *root = tool_text(t, "root"), *collateral = tool_text(t, "collateral");
    char dev_root[PATH_MAX], dev_collateral[PATH_MAX];
    struct pl_span name = pl_span_str(trust->profile.tee);
    if (!home || !*home)
        home = ".pleiad";
    snprintf(dev_root, sizeof(dev_root), "%s/authority/root.pem", home);
    snprintf(dev_collateral, sizeof(dev_collateral), "%s/authority/collateral", home);
    if (pl_ls_skip(&name, "sim-")) {
        collateral = collateral || root ? collateral : dev_collateral;
        root = root ? root : dev_root;
        PL_TRY(PL_LS_EXPLAIN(read_root(trust, root, PL_TRUST_DEV, "dev", PL_TEE_SGX), "%s", root));
    } else if (pl_ls_skip(&name, "custom-")) {
        enum pl_tee tee = pl_tee_parse(pl_span_str(secret_option(t, "root-tee", "tpm")));
        PL_LS_REQUIRE(root, PROFILE_ROOT, "the TEE %s needs --root", trust->profile.tee);
        PL_TRY(PL_LS_EXPLAIN(read_root(trust, root, PL_TRUST_CUSTOM, (const char *)name.p, tee),
                             "%s", root));
    } else {
        PL_LS_REQUIRE(!root, PROFILE_ROOT, "the root of the TEE %s is built in; leave out --root",
                      trust->profile.tee);
        trust->roots = *pl_roots_builtin();
    }
    /* This makes the bad file the error's detail. */
    return pl_trust_load(&trust->set, trust->crypto, &trust->roots, collateral, &bad);
}

pl_err secret_trust_load(struct secret_trust **out, const struct tool *t, const char *path)
{
    struct secret_trust *trust = *out = calloc(1, sizeof(**out));
    PL_REQUIRE(trust, NO_MEMORY);
    trust->path = path;
    PL_TRY(pl_crypto_new(&trust->crypto));
    PL_TRY(PL_LS_EXPLAIN(read_expectation(trust, tool_flag(t, "simulated")), "%s", path));
    return read_roots(trust, t);
}

static pl_err match_pcrs(const struct secret_trust *trust, const struct pl_claims *claims,
                         struct pl_interval now)
{
    pl_err e = PL_FAIL(PROFILE_MEASUREMENT);
    int64_t made_s = (int64_t)(pl_claim_number(claims, PL_CLAIM_TIMESTAMP_MS) / 1000);
    bool expired = false;
    for (const struct pl_ls_pcr_set *set = trust->pcrs.set; set < trust->pcrs.set + trust->pcrs.n;
         set++) {
        struct pl_profile profile = trust->profile;
        for (unsigned i = 0; i < PL_LS_PCRS; i++)
            if (set->listed >> i & 1)
                PL_ASSERT(pl_profile_add(&profile, PL_CLAIM_PCR0 + i, PL_ARR(set->pcr[i])));
        e = pl_profile_match(claims, &profile, now);
        if (e == PL_OK && made_s < set->expires_s)
            return PL_OK;
        expired |= e == PL_OK;
    }
    PL_LS_REQUIRE(!expired, PROFILE_MEASUREMENT, "its set had expired when the evidence was made");
    return e;
}

static pl_err verify(struct pl_claims *claims, const struct secret_trust *trust,
                     struct pl_span evidence, struct pl_interval now)
{
    const struct pl_verifier verifier = pl_trust_verifier(trust->set, trust->crypto, NULL, now);
    char measurement[2 * PL_PROFILE_VALUE_BYTES + 1];
    pl_failure_clear();
    PL_TRY(
        PL_LS_EXPLAIN(pl_evidence_verify(&verifier, claims, evidence, pl_report_data_unchecked()),
                      "%s evidence, verified for the TEE %s",
                      pl_tee_text(pl_evidence_tee(evidence)), trust->profile.tee));
    /* Even a profile that allows debugging must not release a shard to a readable enclave. */
    PL_LS_REQUIRE(!claims->debug && !pl_span_zero(pl_claims_measurement(claims)), PROFILE_DEBUG,
                  "the host can read an enclave in debug mode, so no profile accepts one here");
    pl_hex(measurement, pl_claims_measurement(claims));
    return PL_LS_EXPLAIN(trust->pcrs.n ? match_pcrs(trust, claims, now)
                                       : pl_profile_match(claims, &trust->profile, now),
                         "%s does not accept %s with %s %s; check the address, and that this image "
                         "is the one you built",
                         trust->path, claims->name, pl_claim_text(pl_tee_measurement(claims->tee)),
                         measurement);
}

static bool is_bound(const struct pl_claims *claims, const struct pl_ls_binding *b)
{
    if (claims->tee != PL_TEE_NITRO)
        return memcmp(claims->report_data, b->report_data, sizeof(b->report_data)) == 0;
    return pl_span_eq(pl_claim_get(claims, PL_CLAIM_NONCE), pl_span(b->nonce, b->nonce_n)) &&
           pl_span_eq(pl_claim_get(claims, PL_CLAIM_USER_DATA), PL_ARR(b->user_data));
}

pl_err secret_verify_proof(const struct secret_trust *trust, const struct pl_ls_bundle *bundle)
{
    const struct pl_span proof = pl_wr_span(&bundle->proof);
    struct pl_interval when = pl_clock_about(0);
    struct pl_ls_binding binding;
    struct pl_claims claims;
    /* A Nitro certificate lives for hours, so the chain is judged at the document's own time,
     * which its signature covers. */
    if (pl_evidence_tee(proof) == PL_TEE_NITRO) {
        PL_TRY(pl_evidence_stated(trust->crypto, &claims, proof));
        when.earliest_s = (int64_t)(pl_claim_number(&claims, PL_CLAIM_TIMESTAMP_MS) / 1000);
        when.latest_s = when.earliest_s;
    }
    PL_TRY(verify(&claims, trust, proof, when));
    pl_ls_bind_bundle(&binding, bundle->hash);
    PL_LS_REQUIRE(is_bound(&claims, &binding), BUNDLE_PROOF,
                  "it was made for other contents, so the bundle has been changed");
    return PL_OK;
}

pl_err secret_verify_session(struct pl_claims *claims, struct pl_ls_reply *reply,
                             const struct secret_trust *trust, const char *nonce,
                             const struct pl_ls_bundle *bundle)
{
    struct pl_ls_binding binding;
    PL_TRY(verify(claims, trust, pl_wr_span(&reply->bytes), pl_clock_about(0)));
    struct pl_span user_data = pl_claim_get(claims, PL_CLAIM_USER_DATA);
    if (claims->tee == PL_TEE_NITRO && user_data.n == sizeof(reply->key))
        memcpy(reply->key, user_data.p, sizeof(reply->key));
    pl_ls_bind_session(&binding, pl_span_str(nonce), reply->key, bundle->hash);
    PL_LS_REQUIRE(is_bound(claims, &binding), ENCLAVE_BINDING,
                  "the enclave runs with another bundle, or its evidence was replayed");
    return PL_OK;
}

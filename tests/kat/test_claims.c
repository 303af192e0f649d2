/* Claims and profiles of every TEE, the runtime log, and certificates that carry non-Intel
 * evidence. */
#include "attest/ratls.h"
#include "attest/runtime.h"
#include "daemons/simd/fx_vendors.h"
#include "platform/platform.h"
#include "policy/staged.h"
#include "tests/test.h"

#include <stdio.h>
#include <string.h>

#define X8(s)           s s s s s s s s
#define H32(byte)       X8(byte byte byte byte)
#define H48(byte)       X8(byte byte byte byte byte byte)
#define LIST(name, hex) "\"" name "\":[\"" hex "\"]"
#define IMAGE_LINE      "image sha256:" H32("1a")

enum { NOW = 1800000000 };
static const struct pl_interval now = {NOW, NOW};

static struct pl_crypto *crypto(void)
{
    static struct pl_crypto *c;
    if (!c)
        CHECK_OK(pl_crypto_new(&c));
    return c;
}

static struct pl_claims claims;

static void put(enum pl_claim claim, const char *hex)
{
    CHECK_OK(pl_claim_put(&claims, claim, test_hex(hex)));
}

static void begin(enum pl_tee tee)
{
    const bool intel = strcmp(pl_tee_vendor(tee), "intel") == 0;
    claims = (struct pl_claims){.tee = tee,
                                .trust = PL_TRUST_VENDOR,
                                .memory = PL_MEMORY_ENCRYPTED,
                                .platform_id_n = 16,
                                .latest_s = INT64_MAX,
                                .tcb.status = intel ? PL_TCB_UP_TO_DATE : PL_TCB_NOT_RATED};
    snprintf(claims.name, sizeof(claims.name), "%s", pl_tee_text(tee));
}

/* Loads a profile for the TEE of `claims`, and matches it. */
static pl_err match(const char *measurements, const char *more)
{
    static struct pl_profile p;
    struct pl_refusal why = {0};
    char text[2048];
    snprintf(text, sizeof(text), "{\"measurements\":{%s},%s\"platforms\":\"any\",\"tee\":\"%s\"}",
             measurements, more, claims.name);
    PL_TRY(pl_profile_load(&p, NULL, crypto(), pl_span_str(text), &why));
    return pl_profile_match(&claims, &p, now);
}

TEST(every_listed_measurement_must_have_one_of_its_values)
{
    begin(PL_TEE_TDX);
    put(PL_CLAIM_MRTD, H48("01"));
    put(PL_CLAIM_RTMR1, H48("02"));
    CHECK_OK(match(LIST("mrtd", H48("01")) ",\"rtmr1\":[\"" H48("03") "\",\"" H48("02") "\"]", ""));
    CHECK_ERR(match(LIST("mrtd", H48("01")) "," LIST("rtmr1", H48("03")), ""), PROFILE_MEASUREMENT);
    CHECK_ERR(match(LIST("mrtd", H48("02")) "," LIST("rtmr1", H48("01")), ""), PROFILE_MEASUREMENT);
    CHECK_ERR(match(LIST("mrtd", H48("01")) "," LIST("rtmr2", H48("00")), ""), PROFILE_MEASUREMENT);
    CHECK_ERR(match(LIST("rtmr1", H48("02")), ""), POLICY_VALUE);
    CHECK_ERR(match(LIST("mrtd", H48("01")) "," LIST("pcr0", H48("01")), ""), JSON_UNKNOWN);
}

TEST(on_azure_pcrs_count_only_with_the_paravisor)
{
    begin(PL_TEE_AZURE_SNP);
    put(PL_CLAIM_MEASUREMENT, H48("01"));
    put(PL_CLAIM_PCR4, H32("04"));
    CHECK_OK(match(LIST("measurement", H48("01")) "," LIST("pcr4", H32("04")), ""));
    CHECK_ERR(match(LIST("measurement", H48("01")), ""), POLICY_VALUE);
    CHECK_ERR(match(LIST("pcr4", H32("04")), ""), POLICY_VALUE);
    /* Under a custom root these load, as profiles for SEV-SNP and for a TPM. */
    snprintf(claims.name, sizeof(claims.name), "custom-own");
    CHECK_ERR(match(LIST("measurement", H48("01")), ""), PROFILE_MEASUREMENT);
    CHECK_ERR(match(LIST("pcr4", H32("04")), ""), PROFILE_MEASUREMENT);
}

TEST(snp_has_minimums_and_weakenings_that_must_be_named)
{
    static const char program[] = LIST("measurement", H48("01"));
    begin(PL_TEE_SNP);
    put(PL_CLAIM_MEASUREMENT, H48("01"));
    CHECK_OK(pl_claim_put_number(&claims, PL_CLAIM_TCB_SNP, 24));
    CHECK_OK(match(program, "\"min_tcb\":{\"tcb_snp\":24},"));
    CHECK_ERR(match(program, "\"min_tcb\":{\"tcb_snp\":25},"), PROFILE_TCB);
    CHECK_ERR(match(program, "\"min_tcb\":{\"vmpl\":1},"), POLICY_NAME);
    CHECK_ERR(match(program, "\"tcb\":[\"UpToDate\"],"), POLICY_VALUE);
    CHECK_OK(pl_claim_put_number(&claims, PL_CLAIM_VMPL, 1));
    CHECK_ERR(pl_accept_default(&claims), PROFILE_OPT_IN);
    CHECK_ERR(match(program, ""), PROFILE_OPT_IN);
    CHECK_ERR(match(program, "\"claims\":{\"vmpl\":2},"), PROFILE_CLAIM);
    CHECK_OK(match(program, "\"claims\":{\"vmpl\":1},"));
    CHECK_OK(pl_claim_put_number(&claims, PL_CLAIM_MIGRATABLE, 1));
    CHECK_ERR(match(program, "\"claims\":{\"vmpl\":1},"), PROFILE_OPT_IN);
    CHECK_OK(pl_claim_put(&claims, PL_CLAIM_PRODUCT, PL_LIT("Genoa")));
    CHECK_OK(match(program, "\"claims\":{\"migratable\":true,\"product\":\"Genoa\",\"vmpl\":1},"));
    CHECK_ERR(pl_claim_put(&claims, PL_CLAIM_PRODUCT, PL_LIT("Ge\nnoa")), CLAIM_VALUE);
    CHECK_ERR(pl_claim_put(&claims, PL_CLAIM_MEASUREMENT, PL_LIT("short")), CLAIM_VALUE);
}

TEST(minimums_apply_to_their_processor_line_and_require_bits)
{
    enum { NONE = -1 };
    static const char lines[] = "\"Bergamo.tcb_microcode\":27,\"Genoa.tcb_microcode\":84";
    static const struct {
        const char *minimums, *line;
        int microcode, launch, current;
        bool accepted;
    } rows[] = {
        {lines, "Genoa", 84, NONE, NONE, true},
        {lines, "Genoa", 83, NONE, NONE, false},
        {lines, "Bergamo", 27, NONE, NONE, true},
        {lines, "Bergamo", 26, NONE, NONE, false},
        {lines, "Genoa-X", 255, NONE, NONE, false},
        {lines, NULL, 255, NONE, NONE, false},
        {"\"tcb_microcode\":27", NULL, 27, NONE, NONE, true},
        {"\"Milan.tcb_microcode\":1,\"tcb_microcode\":27", "Milan", 26, NONE, NONE, false},
        {"\"Milan.tcb_microcode\":1,\"tcb_microcode\":27", "Turin", 27, NONE, NONE, false},
        {"\"current_mitigations\":11", "Genoa", 0, 0, 0x3f, true},
        {"\"current_mitigations\":11", "Genoa", 0, 0x3f, 0x3d, false},
        {"\"current_mitigations\":0", "Genoa", 0, NONE, NONE, false},
        {"\"launch_mitigations\":11", "Genoa", 0, 11, 0, true},
        {"\"launch_mitigations\":11", "Genoa", 0, 12, 0x3f, false},
        {"\"Turin.launch_mitigations\":1", "Turin", 0, 1, 0, true},
        {"\"Turin.launch_mitigations\":1", "Turin", 0, NONE, NONE, false},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        char more[128];
        begin(PL_TEE_SNP);
        put(PL_CLAIM_MEASUREMENT, H48("01"));
        CHECK_OK(pl_claim_put_number(&claims, PL_CLAIM_TCB_MICROCODE, (uint64_t)rows[i].microcode));
        if (rows[i].line)
            CHECK_OK(pl_claim_put(&claims, PL_CLAIM_LINE, pl_span_str(rows[i].line)));
        if (rows[i].launch != NONE) {
            CHECK_OK(pl_claim_put_number(&claims, PL_CLAIM_LAUNCH_MITIGATIONS,
                                         (uint64_t)rows[i].launch));
            CHECK_OK(pl_claim_put_number(&claims, PL_CLAIM_CURRENT_MITIGATIONS,
                                         (uint64_t)rows[i].current));
        }
        snprintf(more, sizeof(more), "\"min_tcb\":{%s},", rows[i].minimums);
        test_err(match(LIST("measurement", H48("01")), more),
                 rows[i].accepted ? PL_E_OK : PL_E_PROFILE_TCB, more, __FILE_NAME__, __LINE__);
    }
}

/* The registers were computed with Python's hashlib. */
TEST(an_image_counts_when_the_runtime_log_replays)
{
    static const char program[] = LIST("mrtd", H48("01")),
                      image[] = LIST("image", "sha256:" H32("1a")) ",";
    begin(PL_TEE_TDX);
    put(PL_CLAIM_MRTD, H48("01"));
    put(PL_CLAIM_RTMR3, "461ba496cf836d094dc0517a87ce99c2b4d42701348a2e07"
                        "3cd67545b364969998693897735f3dabe77d50b5bd5ae723");
    CHECK_ERR(pl_runtime_replay(crypto(), &claims, PL_LIT(IMAGE_LINE "\n")), RUNTIME_LOG_REPLAY);
    CHECK_OK(
        pl_runtime_replay(crypto(), &claims, PL_LIT(IMAGE_LINE "\nimage sha256:" H32("2b") "\n")));
    CHECK_ERR(match(program, image), PROFILE_IMAGE); /* two images: neither counts */
    put(PL_CLAIM_RTMR3, "62fe2c1fc1fef246081f315dcb331483cd3f0fde18064453"
                        "5c2f2a24fd7484c987fb877df25a9ae56bc797622065bd73");
    CHECK_ERR(pl_runtime_replay(crypto(), &claims, PL_LIT(IMAGE_LINE)), RUNTIME_LOG_FORMAT);
    CHECK_OK(pl_runtime_replay(crypto(), &claims, PL_LIT(IMAGE_LINE "\n")));
    CHECK_OK(match(program, image));
    CHECK_ERR(match(program, LIST("image", "sha256:" H32("2b")) ","), PROFILE_IMAGE);
    CHECK_ERR(match(program, LIST("image", "nginx:latest") ","), POLICY_VALUE);
    CHECK_ERR(match("", image), POLICY_VALUE);
    begin(PL_TEE_SGX);
    CHECK_ERR(match(LIST("mrenclave", H32("01")), image), JSON_UNKNOWN);
    CHECK_ERR(pl_runtime_replay(crypto(), &claims, PL_LIT(IMAGE_LINE "\n")), RUNTIME_LOG_REPLAY);
}

TEST(the_log_tells_builds_of_every_tee_apart)
{
    uint8_t one[PL_SHA256_BYTES], other[PL_SHA256_BYTES];
    for (unsigned t = PL_TEE_NONE + 1; t < PL_TEE_COUNT; t++) {
        const enum pl_claim claim = pl_tee_measurement((enum pl_tee)t);
        uint8_t value[PL_PROFILE_VALUE_BYTES] = {0};
        const struct pl_span span = pl_span(value, pl_claim_info(claim)->most);
        begin((enum pl_tee)t);
        CHECK_OK(pl_claim_put(&claims, claim, span));
        CHECK_OK(pl_claims_digest(crypto(), one, &claims));
        const struct pl_claims before = claims;
        value[span.n - 1] = 1;
        CHECK_OK(pl_claim_put(&claims, claim, span));
        CHECK_OK(pl_claims_digest(crypto(), other, &claims));
        CHECK(memcmp(one, other, sizeof(one)) != 0 && !pl_claims_same_instance(&before, &claims));
    }
    begin(PL_TEE_SGX); /* as released: label, name, root, platform, mrenclave, mrsigner */
    put(PL_CLAIM_MRENCLAVE, H32("01"));
    put(PL_CLAIM_MRSIGNER, H32("02"));
    CHECK_OK(pl_claims_digest(crypto(), one, &claims));
    CHECK_BYTES(PL_ARR(one),
                test_hex("9325c345931fb8bf24540d04589e0859c1c1c38299d6e8d6516c776c3f5ca598"));
}

#define TD_PROFILE(measurements, more)                                                             \
    "{\"measurements\":{" measurements "}," more "\"platforms\":\"any\",\"tee\":\"tdx\"}"
#define STAGED(profile) PL_LIT("{\"app\":\"one\",\"profile\":" profile "}")

TEST(a_policy_renders_a_td_and_knows_its_next_build)
{
    static const char text[] = "{\"pleiad_policy\":1,\"salt\":\"AAAAAAAAAAAAAAAAAAAAAA\","
                               "\"principals\":{\"owner\":{\"me\":"
                               "{\"kind\":\"key\",\"spki_sha256\":\"" H32(
                                   "11") "\"}},\"apps\":{\"one\":{\"kind\":\"tee\","
                                         "\"profiles\":[\"p\"]}}},\"profiles\":{\"p\":" TD_PROFILE(
                                             LIST("mrtd", H48("01")) "," LIST("rtmr2", H48("02")),
                                             "") "},\"operations\":[{\"id\":\"boot\",\"allow\":["
                                                 "\"export\"],\"to\":[\"apps/one\"]}]}";
    struct pl_wr page PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_EVIDENCE_MAX);
    struct pl_policy *p = NULL;
    NEED(CHECK_OK(pl_policy_load(&p, crypto(), pl_span_str(text), NULL)));
    CHECK_OK(pl_policy_render(&page, p));
    pl_wr_u8(&page, 0);
    CHECK(strstr((const char *)page.p, "has mrtd " H48("01") "; and it has rtmr2 " H48("02")));
    CHECK(strstr((const char *)page.p, "ANY KERNEL"));
    CHECK(pl_policy_next_build(
        p, STAGED(TD_PROFILE(LIST("mrtd", H48("01")) "," LIST("rtmr2", H48("03")), ""))));
    CHECK(!pl_policy_next_build(p, STAGED(TD_PROFILE(LIST("mrtd", H48("01")), ""))));
    CHECK(!pl_policy_next_build(
        p, STAGED(TD_PROFILE(LIST("mrtd", H48("01")) "," LIST("rtmr2", H48("03")),
                             "\"min_svn\":0,"))));
    pl_policy_free(p);
}

/* ---- Certificates ---- */

static struct pl_fx_world world;
static struct pl_fx_snp snp;
static struct pl_roots roots;

/* A certificate with SEV-SNP evidence that names the key `named`; with NULL, its own. */
static pl_err snp_certificate(struct pl_wr *out, const uint8_t *named, enum pl_tee bound_as,
                              struct pl_span log)
{
    struct pl_wr map PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_RATLS_CLAIMS_BYTES);
    struct pl_wr evidence PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_EVIDENCE_MAX);
    struct pl_wr extension PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_EVIDENCE_MAX);
    struct pl_priv key = {.type = PL_PUB_P256, .raw = {1}};
    struct pl_pub pub;
    uint8_t spki[PL_SPKI_MAX], own[PL_SHA256_BYTES];
    PL_TRY(pl_priv_public(crypto(), &pub, &key));
    PL_TRY(pl_sha256_one(crypto(), own, pl_span(spki, pl_pub_to_spki(spki, &pub))));
    pl_ratls_claims(&map, named ? named : own, NULL);
    PL_TRY(pl_ratls_report_data_for(crypto(), bound_as, snp.report_data, pl_wr_span(&map)));
    pl_runtime_attach(&evidence, log);
    PL_TRY(pl_fx_snp_evidence(&world, &evidence, &snp));
    pl_ratls_put_evidence(&extension, pl_wr_span(&evidence), pl_wr_span(&map));
    const struct pl_ratls_new n = {
        .name = "vault", .valid = {NOW - 60, NOW + 60}, .extensions = pl_wr_span(&extension)};
    return pl_ratls_make(crypto(), out, &key, &n);
}

static pl_err verify_certificate(const uint8_t *named, enum pl_tee bound_as, struct pl_span log)
{
    struct pl_wr der PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_RATLS_MAX);
    const struct pl_verifier v = {.crypto = crypto(), .roots = &roots, .now = now};
    struct pl_ratls cert;
    PL_TRY(snp_certificate(&der, named, bound_as, log));
    PL_TRY(pl_ratls_parse(crypto(), &cert, pl_wr_span(&der), PL_RATLS_CHANNEL));
    CHECK(cert.evidence[0].form == PL_RATLS_CMW && !pl_span_zero(PL_ARR(cert.claims_sha256)));
    return pl_ratls_verify(&v, &claims, &cert);
}

TEST(snp_evidence_travels_in_a_cmw_extension)
{
    const struct pl_span log = PL_LIT(IMAGE_LINE "\n");
    const uint8_t another_key[PL_SHA256_BYTES] = {1};
    NEED(CHECK_OK(pl_fx_world_init(&world, crypto(), pl_entropy, NOW)));
    CHECK_OK(pl_fx_certs(&world));
    CHECK_OK(pl_fx_snp_init(&world, &snp));
    CHECK_OK(pl_fx_snp_certify(&world, &snp));
    CHECK_OK(pl_sha256_one(crypto(), snp.host_data, log));
    roots = *pl_roots_builtin();
    CHECK_ERR(verify_certificate(NULL, PL_TEE_SNP, log), UNTRUSTED_ROOT);
    CHECK_OK(pl_roots_add_cert(crypto(), &roots, PL_TEE_SGX, PL_TRUST_DEV, "dev",
                               pl_span(world.der.root.p, world.der.root.n)));
    CHECK_OK(verify_certificate(NULL, PL_TEE_SNP, log));
    CHECK(strcmp(claims.name, "sim-snp") == 0);
    CHECK_BYTES(pl_claim_get(&claims, PL_CLAIM_IMAGE), test_hex(H32("1a")));
    CHECK_ERR(verify_certificate(another_key, PL_TEE_SNP, log), RATLS_KEY);
    CHECK_ERR(verify_certificate(NULL, PL_TEE_TDX, log), RATLS_CLAIMS_HASH);
    CHECK_ERR(verify_certificate(NULL, PL_TEE_SNP, PL_LIT("image sha256:" H32("2b") "\n")),
              RUNTIME_LOG_REPLAY);
}

TEST_MAIN()

/* The attestation report, versions 2 to 6 (AMD 56860), and the processors that issue it. */
#include "attest/snp/internal.h"

enum {
    POLICY_MIGRATE_MA = 1 << 18,
    POLICY_DEBUG = 1 << 19,
    POLICY_BITS = 26,
    ECDSA_P384_SHA384 = 1,
};
enum { MILAN, GENOA, TURIN, PRODUCTS };

static const struct pl_snp_product products[PRODUCTS] = {
    [MILAN] = {"Milan", 64, {1, 2, 0, 0, 0, 0, 3, 8}},
    [GENOA] = {"Genoa", 64, {1, 2, 0, 0, 0, 0, 3, 8}},
    [TURIN] = {"Turin", 8, {9, 1, 2, 3, 0, 0, 0, 8}},
};

const struct pl_snp_product *pl_snp_product_named(struct pl_span name)
{
    if (pl_span_is(name, "Siena") || pl_span_is(name, "Bergamo")) /* they share Genoa's keys */
        return &products[GENOA];
    for (size_t i = 0; i < PRODUCTS; i++)
        if (pl_span_is(name, products[i].name))
            return &products[i];
    return NULL;
}

/* Sets the product and the line from the CPUID's family, model and stepping. */
static pl_err identify_processor(struct pl_snp_report *out, const uint8_t cpuid[static 3])
{
    enum { X_STEPPING = 2 };
    static const struct {
        uint8_t family, first, last, product;
        enum pl_line line, x_line;
    } models[] = {{0x19, 0x00, 0x0f, MILAN, PL_LINE_MILAN, PL_LINE_MILAN_X},
                  {0x19, 0x10, 0x1f, GENOA, PL_LINE_GENOA, PL_LINE_GENOA_X},
                  {0x19, 0xa0, 0xaf, GENOA, PL_LINE_BERGAMO, PL_LINE_BERGAMO},
                  {0x1a, 0x00, 0x0f, TURIN, PL_LINE_TURIN, PL_LINE_TURIN},
                  {0x1a, 0x10, 0x11, TURIN, PL_LINE_TURIN_DENSE, PL_LINE_TURIN_DENSE}};
    for (size_t i = 0; i < sizeof(models) / sizeof(*models); i++) {
        if (cpuid[0] != models[i].family || cpuid[1] < models[i].first || cpuid[1] > models[i].last)
            continue;
        out->product = &products[models[i].product];
        out->line = cpuid[2] == X_STEPPING ? models[i].x_line : models[i].line;
        return PL_OK;
    }
    return PL_FAIL(SNP_PRODUCT);
}

static uint32_t word(const uint8_t *report, size_t offset)
{
    struct pl_rd r = pl_rd(pl_span(report + offset, 4));
    return pl_rd_le32(&r);
}

static bool reserved_are_zero(const uint8_t *report)
{
    /* The last two are the padding of r and s and what follows them, which is not signed. */
    static const struct {
        uint16_t from, to;
    } reserved[] = {{0x00c, 0x010}, {0x04c, 0x050}, {0x18b, 0x1a0},
                    {0x208, 0x2a0}, {0x2d0, 0x2e8}, {0x318, PL_SNP_REPORT_BYTES}};
    for (size_t i = 0; i < sizeof(reserved) / sizeof(*reserved); i++)
        if (!pl_span_zero(pl_span(report + reserved[i].from, reserved[i].to - reserved[i].from)))
            return false;
    return true;
}

/* Version 6 adds extended TCB versions, which none of the known processors uses. */
static pl_err check_version(const uint8_t *report, uint32_t version)
{
    enum { EXTENDED_TCBS = 0x220, EXTENDED_TCBS_BYTES = 0x60 };
    PL_REQUIRE(version >= 2 && version <= 6, SNP_VERSION);
    if (version == 6)
        PL_REQUIRE(pl_span_zero(pl_span(report + EXTENDED_TCBS, EXTENDED_TCBS_BYTES)), SNP_VERSION);
    return PL_OK;
}

pl_err pl_snp_report_parse(struct pl_snp_report *out, struct pl_span evidence)
{
    PL_REQUIRE(evidence.n >= PL_SNP_REPORT_BYTES, SNP_FORMAT);
    const uint8_t *p = evidence.p;
    const uint32_t version = word(p, 0), policy = word(p, PL_SNP_POLICY);
    const uint32_t signing_key = word(p, PL_SNP_KEY_INFO) >> 2;
    PL_TRY(check_version(p, version));
    PL_REQUIRE(word(p, PL_SNP_SIGNATURE_ALGO) == ECDSA_P384_SHA384 && signing_key <= 1, SNP_SIGNER);
    PL_REQUIRE(policy & PL_SNP_POLICY_RESERVED_ONE && policy >> POLICY_BITS == 0, SNP_FORMAT);
    PL_REQUIRE(reserved_are_zero(p), SNP_FORMAT);
    PL_REQUIRE(word(p, PL_SNP_VMPL) <= 3, SNP_VMPL);
    *out = (struct pl_snp_report){
        .bytes = p,
        .guest_svn = word(p, PL_SNP_GUEST_SVN),
        .vlek = signing_key == 1,
        .debug = policy & POLICY_DEBUG,
        .migratable = policy & POLICY_MIGRATE_MA,
        .has_mitigations = version >= 5,
    };
    return version == 2 ? PL_OK : identify_processor(out, p + PL_SNP_CPUID);
}

pl_err pl_snp_kds_path(char out[static PL_SNP_KDS_PATH_MAX], struct pl_span report,
                       const char **product)
{
    static const char *const parameter[] = {
        [1] = "blSPL=", [2] = "teeSPL=", [3] = "snpSPL=", [8] = "ucodeSPL=", [9] = "fmcSPL="};
    struct pl_snp_report parsed;
    char chip_id[2 * 64 + 1];
    PL_TRY(pl_snp_report_parse(&parsed, report));
    const struct pl_snp_product *p =
        parsed.product ? parsed.product : pl_snp_product_named(pl_span_str(*product));
    PL_REQUIRE(p, SNP_PRODUCT);
    *product = p->name;
    const struct pl_span id = pl_span(report.p + PL_SNP_CHIP_ID, p->chip_id_bytes);
    PL_REQUIRE(!parsed.vlek && !pl_span_zero(id), SNP_CERTIFICATES);
    pl_hex(chip_id, id);
    struct pl_wr w = pl_wr_fixed(out, PL_SNP_KDS_PATH_MAX);
    pl_wr_str(&w, "/vcek/v1/");
    pl_wr_str(&w, p->name);
    pl_wr_u8(&w, '/');
    pl_wr_str(&w, chip_id);
    for (size_t i = 0; i < sizeof(p->tcb_arc); i++) {
        if (p->tcb_arc[i] == 0)
            continue;
        pl_wr_u8(&w, i == 0 ? '?' : '&');
        pl_wr_str(&w, parameter[p->tcb_arc[i]]);
        pl_wr_decimal(&w, report.p[PL_SNP_REPORTED_TCB + i]);
    }
    pl_wr_u8(&w, 0);
    return pl_wr_end(&w);
}

/* A VCEK is specific to one chip at one TCB version, so its folder is named by a hash of both. */
pl_err pl_snp_vcek_folder(struct pl_crypto *c, char out[static PL_SNP_FOLDER_MAX],
                          const char *kds_path, const char *product)
{
    uint8_t digest[PL_SHA256_BYTES];
    char id[17];
    PL_TRY(pl_sha256_one(c, digest, pl_span_str(kds_path)));
    pl_hex(id, pl_span(digest, sizeof(id) / 2));
    struct pl_wr w = pl_wr_fixed(out, PL_SNP_FOLDER_MAX);
    pl_wr_str(&w, "snp-");
    pl_wr_str(&w, product);
    pl_wr_u8(&w, '-');
    pl_wr_bytes(&w, PL_ARR(id));
    return pl_wr_end(&w);
}

bool pl_snp_signed_by_vlek(struct pl_span report)
{
    struct pl_snp_report parsed;
    return pl_snp_report_parse(&parsed, report) == PL_OK && parsed.vlek;
}

/* Certificates and CRLs from AMD's Key Distribution Service (AMD 57230). */
#include "tools/collateral/collateral.h"

#include "attest/snp/snp.h"
#include "platform/platform.h"

#include <string.h>

const char *const amd_products[AMD_PRODUCTS] = {"Milan", "Genoa", "Turin"};

static const char kds[] = PL_SNP_KDS;

enum { VCEK_RENEWAL_S = 30 * 24 * 3600 }; /* before it expires */

static pl_err get_chain(struct collateral_job *j, struct pl_wr *out, const char *key,
                        const char *product)
{
    char path[64];
    snprintf(path, sizeof(path), "/%s/v1/%s/cert_chain", key, product);
    PL_TRY(collateral_get(j, VENDOR_AMD, kds, path, (struct pl_http_call){.body = out}));
    return pl_root_chain_check(j->crypto, &j->amd.roots, PL_TEE_SNP, pl_wr_span(out));
}

/* It must not be older than the one in `folder`. */
static pl_err get_crl(struct collateral_job *j, struct pl_wr *out, const char *product,
                      const char *folder)
{
    struct pl_wr old PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CRL_MAX);
    struct pl_period is, was;
    char path[PATH_MAX];
    snprintf(path, sizeof(path), "/vcek/v1/%s/crl", product);
    PL_TRY(collateral_get(j, VENDOR_AMD, kds, path, (struct pl_http_call){.body = out}));
    pl_collateral_normalise(out, "crl.der");
    PL_TRY(pl_root_crl_period(j->crypto, &is, &j->amd.roots, PL_TEE_SNP, pl_wr_span(out)));
    PL_TRY(collateral_path(path, folder, "crl.der"));
    if (pl_file_read(&old, path, PL_CRL_MAX) == PL_OK &&
        pl_root_crl_period(j->crypto, &was, &j->amd.roots, PL_TEE_SNP, pl_wr_span(&old)) == PL_OK)
        PL_REQUIRE(is.from_s >= was.from_s, COLLATERAL_ROLLBACK);
    return PL_OK;
}

/* A VCEK is right when the report verifies with it. */
static pl_err check_vcek(const struct collateral_job *j, struct pl_span pem, struct pl_span report,
                         struct pl_span chain, int64_t at_s)
{
    struct pl_claims claims;
    const struct pl_endorsement both[] = {{"vcek.pem", pem}, {"chain.pem", chain}};
    const struct pl_verifier v = {.crypto = j->crypto,
                                  .roots = &j->amd.roots,
                                  .now = {at_s, at_s},
                                  .endorsement = both,
                                  .endorsements = 2};
    return pl_evidence_verify(&v, &claims, report, pl_report_data_unchecked());
}

/* Downloads the VCEK unless a good one is stored, since AMD throttles these requests. */
static pl_err fetch_vcek(struct collateral_job *j, const char *path, const char *product,
                         struct pl_span report, struct pl_span chain)
{
    struct pl_wr stored PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_PCK_CHAIN_MAX);
    struct pl_wr der PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CERT_MAX);
    struct pl_wr pem PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_PCK_CHAIN_MAX);
    char name[PL_SNP_FOLDER_MAX], folder[PATH_MAX], file[PATH_MAX];
    PL_TRY(pl_snp_vcek_folder(j->crypto, name, path, product));
    PL_TRY(collateral_path(folder, j->dir, name));
    PL_TRY(collateral_path(file, folder, "vcek.pem"));
    if (pl_file_read(&stored, file, PL_PCK_CHAIN_MAX) == PL_OK &&
        check_vcek(j, pl_wr_span(&stored), report, chain, j->now_s + VCEK_RENEWAL_S) == PL_OK)
        return PL_OK;
    PL_TRY(collateral_get(j, VENDOR_AMD, kds, path, (struct pl_http_call){.body = &der}));
    pl_wr_pem(&pem, pl_wr_span(&der), "CERTIFICATE");
    PL_TRY(pl_wr_end(&pem));
    /* The service dates a VCEK by its own clock, which may be ahead of this one. */
    PL_TRY(check_vcek(j, pl_wr_span(&pem), report, chain, j->now_s + 3600));
    return collateral_store(j, folder, &(struct collateral_file){"vcek.pem", pl_wr_span(&pem)}, 1);
}

pl_err collateral_fetch_amd(struct collateral_job *j, const char *product, struct pl_span report)
{
    struct pl_wr chain PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_PCK_CHAIN_MAX);
    struct pl_wr vlek_chain PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_PCK_CHAIN_MAX);
    struct pl_wr crl PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CRL_MAX);
    /* AMD does not publish VLEKs; the provider supplies them with the report. */
    const bool has_vcek = report.n > 0 && !pl_snp_signed_by_vlek(report);
    const bool vlek = tool_flag(j->t, "vlek") || (report.n > 0 && !has_vcek);
    char vcek_path[PL_SNP_KDS_PATH_MAX], name[32], folder[PATH_MAX];
    const bool lacked_vcek = j->lacks_vcek;
    j->lacks_vcek |= has_vcek;
    const pl_err e = report.n > 0 ? pl_snp_kds_path(vcek_path, report, &product) : PL_OK;
    if (pl_err_code(e) == PL_E_SNP_PRODUCT && !product)
        snprintf(j->fetcher.detail, sizeof(j->fetcher.detail),
                 "a report of version 2 does not name its processor, so give --product");
    if (has_vcek || pl_err_code(e) != PL_E_SNP_CERTIFICATES)
        PL_TRY(e);
    snprintf(name, sizeof(name), "snp-%s", product);
    PL_TRY(collateral_path(folder, j->dir, name));
    PL_TRY(get_chain(j, &chain, "vcek", product));
    if (vlek)
        PL_TRY(get_chain(j, &vlek_chain, "vlek", product));
    PL_TRY(get_crl(j, &crl, product, folder));
    const struct collateral_file files[] = {{"chain.pem", pl_wr_span(&chain)},
                                            {"crl.der", pl_wr_span(&crl)},
                                            {"asvk.pem", pl_wr_span(&vlek_chain)}};
    PL_TRY(collateral_store(j, folder, files, vlek ? 3 : 2));
    for (size_t i = 0; i < AMD_PRODUCTS; i++)
        j->amd_renewed[i] |= strcmp(product, amd_products[i]) == 0;
    if (has_vcek)
        PL_TRY(fetch_vcek(j, vcek_path, product, report, pl_wr_span(&chain)));
    j->lacks_vcek = lacked_vcek;
    return lacked_vcek ? PL_OK : collateral_note_renewal(j, folder);
}

/* Collateral from Intel's Provisioning Certification Service (API v4), or from a PCCS. */
#include "tools/collateral/collateral.h"

#include <stdlib.h>
#include <string.h>

/* The first six are in the order of pl_collateral_file. */
enum { TCB, TCB_CHAIN, QE, QE_CHAIN, PCK_CRL, ROOT_CRL, CRL_CHAIN, FILES };

static const char pcs[] = "https://api.trustedservices.intel.com";
static const char certificates[] = "https://certificates.trustedservices.intel.com";

struct fetched {
    struct pl_wr file[FILES];
    struct pl_collateral *collateral;
};

static void fetched_free(struct fetched *f)
{
    for (size_t i = 0; i < FILES; i++)
        pl_wr_free(&f->file[i]);
    free(f->collateral);
}

static const char *file_name(size_t i)
{
    return i == CRL_CHAIN ? "pck_crl_issuer_chain.pem" : pl_collateral_file[i].name;
}

static const char *ca_of(const struct pl_collateral_info *want)
{
    return want->platform_ca ? "platform" : "processor";
}

static pl_err get_with_chain(struct collateral_job *j, const char *path, struct pl_wr *body,
                             struct pl_wr *chain)
{
    return collateral_get(
        j, VENDOR_INTEL, pcs, path,
        (struct pl_http_call){.body = body, .header_name = "-Issuer-Chain", .header = chain});
}

static pl_err download(struct collateral_job *j, struct pl_wr file[static FILES],
                       const struct pl_collateral_info *want, const char *update)
{
    const char *tee = pl_tee_text(want->tee);
    char path[128];
    snprintf(path, sizeof(path), "/%s/certification/v4/tcb?fmspc=%s&update=%s", tee, want->family,
             update);
    PL_TRY(get_with_chain(j, path, &file[TCB], &file[TCB_CHAIN]));
    snprintf(path, sizeof(path), "/%s/certification/v4/qe/identity?update=%s", tee, update);
    PL_TRY(get_with_chain(j, path, &file[QE], &file[QE_CHAIN]));
    snprintf(path, sizeof(path), "/sgx/certification/v4/pckcrl?ca=%s&encoding=der", ca_of(want));
    PL_TRY(get_with_chain(j, path, &file[PCK_CRL], &file[CRL_CHAIN]));
    /* Intel publishes the root's CRL on another host; a PCCS has a route for it. */
    return collateral_get(j, VENDOR_INTEL, certificates,
                          collateral_cache(j, VENDOR_INTEL) ? "/sgx/certification/v4/rootcacrl"
                                                            : "/IntelSGXRootCA.der",
                          (struct pl_http_call){.body = &file[ROOT_CRL]});
}

static pl_err verify(struct collateral_job *j, struct fetched *f,
                     const struct pl_collateral_info *want)
{
    struct pl_span part[PL_COLLATERAL_FILES];
    for (size_t i = 0; i < FILES; i++)
        pl_collateral_normalise(&f->file[i], file_name(i));
    for (size_t i = 0; i < PL_COLLATERAL_FILES; i++)
        part[i] = pl_wr_span(&f->file[i]);
    struct pl_collateral_in in = pl_collateral_of(part);
    in.tee = want->tee;
    PL_TRY(pl_collateral_verify(j->crypto, &j->intel.roots, f->collateral, &in));
    const struct pl_collateral_info got = pl_collateral_info(f->collateral);
    const struct pl_lists own = {f->collateral, 1, 0, j->stored->lists};
    PL_REQUIRE(strcmp(got.family, want->family) == 0, FMSPC_MISMATCH);
    PL_REQUIRE(got.platform_ca == want->platform_ca, PCK_CRL_ISSUER);
    PL_REQUIRE(
        pl_collateral_crl_verifies(j->crypto, f->collateral, pl_wr_span(&f->file[CRL_CHAIN])),
        PCK_CRL_SIG);
    PL_REQUIRE(!pl_collateral_disowned(f->collateral, &own), TCB_INFO_SIGNER_REVOKED);
    return PL_OK;
}

/* A family that is stored already keeps its folder, whatever that is called. */
static pl_err choose_folder(struct collateral_job *j, char out[static PATH_MAX],
                            const struct pl_collateral *fresh, const char *name)
{
    for (size_t i = 0; i < j->stored->n; i++) {
        const struct pl_collateral *old = pl_trust_entry_collateral(j->stored->read[i]);
        if (!pl_collateral_same_platform(old, fresh))
            continue;
        const int64_t ends_s = pl_collateral_period(fresh).to_s;
        const bool worse = ends_s < j->now_s && ends_s < pl_collateral_period(old).to_s;
        PL_REQUIRE(!worse && !pl_collateral_is_older(fresh, old), COLLATERAL_ROLLBACK);
        snprintf(out, PATH_MAX, "%s", pl_trust_entry_folder(j->stored->read[i]));
        j->intel_renewed[i] = true;
        return PL_OK;
    }
    PL_REQUIRE(j->stored->n < PL_TRUST_FOLDERS, TRUST_FULL);
    return collateral_path(out, j->dir, name);
}

enum { NAME_BYTES = 64 };

static pl_err fetch(struct collateral_job *j, struct fetched *out, char out_name[static NAME_BYTES],
                    const struct pl_collateral_info *want, const char *update)
{
    out->collateral = malloc(pl_collateral_size());
    PL_REQUIRE(out->collateral, NO_MEMORY);
    for (size_t i = 0; i < FILES; i++)
        out->file[i] = pl_wr_heap(i == CRL_CHAIN ? PL_PCK_CHAIN_MAX : pl_collateral_file[i].max);
    PL_TRY(download(j, out->file, want, update));
    snprintf(out_name, NAME_BYTES, "%s-%s-%s", pl_tee_text(want->tee), want->family, ca_of(want));
    snprintf(j->failed, sizeof(j->failed), "the collateral received for %s", out_name);
    return verify(j, out, want);
}

pl_err collateral_fetch_intel(struct collateral_job *j, const struct pl_collateral_info *want)
{
    struct fetched f PL_CLEANUP(fetched_free) = {0};
    struct collateral_file files[FILES];
    char name[NAME_BYTES], folder[PATH_MAX];
    const char *update = tool_text(j->t, "update");
    PL_TRY(fetch(j, &f, name, want, update ? update : "standard"));
    PL_TRY(choose_folder(j, folder, f.collateral, name));
    for (size_t i = 0; i < FILES; i++)
        files[i] = (struct collateral_file){file_name(i), pl_wr_span(&f.file[i])};
    PL_TRY(collateral_store(j, folder, files, FILES));
    return collateral_note_renewal(j, folder);
}

pl_err collateral_rate_intel(struct collateral_job *j, struct collateral_rating *out,
                             struct pl_span quote, const char *update)
{
    struct fetched f PL_CLEANUP(fetched_free) = {0};
    struct pl_collateral_info want;
    struct pl_claims claims;
    char name[NAME_BYTES];
    PL_TRY(pl_collateral_wanted(&want, quote));
    PL_TRY(fetch(j, &f, name, &want, update));
    /* The service dates its documents by its own clock, which may be ahead of this one. */
    const int64_t at_s = j->now_s + 600;
    const struct pl_verifier v = {.crypto = j->crypto,
                                  .roots = &j->intel.roots,
                                  .collateral = f.collateral,
                                  .collateral_n = 1,
                                  .now = {at_s, at_s}};
    const pl_err e = pl_evidence_verify(&v, &claims, quote, pl_report_data_unchecked());
    *out = (struct collateral_rating){.error = e};
    if (e == PL_OK)
        out->status = claims.tcb.status;
    return PL_OK;
}

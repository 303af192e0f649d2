/* `pleiad attest verify --draft-profile`: a profile that accepts the verified evidence. Whatever it
 * has to allow beyond the default policy is pointed out on standard error. */
#include "tools/attest.h"

enum { PROFILE_MAX = 16 * 1024, LISTED_MAX = 7 };

/* What identifies a program and its measured input. Each list ends with PL_CLAIM_NONE. */
static const enum pl_claim listed[PL_TEE_COUNT][LISTED_MAX] = {
    [PL_TEE_SGX] = {PL_CLAIM_MRENCLAVE},
    [PL_TEE_TDX] = {PL_CLAIM_MRTD, PL_CLAIM_RTMR0, PL_CLAIM_RTMR1, PL_CLAIM_RTMR2, PL_CLAIM_RTMR3,
                    PL_CLAIM_MR_CONFIG_ID},
    [PL_TEE_SNP] = {PL_CLAIM_MEASUREMENT, PL_CLAIM_HOST_DATA},
    [PL_TEE_NITRO] = {PL_CLAIM_PCR0, PL_CLAIM_PCR1, PL_CLAIM_PCR2, PL_CLAIM_PCR16},
    [PL_TEE_TPM] = {PL_CLAIM_PCR_DIGEST},
    [PL_TEE_AZURE_SNP] = {PL_CLAIM_PCR_DIGEST},
    [PL_TEE_AZURE_TDX] = {PL_CLAIM_PCR_DIGEST},
    [PL_TEE_NITRO_TPM] = {PL_CLAIM_PCR2, PL_CLAIM_PCR4, PL_CLAIM_PCR8, PL_CLAIM_PCR9,
                          PL_CLAIM_PCR11, PL_CLAIM_PCR12},
};

static void text_list(struct pl_jw *w, const char *key, const char *value)
{
    pl_jw_put_open(w, key, '[');
    pl_jw_text(w, value);
    pl_jw_close(w, ']');
}

static void program(struct pl_jw *w, const struct pl_claims *c)
{
    char image[sizeof("sha256:") + (size_t)2 * PL_SHA256_BYTES] = "sha256:";
    pl_jw_put_open(w, "measurements", '{');
    for (const enum pl_claim *claim = listed[c->tee]; *claim != PL_CLAIM_NONE; claim++)
        if (pl_claim_get(c, *claim).n > 0)
            pl_jw_put_hex_list(w, pl_claim_text(*claim), pl_claim_get(c, *claim));
    pl_jw_close(w, '}');
    if (pl_claim_get(c, PL_CLAIM_IMAGE).n > 0) {
        pl_hex(image + sizeof("sha256:") - 1, pl_claim_get(c, PL_CLAIM_IMAGE));
        text_list(w, "image", image);
    }
    if (c->svn > 0)
        pl_jw_put_u64(w, "min_svn", c->svn);
    if (c->has_pleiad)
        pl_jw_put_hex_list(w, "config_root", PL_ARR(c->pleiad.config_root));
}

/* An object of the non-zero claims with this use. Returns false, and writes nothing, without any.
 */
static bool claims_used_as(struct pl_jw *w, const char *key, const struct pl_claims *c,
                           enum pl_claim_use use)
{
    bool any = false;
    for (unsigned i = PL_CLAIM_NONE + 1; i < PL_CLAIM_COUNT; i++) {
        const enum pl_claim claim = (enum pl_claim)i;
        if (pl_claim_info(claim)->use != use || pl_span_zero(pl_claim_get(c, claim)))
            continue;
        if (!any)
            pl_jw_put_open(w, key, '{');
        any = true;
        pl_jw_key(w, pl_claim_text(claim));
        pl_claim_write(w, claim, pl_claim_get(c, claim));
    }
    if (any)
        pl_jw_close(w, '}');
    return any;
}

static void exceptions(const struct tool *t, struct pl_jw *w, const struct pl_claims *c)
{
    if (c->tcb.status != PL_TCB_NOT_RATED && !(PL_TCB_FLOOR & PL_TCB_BIT(c->tcb.status))) {
        pl_jw_put_open(w, "tcb", '[');
        pl_jw_text(w, pl_tcb_text(PL_TCB_UP_TO_DATE));
        pl_jw_text(w, pl_tcb_text(PL_TCB_SW_HARDENING));
        pl_jw_text(w, pl_tcb_text(c->tcb.status));
        pl_jw_close(w, ']');
        tool_note(t, "this profile accepts the TCB status %s", pl_tcb_text(c->tcb.status));
    }
    if (c->debug) {
        pl_jw_put_bool(w, "debug", true);
        tool_note(t, "this profile accepts debug programs, whose memory the host can read");
    }
    if (c->memory == PL_MEMORY_HOST_READABLE) {
        pl_jw_put_text(w, "memory", "host_readable");
        tool_note(t, "this profile accepts machines whose host can read their memory");
    }
    if (claims_used_as(w, "claims", c, PL_CLAIM_USE_OPT_IN))
        tool_note(t, "this profile trusts other code with the guest's memory; review its `claims`");
}

int attest_draft_profile(const struct attest_result *r)
{
    const struct pl_claims *c = &r->claims;
    struct pl_wr out PL_CLEANUP(pl_wr_free) = pl_wr_heap(PROFILE_MAX);
    struct pl_jw w = pl_jw(&out);
    if (c->tcb.status == PL_TCB_REVOKED)
        return tool_fail(r->t, tool_text(r->t, "evidence"), PL_FAIL(PROFILE_REVOKED));
    pl_jw_open(&w, '{');
    pl_jw_put_text(&w, "tee", c->name);
    if (c->trust != PL_TRUST_VENDOR)
        pl_jw_put_hex_list(&w, "roots", PL_ARR(c->root_spki_sha256));
    program(&w, c);
    pl_jw_put_text(&w, "platforms", "any");
    claims_used_as(&w, "min_tcb", c, PL_CLAIM_USE_VERSION);
    exceptions(r->t, &w, c);
    pl_jw_close(&w, '}');
    pl_err e = pl_wr_end(&out);
    if (e == PL_OK)
        e = tool_json(r->t, pl_wr_span(&out));
    return e == PL_OK ? TOOL_DONE : tool_fail(r->t, "standard output", e);
}

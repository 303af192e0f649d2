/* The TCB status of a quote: the levels that platform, quoting enclave and TDX module reach. */
#include "attest/intel/intel.h"

#include <string.h>

enum { SVNS = 16, MODULE_MINOR = 0, MODULE_MAJOR = 1 };

static const uint8_t no_svn[SVNS];

/* The highest level that is reached, component by component: a version vector is no big number.
 * A TDX module with a major version has levels of its own, so its two components are skipped. */
static const struct pl_tcb_level *reached(const struct pl_tcb_levels *all,
                                          const uint8_t svn[static SVNS], uint16_t isvsvn,
                                          const uint8_t tdx_svn[static SVNS])
{
    for (const struct pl_tcb_level *l = all->level; l < all->level + all->n; l++) {
        bool all_there = isvsvn >= l->isvsvn;
        for (size_t i = 0; i < SVNS; i++)
            all_there &= svn[i] >= l->svn[i];
        for (size_t i = tdx_svn[MODULE_MAJOR] > 0 ? 2 : 0; i < SVNS; i++)
            all_there &= tdx_svn[i] >= l->tdx_svn[i];
        if (all_there)
            return l;
    }
    return NULL;
}

/* What an out-of-date or revoked QE or TDX module makes of the platform's status. */
static enum pl_tcb converge(enum pl_tcb platform, enum pl_tcb qe)
{
    if (platform == PL_TCB_REVOKED || qe == PL_TCB_REVOKED)
        return PL_TCB_REVOKED;
    if (qe != PL_TCB_OUT_OF_DATE)
        return platform;
    if (platform == PL_TCB_UP_TO_DATE || platform == PL_TCB_SW_HARDENING)
        return PL_TCB_OUT_OF_DATE;
    if (platform == PL_TCB_CONFIGURATION || platform == PL_TCB_CONFIGURATION_SW_HARDENING)
        return PL_TCB_OUT_OF_DATE_CONFIGURATION;
    return platform;
}

static const struct pl_tdx_module *find_module(const struct pl_collateral *c, uint8_t major)
{
    for (unsigned i = 0; i < c->modules; i++)
        if (c->module[i].major == major)
            return &c->module[i];
    return NULL;
}

static pl_err module_identity(const struct pl_collateral *c, struct pl_span td)
{
    const struct pl_tdx_module *m = find_module(c, td.p[PL_TD_TCB_SVN + MODULE_MAJOR]);
    const struct pl_span attributes = pl_span_sub(td, PL_TD_SEAM_ATTRIBUTES, 8);
    PL_REQUIRE(m && memcmp(td.p + PL_TD_SEAM_SIGNER, m->mrsigner, sizeof(m->mrsigner)) == 0,
               TDX_MODULE);
    PL_REQUIRE(pl_span_eq(attributes, PL_ARR(m->attributes)) && pl_span_zero(attributes),
               TDX_MODULE);
    return PL_OK;
}

/* The levels for one TEE_TCB_SVN. Where there is no module level, `module` has status NONE. */
struct rating {
    struct pl_tcb_level platform, module;
    enum pl_tcb status;
};

static pl_err rate(struct rating *out, const struct pl_collateral *c, const struct pl_pck *pck,
                   const uint8_t tdx_svn[static SVNS], enum pl_tcb qe)
{
    const struct pl_tcb_level *l = reached(&c->tcb, pck->components, pck->pce_svn, tdx_svn);
    PL_REQUIRE(l, TCB_NO_LEVEL);
    *out = (struct rating){.platform = *l, .status = converge(l->status, qe)};
    if (tdx_svn[MODULE_MAJOR] == 0)
        return PL_OK;
    struct pl_tcb_levels levels;
    const struct pl_tdx_module *m = find_module(c, tdx_svn[MODULE_MAJOR]);
    PL_REQUIRE(m, TDX_MODULE);
    PL_TRY(pl_module_levels(&levels, m));
    l = reached(&levels, no_svn, tdx_svn[MODULE_MINOR], no_svn);
    PL_REQUIRE(l, TDX_MODULE_NO_LEVEL);
    out->module = *l;
    out->status = converge(out->status, l->status);
    return PL_OK;
}

static bool is_out_of_date(enum pl_tcb s)
{
    return s == PL_TCB_OUT_OF_DATE || s == PL_TCB_OUT_OF_DATE_CONFIGURATION;
}

static bool needs_configuration(enum pl_tcb s)
{
    return s == PL_TCB_CONFIGURATION || s == PL_TCB_CONFIGURATION_SW_HARDENING ||
           s == PL_TCB_OUT_OF_DATE_CONFIGURATION;
}

/* A TD 1.5 reports the module of its launch and the one loaded now. The worse status counts,
 * except that a TD launched on an old module and running on a current one needs only a relaunch. */
static enum pl_tcb with_current(enum pl_tcb launch, enum pl_tcb current)
{
    if (launch == PL_TCB_REVOKED || current == PL_TCB_REVOKED)
        return PL_TCB_REVOKED;
    if (is_out_of_date(current))
        return converge(launch, PL_TCB_OUT_OF_DATE);
    if (!is_out_of_date(launch))
        return launch;
    return needs_configuration(launch) || needs_configuration(current)
               ? PL_TCB_RELAUNCH_CONFIGURATION
               : PL_TCB_RELAUNCH;
}

static pl_err add_level(struct pl_claims *out, const struct pl_tcb_level *l)
{
    if (l->status == PL_TCB_NONE)
        return PL_OK;
    out->tcb.date_s = l->date_s < out->tcb.date_s ? l->date_s : out->tcb.date_s;
    return pl_advisories_add(out, l->advisories);
}

pl_err pl_quote_tcb(struct pl_claims *out, const struct pl_collateral *c, const struct pl_pck *pck,
                    const struct pl_quote *q)
{
    const bool tdx = q->tee == PL_TEE_TDX;
    struct rating launch, current;
    if (tdx)
        PL_TRY(module_identity(c, q->report));
    const struct pl_tcb_level *qe =
        reached(&c->qe_tcb, no_svn, pl_report_u16(q->qe_report, PL_REPORT_SVN), no_svn);
    PL_REQUIRE(qe, QE_NO_LEVEL);
    PL_TRY(rate(&launch, c, pck, tdx ? q->report.p + PL_TD_TCB_SVN : no_svn, qe->status));
    out->tcb.platform = launch.platform.status;
    out->tcb.qe = qe->status;
    out->tcb.status = launch.status;
    if (tdx && q->report.n >= PL_TD_15_BYTES) {
        PL_TRY(rate(&current, c, pck, q->report.p + PL_TD_TCB_SVN2, qe->status));
        out->tcb.status = with_current(launch.status, current.status);
    }
    out->tcb.date_s = INT64_MAX;
    PL_TRY(add_level(out, &launch.platform));
    PL_TRY(add_level(out, qe));
    return add_level(out, &launch.module);
}

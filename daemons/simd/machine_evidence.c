/* What a simulated machine says of a measured process, in the form of the TEE that it chose. */
#include "daemons/simd/machine.h"
#include "attest/runtime.h"
#include "platform/platform.h"

#include <string.h>

/* The runtime log of the process's container; empty if it has none. */
static struct pl_span log_of(uint8_t room[static PL_RUNTIME_IMAGE_LOG_BYTES],
                             const struct pl_verdict *v)
{
    pl_runtime_image_log(room, v->container);
    return pl_span(room, pl_span_zero(PL_ARR(v->container)) ? 0 : PL_RUNTIME_IMAGE_LOG_BYTES);
}

static pl_err runtime_register(struct pl_machine *m, uint8_t *out, size_t n, enum pl_tee tee,
                               const struct pl_verdict *v)
{
    uint8_t room[PL_RUNTIME_IMAGE_LOG_BYTES];
    const struct pl_span log = log_of(room, v);
    memset(out, 0, n);
    return log.n ? pl_runtime_value(m->c, out, n, tee, log) : PL_OK;
}

pl_err pl_machine_hello(struct pl_machine *m, struct pl_wr *out, const struct pl_verdict *v)
{
    uint8_t measurements[64] = {0};
    uint8_t rtmr3[PL_SHA384_BYTES];
    PL_TRY(runtime_register(m, rtmr3, sizeof(rtmr3), PL_TEE_TDX, v));
    PL_TRY(pl_sim_main_measurement(m->c, measurements, v->tee, v->mrenclave, rtmr3));
    if (v->tee == PL_SIM_SGX)
        memcpy(measurements + 32, m->world.report.mrsigner, 32);
    pl_wr_u8(out, (uint8_t)((m->config.debug ? PL_SIM_FLAG_DEBUG : 0) |
                            (m->config.trusted_timer ? PL_SIM_FLAG_TIMER : 0) |
                            (int)v->tee << PL_SIM_FLAG_TEE_SHIFT));
    pl_wr_bytes(out, PL_ARR(measurements));
    pl_wr_be16(out, v->prod_id);
    pl_wr_be16(out, pl_sim_tees[v->tee].has_svn ? v->svn : 0);
    return pl_wr_end(out);
}

static pl_err sgx_quote(struct pl_machine *m, struct pl_wr *out, const struct pl_verdict *v,
                        const uint8_t *report_data)
{
    struct pl_fx_report *r = &m->world.report;
    memcpy(r->mrenclave, v->mrenclave, sizeof(r->mrenclave));
    memcpy(r->report_data, report_data, sizeof(r->report_data));
    r->prod_id = v->prod_id;
    r->svn = v->svn;
    m->world.tdx = false;
    return pl_fx_quote(&m->world, out, pl_wr_span(&m->chain));
}

static pl_err td_quote(struct pl_machine *m, struct pl_wr *out, const struct pl_verdict *v,
                       const uint8_t *report_data)
{
    struct pl_fx_td *td = &m->world.td;
    PL_TRY(pl_sim_measurement(m->c, td->mrtd, v->tee, v->mrenclave));
    PL_TRY(runtime_register(m, td->rtmr3, sizeof(td->rtmr3), PL_TEE_TDX, v));
    memcpy(td->report_data, report_data, sizeof(td->report_data));
    td->debug = m->config.debug;
    m->world.tdx = true;
    return pl_fx_quote(&m->world, out, pl_wr_span(&m->chain));
}

static pl_err snp_report(struct pl_machine *m, struct pl_wr *out, const struct pl_verdict *v,
                         const uint8_t *report_data)
{
    struct pl_fx_snp *snp = &m->snp;
    if (snp->chain.leaf_der.n == 0) {
        PL_TRY(pl_fx_snp_init(&m->world, snp));
        PL_TRY(pl_fx_snp_certify(&m->world, snp));
    }
    PL_TRY(pl_sim_measurement(m->c, snp->measurement, v->tee, v->mrenclave));
    PL_TRY(runtime_register(m, snp->host_data, sizeof(snp->host_data), PL_TEE_SNP, v));
    memcpy(snp->report_data, report_data, sizeof(snp->report_data));
    snp->guest_svn = v->svn;
    snp->policy |= m->config.debug ? PL_FX_SNP_DEBUG : 0;
    return pl_fx_snp_evidence(&m->world, out, snp);
}

pl_err pl_machine_document(struct pl_machine *m, struct pl_wr *out, const struct pl_verdict *v,
                           const struct pl_tee_fields *fields)
{
    struct pl_fx_nitro *nitro = &m->nitro;
    const struct pl_span kernel = PL_LIT("pleiad simulated kernel"), app = PL_ARR(v->mrenclave);
    int64_t now_s = 0;
    if (nitro->chain.leaf_der.n == 0) {
        PL_TRY(pl_fx_nitro_init(&m->world, nitro));
        PL_TRY(pl_fx_chain_certify(&m->world, &nitro->chain));
    }
    if (!m->config.debug) { /* an enclave in debug mode reports zeros */
        PL_TRY(pl_sim_measurement(m->c, nitro->pcr[0], v->tee, v->mrenclave));
        PL_TRY(pl_sha384(m->c, nitro->pcr[1], &kernel, 1));
        PL_TRY(pl_sha384(m->c, nitro->pcr[2], &app, 1));
    }
    PL_TRY(pl_clock_wall(&now_s));
    nitro->timestamp_ms = (uint64_t)now_s * 1000;
    nitro->fields = *fields;
    return pl_fx_nitro_document(&m->world, out, nitro);
}

static pl_err nitro_document(struct pl_machine *m, struct pl_wr *out, const struct pl_verdict *v,
                             const uint8_t *report_data)
{
    const struct pl_tee_fields fields = {.user_data =
                                             pl_span(report_data, PL_TEE_REPORT_DATA_BYTES)};
    return pl_machine_document(m, out, v, &fields);
}

pl_err pl_machine_quote(struct pl_machine *m, struct pl_wr *out, const struct pl_verdict *v,
                        const uint8_t report_data[64])
{
    static pl_err (*const make[PL_SIM_TEES])(struct pl_machine *, struct pl_wr *,
                                             const struct pl_verdict *, const uint8_t *) = {
        [PL_SIM_SGX] = sgx_quote,
        [PL_SIM_TDX] = td_quote,
        [PL_SIM_SNP] = snp_report,
        [PL_SIM_NITRO] = nitro_document,
    };
    uint8_t room[PL_RUNTIME_IMAGE_LOG_BYTES];
    const struct pl_span log = log_of(room, v);
    if (log.n)
        pl_runtime_attach(out, log);
    return make[v->tee](m, out, v, report_data);
}

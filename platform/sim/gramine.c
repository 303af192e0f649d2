#include "platform/sim/backend.h"
#include "platform/sim/sim.h"

#include <unistd.h>

static pl_err open_gramine(void **out_dev, struct pl_tee_self *self)
{
    PL_TRY(pl_backend_gramine.open(out_dev, self));
    if (access(PL_SIM_GRAMINE_MARK, F_OK) == 0)
        self->tee = pl_sim_tees[PL_SIM_SGX].name;
    return PL_OK;
}

static void close_gramine(void *dev) { pl_backend_gramine.close(dev); }

static pl_err gramine_evidence(void *dev, struct pl_wr *out, const uint8_t *report_data,
                               unsigned timeout_ms)
{
    return pl_backend_gramine.evidence(dev, out, report_data, timeout_ms);
}

static pl_err gramine_seal_key(void *dev, uint8_t *out, struct pl_span label, const char *sealer)
{
    return pl_backend_gramine.seal_key(dev, out, label, sealer);
}

static pl_err gramine_measured(void *dev, struct pl_tee_files *out)
{
    return pl_backend_gramine.measured(dev, out);
}

const struct pl_tee_backend pl_tee_sim_gramine = {
    .name = "gramine",
    .if_absent = "this process does not run under gramine-sgx",
    .ambient = true,
    .open = open_gramine,
    .close = close_gramine,
    .evidence = gramine_evidence,
    .seal_key = gramine_seal_key,
    .measured = gramine_measured,
};

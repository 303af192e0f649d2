#include "daemons/simd/fx_vendors.h"

pl_err pl_fx_chain_init(struct pl_fx_world *w, struct pl_fx_chain *out, const char *ca_name,
                        const char *leaf_name)
{
    PL_TRY(pl_fx_key(w, &out->ca_key));
    PL_TRY(w->random(out->seed, sizeof(out->seed)));
    PL_TRY(pl_p384_spki(w->c, out->spki, out->seed));
    out->ca = w->ca;
    out->ca.subject = ca_name;
    out->ca.key = &out->ca_key;
    out->ca.serial[PL_FX_SERIAL_BYTES - 2] = 1;
    out->leaf = w->pck;
    out->leaf.subject = leaf_name;
    out->leaf.issuer = ca_name;
    out->leaf.signer = &out->ca_key;
    out->leaf.platform = NULL;
    out->leaf.spki = PL_ARR(out->spki);
    return PL_OK;
}

pl_err pl_fx_chain_certify(struct pl_fx_world *w, struct pl_fx_chain *chain)
{
    PL_TRY(pl_fx_der(w, &chain->ca_der, &chain->ca));
    return pl_fx_der(w, &chain->leaf_der, &chain->leaf);
}

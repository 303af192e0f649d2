#include "vault/ops/parcel.h"

void pl_code_parcel(struct coder *k, struct parcel *p)
{
    uint8_t first = (p->stamp.n ? 2 : 1) | (p->has_fresh_version ? PARCEL_FRESH : 0);
    pl_code_u8(k, &first);
    const unsigned version = first & ~(unsigned)PARCEL_FRESH;
    p->has_fresh_version = first & PARCEL_FRESH;
    pl_code_need(k, version == 1 || version == 2);
    if (version == 2) {
        pl_code_vec(k, &p->stamp, PL_STAMP_BYTES);
        pl_code_vec(k, &p->secret, PARCEL_SECRET_BYTES);
        pl_code_need(k, p->stamp.n == PL_STAMP_BYTES && p->secret.n == PARCEL_SECRET_BYTES);
    }
    pl_code_bytes(k, p->id, sizeof(p->id));
    pl_code_bytes(k, p->handle, sizeof(p->handle));
    pl_code_birth(k, &p->birth);
    pl_code_interval(k, &p->created);
    pl_code_flag(k, &p->frozen);
    pl_code_annex(k, &p->copies, &p->uses);
}

void pl_code_parcel_version(struct coder *k, struct parcel_version *v)
{
    pl_code_u32(k, &v->number);
    pl_code_i64(k, &v->created_s);
    pl_code_bytes(k, v->seed, sizeof(v->seed));
    pl_code_vec(k, &v->material, PARCEL_BYTES);
}

void pl_parcel_bind(struct parcel_binding *out, const uint8_t target[static 32],
                    const uint8_t policy_sha256[static 32])
{
    struct pl_wr info = pl_wr_fixed(out->info, sizeof(out->info));
    pl_wr_str(&info, "pleiad parcel 1");
    pl_wr_bytes(&info, pl_span(target, 32));
    out->hpke = (struct pl_hpke_binding){PL_ARR(out->info), pl_span(policy_sha256, 32)};
}

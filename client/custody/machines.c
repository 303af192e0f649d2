/* Two shares on one machine count as one, so a hand-over must not put them there. */
#include "client/custody/hand_over.h"
#include "client/hsm/round.h"

#include <string.h>

static pl_err probe(struct pl_machine *out, struct pl_hsm *hsm, const struct pl_place *place)
{
    struct pl_claims claims;
    struct pl_round r PL_CLEANUP(pl_round_free) = {
        .replica = &(struct pl_replica){.place = *place}, .vaults = 1, .claims = &claims};
    PL_TRY(pl_round_run(&r, hsm));
    PL_TRY(r.answer[0]->error);
    out->id_n = claims.platform_id_n;
    memcpy(out->id, claims.platform_id, claims.platform_id_n);
    return PL_OK;
}

/* Each vault is asked once for all keys. */
static struct pl_machine machine_of(struct pl_mover *mover, const struct pl_place *place)
{
    struct pl_machine found = {0};
    for (size_t i = 0; i < mover->machines; i++)
        if (memcmp(mover->machine[i].vault_id, place->vault_id, PL_ID_BYTES) == 0)
            return mover->machine[i];
    memcpy(found.vault_id, place->vault_id, PL_ID_BYTES);
    found.error = probe(&found, mover->hsm, place);
    if (mover->machines < sizeof(mover->machine) / sizeof(*mover->machine))
        mover->machine[mover->machines++] = found;
    return found;
}

static pl_err explain(pl_err e, const struct pl_place *place, const char *what)
{
    char id[2 * 4 + 1];
    pl_hex(id, pl_span(place->vault_id, 4));
    return pl_hsm_explain(e, "vault %s %s%s", id, place->endpoint, what);
}

/* An operator could hide a second share by stopping its vault, so silence is refused by default. */
static pl_err check(const struct pl_move *m)
{
    struct pl_mover *mover = m->mover;
    const struct pl_machine target = machine_of(mover, mover->target);
    PL_TRY(explain(target.error, mover->target, ""));
    for (size_t i = 0; i < m->stored.d.m.vaults.n; i++) {
        const struct pl_api_descriptor_vault *v = &m->stored.d.m.vaults.v[i];
        const struct pl_place place =
            pl_newest_place(pl_stored_place(&m->stored, mover->hsm->anchor, i), mover->hsm->place,
                            mover->hsm->places);
        if (v == m->transfer.source)
            continue;
        const struct pl_machine other = machine_of(mover, &place);
        if (other.error != PL_OK && mover->o.allow_unreachable)
            continue;
        PL_TRY(explain(other.error, &place,
                       " holds another share, and may be on the target's machine; start it, "
                       "reshare without it, or give --allow-unreachable"));
        if (other.id_n == target.id_n && memcmp(other.id, target.id, target.id_n) == 0)
            return explain(PL_FAIL(PLATFORM_TWICE), &place,
                           " holds another share on the target's machine");
    }
    return PL_OK;
}

pl_err pl_move_check_machines(const struct pl_move *m)
{
    if (m->stored.d.type != PL_KEY_RAW_SHARE)
        return PL_OK;
    return check(m);
}

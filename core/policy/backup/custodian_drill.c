/* A custodian's statement that they can still open their parts: see policy/backup/unlock.h. */
#include "attest/carrier.h"
#include "policy/backup/unlock.h"

#include <string.h>

static size_t find_signer(const struct pl_roster *roster, const struct pl_pub *signer)
{
    size_t i = 0;
    while (i < roster->m.custodians.n &&
           (signer->type != PL_PUB_ED25519 ||
            memcmp(roster->m.custodians.v[i].signing_key, signer->raw, 32) != 0))
        i++;
    return i;
}

static bool lists(struct pl_spans ids, const uint8_t id[static 32])
{
    for (size_t i = 0; i < ids.n; i++)
        if (pl_span_eq(ids.v[i], pl_span(id, 32)))
            return true;
    return false;
}

pl_err pl_drills_add(struct pl_drills *drills, struct pl_crypto *c, const struct pl_roster *roster,
                     struct pl_span envelope, int64_t latest_s)
{
    alignas(max_align_t) uint8_t memory[8192];
    struct pl_arena scratch = pl_arena(memory, sizeof(memory));
    struct pl_api_in in = {.scratch = &scratch};
    struct pl_api_custodian_drill m;
    struct pl_pub signer;
    PL_REQUIRE(roster && pl_signed_read(c, &in.body, &signer, PL_DRILL_TYP, envelope) == PL_OK &&
                   pl_api_read_custodian_drill(&m, &in) == PL_OK,
               CUSTODIAN_DRILL);
    const size_t who = find_signer(roster, &signer);
    PL_REQUIRE(who < roster->m.custodians.n && m.date <= latest_s &&
                   memcmp(m.team, roster->team, sizeof(m.team)) == 0,
               CUSTODIAN_DRILL);
    struct pl_drill_of next = {.envelope = envelope, .date_s = m.date}, *kept = &drills->of[who];
    for (size_t i = 0; i < roster->m.vaults.n; i++)
        next.vaults += lists(m.vaults, roster->m.vaults.v[i].vault_id);
    if (next.date_s > kept->date_s || (next.date_s == kept->date_s && next.vaults > kept->vaults))
        *kept = next;
    return PL_OK;
}

void pl_drills_merge(struct pl_drills *drills, struct pl_crypto *c, const struct pl_roster *roster,
                     struct pl_span list, int64_t latest_s)
{
    alignas(max_align_t) uint8_t memory[1024];
    struct pl_arena scratch = pl_arena(memory, sizeof(memory));
    struct pl_api_custodian_drills m;
    if (pl_api_read_custodian_drills(&m, &(struct pl_api_in){.body = list, .scratch = &scratch}) !=
        PL_OK)
        return;
    for (size_t i = 0; i < m.drills.n; i++)
        (void)!pl_drills_add(drills, c, roster, m.drills.v[i], latest_s);
}

pl_err pl_drills_write(struct pl_wr *out, const struct pl_drills *drills)
{
    struct pl_span envelope[PL_PARTS_HOLDERS];
    struct pl_api_custodian_drills m = {.drills = {envelope, 0}};
    for (size_t i = 0; i < PL_PARTS_HOLDERS; i++)
        if (drills->of[i].envelope.n)
            envelope[m.drills.n++] = drills->of[i].envelope;
    return pl_api_write_custodian_drills(out, &m);
}

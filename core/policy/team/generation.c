#include "policy/team/generation.h"

#include <string.h>

void pl_chain_bases(uint8_t out[static PL_GENERATION_BASES][32], const struct pl_chain *chain)
{
    size_t n = 0;
    memset(out, 0, PL_GENERATION_BASES * sizeof(*out));
    for (size_t i = chain->n; i-- > 0 && n < PL_GENERATION_BASES;)
        if (n == 0 || memcmp(out[n - 1], chain->roster[i]->basis, sizeof(*out)) != 0)
            memcpy(out[n++], chain->roster[i]->basis, sizeof(*out));
}

pl_err pl_roster_accepts_generation(const struct pl_roster *r, const struct pl_claims *claims)
{
    if (!pl_roster_has_annex(r))
        return PL_OK;
    PL_REQUIRE(claims->has_pleiad && claims->pleiad.generation.number, GENERATION_STALE);
    for (size_t i = 0; i < PL_GENERATION_BASES; i++)
        if (memcmp(claims->pleiad.generation.basis[i], r->basis, sizeof(r->basis)) == 0)
            return PL_OK;
    return PL_FAIL(GENERATION_STALE);
}

bool pl_roster_accepts_config(const struct pl_roster *r, const uint8_t root[static 32])
{
    bool accepted = r->m.has_config && memcmp(r->m.config, root, sizeof(r->m.config)) == 0;
    for (size_t i = 0; i < r->m.vault_profiles.n; i++)
        for (size_t j = 0; j < r->build[i].config_roots; j++)
            accepted |= memcmp(r->build[i].config_root[j], root, sizeof(r->m.config)) == 0;
    return accepted;
}

pl_err pl_roster_accepts_witness(const struct pl_roster *r, const struct pl_claims *claims,
                                 struct pl_interval now)
{
    struct pl_claims configured = *claims;
    pl_err result = PL_FAIL(TRANSFER_PROFILE);
    for (size_t i = 0; claims->has_pleiad && i < r->m.vault_profiles.n; i++) {
        if (r->build[i].config_roots)
            memcpy(configured.pleiad.config_root, r->build[i].config_root[0], sizeof(r->m.config));
        const pl_err e = pl_profile_match(&configured, &r->build[i], now);
        if (e == PL_OK)
            return PL_OK;
        result = pl_err_class(e) == PL_C_AGAIN ? e : result;
    }
    return result;
}

pl_err pl_offer_digest(struct pl_crypto *c, uint8_t out[static 32], struct pl_span key,
                       int64_t not_after_s)
{
    uint8_t time[8];
    struct pl_wr w = pl_wr_fixed(time, sizeof(time));
    pl_wr_be64(&w, (uint64_t)not_after_s);
    const struct pl_span parts[] = {PL_LIT("pleiad offered key 1"), pl_wr_span(&w), key};
    return pl_sha256(c, out, parts, 3);
}

pl_err pl_generation_check_offer(struct pl_crypto *c, const struct pl_claims *claims,
                                 const struct pl_api_import_key *offer)
{
    const struct pl_span keys[] = {PL_ARR(offer->public_key), offer->hybrid_key};
    uint8_t digest[32];
    for (size_t i = 0; i < (offer->has_hybrid_key ? 2u : 1u); i++) {
        PL_TRY(pl_offer_digest(c, digest, keys[i], offer->not_after));
        PL_REQUIRE(memcmp(digest, claims->pleiad.generation.offer[i], sizeof(digest)) == 0,
                   GENERATION_STALE);
    }
    return PL_OK;
}

/* Which vaults can be opened without their seal, and for whom: see policy/backup/unlock.h. */
#include "policy/backup/unlock.h"
#include "attest/ratls.h"
#include "policy/internal.h"
#include "policy/rights.h"
#include "policy/say.h"

#include <stdlib.h>
#include <string.h>

static const uint8_t unlock_mark[8] = {'U', 'N', 'L', 'O', 'C', 'K', '0', '1'};

bool pl_operator_unlocks(const uint8_t operator_id[static 32])
{
    return memcmp(operator_id + 32 - sizeof(unlock_mark), unlock_mark, sizeof(unlock_mark)) == 0;
}

pl_err pl_unlock_operator(struct pl_crypto *c, uint8_t out[static 32],
                          const uint8_t team_operator[static 32])
{
    const struct pl_span text[] = {PL_LIT("pleiad unlock 1"), pl_span(team_operator, 32)};
    PL_TRY(pl_sha256(c, out, text, 2));
    memcpy(out + 32 - sizeof(unlock_mark), unlock_mark, sizeof(unlock_mark));
    return PL_OK;
}

bool pl_team_unlocks(struct pl_crypto *c, const uint8_t team[static 32],
                     const uint8_t operator_id[static 32])
{
    uint8_t sealed[32], unlockable[32];
    return pl_team_operator(c, sealed, team) == PL_OK &&
           pl_unlock_operator(c, unlockable, sealed) == PL_OK &&
           memcmp(unlockable, operator_id, 32) == 0;
}

/* Whether the team needs nobody else to hand the key over. */
static bool team_can_move(const struct pl_policy *p, const uint8_t team[static 32])
{
    const struct guard movers = pl_guard_of(p, PL_GUARD_TRANSFER);
    unsigned owners = 0, others = 0;
    for (unsigned i = 0; i < p->principals; i++) {
        const struct pl_principal *pr = &p->principal[i];
        if ((movers.by >> i & 1) && pl_is_of_team(pr) && memcmp(pr->spki_sha256, team, 32) == 0)
            ++*(pr->group == PL_GROUP_OWNER ? &owners : &others);
    }
    return (others > 0 || owners >= p->owner_quorum) && movers.approvals.at_least == 0 &&
           !(pl_policy_never(p) & PL_OP_BIT(PL_OP_HAND_OVER));
}

bool pl_policy_accepts_unlock(const struct pl_policy *p, const uint8_t team[static 32])
{
    bool names_builds = false;
    for (const struct profile *one = p->vault_profile; one < p->vault_profile + p->vault_profiles;
         one++)
        names_builds |= one->of_team && memcmp(p->packed + one->packed_at, team, 32) == 0;
    return (p->life.has_unlock && memcmp(p->life.unlock, team, 32) == 0) ||
           (names_builds && team_can_move(p, team));
}

static bool accepts_operator(struct pl_crypto *c, const struct pl_policy *p,
                             const uint8_t team[static 32], const uint8_t operator_id[static 32])
{
    return pl_policy_accepts_unlock(p, team) && pl_team_unlocks(c, team, operator_id);
}

pl_err pl_policy_check_unlock(struct pl_crypto *c, const struct pl_policy *p,
                              const struct pl_claims *vault)
{
    const uint8_t *operator_id = vault->pleiad.unlock;
    bool accepts = pl_span_zero(pl_span(operator_id, 32)) ||
                   (p->life.has_unlock && accepts_operator(c, p, p->life.unlock, operator_id));
    for (const struct profile *one = p->vault_profile;
         !accepts && one < p->vault_profile + p->vault_profiles; one++)
        accepts = one->of_team && accepts_operator(c, p, p->packed + one->packed_at, operator_id);
    PL_REQUIRE(accepts, UNLOCK_POLICY);
    return PL_OK;
}

uint32_t pl_unlock_guards(const struct pl_policy *was, const struct pl_policy *is)
{
    const bool gains = is->life.has_unlock && !pl_policy_accepts_unlock(was, is->life.unlock);
    return (uint32_t)gains << PL_GUARD_VAULT_PROFILES;
}

struct pl_clause pl_unlock_clause(const struct pl_lifecycle *life)
{
    struct pl_clause clause = {""};
    char team[65];
    pl_hex(team, PL_ARR(life->unlock));
    if (life->has_unlock)
        pl_say_text(clause.text, sizeof(clause.text),
                    "; the team %s may open its vaults with a new build", team);
    return clause;
}

unsigned pl_peer_quorum(size_t vaults)
{
    const unsigned majority = (unsigned)(vaults > PL_PARTS_PEERS ? PL_PARTS_PEERS : vaults) / 2 + 1;
    return majority < 2 ? 2 : majority;
}

pl_err pl_machine_digest(struct pl_crypto *c, uint8_t out[static 32],
                         const struct pl_claims *claims)
{
    const struct pl_span text[] = {PL_LIT("pleiad machine 1"),
                                   pl_span(claims->name, strlen(claims->name) + 1),
                                   pl_span(claims->platform_id, claims->platform_id_n)};
    return pl_sha256(c, out, text, 3);
}

static pl_err derive_pair(struct pl_hpke_private *priv, struct pl_hpke_public *pub,
                          struct pl_crypto *c, enum pl_hpke_kem kem, const uint8_t *seed)
{
    uint8_t own[PL_HPKE_SEED_BYTES];
    pl_err e = pl_hkdf(c, own, sizeof(own), pl_span(seed, 32), (struct pl_span){0},
                       kem == PL_HPKE_HYBRID ? PL_LIT("pleiad holder hybrid key 1")
                                             : PL_LIT("pleiad holder key 1"));
    if (e == PL_OK)
        e = pl_hpke_keypair(c, priv, pub, kem, own);
    pl_wipe(own, sizeof(own));
    return e;
}

pl_err pl_custodian_keys(struct pl_holder_keys *out, struct pl_crypto *c,
                         const uint8_t seed[static 32])
{
    *out = (struct pl_holder_keys){.has_hybrid = pl_has_post_quantum(c),
                                   .hybrid.kem = PL_HPKE_HYBRID,
                                   .signing.type = PL_PUB_ED25519};
    PL_TRY(derive_pair(&out->x25519, &out->x25519_public, c, PL_HPKE_X25519, seed));
    if (out->has_hybrid)
        PL_TRY(derive_pair(&out->hybrid, &out->hybrid_public, c, PL_HPKE_HYBRID, seed));
    PL_TRY(pl_hkdf(c, out->signing.raw, PL_ED25519_SEED_BYTES, pl_span(seed, 32),
                   (struct pl_span){0}, PL_LIT("pleiad holder signing key 1")));
    return pl_priv_public(c, &out->signing_public, &out->signing);
}

/* The evidence names the certificate's key, and that key signs the one-time key. */
static pl_err read_key(struct pl_hpke_public *out, struct pl_crypto *c, const struct pl_ratls *cert,
                       struct pl_api_in *in)
{
    uint8_t spki[PL_SPKI_MAX];
    struct pl_api_unlock_key m;
    struct pl_pub signer;
    PL_TRY(pl_signed_read(c, &in->body, &signer, PL_UNLOCK_KEY_TYP, in->body));
    PL_REQUIRE(pl_span_eq(cert->spki, pl_span(spki, pl_pub_to_spki(spki, &signer))), SIGNATURE);
    PL_TRY(pl_api_read_unlock_key(&m, in));
    pl_hpke_choose(c, out, m.public_key, m.hybrid_key);
    return PL_OK;
}

static pl_err read_request(struct pl_unlock_request *out, const struct pl_verifier *v,
                           struct pl_api_in *in)
{
    struct pl_api_unlock_request m;
    struct pl_ratls cert;
    PL_REQUIRE(pl_api_read_unlock_request(&m, in) == PL_OK, UNLOCK_REQUEST);
    PL_TRY(pl_parts_load(&out->parts, v->crypto, m.parts));
    PL_TRY(pl_ratls_parse(v->crypto, &cert, m.certificate, PL_RATLS_CHANNEL));
    PL_TRY(pl_ratls_verify(v, &out->claims, &cert));
    in->body = m.key;
    PL_REQUIRE(read_key(&out->key, v->crypto, &cert, in) == PL_OK, UNLOCK_REQUEST);
    const struct pl_pleiad_claims *said = &out->claims.pleiad;
    const struct pl_api_root_parts *parts = &out->parts.m;
    PL_REQUIRE(parts->has_machine && out->claims.has_pleiad && said->epoch == 0 &&
                   memcmp(said->vault_id, parts->vault_id, 32) == 0 &&
                   memcmp(said->config_root, parts->config_root, 32) == 0,
               UNLOCK_REQUEST);
    return PL_OK;
}

pl_err pl_unlock_request_read(struct pl_unlock_request *out, const struct pl_verifier *v,
                              struct pl_span text)
{
    const size_t size = pl_api_scratch(PL_API_unlock_request) + pl_api_scratch(PL_API_unlock_key);
    void *memory = malloc(size);
    struct pl_arena scratch = pl_arena(memory, size);
    out->parts = (struct pl_parts){0};
    PL_REQUIRE(memory, NO_MEMORY);
    const pl_err e = read_request(out, v, &(struct pl_api_in){.body = text, .scratch = &scratch});
    free(memory);
    return e;
}

pl_err pl_unlock_check(struct pl_crypto *c, const struct pl_unlock_request *request,
                       const struct pl_roster *roster, struct pl_interval now)
{
    const struct pl_api_root_parts *parts = &request->parts.m;
    uint8_t machine[32];
    PL_REQUIRE(roster && memcmp(parts->team, roster->team, 32) == 0, ROSTER_TEAM);
    PL_REQUIRE(pl_roster_vault(roster, parts->vault_id), UNLOCK_UNLISTED);
    PL_TRY(pl_machine_digest(c, machine, &request->claims));
    PL_REQUIRE(memcmp(machine, parts->machine, sizeof(machine)) == 0, UNLOCK_MACHINE);
    const pl_err e = pl_roster_accepts_vault(roster, &request->claims, now);
    PL_REQUIRE(pl_err_code(e) != PL_E_TRANSFER_PROFILE, UNLOCK_BUILD);
    return e;
}

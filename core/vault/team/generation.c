#include "vault/team/generation.h"
#include "policy/backup/unlock.h"
#include "vault/internal.h"
#include "vault/team/lines.h"

#include <string.h>

enum { SLOTS = 2 * PL_GENERATIONS_KEPT };

static const char link_label[] = "pleiad generation link 1";

/* ---- Signatures ------------------------------------------------------------------------------ */

static pl_err digest_of(struct pl_crypto *c, uint8_t out[static 32], const char *label,
                        struct pl_span text)
{
    const struct pl_span parts[] = {pl_span(label, strlen(label) + 1), text};
    return pl_sha256(c, out, parts, 2);
}

pl_err pl_generation_sign(struct pl_crypto *c, uint8_t out[static PL_GENERATION_SIGNATURE_BYTES],
                          const struct pl_own_generation *g, const char *label, struct pl_span text)
{
    uint8_t digest[32];
    PL_TRY(digest_of(c, digest, label, text));
    return pl_priv_sign(c, out, &g->key, PL_ARR(digest));
}

pl_err pl_generation_verify(struct pl_crypto *c, const uint8_t key[static PL_P256_PUB_BYTES],
                            const char *label, struct pl_span text,
                            const uint8_t signature[static PL_GENERATION_SIGNATURE_BYTES])
{
    struct pl_pub pub = {.type = PL_PUB_P256};
    uint8_t digest[32];
    memcpy(pub.raw, key, sizeof(pub.raw));
    PL_TRY(digest_of(c, digest, label, text));
    PL_REQUIRE(pl_pub_verify(c, &pub, PL_ARR(digest), signature) == PL_OK, SIGNATURE);
    return PL_OK;
}

/* ---- The lineage ----------------------------------------------------------------------------- */

static pl_err derive(struct pl_lineage *l, struct pl_crypto *c, uint64_t number,
                     const uint8_t secret[static PL_ROOT_KEY_BYTES])
{
    struct pl_own_generation *g = &l->slot[number % SLOTS];
    const struct pl_own_generation *before = &l->slot[(number - 1) % SLOTS];
    uint8_t seed[PL_P256_SEED_BYTES];
    *g = (struct pl_own_generation){.key.type = PL_PUB_P256, .claim.number = number};
    memcpy(g->secret, secret, sizeof(g->secret));
    pl_err e = pl_hkdf(c, seed, sizeof(seed), PL_ARR(g->secret), pl_span(NULL, 0),
                       PL_LIT("pleiad generation key 1"));
    if (e == PL_OK)
        e = pl_p256_make(c, g->key.raw, g->claim.key, seed);
    pl_wipe(seed, sizeof(seed));
    if (e != PL_OK || !before->claim.number)
        return e;
    return pl_generation_sign(c, g->link, before, link_label, PL_ARR(g->claim.key));
}

pl_err pl_lineage_follow(struct pl_lineage *l, struct pl_crypto *c,
                         const struct pl_vault_root *root, const struct pl_chain *chain)
{
    const struct pl_root_generation *stored = &root->generation;
    struct pl_own_generation *g = &l->slot[stored->number % SLOTS];
    PL_ASSERT(stored->number > l->newest && (stored->flags & PL_GENERATION_OWN));
    for (uint64_t age = PL_GENERATIONS_KEPT; age-- > 0;)
        if (age < stored->number - l->newest)
            PL_TRY(derive(l, c, stored->number - age, stored->secret[age]));
    g->accepted = (stored->flags & PL_GENERATION_ACCEPTED) != 0;
    g->claim.original = root->lives != PL_LIVES_REOPENED;
    pl_chain_bases(g->claim.basis, chain);
    l->newest = stored->number;
    return PL_OK;
}

const struct pl_own_generation *pl_generation_newest(const struct pl_vault_keys *keys)
{
    const uint64_t number = keys->lineage ? keys->lineage->newest : 0;
    return number ? &keys->lineage->slot[number % SLOTS] : NULL;
}

const struct pl_own_generation *pl_generation_before(const struct pl_vault_keys *keys,
                                                     const struct pl_own_generation *g)
{
    const uint64_t number = g->claim.number - 1;
    const bool kept = number > 0 && keys->lineage->newest - number < PL_GENERATIONS_KEPT;
    return kept ? &keys->lineage->slot[number % SLOTS] : NULL;
}

struct pl_span pl_generation_secret(const struct pl_vault_keys *keys,
                                    const struct pl_own_generation *g)
{
    return g ? PL_ARR(g->secret) : PL_ARR(keys->record);
}

pl_err pl_vault_end_generation(struct pl_vault *v, const struct pl_log *log, struct pl_interval now)
{
    return pl_vault_write(v, log, &(struct change){.kind = PL_ENTRY_RESEALED, .now = now});
}

void pl_generation_links(struct pl_wr *out, const struct pl_vault_keys *keys,
                         const struct pl_own_generation *g)
{
    for (const struct pl_own_generation *before; (before = pl_generation_before(keys, g));
         g = before) {
        pl_wr_bytes(out, PL_ARR(before->claim.key));
        pl_wr_bytes(out, PL_ARR(g->link));
    }
}

bool pl_generation_descends(struct pl_crypto *c, const uint8_t earlier[static PL_P256_PUB_BYTES],
                            const uint8_t later[static PL_P256_PUB_BYTES], struct pl_span links)
{
    struct pl_span key = pl_span(later, PL_P256_PUB_BYTES);
    for (struct pl_rd in = pl_rd(links); memcmp(key.p, earlier, key.n) != 0;) {
        const struct pl_span before = pl_rd_bytes(&in, PL_P256_PUB_BYTES);
        const struct pl_span signature = pl_rd_bytes(&in, PL_GENERATION_SIGNATURE_BYTES);
        if (in.bad || pl_generation_verify(c, before.p, link_label, key, signature.p) != PL_OK)
            return false;
        key = before;
    }
    return true;
}

/* ---- Other vaults ---------------------------------------------------------------------------- */

pl_err pl_generation_check_target(const struct pl_env *env, const struct pl_roster *roster,
                                  const struct pl_claims *claims,
                                  const struct pl_api_import_key *offer)
{
    const struct pl_pleiad_claims *target = &claims->pleiad;
    struct pl_vault_line line;
    if (!pl_roster_has_annex(roster) ||
        !(pl_roster_vault(roster, target->vault_id) ||
          pl_team_unlocks(env->crypto, roster->team, target->unlock)))
        return PL_OK;
    PL_TRY(pl_roster_accepts_generation(roster, claims));
    PL_TRY(pl_generation_check_offer(env->crypto, claims, offer));
    PL_REQUIRE(env->vault_line, GENERATION_AWAITED);
    env->vault_line(env->vault_claims_arg, &line, target->vault_id);
    PL_REQUIRE(line.known || target->generation.original, GENERATION_ORIGIN);
    PL_REQUIRE(!line.followed || (line.verified &&
                                  memcmp(line.key, target->generation.key, sizeof(line.key)) == 0),
               GENERATION_AWAITED);
    return PL_OK;
}

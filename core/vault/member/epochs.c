/* The versions that a member derives from an epoch. A version can be used once k members have added
 * it. A member that has voted for a ceremony adds none, and one that has added a version since the
 * terms were made does not vote for a new epoch. The dealers of a reshare keep such versions, and
 * the other members then lag. */
#include "threshold/derive.h"
#include "threshold/terms.h"
#include "vault/member/member.h"

#include <string.h>

size_t pl_epoch_secret_bytes(enum pl_key_type type, unsigned k, unsigned n, unsigned present)
{
    if (type == PL_KEY_P256)
        return pl_ecdsa_secret_bytes(present);
    if (pl_type_has_shares(type))
        return PL_SCALAR_BYTES;
    return (size_t)pl_subkeys_held(k, n) * SUBKEY_SEED_BYTES;
}

pl_err pl_member_epoch(struct key_version *out, const struct record *r, const struct member *m,
                       uint32_t epoch)
{
    return pl_version_find(out, pl_span(r->sealed, r->sealed_n),
                           pl_membership_range(&m->of, epoch).first);
}

pl_err pl_member_seal_derived(struct pl_turn *t, const struct pl_env *env,
                              const struct pl_membership *m, struct key_version v)
{
    uint8_t seed[VERSION_SEED_BYTES] = {0};
    struct pl_wr w = pl_wr_fixed(seed, sizeof(seed));
    struct pl_threshold_key sharing;
    struct pl_point key = {{0}};
    pl_wr_be32(&w, v.number);
    if (!m->encrypts) {
        pl_threshold_key_load(&sharing, m->n, v.pub);
        pl_derive_public_key(&key, sharing.commitment, (struct pl_derivation){m->origin, v.number});
    }
    v.seed = seed;
    v.pub = pl_span(key.bytes, m->encrypts ? 0 : sizeof(key.bytes));
    return pl_seal_version(t, env, &v, PL_LIT(""));
}

pl_err pl_member_advance(struct pl_turn *t, const struct pl_env *env)
{
    struct member m;
    struct key_version v;
    PL_TRY(pl_member_read(&m, t->record));
    PL_REQUIRE(m.number, NOT_A_MEMBER);
    PL_REQUIRE(!m.voted, RESHARE_UNFINISHED);
    /* A caller that names no number takes the key for a whole one, and would rotate one member. */
    PL_REQUIRE(t->next_version && pl_membership_derives(&m.of, m.of.epochs), KEY_THRESHOLD);
    PL_REQUIRE(!t->has_seed, USE_MEMBER);
    PL_REQUIRE(t->next_version == t->record->birth.typed.versions + 1, ROTATE_VERSION);
    PL_REQUIRE(t->next_version <= PL_LIMIT_THRESHOLD_VERSIONS, THRESHOLD_VERSIONS);
    PL_TRY(pl_member_epoch(&v, t->record, &m, m.of.epochs));
    v.number = t->change.use.version = t->next_version;
    v.created_s = env->now.earliest_s > v.created_s ? env->now.earliest_s : v.created_s;
    PL_TRY(pl_member_seal_derived(t, env, &m.of, v));
    PL_REQUIRE(t->record->sealed_n + t->sealed.n <= SEALED_MAX, THRESHOLD_VERSIONS);
    return pl_seal_done(t, env);
}

/* The version's commitments follow its share in u->secret. */
static pl_err derive_sharing(struct use_run *u, struct pl_derivation d)
{
    struct pl_scalar *share = (void *)u->secret;
    struct pl_point *commitments = (void *)(share + 1);
    struct key_version v;
    PL_TRY(pl_version_find(&v, pl_span(u->record->sealed, u->record->sealed_n), d.version));
    PL_REQUIRE(u->held.n == sizeof(*share) && v.pub.n == sizeof(*commitments) &&
                   u->held.n + u->pub.n <= MEMBER_SECRET_ROOM,
               THRESHOLD_SHARE);
    memcpy(commitments, u->pub.p, u->pub.n);
    pl_derive_share(share, commitments, d);
    memcpy(commitments, v.pub.p, v.pub.n);
    u->pub = pl_span(commitments, u->pub.n);
    return PL_OK;
}

pl_err pl_member_load(struct use_run *u, const struct member *m, uint32_t epoch, uint32_t version)
{
    const struct version_seal at = {u->env->crypto, u->env->keys, u->record->handle};
    const struct pl_derivation d = {m->of.origin, version};
    struct key_version v;
    PL_TRY(pl_member_epoch(&v, u->record, m, epoch));
    u->held = pl_span(u->secret, pl_version_secret_bytes(&v));
    u->pub = v.pub;
    PL_REQUIRE(u->held.n <= MEMBER_SECRET_ROOM, BUG);
    PL_TRY(pl_version_open(u->secret, &at, &v));
    if (version == v.number)
        return PL_OK;
    PL_REQUIRE(pl_membership_derives(&m->of, epoch), KEY_VERSION);
    if (!m->of.encrypts)
        return derive_sharing(u, d);
    for (size_t i = 0; i < u->held.n; i += SUBKEY_SEED_BYTES)
        PL_TRY(pl_derive_seed(u->env->crypto, u->secret + i, d));
    return PL_OK;
}

#include "threshold/agree.h"
#include "threshold/internal.h"

#include <string.h>

/* One member's part, and the values of its proof. Secret. */
struct proof {
    const struct pl_threshold_key *key;
    unsigned member;
    const struct pl_point *peer;   /* Q */
    struct pl_point product;       /* Z */
    struct pl_point commitment[2]; /* rG and rQ */
    struct pl_scalar challenge, response;
};

static void wipe_proof(struct proof *p) { pl_wipe(p, sizeof(*p)); }
static void wipe_point(struct pl_point *p) { pl_wipe(p, sizeof(*p)); }

/* Hashes label || T || first || second. */
static void hash_statement(struct pl_scalar *out, struct pl_span label, const struct proof *p,
                           struct pl_span first, struct pl_span second)
{
    uint8_t prover[PL_THRESHOLD_KEY_MAX + 1];
    struct pl_wr w = pl_wr_fixed(prover, sizeof(prover));
    pl_threshold_key_write(&w, p->key);
    pl_wr_u8(&w, (uint8_t)p->member);
    pl_scalar_hash(out, PL_PARTS(label, pl_wr_span(&w), PL_ARR(p->peer->bytes),
                                 PL_ARR(p->product.bytes), first, second));
}

static void derive_challenge(struct pl_scalar *out, const struct proof *p)
{
    hash_statement(out, PL_LIT("pleiad agree 1"), p, PL_ARR(p->commitment[0].bytes),
                   PL_ARR(p->commitment[1].bytes));
}

void pl_agree_part(uint8_t out[static PL_AGREE_PART_BYTES], const struct pl_threshold_key *key,
                   const struct pl_threshold_share *share, const struct pl_point *peer,
                   const uint8_t entropy[static PL_THRESHOLD_ENTROPY_BYTES])
{
    PL_CLEAR_STACK_ON_RETURN;
    struct proof p PL_CLEANUP(wipe_proof) = {.key = key, .member = share->member, .peer = peer};
    PL_SECRET_SCALAR(nonce);
    pl_point_mul(&p.product, &share->secret, peer);
    /* Even if the entropy repeats, one nonce never answers two challenges. */
    hash_statement(&nonce, PL_LIT("pleiad agree nonce 1"), &p, PL_ARR(share->secret.bytes),
                   pl_span(entropy, PL_THRESHOLD_ENTROPY_BYTES));
    pl_point_base(&p.commitment[0], &nonce);
    pl_point_mul(&p.commitment[1], &nonce, peer);
    derive_challenge(&p.challenge, &p);
    pl_scalar_mul(&p.response, &p.challenge, &share->secret);
    pl_scalar_sub(&p.response, &nonce, &p.response);
    memcpy(out, p.product.bytes, PL_POINT_BYTES);
    memcpy(out + PL_POINT_BYTES, p.challenge.bytes, PL_SCALAR_BYTES);
    memcpy(out + PL_POINT_BYTES + PL_SCALAR_BYTES, p.response.bytes, PL_SCALAR_BYTES);
}

static bool read_part(struct proof *p, struct pl_span part)
{
    return part.n == PL_AGREE_PART_BYTES && pl_point_read(&p->product, part.p) == PL_OK &&
           pl_scalar_read(&p->challenge, part.p + PL_POINT_BYTES) == PL_OK &&
           pl_scalar_read(&p->response, part.p + PL_POINT_BYTES + PL_SCALAR_BYTES) == PL_OK;
}

static void add_multiple(struct pl_point *sum, const struct pl_scalar *s, const struct pl_point *p)
{
    struct pl_point term PL_CLEANUP(wipe_point);
    pl_point_mul(&term, s, p);
    pl_point_add(sum, sum, &term);
}

static bool proof_verifies(struct proof *p)
{
    struct pl_point verification_share;
    PL_SECRET_SCALAR(expected);
    pl_verification_share(&verification_share, p->key, p->member);
    pl_point_base(&p->commitment[0], &p->response);
    add_multiple(&p->commitment[0], &p->challenge, &verification_share);
    pl_point_mul(&p->commitment[1], &p->response, p->peer);
    add_multiple(&p->commitment[1], &p->challenge, &p->product);
    derive_challenge(&expected, p);
    return pl_ct_eq(expected.bytes, p->challenge.bytes, PL_SCALAR_BYTES);
}

pl_err pl_agree_combine(uint8_t out[static PL_X25519_BYTES], pl_member_set *faulty,
                        const struct pl_threshold_key *key, const struct pl_point *peer,
                        const struct pl_agree_parts *parts)
{
    PL_CLEAR_STACK_ON_RETURN;
    struct pl_point sum PL_CLEANUP(wipe_point) = PL_POINT_IDENTITY;
    *faulty = 0;
    pl_wipe(out, PL_X25519_BYTES);
    PL_REQUIRE(!(parts->members & ~pl_members_all(key->n)), THRESHOLD_FEW);
    PL_REQUIRE(pl_members_count(parts->members) >= key->k, THRESHOLD_FEW);
    PL_EACH_MEMBER(i, parts->members) {
        struct proof p PL_CLEANUP(wipe_proof) = {.key = key, .member = i, .peer = peer};
        struct pl_scalar weight;
        pl_lagrange(&weight, parts->members, i);
        if (read_part(&p, parts->part[i - 1]) && proof_verifies(&p))
            add_multiple(&sum, &weight, &p.product);
        else
            *faulty |= pl_member(i);
    }
    PL_REQUIRE(!*faulty, THRESHOLD_PART);
    return pl_point_shared_secret(out, &sum);
}

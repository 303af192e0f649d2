/* Section numbers refer to RFC 9591. */
#include "threshold/frost.h"
#include "threshold/internal.h"

#include <string.h>

#define DOMAIN(label) PL_LIT("FROST-ED25519-SHA512-v1" label)

/* The public values that signers and coordinator derive from a request. */
struct round {
    struct signer {
        const uint8_t *commitment;
        struct pl_scalar binding_factor;
        struct pl_point contribution; /* to the group commitment */
    } signer[PL_MEMBERS_MAX];
    struct pl_point group_commitment;
    struct pl_scalar challenge;
};

/* Section 4.1. */
static void generate_nonce(struct pl_crypto *c, struct pl_scalar *nonce, uint8_t *commitment,
                           const struct pl_threshold_share *share, const uint8_t *entropy)
{
    struct pl_point point;
    pl_scalar_hash(nonce,
                   PL_PARTS(DOMAIN("nonce"), pl_span(entropy, PL_THRESHOLD_ENTROPY_BYTES / 2),
                            PL_ARR(share->secret.bytes)));
    if (c)
        pl_point_base_kept(c, &point, nonce);
    else
        pl_point_base(&point, nonce);
    memcpy(commitment, point.bytes, PL_POINT_BYTES);
}

void pl_frost_commit(struct pl_frost_nonce *out, const struct pl_threshold_share *share,
                     const uint8_t entropy[static PL_THRESHOLD_ENTROPY_BYTES])
{
    pl_frost_commit_kept(NULL, out, share, entropy);
}

void pl_frost_commit_kept(struct pl_crypto *c, struct pl_frost_nonce *out,
                          const struct pl_threshold_share *share,
                          const uint8_t entropy[static PL_THRESHOLD_ENTROPY_BYTES])
{
    PL_CLEAR_STACK_ON_RETURN;
    generate_nonce(c, &out->hiding, out->commitment, share, entropy);
    generate_nonce(c, &out->binding, out->commitment + PL_POINT_BYTES, share,
                   entropy + PL_THRESHOLD_ENTROPY_BYTES / 2);
    out->unused = true;
}

pl_err pl_frost_check_commitment(struct pl_span commitment)
{
    struct pl_point hiding, binding;
    PL_REQUIRE(commitment.n == PL_FROST_COMMITMENT_BYTES, GROUP_ELEMENT);
    PL_TRY(pl_point_read(&hiding, commitment.p));
    return pl_point_read(&binding, commitment.p + PL_POINT_BYTES);
}

void pl_frost_take_nonce(struct pl_frost_nonce *to, struct pl_frost_nonce *from)
{
    *to = *from;
    pl_wipe(from, sizeof(*from));
}

/* Finds each signer's commitment, and hashes the list of them (section 4.3). */
static pl_err list_commitments(struct round *round, uint8_t hash[static PL_SHA512_BYTES],
                               const struct pl_threshold_key *key,
                               const struct pl_frost_request *request)
{
    uint8_t list[PL_MEMBERS_MAX * (PL_SCALAR_BYTES + PL_FROST_COMMITMENT_BYTES)];
    struct pl_wr w = pl_wr_fixed(list, sizeof(list));
    struct pl_rd r = pl_rd(request->commitments);
    PL_REQUIRE(!(request->signers & ~pl_members_all(key->n)), THRESHOLD_SIGNERS);
    PL_REQUIRE(pl_members_count(request->signers) >= key->k, THRESHOLD_SIGNERS);
    PL_EACH_MEMBER(i, request->signers) {
        const struct pl_scalar identifier = pl_scalar_of((uint8_t)i);
        const struct pl_span commitment = pl_rd_bytes(&r, PL_FROST_COMMITMENT_BYTES);
        round->signer[i - 1].commitment = commitment.p;
        pl_wr_bytes(&w, PL_ARR(identifier.bytes));
        pl_wr_bytes(&w, commitment);
    }
    PL_REQUIRE(pl_rd_end(&r) == PL_OK, THRESHOLD_SIGNERS);
    pl_edwards_hash(hash, PL_PARTS(DOMAIN("com"), pl_wr_span(&w)));
    return PL_OK;
}

/* A signer knows the nonces of its own commitment, so it needs to check neither point, and one
 * multiplication of the base point gives their weighted sum. */
static pl_err contribute(struct signer *s, const struct pl_frost_nonce *own,
                         enum pl_point_check check)
{
    if (own && memcmp(s->commitment, own->commitment, PL_FROST_COMMITMENT_BYTES) == 0) {
        PL_SECRET_SCALAR(sum);
        pl_scalar_mul(&sum, &own->binding, &s->binding_factor);
        pl_scalar_add(&sum, &sum, &own->hiding);
        pl_point_base(&s->contribution, &sum);
        return PL_OK;
    }
    return pl_point_read_sum(&s->contribution, s->commitment, &s->binding_factor,
                             s->commitment + PL_POINT_BYTES, check);
}

/* Sections 4.4 to 4.6. The coordinator has no `own` nonce. */
static pl_err derive_round(struct round *round, const struct pl_threshold_key *key,
                           const struct pl_frost_request *request, const struct pl_frost_nonce *own,
                           enum pl_point_check check)
{
    const struct pl_span public_key = PL_ARR(key->commitment[0].bytes);
    uint8_t list_hash[PL_SHA512_BYTES], message_hash[PL_SHA512_BYTES];
    *round = (struct round){0};
    PL_TRY(list_commitments(round, list_hash, key, request));
    pl_edwards_hash(message_hash, PL_PARTS(DOMAIN("msg"), request->message));
    PL_EACH_MEMBER(i, request->signers) {
        const struct pl_scalar identifier = pl_scalar_of((uint8_t)i);
        struct signer *s = &round->signer[i - 1];
        pl_scalar_hash(&s->binding_factor, PL_PARTS(DOMAIN("rho"), public_key, PL_ARR(message_hash),
                                                    PL_ARR(list_hash), PL_ARR(identifier.bytes)));
        PL_TRY(contribute(s, own, check));
        if (i == pl_members_next(request->signers, 0))
            round->group_commitment = s->contribution;
        else
            pl_point_add(&round->group_commitment, &round->group_commitment, &s->contribution);
    }
    PL_REQUIRE(!pl_point_is_identity(&round->group_commitment), GROUP_ELEMENT);
    pl_scalar_hash(&round->challenge,
                   PL_PARTS(PL_ARR(round->group_commitment.bytes), public_key, request->message));
    return PL_OK;
}

/* The factor of a member's share in its answer. */
static void share_weight(struct pl_scalar *out, const struct round *round, pl_member_set signers,
                         unsigned member)
{
    pl_lagrange(out, signers, member);
    pl_scalar_mul(out, out, &round->challenge);
}

static void wipe_nonce(struct pl_frost_nonce *nonce) { pl_wipe(nonce, sizeof(*nonce)); }

pl_err pl_frost_sign(struct pl_frost_answer *out, struct pl_frost_nonce *nonce,
                     const struct pl_threshold_key *key, const struct pl_threshold_share *share,
                     const struct pl_frost_request *request, enum pl_point_check check)
{
    PL_CLEAR_STACK_ON_RETURN;
    struct pl_frost_nonce taken PL_CLEANUP(wipe_nonce);
    struct round round;
    PL_SECRET_SCALAR(z);
    PL_SECRET_SCALAR(term);
    pl_frost_take_nonce(&taken, nonce);
    pl_wipe(out, sizeof(*out));
    PL_REQUIRE(taken.unused, THRESHOLD_NONCE);
    PL_ASSERT(share->member >= 1 && share->member <= key->n);
    PL_TRY(derive_round(&round, key, request, &taken, check));
    const struct signer *own = &round.signer[share->member - 1];
    PL_REQUIRE(own->commitment &&
                   memcmp(own->commitment, taken.commitment, PL_FROST_COMMITMENT_BYTES) == 0,
               THRESHOLD_SIGNERS);

    share_weight(&z, &round, request->signers, share->member);
    pl_scalar_mul(&z, &z, &share->secret);
    pl_scalar_mul(&term, &taken.binding, &own->binding_factor);
    pl_scalar_add(&z, &z, &term);
    pl_scalar_add(&z, &z, &taken.hiding);
    memcpy(out->share, z.bytes, sizeof(out->share));
    memcpy(out->group_commitment, round.group_commitment.bytes, sizeof(out->group_commitment));
    return PL_OK;
}

static bool read_answer(struct pl_scalar *z, struct pl_span answer)
{
    return answer.n == PL_FROST_SHARE_BYTES && pl_scalar_read(z, answer.p) == PL_OK;
}

/* Section 5.4. */
static bool answer_verifies(const struct round *round, const struct pl_threshold_key *key,
                            pl_member_set signers, unsigned member, struct pl_span answer)
{
    struct pl_scalar z, weight;
    struct pl_point actual, expected;
    if (!read_answer(&z, answer))
        return false;
    pl_point_base(&actual, &z);
    share_weight(&weight, round, signers, member);
    pl_verification_share(&expected, key, member);
    pl_point_mul(&expected, &weight, &expected);
    pl_point_add(&expected, &expected, &round->signer[member - 1].contribution);
    return pl_point_eq(&actual, &expected);
}

bool pl_frost_combine(uint8_t out[static PL_ED25519_SIG_BYTES],
                      const uint8_t group_commitment[static PL_POINT_BYTES],
                      const struct pl_threshold_key *key, const struct pl_frost_request *request,
                      const struct pl_span answers[static PL_MEMBERS_MAX])
{
    struct pl_scalar sum = {{0}}, z;
    PL_EACH_MEMBER(i, request->signers)
        if (read_answer(&z, answers[i - 1]))
            pl_scalar_add(&sum, &sum, &z);
    memcpy(out, group_commitment, PL_POINT_BYTES);
    memcpy(out + PL_POINT_BYTES, sum.bytes, PL_SCALAR_BYTES);
    if (pl_ed25519_verify(key->commitment[0].bytes, request->message, out) == PL_OK)
        return true;
    pl_wipe(out, PL_ED25519_SIG_BYTES);
    return false;
}

pl_err pl_frost_aggregate(uint8_t out[static PL_ED25519_SIG_BYTES], pl_member_set *faulty,
                          const struct pl_threshold_key *key,
                          const struct pl_frost_request *request,
                          const struct pl_span answers[static PL_MEMBERS_MAX])
{
    struct round round;
    *faulty = 0;
    pl_wipe(out, PL_ED25519_SIG_BYTES);
    PL_TRY(derive_round(&round, key, request, NULL, PL_POINT_CHECK_OWN));
    if (pl_frost_combine(out, round.group_commitment.bytes, key, request, answers))
        return PL_OK;
    PL_EACH_MEMBER(i, request->signers)
        if (!answer_verifies(&round, key, request->signers, i, answers[i - 1]))
            *faulty |= pl_member(i);
    return PL_FAIL(THRESHOLD_PART);
}

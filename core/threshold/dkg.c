/* The steps of a ceremony. A reshare differs from a generation in three places: its context covers
 * the old sharing, a dealer shares its weighted old share instead of a random secret, and everyone
 * checks that it did. */
#include "threshold/dealing.h"
#include "threshold/internal.h"

#include <string.h>

#define SUITE "COCKTAIL(Ed25519, SHA-512)"

static bool is_reshare(const struct pl_dkg *d) { return d->old.k != 0; }

void pl_dkg_ceremony_key(struct pl_scalar *secret, struct pl_point *public_key,
                         const uint8_t entropy[static PL_THRESHOLD_ENTROPY_BYTES])
{
    PL_CLEAR_STACK_ON_RETURN;
    pl_scalar_hash(secret, PL_PARTS(PL_LIT("pleiad ceremony key 1"),
                                    pl_span(entropy, PL_THRESHOLD_ENTROPY_BYTES)));
    pl_point_base(public_key, secret);
}

/* The first of `set` who has this key, or 0. */
static unsigned find_key(const struct pl_point *keys, pl_member_set set, const struct pl_point *key)
{
    PL_EACH_MEMBER(i, set)
        if (pl_point_eq(&keys[i - 1], key))
            return i;
    return 0;
}

static unsigned find_self(const struct pl_point *keys, pl_member_set set,
                          const struct pl_scalar *secret)
{
    struct pl_point own;
    pl_point_base(&own, secret);
    return find_key(keys, set, &own);
}

static pl_err read_keys(struct pl_point *out, pl_member_set set,
                        const uint8_t (*in)[PL_POINT_BYTES], enum pl_point_check check)
{
    PL_EACH_MEMBER(i, set) {
        PL_TRY(pl_point_read_checking(&out[i - 1], in[i - 1], check));
        PL_REQUIRE(find_key(out, set, &out[i - 1]) == i, DKG_MEMBERS);
    }
    return PL_OK;
}

static struct pl_span member_keys(const struct pl_dkg *d)
{
    return pl_span(d->member_key, d->n * sizeof(struct pl_point));
}

/* The construction that the specification recommends. */
static void derive_context(struct pl_dkg *d, struct pl_span session)
{
    uint8_t before[sizeof(uint64_t)], after[sizeof(uint64_t) + sizeof(SUITE) + sizeof(uint32_t)];
    struct pl_wr length = pl_wr_fixed(before, sizeof(before));
    struct pl_wr w = pl_wr_fixed(after, sizeof(after));
    pl_wr_be64(&length, session.n);
    pl_wr_be64(&w, strlen(SUITE));
    pl_wr_str(&w, SUITE);
    pl_wr_le32(&w, d->n);
    pl_edwards_hash(d->context, PL_PARTS(PL_LIT("COCKTAIL-DKG-CONTEXT"), pl_wr_span(&length),
                                         session, pl_wr_span(&w), member_keys(d)));
}

unsigned pl_reshare_quorum(const struct pl_threshold_key *old)
{
    /* The two numbers add up to n + 1, so the larger one is a majority. */
    const unsigned blocking = old->n - old->k + 1;
    return old->k > blocking ? old->k : blocking;
}

static pl_err start_reshare(struct pl_dkg *d, const struct pl_dkg_terms *terms)
{
    uint8_t encoded[PL_THRESHOLD_KEY_MAX + sizeof(uint32_t) + 1];
    struct pl_wr w = pl_wr_fixed(encoded, sizeof(encoded));
    d->old = *terms->old;
    d->dealers = terms->dealers;
    PL_TRY(pl_threshold_check_size(d->old.k, d->old.n));
    PL_REQUIRE(!(d->dealers & ~pl_members_all(d->old.n)), DKG_MEMBERS);
    const unsigned needed = terms->owners_approved ? d->old.k : pl_reshare_quorum(&d->old);
    PL_REQUIRE(pl_members_count(d->dealers) >= needed, RESHARE_QUORUM);
    PL_TRY(read_keys(d->dealer_key, d->dealers, terms->dealer_key, d->point_check));

    pl_threshold_key_write(&w, &d->old);
    pl_wr_le32(&w, d->dealers);
    pl_wr_u8(&w, terms->owners_approved);
    pl_edwards_hash(d->context,
                    PL_PARTS(PL_LIT("pleiad reshare 1"), PL_ARR(d->context), pl_wr_span(&w),
                             pl_span(d->dealer_key, d->old.n * sizeof(struct pl_point))));
    return PL_OK;
}

static pl_err start(struct pl_dkg *d, const struct pl_dkg_terms *terms)
{
    PL_TRY(pl_threshold_check_size(d->k, d->n));
    PL_TRY(read_keys(d->member_key, pl_members_all(d->n), terms->member_key, d->point_check));
    derive_context(d, terms->session);
    if (terms->old)
        return start_reshare(d, terms);
    d->dealers = pl_members_all(d->n);
    memcpy(d->dealer_key, d->member_key, sizeof(d->dealer_key));
    return PL_OK;
}

pl_err pl_dkg_start(struct pl_dkg *out, const struct pl_dkg_terms *terms)
{
    PL_ASSERT(terms->session.n > 0 && terms->payload_bytes <= PL_DKG_PAYLOAD_MAX);
    *out = (struct pl_dkg){.k = terms->k,
                           .n = terms->n,
                           .payload_bytes = terms->payload_bytes,
                           .point_check = terms->point_check};
    const pl_err e = start(out, terms);
    if (e != PL_OK)
        pl_wipe(out, sizeof(*out));
    return e;
}

pl_err pl_dkg_deal(struct pl_wr *out, const struct pl_dkg *d, const struct pl_scalar *secret,
                   const struct pl_threshold_share *old_share, struct pl_span payloads)
{
    PL_CLEAR_STACK_ON_RETURN;
    PL_SECRET_SCALAR(weighted);
    PL_SECRET_SCALAR(stream);
    const uint8_t k = (uint8_t)d->k;
    const unsigned dealer = find_self(d->dealer_key, d->dealers, secret);
    PL_REQUIRE(dealer != 0, DKG_MEMBERS);
    PL_ASSERT(is_reshare(d) == (old_share != NULL) && payloads.n == d->n * d->payload_bytes);
    if (old_share) {
        PL_REQUIRE(old_share->member == dealer && pl_share_matches(&d->old, old_share),
                   THRESHOLD_SHARE);
        pl_lagrange(&weighted, d->dealers, dealer);
        pl_scalar_mul(&weighted, &weighted, &old_share->secret);
    }
    /* A relay that asks again with other terms gets an unrelated polynomial and cipher key. */
    pl_scalar_hash(&stream,
                   PL_PARTS(PL_LIT("pleiad dealing 1"), PL_ARR(secret->bytes),
                            PL_ARR(weighted.bytes), PL_ARR(d->context), pl_span(&k, 1), payloads));
    return pl_dealing_write(out, d, secret, old_share ? &weighted : NULL, PL_ARR(stream.bytes),
                            payloads);
}

static pl_err check_dealing(struct pl_dealing *out, const struct pl_dkg *d, unsigned dealer,
                            struct pl_span in)
{
    struct pl_scalar weight;
    struct pl_point expected;
    PL_TRY(pl_dealing_read(out, d, in));
    if (!is_reshare(d))
        return PL_OK;
    pl_lagrange(&weight, d->dealers, dealer);
    pl_verification_share(&expected, &d->old, dealer);
    pl_point_mul(&expected, &weight, &expected);
    PL_REQUIRE(pl_point_eq(&expected, &out->sharing.commitment[0]), RESHARE_KEY);
    return PL_OK;
}

static pl_err sum_dealings(struct pl_threshold_key *key, const struct pl_dkg *d,
                           const struct pl_dealing *dealings)
{
    *key = (struct pl_threshold_key){.k = d->k, .n = d->n};
    for (unsigned c = 0; c < d->k; c++) {
        struct pl_point *sum = &key->commitment[c];
        *sum = PL_POINT_IDENTITY;
        PL_EACH_MEMBER(i, d->dealers)
            pl_point_add(sum, sum, &dealings[i - 1].sharing.commitment[c]);
        /* Commitments that cancel each other could lower the threshold. */
        PL_REQUIRE(!pl_point_is_identity(sum), DKG_DEALING);
    }
    PL_REQUIRE(!is_reshare(d) || pl_point_eq(&key->commitment[0], &d->old.commitment[0]),
               RESHARE_KEY);
    return PL_OK;
}

static void write_le64_vector(struct pl_wr *w, struct pl_span s)
{
    pl_wr_le32(w, (uint32_t)s.n);
    pl_wr_le32(w, 0);
    pl_wr_bytes(w, s);
}

static void write_transcript(struct pl_wr *w, const struct pl_dkg *d,
                             const struct pl_dealing *dealings, struct pl_span extension)
{
    write_le64_vector(w, PL_LIT(SUITE));
    write_le64_vector(w, PL_ARR(d->context));
    pl_wr_le32(w, d->n);
    pl_wr_le32(w, d->k);
    pl_wr_bytes(w, member_keys(d));
    PL_EACH_MEMBER(i, d->dealers)
        pl_wr_bytes(w, dealings[i - 1].commitments);
    PL_EACH_MEMBER(i, d->dealers)
        pl_wr_bytes(w, dealings[i - 1].proof);
    PL_EACH_MEMBER(i, d->dealers)
        pl_wr_bytes(w, dealings[i - 1].ephemeral);
    write_le64_vector(w, extension);
    PL_ASSERT(pl_wr_end(w) == PL_OK);
}

static struct pl_span transcript(const struct pl_dkg *d)
{
    return pl_span(d->transcript, d->transcript_bytes);
}

static pl_err blame(pl_member_set *faulty, unsigned participant, pl_err e)
{
    if (e != PL_OK)
        *faulty = pl_member(participant);
    return e;
}

static pl_err review(struct pl_dealing *dealings, struct pl_dkg *d, pl_member_set *faulty,
                     const struct pl_dkg_dealings *in)
{
    struct pl_threshold_key key;
    uint8_t bytes[PL_DKG_TRANSCRIPT_MAX];
    struct pl_wr w = pl_wr_fixed(bytes, sizeof(bytes));
    *faulty = 0;
    PL_ASSERT(d->dealers != 0);
    PL_REQUIRE(in->extension.n <= PL_DKG_EXTENSION_MAX, DKG_DEALING);
    PL_EACH_MEMBER(i, d->dealers)
        PL_TRY(blame(faulty, i, check_dealing(&dealings[i - 1], d, i, in->dealing[i - 1])));
    PL_TRY(sum_dealings(&key, d, dealings));
    write_transcript(&w, d, dealings, in->extension);
    PL_REQUIRE(!d->transcript_bytes || pl_span_eq(transcript(d), pl_wr_span(&w)), DKG_TRANSCRIPT);
    d->key = key;
    d->transcript_bytes = w.n;
    memcpy(d->transcript, bytes, w.n);
    return PL_OK;
}

pl_err pl_dkg_review(struct pl_dkg *d, pl_member_set *faulty, const struct pl_dkg_dealings *in)
{
    struct pl_dealing dealings[PL_MEMBERS_MAX];
    return review(dealings, d, faulty, in);
}

static pl_err receive(struct pl_dkg_received *out, struct pl_dkg *d, pl_member_set *faulty,
                      const struct pl_scalar *secret, const struct pl_dkg_dealings *in)
{
    PL_CLEAR_STACK_ON_RETURN;
    struct pl_dealing dealings[PL_MEMBERS_MAX];
    PL_TRY(review(dealings, d, faulty, in));
    out->share.member = find_self(d->member_key, pl_members_all(d->n), secret);
    PL_REQUIRE(out->share.member != 0, DKG_MEMBERS);
    PL_EACH_MEMBER(i, d->dealers)
        PL_TRY(blame(faulty, i, pl_dealing_open(out, d, secret, i, &dealings[i - 1])));
    PL_REQUIRE(pl_share_matches(&d->key, &out->share), BUG);
    return PL_OK;
}

pl_err pl_dkg_receive(struct pl_dkg_received *out, struct pl_dkg *d, pl_member_set *faulty,
                      const struct pl_scalar *secret, const struct pl_dkg_dealings *in)
{
    pl_wipe(out, sizeof(*out));
    const pl_err e = receive(out, d, faulty, secret, in);
    if (e != PL_OK)
        pl_wipe(out, sizeof(*out));
    return e;
}

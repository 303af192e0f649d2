#include "threshold/ecdsa.h"
#include "threshold/internal.h"

#include <string.h>

static void list_signers(uint8_t out[static PL_ECDSA_SIGNERS], pl_member_set signers)
{
    PL_ASSERT(pl_members_count(signers) == PL_ECDSA_SIGNERS);
    for (unsigned at = 0, number = 0; at < PL_ECDSA_SIGNERS; at++) {
        number = pl_members_next(signers, number);
        out[at] = (uint8_t)number;
    }
}

pl_err pl_ecdsa_position(size_t *out, pl_member_set signers, unsigned member, unsigned present)
{
    PL_REQUIRE(pl_members_count(signers) == PL_ECDSA_SIGNERS, THRESHOLD_SIGNERS);
    PL_REQUIRE(!(signers & ~pl_members_all(present)), THRESHOLD_SIGNERS);
    PL_REQUIRE(signers & pl_member(member), THRESHOLD_SIGNERS);
    *out = pl_members_count(signers & (pl_member(member) - 1));
    return PL_OK;
}

/* ---- A signer ------------------------------------------------------------------------------- */

enum purpose { NONCE = 1, BLINDING, MASK_OF_U, MASK_OF_W };

/* Secret. */
struct signer {
    struct pl_p256_math *math;
    int number;
    struct {
        int number;
        const uint8_t *pair_key; /* that it shares with this signer */
    } other[PL_ECDSA_OTHERS];    /* in ascending order */
    uint8_t session[PL_SHA256_BYTES];
    struct pl_p256_scalar piece[PL_ECDSA_OTHERS]; /* that each other signer lacks */
    struct pl_p256_scalar share, term, sum, blinding;
    struct pl_ecdsa_part part;
};

static void signer_end(struct signer *s)
{
    pl_p256_math_end(&s->math);
    pl_wipe(s, sizeof(*s));
}

/* A vacancy has no pair key. If it read as zeros, a faulty member could also play the vacancy, and
 * would get the key from one honest answer. */
static pl_err find_pair_key(const uint8_t **out, const struct pl_ecdsa_member *member,
                            unsigned other)
{
    PL_REQUIRE(other >= 1 && other <= member->present && other != member->number,
               THRESHOLD_SIGNERS);
    const size_t before = other < member->number ? other - 1 : other - 2;
    const size_t at = sizeof(struct pl_p256_scalar) + before * PL_ECDSA_PAIR_KEY_BYTES;
    *out = pl_span_sub(member->secret, at, PL_ECDSA_PAIR_KEY_BYTES).p;
    return PL_OK;
}

static pl_err hash_session(uint8_t out[static PL_SHA256_BYTES],
                           const struct pl_ecdsa_member *member,
                           const struct pl_ecdsa_request *request)
{
    uint8_t version[sizeof(member->version)], signers[PL_ECDSA_SIGNERS];
    struct pl_wr w = pl_wr_fixed(version, sizeof(version));
    pl_wr_be32(&w, member->version);
    list_signers(signers, request->signers);
    return pl_sha256(NULL, out,
                     PL_PARTS(PL_LIT("pleiad ecdsa session 1"),
                              pl_span(member->origin, PL_SHA256_BYTES), PL_ARR(version),
                              member->points, PL_ARR(request->digest), PL_ARR(signers),
                              PL_ARR(request->salt)));
}

static pl_err signer_begin(struct signer *s, struct pl_crypto *c,
                           const struct pl_ecdsa_member *member,
                           const struct pl_ecdsa_request *request)
{
    size_t position, others = 0;
    PL_TRY(pl_ecdsa_position(&position, request->signers, member->number, member->present));
    PL_REQUIRE(member->points.n == sizeof(struct pl_ecdsa_points) &&
                   member->secret.n == pl_ecdsa_secret_bytes(member->present),
               THRESHOLD_SHARE);
    s->number = (int)member->number;
    PL_EACH_MEMBER(other, request->signers & ~pl_member(member->number)) {
        s->other[others].number = (int)other;
        PL_TRY(find_pair_key(&s->other[others++].pair_key, member, other));
    }
    PL_TRY(hash_session(s->session, member, request));
    return pl_p256_math_begin(&s->math, c);
}

struct piece_name {
    const uint8_t *pair_key, *session;
    uint8_t purpose;
};

static pl_err piece_candidate(uint8_t out[static PL_P256_PRIV_BYTES], uint8_t counter,
                              const void *arg)
{
    const struct piece_name *name = arg;
    return pl_hmac(NULL, out, pl_span(name->pair_key, PL_ECDSA_PAIR_KEY_BYTES),
                   PL_PARTS(PL_LIT("pleiad ecdsa piece 1"), pl_span(name->session, PL_SHA256_BYTES),
                            pl_span(&name->purpose, 1), pl_span(&counter, 1)));
}

/* The piece that one other signer lacks comes from the pair key with the third signer. */
static pl_err derive_pieces(struct signer *s, enum purpose purpose)
{
    for (size_t l = 0; l < PL_ECDSA_OTHERS; l++) {
        const struct piece_name name = {s->other[1 - l].pair_key, s->session, (uint8_t)purpose};
        PL_TRY(pl_ecdsa_derive_scalar(s->math, &s->piece[l], piece_candidate, &name));
    }
    return PL_OK;
}

/* The sum of (l - x) * piece(l) over both other signers l. */
static pl_err sum_pieces(struct signer *s, struct pl_p256_scalar *out, int x)
{
    PL_TRY(pl_p256_scalar_times(s->math, out, &s->piece[0], s->other[0].number - x));
    PL_TRY(pl_p256_scalar_times(s->math, &s->term, &s->piece[1], s->other[1].number - x));
    return pl_p256_scalar_add(s->math, out, out, &s->term);
}

/* A tag names its direction. Otherwise a client could reflect a signer's own point and tag, and
 * would recover the key. */
static pl_err compute_tag(uint8_t out[static PL_ECDSA_TAG_BYTES], const struct signer *s,
                          const uint8_t *pair_key, int from, int to,
                          const struct pl_p256_point *point)
{
    const uint8_t direction[] = {(uint8_t)from, (uint8_t)to};
    return pl_hmac(NULL, out, pl_span(pair_key, PL_ECDSA_PAIR_KEY_BYTES),
                   PL_PARTS(PL_LIT("pleiad ecdsa tag 1"), PL_ARR(s->session), PL_ARR(direction),
                            PL_ARR(point->bytes)));
}

pl_err pl_ecdsa_tag_points(struct pl_crypto *c, struct pl_ecdsa_tagged_points *out,
                           const struct pl_ecdsa_member *member,
                           const struct pl_ecdsa_request *request)
{
    struct signer s PL_CLEANUP(signer_end) = {0};
    PL_TRY(signer_begin(&s, c, member, request));
    PL_TRY(derive_pieces(&s, NONCE));
    for (size_t l = 0; l < PL_ECDSA_OTHERS; l++) {
        PL_TRY(pl_p256_scalar_times(s.math, &s.term, &s.piece[l], s.other[l].number));
        PL_TRY(pl_p256_point_base(s.math, &out->to[l].point, &s.term));
        PL_TRY(compute_tag(out->to[l].tag, &s, s.other[l].pair_key, s.number, s.other[l].number,
                           &out->to[l].point));
    }
    return PL_OK;
}

/* One of the two senders is honest, and the signer cannot know which. */
static pl_err check_both_tags(const struct signer *s, const struct pl_ecdsa_relayed *relayed)
{
    uint8_t expected[PL_ECDSA_OTHERS][PL_ECDSA_TAG_BYTES];
    pl_err e = PL_OK;
    for (size_t l = 0; e == PL_OK && l < PL_ECDSA_OTHERS; l++)
        e = compute_tag(expected[l], s, s->other[l].pair_key, s->other[l].number, s->number,
                        &relayed->point);
    if (e == PL_OK && !pl_ct_eq(PL_ARR(expected).p, PL_ARR(relayed->tag).p, sizeof(expected)))
        e = PL_FAIL(THRESHOLD_TAG);
    pl_wipe(expected, sizeof(expected));
    return e;
}

/* The X of the points' sum, modulo q. GROUP_ELEMENT if the sum is the identity, or r is zero. */
static pl_err compute_r(struct pl_p256_math *m, struct pl_p256_scalar *out,
                        const struct pl_p256_point *points, size_t n)
{
    struct pl_p256_point sum;
    PL_TRY(pl_p256_point_sum_vartime(m, &sum, points, n));
    PL_TRY(pl_p256_scalar_reduce_vartime(m, out, sum.bytes));
    return pl_p256_scalar_check(m, out);
}

/* Adds i * sum(purpose). The three signers' masks are a sharing of zero. */
static pl_err add_mask(struct signer *s, struct pl_p256_scalar *product, enum purpose purpose)
{
    PL_TRY(derive_pieces(s, purpose));
    PL_TRY(sum_pieces(s, &s->sum, s->number));
    PL_TRY(pl_p256_scalar_times(s->math, &s->sum, &s->sum, s->number));
    return pl_p256_scalar_add(s->math, product, product, &s->sum);
}

/* u = sum(1) * sum(2) + i * sum(3), and w = (h + r * x) * sum(2) + i * sum(4). The signer's pieces
 * are those of the nonce. */
static pl_err compute_part(struct signer *s, const struct pl_p256_scalar *h,
                           const struct pl_p256_scalar *r)
{
    struct pl_ecdsa_part *part = &s->part;
    PL_TRY(sum_pieces(s, &s->sum, s->number));
    PL_TRY(derive_pieces(s, BLINDING));
    PL_TRY(sum_pieces(s, &s->blinding, s->number));
    PL_TRY(pl_p256_scalar_mul(s->math, &part->u, &s->sum, &s->blinding));
    PL_TRY(add_mask(s, &part->u, MASK_OF_U));

    PL_TRY(pl_p256_scalar_scale(s->math, &s->term, &s->share, r));
    PL_TRY(pl_p256_scalar_add(s->math, &s->term, &s->term, h));
    PL_TRY(pl_p256_scalar_mul(s->math, &part->w, &s->term, &s->blinding));
    return add_mask(s, &part->w, MASK_OF_W);
}

pl_err pl_ecdsa_sign_part(struct pl_crypto *c, struct pl_ecdsa_part *out,
                          const struct pl_ecdsa_member *member,
                          const struct pl_ecdsa_request *request,
                          const struct pl_ecdsa_relayed *relayed)
{
    struct signer s PL_CLEANUP(signer_end) = {0};
    struct pl_p256_point terms_of_r[2] = {relayed->point};
    struct pl_p256_scalar h, r;
    *out = (struct pl_ecdsa_part){0};
    PL_TRY(signer_begin(&s, c, member, request));
    PL_TRY(check_both_tags(&s, relayed));
    PL_TRY(derive_pieces(&s, NONCE));
    PL_TRY(sum_pieces(&s, &s.sum, 0)); /* the logarithm of the other two signers' points */
    PL_TRY(pl_p256_point_base(s.math, &terms_of_r[1], &s.sum));
    PL_TRY(compute_r(s.math, &r, terms_of_r, 2));
    PL_TRY(pl_p256_scalar_reduce_vartime(s.math, &h, request->digest));
    memcpy(s.share.bytes, member->secret.p, sizeof(s.share.bytes));
    PL_TRY(compute_part(&s, &h, &r));
    *out = s.part; /* an unmasked product never reaches the caller */
    return PL_OK;
}

/* ---- The client ----------------------------------------------------------------------------- */

static pl_err blame_signers(pl_err e)
{
    const enum pl_code code = pl_err_code(e);
    PL_REQUIRE(code != PL_E_GROUP_ELEMENT && code != PL_E_SIGNATURE && code != PL_E_KEY_FORMAT,
               THRESHOLD_PART);
    return e;
}

/* Collects what the other two signers have for the one at position `to`. Returns whether their
 * points are equal. */
static bool collect_for(struct pl_ecdsa_relayed *out, size_t to,
                        const struct pl_ecdsa_tagged_points *answers)
{
    struct pl_p256_point copy[PL_ECDSA_OTHERS];
    for (size_t other = 0; other < PL_ECDSA_OTHERS; other++) {
        const size_t from = other < to ? other : other + 1;
        const size_t place = to < from ? to : to - 1;
        copy[other] = answers[from].to[place].point;
        memcpy(out->tag[other], answers[from].to[place].tag, PL_ECDSA_TAG_BYTES);
    }
    out->point = copy[0];
    return pl_p256_point_eq_vartime(&copy[0], &copy[1]);
}

pl_err pl_ecdsa_relay_points(struct pl_crypto *c, struct pl_ecdsa_relay *out,
                             pl_member_set *suspects, pl_member_set signers,
                             const struct pl_ecdsa_tagged_points *answers)
{
    PL_P256_MATH(m);
    struct pl_p256_point points[PL_ECDSA_SIGNERS];
    uint8_t number[PL_ECDSA_SIGNERS];
    list_signers(number, signers);
    for (size_t to = 0; to < PL_ECDSA_SIGNERS; to++) {
        *suspects = signers & ~pl_member(number[to]);
        PL_REQUIRE(collect_for(&out->to[to], to, answers), THRESHOLD_PART);
        points[to] = out->to[to].point;
    }
    *suspects = signers;
    PL_TRY(pl_p256_math_begin(&m, c));
    return blame_signers(compute_r(m, &out->r, points, PL_ECDSA_SIGNERS));
}

static pl_err add_weighted(struct pl_p256_math *m, struct pl_p256_scalar *sum,
                           const struct pl_p256_scalar *value, int weight)
{
    struct pl_p256_scalar term;
    PL_TRY(pl_p256_scalar_check(m, value));
    PL_TRY(pl_p256_scalar_times(m, &term, value, weight));
    return pl_p256_scalar_add(m, sum, sum, &term);
}

/* The weights are the Lagrange coefficients, times a factor that cancels in w / u. */
static pl_err compute_s(struct pl_p256_math *m, struct pl_p256_scalar *out, pl_member_set signers,
                        const struct pl_ecdsa_part *parts)
{
    struct pl_ecdsa_part sum = {0};
    uint8_t number[PL_ECDSA_SIGNERS];
    list_signers(number, signers);
    for (size_t at = 0; at < PL_ECDSA_SIGNERS; at++) {
        const int next = number[(at + 1) % PL_ECDSA_SIGNERS];
        const int last = number[(at + 2) % PL_ECDSA_SIGNERS];
        const int weight = next * last * (last - next);
        PL_TRY(add_weighted(m, &sum.u, &parts[at].u, weight));
        PL_TRY(add_weighted(m, &sum.w, &parts[at].w, weight));
    }
    PL_TRY(pl_p256_scalar_divide_vartime(m, out, &sum.w, &sum.u));
    return pl_p256_scalar_lower_vartime(m, out);
}

pl_err pl_ecdsa_combine(struct pl_crypto *c, uint8_t out[static PL_P256_SIG_BYTES],
                        const uint8_t public_key[static PL_P256_PUB_BYTES],
                        const struct pl_ecdsa_request *request, const struct pl_p256_scalar *r,
                        const struct pl_ecdsa_part *parts)
{
    PL_P256_MATH(m);
    struct pl_p256_scalar signature[2] = {*r};
    PL_TRY(pl_p256_math_begin(&m, c));
    PL_TRY(blame_signers(compute_s(m, &signature[1], request->signers, parts)));
    PL_TRY(blame_signers(pl_p256_verify(c, public_key, request->digest, PL_ARR(signature).p)));
    memcpy(out, signature, PL_P256_SIG_BYTES);
    return PL_OK;
}

/* A threshold RSA signature, in one round. A member's number is its position in the verified
 * descriptor. */
#include "threshold/rsa.h"
#include "client/threshold/call.h"

static pl_err encode(uint8_t out[static PL_RSA_BYTES_MAX], const struct joint *j,
                     const struct pl_api_use *use)
{
    const struct pl_sign_input in = {.data = use->has_digest ? use->digest : use->data,
                                     .is_digest = use->has_digest,
                                     .scheme = use->has_scheme ? (enum pl_scheme)use->scheme
                                                               : PL_SCHEME_DEFAULT,
                                     .has_salt_length = use->has_salt_length,
                                     .salt_length = use->salt_length};
    return pl_rsa_encode_input(j->crypto, out, pl_hsm_row(j->key), &in, use->operation);
}

static struct pl_span public_key_of(const struct joint *j, const struct answer *a)
{
    return pl_span_sub(a->sharing, 0, pl_hsm_row(j->key)->public_n);
}

static bool has_sharing(const struct joint *j, const struct answer *a)
{
    return a && a->sharing.n == pl_rsa_sharing_bytes(pl_hsm_row(j->key)) &&
           !pl_hsm_contradicts(j->key, a->version, public_key_of(j, a));
}

/* The answers for one version. One of any k members is honest, and so is a sharing that k state. */
struct group {
    const struct answer *first;
    pl_member_set members; /* that state the sharing of `first` */
    pl_member_set others;
    struct pl_span powers[PL_MEMBERS_MAX];
};

static void collect(struct group *g, const struct joint *j, const struct item *item)
{
    for (size_t m = 0; m < pl_joint_members(j); m++) {
        const struct answer *a = pl_joint_answer(j, item, m);
        if (!a || a->version != g->first->version)
            continue;
        if (a->data.n && pl_span_eq(a->sharing, g->first->sharing)) {
            g->members |= pl_bit(m);
            g->powers[m] = a->data;
        } else {
            g->others |= pl_bit(m);
        }
    }
}

static pl_err combine(struct joint *j, struct item *item, const struct group *g)
{
    uint8_t encoded[PL_RSA_BYTES_MAX], signature[PL_RSA_BYTES_MAX];
    struct pl_rsa_shape shape;
    pl_member_set faulty;
    PL_TRY(pl_rsa_shape(&shape, j->key->type, j->needed,
                        (unsigned)pl_joint_members(j) + j->located->vacancies));
    PL_TRY(encode(encoded, j, &item->use));
    PL_TRY(pl_rsa_combine(signature, &faulty, &shape, g->first->sharing, encoded, g->powers));
    pl_hsm_learn(j->key, g->first->version, public_key_of(j, g->first));
    item->result = pl_result_new(pl_span(signature, shape.row->signature_n), g->first->version);
    pl_joint_blame(j, faulty | g->others);
    return PL_OK;
}

static void decide(struct joint *j, struct item *item)
{
    pl_member_set tried = 0, suspects = 0;
    for (size_t m = 0; !item->result && m < pl_joint_members(j); m++) {
        struct group g = {.first = pl_joint_answer(j, item, m)};
        if ((tried & pl_bit(m)) || !has_sharing(j, g.first))
            continue;
        collect(&g, j, item);
        tried |= g.members;
        if (pl_members_count(g.members | g.others) >= j->needed)
            suspects |= g.members | g.others;
        const pl_err e = pl_members_count(g.members) >= j->needed ? combine(j, item, &g) : PL_OK;
        if (e != PL_OK && pl_err_code(e) != PL_E_THRESHOLD_PART)
            item->result = pl_result_failed(e, "");
    }
    /* The members that have not answered for this version get one more chance. */
    if (!item->result && suspects && !j->busy &&
        (j->attempts || pl_members_count(suspects) == pl_joint_members(j)))
        item->result = pl_joint_no_signature(j, suspects);
}

const struct joint_kind pl_joint_sign_rsa = {.decide = decide};

/* The coordinator of FROST. The members commit to nonces, and the first k that agree on the
 * sharing sign. */
#include "client/threshold/sharing.h"
#include "client/threshold/tickets.h"

/* The request borrows from `room`. */
static struct pl_frost_request request_of(struct pl_wr *room, const struct joint *j,
                                          const struct item *item)
{
    size_t signer[PL_MEMBERS_MAX];
    return (struct pl_frost_request){.signers = pl_tickets_order(signer, j, item),
                                     .commitments = pl_tickets_values(room, j, item),
                                     .message = item->use.data};
}

static void write_item(struct pl_api_use *out, struct pl_wr *room, const struct joint *j,
                       const struct item *item, size_t m)
{
    if (!pl_tickets_write(out, j, item, m))
        return;
    const struct pl_frost_request request = request_of(room, j, item);
    out->has_signers = out->has_commitments = true;
    out->signers = request.signers;
    out->commitments = request.commitments;
}

/* Honest signers refuse an invalid commitment, and keep their place. */
static void blame_commitments(struct joint *j, struct item *item)
{
    pl_member_set invalid = 0;
    for (size_t m = 0; m < pl_joint_members(j); m++)
        if ((item->signers & pl_bit(m)) &&
            pl_frost_check_commitment(item->answer[m]->data) != PL_OK)
            invalid |= pl_bit(m);
    pl_joint_blame(j, invalid);
    if (invalid)
        pl_tickets_excuse(j, item, PL_E_GROUP_ELEMENT);
}

/* The group commitment as some signer has stated it. */
static const uint8_t *stated_commitment(const struct joint *j, const struct item *item)
{
    for (size_t m = 0; m < pl_joint_members(j); m++)
        if ((item->signers & pl_bit(m)) && item->answer[m]->has_group_commitment)
            return item->answer[m]->group_commitment;
    return NULL;
}

static void aggregate(struct joint *j, struct item *item)
{
    uint8_t commitments[PL_ITEM_ROOM], signature[PL_ED25519_SIG_BYTES];
    struct pl_wr room = pl_wr_fixed(commitments, sizeof(commitments));
    const struct pl_frost_request request = request_of(&room, j, item);
    const struct answer *first = item->answer[__builtin_ctz(item->signers)];
    const struct pl_span points = pl_span_sub(first->sharing, 2, first->sharing.n - 2);
    struct pl_span shares[PL_MEMBERS_MAX] = {{0}};
    struct pl_threshold_key key;
    pl_member_set wrong = 0;
    pl_threshold_key_load(&key, first->sharing.p[1], points);
    for (size_t m = 0; m < pl_joint_members(j); m++)
        if ((item->signers & pl_bit(m)) && item->answer[m]->part_n == PL_FROST_SHARE_BYTES)
            shares[item->answer[m]->number - 1] =
                pl_span(item->answer[m]->part, PL_FROST_SHARE_BYTES);
    const uint8_t *stated = stated_commitment(j, item);
    const pl_err e = stated && pl_frost_combine(signature, stated, &key, &request, shares)
                         ? PL_OK
                         : pl_frost_aggregate(signature, &wrong, &key, &request, shares);
    pl_joint_blame(j, pl_joint_with_numbers(j, item, item->signers, wrong));
    if (e == PL_OK) {
        pl_hsm_learn(j->key, first->version, pl_span(points.p, PL_POINT_BYTES));
        item->result = pl_result_new(PL_ARR(signature), first->version);
    } else if (!wrong) {
        item->result = pl_result_failed(e, "");
    }
}

static void decide(struct joint *j, struct item *item)
{
    if (!item->signers || (item->signers & j->busy))
        return;
    if (pl_tickets_are_answered(j, item))
        aggregate(j, item);
    else
        blame_commitments(j, item);
    item->signers = 0;
}

const struct joint_kind pl_joint_sign = {.ticket_value_bytes = PL_FROST_COMMITMENT_BYTES,
                                         .write = write_item,
                                         .decide = decide,
                                         .proceed = pl_tickets_proceed};

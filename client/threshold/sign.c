/* The coordinator of FROST. The members commit to nonces, and the first k that agree on the
 * sharing sign. If one of them fails, the others' tickets get new nonces, which spends no further
 * quota or approval. */
#include "client/threshold/sharing.h"

#include <string.h>

static bool is_commitment(const struct joint *j, const struct answer *a)
{
    return pl_answer_has_sharing(a) && a->data.n == PL_FROST_COMMITMENT_BYTES &&
           !pl_hsm_contradicts(j->key, a->version, pl_span_sub(a->sharing, 2, PL_POINT_BYTES));
}

static pl_member_set choose_among(const struct joint *j, const struct item *item,
                                  pl_member_set allowed, bool fresh)
{
    pl_member_set from = 0;
    for (size_t m = 0; m < pl_joint_members(j); m++) {
        const struct answer *a = pl_joint_answer(j, item, m);
        if ((allowed & ~j->busy & pl_bit(m)) && is_commitment(j, a) && (a->fresh || !fresh))
            from |= pl_bit(m);
    }
    return pl_joint_same_sharing(j, item, from);
}

/* A member that has sent a wrong part before signs only if the others cannot. */
static pl_member_set choose(const struct joint *j, const struct item *item, bool fresh)
{
    const pl_member_set trusted = ~(pl_member_set)j->located->lagging;
    const pl_member_set chosen = choose_among(j, item, trusted, fresh);
    return chosen || (j->busy & trusted) ? chosen : choose_among(j, item, ~(pl_member_set)0, fresh);
}

/* The request borrows from `room`. */
static struct pl_frost_request request_of(struct pl_wr *room, const struct joint *j,
                                          const struct item *item)
{
    struct pl_frost_request request = {.message = item->use.data};
    const size_t from = room->n;
    for (unsigned number = 1; number <= PL_MEMBERS_MAX; number++)
        for (size_t m = 0; m < pl_joint_members(j); m++)
            if ((item->signers & pl_bit(m)) && item->answer[m]->number == number) {
                request.signers |= pl_member(number);
                pl_wr_bytes(room, item->answer[m]->data);
            }
    request.commitments = pl_span(room->p + from, room->n - from);
    return request;
}

static void write_item(struct pl_api_use *out, struct pl_wr *room, const struct joint *j,
                       const struct item *item, size_t m)
{
    const enum errand errand = j->member[m].errand;
    const struct answer *a = item->answer[m];
    out->has_round = true;
    out->round = errand == ERRAND_ASK ? 1 : 2;
    const bool signs = errand == ERRAND_SIGN && (item->signers & pl_bit(m));
    if (!signs && (errand != ERRAND_RENEW || item->result || !a || a->fresh))
        return;
    out->has_ticket = true;
    memcpy(out->ticket, a->ticket, sizeof(out->ticket));
    if (!signs)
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
    for (size_t m = 0; invalid && m < pl_joint_members(j); m++) {
        if (!(item->signers & pl_bit(m)))
            continue;
        if (j->member[m].error && pl_err_code(j->member[m].error) == PL_E_GROUP_ELEMENT)
            j->member[m].error = NULL;
        if (pl_err_code(item->answer[m]->error) == PL_E_GROUP_ELEMENT)
            item->answer[m]->error = PL_OK;
    }
}

/* The group commitment as some signer has stated it. Vaults of earlier releases state none. */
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
        if ((item->signers & pl_bit(m)) && item->answer[m]->has_share)
            shares[item->answer[m]->number - 1] = PL_ARR(item->answer[m]->share);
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
    bool complete = true;
    if (!item->signers || (item->signers & j->busy))
        return;
    for (size_t m = 0; m < pl_joint_members(j); m++)
        if (item->signers & pl_bit(m))
            complete &= !j->member[m].error && item->answer[m]->error == PL_OK;
    if (complete)
        aggregate(j, item);
    else
        blame_commitments(j, item);
    item->signers = 0;
}

static bool is_waiting(const struct joint *j, const struct item *item)
{
    return !item->result && !pl_joint_is_refused(j, item);
}

static void send_all(struct joint *j, pl_member_set members, enum errand errand)
{
    for (size_t m = 0; m < pl_joint_members(j); m++)
        if (members & pl_bit(m))
            pl_joint_send(j, m, errand);
}

static bool renew(struct joint *j)
{
    pl_member_set used = 0;
    for (const struct item *item = j->item; item < j->item + j->items; item++) {
        const pl_member_set chosen = is_waiting(j, item) ? choose(j, item, false) : 0;
        for (size_t m = 0; m < pl_joint_members(j); m++)
            used |= (chosen & pl_bit(m)) && !item->answer[m]->fresh ? pl_bit(m) : 0;
    }
    send_all(j, used, ERRAND_RENEW);
    return used != 0;
}

static bool proceed(struct joint *j)
{
    pl_member_set signers = 0;
    for (const struct item *item = j->item; item < j->item + j->items; item++)
        if (item->signers)
            return false;
    for (struct item *item = j->item; item < j->item + j->items; item++) {
        item->signers = is_waiting(j, item) ? choose(j, item, true) : 0;
        signers |= item->signers;
        for (size_t m = 0; m < pl_joint_members(j); m++)
            if (item->signers & pl_bit(m))
                item->answer[m]->fresh = false;
    }
    send_all(j, signers, ERRAND_SIGN);
    return signers || renew(j);
}

const struct joint_kind pl_joint_sign = {.write = write_item, .decide = decide, .proceed = proceed};

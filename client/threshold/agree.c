/* X25519 with a threshold key. A member is asked once, and the first k parts with valid proofs
 * give the shared secret, which no vault sees. */
#include "threshold/agree.h"
#include "client/threshold/sharing.h"

/* An invalid peer's key is refused here, before it can spend a quota or an approval. */
static pl_err begin(struct joint *j, struct item *item)
{
    (void)j;
    return pl_point_of_peer(&item->peer, item->use.data);
}

static bool fits_request(const struct joint *j, const struct item *item, const struct answer *a)
{
    return pl_answer_has_sharing(j, a) &&
           (!item->use.has_version || a->version == item->use.version);
}

/* Sets the item's result from members that state the same sharing, or returns those to pass over.
 */
static pl_member_set combine(struct joint *j, struct item *item, pl_member_set chosen)
{
    const struct answer *first = item->answer[__builtin_ctz(chosen)];
    uint8_t public_key[PL_X25519_BYTES], secret[PL_X25519_BYTES];
    struct pl_threshold_key key;
    struct pl_agree_parts parts = {0};
    pl_member_set wrong = 0;
    if (pl_threshold_key_read(&key, first->sharing) != PL_OK)
        return chosen;
    pl_point_to_x25519(public_key, &key.commitment[0]);
    if (pl_hsm_contradicts(j->key, first->version, PL_ARR(public_key)))
        return chosen;
    for (size_t m = 0; m < pl_joint_members(j); m++)
        if (chosen & pl_bit(m)) {
            parts.members |= pl_member(item->answer[m]->number);
            parts.part[item->answer[m]->number - 1] = item->answer[m]->data;
        }
    const pl_err e = pl_agree_combine(secret, &wrong, &key, &item->peer, &parts);
    if (e == PL_OK) {
        pl_hsm_learn(j->key, first->version, PL_ARR(public_key));
        item->result = pl_result_new(PL_ARR(secret), first->version);
    } else if (!wrong) {
        item->result = pl_result_failed(e, "");
    }
    pl_wipe(secret, sizeof(secret));
    const pl_member_set faulty = pl_joint_with_numbers(j, item, chosen, wrong);
    pl_joint_blame(j, faulty);
    return faulty;
}

static void decide(struct joint *j, struct item *item)
{
    pl_member_set answered = 0;
    for (size_t m = 0; m < pl_joint_members(j); m++) {
        const struct answer *a = pl_joint_answer(j, item, m);
        if (fits_request(j, item, a))
            answered |= pl_bit(m);
        else if (a)
            pl_joint_blame(j, pl_bit(m));
    }
    while (!item->result) { /* each pass that gives no result excludes a member */
        const pl_member_set chosen = pl_joint_same_sharing(j, item, answered);
        if (!chosen)
            return;
        answered &= ~combine(j, item, chosen);
    }
}

const struct joint_kind pl_joint_agree = {.begin = begin, .decide = decide};

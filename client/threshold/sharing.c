#include "client/threshold/sharing.h"
#include "threshold/terms.h"

bool pl_answer_has_sharing(const struct joint *j, const struct answer *a)
{
    if (!a || a->sharing.n < 2)
        return false;
    const size_t k = a->sharing.p[0], n = a->sharing.p[1];
    return a->sharing.n == 2 + k * pl_hsm_row(j->key)->public_n &&
           pl_threshold_check(j->key->type, k, n) == PL_OK && a->number >= 1 && a->number <= n;
}

struct pl_span pl_answer_public_key(const struct joint *j, const struct answer *a)
{
    return pl_span_sub(a->sharing, 2, pl_hsm_row(j->key)->public_n);
}

/* Among `from`, enough members with distinct numbers that agree with this answer; or none. */
static pl_member_set complete(const struct joint *j, const struct item *item, pl_member_set from,
                              const struct answer *first)
{
    const unsigned k = first->sharing.p[0] > j->needed ? first->sharing.p[0] : j->needed;
    pl_member_set chosen = 0, numbers = 0;
    for (size_t m = 0; m < pl_joint_members(j) && pl_members_count(chosen) < k; m++) {
        const struct answer *a = item->answer[m];
        if (!(from & pl_bit(m)) || a->version != first->version ||
            !pl_span_eq(a->sharing, first->sharing) || (numbers & pl_member(a->number)))
            continue;
        chosen |= pl_bit(m);
        numbers |= pl_member(a->number);
    }
    return pl_members_count(chosen) == k ? chosen : 0;
}

pl_member_set pl_joint_same_sharing(const struct joint *j, const struct item *item,
                                    pl_member_set from)
{
    pl_member_set chosen = 0;
    for (size_t m = 0; !chosen && m < pl_joint_members(j); m++)
        if (from & pl_bit(m))
            chosen = complete(j, item, from, item->answer[m]);
    return chosen;
}

pl_member_set pl_joint_with_numbers(const struct joint *j, const struct item *item,
                                    pl_member_set from, pl_member_set numbers)
{
    pl_member_set found = 0;
    for (size_t m = 0; m < pl_joint_members(j); m++)
        if ((from & pl_bit(m)) && (numbers & pl_member(item->answer[m]->number)))
            found |= pl_bit(m);
    return found;
}

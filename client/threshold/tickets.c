#include "client/threshold/tickets.h"
#include "client/threshold/sharing.h"

#include <string.h>

/* ---- Requests and answers ------------------------------------------------------------------- */

bool pl_tickets_write(struct pl_api_use *out, const struct joint *j, const struct item *item,
                      size_t m)
{
    static const unsigned rounds[] = {
        [ERRAND_ASK] = 1, [ERRAND_RENEW] = 2, [ERRAND_SIGN] = 2, [ERRAND_COMPLETE] = 3};
    const enum errand errand = j->member[m].errand;
    const struct answer *a = item->answer[m];
    const bool signs = pl_errand_signs(errand) && (item->signers & pl_bit(m));
    const bool renews = errand == ERRAND_RENEW && !item->result && a && !a->fresh;
    out->has_round = true;
    out->round = rounds[errand];
    out->has_ticket = signs || renews;
    if (out->has_ticket)
        memcpy(out->ticket, a->ticket, sizeof(out->ticket));
    return signs;
}

pl_member_set pl_tickets_order(size_t out[static PL_MEMBERS_MAX], const struct joint *j,
                               const struct item *item)
{
    pl_member_set numbers = 0;
    size_t n = 0;
    for (unsigned number = 1; number <= PL_MEMBERS_MAX; number++)
        for (size_t m = 0; m < pl_joint_members(j); m++)
            if ((item->signers & pl_bit(m)) && item->answer[m]->number == number) {
                numbers |= pl_member(number);
                out[n++] = m;
            }
    return numbers;
}

struct pl_span pl_tickets_values(struct pl_wr *room, const struct joint *j, const struct item *item)
{
    size_t signer[PL_MEMBERS_MAX] = {0};
    const size_t n = pl_members_count(pl_tickets_order(signer, j, item)), from = room->n;
    for (size_t at = 0; at < n; at++)
        pl_wr_bytes(room, item->answer[signer[at]]->data);
    return pl_span(room->p + from, room->n - from);
}

bool pl_tickets_are_answered(const struct joint *j, const struct item *item)
{
    for (size_t m = 0; m < pl_joint_members(j); m++)
        if ((item->signers & pl_bit(m)) && (j->member[m].error || item->answer[m]->error != PL_OK))
            return false;
    return true;
}

bool pl_tickets_excuse(struct joint *j, struct item *item, enum pl_code code)
{
    bool found = false;
    for (size_t m = 0; m < pl_joint_members(j); m++) {
        if (!(item->signers & pl_bit(m)))
            continue;
        if (j->member[m].error && pl_err_code(j->member[m].error) == code) {
            j->member[m].error = NULL;
            found = true;
        }
        if (pl_err_code(item->answer[m]->error) == code) {
            item->answer[m]->error = PL_OK;
            found = true;
        }
    }
    return found;
}

/* ---- Choosing signers ----------------------------------------------------------------------- */

static bool has_ticket_value(const struct joint *j, const struct answer *a)
{
    return pl_answer_has_sharing(j, a) && a->data.n == j->kind->ticket_value_bytes &&
           !pl_hsm_contradicts(j->key, a->version, pl_answer_public_key(j, a));
}

/* Every attempt leaves out a suspect, so each failure shortens the list of suspects. */
static pl_member_set choose_among(const struct joint *j, const struct item *item,
                                  pl_member_set allowed, bool fresh)
{
    pl_member_set from = 0, chosen = 0;
    for (size_t m = 0; m < pl_joint_members(j); m++) {
        const struct answer *a = pl_joint_answer(j, item, m);
        if ((allowed & ~j->busy & pl_bit(m)) && has_ticket_value(j, a) && (a->fresh || !fresh))
            from |= pl_bit(m);
    }
    if (!item->suspects)
        return pl_joint_same_sharing(j, item, from);
    for (size_t m = 0; !chosen && m < pl_joint_members(j); m++)
        if (item->suspects & pl_bit(m))
            chosen = pl_joint_same_sharing(j, item, from & ~pl_bit(m));
    return chosen;
}

/* A member that has sent a wrong part before signs only if the others cannot. */
static pl_member_set choose(const struct joint *j, const struct item *item, bool fresh)
{
    const pl_member_set trusted = ~(pl_member_set)j->located->lagging;
    const pl_member_set chosen = choose_among(j, item, trusted, fresh);
    return chosen || (j->busy & trusted) ? chosen : choose_among(j, item, ~(pl_member_set)0, fresh);
}

bool pl_tickets_allow_attempt(const struct joint *j, const struct item *item)
{
    return choose(j, item, false) != 0;
}

static bool is_waiting(const struct joint *j, const struct item *item)
{
    return !item->result && !pl_joint_is_refused(j, item);
}

static bool renew(struct joint *j)
{
    pl_member_set used = 0;
    for (const struct item *item = j->item; item < j->item + j->items; item++) {
        const pl_member_set chosen = is_waiting(j, item) ? choose(j, item, false) : 0;
        for (size_t m = 0; m < pl_joint_members(j); m++)
            used |= (chosen & pl_bit(m)) && !item->answer[m]->fresh ? pl_bit(m) : 0;
    }
    pl_joint_send(j, used, ERRAND_RENEW);
    return used != 0;
}

bool pl_tickets_proceed(struct joint *j)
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
    pl_joint_send(j, signers, ERRAND_SIGN);
    return signers || renew(j);
}

/* The client of a threshold P-256 signature (docs/review/protocols/ecdsa.md). Three members that
 * agree on the sharing return points in round two, which the client relays to them in round three.
 *
 * No signer's answer can be checked alone. A failed attempt therefore only gives suspects, and the
 * client finds the faulty member by leaving out one suspect after another. */
#include "client/threshold/sharing.h"
#include "client/threshold/tickets.h"
#include "policy/params.h"

#include <string.h>

/* A digest of another size is refused here, before it can spend a quota or an approval. */
static pl_err begin(struct joint *j, struct item *item)
{
    PL_REQUIRE(!item->use.has_digest || item->use.digest.n == PL_SHA256_BYTES, DIGEST_SIZE);
    return pl_use_input_sha256(j->crypto, item->digest, &item->use);
}

static void write_item(struct pl_api_use *out, struct pl_wr *room, const struct joint *j,
                       const struct item *item, size_t m)
{
    size_t signer[PL_MEMBERS_MAX] = {0};
    if (!pl_tickets_write(out, j, item, m))
        return;
    out->has_signers = out->has_salts = true;
    out->signers = pl_tickets_order(signer, j, item);
    out->salts = pl_tickets_values(room, j, item);
    out->has_relayed = j->member[m].errand == ERRAND_COMPLETE;
    for (size_t at = 0; out->has_relayed && at < PL_ECDSA_SIGNERS; at++)
        if (signer[at] == m)
            out->relayed = pl_span(&item->relay.to[at], sizeof(item->relay.to[at]));
}

/* ---- Suspects ------------------------------------------------------------------------------- */

/* With one faulty member, that member is among the suspects of every failure. */
static void suspect(struct joint *j, struct item *item, pl_member_set suspects)
{
    const pl_member_set earlier = item->suspects;
    item->suspects = earlier ? earlier & suspects : suspects;
    if (!item->suspects)
        item->result = pl_joint_no_signature(j, earlier | suspects);
    else if (pl_members_count(item->suspects) == 1)
        pl_joint_blame(j, item->suspects);
}

/* The signature has succeeded. Later calls begin without a suspect that took no part in it. */
static void warn_of_suspects(const struct joint *j, const struct item *item)
{
    const struct pl_hsm *hsm = j->key->hsm;
    const pl_member_set left_out = item->suspects & ~item->signers;
    struct pl_place suspects[PL_MEMBERS_MAX];
    if (pl_members_count(item->suspects) < 2)
        return;
    j->located->lagging |= pl_bit((size_t)__builtin_ctz(left_out));
    const size_t n = pl_joint_places(suspects, j, item->suspects);
    if (hsm->suspected)
        hsm->suspected(hsm->suspected_arg, j->key->name, suspects, n);
}

/* A member that has failed gets one more chance. Asking the others again could not help, and would
 * spend another quota or approval. */
static void fail_if_exhausted(const struct joint *j, struct item *item)
{
    bool has_outage = false;
    if (!item->suspects || j->busy || j->unasked || pl_tickets_allow_attempt(j, item))
        return;
    for (size_t m = 0; m < pl_joint_members(j); m++)
        has_outage |= !(j->faulty & pl_bit(m)) && !pl_joint_answer(j, item, m);
    if (!has_outage || j->attempts)
        item->result = pl_joint_no_signature(j, item->suspects);
}

/* ---- The rounds ----------------------------------------------------------------------------- */

/* Copies the signers' last answers in ascending order of their numbers, and returns those numbers.
 * An answer of another size is left as zeros, which no check accepts. */
static pl_member_set collect_parts(void *out, size_t each, const struct joint *j,
                                   const struct item *item)
{
    size_t signer[PL_MEMBERS_MAX] = {0};
    const pl_member_set numbers = pl_tickets_order(signer, j, item);
    memset(out, 0, PL_ECDSA_SIGNERS * each);
    for (size_t at = 0; at < PL_ECDSA_SIGNERS; at++) {
        const struct answer *a = item->answer[signer[at]];
        if (a->part_n == each)
            memcpy((uint8_t *)out + at * each, a->part, each);
    }
    return numbers;
}

static pl_err relay_points(struct joint *j, struct item *item, pl_member_set *out_suspects)
{
    struct pl_ecdsa_tagged_points answers[PL_ECDSA_SIGNERS];
    pl_member_set differing = 0;
    const pl_member_set numbers = collect_parts(answers, sizeof(*answers), j, item);
    const pl_err e = pl_ecdsa_relay_points(j->crypto, &item->relay, &differing, numbers, answers);
    *out_suspects = pl_joint_with_numbers(j, item, item->signers, differing);
    return e;
}

static pl_err combine(struct joint *j, struct item *item)
{
    struct pl_ecdsa_part parts[PL_ECDSA_SIGNERS];
    struct pl_ecdsa_request request = {.signers = collect_parts(parts, sizeof(*parts), j, item)};
    const struct answer *first = item->answer[__builtin_ctz(item->signers)];
    const struct pl_span public_key = pl_answer_public_key(j, first);
    uint8_t signature[PL_P256_SIG_BYTES];
    memcpy(request.digest, item->digest, sizeof(request.digest));
    PL_TRY(pl_ecdsa_combine(j->crypto, signature, public_key.p, &request, &item->relay.r, parts));
    pl_hsm_learn(j->key, first->version, public_key);
    warn_of_suspects(j, item);
    item->result = pl_result_new(PL_ARR(signature), first->version);
    return PL_OK;
}

/* Judges the round that all signers have answered or failed. Returns whether round three follows.
 * An outage changes no suspects. A signer refuses a wrong tag, or a signer that claims a vacancy's
 * number, without knowing whose fault that is. */
static bool judge_round(struct joint *j, struct item *item)
{
    pl_member_set suspects = item->signers;
    const bool wrong_tag = pl_tickets_excuse(j, item, PL_E_THRESHOLD_TAG);
    const bool wrong_number = pl_tickets_excuse(j, item, PL_E_THRESHOLD_SIGNERS);
    pl_err e = PL_FAIL(THRESHOLD_PART);
    if (!wrong_tag && !wrong_number) {
        if (!pl_tickets_are_answered(j, item))
            return false;
        e = item->stage == STAGE_POINTS ? relay_points(j, item, &suspects) : combine(j, item);
    }
    if (pl_err_code(e) == PL_E_THRESHOLD_PART)
        suspect(j, item, suspects);
    else if (e != PL_OK)
        item->result = pl_result_failed(e, "");
    return e == PL_OK && !item->result;
}

static void decide(struct joint *j, struct item *item)
{
    if (item->stage == STAGE_RELAYED || (item->signers & j->busy))
        return;
    if (item->signers && judge_round(j, item)) {
        item->stage = STAGE_RELAYED;
        return;
    }
    item->signers = 0;
    item->stage = STAGE_POINTS;
    if (!item->result)
        fail_if_exhausted(j, item);
}

/* A request has the same round for all items, so round three waits for every item's points. */
static bool proceed(struct joint *j)
{
    pl_member_set signers = 0;
    for (const struct item *item = j->item; item < j->item + j->items; item++) {
        if (item->signers && item->stage != STAGE_RELAYED)
            return false;
        signers |= item->signers;
    }
    if (!signers)
        return pl_tickets_proceed(j);
    for (struct item *item = j->item; item < j->item + j->items; item++)
        if (item->signers)
            item->stage = STAGE_PARTS;
    pl_joint_send(j, signers, ERRAND_COMPLETE);
    return true;
}

const struct joint_kind pl_joint_sign_ecdsa = {.spare = PL_ECDSA_SIGNERS - PL_ECDSA_THRESHOLD,
                                               .ticket_value_bytes = PL_ECDSA_SALT_BYTES,
                                               .begin = begin,
                                               .write = write_item,
                                               .decide = decide,
                                               .proceed = proceed};

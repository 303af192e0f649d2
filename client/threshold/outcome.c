/* What the members' answers amount to: agreement, another attempt, or an error. */
#include "base/message.h"
#include "client/hsm/verdict.h"
#include "client/threshold/call.h"
#include "private/places.h"
#include "threshold/dkg.h"

#include <stdio.h>
#include <stdlib.h>

/* ---- Failures ------------------------------------------------------------------------------- */

/* Why the member has contributed nothing to the item; NULL if it has, or still may. */
static pl_err error_of(const struct joint *j, const struct item *item, size_t m)
{
    const struct answer *a = item->answer[m];
    if (j->faulty & pl_bit(m))
        return PL_FAIL(THRESHOLD_PART);
    if (j->member[m].error)
        return j->member[m].error;
    return a && a->error != PL_OK && !(j->busy & pl_bit(m)) ? a->error : NULL;
}

/* Each sharing of a P-256 key comes from a ceremony. A member that has missed the commit serves the
 * earlier one without an error, and the others may be too few to sign. */
static bool has_missed_commit(const struct joint *j, const struct item *item)
{
    const struct answer *first = NULL;
    for (size_t m = 0; j->kind == &pl_joint_sign_ecdsa && m < pl_joint_members(j); m++) {
        const struct answer *a = pl_joint_answer(j, item, m);
        if (a && first && !pl_span_eq(a->sharing, first->sharing))
            return true;
        first = first ? first : a;
    }
    return false;
}

bool pl_joint_awaits_commit(const struct joint *j)
{
    if (has_missed_commit(j, j->item))
        return true;
    for (size_t m = 0; m < pl_joint_members(j); m++) {
        const pl_err e = error_of(j, j->item, m);
        if (e && pl_err_code(e) == PL_E_RESHARE_UNFINISHED)
            return true;
    }
    return false;
}

/* A newer vault list could explain the failure, and only a second request waits for that list. */
static bool needs_newer_list(const struct member *member)
{
    return member->error && member->failures == 1 && member->x.unexpected;
}

static struct pl_judged judge(const struct joint *j, const struct item *item, size_t m)
{
    const pl_err e = error_of(j, item, m);
    const bool has_answered = item->answer[m] && !(j->busy & pl_bit(m));
    if (!e)
        return (struct pl_judged){has_answered ? PL_STANDING_ACCEPTED : PL_STANDING_AWAITED, PL_OK};
    if (needs_newer_list(&j->member[m]) && !pl_failure_is_absence(e))
        return (struct pl_judged){PL_STANDING_DOUBTFUL, e};
    return pl_judge(e, 0, j->located->replica[m].successor);
}

static struct pl_round_verdict verdict_of(const struct joint *j, const struct item *item)
{
    struct pl_standings answers; /* not zeroed, since every answer of a call leads here */
    answers.of_team = j->key->anchor->team;
    answers.n = 0;
    for (size_t m = 0; m < pl_joint_members(j); m++)
        pl_standings_add(&answers, judge(j, item, m));
    return pl_verdict_of(&answers, j->needed);
}

bool pl_joint_is_refused(const struct joint *j, const struct item *item)
{
    return verdict_of(j, item).kind == PL_VERDICT_REFUSED;
}

/* Whether the members that are not known to lack a version would suffice for its rotation. */
static bool may_be_acknowledged(const struct joint *j, pl_member_set behind)
{
    const unsigned members = (unsigned)pl_joint_members(j);
    const struct pl_threshold_key key = {.k = j->located->threshold,
                                         .n = members + (unsigned)j->located->vacancies};
    return members - pl_members_count(behind) >= pl_reshare_quorum(&key);
}

/* While a rotation has reached only some members, all of them have the version before it. A call
 * goes back to that only if the members that lack the new one prove that the rotation has not
 * succeeded. Otherwise it waits for those to catch up, or for the members that have not answered.
 */
static pl_member_set agree_on_version(const struct joint *j, struct item *item)
{
    uint32_t newest = 0;
    pl_member_set ahead = 0, behind = 0;
    for (size_t m = 0; m < pl_joint_members(j); m++) {
        const struct answer *a = pl_joint_answer(j, item, m);
        for (size_t other = 0; a && other < pl_joint_members(j); other++) {
            const struct answer *b = pl_joint_answer(j, item, other);
            if (b && b->version + 1 == a->version && (!newest || a->version == newest)) {
                newest = a->version;
                ahead |= pl_bit(m);
                behind |= pl_bit(other);
            }
        }
    }
    /* A handle that knows the version goes back only for k members, who cannot all be lying. */
    const bool is_known = pl_hsm_key_newest_version(j->key) >= newest &&
                          pl_members_count(behind) < j->located->threshold;
    if (is_known || may_be_acknowledged(j, behind))
        return behind;
    if (behind && newest > 1 && !item->use.has_version) {
        item->use.has_agreed_version = true;
        item->use.agreed_version = newest - 1;
    }
    return ahead;
}

static pl_member_set worth_asking(const struct joint *j, struct item *item)
{
    const bool makes = j->request.op == PL_HSM_SIGN || j->request.op == PL_HSM_WRAP;
    pl_member_set again = makes ? agree_on_version(j, item) : 0, answered = 0;
    for (size_t m = 0; m < pl_joint_members(j); m++) {
        const struct pl_judged a = judge(j, item, m);
        /* The second request waits for a vault that is restarting, and for a newer vault list. */
        const bool is_first = a.error != PL_OK && j->member[m].failures < 2;
        const bool is_changing =
            a.standing == PL_STANDING_DOUBTFUL && pl_err_class(a.error) == PL_C_CONFLICT;
        if (is_changing || (is_first && a.standing >= PL_STANDING_DOUBTFUL))
            again |= pl_bit(m);
        answered |= a.error != PL_OK ? 0 : pl_bit(m);
    }
    /* Enough have answered, but for different sharings. */
    const bool differ = !again && j->request.op != PL_HSM_WRAP && j->request.op != PL_HSM_UNWRAP &&
                        pl_members_count(answered) >= j->needed && j->attempts < 3;
    return differ ? answered : again;
}

pl_member_set pl_joint_worth_asking(struct joint *j)
{
    pl_member_set again = 0;
    for (struct item *item = j->item; item < j->item + j->items; item++)
        if (!item->result && !pl_joint_is_refused(j, item))
            again |= worth_asking(j, item);
    return again;
}

static struct pl_hsm_result *failure_of(const struct joint *j, struct pl_round_verdict v)
{
    char detail[PL_DETAIL_SIZE];
    const size_t m = v.at;
    const struct member *member = &j->member[m];
    snprintf(detail, sizeof(detail), "vault %s", pl_short_id(&j->located->replica[m].place).text);
    const bool own = member->error && member->detail && !(j->faulty & pl_bit(m));
    return own ? pl_result_diagnosed(v.error, member->detail, member->x.diagnosis)
               : pl_result_failed(v.error, detail);
}

static bool lacks_share(const struct joint *j, const struct item *item, size_t m)
{
    return judge(j, item, m).standing == PL_STANDING_ABSENT;
}

/* Why a member whose answer is an error has not contributed. */
static const char *excuse_of(const struct joint *j, const struct item *item, size_t m)
{
    const pl_err e = error_of(j, item, m);
    if (pl_code_is_silence(pl_err_code(e)))
        return " does not answer";
    if (j->faulty & pl_bit(m))
        return " sent a wrong part";
    if (lacks_share(j, item, m))
        return " has no share until `pleiad repair` has run";
    return pl_failure_is_absence(e) ? " cannot serve now" : " refuses";
}

static struct pl_hsm_result *too_few(const struct joint *j, const struct item *item, pl_err cause)
{
    char detail[PL_DETAIL_SIZE];
    struct pl_outage outage = {0};
    struct pl_wr names = pl_wr_fixed(detail, sizeof(detail) - 1);
    pl_wr_str(&names, "this needs ");
    pl_wr_decimal(&names, j->needed);
    pl_wr_str(&names, " of the key's members to agree");
    for (size_t m = 0; m < pl_joint_members(j); m++) {
        const pl_err e = error_of(j, item, m);
        pl_outage_add(&outage, j->located->replica[m].place.endpoint, pl_err_code(e ? e : PL_OK));
        if (!e)
            continue;
        const struct pl_short_id id = pl_short_id(&j->located->replica[m].place);
        pl_wr_all(&names, (const char *[]){", vault ", id.text, excuse_of(j, item, m), NULL});
    }
    detail[names.n] = '\0';
    char lost[PL_OUTAGE_SIZE];
    return pl_outage_detail(lost, &outage) ? pl_result_failed(cause, lost)
                                           : pl_result_failed(PL_FAIL(THRESHOLD_FEW), detail);
}

/* Two members of a P-256 key cannot sign, but can give the successors of the others a share. */
static bool awaits_repair(const struct joint *j, const struct item *item)
{
    unsigned possible = 0;
    for (size_t m = 0; m < pl_joint_members(j); m++)
        possible += !lacks_share(j, item, m);
    return j->kind == &pl_joint_sign_ecdsa && possible >= j->located->threshold;
}

/* Whether the verdict's answer explains the failure alone. In an outage, a summary names every
 * member instead. */
static bool explains_failure(const struct joint *j, const struct item *item,
                             struct pl_round_verdict v)
{
    const enum pl_code code = pl_err_code(v.error);
    size_t others = 0;
    if (v.at == pl_joint_members(j) || code == PL_E_THRESHOLD_NONCE)
        return false;
    if (lacks_share(j, item, v.at) && awaits_repair(j, item))
        return false;
    const struct pl_judged a = judge(j, item, v.at);
    for (size_t m = 0; m < pl_joint_members(j); m++)
        others += pl_err_code(judge(j, item, m).error) != code;
    const bool is_outage = pl_code_is_silence(code) || pl_err_class(a.error) == PL_C_LOCKED ||
                           code == PL_E_OUTCOME_UNKNOWN || code == PL_E_CALL_QUEUE ||
                           a.error->for_now;
    return !pl_is_away(a.standing) || (!is_outage && others < j->needed);
}

struct pl_hsm_result *pl_joint_failure(const struct joint *j, const struct item *item)
{
    const struct pl_round_verdict v = verdict_of(j, item);
    if (explains_failure(j, item, v))
        return failure_of(j, v);
    if (has_missed_commit(j, item))
        return pl_result_failed(PL_FAIL(RESHARE_UNFINISHED), "");
    return too_few(j, item, v.error);
}

size_t pl_joint_places(struct pl_place out[static PL_MEMBERS_MAX], const struct joint *j,
                       pl_member_set members)
{
    size_t n = 0;
    for (size_t m = 0; m < pl_joint_members(j); m++)
        if (members & pl_bit(m))
            out[n++] = j->located->replica[m].place;
    return n;
}

struct pl_hsm_result *pl_joint_no_signature(const struct joint *j, pl_member_set members)
{
    char detail[PL_DETAIL_SIZE], ids[PL_PLACE_IDS_SIZE];
    struct pl_place places[PL_MEMBERS_MAX];
    const size_t n = pl_joint_places(places, j, members);
    (void)snprintf(detail, sizeof(detail),
                   "no valid signature follows from the parts of vault%s %s", n > 1 ? "s" : "",
                   pl_place_ids(ids, places, n));
    return pl_result_failed(PL_FAIL(THRESHOLD_PART), detail);
}

/* ---- Operations whose result is what k members say ------------------------------------------ */

static bool say_the_same(const struct answer *a, const struct answer *b)
{
    return a && b && a->valid == b->valid && a->version == b->version &&
           pl_span_eq(a->sharing, b->sharing);
}

static const struct answer *agreed(const struct joint *j, const struct item *item, bool valid)
{
    for (size_t m = 0; m < pl_joint_members(j); m++) {
        const struct answer *a = pl_joint_answer(j, item, m);
        unsigned same = 0;
        for (size_t other = 0; other < pl_joint_members(j); other++)
            same += say_the_same(a, pl_joint_answer(j, item, other));
        if (same >= j->needed && a->valid == valid)
            return a;
    }
    return NULL;
}

/* A member that lacks the newest version refuses its signatures, so the others are heard first. */
static void decide_verify(struct joint *j, struct item *item)
{
    const struct answer *a = agreed(j, item, true);
    unsigned possible = pl_members_count(j->busy);
    for (size_t m = 0; m < pl_joint_members(j); m++)
        possible += pl_joint_answer(j, item, m) && item->answer[m]->valid;
    if (!a && possible < j->needed)
        a = agreed(j, item, false);
    if (!a)
        return;
    item->result = pl_result_new((struct pl_span){0}, a->version);
    if (item->result->error == PL_OK && !a->valid)
        item->result->error = PL_FAIL(SIGNATURE);
}

static void decide_describe(struct joint *j, struct item *item)
{
    const struct answer *a = agreed(j, item, false);
    const size_t size = pl_api_scratch(PL_API_key);
    if (!a)
        return;
    void *memory PL_CLEANUP(pl_heap_cleanup) = malloc(size);
    struct pl_arena scratch = pl_arena(memory, memory ? size : 0);
    item->result = pl_decode(j->key, PL_HSM_DESCRIBE, 0,
                             &(struct pl_api_in){.body = a->data, .scratch = &scratch});
}

const struct joint_kind pl_joint_verify = {.decide = decide_verify};
const struct joint_kind pl_joint_describe = {.decide = decide_describe};

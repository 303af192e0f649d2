/* What the members' answers amount to: agreement, another attempt, or an error. */
#include "base/message.h"
#include "client/threshold/call.h"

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

static bool is_unavailable(pl_err e)
{
    const enum pl_code code = pl_err_code(e);
    const enum pl_class class = pl_err_class(e);
    return pl_code_is_silence(code) || class == PL_C_LOCKED || code == PL_E_OUTCOME_UNKNOWN ||
           code == PL_E_WITNESSES_AWAY || code == PL_E_WITNESSES_AWAITED ||
           code == PL_E_CALL_QUEUE || e->for_now;
}

/* A reshare is in progress, or the descriptor is about to follow one. */
static bool is_changing(pl_err e)
{
    const enum pl_code code = pl_err_code(e);
    return code == PL_E_RESHARE_UNFINISHED || code == PL_E_THRESHOLD_NONCE ||
           code == PL_E_NOT_A_MEMBER;
}

bool pl_joint_awaits_commit(const struct joint *j)
{
    for (size_t m = 0; m < pl_joint_members(j); m++) {
        const pl_err e = error_of(j, j->item, m);
        if (e && pl_err_code(e) == PL_E_RESHARE_UNFINISHED)
            return true;
    }
    return false;
}

static bool refuses(pl_err e) { return e && !is_unavailable(e) && !is_changing(e); }

/* A newer vault list could explain the failure, and only a second request waits for that list. */
static bool needs_newer_list(const struct member *member)
{
    return member->error && member->failures == 1 && member->x.unexpected;
}

bool pl_joint_is_refused(const struct joint *j, const struct item *item)
{
    size_t refusals = 0;
    for (size_t m = 0; m < pl_joint_members(j); m++)
        refusals += refuses(error_of(j, item, m)) && !needs_newer_list(&j->member[m]);
    return pl_joint_members(j) - refusals < j->needed;
}

/* While a rotation has reached only some members, all of them have the version before it. Once
 * fewer than k lack it, the rotation has succeeded, and a handle that knows this does not go back.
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
    const bool rotated = pl_hsm_key_newest_version(j->key) >= newest &&
                         pl_members_count(behind) < j->located->threshold;
    if (rotated)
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
        const pl_err e = error_of(j, item, m);
        /* The second request waits for a vault that is restarting. */
        if (e && (is_changing(e) || needs_newer_list(&j->member[m]) ||
                  (is_unavailable(e) && j->member[m].failures < 2)))
            again |= pl_bit(m);
        answered |= e ? 0 : pl_bit(m);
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

/* The member whose error the most others share, among those for which `counts` is true. */
static size_t most_common(const struct joint *j, const struct item *item, bool (*counts)(pl_err))
{
    size_t best = pl_joint_members(j), most = 0;
    for (size_t m = 0; m < pl_joint_members(j); m++) {
        const pl_err e = error_of(j, item, m);
        size_t same = 0;
        for (size_t other = 0; e && counts(e) && other < pl_joint_members(j); other++)
            same +=
                error_of(j, item, other) && pl_err_code(error_of(j, item, other)) == pl_err_code(e);
        best = same > most ? m : best;
        most = same > most ? same : most;
    }
    return best;
}

static struct pl_hsm_result *failure_of(const struct joint *j, const struct item *item, size_t m)
{
    char detail[PL_DETAIL_SIZE];
    const struct member *member = &j->member[m];
    snprintf(detail, sizeof(detail), "vault %s", pl_short_id(&j->located->replica[m].place).text);
    const bool own = member->error && member->detail && !(j->faulty & pl_bit(m));
    return own ? pl_result_diagnosed(error_of(j, item, m), member->detail, member->x.diagnosis)
               : pl_result_failed(error_of(j, item, m), detail);
}

static struct pl_hsm_result *too_few(const struct joint *j, const struct item *item)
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
        pl_wr_str(&names, ", vault ");
        pl_wr_str(&names, pl_short_id(&j->located->replica[m].place).text);
        pl_wr_str(&names, pl_code_is_silence(pl_err_code(e)) ? " does not answer"
                          : j->faulty & pl_bit(m)            ? " sent a wrong part"
                          : is_unavailable(e)                ? " cannot serve now"
                                                             : " refuses");
    }
    detail[names.n] = '\0';
    const size_t m = most_common(j, item, is_unavailable);
    char lost[PL_OUTAGE_SIZE];
    return pl_outage_detail(lost, &outage) ? pl_result_failed(error_of(j, item, m), lost)
                                           : pl_result_failed(PL_FAIL(THRESHOLD_FEW), detail);
}

static bool is_unfinished(pl_err e)
{
    return is_changing(e) && pl_err_code(e) != PL_E_THRESHOLD_NONCE;
}

/* Whether enough members would take part if the unavailable ones served. */
static bool is_outage(const struct joint *j, const struct item *item)
{
    size_t able = 0;
    for (size_t m = 0; m < pl_joint_members(j); m++)
        able += !error_of(j, item, m) || is_unavailable(error_of(j, item, m));
    return able >= j->needed;
}

struct pl_hsm_result *pl_joint_failure(const struct joint *j, const struct item *item)
{
    const size_t m = most_common(j, item, pl_joint_is_refused(j, item) ? refuses : is_unfinished);
    if (m == pl_joint_members(j))
        return too_few(j, item);
    struct pl_hsm_result *r = failure_of(j, item, m);
    if (pl_err_code(r->error) == PL_E_NOT_A_MEMBER && is_outage(j, item))
        r->error = pl_for_now(r->error);
    return r;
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
    void *memory = a ? malloc(size) : NULL;
    if (!a)
        return;
    struct pl_arena scratch = pl_arena(memory, memory ? size : 0);
    item->result = pl_decode(j->key, PL_HSM_DESCRIBE, 0,
                             &(struct pl_api_in){.body = a->data, .scratch = &scratch});
    free(memory);
}

const struct joint_kind pl_joint_verify = {.decide = decide_verify};
const struct joint_kind pl_joint_describe = {.decide = decide_describe};

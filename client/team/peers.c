/* Whether a team's vaults accept each other. Under a new basis, each vault forgets what it had
 * verified about its peers (core/vault/team/lines.h). Vaults that then cannot verify each other
 * have no witnesses and deal no parts of their roots, so such a roster is not published. */
#include "client/inventory/generations.h"
#include "client/team/team.h"
#include "private/unlock.h"
#include "policy/team/generation.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { ASK_MS = 3000 };

struct peers {
    struct pl_app *app;
    size_t n;
    struct pl_replica vault[PL_VAULTS_MAX];
    struct pl_claims claims[PL_VAULTS_MAX];
    struct pl_round evidence;
    /* Sets of the vaults that answer. The dependent ones need peers to witness or open them. */
    uint64_t joining, staying, dependent;
    bool witnessed;
    /* While they verify: each vault's request, and the peers that it has yet to accept. */
    struct pl_round_request request[PL_VAULTS_MAX];
    uint64_t unverified[PL_VAULTS_MAX];
    /* The vaults of which one wrong clock could explain every untimely verification so far. */
    uint64_t suspects;
};

static void peers_free(struct peers **p)
{
    if (*p)
        pl_round_free(&(*p)->evidence);
    free(*p);
}

static pl_err peers_new(struct peers **out, struct pl_app *app, const struct pl_roster *roster)
{
    struct peers *p = *out = calloc(1, sizeof(*p));
    PL_REQUIRE(p, NO_MEMORY);
    p->app = app;
    p->n = roster->m.vaults.n;
    for (size_t i = 0; i < p->n; i++)
        p->vault[i].place = pl_roster_place(&roster->m.vaults.v[i]);
    return PL_OK;
}

static struct pl_round round_of(struct peers *p, const char *method, const char *path)
{
    return (struct pl_round){.replica = p->vault,
                             .vaults = pl_first_vaults(p->n),
                             .method = method,
                             .path = path,
                             .each = p->request,
                             .deadline_ms = ASK_MS,
                             .as = PL_AS_INSPECTOR,
                             .repeatable = true,
                             .user = p};
}

/* ---- Before a roster is published ------------------------------------------------------------ */

/* Each vault is asked for its status, and then for its evidence. */
static bool take_status(struct pl_round *r, size_t i)
{
    struct pl_parsed parsed PL_CLEANUP(pl_parsed_free) = {0};
    const struct pl_hsm_result *a = r->answer[i];
    struct peers *p = r->user;
    struct pl_api_status m;
    if (p->request[i].path || a->error != PL_OK)
        return false;
    const bool witnessed =
        pl_parse(&parsed, PL_API_status, &m, pl_result_span(a)) == PL_OK && m.witnesses;
    p->witnessed |= witnessed;
    p->dependent |= (uint64_t)(witnessed || !pl_span_zero(PL_ARR(p->claims[i].pleiad.unlock))) << i;
    p->request[i].path = "/v1/attestation";
    return true;
}

static pl_err gather(struct peers *p, const struct pl_roster *now)
{
    p->evidence = round_of(p, "GET", "/v1/status");
    p->evidence.claims = p->claims;
    p->evidence.answered = take_status;
    PL_TRY(pl_round_run_as(&p->evidence, p->app, NULL));
    for (size_t i = 0; i < p->n; i++) {
        uint64_t *set =
            pl_roster_vault(now, p->vault[i].place.vault_id) ? &p->staying : &p->joining;
        *set |= (uint64_t)(p->evidence.answer[i]->error == PL_OK) << i;
    }
    return PL_OK;
}

static pl_err check_builds(const struct peers *p, const struct pl_roster *next, uint64_t vaults)
{
    for (size_t i = 0; i < p->n; i++)
        if ((vaults >> i & 1) &&
            pl_roster_accepts_witness(next, &p->claims[i], pl_app_now()) != PL_OK)
            return pl_hsm_explain(
                PL_FAIL(CONFIG_PROGRAM),
                "nothing was changed, because the new roster does not accept the build or platform "
                "of the vault at %s, so its peers would refuse it; first accept that with `pleiad "
                "constellation update`, or %s",
                p->vault[i].place.endpoint,
                p->joining >> i & 1 ? "start an accepted build in an empty directory"
                                    : "stop or replace that vault");
    return PL_OK;
}

static bool offer_next_peer(struct peers *p, size_t i)
{
    if (!p->unverified[i])
        return false;
    const struct pl_hsm_result *evidence = p->evidence.answer[__builtin_ctzll(p->unverified[i])];
    p->request[i] = (struct pl_round_request){.body = pl_result_span(evidence)};
    return true;
}

/* A vault with a wrong clock is like one that is away, and follows the change once that is right.
 * The others can do without it only if all of them answer. */
static bool blames_one_clock(struct peers *p, size_t i, const struct pl_hsm_result *answer)
{
    const uint64_t pair = UINT64_C(1) << i | UINT64_C(1) << __builtin_ctzll(p->unverified[i]);
    if (answer->diagnosis.cause != PL_API_CAUSE_CLOCK || !(p->suspects & pair))
        return false;
    p->suspects &= pair;
    return true;
}

static bool take_verdict(struct pl_round *r, size_t i)
{
    struct peers *p = r->user;
    if (r->answer[i]->error != PL_OK && !blames_one_clock(p, i, r->answer[i]))
        return false;
    p->unverified[i] &= p->unverified[i] - 1;
    return offer_next_peer(p, i);
}

/* A vault verifies itself too, to learn its machine. Those that join are left out, because the
 * roots of trust for them may come only with the next configuration. */
static pl_err check_pairs(struct peers *p)
{
    struct pl_round r PL_CLEANUP(pl_round_free) = round_of(p, "POST", "/v1/team/verify");
    r.vaults = p->staying & p->dependent;
    r.answered = take_verdict;
    p->suspects = (p->staying | p->joining) == pl_first_vaults(p->n) ? p->staying : 0;
    for (size_t i = 0; i < p->n; i++) {
        p->unverified[i] = r.vaults >> i & 1 ? p->staying : 0;
        (void)offer_next_peer(p, i);
    }
    PL_TRY(r.vaults ? pl_round_run_as(&r, p->app, NULL) : PL_OK);
    for (size_t i = 0; i < p->n; i++) {
        const pl_err e = p->unverified[i] ? r.answer[i]->error : PL_OK;
        if (pl_code_refuses_peer(pl_err_code(e)))
            return pl_hsm_explain(
                e,
                "nothing was changed, because the vault at %s could not verify the one at %s under "
                "the new roster: %s. Correct that on its host, or stop or replace it, and try "
                "again",
                p->vault[i].place.endpoint,
                p->vault[__builtin_ctzll(p->unverified[i])].place.endpoint, pl_error_text(e));
    }
    return PL_OK;
}

static bool adds_vault(const struct pl_roster *now, const struct pl_roster *next)
{
    for (size_t i = 0; i < next->m.vaults.n; i++)
        if (!pl_roster_vault(now, next->m.vaults.v[i].vault_id))
            return true;
    return false;
}

pl_err pl_team_check_peers(const struct pl_team *team, const struct pl_roster *next)
{
    struct peers *p PL_CLEANUP(peers_free) = NULL;
    const struct pl_roster *now = pl_anchor_roster(team->anchor);
    if (!pl_roster_has_annex(next) || next->m.serial <= now->m.serial || !now->m.vaults.n ||
        !(next->m.new_basis || adds_vault(now, next)))
        return PL_OK;
    PL_TRY(peers_new(&p, team->app, next));
    PL_TRY(gather(p, now));
    PL_TRY(check_builds(p, next, p->witnessed ? p->joining : 0));
    if (!next->m.new_basis)
        return PL_OK;
    PL_TRY(check_builds(p, next, p->staying & p->dependent));
    return check_pairs(p);
}

/* ---- Afterwards ------------------------------------------------------------------------------ */

pl_err pl_team_peers_accept(const struct pl_team *team, const uint8_t vault_id[PL_ID_BYTES])
{
    struct peers *p PL_CLEANUP(peers_free) = NULL;
    const struct pl_roster *roster = pl_anchor_roster(team->anchor);
    struct pl_peer_refusal refusal;
    char text[PL_DETAIL_SIZE];
    pl_hsm_enter();
    PL_REQUIRE(pl_roster_vault(roster, vault_id), VAULT_UNLISTED);
    if (!pl_roster_has_annex(roster))
        return PL_OK;
    PL_TRY(peers_new(&p, team->app, roster));
    struct pl_round r PL_CLEANUP(pl_round_free) = round_of(p, "GET", PL_GENERATION_REPORT);
    PL_TRY(pl_round_run_as(&r, team->app, NULL));
    pl_peer_refusal_read(&refusal, &r, vault_id);
    if (2 * (size_t)refusal.peers < p->n)
        return PL_OK;
    pl_peer_refusal_text(text, &refusal);
    return pl_hsm_explain(pl_told_err(refusal.code), "%s", text);
}

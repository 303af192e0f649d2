/* Carrying out a change for a team. One roster decides it: it lists the vaults that stay, names
 * their next configuration, and accepts that one and the previous. Anybody can do the rest:
 *
 *  1. Deliver the configuration, and wait until all vaults serve under it.
 *  2. Retire the vaults that leave, unless that would now lose something.
 *
 * A closing roster then accepts only the new configuration; see closing.h. */
#include "private/customers.h"
#include "policy/config.h"
#include "private/restore.h"
#include "private/team_state.h"
#include "tools/team/restore.h"
#include "tools/constellation/closing.h"
#include "tools/constellation/providers.h"
#include "tools/constellation/terms.h"
#include "tools/constellation/tpms.h"

#include <string.h>

struct listing {
    struct pl_place place[PL_VAULTS_MAX];
    struct pl_succession succession[TOOL_SUCCESSIONS_MAX];
    struct profiles profiles;
    struct pl_vault_list_spec spec;
};

static void listing_free(struct listing *l) { profiles_free(&l->profiles); }

static pl_err add_succession(struct listing *l, const char *from, const char *to)
{
    PL_REQUIRE(l->spec.successions < TOOL_SUCCESSIONS_MAX, JSON_LENGTH);
    struct pl_succession *s = &l->succession[l->spec.successions++];
    PL_TRY(pl_unhex(s->from, PL_ID_BYTES, pl_span_str(from)));
    return pl_unhex(s->to, PL_ID_BYTES, pl_span_str(to));
}

/* The vaults that stay, with the profiles that are in l->profiles. */
static pl_err list_vaults(struct listing *l, const struct record *r)
{
    l->spec = (struct pl_vault_list_spec){.place = l->place,
                                          .succession = l->succession,
                                          .vault_profile = l->profiles.text,
                                          .vault_profiles = l->profiles.n};
    for (const struct member *m = r->member; m < r->member + r->members; m++) {
        if (m->leaves)
            continue;
        struct pl_place *p = &l->place[l->spec.places++];
        PL_TRY(pl_unhex(p->vault_id, PL_ID_BYTES, pl_span_str(m->id)));
        memcpy(p->endpoint, m->endpoint, sizeof(m->endpoint));
    }
    return PL_OK;
}

/* ---- Proposing ------------------------------------------------------------------------------- */

int roster_check(const struct constellation *c)
{
    if (tool_roster_field(&c->team, "adopted").n && !*c->r.root)
        return tool_fail_with(c->t, c->h.dir, PL_FAIL(TEAM_FOLDER),
                              "the adoption is unfinished; repeat `pleiad team init --adopt`");
    if (c->lacks_config)
        return tool_fail_with(
            c->t, c->h.dir, PL_FAIL(CONSTELLATION_PENDING),
            "neither this folder nor a vault that answers has the configuration %.16s, which the "
            "roster names. Run `pleiad team apply` here with the signed request, or resume in the "
            "folder that made it; if both are lost, `resume --force` makes another",
            c->r.root);
    return -1;
}

static pl_err draft(struct constellation *c)
{
    struct listing l PL_CLEANUP(listing_free) = {0};
    struct profiles drafts PL_CLEANUP(profiles_free) = {0};
    struct profiles kept PL_CLEANUP(profiles_free) = {0};
    struct pl_wr previous PL_CLEANUP(pl_wr_free) = {0};
    struct pl_team_change change = {
        .vaults = &l.spec, .quorum_lost = c->quorum_lost, .new_basis = c->new_authorities};
    const bool configures = c->pending && !c->same_config;
    /* Without a quorum nothing serves under the previous configuration. */
    const bool transition = configures && !c->quorum_lost;
    /* A change that names no profiles takes those in the folder. */
    PL_TRY(c->order.builds ? profiles_write(c, transition)
                           : profiles_draft(&drafts, &c->r, transition));
    PL_TRY(terms_keep_each(&kept, c, &drafts));
    PL_TRY(terms_narrow_each(&l.profiles, c, &kept));
    PL_TRY(tpms_put(&l.profiles, c));
    PL_TRY(list_vaults(&l, &c->r));
    for (const struct member *m = c->r.member; m < c->r.member + c->r.members; m++)
        PL_TRY(*m->successor ? add_succession(&l, m->id, m->successor) : PL_OK);
    if (configures) {
        change.config = (struct pl_bytes){c->r.config.p, c->r.config.n};
        PL_TRY(configs_keep(&c->h, pl_wr_span(&c->r.config)));
    }
    if (configures && configs_find(&previous, c, c->r.replaces)) {
        change.replaced_config = (struct pl_bytes){previous.p, previous.n};
        PL_TRY(configs_keep(&c->h, pl_wr_span(&previous)));
    }
    PL_TRY(pl_team_change(c->team.team, &change));
    return closing_mark_retirees(c, &l.profiles);
}

int roster_propose(struct constellation *c)
{
    if (pl_team_has_customers(c->team.team) && profiles_have_idle_build(c))
        tool_note(
            c->t,
            "warning: this change withdraws a build that no vault runs; if that was announced to "
            "customers, repeat `pleiad constellation update --build` afterwards");
    pl_err e = draft(c);
    providers_tell_signers(c);
    if (e == PL_OK && !c->order.unattended)
        return tool_team_commit(c->t, &c->team);
    if (e == PL_OK)
        e = tool_team_commit_now(c->t, &c->team);
    if (pl_err_code(e) == PL_E_ROSTER_QUORUM)
        return tool_fail(c->t, "roster (give --sign-with for each further administrator)", e);
    return e == PL_OK ? -1 : tool_use_fail(c->t, "roster", e);
}

/* ---- The list of an adopted owner ------------------------------------------------------------ */

static pl_err list_successions(struct listing *l, struct constellation *c)
{
    char from[HEX_SIZE], to[HEX_SIZE];
    struct pl_span item;
    struct pl_json j;
    pl_json_init(&j, tool_roster_field(&c->team, "successors"));
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &item);) {
        tool_json_text(from, sizeof(from), item, "from");
        tool_json_text(to, sizeof(to), item, "to");
        const struct member *old = record_find(&c->r, from);
        PL_TRY(!old || old->leaves ? add_succession(l, from, to) : PL_OK);
    }
    return PL_OK;
}

/* Anchors from before the adoption follow this list instead of the roster. */
static pl_err update_owners_list(struct constellation *c, bool transition)
{
    struct listing l PL_CLEANUP(listing_free) = {0};
    struct profiles copied PL_CLEANUP(profiles_free) = {0};
    struct pl_app *owner PL_CLEANUP(tool_app_close) = NULL;
    if (!tool_roster_field(&c->team, "adopted").n || !tool_has_owner_key(&c->h))
        return PL_OK;
    PL_TRY(profiles_copy(&copied, tool_roster_field(&c->team, "vault_profiles"),
                         transition ? NULL : c->r.root));
    PL_TRY(terms_narrow_each(&l.profiles, c, &copied));
    PL_TRY(list_vaults(&l, &c->r));
    PL_TRY(list_successions(&l, c));
    PL_TRY(tool_sole_owner(&owner, &c->h));
    return apply_list(c, owner, &l.spec, transition, NULL);
}

/* ---- Finishing ------------------------------------------------------------------------------- */

pl_err roster_set_profiles(struct constellation *c, const struct profiles *profiles)
{
    struct listing l PL_CLEANUP(listing_free) = {0};
    PL_TRY(terms_narrow_each(&l.profiles, c, profiles));
    PL_TRY(list_vaults(&l, &c->r));
    return pl_team_change(c->team.team, &(struct pl_team_change){.vaults = &l.spec});
}

bool roster_awaits_restore(const struct constellation *c)
{
    struct pl_hsm *hsm = NULL;
    const bool awaits =
        pl_hsm_open(&hsm, &PL_HSM_CONFIG(.folder = c->h.dir, .as_owner = true)) == PL_OK &&
        pl_hsm_awaits_restore(hsm);
    pl_hsm_close(hsm);
    return awaits;
}

static void tell_next_steps(const struct constellation *c)
{
    if (tool_roster_field(&c->team, "adopted").n && !tool_has_owner_key(&c->h))
        tool_note(c->t, "if an application still has an anchor from before the adoption, run "
                        "`pleiad constellation resume` now in the folder that has owner.pem");
    if (roster_awaits_restore(c)) {
        tool_pass_on_freezes(c->t, &c->team);
        if (!c->order.restores)
            tool_note(c->t,
                      "agents and creators now wait for a restore. The custodians run `pleiad "
                      "constellation recover --backup`, and you then run `pleiad constellation "
                      "confirm`, with --no-restore if there is no backup");
    } else if (tool_roster_field(&c->team, "lost").n && !c->order.repairs) {
        tool_note(c->t, "the vaults have a quorum again; `pleiad repair --all` restores the copies "
                        "of the keys that survived");
    }
}

/* A folder that was made during a restore has an instance id that nothing has checked yet, and
 * would seal the vaults' marks under it. The confirmation fills the vaults after that check. */
static bool may_fill(const struct constellation *c)
{
    char cache[PATH_MAX];
    tool_path(cache, &c->h, "keys");
    return !c->order.restores || tool_exists(cache);
}

int roster_apply(struct constellation *c)
{
    const bool changes = c->pending;
    /* A vault adopts only the configuration that its own roster names. One that does not get the
     * roster is reported below. */
    (void)!pl_team_apply(c->team.team, NULL, NULL);
    pl_err e = changes ? update_owners_list(c, true) : PL_OK;
    int code = e == PL_OK ? converge(c) : tool_fail(c->t, "the owner's vault list", e);
    if (code < 0 && changes && may_fill(c))
        tool_team_fill_vaults(c->t, &c->h);
    if (code < 0)
        code = losses_check_retirement(c);
    if (code >= 0)
        return code;
    retire(c);
    record_settle(&c->r);
    c->pending = c->same_config = false;
    code = closing_end_replaced(c);
    if (code >= 0)
        return code;
    e = update_owners_list(c, false);
    if (e != PL_OK)
        return tool_fail(c->t, "the owner's vault list", e);
    parts_await(&c->team);
    if (changes)
        tell_next_steps(c);
    e = pl_team_require_instance(c->h.dir) == PL_OK ? tool_keep_anchor(c->app, &c->h) : PL_OK;
    return e == PL_OK ? -1 : tool_app_fail(c->t, c->app, c->h.dir, e);
}

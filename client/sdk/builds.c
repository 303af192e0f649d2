/* The actions on an application's list of builds. */
#include "client/sdk/manage.h"
#include "private/builds.h"
#include "private/cleanup.h"
#include "private/requests.h"

#include <string.h>

pl_err pl_manage_build_list(struct pl_manage_call *c)
{
    struct pl_builds *builds PL_CLEANUP(pl_builds_cleanup) = NULL;
    struct pl_hsm_result *json PL_CLEANUP(pl_result_cleanup) = NULL;
    PL_TRY(pl_builds_read(&builds, c->hsm, c->in.app, PL_BUILDS_AND_PROPOSALS));
    PL_TRY(pl_builds_json(&json, builds));
    pl_jw_put_raw(&c->json, "builds", pl_result_span(json));
    return PL_OK;
}

pl_err pl_manage_build_stage(struct pl_manage_call *c)
{
    const struct pl_stage_spec spec = pl_manage_stage_spec(&c->in);
    uint8_t sha256[PL_SHA256_BYTES];
    PL_TRY(pl_build_stage(c->hsm, &spec, sha256));
    pl_jw_put_hex(&c->json, "sha256", PL_ARR(sha256));
    return PL_OK;
}

pl_err pl_manage_build_retire(struct pl_manage_call *c)
{
    struct pl_builds *builds PL_CLEANUP(pl_builds_cleanup) = NULL;
    const struct pl_build *build;
    PL_TRY(pl_builds_read(&builds, c->hsm, c->in.app, PL_BUILDS_IN_FORCE));
    PL_TRY(pl_builds_find_promoted(&build, builds, c->in.app, c->in.name));
    PL_TRY(pl_hsm_retire_build(c->hsm, build->application, build->name, build->sha256));
    pl_jw_put_hex(&c->json, "sha256", PL_ARR(build->sha256));
    if (*pl_hsm_detail())
        pl_put_text(&c->json, "warning", pl_hsm_detail());
    return PL_OK;
}

/* ---- Promoting ------------------------------------------------------------------------------- */

/* The team has an app of its own, since other threads share that of the pl_hsm. */
struct promotion {
    struct pl_builds *builds;
    struct pl_app *app;
    struct pl_team *team;
    struct pl_approval *roster; /* NULL: the list has the build */
    struct pl_waiting *request, *earlier;
};

static void promotion_end(struct promotion *p)
{
    pl_waiting_close(p->earlier);
    pl_waiting_close(p->request);
    pl_approval_close(p->roster);
    pl_team_close(p->team);
    pl_app_close(p->app);
    pl_builds_free(p->builds);
}

/* Any creator can stage another build under the same name, so the digest decides. */
static pl_err draft(struct promotion *p, struct pl_manage_call *c)
{
    const struct pl_manage_arguments *in = &c->in;
    const struct pl_build *b;
    if (!c->hsm->folder)
        return pl_hsm_explain(PL_FAIL(TEAM_FOLDER), "a promotion needs an administrator's folder");
    PL_TRY(pl_builds_read(&p->builds, c->hsm, in->app, PL_BUILDS_AND_PROPOSALS));
    PL_TRY(pl_builds_find_promotable(&b, p->builds, in->app, in->name));
    if (strcmp(pl_hex32(b->sha256).text, in->seen) != 0)
        return pl_hsm_explain(PL_FAIL(POLICY_VERSION),
                              "`seen` is not the sha256 of %s; read it again with build.list",
                              b->name);
    PL_TRY(pl_hsm_folder_app(&p->app, &(struct pl_app_config){.no_tee = true}, c->hsm->folder));
    PL_TRY(pl_team_open(&p->team, p->app, c->hsm->folder));
    PL_TRY(pl_team_admit(p->team, in->app, b->name, b->profile, NULL));
    if (pl_builds_find_digest(p->builds, in->app, b->sha256, PL_BUILD_RETIRED))
        PL_TRY(pl_team_readmit(p->team, in->app, b->sha256));
    return pl_team_request(p->team, in->reason ? in->reason : b->note, &p->roster);
}

static pl_err sign(struct promotion *p, const struct pl_signing_key *key)
{
    const unsigned missing = pl_team_missing(p->roster, NULL);
    PL_TRY(pl_approval_sign(p->roster, key));
    if (pl_team_missing(p->roster, NULL) < missing)
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(TEAM_ROLE), "only an administrator requests a promotion");
}

/* A repeated call finds its earlier request, with the signatures that it has collected. */
static pl_err post(struct promotion *p, struct pl_manage_call *c, const struct pl_signing_key *key)
{
    PL_TRY(pl_waiting_add(&p->request, p->roster, NULL, false));
    PL_TRY(pl_waiting_check(p->request, p->team));
    PL_TRY(pl_waiting_seal(p->request, c->hsm, key));
    PL_TRY(pl_waiting_find_same(&p->earlier, p->request, c->hsm, p->team));
    PL_TRY(p->earlier ? PL_OK : pl_waiting_post(p->request, c->hsm));
    pl_jw_put_open(&c->json, "request", '{');
    pl_waiting_put(&c->json, pl_waiting_about(p->earlier ? p->earlier : p->request));
    pl_jw_close(&c->json, '}');
    return PL_OK;
}

pl_err pl_manage_build_promote(struct pl_manage_call *c)
{
    struct promotion p PL_CLEANUP(promotion_end) = {0};
    const struct pl_signing_key *key;
    PL_TRY(pl_manage_signer(&key, c));
    PL_TRY(draft(&p, c));
    PL_TRY(p.roster ? sign(&p, key) : PL_OK);
    const bool waits = p.roster && pl_team_missing(p.roster, NULL);
    PL_TRY(waits ? post(&p, c, key) : pl_team_apply(p.team, p.roster, NULL));
    pl_jw_put_text(&c->json, "state", waits ? "requested" : "listed");
    return PL_OK;
}

#include "private/quorum_use.h"
#include "client/hsm/hsm.h"
#include "private/cleanup.h"
#include "private/connections.h"
#include "private/requests.h"

#include <time.h>

enum { MARGIN_S = 60 }; /* a request that expires sooner is made again */

/* The team has an app of its own, since other threads share that of the pl_hsm. */
struct asking {
    struct pl_hsm *hsm;
    struct pl_app *app;
    struct pl_team *team;
    struct pl_waiting *fresh, *earlier;
};

static void asking_end(struct asking *a)
{
    pl_waiting_close(a->earlier);
    pl_waiting_close(a->fresh);
    pl_team_close(a->team);
    pl_app_close(a->app);
}

static pl_err open_team(struct asking *a)
{
    const char *folder = a->hsm->folder;
    char key[PL_HSM_PATH_SIZE];
    PL_TRY(pl_hsm_folder_app(&a->app, &(struct pl_app_config){.no_tee = true}, folder));
    if (pl_folder_key_name(key, folder) == PL_OK)
        pl_app_present_key(a->app, key);
    return pl_team_open(&a->team, a->app, folder);
}

static pl_err make_request(struct asking *a, struct pl_hsm_key *key, const struct pl_hsm_call *call)
{
    struct pl_hsm_result *text PL_CLEANUP(pl_result_cleanup) = NULL;
    struct pl_approval *item PL_CLEANUP(pl_approval_cleanup) = NULL;
    const struct pl_app *own = a->hsm->app; /* only its constant keys are read */
    const struct pl_signing_key *signer =
        own->opened_client ? own->opened_client : own->opened_owner;
    PL_REQUIRE(a->hsm->folder && signer, TEAM_FOLDER);
    PL_TRY(open_team(a));
    PL_TRY(pl_hsm_approval_request(key, call, 1, NULL, 0, &text));
    PL_TRY(pl_approval_open(&item, text->bytes, text->n));
    PL_TRY(pl_waiting_add_use(&a->fresh, a->hsm, item));
    PL_TRY(pl_waiting_check(a->fresh, a->team));
    return pl_waiting_seal(a->fresh, a->hsm, signer);
}

static pl_err explain_wait(const struct pl_waiting *w)
{
    const size_t missing = pl_waiting_missing(w);
    return pl_hsm_explain(PL_FAIL(TEAM_ROLE),
                          "request %s waits until %zu administrator%s `pleiad approve`; then "
                          "repeat this command, within %d minutes from now",
                          pl_waiting_about(w)->code, missing, missing == 1 ? " runs" : "s run",
                          (int)((pl_waiting_valid_until(w) - time(NULL) - MARGIN_S) / 60));
}

/* After an outage the request stays, so that a repeated command can try its approvals. */
static pl_err run_approved(struct pl_hsm_result **out, const struct asking *a,
                           struct pl_hsm_key *key, struct pl_hsm_call call)
{
    struct pl_failure outcome;
    size_t n;
    const struct pl_bytes approval = pl_approval_bytes(pl_waiting_items(a->earlier, &n)[0]);
    struct pl_hsm_options options = *call.options;
    options.approval = &approval;
    options.approvals = 1;
    call.options = &options;
    const pl_err e = pl_hsm_run(key, &call, out);
    pl_failure_keep(&outcome, e);
    if (e == PL_OK || !pl_err_may_pass(e))
        (void)!pl_waiting_remove(a->earlier, a->hsm); /* or else it lapses */
    return pl_failure_restore(&outcome);
}

pl_err pl_use_with_quorum(struct pl_hsm_result **out, struct pl_hsm_key *key,
                          const struct pl_hsm_call *call)
{
    struct asking a PL_CLEANUP(asking_end) = {.hsm = key->hsm};
    *out = NULL;
    pl_hsm_enter();
    PL_TRY(make_request(&a, key, call));
    PL_TRY(pl_waiting_find_same(&a.earlier, a.fresh, a.hsm, a.team));
    if (a.earlier && pl_waiting_valid_until(a.earlier) - time(NULL) > MARGIN_S)
        return pl_waiting_missing(a.earlier) ? explain_wait(a.earlier)
                                             : run_approved(out, &a, key, *call);
    if (a.earlier)
        (void)!pl_waiting_remove(a.earlier, a.hsm); /* or else it lapses */
    PL_TRY(pl_waiting_post(a.fresh, a.hsm));
    return explain_wait(a.fresh);
}

/* What a pl_hsm knows about the vaults, and how it learns that they have changed. A view is never
 * modified, and is freed only with its pl_hsm, so every thread reads it without a lock. */
#include "client/vault_list/chain.h"
#include "client/vault_list/team.h"
#include "policy/team/annex.h"
#include "private/creation.h"

#include <stdlib.h>
#include <string.h>

/* The shortest times between two refreshes: for a call that would fail otherwise, and else for a
 * list that comes from the folder or from the vaults. */
enum { URGENT_MS = 500, FOLDER_MS = 1000, NETWORK_MS = 10000 };

struct pl_view {
    struct pl_view *older;
    struct pl_anchor *anchor;
    struct pl_place place[PL_VAULTS_MAX];
    size_t places;
};

static void view_free(struct pl_view **v)
{
    for (struct pl_view *older; *v; *v = older) {
        older = (*v)->older;
        pl_anchor_free((*v)->anchor);
        free(*v);
    }
}

static pl_err read_places(struct pl_view *v, const struct pl_hsm *hsm)
{
    if (hsm->given_places) {
        v->places = hsm->given_places;
        memcpy(v->place, hsm->given_place, sizeof(v->place));
        return PL_OK;
    }
    if (v->anchor->follows)
        v->places = pl_anchor_places(v->anchor, v->place);
    if (v->places || !hsm->folder)
        return PL_OK;
    const pl_err e = pl_hsm_folder_vaults(v->place, &v->places, hsm->folder);
    if (pl_err_code(e) != PL_E_FILE_MISSING)
        return e;
    pl_hsm_enter(); /* existing keys need no list */
    return PL_OK;
}

static pl_err read_anchor(struct pl_anchor **out, const struct pl_hsm *hsm)
{
    const struct pl_span text = pl_wr_span(&hsm->anchor_text);
    if (hsm->borrowed)
        return pl_anchor_renew(out, hsm->app, hsm->anchor);
    return hsm->has_anchor_file ? pl_anchor_read(out, hsm->app, text.p, text.n)
                                : pl_hsm_folder_anchor(out, hsm->app, hsm->folder);
}

static bool lacks_annex(const struct pl_view *v)
{
    const struct pl_roster *roster = pl_anchor_roster(v->anchor);
    return roster && pl_annex_lacks(roster, PL_PART_ANNEX);
}

/* `a` is the newer one, which also differs if it has the annex or policies that `b` lacked. */
static bool same_view(const struct pl_view *a, const struct pl_view *b)
{
    return pl_list_rank(a->anchor->list) == pl_list_rank(b->anchor->list) &&
           a->places == b->places && lacks_annex(a) >= lacks_annex(b) &&
           pl_roster_lacks_policies(pl_anchor_roster(a->anchor)) >=
               pl_roster_lacks_policies(pl_anchor_roster(b->anchor)) &&
           memcmp(a->anchor->profile_sha256, b->anchor->profile_sha256,
                  sizeof(a->anchor->profile_sha256)) == 0 &&
           memcmp(a->place, b->place, sizeof(a->place)) == 0;
}

/* A borrowed pl_hsm begins without a view of its own. */
static bool is_news(const struct pl_hsm *hsm, const struct pl_view *v)
{
    if (hsm->borrowed)
        return pl_list_rank(v->anchor->list) > pl_list_rank(hsm->anchor->list);
    return !hsm->view || !same_view(v, hsm->view);
}

static void note_configuration(struct pl_hsm *hsm, const struct pl_roster *next)
{
    enum { DELIVERY_MS = 3600 * 1000 }; /* an administrator delivers it with a further command */
    const struct pl_roster *now = hsm->anchor ? pl_anchor_roster(hsm->anchor) : NULL;
    if (now && next && memcmp(now->m.config, next->m.config, sizeof(now->m.config)) != 0)
        hsm->restarts_until_ms = pl_now_ms() + DELIVERY_MS;
}

bool pl_hsm_expects_restart(const struct pl_hsm *hsm)
{
    return pl_now_ms() < hsm->restarts_until_ms;
}

pl_err pl_hsm_read_view(struct pl_hsm *hsm)
{
    struct pl_view *v PL_CLEANUP(view_free) = calloc(1, sizeof(*v));
    const int64_t began_ms = pl_now_ms();
    unsigned replicas, threshold;
    hsm->attempted_ms = began_ms;
    PL_REQUIRE(v, NO_MEMORY);
    const pl_err e = read_anchor(&v->anchor, hsm);
    PL_TRY(pl_hsm_explain(e, "%s", hsm->app->detail));
    PL_TRY(read_places(v, hsm));
    PL_TRY(pl_hsm_folder_number(&replicas, hsm->folder, "/replicas"));
    PL_TRY(pl_hsm_folder_number(&threshold, hsm->folder, "/threshold"));
    const struct pl_roster *roster = pl_anchor_roster(v->anchor);
    if (roster) {
        replicas = (unsigned)roster->m.replicas;
        threshold = roster->m.has_threshold ? (unsigned)roster->m.threshold : 1;
    }
    replicas = replicas ? replicas : PL_DEFAULT_REPLICAS;
    hsm->default_replicas = replicas < v->places ? replicas : (unsigned)v->places;
    hsm->default_threshold = threshold ? threshold : PL_DEFAULT_THRESHOLD;
    if (is_news(hsm, v)) {
        note_configuration(hsm, roster);
        hsm->changed_ms = hsm->anchor ? pl_now_ms() : 0;
        v->older = hsm->view;
        hsm->view = v;
        hsm->place = v->place;
        hsm->places = v->places;
        hsm->anchor = v->anchor; /* last: keys are located again when it changes */
        v = NULL;
    }
    hsm->refreshed_ms = began_ms;
    return PL_OK;
}

bool pl_hsm_has_anchor(const struct pl_hsm *hsm, const struct pl_anchor *anchor)
{
    const struct pl_view *v = hsm->view;
    while (v && v->anchor != anchor)
        v = v->older;
    return v || anchor == hsm->anchor;
}

bool pl_hsm_can_refresh(const struct pl_hsm *hsm)
{
    return !hsm->borrowed && (!hsm->has_anchor_file || hsm->anchor->follows);
}

/* A borrowed pl_hsm may belong to a refresh, or to a split that is under way. */
static bool can_follow(const struct pl_hsm *hsm)
{
    if (!hsm->borrowed)
        return pl_hsm_can_refresh(hsm);
    return hsm->anchor && hsm->anchor->text.n && !hsm->app->refreshing && !hsm->app->busy;
}

static bool is_old(const struct pl_hsm *hsm, bool urgent)
{
    return pl_now_ms() - hsm->attempted_ms >= (urgent                 ? URGENT_MS
                                               : hsm->anchor->follows ? NETWORK_MS
                                                                      : FOLDER_MS);
}

static bool is_due(const struct pl_hsm *hsm, bool urgent)
{
    return pl_hsm_can_refresh(hsm) && is_old(hsm, urgent);
}

/* If it fails, the present view stays in use. */
static void refresh(struct pl_hsm *hsm)
{
    struct pl_hsm *lender = hsm->borrowed ? hsm->app->locked_in : NULL;
    const int64_t asked_ms = pl_now_ms();
    char detail[sizeof(hsm->app->detail)] = "";
    if (hsm->borrowed)
        memcpy(detail, hsm->app->detail, sizeof(detail));
    struct pl_app *app = pl_hsm_lock(hsm);
    app->refreshing = hsm->anchor;
    app->locked_in =
        NULL; /* its rounds keep the lock, and work also after the engine has stopped */
    if (hsm->attempted_ms <= asked_ms) /* or else another thread has done it meanwhile */
        (void)!pl_hsm_read_view(hsm);
    app->locked_in = hsm;
    app->refreshing = NULL;
    memcpy(app->detail, detail, sizeof(detail));
    pl_hsm_unlock(hsm, PL_OK);
    if (hsm->borrowed)
        app->locked_in = lender;
}

void pl_hsm_refresh(struct pl_hsm *hsm)
{
    if (!pl_engine_is_current(hsm->engine) && is_due(hsm, false))
        refresh(hsm);
    pl_hsm_enter();
}

void pl_hsm_refresh_now(struct pl_hsm *hsm)
{
    if (can_follow(hsm))
        refresh(hsm);
}

void pl_hsm_refresh_urgently(struct pl_hsm *hsm)
{
    pthread_mutex_lock(&hsm->lock); /* which a refresh that is under way holds */
    const bool due = can_follow(hsm) && is_old(hsm, true);
    pthread_mutex_unlock(&hsm->lock);
    if (due)
        refresh(hsm);
}

static void *refresh_in_background(void *arg)
{
    struct pl_hsm *hsm = arg;
    refresh(hsm);
    if (hsm->after_refresh)
        hsm->after_refresh(hsm);
    hsm->refresher_busy = false;
    return NULL;
}

static void join_refresher(struct pl_hsm *hsm)
{
    if (hsm->has_refresher)
        pthread_join(hsm->refresher, NULL);
    hsm->has_refresher = false;
}

/* Asking the vaults can take seconds, during which the I/O thread must serve other calls. The new
 * thread inherits its mask of signals. */
void pl_hsm_refresh_start(struct pl_hsm *hsm, bool urgent)
{
    if (hsm->refresher_busy || !is_due(hsm, urgent))
        return;
    join_refresher(hsm);
    hsm->refresher_busy = true;
    hsm->has_refresher = pthread_create(&hsm->refresher, NULL, refresh_in_background, hsm) == 0;
    if (!hsm->has_refresher)
        hsm->refresher_busy = false;
}

/* A borrowed pl_hsm has read no defaults. */
bool pl_hsm_prefers_threshold(const struct pl_hsm *hsm)
{
    const struct pl_roster *roster = pl_anchor_roster(hsm->anchor);
    return roster ? roster->m.threshold > 1 : hsm->default_threshold > 1;
}

void pl_hsm_views_free(struct pl_hsm *hsm)
{
    if (hsm->has_refresher)
        hsm->app->closing = true;
    join_refresher(hsm);
    pl_hsm_key_close(hsm->doubted);
    view_free(&hsm->view);
}

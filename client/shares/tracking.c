#include "client/shares/tracking.h"
#include "client/earlier/gate.h"
#include "client/hsm/attempts.h"
#include "client/hsm/verdict.h"
#include "client/place.h"
#include "client/records/kinds/application.h"
#include "client/records/sync/sync.h"
#include "client/records/kinds/wanted.h"
#include "client/split.h"
#include "client/store/store.h"
#include "client/vault_list/team.h"
#include "private/tracking.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct record {
    struct pl_descriptor d;
    struct pl_register reg;
    struct pl_cell cell;
    struct pl_tracked tracked; /* zeros: there is none */
    char label[PL_TRACKED_LABEL_MAX + 1];
    const char *folder; /* NULL: it is a team's record */
    struct pl_wr file;
};

static void record_free(struct record *r)
{
    pl_wr_free(&r->file);
    pl_cell_free(&r->cell);
    pl_register_close(&r->reg);
    pl_descriptor_free(&r->d);
}

static pl_err read_record(struct record *r, struct pl_hsm *hsm, struct pl_span descriptor)
{
    PL_TRY(pl_descriptor_read(&r->d, NULL, descriptor));
    pl_tracked_name(r->cell.name, &r->d);
    PL_TRY(pl_register_open(&r->reg, hsm, 0));
    return pl_tracked_read(&r->tracked, &r->reg, &r->cell);
}

static pl_err read_file(struct record *r, const char *folder, struct pl_span descriptor)
{
    char path[PL_HSM_PATH_SIZE];
    r->folder = folder;
    r->file = pl_wr_heap(PL_DESCRIPTOR_MAX);
    PL_TRY(pl_descriptor_read(&r->d, NULL, descriptor));
    pl_tracked_name(r->cell.name, &r->d);
    PL_TRY(pl_store_path(path, folder, r->cell.name, PL_STORE_TRACKED));
    if (!pl_file_there(path))
        return PL_OK;
    PL_TRY(pl_hsm_explain(pl_file_read(&r->file, path, PL_DESCRIPTOR_MAX), "%s", path));
    if (!pl_tracked_parse(&r->tracked, pl_wr_span(&r->file)))
        r->tracked = (struct pl_tracked){};
    return PL_OK;
}

static pl_err read_either(struct record *r, const struct pl_tracking *t, struct pl_span descriptor)
{
    return t->hsm ? read_record(r, t->hsm, descriptor) : read_file(r, t->folder, descriptor);
}

static pl_err write_either(struct record *r)
{
    struct pl_wr contents PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    if (!r->folder)
        return pl_tracked_write(&r->reg, &r->cell, &r->tracked);
    if (r->d.type != PL_KEY_RAW_SHARE) /* nobody follows a file; see pl_tracked_is_followed() */
        r->tracked.history.recorded_s = 0;
    PL_TRY(pl_tracked_format(&contents, &r->tracked));
    PL_TRY(pl_store_create(r->folder, false));
    return pl_store_write(r->folder, r->cell.name, pl_store_row(PL_STORE_TRACKED)->suffix, NULL,
                          pl_wr_span(&contents));
}

/* Returns the application or member that writes the record, or "" for a sole owner. */
static const char *maker_of(const struct record *r, const struct pl_tracking *t)
{
    if (r->reg.as)
        return r->reg.as->application;
    const struct pl_roster_member *member =
        t->hsm ? pl_anchor_member(t->hsm->anchor, t->hsm->app) : NULL;
    return member ? member->name : "";
}

/* A label begins with its maker, so that it is never taken for a named key. An application gives
 * many disks the same name, so it ends with the first split's id. */
static void start_record(struct record *r, const struct pl_tracking *t)
{
    const char *maker = maker_of(r, t);
    char id[9];
    pl_hex(id, pl_span(pl_wanted_id(&r->d), 4));
    (void)snprintf(r->label, sizeof(r->label), "%s%s%s-%s", maker, *maker ? "/" : "", r->d.m.name,
                   id);
    r->tracked = (struct pl_tracked){pl_span_str(*t->label ? t->label : r->label),
                                     pl_wr_span(&r->d.copy), t->history};
    r->tracked.history.recorded_s = pl_app_now().latest_s;
}

static bool keeps_records(const struct pl_anchor *anchor)
{
    return anchor && anchor->has_instance && pl_roster_has_annex(pl_anchor_roster(anchor));
}

bool pl_app_tracks_splits(const struct pl_app *app, const struct pl_anchor *anchor)
{
    return keeps_records(anchor) && pl_is_application(app, anchor);
}

/* Returns the folder of a caller who is a sole owner, or NULL. */
static const char *owners_folder(const struct pl_app *app, const struct pl_anchor *anchor)
{
    const char *folder = app->list_folder;
    if (!anchor || anchor->team || anchor->customer || !app->owner || !folder)
        return NULL;
    return pl_hsm_has_file(folder, "/owner.pem") || pl_hsm_has_file(folder, "/owner.pub") ? folder
                                                                                          : NULL;
}

/* The same, but NULL also if the descriptor is one of that folder's named keys. */
static const char *folder_for(const struct pl_app *app, const struct pl_anchor *anchor,
                              const char *descriptor)
{
    char home[PATH_MAX], name[PL_HSM_NAME_MAX + 1];
    const char *folder = owners_folder(app, anchor);
    if (!folder || !descriptor)
        return NULL;
    return pl_store_locate(home, name, descriptor) && strcmp(home, folder) == 0 ? NULL : folder;
}

static bool writes_records(const struct pl_app *app, const struct pl_anchor *anchor)
{
    return keeps_records(anchor) && (pl_acting_now() || pl_manages(anchor, app));
}

bool pl_app_tracks(const struct pl_app *app, const struct pl_anchor *anchor)
{
    return keeps_records(anchor) || (anchor && anchor->customer) || owners_folder(app, anchor);
}

bool pl_hsm_key_is_tracked(const struct pl_hsm_key *key)
{
    return key->grant || pl_app_tracks(key->hsm->app, key->hsm->anchor);
}

pl_err pl_tracking_continue(struct pl_tracking *out, struct pl_hsm *hsm, struct pl_span present)
{
    struct record r PL_CLEANUP(record_free) = {0};
    const char *folder = owners_folder(hsm->app, hsm->anchor);
    *out = (struct pl_tracking){0};
    if (!folder && !writes_records(hsm->app, hsm->anchor))
        return PL_OK;
    const struct pl_tracking where = {.hsm = folder ? NULL : hsm, .folder = folder};
    PL_TRY(read_either(&r, &where, present));
    const bool is_new = !r.tracked.label.n;
    if (is_new && !r.reg.as)
        return PL_OK;
    if (is_new)
        start_record(&r, out);
    *out = where;
    memcpy(out->label, r.tracked.label.p, r.tracked.label.n);
    memcpy(out->history.replaces, r.d.m.split_id, PL_TRACKED_ID);
    memcpy(out->history.origin, r.d.m.generation ? r.tracked.history.origin : r.d.m.split_id,
           PL_TRACKED_ID);
    if (!is_new && !(pl_tracked_may_become(&r.tracked, PL_SPLIT_IN_USE) &&
                     pl_register_is_maker(&r.reg.by, r.cell.value.maker)))
        return PL_OK;
    r.tracked.history.stage = PL_SPLIT_IN_USE;
    return pl_tracked_write(&r.reg, &r.cell, &r.tracked);
}

pl_err pl_tracking_record(const struct pl_tracking *t, struct pl_span descriptor,
                          enum pl_split_stage stage)
{
    struct record r PL_CLEANUP(record_free) = {0};
    if (!t->hsm && !(t->folder && stage == PL_SPLIT_IN_USE))
        return PL_OK;
    PL_TRY(read_either(&r, t, descriptor));
    if (!r.tracked.label.n)
        start_record(&r, t);
    else if (!pl_tracked_may_become(&r.tracked, stage))
        return PL_OK;
    r.tracked.history.stage = stage;
    return write_either(&r);
}

pl_err pl_tracking_record_file(const struct pl_tracking *t, const char *path,
                               enum pl_split_stage stage)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    if (t->hsm || (t->folder && stage == PL_SPLIT_IN_USE))
        PL_TRY(pl_file_read(&text, path, PL_DESCRIPTOR_MAX));
    return pl_tracking_record(t, pl_wr_span(&text), stage);
}

pl_err pl_tracking_end(struct pl_hsm *hsm, struct pl_span descriptor)
{
    struct record r PL_CLEANUP(record_free) = {0};
    PL_TRY(read_record(&r, hsm, descriptor));
    return r.tracked.label.n ? pl_tracked_write(&r.reg, &r.cell, NULL) : PL_OK;
}

bool pl_tracking_is_absent(struct pl_hsm *hsm, struct pl_span descriptor)
{
    struct record r PL_CLEANUP(record_free) = {0};
    return read_record(&r, hsm, descriptor) == PL_OK && !r.tracked.label.n;
}

pl_err pl_tracking_update(struct pl_hsm *hsm, struct pl_span descriptor)
{
    struct record r PL_CLEANUP(record_free) = {};
    const char *folder = owners_folder(hsm->app, hsm->anchor);
    if (!folder && !writes_records(hsm->app, hsm->anchor))
        return PL_OK;
    const struct pl_tracking where = {.hsm = folder ? NULL : hsm, .folder = folder};
    PL_TRY(read_either(&r, &where, descriptor));
    if (!r.tracked.label.n || pl_span_eq(r.tracked.descriptor, pl_wr_span(&r.d.copy)))
        return PL_OK;
    r.tracked.descriptor = pl_wr_span(&r.d.copy);
    const pl_err e = write_either(&r);
    const bool may_lag = !pl_tracked_is_followed(&r.tracked, &r.d); /* or it would undo the move */
    return may_lag && pl_err_code(e) == PL_E_RECORD_DENIED ? PL_OK : e;
}

/* ---- New typed keys -------------------------------------------------------------------------- */

static pl_err refuse_untracked(void)
{
    return pl_hsm_explain(PL_FAIL(TEAM_ROLE),
                          "nobody would repair this key, because the caller cannot record it for "
                          "the team; create it as a creator, or under an approved template");
}

pl_err pl_tracking_require_right(struct pl_hsm *hsm, struct pl_span policy)
{
    struct pl_acting as PL_CLEANUP(pl_acting_end) = {};
    PL_TRY(pl_acting_begin(&as, hsm->app, hsm->anchor, pl_bytes_of(policy)));
    return !keeps_records(hsm->anchor) || writes_records(hsm->app, hsm->anchor)
               ? PL_OK
               : refuse_untracked();
}

pl_err pl_tracking_add_key(struct pl_hsm *hsm, const char *path, struct pl_span descriptor,
                           struct pl_span policy)
{
    struct pl_acting as PL_CLEANUP(pl_acting_end) = {};
    PL_TRY(pl_acting_begin(&as, hsm->app, hsm->anchor, pl_bytes_of(policy)));
    const struct pl_tracking t = {.hsm = writes_records(hsm->app, hsm->anchor) ? hsm : NULL,
                                  .folder = folder_for(hsm->app, hsm->anchor, path)};
    return pl_tracking_record(&t, descriptor, PL_SPLIT_IN_USE);
}

/* ---- New secrets ----------------------------------------------------------------------------- */

static pl_err announce(void *tracking, struct pl_span descriptor)
{
    const struct pl_tracking *t = tracking;
    const pl_err e = pl_tracking_record(t, descriptor, PL_SPLIT_UNFINISHED);
    if (e != PL_OK)
        pl_app_say(t->hsm->app, "the new key could not be recorded for the team", pl_hsm_detail());
    return e;
}

static pl_err borrow_hsm(struct pl_hsm **out, struct pl_app *app, const struct pl_split_order *o)
{
    return pl_hsm_borrow(out, app, o->anchor, o->place,
                         o->places < PL_VAULTS_MAX ? o->places : PL_VAULTS_MAX);
}

void pl_tracking_settle(struct pl_app *app, const struct pl_split_order *order,
                        struct pl_span descriptor, enum pl_split_stage stage)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    struct pl_tracking t = {.folder = folder_for(app, order->anchor, order->descriptor)};
    if (pl_descriptor_read(&d, NULL, descriptor) != PL_OK || d.m.generation)
        return;
    if (writes_records(app, order->anchor) && borrow_hsm(&t.hsm, app, order) != PL_OK)
        return;
    (void)!pl_tracking_record(&t, descriptor, stage);
    pl_hsm_close(t.hsm);
}

static pl_err split_tracked(struct pl_app *app, const struct pl_split_order *order, bool unlinkable,
                            struct pl_report *report)
{
    struct pl_tracking t = {0};
    const struct pl_resplit announced = {.unlinkable = unlinkable, .announce = announce, .arg = &t};
    struct pl_warning warning = {0};
    PL_TRY(borrow_hsm(&t.hsm, app, order));
    const pl_err e = pl_split_again(app, order, &announced, report);
    pl_warning_add(&warning, PL_CAVEAT_NONE, "%s", app->detail);
    /* A first split that stays recorded as unfinished is an ordinary item too. */
    if (e == PL_OK)
        (void)!pl_tracking_record_file(&t, order->descriptor, PL_SPLIT_IN_USE);
    pl_hsm_close(t.hsm);
    if (e == PL_OK && !order->bound && pl_acting_now())
        pl_warning_add(
            &warning, PL_CAVEAT_NONE,
            "this secret belongs to its descriptor file, so another machine that splits this "
            "name gets another one; to share one, keep it in the folder, without --descriptor");
    pl_app_say(app, warning.text, "");
    return e;
}

/* The vaults find a customer's secret, and refuse a team's from a caller who writes no records. */
static pl_err split_without_team(struct pl_app *app, const struct pl_split_order *order,
                                 bool unlinkable, struct pl_report *report)
{
    const struct pl_tracking t = {.folder = folder_for(app, order->anchor, order->descriptor)};
    PL_TRY(pl_split_again(app, order, &(struct pl_resplit){.unlinkable = unlinkable}, report));
    const pl_err e = pl_tracking_record_file(&t, order->descriptor, PL_SPLIT_IN_USE);
    if (e != PL_OK)
        pl_app_say(app, "the secret is split, but the folder could not record it",
                   "give its descriptor to `pleiad key track`");
    return e;
}

static pl_err split_once(struct pl_app *app, const struct pl_split_order *order, bool unlinkable,
                         struct pl_report *report)
{
    struct pl_acting as PL_CLEANUP(pl_acting_end) = {0};
    struct pl_app_sync sync PL_CLEANUP(pl_app_sync_close) = {0};
    struct pl_split_order named = *order;
    memset(report, 0, sizeof(*report));
    PL_REQUIRE(!unlinkable || !pl_is_application(app, order->anchor), CALL_ARGUMENT);
    PL_TRY(pl_acting_split(&as, &named, app));
    PL_TRY(pl_app_sync_claim(&sync, app, order->anchor, order->descriptor));
    if (!order->descriptor || !pl_file_there(order->descriptor)) /* the split refuses that itself */
        PL_TRY(pl_anchor_require_protected(app, order->anchor));
    if (!sync.record && writes_records(app, order->anchor))
        return split_tracked(app, order, unlinkable, report);
    if (!sync.record)
        return split_without_team(app, order, unlinkable, report);
    const struct pl_resplit recorded = {.unlinkable = unlinkable,
                                        .announce = pl_split_announce_recorded,
                                        .commit = pl_split_commit_recorded,
                                        .arg = &sync};
    return pl_split_again(app, *as.name ? &named : order, &recorded, report);
}

struct splitting {
    struct pl_split_order order;
    struct pl_report report;
    struct pl_place place[PL_VAULTS_MAX]; /* of a newer roster */
    struct pl_wr stuck;                   /* the descriptor of shares that are not all active */
};

static void splitting_free(struct splitting **s)
{
    if (*s)
        pl_wr_free(&(*s)->stuck);
    free(*s);
}

static pl_err read_unfinished(struct pl_wr *out, const struct pl_split_order *order)
{
    struct pl_split_files f;
    *out = pl_wr_heap(PL_DESCRIPTOR_MAX);
    PL_TRY(pl_split_paths(&f, order->descriptor));
    return pl_file_read(out, f.fresh, PL_DESCRIPTOR_MAX);
}

/* Some of the shares may be active, so the secret is never split a second time. Another process may
 * have replaced the files, which were not locked during the pause. */
static pl_err finish_split(struct pl_app *app, const struct splitting *s, struct pl_report *report)
{
    struct pl_wr now PL_CLEANUP(pl_wr_free) = {0};
    struct pl_split_order order = s->order;
    enum pl_resumed how;
    order.anew = false;
    PL_REQUIRE(read_unfinished(&now, &order) == PL_OK &&
                   pl_span_eq(pl_wr_span(&now), pl_wr_span(&s->stuck)),
               SPLIT_OTHER);
    PL_TRY(pl_split_resume(app, &order, &how, report));
    if (how == PL_RESUMED_DONE)
        return pl_descriptor_sync(app, order.anchor, order.descriptor);
    pl_app_say(app, "", "vaults have dropped their shares before the split was finished");
    return PL_FAIL(SPLIT_FEW);
}

/* A caller who has chosen some of the vaults keeps those. */
static void follow_roster(struct splitting *s, const struct pl_split_order *given)
{
    if (s->order.anchor == given->anchor || !pl_anchor_follows_rosters(given->anchor))
        return;
    const size_t listed = pl_anchor_places(given->anchor, s->place);
    bool has_all = true;
    for (size_t i = 0; i < listed; i++)
        has_all &= pl_place_find(given->place, given->places, s->place[i].vault_id) != NULL;
    s->order.place = has_all ? s->place : given->place;
    s->order.places = has_all ? pl_anchor_places(s->order.anchor, s->place) : given->places;
}

/* Any other files may be another call's, or need the caller's attention. */
static bool can_repeat(const struct pl_split_order *o, pl_err e)
{
    struct pl_split_files f;
    if (e == PL_OK || !o->descriptor || pl_split_paths(&f, o->descriptor) != PL_OK ||
        pl_file_there(f.final))
        return false;
    return pl_err_code(e) == PL_E_SPLIT_STUCK ||
           (!pl_file_there(f.journal) && !pl_file_there(f.fresh));
}

pl_err pl_split_first(struct pl_app *app, const struct pl_split_order *order, bool unlinkable,
                      struct pl_report *report)
{
    struct pl_attempts attempts PL_CLEANUP(pl_attempts_end);
    struct splitting *s PL_CLEANUP(splitting_free) = calloc(1, sizeof(*s));
    pl_attempts_begin(&attempts, order->deadline_ms ? order->deadline_ms : PL_SPLIT_MS);
    PL_REQUIRE(s, NO_MEMORY);
    s->order = *order;
    report = report ? report : &s->report;
    pl_err e = split_once(app, order, unlinkable, report);
    while (can_repeat(order, e)) {
        const bool is_stuck = pl_err_code(e) == PL_E_SPLIT_STUCK;
        pl_err cause = pl_report_cause(e, report, pl_split_least(order, order->n),
                                       order->anchor && pl_anchor_follows_rosters(order->anchor));
        if (is_stuck && !s->stuck.n && read_unfinished(&s->stuck, order) != PL_OK)
            break;
        if ((s->stuck.n && !is_stuck) ||
            !pl_app_try_again(&attempts, app, &s->order.anchor, &cause))
            break;
        follow_roster(s, order);
        e = is_stuck ? finish_split(app, s, report)
                     : split_once(app, &s->order, unlinkable, report);
    }
    return e;
}

pl_err pl_split(struct pl_app *app, const struct pl_split_order *order, struct pl_report *report)
{
    return pl_split_first(app, order, false, report);
}

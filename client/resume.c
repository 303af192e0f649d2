/* After an interruption: a whole PATH.new leads on, a journal without it leads back; so do keys
 * that lapsed meanwhile, and whoever asks for it (`anew`). */
#include "client/ask.h"
#include "client/hsm/round.h"
#include "client/records/sync/internal.h"
#include "client/shares/tracking.h"
#include "client/split.h"
#include "client/vault_list/list.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* ---- on: activate, rename ---- */

/* Whoever made a key may activate it twice. */
static pl_err take(struct pl_reply *reply)
{
    struct pl_api_receipt m;
    PL_TRY(pl_reply_receipt(&m, reply));
    snprintf(reply->row->state, sizeof(reply->row->state), "%s", m.state);
    PL_REQUIRE(strcmp(m.state, "active") == 0 && !m.pending, VAULT_ANSWER);
    reply->row->used = true;
    return PL_OK;
}

static struct pl_recover_order order_of(const struct pl_split_order *o, struct pl_span text)
{
    return (struct pl_recover_order){.descriptor = text.p,
                                     .descriptor_bytes = text.n,
                                     .anchor = o->anchor,
                                     .bound = o->bound,
                                     .name = o->name,
                                     .place = o->place,
                                     .places = o->places,
                                     .deadline_ms = o->deadline_ms ? o->deadline_ms : PL_SPLIT_MS};
}

static pl_err activate(struct pl_app *app, const struct pl_split_order *o, struct pl_span text,
                       unsigned *out_k, struct pl_report *report)
{
    static const struct pl_ask ask = {
        .method = "POST", .rest = "/activate", .threshold = true, .take = take};
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    const struct pl_recover_order order = order_of(o, text);
    PL_TRY(pl_descriptor_read(&d, app, text));
    PL_REQUIRE(d.type == PL_KEY_RAW_SHARE, DESCRIPTOR_KIND);
    *out_k = (unsigned)d.m.k;
    const pl_err e = pl_ask_each(app, &order, &ask, NULL, report);
    return pl_err_code(e) == PL_E_KEYS_SOME ? PL_OK : e;
}

/* Vaults that know no such key: it lapsed there, or was dropped. */
static size_t gone(const struct pl_report *r)
{
    size_t n = 0;
    for (size_t i = 0; i < r->vaults; i++)
        n += r->vault[i].why && pl_err_code(r->vault[i].why) == PL_E_DENIED;
    return n;
}

pl_err pl_split_announce_recorded(void *sync, struct pl_span descriptor)
{
    struct pl_sync *r = ((struct pl_app_sync *)sync)->record;
    const pl_err e = pl_sync_begin_split(r, descriptor);
    if (e != PL_OK)
        pl_app_say(r->hsm->app, "the new shares could not be recorded for the team", pl_hsm_detail());
    return e;
}

pl_err pl_split_commit_recorded(void *sync, const struct pl_split_files *f)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    struct pl_sync *r = ((struct pl_app_sync *)sync)->record;
    PL_TRY(pl_file_read(&text, f->fresh, PL_DESCRIPTOR_MAX));
    const pl_err e = pl_sync_finish_split(r, pl_wr_span(&text));
    if (e == PL_OK)
        return pl_split_commit(f);
    pl_app_say(r->hsm->app, "the new secret could not be recorded; create it again",
               pl_hsm_detail());
    return e;
}

/* *out_back: it will never be whole. */
static pl_err go_on(struct pl_app *app, const struct pl_split_order *o, struct pl_app_sync *sync,
                    const struct pl_split_files *f, bool *out_back, struct pl_report *report)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    unsigned k;
    PL_TRY(pl_file_read(&text, f->fresh, PL_DESCRIPTOR_MAX));
    PL_TRY(sync->record ? pl_split_announce_recorded(sync, pl_wr_span(&text)) : PL_OK);
    pl_err e = activate(app, o, pl_wr_span(&text), &k, report);
    PL_REQUIRE(pl_err_code(e) != PL_E_ANCHOR_KEY, SPLIT_OTHER);
    PL_TRY(e);
    size_t least = pl_split_least(o, report->vaults);
    least = least > k ? least : k;
    *out_back = report->vaults - gone(report) < least;
    if (*out_back)
        return PL_OK;
    PL_REQUIRE(pl_answered(report) >= least, SPLIT_STUCK);
    return PL_OK;
}

/* ---- back: drop what was prepared ---- */

struct undo {
    struct pl_journal journal;
    struct pl_replica vault[PL_VAULTS_MAX];
};

static pl_err drop(struct undo *u, struct pl_app *app, const struct pl_split_order *o,
                   struct pl_report *report)
{
    struct pl_round r PL_CLEANUP(pl_round_free) = {.replica = u->vault,
                                                   .method = "DELETE",
                                                   .path = "",
                                                   .body = PL_LIT("{\"prepared\":true}"),
                                                   .deadline_ms = o->deadline_ms ? o->deadline_ms
                                                                                 : PL_SPLIT_MS,
                                                   .once = true,
                                                   .need = 1,
                                                   .report = report};
    size_t n = 0;
    for (size_t i = 0; i < u->journal.n; i++) {
        if (!u->journal.vault[i].prepared)
            continue;
        u->vault[n].place = u->journal.vault[i].place;
        pl_key_prefix(u->vault[n++].prefix, u->journal.vault[i].handle, NULL);
    }
    r.vaults = pl_first_vaults(n);
    return pl_round_run_as(&r, app, o->anchor);
}

/* Where it does not answer now, a prepared key lapses by itself within the hour. One that is active
 * stays, and says nothing alone: whoever can write here could have named a key that is in use. */
static pl_err go_back(struct pl_app *app, const struct pl_split_order *o,
                      const struct pl_split_files *f, struct pl_report *report)
{
    struct undo *u = calloc(1, sizeof(*u));
    PL_REQUIRE(u, NO_MEMORY);
    pl_err e = pl_journal_read(&u->journal, f->journal);
    memset(report, 0, sizeof(*report));
    if (e == PL_OK)
        e = drop(u, app, o, report);
    free(u);
    PL_TRY(e);
    if (unlink(f->fresh) != 0 && errno != ENOENT)
        return pl_file_err(errno);
    return pl_split_forget(f);
}

/* ---- which way ---- */

static bool was_prepared(const struct pl_journal *j, const uint8_t handle[static 16])
{
    for (size_t i = 0; i < j->n; i++)
        if (j->vault[i].prepared && memcmp(j->vault[i].handle, handle, 16) == 0)
            return true;
    return false;
}

/* Is this the descriptor that the journal tells of? A file of that name may be somebody's. */
static pl_err check_ours(struct pl_app *app, const struct pl_split_files *f, const char *path)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    struct pl_journal j = {.n = 0};
    struct pl_descriptor_info info;
    if (pl_file_there(f->journal))
        PL_TRY(pl_journal_read(&j, f->journal));
    if (pl_file_read(&text, path, PL_DESCRIPTOR_MAX) == PL_OK &&
        pl_descriptor_info(&info, app, text.p, text.n) == PL_OK &&
        was_prepared(&j, info.vault[0].handle))
        return PL_OK;
    pl_app_say(app, path, "");
    return PL_FAIL(FILE_EXISTS);
}

/* It is whole: but is it the split that is asked for? */
static pl_err check_same(struct pl_app *app, const struct pl_split_order *o, const char *path)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    struct pl_descriptor_info info;
    PL_TRY(pl_file_read(&text, path, PL_DESCRIPTOR_MAX));
    const struct pl_recover_order order = order_of(o, pl_wr_span(&text));
    pl_err e = pl_descriptor_verify(&info, app, &order);
    return pl_err_code(e) == PL_E_ANCHOR_KEY ? PL_FAIL(SPLIT_OTHER) : e;
}

/* The descriptor was renamed, and nothing else was left to do. */
static pl_err tidy_up(struct pl_app *app, const struct pl_split_order *o,
                      const struct pl_split_files *f)
{
    PL_TRY(check_ours(app, f, f->final));
    if (!o->anew)
        PL_TRY(check_same(app, o, f->final));
    unlink(f->fresh); /* a file system that cannot rename so had both names for a moment */
    return pl_split_forget(f);
}

/* A team's named secret, whose record may have got a descriptor since the interruption. */
struct naming {
    struct pl_acting as;
    struct pl_app_sync sync;
};

static void naming_end(struct naming *n)
{
    pl_app_sync_close(&n->sync);
    pl_acting_end(&n->as);
}

/* Fetches the recorded descriptor, or else reserves the name. */
static pl_err claim_again(struct naming *n, struct pl_app *app, struct pl_split_order order)
{
    char folder[PATH_MAX], name[PL_HSM_NAME_MAX + 1];
    PL_TRY(pl_acting_split(&n->as, &order, app));
    if (!*n->as.name && !pl_store_locate(folder, name, order.descriptor))
        return PL_OK; /* it is a reshare, or its descriptor is kept outside any folder */
    const pl_err e = pl_app_sync_claim(&n->sync, app, order.anchor, order.descriptor);
    return pl_err_code(e) == PL_E_NAME_TAKEN && pl_file_there(order.descriptor) ? PL_OK : e;
}

/* Some of these shares may be active, and an administrator needs the descriptor to delete them. */
static pl_err set_aside(const struct pl_split_files *f)
{
    char aside[PL_HSM_PATH_SIZE];
    PL_TRY(pl_store_beside(aside, f->final, PL_STORE_LAPSED));
    return rename(f->fresh, aside) == 0 || errno == ENOENT ? PL_OK : pl_file_err(errno);
}

/* The team hears of the outcome last, so that shares count as abandoned only when no file could
 * lead on to them. */
static pl_err conclude(struct naming *n, struct pl_app *app, const struct pl_split_order *order,
                       const struct pl_split_files *f, bool back, struct pl_report *r)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    const bool is_outside =
        !n->sync.record && pl_file_read(&text, f->fresh, PL_DESCRIPTOR_MAX) == PL_OK;
    PL_TRY(back && n->sync.record ? set_aside(f) : PL_OK);
    if (back)
        PL_TRY(go_back(app, order, f, r));
    else
        PL_TRY(n->sync.record ? pl_split_commit_recorded(&n->sync, f) : pl_split_commit(f));
    if (is_outside)
        pl_tracking_settle(app, order, pl_wr_span(&text),
                           back ? PL_SPLIT_ABANDONED : PL_SPLIT_IN_USE);
    return PL_OK;
}

static pl_err resume(struct pl_app *app, const struct pl_split_order *order, enum pl_resumed *out,
                     const struct pl_split_files *f, struct pl_report *r)
{
    struct naming n PL_CLEANUP(naming_end) = {0};
    const bool fresh = pl_file_there(f->fresh);
    bool back = order->anew || !fresh;
    if (!fresh && !pl_file_there(f->journal))
        return PL_OK;
    if (fresh)
        PL_TRY(check_ours(app, f, f->fresh));
    PL_TRY(claim_again(&n, app, *order));
    const bool final = pl_file_there(f->final);
    if (final && n.sync.record && check_ours(app, f, f->final) != PL_OK) {
        back = true; /* another machine has created it */
    } else if (final) {
        /* The interrupted write of the record may have reached only a minority. */
        if (n.sync.record && !n.sync.record->cell.committed)
            PL_TRY(pl_sync_keep(n.sync.record));
        PL_TRY(tidy_up(app, order, f));
        *out = PL_RESUMED_DONE;
        return PL_OK;
    }
    PL_TRY(back ? PL_OK : go_on(app, order, &n.sync, f, &back, r));
    PL_TRY(conclude(&n, app, order, f, back, r));
    *out = back ? PL_RESUMED_UNDONE : PL_RESUMED_DONE;
    return PL_OK;
}

pl_err pl_split_resume(struct pl_app *app, const struct pl_split_order *order, enum pl_resumed *out,
                       struct pl_report *report)
{
    struct pl_split_files f;
    struct pl_report own, *r = report ? report : &own;
    memset(r, 0, sizeof(*r));
    *out = PL_RESUMED_NOTHING;
    PL_REQUIRE(order->anchor, ANCHOR_FORM);
    PL_TRY(pl_split_paths(&f, order->descriptor));
    int fd = open(f.journal, O_RDWR | O_CLOEXEC | O_NOFOLLOW);
    pl_err e = fd < 0 ? PL_OK : pl_journal_lock(fd, f.journal); /* one that runs is no one's */
    if (e == PL_OK)
        e = resume(app, order, out, &f, r);
    if (fd >= 0)
        close(fd);
    return e;
}

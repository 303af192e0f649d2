/* After an interruption: a whole PATH.new leads on, a journal without it leads back; so do keys
 * that lapsed meanwhile, and whoever asks for it (`anew`). */
#include "client/recover.h"
#include "client/split.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* ---- on: activate, rename ---- */

/* Whoever made a key may say so twice: it may be active already. */
static void ask_activate(struct pl_vc *vc) { pl_recover_ask(vc, "POST", "/activate"); }

static pl_err take(struct pl_vc *vc, struct pl_api_in *in)
{
    struct pl_api_receipt m;
    PL_TRY(pl_recover_receipt(vc, in, &m));
    snprintf(vc->seen->state, sizeof(vc->seen->state), "%s", m.state);
    PL_REQUIRE(strcmp(m.state, "active") == 0 && !m.pending, VAULT_ANSWER);
    vc->seen->used = true;
    return PL_OK;
}

static void on_answer(struct pl_vc *vc, struct pl_span body) { pl_vc_take(vc, body, take); }

static const struct pl_fan_events events_on = {ask_activate, on_answer, NULL};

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
    struct recover *r;
    const struct pl_recover_order order = order_of(o, text);
    PL_TRY(pl_recover_new(&r, app));
    r->w.fan.events = &events_on;
    r->w.step = pl_step_each;
    r->any_bound = o->bound == NULL;
    pl_err e = pl_recover_open(r, &order);
    if (e == PL_OK)
        pl_work_run(&r->w);
    *out_k = (unsigned)r->d.m.k;
    *report = r->w.report;
    r->w.end(&r->w);
    return e;
}

/* Vaults that know no such key: it lapsed there, or was dropped. */
static size_t gone(const struct pl_report *r)
{
    size_t n = 0;
    for (size_t i = 0; i < r->vaults; i++)
        n += r->vault[i].why && pl_err_code(r->vault[i].why) == PL_E_DENIED;
    return n;
}

/* *out_back: it will never be whole. */
static pl_err go_on(struct pl_app *app, const struct pl_split_order *o,
                    const struct pl_split_files *f, bool *out_back, struct pl_report *report)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    unsigned k;
    PL_TRY(pl_file_read(&text, f->fresh, PL_DESCRIPTOR_MAX));
    pl_err e = activate(app, o, pl_wr_span(&text), &k, report);
    PL_REQUIRE(pl_err_code(e) != PL_E_ANCHOR_KEY, SPLIT_OTHER);
    PL_TRY(e);
    size_t least = pl_split_least(o, report->vaults);
    least = least > k ? least : k;
    *out_back = report->vaults - gone(report) < least;
    if (*out_back)
        return PL_OK;
    PL_REQUIRE(pl_answered(report) >= least, SPLIT_STUCK);
    return pl_split_commit(f);
}

/* ---- back: drop what was prepared ---- */

struct undo {
    struct pl_work w; /* first */
    struct pl_journal journal;
    size_t from[PL_VAULTS_MAX];
};

static void ask_delete(struct pl_vc *vc)
{
    const struct undo *u = vc->fan->user;
    char path[96];
    pl_key_path(path, u->journal.vault[u->from[vc - vc->fan->vc]].handle, "");
    pl_vc_ask(vc, "DELETE", path, PL_LIT("{\"prepared\":true}"));
}

static void on_deleted(struct pl_vc *vc, struct pl_span body)
{
    (void)body;
    pl_vc_done(vc);
}

static const struct pl_fan_events events_back = {ask_delete, on_deleted, NULL};

static pl_err drop(struct undo *u, struct pl_app *app, const struct pl_split_order *o)
{
    size_t n = 0;
    for (size_t i = 0; i < u->journal.n; i++)
        if (u->journal.vault[i].prepared)
            u->from[n++] = i;
    if (n == 0)
        return PL_OK;
    PL_TRY(
        pl_each_open(&u->w, app, n, &events_back, o->deadline_ms ? o->deadline_ms : PL_SPLIT_MS));
    u->w.fan.anchor = o->anchor;
    for (size_t i = 0; i < n; i++) {
        pl_fan_place(&u->w.fan, i, &u->journal.vault[u->from[i]].place);
        pl_fan_connect(&u->w.fan, i);
    }
    pl_work_run(&u->w);
    return PL_OK;
}

/* Where it does not answer now, a prepared key lapses by itself within the hour. One that is active
 * stays, and says nothing alone: whoever can write here could have named a key that is in use. */
static pl_err go_back(struct pl_app *app, const struct pl_split_order *o,
                      const struct pl_split_files *f, struct pl_report *report)
{
    struct undo *u = calloc(1, sizeof(*u));
    PL_REQUIRE(u, NO_MEMORY);
    pl_err e = pl_journal_read(&u->journal, f->journal);
    if (e == PL_OK)
        e = drop(u, app, o);
    *report = u->w.report;
    pl_work_close(&u->w);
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

static pl_err resume(struct pl_app *app, const struct pl_split_order *order, enum pl_resumed *out,
                     const struct pl_split_files *f, struct pl_report *r)
{
    bool fresh = pl_file_there(f->fresh), final = pl_file_there(f->final), back = order->anew;
    if (!fresh && !pl_file_there(f->journal))
        return PL_OK;
    if (fresh)
        PL_TRY(check_ours(app, f, f->fresh));
    if (final) { /* renamed, and nothing else was left to do */
        PL_TRY(check_ours(app, f, f->final));
        if (!order->anew)
            PL_TRY(check_same(app, order, f->final));
        unlink(f->fresh); /* a file system that cannot rename so had both names for a moment */
        PL_TRY(pl_split_forget(f));
        *out = PL_RESUMED_DONE;
        return PL_OK;
    }
    if (fresh && !back)
        PL_TRY(go_on(app, order, f, &back, r));
    if (!fresh || back)
        PL_TRY(go_back(app, order, f, r));
    *out = !fresh || back ? PL_RESUMED_UNDONE : PL_RESUMED_DONE;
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

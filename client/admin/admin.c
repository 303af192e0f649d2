/* The handle of private/admin.h: opening it, and its requests to the vaults. */
#include "client/base/whole_item.h"
#include "client/custody/custody.h"
#include "client/admin/admin.h"
#include "client/custody/item.h"
#include "client/earlier/gate.h"
#include "client/hsm/verdict.h"
#include "client/shares/given.h"
#include "policy/change.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

pl_err pl_admin_lock(struct pl_admin *a)
{
    const pl_err e = a->path ? pl_update_lock(&a->lock, a->path) : PL_OK;
    return pl_err_code(e) == PL_E_DESCRIPTOR_BUSY && a->key.anchor->team ? pl_for_now(e) : e;
}

void pl_admin_unlock(struct pl_admin *a)
{
    if (a->lock >= 0)
        close(a->lock);
    a->lock = -1;
}

static void forget(struct pl_admin *a)
{
    for (size_t i = 0; i < a->info.vaults; i++) {
        pl_answer_free(&a->answer[i]);
        if (a->staged)
            pl_answer_free(&a->staged[i].answer);
        a->view[i] = (struct pl_admin_vault){0};
    }
    free(a->staged);
    a->staged = NULL;
    pl_update_free(&a->update);
    pl_wr_free(&a->document);
    a->document = pl_wr_heap(PL_DOCUMENT_BYTES);
    memset(&a->report, 0, sizeof(a->report));
    a->plan = (struct pl_admin_plan){0};
    a->derived = a->widens = a->revokes = a->remains = false;
    a->apply = NULL;
    pl_admin_unlock(a);
}

void pl_admin_close(struct pl_admin *admin)
{
    if (!admin)
        return;
    forget(admin);
    pl_hsm_key_close(admin->owned);
    pl_wr_free(&admin->descriptor);
    free(admin->path);
    free(admin);
}

/* ---- Entering and leaving -------------------------------------------------------------------- */

pl_err pl_admin_enter(struct pl_admin *a)
{
    pl_hsm_enter();
    if (a->hsm) {
        PL_REQUIRE(!pl_engine_is_current(a->hsm->engine), CALL_BLOCKING);
        pl_hsm_lock(a->hsm);
        a->key.anchor = a->hsm->anchor;
        a->key.place = a->hsm->place;
        a->key.places = a->hsm->places;
    } else if (!a->app->locked_in && !a->app->busy) {
        PL_TRY(pl_hsm_borrow(&a->borrowed, a->app, a->key.anchor, NULL, 0));
        pl_hsm_lock(a->borrowed);
    }
    pl_app_say(a->app, "", "");
    a->app->owner_connects = a->app->owner != NULL;
    a->app->approvable = false;
    return PL_OK;
}

pl_err pl_admin_begin(struct pl_admin *a)
{
    PL_TRY(pl_admin_enter(a));
    forget(a);
    return PL_OK;
}

pl_err pl_admin_refuse(struct pl_app *app, pl_err e, const char *format, ...)
{
    char text[PL_DETAIL_SIZE];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    pl_app_say(app, "", text);
    return e;
}

pl_err pl_admin_digest(char out[static 65], struct pl_crypto *c, const struct pl_policy *p)
{
    uint8_t common[32];
    PL_TRY(pl_policy_common(c, common, pl_policy_text(p)));
    pl_hex(out, PL_ARR(common));
    return PL_OK;
}

static pl_err update_view(struct pl_admin *a, size_t i)
{
    const struct pl_update_seat *s = &a->update.at[i];
    struct pl_admin_vault *v = &a->view[i];
    v->version = s->version;
    v->due = pl_update_due(s);
    v->next = s->next ? pl_bytes_of(pl_policy_text(s->next)) : (struct pl_bytes){0};
    if (!s->was || v->policy.n)
        return PL_OK;
    v->policy = pl_bytes_of(pl_policy_text(s->was));
    return pl_admin_digest(v->seen, a->app->crypto, s->was);
}

static pl_err explain_first_vault(const struct pl_admin *a, pl_err e)
{
    char line[PL_REPORT_LINE];
    const enum pl_code code = pl_err_code(e);
    for (size_t i = 0; (code == PL_E_KEYS_SOME || code == PL_E_RECOVER_FEW) && i < a->report.vaults;
         i++)
        if (a->report.vault[i].why) {
            pl_report_line(line, &a->report.vault[i]);
            return pl_hsm_explain(e, "%s", line);
        }
    return e;
}

pl_err pl_admin_leave(struct pl_admin *a, pl_err e)
{
    for (size_t i = 0; i < a->update.vaults; i++) {
        const pl_err viewed = update_view(a, i);
        e = e == PL_OK ? viewed : e;
    }
    if (!a->apply)
        pl_admin_unlock(a);
    for (size_t i = 0; i < a->report.vaults; i++)
        a->view[i].approvable =
            a->app->approvable && pl_err_code(a->report.vault[i].why) == PL_E_DENIED;
    a->app->owner_connects = false;
    e = explain_first_vault(a, e);
    if (a->hsm)
        return pl_hsm_unlock(a->hsm, e);
    if (a->borrowed)
        pl_hsm_unlock(a->borrowed, e);
    pl_hsm_close(a->borrowed);
    a->borrowed = NULL;
    return a->app->detail[0] ? pl_hsm_explain(e, "%s", a->app->detail) : e;
}

/* ---- Opening --------------------------------------------------------------------------------- */

static pl_err read_descriptor(struct pl_admin *a, const char *path)
{
    PL_REQUIRE(a->key.anchor, CALL_ARGUMENT);
    a->path = path ? strdup(path) : NULL;
    PL_REQUIRE(a->path || !path, NO_MEMORY);
    if (!a->hsm) {
        PL_TRY(pl_descriptor_info(&a->info, a->app, a->key.descriptor, a->key.descriptor_bytes));
        pl_descriptor_follow(&a->info, a->key.anchor);
        return PL_OK;
    }
    a->descriptor = pl_wr_heap(PL_DESCRIPTOR_MAX);
    PL_REQUIRE(a->key.descriptor_bytes <= PL_DESCRIPTOR_MAX, DESCRIPTOR_FORM);
    pl_wr_bytes(&a->descriptor, pl_span(a->key.descriptor, a->key.descriptor_bytes));
    PL_TRY(pl_wr_end(&a->descriptor));
    a->key.descriptor = a->descriptor.p;
    if (a->hsm->grant.n && !pl_hsm_descriptor_type(a->descriptor.p, a->descriptor.n))
        return pl_admin_find_owned(a);
    PL_TRY(pl_descriptor_verify(&a->info, a->app, &a->key));
    pl_descriptor_follow(&a->info, a->key.anchor);
    if (a->key.name) /* the caller's text need not outlive this call */
        a->key.name = a->info.name;
    return PL_OK;
}

static pl_err open_admin(struct pl_admin **out, struct pl_hsm *hsm, struct pl_app *app,
                         const struct pl_recover_order *key, const char *path)
{
    struct pl_admin *a PL_CLEANUP(pl_admin_cleanup) = calloc(1, sizeof(*a));
    *out = NULL;
    PL_REQUIRE(a, NO_MEMORY);
    a->hsm = hsm;
    a->app = app;
    a->key = *key;
    a->lock = -1;
    PL_TRY(pl_admin_enter(a));
    PL_TRY(pl_admin_leave(a, read_descriptor(a, path)));
    *out = a;
    a = NULL;
    return PL_OK;
}

pl_err pl_admin_attach(struct pl_admin **out, struct pl_app *app,
                       const struct pl_recover_order *key, const char *path)
{
    return open_admin(out, NULL, app, key, path);
}

pl_err pl_admin_open_as(struct pl_admin **out, struct pl_hsm *hsm,
                        const struct pl_recover_order *key, const char *path)
{
    return open_admin(out, hsm, hsm->app, key, path);
}

/* pl_admin_enter() gives the key its anchor and places. */
static pl_err open_in(struct pl_admin **out, struct pl_hsm *hsm, struct pl_span descriptor,
                      const char *name, const char *path)
{
    const struct pl_recover_order key = {.descriptor = descriptor.p,
                                         .descriptor_bytes = descriptor.n,
                                         .name = name,
                                         .deadline_ms = hsm->deadline_ms};
    return open_admin(out, hsm, hsm->app, &key, path);
}

pl_err pl_admin_load(struct pl_admin **out, struct pl_hsm *hsm, const void *descriptor, size_t n,
                     const char *name)
{
    return open_in(out, hsm, pl_span(descriptor, n), name, NULL);
}

pl_err pl_admin_open(struct pl_admin **out, struct pl_hsm *hsm, const char *name_or_path)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    char path[PL_HSM_PATH_SIZE];
    bool named;
    *out = NULL;
    PL_TRY(pl_hsm_key_find(path, &named, hsm, name_or_path));
    pl_err e = pl_file_read(&text, path, PL_DESCRIPTOR_MAX);
    if (e == PL_OK)
        e = open_in(out, hsm, pl_wr_span(&text), named ? name_or_path : NULL, path);
    return pl_explain_at(e, path);
}

const struct pl_descriptor_info *pl_admin_key(const struct pl_admin *admin) { return &admin->info; }

const struct pl_report *pl_admin_report(const struct pl_admin *admin) { return &admin->report; }

const struct pl_admin_vault *pl_admin_vault_at(const struct pl_admin *admin, size_t i)
{
    return i < admin->info.vaults ? &admin->view[i] : NULL;
}

/* ---- Requests -------------------------------------------------------------------------------- */

struct pl_recover_order pl_admin_order(struct pl_admin *a, const struct pl_admin_options *o)
{
    struct pl_recover_order order = a->key;
    order.approval = o ? o->approval : NULL;
    order.approvals = o ? o->approvals : 0;
    a->app->owner_connects = a->app->owner && !order.approvals && !(o && o->client_key);
    return order;
}

pl_err pl_admin_read(struct pl_admin *a)
{
    const struct pl_recover_order order = pl_admin_order(a, NULL);
    PL_TRY(pl_update_read(&a->update, a->app, &order, false, &a->report));
    pl_admin_mark_vacant(a);
    return PL_OK;
}

pl_err pl_admin_ask(struct pl_admin *a, const struct pl_ask *ask, const struct pl_admin_options *o)
{
    const struct pl_recover_order order = pl_admin_order(a, o);
    for (size_t i = 0; i < a->info.vaults; i++)
        pl_answer_free(&a->answer[i]);
    const pl_err e = pl_ask_each(a->app, &order, ask, a->answer, &a->step);
    if (e == PL_OK || pl_err_code(e) == PL_E_KEYS_SOME)
        return PL_OK;
    pl_admin_merge(a);
    return e;
}

void pl_admin_merge(struct pl_admin *a)
{
    if (a->step.vaults > a->report.vaults)
        a->report.vaults = a->step.vaults;
    for (size_t i = 0; i < a->step.vaults; i++)
        if (!a->report.vault[i].why)
            a->report.vault[i] = a->step.vault[i];
}

pl_err pl_admin_all_done(const struct pl_admin *a)
{
    for (size_t i = 0; i < a->report.vaults; i++)
        PL_REQUIRE(!a->report.vault[i].why, KEYS_SOME);
    return PL_OK;
}

static pl_err check_stays_given(struct pl_admin *a)
{
    struct pl_crypto *c = a->app->crypto;
    for (const struct pl_update_seat *s = a->update.at; s < a->update.at + a->update.vaults; s++)
        if (s->was && s->next && pl_given_mark(c, s->was, a->info.name) == PL_GIVEN_THIS &&
            pl_given_mark(c, s->next, a->info.name) != PL_GIVEN_THIS)
            return pl_admin_refuse(
                a->app, PL_FAIL(POLICY_UNUSABLE),
                "the application would no longer accept this given secret; keep its "
                "principal apps/given-..., or else freeze or delete the secret");
    return PL_OK;
}

pl_err pl_admin_compute(struct pl_admin *a, enum pl_op op)
{
    struct pl_refusal why = {.pointer = ""};
    char place[PL_JSON_POINTER_MAX + 16];
    const pl_err e = pl_update_plan(&a->update, a->app->crypto, op, pl_wr_span(&a->document), &why);
    if (e != PL_OK && why.text[0]) {
        (void)snprintf(place, sizeof(place), "at %s",
                       why.pointer[0] ? why.pointer : "the document");
        pl_app_say(a->app, place, why.text);
    }
    return e == PL_OK && op == PL_OP_UPDATE_POLICY ? check_stays_given(a) : e;
}

/* ---- State ----------------------------------------------------------------------------------- */

pl_err pl_admin_status(struct pl_admin *admin)
{
    PL_TRY(pl_admin_begin(admin));
    if (admin->owned)
        return pl_admin_leave(admin, pl_admin_owned_status(admin));
    const struct pl_recover_order order = pl_admin_order(admin, NULL);
    return pl_admin_leave(admin, pl_keys_status(admin->app, &order, &admin->report));
}

pl_err pl_admin_take_descriptor(struct pl_admin *a)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    struct pl_descriptor_info *info PL_CLEANUP(pl_heap_cleanup) = malloc(sizeof(*info));
    struct pl_recover_order key = a->key;
    PL_REQUIRE(info, NO_MEMORY);
    PL_TRY(pl_file_read(&text, a->path, PL_DESCRIPTOR_MAX));
    key.descriptor = text.p;
    key.descriptor_bytes = text.n;
    key.name = a->info.name;
    PL_TRY(pl_descriptor_verify(info, a->app, &key));
    pl_descriptor_follow(info, key.anchor);
    const struct pl_wr previous = a->descriptor;
    a->info = *info;
    a->key = key;
    a->descriptor = text;
    text = previous;
    return PL_OK;
}

bool pl_admin_has_asked_one(const struct pl_admin *admin)
{
    size_t asked = 0;
    for (size_t i = 0; i < admin->report.vaults; i++)
        asked +=
            admin->view[i].outcome != PL_ADMIN_ALREADY && admin->view[i].outcome != PL_ADMIN_ABSENT;
    return asked == 1;
}

pl_err pl_admin_cause(size_t *out_row, const struct pl_admin *admin)
{
    const struct pl_report *report = &admin->report;
    const struct pl_round_verdict v = pl_report_verdict(
        report, report->vaults, admin->key.anchor->team && !pl_admin_has_asked_one(admin));
    *out_row = v.at;
    return v.error;
}

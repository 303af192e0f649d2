/* Restoring listed copies while the vault serves: see backup.h. */
#include "vault/backup/internal.h"
#include "vault/backup/unlock.h"
#include "vault/ops/ops.h"
#include "vault/rebuild/rebuild.h"

#include <stdlib.h>
#include <string.h>

enum {
    ENTRIES_OVERHEAD = 16384,
    OPEN_S = 24 * 3600,
    LIST_BYTES = 8192 * PL_HANDLE_BYTES,
    AWAITING_BYTES = 32768 * PL_HANDLE_BYTES,
};

/* ---- Opening and closing --------------------------------------------------------------------- */

static void end_pass(struct pl_listed_restore *l)
{
    l->is_passing = false;
    l->pages.chain = (struct pl_page_chain){0};
    pl_wr_free(&l->pages.batch);
    pl_wr_free(&l->handles);
}

void pl_listed_close(struct pl_listed_restore *l)
{
    end_pass(l);
    l->pages.opened = false;
    l->closes_s = 0;
    if (l->pages.secrets)
        pl_wipe(l->pages.secrets, sizeof(*l->pages.secrets));
}

void pl_listed_expire(struct pl_listed_restore *l, int64_t now_s)
{
    if (l->closes_s && now_s > l->closes_s)
        pl_listed_close(l);
}

pl_err pl_listed_allowed(const struct pl_vault *v, const struct pl_parts *parts,
                         const struct pl_api_unlock_part *sent)
{
    PL_TRY(pl_restore_admits(v, parts, true));
    PL_REQUIRE(!pl_restore_is_unconfirmed(v), BACKUP_UNRESTORED);
    PL_REQUIRE(sent->hybrid || !v->config->post_quantum, HYBRID_REQUIRED);
    return PL_OK;
}

pl_err pl_listed_share(struct pl_listed_restore *l, const struct pl_env *env,
                       struct pl_parts *parts, const struct pl_api_unlock_part *sent)
{
    struct pl_restoring *r = &l->pages;
    if (r->opened && memcmp(r->parts.sha256, parts->sha256, sizeof(parts->sha256)) == 0)
        return PL_OK;
    PL_TRY(pl_restore_add_share(r, env, parts, sent));
    end_pass(l);
    r->opened = pl_shares_suffice(&r->secrets->shares, &r->parts);
    if (r->opened)
        l->closes_s = pl_ends_after(env->now, OPEN_S);
    else
        pl_wipe(r->secrets->key, sizeof(r->secrets->key));
    return PL_OK;
}

static uint64_t count_shares(const struct pl_listed_restore *l)
{
    return (uint64_t)__builtin_popcount(l->pages.secrets->shares.custodians.have);
}

pl_err pl_listed_write_shares(struct pl_wr *out, const struct pl_listed_restore *l)
{
    struct pl_api_restore_status m = {
        .opened = l->pages.opened, .has_parts = true, .shares = count_shares(l)};
    memcpy(m.parts, l->pages.parts.sha256, sizeof(m.parts));
    return pl_api_write_restore_status(out, &m);
}

/* ---- Under the mutex ------------------------------------------------------------------------- */

static pl_err check_caller(const struct pl_listed_call *call)
{
    const struct pl_roster *roster = pl_chain_head(&call->vault->rosters);
    PL_REQUIRE(call->peer->has_key, DENIED);
    const struct pl_roster_member *who = pl_roster_by_key(roster, call->peer->spki_sha256);
    PL_REQUIRE(who && who->role == PL_API_ROLE_ADMIN, DENIED);
    return PL_OK;
}

/* Whether the vault's copy gives way to the backup's. A backup has a key again if that changed
 * meanwhile. A deleted copy that only an earlier restore brought may be the backup's own. */
static bool gives_way(const struct record *own, const struct record *fresh, uint64_t began)
{
    if (own->accepted != 0 || own->birth.deleted_frozen)
        return false;
    if (!pl_record_is_teams_deleted(own))
        return own->version == 1 && own->born >= began;
    return memcmp(pl_policy_sha256(own->policy->policy), pl_policy_sha256(fresh->policy->policy),
                  PL_SHA256_BYTES) == 0 &&
           fresh->birth.typed.versions >= own->birth.typed.versions &&
           fresh->birth.typed.min_version >= own->birth.typed.min_version;
}

/* Whether the vault knows that the backup's copy was deleted. A predecessor's may merely be lost.
 */
static bool was_deleted(const struct pl_vault *v, const struct pl_listed_restore *l,
                        const struct record *own)
{
    return l->pages.item->kind == ITEM_DELETED_KEY || (own && own->state == PL_STATE_DELETED) ||
           memcmp(l->pages.parts.m.vault_id, v->self.vault_id, sizeof(v->self.vault_id)) == 0;
}

static pl_err take_copy(const struct pl_listed_call *call, struct pl_listed_restore *l)
{
    struct returning *item = l->pages.item;
    const struct record *own = pl_vault_find(call->vault, item->change.handle);
    bool is_second;
    PL_REQUIRE(!pl_restore_is_unconfirmed(call->vault), BACKUP_UNRESTORED);
    PL_TRY(pl_has_sibling(&is_second, call->vault, call->env->crypto, item->fresh));
    if (is_second)
        return PL_OK;
    if (was_deleted(call->vault, l, own))
        item->change.rule = PL_LIT(PL_RULE_REVIVED);
    if (own && gives_way(own, item->fresh, l->began) &&
        pl_vault_admits(call->vault, item->fresh->policy->policy))
        PL_TRY(pl_restore_drop(call->vault, call->log, call->env->now, item->change.handle));
    return pl_restore_take_key(item, call->vault, call->log);
}

static pl_err log_again(const struct pl_listed_call *call, struct change *ch, struct record *fresh)
{
    /* There must be room for all three entries, so that the copy is not only dropped. */
    const size_t bytes = ch->sealed.n + ch->policy.n + ch->uses.n + ENTRIES_OVERHEAD;
    PL_TRY(pl_sha256_one(call->env->crypto, ch->sealed_sha256, ch->sealed));
    PL_TRY(call->log->room(call->log->ctx, 3, bytes));
    PL_TRY(pl_restore_drop(call->vault, call->log, ch->now, ch->handle));
    return pl_vault_return(call->vault, call->log, ch, fresh);
}

/* A deleted copy that the vault still has may have later versions and a later policy than the
 * backup's. It returns in place of that one, and awaits the same confirmation. */
static pl_err revive(const struct pl_listed_call *call, const uint8_t *handle)
{
    struct pl_wr uses PL_CLEANUP(pl_wr_free) = pl_wr_heap(USES_BYTES);
    struct record *r = pl_vault_find(call->vault, handle);
    bool is_second;
    if (!r || !pl_record_is_teams_deleted(r))
        return PL_OK;
    PL_TRY(pl_has_sibling(&is_second, call->vault, call->env->crypto, r));
    if (is_second)
        return PL_OK;
    PL_TRY(pl_uses_write(&uses, call->vault, handle));
    struct change ch = pl_change_returning(r, call->env->now);
    ch.rule = PL_LIT(PL_RULE_REVIVED);
    ch.birth.awaits_confirmation = !r->birth.deleted_frozen;
    ch.birth.deleted_frozen = false;
    ch.uses = pl_wr_span(&uses);
    ch.sealed = pl_span(r->sealed, r->sealed_n);
    struct record *fresh = pl_record_new(&ch, r->policy, 0);
    PL_REQUIRE(fresh, NO_MEMORY);
    r->policy->refs++;
    pl_record_get(r); /* the entry borrows from it */
    const pl_err e = log_again(call, &ch, fresh);
    if (e != PL_OK)
        pl_record_put(fresh);
    pl_record_put(r);
    return e;
}

/* Adds the awaiting copies among a few more records, and returns whether there may be others. */
static bool find_awaiting(struct pl_api_listed_status *m, struct pl_wr *handles, uint64_t *from,
                          const struct pl_vault *v)
{
    struct record *r[SWEEP_STEP];
    const size_t n =
        pl_restore_is_unconfirmed(v) ? 0 : pl_order_from(&v->order, r, SWEEP_STEP, *from);
    for (size_t i = 0; i < n && handles->n < AWAITING_BYTES; i++) {
        *from = r[i]->born + 1;
        if (!pl_record_awaits_roster(v, r[i]))
            continue;
        pl_wr_bytes(handles, PL_ARR(r[i]->handle));
        m->log_size = *from;
    }
    return n > 0 && handles->n < AWAITING_BYTES;
}

/* ---- A pass ---------------------------------------------------------------------------------- */

static int by_handle(const void *a, const void *b) { return memcmp(a, b, PL_HANDLE_BYTES); }

static pl_err begin_pass(struct pl_listed_restore *l, const struct pl_listed_call *call)
{
    const struct pl_api_listed_request *m = call->m;
    end_pass(l);
    PL_REQUIRE(l->pages.opened, BACKUP_CLOSED);
    PL_REQUIRE(m->handles.n % PL_HANDLE_BYTES == 0, JSON_RANGE);
    l->pages.batch = pl_wr_heap(BATCH_BYTES);
    l->handles = pl_wr_heap(LIST_BYTES);
    pl_wr_bytes(&l->handles, m->handles);
    PL_TRY(pl_wr_end(&l->handles));
    if (l->handles.n)
        qsort(l->handles.p, l->handles.n / PL_HANDLE_BYTES, PL_HANDLE_BYTES, by_handle);
    memset(l->application, 0, sizeof(l->application));
    if (m->has_application)
        memcpy(l->application, m->application, strnlen(m->application, PL_POLICY_NAME));
    l->began = call->wait;
    l->is_passing = true;
    return PL_OK;
}

static bool is_listed(const struct pl_listed_restore *l, const struct record *r)
{
    const struct pl_data_owner *grant = pl_record_grant(r);
    if (grant && *l->application && strcmp(grant->app, l->application) == 0)
        return true;
    return l->handles.n && bsearch(r->handle, l->handles.p, l->handles.n / PL_HANDLE_BYTES,
                                   PL_HANDLE_BYTES, by_handle);
}

static pl_err take_item(struct contents *records, const struct pl_listed_call *call,
                        struct pl_listed_restore *l)
{
    PL_TRY(pl_restore_prepare(&l->pages, call->env));
    const struct returning *item = l->pages.item;
    if (!item->fresh) {
        const bool is_wanted = !l->handles.n && !*l->application && !item->cell.guarded;
        return is_wanted ? pl_contents_add_pinned_cell(records, &item->cell) : PL_OK;
    }
    if (!is_listed(l, item->fresh))
        return PL_OK;
    call->lock(call->arg, true);
    const pl_err e = take_copy(call, l);
    call->lock(call->arg, false);
    return e;
}

static pl_err finish_pass(const struct pl_listed_call *call, struct pl_listed_restore *l)
{
    for (size_t at = 0; at < l->handles.n; at += PL_HANDLE_BYTES) {
        call->lock(call->arg, true);
        const pl_err e = revive(call, l->handles.p + at);
        call->lock(call->arg, false);
        PL_TRY(e);
    }
    end_pass(l);
    return PL_OK;
}

/* A repeated page is refused, because its answer would lack the records. */
static pl_err take_page(struct pl_wr *out_contents, const struct pl_listed_call *call,
                        struct pl_listed_restore *l)
{
    struct contents *records PL_CLEANUP(pl_heap_cleanup) = calloc(1, sizeof(*records));
    struct pl_restoring *r = &l->pages;
    const uint64_t pages = r->chain.pages;
    bool ends_batch;
    PL_REQUIRE(records, NO_MEMORY);
    PL_REQUIRE(l->is_passing, BACKUP_CLOSED);
    PL_TRY(pl_restore_page(&ends_batch, r, call->env, call->m->page));
    PL_REQUIRE(r->page.m.number > pages, BACKUP_MIXED);
    if (!ends_batch)
        return PL_OK;
    while (pl_rd_left(&r->unread))
        PL_TRY(take_item(records, call, l));
    if (records->records)
        PL_TRY(pl_contents_write(out_contents, records));
    r->batch.n = 0;
    PL_TRY(pl_page_chain_add(&r->chain, &r->page));
    return r->chain.complete ? finish_pass(call, l) : PL_OK;
}

/* ---- A request ------------------------------------------------------------------------------- */

static pl_err take_step(struct pl_wr *out_contents, const struct pl_listed_call *call,
                        struct pl_listed_restore *l)
{
    if (call->m->begin)
        PL_TRY(begin_pass(l, call));
    if (call->m->has_page)
        PL_TRY(take_page(out_contents, call, l));
    if (call->m->close)
        pl_listed_close(l);
    return PL_OK;
}

static pl_err write_status(struct pl_wr *out, struct pl_listed_call *call,
                           const struct pl_listed_restore *l, struct pl_span contents)
{
    struct pl_wr awaiting PL_CLEANUP(pl_wr_free) = pl_wr_heap(AWAITING_BYTES);
    struct pl_api_listed_status m = {.has_contents = contents.n > 0,
                                     .contents = contents,
                                     .opened = l->pages.opened,
                                     .has_parts = l->pages.parts.text.n > 0,
                                     .shares = count_shares(l)};
    memcpy(m.parts, l->pages.parts.sha256, sizeof(m.parts));
    uint64_t from = 0;
    for (bool more = true; more;) {
        call->lock(call->arg, true);
        more = !call->m->has_page && !call->m->begin &&
               find_awaiting(&m, &awaiting, &from, call->vault);
        call->wait = call->vault->applied;
        call->lock(call->arg, false);
    }
    PL_TRY(pl_wr_end(&awaiting));
    m.has_awaiting = m.has_log_size = awaiting.n > 0;
    m.awaiting = pl_wr_span(&awaiting);
    return pl_api_write_listed_status(out, &m);
}

pl_err pl_listed_serve(struct pl_wr *out, struct pl_listed_call *call, struct pl_listed_restore *l)
{
    struct pl_wr contents PL_CLEANUP(pl_wr_free) = pl_wr_heap(CONTENTS_BYTES);
    call->lock(call->arg, true);
    pl_err e = check_caller(call);
    call->wait = call->vault->applied;
    call->lock(call->arg, false);
    PL_TRY(e);
    e = take_step(&contents, call, l);
    if (e != PL_OK)
        end_pass(l);
    return e == PL_OK ? write_status(out, call, l, pl_wr_span(&contents)) : e;
}

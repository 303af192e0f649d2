/* Restoring a backup that arrives over the network: see backup.h. */
#include "vault/backup/internal.h"
#include "vault/ops/ops.h"
#include "vault/backup/unlock.h"

#include <stdlib.h>
#include <string.h>

static void item_free(struct pl_restoring *r)
{
    if (r->item)
        pl_record_put(r->item->fresh);
    free(r->item);
    r->item = NULL;
}

void pl_restoring_free(struct pl_restoring *r)
{
    item_free(r);
    pl_parts_free(&r->parts);
    pl_page_free(&r->page);
    pl_wr_free(&r->batch);
}

pl_err pl_restore_log_progress(struct pl_vault *v, const struct pl_log *log, struct pl_interval now,
                               const struct pl_backup *b)
{
    struct change ch = {.kind = PL_ENTRY_BACKUP, .now = now, .backup = *b};
    return pl_vault_write(v, log, &ch);
}

/* ---- Shares ---------------------------------------------------------------------------------- */

/* While the roster lists the predecessor, a restore would only add copies of its keys. */
pl_err pl_restore_admits(const struct pl_vault *v, const struct pl_parts *parts, bool may_be_own)
{
    const struct pl_roster *roster = pl_chain_head(&v->rosters);
    const uint8_t *from = parts->m.vault_id;
    PL_REQUIRE(roster && pl_config_unlocks(v->config, &v->self), BACKUP_SEALED);
    PL_REQUIRE(pl_parts_are_backup(parts, roster->team) &&
                   pl_roster_vault(roster, v->self.vault_id),
               BACKUP_SUCCESSOR);
    if (may_be_own && memcmp(from, v->self.vault_id, sizeof(v->self.vault_id)) == 0)
        return PL_OK;
    PL_REQUIRE(!pl_roster_vault(roster, from) && pl_roster_succeeds(roster, from, v->self.vault_id),
               BACKUP_SUCCESSOR);
    return PL_OK;
}

pl_err pl_restore_allowed(const struct pl_vault *v, const struct pl_parts *parts,
                          const struct pl_api_unlock_part *sent)
{
    PL_TRY(pl_restore_admits(v, parts, false));
    PL_REQUIRE(v->backup.size == 0 || memcmp(v->backup.parts, parts->sha256, 32) == 0,
               BACKUP_RESTORED);
    PL_REQUIRE(sent->hybrid || !v->config->post_quantum, HYBRID_REQUIRED);
    return PL_OK;
}

static pl_err take_share(struct pl_restoring *r, const struct pl_env *env, struct pl_parts *parts,
                         const struct pl_api_unlock_part *sent)
{
    struct pl_shares *shares = (void *)pl_arena_take(env->secrets, sizeof(*shares));
    const bool same = memcmp(r->parts.sha256, parts->sha256, sizeof(parts->sha256)) == 0;
    const struct pl_hpke_private *key;
    PL_REQUIRE(shares, NO_MEMORY);
    *shares = same ? r->secrets->shares : (struct pl_shares){0};
    PL_REQUIRE(sent->has_not_after, UNLOCK_PART);
    PL_REQUIRE(pl_time_before(env->now, sent->not_after) == PL_TRUE, IMPORT_EXPIRED);
    PL_TRY(
        pl_import_private(&key, env, sent->hybrid,
                          (struct pl_offered){pl_generation_newest(env->keys), sent->not_after}));
    PL_TRY(pl_shares_take(shares, env->crypto, parts, sent, key));
    r->secrets->shares = *shares;
    pl_parts_free(&r->parts);
    r->parts = *parts;
    *parts = (struct pl_parts){0};
    if (!pl_shares_suffice(shares, &r->parts))
        return PL_OK;
    return pl_shares_combine(r->secrets->key, shares, &r->parts, env->secrets);
}

pl_err pl_restore_add_share(struct pl_restoring *r, const struct pl_env *env,
                            struct pl_parts *parts, const struct pl_api_unlock_part *sent)
{
    const size_t mark = pl_arena_mark(env->secrets);
    const pl_err e = take_share(r, env, parts, sent);
    pl_arena_release(env->secrets, mark);
    return e;
}

pl_err pl_restore_share(struct pl_restoring *r, const struct pl_env *env, struct pl_parts *parts,
                        const struct pl_api_unlock_part *sent)
{
    return r->opened || r->chain.complete ? PL_OK : pl_restore_add_share(r, env, parts, sent);
}

static void close_if_complete(struct pl_restoring *r)
{
    if (!r->chain.complete)
        return;
    r->opened = false;
    pl_wipe(r->secrets, sizeof(*r->secrets));
    pl_wr_free(&r->batch);
}

pl_err pl_restore_begin(struct pl_restoring *r, struct pl_vault *v, const struct pl_log *log,
                        struct pl_interval now)
{
    if (r->opened || !pl_shares_suffice(&r->secrets->shares, &r->parts))
        return PL_OK;
    struct pl_backup b = {.size = r->parts.m.log_size, .online = true, .date_s = r->parts.m.date};
    memcpy(b.vault_id, r->parts.m.vault_id, sizeof(b.vault_id));
    memcpy(b.parts, r->parts.sha256, sizeof(b.parts));
    PL_TRY(v->backup.size ? PL_OK : pl_restore_log_progress(v, log, now, &b));
    r->opened = true;
    r->chain = (struct pl_page_chain){.pages = v->backup.pages, .complete = v->backup.complete};
    memcpy(r->chain.sha256, v->backup.page, sizeof(r->chain.sha256));
    r->batch = pl_wr_heap(BATCH_BYTES);
    close_if_complete(r);
    return PL_OK;
}

/* ---- Pages ----------------------------------------------------------------------------------- */

static pl_err decrypt(struct pl_restoring *r, const struct pl_env *env)
{
    const uint8_t zero_iv[PL_GCM_IV_BYTES] = {0}, *key;
    const size_t n = r->page.data.n - PL_GCM_TAG_BYTES;
    uint8_t none;
    PL_REQUIRE(n <= BATCH_BYTES - r->batch.n, BACKUP_DAMAGED);
    uint8_t *plain = n ? pl_wr_take(&r->batch, n) : &none;
    r->batch.bad = false;
    PL_REQUIRE(plain, NO_MEMORY);
    PL_TRY(pl_backup_page_key(&key, env, r->secrets->key, &r->page.m));
    PL_REQUIRE(pl_gcm_open(env->crypto, plain, key, zero_iv, PL_ARR(r->page.m.parts),
                           r->page.data) == PL_OK,
               BACKUP_DAMAGED);
    return PL_OK;
}

/* A page that ends a batch counts only once the log has the whole batch. */
pl_err pl_restore_page(bool *out_batch, struct pl_restoring *r, const struct pl_env *env,
                       struct pl_span text)
{
    const size_t mark = pl_arena_mark(env->secrets), before = r->batch.n;
    struct pl_page_chain next = r->chain;
    *out_batch = false;
    if (r->chain.complete)
        return PL_OK;
    PL_REQUIRE(r->opened, BACKUP_CLOSED);
    pl_page_free(&r->page);
    PL_TRY(pl_page_load(&r->page, env->crypto, &r->parts, text));
    if (r->page.m.number <= r->chain.pages)
        return PL_OK;
    PL_TRY(pl_page_chain_add(&next, &r->page));
    const pl_err e = decrypt(r, env);
    pl_arena_release(env->secrets, mark);
    r->unread = pl_rd(pl_wr_span(&r->batch));
    if (e == PL_OK && r->page.m.continues)
        r->chain = next;
    else
        r->batch.n = before;
    *out_batch = e == PL_OK && !r->page.m.continues;
    return e;
}

static pl_err prepare_key(struct returning *item, const struct pl_env *env, const uint8_t *key,
                          struct pl_rd *in)
{
    const struct pl_entry entry = {.kind = PL_ENTRY_RETURNED,
                                   .body = pl_rd_vec(in, PL_ENTRY_BODY_MAX)};
    struct resealing how = {.crypto = env->crypto, .to = env->keys, .secrets = env->secrets};
    struct pl_wr sealed PL_CLEANUP(pl_wr_free) = pl_wr_heap(SEALED_MAX);
    struct policy_ref *policy;
    struct change *ch = &item->change, given;
    PL_REQUIRE(pl_change_read(&given, &entry) == PL_OK, BACKUP_DAMAGED);
    given.sealed = pl_rd_vec(in, SEALED_MAX);
    given.now = env->now;
    PL_REQUIRE(given.sealed.n > PL_GCM_TAG_BYTES && given.op == PL_OP_RECEIVE &&
                   pl_uses_are_valid(given.uses),
               BACKUP_DAMAGED);
    PL_TRY(pl_policy_ref_load(&policy, env->crypto, given.policy, NULL));
    struct record *fresh = item->fresh = pl_record_new(&given, policy, 0);
    if (!fresh)
        pl_policy_put(policy);
    uint8_t *out = pl_wr_take(&sealed, given.sealed.n);
    PL_REQUIRE(fresh && out, NO_MEMORY);
    PL_TRY(pl_backup_material_keys(&how.from, env, key));
    PL_TRY(pl_record_reseal(out, &how, fresh));
    memcpy(fresh->sealed, out, fresh->sealed_n);
    *ch = pl_change_returning(fresh, env->now);
    ch->policy = given.policy;
    ch->uses = given.uses;
    ch->sealed = pl_span(fresh->sealed, fresh->sealed_n);
    return pl_sha256_one(env->crypto, ch->sealed_sha256, ch->sealed);
}

pl_err pl_restore_prepare(struct pl_restoring *r, const struct pl_env *env)
{
    item_free(r);
    if (pl_rd_left(&r->unread) == 0)
        return PL_OK;
    r->item = calloc(1, sizeof(*r->item));
    PL_REQUIRE(r->item, NO_MEMORY);
    r->item->kind = pl_rd_u8(&r->unread);
    if (r->item->kind == ITEM_KEY || r->item->kind == ITEM_DELETED_KEY) {
        const size_t mark = pl_arena_mark(env->secrets);
        const pl_err e = prepare_key(r->item, env, r->secrets->key, &r->unread);
        pl_arena_release(env->secrets, mark);
        return e;
    }
    return pl_backup_read_cell(&r->item->cell, r->item->kind, &r->unread);
}

pl_err pl_backup_read_cell(struct cell *cell, uint8_t kind, struct pl_rd *in)
{
    struct coder k = {.r = *in};
    const bool pinned = kind == ITEM_PINNED_CELL;
    (pinned ? pl_code_pinned_cell : pl_code_cell)(&k, cell);
    *in = k.r;
    PL_REQUIRE(pinned ? pl_cell_has_pin(cell) && !cell->guarded : kind == ITEM_CELL,
               BACKUP_DAMAGED);
    PL_REQUIRE(!k.r.bad && (cell->value.n || cell->pin.value.n) &&
                   !pl_span_zero(PL_ARR(cell->address)),
               BACKUP_DAMAGED);
    pl_wipe(cell->pin.writer, sizeof(cell->pin.writer));
    return PL_OK;
}

/* The record keeps its predecessor's address and encryption, until a desk copies it. */
static pl_err commit_cell(const struct cell *cell, struct pl_vault *v, const struct pl_log *log,
                          struct pl_interval now)
{
    if (cell->guarded)
        return pl_guarded_restore(v, log, *cell, now);
    const struct cell *old = pl_cell_at(v, cell->address);
    if (old && pl_span_eq(old->value, cell->value) && pl_span_eq(old->pin.value, cell->pin.value))
        return PL_OK;
    return pl_cell_write(v, log, cell->value.n ? PL_REGISTER_ACCEPT : PL_REGISTER_DROP, *cell, now);
}

pl_err pl_restore_drop(struct pl_vault *v, const struct pl_log *log, struct pl_interval now,
                       const uint8_t *handle)
{
    struct change ch = pl_lapse_entry(v, now, INT64_MIN);
    ch.lapsed = pl_span(handle, PL_HANDLE_BYTES);
    return pl_vault_write(v, log, &ch);
}

pl_err pl_restore_take_key(struct returning *item, struct pl_vault *v, const struct pl_log *log)
{
    struct record *fresh = item->fresh;
    struct policy_ref *known = pl_vault_policy(v, pl_policy_sha256(fresh->policy->policy));
    item->fresh = NULL;
    if (known) {
        known->refs++;
        pl_policy_put(fresh->policy);
        fresh->policy = known;
    }
    const bool comes =
        !pl_vault_find(v, fresh->handle) && pl_vault_admits(v, fresh->policy->policy);
    pl_err e = PL_OK;
    if (comes)
        e = v->records.n < v->config->keys_max ? pl_vault_return(v, log, &item->change, fresh)
                                               : PL_FAIL(VAULT_FULL);
    if (!comes || e != PL_OK)
        pl_record_put(fresh);
    return e;
}

/* A backup has a key again if that changed meanwhile. The earlier copy gives way, unless somebody
 * has changed it here. If the vault stops before it logs the later one, the batch is sent again. A
 * copy that a survivor has sent stays. */
static pl_err commit_key(struct returning *item, struct pl_vault *v, const struct pl_log *log)
{
    const struct change *ch = &item->change;
    const struct record *earlier = pl_vault_find(v, ch->handle);
    if (!pl_vault_admits(v, item->fresh->policy->policy))
        return PL_OK;
    if (earlier &&
        (earlier->accepted || (earlier->version > 1 && !pl_record_is_teams_deleted(earlier))))
        return PL_OK;
    if (earlier)
        PL_TRY(pl_restore_drop(v, log, ch->now, ch->handle));
    PL_TRY(pl_restore_take_key(item, v, log));
    if (item->kind == ITEM_DELETED_KEY)
        PL_TRY(pl_restored_change(v, log, ch->now, ch->handle, PL_OP_DELETE));
    return PL_OK;
}

pl_err pl_restore_commit(bool *out_more, struct pl_restoring *r, struct pl_vault *v,
                         const struct pl_log *log, struct pl_interval now)
{
    struct pl_backup b = v->backup;
    *out_more = r->item != NULL;
    if (r->item)
        return r->item->fresh ? commit_key(r->item, v, log)
                              : commit_cell(&r->item->cell, v, log, now);
    b.pages = r->page.m.number;
    b.keys = r->page.m.keys;
    b.complete = r->page.m.last;
    memcpy(b.page, r->page.sha256, sizeof(b.page));
    PL_TRY(pl_restore_log_progress(v, log, now, &b));
    r->batch.n = 0;
    PL_TRY(pl_page_chain_add(&r->chain, &r->page));
    close_if_complete(r);
    return PL_OK;
}

pl_err pl_restore_status(struct pl_wr *out, uint64_t *out_wait, const struct pl_restoring *r,
                         const struct pl_vault *v)
{
    const struct pl_backup *b = &v->backup;
    const uint32_t shares = b->complete ? 0 : r->secrets->shares.custodians.have;
    struct pl_api_restore_status m = {.complete = b->complete,
                                      .confirmed = b->confirmed,
                                      .has_date = b->online,
                                      .date = b->date_s,
                                      .keys = b->keys,
                                      .has_log_size = b->online,
                                      .log_size = b->size,
                                      .opened = r->opened,
                                      .pages = r->opened ? r->chain.pages : b->pages,
                                      .has_parts = b->online || shares,
                                      .shares = (uint64_t)__builtin_popcount(shares)};
    memcpy(m.parts, b->online ? b->parts : r->parts.sha256, sizeof(m.parts));
    *out_wait = v->applied;
    return pl_api_write_restore_status(out, &m);
}

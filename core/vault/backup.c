/* Keys out of a copy of another vault's directory. They come frozen: what the copy missed since, an
 * owner who is none any more among it, is not known here, so whoever may unfreeze decides. */
#include "vault/backup/internal.h"
#include "policy/backup/unlock.h"
#include "vault/backup/unlock.h"

#include <string.h>

/* Has the operator said that this log has ended, and that so old a copy will do? The operator whom
 * that vault obeyed: anybody can write a configuration for a vault that was not born yet. */
static pl_err allowed(const struct pl_vault *v, struct pl_crypto *c, const struct pl_restore *r)
{
    PL_REQUIRE(v->config, UNBORN);
    /* A quorum can learn an unlockable vault's root, and so forge its log. */
    PL_REQUIRE(!pl_operator_unlocks(r->from->self.operator_id), BACKUP_AUTHORITY);
    const bool again = r->said && memcmp(r->said->root, v->config->root, 32) == 0;
    const struct pl_config *said = again ? r->said : v->config;
    const struct pl_config_backup *b =
        pl_config_backup(v->config, r->from->self.use[PL_USE_LOG].raw);
    PL_REQUIRE(b, BACKUP_UNNAMED);
    PL_REQUIRE(r->from->config && pl_config_signed(c, r->from->config, said) == PL_OK,
               BACKUP_AUTHORITY);
    PL_REQUIRE(pl_check_growth(c, r->grown, &b->head, &r->head) == PL_OK, BACKUP_OLD);
    return PL_OK;
}

static bool comes(const struct pl_vault *v, const struct record *r)
{
    return pl_record_is_live(r) && pl_policy_lifecycle(r->policy->policy)->recoverable &&
           pl_vault_admits(v, r->policy->policy) && !pl_vault_find(v, r->handle);
}

/* The next one that comes, from this place in its log on; NULL: none. */
static struct record *next_key(const struct pl_vault *v, const struct pl_restore *r, uint64_t *born)
{
    struct record *k;
    while (pl_order_from(&r->from->order, &k, 1, *born)) {
        *born = k->born + 1;
        if (comes(v, k))
            return k;
    }
    return NULL;
}

static uint64_t count(const struct pl_vault *v, const struct pl_restore *r)
{
    uint64_t n = 0, born = 0;
    while (next_key(v, r, &born))
        n++;
    return n;
}

pl_err pl_record_reseal(uint8_t *out, const struct resealing *how, const struct record *r)
{
    struct pl_crypto *c = how->crypto;
    if (r->birth.type != PL_KEY_RAW_SHARE || pl_share_is_versioned(r)) {
        struct pl_wr w = pl_wr_fixed(out, r->sealed_n);
        const struct version_seal to = {c, how->to, r->handle}, from = {c, how->from, r->handle};
        return pl_versions_reseal(&w, &to, &from, pl_span(r->sealed, r->sealed_n), how->secrets);
    }
    const size_t n = r->sealed_n - PL_GCM_TAG_BYTES, mark = pl_arena_mark(how->secrets);
    uint8_t *plain = pl_arena_take(how->secrets, n);
    pl_err e = plain ? pl_record_open(c, plain, how->from, r) : PL_FAIL(NO_MEMORY);
    if (e == PL_OK)
        e = pl_record_seal(c, out, how->to, r->handle, pl_span(plain, n));
    pl_arena_release(how->secrets, mark);
    return e;
}

/* What is staged stays behind: it was proposed to the other vault. */
struct change pl_change_returning(const struct record *r, struct pl_interval now)
{
    struct change ch = {.kind = PL_ENTRY_RETURNED,
                        .op = PL_OP_RECEIVE,
                        .now = now,
                        .has_handle = true,
                        .birth = r->birth,
                        .created = r->created,
                        .copies = pl_record_copies(r),
                        .policy = pl_policy_text(r->policy->policy)};
    memcpy(ch.handle, r->handle, sizeof(ch.handle));
    return ch;
}

pl_err pl_vault_return(struct pl_vault *v, const struct pl_log *log, struct change *ch,
                       struct record *fresh)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_ENTRY_BODY_MAX);
    struct pl_wr m PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_ENTRY_BODY_MAX);
    PL_TRY(pl_material_write(&m, ch->handle, ch->sealed));
    PL_TRY(pl_change_write(&w, ch));
    PL_TRY(pl_vault_reserve(v, ch, fresh));
    PL_TRY(log->room(log->ctx, 2, m.n + w.n));
    (void)log->append(log->ctx, PL_ENTRY_MATERIAL, pl_wr_span(&m));
    const uint64_t index = log->append(log->ctx, ch->kind, pl_wr_span(&w));
    pl_record_date(fresh, ch, index);
    pl_vault_apply(v, ch, index, fresh);
    return PL_OK;
}

static pl_err take(struct pl_vault *v, struct pl_crypto *c, const struct pl_log *log,
                   const struct pl_restore *r, const struct record *k)
{
    struct pl_wr sealed PL_CLEANUP(pl_wr_free) = pl_wr_heap(k->sealed_n);
    struct pl_wr uses PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_ENTRY_BODY_MAX);
    struct policy_ref *policy;
    const struct resealing how = {c, r->from_keys, r->keys, r->secrets};
    struct change ch = pl_change_returning(k, r->now);
    uint8_t *out = pl_wr_take(&sealed, k->sealed_n);
    PL_REQUIRE(out, NO_MEMORY);
    PL_TRY(pl_record_reseal(out, &how, k));
    ch.sealed = pl_span(out, k->sealed_n);
    PL_TRY(pl_sha256_one(c, ch.sealed_sha256, ch.sealed));
    PL_TRY(pl_uses_write(&uses, r->from, k->handle));
    ch.uses = pl_wr_span(&uses);
    PL_TRY(pl_vault_policy_of(v, &policy, c, ch.policy));
    struct record *fresh = pl_record_new(&ch, policy, 0);
    if (!fresh)
        pl_policy_put(policy);
    PL_REQUIRE(fresh, NO_MEMORY);
    pl_err e = pl_vault_return(v, log, &ch, fresh);
    if (e != PL_OK)
        pl_record_put(fresh);
    return e;
}

static pl_err begin(struct pl_vault *v, const struct pl_log *log, const struct pl_restore *r)
{
    struct change ch = {.kind = PL_ENTRY_BACKUP,
                        .now = r->now,
                        .backup = {.size = r->head.size, .left = count(v, r)}};
    memcpy(ch.backup.vault_id, r->from->self.vault_id, sizeof(ch.backup.vault_id));
    PL_REQUIRE(ch.backup.left + v->keys <= v->config->keys_max, VAULT_FULL);
    return pl_vault_write(v, log, &ch);
}

pl_err pl_vault_restored(struct pl_vault *v, const struct pl_log *log, struct pl_interval now)
{
    struct change ch = {.kind = PL_ENTRY_BACKUP, .now = now, .backup = v->backup};
    ch.backup.left = 0;
    return v->backup.left ? pl_vault_write(v, log, &ch) : PL_OK;
}

pl_err pl_vault_restore(struct pl_vault *v, struct pl_crypto *c, const struct pl_log *log,
                        struct pl_restore *r)
{
    const struct pl_backup *b = &v->backup;
    PL_TRY(allowed(v, c, r));
    if (b->size == 0)
        PL_TRY(begin(v, log, r));
    PL_REQUIRE(b->size == r->head.size && memcmp(b->vault_id, r->from->self.vault_id, 32) == 0,
               BACKUP_OTHER);
    if (b->left == 0) /* also what was destroyed since does not come again */
        return PL_OK;
    for (const struct record *k; (k = next_key(v, r, &r->next));) {
        pl_err e = take(v, c, log, r, k);
        if (e != PL_OK) {
            r->next = k->born;
            return e;
        }
    }
    return pl_vault_restored(v, log, r->now);
}

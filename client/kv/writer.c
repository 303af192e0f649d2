/* Writing entries and parts as guarded records. */
#include "client/kv/wrapped.h"
#include "client/vault_list/team.h"
#include "policy/change.h"
#include "policy/extraction.h"
#include "policy/rights.h"

#include <stdlib.h>
#include <string.h>

/* ---- The policy ------------------------------------------------------------------------------ */

static const char *approved_as(const struct pl_hsm *hsm, const uint8_t digest[static 32])
{
    const struct pl_approved_policies all = pl_anchor_roster(hsm->anchor)->approved;
    for (size_t i = 0; i < all.n; i++)
        if (memcmp(all.v[i].sha256, digest, PL_SHA256_BYTES) == 0)
            return all.v[i].name;
    return NULL;
}

bool pl_kv_has_policy(const struct pl_kv *kv, const char *name)
{
    const char *own = approved_as(kv->hsm, kv->own.digest);
    return own && strcmp(own, name) == 0;
}

static pl_err read_policy(struct pl_kv_policy *out, const struct pl_hsm *hsm, struct pl_span given)
{
    struct pl_crypto *c PL_CLEANUP(pl_crypto_cleanup) = NULL;
    struct pl_policy *p PL_CLEANUP(pl_policy_cleanup) = NULL;
    PL_TRY(pl_crypto_new(&c));
    PL_TRY(pl_team_fill(&out->text, pl_without_bom(given), hsm->anchor->owner_sha256));
    out->unreadable =
        pl_policy_load(&p, c, pl_wr_span(&out->text), NULL) == PL_OK && !pl_policy_exporters(p);
    return pl_policy_common(c, out->digest, pl_wr_span(&out->text));
}

void pl_kv_policy_read(struct pl_kv_policy *out, const struct pl_hsm *hsm, struct pl_span given)
{
    pl_kv_policy_free(out);
    *out = (struct pl_kv_policy){.text = pl_wr_heap((size_t)2 * PL_POLICY_BYTES)};
    if (given.n)
        out->error = read_policy(out, hsm, given);
}

void pl_kv_policy_free(struct pl_kv_policy *p) { pl_wr_free(&p->text); }

pl_err pl_kv_require_readable(const struct pl_kv *kv)
{
    return kv->own.unreadable
               ? pl_hsm_explain(
                     PL_FAIL(CALL_ARGUMENT),
                     "no rule of the KV policy allows `export`, so nobody could read the secret; "
                     "give a policy from `pleiad policy new kv`")
               : PL_OK;
}

pl_err pl_kv_writer_open(struct pl_kv_writer *out, struct pl_kv *kv,
                         const struct pl_kv_policy *policy)
{
    const uint8_t *digest = policy->digest;
    *out = (struct pl_kv_writer){.kv = kv, .policy = policy};
    if (!policy->error)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "no policy for new values is given");
    PL_TRY(policy->error);
    if (!approved_as(kv->hsm, digest))
        pl_hsm_refresh_urgently(kv->hsm);
    out->as = (struct pl_writer){approved_as(kv->hsm, digest), pl_wr_span(&policy->text)};
    if (!out->as.name)
        return pl_hsm_explain(PL_FAIL(TEAM_CONSENT), "the team has not approved this policy; see "
                                                     "`pleiad team add --policy`");
    pl_kv_key_prefix(out->key_prefix, out->as.name, digest);
    return PL_OK;
}

static const char *unfit_term(const struct pl_policy *p)
{
    if (pl_policy_quotas(p))
        return "quotas, which count for each value";
    if (pl_policy_approved_ops(p))
        return "approvals, which are given for one value";
    if (pl_policy_lifecycle(p)->expires_s != INT64_MAX)
        return "an expiry, which ends each value";
    if (pl_json_member(pl_policy_text(p), "vault_profiles").n <= strlen("{}"))
        return "no vault_profiles, by which the members of a key verify each other";
    return NULL;
}

pl_err pl_kv_writer_check(const struct pl_kv_writer *w)
{
    struct pl_crypto *c PL_CLEANUP(pl_crypto_cleanup) = NULL;
    struct pl_policy *p PL_CLEANUP(pl_policy_cleanup) = NULL;
    const struct pl_anchor *anchor = w->kv->hsm->anchor;
    const struct pl_roster_member *member = pl_anchor_member(anchor, w->kv->hsm->app);
    PL_TRY(pl_crypto_new(&c));
    PL_TRY(pl_policy_load(&p, c, w->as.policy, NULL));
    const uint64_t is = pl_member_principals(p, pl_anchor_roster(anchor), member);
    PL_REQUIRE(pl_member_creates(member) && (is & pl_policy_group(p, PL_GROUP_CLIENTS)),
               RECORD_WRITER);
    if (unfit_term(p))
        return pl_hsm_explain(PL_FAIL(POLICY_UNUSABLE),
                              "the policy %s has %s; give a KV policy without that", w->as.name,
                              unfit_term(p));
    return PL_OK;
}

/* ---- Parts ----------------------------------------------------------------------------------- */

static pl_err set_part(void *bytes, struct pl_wr *out, const struct pl_value *now, unsigned attempt)
{
    (void)now;
    (void)attempt;
    pl_wr_bytes(out, *(const struct pl_span *)bytes);
    return pl_wr_end(out);
}

pl_err pl_kv_part_write(const struct pl_kv_writer *w, struct pl_kv_entry *entry, const char *name,
                        struct pl_span bytes)
{
    struct pl_cell cell PL_CLEANUP(pl_cell_free) = pl_cell_named(name);
    struct pl_edit edit = {.writer = w->as, .path = entry->path, .apply = set_part, .arg = &bytes};
    return pl_guarded_edit(&entry->reg, &cell, &edit);
}

pl_err pl_kv_parts_write(const struct pl_kv_writer *w, struct pl_kv_entry *entry,
                         const struct pl_sealed *s, struct pl_span box)
{
    char name[PL_HSM_NAME_MAX + 1];
    struct pl_rd r = pl_rd(box);
    for (unsigned i = 0; i < s->parts; i++) {
        const size_t n = pl_rd_left(&r) < PL_KV_PART_BYTES ? pl_rd_left(&r) : PL_KV_PART_BYTES;
        pl_kv_part_name(name, entry->cell.name, s->id, i);
        PL_TRY(pl_kv_part_write(w, entry, name, pl_rd_bytes(&r, n)));
    }
    return PL_OK;
}

/* ---- Entries --------------------------------------------------------------------------------- */

struct attempts {
    struct pl_kv_entry *entry;
    struct pl_kv_update update;
    struct pl_edit edit;
    struct pl_wr passes;                    /* behind edit.passes */
    struct pl_value base[PL_EDIT_ATTEMPTS]; /* what each has edited */
    unsigned last;
    struct pl_kv_slots in_parts; /* the values of the last base that have parts */
};

static void attempts_free(struct attempts *a)
{
    for (size_t i = 0; i < PL_EDIT_ATTEMPTS; i++)
        pl_value_free(&a->base[i]);
    free(a->in_parts.at);
    pl_wr_free(&a->passes);
}

static pl_err run_step(struct attempts *a, unsigned attempt)
{
    struct pl_kv_entry *e = a->entry;
    a->last = attempt;
    a->in_parts.n = 0;
    PL_TRY(pl_kv_entry_parse(e, &a->base[attempt]));
    PL_EACH_SLOT(slot, &e->slots)
        if (slot->sealed.method == PL_KV_WRAPPED && slot->sealed.parts)
            PL_TRY(pl_kv_slots_add(&a->in_parts, *slot));
    return a->update.step(a->update.arg, e);
}

static pl_err apply(void *arg, struct pl_wr *out, const struct pl_value *now, unsigned attempt)
{
    struct attempts *a = arg;
    struct pl_value *base = &a->base[attempt];
    pl_value_free(base);
    *base = (struct pl_value){.removed = now->removed,
                              .plain = pl_wr_heap(now->payload.n + now->passes.n)};
    memcpy(base->name, now->name, sizeof(base->name));
    memcpy(base->policy, now->policy, sizeof(base->policy));
    pl_wr_bytes(&base->plain, now->payload);
    pl_wr_bytes(&base->plain, now->passes);
    PL_TRY(pl_wr_end(&base->plain));
    struct pl_rd copy = pl_rd(pl_wr_span(&base->plain));
    base->payload = pl_rd_bytes(&copy, now->payload.n);
    base->passes = pl_rd_bytes(&copy, now->passes.n);
    PL_TRY(run_step(a, attempt));
    a->passes.n = 0;
    pl_kv_entry_write_passes(&a->passes, a->entry);
    PL_TRY(pl_wr_end(&a->passes));
    a->edit.passes = pl_wr_span(&a->passes);
    a->edit.has_unlocked = pl_kv_entry_has_unlocked(a->entry);
    a->entry->takes_locks |= a->passes.n || pl_guarded_takes_locks(&a->entry->reg);
    return pl_kv_entry_write_guarded(out, a->entry);
}

pl_err pl_kv_update(const struct pl_kv_writer *w, struct pl_kv_entry *entry,
                    struct pl_kv_update update)
{
    struct attempts a PL_CLEANUP(attempts_free) = {
        .entry = entry, .update = update, .passes = pl_wr_heap(PL_LIMIT_RECORD_BYTES)};
    a.edit = (struct pl_edit){.writer = w->as,
                              .path = entry->path,
                              .meanwhile = update.meanwhile,
                              .apply = apply,
                              .arg = &a};
    pthread_mutex_t *lock = pl_kv_lock_of(entry);
    pthread_mutex_lock(lock);
    const pl_err e = pl_guarded_edit(&entry->reg, &entry->cell, &a.edit);
    pthread_mutex_unlock(lock);
    PL_TRY(e);
    /* The caller keeps the result of the last call, so that must be the one that took effect. */
    PL_REQUIRE(a.edit.effective == a.last || run_step(&a, a.edit.effective) == PL_OK,
               RECORD_OUTCOME);
    PL_TRY(pl_kv_entry_parse(entry, &entry->cell.value));
    PL_EACH_SLOT(slot, &a.in_parts)
        if (!pl_kv_slots_find(&entry->slots, slot->sealed.id)) /* or else pl_kv_tidy() does it */
            (void)!pl_kv_parts_write(w, entry, &slot->sealed, PL_LIT(""));
    pl_hsm_enter();
    return PL_OK;
}

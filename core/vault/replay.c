/* The log's entries back into state. Everything is checked again: a frame that opens was written by
 * this vault, but perhaps by another build of it. */
#include "policy/change.h"
#include "vault/internal.h"
#include "vault/team/survivor.h"
#include "vault/team/team.h"

#include <stdlib.h>
#include <string.h>

enum { RECENT_KEYS = 32 };

static pl_err take_material(struct pl_vault *v, const struct pl_entry *entry)
{
    uint8_t handle[PL_HANDLE_BYTES];
    struct pl_span sealed;
    PL_TRY(pl_material_read(handle, &sealed, entry));
    v->material.n = 0;
    pl_wr_bytes(&v->material, PL_ARR(handle));
    pl_wr_bytes(&v->material, sealed);
    return pl_wr_end(&v->material);
}

static pl_err wrap_policy(struct policy_ref **out, struct pl_policy *policy,
                          const uint8_t common[static 32])
{
    struct policy_ref *ref = malloc(sizeof(*ref));
    *out = NULL;
    if (!ref) {
        pl_policy_free(policy);
        return PL_FAIL(NO_MEMORY);
    }
    *ref = (struct policy_ref){.refs = 1, .policy = policy};
    memcpy(ref->common, common, sizeof(ref->common));
    *out = ref;
    return PL_OK;
}

pl_err pl_policy_ref_new(struct policy_ref **out, struct pl_crypto *c, struct pl_policy *policy)
{
    uint8_t common[32];
    const pl_err e = pl_policy_common(c, common, pl_policy_text(policy));
    if (e == PL_OK)
        return wrap_policy(out, policy, common);
    *out = NULL;
    pl_policy_free(policy);
    return e;
}

pl_err pl_policy_ref_load(struct policy_ref **out, struct pl_crypto *c, struct pl_span text,
                          struct pl_refusal *why)
{
    struct pl_policy *policy;
    *out = NULL;
    PL_TRY(pl_policy_load(&policy, c, text, why));
    return pl_policy_ref_new(out, c, policy);
}

/* Most keys have the policy of an earlier key under a salt of their own. Compiling each again would
 * take most of a start's time. */
static pl_err load_like_recent(struct pl_vault *v, struct policy_ref **out, struct pl_crypto *c,
                               struct pl_span text)
{
    struct record *recent[RECENT_KEYS];
    const size_t n = pl_order_newest(&v->order, recent, RECENT_KEYS);
    for (size_t i = 0; i < n; i++) {
        struct pl_policy *policy;
        if (!pl_policy_is_resalted(recent[i]->policy->policy, text))
            continue;
        PL_TRY(pl_policy_resalt(&policy, c, recent[i]->policy->policy, text));
        return wrap_policy(out, policy, recent[i]->policy->common);
    }
    return pl_policy_ref_load(out, c, text, NULL);
}

pl_err pl_vault_policy_of(struct pl_vault *v, struct policy_ref **out, struct pl_crypto *c,
                          struct pl_span text)
{
    uint8_t digest[32];
    PL_TRY(pl_sha256_one(c, digest, text));
    *out = pl_vault_policy(v, digest);
    if (!*out)
        return load_like_recent(v, out, c, text);
    (*out)->refs++;
    return PL_OK;
}

/* Sets ch->sealed to the MATERIAL entry that came before, if it is the one that ch names. */
static pl_err match_material(const struct pl_vault *v, struct pl_crypto *c, struct change *ch)
{
    uint8_t digest[32];
    struct pl_span m = pl_wr_span(&v->material);
    PL_REQUIRE(m.n > PL_HANDLE_BYTES && memcmp(m.p, ch->handle, PL_HANDLE_BYTES) == 0, ENTRY_BODY);
    ch->sealed = pl_span_sub(m, PL_HANDLE_BYTES, m.n - PL_HANDLE_BYTES);
    PL_TRY(pl_sha256_one(c, digest, ch->sealed));
    PL_REQUIRE(memcmp(digest, ch->sealed_sha256, sizeof(digest)) == 0, ENTRY_BODY);
    return PL_OK;
}

static pl_err check_rotate(const struct pl_vault *v, struct pl_crypto *c, struct change *ch)
{
    const struct record *r = ch->has_handle ? pl_vault_find(v, ch->handle) : NULL;
    PL_REQUIRE(r && pl_op_fits(PL_OP_ROTATE, r->birth.type), ENTRY_BODY);
    const uint32_t versions = r->birth.typed.versions;
    PL_REQUIRE(ch->min_version >= 1 && ch->min_version <= versions, ENTRY_BODY);
    if (ch->use.version == 0 && pl_span_zero(PL_ARR(ch->sealed_sha256)))
        return PL_OK;
    if (ch->use.version == 0)
        PL_REQUIRE(r->birth.typed.threshold, ENTRY_BODY);
    else
        PL_REQUIRE(ch->use.version == versions + 1 && versions < VERSIONS_MAX, ENTRY_BODY);
    return match_material(v, c, ch);
}

static pl_err check_ceremony(const struct pl_vault *v, struct pl_crypto *c, struct change *ch)
{
    const struct record *r = ch->has_handle ? pl_vault_find(v, ch->handle) : NULL;
    PL_REQUIRE(r && ch->min_version <= ch->use.version && ch->use.version <= VERSIONS_MAX,
               ENTRY_BODY);
    PL_REQUIRE(r->birth.type == PL_KEY_RAW_SHARE ? ch->use.version == 0
                                                 : r->birth.typed.threshold && ch->min_version >= 1,
               ENTRY_BODY);
    return pl_span_zero(PL_ARR(ch->sealed_sha256)) ? PL_OK : match_material(v, c, ch);
}

/* Takes over `next`, which may be NULL. Even a change of state can add it to a table. */
static pl_err apply_record(struct pl_vault *v, const struct change *ch, uint64_t index,
                           struct record *next)
{
    const pl_err e = next ? pl_vault_reserve(v, ch, next) : PL_OK;
    if (e == PL_OK)
        pl_vault_apply(v, ch, index, next);
    else
        pl_record_put(next);
    return e;
}

static pl_err replay_create(struct pl_vault *v, struct pl_crypto *c, struct change *ch,
                            uint64_t index)
{
    struct policy_ref *policy;
    struct record *r = ch->has_handle ? pl_vault_find(v, ch->handle) : NULL;
    if (r && r->born == index && index < v->until) {
        pl_vault_apply(v, ch, index, NULL);
        return PL_OK;
    }
    PL_REQUIRE(ch->has_handle && !r, ENTRY_BODY);
    PL_TRY(match_material(v, c, ch));
    PL_TRY(pl_vault_policy_of(v, &policy, c, ch->policy));
    r = pl_record_new(ch, policy, index);
    if (!r) {
        pl_policy_put(policy);
        return PL_FAIL(NO_MEMORY);
    }
    PL_TRY(apply_record(v, ch, index, r));
    v->material.n = 0;
    return PL_OK;
}

static pl_err replay_config(struct pl_vault *v, struct pl_crypto *c, const struct change *ch,
                            uint64_t index)
{
    struct pl_config *cfg = v->next;
    const bool later = ch->kind == PL_ENTRY_CONFIG_CHANGE, born = v->config;
    PL_REQUIRE(!later || (born && !v->next), ENTRY_BODY);
    if (ch->config.n || later)
        PL_TRY(pl_config_load(&cfg, c, ch->config, NULL));
    if (ch->config.n && born && !later && !pl_vault_is_survivor(v, cfg)) {
        pl_config_put(cfg);
        return PL_FAIL(ENTRY_BODY);
    }
    PL_REQUIRE(cfg, ENTRY_BODY);
    if (later)
        v->next = cfg;
    else
        pl_vault_believe(v, cfg, index, ch->now);
    pl_vault_apply(v, ch, index, NULL);
    return PL_OK;
}

/* An entry that gives its key another policy. */
static pl_err replay_update(struct pl_vault *v, struct pl_crypto *c, const struct change *ch,
                            uint64_t index)
{
    struct policy_ref *policy;
    struct record *next = NULL;
    PL_TRY(pl_vault_policy_of(v, &policy, c, ch->policy));
    pl_err e = pl_vault_next_record(v, &next, ch, index, policy);
    pl_policy_put(policy);
    return e == PL_OK ? apply_record(v, ch, index, next) : e;
}

/* The snapshot was read after this entry had changed its record, or ended it. */
static bool done_before(const struct pl_vault *v, const struct change *ch, uint64_t index)
{
    const struct record *r = ch->has_handle ? pl_vault_find(v, ch->handle) : NULL;
    return index < v->until && (!r || index <= r->last);
}

static pl_err replay_change(struct pl_vault *v, struct pl_crypto *c, struct change *ch,
                            uint64_t index)
{
    struct record *next = NULL;
    bool done = done_before(v, ch, index);
    if (!done && ch->policy.n)
        return replay_update(v, c, ch, index);
    if (!done && ch->kind == PL_ENTRY_ROTATE)
        PL_TRY(check_rotate(v, c, ch));
    if (!done && ch->kind == PL_ENTRY_CEREMONY)
        PL_TRY(check_ceremony(v, c, ch));
    if (!done)
        PL_TRY(pl_vault_next_record(v, &next, ch, index, NULL));
    return apply_record(v, ch, index, next);
}

static pl_err replay(struct pl_vault *v, struct pl_crypto *c, struct change *ch, uint64_t index)
{
    if (ch->kind == PL_ENTRY_REFUSED || ch->kind == PL_ENTRY_REFUSALS ||
        ch->kind == PL_ENTRY_FAILED || ch->kind == PL_ENTRY_LIST)
        return PL_OK; /* these only tell */
    PL_TRY(pl_vault_reserve(v, ch, NULL));
    if (ch->kind == PL_ENTRY_COLLATERAL)
        PL_TRY(pl_vault_load_collateral(v, ch->collateral.n ? index : ch->index, ch->collateral));
    if (pl_entry_makes_key(ch->kind))
        return replay_create(v, c, ch, index);
    if (ch->kind == PL_ENTRY_CONFIG || ch->kind == PL_ENTRY_CONFIG_CHANGE)
        return replay_config(v, c, ch, index);
    if (ch->kind == PL_ENTRY_SUPPLEMENT)
        PL_TRY(pl_vault_load_supplement(v, ch->config));
    if (ch->kind == PL_ENTRY_ROSTER)
        PL_TRY(pl_vault_load_roster(v, c, ch->config, index));
    if (ch->kind == PL_ENTRY_HOLD)
        PL_TRY(pl_holds_replay(v, c, ch));
    return replay_change(v, c, ch, index);
}

pl_err pl_vault_replay(struct pl_vault *v, struct pl_crypto *c, const struct pl_entry *entry)
{
    struct change ch;
    uint64_t until;
    if (entry->kind == PL_ENTRY_MATERIAL)
        return take_material(v, entry);
    if (entry->kind == PL_ENTRY_BLANK) /* the store's own */
        return pl_blank_read(&until, entry) == PL_OK ? PL_OK : PL_FAIL(ENTRY_BODY);
    PL_TRY(pl_change_read(&ch, entry));
    return replay(v, c, &ch, entry->index);
}

/* The state, and the only function that writes it. */
#include "vault/data_owner.h"
#include "vault/holds/numbered.h"
#include "vault/member/member.h"
#include "policy/team/annex.h"
#include "vault/rebuild/rebuild.h"
#include "vault/records/register_state.h"
#include "vault/team/superseded.h"

#include <stdlib.h>
#include <string.h>

void pl_handle_key(uint8_t out[static PL_MAP_KEY_BYTES],
                   const uint8_t handle[static PL_HANDLE_BYTES])
{
    memset(out, 0, PL_MAP_KEY_BYTES);
    memcpy(out, handle, PL_HANDLE_BYTES);
}

pl_err pl_vault_new(struct pl_vault **out, const struct pl_vault_self *self,
                    const uint8_t seed[static 16])
{
    uint64_t s[2];
    struct pl_vault *v = calloc(1, sizeof(*v));
    *out = NULL;
    PL_REQUIRE(v, NO_MEMORY);
    memcpy(s, seed, sizeof(s));
    v->self = *self;
    pl_map_init(&v->records, sizeof(struct record *), s);
    pl_map_init(&v->spent, sizeof(int64_t), s);
    pl_map_init(&v->grants, sizeof(struct grant_value), s);
    pl_map_init(&v->idem, sizeof(struct idem_value), s);
    pl_map_init(&v->callers, sizeof(uint64_t), s);
    pl_map_init(&v->owners, sizeof(uint64_t), s);
    pl_map_init(&v->uses, sizeof(struct uses *), s);
    pl_map_init(&v->policies, sizeof(struct policy_ref *), s);
    pl_map_init(&v->pages, sizeof(struct page), s);
    pl_map_init(&v->shares, PL_HANDLE_BYTES, s);
    pl_map_init(&v->owned, PL_HANDLE_BYTES, s);
    pl_map_init(&v->numbered, sizeof(struct pl_numbered), s);
    pl_map_init(&v->rounds, sizeof(struct ring *), s);
    v->floor_s = v->believed_s = INT64_MIN;
    v->loading = pl_wr_heap(2 * SNAPSHOT_ITEM_MAX);
    v->material = pl_wr_heap(PL_ENTRY_BODY_MAX);
    *out = v;
    return PL_OK;
}

void pl_vault_free(struct pl_vault *v)
{
    if (!v)
        return;
    pl_order_free(&v->order);
    pl_map_free(&v->records);
    pl_map_free(&v->spent);
    pl_map_free(&v->grants);
    pl_map_free(&v->idem);
    pl_map_free(&v->callers);
    pl_map_free(&v->owners);
    pl_uses_free(v);
    pl_vault_free_collateral(v);
    pl_open_rounds_free(v);
    pl_registers_free(v);
    pl_map_free(&v->policies);
    pl_map_free(&v->shares);
    pl_map_free(&v->owned);
    pl_map_free(&v->pages);
    pl_map_free(&v->numbered);
    pl_wr_free(&v->loading);
    pl_wr_free(&v->material);
    pl_wr_free(&v->supplement[0]);
    pl_wr_free(&v->supplement[1]);
    pl_config_put(v->config);
    pl_config_put(v->next);
    pl_chain_free(&v->rosters);
    pl_holds_free(&v->holds);
    free((void *)v->kv_keys.at);
    free(v);
}

struct record *pl_vault_find(const struct pl_vault *v, const uint8_t handle[static PL_HANDLE_BYTES])
{
    uint8_t key[PL_MAP_KEY_BYTES];
    pl_handle_key(key, handle);
    struct record **r = pl_map_get(&v->records, key);
    return r ? *r : NULL;
}

struct policy_ref *pl_vault_policy(const struct pl_vault *v, const uint8_t sha256[static 32])
{
    struct policy_ref **p = pl_map_get(&v->policies, sha256);
    return p ? *p : NULL;
}

struct policy_ref *pl_vault_decoy(const struct pl_vault *v,
                                  const uint8_t handle[static PL_HANDLE_BYTES])
{
    uint8_t key[PL_MAP_KEY_BYTES];
    struct record *first;
    pl_handle_key(key, handle);
    struct record **r = pl_map_near(&v->records, key);
    if (r)
        return (*r)->policy;
    return pl_order_from(&v->order, &first, 1, 0) ? first->policy : NULL;
}

static pl_err reserve_record(struct pl_vault *v, const struct record *r)
{
    uint8_t key[PL_MAP_KEY_BYTES];
    const struct pl_policy *p = r->policy->policy;
    pl_handle_key(key, r->handle);
    PL_TRY(pl_map_reserve(&v->records, key, 0));
    PL_TRY(pl_map_reserve(&v->policies, pl_policy_sha256(p), 0));
    for (size_t i = 0; i < pl_policy_principals(p); i++)
        PL_TRY(pl_map_reserve(&v->owners, pl_policy_principal(p, i)->spki_sha256,
                              PL_POLICY_PRINCIPALS));
    PL_TRY(pl_map_reserve(&v->owners, r->birth.sponsor, PL_POLICY_PRINCIPALS));
    if (pl_is_team_share(r))
        PL_TRY(pl_map_reserve(&v->shares, r->birth.commitment, 0));
    PL_TRY(pl_owned_reserve(v, r));
    PL_TRY(pl_kv_keys_reserve(&v->kv_keys, r));
    return pl_order_reserve(&v->order);
}

pl_err pl_vault_reserve(struct pl_vault *v, const struct change *ch, const struct record *fresh)
{
    for (unsigned i = 0; i < ch->spends; i++)
        PL_TRY(pl_map_reserve(&v->spent, ch->spent[i].sha256, ch->spends));
    if (pl_record_grant(fresh))
        PL_TRY(pl_map_reserve(&v->spent, pl_record_grant(fresh)->key_id, ch->spends));
    if (ch->has_grant)
        PL_TRY(pl_map_reserve(&v->grants, ch->grant, 0));
    if (ch->page.n)
        PL_TRY(pl_map_reserve(&v->pages, ch->log, 0));
    PL_TRY(pl_uses_reserve(v, ch));
    PL_TRY(pl_registers_reserve(v, ch));
    PL_TRY(pl_numbered_reserve(v, ch->numbered));
    if (ch->has_idem) {
        PL_TRY(pl_map_reserve(&v->idem, ch->idem, 0));
        PL_TRY(pl_map_reserve(&v->callers, ch->caller, 0));
    }
    return fresh ? reserve_record(v, fresh) : PL_OK;
}

/* ---- applying ---- */

static uint64_t *state_counter(struct pl_vault *v, enum pl_state s)
{
    return s == PL_STATE_PREPARED ? &v->prepared : s == PL_STATE_DELETED ? &v->deleted : NULL;
}

static void count_state(struct pl_vault *v, enum pl_state s, int by)
{
    uint64_t *n = state_counter(v, s);
    if (n)
        *n += (uint64_t)by;
    v->keys += (uint64_t)by;
}

static void name_policy(struct pl_vault *v, struct policy_ref *p)
{
    if (p->home || pl_vault_policy(v, pl_policy_sha256(p->policy)))
        return;
    *(struct policy_ref **)pl_map_put(&v->policies, pl_policy_sha256(p->policy)) = p;
    p->home = &v->policies;
}

static void count_owner(struct pl_vault *v, const uint8_t key[static 32], int by)
{
    uint64_t *n = pl_map_put(&v->owners, key);
    *n += (uint64_t)by;
    if (*n == 0)
        pl_map_remove(&v->owners, key);
}

static void count_owners(struct pl_vault *v, const struct record *r, int by)
{
    const struct pl_policy *p = r->policy->policy;
    v->by_anyone += r->birth.by_anyone ? (uint64_t)by : 0;
    for (size_t i = 0; i < pl_policy_principals(p); i++) {
        const struct pl_principal *who = pl_policy_principal(p, i);
        if (!(r->birth.consents >> i & 1) || who->kind != PL_KIND_KEY)
            continue;
        if (!pl_record_sponsor(r, who->spki_sha256))
            count_owner(v, who->spki_sha256, by);
    }
    if (r->birth.has_sponsor)
        count_owner(v, r->birth.sponsor, by);
}

void pl_vault_put_record(struct pl_vault *v, struct record *r)
{
    uint8_t key[PL_MAP_KEY_BYTES];
    pl_handle_key(key, r->handle);
    struct record **at = pl_map_put(&v->records, key);
    pl_kv_keys_replace(&v->kv_keys, *at, r);
    if (*at) {
        count_state(v, (*at)->state, -1);
        if ((*at)->policy != r->policy) { /* who pays for the key may be somebody else now */
            count_owners(v, *at, -1);
            name_policy(v, r->policy);
            count_owners(v, r, 1);
        }
        pl_order_replace(&v->order, *at, r);
        pl_record_put(*at);
    } else {
        pl_order_append(&v->order, r);
        name_policy(v, r->policy);
        count_owners(v, r, 1);
    }
    if (pl_is_team_share(r) && !pl_map_get(&v->shares, r->birth.commitment))
        memcpy(pl_map_put(&v->shares, r->birth.commitment), r->handle, sizeof(r->handle));
    pl_owned_remember(v, r);
    count_state(v, r->state, 1);
    *at = r;
}

static void remove_record(struct pl_vault *v, struct record *r)
{
    uint8_t key[PL_MAP_KEY_BYTES];
    pl_handle_key(key, r->handle);
    count_state(v, r->state, -1);
    count_owners(v, r, -1);
    pl_order_replace(&v->order, r, NULL);
    if (pl_oldest_share(v, r->birth.commitment) == r)
        pl_map_remove(&v->shares, r->birth.commitment);
    pl_owned_forget(v, r);
    pl_kv_keys_replace(&v->kv_keys, r, NULL);
    pl_uses_remove(v, r->handle);
    pl_map_remove(&v->records, key);
    pl_record_put(r);
}

static void remember_request(struct pl_vault *v, const struct change *ch, uint64_t index)
{
    struct idem_value *i = pl_map_put(&v->idem, ch->idem);
    uint64_t *n = pl_map_put(&v->callers, ch->caller);
    if (i->ends_s != 0 && i->index == index && index > 0) /* replayed: the snapshot has it */
        return;
    *n += i->ends_s == 0;
    memcpy(i->request, ch->request, sizeof(i->request));
    memcpy(i->caller, ch->caller, sizeof(i->caller));
    memcpy(i->handle, ch->handle, sizeof(i->handle));
    i->index = index;
    i->ends_s =
        pl_ends_after(ch->now, *n > PL_IDEMPOTENCY_BUSY ? PL_IDEMPOTENCY_BUSY_S : PL_IDEMPOTENCY_S);
}

static void spend(struct pl_vault *v, const struct change *ch, uint64_t index)
{
    for (unsigned i = 0; i < ch->spends; i++) {
        int64_t *exp = pl_map_put(&v->spent, ch->spent[i].sha256);
        *exp = ch->spent[i].exp_s;
    }
    if (ch->has_grant) {
        struct grant_value *g = pl_map_put(&v->grants, ch->grant);
        g->used += index > g->last; /* once an entry, replayed or not */
        g->last = index > g->last ? index : g->last;
        if (ch->grant_exp_s > g->exp_s)
            g->exp_s = ch->grant_exp_s;
    }
}

void pl_vault_believe(struct pl_vault *v, struct pl_config *config, uint64_t index,
                      struct pl_interval now)
{
    for (unsigned i = 0; v->config && i < PL_BELIEFS; i++)
        if (memcmp(v->config->belief[i], config->belief[i], 32) != 0) {
            v->since[i] = index;
            v->believed_s = now.latest_s < INT64_MAX ? now.latest_s : INT64_MIN;
        }
    if (pl_config_drops_vault(v->config, config))
        v->milestones.vault_left = index;
    pl_config_put(v->config);
    v->config = config;
    if (v->next != config) /* a survivor drops the one that was pending */
        pl_config_put(v->next);
    v->next = NULL;
}

/* When the next state lapses. A deleted key can be restored for a week. Neither that nor a revived
 * copy gets more time from a repeated restriction. */
static int64_t state_ends(const struct record *r, enum pl_state next, const struct change *ch)
{
    const bool stays = next == r->state && (next == PL_STATE_FROZEN ||
                                            (next == PL_STATE_DELETED && ch->op == PL_OP_REVOKE));
    if (next == PL_STATE_PREPARED || stays)
        return r->ends_s;
    return next == PL_STATE_DELETED ? pl_ends_after(ch->now, PL_TOMBSTONE_S) : INT64_MAX;
}

static void keep_page(struct pl_vault *v, const struct change *ch, uint64_t index)
{
    struct page *p = pl_map_put(&v->pages, ch->log);
    if (index < p->last) /* replayed: a snapshot had a later one */
        return;
    *p = (struct page){.last = index, .n = (uint32_t)ch->page.n};
    memcpy(p->text, ch->page.p, ch->page.n);
}

static void change_policy(struct record *r, struct policy_ref *policy, const struct change *ch)
{
    policy->refs++;
    pl_policy_put(r->policy);
    r->policy = policy;
    r->policy_version++;
    r->birth.consents = ch->birth.consents;
    if (ch->birth.provenance.by)
        r->birth.provenance = ch->birth.provenance;
}

/* See changed_s of struct record. Any principal can repeat the later steps of a ceremony. */
static bool is_owners_change(const struct record *r, const struct change *ch)
{
    const bool same =
        r->state == PL_STATE_FROZEN && (ch->op == PL_OP_FREEZE || ch->op == PL_OP_REVOKE);
    return ch->op != PL_OP_STAGE && ch->op != PL_OP_PROMOTE && ch->op != PL_OP_KEEP &&
           ch->op != PL_OP_CEREMONY && !same;
}

static bool revokes_approvals(const struct change *ch)
{
    return ch->op == PL_OP_REVOKE && pl_span_zero(PL_ARR(ch->staged.id));
}

/* Statements name the version of the policy anyway. A rotation that adds no version sets the
 * minimum version. */
static bool is_restriction(const struct change *ch)
{
    return ch->op == PL_OP_FREEZE || ch->op == PL_OP_DELETE || revokes_approvals(ch) ||
           (ch->kind == PL_ENTRY_ROTATE && !ch->use.version);
}

static enum pl_state granted_state(const struct policy_ref *policy, enum pl_op op,
                                   enum pl_state otherwise)
{
    const struct pl_data_owner *grant = pl_policy_data_owner(policy->policy);
    return grant && (op == PL_OP_UPDATE_POLICY || op == PL_OP_UNFREEZE) ? grant->state : otherwise;
}

/* A deleted copy from a backup is logged as a frozen one, and then deleted again. */
static bool was_frozen(const struct record *r, const struct change *ch)
{
    const bool returns_deleted =
        r->birth.awaits_confirmation && !ch->has_key && pl_span_is(ch->rule, "roster.restored");
    return r->state == PL_STATE_FROZEN && !returns_deleted;
}

/* `copy` is the record after the change, and has its state already. */
static void note_restriction(struct record *copy, const struct pl_vault *v, const struct record *r,
                             const struct change *ch)
{
    if (is_restriction(ch)) {
        copy->restricted = copy->version;
        copy->birth.counts_strictly |= pl_roster_is_upgraded(pl_chain_head(&v->rosters));
    }
    if (!revokes_approvals(ch)) {
        copy->birth.awaits_confirmation = false;
        copy->birth.superseded = pl_change_supersedes(v, r, ch);
    }
    if (copy->state != r->state)
        copy->birth.deleted_frozen = ch->op == PL_OP_DELETE && was_frozen(r, ch) &&
                                     pl_roster_takes_holds(pl_chain_head(&v->rosters));
}

pl_err pl_vault_next_record(const struct pl_vault *v, struct record **out, const struct change *ch,
                            uint64_t index, struct policy_ref *policy)
{
    enum pl_state next;
    *out = NULL;
    if (!pl_op_row(ch->op)->changes)
        return PL_OK;
    struct record *r = ch->has_handle ? pl_vault_find(v, ch->handle) : NULL;
    PL_REQUIRE(r && ch->kind == pl_change_kind(ch->op), ENTRY_BODY);
    PL_REQUIRE(!policy == !ch->policy.n, BUG);
    PL_TRY(pl_record_next(&next, r, v->since, ch->op));
    next = granted_state(policy ? policy : r->policy, ch->op, next);
    struct pl_wr staged PL_CLEANUP(pl_wr_free) = pl_wr_heap(STAGED_BYTES);
    PL_TRY(pl_staged_next(&staged, r, ch));
    struct holders holders;
    pl_holders_next(&holders, r, ch);
    struct record *copy = pl_record_copy(r, pl_wr_span(&staged), pl_holders_span(&holders));
    if (copy && ch->kind == PL_ENTRY_ROTATE)
        copy = pl_record_rotate(copy, ch);
    if (copy && ch->kind == PL_ENTRY_CEREMONY)
        copy = pl_record_reshape(copy, ch);
    PL_REQUIRE(copy, NO_MEMORY);
    copy->state = next;
    note_restriction(copy, v, r, ch);
    copy->birth.typed.replicated |= ch->op == PL_OP_REPLICATE;
    copy->kept |= ch->op == PL_OP_KEEP;
    if (ch->op == PL_OP_HAND_OVER) /* a copy exists elsewhere, even if this one is unfrozen later */
        copy->birth.typed.origin = PL_API_ORIGIN_HANDED_OVER;
    copy->ends_s = state_ends(r, next, ch);
    pl_record_date(copy, ch, index);
    if (is_owners_change(r, ch))
        copy->changed_s = ch->now.latest_s;
    if (policy)
        change_policy(copy, policy, ch);
    *out = copy;
    return PL_OK;
}

static void count_wrap(struct pl_vault *v, const struct change *ch)
{
    const bool wrap = ch->kind == PL_ENTRY_USE && ch->op == PL_OP_WRAP;
    struct record *r = wrap ? pl_vault_find(v, ch->handle) : NULL;
    if (r)
        __atomic_fetch_add(&r->birth.typed.wraps, 1, __ATOMIC_RELAXED);
}

static void track_backups(struct pl_vault *v, const struct change *ch, uint64_t index,
                          struct record *fresh)
{
    if (fresh && pl_change_outdates_backups(ch, pl_vault_find(v, fresh->handle)))
        fresh->renewed = index;
    if (fresh)
        pl_milestones_note(&v->milestones, fresh);
    if (ch->hold.n && index >= v->milestones.material)
        v->milestones.material = index + 1;
    if (fresh || ch->kind == PL_ENTRY_RECORD || ch->kind == PL_ENTRY_BOOT || ch->hold.n) {
        v->milestones.changed = index < v->applied ? v->applied : index + 1;
        if (!pl_change_is_guarded(ch))
            v->milestones.keys_changed = v->milestones.changed;
    }
    if (ch->stored.size > v->milestones.backup.size)
        v->milestones.backup = ch->stored;
}

void pl_vault_apply(struct pl_vault *v, const struct change *ch, uint64_t index,
                    struct record *fresh)
{
    spend(v, ch, index);
    pl_owned_spend(v, fresh);
    pl_uses_apply(v, ch, index);
    count_wrap(v, ch);
    pl_note_approved_export(v, ch);
    track_backups(v, ch, index, fresh);
    pl_registers_apply(v, ch, index);
    pl_numbered_apply(v, ch->numbered);
    v->applied = index >= v->applied ? index + 1 : v->applied;
    if (ch->kind == PL_ENTRY_LAPSE && ch->now.earliest_s > v->floor_s)
        v->floor_s = ch->now.earliest_s;
    if (fresh)
        pl_vault_put_record(v, fresh);
    if (fresh && fresh->state == PL_STATE_DESTROYED)
        remove_record(v, fresh);
    if (ch->has_idem)
        remember_request(v, ch, index);
    if (ch->page.n)
        keep_page(v, ch, index);
    for (size_t i = 0; i < ch->lapsed.n; i += PL_HANDLE_BYTES) {
        struct record *r = pl_vault_find(v, ch->lapsed.p + i);
        if (r)
            remove_record(v, r);
    }
    if (ch->kind == PL_ENTRY_BOOT)
        v->boots++;
    if (ch->kind == PL_ENTRY_ARCHIVE)
        v->archived = ch->archived;
    if (ch->kind == PL_ENTRY_SNAPSHOT)
        v->snapshot = ch->count;
    if (ch->kind == PL_ENTRY_BACKUP)
        v->backup = ch->backup;
}

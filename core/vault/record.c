#include "vault/data_owner.h"

#include <stdlib.h>
#include <string.h>

struct record *pl_record_new(const struct change *ch, struct policy_ref *policy, uint64_t index)
{
    size_t n = ch->sealed.n;
    struct record *r = calloc(1, sizeof(*r) + n + ch->copies.holders.n);
    if (!r)
        return NULL;
    r->refs = 1;
    memcpy(r->handle, ch->handle, sizeof(r->handle));
    r->state = PL_STATE_PREPARED;
    r->version = r->policy_version = 1;
    r->policy = policy;
    memcpy(r->creator, ch->caller, sizeof(r->creator));
    r->birth = ch->birth;
    r->created = ch->now;
    r->changed_s = ch->now.latest_s;
    r->ends_s = pl_ends_after(ch->now, PL_PREPARED_S);
    if (ch->kind != PL_ENTRY_CREATE) {
        r->state = ch->kind == PL_ENTRY_RETURNED || ch->frozen ? PL_STATE_FROZEN : PL_STATE_ACTIVE;
        r->created = ch->created;
        r->ends_s = INT64_MAX;
    }
    pl_record_date(r, ch, index);
    r->sealed_n = (uint32_t)n;
    memcpy(r->sealed, ch->sealed.p, n);
    pl_record_set_copies(r, &ch->copies);
    return r;
}

struct copies pl_record_copies(const struct record *r)
{
    return (struct copies){.holders = pl_record_holders(r), .kept = r->kept, .predecessor = r->predecessor};
}

static void set_holders(struct record *r, struct pl_span holders)
{
    if (holders.n)
        memcpy(r->sealed + r->sealed_n + r->staged_n, holders.p, holders.n);
    r->holders_n = (uint32_t)holders.n;
}

void pl_record_set_copies(struct record *r, const struct copies *c)
{
    set_holders(r, c->holders);
    r->kept = c->kept;
    r->predecessor = c->predecessor;
}

struct record *pl_record_copy(const struct record *r, struct pl_span staged, struct pl_span holders)
{
    struct record *copy = malloc(sizeof(*copy) + r->sealed_n + staged.n + holders.n);
    if (!copy)
        return NULL;
    memcpy(copy, r, sizeof(*copy) + r->sealed_n);
    if (staged.n)
        memcpy(copy->sealed + r->sealed_n, staged.p, staged.n);
    copy->staged_n = (uint32_t)staged.n;
    set_holders(copy, holders);
    copy->refs = 1;
    copy->version++;
    copy->policy->refs++;
    return copy;
}

static struct record *replace_sealed(struct record *copy, const struct change *ch)
{
    const size_t rest = (size_t)copy->staged_n + copy->holders_n;
    if (ch->sealed.n == 0)
        return copy;
    struct record *r = malloc(sizeof(*r) + ch->sealed.n + rest);
    if (r) {
        *r = *copy;
        r->policy->refs++;
        r->sealed_n = (uint32_t)ch->sealed.n;
        memcpy(r->sealed, ch->sealed.p, ch->sealed.n);
        memcpy(r->sealed + ch->sealed.n, copy->sealed + copy->sealed_n, rest);
    }
    pl_record_put(copy);
    return r;
}

struct record *pl_record_rotate(struct record *copy, const struct change *ch)
{
    const size_t added = ch->use.version ? ch->sealed.n : 0;
    const size_t kept = (size_t)copy->sealed_n + copy->staged_n + copy->holders_n;
    copy->birth.typed.min_version = ch->min_version;
    if (added == 0) /* a member of a threshold key may have noted the retirement in its state */
        return replace_sealed(copy, ch);
    struct record *r = realloc(copy, sizeof(*r) + kept + added);
    if (!r) {
        pl_record_put(copy);
        return NULL;
    }
    memmove(r->sealed + added, r->sealed, kept);
    memcpy(r->sealed, ch->sealed.p, added);
    r->sealed_n += (uint32_t)added;
    r->birth.typed.versions = ch->use.version;
    r->birth.typed.wraps = 0;
    return r;
}

struct record *pl_record_reshape(struct record *copy, const struct change *ch)
{
    copy->birth.typed.versions = ch->use.version;
    copy->birth.typed.min_version = ch->min_version;
    return replace_sealed(copy, ch);
}

pl_err pl_record_fits(const struct record *r, enum pl_op op)
{
    const bool exportable = r->birth.type == PL_KEY_RAW_SHARE || r->birth.typed.exportable;
    PL_REQUIRE(pl_op_fits(op, r->birth.type), KEY_TYPE_OP);
    PL_REQUIRE(op != PL_OP_CEREMONY || r->birth.typed.threshold, KEY_TYPE_OP);
    PL_REQUIRE(op != PL_OP_REPLICATE || !r->birth.typed.threshold, KEY_THRESHOLD);
    PL_REQUIRE(op != PL_OP_EXPORT || exportable, KEY_NOT_EXPORTABLE);
    PL_REQUIRE(!pl_record_grant(r) || pl_owned_has_op(r, op), GRANT_REQUIRED);
    return PL_OK;
}

uint64_t pl_record_restrictions(const struct record *r) { return r->born + r->restricted; }

bool pl_record_is_live(const struct record *r)
{
    return r->state == PL_STATE_ACTIVE || r->state == PL_STATE_FROZEN ||
           r->state == PL_STATE_HANDED_OVER;
}

bool pl_record_sponsor(const struct record *r, const uint8_t key[static 32])
{
    return r->birth.has_sponsor && memcmp(r->birth.sponsor, key, 32) == 0;
}

/* A team can consent only in a vault whose authority it is, and it stays that authority. So its
 * quorum has signed every later configuration, and need not accept it again for each key. A data
 * owner who lets the team open the vaults relies on that quorum too. */
bool pl_record_is_authoritys(const struct record *r)
{
    const struct pl_policy *p = r->policy->policy;
    const uint64_t owners = pl_policy_group(p, PL_GROUP_OWNER);
    if (pl_record_grant(r))
        return !pl_record_grant(r)->sealed;
    return (owners & (owners - 1)) == 0 && (r->birth.consents & owners) &&
           pl_policy_principal(p, (size_t)__builtin_ctzll(owners))->kind == PL_KIND_TEAM;
}

bool pl_record_stale(const struct record *r, const uint64_t since[static PL_BELIEFS])
{
    bool stale = false;
    for (unsigned i = 0; i < PL_BELIEFS; i++)
        stale |= (r->accepted < since[i] || r->accepted == 0) &&
                 pl_policy_hangs_on(r->policy->policy, (enum pl_belief)i);
    return stale && (r->accepted == 0 || !pl_record_is_authoritys(r));
}

/* A team's restored key that the confirmation leaves frozen. */
static bool is_held_back(const struct record *r)
{
    return r->accepted == 0 && r->state == PL_STATE_FROZEN && !r->birth.awaits_confirmation &&
           pl_record_is_authoritys(r);
}

enum pl_state pl_record_state(const struct record *r, const uint64_t since[static PL_BELIEFS])
{
    if (r->state == PL_STATE_HANDED_OVER)
        return PL_STATE_FROZEN;
    return r->state == PL_STATE_ACTIVE && pl_record_stale(r, since) ? PL_STATE_FROZEN : r->state;
}

/* A frozen key must outlast its hosts, so it still makes frozen copies. A share helps to rebuild
 * another. A team's key is replicated or reshared, and first gets any version that it has missed.
 * pl_ceremony_check_freeze() and check_key() limit the last two. */
static bool restores_frozen(const struct record *r, enum pl_op op)
{
    if (r->birth.type == PL_KEY_RAW_SHARE && op == PL_OP_CEREMONY)
        return true;
    return pl_record_is_authoritys(r) && (op == PL_OP_REPLICATE || op == PL_OP_ROTATE ||
                                          (r->birth.typed.threshold && op == PL_OP_CEREMONY));
}

/* Whatever a frozen key allows, an active one does, too. Its policy can be replaced where something
 * can be taken away; but not while it is stale, when nobody knows who its principals are. The
 * team can repeat a change that a restore has undone, and the key then stays stale. */
pl_err pl_record_next(enum pl_state *out, const struct record *r,
                      const uint64_t since[static PL_BELIEFS], enum pl_op op)
{
    const bool mends = op == PL_OP_UPDATE_POLICY && (!pl_record_stale(r, since) || is_held_back(r));
    const enum pl_event event = mends ? PL_EVENT_NARROW : pl_op_row(op)->event;
    *out = r->state;
    /* A ceremony generates a prepared key. Its first parcels are subject to pl_check_transfer(). */
    if (r->state == PL_STATE_PREPARED && (op == PL_OP_CEREMONY || op == PL_OP_REPLICATE))
        return PL_OK;
    if (r->state == PL_STATE_FROZEN && restores_frozen(r, op))
        return PL_OK;
    if (op == PL_OP_REVOKE && r->state != PL_STATE_PREPARED && !pl_record_grant(r))
        return PL_OK;
    if (pl_owned_keeps_state(r, op))
        return PL_OK;
    PL_TRY(pl_state_next(out, pl_record_state(r, since), event));
    return pl_state_next(out, r->state, event);
}

void pl_record_date(struct record *r, const struct change *ch, uint64_t index)
{
    const enum pl_event event = pl_op_row(ch->op)->event;
    r->last = index;
    r->born = event == PL_EVENT_CREATE ? index : r->born;
    if (ch->kind == PL_ENTRY_RETURNED && pl_span_is(ch->rule, PL_RULE_REVIVED))
        r->ends_s = pl_ends_after(ch->now, PL_TOMBSTONE_S);
    /* A new policy does not accept a restored key. The index is 0 until the entry is written. */
    if (ch->kind == PL_ENTRY_RETURNED ||
        (ch->op == PL_OP_UPDATE_POLICY && (r->accepted == 0 || index == 0)))
        return;
    /* A grant that freezes or deletes accepts no change of trust. */
    if (event == PL_EVENT_CHANGE && pl_record_grant(r) && r->state != PL_STATE_ACTIVE)
        return;
    if (event == PL_EVENT_CREATE || event == PL_EVENT_UNFREEZE || event == PL_EVENT_CHANGE)
        r->accepted = index;
}

void pl_record_get(struct record *r) { r->refs++; }

void pl_policy_put(struct policy_ref *p)
{
    if (!p || --p->refs)
        return;
    if (p->home)
        pl_map_remove(p->home, pl_policy_sha256(p->policy));
    pl_policy_free(p->policy);
    free(p);
}

void pl_record_put(struct record *r)
{
    if (!r || --r->refs)
        return;
    pl_policy_put(r->policy);
    pl_wipe(r, sizeof(*r) + r->sealed_n);
    free(r);
}

size_t pl_record_sealed_bytes(size_t n) { return n + PL_GCM_TAG_BYTES; }

static pl_err record_key(struct pl_crypto *c, uint8_t out[static 32],
                         const struct pl_vault_keys *keys, const uint8_t *handle)
{
    const struct pl_span parts[] = {PL_LIT("pleiad material 1"), pl_span(handle, PL_HANDLE_BYTES)};
    return pl_hmac(c, out, PL_ARR(keys->record), parts, 2);
}

static const uint8_t zero_iv[PL_GCM_IV_BYTES];

pl_err pl_record_seal(struct pl_crypto *c, uint8_t *out, const struct pl_vault_keys *keys,
                      const uint8_t handle[static PL_HANDLE_BYTES], struct pl_span in)
{
    uint8_t key[32];
    pl_err e = record_key(c, key, keys, handle);
    if (e == PL_OK)
        e = pl_gcm_seal(c, out, key, zero_iv, pl_span(handle, PL_HANDLE_BYTES), in);
    pl_wipe(key, sizeof(key));
    return e;
}

pl_err pl_record_open(struct pl_crypto *c, uint8_t *out, const struct pl_vault_keys *keys,
                      const struct record *r)
{
    uint8_t key[32];
    pl_err e = record_key(c, key, keys, r->handle);
    if (e == PL_OK)
        e = pl_gcm_open(c, out, key, zero_iv, PL_ARR(r->handle), pl_span(r->sealed, r->sealed_n));
    pl_wipe(key, sizeof(key));
    return e;
}

/* A share that got its cards here has no flag, since released auditors would refuse one in the
 * entry that restores it. Bare ciphertext has these 28 bytes of a header with probability 2^-224.
 */
bool pl_share_is_versioned(const struct record *r)
{
    struct pl_rd in = pl_rd(pl_span(r->sealed, r->sealed_n));
    struct key_version v;
    return r->birth.received_share ||
           (pl_version_next(&in, &v) && v.number == 1 && v.created_s == 0 &&
            pl_span_zero(pl_span(v.seed, VERSION_SEED_BYTES)));
}

pl_err pl_record_share(struct pl_span *out, const struct pl_env *env, const struct record *r)
{
    const struct version_seal at = {env->crypto, env->keys, r->handle};
    struct key_version v = {.sealed = pl_span(r->sealed, r->sealed_n)};
    const bool versioned = pl_share_is_versioned(r);
    if (versioned)
        PL_TRY(pl_version_find(&v, pl_span(r->sealed, r->sealed_n), 1));
    const size_t n = pl_version_secret_bytes(&v);
    uint8_t *share = pl_arena_take(env->secrets, n);
    PL_REQUIRE(share, NO_MEMORY);
    *out = pl_span(share, n);
    return versioned ? pl_version_open(share, &at, &v)
                     : pl_record_open(env->crypto, share, env->keys, r);
}

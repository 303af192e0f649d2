/* Quotas: who has room, what an operation uses up, what a key's windows hold. And counters of
 * passkeys, which are kept beside these. */
#include "threshold/counting.h"
#include "vault/member/member.h"
#include "vault/records/kv_key.h"
#include "vault/ops/ops.h"
#include "vault/internal.h"

#include <stdlib.h>
#include <string.h>

/* ---- windows ---- */

static struct uses *uses_of(const struct pl_vault *v, const uint8_t handle[static PL_HANDLE_BYTES])
{
    uint8_t key[PL_MAP_KEY_BYTES];
    pl_handle_key(key, handle);
    struct uses **u = pl_map_get(&v->uses, key);
    return u ? *u : NULL;
}

/* Where this window is, or would be: they stand in the order of their ids. */
static uint32_t place(const struct uses *u, const uint8_t id[static WINDOW_ID])
{
    uint32_t lo = 0, hi = u ? u->n : 0;
    while (lo < hi) {
        uint32_t mid = lo + (hi - lo) / 2;
        if (memcmp(u->at[mid].id, id, WINDOW_ID) < 0)
            lo = mid + 1;
        else
            hi = mid;
    }
    return lo;
}

static bool stands(const struct uses *u, uint32_t at, const uint8_t id[static WINDOW_ID])
{
    return u && at < u->n && memcmp(u->at[at].id, id, WINDOW_ID) == 0;
}

/* A window is what its quota counts, and whom: not the quota's name, nor how much it allows. So
 * neither another name nor another `max` nor leaving it out for a while begins a new one. */
static pl_err window_id(struct pl_crypto *c, uint8_t out[static WINDOW_ID],
                        const struct pl_quota *q, const struct pl_principal *who)
{
    struct pl_span part[PL_OP_COUNT + 4] = {PL_LIT("pleiad quota 1\0")};
    uint8_t per[4], digest[32];
    size_t n = 2;
    struct pl_wr w = pl_wr_fixed(per, sizeof(per));
    pl_wr_be32(&w, q->per_s);
    part[1] = PL_ARR(per);
    for (unsigned op = 1; op < PL_OP_COUNT; op++) {
        const char *word = pl_op_row((enum pl_op)op)->word;
        if ((q->ops & PL_OP_BIT(op)) != 0)
            part[n++] = pl_span(word, strlen(word) + 1);
    }
    if (who) {
        part[n++] = pl_span_str(pl_group_word(who->group));
        part[n++] = pl_span(who->name, sizeof(who->name)); /* zeros behind it */
    }
    PL_TRY(pl_sha256(c, digest, part, n));
    memcpy(out, digest, WINDOW_ID);
    return PL_OK;
}

/* ---- a request ---- */

/* Does one before it count the same? They share a window, which one use charges once. */
static bool is_twin(const struct pl_policy *p, size_t i)
{
    const struct pl_quota *q = pl_policy_quota(p, i);
    bool twin = false;
    for (size_t k = 0; k < i; k++) {
        const struct pl_quota *o = pl_policy_quota(p, k);
        twin |= o->ops == q->ops && o->per_s == q->per_s && o->by_principal == q->by_principal;
    }
    return twin;
}

pl_err pl_prepare_quotas(struct pl_turn *t, struct pl_crypto *c)
{
    const struct pl_policy *p = t->policy->policy;
    const uint64_t ops = PL_OP_BIT(pl_turn_ruling_op(t, t->asked)) | PL_OP_BIT(t->further);
    for (size_t i = 0; i < pl_policy_quotas(p); i++) {
        const struct pl_quota *q = pl_policy_quota(p, i);
        uint64_t who = q->by_principal ? pl_facts_is(&t->facts) : 1;
        for (who = q->ops & ops ? who : 0; who; who &= who - 1) {
            PL_REQUIRE(t->counted < COUNTED_MAX, QUOTA_NAMES);
            struct counted *n = &t->proofs->counted[t->counted++];
            *n = (struct counted){.quota = (uint8_t)i, .twin = is_twin(p, i)};
            n->who = q->by_principal ? who & -who : UINT64_MAX;
            PL_TRY(window_id(c, n->id, q,
                             q->by_principal ? pl_policy_principal(p, (size_t)__builtin_ctzll(who))
                                             : NULL));
        }
    }
    return PL_OK;
}

/* What ended by a time that was certain once has ended for good, whatever the clock says later. */
static struct pl_interval now_of(const struct uses *u, struct pl_interval now)
{
    if (now.earliest_s > now.latest_s)
        now = PL_TIME_UNKNOWN;
    if (u && now.earliest_s < u->seen_s && !pl_never_came(u->seen_s, now))
        now.earliest_s = u->seen_s;
    if (now.latest_s < now.earliest_s)
        now.latest_s = now.earliest_s;
    return now;
}

static struct pl_quota_use use_of(const struct uses *u, const struct counted *n,
                                  const struct pl_quota *q, struct pl_interval now)
{
    uint32_t at = place(u, n->id);
    if (!stands(u, at, n->id) || pl_never_came(u->at[at].ends_s - q->per_s, now))
        return (struct pl_quota_use){0};
    return (struct pl_quota_use){u->at[at].ends_s - q->per_s, u->at[at].used};
}

static const uint8_t first[PL_COUNTING_START_BYTES];

/* The replicas divide a quota, and those with the lowest ids get the remainder. A holder that has
 * left the team keeps its part until a repair replaces it, but gets none of the remainder. */
static uint32_t replicas_part(const struct pl_vault *v, const struct pl_turn *t, uint32_t max)
{
    const struct pl_span others = pl_record_holders(t->record);
    const size_t n = others.n / HOLDER_BYTES + 1;
    const bool follows_roster = t->roster && pl_record_is_authoritys(t->record);
    size_t rank = 0;
    for (size_t at = 0; at < others.n; at += HOLDER_BYTES)
        if (!follows_roster || pl_roster_vault(t->roster, others.p + at))
            rank += memcmp(others.p + at, v->self.vault_id, HOLDER_BYTES) < 0;
    return (uint32_t)(max / n + (rank < max % n));
}

/* How many of a quota's uses this vault may serve. Every holder makes a change, so each counts all
 * of those. */
static uint32_t part_of(const struct pl_vault *v, const struct pl_turn *t, uint32_t max)
{
    struct member m;
    if (!t->record || !(pl_op_is_use(t->asked) || t->asked == PL_OP_EXPORT))
        return max;
    if (!t->record->birth.typed.threshold)
        return replicas_part(v, t, max);
    const bool serves = pl_member_read(&m, t->record) != PL_OK ||
                        pl_member_serves_counted(&m, v->self.vault_id, first);
    return serves ? max : 0;
}

void pl_ask_quotas(const struct pl_vault *v, struct pl_turn *t)
{
    const struct uses *u = uses_of(v, t->call.handle);
    struct pl_interval now = now_of(u, t->change.now);
    for (unsigned i = 0; i < t->counted; i++) {
        struct counted *n = &t->proofs->counted[i];
        struct pl_quota part = *pl_policy_quota(t->policy->policy, n->quota);
        const struct pl_quota *q = &part;
        part.max = part_of(v, t, part.max);
        struct pl_quota_use use = use_of(u, n, q, now);
        enum pl_tri room = part.max ? pl_quota_room(q, &use, now) : PL_FALSE;
        if (t->answered) /* what was done already is told, not done */
            room = PL_TRUE;
        n->has_no_part = part.max == 0;
        t->facts.room_is[n->quota] |= room == PL_TRUE ? n->who : 0;
        t->facts.room_maybe[n->quota] &= room == PL_UNKNOWN ? UINT64_MAX : ~n->who;
        n->full = room != PL_TRUE;
        n->opens_s = INT64_MAX; /* no time is known by which it is open for certain */
        if (use.used > 0 && now.latest_s != INT64_MAX && now.earliest_s != INT64_MIN)
            n->opens_s = pl_ends_after((struct pl_interval){0, use.begin_s + q->per_s},
                                       now.latest_s - now.earliest_s);
    }
}

/* Windows that are kept with the next charge, beside the counters of passkeys. */
static uint32_t still_open(const struct uses *u, struct pl_interval now)
{
    uint32_t n = 0;
    for (uint32_t i = 0; u && i < u->n; i++)
        n += !u->at[i].counter && u->at[i].ends_s > now.earliest_s;
    return n;
}

pl_err pl_charge_quotas(const struct pl_vault *v, struct pl_turn *t)
{
    const struct uses *u = uses_of(v, t->call.handle);
    struct pl_interval now = now_of(u, t->change.now);
    struct pl_wr w = pl_wr_fixed(t->proofs->charges, sizeof(t->proofs->charges));
    for (unsigned i = 0; i < t->counted; i++) {
        const struct counted *n = &t->proofs->counted[i];
        const struct pl_quota *q = pl_policy_quota(t->policy->policy, n->quota);
        struct pl_quota_use use = use_of(u, n, q, now);
        if (n->twin || t->call.explain || (n->who & t->decision.charged) == 0)
            continue;
        pl_quota_charge(q, &use, now);
        pl_wr_bytes(&w, PL_ARR(n->id));
        pl_wr_be64(&w, (uint64_t)pl_ends_after((struct pl_interval){0, use.begin_s}, q->per_s));
        pl_wr_be32(&w, 0);
    }
    PL_REQUIRE(w.n == 0 || still_open(u, now) + w.n / CHARGE_BYTES <= WINDOWS_MAX, QUOTA_WINDOWS);
    for (unsigned i = 0; i < t->taps && !t->call.explain; i++) {
        pl_wr_bytes(&w, pl_span(t->tap[i].id, WINDOW_ID));
        pl_wr_be64(&w, INT64_MAX);
        pl_wr_be32(&w, t->tap[i].count);
    }
    t->change.charges = pl_wr_span(&w);
    return PL_OK;
}

/* ---- counters of passkeys ---- */

struct counting {
    const struct uses *u;
    struct pl_turn *t;
};

/* An authenticator may count all that it signs, for whomever: gaps are normal, and one that stays
 * at 0 does not count (WebAuthn 7.2, step 22). */
static bool counts_on(void *arg, const struct pl_principal *pr, uint32_t count)
{
    const struct counting *k = arg;
    uint32_t at = place(k->u, pr->spki_sha256);
    uint32_t last = stands(k->u, at, pr->spki_sha256) ? k->u->at[at].used : 0;
    if (count > last)
        k->t->tap[k->t->taps++] = (struct tap){pr->spki_sha256, count};
    return count > last || (count == 0 && last == 0);
}

void pl_ask_counters(const struct pl_vault *v, struct pl_turn *t)
{
    struct counting k = {uses_of(v, t->call.handle), t};
    uint64_t back = pl_facts_doubt(&t->facts, t->policy->policy, counts_on, &k);
    t->change.back = pl_principal_names(t->back, t->policy->policy, back);
}

/* Of the quotas that count this principal, the full one that opens last. */
static const struct counted *opens_last(const struct pl_turn *t, uint64_t who)
{
    const struct counted *last = NULL;
    for (unsigned i = 0; i < t->counted; i++) {
        const struct counted *n = &t->proofs->counted[i];
        if (n->full && (n->who & who) != 0 && (!last || n->opens_s > last->opens_s))
            last = n;
    }
    return last;
}

/* Were there room, it would be allowed through these principals: whoever gets it first counts. */
static const struct counted *opens_first(const struct pl_turn *t)
{
    struct pl_facts f = t->facts;
    const struct counted *found = NULL;
    memset(f.room_is, 0xff, sizeof(f.room_is));
    uint64_t who = pl_policy_evaluate(t->policy->policy, &f, NULL).charged;
    for (; who; who &= who - 1) {
        const struct counted *n = opens_last(t, who & -who);
        found = n && (!found || n->opens_s < found->opens_s) ? n : found;
    }
    return found;
}

bool pl_tell_quota(uint32_t *out_retry_after_s, struct pl_wr *out, const struct pl_turn *t)
{
    enum { RETRY_AFTER_MAX_S = 7 * 24 * 3600 }; /* that a problem document can state */
    const struct counted *full = t->counted ? opens_first(t) : NULL;
    if (!full)
        return false;
    char at[PL_TIME_LEN + 1];
    pl_wr_str(out, "the quota \"");
    pl_wr_str(out, pl_policy_quota(t->policy->policy, full->quota)->id);
    *out_retry_after_s = RETRY_AFTER_MAX_S;
    if (full->has_no_part) {
        pl_wr_str(out, "\" is used up, or its rest is at a vault that does not answer");
    } else if (full->opens_s == INT64_MAX) {
        pl_wr_str(out, "\" cannot be checked while the time is uncertain");
    } else {
        pl_time_format(at, full->opens_s);
        pl_wr_str(out, "\" is used up until ");
        pl_wr_str(out, at);
        if (full->opens_s - t->change.now.earliest_s < RETRY_AFTER_MAX_S - 1)
            *out_retry_after_s = (uint32_t)(full->opens_s - t->change.now.earliest_s) + 1;
    }
    return true;
}

/* ---- state ---- */

static pl_err read_uses(struct uses **out, struct pl_span in)
{
    struct coder k = {.r = pl_rd(in)};
    pl_code_uses(&k, out);
    PL_REQUIRE(pl_rd_end(&k.r) == PL_OK, ENTRY_BODY);
    return PL_OK;
}

bool pl_uses_are_valid(struct pl_span written)
{
    struct uses *u = NULL;
    const bool valid = written.n == 0 || read_uses(&u, written) == PL_OK;
    free(u);
    return valid;
}

/* Refuses nothing for its number: what the log has was allowed, and replay may see it again over a
 * snapshot that holds what came later. */
pl_err pl_uses_reserve(struct pl_vault *v, const struct change *ch)
{
    uint8_t key[PL_MAP_KEY_BYTES];
    const struct uses *u = uses_of(v, ch->handle);
    size_t n = (u ? u->n : 0) + ch->charges.n / CHARGE_BYTES;
    if (ch->charges.n == 0 && ch->uses.n == 0)
        return PL_OK;
    pl_handle_key(key, ch->handle);
    PL_TRY(pl_map_reserve(&v->uses, key, 0));
    free(v->uses_next);
    v->uses_next = NULL;
    if (ch->uses.n)
        return read_uses(&v->uses_next, ch->uses);
    v->uses_next = calloc(1, sizeof(struct uses) + n * sizeof(struct window));
    PL_REQUIRE(v->uses_next, NO_MEMORY);
    return PL_OK;
}

static void charge(struct uses *u, const uint8_t id[static WINDOW_ID], int64_t ends_s,
                   uint32_t count)
{
    uint32_t at = place(u, id);
    struct window *w = &u->at[at];
    if (!stands(u, at, id)) {
        memmove(w + 1, w, (u->n++ - at) * sizeof(*w));
        *w = (struct window){.ends_s = ends_s, .counter = count > 0};
        memcpy(w->id, id, WINDOW_ID);
    }
    if (count > 0)
        w->used = count > w->used ? count : w->used;
    else
        w->used = w->ends_s == ends_s ? w->used + 1 : 1;
    w->ends_s = ends_s;
}

/* A counter stays as long as its passkey is a principal: no more of them than a policy has. */
static bool is_kept(const struct pl_policy *p, const struct window *w, int64_t seen_s)
{
    bool kept = !w->counter && w->ends_s > seen_s;
    for (size_t i = 0; w->counter && i < pl_policy_principals(p); i++)
        kept |= memcmp(pl_policy_principal(p, i)->spki_sha256, w->id, WINDOW_ID) == 0;
    return kept;
}

static void put_uses(struct pl_vault *v, const struct change *ch, uint64_t index)
{
    uint8_t key[PL_MAP_KEY_BYTES];
    pl_handle_key(key, ch->handle);
    v->uses_next->last = index;
    *(struct uses **)pl_map_put(&v->uses, key) = v->uses_next;
    v->uses_next = NULL;
}

/* Once an entry, replayed or not; nothing is kept of a key that is gone. */
void pl_uses_apply(struct pl_vault *v, const struct change *ch, uint64_t index)
{
    struct uses *was = uses_of(v, ch->handle), *is = v->uses_next;
    const struct record *r = pl_vault_find(v, ch->handle);
    if (ch->uses.n && !was) /* of a key that comes with them */
        put_uses(v, ch, index);
    if (ch->charges.n == 0 || !r || (was && index <= was->last))
        return;
    is->seen_s = now_of(was, ch->now).earliest_s;
    for (uint32_t i = 0; was && i < was->n; i++)
        if (is_kept(r->policy->policy, &was->at[i], is->seen_s))
            is->at[is->n++] = was->at[i];
    for (struct pl_rd in = pl_rd(ch->charges); pl_rd_left(&in) > 0;) {
        const uint8_t *id = pl_rd_bytes(&in, WINDOW_ID).p;
        int64_t ends_s = (int64_t)pl_rd_be64(&in);
        charge(is, id, ends_s, pl_rd_be32(&in));
    }
    put_uses(v, ch, index);
    free(was);
}

void pl_uses_remove(struct pl_vault *v, const uint8_t handle[static PL_HANDLE_BYTES])
{
    uint8_t key[PL_MAP_KEY_BYTES];
    pl_handle_key(key, handle);
    free(uses_of(v, handle));
    pl_map_remove(&v->uses, key);
}

void pl_uses_free(struct pl_vault *v)
{
    const uint8_t *key;
    void *value;
    for (size_t part = 0; part < PL_MAP_PARTS; part++)
        for (size_t at = 0; pl_map_next(&v->uses, part, &at, &key, &value);)
            free(*(struct uses **)value);
    pl_map_free(&v->uses);
    free(v->uses_next);
}

/* u64 number, i64 seen, u64 last; each window: 16 id, flag counter, i64 ends, u64 used */
void pl_code_uses(struct coder *k, void *value)
{
    struct uses **at = value, *u = *at;
    uint64_t n = k->w ? u->n : 0;
    pl_code_u64(k, &n);
    pl_code_need(k, n <= USES_MAX);
    if (!k->w) {
        free(u); /* a key that stands there twice */
        *at = u = calloc(1, sizeof(*u) + (n <= USES_MAX ? n : 0) * sizeof(struct window));
        pl_code_need(k, u != NULL);
        if (k->r.bad)
            return;
        u->n = (uint32_t)n;
    }
    pl_code_i64(k, &u->seen_s);
    pl_code_u64(k, &u->last);
    for (uint32_t i = 0; i < u->n; i++) {
        struct window *w = &u->at[i];
        uint64_t used = w->used;
        pl_code_bytes(k, w->id, WINDOW_ID);
        pl_code_flag(k, &w->counter);
        pl_code_i64(k, &w->ends_s);
        pl_code_u64(k, &used);
        pl_code_need(k, used <= UINT32_MAX && (i == 0 || memcmp(w[-1].id, w->id, WINDOW_ID) < 0));
        w->used = (uint32_t)used;
    }
}

pl_err pl_uses_write(struct pl_wr *w, const struct pl_vault *v,
                     const uint8_t handle[static PL_HANDLE_BYTES])
{
    struct coder k = {.w = w};
    struct uses *u = uses_of(v, handle);
    if (u)
        pl_code_uses(&k, &u);
    return pl_wr_end(w);
}

static void free_uses(struct uses **u) { free(*u); }

static struct window higher(struct window a, struct window b)
{
    a.used = a.used > b.used ? a.used : b.used;
    a.ends_s = a.ends_s > b.ends_s ? a.ends_s : b.ends_s;
    a.counter &= b.counter; /* is_kept() would drop a quota's window that passed for a counter */
    return a;
}

static void merge_windows(struct uses *out, const struct uses *a, const struct uses *b)
{
    for (uint32_t i = 0, j = 0; i < a->n || j < b->n; out->n++) {
        const int order = i == a->n   ? 1
                          : j == b->n ? -1
                                      : memcmp(a->at[i].id, b->at[j].id, WINDOW_ID);
        out->at[out->n] = order < 0 ? a->at[i] : order > 0 ? b->at[j] : higher(a->at[i], b->at[j]);
        i += order <= 0;
        j += order >= 0;
    }
}

pl_err pl_uses_merge(struct pl_wr *out, struct pl_span a, struct pl_span b)
{
    struct uses *x PL_CLEANUP(free_uses) = NULL, *y PL_CLEANUP(free_uses) = NULL;
    if (!a.n && !b.n)
        return PL_OK;
    PL_REQUIRE(read_uses(&x, a.n ? a : b) == PL_OK && read_uses(&y, b.n ? b : a) == PL_OK, PARCEL);
    struct uses *both PL_CLEANUP(free_uses) =
        calloc(1, sizeof(*both) + ((size_t)x->n + y->n) * sizeof(struct window));
    PL_REQUIRE(both, NO_MEMORY);
    both->seen_s = x->seen_s < y->seen_s ? x->seen_s : y->seen_s;
    merge_windows(both, x, y);
    PL_REQUIRE(both->n <= USES_MAX, PARCEL);
    pl_code_uses(&(struct coder){.w = out}, (void *)&both);
    return pl_wr_end(out);
}

static pl_err limit_windows(struct uses *u, struct pl_crypto *c, const struct pl_policy *p,
                            const struct pl_quota *q, struct pl_interval now)
{
    const int64_t latest_s = pl_ends_after(now, q->per_s);
    for (size_t i = 0; i < (q->by_principal ? pl_policy_principals(p) : 1); i++) {
        uint8_t id[WINDOW_ID];
        PL_TRY(window_id(c, id, q, q->by_principal ? pl_policy_principal(p, i) : NULL));
        const uint32_t at = place(u, id);
        if (stands(u, at, id) && u->at[at].ends_s > latest_s)
            u->at[at].ends_s = latest_s;
    }
    return PL_OK;
}

pl_err pl_uses_limit(struct pl_wr *uses, const struct pl_env *env, const struct pl_policy *p)
{
    struct uses *u PL_CLEANUP(free_uses) = NULL;
    if (!uses->n)
        return PL_OK;
    PL_TRY(read_uses(&u, pl_wr_span(uses)));
    for (size_t i = 0; i < pl_policy_quotas(p); i++)
        PL_TRY(limit_windows(u, env->crypto, p, pl_policy_quota(p, i), env->now));
    uses->n = 0;
    pl_code_uses(&(struct coder){.w = uses}, (void *)&u);
    return pl_wr_end(uses);
}

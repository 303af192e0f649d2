/* Trust sets: which collateral is in force after a renewal, and which earlier entries are kept. */
#include "platform/failure.h"
#include "platform/trust/internal.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

/* An expired CRL is kept this long, for a clock that was ahead and for a verifier's grace. */
enum { CRL_KEPT_S = 24 * 3600 };

/* Makes reading *set and counting the reference one step. */
static pthread_mutex_t current = PTHREAD_MUTEX_INITIALIZER;

struct pl_trust_set *pl_trust_hold(struct pl_trust_set *_Atomic *set)
{
    pthread_mutex_lock(&current);
    struct pl_trust_set *t = *set;
    t->references++;
    pthread_mutex_unlock(&current);
    return t;
}

void pl_trust_free(struct pl_trust_set *t)
{
    if (!t || --t->references > 0)
        return;
    for (size_t i = 0; i < t->n; i++)
        pl_trust_entry_free(t->read[i]);
    for (size_t i = t->n; i < t->helds; i++)
        pl_trust_entry_free(t->held[i]);
    pl_wr_free(&t->endorsement_bytes);
    pl_wr_free(&t->revocation_bytes);
    free(t->endorsement);
    free(t->collateral);
    free((void *)t->held);
    free(t->lists);
    free(t);
}

static void link_lists(struct pl_trust_set *t)
{
    for (size_t i = 0; i < t->helds; i++)
        t->lists[i] = (struct pl_lists){t->held[i]->collateral, 1, t->generation,
                                        i + 1 < t->helds ? &t->lists[i + 1] : NULL};
}

static void copy_in_force(struct pl_trust_set *t)
{
    const size_t size = pl_collateral_size();
    for (size_t i = 0; i < t->n; i++)
        memcpy((uint8_t *)t->collateral + i * size, t->in_force[i]->collateral, size);
}

/* For a caller who asks, makes `path` the detail of the thread's failure. */
static pl_err blame(pl_err e, const char *path, const char **out_bad)
{
    if (!out_bad)
        return e;
    *out_bad = pl_failure_last()->detail;
    return pl_failure_set(e, path, (struct pl_diagnosis){0});
}

/* Puts what was read into force, with room for `earlier` more entries. */
static pl_err enforce_read(struct pl_trust_set *t, size_t earlier)
{
    t->held = (struct pl_trust_entry **)calloc(t->n + earlier + 1, sizeof(struct pl_trust_entry *));
    t->lists = calloc(t->n + earlier + 1, sizeof(*t->lists));
    t->collateral = t->n > 0 ? calloc(t->n, pl_collateral_size()) : NULL;
    PL_REQUIRE(t->held && t->lists && (t->collateral || t->n == 0), NO_MEMORY);
    for (; t->helds < t->n; t->helds++)
        t->in_force[t->helds] = t->held[t->helds] = t->read[t->helds];
    link_lists(t);
    copy_in_force(t);
    return PL_OK;
}

static pl_err fill(struct pl_trust_set *t, struct pl_crypto *c, const char *dir, size_t earlier,
                   const char **out_bad)
{
    char at[PL_TRUST_PATH_SIZE] = "";
    if (dir)
        PL_TRY(blame(pl_trust_read_folder(t, at, c, dir), at, out_bad));
    return enforce_read(t, earlier);
}

static pl_err load(struct pl_trust_set **out, struct pl_crypto *c, const struct pl_roots *roots,
                   const char *dir, size_t earlier, const char **out_bad)
{
    struct pl_trust_set *t = calloc(1, sizeof(*t));
    *out = NULL;
    PL_REQUIRE(t, NO_MEMORY);
    t->references = 1;
    t->roots = *roots;
    const pl_err e = fill(t, c, dir, earlier, out_bad);
    if (e == PL_OK)
        *out = t;
    else
        pl_trust_free(t);
    return e;
}

pl_err pl_trust_load(struct pl_trust_set **out, struct pl_crypto *c, const struct pl_roots *roots,
                     const char *dir, const char **out_bad)
{
    if (out_bad)
        *out_bad = "";
    return load(out, c, roots, dir, 0, out_bad);
}

/* ---- What comes into force ---- */

static bool same_files(const struct pl_trust_entry *a, const struct pl_trust_entry *b)
{
    const struct pl_collateral_info x = pl_collateral_info(a->collateral),
                                    y = pl_collateral_info(b->collateral);
    return memcmp(x.id, y.id, sizeof(x.id)) == 0;
}

static bool same(const struct pl_trust_set *a, const struct pl_trust_set *b)
{
    bool all = a->n == b->n && a->endorsements == b->endorsements &&
               pl_span_eq(pl_wr_span(&a->endorsement_bytes), pl_wr_span(&b->endorsement_bytes));
    for (size_t i = 0; all && i < a->n; i++)
        all = same_files(a->read[i], b->read[i]) && same_files(a->in_force[i], b->in_force[i]);
    return all;
}

/* The entry that was last in force for this family, unless its signer is revoked by now. */
static struct pl_trust_entry *last(const struct pl_trust_set *t, const struct pl_collateral *is)
{
    struct pl_trust_entry *found = NULL;
    for (size_t i = t->n; i < t->helds; i++) {
        struct pl_trust_entry *e = t->held[i];
        if (e->in_force_at > (found ? found->in_force_at : 0) &&
            pl_collateral_same_platform(e->collateral, is) &&
            !pl_collateral_disowned(e->collateral, t->lists))
            found = e;
    }
    return found;
}

/* What was issued a minute ago is not yet valid for a clock that may be five minutes off. */
static pl_err may_follow(const struct pl_trust_set *t, const struct pl_collateral *is,
                         const struct pl_trust_entry *was, struct pl_interval now)
{
    PL_REQUIRE(!pl_collateral_disowned(is, t->lists), COLLATERAL_ROLLBACK);
    if (!was)
        return PL_OK;
    PL_REQUIRE(!pl_collateral_is_older(is, was->collateral), COLLATERAL_ROLLBACK);
    const struct pl_period before = pl_collateral_period(was->collateral);
    const bool serves = before.from_s <= now.earliest_s && now.latest_s <= before.to_s;
    PL_REQUIRE(!serves || pl_collateral_period(is).from_s <= now.earliest_s, COLLATERAL_EARLY);
    return PL_OK;
}

/* In place of one that is early: the newest that was early before and has begun since. Otherwise
 * an operator who fetches every minute would never get any into force. */
static struct pl_trust_entry *waited(const struct pl_trust_set *t, struct pl_trust_entry *was,
                                     struct pl_interval now)
{
    for (size_t i = t->n; i < t->helds && t->held[i] != was; i++)
        if (pl_collateral_same_platform(t->held[i]->collateral, was->collateral) &&
            may_follow(t, t->held[i]->collateral, was, now) == PL_OK)
            return t->held[i];
    return was;
}

/* Returns an error when something does not come into force. */
static pl_err follow(struct pl_trust_set *t, struct pl_interval now, const char **out_bad)
{
    pl_err e = PL_OK;
    for (size_t i = 0; i < t->n; i++) {
        struct pl_trust_entry *was = last(t, t->read[i]->collateral);
        const pl_err why = may_follow(t, t->read[i]->collateral, was, now);
        if (why == PL_OK)
            continue;
        if (was)
            t->in_force[i] = pl_err_code(why) == PL_E_COLLATERAL_EARLY ? waited(t, was, now) : was;
        e = blame(why, t->read[i]->folder, out_bad);
    }
    return e;
}

/* ---- AMD's CRLs ---- */

static pl_err copy_endorsements(struct pl_trust_set *t, const struct pl_endorsement *all, size_t n)
{
    size_t size = 1;
    for (size_t i = 0; i < n; i++)
        size += all[i].bytes.n;
    t->endorsement_bytes = pl_wr_heap(size);
    t->endorsement = calloc(n + 1, sizeof(*t->endorsement));
    PL_REQUIRE(t->endorsement, NO_MEMORY);
    for (size_t i = 0; i < n; i++)
        pl_wr_bytes(&t->endorsement_bytes, all[i].bytes);
    PL_TRY(pl_wr_end(&t->endorsement_bytes));
    struct pl_rd bytes = pl_rd(pl_wr_span(&t->endorsement_bytes));
    for (size_t i = 0; i < n; i++)
        t->endorsement[t->endorsements++] =
            (struct pl_endorsement){all[i].name, pl_rd_bytes(&bytes, all[i].bytes.n)};
    return PL_OK;
}

/* Whether endorsement i is a new CRL that no trusted root has signed. */
static bool is_unsigned(const struct pl_trust_set *t, size_t i, struct pl_crypto *c,
                        const struct pl_trust_set *old)
{
    struct pl_crl crl;
    return strcmp(t->endorsement[i].name, "crl.der") == 0 &&
           !pl_trust_has(old->endorsement, old->endorsements, t->endorsement[i]) &&
           !pl_trust_crl_at(&crl, t, c, i);
}

/* Whether endorsement i of `old` is a CRL that stays in force, because the folder has only an older
 * one of its issuer. So does one that the folder lacks, if an unsigned file may be in its place. */
static bool stays(const struct pl_trust_set *old, size_t i, struct pl_crypto *c,
                  const struct pl_trust_set *t, bool has_unsigned)
{
    struct pl_crl was, is;
    if (pl_trust_has(t->endorsement, t->endorsements, old->endorsement[i]) ||
        !pl_trust_crl_at(&was, old, c, i))
        return false;
    if (pl_trust_newest_crl(&is, t, c, was.issuer))
        return is.valid.from_s < was.valid.from_s;
    return has_unsigned;
}

/* Keeps unsigned and older CRLs from replacing those in force, and then sets *out_refused. */
static pl_err follow_crls(struct pl_trust_set *t, struct pl_crypto *c,
                          const struct pl_trust_set *old, pl_err *out_refused)
{
    void *memory PL_CLEANUP(pl_heap_cleanup) =
        calloc(t->endorsements + old->endorsements + 1, sizeof(struct pl_endorsement));
    struct pl_endorsement *all = memory;
    size_t n = 0;
    PL_REQUIRE(all, NO_MEMORY);
    for (size_t i = 0; i < t->endorsements; i++)
        if (!is_unsigned(t, i, c, old))
            all[n++] = t->endorsement[i];
    const bool has_unsigned = n < t->endorsements;
    for (size_t i = 0; i < old->endorsements; i++)
        if (stays(old, i, c, t, has_unsigned))
            all[n++] = old->endorsement[i];
    if (!has_unsigned && n == t->endorsements)
        return PL_OK;
    PL_REQUIRE(n <= PL_TRUST_ENDORSEMENTS, TRUST_FULL);
    *out_refused = has_unsigned ? PL_FAIL(ROOT_CRL_SIG) : PL_FAIL(COLLATERAL_ROLLBACK);
    struct pl_wr read = t->endorsement_bytes; /* `all` points into it */
    free(t->endorsement);
    t->endorsements = 0;
    const pl_err e = copy_endorsements(t, all, n);
    pl_wr_free(&read);
    return e;
}

/* ---- What is kept ---- */

static void mark_in_force(const struct pl_trust_set *t)
{
    for (size_t i = 0; i < t->n; i++)
        t->in_force[i]->in_force_at = t->generation + 1;
}

/* Whether `e` still says something that the first `kept` entries do not: it is in force, or was the
 * last in force for its family, or has not begun, or revokes a certificate. */
bool pl_trust_matters(const struct pl_trust_set *t, size_t kept, const struct pl_trust_entry *e,
                      struct pl_interval now)
{
    const struct pl_collateral *c = e->collateral;
    const int64_t since_s = now.earliest_s > CRL_KEPT_S ? now.earliest_s - CRL_KEPT_S : 0;
    bool last_in_force = e->in_force_at > 0,
         early = pl_collateral_period(c).from_s > now.earliest_s;
    bool root_list = true, pck_list = true;
    for (size_t i = 0; i < kept; i++) {
        const struct pl_trust_entry *by = t->held[i];
        if (pl_collateral_same_platform(by->collateral, c) && by->in_force_at > e->in_force_at)
            last_in_force = false;
        early &= !same_files(by, e);
        root_list &= !pl_collateral_root_crl_covers(by->collateral, c);
        pck_list &= !pl_collateral_pck_crl_covers(by->collateral, by->crl_verified, c, since_s);
    }
    return last_in_force || early || root_list || pck_list;
}

static void forget(struct pl_trust_set *t, struct pl_interval now)
{
    size_t kept = t->n;
    for (size_t i = t->n; i < t->helds; i++)
        if (pl_trust_matters(t, kept, t->held[i], now))
            t->held[kept++] = t->held[i];
        else
            pl_trust_entry_free(t->held[i]);
    t->helds = kept;
    link_lists(t);
}

/* Gives a new set the revocations and the entries of its predecessor. */
static pl_err inherit(struct pl_trust_set *fresh, struct pl_crypto *c,
                      const struct pl_trust_set *old)
{
    PL_TRY(pl_trust_keep_revocations(fresh, c, old));
    PL_TRY(pl_trust_keep_revocations(fresh, c, fresh));
    fresh->generation = old->generation + 1;
    for (size_t i = 0; i < old->helds; i++) {
        old->held[i]->references++;
        fresh->held[fresh->helds++] = old->held[i];
    }
    link_lists(fresh);
    mark_in_force(old);
    return PL_OK;
}

static void replace(struct pl_trust_set *_Atomic *set, struct pl_trust_set *fresh,
                    struct pl_interval now)
{
    struct pl_trust_set *old = *set;
    mark_in_force(fresh);
    copy_in_force(fresh);
    forget(fresh, now);
    pthread_mutex_lock(&current);
    *set = fresh;
    pthread_mutex_unlock(&current);
    pl_trust_free(old);
}

pl_err pl_trust_renew(struct pl_trust_set *_Atomic *set, struct pl_crypto *c, const char *dir,
                      struct pl_interval now, const char **out_bad)
{
    struct pl_trust_set *old = *set, *fresh = NULL;
    if (out_bad)
        *out_bad = "";
    PL_TRY(load(&fresh, c, &old->roots, dir, old->helds, out_bad));
    pl_err refused = PL_OK, kept = follow_crls(fresh, c, old, &refused);
    if (kept == PL_OK)
        kept = inherit(fresh, c, old);
    if (kept != PL_OK) {
        pl_trust_free(fresh);
        return kept;
    }
    pl_err e = follow(fresh, now, out_bad);
    if (refused != PL_OK)
        e = blame(refused, dir, out_bad);
    if (same(fresh, old)) {
        pl_trust_free(fresh);
        return e;
    }
    replace(set, fresh, now);
    return e;
}

static pl_err copy_entries(struct pl_trust_set *t, const struct pl_trust_set *old,
                           struct pl_trust_entry *e)
{
    for (size_t i = 0; i < old->n; i++) {
        if (e && pl_collateral_same_platform(old->in_force[i]->collateral, e->collateral))
            continue;
        old->in_force[i]->references++;
        t->read[t->n++] = old->in_force[i];
    }
    if (e) {
        PL_REQUIRE(t->n < PL_TRUST_FOLDERS, TRUST_FULL);
        e->references++;
        t->read[t->n++] = e;
    }
    return enforce_read(t, old->helds);
}

static void set_cleanup(struct pl_trust_set **t) { pl_trust_free(*t); }

pl_err pl_trust_extend(struct pl_trust_set *_Atomic *set, struct pl_crypto *c,
                       struct pl_trust_entry *e, const struct pl_endorsement *all, size_t n,
                       struct pl_interval now)
{
    const struct pl_trust_set *old = *set;
    struct pl_trust_set *fresh PL_CLEANUP(set_cleanup) = calloc(1, sizeof(*fresh));
    PL_REQUIRE(fresh, NO_MEMORY);
    fresh->references = 1;
    fresh->roots = old->roots;
    PL_TRY(copy_entries(fresh, old, e));
    PL_TRY(copy_endorsements(fresh, all, n));
    PL_TRY(inherit(fresh, c, old));
    replace(set, fresh, now);
    fresh = NULL;
    return PL_OK;
}

pl_err pl_trust_resume(struct pl_trust_set *t, struct pl_crypto *c, const char **out_bad)
{
    if (out_bad)
        *out_bad = "";
    link_lists(t);
    PL_TRY(pl_trust_keep_revocations(t, c, t));
    const pl_err e = follow(t, PL_TIME_UNKNOWN, out_bad);
    mark_in_force(t);
    copy_in_force(t);
    return e;
}

struct pl_verifier pl_trust_verifier(const struct pl_trust_set *t, struct pl_crypto *c,
                                     struct pl_chain_cache *cache, struct pl_interval now)
{
    return (struct pl_verifier){
        .crypto = c,
        .roots = &t->roots,
        .collateral = t->collateral,
        .collateral_n = t->n,
        .lists = t->lists,
        .cache = cache,
        .now = now,
        .endorsement = t->endorsement,
        .endorsements = t->endorsements + t->revocations,
    };
}

#include "platform/trust/trust.h"
#include "platform/platform.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { PATH_BYTES = 1024 };

static _Thread_local char bad_path[PATH_BYTES];

static bool join(char *out, const char *dir, const char *name)
{
    int n = snprintf(out, PATH_BYTES, "%s/%s", dir, name);
    return n > 0 && n < PATH_BYTES;
}

/* All six, one behind the other in the set's memory, and the folder's name. */
static pl_err read_files(struct pl_wr *mem, const char *dir, size_t *out_at)
{
    for (unsigned i = 0; i < PL_COLLATERAL_FILES; i++) {
        PL_REQUIRE(join(bad_path, dir, pl_collateral_file[i].name), TRUST_EMPTY);
        out_at[i] = mem->n;
        PL_TRY(pl_file_read(mem, bad_path, pl_collateral_file[i].max));
    }
    out_at[PL_COLLATERAL_FILES] = mem->n;
    pl_wr_bytes(mem, pl_span(dir, strlen(dir) + 1));
    return pl_wr_end(mem);
}

static pl_err load_folder(struct pl_trust_set *t, struct pl_crypto *c, const char *dir)
{
    size_t at[PL_COLLATERAL_FILES + 1];
    struct pl_span part[PL_COLLATERAL_FILES];
    PL_REQUIRE(t->n < PL_TRUST_FOLDERS, TRUST_FULL);
    const size_t n = t->n++;
    struct pl_wr *mem = &t->mem[n];
    *mem = pl_wr_heap(4 * PL_CRL_MAX);
    PL_TRY(read_files(mem, dir, at));
    for (unsigned i = 0; i < PL_COLLATERAL_FILES; i++)
        part[i] = pl_span(mem->p + at[i], at[i + 1] - at[i]);
    const struct pl_collateral_in in = pl_collateral_of(part);
    t->folder[n] = (const char *)mem->p + at[PL_COLLATERAL_FILES];
    snprintf(bad_path, sizeof(bad_path), "%s", dir);
    PL_TRY(pl_collateral_verify(c, &t->roots, &t->read[n], &in));
    for (size_t i = 0; i < n; i++) /* which of them would count? */
        PL_REQUIRE(!pl_collateral_same_platform(&t->read[i], &t->read[n]), TRUST_TWICE);
    return PL_OK;
}

/* Any of the first so many files of collateral. */
static bool has_any(const char *dir, unsigned files)
{
    char path[PATH_BYTES];
    for (unsigned i = 0; i < files; i++)
        if (join(path, dir, pl_collateral_file[i].name) && access(path, F_OK) == 0)
            return true;
    return false;
}

static void close_dir(DIR **d)
{
    if (*d)
        closedir(*d);
}

static pl_err load_tree(struct pl_trust_set *t, struct pl_crypto *c, const char *dir)
{
    if (has_any(dir, 1)) { /* one family, with its TDX collateral in the sub-folder "tdx" */
        char tdx[PATH_BYTES];
        PL_TRY(load_folder(t, c, dir));
        return join(tdx, dir, "tdx") && has_any(tdx, PL_COLLATERAL_FILES) ? load_folder(t, c, tdx)
                                                                          : PL_OK;
    }
    DIR *d PL_CLEANUP(close_dir) = opendir(dir);
    snprintf(bad_path, sizeof(bad_path), "%s", dir);
    PL_REQUIRE(d, FILE_MISSING);
    for (struct dirent *e; (e = readdir(d));) {
        char sub[PATH_BYTES];
        if (e->d_name[0] != '.' && join(sub, dir, e->d_name) && has_any(sub, PL_COLLATERAL_FILES))
            PL_TRY(load_folder(t, c, sub));
    }
    PL_REQUIRE(t->n > 0, TRUST_EMPTY);
    return PL_OK;
}

pl_err pl_trust_load(struct pl_trust_set **out, struct pl_crypto *c, const struct pl_roots *roots,
                     const char *dir, const char **out_bad)
{
    struct pl_trust_set *t = calloc(1, sizeof(*t));
    *out = NULL;
    if (out_bad)
        *out_bad = bad_path;
    PL_REQUIRE(t, NO_MEMORY);
    t->roots = *roots;
    pl_err e = dir ? load_tree(t, c, dir) : PL_OK;
    if (e != PL_OK) {
        pl_trust_free(t);
        return e;
    }
    memcpy(t->collateral, t->read, t->n * sizeof(*t->read));
    t->lists = (struct pl_lists){t->read, t->n, 0, NULL};
    *out = t;
    return PL_OK;
}

static bool same(const struct pl_trust_set *a, const struct pl_trust_set *b)
{
    bool all = a->n == b->n;
    for (size_t i = 0; all && i < a->n; i++)
        all = pl_span_eq(pl_wr_span(&a->mem[i]), pl_wr_span(&b->mem[i])) &&
              pl_span_eq(PL_ARR(a->collateral[i].id), PL_ARR(b->collateral[i].id));
    return all;
}

/* The last that was in force for this platform, and is not by a signer who is revoked now. */
static const struct pl_collateral *last(const struct pl_trust_set *t,
                                        const struct pl_collateral *is)
{
    for (const struct pl_trust_set *old = t->older; old; old = old->older)
        for (const struct pl_collateral *c = old->collateral; c < old->collateral + old->n; c++)
            if (pl_collateral_same_platform(c, is) && !pl_collateral_disowned(c, &t->lists))
                return c;
    return NULL;
}

/* What was issued a minute ago does not hold yet for a clock that may be five minutes off. */
static pl_err may_follow(const struct pl_trust_set *t, const struct pl_collateral *is,
                         const struct pl_collateral *was, struct pl_interval now)
{
    PL_REQUIRE(!pl_collateral_disowned(is, &t->lists), COLLATERAL_ROLLBACK);
    if (!was)
        return PL_OK;
    PL_REQUIRE(!pl_collateral_is_older(is, was), COLLATERAL_ROLLBACK);
    const struct pl_period before = pl_collateral_period(was);
    const bool serves = before.from_s <= now.earliest_s && now.latest_s <= before.to_s;
    PL_REQUIRE(!serves || pl_collateral_period(is).from_s <= now.earliest_s, COLLATERAL_EARLY);
    return PL_OK;
}

/* In place of one that is early: the last that was early before, and is no more. Else whoever
 * fetches every minute would never get any into force. */
static const struct pl_collateral *waited(const struct pl_trust_set *t,
                                          const struct pl_collateral *was, struct pl_interval now)
{
    for (const struct pl_trust_set *old = t->older; old; old = old->older)
        for (const struct pl_collateral *c = old->read; c < old->read + old->n; c++)
            if (pl_collateral_same_platform(c, was) && may_follow(t, c, was, now) == PL_OK)
                return c;
    return was;
}

/* An error when something does not come into force. */
static pl_err follow(struct pl_trust_set *t, struct pl_interval now)
{
    pl_err e = PL_OK;
    for (size_t i = 0; i < t->n; i++) {
        const struct pl_collateral *is = &t->read[i], *was = last(t, is);
        const pl_err why = may_follow(t, is, was, now);
        if (why == PL_OK)
            continue;
        if (was)
            t->collateral[i] =
                pl_err_code(why) == PL_E_COLLATERAL_EARLY ? *waited(t, was, now) : *was;
        e = why;
        snprintf(bad_path, sizeof(bad_path), "%s", t->folder[i]);
    }
    return e;
}

pl_err pl_trust_renew(struct pl_trust_set *_Atomic *set, struct pl_crypto *c, const char *dir,
                      struct pl_interval now, const char **out_bad)
{
    struct pl_trust_set *old = *set, *fresh;
    PL_TRY(pl_trust_load(&fresh, c, &old->roots, dir, out_bad));
    fresh->older = old;
    fresh->lists.older = &old->lists;
    fresh->lists.number = old->lists.number + 1;
    pl_err e = follow(fresh, now);
    if (same(fresh, old)) {
        fresh->older = NULL;
        pl_trust_free(fresh);
    } else {
        *set = fresh;
    }
    return e;
}

void pl_trust_free(struct pl_trust_set *t)
{
    for (struct pl_trust_set *older; t; t = older) {
        older = t->older;
        for (size_t i = 0; i < t->n; i++)
            pl_wr_free(&t->mem[i]);
        free(t);
    }
}

struct pl_verifier pl_trust_verifier(const struct pl_trust_set *t, struct pl_crypto *c,
                                     struct pl_chain_cache *cache, struct pl_interval now)
{
    return (struct pl_verifier){
        .crypto = c,
        .roots = &t->roots,
        .collateral = t->collateral,
        .collateral_n = t->n,
        .lists = &t->lists,
        .cache = cache,
        .now = now,
    };
}

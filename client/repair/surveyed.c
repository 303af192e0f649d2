#include "client/repair/surveyed.h"
#include "vault/team/holdings.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { FILE_BYTES = PL_LIMIT_RECORDS * PL_SHA256_BYTES, FACTS_BYTES = 1 << 20, DAY_S = 24 * 3600 };

/* A vault that has not shown all its copies may have one of any key. */
static bool shows_everything(const struct pl_health *h)
{
    for (size_t i = 0; i < h->summary.members; i++)
        if (h->vault[i]->error != PL_OK || !pl_vault_hides_nothing(h->vault[i]))
            return false;
    return !h->records.too_few && !h->records.unspread && !h->summary.awaiting_restore;
}

void pl_surveyed_open(struct pl_surveyed *out, const struct pl_run *run,
                      const struct pl_health *inventory)
{
    char path[PL_HSM_PATH_SIZE];
    struct pl_crypto *crypto;
    if (!run->synced || !pl_sync_has_cache(run->hsm) || run->hsm->anchor != run->anchor ||
        !shows_everything(inventory) || pl_crypto_new(&crypto) != PL_OK)
        return;
    *out = (struct pl_surveyed){
        run,   inventory, pl_wr_heap(FILE_BYTES), PTHREAD_MUTEX_INITIALIZER, pl_wr_heap(FILE_BYTES),
        crypto};
    if (pl_store_cache_path(path, run->hsm->folder, PL_CACHE_SURVEYED, "") != PL_OK ||
        pl_file_read(&out->before, path, FILE_BYTES) != PL_OK)
        pl_wr_free(&out->before);
}

static int by_digest(const void *a, const void *b) { return memcmp(a, b, PL_SHA256_BYTES); }

void pl_surveyed_save(struct pl_surveyed *s)
{
    char path[PL_HSM_PATH_SIZE];
    if (!s->run || pl_wr_end(&s->after) != PL_OK)
        return;
    if (s->after.n)
        qsort(s->after.p, s->after.n / PL_SHA256_BYTES, PL_SHA256_BYTES, by_digest);
    if (!pl_span_eq(pl_wr_span(&s->before), pl_wr_span(&s->after)) &&
        pl_store_cache_path(path, s->run->hsm->folder, PL_CACHE_SURVEYED, "") == PL_OK)
        (void)!pl_file_write(path, pl_wr_span(&s->after), 0600, PL_FILE_REPLACE_CACHED);
}

void pl_surveyed_free(struct pl_surveyed *s)
{
    pl_wr_free(&s->before);
    pl_wr_free(&s->after);
    pl_crypto_free(s->crypto);
}

bool pl_surveyed_has(const struct pl_surveyed *s, struct pl_fingerprint key)
{
    const size_t n = s->before.n / PL_SHA256_BYTES;
    return key.exists && n && bsearch(key.sha256, s->before.p, n, PL_SHA256_BYTES, by_digest);
}

void pl_surveyed_add(struct pl_surveyed *s, struct pl_fingerprint key)
{
    if (!key.exists)
        return;
    pthread_mutex_lock(&s->lock);
    pl_wr_bytes(&s->after, PL_ARR(key.sha256));
    pthread_mutex_unlock(&s->lock);
}

/* ---- Fingerprints ---------------------------------------------------------------------------- */

/* A key can change between the inventory and its survey. So the inventory must show no problem
 * either, or a problem that has gone and come back would have a known fingerprint. */
static bool seems_healthy(const struct pl_health_entry *e)
{
    struct pl_problem problem;
    const bool is_typed = e->kind == PL_KIND_REPLICAS || e->key.threshold;
    return is_typed && e->key.holders && e->key.maker && !e->key.outside && !e->parts &&
           !e->changing && !e->fresh && !e->unfinished && !e->key.repairable && !e->key.unpinned &&
           !e->partly_pinned && !pl_problem_of(&problem, e);
}

static pl_err refuse_leftover(void *arg, const char *path, bool temporary)
{
    (void)arg, (void)path, (void)temporary;
    return PL_FAIL(FILE_EXISTS);
}

static pl_err add_files(struct pl_wr *facts, const struct pl_run *run, const char *name)
{
    char path[PL_HSM_PATH_SIZE];
    for (enum pl_store_kind kind = PL_STORE_OTHER + 1; kind < PL_STORE_KINDS; kind++) {
        struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(FACTS_BYTES);
        if (pl_store_is_former(kind))
            continue;
        PL_TRY(pl_store_path(path, run->hsm->folder, name, kind));
        const pl_err e = pl_file_read(&text, path, FACTS_BYTES);
        PL_TRY(pl_err_code(e) == PL_E_FILE_MISSING ? PL_OK : e);
        pl_wr_u8(facts, e == PL_OK);
        pl_wr_vec(facts, pl_wr_span(&text));
    }
    PL_TRY(pl_store_path(path, run->hsm->folder, name, PL_STORE_KEY));
    return pl_store_leftovers(&run->files, path, refuse_leftover, NULL);
}

static pl_err add_vault(struct pl_wr *facts, struct pl_crypto *c, const struct pl_health_vault *v,
                        const uint8_t handle[static 16])
{
    uint8_t digest[PL_SHA256_BYTES];
    PL_TRY(pl_holding_digest(c, digest, v->place.vault_id, handle));
    const struct pl_held *copy = pl_held_by_digest(v, digest);
    pl_wr_bytes(facts, PL_ARR(v->machine));
    pl_wr_u8(facts, copy != NULL);
    if (!copy)
        return PL_OK;
    const bool is_stray = copy->live && !copy->is_holder && !copy->frozen_by;
    PL_REQUIRE(copy->item && !copy->item->pending && !copy->held && !is_stray, STATE);
    pl_wr_u8(facts, copy->live);
    pl_wr_be64(facts, copy->epoch);
    return pl_api_write_key_item(facts, copy->item);
}

/* Hold the lock. */
static pl_err add_vaults_and_digest(uint8_t out[static PL_SHA256_BYTES], struct pl_wr *facts,
                                    const struct pl_surveyed *s, const uint8_t handle[static 16])
{
    for (size_t i = 0; i < s->inventory->summary.members; i++)
        PL_TRY(add_vault(facts, s->crypto, s->inventory->vault[i], handle));
    PL_TRY(pl_wr_end(facts));
    return pl_sha256_one(s->crypto, out, pl_wr_span(facts));
}

static pl_err digest_facts(uint8_t out[static PL_SHA256_BYTES], struct pl_surveyed *s,
                           const struct pl_health_entry *item)
{
    struct pl_wr facts PL_CLEANUP(pl_wr_free) = pl_wr_heap(FACTS_BYTES);
    pl_wr_vec(&facts, PL_LIT(PL_VERSION));
    pl_wr_be64(&facts, (uint64_t)time(NULL) / DAY_S);
    pl_wr_bytes(&facts, PL_ARR(pl_anchor_roster(s->run->anchor)->sha256));
    pl_wr_bytes(&facts, PL_ARR(s->run->hsm->app->spki_sha256));
    pl_wr_vec(&facts, pl_span_str(item->source));
    PL_TRY(add_files(&facts, s->run, item->source));
    pthread_mutex_lock(&s->lock);
    const pl_err e = add_vaults_and_digest(out, &facts, s, item->copy->holder.handle);
    pthread_mutex_unlock(&s->lock);
    return e;
}

struct pl_fingerprint pl_surveyed_fingerprint(struct pl_surveyed *s,
                                              const struct pl_health_entry *item)
{
    struct pl_fingerprint f = {0};
    f.exists = s->run && item && seems_healthy(item) && digest_facts(f.sha256, s, item) == PL_OK;
    return f;
}

/* Fetching the vaults' files while others keep writing:
 *
 *  1. Every vault gives the records and keys from before the backup's start.
 *  2. All vaults add what has changed since, as of the moment at which they are asked.
 *  3. They add newer key material, because the newest record of one vault may need copies that
 *     another had not yet received.
 *  4. The inventory judges what was saved. If an item has a new gap, steps 2 to 4 are repeated. */
#include "client/hsm/round.h"
#include "client/inventory/saved.h"
#include "client/backup/backup.h"
#include "private/progress.h"

#include <poll.h>
#include <stdlib.h>
#include <string.h>

enum {
    REQUEST_BYTES = 4096,
    ATTEMPTS = 8,
    RESHARE_ATTEMPTS = 5, /* after which a ceremony that has not advanced counts as stuck */
    PAUSE_MS = 150,       /* times the attempt */
    /* Writers who are faster than the backup must not fill the disk. Changes may take so many
     * batches, and twice as many as the vault's earlier state. */
    SPARE_BATCHES = 512,
};

enum pass { FIRST, CHANGES, KEYS, LAST };

struct source {
    struct pl_wr request;
    uint64_t log_size, keys_from, records_from;
    uint64_t material_from; /* keys_from in a pass for KEYS, which skips other changes */
    int64_t spare;          /* batches */
    bool described, ended;
};

struct fetching {
    struct pl_backup_draft *d;
    struct pl_saved *saved; /* NULL: the backup cannot be judged */
    enum pass pass;
    pl_err failure; /* of this machine */
    const char *detail;
    struct source source[PL_VAULTS_MAX];
    struct pl_round_request each[PL_VAULTS_MAX];
    struct pl_report report;
    uint64_t pages; /* so far */
};

static void fetching_free(struct fetching **f)
{
    for (size_t i = 0; *f && i < PL_VAULTS_MAX; i++)
        pl_wr_free(&(*f)->source[i].request);
    pl_saved_free(*f ? (*f)->saved : NULL);
    free(*f);
}

static void stop_judging(struct fetching *f)
{
    pl_saved_free(f->saved);
    f->saved = NULL;
}

static pl_err set_request(struct fetching *f, size_t i)
{
    struct source *s = &f->source[i];
    const struct pl_span after = pl_wr_span(&f->d->file[i].header);
    struct pl_api_backup_request m = {.has_after = after.n > 0,
                                      .after = after,
                                      .has_keys_from = f->pass == CHANGES || f->pass == KEYS,
                                      .keys_from =
                                          f->pass == KEYS ? s->material_from : s->keys_from,
                                      .has_manifest = after.n == 0,
                                      .has_open = f->pass != LAST,
                                      .open = true,
                                      .has_records_from = after.n > 0 && f->pass <= CHANGES,
                                      .records_from = s->records_from};
    memcpy(m.manifest, f->d->manifest, sizeof(m.manifest));
    pl_wr_free(&s->request);
    s->request = pl_wr_heap(REQUEST_BYTES);
    PL_TRY(pl_api_write_backup_request(&s->request, &m));
    f->each[i].body = pl_wr_span(&s->request);
    return PL_OK;
}

/* The pages are verified afterwards, as they are on the disk. */
static pl_err store(struct pl_backup_draft *d, size_t i, const struct pl_api_backup_batch *m)
{
    char path[PL_HSM_PATH_SIZE];
    PL_TRY(pl_backup_vault_path(path, d->path, d->vault[i].place.vault_id));
    PL_TRY(m->has_parts ? pl_backup_append(path, m->parts, true) : PL_OK);
    for (size_t n = 0; n < m->pages.n; n++)
        PL_TRY(pl_backup_append(path, m->pages.v[n], true));
    return PL_OK;
}

static pl_err take_parts(struct fetching *f, size_t i, struct pl_span text)
{
    struct pl_parts parts PL_CLEANUP(pl_parts_free) = {0};
    PL_REQUIRE(pl_parts_load(&parts, f->d->crypto, text) == PL_OK, VAULT_ANSWER);
    struct source *s = &f->source[i];
    s->log_size = s->records_from = s->keys_from = parts.m.log_size;
    pl_wr_bytes(&f->d->file[i].parts, text);
    return pl_wr_end(&f->d->file[i].parts);
}

static pl_err take_header(struct fetching *f, size_t i, struct pl_span page)
{
    struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_backup_header h;
    struct source *s = &f->source[i];
    struct pl_wr *kept = &f->d->file[i].header;
    const struct pl_span header = pl_json_member(page, "header");
    PL_REQUIRE(pl_parse(&memory, PL_API_backup_header, &h, pl_json_member(header, "statement")) ==
                   PL_OK,
               VAULT_ANSWER);
    (void)pl_progress_tell("fetching pages", ++f->pages, 0);
    s->ended = h.last;
    s->spare += f->pass == FIRST && h.cursor <= s->log_size ? 2 : -1;
    kept->n = 0;
    pl_wr_bytes(kept, header);
    return pl_wr_end(kept);
}

static pl_err take_contents(struct fetching *f, size_t i, const struct pl_api_backup_batch *m)
{
    uint8_t digest[PL_SHA256_BYTES];
    if (!f->saved || !m->has_contents)
        return PL_OK;
    f->source[i].described = true;
    PL_TRY(pl_sha256_one(f->d->crypto, digest, m->contents));
    PL_TRY(pl_backup_chain_contents(f->d->index.contents[i], f->d->crypto, digest));
    PL_TRY(pl_saved_add(f->saved, i, m->contents, m->left_out));
    return pl_saved_add_deleted(f->saved, i, m->deleted);
}

static pl_err take_batch(bool *out_more, struct fetching *f, size_t i, struct pl_span text)
{
    struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_backup_batch m;
    struct source *s = &f->source[i];
    PL_REQUIRE(pl_parse(&memory, PL_API_backup_batch, &m, text) == PL_OK, VAULT_ANSWER);
    f->detail = f->d->file[i].detail;
    f->failure = store(f->d, i, &m);
    PL_TRY(f->failure);
    PL_TRY(m.has_parts ? take_parts(f, i, m.parts) : PL_OK);
    PL_TRY(m.pages.n ? take_header(f, i, m.pages.v[m.pages.n - 1]) : PL_OK);
    PL_TRY(take_contents(f, i, &m));
    s->spare -= m.pages.n == 0;
    s->material_from = m.keys_from;
    s->keys_from = f->pass == CHANGES ? m.keys_from : s->keys_from;
    s->records_from = m.has_records_from ? m.records_from : s->records_from;
    *out_more = !s->ended && m.more;
    return PL_OK;
}

static pl_err take_answer(bool *out_more, struct fetching *f, size_t i,
                          const struct pl_hsm_result *a)
{
    struct source *s = &f->source[i];
    PL_TRY(pl_result_check(a));
    PL_TRY(take_batch(out_more, f, i, pl_result_span(a)));
    if (*out_more && s->spare <= 0)
        return pl_hsm_explain(PL_FAIL(BACKUP_INCOMPLETE),
                              "the vault's records change faster than they can be copied");
    return set_request(f, i);
}

static bool answered(struct pl_round *r, size_t i)
{
    struct fetching *f = r->user;
    bool more = false;
    if (r->stop)
        return false;
    pl_hsm_enter();
    const pl_err e = take_answer(&more, f, i, r->answer[i]);
    r->stop = f->failure != PL_OK;
    if (e == PL_OK)
        return more;
    pl_backup_draft_fail(f->d, i, e);
    if (f->source[i].described) /* its records cannot be told from the others' any more */
        stop_judging(f);
    return false;
}

static pl_err run_pass(struct fetching *f, enum pass pass)
{
    struct pl_round r PL_CLEANUP(pl_round_free) = {.replica = f->d->vault,
                                                   .method = "POST",
                                                   .path = "/v1/backup",
                                                   .each = f->each,
                                                   .deadline_ms = PL_BACKUP_REQUEST_MS,
                                                   .as = PL_AS_OWNER,
                                                   .repeatable = true,
                                                   .answered = answered,
                                                   .user = f,
                                                   .report = &f->report};
    f->pass = pass;
    for (size_t i = 0; i < f->d->roster->m.vaults.n; i++) {
        if (!(f->d->vaults >> i & 1) || f->source[i].ended)
            continue;
        r.vaults |= UINT64_C(1) << i;
        PL_TRY(set_request(f, i));
    }
    const pl_err e = r.vaults ? pl_round_run(&r, f->d->hsm) : PL_OK;
    (void)pl_progress_tell(NULL, 0, 0);
    PL_TRY(e);
    return f->failure == PL_OK ? PL_OK : pl_hsm_explain(f->failure, "%s", f->detail);
}

static void add_item(void *index, const struct pl_backup_item *item) { pl_index_add(index, item); }

static void add_material(void *index, const struct pl_saved_material *material)
{
    pl_ledger_add(&((struct pl_index_draft *)index)->ledger, material);
}

static void add_secret(void *index, const struct pl_value *record)
{
    pl_secrets_add(&((struct pl_index_draft *)index)->secrets, record);
}

static pl_err complete(struct fetching *f)
{
    struct pl_index_draft *index = &f->d->index;
    for (unsigned attempt = 1;; attempt++) {
        PL_TRY(run_pass(f, CHANGES));
        PL_TRY(run_pass(f, KEYS));
        if (!f->saved)
            return PL_OK;
        pl_index_clear(index);
        PL_TRY(pl_saved_judge(
            f->saved, &(struct pl_saved_order){.vaults = f->d->vaults,
                                               .awaits_reshares = attempt <= RESHARE_ATTEMPTS,
                                               .each = add_item,
                                               .material = add_material,
                                               .guarded = add_secret,
                                               .arg = index}));
        if (!index->changing || attempt == ATTEMPTS)
            return PL_OK;
        poll(NULL, 0, (int)(PAUSE_MS * attempt));
    }
}

void pl_backup_draft_fail(struct pl_backup_draft *d, size_t vault, pl_err e)
{
    struct pl_backup_file *file = &d->file[vault];
    snprintf(file->detail, sizeof(file->detail), "%s", pl_hsm_detail());
    file->event.error = e;
    file->event.detail = file->detail;
    d->vaults &= ~(UINT64_C(1) << vault);
}

pl_err pl_backup_fetch(struct pl_backup_draft *d)
{
    struct fetching *f PL_CLEANUP(fetching_free) = calloc(1, sizeof(*f));
    const size_t n = d->roster->m.vaults.n;
    PL_REQUIRE(f, NO_MEMORY);
    f->d = d;
    f->failure = PL_OK;
    d->vaults = pl_first_vaults(n);
    for (size_t i = 0; i < n; i++) {
        f->source[i].spare = SPARE_BATCHES;
        d->file[i].parts = pl_wr_heap(PL_PARTS_BYTES);
        d->file[i].header = pl_wr_heap(REQUEST_BYTES);
    }
    PL_TRY(pl_register_exists(d->hsm) ? pl_saved_new(&f->saved, d->hsm, d->roster) : PL_OK);
    PL_TRY(run_pass(f, FIRST));
    if (pl_is_majority(pl_first_vaults(n) & ~d->vaults, n)) /* any record may be missing */
        stop_judging(f);
    PL_TRY(complete(f));
    PL_TRY(run_pass(f, LAST));
    d->index.vaults = f->saved ? d->vaults : 0;
    return PL_OK;
}

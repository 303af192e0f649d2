/* The history of a key: a thread reads the log, which may take a while, for one request at a time.
 * Each entry leaves with what proves it to anybody: its payload, its salt, and a receipt.
 * Between requests, the thread does the work of storage.c. */
#include "auditors.h"
#include "unlock.h"

#include "api/api.h"
#include "ledger/chained.h"

#include <stdlib.h>
#include <string.h>

enum {
    ENTRIES = 64,                   /* as in api.def */
    PAGE_BYTES = PL_ENTRY_BODY_MAX, /* of payloads and receipts: any entry fits, the first always */
    RECEIPT_BYTES = 32768,          /* as in api.def */
};
_Static_assert((PAGE_BYTES + 2 * RECEIPT_BYTES) / 3 * 4 + ENTRIES * 2560 < PL_NET_RESPONSE_MAX,
               "a page fits an answer, with what is said beside its payloads and receipts");

/* What an entry's strings and bytes are kept in, until the page is written. */
struct kept {
    struct pl_wr payload, receipt;
    struct pl_described_entry described;
};

struct page {
    struct vaultd *vd;
    struct pl_crypto *c;
    const struct job *job;
    struct auditor *auditor; /* NULL: the job has one key */
    struct pl_store_view view;
    struct pl_wr note;
    struct pl_leaf_chain chain; /* under the checkpoint in that note */
    struct {                    /* the leaves of the tile that was read last */
        uint64_t first;
        unsigned n;
        struct pl_hash leaf[PL_TILE_WIDTH];
    } tile;
    bool chains; /* proved entries go into `chained`, and only the others into `item` */
    struct pl_wr chained;
    uint64_t first_chained; /* its index */
    struct pl_api_key_log_entry item[ENTRIES];
    struct kept kept[ENTRIES];
    size_t n, bytes;
    pl_err err;
};

/* ---- an entry ---- */

/* Reads tiles for the proofs. Neighbouring entries need the same leaves, so those are kept. */
static pl_err read_hashes(void *ctx, struct pl_hash *out, size_t n, unsigned level, uint64_t first)
{
    struct page *p = ctx;
    const struct pl_tiles files = pl_store_tiles(&p->view);
    if (level > 0)
        return files.read(files.ctx, out, n, level, first);
    const size_t offset = first % PL_TILE_WIDTH;
    if (!p->tile.n || p->tile.first != first - offset) {
        p->tile.first = first - offset;
        p->tile.n = pl_tile_has(0, first / PL_TILE_WIDTH, p->chain.head.size);
        PL_TRY(files.read(files.ctx, p->tile.leaf, p->tile.n, 0, p->tile.first));
    }
    memcpy(out, p->tile.leaf + offset, n * sizeof(*out));
    return PL_OK;
}

/* Proved by tiles that the host could write to, so it is checked before it leaves. */
static pl_err prove(struct page *p, struct pl_proof *out, const uint8_t *salt,
                    const struct pl_entry *entry)
{
    const struct pl_tiles tiles = {read_hashes, p};
    uint8_t commitment[PL_SHA256_BYTES];
    struct pl_hash leaf;
    PL_TRY(pl_entry_commitment(p->c, commitment, salt, entry));
    PL_TRY(pl_leaf_hash(p->c, &leaf, PL_ARR(commitment)));
    PL_TRY(pl_chain_prove_leaf(p->c, out, &tiles, &p->chain, entry->index));
    if (pl_chain_check_leaf(p->c, &p->chain, out, entry->index, &leaf) != PL_OK)
        return pl_store_tiles_wrong(&p->view);
    return PL_OK;
}

static pl_err put_entry(struct page *p, const struct pl_epoch *epoch, const struct pl_entry *entry,
                        const struct pl_entry_said *said)
{
    struct pl_api_key_log_entry *m = &p->item[p->n];
    struct kept *k = &p->kept[p->n];
    struct pl_proof proof;
    k->payload = pl_wr_heap(2 + entry->body.n);
    k->receipt = pl_wr_heap(RECEIPT_BYTES);
    p->n++;
    pl_entry_describe(&k->described, entry->index, said);
    *m = k->described.m;
    m->has_receipt = entry->index < p->chain.head.size;
    pl_wr_be16(&k->payload, (uint16_t)entry->kind);
    pl_wr_bytes(&k->payload, entry->body);
    PL_TRY(pl_entry_salt(p->c, m->salt, epoch, entry->index));
    if (m->has_receipt) {
        PL_TRY(prove(p, &proof, m->salt, entry));
        pl_chain_write_receipt(&k->receipt, &p->chain, pl_wr_span(&p->note));
    }
    pl_wr_u8(&k->receipt, 0);
    m->payload = pl_wr_span(&k->payload);
    m->receipt = (const char *)k->receipt.p;
    p->bytes += k->payload.n + k->receipt.n;
    PL_TRY(pl_wr_end(&k->receipt));
    return pl_wr_end(&k->payload);
}

static pl_err put_chained(struct page *p, const struct pl_epoch *epoch,
                          const struct pl_entry *entry)
{
    uint8_t salt[PL_SHA256_BYTES];
    struct pl_proof proof;
    PL_TRY(pl_entry_salt(p->c, salt, epoch, entry->index));
    PL_TRY(prove(p, &proof, salt, entry));
    if (!p->chained.n)
        p->first_chained = entry->index;
    pl_chained_write(&p->chained, entry, salt, &proof);
    p->bytes = p->chained.n;
    return pl_wr_end(&p->chained);
}

/* The team's own entries belong to no key, so only the log of all keys has them. */
static bool can_read(const struct job *job, unsigned kind)
{
    return job->all_keys || !pl_kind_is_of_team(kind);
}

static bool each(void *ctx, const struct pl_epoch *epoch, const struct pl_entry *entry)
{
    struct page *p = ctx;
    struct pl_entry_said said;
    if (p->auditor && entry->index >= p->job->on.size) /* later policies are not known yet */
        return false;
    if (!can_read(p->job, entry->kind))
        return true;
    if (p->auditor ? !pl_auditable_about(&said, p->auditor->keys, entry)
                   : !pl_entry_about(&said, entry, p->job->handle))
        return true;
    if (p->n == ENTRIES || p->bytes + entry->body.n > PAGE_BYTES)
        return false;
    if (p->chains && entry->index < p->chain.head.size)
        p->err = put_chained(p, epoch, entry);
    else
        p->err = put_entry(p, epoch, entry, &said);
    return p->err == PL_OK;
}

/* ---- a page ---- */

/* What is shown of the log now: receipts lead there. */
static pl_err read_head(struct page *p)
{
    struct pl_note note;
    struct pl_checkpoint said;
    PL_TRY(heads_checkpoint(p->vd, &p->note));
    PL_TRY(pl_note_read(&note, pl_wr_span(&p->note)));
    PL_TRY(pl_checkpoint_read(&said, note.text));
    p->chain.head = said.head;
    return PL_OK;
}

/* One file of the log at most: `next` leads on, also from a page without entries. */
static pl_err fill(struct page *p, struct job *job, struct auditors *auditors)
{
    struct vaultd *vd = p->vd;
    uint64_t from = job->from;
    PL_TRY(pl_store_wait(vd->store, job->on.size));
    PL_TRY(read_head(p));
    PL_TRY(pl_store_view(vd->store, &p->view, p->c));
    if (job->all_keys)
        PL_TRY(auditors_find(&p->auditor, auditors, vd, p->c, job));
    if (p->auditor || !job->all_keys)
        PL_TRY(pl_store_read(vd->store, p->c, &from, each, p));
    PL_TRY(p->err);
    struct pl_vault_status s;
    pthread_mutex_lock(&vd->mutex);
    pl_vault_status(vd->vault, &s);
    pthread_mutex_unlock(&vd->mutex);
    pl_wr_u8(&p->note, 0);
    PL_TRY(pl_wr_end(&p->note));
    const struct pl_api_key_log m = {.has_chained = p->chained.n > 0,
                                     .chained = pl_wr_span(&p->chained),
                                     .has_checkpoint = p->chained.n > 0,
                                     .checkpoint = (const char *)p->note.p,
                                     .entries = {p->item, p->n},
                                     .has_next = from < job->on.size,
                                     .next = from,
                                     .has_put_away_before = job->from < s.archived.index,
                                     .put_away_before = s.archived.since_s,
                                     .has_size = p->chains,
                                     .size = job->on.size};
    return pl_api_write_key_log(&job->body, &m);
}

/* The caller's address pays for a page's time, unless the caller has had none of its proved entries
 * before. So a follower keeps up with any load, and the free work is one pass over the log. */
static void charge(struct page *p, struct job *job, int64_t spent_ns)
{
    if (p->chained.n && p->first_chained >= p->auditor->followed)
        p->auditor->followed = p->chain.next;
    else
        job->work = (unsigned)(spent_ns / PL_WORK_NS);
}

static pl_err answer(struct vaultd *vd, struct pl_crypto *c, struct job *job,
                     struct auditors *auditors)
{
    const int64_t began_ns = pl_clock_cpu_ns();
    struct page *p = calloc(1, sizeof(*p));
    PL_REQUIRE(p, NO_MEMORY);
    *p = (struct page){.vd = vd,
                       .c = c,
                       .job = job,
                       .note = pl_wr_heap(HEAD_NOTE_BYTES + 1),
                       .chains = job->all_keys,
                       .chained = pl_wr_heap(PAGE_BYTES + RECEIPT_BYTES),
                       .err = PL_OK};
    pl_err e = fill(p, job, auditors);
    charge(p, job, pl_clock_cpu_ns() - began_ns);
    for (size_t i = 0; i < p->n; i++) {
        pl_wr_free(&p->kept[i].payload);
        pl_wr_free(&p->kept[i].receipt);
    }
    pl_wr_free(&p->note);
    pl_wr_free(&p->chained);
    free(p);
    return e;
}

/* ---- the thread ---- */

static void run_job(struct vaultd *vd, struct pl_crypto *c, struct job *job,
                    struct auditors *auditors)
{
    pl_err e = PL_FAIL(NO_MEMORY);
    if (c)
        e = job->wants_values ? logged_values_answer(vd, c, job) : answer(vd, c, job, auditors);
    if (e != PL_OK)
        pl_event_error("key-log", NULL, e);
    jobs_done(vd, job, e);
}

static void *run(void *arg)
{
    struct vaultd *vd = arg;
    struct pl_crypto *c = NULL;
    struct auditors auditors PL_CLEANUP(auditors_free) = {0};
    storage_start(vd);
    for (struct job *job; job_queue_wait(&vd->history, &job);) {
        const bool ready = c || pl_crypto_new(&c) == PL_OK;
        if (job)
            run_job(vd, c, job, &auditors);
        if (ready)
            parts_step(vd, c);
        if (ready && storage_step(vd, c))
            job_queue_wake(&vd->history);
    }
    pl_crypto_free(c);
    return NULL;
}

pl_err history_start(struct vaultd *vd) { return job_queue_start(&vd->history, run, vd); }

/* ---- for workers ---- */

pl_err history_reserve(struct vaultd *vd)
{
    PL_REQUIRE(job_queue_reserve(&vd->history, HISTORY_QUEUE), AUDIT_QUEUE_FULL);
    return PL_OK;
}

void history_release(struct vaultd *vd)
{
    pthread_mutex_lock(&vd->history.mutex);
    vd->history.queued--;
    pthread_mutex_unlock(&vd->history.mutex);
}

pl_err history_queue(struct vaultd *vd, struct pl_conn *c, uint32_t stream, const struct pl_turn *t,
                     const struct pl_wait *on)
{
    struct job *job = job_new(c, stream, PL_NET_RESPONSE_MAX);
    PL_REQUIRE(job, NO_MEMORY);
    job->on = *on;
    job->from = pl_turn_history(t, job->handle);
    job->all_keys = pl_turn_auditor(t, job->auditor);
    job_queue_push(&vd->history, job);
    return PL_OK;
}

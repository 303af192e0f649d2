/* The history of a key: a thread reads the log, which may take a while, for one request at a time.
 * Each entry leaves with what proves it to anybody: its payload, its salt, and a receipt.
 * Between requests, the thread does the work of storage.c. */
#include "auditors.h"
#include "unlock.h"

#include "api/api.h"
#include "ledger/receipt.h"

#include <stdlib.h>
#include <string.h>

enum {
    ENTRIES = 64,                   /* as in api.def */
    PAGE_BYTES = PL_ENTRY_BODY_MAX, /* of payloads and receipts: any entry fits, the first always */
    RECEIPT_BYTES = 32768,          /* as in api.def */
    TEXT = 512,
    RULE = 64,
};
_Static_assert((PAGE_BYTES + RECEIPT_BYTES) / 3 * 4 + ENTRIES * 2560 < PL_NET_RESPONSE_MAX,
               "a page fits an answer, with what is said beside its payloads and receipts");

/* What an entry's strings and bytes are kept in, until the page is written. */
struct kept {
    struct pl_wr payload, receipt;
    char rule[RULE + 1], principals[TEXT + 1], approvers[TEXT + 1], back[TEXT + 1];
    char source[PL_SOURCE_TEXT];
};

struct page {
    struct vaultd *vd;
    struct pl_crypto *c;
    const struct job *job;
    const struct pl_auditable *keys; /* NULL: the job has one key */
    struct pl_store_view view;
    struct pl_head head; /* that is signed */
    struct pl_wr note;
    struct pl_proof proof; /* of the last entry that has a receipt; empty before the first */
    uint64_t proved;       /* that entry's index */
    struct pl_api_key_log_entry item[ENTRIES];
    struct kept kept[ENTRIES];
    size_t n, bytes;
    pl_err err;
};

/* ---- an entry ---- */

static const char *keep(char *out, size_t cap, struct pl_span s)
{
    struct pl_wr w = pl_wr_fixed(out, cap);
    pl_wr_bytes(&w, s);
    out[w.n] = 0;
    return out;
}

/* Proved by tiles that the host could write to, so it is checked before it leaves. */
static pl_err prove(struct page *p, struct pl_wr *out, uint64_t index, struct pl_span commitment)
{
    const struct pl_tiles tiles = pl_store_tiles(&p->view);
    struct pl_proof *proof = &p->proof;
    struct pl_hash leaf;
    PL_TRY(pl_leaf_hash(p->c, &leaf, commitment));
    PL_TRY(proof->n ? pl_prove_other_leaf(p->c, proof, &tiles, p->proved, index, p->head.size)
                    : pl_prove_leaf(p->c, proof, &tiles, index, p->head.size));
    p->proved = index;
    if (pl_check_leaf(p->c, proof, &p->head, index, &leaf) != PL_OK)
        return pl_store_tiles_wrong(&p->view);
    pl_receipt_write(out, index, proof, pl_wr_span(&p->note));
    return pl_wr_end(out);
}

static pl_err put_entry(struct page *p, const struct pl_epoch *epoch, const struct pl_entry *entry,
                        const struct pl_entry_said *said)
{
    struct pl_api_key_log_entry *m = &p->item[p->n];
    struct kept *k = &p->kept[p->n];
    uint8_t commitment[PL_SHA256_BYTES];
    k->payload = pl_wr_heap(2 + entry->body.n);
    k->receipt = pl_wr_heap(RECEIPT_BYTES);
    p->n++;
    *m = (struct pl_api_key_log_entry){
        .has_approvers = said->approvers.n > 0,
        .approvers = keep(k->approvers, TEXT, said->approvers),
        .has_counter_back = said->back.n > 0,
        .counter_back = keep(k->back, TEXT, said->back),
        .has_earliest = said->now.earliest_s > 0,
        .earliest = said->now.earliest_s,
        .has_error = said->error != NULL,
        .error = said->error,
        .index = entry->index,
        .kind = said->kind,
        .has_latest = (said->now.latest_s < INT64_MAX),
        .latest = said->now.latest_s,
        .op = said->op,
        .has_principals = said->principals.n > 0,
        .principals = keep(k->principals, TEXT, said->principals),
        .has_receipt = (entry->index < p->head.size),
        .has_rule = said->rule.n > 0,
        .rule = keep(k->rule, RULE, said->rule),
        .has_source = *said->source != 0,
        .source = keep(k->source, sizeof(k->source) - 1, pl_span_str(said->source)),
        .has_times = said->times > 0,
        .times = said->times,
        .has_version = said->version > 0,
        .version = said->version,
        .has_input_sha256 = said->has_input,
    };
    memcpy(m->input_sha256, said->input, sizeof(m->input_sha256));
    pl_wr_be16(&k->payload, (uint16_t)entry->kind);
    pl_wr_bytes(&k->payload, entry->body);
    PL_TRY(pl_entry_salt(p->c, m->salt, epoch, entry->index));
    PL_TRY(pl_entry_commitment(p->c, commitment, m->salt, entry));
    if (m->has_receipt)
        PL_TRY(prove(p, &k->receipt, entry->index, PL_ARR(commitment)));
    pl_wr_u8(&k->receipt, 0);
    m->payload = pl_wr_span(&k->payload);
    m->receipt = (const char *)k->receipt.p;
    p->bytes += k->payload.n + k->receipt.n;
    return pl_wr_end(&k->payload);
}

static bool each(void *ctx, const struct pl_epoch *epoch, const struct pl_entry *entry)
{
    struct page *p = ctx;
    struct pl_entry_said said;
    if (p->keys && entry->index >= p->job->on.size) /* later policies are not known yet */
        return false;
    if (entry->kind == PL_ENTRY_SECRET && !p->job->secrets)
        return true;
    if (p->keys ? !pl_auditable_about(&said, p->keys, entry)
                : !pl_entry_about(&said, entry, p->job->handle))
        return true;
    if (p->n == ENTRIES || p->bytes + entry->body.n > PAGE_BYTES)
        return false;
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
    p->head = said.head;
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
        PL_TRY(auditors_keys(&p->keys, auditors, vd, p->c, job));
    if (p->keys || !job->all_keys)
        PL_TRY(pl_store_read(vd->store, p->c, &from, each, p));
    PL_TRY(p->err);
    struct pl_vault_status s;
    pthread_mutex_lock(&vd->mutex);
    pl_vault_status(vd->vault, &s);
    pthread_mutex_unlock(&vd->mutex);
    const struct pl_api_key_log m = {.entries = {p->item, p->n},
                                     .has_next = from < job->on.size,
                                     .next = from,
                                     .has_put_away_before = job->from < s.archived.index,
                                     .put_away_before = s.archived.since_s};
    return pl_api_write_key_log(&job->body, &m);
}

static pl_err answer(struct vaultd *vd, struct pl_crypto *c, struct job *job,
                     struct auditors *auditors)
{
    struct page *p = calloc(1, sizeof(*p));
    PL_REQUIRE(p, NO_MEMORY);
    *p = (struct page){
        .vd = vd, .c = c, .job = job, .note = pl_wr_heap(HEAD_NOTE_BYTES), .err = PL_OK};
    pl_err e = fill(p, job, auditors);
    for (size_t i = 0; i < p->n; i++) {
        pl_wr_free(&p->kept[i].payload);
        pl_wr_free(&p->kept[i].receipt);
    }
    pl_wr_free(&p->note);
    free(p);
    return e;
}

/* ---- the thread ---- */

static void run_job(struct vaultd *vd, struct pl_crypto *c, struct job *job,
                    struct auditors *auditors)
{
    const int64_t began_ns = pl_clock_cpu_ns();
    const pl_err e = c ? answer(vd, c, job, auditors) : PL_FAIL(NO_MEMORY);
    job->work = (unsigned)((pl_clock_cpu_ns() - began_ns) / PL_WORK_NS);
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
    job->secrets = pl_features_have(pl_turn_features(t), PL_FEATURE_SECRET_LOG);
    job_queue_push(&vd->history, job);
    return PL_OK;
}

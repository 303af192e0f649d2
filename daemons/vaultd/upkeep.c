/* What is done now and then, by the main thread: lapses, the time for a snapshot, metrics. */
#include "daemons/common/expiry.h"
#include "floor.h"
#include "unlock.h"
#include "vault/records/guarded.h"

#include <string.h>

enum { LAPSE_STEPS = 1024 }; /* each a short hold of the mutex */

static void lapse(struct vaultd *vd)
{
    /* Witnesses cosign only under the same roster, so a vault that was away has learnt by then
     * which restored copies were confirmed. */
    const bool knows_roster = witnesses_cosigned(vd) > 0 && !witnesses_away(vd);
    bool more = true;
    for (int i = 0; i < LAPSE_STEPS && more; i++) {
        pthread_mutex_lock(&vd->mutex);
        pl_err e = pl_vault_lapse(vd->vault, &vd->log, vaultd_now(vd), &more);
        if (e == PL_OK && knows_roster)
            e = pl_restore_lapse(vd->vault, &vd->log, vaultd_now(vd));
        pthread_mutex_unlock(&vd->mutex);
        if (e != PL_OK) {
            if (pl_err_class(e) != PL_C_AGAIN && pl_err_class(e) != PL_C_LOCKED)
                pl_event_error("lapse", NULL, e);
            return;
        }
    }
}

static void refusals(struct vaultd *vd)
{
    pthread_mutex_lock(&vd->mutex);
    pl_vault_refusals(vd->vault, &vd->log, vaultd_now(vd));
    pthread_mutex_unlock(&vd->mutex);
    vd->refusals_at_ms = pl_clock_mono_ms() + REFUSALS_MS;
}

enum { SNAPSHOT_BYTES = 16 << 20 };

struct snapshot_job {
    struct vaultd *vd;
    struct pl_frozen *state;
    struct pl_store_mark mark;
    uint64_t bytes; /* written so far, and afterwards of the last snapshot */
};
static struct snapshot_job job; /* one at a time: that of snapshot_thread */

/* What the steps take may be ahead of the disk: the end is given when the disk has it too. */
static pl_err pull(void *ctx, uint8_t *out, size_t cap, size_t *out_n)
{
    struct vaultd *vd = ctx;
    size_t n = 0;
    for (*out_n = 0;; *out_n += n) {
        PL_TRY(pl_frozen_read(job.state, out + *out_n, cap - *out_n, &n));
        if (*out_n + n == cap)
            break;
        pthread_mutex_lock(&vd->mutex);
        bool more = pl_frozen_step(job.state, vd->vault);
        pthread_mutex_unlock(&vd->mutex);
        if (!more)
            PL_TRY(pl_store_wait(vd->store, pl_frozen_until(job.state)));
        if (!more)
            break;
    }
    *out_n += n;
    job.bytes += *out_n;
    return PL_OK;
}

static void *write_snapshot(void *arg)
{
    struct vaultd *vd = arg;
    const int64_t began_ms = pl_clock_mono_ms();
    job.bytes = 0;
    pl_err e = pl_store_snapshot(vd->store, &job.mark, pull, vd);
    pthread_mutex_lock(&vd->mutex);
    if (e == PL_OK)
        e = pl_vault_snapshot(vd->vault, &vd->log, job.mark.index, vaultd_now(vd));
    pthread_mutex_unlock(&vd->mutex);
    if (e == PL_OK)
        pl_event(PL_LOG_INFO, "snapshot", "entries", pl_num(job.mark.index), "ms",
                 pl_num((uint64_t)(pl_clock_mono_ms() - began_ms)), NULL);
    else
        pl_event_error("snapshot", NULL, e);
    pthread_mutex_lock(&vd->mutex);
    pl_frozen_free(job.state);
    pthread_mutex_unlock(&vd->mutex);
    sem_post(&vd->files);
    atomic_store(&vd->storage.snapshot_taken, true);
    job_queue_wake(&vd->history);
    return NULL;
}

/* The larger the state, the more rarely: else a busy vault with many keys does little else. But one
 * a day, when there is enough for one: parts of the log are put away only after it. */
static bool snapshot_due(struct vaultd *vd)
{
    const uint64_t every = vd->opt.snapshot_every, durable = pl_store_durable(vd->store);
    struct pl_vault_status s;
    if (pl_store_since(vd->store) < every) /* the last attempt, which may have failed */
        return false;
    pthread_mutex_lock(&vd->mutex);
    pl_vault_status(vd->vault, &s);
    pthread_mutex_unlock(&vd->mutex);
    const uint64_t by_count = s.keys / SNAPSHOT_KEYS + s.remembered / SNAPSHOT_REMEMBERED;
    const uint64_t by_size = job.bytes / SNAPSHOT_BYTES; /* records can outweigh the keys */
    return durable >= s.snapshot + every * (1 + (by_size > by_count ? by_size : by_count)) ||
           pl_clock_mono_ms() >= vd->snapshot_at_ms;
}

/* Not of a locked vault: its state may hold deletions that its log never will. */
static void snapshot(struct vaultd *vd)
{
    if (vd->snapshot_runs)
        vd->snapshot_runs = pthread_tryjoin_np(vd->snapshot_thread, NULL) != 0;
    if (vd->snapshot_runs || pl_store_state(vd->store) == PL_STORE_LOCKED || !snapshot_due(vd) ||
        sem_trywait(&vd->files) != 0)
        return;
    vd->snapshot_at_ms = pl_clock_mono_ms() + SNAPSHOT_MS;
    pthread_mutex_lock(&vd->mutex);
    pl_err e = pl_vault_freeze(vd->vault, &job.state);
    if (e == PL_OK)
        pl_store_mark(vd->store, &job.mark);
    pthread_mutex_unlock(&vd->mutex);
    if (e != PL_OK) {
        pl_event_error("snapshot", "not enough memory for a copy of the state", e);
        sem_post(&vd->files);
        return;
    }
    vd->snapshot_runs = pthread_create(&vd->snapshot_thread, NULL, write_snapshot, vd) == 0;
    if (vd->snapshot_runs)
        return;
    pthread_mutex_lock(&vd->mutex);
    pl_frozen_free(job.state);
    pthread_mutex_unlock(&vd->mutex);
    sem_post(&vd->files);
}

/* Once for each time, with the place: a person must know. */
static void tell_locked(struct vaultd *vd)
{
    if (!vd->store) /* the start failed before there was one */
        return;
    struct pl_store_place place = {0};
    const pl_err e = pl_store_error(vd->store, &place);
    if (vd->locked_told == (e != PL_OK))
        return;
    vd->locked_told = e != PL_OK;
    if (e == PL_OK)
        pl_event(PL_LOG_INFO, "log-resumed", NULL);
    else
        pl_event_error("log-locked", place.os_error ? strerrordesc_np(place.os_error) : place.file,
                       e);
}

/* Only a start finishes a generation that a full disk has interrupted. A vault that cannot open its
 * own seal is left to its operator, since its peers may be about to restart too. */
static bool can_restart(struct vaultd *vd)
{
    enum { ROOM_BYTES = 256 << 20 };
    struct pl_disk_space disk;
    return vd->store && vd->opened == PL_API_UNLOCK_SEAL && pl_store_awaits_restart(vd->store) &&
           pl_disk_space(&disk, vd->opt.dir) && disk.free_bytes >= ROOM_BYTES;
}

/* A locked log has no new heads. */
static void heads(struct vaultd *vd)
{
    pl_err e = heads_renew(vd);
    if (e != PL_OK)
        pl_event_error("log-head", NULL, e);
}

void upkeep(struct vaultd *vd)
{
    tell_locked(vd);
    vd->again |= can_restart(vd);
    evidence_follow(vd, vd->crypto);
    if (!vd->open)
        return;
    heads(vd);
    if (!vd->config)
        return;
    backup_upkeep(vd);
    snapshot(vd);
    job_queue_wake(&vd->history);
    if (pl_clock_mono_ms() >= vd->refusals_at_ms)
        refusals(vd);
    if (pl_clock_mono_ms() < vd->lapse_at_ms)
        return;
    lapse(vd);
    vd->lapse_at_ms = pl_clock_mono_ms() + LAPSE_MS;
}

void upkeep_end(struct vaultd *vd)
{
    if (vd->config && vd->store)
        refusals(vd);
    if (vd->snapshot_runs)
        pthread_join(vd->snapshot_thread, NULL);
    tell_locked(vd);
}

static uint64_t reseal_age(const struct vaultd *vd)
{
    int64_t now_s = vaultd_clock_s(), made_s = vd->sealed_s;
    return now_s > made_s ? (uint64_t)(now_s - made_s) : 0;
}

void vaultd_metrics(void *arg, struct pl_wr *w)
{
    struct vaultd *vd = arg;
    struct pl_vault_status s;
    struct pl_server_stats n;
    pthread_mutex_lock(&vd->mutex);
    pl_vault_status(vd->vault, &s);
    const struct pl_allowance secrets = pl_guarded_used(vd->vault);
    pthread_mutex_unlock(&vd->mutex);
    pl_server_stats(vd->server, &n);
    const enum pl_api_lock_cause cause = health_lock_cause(vd);
    const bool disk_fails = cause == PL_API_LOCK_DISK_FULL || cause == PL_API_LOCK_DISK_ERROR;
    const struct {
        const char *name, *kind, *help;
        uint64_t v;
    } rows[] = {
        {"pleiad_keys", "gauge", "keys in any state", s.keys},
        {"pleiad_keys_prepared", "gauge", "keys created but not activated", s.prepared},
        {"pleiad_keys_deleted", "gauge", "keys that are deleted and not yet destroyed", s.deleted},
        {"pleiad_secret_records", "gauge", "records of KV secrets", secrets.records},
        {"pleiad_secret_records_limit", "gauge", "allowed records of KV secrets", PL_LIMIT_SECRETS},
        {"pleiad_secret_bytes", "gauge", "bytes of KV secrets", secrets.bytes},
        {"pleiad_secret_bytes_limit", "gauge", "allowed bytes of KV secrets",
         PL_LIMIT_SECRETS_BYTES},
        {"pleiad_log_entries", "counter", "durable log entries", pl_store_durable(vd->store)},
        {"pleiad_witnessed_entries", "gauge", "log entries that a quorum of witnesses cosigned",
         atomic_load(&vd->witnesses.size)},
        {"pleiad_witnesses", "gauge", "witnesses of this vault",
         vd->config ? vd->config->quorum.n : 0},
        {"pleiad_witnesses_failing", "gauge", "witnesses that did not cosign when last asked",
         atomic_load(&vd->witnesses.failing)},
        {"pleiad_witness_quorum_missing", "gauge", "1 while too few witnesses cosign",
         !disk_fails && (witnesses_away(vd) || witnesses_cosigned(vd) == 0)},
        {"pleiad_locked", "gauge", "1 when the log cannot be written", disk_fails},
        {"pleiad_clock_timestamp_seconds", "gauge", "the host's clock", (uint64_t)vaultd_clock_s()},
        {"pleiad_floor_timestamp_seconds", "gauge", "statements that expire by then are refused",
         (uint64_t)reported_floor_s(s.floor_s, vaultd_clock_s())},
        {"pleiad_log_damaged", "gauge", "1 when the last scrub found a damaged log file",
         atomic_load(&vd->storage.damaged)},
        {"pleiad_log_packed_total", "counter", "log segments packed",
         atomic_load(&vd->storage.packed)},
        {"pleiad_reseal_age_seconds", "gauge", "time since the log and snapshot keys were rotated",
         reseal_age(vd)},
        {"pleiad_epoch", "counter", "starts of this vault", vd->epoch},
        {"pleiad_turns_total", "counter", "requests on keys", s.turns},
        {"pleiad_refused_total", "counter", "requests refused", s.refused},
        {"pleiad_strangers_total", "counter", "requests refused to callers who are not principals",
         s.strangers},
        {"pleiad_sessions_total", "counter", "sessions bound", atomic_load(&vd->sessions)},
        {"pleiad_session_refusals_total", "counter", "sessions refused",
         atomic_load(&vd->session_refusals)},
        {"pleiad_answers_late_total", "counter", "answers whose entry was not durable in time",
         atomic_load(&vd->parked_late)},
        {"pleiad_connections", "gauge", "open connections", n.connections},
        {"pleiad_handshakes_total", "counter", "TLS handshakes that succeeded", n.handshakes},
        {"pleiad_handshake_failures_total", "counter", "TLS handshakes that failed",
         n.handshake_failures},
        {"pleiad_limited_total", "counter", "requests refused by a limit", n.limited},
        {"pleiad_paced_total", "counter", "times that a connection waited for a rate limit",
         n.paced},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++)
        pl_metric(w, rows[i].name, rows[i].kind, rows[i].help, rows[i].v);
    parts_metrics(vd, w);
    pl_metric_disk(w, vd->opt.dir);
    pl_metric_memory(w);
    pl_metric_collateral(w, pl_trust_dates(&vd->trust, vd->opt.collateral));
    pl_metric_callers(w);
}

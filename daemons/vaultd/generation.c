/* When this vault begins a generation, and in which order. */
#include "generation.h"
#include "platform/store/generation.h"

#include <string.h>

/* A forged log can hold any configuration, with its own roots of trust. */
static bool accepts_configs(const struct vaultd *vd, const struct pl_roster *roster)
{
    return vd->config->authority.is_team && pl_roster_accepts_config(roster, vd->config->root) &&
           (!vd->next || pl_roster_accepts_config(roster, vd->next->root));
}

static bool fits(const struct pl_vault_root *root, const struct pl_roster *roster)
{
    return pl_roster_has_annex(roster) && root->generation.number &&
           (root->generation.flags & PL_GENERATION_OWN) &&
           memcmp(root->roster_basis, roster->basis, sizeof(roster->basis)) == 0;
}

/* A vault that was down may have a configuration that the roster no longer accepts. It needs a
 * generation to reach the present one, but receives and deals no secrets until it has another. */
static bool is_due(const struct vaultd *vd, const struct pl_roster *roster)
{
    if (!vd->config || !pl_roster_has_annex(roster))
        return false;
    return !fits(vd->root, roster) ||
           (!(vd->root->generation.flags & PL_GENERATION_ACCEPTED) && accepts_configs(vd, roster));
}

pl_err generation_load(struct vaultd *vd)
{
    const struct pl_chain *chain = pl_vault_rosters(vd->vault);
    const bool has_one = fits(vd->root, pl_chain_head(chain));
    vd->keys->lineage = vd->lineage;
    return has_one ? pl_lineage_follow(vd->lineage, vd->crypto, vd->root, chain) : PL_OK;
}

static pl_err reserve(struct generation_job *job)
{
    struct vaultd *vd = job->vd;
    PL_TRY(pl_locked_map(&job->seal_key, PL_TEE_SEAL_KEY_BYTES));
    PL_TRY(vaultd_seal_key(vd, job->seal_key.base));
    parts_hold_files(vd);
    pl_store_pause_readers(vd->store);
    job->due = true;
    return PL_OK;
}

pl_err generation_prepare(struct generation_job *job, const struct pl_roster *roster)
{
    struct vaultd *vd = job->vd;
    bool is_new;
    pthread_mutex_lock(&vd->roster_mutex);
    if (!is_due(vd, roster))
        return PL_OK;
    pthread_mutex_lock(&vd->mutex);
    const pl_err follows = pl_chain_check(&is_new, pl_vault_rosters(vd->vault), roster);
    pthread_mutex_unlock(&vd->mutex);
    PL_TRY(follows);
    PL_REQUIRE(pl_store_state(vd->store) == PL_STORE_RUNNING, LOG_LOCKED);
    /* A vault that cannot verify evidence would lose its witnesses and its parts. */
    const pl_err e = parts_find_machine(vd, job->c, job->machine);
    job->has_machine = e == PL_OK;
    if (e != PL_OK && (vd->config->vaults || parts_exist(vd)))
        return e;
    return reserve(job);
}

/* The mutex is held throughout, so the state does not change between the steps. */
static pl_err pull(void *ctx, uint8_t *out, size_t cap, size_t *out_n)
{
    const struct generation_job *job = ctx;
    size_t n;
    *out_n = 0;
    do {
        PL_TRY(pl_frozen_read(job->state, out + *out_n, cap - *out_n, &n));
        *out_n += n;
    } while (*out_n < cap && pl_frozen_step(job->state, job->vd->vault));
    return PL_OK;
}

static pl_err on_sealed(void *ctx)
{
    const struct generation_job *job = ctx;
    struct vaultd *vd = job->vd;
    vd->sealed_s = vd->root->log[0].made_s;
    PL_TRY(pl_lineage_follow(vd->lineage, job->c, vd->root, pl_vault_rosters(vd->vault)));
    return parts_begin_generation(vd, job->c, job->has_machine ? job->machine : NULL);
}

static pl_err begin(struct generation_job *job)
{
    struct vaultd *vd = job->vd;
    const struct pl_roster *roster = pl_chain_head(pl_vault_rosters(vd->vault));
    const struct pl_store_generation how = {
        .root = vd->root,
        .seal_key = job->seal_key.base,
        .sealer = vd->sealer,
        .flags = PL_GENERATION_OWN | (accepts_configs(vd, roster) ? PL_GENERATION_ACCEPTED : 0),
        .roster_serial = roster->m.serial,
        .roster_basis = roster->basis,
        .now_s = vaultd_clock_s(),
        .pull = pull,
        .sealed = on_sealed,
        .ctx = job};
    /* An empty frame has room for the entries that follow. */
    PL_TRY(pl_store_wait(vd->store, pl_store_appended(vd->store)));
    /* The vaults that were there first may have been updated, unless all are new. */
    if (!vd->root->generation.number &&
        !(vd->initialised && pl_span_zero(PL_ARR(vd->config->replaces))))
        PL_TRY(lines_admit_present(vd));
    PL_TRY(pl_vault_end_generation(vd->vault, &vd->log, vaultd_now(vd)));
    PL_TRY(pl_vault_freeze(vd->vault, &job->state));
    PL_TRY(pl_store_begin_generation(vd->store, &how));
    return pl_vault_snapshot(vd->vault, &vd->log, vd->root->generation.index, vaultd_now(vd));
}

pl_err generation_begin(struct generation_job *job)
{
    const int64_t began_ms = pl_clock_mono_ms();
    if (!job->due)
        return PL_OK;
    const pl_err e = begin(job);
    pl_frozen_free(job->state);
    if (e != PL_OK) {
        pl_store_lock(job->vd->store, e);
        pl_event_error("generation", "restart the vault once the cause is removed", e);
        return e;
    }
    pl_event(PL_LOG_INFO, "generation", "number", pl_num(job->vd->root->generation.number), "ms",
             pl_num((uint64_t)(pl_clock_mono_ms() - began_ms)), NULL);
    return PL_OK;
}

void generation_end(struct generation_job *job)
{
    struct vaultd *vd = job->vd;
    pl_locked_unmap(&job->seal_key);
    if (job->due) {
        pl_store_resume_readers(vd->store);
        sem_post(&vd->files);
        evidence_follow(vd, job->c);
    }
    pthread_mutex_unlock(&vd->roster_mutex);
    lines_wake(vd);
}

pl_err generation_start(struct vaultd *vd)
{
    if (!is_due(vd, pl_chain_head(pl_vault_rosters(vd->vault))))
        return parts_complete(vd);
    struct generation_job job PL_CLEANUP(generation_end) = {.vd = vd, .c = vd->crypto};
    pthread_mutex_lock(&vd->roster_mutex);
    job.has_machine = parts_find_machine(vd, vd->crypto, job.machine) == PL_OK;
    if (!job.has_machine && vd->opened != PL_API_UNLOCK_SEAL) {
        /* The holders have just compared that with this machine's evidence. */
        memcpy(job.machine, vd->parts.now.m.machine, sizeof(job.machine));
        job.has_machine = true;
    }
    const pl_err e = reserve(&job);
    if (e != PL_OK)
        pl_event_error("generation", pl_failure_detail(e), e);
    PL_TRY(e);
    return generation_begin(&job);
}

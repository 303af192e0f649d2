/* What a vault tells its own people about its host and its peers, so that they need not guess. */
#include "vaultd.h"

#include "api/api.h"
#include "floor.h"

#include <string.h>

enum { MIB = 1 << 20 };

bool health_is_shown(struct vaultd *vd, const struct pl_peer *peer)
{
    if (!peer->has_key)
        return false;
    pthread_mutex_lock(&vd->mutex);
    struct pl_roster *roster = pl_vault_roster(vd->vault);
    const bool is_member = pl_roster_by_key(roster, peer->spki_sha256) != NULL;
    pl_roster_put(roster);
    pthread_mutex_unlock(&vd->mutex);
    return is_member || (vd->config && pl_config_lists(vd->config, peer->spki_sha256));
}

/* A disk that does not take the tree's files leaves the vault without proofs for its witnesses. It
 * then loses their quorum, although they are all there. */
enum pl_api_lock_cause health_lock_cause(struct vaultd *vd)
{
    struct pl_store_place place;
    struct pl_disk_space disk;
    if (pl_store_state(vd->store) == PL_STORE_LOCKED)
        return pl_err_code(pl_store_error(vd->store, &place)) == PL_E_STORE_FULL
                   ? PL_API_LOCK_DISK_FULL
                   : PL_API_LOCK_DISK_ERROR;
    if (vd->open && !witnesses_away(vd))
        return 0;
    if (atomic_load(&vd->witnesses.tree_behind))
        return pl_disk_space(&disk, vd->opt.dir) && disk.free_bytes < MIB ? PL_API_LOCK_DISK_FULL
                                                                          : PL_API_LOCK_DISK_ERROR;
    return vd->open ? PL_API_LOCK_WITNESSES : PL_API_LOCK_STARTING;
}

/* The exact figure would show when the log grows. */
static uint64_t rounded_mib(uint64_t bytes)
{
    const uint64_t mib = bytes / MIB;
    return mib ? UINT64_C(1) << (63 - __builtin_clzll(mib)) : 0;
}

static size_t list_silent(struct pl_api_silent_peer *out, const struct witnesses *ws)
{
    size_t n = 0;
    for (const struct peer_contact *p = ws->peer; p < ws->peer + PL_WITNESSES_MAX; p++) {
        if (!atomic_load(&p->silent))
            continue;
        out[n].seconds = atomic_load(&p->silent_s);
        memcpy(out[n++].vault_id, p->vault_id, sizeof(p->vault_id));
    }
    return n;
}

void health_read(struct health *out, struct vaultd *vd, const struct pl_vault_status *s,
                 enum pl_api_lock_cause cause)
{
    struct pl_disk_space disk = {0};
    const bool has_disk = pl_disk_space(&disk, vd->opt.dir);
    const int64_t clock_s = vaultd_clock_s();
    const int64_t floor_s = reported_floor_s(s->floor_s, clock_s);
    out->m = (struct pl_api_health){
        .has_cause = cause != 0,
        .cause = cause,
        .has_clock = clock_s > 0,
        .clock = clock_s,
        .has_floor = floor_s > 0,
        .floor = floor_s,
        .has_free_mib = has_disk,
        .free_mib = rounded_mib(disk.free_bytes),
        .restarting = vd->next != NULL || atomic_load(&vd->delivered),
        .silent = {out->silent, list_silent(out->silent, &vd->witnesses)},
    };
}

/* SIGHUP for a system service: restart only for a configuration that the next start will accept. */
#include "vaultd.h"

#include <string.h>

static pl_err check_successor(struct vaultd *vd, const struct pl_config *cfg)
{
    bool is_new;
    if (survivor_is_listed(vd, cfg))
        return survivor_check(vd, vd->crypto, cfg);
    pthread_mutex_lock(&vd->mutex);
    const pl_err e = pl_vault_may_adopt(&is_new, vd->vault, vd->crypto, cfg);
    pthread_mutex_unlock(&vd->mutex);
    return e;
}

void vaultd_reload(struct vaultd *vd)
{
    char pointer[PL_JSON_POINTER_MAX] = "";
    struct pl_config *cfg = NULL;
    if (!vd->opt.system || !vd->opt.config || pl_service_absent(vd->opt.config))
        return;
    pl_err e = vaultd_read_config(vd, &cfg, pointer);
    const bool other = e == PL_OK && memcmp(cfg->root, vd->config_root, sizeof(cfg->root)) != 0 &&
                       (!vd->next || survivor_is_listed(vd, cfg));
    if (other)
        e = check_successor(vd, cfg);
    pl_config_put(cfg);
    if (e != PL_OK)
        pl_event_error("configuration", vd->opt.config, e);
    else if (other)
        vd->again = true;
}

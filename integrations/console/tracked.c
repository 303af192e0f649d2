/* The disks and secrets whose descriptors a team tracks. They have no name in the folder, so routes
 * call one `tracked-HANDLE`, after its first copy. As the commands do, the console keeps its
 * descriptor in the folder as disks/HANDLE.key. */
#include "integrations/console/vaults.h"
#include "private/cleanup.h"
#include "private/inventory.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define PREFIX "tracked-"

enum { REQUEST_MS = 2000, HANDLE_DIGITS = 32 };

bool tracked_is_name(const struct console *c, const char *name)
{
    return c->roster && strncmp(name, PREFIX, strlen(PREFIX)) == 0 &&
           strlen(name) == strlen(PREFIX) + HANDLE_DIGITS;
}

static pl_err path_of(char out[static PL_HSM_PATH_SIZE], const struct console *c, const char *name)
{
    const int n = snprintf(out, PL_HSM_PATH_SIZE, "%s/disks/%s.key", c->config->hsm.folder,
                           name + strlen(PREFIX));
    PL_REQUIRE(n > 0 && n < PL_HSM_PATH_SIZE, FILE_KIND);
    return PL_OK;
}

static pl_err keep(const struct console *c, const char *name, struct pl_span descriptor)
{
    struct pl_wr old PL_CLEANUP(pl_wr_free) = pl_wr_heap(descriptor.n);
    char path[PL_HSM_PATH_SIZE];
    (void)snprintf(path, sizeof(path), "%s/disks", c->config->hsm.folder);
    if (mkdir(path, 0700) != 0 && errno != EEXIST)
        return pl_hsm_explain(pl_file_err(errno), "%s", path);
    PL_TRY(path_of(path, c, name));
    if (pl_file_read(&old, path, descriptor.n) == PL_OK && pl_span_eq(pl_wr_span(&old), descriptor))
        return PL_OK;
    return pl_hsm_explain(pl_file_write(path, descriptor, 0600, PL_FILE_REPLACE), "%s", path);
}

pl_err tracked_list(json_t *labels, const struct console *c, struct pl_hsm *hsm)
{
    struct pl_health *inventory PL_CLEANUP(pl_health_cleanup) = NULL;
    const struct pl_key_health *item;
    char name[sizeof(PREFIX) + HANDLE_DIGITS] = PREFIX;
    if (!c->roster)
        return PL_OK;
    PL_TRY(pl_inventory_of_keys(&inventory, hsm, REQUEST_MS));
    for (size_t i = 0; (item = pl_health_key(inventory, i)); i++) {
        if (!item->descriptor.n || !item->holders || item->former)
            continue;
        pl_hex(name + strlen(PREFIX), PL_ARR(pl_health_holder(item, 0)->handle));
        PL_TRY(keep(c, name, pl_span(item->descriptor.p, item->descriptor.n)));
        json_object_set_new(labels, name, json_string(item->name));
    }
    return PL_OK;
}

json_t *tracked_name_of(const struct console *c, struct pl_hsm *hsm,
                        const struct pl_approval *request)
{
    json_auto_t *labels = json_object();
    const struct pl_approval_target *target;
    char name[sizeof(PREFIX) + HANDLE_DIGITS] = PREFIX;
    if (tracked_list(labels, c, hsm) != PL_OK)
        return NULL;
    for (size_t i = 0; (target = pl_approval_target_at(request, i)); i++) {
        pl_hex(name + strlen(PREFIX), PL_ARR(target->handle));
        if (json_object_get(labels, name))
            return json_string(name);
    }
    return NULL;
}

pl_err tracked_find(char out_path[static PL_HSM_PATH_SIZE], struct key *key, const char *name)
{
    json_auto_t *labels = json_object();
    PL_TRY(path_of(out_path, key->console, name));
    if (!key->lock && access(out_path, F_OK) == 0)
        return PL_OK;
    PL_TRY(tracked_list(labels, key->console, key->handle->hsm));
    key->label = json_incref(json_object_get(labels, name));
    PL_REQUIRE(key->label, NAME_UNKNOWN);
    return PL_OK;
}

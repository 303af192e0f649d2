#include "tools/audit/copies.h"
#include "private/deletions.h"
#include "tools/audit_key.h"
#include "tools/cli/retired.h"
#include "tools/cli/keys.h"

#include <stdlib.h>
#include <string.h>

void audit_copies_free(struct audit_copies *all)
{
    for (size_t i = 0; i < all->n; i++)
        free(all->copy[i].name);
    free(all->copy);
    *all = (struct audit_copies){0};
}

static struct audit_copy copy_at(const uint8_t *vault_id, const uint8_t *handle,
                                 const uint8_t *signer_sha256)
{
    struct audit_copy copy = {0};
    memcpy(copy.vault_id, vault_id, sizeof(copy.vault_id));
    memcpy(copy.handle, handle, sizeof(copy.handle));
    memcpy(copy.signer_sha256, signer_sha256, sizeof(copy.signer_sha256));
    return copy;
}

pl_err audit_copies_add(struct audit_copies *all, const char *name,
                        const struct pl_descriptor_info *key)
{
    for (const struct pl_descriptor_place *v = key->vault; v < key->vault + key->vaults; v++) {
        struct audit_copy *more = audit_grow(all->copy, all->n, sizeof(*more));
        PL_REQUIRE(more, NO_MEMORY);
        all->copy = more;
        struct audit_copy *added = &more[all->n];
        *added = copy_at(v->place.vault_id, v->handle, v->signer_sha256);
        added->serial = all->n++;
        added->k = key->k;
        added->vaults = (unsigned)key->vaults;
        added->name = strdup(name);
        PL_REQUIRE(added->name, NO_MEMORY);
    }
    return PL_OK;
}

/* An unusable descriptor leaves its copies unnamed. `required` is the name in it, or NULL. */
static pl_err add_described(struct audit_copies *all, struct pl_hsm *hsm, const char *name,
                            struct pl_span descriptor, const char *required)
{
    struct pl_admin *admin;
    if (pl_admin_load(&admin, hsm, descriptor.p, descriptor.n, required) != PL_OK)
        return PL_OK;
    const pl_err e = audit_copies_add(all, name, pl_admin_key(admin));
    pl_admin_close(admin);
    return e;
}

/* The name may belong to another key by now. */
static pl_err add_former(struct audit_copies *all, struct pl_hsm *hsm,
                         const struct tool_retired_file *file)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    char name[AUDIT_WORDS];
    (void)snprintf(name, sizeof(name), "%s@former", TOOL_KEY_SHOWN(file->key));
    return tool_read(&text, file->path, TOOL_FILE_MAX) == PL_OK
               ? add_described(all, hsm, name, pl_wr_span(&text), file->key)
               : PL_OK;
}

static pl_err add_deleted(struct audit_copies *all, struct pl_hsm *hsm,
                          const struct pl_health *inventory)
{
    char name[PL_DELETED_NAME_SIZE];
    const void *cursor = NULL;
    for (struct pl_bytes d; (d = pl_inventory_next_deleted(name, inventory, &cursor)).n;)
        PL_TRY(add_described(all, hsm, name, tool_span(d), NULL));
    return PL_OK;
}

static int by_place(const void *a, const void *b)
{
    const struct audit_copy *x = a, *y = b;
    int order = memcmp(x->handle, y->handle, sizeof(x->handle));
    order = order ? order : memcmp(x->vault_id, y->vault_id, sizeof(x->vault_id));
    return order ? order : memcmp(x->signer_sha256, y->signer_sha256, sizeof(x->signer_sha256));
}

static int by_place_and_serial(const void *a, const void *b)
{
    const struct audit_copy *x = a, *y = b;
    const int order = by_place(a, b);
    return order ? order : (x->serial > y->serial) - (x->serial < y->serial);
}

void audit_copies_sort(struct audit_copies *all)
{
    if (all->n)
        qsort(all->copy, all->n, sizeof(*all->copy), by_place_and_serial);
}

pl_err audit_copies_finish(struct audit_copies *all, const struct tool *t, struct pl_hsm *hsm,
                           const struct pl_health *inventory)
{
    struct tool_retired kept PL_CLEANUP(tool_retired_free) = {0};
    PL_TRY(tool_set_aside_list(&kept, t));
    for (size_t i = 0; i < kept.n; i++)
        PL_TRY(add_former(all, hsm, &kept.file[i]));
    PL_TRY(inventory ? add_deleted(all, hsm, inventory) : PL_OK);
    audit_copies_sort(all);
    return PL_OK;
}

static struct audit_copy *find(const struct audit_copies *all, struct audit_copy wanted)
{
    struct audit_copy *found =
        all->n ? bsearch(&wanted, all->copy, all->n, sizeof(wanted), by_place) : NULL;
    while (found && found > all->copy && by_place(found - 1, found) == 0)
        found--;
    return found;
}

const struct audit_copy *audit_copies_match(struct audit_copies *all,
                                            const uint8_t vault_id[static PL_ID_BYTES],
                                            const struct pl_audit_entry *entry)
{
    struct audit_copy *found = find(all, copy_at(vault_id, entry->handle, entry->signer_sha256));
    if (found)
        found->shown = true;
    return found;
}

static int by_handle(const void *handle, const void *element)
{
    const struct audit_copy *copy = element;
    return memcmp(handle, copy->handle, sizeof(copy->handle));
}

const struct audit_copy *audit_copies_with_handle(const struct audit_copies *all,
                                                  const uint8_t *handle)
{
    return all->n ? bsearch(handle, all->copy, all->n, sizeof(*all->copy), by_handle) : NULL;
}

bool audit_copies_shown(const struct audit_copies *all, const struct pl_descriptor_place *copy)
{
    const struct audit_copy *found =
        find(all, copy_at(copy->place.vault_id, copy->handle, copy->signer_sha256));
    return found && found->shown;
}

/* The names of the copies in a vault's whole log, and where copies have come from. */
#include "client/history/history.h"
#include "private/deletions.h"

#include <stdio.h>
#include <string.h>

void pl_history_copies_free(struct pl_history_copies *all)
{
    for (size_t i = 0; i < all->n; i++)
        free(all->copy[i].name);
    free(all->copy);
    *all = (struct pl_history_copies){0};
}

static struct pl_history_copy copy_at(const uint8_t *vault_id, const uint8_t *handle,
                                      const uint8_t *signer_sha256)
{
    struct pl_history_copy copy = {0};
    memcpy(copy.vault_id, vault_id, sizeof(copy.vault_id));
    memcpy(copy.handle, handle, sizeof(copy.handle));
    memcpy(copy.signer_sha256, signer_sha256, sizeof(copy.signer_sha256));
    return copy;
}

pl_err pl_history_copies_add(struct pl_history_copies *all, const char *name,
                             const struct pl_descriptor_info *key)
{
    for (const struct pl_descriptor_place *v = key->vault; v < key->vault + key->vaults; v++) {
        struct pl_history_copy *more = pl_array_grow(all->copy, all->n, sizeof(*more));
        PL_REQUIRE(more, NO_MEMORY);
        all->copy = more;
        struct pl_history_copy *added = &more[all->n];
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
static pl_err add_described(struct pl_history_copies *all, struct pl_hsm *hsm, const char *name,
                            struct pl_span descriptor, const char *required)
{
    struct pl_admin *admin PL_CLEANUP(pl_admin_cleanup) = NULL;
    if (pl_admin_load(&admin, hsm, descriptor.p, descriptor.n, required) != PL_OK)
        return PL_OK;
    return pl_history_copies_add(all, name, pl_admin_key(admin));
}

/* The name may belong to another key by now. */
static pl_err add_former(struct pl_history_copies *all, struct pl_hsm *hsm,
                         const struct pl_history_file *file)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    char name[PL_HISTORY_NAME_SIZE];
    (void)snprintf(name, sizeof(name), "%s@former", PL_HISTORY_SHOWN(file->key));
    return pl_input_read(&text, file->path, PL_HISTORY_DESCRIPTOR_MAX) == PL_OK
               ? add_described(all, hsm, name, pl_wr_span(&text), file->key)
               : PL_OK;
}

static pl_err add_deleted(struct pl_history_copies *all, struct pl_hsm *hsm,
                          const struct pl_health *inventory)
{
    char name[PL_DELETED_NAME_SIZE];
    const void *cursor = NULL;
    for (struct pl_bytes d; (d = pl_inventory_next_deleted(name, inventory, &cursor)).n;)
        PL_TRY(add_described(all, hsm, name, pl_span_of(d), NULL));
    return PL_OK;
}

static int by_place(const void *a, const void *b)
{
    const struct pl_history_copy *x = a, *y = b;
    int order = memcmp(x->handle, y->handle, sizeof(x->handle));
    order = order ? order : memcmp(x->vault_id, y->vault_id, sizeof(x->vault_id));
    return order ? order : memcmp(x->signer_sha256, y->signer_sha256, sizeof(x->signer_sha256));
}

static int by_place_and_serial(const void *a, const void *b)
{
    const struct pl_history_copy *x = a, *y = b;
    const int order = by_place(a, b);
    return order ? order : (x->serial > y->serial) - (x->serial < y->serial);
}

void pl_history_copies_sort(struct pl_history_copies *all)
{
    if (all->n)
        qsort(all->copy, all->n, sizeof(*all->copy), by_place_and_serial);
}

pl_err pl_history_copies_finish(struct pl_history_copies *all, struct pl_hsm *hsm,
                                const struct pl_history_sources *sources)
{
    for (size_t i = 0; i < sources->set_aside.n; i++)
        PL_TRY(add_former(all, hsm, &sources->set_aside.file[i]));
    if (sources->inventory)
        PL_TRY(add_deleted(all, hsm, sources->inventory));
    pl_history_copies_sort(all);
    return PL_OK;
}

static struct pl_history_copy *find(const struct pl_history_copies *all,
                                    struct pl_history_copy wanted)
{
    struct pl_history_copy *found =
        all->n ? bsearch(&wanted, all->copy, all->n, sizeof(wanted), by_place) : NULL;
    while (found && found > all->copy && by_place(found - 1, found) == 0)
        found--;
    return found;
}

const struct pl_history_copy *pl_history_copies_match(struct pl_history_copies *all,
                                                      const uint8_t vault_id[static PL_ID_BYTES],
                                                      const struct pl_audit_entry *entry)
{
    struct pl_history_copy *found =
        find(all, copy_at(vault_id, entry->handle, entry->signer_sha256));
    if (found)
        found->shown = true;
    return found;
}

static int by_handle(const void *handle, const void *element)
{
    const struct pl_history_copy *copy = element;
    return memcmp(handle, copy->handle, sizeof(copy->handle));
}

const struct pl_history_copy *pl_history_copies_with_handle(const struct pl_history_copies *all,
                                                            const uint8_t *handle)
{
    return all->n ? bsearch(handle, all->copy, all->n, sizeof(*all->copy), by_handle) : NULL;
}

bool pl_history_copies_shown(const struct pl_history_copies *all,
                             const struct pl_descriptor_place *copy)
{
    const struct pl_history_copy *found =
        find(all, copy_at(copy->place.vault_id, copy->handle, copy->signer_sha256));
    return found && found->shown;
}

static void toggle(uint8_t sum[static PL_ID_BYTES], const uint8_t *vault_id)
{
    for (size_t i = 0; i < PL_ID_BYTES; i++)
        sum[i] ^= vault_id[i];
}

/* The creation of a split secret logs the steps open and certify of a reshare too. */
static bool deals_again(const struct pl_audit_entry *entry)
{
    return entry->ceremony && strcmp(entry->ceremony, "reshare") == 0 &&
           strcmp(entry->step, "open") != 0 && strcmp(entry->step, "certify") != 0;
}

void pl_history_origins_note(struct pl_history_origins *o, const struct pl_audit_entry *entry,
                             const struct pl_descriptor_info *key)
{
    o->created += strcmp(entry->kind, "CREATE") == 0;
    if (strcmp(entry->kind, "RECEIVED") == 0) {
        o->received++;
        toggle(o->unmatched, key->vault[entry->vault].place.vault_id);
    }
    if (entry->target)
        toggle(o->unmatched, entry->target);
    o->moved |= entry->gone.n || strcmp(entry->kind, "RETURNED") == 0 || deals_again(entry);
}

bool pl_history_origins_are_whole(const struct pl_history_origins *o,
                                  const struct pl_descriptor_info *key)
{
    return !o->moved && !key->generation && o->created && o->created + o->received == key->vaults &&
           pl_span_zero(PL_ARR(o->unmatched));
}

/* Changing a path. The vaults wrap the value's data key while they prepare the record, and one swap
 * then adds the value. */
#include "client/earlier/gate.h"
#include "client/kv/wrapped.h"
#include "private/kv_settings.h"

#include <string.h>
#include <time.h>

enum { MOUNT_AGE_MS = 60000 };

/* The arguments of pl_kv_change_beside(). */
struct request {
    struct pl_kv *kv;
    const char *path;
    struct pl_span value;
    pl_kv_edit *edit;
    void *arg;
};

struct change {
    const struct request *request;
    struct pl_warning warning;
    const char *beside_path;
    char own_settings[PL_KV_PATH_MAX + 1]; /* `beside_path` may come to point here */
    struct pl_kv_entry *entry;
    struct pl_kv_shared_read *beside;
    struct pl_kv_mount mount;
    struct pl_kv_policy found; /* for a handle that has none */
    struct pl_kv_writer writer;
    struct pl_hsm_key *key;
    struct pl_kv_boxing value;
    pl_err wrapped;
    bool is_plain, too_large, lacks_lock; /* why a step has refused */
};

static void change_free(struct change *c)
{
    pl_kv_boxing_free(&c->value);
    pl_hsm_key_close(c->key);
    pl_kv_policy_free(&c->found);
    pl_kv_entry_free(c->entry);
    pl_kv_shared_read_put(c->beside);
}

/* Takes the caller's own settings in place of a mount's that have the policy `owner`, if it has
 * any. Returns whether the path has changed. */
static bool choose_own_settings(struct change *c, const char *owner)
{
    const char *slash = strrchr(c->beside_path, '/');
    if (c->beside_path == c->own_settings || !slash || slash[1] ||
        !pl_kv_own_settings(c->own_settings, c->request->kv, c->beside_path, owner))
        return false;
    c->beside_path = c->own_settings;
    return true;
}

static void read_beside(void *arg)
{
    struct change *c = arg;
    if (!c->beside_path || c->entry->beside)
        return;
    /* The policy of the mount's own record is known already, which saves a round trip. */
    const size_t n = strcspn(c->request->path, "/") + 1;
    if (strlen(c->beside_path) == n && strncmp(c->beside_path, c->request->path, n) == 0)
        (void)choose_own_settings(c, c->mount.policy);
    do {
        pl_kv_shared_read_put(c->beside);
        c->beside = pl_kv_read_shared(c->request->kv, c->beside_path);
        c->entry->beside = c->beside ? c->beside->entry : NULL;
    } while (c->entry->beside && choose_own_settings(c, c->entry->beside->policy));
}

static pl_err require_beside(struct change *c)
{
    if (!c->beside_path)
        return PL_OK;
    if (!c->beside)
        read_beside(c);
    PL_REQUIRE(c->beside, NO_MEMORY);
    return pl_hsm_explain(c->beside->failure.error, "%s", c->beside->failure.detail);
}

/* ---- The steps of a guarded change ----------------------------------------------------------- */

/* A new mount builds on no plain record, which one administrator can have written. */
static pl_err admit(struct change *c, struct pl_kv_entry *e)
{
    PL_TRY(require_beside(c));
    if (*e->policy || (!e->metadata.n && !e->slots.n))
        return PL_OK;
    PL_TRY(pl_kv_mount_read(&c->mount, e->kv, e->path));
    c->is_plain = c->mount.state != PL_KV_NEW;
    PL_REQUIRE(!c->is_plain, STATE);
    return pl_kv_mount_discard_plain(&c->mount, e);
}

static pl_err only_edit(void *arg, struct pl_kv_entry *e)
{
    struct change *c = arg;
    c->is_plain = false;
    PL_TRY(admit(c, e));
    pl_kv_entry_expire_parts(e);
    return c->request->edit(c->request->arg, e);
}

static pl_err edit_with_value(struct change *c, struct pl_kv_entry *e)
{
    struct pl_kv_slot slot = c->value.slot;
    c->lacks_lock = !slot.lock.n && pl_guarded_takes_locks(&e->reg);
    PL_REQUIRE(!c->lacks_lock, RECORD_ROSTER);
    e->adding = &slot.sealed;
    const pl_err error = only_edit(c, e);
    const bool added = !e->adding;
    e->adding = NULL;
    PL_TRY(error);
    PL_REQUIRE(added, CALL_ARGUMENT);
    struct pl_kv_slot *numbered = pl_kv_slots_find(&e->slots, slot.sealed.id);
    if (numbered) {
        slot.version = numbered->version;
        *numbered = slot;
    }
    e->added_s = time(NULL);
    return PL_OK;
}

static pl_err add_inline(void *arg, struct pl_kv_entry *e)
{
    struct change *c = arg;
    size_t bytes = 0;
    c->too_large = false;
    if (c->value.started)
        c->wrapped = pl_kv_box_finish(&c->value);
    PL_TRY(c->wrapped);
    PL_TRY(edit_with_value(c, e));
    PL_EACH_SLOT(slot, &e->slots)
        bytes += slot->box.n;
    c->too_large = bytes > PL_KV_INLINE_BYTES;
    PL_REQUIRE(!c->too_large, RECORD_SIZE);
    return PL_OK;
}

static pl_err announce(void *arg, struct pl_kv_entry *e)
{
    struct change *c = arg;
    PL_TRY(admit(c, e));
    return pl_kv_entry_announce(e, &c->value.slot.sealed);
}

static pl_err commit(void *arg, struct pl_kv_entry *e)
{
    struct change *c = arg;
    struct pl_kv_slot *slot = pl_kv_slots_find(&e->slots, c->value.slot.sealed.id);
    if (!slot)
        return pl_hsm_explain(PL_FAIL(RECORD_FEW), "the write took too long");
    pl_kv_slots_remove(&e->slots, slot);
    return edit_with_value(c, e);
}

static pl_err withdraw(void *arg, struct pl_kv_entry *e)
{
    const struct change *c = arg;
    struct pl_kv_slot *slot = pl_kv_slots_find(&e->slots, c->value.slot.sealed.id);
    PL_REQUIRE(slot && !slot->version, NAME_UNKNOWN);
    pl_kv_slots_remove(&e->slots, slot);
    return PL_OK;
}

static pl_err update(struct change *c, pl_err (*step)(void *arg, struct pl_kv_entry *e))
{
    return pl_kv_update(&c->writer, c->entry, (struct pl_kv_update){step, c, {read_beside, c}});
}

/* ---- A guarded change ------------------------------------------------------------------------ */

static pl_err add_in_parts(struct change *c)
{
    pl_kv_box_use_parts(&c->value);
    PL_TRY(update(c, announce));
    pl_err e =
        pl_kv_parts_write(&c->writer, c->entry, &c->value.slot.sealed, pl_wr_span(&c->value.box));
    if (e == PL_OK)
        e = update(c, commit);
    if (e == PL_OK)
        return PL_OK;
    struct pl_hsm_result *failure = pl_result_of_failure(e);
    (void)!update(c, withdraw); /* or else it expires */
    return pl_result_deliver(NULL, failure);
}

static pl_err add_value(struct change *c)
{
    pl_kv_boxing_free(&c->value);
    pl_hsm_key_close(c->key);
    c->key = NULL;
    PL_TRY(pl_kv_mount_key(&c->key, &c->writer, &c->mount));
    PL_TRY(pl_entropy(c->value.slot.sealed.id, PL_KV_ID_BYTES));
    PL_TRY(pl_kv_box_start(&c->value, c->entry, c->key, c->request->value));
    const pl_err e = update(c, add_inline);
    PL_TRY(c->too_large && pl_err_code(e) == PL_E_RECORD_SIZE ? add_in_parts(c) : e);
    pl_kv_remember(c->entry, pl_kv_slots_find(&c->entry->slots, c->value.slot.sealed.id));
    return PL_OK;
}

/* A handle without a policy adds no value, but may do everything else. */
static pl_err open_writer(struct change *c)
{
    struct pl_hsm_result *recorded PL_CLEANUP(pl_result_cleanup) = NULL;
    struct pl_kv *kv = c->request->kv;
    if (!kv->policy.n && !c->request->value.n) {
        PL_TRY(pl_kv_find_edit_policy(&recorded, kv, c->request->path));
        pl_kv_policy_read(&c->found, kv->hsm, pl_result_span(recorded));
    }
    return pl_kv_writer_open(&c->writer, kv, recorded ? &c->found : &kv->own);
}

static pl_err change_guarded(struct change *c)
{
    PL_TRY(open_writer(c));
    PL_TRY(c->request->value.n ? add_value(c) : update(c, only_edit));
    if (!c->entry->slots.n)
        pl_kv_remember(c->entry, NULL);
    return PL_OK;
}

/* ---- Mounts that are not new ----------------------------------------------------------------- */

static pl_err create_mount(struct change *c)
{
    const struct request *r = c->request;
    PL_TRY(pl_kv_refuse_old_mount(r->kv, r->path));
    PL_TRY(pl_kv_require_readable(r->kv));
    PL_TRY(open_writer(c));
    return pl_kv_mount_create(&c->mount, &c->writer, r->path);
}

static pl_err convert_path(const struct change *c)
{
    struct pl_kv *kv = c->request->kv;
    struct pl_kv_writer w = {};
    struct pl_hsm_key *key PL_CLEANUP(pl_hsm_key_cleanup) = NULL;
    bool changed;
    PL_TRY(pl_kv_writer_open(&w, kv, &kv->own));
    PL_TRY(pl_kv_mount_key(&key, &w, &c->mount));
    return pl_kv_convert(&changed, &w, key, c->request->path);
}

/* Changes a path that a migration has not converted yet. */
static pl_err change_plain(struct change *c)
{
    const struct request *r = c->request;
    PL_TRY(require_beside(c));
    if (r->value.n) {
        PL_TRY(convert_path(c));
        return change_guarded(c);
    }
    const pl_err e = pl_kv_prune(&c->warning, c->entry, r->edit, r->arg);
    return pl_err_code(e) == PL_E_RECORD_GUARDED ? change_guarded(c) : e;
}

static pl_err read_format(struct change *c)
{
    PL_TRY(pl_kv_entry_read(c->entry));
    c->is_plain = !*c->entry->policy && !c->entry->cell.value.removed;
    return PL_OK;
}

/* ---- The whole change ------------------------------------------------------------------------ */

static pl_err run(struct change *c, int64_t mount_age_ms)
{
    const struct request *r = c->request;
    if (!pl_kv_mount_recall(&c->mount, r->kv, r->path, mount_age_ms) || c->mount.state != PL_KV_NEW)
        PL_TRY(pl_kv_mount_read(&c->mount, r->kv, r->path));
    if (!c->mount.state)
        PL_TRY(create_mount(c));
    if (c->mount.state == PL_KV_MIGRATING) /* a plain record keeps its own rule on writers */
        PL_TRY(read_format(c));
    if (c->is_plain)
        return change_plain(c);
    const pl_err e = change_guarded(c);
    return c->is_plain && pl_err_code(e) == PL_E_STATE ? change_plain(c) : e;
}

pl_err pl_kv_change_beside(struct pl_kv *kv, const char *path, struct pl_bytes value,
                           pl_kv_edit *edit, void *arg, const char *beside)
{
    const struct request request = {
        .kv = kv, .path = path, .value = pl_span_of(value), .edit = edit, .arg = arg};
    struct change c PL_CLEANUP(change_free) = {
        .request = &request, .beside_path = beside, .wrapped = PL_OK};
    pl_hsm_enter();
    if (value.n > PL_KV_VALUE_MAX)
        return pl_hsm_explain(PL_FAIL(INPUT_SIZE), "a value has at most %d bytes", PL_KV_VALUE_MAX);
    PL_TRY(value.n ? pl_kv_require_readable(kv) : PL_OK);
    PL_TRY(pl_kv_entry_open(&c.entry, kv, path, NULL));
    if (!kv->has_passed_gate)
        PL_TRY(pl_hsm_require_protected(kv->hsm));
    pl_err e = run(&c, MOUNT_AGE_MS);
    if (c.wrapped != PL_OK || (c.lacks_lock && pl_err_code(e) == PL_E_RECORD_ROSTER)) {
        /* Nothing was written. The mount may have another key by now, the key other members, or the
         * team may have been upgraded. */
        pl_kv_key_forget(kv, c.key);
        e = run(&c, -1);
    }
    if (e == PL_OK)
        kv->has_passed_gate = true;
    return pl_warning_publish(&c.warning, e);
}

const struct pl_kv_entry *pl_kv_beside(const struct pl_kv_entry *entry) { return entry->beside; }

bool pl_kv_beside_is_foreign(const struct pl_kv_entry *entry)
{
    const struct pl_kv_entry *beside = entry->beside;
    if (!beside || beside->cell.value.removed)
        return false;
    if (*beside->policy)
        return !pl_kv_has_policy(entry->kv, beside->policy);
    return beside->metadata.n && entry->adding && entry->adding->method == PL_KV_WRAPPED;
}

bool pl_kv_beside_is_own(const struct pl_kv_entry *entry)
{
    const struct pl_kv_entry *beside = entry->beside;
    return beside && strncmp(beside->path, entry->path, strlen(beside->path)) != 0;
}

bool pl_kv_settings_are_foreign(const struct pl_kv_entry *settings,
                                const struct pl_kv_entry *secret)
{
    return *secret->policy && strcmp(secret->policy, settings->policy) != 0;
}

pl_err pl_kv_add(struct pl_kv_entry *entry, uint32_t version)
{
    PL_REQUIRE(entry->adding && version && !pl_kv_slot_of(entry, version), CALL_ARGUMENT);
    const struct pl_kv_slot slot = {.version = version, .sealed = *entry->adding};
    entry->adding = NULL;
    return pl_kv_slots_add(&entry->slots, slot);
}

void pl_kv_drop(struct pl_kv_entry *entry, uint32_t first, uint32_t last)
{
    for (size_t i = entry->slots.n; i-- > 0;) {
        struct pl_kv_slot *slot = &entry->slots.at[i];
        if (slot->version && slot->version >= first && slot->version <= last)
            pl_kv_slots_remove(&entry->slots, slot);
    }
}

/* Making a mount new. Each step can be repeated:
 *
 *  1. Check the vaults and their room, and find or create the key.
 *  2. Record the mount as migrating. From then on it takes writes, and they get guarded records.
 *  3. Convert each path.
 *  4. Record the mount as new, if a further listing shows no plain path. */
#include "client/inventory/health.h"
#include "client/earlier/gate.h"
#include "client/kv/wrapped.h"

#include <stdio.h>
#include <string.h>

enum { PASSES = 4, KEYS_TRIED = 16, LEAST_RECORD_BYTES = 2048 };

struct migration {
    struct pl_kv_migration order;
    char prefix[PL_KV_PATH_MAX + 1];
    struct pl_kv_writer writer;
    struct pl_hsm_key *key;
    size_t skipped;
};

static void migration_free(struct migration *m) { pl_hsm_key_close(m->key); }

/* ---- Preparing ------------------------------------------------------------------------------- */

static pl_err check_room(const struct migration *m)
{
    struct pl_register reg PL_CLEANUP(pl_register_close) = {0};
    struct pl_hsm_result *old PL_CLEANUP(pl_result_cleanup) = NULL;
    struct pl_guarded_room room;
    PL_TRY(pl_kv_index_select(&old, m->writer.kv, PL_KV_PLAIN_PATHS, m->prefix));
    PL_TRY(pl_register_open(&reg, m->writer.kv->hsm, 0));
    PL_TRY(pl_guarded_room(&room, &reg));
    PL_REQUIRE(room.records >= old->items && room.bytes / LEAST_RECORD_BYTES >= old->items,
               SECRETS_FULL);
    return PL_OK;
}

/* The old values are in backups, and the new ones would be of no use there without the key. */
static pl_err judge_key(bool *out_usable, const struct migration *m, bool has_paths)
{
    struct pl_health *h PL_CLEANUP(pl_health_cleanup) = NULL;
    const struct pl_key_health *k;
    *out_usable = pl_kv_key_suits(m->key, &m->writer);
    if (!*out_usable)
        return PL_OK;
    PL_TRY(pl_inventory_take(&h, m->key->hsm, NULL));
    for (size_t i = 0; (k = pl_health_key(h, i)) && strcmp(k->name, m->key->name) != 0;)
        i++;
    PL_REQUIRE(k, RECORD_FEW);
    *out_usable = k->verdict != PL_VERDICT_LOST && !((const struct pl_health_entry *)k)->ended;
    if (*out_usable && has_paths && k->not_backed_up)
        return pl_hsm_explain(PL_FAIL(STATE),
                              "no backup has the key %s yet, so no secret was changed; have an "
                              "administrator run `pleiad constellation backup FOLDER`, and repeat "
                              "this command",
                              k->name);
    return PL_OK;
}

static pl_err choose_key(struct migration *m)
{
    struct pl_hsm_result *paths PL_CLEANUP(pl_result_cleanup) = NULL;
    struct pl_kv_mount mount;
    PL_TRY(pl_kv_list(&paths, m->writer.kv, m->prefix));
    PL_TRY(pl_kv_mount_read(&mount, m->writer.kv, m->prefix));
    pl_kv_key_forget(m->writer.kv, NULL);
    const pl_err e = pl_kv_mount_key(&m->key, &m->writer, &mount);
    const bool gone = pl_err_code(e) == PL_E_ANCHOR_KEY || pl_err_code(e) == PL_E_DENIED ||
                      pl_err_code(e) == PL_E_RESTORE_LOST;
    PL_TRY(gone ? pl_kv_key_find(&m->key, &m->writer, NULL) : e);
    for (unsigned i = 0; i < KEYS_TRIED; i++) {
        bool usable;
        PL_TRY(judge_key(&usable, m, paths->items > 0));
        if (usable)
            return PL_OK;
        struct pl_hsm_key *next;
        PL_TRY(pl_kv_key_find(&next, &m->writer, m->key));
        pl_hsm_key_close(m->key);
        m->key = next;
    }
    return pl_hsm_explain(PL_FAIL(NAME_TAKEN), "too many keys are named %s*; delete unused ones",
                          m->writer.key_prefix);
}

/* This shows that the key works, and which version new values get. */
static pl_err try_key(struct pl_hsm_key *key)
{
    static const char sample[] = "pleiad kv migrate";
    struct pl_hsm_result *blob PL_CLEANUP(pl_result_cleanup) = NULL;
    PL_TRY(pl_hsm_wrap(key, sample, sizeof(sample), NULL, &blob));
    pl_hsm_key_saw_version(key, blob->version);
    return PL_OK;
}

/* ---- Converting ------------------------------------------------------------------------------ */

static pl_err convert_all(size_t *out_n, struct migration *m, enum pl_kv_selection which)
{
    struct pl_hsm_result *paths PL_CLEANUP(pl_result_cleanup) = NULL;
    PL_TRY(pl_kv_index_select(&paths, m->writer.kv, which, m->prefix));
    *out_n = 0;
    for (size_t i = 0; i < paths->items; i++) {
        const char *path = (const char *)paths->item[i]->bytes;
        struct pl_kv_mount mount;
        bool changed;
        if (m->order.progress)
            m->order.progress(m->order.arg, i, paths->items);
        const pl_err e = pl_kv_convert(&changed, &m->writer, m->key, path);
        if (m->order.report && (changed || e != PL_OK))
            m->order.report(m->order.arg, path, e);
        m->skipped += e != PL_OK;
        *out_n += changed;
        PL_REQUIRE(pl_err_code(e) != PL_E_SECRETS_FULL, SECRETS_FULL);
        /* In an outage, every further path would fail too. */
        PL_TRY(e == PL_OK ? PL_OK : pl_kv_mount_read(&mount, m->writer.kv, path));
    }
    return PL_OK;
}

/* The writer of another policy converts its own paths, and leaves the mount's record alone. */
static pl_err set_state(const struct migration *m, enum pl_kv_state state)
{
    struct pl_kv_mount mount;
    PL_TRY(pl_kv_mount_read(&mount, m->writer.kv, m->prefix));
    if (!mount.state || strcmp(mount.policy, m->writer.as.name) == 0)
        return pl_kv_mount_write(&m->writer, m->prefix, state, m->key);
    if (mount.state < state)
        return pl_hsm_explain(PL_FAIL(KEYS_SOME),
                              "all secrets are converted; finish by running the command with the "
                              "policy %s",
                              mount.policy);
    return PL_OK;
}

static pl_err convert_mount(struct migration *m)
{
    size_t n;
    PL_TRY(set_state(m, PL_KV_MIGRATING));
    PL_TRY(convert_all(&n, m, PL_KV_GUARDED_PATHS));
    const size_t not_rewrapped = m->skipped;
    n = 1;
    for (unsigned pass = 0; n && m->skipped == not_rewrapped && pass < PASSES; pass++)
        PL_TRY(convert_all(&n, m, PL_KV_PLAIN_PATHS));
    PL_TRY(!n && m->skipped == not_rewrapped ? set_state(m, PL_KV_NEW) : PL_OK);
    if (m->skipped)
        return pl_hsm_explain(PL_FAIL(KEYS_SOME),
                              "%zu %s skipped; repeat the command once that is corrected",
                              m->skipped, m->skipped == 1 ? "secret was" : "secrets were");
    return n ? pl_hsm_explain(PL_FAIL(KEYS_SOME), "secrets are still being written in the old "
                                                  "format; upgrade every agent of this mount")
             : PL_OK;
}

pl_err pl_kv_migrate(struct pl_hsm_result **out, struct pl_kv *kv,
                     const struct pl_kv_migration *order)
{
    struct migration m PL_CLEANUP(migration_free) = {0};
    *out = NULL;
    pl_hsm_enter();
    m.order = PL_OR_DEFAULTS(order);
    const char *mount = m.order.mount ? m.order.mount : "";
    const size_t n = strcspn(mount, "/");
    if (!n || n >= PL_KV_PATH_MAX || (mount[n] && mount[n + 1]))
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT),
                              "all paths with the same first segment are migrated together; give "
                              "only that segment, such as secret");
    snprintf(m.prefix, sizeof(m.prefix), "%.*s/", (int)n, mount);
    PL_TRY(pl_kv_require_readable(kv));
    pl_hsm_refresh(kv->hsm);
    PL_TRY(pl_hsm_require_protected(kv->hsm));
    PL_TRY(pl_kv_writer_open(&m.writer, kv, &kv->own));
    PL_TRY(pl_kv_writer_check(&m.writer));
    PL_TRY(check_room(&m));
    PL_TRY(choose_key(&m));
    PL_TRY(try_key(m.key));
    const uint32_t version = pl_hsm_key_newest_version(m.key);
    PL_TRY(convert_mount(&m));
    return pl_result_deliver(out, pl_result_new(pl_span_str(m.key->name), version));
}

/* The state of a mount. It is in the record of the path MOUNT/, where an agent also keeps the
 * mount's settings. Reading those therefore refreshes it. */
#include "client/kv/wrapped.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { OLD_MOUNTS_CACHED = 128 };

struct pl_kv_cached_mount {
    struct pl_kv_cached_mount *next;
    struct pl_kv_mount mount;
    int64_t read_ms;
    uint64_t era;
    char name[];
};

static struct pl_span name_of(const char *path) { return pl_span(path, strcspn(path, "/")); }

static bool is_in_mount(const char *path) { return strchr(path, '/') != NULL; }

pl_err pl_kv_mount_entry(struct pl_kv_entry **out, struct pl_kv *kv, const char *path)
{
    char own[PL_KV_PATH_MAX + 2];
    snprintf(own, sizeof(own), "%.*s/", (int)name_of(path).n, path);
    return pl_kv_entry_open(out, kv, own, NULL);
}

/* ---- The cache ------------------------------------------------------------------------------- */

/* Hold the lock. */
static struct pl_kv_cached_mount *find(const struct pl_kv *kv, const char *path)
{
    struct pl_kv_cached_mount *m = kv->mounts;
    while (m && !pl_span_is(name_of(path), m->name))
        m = m->next;
    return m;
}

void pl_kv_mount_note(struct pl_kv *kv, const struct pl_kv_entry *entry)
{
    const struct pl_span name = name_of(entry->path), key = entry->mount.key;
    if (strcmp(entry->path + name.n, "/") != 0)
        return;
    pthread_mutex_lock(&kv->caches);
    struct pl_kv_cached_mount *m = find(kv, entry->path);
    if (!m && (entry->mount.state || kv->mounts_cached < OLD_MOUNTS_CACHED)) {
        m = calloc(1, sizeof(*m) + name.n + 1);
        if (m) {
            memcpy(m->name, name.p, name.n);
            m->next = kv->mounts;
            kv->mounts = m;
            kv->mounts_cached++;
        }
    }
    if (m) {
        m->read_ms = pl_now_ms();
        m->era = pl_kv_era(entry->reg.anchor);
        m->mount.state = entry->mount.state;
        memcpy(m->mount.policy, entry->policy, sizeof(m->mount.policy));
        snprintf(m->mount.key, sizeof(m->mount.key), "%.*s", (int)key.n,
                 key.n ? (const char *)key.p : "");
    }
    pthread_mutex_unlock(&kv->caches);
}

bool pl_kv_mount_recall(struct pl_kv_mount *out, struct pl_kv *kv, const char *path, int64_t age_ms)
{
    pthread_mutex_lock(&kv->caches);
    const struct pl_kv_cached_mount *m = find(kv, path);
    const bool recent =
        m && pl_now_ms() - m->read_ms <= age_ms && m->era == pl_kv_era(kv->hsm->anchor);
    *out = recent ? m->mount : (struct pl_kv_mount){0};
    pthread_mutex_unlock(&kv->caches);
    return recent;
}

void pl_kv_mounts_free(struct pl_kv *kv)
{
    for (struct pl_kv_cached_mount *m; (m = kv->mounts); free(m))
        kv->mounts = m->next;
}

/* ---- Reading and writing --------------------------------------------------------------------- */

pl_err pl_kv_mount_read(struct pl_kv_mount *out, struct pl_kv *kv, const char *path)
{
    struct pl_kv_entry *e PL_CLEANUP(pl_kv_entry_cleanup) = NULL;
    *out = (struct pl_kv_mount){.state = PL_KV_MIGRATING};
    if (!is_in_mount(path))
        return PL_OK;
    PL_TRY(pl_kv_mount_entry(&e, kv, path));
    PL_TRY(pl_kv_entry_read(e));
    pl_kv_mount_note(kv, e);
    PL_REQUIRE(pl_kv_mount_recall(out, kv, path, INT64_MAX) || !e->mount.state, NO_MEMORY);
    /* An earlier read by another thread may have been noted last. */
    out->state = e->mount.state;
    return PL_OK;
}

pl_err pl_kv_mount_discard_plain(const struct pl_kv_mount *mount, struct pl_kv_entry *e)
{
    if (e->slots.n || (e->metadata.n && !pl_kv_has_policy(e->kv, mount->policy)))
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT),
                              "this secret has the old format, although its mount is new under the "
                              "policy %s; run `pleiad kv migrate` as the secret's writer",
                              mount->policy);
    e->metadata.n = e->slots.n = 0;
    return PL_OK;
}

pl_err pl_kv_mount_key(struct pl_hsm_key **out, const struct pl_kv_writer *w,
                       const struct pl_kv_mount *mount)
{
    const bool named = strcmp(mount->policy, w->as.name) == 0 &&
                       strncmp(mount->key, w->key_prefix, strlen(w->key_prefix)) == 0;
    const pl_err e = named ? pl_kv_key_open_own(out, w, mount->key) : PL_FAIL(ANCHOR_KEY);
    if (pl_err_code(e) == PL_E_ANCHOR_KEY) {
        PL_TRY(pl_kv_writer_check(w));
        return pl_kv_key_find(out, w, NULL);
    }
    if (pl_err_code(e) == PL_E_NAME_UNKNOWN)
        return pl_hsm_explain(PL_FAIL(ANCHOR_KEY),
                              "the mount's key %s is gone; `pleiad kv migrate` gives it another",
                              mount->key);
    return e;
}

static pl_err set_mount(void *arg, struct pl_kv_entry *entry)
{
    const enum pl_kv_state before = entry->mount.state;
    PL_EACH_SLOT(slot, &entry->slots)
        if (slot->sealed.method == PL_KV_SPLIT && !*entry->policy)
            return pl_hsm_explain(PL_FAIL(STATE),
                                  "the path %s has a value; move it to another path", entry->path);
    entry->mount = *(const struct pl_kv_mount_terms *)arg;
    if (entry->mount.state < before)
        entry->mount.state = before;
    return PL_OK;
}

pl_err pl_kv_mount_write(const struct pl_kv_writer *w, const char *path, enum pl_kv_state state,
                         const struct pl_hsm_key *key)
{
    struct pl_kv_entry *e PL_CLEANUP(pl_kv_entry_cleanup) = NULL;
    struct pl_kv_mount_terms terms = {state, pl_span_str(key->name), w->as.policy};
    PL_TRY(pl_kv_mount_entry(&e, w->kv, path));
    PL_TRY(pl_kv_update(w, e, (struct pl_kv_update){.step = set_mount, .arg = &terms}));
    pl_kv_mount_note(w->kv, e);
    return PL_OK;
}

pl_err pl_kv_mount_create(struct pl_kv_mount *out, const struct pl_kv_writer *w, const char *path)
{
    struct pl_hsm_key *key PL_CLEANUP(pl_hsm_key_cleanup) = NULL;
    PL_TRY(pl_kv_writer_check(w));
    PL_TRY(pl_kv_key_find(&key, w, NULL));
    PL_TRY(pl_kv_mount_write(w, path, PL_KV_NEW, key));
    return pl_kv_mount_read(out, w->kv, path);
}

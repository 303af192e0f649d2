/* A secret's metadata, which the store keeps as JSON, with times in microseconds since 1970. A
 * mount's settings are those of a secret without versions at a path that ends in a slash, which no
 * request for a secret may name. */
#include "daemons/agent/kv/kv.h"
#include "platform/name.h"
#include "private/cleanup.h"
#include "private/kv_settings.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

enum { FORMAT = 1, US = 1000000 };

void kv_secret_free(struct kv_secret *s)
{
    json_decref(s->custom);
    free(s->version);
    *s = (struct kv_secret){0};
}

/* ---- The stored form ------------------------------------------------------------------------- */

static bool parse_version(struct kv_version *out, json_t *list)
{
    json_int_t number, created, deleted;
    int destroyed;
    if (json_unpack(list, "[IIIb]", &number, &created, &deleted, &destroyed) != 0)
        return false;
    *out = (struct kv_version){(uint32_t)number, created, deleted, destroyed};
    return true;
}

static bool parse_document(struct kv_secret *out, json_t *document)
{
    json_int_t format, created, updated, current, oldest, max_versions, after;
    json_t *custom, *versions;
    int cas_required, unversioned;
    if (json_unpack(document, "{sI sI sI sI sI sI sI sb sb so so}", "format", &format, "created",
                    &created, "updated", &updated, "current", &current, "oldest", &oldest,
                    "max_versions", &max_versions, "delete_after", &after, "cas_required",
                    &cas_required, "unversioned", &unversioned, "custom", &custom, "versions",
                    &versions) != 0 ||
        format != FORMAT || oldest < 0 || oldest > current || current > UINT32_MAX)
        return false;
    *out =
        (struct kv_secret){.exists = true,
                           .unversioned = unversioned,
                           .created_us = created,
                           .updated_us = updated,
                           .current = (uint32_t)current,
                           .oldest = (uint32_t)oldest,
                           .settings = {(uint32_t)max_versions, (uint32_t)after, cas_required},
                           .custom = json_is_object(custom) ? json_incref(custom) : NULL,
                           .version = calloc(json_array_size(versions) + 1, sizeof(*out->version))};
    bool valid = out->version != NULL;
    for (; valid && out->versions < json_array_size(versions); out->versions++)
        valid =
            parse_version(&out->version[out->versions], json_array_get(versions, out->versions));
    return valid;
}

pl_err kv_secret_parse(struct kv_secret *out, const struct pl_kv_entry *entry)
{
    const struct pl_bytes text = pl_kv_metadata(entry);
    if (!text.n) {
        out->version = calloc(1, sizeof(*out->version));
        PL_REQUIRE(out->version, NO_MEMORY);
        return PL_OK;
    }
    json_auto_t *document = json_loadb(text.p, text.n, 0, NULL);
    if (!parse_document(out, document))
        return agent_explain(PL_FAIL(RECORD_ALTERED),
                             "another program or a later release has written this path");
    return PL_OK;
}

static pl_err store(struct pl_kv_entry *entry, const struct kv_secret *s)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_KV_METADATA_MAX);
    json_auto_t *versions = json_array();
    for (const struct kv_version *v = s->version; v < s->version + s->versions; v++)
        PL_REQUIRE(json_array_append_new(versions,
                                         json_pack("[IIIb]", (json_int_t)v->number,
                                                   (json_int_t)v->created_us,
                                                   (json_int_t)v->deleted_us, v->destroyed)) == 0,
                   NO_MEMORY);
    json_auto_t *document =
        json_pack("{si sI sI sI sI sI sI sb sb sO? sO}", "format", FORMAT, "created",
                  (json_int_t)s->created_us, "updated", (json_int_t)s->updated_us, "current",
                  (json_int_t)s->current, "oldest", (json_int_t)s->oldest, "max_versions",
                  (json_int_t)s->settings.max_versions, "delete_after",
                  (json_int_t)s->settings.delete_after_s, "cas_required", s->settings.cas_required,
                  "unversioned", s->unversioned, "custom", s->custom, "versions", versions);
    PL_REQUIRE(document && (!s->copy || json_object_set(document, "copy", s->copy) == 0),
               NO_MEMORY);
    if (!transit_json_write(&text, document))
        return TRANSIT_INVALID("the secret's metadata is too large; lower max_versions");
    return pl_kv_set_metadata(entry, agent_bytes(pl_wr_span(&text)));
}

/* ---- Reading and changing -------------------------------------------------------------------- */

pl_err kv_secret_read(struct kv_secret *out, struct pl_kv_entry **out_entry,
                      const struct kv_exchange *x, const char *path)
{
    PL_TRY(agent_sdk(pl_kv_read(out_entry, x->store, path)));
    PL_TRY(agent_sdk(pl_kv_require_visible(*out_entry)));
    return kv_secret_parse(out, *out_entry);
}

pl_err kv_secret_read_for(struct kv_secret *out, struct pl_kv_entry **out_entry,
                          const struct kv_exchange *x, uint32_t version)
{
    PL_TRY(agent_sdk(pl_kv_read_for(out_entry, x->store, x->path, version)));
    PL_TRY(agent_sdk(pl_kv_require_visible(*out_entry)));
    return kv_secret_parse(out, *out_entry);
}

static const char *settings_path(char out[static PL_KV_PATH_MAX + 1], const struct kv_exchange *x)
{
    snprintf(out, PL_KV_PATH_MAX + 1, "%.*s/", (int)x->mount->path_n, x->mount->path);
    return out;
}

pl_err kv_settings_beside(struct kv_settings *out, const struct pl_kv_entry *entry)
{
    struct kv_secret s PL_CLEANUP(kv_secret_free) = {0};
    PL_TRY(pl_kv_beside(entry) ? kv_secret_parse(&s, pl_kv_beside(entry)) : PL_OK);
    *out = s.settings;
    return PL_OK;
}

pl_err kv_check_foreign_limits(const struct kv_settings *mount, const struct kv_secret *s)
{
    const uint32_t own_s = s->settings.delete_after_s, all_s = mount->delete_after_s;
    if (s->settings.max_versions >= mount->max_versions && (!all_s || (own_s && own_s <= all_s)))
        return PL_OK;
    return TRANSIT_INVALID("the mount has max_versions %u and delete_version_after %us, but its "
                           "settings belong to another policy or are not migrated yet; to accept "
                           "those limits, write them into this secret's metadata",
                           (unsigned)mount->max_versions, (unsigned)all_s);
}

pl_err kv_mount_read(struct kv_settings *out, struct pl_kv_entry **out_entry,
                     const struct kv_exchange *x)
{
    struct kv_secret s PL_CLEANUP(kv_secret_free) = {0};
    char path[PL_KV_PATH_MAX + 1];
    PL_TRY(agent_sdk(pl_kv_settings_read(out_entry, x->store, settings_path(path, x))));
    PL_TRY(kv_secret_parse(&s, *out_entry));
    *out = s.settings;
    return PL_OK;
}

pl_err kv_mount_settings(struct kv_settings *out, const struct kv_exchange *x)
{
    struct pl_kv_entry *entry PL_CLEANUP(pl_kv_entry_cleanup) = NULL;
    return kv_mount_read(out, &entry, x);
}

struct editor {
    kv_edit *edit;
    void *arg;
    pl_err result; /* of its last call; the thread's detail is then about that */
    bool removes;
    const struct kv_exchange *x;
};

/* A secret that has such a path already stays reachable, and a restore may bring one in. */
static pl_err check_new_path(const struct kv_exchange *x)
{
    char room[PL_KV_PATH_MAX];
    struct pl_wr shown = pl_wr_fixed(room, sizeof(room));
    pl_put_safe_text(&shown, x->path);
    if (x->restores || (x->path[0] != '-' && pl_span_is(pl_wr_span(&shown), x->path)))
        return PL_OK;
    return TRANSIT_INVALID("a new path cannot begin with a hyphen or have a control character, "
                           "such as a carriage return; remove that character");
}

static pl_err edit_secret(const struct editor *editor, struct pl_kv_entry *entry)
{
    struct kv_secret s PL_CLEANUP(kv_secret_free) = {0};
    PL_TRY(kv_secret_parse(&s, entry));
    const bool existed = s.exists;
    PL_TRY(editor->edit(editor->arg, &s, entry));
    if (s.exists && !existed)
        PL_TRY(check_new_path(editor->x));
    if (s.exists)
        return store(entry, &s);
    pl_kv_drop(entry, 1, UINT32_MAX);
    return pl_kv_set_metadata(entry, (struct pl_bytes){0});
}

static pl_err edit_entry(void *arg, struct pl_kv_entry *entry)
{
    struct editor *editor = arg;
    editor->result = edit_secret(editor, entry);
    editor->removes = !pl_kv_metadata(entry).n;
    return editor->result;
}

pl_err kv_secret_change(const struct kv_exchange *x, struct pl_span value, kv_edit *edit, void *arg)
{
    struct editor editor = {edit, arg, PL_OK, false, x};
    char settings[PL_KV_PATH_MAX + 1];
    const struct agent_config *config = x->client ? x->client->agent->config : NULL;
    if (value.n && config && !config->kv_policy.n && !config->fetches_policies)
        return TRANSIT_INVALID("this agent writes no values, since it has no --kv-policy");
    const pl_err e = pl_kv_change_beside(
        x->store, x->path, agent_bytes(value), edit_entry, &editor,
        value.n && x->mount->kv_version == 2 ? settings_path(settings, x) : NULL);
    kv_tidy_note(e, editor.removes);
    if (e == PL_OK && *pl_hsm_detail())
        pl_event(PL_LOG_WARN, "shares-left", "key", x->path, "text", pl_hsm_detail(), NULL);
    if (pl_err_code(e) == PL_E_TEAM_CONSENT && x->client)
        return TRANSIT_INVALID("the team has not approved the agent's --kv-policy for this member; "
                               "see `pleiad team add --policy`");
    return e == editor.result ? e : agent_sdk(e);
}

/* ---- Versions -------------------------------------------------------------------------------- */

int64_t kv_now_us(void)
{
    struct timespec now = {0};
    clock_gettime(CLOCK_REALTIME, &now);
    return (int64_t)now.tv_sec * US + now.tv_nsec / 1000;
}

void kv_secret_create(struct kv_secret *s)
{
    if (!s->exists)
        s->created_us = s->updated_us = kv_now_us();
    s->exists = true;
}

struct kv_version *kv_version_find(const struct kv_secret *s, uint32_t number)
{
    for (size_t i = s->versions; i-- > 0;)
        if (s->version[i].number == number)
            return &s->version[i];
    return NULL;
}

bool kv_version_is_readable(const struct kv_version *v)
{
    return v && !v->destroyed && (!v->deleted_us || v->deleted_us > kv_now_us());
}

int64_t kv_deletion_us(const struct kv_secret *s, const struct kv_settings *mount, int64_t now_us)
{
    const uint32_t own = s->settings.delete_after_s, all = mount->delete_after_s;
    const uint32_t after_s = own && (!all || own < all) ? own : all;
    return after_s ? now_us + (int64_t)after_s * US : 0;
}

json_t *kv_time(int64_t us)
{
    char text[64] = "";
    struct tm t;
    if (us > 0 && gmtime_r(&(time_t){us / US}, &t)) {
        const size_t n = strftime(text, sizeof(text), "%Y-%m-%dT%H:%M:%S", &t);
        snprintf(text + n, sizeof(text) - n, ".%06dZ", (int)(us % US));
    }
    return json_string(text);
}

json_t *kv_version_json(const struct kv_version *v)
{
    return json_pack("{so so sb}", "created_time", kv_time(v->created_us), "deletion_time",
                     kv_time(v->deleted_us), "destroyed", v->destroyed);
}

json_t *kv_custom_json(const struct kv_secret *s)
{
    return json_object_size(s->custom) ? json_incref(s->custom) : json_null();
}

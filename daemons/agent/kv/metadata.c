/* The requests that recover no value: listing, deleting, metadata and a mount's settings. */
#include "daemons/agent/kv/kv.h"
#include "private/cleanup.h"
#include "private/kv_settings.h"
#include "private/restore.h"

#include <stdio.h>
#include <string.h>

enum { CUSTOM_MAX = 64, CUSTOM_NAME_MAX = 128, CUSTOM_VALUE_MAX = 512 };

pl_err kv_list(struct kv_exchange *x)
{
    struct pl_hsm_result *names PL_CLEANUP(pl_result_cleanup) = NULL;
    json_auto_t *keys = json_array();
    PL_TRY(agent_sdk(pl_kv_list(&names, x->store, x->path)));
    for (size_t i = 0; i < pl_hsm_result_count(names); i++) {
        const struct pl_span name = agent_result_span(pl_hsm_result_item(names, i));
        if (pl_utf8_ok(name)) /* as every path that a request can name is */
            PL_REQUIRE(json_array_append_new(keys, json_string((const char *)name.p)) == 0,
                       NO_MEMORY);
    }
    x->status = json_array_size(keys) ? 0 : KV_NOT_FOUND;
    return x->status ? PL_OK : kv_put(x, json_pack("{sO}", "keys", keys));
}

static pl_err change(struct kv_exchange *x, kv_edit *edit, void *arg)
{
    x->status = TRANSIT_NO_CONTENT;
    return kv_secret_change(x, (struct pl_span){0}, edit, arg);
}

static pl_err remove_secret(void *x, struct kv_secret *s, struct pl_kv_entry *entry)
{
    (void)entry;
    PL_TRY(kv_check_mount(x, s));
    s->exists = false;
    return PL_OK;
}

pl_err kv_remove(struct kv_exchange *x) { return change(x, remove_secret, x); }

/* ---- Versions -------------------------------------------------------------------------------- */

struct selection {
    enum { DELETE, UNDELETE, DESTROY } action;
    struct kv_settings mount;
    struct pl_kv_entry *mount_entry;
    struct pl_wr numbers; /* u32 each; none: the current version */
};

static void selection_free(struct selection *s)
{
    pl_wr_free(&s->numbers);
    pl_kv_entry_free(s->mount_entry);
}

/* A number, or a text of numbers and commas. */
static pl_err add_numbers(struct pl_wr *out, const json_t *item)
{
    const double real = json_is_real(item) ? json_real_value(item) : -1;
    const char *text = json_string_value(item);
    bool valid = text || (real >= 0 && real <= UINT32_MAX && real == (uint32_t)real);
    if (valid && !text)
        pl_wr_be32(out, (uint32_t)real);
    for (size_t n; valid && text && *text; text += n + strspn(text + n, ", ")) {
        uint64_t number = 0;
        n = strcspn(text, ", ");
        valid = pl_undecimal(&number, pl_span(text, n)) == PL_OK && number <= UINT32_MAX;
        pl_wr_be32(out, (uint32_t)number);
    }
    return valid ? pl_wr_end(out) : TRANSIT_INVALID("versions must be a list of version numbers");
}

static void act_on(struct kv_version *v, const struct selection *selection,
                   const struct kv_secret *s, struct pl_kv_entry *entry)
{
    if (!v || v->destroyed)
        return;
    if (selection->action == DELETE && kv_version_is_readable(v))
        v->deleted_us = kv_now_us();
    if (selection->action == UNDELETE)
        v->deleted_us = kv_deletion_us(s, &selection->mount, kv_now_us());
    v->destroyed = selection->action == DESTROY;
    if (v->destroyed)
        pl_kv_drop(entry, v->number, v->number);
}

static pl_err act_on_selected(void *arg, struct kv_secret *s, struct pl_kv_entry *entry)
{
    const struct selection *selection = arg;
    struct pl_rd numbers = pl_rd(pl_wr_span(&selection->numbers));
    if (selection->action == UNDELETE && pl_kv_settings_are_foreign(selection->mount_entry, entry))
        PL_TRY(kv_check_foreign_limits(&selection->mount, s));
    if (!pl_rd_left(&numbers))
        act_on(kv_version_find(s, s->current), selection, s, entry);
    while (pl_rd_left(&numbers))
        act_on(kv_version_find(s, pl_rd_be32(&numbers)), selection, s, entry);
    return PL_OK;
}

static pl_err change_versions(struct kv_exchange *x, struct selection wanted)
{
    struct selection s PL_CLEANUP(selection_free) = wanted;
    const json_t *given = json_object_get(x->body, "versions");
    s.numbers = pl_wr_heap((size_t)2 * TRANSIT_BODY_MAX);
    if (given && !json_is_null(given) && !json_is_array(given))
        PL_TRY(add_numbers(&s.numbers, given));
    for (size_t i = 0; i < json_array_size(given); i++)
        PL_TRY(add_numbers(&s.numbers, json_array_get(given, i)));
    if (!s.numbers.n)
        return TRANSIT_INVALID("no version number provided");
    if (s.action == UNDELETE)
        PL_TRY(kv_mount_read(&s.mount, &s.mount_entry, x));
    return change(x, act_on_selected, &s);
}

pl_err kv_delete_latest(struct kv_exchange *x)
{
    return change(x, act_on_selected, &(struct selection){.action = DELETE});
}

pl_err kv_delete(struct kv_exchange *x)
{
    return change_versions(x, (struct selection){.action = DELETE});
}

pl_err kv_undelete(struct kv_exchange *x)
{
    return change_versions(x, (struct selection){.action = UNDELETE});
}

pl_err kv_destroy(struct kv_exchange *x)
{
    return change_versions(x, (struct selection){.action = DESTROY});
}

/* ---- Settings and custom metadata ------------------------------------------------------------ */

/* As Go prints a duration. */
static json_t *duration_json(uint32_t s)
{
    if (s >= 3600)
        return json_sprintf("%uh%um%us", s / 3600, s / 60 % 60, s % 60);
    return s >= 60 ? json_sprintf("%um%us", s / 60, s % 60) : json_sprintf("%us", s);
}

static json_t *settings_json(const struct kv_settings *s)
{
    return json_pack("{sb so sI}", "cas_required", s->cas_required, "delete_version_after",
                     duration_json(s->delete_after_s), "max_versions", (json_int_t)s->max_versions);
}

static pl_err change_settings(struct kv_settings *s, const json_t *body)
{
    PL_TRY(transit_flag(&s->cas_required, body, "cas_required"));
    PL_TRY(transit_duration(&s->delete_after_s, body, "delete_version_after"));
    PL_TRY(transit_number(&s->max_versions, body, "max_versions"));
    if (s->max_versions > KV_VERSIONS_MAX)
        return TRANSIT_INVALID("max_versions may be at most %d", KV_VERSIONS_MAX);
    return PL_OK;
}

static bool is_printable(const char *text, size_t n, size_t max)
{
    bool printable = n > 0 && n <= max;
    for (size_t i = 0; printable && i < n; i++)
        printable = (uint8_t)text[i] >= ' ' && text[i] != 0x7f;
    return printable;
}

/* Numbers and booleans become text, as they do in Vault. */
static pl_err check_custom(json_t *custom)
{
    if (json_object_size(custom) > CUSTOM_MAX)
        return TRANSIT_INVALID("custom_metadata may have at most %d keys", CUSTOM_MAX);
    for (void *it = json_object_iter(custom); it; it = json_object_iter_next(custom, it)) {
        const char *name = json_object_iter_key(it);
        const json_t *value = json_object_iter_value(it);
        if (json_is_real(value) || json_is_boolean(value))
            json_object_iter_set_new(
                custom, it,
                json_sprintf("%.15g", json_is_true(value) ? 1 : json_number_value(value)));
        value = json_object_iter_value(it);
        if (!is_printable(name, strlen(name), CUSTOM_NAME_MAX) ||
            !is_printable(json_string_value(value), json_string_length(value), CUSTOM_VALUE_MAX))
            return TRANSIT_INVALID("custom_metadata needs printable keys of 1 to %d bytes, and "
                                   "values of 1 to %d",
                                   CUSTOM_NAME_MAX, CUSTOM_VALUE_MAX);
    }
    return PL_OK;
}

static pl_err change_custom(struct kv_secret *s, const json_t *body, bool merges)
{
    json_t *given = json_object_get(body, "custom_metadata");
    if (!given || (json_is_null(given) && !merges))
        return PL_OK;
    if (!json_is_object(given) && !json_is_null(given))
        return TRANSIT_INVALID("custom_metadata must be an object");
    if (!merges || !s->custom || json_is_null(given)) {
        json_decref(s->custom);
        s->custom = json_object();
        PL_REQUIRE(s->custom, NO_MEMORY);
    }
    PL_TRY(kv_merge(s->custom, given));
    return check_custom(s->custom);
}

static bool names_a_setting(const json_t *body)
{
    return json_object_get(body, "cas_required") || json_object_get(body, "max_versions") ||
           json_object_get(body, "delete_version_after") ||
           json_object_get(body, "custom_metadata");
}

static pl_err set_metadata(void *arg, struct kv_secret *s, struct pl_kv_entry *entry)
{
    const struct kv_exchange *x = arg;
    (void)entry;
    if (!names_a_setting(x->body))
        return PL_OK;
    kv_secret_create(s);
    s->unversioned = false;
    PL_TRY(change_settings(&s->settings, x->body));
    return change_custom(s, x->body, false);
}

static pl_err merge_metadata(void *arg, struct kv_secret *s, struct pl_kv_entry *entry)
{
    struct kv_exchange *x = arg;
    (void)entry;
    x->status = s->exists ? TRANSIT_NO_CONTENT : KV_NOT_FOUND;
    s->unversioned = false;
    PL_TRY(change_settings(&s->settings, x->body));
    return change_custom(s, x->body, true);
}

static pl_err change_metadata(struct kv_exchange *x, kv_edit *edit)
{
    struct kv_settings mount = {0};
    bool cas_required = true;
    PL_TRY(transit_flag(&cas_required, x->body, "cas_required"));
    PL_TRY(cas_required ? PL_OK : kv_mount_settings(&mount, x));
    PL_TRY(change(x, edit, x));
    if (mount.cas_required && x->status == TRANSIT_NO_CONTENT) {
        x->status = 0;
        x->warning = "cas_required is false, but the mount's configuration still requires it";
    }
    return PL_OK;
}

pl_err kv_write_metadata(struct kv_exchange *x) { return change_metadata(x, set_metadata); }

pl_err kv_patch_metadata(struct kv_exchange *x) { return change_metadata(x, merge_metadata); }

pl_err kv_read_metadata(struct kv_exchange *x)
{
    struct kv_secret s PL_CLEANUP(kv_secret_free) = {0};
    struct pl_kv_entry *entry PL_CLEANUP(pl_kv_entry_cleanup) = NULL;
    json_auto_t *versions = json_object();
    PL_TRY(kv_secret_read(&s, &entry, x, x->path));
    x->status = s.exists ? 0 : KV_NOT_FOUND;
    if (!s.exists)
        return agent_sdk(pl_kv_check_lost(entry, 0, true));
    for (const struct kv_version *v = s.version; v < s.version + s.versions; v++)
        PL_REQUIRE(json_object_set_new(versions, pl_num(v->number), kv_version_json(v)) == 0,
                   NO_MEMORY);
    json_auto_t *settings = settings_json(&s.settings);
    json_auto_t *all = json_pack("{so sI so sI so sO}", "created_time", kv_time(s.created_us),
                                 "current_version", (json_int_t)s.current, "custom_metadata",
                                 kv_custom_json(&s), "oldest_version", (json_int_t)s.oldest,
                                 "updated_time", kv_time(s.updated_us), "versions", versions);
    PL_REQUIRE(json_object_update(all, settings) == 0, NO_MEMORY);
    return kv_put(x, json_incref(all));
}

pl_err kv_read_config(struct kv_exchange *x)
{
    struct kv_settings settings;
    PL_TRY(kv_mount_settings(&settings, x));
    return kv_put(x, settings_json(&settings));
}

pl_err kv_write_config(struct kv_exchange *x)
{
    struct pl_kv_entry *entry PL_CLEANUP(pl_kv_entry_cleanup) = NULL;
    struct kv_exchange at = *x;
    PL_TRY(agent_sdk(pl_kv_settings_read(&entry, x->store, x->path)));
    (void)snprintf(at.path, sizeof(at.path), "%s", pl_kv_entry_path(entry));
    x->status = TRANSIT_NO_CONTENT;
    return change(&at, set_metadata, &at);
}

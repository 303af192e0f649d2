/* Reading one key: its policy, its staged profiles and its history. */
#include "integrations/console/vaults.h"
#include "private/audit.h"
#include "private/cleanup.h"
#include "private/policy.h"
#include "private/team.h"

#include <string.h>

enum { HISTORY_MAX = 1000 }; /* entries of each vault */

static json_t *label_of(const char *name)
{
    char buffer[PL_HSM_NAME_MAX + 1];
    return json_string(pl_team_key_name(buffer, name));
}

pl_err key_open_with(struct key *out, struct console *c, const char *name, pthread_mutex_t *lock)
{
    char path[PL_HSM_PATH_SIZE];
    bool named = false;
    if (lock)
        pthread_mutex_lock(lock);
    *out = (struct key){.console = c, .handle = handle_take(c), .lock = lock};
    PL_REQUIRE(console_is_name(name, PL_HSM_NAME_MAX), NAME_UNKNOWN);
    const pl_err e =
        tracked_is_name(c, name) ? tracked_find(path, out, name) : PL_FAIL(NAME_UNKNOWN);
    if (pl_err_code(e) != PL_E_NAME_UNKNOWN)
        return e == PL_OK ? pl_admin_open(&out->admin, out->handle->hsm, path) : e;
    PL_TRY(pl_hsm_key_find(path, &named, out->handle->hsm, name));
    PL_REQUIRE(named, NAME_UNKNOWN);
    out->label = label_of(name);
    return pl_admin_open(&out->admin, out->handle->hsm, name);
}

pl_err key_open(struct key *out, struct console *c, const char *name)
{
    return key_open_with(out, c, name, NULL);
}

void key_close(struct key *key)
{
    pl_admin_close(key->admin);
    json_decref(key->label);
    handle_release(&key->handle);
    if (key->lock)
        pthread_mutex_unlock(key->lock);
}

json_t *key_describe(const struct pl_admin *admin)
{
    struct pl_hsm_result *result = NULL;
    return admin && pl_admin_describe(admin, &result) == PL_OK ? json_of(result) : NULL;
}

static bool all_silent(const json_t *vaults)
{
    for (size_t i = 0; i < json_array_size(vaults); i++)
        if (strncmp(text_of(json_array_get(vaults, i), "error"), "NET_", 4) != 0)
            return false;
    return json_array_size(vaults) > 0;
}

struct reply key_error(const struct pl_admin *admin, pl_err e)
{
    json_auto_t *detail = json_string(pl_hsm_detail());
    json_auto_t *found = key_describe(admin);
    const json_t *vault;
    size_t i;
    json_array_foreach(json_object_get(found, "vaults"), i, vault)
    {
        if (pl_span_is(pl_span_str(text_of(vault, "error")), "DENIED"))
            return reply_refuse(422, "DENIED", "The key's policy does not allow this: %s",
                                text_of(vault, "detail"));
    }
    if (pl_err_code(e) == PL_E_RECOVER_FEW && all_silent(json_object_get(found, "vaults")))
        return reply_refuse(503, "NOT_ANSWERING", "No vault of this key answers.");
    return reply_error(e, detail ? json_string_value(detail) : "");
}

/* `keys` has the names in routes, and `labels` what people call each. With an `error`, the team's
 * records were not read, so both may be incomplete. */
struct reply key_list(const struct call *call)
{
    struct handle *handle PL_CLEANUP(handle_release) = handle_take(call->console);
    struct pl_hsm_result *list PL_CLEANUP(pl_result_cleanup) = NULL;
    json_auto_t *tracked = json_object(), *labels = json_object(), *names = json_array();
    pl_err e = tracked_list(tracked, call->console, handle->hsm);
    if (e == PL_OK && call->console->roster)
        e = pl_hsm_sync(handle->hsm, NULL);
    json_auto_t *error = e == PL_OK ? NULL : json_string(pl_error_message(e, pl_hsm_detail()));
    e = pl_hsm_folder_list(&list, call->console->config->hsm.folder);
    if (e != PL_OK)
        return reply_error(e, pl_hsm_detail());
    const char *name;
    json_t *label;
    for (size_t i = 0; i < pl_hsm_result_count(list); i++) {
        name = pl_hsm_result_bytes(pl_hsm_result_item(list, i), NULL);
        json_object_set_new(labels, name, label_of(name));
    }
    json_object_update(labels, tracked);
    json_object_foreach(labels, name, label) { json_array_append_new(names, json_string(name)); }
    return reply_ok(json_pack("{sO,sO,sO*}", "keys", names, "labels", labels, "error", error));
}

static json_t *public_key_as(struct pl_hsm_key *key, enum pl_hsm_format format)
{
    struct pl_hsm_result *text PL_CLEANUP(pl_result_cleanup) = NULL;
    if (pl_hsm_public_key(key, format, NULL, &text) != PL_OK)
        return NULL;
    size_t n = 0;
    const char *bytes = pl_hsm_result_bytes(text, &n);
    return json_stringn(bytes, n);
}

/* NULL for a key without a public half, or one that the console's member may not read. */
static json_t *public_half(const struct key *key, const char *name)
{
    struct pl_hsm *as_owner PL_CLEANUP(pl_hsm_cleanup) = NULL;
    struct pl_hsm_key *typed PL_CLEANUP(pl_hsm_key_cleanup) = NULL;
    const struct pl_hsm_config config = hsm_config(key->console);
    if (!key->label)
        return NULL;
    /* A sole owner's console connects with a key of its own, which no policy lets describe. */
    if (!key->console->roster && config.as_owner && pl_hsm_open(&as_owner, &config) != PL_OK)
        return NULL;
    if (pl_hsm_key_open(&typed, as_owner ? as_owner : key->handle->hsm, name) != PL_OK)
        return NULL;
    return json_pack("{so,so*}", "pem", public_key_as(typed, PL_HSM_PEM), "ssh",
                     public_key_as(typed, PL_HSM_SSH));
}

struct reply key_show(const struct call *call)
{
    struct key key PL_CLEANUP(key_close) = {0};
    pl_err e = key_open(&key, call->console, call->subject);
    if (e == PL_OK)
        e = pl_admin_read_staged(key.admin);
    if (e != PL_OK)
        return key_error(key.admin, e);
    json_t *found = key_describe(key.admin), *half = public_half(&key, call->subject);
    if (half)
        json_object_set_new(found, "public_key", half);
    return reply_ok(found);
}

struct reply key_history(const struct call *call)
{
    struct key key PL_CLEANUP(key_close) = {0};
    struct pl_hsm_result *history = NULL;
    pl_err e = key_open(&key, call->console, call->subject);
    if (e == PL_OK)
        e = pl_admin_history(key.admin, HISTORY_MAX, &history);
    if (e != PL_OK)
        return key_error(key.admin, e);
    return reply_ok(json_pack("{so}", "vaults", json_of(history)));
}

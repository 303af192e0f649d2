/* What Transit knows about a key beyond what its vaults do, in the file NAME.transit. */
#include "daemons/agent/transit/transit.h"
#include "private/cleanup.h"

#include <stdio.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { FILE_MAX = 2 << 20, PERIOD_MIN_S = 3600, ROTATION_RETRY_S = 600 };

pl_err transit_name_key(struct transit_exchange *x, const char *name)
{
    char full[2 * PL_HSM_NAME_MAX + 2];
    PL_REQUIRE(*name, NAME_FORM);
    snprintf(full, sizeof(full), "%s%s", x->prefix, name);
    return agent_name_read(x->request.name, pl_span_str(full));
}

void transit_exclusively(struct transit_exchange *x)
{
    x->exclusion = (struct agent_name_lock){.name = x->request.name, .purpose = AGENT_CONFIGURING};
    agent_name_lock(&x->exclusion);
}

void transit_end_exclusion(struct transit_exchange *x) { agent_name_unlock(&x->exclusion); }

void transit_settings_free(struct transit_settings *s)
{
    json_decref(s->file);
    *s = (struct transit_settings){0};
}

static pl_err read_members(struct transit_settings *s)
{
    PL_REQUIRE(json_is_object(s->file), ENCODING);
    PL_TRY(transit_flag(&s->derived, s->file, "derived"));
    PL_TRY(transit_number(&s->min_decryption_version, s->file, "min_decryption_version"));
    PL_TRY(transit_text(&s->unfinished, s->file, "unfinished"));
    s->older = (uint32_t)json_array_size(json_object_get(s->file, "older"));
    return transit_settings_change(s, s->file);
}

pl_err transit_settings_change(struct transit_settings *s, const json_t *body)
{
    PL_TRY(transit_flag(&s->deletion_allowed, body, "deletion_allowed"));
    PL_TRY(transit_number(&s->min_encryption_version, body, "min_encryption_version"));
    PL_TRY(transit_duration(&s->rotation_period_s, body, "auto_rotate_period"));
    if (s->rotation_period_s && s->rotation_period_s < PERIOD_MIN_S)
        return TRANSIT_INVALID("auto_rotate_period must be 0 or at least an hour");
    return PL_OK;
}

pl_err transit_settings_read(struct transit_exchange *x)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(FILE_MAX);
    char path[PATH_MAX];
    transit_settings_free(&x->settings);
    PL_TRY(agent_file_path(path, x->client->agent, x->request.name, "transit"));
    PL_TRY(agent_file_read(&text, path));
    if (text.n == 0)
        return PL_OK;
    x->settings.file = json_loadb((const char *)text.p, text.n, 0, NULL);
    if (read_members(&x->settings) != PL_OK)
        return agent_explain(PL_FAIL(FILE_IO), "%s is damaged; restore it from a backup", path);
    return PL_OK;
}

/* Leaves a default out. */
static bool put(json_t *file, const char *member, json_t *value)
{
    if (!json_is_false(value) && !(json_is_integer(value) && json_integer_value(value) == 0))
        return json_object_set_new(file, member, value) == 0;
    json_decref(value);
    json_object_del(file, member);
    return true;
}

pl_err transit_settings_write(struct transit_exchange *x)
{
    const struct agent *agent = x->client->agent;
    struct transit_settings *s = &x->settings;
    char path[PATH_MAX];
    /* A key that never had a setting has no file. Any other keeps it, so that its absence means
     * loss. */
    const bool had_file = s->file != NULL;
    s->file = had_file ? s->file : json_object();
    PL_REQUIRE(
        put(s->file, "derived", json_boolean(s->derived)) &&
            put(s->file, "deletion_allowed", json_boolean(s->deletion_allowed)) &&
            put(s->file, "min_encryption_version", json_integer(s->min_encryption_version)) &&
            put(s->file, "min_decryption_version", json_integer(s->min_decryption_version)) &&
            put(s->file, "auto_rotate_period", json_integer(s->rotation_period_s)),
        NO_MEMORY);
    char *text PL_CLEANUP(pl_heap_cleanup) = json_dumps(s->file, JSON_INDENT(2));
    PL_REQUIRE(text, NO_MEMORY);
    bool named = false;
    const char *folder = agent->config->hsm.folder;
    /* The first key also needs its directory. */
    if (pl_hsm_folder_find(path, &named, folder, x->request.name) != PL_OK || !named)
        PL_TRY(agent_sdk(pl_hsm_folder_new_key(path, folder, x->request.name)));
    return agent_file_write(agent, x->request.name, "transit",
                            pl_span_str(had_file || json_object_size(s->file) ? text : ""));
}

const json_t *transit_older_version(const struct transit_settings *s, uint32_t version)
{
    const json_t *entry = json_array_get(json_object_get(s->file, "older"), version - 1);
    return json_is_object(entry) ? entry : NULL;
}

pl_err transit_older_key(struct agent_key **out, const struct transit_exchange *x, uint32_t version)
{
    const json_t *entry = transit_older_version(&x->settings, version);
    char name[PL_HSM_NAME_MAX + 1];
    PL_REQUIRE(entry, KEY_VERSION_RETIRED);
    PL_TRY(agent_name_read(name, pl_span_str(json_string_value(json_object_get(entry, "key")))));
    return agent_key_get_unchecked(out, x->client->agent, name);
}

static pl_err check_complete(const struct transit_exchange *x, const struct agent_key *key)
{
    if (x->settings.unfinished)
        return TRANSIT_INVALID("the restore of this key is unfinished; repeat it");
    if (key->prior_versions && !x->settings.file)
        return TRANSIT_INVALID("keys/%s.transit is missing, and has the versions that came from "
                               "Vault; put it back from a backup, or from %s.transit.deleted-TIME",
                               key->name, key->name);
    return PL_OK;
}

static pl_err check_type(const struct agent_key *key)
{
    return key->type->transit ? PL_OK
                              : TRANSIT_INVALID("Transit has no keys of type %s", key->type->word);
}

pl_err transit_key_find(struct agent_key **out, const struct transit_exchange *x)
{
    PL_TRY(agent_key_get(out, x->client, x->request.name));
    return check_type(*out);
}

pl_err transit_settings_open(struct transit_exchange *x, const struct agent_key *key)
{
    PL_TRY(transit_settings_read(x));
    if (check_complete(x, key) != PL_OK && agent_key_sync(x->request.name) == PL_OK)
        PL_TRY(transit_settings_read(x));
    agent_detail_clear();
    if (key->prior_versions) /* the numbers stay right even if the file has been emptied */
        x->settings.older = key->prior_versions;
    return check_complete(x, key);
}

pl_err transit_key_open(struct agent_key **out, struct transit_exchange *x)
{
    PL_TRY(agent_key_get_synced(out, x->client, x->request.name));
    PL_TRY(check_type(*out));
    return transit_settings_open(x, *out);
}

/* ---- Scheduled rotation ---------------------------------------------------------------------- */

static pl_err rotate_if_old(const struct transit_exchange *x, struct agent_key *key, int64_t now_s)
{
    json_auto_t *description = NULL;
    struct pl_hsm_result *result PL_CLEANUP(pl_result_cleanup) = NULL;
    int64_t created_s = 0;
    PL_TRY(agent_key_describe(&description, key));
    const json_t *newest = json_array_get(json_object_get(description, "versions"), 0);
    PL_TRY(pl_time_parse(&created_s,
                         pl_span_str(json_string_value(json_object_get(newest, "created")))));
    if (created_s + x->settings.rotation_period_s > now_s) {
        key->rotation_due_s = created_s + x->settings.rotation_period_s;
        return PL_OK;
    }
    PL_TRY(agent_sdk(pl_hsm_rotate(key->handle, NULL, &result)));
    pl_event(PL_LOG_INFO, "key-rotated", "key", key->name, "version",
             pl_num(pl_hsm_result_version(result) + x->settings.older), NULL);
    key->rotation_due_s = now_s + x->settings.rotation_period_s;
    key->describe_after_ms = 0;
    return PL_OK;
}

/* Rotating on use needs no timer, and spends no versions on an idle key. */
void transit_rotate_when_due(const struct transit_exchange *x, struct agent_key *key)
{
    const int64_t now_s = time(NULL);
    if (atomic_exchange(&key->rotation_period_s, x->settings.rotation_period_s) !=
        x->settings.rotation_period_s)
        key->rotation_due_s = 0;
    int64_t due_s = key->rotation_due_s;
    if (!x->settings.rotation_period_s || now_s < due_s ||
        !atomic_compare_exchange_strong(&key->rotation_due_s, &due_s, now_s + ROTATION_RETRY_S))
        return;
    agent_log_failure(x->client, "auto-rotate", key->name, rotate_if_old(x, key, now_s));
    agent_detail_clear();
}

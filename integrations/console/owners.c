/* The directory of data owners, and what each of them can read:
 *
 *   console.json        the principal under which the console presents their decisions
 *   KEY.template        offers everybody a key of their own, or a new build for it
 *   KEY.description     what the provider says about that offer
 *   NAME/KEY.grant      their newest grant for such a key
 *   NAME/KEY.declined   the digest of the template that they have declined
 *   NAME/passkey.json   the principal of their passkey, written once when they register
 *   NAME/KEY.key        the descriptors of their keys
 *   NAME/anchor.json    the anchor of those keys, if it is not the console's
 *
 * NAME always comes from the session, never from the request. */
#include "integrations/console/owners.h"
#include "integrations/console/vaults.h"
#include "private/policy.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

void person_path(char out[static PATH_MAX], const struct call *call, const char *file,
                 const char *suffix)
{
    snprintf(out, PATH_MAX, "%s/%s/%s%s", call->console->config->data_owners, call->person, file,
             suffix);
}

static void client_key_path(char out[static PATH_MAX], const struct console *c)
{
    snprintf(out, PATH_MAX, "%s/consent.pem", c->state);
}

static pl_err make_directory(const char *path)
{
    return mkdir(path, 0755) == 0 || errno == EEXIST ? PL_OK : pl_file_err(errno);
}

static pl_err write_json(const char *path, const json_t *json, enum pl_file_how how)
{
    char *text = json_dumps(json, JSON_INDENT(2) | JSON_SORT_KEYS);
    PL_REQUIRE(text, NO_MEMORY);
    const pl_err e = pl_file_write(path, pl_span_str(text), 0644, how);
    free(text);
    return e;
}

pl_err owners_start(const struct console *c)
{
    const char *dir = c->config->data_owners;
    char path[PATH_MAX];
    json_auto_t *principal = NULL;
    if (!dir)
        return PL_OK;
    PL_TRY(pl_hsm_explain(strlen(dir) < STATE_SIZE ? make_directory(dir) : PL_FAIL(FILE_KIND), "%s",
                          dir));
    client_key_path(path, c);
    PL_TRY(console_client_principal(&principal, path));
    snprintf(path, sizeof(path), "%s/console.json", dir);
    return pl_hsm_explain(write_json(path, principal, PL_FILE_REPLACE), "%s", path);
}

/* ---- Keys ------------------------------------------------------------------------------------ */

void own_key_close(struct own_key *key)
{
    pl_admin_close(key->admin);
    pl_hsm_close(key->hsm);
}

static bool is_silent(void *console, const struct pl_place *vault, unsigned waited_ms)
{
    json_auto_t *down = vaults_down(console);
    return json_object_get(down, vault->endpoint) || vault_is_overdue(vault, waited_ms);
}

/* A person's keys may have another anchor, and are read with another client key. */
pl_err own_key_open(struct own_key *out, const struct call *call)
{
    char descriptor[PATH_MAX], anchor[PATH_MAX], client_key[PATH_MAX];
    struct pl_hsm_config config = hsm_config(call->console);
    person_path(descriptor, call, call->subject, KEY_SUFFIX);
    person_path(anchor, call, "anchor.json", "");
    client_key_path(client_key, call->console);
    PL_REQUIRE(access(descriptor, F_OK) == 0, NAME_UNKNOWN);
    const struct pl_app_config app = {.no_tee = true, .client_key = client_key};
    config.app = &app;
    config.as_owner = false;
    config.give_up = is_silent;
    config.give_up_arg = call->console;
    if (access(anchor, F_OK) == 0)
        config.anchor = anchor;
    PL_TRY(pl_hsm_open(&out->hsm, &config));
    return pl_admin_open(&out->admin, out->hsm, descriptor);
}

struct reply own_key_error(const struct own_key *key, const struct call *call, pl_err e)
{
    return key->admin ? key_error(key->admin, e) : own_error(call, e);
}

struct reply own_error(const struct call *call, pl_err e)
{
    if (pl_err_code(e) == PL_E_NAME_UNKNOWN)
        return reply_refuse(404, "NOT_FOUND", "You have no key of that name.");
    pl_event(PL_LOG_WARN, "data-owner-key", "name", call->person, "key", call->subject, "error",
             pl_error_name(e), "detail", pl_hsm_detail(), NULL);
    return reply_refuse(422, pl_error_name(e),
                        "The console cannot open this key. Tell the service's operator.");
}

struct reply own_key_show(const struct call *call)
{
    struct own_key key PL_CLEANUP(own_key_close) = {0};
    pl_err e = own_key_open(&key, call);
    if (e == PL_OK)
        e = pl_admin_read_staged(key.admin);
    return e == PL_OK ? reply_ok(key_describe(key.admin)) : own_key_error(&key, call, e);
}

static json_t *key_names(const char *path, const char *suffix)
{
    char name[NAME_MAX + 1];
    json_t *names = json_array();
    DIR *dir = opendir(path);
    for (const struct dirent *entry; dir && (entry = readdir(dir));) {
        const char *dot = strrchr(entry->d_name, '.');
        if (!dot || strcmp(dot, suffix) != 0)
            continue;
        snprintf(name, sizeof(name), "%.*s", (int)(dot - entry->d_name), entry->d_name);
        if (console_is_name(name, PL_HSM_NAME_MAX))
            json_array_append_new(names, json_string(name));
    }
    if (dir)
        closedir(dir);
    return names;
}

/* ---- The person ------------------------------------------------------------------------------ */

struct reply own_show(const struct call *call)
{
    char own[PATH_MAX], path[PATH_MAX];
    person_path(own, call, "", "");
    person_path(path, call, "passkey.json", "");
    return reply_ok(json_pack("{so,so,so,so?}", "keys", key_names(own, KEY_SUFFIX), "grants",
                              key_names(own, GRANT_SUFFIX), "templates",
                              key_names(call->console->config->data_owners, TEMPLATE_SUFFIX),
                              "passkey", json_load_file(path, 0, NULL)));
}

/* A session cannot replace the passkey, which the service may put into the policy of a new key. */
struct reply own_passkey_add(const struct call *call)
{
    char path[PATH_MAX];
    json_auto_t *principal = passkey_principal(call);
    if (!principal)
        return reply_refuse(400, "PASSKEY_KEY", "The credential id or the public key is invalid.");
    person_path(path, call, "", "");
    pl_err e = make_directory(path);
    person_path(path, call, "passkey.json", "");
    if (e == PL_OK)
        e = write_json(path, principal, PL_FILE_NEW);
    if (pl_err_code(e) == PL_E_FILE_EXISTS)
        return reply_refuse(409, "NAME_TAKEN", "You have registered a passkey already.");
    if (e != PL_OK) {
        pl_event_error("write-failed", path, e);
        return reply_error(e, "");
    }
    pl_event(PL_LOG_INFO, "passkey-registered", "data_owner", call->person, NULL);
    return own_show(call);
}

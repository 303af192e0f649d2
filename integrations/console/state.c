/* The state directory: its layout, its version and the console's own key. */
#include "integrations/console/internal.h"
#include "platform/input/input.h"
#include "private/signer.h"

#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

enum { STATE_VERSION = 1, VERSION_FILE_MAX = 4096 };

static const char version_member[] = "pleiad_console_state";

/* Whoever can write to the directory can give themselves a session. */
static pl_err make_directory(const struct console *c, const char *kind)
{
    char path[PATH_MAX];
    struct stat st;
    record_path(path, c, kind, "");
    if ((mkdir(path, 0700) != 0 && errno != EEXIST) || stat(path, &st) != 0)
        return pl_hsm_explain(pl_file_err(errno), "%s", c->state);
    if (st.st_uid != geteuid() || (st.st_mode & 022))
        return pl_hsm_explain(PL_FAIL(HOME_OTHERS), "%s", c->state);
    return PL_OK;
}

/* A directory without the file is new, or from before there were versions, which is version 1. */
static pl_err check_version(const struct console *c)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    char path[PATH_MAX];
    snprintf(path, sizeof(path), "%s/version", c->state);
    if (access(path, F_OK) != 0 && errno == ENOENT) {
        json_auto_t *current = json_pack("{si}", version_member, STATE_VERSION);
        return record_write(c, ".", "version", current);
    }
    PL_TRY(pl_hsm_explain(pl_input_read(&text, path, VERSION_FILE_MAX), "%s", path));
    json_auto_t *file = json_loadb((const char *)text.p, text.n, 0, NULL);
    const long long version = json_integer_value(json_object_get(file, version_member));
    if (version > STATE_VERSION)
        return pl_hsm_explain(PL_FAIL(CONSOLE_STATE),
                              "%s has version %lld, and this program reads version %d", c->state,
                              version, STATE_VERSION);
    if (version < 1)
        return pl_hsm_explain(PL_FAIL(CONSOLE_STATE), "%s is damaged; it should be {\"%s\":%d}",
                              path, version_member, STATE_VERSION);
    return PL_OK;
}

pl_err state_open(struct console *c)
{
    static const char *const kinds[] = {"changes",    "discarded", "invitations", "passkeys",
                                        "promotions", "requests",  "sessions",    "signatures"};
    const struct console_config *config = c->config;
    const int n = config->state
                      ? snprintf(c->state, sizeof(c->state), "%s", config->state)
                      : snprintf(c->state, sizeof(c->state), "%s/console", config->hsm.folder);
    PL_REQUIRE(n > 0 && n < STATE_SIZE, FILE_KIND);
    if (!config->state && access(config->hsm.folder, F_OK) != 0)
        return pl_hsm_explain(PL_FAIL(DEV_NONE), "%s", config->hsm.folder);
    PL_TRY(make_directory(c, ""));
    PL_TRY(check_version(c));
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++)
        PL_TRY(make_directory(c, kinds[i]));
    return PL_OK;
}

/* An approval names the client key that will present it, so that key must outlast a restart. */
static pl_err make_client_key(const char *path)
{
    if (access(path, F_OK) == 0)
        return PL_OK;
    return pl_hsm_explain(
        pl_signing_key_create(NULL, path, &(struct pl_key_file_options){.no_public_file = true}),
        "%s", path);
}

pl_err console_client_principal(json_t **out, const char *key_path)
{
    struct pl_signing_key *key = NULL;
    char hash[ID_SIZE];
    PL_TRY(make_client_key(key_path));
    PL_TRY(pl_hsm_explain(pl_signing_key_open(&key, key_path), "%s", key_path));
    pl_hex(hash, pl_span(pl_signing_key_sha256(key), 32));
    pl_signing_key_close(key);
    *out = json_pack("{ss,ss}", "kind", "key", "spki_sha256", hash);
    return PL_OK;
}

pl_err state_make_identity(char out_key[static PATH_MAX], const struct console *c)
{
    json_auto_t *principal = NULL;
    snprintf(out_key, PATH_MAX, "%s/client.pem", c->state);
    PL_TRY(console_client_principal(&principal, out_key));
    json_auto_t *stored = record_read(c, ".", "principal.json");
    return json_equal(principal, stored) ? PL_OK
                                         : record_write(c, ".", "principal.json", principal);
}

/* A temporary home for GnuPG, which has public keys of its own and shares the user's gpg-agent. */
#include "tools/secret/internal.h"

#include <ctype.h>
#include <dirent.h>
#include <gpgme.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define SETTINGS "no-autostart\ntrust-model always\n"

static pl_err put(const struct secret_view *v, const char *name, struct pl_span bytes)
{
    char path[sizeof(v->home) + 32];
    snprintf(path, sizeof(path), "%s/%s", v->home, name);
    return PL_LS_EXPLAIN(pl_file_write(path, bytes, 0600, PL_FILE_REPLACE), "%s", path);
}

/* Returns a path as gpgconf lists it for this home, or for the user's if `home` is NULL. The caller
 * frees it with gpgme_free. */
static char *ask_gpgconf(const char *home, const char *name)
{
    gpgme_ctx_t context = NULL;
    char *path = NULL;
    const bool answered = !gpgme_new(&context) &&
                          !gpgme_set_protocol(context, GPGME_PROTOCOL_GPGCONF) &&
                          !gpgme_ctx_set_engine_info(context, GPGME_PROTOCOL_GPGCONF, NULL, home) &&
                          !gpgme_op_conf_dir(context, name, &path);
    gpgme_release(context);
    return answered ? path : NULL;
}

/* gpgconf writes a colon, a comma and a percent sign as %XX. */
static void unescape(char out[static PATH_MAX], const char *text)
{
    size_t n = 0;
    for (; *text && n < PATH_MAX - 1; n++) {
        if (*text == '%' && isxdigit((unsigned char)text[1]) && isxdigit((unsigned char)text[2])) {
            out[n] = (char)strtoul((const char[]){text[1], text[2], '\0'}, NULL, 16);
            text += 3;
        } else {
            out[n] = *text++;
        }
    }
    out[n] = '\0';
}

/* GPGME has read these paths already, but it stops at a line of 1,024 bytes. */
bool secret_gnupg_path(char out[static PATH_MAX], const char *name)
{
    const char *known = gpgme_get_dirinfo(name);
    char *asked = known ? NULL : ask_gpgconf(NULL, name);
    unescape(out, known ?: asked ?: "");
    gpgme_free(asked);
    return *out != '\0';
}

/* GnuPG seeks its agent below /run/user if that exists, and otherwise in the home. */
static pl_err link_agent(struct secret_view *v)
{
    char agent[PATH_MAX];
    char *socket = ask_gpgconf(v->home, "agent-socket");
    const bool linked =
        socket && secret_gnupg_path(agent, "agent-socket") && symlink(agent, socket) == 0;
    if (linked)
        v->socket = socket;
    else
        gpgme_free(socket);
    PL_LS_REQUIRE(linked, GNUPG, "gpg-agent cannot be linked into %s; check `gpgconf --list-dirs`",
                  v->home);
    return PL_OK;
}

pl_err secret_view_open(struct secret_view *v, struct pl_span keyring)
{
    char home[sizeof(v->home)] = "/tmp/pleiad-gnupg.XXXXXX";
    PL_LS_REQUIRE(mkdtemp(home), GNUPG, "no folder can be made in /tmp; check its mode and space");
    memcpy(v->home, home, sizeof(home));
    PL_TRY(put(v, "gpg.conf", PL_LIT(SETTINGS)));
    PL_TRY(put(v, "pubring.gpg", keyring));
    return link_agent(v);
}

void secret_view_close(struct secret_view *v)
{
    if (v->socket) {
        (void)unlink(v->socket);
        *strrchr(v->socket, '/') = '\0';
        (void)rmdir(v->socket);
        gpgme_free(v->socket);
    }
    DIR *folder = *v->home ? opendir(v->home) : NULL;
    if (folder) {
        for (const struct dirent *entry; (entry = readdir(folder));)
            (void)unlinkat(dirfd(folder), entry->d_name, 0);
        (void)closedir(folder);
        (void)rmdir(v->home);
    }
    *v = (struct secret_view){0};
}

/* pleiad key public --format age and age-identity. */
#include "integrations/age/age.h"
#include "platform/input/input.h"
#include "tools/use/use.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>

enum { TEXT_MAX = 16 * PATH_MAX };

static void put_path(struct pl_wr *w, const char *path)
{
    char absolute[PATH_MAX];
    pl_wr_str(w, path && realpath(path, absolute) ? absolute : "");
    pl_wr_u8(w, 0);
}

static void put_key_name(struct pl_wr *w, const char *name)
{
    static const char agent[] = "ssh-agent:";
    if (!name || pl_signing_key_names_file(name)) {
        put_path(w, name);
    } else if (strncmp(name, agent, strlen(agent)) == 0 && tool_exists(name + strlen(agent))) {
        pl_wr_str(w, agent);
        put_path(w, name + strlen(agent));
    } else {
        pl_wr_str(w, name);
        pl_wr_u8(w, 0);
    }
}

/* The fields of enum age_field, from the options with which this command reached the key. */
static pl_err write_identity(struct pl_wr *out, const struct tool *t, const struct tool_use *u)
{
    struct pl_wr fields PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_MAX);
    char path[PL_HSM_PATH_SIZE];
    const char *folder = tool_exists(tool_home_name(t)) ? tool_home_name(t) : NULL;
    bool named = false;
    PL_TRY(pl_hsm_folder_find(path, &named, folder, tool_key_locator(&u->found)));
    pl_wr_str(&fields, named ? u->subject : "");
    put_path(&fields, named ? NULL : path);
    put_path(&fields, folder);
    put_path(&fields, tool_text(t, "anchor"));
    put_key_name(&fields, tool_text(t, "identity"));
    put_path(&fields, tool_text(t, "token"));
    pl_wr_str(&fields, tool_job_who(t, TOOL_APP) == TOOL_OWNER ? "owner" : "app");
    pl_wr_u8(&fields, 0);
    pl_encode_bech32(out, AGE_IDENTITY_PREFIX, pl_wr_span(&fields));
    return pl_wr_end(&fields);
}

int tool_age_public(struct tool *t, struct tool_use *u, bool identity)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_MAX);
    struct pl_span point;
    if (strcmp(pl_hsm_key_type(u->key), "x25519") != 0)
        return tool_fail_with(t, u->subject, PL_FAIL(FORMAT_TYPE), "age needs an x25519 key");
    point.p = pl_hsm_result_bytes(u->result, &point.n);
    pl_wr_str(&text, identity ? "# recipient: " : "");
    pl_encode_bech32(&text, AGE_RECIPIENT_PREFIX, point);
    pl_wr_str(&text, identity ? "\n" : "");
    const pl_err e = identity ? write_identity(&text, t, u) : PL_OK;
    if (e != PL_OK || text.bad)
        return tool_use_fail(t, u->subject, e != PL_OK ? e : pl_wr_end(&text));
    return tool_use_print_bytes(t, u, "public_key", TOOL_OUT_TEXT, pl_wr_span(&text));
}

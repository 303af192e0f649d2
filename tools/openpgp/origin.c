#include "tools/openpgp/origin.h"

#include "platform/input/input.h"
#include "platform/platform.h"
#include "tools/home.h"

#include <string.h>
#include <unistd.h>

enum { SETTINGS_MAX = 1 << 20, PATH_SIZE = PL_HSM_PATH_SIZE + 16 };

static void settings_path(char out[static PATH_SIZE], const char *descriptor)
{
    const char *dot = strrchr(descriptor, '.');
    const size_t n =
        dot && strcmp(dot + 1, "key") == 0 ? (size_t)(dot - descriptor) : strlen(descriptor);
    snprintf(out, PATH_SIZE, "%.*s.transit", (int)n, descriptor);
}

int openpgp_origin_write(struct tool *t, struct tool_use *u, const struct pl_hsm_key_spec *spec,
                         const struct pl_import_openpgp *origin)
{
    char descriptor[PL_HSM_PATH_SIZE], path[PATH_SIZE], text[128], hex[2 * PL_SHA1_BYTES + 1];
    bool named = false;
    if (spec->descriptor
            ? access(spec->descriptor, F_OK) == 0
            : pl_hsm_key_find(descriptor, &named, u->hsm, spec->name) == PL_OK && named)
        return -1; /* the import reports it */
    pl_err e =
        spec->descriptor ? PL_OK : pl_hsm_folder_new_key(descriptor, tool_home_name(t), spec->name);
    if (e != PL_OK)
        return tool_use_fail(t, spec->name, e);
    settings_path(path, spec->descriptor ? spec->descriptor : descriptor);
    pl_hex(hex, PL_ARR(origin->fingerprint));
    snprintf(text, sizeof(text), "{\"openpgp\": {\"created\": %u, \"fingerprint\": \"%s\"}}\n",
             origin->created_s, hex);
    e = pl_file_write(path, pl_span_str(text), 0644, PL_FILE_REPLACE);
    if (e != PL_OK)
        return tool_fail(t, path, e);
    tool_note(t, "its fingerprint is %s; if you copy the descriptor, copy %s with it", hex, path);
    return -1;
}

int openpgp_origin_read(struct tool *t, struct tool_use *u, struct pl_import_openpgp *out)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    char descriptor[PL_HSM_PATH_SIZE], path[PATH_SIZE];
    bool named = false;
    uint64_t created_s = 0;
    if (pl_hsm_key_find(descriptor, &named, u->hsm, tool_key_locator(&u->found)) != PL_OK)
        return -1; /* the key was opened without a file */
    settings_path(path, descriptor);
    const pl_err e = pl_input_read_document(&text, path, SETTINGS_MAX);
    if (e != PL_OK)
        return pl_err_code(e) == PL_E_FILE_MISSING ? -1 : tool_fail(t, path, e);
    const struct pl_span origin = pl_json_member(pl_wr_span(&text), "openpgp");
    const struct pl_span hex = pl_json_member(origin, "fingerprint");
    if (!origin.n)
        return -1;
    if (pl_undecimal(&created_s, pl_json_member(origin, "created")) != PL_OK ||
        created_s > UINT32_MAX || hex.n < 2 ||
        pl_unhex(out->fingerprint, sizeof(out->fingerprint), pl_span_sub(hex, 1, hex.n - 2)) !=
            PL_OK)
        return tool_fail_with(t, path, PL_FAIL(ENCODING),
                              "\"openpgp\" needs \"created\" and \"fingerprint\", as `gpg "
                              "--list-keys --with-colons` shows them");
    out->created_s = (uint32_t)created_s;
    return -1;
}

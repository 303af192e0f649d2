/* What rotate, hand-over, replicate and reshare need to know about a key's copies. */
#include "tools/key/custody.h"

#include <string.h>
#include <strings.h>

bool tool_key_is_at(const struct pl_admin *admin, const char *vault)
{
    char id[2 * PL_ID_BYTES + 1];
    for (size_t i = 0; vault && i < pl_admin_key(admin)->vaults; i++) {
        pl_hex(id, PL_ARR(pl_admin_key(admin)->vault[i].place.vault_id));
        if (strncasecmp(id, vault, strlen(vault)) == 0)
            return true;
    }
    return false;
}

bool tool_is_threshold_key(const char *descriptor)
{
    static struct pl_descriptor_info info;
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    return descriptor && tool_read(&text, descriptor, TOOL_FILE_MAX) == PL_OK &&
           pl_descriptor_info(&info, NULL, text.p, text.n) == PL_OK && info.k > 1 &&
           strcmp(pl_hsm_descriptor_type(text.p, text.n), "raw_share") != 0;
}

bool tool_key_is_threshold(const struct tool_changing *k)
{
    char path[PL_HSM_PATH_SIZE];
    return k->each->hsm && tool_change_file(path, k) == PL_OK && tool_is_threshold_key(path);
}

pl_err tool_key_leave_out(const struct tool_changing *k, const char *why)
{
    return tool_change_set(k, k->key->named ? TOOL_KEY_FAILED : TOOL_KEY_SKIPPED, why);
}

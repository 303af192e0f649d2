/* pleiad vault operator: the digest that binds a new vault to whoever configures it. */
#include "private/team.h"
#include "policy/backup/unlock.h"
#include "tools/config.h"

#include <stdio.h>
#include <string.h>

pl_err tool_operator_unlockable(char hex[static 65])
{
    struct pl_crypto *c;
    uint8_t sealed[32], unlockable[32];
    PL_TRY(pl_unhex(sealed, sizeof(sealed), pl_span_str(hex)));
    PL_TRY(pl_crypto_new(&c));
    const pl_err e = pl_unlock_operator(c, unlockable, sealed);
    pl_crypto_free(c);
    PL_TRY(e);
    pl_hex(hex, PL_ARR(unlockable));
    return PL_OK;
}

bool tool_operator_fits(const char *shown, const char authority[static 65])
{
    char other[65];
    memcpy(other, authority, sizeof(other));
    return strcmp(shown, authority) == 0 ||
           (tool_operator_unlockable(other) == PL_OK && strcmp(shown, other) == 0);
}

int tool_vault_operator(struct tool *t)
{
    char failed[PATH_MAX] = "", digest[65];
    struct tool_home h;
    pl_err e = tool_home(&h, t, true);
    if (e != PL_OK)
        return tool_fail(t, tool_home_name(t), e);
    e = tool_operator(digest, &h, tool_text(t, "config"), failed);
    if (e == PL_OK && pl_team_is_folder(h.dir) && !tool_text(t, "config") &&
        !tool_flag(t, "sealed"))
        e = tool_operator_unlockable(digest);
    if (e != PL_OK)
        return tool_fail(t, failed, e);
    printf(t->json ? "{\"operator\":\"%s\"}\n" : "%s\n", digest);
    return TOOL_DONE;
}

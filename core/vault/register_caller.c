/* Shared with the client, which must know how a vault will judge it. */
#include "policy/roster.h"
#include "vault/register.h"

#include <string.h>

pl_err pl_register_caller(struct pl_register_caller *out, struct pl_crypto *c,
                          const struct pl_roster *roster, const struct pl_roster_member *who)
{
    uint8_t digest[32];
    *out = (struct pl_register_caller){.serial = roster ? roster->m.serial : 0,
                                       .pins = pl_roster_has_annex(roster),
                                       .member = who != NULL,
                                       .creator = pl_member_creates(who),
                                       .admin = who && who->role == PL_API_ROLE_ADMIN};
    if (roster)
        memcpy(out->roster, roster->sha256, sizeof(out->roster));
    if (!who)
        return PL_OK;
    PL_TRY(pl_sha256_one(c, digest, pl_span_str(who->name)));
    memcpy(out->maker, digest, sizeof(out->maker));
    return PL_OK;
}

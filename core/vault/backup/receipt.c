/* Receipts for stored backups: see backup.h. */
#include "vault/backup/internal.h"

#include <string.h>

pl_err pl_backup_receipt_read(struct pl_stored_backup *out, const struct pl_env *env,
                              const struct pl_peer *peer, const struct pl_api_backup_receipt *m)
{
    struct pl_parts parts PL_CLEANUP(pl_parts_free) = {0};
    struct pl_page page;
    PL_REQUIRE(peer->has_key, DENIED);
    PL_TRY(pl_page_header_read(&page, env->crypto, env->self, m->header));
    PL_REQUIRE(memcmp(page.m.caller, peer->spki_sha256, sizeof(page.m.caller)) == 0, DENIED);
    PL_REQUIRE(page.m.last, BACKUP_PARTIAL);
    PL_REQUIRE(pl_parts_load(&parts, env->crypto, m->parts) == PL_OK, BACKUP_DAMAGED);
    PL_REQUIRE(memcmp(parts.sha256, page.m.parts, sizeof(parts.sha256)) == 0, BACKUP_MIXED);
    *out = (struct pl_stored_backup){.log_size = parts.m.log_size, .date_s = parts.m.date};
    memcpy(out->caller, page.m.caller, sizeof(out->caller));
    memcpy(out->parts, page.m.parts, sizeof(out->parts));
    return PL_OK;
}

/* A team of an earlier release may rely on a user's daily backups until it is upgraded. */
static bool may_give_receipt(const struct pl_roster *roster, const uint8_t caller[static 32])
{
    const struct pl_roster_member *who = pl_roster_by_key(roster, caller);
    return who && (who->role == PL_API_ROLE_ADMIN || pl_member_maintains(who) ||
                   !pl_roster_takes_holds(roster));
}

pl_err pl_backup_receipt_log(uint64_t *out_wait, struct pl_vault *v, const struct pl_log *log,
                             const struct pl_stored_backup *stored, struct pl_interval now)
{
    struct change ch = {.kind = PL_ENTRY_BACKED_UP,
                        .now = now,
                        .has_key = true,
                        .stored = {.size = stored->log_size, .date_s = stored->date_s}};
    PL_REQUIRE(may_give_receipt(pl_chain_head(&v->rosters), stored->caller), DENIED);
    /* A vault that was set back must not count keys that it has yet to make. */
    PL_REQUIRE(stored->log_size <= v->applied, BACKUP_EXPIRED);
    memcpy(ch.caller, stored->caller, sizeof(ch.caller));
    memcpy(ch.request, stored->parts, sizeof(ch.request));
    if (stored->log_size > v->milestones.backup.size)
        PL_TRY(pl_vault_write(v, log, &ch));
    *out_wait = v->applied;
    return PL_OK;
}

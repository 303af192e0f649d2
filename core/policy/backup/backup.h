/* A backup of one vault, as anybody can verify it.
 *
 * It starts with parts (policy/backup/unlock.h) that give the team's custodians a key, and goes on
 * with pages that are encrypted under that key. The vault signs a header for each page, which names
 * the parts and the header before it. The last header says that it is the last. */
#ifndef PL_POLICY_BACKUP_BACKUP_H
#define PL_POLICY_BACKUP_BACKUP_H

#include "policy/backup/unlock.h"

#define PL_BACKUP_PAGE_TYP "pleiad-backup-page-1"

enum {
    PL_PAGE_PLAIN = 128 * 1024, /* so that a page fits a request */
    PL_PAGE_BYTES = 180 * 1024, /* as a backup_page */
    PL_BATCH_PAGES = 4,         /* keys and records end with a batch of at most this many pages */
};

/* A page whose signature was verified. A zeroed one may be freed. */
struct pl_page {
    struct pl_api_backup_header m;
    uint8_t sha256[32];    /* of the header's statement */
    struct pl_span header; /* its signed envelope; borrowed */
    struct pl_span data;
    void *memory;
};
/* Reads the signed envelope of a header by this vault. BACKUP_DAMAGED. */
PL_CHECKED pl_err pl_page_header_read(struct pl_page *out, struct pl_crypto *c,
                                      const struct pl_vault_self *vault, struct pl_span header);
/* Reads a backup_page. Free *out in any case. BACKUP_DAMAGED, or BACKUP_MIXED for an intact page of
 * another backup. */
PL_CHECKED pl_err pl_page_load(struct pl_page *out, struct pl_crypto *c,
                               const struct pl_parts *parts, struct pl_span text);
void pl_page_free(struct pl_page *page);

/* How far a backup has been read. Zeroed: no page yet. */
struct pl_page_chain {
    uint64_t pages;
    uint8_t sha256[32]; /* of the newest */
    bool complete;
};
/* Adds the next page. BACKUP_PARTIAL after a gap, and BACKUP_MIXED for any other page. */
PL_CHECKED pl_err pl_page_chain_add(struct pl_page_chain *chain, const struct pl_page *page);

/* Whether these are the parts of a backup of this team that custodians can open. */
bool pl_parts_are_backup(const struct pl_parts *parts, const uint8_t team[static 32]);

/* A roster confirms at most one whole backup for each vault, and one size of the log for listed
 * copies. The latter entry has no date, because such copies may come from several backups. */
static inline bool pl_restore_is_listed(const struct pl_api_team_restore *entry)
{
    return entry->date == 0;
}
/* The roster's confirmation of a whole backup for this vault, or NULL. */
const struct pl_api_team_restore *pl_roster_restored(const struct pl_roster *roster,
                                                     const uint8_t vault_id[static 32]);
/* The size of this vault's log below which the roster confirms listed copies, or 0. */
uint64_t pl_roster_listed_size(const struct pl_roster *roster, const uint8_t vault_id[static 32]);
/* Whether a copy in this vault may be from a backup. After a listed restore, that is so only while
 * the copy's descriptor still names a predecessor, because a repair would have rewritten it. */
bool pl_roster_may_have_restored(const struct pl_roster *roster, const uint8_t vault_id[static 32],
                                 bool is_at_successor);
/* Whether this entry is in force in the roster. */
bool pl_roster_has_restore(const struct pl_roster *roster, const struct pl_api_team_restore *entry);

#endif

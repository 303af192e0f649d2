/* A folder `backups` that is written from descriptions, and a team with four vaults.
 *
 * The manifests, indexes and ledgers are real. Each signed roster, statement or page is only a
 * reference to its description, so the linker replaces the functions that would verify it. */
#ifndef PL_TESTS_BACKUP_SHELF_H
#define PL_TESTS_BACKUP_SHELF_H

#include "client/backup/backup.h"
#include "client/hsm/round.h"
#include "private/restoring.h"
#include "rows.h"

enum {
    SHELF_VAULTS = 4,
    SHELF_BACKUPS = 12,
    SHELF_TEAM = 7,   /* the first byte of the team's id */
    SHELF_SERIAL = 5, /* of the backups' roster; the team's is twice that */
};

/* Zeroed, it is a good backup of the vaults 1 to 4, each with two pages and one key. */
struct backup {
    int64_t age_s, vaults_behind_s;
    int64_t needed_for_s; /* so far; 0: it was never needed */
    struct material {
        uint8_t subject;
        uint32_t oldest, newest;
        uint8_t values;
    } has[3];
    size_t unrestored; /* lost vaults in its roster */
    enum pl_backup_lack lack;
    int first_vault, more_keys, later_roster;
    int longer_log[SHELF_VAULTS], later_serial[SHELF_VAULTS];
    /* Each has a bit for each vault. The index counts on a missing file, but not on one that is
     * absent because its vault was down. */
    unsigned down, missing, damaged;
    const char *pages;  /* their numbers in the last vault's file; NULL: "12" */
    const char *spoilt; /* a file whose last byte is wrong */
    bool no_index, no_ledger, cut_ledger, no_records, unconfirmed, foreign, forked, after_loss;
    bool other_vault, other_team, other_basis, other_quorum, other_manifest; /* in the last file */
};

extern struct shelf {
    struct backup backup[SHELF_BACKUPS];
    uint8_t manifest[SHELF_BACKUPS][32];
    struct pl_roster roster;
    struct pl_anchor anchor;
    struct pl_team team;
    struct pl_hsm hsm;
    int64_t clock_ahead_s;
    /* The response to a round's request to its vault i. */
    pl_err (*answer)(struct pl_wr *out, struct pl_round *round, size_t i);
} shelf;

/* Starts again with these backups. They are called 'a', 'b' and so on, from the newest. */
void shelf_fill(const struct backup *backup, size_t n);
#define SHELF(...)                                                                                 \
    shelf_fill((const struct backup[]){__VA_ARGS__},                                               \
               sizeof((const struct backup[]){__VA_ARGS__}) / sizeof(struct backup))
/* Replaces the first n vaults. Vault 10 + i succeeds both vault i and vault 20 + i. */
void shelf_lose(size_t n);
void shelf_await_restore(struct pl_roster *roster);
/* Confirms that the first n successors have restored this backup. */
void shelf_confirm(char backup, size_t n);
const char *shelf_path(char backup);
/* Whether exactly these of the described backups are left. */
bool shelf_has(const char *backups);
void shelf_write_vault(const char *path, size_t backup, size_t vault);

#endif

/* A team's audit archive, which keeps the proved entries of each vault in a folder, and the record
 * through which a vault's removal waits for it. docs/review/protocols/archive.md describes both.
 * All functions block. */
#ifndef PL_PRIVATE_ARCHIVE_H
#define PL_PRIVATE_ARCHIVE_H

#include "private/audit.h"

/* A maintainer may not audit, so its folder has this second key, which is a member of the group. */
#define PL_AUDITOR_KEY_FILE "auditor.pem"
#define PL_AUDITOR_NAME     "%.25s-audit" /* of a maintainer's second key, from its own name */
#define PL_AUDITORS         "auditors"

/* ---- Writing --------------------------------------------------------------------------------- */

/* TEAM_ROLE unless the caller is an administrator or in PL_AUDITORS. Vaults would give any other
 * member an empty history. */
pl_err pl_archive_check_caller(const struct pl_hsm *hsm);

struct pl_archive_progress {
    uint64_t next; /* the archive has the entries below this index */
    uint64_t end;  /* all that was logged before the call is below this index; 0: it is unknown */
    bool is_complete; /* the archive has all of that; the two indexes may then be lower */
    bool has_more;    /* another call would find further entries that have receipts */
};
/* Adds up to one file of a vault's new entries to the archive, atomically. Errors: those of
 * pl_audit_read_vault() and pl_audit_check_growth(), FILE_*, DISK_FULL, ROSTER_TEAM, and AUDIT_TILE
 * if the archive's last file is damaged. */
pl_err pl_archive_extend(struct pl_archive_progress *out, struct pl_hsm *hsm,
                         const struct pl_place *vault, const char *folder);
/* Whether the vault says that its public checkpoint does not cover this index yet. That is not
 * verified, and costs the vault much less than a page of its log. False after an error. */
bool pl_archive_must_wait(struct pl_hsm *hsm, const struct pl_place *vault, uint64_t index);
/* Removes the files that have ended more than so many days ago, both by this machine's clock and by
 * a vault's. That includes the files of vaults that have left. It counts them also after an error,
 * which is FILE_*, ROSTER_TEAM or AUDIT_TILE. */
pl_err pl_archive_prune(size_t *out_files, struct pl_hsm *hsm, const char *archive, unsigned days);

/* ---- Reading --------------------------------------------------------------------------------- */

/* Something that a history lacks. */
struct pl_audit_gap {
    const uint8_t *vault_id;
    const char *problem; /* LEFT, GAP, EXPIRED, ARCHIVED, UNLISTED, or the name of `error` */
    const char *text;
    pl_err error; /* NULL unless something has failed to verify */
};

/* The log that an entry is in. */
struct pl_audit_log {
    const uint8_t *vault_id;
    const char *key;      /* its verifier key (C2SP signed-note) */
    const char *key_list; /* in which the vault has signed that key; NULL outside an archive */
};

struct pl_archive_order {
    const char *folder; /* NULL: there is no archive, and `each` is not called */
    int64_t since_s;    /* files and gaps that end before this are passed over */
    /* An error of either ends the reading. */
    pl_err (*each)(void *arg, const struct pl_audit_log *log, const struct pl_audit_entry *entry);
    pl_err (*gap)(void *arg, const struct pl_audit_gap *gap);
    void *arg;
};
/* Verifies and delivers the archive's entries, and checks that the logs of the listed vaults extend
 * it. It reports a gap for each vault that has left, and each missing or damaged file. FILE_MISSING
 * if the folder is no archive. */
pl_err pl_archive_read(struct pl_hsm *hsm, const struct pl_archive_order *order);
/* The same with the caller and the anchor of a key's handle. */
pl_err pl_archive_read_as(struct pl_admin *admin, const struct pl_archive_order *order);

/* ---- Vaults that leave ----------------------------------------------------------------------- */

enum { PL_DEPARTURES_MAX = 512 };

struct pl_departures {
    uint8_t archivist[32]; /* the SPKI hash of the member who archives; zeros: there is none */
    size_t n;
    /* A vault that has left or was about to. An administrator raises `asked`, and the maintainer
     * sets `done` to that number once the archive has every entry from before. */
    struct pl_departure {
        uint8_t vault_id[PL_ID_BYTES];
        uint32_t asked, done;
    } at[PL_DEPARTURES_MAX];
};
/* *out is empty unless an administrator or a maintainer has written the record. RECORD_*. */
pl_err pl_departures_read(struct pl_departures *out, struct pl_hsm *hsm);
/* Adds these rows to the record, and raises its numbers to theirs. The archivist is taken only if
 * the record has none. NAME_TAKEN, RECORD_*. */
pl_err pl_departures_merge(struct pl_hsm *hsm, const struct pl_departures *news);
/* Finds or adds a vault's row. A full list loses its oldest. */
struct pl_departure *pl_departure_of(struct pl_departures *all, const uint8_t *vault_id);
/* False, with *out empty, if the payload is no such record. */
bool pl_departures_parse(struct pl_departures *out, struct pl_bytes payload);

#endif

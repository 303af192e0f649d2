/* The files of an audit archive. VAULT_ID/FROM.jsonl has one vault's entries from that index on,
 * which is written with 20 digits. Its first line is
 *
 *     {"entries":N, "from":INDEX, "key_list":B64U, "lacks_before":TIME, "next":INDEX, "root":HEX,
 *      "since":TIME, "size":N, "team":ID, "typ":"pleiad-audit-archive-3", "until":TIME}
 *
 * and N lines follow. Each is a key_log with only chained entries, or a key_log_entry with its
 * receipt. A file without the entries of rosters and holds is a pleiad-audit-archive-2. If it also
 * has only the second kind of line, it is a pleiad-audit-archive-1.
 *
 * VAULT_ID/removed.json is the first line of the newest file that the retention has removed, with
 * N = 0. It explains the gap to readers, and has the position if no other file is left. */
#ifndef PL_CLIENT_ADMIN_ARCHIVE_H
#define PL_CLIENT_ADMIN_ARCHIVE_H

#include "client/admin/audit.h"
#include "private/archive.h"

#include <dirent.h>

enum { PL_SEGMENT_BYTES = 8 << 20 };

struct pl_archive_segment_head {
    uint8_t team[32], key_list[PL_KEY_LIST_BYTES];
    size_t key_list_n;
    uint64_t from, next, entries; /* it has so many lines, whose entries are all below `next` */
    bool is_chained;              /* the file is at least of version 2 */
    bool has_team;                /* it is of version 3 */
    int64_t since_s, until_s;     /* the period that it covers */
    int64_t lacks_before_s;    /* the vault's retention had ended for older entries; 0: for none */
    struct pl_head checkpoint; /* the last that was seen */
};

struct pl_archive_segment {
    struct pl_archive_segment_head head;
    struct pl_span lines; /* after the first */
    char path[PL_HSM_PATH_SIZE];
    struct pl_wr text;
};

/* Removes the first line from *text, and returns it. */
struct pl_span pl_archive_line(struct pl_span *text);
/* Sets the head and the lines, which borrow from `text`. AUDIT_TILE. */
PL_CHECKED pl_err pl_archive_segment_parse(struct pl_archive_segment *out, struct pl_span text);
void pl_archive_segment_free(struct pl_archive_segment *s);

/* The files of one vault, oldest first. */
struct pl_archive_segments {
    char folder[PL_HSM_PATH_SIZE];
    struct dirent **entry;
    size_t n;
};
/* A vault without a folder has none. Free a zeroed *out in any case. */
PL_CHECKED pl_err pl_archive_segments_list(struct pl_archive_segments *out, const char *archive,
                                           const uint8_t vault_id[static PL_ID_BYTES]);
void pl_archive_segments_free(struct pl_archive_segments *all);
/* Free a zeroed *out in any case. FILE_*, AUDIT_TILE, ROSTER_TEAM. */
PL_CHECKED pl_err pl_archive_segment_read(struct pl_archive_segment *out,
                                          const struct pl_archive_segments *all, size_t i,
                                          const struct pl_hsm *hsm);
/* The same for its first line alone. */
PL_CHECKED pl_err pl_archive_head_read(struct pl_archive_segment *out,
                                       const struct pl_archive_segments *all, size_t i,
                                       const struct pl_hsm *hsm);
/* The same for removed.json. The head stays zeroed if nothing was ever removed. */
PL_CHECKED pl_err pl_archive_removed_read(struct pl_archive_segment *out,
                                          const struct pl_archive_segments *all,
                                          const struct pl_hsm *hsm);
PL_CHECKED pl_err pl_archive_removed_write(const struct pl_archive_segments *all,
                                           struct pl_archive_segment_head newest);
/* Removes the first n files. */
PL_CHECKED pl_err pl_archive_segments_remove(const struct pl_archive_segments *all, size_t n);
/* Adds or replaces the file that begins at head->from. */
PL_CHECKED pl_err pl_archive_segment_write(const struct pl_archive_segments *all,
                                           const struct pl_archive_segment_head *head,
                                           struct pl_span lines);

#endif

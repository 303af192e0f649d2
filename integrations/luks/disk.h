/* A disk key split over vaults, from format to open, inside one attested process. */
#ifndef PL_LUKS_DISK_H
#define PL_LUKS_DISK_H

#include "private/app.h"

struct pl_disk_order {
    const char *path; /* the container: a file or a block device */
    const struct pl_anchor *anchor;
    const struct pl_place *place;
    size_t places;
    const char *name; /* of the key; also checked on open, NULL there: any the anchor covers */
    unsigned deadline_ms;
    unsigned vendors; /* as in pl_split_order and pl_recover_order */
    /* format */
    uint64_t bytes;            /* of a container that does not exist yet */
    unsigned k, n, min_vaults; /* as in pl_split_order */
    bool anew;                 /* an interrupted format is dropped, not ended */
    const void *grant;
    size_t grant_bytes;
    const char *descriptor; /* a copy of the descriptor stays there; NULL: none */
    bool overwrite;         /* whatever is in it */
    /* open */
    const char *mapper; /* NULL: only try the key */
    unsigned linger_ms;
};

/* Makes the container with a fresh key, splits the key, writes the token. What exists is used as it
 * is when it holds nothing: its first 32 MiB and its last are zeros; else LUKS_DATA.
 *
 * An interrupted format of the same container is brought to its end, or undone and done anew, at
 * whatever moment it died; *resumed (may be NULL) says which. What it takes over is its own header,
 * whose label says that it is unfinished, or what libcryptsetup writes before that, never what came
 * there since. While it runs, and after it died, these lie beside the container, or where
 * `descriptor` says, none with a secret or a share: PATH.pleiad, PATH.pleiad.new and
 * PATH.pleiad.journal (see pl_split). If they are lost, as those in /dev are, it is done anew.
 * LUKS_BUSY while another has the container locked. SPLIT_STUCK while too few of its vaults answer.
 */
[[nodiscard]] pl_err pl_disk_format(struct pl_app *app, const struct pl_disk_order *o,
                                    enum pl_resumed *resumed, struct pl_report *report);
/* Loads the header, recovers the key that is bound to it, opens the same header with it. Whether a
 * mapper name can be had is asked before the vaults are. */
[[nodiscard]] pl_err pl_disk_open(struct pl_app *app, const struct pl_disk_order *o,
                                  struct pl_report *report);
/* What failed, beside the error: what libcryptsetup said, or pl_app_detail; "" for nothing. */
const char *pl_disk_detail(const struct pl_app *app);

#endif

/* Earlier releases meant a key's newest version everywhere. The file keys/.pinned-since has the
 * Unix time from which a folder has not done so, or 0 if it never has. */
#include "private/pinned.h"
#include "client/keys/keys.h"
#include "client/store/store.h"

#include <stdlib.h>
#include <time.h>

enum { TIME_BYTES = 24, DOUBT_MAX_S = 300 };

/* Returns INT64_MAX for a folder that cannot note the time, which so keeps meaning the newest. */
static int64_t read_since(const char *folder)
{
    char path[PL_HSM_PATH_SIZE], digits[TIME_BYTES + 1] = "";
    struct pl_wr text = pl_wr_fixed(digits, TIME_BYTES);
    if (!folder || pl_hsm_join(path, folder, PL_STORE_DIRECTORY) != PL_OK || !pl_file_there(path))
        return 0;
    if (pl_store_begin_pinning(path, folder, time(NULL)) != PL_OK ||
        pl_file_read(&text, path, TIME_BYTES) != PL_OK)
        return INT64_MAX;
    return strtoll(digits, NULL, 10);
}

bool pl_hsm_begin_pinning(const struct pl_hsm *hsm) { return read_since(hsm->folder) != INT64_MAX; }

/* A vault dates a version by the earliest time that its clock allows. */
static int64_t clock_doubt(const struct pl_api_key *m)
{
    const int64_t doubt_s = m->created_latest / 2 - m->created_earliest / 2;
    return doubt_s < DOUBT_MAX_S ? doubt_s : DOUBT_MAX_S;
}

pl_err pl_hsm_usable_versions(struct pl_usable_versions *out, const struct pl_hsm_key *key,
                              const struct pl_hsm_result *description)
{
    struct pl_parsed parsed PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_key m;
    *out = (struct pl_usable_versions){0};
    PL_TRY(pl_parse(&parsed, PL_API_key, &m, pl_result_span(description)));
    const int64_t since_s = m.versions.n > 1 ? read_since(key->hsm->folder) : 0;
    /* The newest comes first, and a restore may have lost some. */
    for (size_t i = 0; i < m.versions.n && m.versions.v[i].version >= m.min_version; i++) {
        out->oldest = (uint32_t)m.versions.v[i].version;
        if (!out->pinned && m.versions.v[i].created + clock_doubt(&m) < since_s)
            out->pinned = out->oldest;
    }
    if (!out->pinned)
        out->pinned = out->oldest;
    return PL_OK;
}

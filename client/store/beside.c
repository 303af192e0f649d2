/* The files beside a descriptor, which may have any name and lie in any directory. */
#include "client/store/store.h"

#include <string.h>

/* The descriptor's path takes the place of NAME.key. */
static pl_err join_suffix(char out[static PL_HSM_PATH_SIZE], const char *descriptor,
                          const char *suffix)
{
    const char *own = pl_store_row(PL_STORE_KEY)->suffix;
    PL_REQUIRE(strncmp(suffix, own, strlen(own)) == 0, CALL_ARGUMENT);
    return pl_hsm_join(out, descriptor, suffix + strlen(own));
}

pl_err pl_store_beside(char out[static PL_HSM_PATH_SIZE], const char *descriptor,
                       enum pl_store_kind kind)
{
    return join_suffix(out, descriptor, pl_store_row(kind)->suffix);
}

pl_err pl_store_former_path(char out[static PL_HSM_PATH_SIZE], const char *descriptor,
                            enum pl_store_kind kind, const uint8_t id[static PL_STORE_ID_BYTES])
{
    char suffix[PL_SUFFIX_SIZE];
    pl_store_former_suffix(suffix, kind, id);
    return join_suffix(out, descriptor, suffix);
}

bool pl_store_has(const char *descriptor, enum pl_store_kind kind)
{
    char path[PL_HSM_PATH_SIZE];
    return pl_store_beside(path, descriptor, kind) == PL_OK && pl_file_there(path);
}

pl_err pl_store_replace(const char *descriptor, enum pl_store_kind kind, struct pl_span contents)
{
    return pl_store_replace_as(descriptor, kind, contents, PL_FILE_REPLACE);
}

pl_err pl_store_replace_as(const char *descriptor, enum pl_store_kind kind, struct pl_span contents,
                           enum pl_file_how how)
{
    char path[PL_HSM_PATH_SIZE];
    PL_TRY(pl_store_beside(path, descriptor, kind));
    return pl_hsm_explain(pl_file_write(path, contents, pl_store_row(kind)->mode, how), "%s", path);
}

pl_err pl_store_remove(const char *descriptor, enum pl_store_kind kind)
{
    char path[PL_HSM_PATH_SIZE];
    PL_TRY(pl_store_beside(path, descriptor, kind));
    return pl_hsm_explain(pl_remove_file(path), "%s", path);
}

#include "private/folder.h"
#include "platform/input/input.h"
#include "platform/platform.h"
#include "platform/replaceable.h"
#include "private/explain.h"

#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

/* Gramine does not show the host's owners and directories, so nothing is checked there. */
pl_err pl_require_irreplaceable(const char *path)
{
    char cause[PL_REPLACEABLE_SIZE];
    if (pl_library_os() || !pl_path_is_replaceable(cause, path))
        return PL_OK;
    return pl_hsm_explain(
        pl_input_blame(PL_FAIL(HOME_OTHERS), path, (struct pl_input_place){}, cause), "%s", cause);
}

pl_err pl_folder_require_own(const char *folder)
{
    static const char *const anchors[] = {"team.json", "customer.json", "owner.pub"};
    char path[PATH_MAX];
    struct stat st;
    PL_REQUIRE(stat(folder, &st) == 0 && S_ISDIR(st.st_mode), DEV_NONE);
    PL_REQUIRE(st.st_uid == geteuid() && (st.st_mode & (S_IWGRP | S_IWOTH)) == 0, HOME_OTHERS);
    PL_TRY(pl_require_irreplaceable(folder));
    if (!(st.st_mode & (S_IXGRP | S_IXOTH))) /* nobody else reaches its files */
        return PL_OK;
    for (size_t i = 0; i < sizeof(anchors) / sizeof(*anchors); i++) {
        (void)snprintf(path, sizeof(path), "%s/%s", folder, anchors[i]);
        PL_TRY(pl_require_irreplaceable(path));
    }
    return PL_OK;
}

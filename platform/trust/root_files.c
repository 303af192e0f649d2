/* Finding the files of root certificates. */
#include "platform/platform.h"
#include "platform/trust/trust.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static int pem_only(const struct dirent *e)
{
    const size_t n = strlen(e->d_name);
    return n > 4 && e->d_name[0] != '.' && strcmp(e->d_name + n - 4, ".pem") == 0;
}

static pl_err add(struct pl_root_paths *roots, const char *dir, const char *name, enum pl_tee tee)
{
    PL_REQUIRE(roots->n < PL_ROOTS_MAX, ROOTS_FULL);
    struct pl_root_path *r = &roots->root[roots->n++];
    *r = (struct pl_root_path){.tee = tee};
    for (size_t i = 0; i < strlen(name) - strlen(".pem") && i < PL_LABEL_MAX; i++) {
        r->label[i] = (char)tolower((unsigned char)name[i]);
        if (!strchr("abcdefghijklmnopqrstuvwxyz0123456789-._", r->label[i]))
            r->label[i] = '-';
    }
    const int n = snprintf(r->path, sizeof(r->path), "%s/%s", dir, name);
    PL_REQUIRE(n > 0 && (size_t)n < sizeof(r->path), FILE_KIND);
    return PL_OK;
}

pl_err pl_root_paths_add(struct pl_root_paths *roots, const char *dir, enum pl_tee tee)
{
    struct dirent **list = NULL;
    const int n = scandir(dir, &list, pem_only, alphasort);
    pl_err e = n < 0 ? pl_file_err(errno) : PL_OK;
    for (int i = 0; i < n; i++) {
        if (e == PL_OK)
            e = add(roots, dir, list[i]->d_name, tee);
        free(list[i]);
    }
    free((void *)list);
    return e;
}

pl_err pl_root_paths_of_folder(struct pl_root_paths *roots, const char *folder)
{
    char dir[PATH_MAX];
    for (unsigned t = PL_TEE_NONE + 1; t < PL_TEE_COUNT; t++) {
        const int n =
            snprintf(dir, sizeof(dir), "%s/roots/%s", folder, pl_tee_text((enum pl_tee)t));
        PL_REQUIRE(n > 0 && (size_t)n < sizeof(dir), FILE_KIND);
        const pl_err e = pl_root_paths_add(roots, dir, (enum pl_tee)t);
        if (pl_err_code(e) != PL_E_FILE_MISSING)
            PL_TRY(e);
    }
    return PL_OK;
}

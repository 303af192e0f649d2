/* take_backup HOME FOLDER KEEP KEEP_DAYS DAYS_AGO: takes and rehearses a backup in steps, with a
 * clock that is so many days behind, and with a slow link to the first vault.
 *
 * Before each step it prints a word and waits for a line: the pass that the other vaults are asked
 * for (first, changes, keys, last), "late" for the first vault, "rehearse", and "stored". The line
 * "fail" fails the upload. At the end it prints the outcome, and the newest good backup. */
#include "client/hsm/round.h"
#include "private/backup.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static int64_t behind_s;

static bool step(const char *word)
{
    char line[16];
    printf("%s\n", word);
    (void)fflush(stdout);
    return fgets(line, sizeof(line), stdin) && strcmp(line, "fail\n") != 0;
}

static const char *pass_of(struct pl_span request)
{
    return pl_json_member(request, "manifest").n       ? "first"
           : pl_json_member(request, "records_from").n ? "changes"
           : pl_json_member(request, "keys_from").n    ? "keys"
                                                       : "last";
}

/* NOLINTBEGIN(bugprone-reserved-identifier, cert-dcl37-c, cert-dcl51-cpp): the linker's names. */
typeof(pl_round_run) __real_pl_round_run, __wrap_pl_round_run;
typeof(pl_api_write) __real_pl_api_write, __wrap_pl_api_write;

pl_err __wrap_pl_round_run(struct pl_round *r, struct pl_hsm *hsm)
{
    if (r->path && strcmp(r->path, "/v1/backup/rehearse") == 0)
        step("rehearse");
    if (!r->path || strcmp(r->path, "/v1/backup") != 0)
        return __real_pl_round_run(r, hsm);
    struct pl_round others PL_CLEANUP(pl_round_free) = *r;
    step(pass_of(r->each[__builtin_ctzll(r->vaults)].body));
    others.vaults &= ~UINT64_C(1);
    r->vaults &= 1;
    PL_TRY(__real_pl_round_run(&others, hsm));
    step("late");
    return others.stop ? PL_OK : __real_pl_round_run(r, hsm);
}

pl_err __wrap_pl_api_write(enum pl_api_msg kind, struct pl_wr *w, const void *m)
{
    if (kind == PL_API_backup_manifest)
        ((struct pl_api_backup_manifest *)(uintptr_t)m)->date -= behind_s;
    return __real_pl_api_write(kind, w, m);
}
/* NOLINTEND(bugprone-reserved-identifier, cert-dcl37-c, cert-dcl51-cpp) */

static pl_err upload(void *arg, const char *path)
{
    (void)arg, (void)path;
    return step("stored") ? PL_OK : PL_FAIL(FILE_IO);
}

int main(int argc, char **argv)
{
    static struct pl_good_backup good;
    struct pl_hsm *hsm;
    if (argc != 6 ||
        pl_hsm_open(&hsm, &PL_HSM_CONFIG(.folder = argv[1], .as_owner = true)) != PL_OK)
        return 2;
    behind_s = strtol(argv[5], NULL, 10) * 24 * 3600;
    const struct pl_backup_order order = {.folder = argv[2],
                                          .keep = (unsigned)strtoul(argv[3], NULL, 10),
                                          .keep_days = (unsigned)strtoul(argv[4], NULL, 10),
                                          .rehearse = true,
                                          .stored = upload};
    const pl_err e = pl_backup_take(hsm, &order);
    printf("%s\t%s\t", pl_error_name(e), pl_hsm_detail());
    printf("%s\n", pl_backup_newest(&good, argv[2]) == PL_OK ? good.path : "");
    pl_hsm_close(hsm);
    return 0;
}

/* record_names FOLDER: prints the names of the team's plain records. */
#include "client/records/register/register.h"
#include "private/cleanup.h"

#include <stdio.h>

static pl_err print_names(const char *folder)
{
    struct pl_hsm *hsm PL_CLEANUP(pl_hsm_cleanup) = NULL;
    struct pl_register reg PL_CLEANUP(pl_register_close) = {0};
    struct pl_listing all PL_CLEANUP(pl_listing_free) = {0};
    PL_TRY(pl_hsm_open(&hsm, &PL_HSM_CONFIG(.folder = folder, .as_owner = true)));
    PL_TRY(pl_register_open(&reg, hsm, 0));
    PL_TRY(pl_register_list(&reg, &all));
    for (size_t i = 0; i < all.names; i++)
        puts(all.name[i]->name);
    return PL_OK;
}

int main(int argc, char **argv)
{
    const pl_err e = argc == 2 ? print_names(argv[1]) : PL_FAIL(CALL_ARGUMENT);
    if (e != PL_OK)
        (void)fprintf(stderr, "%s\n", pl_error_message(e, pl_hsm_detail()));
    return e != PL_OK;
}

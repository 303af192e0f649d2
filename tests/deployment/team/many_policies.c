/* Prints a request that approves one policy under many names, since `pleiad team add` takes one.
 *
 *     many_policies FOLDER POLICY NAME... */
#include "private/approval.h"
#include "private/cleanup.h"
#include "platform/input/input.h"
#include "private/team.h"

#include <stdio.h>

static pl_err print_request(struct pl_app *app, const char *folder, const char *path, char **name)
{
    struct pl_team *team PL_CLEANUP(pl_team_cleanup) = NULL;
    struct pl_wr policy PL_CLEANUP(pl_wr_free) = {0};
    struct pl_approval *request = NULL;
    PL_TRY(pl_input_read_document(&policy, path, 1 << 20));
    PL_TRY(pl_team_open(&team, app, folder));
    for (; *name; name++)
        PL_TRY(pl_team_change(
            team, &(struct pl_team_change){.policy_name = *name, .policy = {policy.p, policy.n}}));
    const pl_err e = pl_team_request(team, NULL, &request);
    if (e == PL_OK && request)
        (void)fwrite(pl_approval_bytes(request).p, 1, pl_approval_bytes(request).n, stdout);
    pl_approval_close(request);
    return e;
}

int main(int argc, char **argv)
{
    struct pl_app *app = NULL;
    if (argc < 4)
        return 2;
    pl_err e = pl_hsm_folder_app(&app, &(struct pl_app_config){.no_tee = true}, argv[1]);
    if (e == PL_OK)
        e = print_request(app, argv[1], argv[2], argv + 3);
    if (e != PL_OK)
        (void)fprintf(stderr, "%s\n", pl_error_message(e, pl_hsm_detail()));
    pl_app_close(app);
    return e != PL_OK;
}

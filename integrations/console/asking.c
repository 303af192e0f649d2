/* The requests that the console makes itself. They wait in the team's records, where the commands
 * find them. Only a console that cannot write those keeps them in its own inbox. */
#include "integrations/console/waiting.h"
#include "private/cleanup.h"

#include <stdio.h>

/* The folder's key signs the list of items, which approves no roster. */
static pl_err post(struct pl_waiting *w, struct console *c, const struct pl_team *team)
{
    struct pl_signing_key *key PL_CLEANUP(pl_signing_key_cleanup) = NULL;
    struct handle *handle PL_CLEANUP(handle_release) = handle_take(c);
    char name[PL_HSM_PATH_SIZE];
    PL_TRY(pl_folder_key_name(name, c->config->hsm.folder));
    PL_TRY(pl_signing_key_open(&key, name));
    PL_TRY(pl_waiting_check(w, team));
    PL_TRY(pl_waiting_seal(w, handle->hsm, key));
    return pl_waiting_post(w, handle->hsm);
}

struct reply ask_for_approval(struct console *c, struct pl_approval *request,
                              const struct pl_admin *planned, json_t *change)
{
    struct pl_waiting *w PL_CLEANUP(pl_waiting_cleanup) = NULL;
    struct reading reading PL_CLEANUP(reading_close) = {0};
    char id[ID_SIZE], link[LINK_SIZE];
    pl_err e = c->roster ? reading_open(&reading, c) : PL_OK;
    if (e != PL_OK)
        return reply_error(e, pl_hsm_detail());
    if (!c->roster || roster_rights(c, &reading) == RIGHTS_READER)
        return inbox_add(c, request, "", change);
    e = pl_waiting_add(&w, request, planned, false);
    if (e == PL_OK)
        e = post(w, c, reading.team);
    if (e != PL_OK)
        return reply_error(e, pl_hsm_detail());
    const struct pl_waiting_info *info = pl_waiting_about(w);
    pl_event(PL_LOG_INFO, "request", "code", info->code, "op", info->op, "key",
             pl_approval_about(request)->key, NULL);
    waiting_outdate(c);
    pl_hex(id, PL_ARR(info->id));
    snprintf(link, sizeof(link), "%s/#/request/%s", c->url, id);
    return reply_ok(json_pack("{ss,ss}", "id", id, "link", link));
}

/* Listing and making suspensions. The vaults take none from a passkey, which cannot show what it
 * signs, so only a console with an administrator's key can make one. */
#include "private/suspensions.h"
#include "integrations/console/roster.h"
#include "integrations/console/vaults.h"
#include "private/holds.h"

static void add_suspension(void *list, const struct pl_suspension *s)
{
    json_array_append_new(list, json_pack("{ss?,ss?,sI}", "member", s->member, "by", s->by, "date",
                                          (json_int_t)s->date_s));
}

/* With an `error`, the list may be incomplete. */
struct reply suspension_list(const struct call *call)
{
    struct reading reading PL_CLEANUP(reading_close) = {0};
    json_auto_t *list = json_array();
    if (!call->console->roster)
        return roster_show(call);
    pl_err e = reading_open(&reading, call->console);
    if (e == PL_OK)
        e = pl_team_each_suspension(reading.team, add_suspension, list);
    const bool may = reading.team && roster_rights(call->console, &reading) == RIGHTS_ADMINISTRATOR;
    return reply_ok(json_pack("{sO,sb,ss*}", "suspensions", list, "administrator", may, "error",
                              e == PL_OK ? NULL : pl_error_message(e, pl_hsm_detail())));
}

/* The reply's `note` names a vault that has not confirmed it. */
struct reply suspension_make(const struct call *call)
{
    struct reading reading PL_CLEANUP(reading_close) = {0};
    const char *member = text_of(call->json, "member");
    if (!call->console->roster)
        return roster_show(call);
    if (!*member)
        return reply_refuse(400, "NAME_FORM", "Name the member to suspend.");
    pl_err e = reading_open(&reading, call->console);
    if (e != PL_OK)
        return reply_error(e, pl_hsm_detail());
    if (roster_rights(call->console, &reading) != RIGHTS_ADMINISTRATOR)
        return reply_refuse(422, "NOT_OWNER",
                            "This console does not act with an administrator's key. An "
                            "administrator can run `pleiad team suspend` at a terminal.");
    struct handle *handle PL_CLEANUP(handle_release) = handle_take(call->console);
    e = pl_hsm_suspend(handle->hsm, member);
    if (e != PL_OK)
        return reply_error(e, pl_hsm_detail());
    json_t *answer = json_pack("{ss}", "note", pl_hsm_detail());
    pl_event(PL_LOG_INFO, "suspended", "member", member, "by", call->person, NULL);
    overview_refresh(call->console);
    return reply_ok(answer);
}

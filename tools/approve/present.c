/* Showing a waiting request to the person who is about to approve it. */
#include "tools/approval/names.h"
#include "tools/approval_show.h"
#include "tools/approve/approve.h"
#include "tools/custodian/custodian.h"

#include <string.h>

static void show_parts(const struct pl_waiting_info *info)
{
    char code[sizeof(info->code)];
    for (size_t i = 0; i < info->parts; i++) {
        pl_request_code(code, info->part[i]);
        (void)fprintf(stderr, "%s%s", i ? ", " : "It joins the requests ", code);
    }
    if (info->parts)
        (void)fputs(".\nTo leave one out, first run `pleiad approve --decline CODE`.\n", stderr);
}

/* The summary of a single item has ended with its code, which is usually the request's. */
static void show_origin(const struct pl_waiting_info *info, const struct pl_approval *single)
{
    const bool has_code = single && strcmp(pl_approval_about(single)->code, info->code) == 0;
    char date[PL_TIME_LEN + 1];
    pl_time_format(date, info->date_s);
    (void)fprintf(stderr, "request    %s%smade%s%s at %s\n", has_code ? "" : info->code,
                  has_code ? "" : ", ", *info->requester ? " by " : "", info->requester, date);
}

int approve_present(const struct review *v, const struct pl_waiting *w)
{
    const struct pl_waiting_info *info = pl_waiting_about(v->w);
    struct pl_approval *roster = pl_waiting_roster(w);
    size_t n;
    struct pl_approval *const *item = pl_waiting_items(w, &n);
    const size_t keys = n - (roster != NULL);
    struct tool *t = v->r->t;
    int code =
        roster ? tool_custodians_verify(t, roster) : -1; /* this may start the command again */
    if (code >= 0)
        return code;
    if (keys == 1)
        code = tool_approval_present(t, item[0], v->subject);
    else if (keys)
        code = tool_present_keys(t, item, keys, v->subject);
    if (code < 0 && roster)
        code = tool_approval_present(t, roster, v->subject);
    show_origin(info, n == 1 ? item[0] : NULL);
    show_parts(info);
    return code;
}

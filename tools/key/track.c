/* pleiad key track. */
#include "platform/platform.h"
#include "private/cleanup.h"
#include "tools/cli/tracked.h"
#include "tools/status/status.h"

#include <string.h>

static pl_err track(const struct tool *t, struct pl_hsm *hsm, const char *label)
{
    struct tool_container disk PL_CLEANUP(tool_container_end) = {0};
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    if (pl_luks_is_container(t->args[0])) {
        PL_TRY(tool_container_read(&disk, t->args[0], tool_text(t, "key")));
        return pl_inventory_track(hsm, disk.descriptor, label);
    }
    PL_TRY(tool_read(&text, t->args[0], TOOL_FILE_MAX));
    return pl_inventory_track(hsm, (struct pl_bytes){text.p, text.n}, label);
}

static int tell(const struct tool *t, const char *label, bool tracked, const char *text)
{
    if (t->json) {
        printf("{\"tracked\":%s}\n", tracked ? "true" : "false");
        return TOOL_DONE;
    }
    tool_put(stdout, label);
    puts(text);
    return TOOL_DONE;
}

static const struct pl_key_health *find_tracked(const struct pl_health *h, const char *label)
{
    const struct pl_key_health *item;
    for (size_t i = 0; (item = pl_health_key(h, i)); i++)
        if (item->outside && strcmp(item->name, label) == 0)
            break;
    return item;
}

/* The inventory may have the last copy of a descriptor, without which nobody can delete the key. */
static int save_or_remove(struct tool *t, struct pl_hsm *hsm, const char *label)
{
    struct pl_health *h PL_CLEANUP(pl_health_cleanup) = NULL;
    const char *out = tool_text(t, "out");
    pl_err e = tool_inventory(&h, t, hsm);
    if (e != PL_OK)
        return tool_use_fail(t, NULL, e);
    const struct pl_key_health *item = find_tracked(h, label);
    if (!item || (out && !item->descriptor.n)) {
        tool_fail_as(t, label, PL_FAIL(NAME_UNKNOWN),
                     "no readable descriptor is tracked under this name; `pleiad drill --all` "
                     "lists the names");
        return tool_exit_of(PL_E_NAME_UNKNOWN);
    }
    if (!out && item->descriptor.n)
        return tool_usage(
            t, "only its descriptor can delete its copies later, so keep that with --out FILE");
    e = out ? pl_file_write(out, pl_span(item->descriptor.p, item->descriptor.n), 0600, PL_FILE_NEW)
            : PL_OK;
    if (e != PL_OK)
        return tool_fail(t, out, e);
    if (!tool_flag(t, "remove"))
        return tell(t, label, true, ": its descriptor is saved");
    e = pl_inventory_untrack(hsm, label);
    return e == PL_OK ? tell(t, label, false,
                             " is no longer tracked; any copies that remain count as unaccounted")
                      : tool_use_fail(t, label, e);
}

int tool_key_track(struct tool *t)
{
    struct tool_use u PL_CLEANUP(tool_use_end) = {0};
    const char *label = tool_text(t, "name") ? tool_text(t, "name") : t->args[0];
    const int code =
        tool_use_connect(t, &u, tool_job_who(t, TOOL_APP) == TOOL_OWNER, tool_text(t, "identity"));
    if (code >= 0)
        return code;
    if (tool_flag(t, "remove") || tool_text(t, "out"))
        return save_or_remove(t, u.hsm, label);
    const pl_err e = track(t, u.hsm, label);
    if (pl_err_is_about(e, PL_TOPIC_JSON)) {
        tool_fail_as(t, t->args[0], e,
                     "this is neither a LUKS2 container nor an intact descriptor; give the disk, "
                     "or the file that --descriptor named");
        return tool_exit_of(pl_err_code(e));
    }
    return e == PL_OK ? tell(t, label, true, " is tracked") : tool_use_fail(t, t->args[0], e);
}

const struct tool_opt tool_key_track_opts[] = {
    {.name = "name",
     .arg = TOOL_TEXT,
     .meta = "NAME",
     .help = "what the inventory calls it (default: the path as you give it)"},
    {.name = "key",
     .arg = TOOL_TEXT,
     .meta = "NAME",
     .help = "select one key of a container that has several"},
    {.name = "out",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "instead: save the descriptor of what is tracked under this name"},
    {.name = "remove", .arg = TOOL_FLAG, .help = "with --out: and stop tracking it"},
    TOOL_CALLER_OPTS,
    {0},
};

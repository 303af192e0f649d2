/* pleiad key track. */
#include "tools/status/status.h"

pl_err tool_container_read(struct tool_container *out, const char *path, const char *name)
{
    unsigned token;
    PL_TRY(pl_app_open(&out->app, &(struct pl_app_config){.no_tee = true}));
    PL_TRY(pl_luks_new(&out->luks, out->app, path, NULL));
    PL_TRY(pl_luks_load(out->luks));
    PL_TRY(pl_luks_find(out->luks, name, &token));
    const enum pl_luks_state state = pl_luks_token_state(out->luks, token);
    PL_REQUIRE(state != PL_LUKS_NO_KEYSLOT, LUKS_KEYSLOT);
    PL_REQUIRE(state == PL_LUKS_BOUND || state == PL_LUKS_STALE, LUKS_TOKEN);
    out->descriptor = pl_luks_token_descriptor(out->luks, token);
    return PL_OK;
}

void tool_container_end(struct tool_container *c)
{
    pl_luks_free(c->luks);
    pl_app_close(c->app);
}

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

int tool_key_track(struct tool *t)
{
    struct tool_use u PL_CLEANUP(tool_use_end) = {0};
    const bool removes = tool_flag(t, "remove");
    const char *label = tool_text(t, "name") ? tool_text(t, "name") : t->args[0];
    const int code =
        tool_use_connect(t, &u, tool_job_who(t, TOOL_APP) == TOOL_OWNER, tool_text(t, "identity"));
    if (code >= 0)
        return code;
    const pl_err e = removes ? pl_inventory_untrack(u.hsm, label) : track(t, u.hsm, label);
    if (removes && pl_err_code(e) == PL_E_NAME_UNKNOWN) {
        tool_fail_as(t, label, e,
                     "nothing is tracked under this name; `pleiad drill --all` lists the names");
        return tool_exit_of(PL_E_NAME_UNKNOWN);
    }
    if (e != PL_OK)
        return tool_use_fail(t, t->args[0], e);
    if (t->json) {
        printf("{\"tracked\":%s}\n", removes ? "false" : "true");
        return TOOL_DONE;
    }
    tool_put(stdout, label);
    puts(removes ? " is no longer tracked; any copies that remain count as unaccounted"
                 : " is tracked; repeat this after it is reshared or moved");
    return TOOL_DONE;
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
    {.name = "remove", .arg = TOOL_FLAG, .help = "instead: stop tracking what has this name"},
    TOOL_CALLER_OPTS,
    {0},
};

#include "tools/client.h"
#include "platform/platform.h"
#include "private/connections.h"
#include "platform/input/input.h"
#include "private/key.h"
#include "private/team.h"

#include <stdlib.h>
#include <string.h>

static pl_err open_app(struct pl_app **out, const struct tool_home *h, struct pl_app_config cfg)
{
    PL_TRY(pl_hsm_folder_app(out, &cfg, h->dir));
    pl_err e = pl_process_harden(); /* after the TEE measured this process */
    if (e != PL_OK)
        tool_app_close(out);
    return e;
}

pl_err tool_app(struct pl_app **out, const struct tool_home *h, bool tee)
{
    return open_app(out, h, (struct pl_app_config){.no_tee = !tee});
}

pl_err tool_reader(struct pl_app **out, const struct tool_home *h)
{
    char key[PL_HSM_PATH_SIZE];
    PL_TRY(tool_app(out, h, false));
    if (pl_team_is_folder(h->dir) && pl_folder_key_name(key, h->dir) == PL_OK)
        pl_app_present_key(*out, key);
    return PL_OK;
}

pl_err tool_caller(struct pl_app **out, const struct tool_home *h, bool owner,
                   struct pl_app_config who)
{
    char key[PL_HSM_PATH_SIZE];
    PL_TRY(owner ? pl_folder_key_name(key, h->dir) : PL_OK);
    who.no_tee |= owner;
    if (owner && pl_team_is_folder(h->dir))
        who.client_key = who.client_key ? who.client_key : key;
    else
        who.owner_key = owner ? key : NULL;
    return open_app(out, h, who);
}

void tool_app_close(struct pl_app **app)
{
    pl_app_close(*app);
    *app = NULL;
}

void tool_text_free(char **text)
{
    free(*text);
    *text = NULL;
}

int tool_app_fail(const struct tool *t, struct pl_app *app, const char *what, pl_err e)
{
    const char *detail = pl_app_detail(app);
    return *detail ? tool_fail_with(t, what, e, "%s", detail) : tool_fail(t, what, e);
}

int tool_use_fail(const struct tool *t, const char *subject, pl_err e)
{
    const char *detail = pl_hsm_detail();
    return *detail ? tool_fail_with(t, subject, e, "%s", detail) : tool_fail(t, subject, e);
}

pl_err tool_instance(const struct tool_home *h, uint8_t out[static 32])
{
    char path[PATH_MAX];
    struct pl_wr w PL_CLEANUP(pl_wr_free) = {0};
    tool_path(path, h, "instance");
    PL_TRY(tool_read(&w, path, 256));
    return pl_input_blame(pl_unhex(out, 32, pl_trimmed(pl_wr_span(&w))), path,
                          (struct pl_input_place){0}, "");
}

int tool_deliver(const struct tool *t, const char *text)
{
    const char *path = tool_text(t, "out");
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(4 << 20);
    pl_wr_str(&w, text);
    pl_wr_u8(&w, '\n');
    pl_err e = pl_wr_end(&w);
    if (e == PL_OK && path)
        e = pl_file_write(path, pl_wr_span(&w), 0600, PL_FILE_NEW);
    else if (e == PL_OK)
        e = tool_out_bytes(pl_wr_span(&w), false);
    return e == PL_OK ? TOOL_DONE : tool_fail(t, path ? path : "standard output", e);
}

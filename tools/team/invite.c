/* pleiad team invite and anchor, and the hosts that an invitation names before there are vaults. */
#include "platform/input/input.h"
#include "platform/platform.h"
#include "private/cleanup.h"
#include "private/team_state.h"
#include "tools/constellation/ssh.h"
#include "tools/team/commands.h"
#include "tools/team/customers.h"
#include "tools/team/founding.h"
#include "tools/tee/tpm_ca.h"

#include <string.h>
#include <strings.h>

enum { ANCHOR_MAX = 64 * 1024, INVITATION_MAX = 48 << 20 };

/* ---- Hosts ----------------------------------------------------------------------------------- */

static int add_host(struct tool_hosts *hosts, struct tool *t, struct pl_span item)
{
    char address[256];
    (void)snprintf(address, sizeof(address), "%.*s", (int)item.n, (const char *)item.p);
    if (hosts->n == PL_HOSTS_MAX)
        return tool_usage(t, "--hosts takes at most %d hosts; add the others later", PL_HOSTS_MAX);
    char *endpoint = hosts->endpoint[hosts->n];
    if (!endpoint_of(endpoint, address))
        return tool_usage(t, "--hosts: %s is not an address; give HOST or HOST:PORT", address);
    for (size_t i = 0; i < hosts->n; i++)
        if (strcasecmp(hosts->list[i], endpoint) == 0)
            return tool_usage(t, "--hosts names %s twice", address);
    hosts->list[hosts->n++] = endpoint;
    return -1;
}

int tool_hosts_given(struct tool_hosts *out, struct tool *t)
{
    const char *given = tool_text(t, "hosts"), *rest = given;
    int code = -1;
    out->n = 0;
    for (struct pl_span item; code < 0 && pl_text_item(&item, &rest, ", \t\r\n");)
        code = item.n ? add_host(out, t, item) : -1;
    if (code < 0 && given && !out->n)
        return tool_usage(t, "--hosts takes addresses, separated by commas");
    return code;
}

int tool_hosts_of_folder(struct tool_hosts *out, struct tool *t, const struct tool_home *h)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    char path[PATH_MAX];
    struct pl_json j;
    out->n = 0;
    tool_path(path, h, "team.json");
    const pl_err e = tool_read(&text, path, ANCHOR_MAX);
    if (e != PL_OK)
        return tool_fail(t, path, e);
    pl_json_init(&j, pl_json_member(pl_wr_span(&text), "sources"));
    for (pl_json_array(&j); out->n < PL_HOSTS_MAX && pl_json_item(&j) &&
                            pl_json_str(&j, out->endpoint[out->n], sizeof(*out->endpoint), 1, NULL);
         out->n++)
        out->list[out->n] = out->endpoint[out->n];
    return -1;
}

/* The signer of the first roster must verify its vaults before any roster names their TPM enrolment
 * authority. So the invitation brings both of the founder's: the personal one, which --ssh uses,
 * and the shared one, which `tpm certify` and `image enrol` use. */
int tool_hosts_keep(struct tool *t, const struct tool_home *h, const struct tool_hosts *hosts)
{
    bool created;
    if (!hosts->n)
        return -1;
    const int code = ssh_prepare(t, h);
    if (code >= 0)
        return code;
    pl_err e = tool_tpm_ca_open(h, &created);
    if (e != PL_OK && pl_err_code(e) != PL_E_FILE_MISSING) /* another folder may have its key */
        return tool_fail(t, TOOL_TPM_CA_KEY, e);
    e = pl_team_set_hosts(h->dir, hosts->list, hosts->n);
    return e == PL_OK ? -1 : tool_use_fail(t, h->dir, e);
}

/* ---- Invitations and anchors ----------------------------------------------------------------- */

int tool_team_write(struct tool *t, const char *path, const char *text, bool replaces)
{
    struct pl_wr line PL_CLEANUP(pl_wr_free) = pl_wr_heap(INVITATION_MAX + 1);
    pl_wr_str(&line, text);
    pl_wr_u8(&line, '\n');
    pl_err e = pl_wr_end(&line);
    if (e == PL_OK)
        e = pl_file_write(path, pl_wr_span(&line), 0600, replaces ? PL_FILE_REPLACE : PL_FILE_NEW);
    return e == PL_OK ? -1 : tool_fail(t, path, e);
}

static bool invites_to(const struct tool_team *team, const char *path)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    char own[HEX_SIZE], other[HEX_SIZE];
    if (!tool_exists(path) || tool_read(&text, path, INVITATION_MAX) != PL_OK)
        return false;
    pl_hex(own, PL_ARR(pl_team_about(team->team)->id));
    tool_json_text(other, sizeof(other), pl_json_member(pl_wr_span(&text), "anchor"), "team");
    return strcmp(own, other) == 0;
}

int tool_invitation_write(struct tool *t, const struct tool_team *team, const char *path)
{
    struct pl_hsm_result *text PL_CLEANUP(pl_result_cleanup) = NULL;
    const pl_err e = pl_team_invite(team->team, &text);
    return e == PL_OK
               ? tool_team_write(t, path, pl_hsm_result_bytes(text, NULL), invites_to(team, path))
               : tool_use_fail(t, team->h.dir, e);
}

static bool has_vaults(const struct tool_team *team)
{
    return !pl_span_is(tool_roster_field(team, "vaults"), "[]");
}

static int refuse_without_vaults(struct tool *t, const struct tool_team *team)
{
    return tool_fail_with(t, team->h.dir, PL_FAIL(TEAM_FOLDER),
                          "the team has no vaults yet; first run `pleiad constellation add` or "
                          "`pleiad dev up`");
}

/* The other founders need folders in which to sign the roster with the first vaults. */
static int prepare_first_invitation(struct tool *t, const struct tool_team *team,
                                    struct tool_hosts *hosts)
{
    int code = tool_hosts_keep(t, &team->h, hosts);
    if (code < 0)
        code = tool_hosts_of_folder(hosts, t, &team->h);
    if (code >= 0 || hosts->n)
        return code;
    if (pl_team_about(team->team)->quorum == 1)
        return refuse_without_vaults(t, team);
    tool_note(t, "the team has no vaults yet, so without --hosts this invitation serves only for "
                 "signing; everybody joins with a new one once the vaults are added");
    return -1;
}

int tool_team_invite(struct tool *t)
{
    struct tool_team team PL_CLEANUP(tool_team_close) = {0};
    struct pl_hsm_result *text PL_CLEANUP(pl_result_cleanup) = NULL;
    struct tool_hosts hosts;
    int code = tool_hosts_given(&hosts, t);
    if (code < 0)
        code = tool_team_begin(t, &team);
    if (code < 0 && tool_flag(t, "customer"))
        return tool_customer_invite(t, &team, &hosts);
    if (code < 0 && has_vaults(&team) && hosts.n)
        return tool_usage(t, "the team has vaults, which the invitation names; leave out --hosts");
    if (code < 0 && !has_vaults(&team))
        code = prepare_first_invitation(t, &team, &hosts);
    if (code >= 0)
        return code;
    pl_err e = pl_team_require_instance(team.h.dir);
    if (e == PL_OK)
        e = pl_team_invite(team.team, &text);
    return e == PL_OK ? tool_deliver(t, pl_hsm_result_bytes(text, NULL))
                      : tool_use_fail(t, team.h.dir, e);
}

int tool_team_anchor(struct tool *t)
{
    struct tool_team team PL_CLEANUP(tool_team_close) = {0};
    struct pl_hsm_result *text PL_CLEANUP(pl_result_cleanup) = NULL;
    const int code = tool_team_begin(t, &team);
    if (code >= 0)
        return code;
    if (!has_vaults(&team))
        return refuse_without_vaults(t, &team);
    const pl_err e = pl_team_anchor(team.team, (unsigned)tool_number(t, "k", 0), &text);
    return e == PL_OK ? tool_deliver(t, pl_hsm_result_bytes(text, NULL))
                      : tool_use_fail(t, team.h.dir, e);
}

/* pleiad join: a folder from an invitation, and the reply to it. */
#include "private/archive.h"
#include "private/cleanup.h"
#include "tools/cli/passphrase.h"
#include "tools/restore/restore.h"
#include "tools/team/commands.h"
#include "tools/team/customers.h"
#include "tools/team/founding.h"

#include <string.h>

enum { INVITATION_MAX = 48 << 20, NAME_SIZE = 128 };

static void reply_cleanup(struct pl_reply **reply) { pl_reply_close(*reply); }

/* ---- The reply ------------------------------------------------------------------------------- */

static bool is_earlier_reply(const char *path, const struct pl_reply *next)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    struct pl_reply *earlier PL_CLEANUP(reply_cleanup) = NULL;
    return tool_exists(path) && tool_read(&text, path, TOOL_REPLY_FILE_MAX) == PL_OK &&
           pl_reply_open(&earlier, (struct pl_bytes){text.p, text.n}) == PL_OK &&
           memcmp(pl_reply_about(earlier)->key_sha256, pl_reply_about(next)->key_sha256, 32) == 0;
}

/* --name, or else the name of the reply's file without its extension. */
static void choose_name(char out[static NAME_SIZE], const struct tool *t)
{
    const char *path = tool_text(t, "out"), *slash = strrchr(path, '/');
    const char *base = slash ? slash + 1 : path, *dot = strrchr(base, '.');
    if (tool_text(t, "name"))
        (void)snprintf(out, NAME_SIZE, "%s", tool_text(t, "name"));
    else
        (void)snprintf(out, NAME_SIZE, "%.*s", dot ? (int)(dot - base) : NAME_SIZE - 1, base);
}

static int write_reply(struct pl_reply **out, struct tool *t, const struct tool_team *team,
                       const struct tool_pgp *pgp)
{
    struct pl_signing_key *key PL_CLEANUP(pl_signing_key_cleanup) = NULL;
    struct pl_hsm_result *result PL_CLEANUP(pl_result_cleanup) = NULL;
    char key_name[PL_HSM_PATH_SIZE] = "", name[NAME_SIZE];
    const char *path = tool_text(t, "out");
    struct pl_bytes text;
    pl_err e = pl_folder_key_name(key_name, team->h.dir);
    if (e == PL_OK)
        e = pl_signing_key_open(&key, key_name);
    if (e != PL_OK)
        return tool_use_fail(t, key_name, e);
    choose_name(name, t);
    struct pl_reply_spec spec = {.name = name, .role = tool_text(t, "role"), .key = key};
    if (pgp) {
        spec.openpgp = &pgp->openpgp;
        spec.custodian = pgp->who[0];
        spec.certificate = pgp->certificate;
    }
    uint8_t spki[PL_PUBLIC_KEY_SPKI_MAX];
    tool_path(key_name, &team->h, PL_AUDITOR_KEY_FILE);
    if (spec.role && strcmp(spec.role, "maintainer") == 0)
        e = tool_auditor_key(&spec.auditor, spki, key_name);
    if (e != PL_OK)
        return tool_use_fail(t, key_name, e);
    e = pl_reply_make(team->team, &spec, &result);
    if (e != PL_OK)
        return pgp ? pgp->fail(pgp, path, e) : tool_use_fail(t, path, e);
    text.p = pl_hsm_result_bytes(result, &text.n);
    e = pl_reply_open(out, text);
    return e == PL_OK ? tool_team_write(t, path, text.p, is_earlier_reply(path, *out))
                      : tool_use_fail(t, path, e);
}

/* ---- Output ---------------------------------------------------------------------------------- */

static void put_reply(struct pl_jw *j, const struct pl_reply_info *reply)
{
    pl_jw_put_open(j, "reply", '{');
    if (reply->custodian.fingerprint)
        pl_jw_put_text(j, "custodian", reply->custodian.fingerprint);
    pl_jw_put_text(j, "name", reply->name);
    pl_jw_put_text(j, "role", reply->role);
    pl_jw_close(j, '}');
}

static pl_err print_json(const struct tool *t, const struct pl_team_info *info, const char *member,
                         const uint8_t key[static 32], const struct pl_reply *reply)
{
    char memory[1024];
    struct pl_wr w = pl_wr_fixed(memory, sizeof(memory));
    struct pl_jw j = pl_jw(&w);
    pl_jw_open(&j, '{');
    if (member)
        pl_jw_put_text(&j, "member", member);
    else
        pl_jw_put_raw(&j, "member", PL_LIT("null"));
    if (reply)
        put_reply(&j, pl_reply_about(reply));
    pl_jw_put_hex(&j, "spki_sha256", pl_span(key, 32));
    pl_jw_put_hex(&j, "team", PL_ARR(info->id));
    pl_jw_close(&j, '}');
    PL_TRY(pl_wr_end(&w));
    return tool_json(t, pl_wr_span(&w));
}

static void print_text(const struct pl_team_info *info, const char *member,
                       const uint8_t digest[static 32], const struct pl_reply *reply)
{
    char id[65], key[65];
    pl_hex(id, PL_ARR(info->id));
    pl_hex(key, pl_span(digest, 32));
    printf("team    %s\nkey     %s\nmember  %s\n", id, key, member ? member : "not yet");
    if (reply) {
        (void)fputs("reply   ", stdout);
        tool_reply_print(stdout, reply);
    }
}

static int tell_joined(struct tool *t, const struct tool_team *team, struct pl_span spki,
                       const struct pl_reply *reply)
{
    const char *member = NULL, *given = tool_text(t, "identity");
    char name[PL_HSM_PATH_SIZE];
    uint8_t digest[32];
    pl_err e = tool_team_member(&member, team, spki, digest);
    if (e == PL_OK)
        e = pl_folder_key_name(name, team->h.dir);
    if (e == PL_OK && t->json)
        e = print_json(t, pl_team_about(team->team), member, digest, reply);
    else if (e == PL_OK)
        print_text(pl_team_about(team->team), member, digest, reply);
    if (e != PL_OK)
        return tool_use_fail(t, team->h.dir, e);
    if (reply)
        tool_note(t, "send the reply to the administrator who invited you; the one who approves it "
                     "then compares the team, the role and the fingerprints with you");
    else if (!member)
        tool_note(
            t,
            "give an administrator your public key%s%s%s, for `pleiad team add NAME=FILE`, or "
            "`pleiad team agents NAME=FILE` if this is an agent; a custodian need not be added",
            given ? "" : ", ", given ? "" : name, given ? "" : ".pub");
    return TOOL_DONE;
}

/* ---- The command ----------------------------------------------------------------------------- */

static int check_options(struct tool *t)
{
    const bool custodian = tool_flag(t, "custodian");
    if (!tool_text(t, "out") && (custodian || tool_text(t, "role") || tool_text(t, "name")))
        return tool_usage(t, "--custodian, --role and --name go into a reply, which needs --out");
    if (tool_text(t, "openpgp") && !custodian)
        return tool_usage(t, "--openpgp goes with --custodian");
    return -1;
}

static int follow(struct tool *t, struct pl_span text)
{
    struct pl_team_state *state PL_CLEANUP(pl_team_state_free) = NULL;
    const pl_err e = pl_team_state_parse(&state, text);
    return e == PL_OK ? restore_follow(t, t->args[0], state) : tool_use_fail(t, t->args[0], e);
}

static int check_customers_options(struct tool *t, bool is_new)
{
    if ((is_new && !tool_text(t, "out")) || tool_flag(t, "custodian") || tool_text(t, "role") ||
        tool_text(t, "identity"))
        return tool_usage(t, "a customer's invitation needs --out for the reply, and takes none of "
                             "--custodian, --role and --identity");
    if (is_new && !tool_text(t, "recovery"))
        return tool_usage(t, "without a recovery key, your secrets are lost for good if the "
                             "operator moves to a new vault build while you are away; give "
                             "--recovery FILE to write one, or accept that with --recovery none");
    return -1;
}

/* NULL if the customer has declined a recovery key. */
static const char *recovery_file(const struct tool *t)
{
    const char *given = tool_text(t, "recovery");
    return given && strcmp(given, "none") != 0 ? given : NULL;
}

static int join_as_customer(struct tool *t, struct pl_span invitation)
{
    struct pl_hsm_result *result PL_CLEANUP(pl_result_cleanup) = NULL;
    struct pl_reply *reply PL_CLEANUP(reply_cleanup) = NULL;
    const char *path = tool_text(t, "out");
    char name[NAME_SIZE];
    struct pl_customer_order order = {.name = path ? name : NULL, .recovery = recovery_file(t)};
    struct tool_home h;
    struct pl_bytes text;
    const bool is_new = !pl_customer_is_folder(tool_home_name(t));
    int code = check_customers_options(t, is_new);
    if (code >= 0)
        return code;
    if (path)
        choose_name(name, t);
    pl_err e = tool_home(&h, t, true);
    if (e == PL_OK && is_new && tool_encrypts_new_key(tool_flag(t, "no-passphrase")))
        e = tool_new_passphrase(&order.passphrase, "owner.pem");
    if (e != PL_OK)
        return tool_fail(t, tool_home_name(t), e);
    e = pl_customer_join(h.dir, (struct pl_bytes){invitation.p, invitation.n}, &order, &result);
    if (e != PL_OK)
        return tool_use_fail(t, t->args[0], e);
    if (!path) {
        (void)puts(t->json ? "{}"
                           : "this folder has the invitation's addresses; your machines learn them "
                             "only from a new `pleiad identity anchor`");
        return TOOL_DONE;
    }
    text.p = pl_hsm_result_bytes(result, &text.n);
    e = pl_reply_open(&reply, text);
    code = e == PL_OK ? tool_team_write(t, path, text.p, is_earlier_reply(path, reply))
                      : tool_use_fail(t, path, e);
    return code >= 0 ? code : tool_customer_tell_joined(t, &h, reply);
}

static int fill_folder(struct tool_home *h, struct tool *t, struct pl_span text)
{
    pl_err e = tool_home(h, t, true);
    if (e != PL_OK)
        return tool_fail(t, tool_home_name(t), e);
    if (pl_is_restore_file(text))
        return follow(t, text);
    e = pl_team_join(h->dir, (struct pl_bytes){text.p, text.n});
    if (pl_err_code(e) == PL_E_ROSTER_FORK) {
        const int code = follow(t, text);
        if (code >= 0)
            return code;
        e = pl_team_join(h->dir, (struct pl_bytes){text.p, text.n});
    }
    return e == PL_OK ? -1 : tool_use_fail(t, t->args[0], e);
}

static int join_as_member(struct tool *t, struct pl_span invitation)
{
    struct tool_pgp *pgp PL_CLEANUP(tool_pgp_close) = NULL;
    struct tool_team team PL_CLEANUP(tool_team_close) = {0};
    struct pl_reply *reply PL_CLEANUP(reply_cleanup) = NULL;
    uint8_t spki[PL_PUBLIC_KEY_SPKI_MAX];
    struct tool_home h;
    size_t n = 0;
    int code = -1;
    if (tool_text(t, "recovery"))
        return tool_usage(t, "--recovery is for a customer's invitation");
    if (tool_flag(t, "custodian"))
        code = tool_pgp_open(&pgp, t);
    if (code < 0 && pgp)
        code = pgp->choose_own(pgp, tool_text(t, "openpgp"));
    if (code < 0)
        code = fill_folder(&h, t, invitation);
    if (code < 0)
        code = tool_member_key(t, &h, spki, &n);
    if (code < 0)
        code = tool_team_begin(t, &team);
    if (code < 0 && tool_text(t, "out"))
        code = write_reply(&reply, t, &team, pgp);
    return code >= 0 ? code : tell_joined(t, &team, pl_span(spki, n), reply);
}

int tool_team_join(struct tool *t)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    const int code = check_options(t);
    if (code >= 0)
        return code;
    const pl_err e = tool_read(&text, t->args[0], INVITATION_MAX);
    if (e != PL_OK)
        return tool_fail(t, t->args[0], e);
    return pl_is_customer_invitation((struct pl_bytes){text.p, text.n})
               ? join_as_customer(t, pl_wr_span(&text))
               : join_as_member(t, pl_wr_span(&text));
}

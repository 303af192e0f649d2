/* The replies that an administrator has collected, and what they add to the next roster. */
#include "private/archive.h"
#include "platform/input/input.h"
#include "platform/name.h"
#include "private/customers.h"
#include "tools/cli/input.h"
#include "tools/team/commands.h"
#include "tools/team/founding.h"

#include <string.h>
#include <sys/stat.h>

enum { DEFAULT_CUSTODIAN_QUORUM = 2 };

static bool has_role(const struct pl_reply_info *r, const char *role)
{
    return strcmp(r->role, role) == 0;
}

void tool_reply_print(FILE *f, const struct pl_reply *reply)
{
    const struct pl_reply_info *r = pl_reply_about(reply);
    char key[65];
    pl_hex(key, PL_ARR(r->key_sha256));
    if (!has_role(r, PL_REPLY_CUSTODIAN))
        (void)fprintf(f, "%s, %s, key %s%s", r->name, r->role, key, r->custodian.name ? "; " : "");
    if (r->auditor) {
        pl_hex(key, PL_ARR(r->auditor_sha256));
        (void)fprintf(f, "%s%s, auditor, key %s%s", r->custodian.name ? "" : "; ", r->auditor, key,
                      r->custodian.name ? "; " : "");
    }
    if (r->custodian.name) {
        tool_put(f, PL_NAME_SHOWN(r->custodian.name));
        (void)fputs(", custodian, OpenPGP key ", f);
        tool_put(f, r->custodian.fingerprint);
    }
    (void)fputc('\n', f);
}

pl_err tool_auditor_key(struct pl_bytes *out, uint8_t spki[static PL_PUBLIC_KEY_SPKI_MAX],
                        const char *path)
{
    out->p = spki;
    PL_TRY(tool_exists(path) ? PL_OK : tool_key_new(path));
    return pl_public_key_read(spki, &out->n, path);
}

pl_err tool_colleague_key(const struct tool *t, uint8_t spki[static PL_PUBLIC_KEY_SPKI_MAX],
                          size_t *out_n, const char *name)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = {0};
    struct stat st;
    PL_TRY(pl_public_key_read(spki, out_n, name));
    if (stat(name, &st) == 0 && S_ISREG(st.st_mode) &&
        tool_document_read(&file, name, (size_t)st.st_size) == PL_OK &&
        pl_text_from(pl_wr_span(&file), "PRIVATE KEY-----").n)
        tool_note(t,
                  "warning: %s is a private key, and only the public key is needed; if it has left "
                  "its owner's computer, they should replace it",
                  name);
    return PL_OK;
}

/* ---- Reading --------------------------------------------------------------------------------- */

void tool_replies_free(struct tool_replies *all)
{
    for (size_t i = 0; i < all->n; i++)
        pl_reply_close(all->reply[i]);
    tool_pgp_close(&all->pgp);
}

static bool takes_name(const struct pl_reply_info *a, const struct pl_reply_info *b)
{
    return a->auditor && strcmp(a->name, b->name) != 0 &&
           (strcmp(a->auditor, b->name) == 0 ||
            (b->auditor && strcmp(a->auditor, b->auditor) == 0));
}

/* What two replies must not have in common; NULL if they differ in all of it. */
static const char *shared_by(const struct pl_reply_info *a, const struct pl_reply_info *b)
{
    const bool both_join = !has_role(a, PL_REPLY_CUSTODIAN) && !has_role(b, PL_REPLY_CUSTODIAN);
    if (memcmp(a->key_sha256, b->key_sha256, sizeof(a->key_sha256)) == 0)
        return "key";
    if (a->custodian.name && b->custodian.name &&
        strcmp(a->custodian.fingerprint, b->custodian.fingerprint) == 0)
        return "custodian";
    if (takes_name(a, b) || takes_name(b, a))
        return "name for an auditor";
    return both_join && strcmp(a->name, b->name) == 0 ? "name" : NULL;
}

static int read_one(struct tool_replies *all, struct tool *t, const char *path)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    PL_ASSERT(all->n < TOOL_REPLIES_MAX); /* the parser takes no more arguments */
    pl_err e = tool_read(&text, path, TOOL_REPLY_FILE_MAX);
    if (e != PL_OK)
        return tool_fail(t, path, e);
    e = pl_reply_open(&all->reply[all->n], (struct pl_bytes){text.p, text.n});
    if (e != PL_OK)
        return tool_use_fail(t, path, e);
    const struct pl_reply_info *r = pl_reply_about(all->reply[all->n]);
    all->path[all->n++] = path;
    all->agents += has_role(r, PL_REPLY_AGENT);
    all->custodians += r->custodian.name != NULL;
    for (size_t i = 0; i + 1 < all->n; i++) {
        const char *what = shared_by(r, pl_reply_about(all->reply[i]));
        if (what)
            return tool_fail_with(t, path, PL_FAIL(TEAM_CHANGE),
                                  "this reply has the same %s as %s; ask the senders which one "
                                  "counts, and leave out the other",
                                  what, all->path[i]);
    }
    return -1;
}

/* REPLY, or NAME=REPLY. */
static int read_argument(struct tool_replies *all, struct tool *t, const char *argument)
{
    const char *equals = tool_exists(argument) ? NULL : strchr(argument, '=');
    const int code = read_one(all, t, equals ? equals + 1 : argument);
    if (code >= 0 || !equals)
        return code;
    const char *sender = pl_reply_about(all->reply[all->n - 1])->name;
    const int n = (int)(equals - argument);
    if (pl_span_is(pl_span(argument, (size_t)n), sender))
        return -1;
    return tool_fail_with(
        t, equals + 1, PL_FAIL(TEAM_CHANGE),
        "this reply is for the name %s; have its sender repeat `pleiad join` with --name %.*s",
        sender, n, argument);
}

int tool_replies_read(struct tool_replies *out, struct tool *t)
{
    int code = -1;
    for (unsigned i = 0; code < 0 && i < t->n_args; i++)
        code = read_argument(out, t, t->args[i]);
    return code < 0 && out->custodians ? tool_pgp_open(&out->pgp, t) : code;
}

int tool_replies_check(struct tool *t, const struct tool_replies *all, const struct tool_team *team)
{
    for (size_t i = 0; i < all->n; i++) {
        const pl_err e =
            pl_reply_check(all->reply[i], team->team, all->pgp ? all->pgp->verify_with : NULL);
        if (e != PL_OK)
            return tool_use_fail(t, all->path[i], e);
    }
    for (size_t i = 0; i < all->n; i++) {
        tool_put(stderr, all->path[i]);
        (void)fputs(": ", stderr);
        tool_reply_print(stderr, all->reply[i]);
    }
    return -1;
}

/* ---- Drafting -------------------------------------------------------------------------------- */

static pl_err draft_one(struct pl_team *team, const struct pl_reply *reply)
{
    const struct pl_reply_info *r = pl_reply_about(reply);
    if (has_role(r, PL_REPLY_CUSTOMER))
        return pl_team_admit_customer(team, r->name, r->key_sha256);
    PL_TRY(r->custodian.name ? pl_reply_draft_custodian(reply, team) : PL_OK);
    if (r->auditor)
        PL_TRY(pl_team_change(team, &(struct pl_team_change){.member = r->auditor,
                                                             .key = r->auditor_key,
                                                             .group = PL_AUDITORS}));
    if (has_role(r, PL_REPLY_CUSTODIAN) || has_role(r, PL_REPLY_AGENT) ||
        pl_team_member(team, r->key_sha256))
        return PL_OK;
    return pl_team_change(
        team, &(struct pl_team_change){.member = r->name, .role = r->role, .key = r->key});
}

static int draft_custodian_quorum(struct tool *t, const struct tool_replies *all,
                                  struct pl_team *team)
{
    unsigned quorum = pl_custodian_quorum(team);
    if (!quorum && all->custodians)
        quorum = DEFAULT_CUSTODIAN_QUORUM;
    if (tool_takes(t, "custodian-quorum"))
        quorum = (unsigned)tool_number(t, "custodian-quorum", quorum);
    const pl_err e = pl_team_change(team, &(struct pl_team_change){.custodian_quorum = quorum});
    if (e == PL_OK && quorum && quorum == all->custodians && !pl_custodian_quorum(team))
        tool_note(t,
                  "warning: a recovery needs %u of %u custodians, so no backup opens once one of "
                  "their keys is lost; collect another reply from `pleiad join --custodian`",
                  quorum, quorum);
    return e == PL_OK ? -1
                      : tool_fail_with(t, "custodians", e,
                                       "%s; collect more replies from `pleiad join --custodian`",
                                       pl_hsm_detail());
}

/* At the founding, --group is only for the agents. Later it is for all who have replied. */
static int check_group(struct tool *t, const struct tool_replies *all, const char *agents_group,
                       bool founds)
{
    if (founds && !all->agents && tool_text(t, "group"))
        return tool_usage(t, "--group is for the replies of agents, and there is none");
    if (!founds && agents_group && all->agents < all->n)
        return tool_usage(t,
                          "everybody in the group %s would get the agents' keys and secrets; add "
                          "the other replies with a command of their own",
                          agents_group);
    return -1;
}

int tool_replies_draft(struct tool *t, const struct tool_replies *all, struct tool_team *team,
                       bool auditors)
{
    struct tool_agents agents = {.t = t, .team = team, .auditors = auditors};
    int code = all->agents ? tool_agents_choose_group(&agents) : -1;
    if (code < 0)
        code = check_group(t, all, agents.group, auditors);
    for (size_t i = 0; code < 0 && i < all->n; i++) {
        const struct pl_reply_info *r = pl_reply_about(all->reply[i]);
        const pl_err e = draft_one(team->team, all->reply[i]);
        if (e != PL_OK)
            return tool_use_fail(t, all->path[i], e);
        if (has_role(r, PL_REPLY_AGENT))
            code = tool_agents_add(&agents, r->name, r->key);
    }
    if (code < 0)
        code = draft_custodian_quorum(t, all, team->team);
    return code < 0 ? tool_agents_finish(&agents) : code;
}

void tool_note_unchanged_key(const struct tool *t, const struct tool_team *team, const char *name,
                             struct pl_span spki)
{
    const char *member = NULL;
    uint8_t sha256[32];
    if (tool_team_member(&member, team, spki, sha256) == PL_OK && member &&
        strcmp(member, name) == 0)
        tool_note(t,
                  "%s's key is UNCHANGED, because the roster has this one already; to replace it, "
                  "get a new one from `pleiad join` in an empty folder",
                  name);
}

static int join_groups(struct tool *t, const struct tool_replies *all, struct pl_team *team)
{
    const char *group;
    for (size_t i = 0; i < all->n; i++)
        for (unsigned k = 0; (group = tool_nth(t, "group", k)); k++) {
            const struct pl_reply_info *r = pl_reply_about(all->reply[i]);
            if (has_role(r, PL_REPLY_CUSTODIAN) || has_role(r, PL_REPLY_CUSTOMER))
                return tool_usage(t, "%s adds no member, so omit --group", all->path[i]);
            const pl_err e =
                pl_team_change(team, &(struct pl_team_change){.member = r->name, .group = group});
            if (e != PL_OK)
                return tool_use_fail(t, all->path[i], e);
        }
    return -1;
}

int tool_team_add_replies(struct tool *t)
{
    struct tool_replies replies PL_CLEANUP(tool_replies_free) = {0};
    struct tool_team team PL_CLEANUP(tool_team_close) = {0};
    int code = tool_replies_read(&replies, t);
    if (code < 0)
        code = tool_team_begin(t, &team);
    if (code < 0)
        code = tool_replies_check(t, &replies, &team);
    for (size_t i = 0; code < 0 && i < replies.n; i++) {
        const struct pl_reply_info *r = pl_reply_about(replies.reply[i]);
        if (!r->custodian.name)
            tool_note_unchanged_key(t, &team, r->name, pl_span(r->key.p, r->key.n));
    }
    if (code < 0)
        code = tool_replies_draft(t, &replies, &team, false);
    if (code < 0)
        code = join_groups(t, &replies, team.team);
    if (code < 0)
        code = tool_team_commit(t, &team);
    return code >= 0 ? code : tool_team_print(t, &team, false);
}

/* pleiad key allow and disallow. */
#include "platform/platform.h"
#include "pleiad/team.h"
#include "tools/access/access.h"
#include "tools/console/send.h"
#include "tools/team/team.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>

struct change {
    struct tool_grantee who;
    pl_err (*plan)(struct pl_admin *admin, const struct pl_access_spec *spec);
    size_t to_request;       /* keys that need approvals */
    unsigned approvals;      /* the most that any of them needs */
    char requests[PATH_MAX]; /* the file or folder that they were written to */
};

static void close_approval(struct pl_approval **a) { pl_approval_close(*a); }

static bool is_due(const struct pl_admin *admin)
{
    const struct pl_admin_vault *v;
    bool due = false;
    for (size_t i = 0; (v = pl_admin_vault_at(admin, i)); i++)
        due |= v->due;
    return due;
}

/* Applying a plan without changes confirms that every vault has the policy. */
static pl_err plan(struct tool_each *e, struct tool_each_key *key, struct pl_admin *admin,
                   void *arg)
{
    struct change *c = arg;
    pl_err why = c->plan(admin, &c->who.spec);
    if (why == PL_OK && !is_due(admin))
        why = pl_admin_apply(admin, NULL);
    if (why != PL_OK)
        return tool_access_failed(e, key, why);
    c->to_request += pl_admin_planned(admin)->approvals > 0;
    return tool_each_set(e, key, is_due(admin) ? TOOL_KEY_PLANNED : TOOL_KEY_ALREADY,
                         pl_admin_planned(admin)->summary);
}

/* ---- Requests -------------------------------------------------------------------------------- */

/* A key's file in a folder of requests. Names in descriptors are not always fit for that. */
static pl_err path_in(char out[static PATH_MAX], const char *folder, const struct pl_admin *admin)
{
    char id[17];
    pl_hex(id, pl_span(pl_admin_key(admin)->key_id, 8));
    PL_REQUIRE(snprintf(out, PATH_MAX, "%s/%s.json", folder, id) < PATH_MAX, FILE_KIND);
    return PL_OK;
}

/* An owner has another key at each vault, so a request names a client key of the folder. */
static pl_err make_request(struct pl_approval **out, const struct tool *t, struct pl_admin *admin)
{
    uint8_t requester[32];
    const bool own = tool_text(t, "identity") || pl_team_is_folder(tool_home_name(t));
    if (!own && !tool_exists(tool_owner_requester(t)))
        PL_TRY(tool_key_new(tool_owner_requester(t)));
    PL_TRY(own ? PL_OK : tool_key_digest(requester, tool_owner_requester(t)));
    return pl_admin_request(admin,
                            &PL_REQUEST_SPEC(.requester = own ? NULL : requester,
                                             .life_s = 60 * (int64_t)tool_number(t, "minutes", 55),
                                             .reason = tool_text(t, "reason"),
                                             .file_name = tool_text(t, "file-name")),
                            out);
}

static pl_err write_request(struct change *c, const struct tool *t, const struct pl_admin *admin,
                            const struct pl_approval *request)
{
    char path[PATH_MAX];
    const bool many = c->to_request > 1, first = !*c->requests;
    if (first && tool_text(t, "out"))
        (void)snprintf(c->requests, sizeof(c->requests), "%s", tool_text(t, "out"));
    else if (first)
        (void)snprintf(c->requests, sizeof(c->requests), "%s-%.4s%s", t->cmd->verb,
                       pl_approval_about(request)->code, many ? "" : ".json");
    if (many && mkdir(c->requests, 0700) != 0)
        PL_REQUIRE(errno == EEXIST, FILE_ACCESS);
    PL_TRY(many ? path_in(path, c->requests, admin) : PL_OK);
    const struct pl_bytes text = pl_approval_bytes(request);
    return pl_file_write(many ? path : c->requests, pl_span(text.p, text.n), 0600, PL_FILE_NEW);
}

static void say_next(const struct change *c, const struct tool *t)
{
    const bool many = c->to_request > 1;
    tool_note(t, "%u other%s must approve, within %u minutes; the request%s %s", c->approvals,
              c->approvals == 1 ? "" : "s", (unsigned)tool_number(t, "minutes", 55),
              many ? "s are in" : " is", c->requests);
    tool_note(t, "each approver runs: pleiad approval sign %s%s", c->requests,
              many ? "" : " --out SIGNED.json");
    tool_note(t, "then repeat this command with --approval %s",
              many ? c->requests : "SIGNED.json, once for each");
}

/* ---- Applying -------------------------------------------------------------------------------- */

static pl_err read_approvals(struct tool_approvals *out, const struct tool *t,
                             const struct pl_admin *admin)
{
    const char *given;
    for (unsigned i = 0; i < TOOL_APPROVALS && (given = tool_nth(t, "approval", i)); i++) {
        char path[PATH_MAX];
        struct stat st;
        const bool folder = stat(given, &st) == 0 && S_ISDIR(st.st_mode);
        PL_TRY(folder ? path_in(path, given, admin) : PL_OK);
        if (folder && !tool_exists(path))
            continue;
        PL_TRY(tool_read(&out->text[out->n], folder ? path : given, PL_APPROVAL_BYTES_MAX));
        out->file[out->n] = (struct pl_bytes){out->text[out->n].p, out->text[out->n].n};
        out->n++;
    }
    return PL_OK;
}

static pl_err apply_by_console(const struct tool *t, struct pl_admin *admin)
{
    struct pl_approval *request PL_CLEANUP(close_approval) = NULL;
    PL_TRY(make_request(&request, t, admin));
    PL_TRY(tool_team_check(t, request));
    struct pl_inbox *inbox = NULL;
    const pl_err e = tool_console_ask(&inbox, t, request);
    pl_inbox_close(inbox, e == PL_OK ? PL_INBOX_COLLECTED : PL_INBOX_WITHDRAWN);
    PL_TRY(e);
    const struct pl_bytes file = pl_approval_bytes(request);
    return pl_admin_apply(admin, &PL_ADMIN_OPTIONS(.approval = &file, .approvals = 1));
}

static pl_err apply_plan(const struct tool *t, struct pl_admin *admin)
{
    struct tool_approvals signed_by PL_CLEANUP(tool_approvals_end) = {0};
    if (pl_admin_planned(admin)->approvals && tool_text(t, "console"))
        return apply_by_console(t, admin);
    PL_TRY(read_approvals(&signed_by, t, admin));
    return pl_admin_apply(admin,
                          &PL_ADMIN_OPTIONS(.approval = signed_by.file, .approvals = signed_by.n));
}

static pl_err carry_out(struct tool_each *e, struct tool_each_key *key, struct pl_admin *admin,
                        void *arg)
{
    struct pl_approval *request PL_CLEANUP(close_approval) = NULL;
    struct change *c = arg;
    pl_err why = c->plan(admin, &c->who.spec);
    if (why != PL_OK)
        return tool_access_failed(e, key, why);
    const unsigned approvals = pl_admin_planned(admin)->approvals;
    const bool asks = approvals && !tool_text(e->t, "approval") && !tool_text(e->t, "console");
    why = asks ? make_request(&request, e->t, admin) : apply_plan(e->t, admin);
    if (why != PL_OK)
        return tool_access_failed(e, key, why);
    if (asks) {
        PL_TRY(write_request(c, e->t, admin, request));
        c->approvals = approvals > c->approvals ? approvals : c->approvals;
    }
    return tool_each_set(e, key, asks ? TOOL_KEY_REQUESTED : TOOL_KEY_CHANGED, key->text);
}

static int run(struct tool *t, struct change *c, const char *done)
{
    struct tool_each e PL_CLEANUP(tool_each_end) = {0};
    const bool approved = tool_text(t, "approval") || tool_text(t, "console");
    if (tool_text(t, "approval") && tool_text(t, "console"))
        return tool_usage(t, "give either --approval or --console");
    int code = tool_grantee_read(&c->who, t, "to");
    if (code < 0)
        code = tool_access_begin(&e, t, approved);
    if (code >= 0)
        return code;
    c->who.spec.operations = tool_text(t, "op");
    tool_each_run(&e, "reading policies", TOOL_KEY_OPEN, plan, c);
    if (c->to_request > 1 && tool_text(t, "console"))
        return tool_usage(t, "a console takes one key at a time; without --console, the requests "
                             "go into one folder that each approver signs at once");
    code = tool_access_check_skipped(&e);
    if (code < 0 && tool_flag(t, "all") && !approved)
        code = tool_each_ask(&e, "Change these keys?");
    else if (code < 0)
        tool_each_show(&e, TOOL_KEY_PLANNED);
    if (code >= 0)
        return code;
    (void)fflush(stdout);
    tool_each_run(&e, "changing policies", TOOL_KEY_PLANNED, carry_out, c);
    code = tool_each_finish(&e, done);
    (void)fflush(stdout);
    if (tool_each_count(&e, TOOL_KEY_REQUESTED))
        say_next(c, t);
    return code;
}

int tool_key_allow(struct tool *t)
{
    return run(t, &(struct change){.plan = pl_admin_plan_allow}, "allowed");
}

int tool_key_disallow(struct tool *t)
{
    return run(t, &(struct change){.plan = pl_admin_plan_disallow}, "disallowed");
}

const struct tool_opt tool_key_allow_opts[] = {
    TOOL_ACCESS_KEYS_OPTS,
    {.name = "to",
     .arg = TOOL_TEXT,
     .meta = "WHO",
     .required = true,
     .help = "a member or group of the team, a principal of the policy, or a public key file"},
    {.name = "op",
     .arg = TOOL_TEXT,
     .meta = "OP[,OP...]",
     .required = true,
     .help = "the operations, such as sign or wrap,unwrap"},
    {.name = "yes", .arg = TOOL_FLAG, .help = "with --all: do not ask for confirmation"},
    {.name = "out",
     .arg = TOOL_FILE,
     .meta = "PATH",
     .help = "where to write the request if others must approve; a folder for several keys"},
    {.name = "minutes",
     .arg = TOOL_NUMBER,
     .meta = "N",
     .min = 1,
     .max = 55,
     .help = "how long that request is valid (default 55)"},
    TOOL_CLAIM_OPTS,
    {.name = "approval",
     .arg = TOOL_FILE,
     .meta = "PATH",
     .repeats = true,
     .help = "that request or folder, signed with `pleiad approval sign`"},
    TOOL_CONSOLE_OPTS_AS("console"),
    TOOL_CALLER_OPTS,
    {0},
};

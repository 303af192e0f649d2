/* pleiad team and pleiad join: the verbs, and the simple changes of a roster. */
#include "platform/platform.h"
#include "private/archive.h"
#include "policy/team/roster.h"
#include "private/cleanup.h"
#include "private/data_owner.h"
#include "private/team_state.h"
#include "private/templates.h"
#include "tools/team/customers.h"
#include "tools/team/logins.h"
#include "tools/console/send.h"
#include "tools/constellation/vault_list.h"
#include "tools/custodian/custodian.h"
#include "tools/cli/input.h"
#include "tools/seats.h"
#include "tools/team/commands.h"
#include "tools/team/founding.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

enum { DOCUMENT_MAX = 256 * 1024, NAME_SIZE = 128 };

static int show(struct tool *t)
{
    struct tool_team team PL_CLEANUP(tool_team_close) = {0};
    const int code = tool_team_begin(t, &team);
    if (code < 0 && tool_flag(t, "logins"))
        return tool_logins_show(t, &team);
    return code >= 0 ? code : tool_team_print(t, &team, true);
}

/* ---- add, remove, set ------------------------------------------------------------------------ */

static int change(struct tool *t, struct tool_team *team, const char *what, struct pl_team_change c)
{
    const pl_err e = pl_team_change(team->team, &c);
    return e == PL_OK ? -1 : tool_use_fail(t, what, e);
}

static int read_document(struct tool *t, struct pl_wr *out, const char *path)
{
    const pl_err e = path ? tool_document_read(out, path, DOCUMENT_MAX) : PL_OK;
    return e == PL_OK ? -1 : tool_fail(t, path, e);
}

/* NAME, or NAME=KEY. */
static int add_member(struct tool *t, struct tool_team *team, const char *argument)
{
    struct pl_wr passkey PL_CLEANUP(pl_wr_free) = {0};
    uint8_t spki[PL_PUBLIC_KEY_SPKI_MAX];
    char name[NAME_SIZE];
    const char *key = strchr(argument, '='), *group;
    size_t n = 0;
    snprintf(name, sizeof(name), "%.*s", (int)strcspn(argument, "="), argument);
    const pl_err e = key ? tool_colleague_key(t, spki, &n, key + 1) : PL_OK;
    int code = e == PL_OK ? read_document(t, &passkey, tool_text(t, "passkey"))
                          : tool_use_fail(t, key + 1, e);
    if (code < 0 && key)
        tool_note_unchanged_key(t, team, name, pl_span(spki, n));
    if (code < 0)
        code = change(t, team, name,
                      (struct pl_team_change){.member = name,
                                              .role = tool_text(t, "role"),
                                              .key = {spki, n},
                                              .passkey = {passkey.p, passkey.n},
                                              .drop_passkeys = tool_flag(t, "drop-passkeys")});
    for (unsigned i = 0; code < 0 && (group = tool_nth(t, "group", i)); i++)
        code = change(t, team, name, (struct pl_team_change){.member = name, .group = group});
    return code;
}

static void warn_of_replacement(const struct tool *t, const char *name, struct pl_bytes policy)
{
    if (pl_is_data_owners(policy))
        tool_note(t,
                  "this replaces the template %s for new users; an existing key keeps its builds "
                  "until its owner signs the new template",
                  name);
    else
        tool_note(
            t,
            "warning: this replaces the policy %s, but existing keys keep theirs; if it drops "
            "a build, run `pleiad profile retire --key '%s/*' BUILD` once it is in force",
            name, name);
}

static bool promotes_automatically(struct pl_span policy)
{
    const struct pl_span lifecycle = pl_json_member(policy, "lifecycle");
    return pl_json_member(lifecycle, "auto_migrate_to_next_attestation_profile").n > 0;
}

/* Applications create keys under an approved policy without further confirmation. */
static int add_one(struct tool *t, struct tool_team *team, const char *argument)
{
    struct pl_wr policy PL_CLEANUP(pl_wr_free) = {0};
    const char *path = tool_text(t, "policy");
    if (!path && tool_flag(t, "auto-migrate"))
        return tool_usage(t, "--auto-migrate goes with --policy");
    if (!path)
        return add_member(t, team, argument);
    tool_note_unused(t, "drop-passkeys", "with --policy");
    const int code = read_document(t, &policy, path);
    if (code >= 0)
        return code;
    if (promotes_automatically(pl_wr_span(&policy)) && !tool_flag(t, "auto-migrate"))
        return tool_fail(t, path, PL_FAIL(POLICY_MIGRATES));
    if (pl_team_versions_of(team->team, argument))
        warn_of_replacement(t, argument, (struct pl_bytes){policy.p, policy.n});
    return change(t, team, path,
                  (struct pl_team_change){.policy_name = argument, .policy = {policy.p, policy.n}});
}

static bool is_in_group(const struct tool_team *team, const char *name, const char *group)
{
    char quoted[NAME_SIZE];
    (void)snprintf(quoted, sizeof(quoted), "\"%.64s\"", name);
    return pl_span_contains(pl_json_member(tool_team_find(team, "groups", group), "members"),
                            quoted);
}

/* Removes a maintainer's second key, which is on the same machine and would go on reading logs. */
static int remove_auditor(struct tool *t, struct tool_team *team, const char *maintainer)
{
    char name[NAME_SIZE];
    (void)snprintf(name, sizeof(name), PL_AUDITOR_NAME, maintainer);
    for (unsigned i = 0; i < t->n_args; i++)
        if (strcmp(t->args[i], name) == 0)
            return -1;
    return is_in_group(team, maintainer, PL_GROUP_MAINTAINERS) &&
                   is_in_group(team, name, PL_AUDITORS)
               ? change(t, team, name, (struct pl_team_change){.remove = true, .member = name})
               : -1;
}

static int remove_one(struct tool *t, struct tool_team *team, const char *name)
{
    struct pl_team_change c = {.remove = true, .group = tool_text(t, "group")};
    const char *kind = tool_team_kind(team, name);
    if (!kind && !c.group && !tool_flag(t, "policy") && tool_is_customer(team, name))
        return tool_customer_remove(t, team, name);
    if (tool_flag(t, "policy"))
        c.policy_name = name;
    else if (!c.group && kind && strcmp(kind, "group") == 0)
        c.group = name;
    else
        c.member = name;
    if (!c.member || c.group)
        return change(t, team, name, c);
    tool_team_warn_of_authorities(t, team, name);
    const int code = remove_auditor(t, team, name);
    return code < 0 ? change(t, team, name, c) : code;
}

static size_t count_vaults(const struct tool_team *team)
{
    struct pl_place place[PL_VAULTS_MAX];
    size_t n;
    return pl_hsm_folder_vaults(place, &n, team->h.dir) == PL_OK ? n : 0;
}

/* Only `team set` takes --p256. */
static int change_settings(struct tool *t, struct tool_team *team, unsigned replicas,
                           unsigned threshold)
{
    const char *p256 = tool_nth_if_taken(t, "p256", 0);
    const int code = change(t, team, "roster",
                            (struct pl_team_change){.quorum = (unsigned)tool_number(t, "quorum", 0),
                                                    .replicas = replicas,
                                                    .threshold = threshold});
    if (code >= 0 || !p256)
        return code;
    const pl_err e = pl_team_choose_p256(team->team, strcmp(p256, "threshold") == 0);
    return e == PL_OK ? -1 : tool_use_fail(t, "--p256", e);
}

static int change_each(struct tool *t, int (*one)(struct tool *, struct tool_team *, const char *))
{
    struct tool_team team PL_CLEANUP(tool_team_close) = {0};
    const unsigned replicas = one ? 0 : (unsigned)tool_number(t, "replicas", 0);
    const unsigned threshold = one ? 0 : (unsigned)tool_number(t, "threshold", 0);
    if (tool_text(t, "to") && tool_text(t, "out"))
        return tool_usage(t, "give --to or --out, not both");
    int code = tool_team_begin(t, &team);
    if (code < 0 && (replicas || threshold))
        code = tool_defaults_check(t, count_vaults(&team));
    for (unsigned i = 0; code < 0 && one && i < t->n_args; i++)
        code = one(t, &team, t->args[i]);
    if (code < 0)
        code = change_settings(t, &team, replicas, threshold);
    if (code < 0)
        code = tool_team_commit(t, &team);
    return code >= 0 ? code : tool_team_print(t, &team, false);
}

static int add_logins(struct tool *t)
{
    if (t->n_args > 1 || tool_text(t, "policy") || tool_text(t, "passkey") ||
        tool_text(t, "role") || tool_text(t, "group") || tool_flag(t, "drop-passkeys"))
        return tool_usage(t, "--logins takes one name, and no option for members or policies");
    return change_each(t, tool_logins_add);
}

static bool is_reply_file(const char *path)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    struct pl_reply *reply = NULL;
    const bool opens = tool_read(&text, path, TOOL_REPLY_FILE_MAX) == PL_OK &&
                       pl_reply_open(&reply, (struct pl_bytes){text.p, text.n}) == PL_OK;
    if (opens)
        pl_reply_close(reply);
    return opens;
}

/* A bare name is a member's, and a reply's file has an extension or a path. Options for members
 * suggest a member's name, so the file must then be a valid reply. */
static bool names_reply(const char *argument, bool is_about_members)
{
    struct stat file;
    const char *equals = strchr(argument, '='), *path = equals ? equals + 1 : argument;
    if (stat(path, &file) != 0 || !S_ISREG(file.st_mode) || !(equals || strpbrk(path, "./")))
        return false;
    return (!equals && !is_about_members) || is_reply_file(path);
}

/* A given option that no reply goes with, or NULL. */
static const char *option_for_members(const struct tool *t)
{
    static const char *const options[] = {"policy", "passkey", "role", "logins", "quorum"};
    for (size_t i = 0; i < sizeof(options) / sizeof(*options); i++)
        if (tool_text(t, options[i]))
            return options[i];
    return tool_flag(t, "drop-passkeys") ? "drop-passkeys" : NULL;
}

static int add_replies(struct tool *t)
{
    if (tool_text(t, "to") && tool_text(t, "out"))
        return tool_usage(t, "give --to or --out, not both");
    return tool_team_add_replies(t);
}

static int add(struct tool *t)
{
    unsigned replies = 0;
    const char *option = option_for_members(t);
    for (unsigned i = 0; i < t->n_args; i++)
        replies += names_reply(t->args[i], option || tool_text(t, "group"));
    if (replies && option)
        return tool_usage(t,
                          "a reply takes no --%s; add it first, and then give that option with "
                          "the member's name",
                          option);
    if (replies)
        return add_replies(t);
    if (tool_text(t, "logins"))
        return add_logins(t);
    if (t->n_args > 1 && (tool_text(t, "policy") || tool_text(t, "passkey")))
        return tool_usage(t, "--policy and --passkey take one name");
    if (tool_text(t, "policy") &&
        (tool_text(t, "passkey") || tool_text(t, "role") || tool_text(t, "group")))
        return tool_usage(t, "--policy takes none of --role, --group and --passkey");
    return change_each(t, add_one);
}

static int remove_(struct tool *t)
{
    if (tool_flag(t, "logins") && (tool_flag(t, "policy") || tool_text(t, "group")))
        return tool_usage(t, "--logins takes neither --policy nor --group");
    if (tool_flag(t, "logins"))
        return change_each(t, tool_logins_remove);
    if (tool_flag(t, "policy") && tool_text(t, "group"))
        return tool_usage(t, "give --policy or --group, not both");
    return change_each(t, remove_one);
}

static int set(struct tool *t) { return change_each(t, NULL); }

static bool changes_config(const struct pl_approval *request)
{
    const struct pl_span current = pl_json_member(tool_span(pl_approval_bytes(request)), "current");
    return !pl_span_eq(pl_json_member(pl_json_member(current, "roster"), "config"),
                       pl_json_member(tool_span(pl_approval_about(request)->statement), "config"));
}

static int enact(struct tool *t, struct tool_team *team, struct pl_approval *request)
{
    const int code = request ? tool_team_enact(t, team, request) : tool_team_apply(t, team, NULL);
    if (code < 0 && request && changes_config(request))
        tool_note(t, "now give the vaults their configuration with `pleiad constellation resume`");
    return code;
}

/* The requests about keys are written to a folder, or by `approval request` to a file. */
static int refuse_key_request(struct tool *t, const char *path, pl_err e, const char *what)
{
    tool_fail_as(t, path, e,
                 "this is %s, and no request for a change of the team; to carry out a signed "
                 "request about a key, repeat the key's command with --approval %s",
                 what, path);
    return TOOL_REFUSED;
}

static int open_request(struct pl_approval **out, struct tool *t, const char *path)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    struct stat file;
    pl_err e = tool_read(&text, path, PL_APPROVAL_BYTES_MAX);
    if (e == PL_OK)
        e = pl_approval_open(out, text.p, text.n);
    if (e == PL_OK)
        return pl_approval_about(*out)->targets
                   ? refuse_key_request(t, path, PL_FAIL(APPROVAL_FILE), "about a key")
                   : -1;
    if (pl_span_is(pl_json_member(pl_wr_span(&text), "typ"), "\"pleiad-invitation-1\""))
        return tool_fail_with(t, path, PL_FAIL(CALL_ARGUMENT),
                              "this is an invitation and not a request; give it to `pleiad join`");
    if (stat(path, &file) == 0 && S_ISDIR(file.st_mode))
        return refuse_key_request(t, path, e, "a folder");
    return tool_use_fail(t, path, e);
}

static int apply(struct tool *t)
{
    struct tool_team team PL_CLEANUP(tool_team_close) = {0};
    struct pl_approval *request PL_CLEANUP(pl_approval_cleanup) = NULL;
    const char *path = t->args[0], *who;
    int code = path ? open_request(&request, t, path) : -1;
    if (code >= 0)
        return code;
    const unsigned missing = request ? pl_team_missing(request, &who) : 0;
    if (missing && !tool_text(t, "to"))
        return tool_fail_with(t, path, PL_FAIL(ROSTER_QUORUM), "%u more of %s", missing, who);
    code = tool_team_begin(t, &team);
    if (code < 0)
        code = enact(t, &team, request);
    return code >= 0 ? code : tool_team_print(t, &team, false);
}

/* ---- The table ------------------------------------------------------------------------------- */

#define QUORUM_OPT                                                                                 \
    {                                                                                              \
        .name = "quorum", .arg = TOOL_NUMBER, .meta = "N", .min = 1, .max = 16,                    \
        .help = "from now on, this many administrators must agree"                                 \
    }
#define REPLICAS_OPT                                                                               \
    {                                                                                              \
        .name = "replicas", .arg = TOOL_NUMBER, .meta = "N", .min = 1, .max = PL_HSM_REPLICAS_MAX, \
        .help = "keep each new typed key in this many vaults (at first 3)"                         \
    }
#define CUSTODIAN_QUORUM_OPT(word)                                                                 \
    {                                                                                              \
        .name = (word), .arg = TOOL_NUMBER, .meta = "N", .min = 2, .max = PL_CUSTODIANS_MAX,       \
        .help = "this many custodians can open the vaults together (at first 2)"                   \
    }
#define OUT_OPT                                                                                    \
    {                                                                                              \
        .name = "out", .arg = TOOL_FILE, .meta = "FILE",                                           \
        .help = "write it to this new file (default: standard output)"                             \
    }
#define HOSTS_OPT                                                                                  \
    {                                                                                              \
        .name = "hosts", .arg = TOOL_TEXT, .meta = "HOST,...",                                     \
        .help = "where the first vaults will run; the invitation names these addresses"            \
    }
#define CHANGE_OPTS                                                                                \
    QUORUM_OPT, TOOL_ROSTER_REASON_OPT, TOOL_ROSTER_OUT_OPT, TOOL_SIGN_WITH_OPT,                   \
        TOOL_CONSOLE_OPTS, TOOL_HOME_OPT

static const struct tool_opt init_opts[] = {
    {.name = "name", .arg = TOOL_TEXT, .meta = "TEAM", .help = "the team's name (default: team)"},
    {.name = "adopt",
     .arg = TOOL_FLAG,
     .help = "take over this sole owner's folder, with its vaults and keys; repeat it to resume"},
    {.name = "admin",
     .arg = TOOL_TEXT,
     .meta = "NAME=KEY",
     .repeats = true,
     .help = "another administrator, with their public key"},
    {.name = "quorum",
     .arg = TOOL_NUMBER,
     .meta = "N",
     .min = 1,
     .max = 16,
     .help = "this many administrators must agree (default: 2 with --admin)"},
    HOSTS_OPT,
    {.name = "invite",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "with --hosts: write the invitation to which people and services reply"},
    REPLICAS_OPT,
    TOOL_DEFAULT_THRESHOLD_OPT,
    TOOL_MEMBER_KEY_OPT,
    TOOL_NO_PASSPHRASE_OPT,
    TOOL_HOME_OPT,
    {0},
};
static const struct tool_opt add_opts[] = {
    {.name = "role",
     .arg = TOOL_CHOICE,
     .meta = "ROLE",
     .choices = "admin,creator,maintainer,user",
     .help = "administrator, creator of keys, maintainer, or user (the default for a new member)"},
    {.name = "group",
     .arg = TOOL_TEXT,
     .meta = "GROUP",
     .repeats = true,
     .help = "put them into this group; agents that are added to a new one share their keys"},
    {.name = "passkey",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "let the member sign with this passkey, written as a policy's principal"},
    {.name = "drop-passkeys", .arg = TOOL_FLAG, .help = "withdraw the member's earlier passkeys"},
    {.name = "policy",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "instead, approve this policy as NAME, so that its apps and clients can create keys"},
    TOOL_MIGRATE_OPT,
    {.name = "logins",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "instead, approve these roles of workloads, for `pleiad agent --logins NAME`"},
    CHANGE_OPTS,
    {0},
};
static const struct tool_opt remove_opts[] = {
    {.name = "group",
     .arg = TOOL_TEXT,
     .meta = "GROUP",
     .help = "only take them out of this group"},
    {.name = "policy", .arg = TOOL_FLAG, .help = "the names are those of approved policies"},
    {.name = "logins", .arg = TOOL_FLAG, .help = "the names are those of approved logins"},
    CHANGE_OPTS,
    {0},
};
static const struct tool_opt set_opts[] = {
    REPLICAS_OPT,
    TOOL_DEFAULT_THRESHOLD_OPT,
    {.name = "p256",
     .arg = TOOL_CHOICE,
     .meta = "FORM",
     .choices = "threshold,whole",
     .help = "make new p256 keys threshold keys, which is experimental, or keep them whole"},
    CHANGE_OPTS,
    {0},
};
static const struct tool_opt custodians_opts[] = {
    CUSTODIAN_QUORUM_OPT("quorum"),
    {.name = "renew",
     .arg = TOOL_FLAG,
     .help = "as a custodian, generate and sign your own new recovery key on this machine"},
    TOOL_CUSTODIAN_OPT,
    TOOL_ROSTER_REASON_OPT,
    TOOL_ROSTER_OUT_OPT,
    TOOL_SIGN_WITH_OPT,
    TOOL_CONSOLE_OPTS,
    TOOL_HOME_OPT,
    {0},
};
static const struct tool_opt request_opts[] = {TOOL_ROSTER_REASON_OPT, TOOL_ROSTER_OUT_OPT,
                                               TOOL_SIGN_WITH_OPT,     TOOL_CONSOLE_OPTS,
                                               TOOL_HOME_OPT,          {0}};
static const struct tool_opt agents_opts[] = {TOOL_AGENTS_GROUP_OPT,
                                              TOOL_ROSTER_REASON_OPT,
                                              TOOL_ROSTER_OUT_OPT,
                                              TOOL_SIGN_WITH_OPT,
                                              TOOL_CONSOLE_OPTS,
                                              TOOL_HOME_OPT,
                                              {0}};
static const struct tool_opt suspend_opts[] = {
    {.name = "all", .arg = TOOL_FLAG, .help = "stop every use of the team's keys and secrets"},
    TOOL_HOME_OPT,
    {0},
};
static const struct tool_opt resume_opts[] = {
    {.name = "all",
     .arg = TOOL_FLAG,
     .help = "end `suspend --all`; members who are suspended by name stay so"},
    {.name = "keys",
     .arg = TOOL_FLAG,
     .help = "let copies serve again that have missed both a restriction and its undoing"},
    {.name = "force", .arg = TOOL_FLAG, .help = "with --keys: although a copy is still outdated"},
    TOOL_ROSTER_REASON_OPT,
    TOOL_ROSTER_OUT_OPT,
    TOOL_SIGN_WITH_OPT,
    TOOL_CONSOLE_OPTS,
    TOOL_HOME_OPT,
    {0},
};
static const struct tool_opt apply_opts[] = {
    {.name = "force",
     .arg = TOOL_FLAG,
     .help = "apply it although that loses keys or ends a later restriction"},
    {.name = "accept-unaccounted",
     .arg = TOOL_FLAG,
     .help = "remove a vault although it holds copies that no descriptor explains"},
    TOOL_CONSOLE_OPTS,
    TOOL_HOME_OPT,
    {0},
};
static const struct tool_opt show_opts[] = {
    {.name = "logins", .arg = TOOL_FLAG, .help = "instead, print the approved logins as JSON"},
    TOOL_HOME_OPT,
    {0},
};
static const struct tool_opt secret_id_opts[] = {
    {.name = "out",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .required = true,
     .help = "write the secret id to this new file"},
    {.name = "days",
     .arg = TOOL_NUMBER,
     .meta = "DAYS",
     .min = 1,
     .max = 3660,
     .help = "it expires after so many days (default: never)"},
    {0},
};
static const struct tool_opt invite_opts[] = {
    {.name = "customer",
     .arg = TOOL_FLAG,
     .help = "invite an owner of secrets who is no member; --hosts then names lasting addresses"},
    HOSTS_OPT,
    OUT_OPT,
    TOOL_HOME_OPT,
    {0}};
static const struct tool_opt anchor_opts[] = {
    {.name = "k",
     .letter = 'k',
     .arg = TOOL_NUMBER,
     .meta = "K",
     .min = 2,
     .max = 64,
     .help = "refuse split keys with a lower threshold"},
    OUT_OPT,
    TOOL_HOME_OPT,
    {0},
};
static const struct tool_opt join_opts[] = {
    {.name = "out",
     .arg = TOOL_FILE,
     .meta = "REPLY",
     .help = "write a reply, with which an administrator adds you"},
    {.name = "name",
     .arg = TOOL_TEXT,
     .meta = "NAME",
     .help = "the name that the reply asks for (default: that of its file)"},
    {.name = "role",
     .arg = TOOL_CHOICE,
     .meta = "ROLE",
     .choices = "user,creator,maintainer,agent",
     .help = "the role that it asks for (default: user, or with --custodian none)"},
    {.name = "custodian",
     .arg = TOOL_FLAG,
     .help = "become a custodian: generate a recovery key, and sign it with your OpenPGP key"},
    {.name = "openpgp",
     .arg = TOOL_TEXT,
     .meta = "WHO",
     .help = "fingerprint or part of the user id, if GnuPG has several secret keys"},
    {.name = "abandon",
     .arg = TOOL_TEXT,
     .meta = "DIGEST",
     .help = "give up this roster of the folder, which a restore has undone"},
    {.name = "recovery",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "as a customer: write a recovery key, which restores secrets that lose their shares; "
             "`none` refuses one"},
    TOOL_MEMBER_KEY_OPT,
    TOOL_NO_PASSPHRASE_OPT,
    TOOL_HOME_OPT,
    {0},
};

const struct tool_cmd tool_team[] = {
    {"init", "begin a team with you and any others as its administrators", "YOUR-NAME", 1, 1,
     init_opts, "pleiad team init ann --admin ben=ben.pub --hosts h1,h2,h3,h4 --invite team.json",
     tool_team_init},
    {"found", "request the first vaults, with all who have replied to the invitation", "[REPLY...]",
     0, TOOL_REPLIES_MAX, tool_found_opts, "pleiad team found ben.reply shop.reply --ssh",
     tool_team_found},
    {"add", "add members, or change their key, role or groups", "NAME[=KEY]... | REPLY...", 1, 64,
     add_opts, "pleiad team add --role admin --quorum 2 ben=ben.pub cy=cy.pub", add},
    {"agents", "add agents by their public keys, and approve their policies", "NAME=KEY...", 1, 64,
     agents_opts, "pleiad team agents --group web web1=web1.pub web2=web2.pub", tool_team_agents},
    {"remove", "remove members or groups", "NAME...", 1, 64, remove_opts, "pleiad team remove cy",
     remove_},
    {"suspend", "as one administrator, stop members or all keys at once", "[NAME...]", 0, 64,
     suspend_opts, "pleiad team suspend web1", tool_team_suspend},
    {"resume", "have the quorum end a suspension", "[NAME...]", 0, 64, resume_opts,
     "pleiad team resume web1 --out request.json", tool_team_resume},
    {"set", "change the quorum or the defaults for new keys", "", 0, 0, set_opts,
     "pleiad team set --quorum 2", set},
    {"custodians", "remove custodians, change their quorum, or renew your own recovery key",
     "[KEYRING...]", 0, 64, custodians_opts, "pleiad team custodians --quorum 2 custodians.asc",
     tool_custodians_set},
    {"upgrade", "switch on the protections that a team of an earlier release lacks", "", 0, 0,
     request_opts, "pleiad team upgrade --out request.json", tool_team_upgrade},
    {"apply", "bring a signed request into force, or send the roster to vaults that lack it",
     "[REQUEST]", 0, 1, apply_opts, "pleiad team apply signed.json", apply},
    {"show", "show the members, vaults and builds", "", 0, 0, show_opts, "pleiad team show", show},
    {"secret-id", "generate a workload's AppRole secret, and print its entry for approval", "NAME",
     1, 1, secret_id_opts, "pleiad team secret-id host-1 --days 90 --out secret-id",
     tool_logins_secret_id},
    {"invite", "write the file with which others join", "", 0, 0, invite_opts,
     "pleiad team invite --out invitation.json", tool_team_invite},
    {"anchor", "write the anchor for applications", "", 0, 0, anchor_opts,
     "pleiad team anchor --out anchor.json", tool_team_anchor},
    {0},
};

const struct tool_cmd tool_join[] = {
    {"", "set up this folder for a member of a team", "INVITATION", 1, 1, join_opts,
     "pleiad join invitation.json --out dan.reply", tool_team_join},
    {0},
};

/* pleiad constellation: the verbs. */
#include "platform/platform.h"
#include "tools/cli/input.h"
#include "tools/cli/passphrase.h"
#include "tools/constellation/backup.h"
#include "tools/constellation/constellation.h"
#include "tools/constellation/ssh.h"
#include "tools/constellation/tpms.h"
#include "tools/custodian/custodian.h"
#include "tools/team/founding.h"

#include <stdlib.h>
#include <string.h>

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

static bool is_given(const struct tool *t, const char *option)
{
    return tool_takes(t, option) && tool_nth(t, option, 0);
}

static bool sets_defaults(const struct tool *t)
{
    return is_given(t, "replicas") || is_given(t, "threshold");
}

/* ---- init ------------------------------------------------------------------------------------ */

/* The owner's key comes first, because the operator's is encrypted if that one is. `failed` names
 * the file after an error. */
static pl_err create_keys(char operator_id[static HEX_SIZE], char failed[static PATH_MAX],
                          const struct tool *t, const struct tool_home *h)
{
    char record[PATH_MAX];
    tool_path(record, h, RECORD_FILE);
    tool_path(failed, h, "owner.pem");
    const bool encrypts = tool_encrypts_new_key(tool_flag(t, "no-passphrase"));
    if (!tool_exists(record) && !tool_exists(failed))
        PL_TRY(tool_key_file_new(failed, encrypts, false));
    return tool_operator(operator_id, h, NULL, failed);
}

static pl_err create_folder(const struct tool *t, const struct tool_home *h, const char *name)
{
    struct record *r = calloc(1, sizeof(*r));
    PL_REQUIRE(r, NO_MEMORY);
    snprintf(r->name, sizeof(r->name), "%s", name);
    r->pin_witnesses = tool_flag(t, "pin-witnesses");
    pl_err e = tool_instance_ensure(h);
    if (e == PL_OK)
        e = tool_defaults_write(h, t);
    if (e == PL_OK)
        e = record_write(r, h, RECORD_FILE);
    free(r);
    return e;
}

static int say_how_to_start(const struct tool *t, const char *operator_id, const char *lead)
{
    if (t->json)
        printf("{\"operator\":\"%s\"}\n", operator_id);
    else
        printf("%sOn each of four or more hosts, run:\n"
               "  pleiad-service enable vault --operator %s\n"
               "Then, here:\n"
               "  pleiad constellation add HOST...\n",
               lead, operator_id);
    return TOOL_DONE;
}

/* A team's folder needs nothing more. */
static int init_for_team(struct tool *t, const struct tool_home *h)
{
    char operator_id[HEX_SIZE], failed[PATH_MAX];
    if (tool_text(t, "name") || sets_defaults(t) || tool_flag(t, "pin-witnesses"))
        return tool_usage(
            t,
            "a team's folder stores no settings; give --replicas and --threshold to `pleiad team "
            "set`, and --pin-witnesses to `pleiad constellation add`");
    pl_err e = tool_operator(operator_id, h, NULL, failed);
    if (e == PL_OK)
        e = tool_operator_unlockable(operator_id);
    return e == PL_OK ? say_how_to_start(t, operator_id, "") : tool_use_fail(t, h->dir, e);
}

static int init(struct tool *t)
{
    char record[PATH_MAX], other[PATH_MAX], operator_id[HEX_SIZE];
    const char *name = tool_text(t, "name") ? tool_text(t, "name") : "production";
    struct tool_home h;
    if (!*name || strlen(name) > 63 || name[strspn(name, NAME_CHARACTERS)])
        return tool_usage(t, "--name takes 1 to 63 letters, digits, dots, hyphens or underscores");
    pl_err e = tool_home(&h, t, true);
    if (e != PL_OK)
        return tool_fail(t, tool_home_name(t), e);
    if (pl_team_is_folder(h.dir))
        return init_for_team(t, &h);
    tool_path(record, &h, RECORD_FILE);
    tool_path(other, &h, "vaults");
    const bool exists = tool_exists(record);
    if (!exists && tool_exists(other))
        return tool_usage(t, "%s has vaults that were set up in another way; use another --dir",
                          h.dir);
    if (exists)
        tool_note(t, "%s is already initialised, and stays as it is", h.dir);
    e = create_keys(operator_id, other, t, &h);
    if (e != PL_OK)
        return tool_fail(t, other, e);
    e = exists ? PL_OK : create_folder(t, &h, name);
    if (e != PL_OK)
        return tool_fail(t, h.dir, e);
    if (!exists && !tool_flag(t, "pin-witnesses"))
        tool_note(t, "whoever has operator.pem can replace the witnesses without freezing a key, "
                     "and then roll a vault back with its host's help; to prevent that, see "
                     "--pin-witnesses in pleiad-constellation(1)");
    return say_how_to_start(
        t, operator_id,
        "Keep a backup of this folder: it has the owner's and the operator's keys.\n");
}

/* ---- Changes --------------------------------------------------------------------------------- */

/* A team's vault that cannot take the roster's configuration must not hold up its own removal. */
static void skip_if_outdated(struct constellation *c, const char *name)
{
    struct member *m = c->team.team ? record_find(&c->r, name) : NULL;
    if (m && !m->unseen && !m->joins && !member_has_root(m, c->r.root))
        m->skipped = true;
}

static void skip_outdated_leavers(struct constellation *c)
{
    const bool removes = tool_takes(c->t, "successor");
    for (unsigned i = 0; removes && i < c->t->n_args; i++)
        skip_if_outdated(c, c->t->args[i]);
    for (unsigned i = 0; tool_takes(c->t, "replace") && tool_nth(c->t, "replace", i); i++)
        skip_if_outdated(c, tool_nth(c->t, "replace", i));
}

/* Opens the folder, and finishes an interrupted change. */
static int begin(struct constellation **out, struct tool *t, bool *out_resumed)
{
    int code = constellation_open(out, t);
    if (code < 0 && (*out)->team.team && is_given(t, "replace"))
        code = lost_detect(*out);
    if (code < 0 && (*out)->team.team)
        code = roster_check(*out);
    if (code < 0)
        code = tcb_choose(*out); /* first: a new rating may be what holds up that change */
    if (code < 0 && (*out)->r.no_witnesses && is_given(t, "pin-witnesses"))
        code = tool_usage(t, "these development vaults have no witnesses to pin");
    *out_resumed = code < 0 && (*out)->pending;
    if (!*out_resumed || (*out)->quorum_lost) /* nothing can finish that change now */
        return code;
    tool_note(t, "finishing the %s change first", (*out)->team.team ? "roster's" : "interrupted");
    skip_outdated_leavers(*out);
    return apply(*out);
}

static bool sets_tcb(const struct tool *t) { return is_given(t, "tcb") || is_given(t, "min-tcb"); }

static bool sets_config(const struct tool *t)
{
    return is_given(t, "pin-witnesses") || is_given(t, "with") || is_given(t, "allow") ||
           is_given(t, "disallow");
}

static bool sets_nothing(const struct tool *t)
{
    return !sets_config(t) && !sets_tcb(t) && !sets_defaults(t) &&
           !is_given(t, "withdraw-authority") && !is_given(t, "list-tpms");
}

static int ask_for_setting(struct tool *t)
{
    return tool_usage(t, "give --with, --allow, --disallow, --replicas, --threshold, "
                         "--pin-witnesses, --tcb, --min-tcb, --list-tpms or --withdraw-authority, "
                         "or put a team's new enrolment authority into roots/tpm");
}

static bool has_change(const struct constellation *c)
{
    return c->pending || c->new_authorities || c->new_tpms || sets_tcb(c->t) ||
           is_given(c->t, "succeeds") || (c->team.team && sets_defaults(c->t));
}

/* Carries out what has been planned, including the authorities. */
static int change(struct constellation *c, const char *with)
{
    int code = tcb_check(c);
    if (code < 0 && c->pending)
        code = plan_configuration(c, with);
    const bool changes = has_change(c);
    if (code < 0 && changes)
        code = profiles_check_builds(c);
    if (code < 0 && changes && c->team.team)
        code = roster_propose(c);
    if (code < 0 && changes)
        code = apply(c);
    return code;
}

static int carry_out(struct constellation *c, const char *with)
{
    const int code = change(c, with);
    return code < 0 ? status_print(c) : code;
}

static int finish(struct constellation *c, enum proposal proposal)
{
    const int code = authorities_plan(c, proposal, NULL);
    return code < 0 ? carry_out(c, tool_nth_if_taken(c->t, "with", 0)) : code;
}

static int unknown_member(const struct tool *t, const char *name)
{
    return tool_fail_with(t, name, PL_FAIL(CONSTELLATION_MEMBER),
                          "no vault of this constellation has this address or id");
}

/* The new vault at the address of `old`, or else the first one that succeeds no other; or NULL. */
static const char *successor_for(const struct record *r, const struct member *old)
{
    const char *first = NULL;
    for (const struct member *m = r->member; m < r->member + r->members; m++) {
        bool taken = !m->joins;
        if (m->joins && strcmp(m->endpoint, old->endpoint) == 0)
            return m->id;
        for (const struct member *other = r->member; other < m; other++)
            taken |=
                strcmp(other->successor, m->id) == 0 || strcmp(other->endpoint, m->endpoint) == 0;
        first = first || taken ? first : m->id;
    }
    return first;
}

/* A host that was rebuilt is both added and replaced. When that command is repeated, its address
 * already names the new vault, which must stay. So must a vault that was only stopped, even while
 * it waits for its witnesses. */
static int replace(struct constellation *c, const char *name, bool resumed)
{
    struct member *m = record_find(&c->r, name);
    if (!m)
        return resumed || !c->pending ? -1 : unknown_member(c->t, name);
    if (m->is_named)
        return m->joins ? unknown_member(c->t, name) : -1;
    return m->leaves ? -1 : plan_removal(c, m, successor_for(&c->r, m));
}

/* The old vault stays. The roster lets one administrator move its shares to the new one. */
static int succeed(struct constellation *c, const char *name, const char *address)
{
    struct member *old = record_find(&c->r, name);
    const struct member *next = address ? record_find(&c->r, address) : NULL;
    if (!old)
        return unknown_member(c->t, name);
    if (!next || next == old)
        return tool_usage(c->t, "each --succeeds needs the address of another vault");
    memcpy(old->successor, next->id, sizeof(next->id));
    return -1;
}

static int add(struct tool *t)
{
    struct constellation *c PL_CLEANUP(constellation_close) = NULL;
    bool resumed;
    int code = begin(&c, t, &resumed);
    if (code < 0)
        code = plan_additions(c, (const char *const *)t->args, t->n_args);
    for (unsigned i = 0; code < 0 && tool_nth(t, "replace", i); i++)
        code = replace(c, tool_nth(t, "replace", i), resumed);
    for (unsigned i = 0; code < 0 && tool_nth(t, "succeeds", i); i++)
        code = succeed(c, tool_nth(t, "succeeds", i), i < t->n_args ? t->args[i] : NULL);
    if (code >= 0)
        return code;
    c->pending |= tool_flag(t, "pin-witnesses") && !c->r.pin_witnesses;
    c->r.pin_witnesses |= tool_flag(t, "pin-witnesses");
    if (!is_given(t, "with"))
        return finish(c, PROPOSE_NEW);
    c->pending = c->order.configures = true;
    return finish(c, PROPOSE_NONE);
}

int constellation_begin(struct constellation **out, struct tool *t)
{
    bool resumed;
    return begin(out, t, &resumed);
}

int constellation_add(struct constellation *c, const char *const *address, size_t n)
{
    const int code = plan_additions(c, address, n);
    c->r.pin_witnesses |= tool_flag(c->t, "pin-witnesses");
    return code < 0 ? finish(c, PROPOSE_NEW) : code;
}

int constellation_replace_lost(struct constellation *c, const char *const *address, size_t n)
{
    int code = tcb_choose(c);
    if (code < 0)
        code = plan_additions(c, address, n);
    for (struct member *m = c->r.member; code < 0 && m < c->r.member + c->r.members; m++)
        code = m->unseen ? plan_removal(c, m, successor_for(&c->r, m)) : -1;
    if (code < 0)
        code = authorities_plan(c, PROPOSE_NEW, NULL);
    return code < 0 ? change(c, NULL) : code;
}

static int remove_vaults(struct tool *t)
{
    struct constellation *c PL_CLEANUP(constellation_close) = NULL;
    bool resumed;
    if (tool_text(t, "successor") && t->n_args > 1)
        return tool_usage(t, "--successor goes with one vault");
    int code = begin(&c, t, &resumed);
    for (unsigned i = 0; code < 0 && i < t->n_args; i++) {
        struct member *m = record_find(&c->r, t->args[i]);
        if (m)
            code = plan_removal(c, m, tool_text(t, "successor"));
        else if (!resumed)
            code = unknown_member(t, t->args[i]);
    }
    return code < 0 ? finish(c, PROPOSE_NONE) : code;
}

static int change_creators(struct constellation *c, const char *option, bool allow)
{
    struct record *r = &c->r;
    const char *given;
    for (unsigned k = 0; (given = tool_nth(c->t, option, k)); k++) {
        uint8_t bytes[PL_ID_BYTES];
        char hash[HEX_SIZE];
        if (pl_unhex(bytes, sizeof(bytes), pl_span_str(given)) != PL_OK)
            return tool_usage(c->t, "--%s takes a key's SPKI hash, 64 hex digits", option);
        pl_hex(hash, PL_ARR(bytes));
        const size_t i = record_creator(r, hash);
        if (allow && i == CREATORS_MAX)
            return tool_usage(c->t, "at most %d further keys may create keys", (int)CREATORS_MAX);
        if (allow && i == r->creators)
            memcpy(r->creator[r->creators++], hash, HEX_SIZE);
        if (!allow && i < r->creators)
            memmove(r->creator[i], r->creator[--r->creators], HEX_SIZE);
    }
    return -1;
}

static int set_defaults(const struct constellation *c)
{
    if (tool_defaults_check(c->t, c->r.members) >= 0)
        return TOOL_USAGE;
    const struct pl_team_change change = {.replicas = (unsigned)tool_number(c->t, "replicas", 0),
                                          .threshold = (unsigned)tool_number(c->t, "threshold", 0)};
    const pl_err e =
        c->team.team ? pl_team_change(c->team.team, &change) : tool_defaults_write(&c->h, c->t);
    return e == PL_OK ? -1 : tool_use_fail(c->t, c->h.dir, e);
}

/* The file of --with may have roots of its own, so that option changes no authority. */
static int set_authorities(struct constellation *c, bool resumed)
{
    struct tool *t = c->t;
    const enum proposal proposal = is_given(t, "with") ? PROPOSE_NONE
                                   : sets_nothing(t)   ? PROPOSE_ALL
                                                       : PROPOSE_NEW;
    const int code = authorities_plan(c, proposal, tool_text(t, "withdraw-authority"));
    const bool has_purpose =
        !sets_nothing(t) || resumed || c->new_authorities || c->r.authorities.n > 1;
    return code >= 0 || has_purpose ? code : ask_for_setting(t);
}

static int set(struct tool *t)
{
    struct constellation *c PL_CLEANUP(constellation_close) = NULL;
    bool resumed;
    const bool pin = tool_flag(t, "pin-witnesses");
    const bool configures = sets_config(t);
    if (sets_nothing(t) && !pl_team_is_folder(tool_home_name(t)))
        return ask_for_setting(t);
    if (is_given(t, "with") && is_given(t, "withdraw-authority"))
        return tool_usage(t, "give --with and --withdraw-authority in separate changes");
    int code = begin(&c, t, &resumed);
    if (code < 0)
        code = set_defaults(c);
    if (code < 0 && !configures && !sets_tcb(t) && !c->team.team)
        return TOOL_DONE;
    if (code < 0)
        code = change_creators(c, "allow", true);
    if (code < 0)
        code = change_creators(c, "disallow", false);
    if (code >= 0)
        return code;
    c->r.pin_witnesses |= pin;
    c->pending = c->order.configures = configures;
    code = set_authorities(c, resumed);
    return code < 0 ? carry_out(c, tool_text(t, "with")) : code;
}

/* The roster names a configuration that was lost before any vault had it. */
static int configure_again(struct constellation *c)
{
    const pl_err e = derive_from_previous(c);
    if (e != PL_OK)
        return tool_fail_with(c->t, c->h.dir, e, "all vaults must answer, and be as they were");
    return finish(c, PROPOSE_NEW);
}

static int resume(struct tool *t)
{
    struct constellation *c PL_CLEANUP(constellation_close) = NULL;
    const char *name;
    int code = constellation_open(&c, t);
    if (code < 0 && c->lacks_config && tool_flag(t, "force"))
        return configure_again(c);
    if (code < 0 && c->team.team)
        code = roster_check(c);
    if (code >= 0)
        return code;
    for (unsigned i = 0; (name = tool_nth(t, "skip", i)); i++) {
        struct member *m = record_find(&c->r, name);
        if (!m)
            return unknown_member(t, name);
        m->skipped = true;
    }
    code = c->derived ? profiles_check_builds(c) : -1;
    if (code < 0)
        code = apply(c);
    return code < 0 ? status_print(c) : code;
}

static int status(struct tool *t)
{
    struct constellation *c PL_CLEANUP(constellation_close) = NULL;
    const int code = constellation_open_to_report(&c, t);
    return code < 0 ? status_print(c) : code;
}

#define WAIT_OPT                                                                                   \
    {                                                                                              \
        .name = "wait", .arg = TOOL_NUMBER, .meta = "SECONDS", .max = 3600,                        \
        .help = "how long to wait for the vaults to restart (default 120)"                         \
    }
#define YES_OPT                                                                                    \
    {                                                                                              \
        .name = "yes", .arg = TOOL_FLAG, .help = "do not ask for confirmation"                     \
    }
#define PIN_OPT                                                                                    \
    {                                                                                              \
        .name = "pin-witnesses", .arg = TOOL_FLAG,                                                 \
        .help = "freeze all keys whenever a vault is added or removed, until their owners agree"   \
    }
#define FORCE_OPT                                                                                  \
    {                                                                                              \
        .name = "force", .arg = TOOL_FLAG,                                                         \
        .help =                                                                                    \
            "accept fewer than four vaults, a quorum that needs new ones, and the loss of keys"    \
    }
#define UNACCOUNTED_OPT                                                                            \
    {                                                                                              \
        .name = "accept-unaccounted", .arg = TOOL_FLAG,                                            \
        .help = "remove a vault although it holds copies that no descriptor explains"              \
    }
#define ROSTER_OPTS TOOL_ROSTER_REASON_OPT, TOOL_ROSTER_OUT_OPT, TOOL_SIGN_WITH_OPT

static const struct tool_opt init_opts[] = {
    TOOL_HOME_OPT,
    TOOL_NO_PASSPHRASE_OPT,
    {.name = "name",
     .arg = TOOL_TEXT,
     .meta = "NAME",
     .help = "the constellation's name (default: production)"},
    TOOL_DEFAULT_REPLICAS_OPT,
    TOOL_DEFAULT_THRESHOLD_OPT,
    PIN_OPT,
    {0},
};
static const struct tool_opt add_opts[] = {
    TOOL_HOME_OPT,
    SSH_OPT,
    LIST_TPMS_OPT,
    {.name = "measurement",
     .arg = TOOL_TEXT,
     .meta = "HEX",
     .repeats = true,
     .help = "the measurement of a build that you trust (default: that of the other vaults)"},
    {.name = "build",
     .arg = TOOL_FILE,
     .meta = "PROFILE",
     .repeats = true,
     .help = "the same from a profile, such as that of a vault image"},
    {.name = "replace",
     .arg = TOOL_TEXT,
     .meta = "VAULT",
     .repeats = true,
     .help = "remove this vault, named by address or id, in the same change"},
    {.name = "succeeds",
     .arg = TOOL_TEXT,
     .meta = "VAULT",
     .repeats = true,
     .help = "in a team, let one administrator hand this vault's shares over to the new one"},
    {.name = "with",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "a JSON object of configuration fields to replace in the same change"},
    TCB_OPT,
    MIN_TCB_OPT,
    PIN_OPT,
    ROSTER_OPTS,
    YES_OPT,
    UNACCOUNTED_OPT,
    FORCE_OPT,
    WAIT_OPT,
    {0},
};
const struct tool_opt tool_found_opts[] = {
    SSH_OPT,
    TOOL_AGENTS_GROUP_OPT,
    {.name = "measurement",
     .arg = TOOL_TEXT,
     .meta = "HEX",
     .repeats = true,
     .help = "the measurement of a build that you trust (default: that of the first vault)"},
    {.name = "build",
     .arg = TOOL_FILE,
     .meta = "PROFILE",
     .repeats = true,
     .help = "the same from a profile, such as that of a vault image"},
    {.name = "custodian-quorum",
     .arg = TOOL_NUMBER,
     .meta = "N",
     .min = 2,
     .max = PL_CUSTODIANS_MAX,
     .help = "this many custodians can open the vaults together (default: 2)"},
    {.name = "out",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "where to write the request if others must sign (default: found.json)"},
    TOOL_ROSTER_REASON_OPT,
    TOOL_SIGN_WITH_OPT,
    TCB_OPT,
    MIN_TCB_OPT,
    PIN_OPT,
    YES_OPT,
    FORCE_OPT,
    WAIT_OPT,
    TOOL_HOME_OPT,
    {0},
};
static const struct tool_opt remove_opts[] = {
    TOOL_HOME_OPT,
    {.name = "successor",
     .arg = TOOL_TEXT,
     .meta = "VAULT",
     .help = "the vault to which its keys were handed over"},
    ROSTER_OPTS,
    YES_OPT,
    UNACCOUNTED_OPT,
    FORCE_OPT,
    WAIT_OPT,
    {0},
};
static const struct tool_opt set_opts[] = {
    TOOL_HOME_OPT,
    {.name = "with",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "a JSON object of configuration members to replace; null removes one"},
    {.name = "allow",
     .arg = TOOL_TEXT,
     .meta = "HEX",
     .repeats = true,
     .help = "let the key with this SPKI hash create keys"},
    {.name = "disallow",
     .arg = TOOL_TEXT,
     .meta = "HEX",
     .repeats = true,
     .help = "undo an earlier --allow"},
    {.name = "withdraw-authority",
     .arg = TOOL_TEXT,
     .meta = "NAME",
     .help = "stop trusting this TPM enrolment authority, which no vault may still need"},
    LIST_TPMS_OPT,
    TCB_OPT,
    MIN_TCB_OPT,
    TOOL_DEFAULT_REPLICAS_OPT,
    TOOL_DEFAULT_THRESHOLD_OPT,
    PIN_OPT,
    ROSTER_OPTS,
    YES_OPT,
    WAIT_OPT,
    {0},
};
static const struct tool_opt resume_opts[] = {
    TOOL_HOME_OPT,
    {.name = "skip",
     .arg = TOOL_TEXT,
     .meta = "VAULT",
     .repeats = true,
     .help = "do not wait for this vault"},
    {.name = "force",
     .arg = TOOL_FLAG,
     .help = "accept the loss of keys; or replace the roster's configuration, if that is lost"},
    UNACCOUNTED_OPT,
    ROSTER_OPTS,
    YES_OPT,
    WAIT_OPT,
    {0},
};
static const struct tool_opt update_opts[] = {
    TOOL_HOME_OPT,
    {.name = "force",
     .arg = TOOL_FLAG,
     .help = "update although that could strand data owners, or cost a key its quorum"},
    {.name = "build",
     .arg = TOOL_FILE,
     .meta = "PROFILE",
     .repeats = true,
     .help = "a new build, from your own build or a host's prediction"},
    {.name = "measurement",
     .arg = TOOL_TEXT,
     .meta = "HEX",
     .repeats = true,
     .help = "a new build's pcr_digest, mrenclave or launch measurement"},
    {.name = "unverified",
     .arg = TOOL_FLAG,
     .help = "accept the builds that locked vaults show, without comparing them"},
    {.name = "reboot",
     .arg = TOOL_FLAG,
     .help = "go through the hosts even if their build stays, as for new microcode"},
    {.name = "run",
     .arg = TOOL_TEXT,
     .meta = "COMMAND",
     .help = "a shell command that updates and reboots $PLEIAD_HOST (default: ask)"},
    {.name = "wait",
     .arg = TOOL_NUMBER,
     .meta = "SECONDS",
     .max = 86400,
     .help = "how long to wait for each host (default 1800)"},
    ROSTER_OPTS,
    {0},
};
static const struct tool_opt status_opts[] = {TOOL_HOME_OPT, {0}};

const struct tool_cmd tool_constellation[] = {
    {.verb = "init",
     .summary = "create the folder, with the owner's and the operator's keys",
     .args = "",
     .opts = init_opts,
     .example = "pleiad constellation init",
     .run = init},
    {.verb = "add",
     .summary =
         "verify new vaults, configure all vaults, and list them in the roster or vault list",
     .args = "ADDRESS...",
     .min_args = 1,
     .max_args = MEMBERS_MAX,
     .opts = add_opts,
     .example = "pleiad constellation add host1 host2 host3 host4",
     .run = add},
    {.verb = "remove",
     .summary = "remove vaults for good",
     .args = "VAULT...",
     .min_args = 1,
     .max_args = MEMBERS_MAX,
     .opts = remove_opts,
     .example = "pleiad constellation remove host2",
     .run = remove_vaults},
    {.verb = "set",
     .summary = "change the configuration of all vaults",
     .args = "",
     .opts = set_opts,
     .example = "pleiad constellation set --with limits.json",
     .run = set},
    {.verb = "update",
     .summary = "accept a new build, and update a team's hosts in place, one by one",
     .args = "[VAULT...]",
     .max_args = MEMBERS_MAX,
     .opts = update_opts,
     .example = "pleiad constellation update --build next.profile",
     .run = constellation_update},
    {.verb = "recover",
     .summary = "as a custodian, verify the locked vaults and send each your part",
     .args = "",
     .opts = tool_recover_opts,
     .example = "pleiad constellation recover --roster signed.json",
     .run = tool_recover},
    {.verb = "drill",
     .summary = "as a custodian, check that you could open the vaults, and record that",
     .args = "",
     .opts = tool_custodian_drill_opts,
     .example = "pleiad constellation drill",
     .run = tool_custodian_drill},
    {.verb = "resume",
     .summary = "finish an interrupted change, and update vaults that missed one",
     .args = "",
     .opts = resume_opts,
     .example = "pleiad constellation resume",
     .run = resume},
    {.verb = "status",
     .summary = "show each vault's state; exit 3 unless all are serving",
     .args = "",
     .opts = status_opts,
     .example = "pleiad constellation status",
     .run = status},
    {.verb = "backup",
     .summary = "add a backup of a team's vaults to a folder, which may be public",
     .args = "FOLDER",
     .min_args = 1,
     .max_args = 1,
     .opts = tool_backup_opts,
     .example = "pleiad constellation backup /srv/backups",
     .run = tool_backup},
    {.verb = "confirm",
     .summary = "have the quorum unfreeze the keys that custodians have restored from a backup",
     .args = "",
     .opts = tool_confirm_opts,
     .example = "pleiad constellation confirm",
     .run = tool_confirm_restore},
    {0},
};

/* pleiad constellation update. It keeps no record: the roster and the vaults' evidence say what is
 * left, so an interrupted update is simply run again.
 *
 *  1. The quorum accepts the new builds beside the present ones.
 *  2. Each host is updated in turn, and only while all the other vaults serve.
 *  3. The builds that the approval has replaced end (closing.h). */
#include "platform/platform.h"
#include "policy/team/closing.h"
#include "private/closing.h"
#include "private/customers.h"
#include "private/upgrade.h"
#include "tools/constellation/closing.h"
#include "tools/cli/input.h"
#include "tools/constellation/others.h"

#include <errno.h>
#include <poll.h>
#include <spawn.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

enum { POLL_MS = 200, WAIT_S = 1800, SSH_DISCONNECTED = 255 };

/* One vault as it is now. */
struct sight {
    struct health health;
    struct pl_unlock_info unlock;
    struct builds runs; /* empty if it does not answer */
};

struct update {
    struct constellation *c;
    struct builds wanted;
    struct sight sight[MEMBERS_MAX];
    bool named[MEMBERS_MAX];
    size_t serving, locked;
    bool owners_checked, has_updated_host;
};

static void update_free(struct update **u)
{
    if (*u)
        constellation_close(&(*u)->c);
    free(*u);
}

static bool serves(const struct sight *s)
{
    return s->health.error == PL_OK && health_serves(&s->health);
}

static void look(struct update *u, size_t i)
{
    struct member *m = &u->c->r.member[i];
    struct sight *s = &u->sight[i];
    s->runs.n = 0;
    s->health = member_health(u->c, m);
    const bool answers = s->health.error == PL_OK;
    if ((!answers && pl_err_code(s->health.error) != PL_E_VAULT_LOCKED) ||
        parts_ask(&s->unlock, u->c->team.team, m->id) != PL_OK)
        s->unlock = (struct pl_unlock_info){};
    if (answers || s->unlock.locked)
        (void)!builds_read(&s->runs,
                           pl_span_str(answers ? s->health.evidence : s->unlock.evidence));
}

static void look_at_all(struct update *u)
{
    u->serving = u->locked = 0;
    for (size_t i = 0; i < u->c->r.members; i++) {
        look(u, i);
        u->serving += serves(&u->sight[i]);
        u->locked += u->sight[i].unlock.locked;
    }
}

/* ---- The builds ------------------------------------------------------------------------------ */

/* A bare value is for the one kind of TEE here whose builds are a single value of that length. A
 * locked vault that shows it settles any doubt. */
static int read_measurement(struct update *u, const char *hex)
{
    struct build one;
    bool ambiguous = false;
    memset(&one, 0, sizeof(one));
    if (!build_set_value(&one, 0, pl_span_str(hex)))
        return tool_usage(u->c->t, "--measurement takes 64 or more hex digits");
    for (const struct sight *s = u->sight; s < u->sight + u->c->r.members; s++) {
        const struct build *runs = s->runs.build;
        if (s->runs.n && strcmp(runs->value[0], one.value[0]) == 0 && !runs->kind->claim[1]) {
            one = *runs;
            ambiguous = false;
            break;
        }
        if (!s->runs.n || runs->kind->claim[1] || strlen(runs->value[0]) != strlen(hex))
            continue;
        ambiguous |= one.kind && one.kind != runs->kind;
        one.kind = runs->kind;
    }
    if (!one.kind || ambiguous)
        return tool_usage(u->c->t,
                          "%.16s... does not identify a build for one of the vaults' "
                          "kinds of TEE; give its profile with --build",
                          hex);
    return builds_add(&u->wanted, &one) == PL_OK ? -1 : tool_usage(u->c->t, "too many builds");
}

static int read_wanted(struct update *u)
{
    struct tool *t = u->c->t;
    const char *given;
    int code = builds_given(&u->wanted, t);
    for (unsigned i = 0; code < 0 && (given = tool_nth(t, "measurement", i)); i++)
        code = read_measurement(u, given);
    for (size_t i = 0; code < 0 && tool_flag(t, "unverified") && i < u->c->r.members; i++) {
        const struct sight *s = &u->sight[i];
        if (!s->runs.n ||
            pl_err_code(s->unlock.locked ? s->unlock.verdict : PL_OK) != PL_E_UNLOCK_BUILD)
            continue;
        u->c->team.caveat = "UNVERIFIED: the build was taken from a locked vault's own evidence.";
        if (builds_add(&u->wanted, s->runs.build) != PL_OK)
            code = tool_usage(t, "too many builds");
    }
    return code;
}

static bool runs_wanted(const struct update *u, const struct sight *s)
{
    return s->runs.n && (!builds_have_kind(&u->wanted, s->runs.build->kind) ||
                         builds_have(&u->wanted, s->runs.build));
}

/* Whether its host has yet to be updated. */
static bool is_due(const struct update *u, size_t i)
{
    const struct sight *s = &u->sight[i];
    return u->named[i] && !s->unlock.locked &&
           (tool_flag(u->c->t, "reboot") || (u->wanted.n && !runs_wanted(u, s)));
}

/* ---- The roster ------------------------------------------------------------------------------ */

/* The roster then accepts `more` and what the vaults run. A build is withdrawn only if all vaults
 * serve, since one that is locked or silent may have to go back to it. */
static pl_err draft(struct update *u, const struct builds *more)
{
    struct profiles profiles PL_CLEANUP(profiles_free) = {0};
    struct builds *all = malloc(sizeof(*all));
    const struct pl_span now = tool_roster_field(&u->c->team, "vault_profiles");
    PL_REQUIRE(all, NO_MEMORY);
    *all = *more;
    pl_err e = PL_OK;
    for (const struct sight *s = u->sight; e == PL_OK && s < u->sight + u->c->r.members; s++)
        if (s->runs.n && profiles_list(now, s->runs.build))
            e = builds_add(all, s->runs.build);
    if (e == PL_OK)
        e = profiles_with_builds(&profiles, now, all, u->serving == u->c->r.members);
    free(all);
    PL_TRY(e);
    PL_TRY(roster_set_profiles(u->c, &profiles));
    return closing_mark_update(u->c, &profiles, &u->wanted);
}

static bool roster_accepts_wanted(const struct update *u)
{
    const struct pl_span now = tool_roster_field(&u->c->team, "vault_profiles");
    for (const struct build *b = u->wanted.build; b < u->wanted.build + u->wanted.n; b++)
        if (!profiles_list(now, b))
            return false;
    return true;
}

/* The roster may accept a new build without replacing the old one, as when a new vault brought it.
 * That approval is not asked for while a vault is away, since its host may have to go back. */
static bool lacks_mark(const struct update *u)
{
    struct pl_bytes marked;
    if (u->serving != u->c->r.members || !pl_team_is_upgraded(u->c->team.team) ||
        pl_team_replaced(&marked, u->c->team.team, PL_REPLACED_BUILDS) != PL_OK)
        return false;
    for (size_t i = 0; i < u->c->r.members; i++) {
        const struct build *runs = u->sight[i].runs.build;
        bool is_marked = !is_due(u, i) || runs_wanted(u, &u->sight[i]);
        for (size_t k = 0; !is_marked && runs->kind && k < CLAIMS_MAX && runs->kind->claim[k]; k++)
            is_marked = pl_span_contains(pl_span(marked.p, marked.n), runs->value[k]);
        if (!is_marked)
            return true;
    }
    return false;
}

static int accept_builds(struct update *u)
{
    struct constellation *c = u->c;
    if (roster_accepts_wanted(u) && !lacks_mark(u))
        return -1;
    if (!u->owners_checked) {
        tool_note(c->t, "warning: the effect on the keys' owners is checked only once all vaults "
                        "serve; update no further host until this command tells you to");
        others_tell_update(c, NULL);
    }
    const pl_err e = draft(u, &u->wanted);
    if (e != PL_OK)
        return tool_use_fail(c->t, "roster", e);
    if (u->locked && 2 * (c->r.members - u->locked) <= c->r.members)
        return tool_team_leave_for_custodians(c->t, &c->team);
    c->team.waits = true;
    return tool_team_commit(c->t, &c->team);
}

static bool is_complete(const struct update *u)
{
    bool all = u->serving == u->c->r.members && u->wanted.n;
    for (size_t i = 0; i < u->c->r.members; i++)
        all = all && runs_wanted(u, &u->sight[i]);
    return all;
}

/* No approval has replaced these builds. They are those of an update that was abandoned, or of a
 * team that is not upgraded. The quorum is asked only by a command that had nothing else to do. */
static int withdraw_unused_builds(struct update *u)
{
    static const struct builds none;
    struct constellation *c = u->c;
    const struct builds *kept = u->has_updated_host ? &none : &u->wanted;
    const bool is_upgraded = pl_team_is_upgraded(c->team.team);
    bool has_unused = false;
    pl_err e = closing_finds_unused(&has_unused, c, kept);
    if (e == PL_OK && !has_unused)
        return -1;
    if (e == PL_OK)
        e = draft(u, kept);
    if (e == PL_OK && is_upgraded && !u->has_updated_host)
        return tool_team_commit(c->t, &c->team);
    if (e == PL_OK)
        e = closing_commit_alone(c);
    if (pl_err_code(e) != PL_E_ROSTER_QUORUM)
        return e == PL_OK ? -1 : tool_use_fail(c->t, "roster", e);
    if (!is_upgraded)
        closing_advise_upgrade(c->t);
    return -1;
}

/* Other rosters may have come into force while the hosts were updated. */
static int end_replaced_builds(struct update *u)
{
    struct tool *t = u->c->t;
    constellation_close(&u->c);
    int code = constellation_open(&u->c, t);
    if (code >= 0 || u->c->pending)
        return code;
    code = closing_end_replaced(u->c);
    if (code >= 0)
        return code;
    look_at_all(u);
    return is_complete(u) ? withdraw_unused_builds(u) : -1;
}

/* ---- The hosts ------------------------------------------------------------------------------- */

static int refuse(const struct update *u, size_t i, const char *why)
{
    return tool_fail_with(u->c->t, u->c->r.member[i].endpoint, PL_FAIL(UNLOCK_UNSAFE), "%s", why);
}

static int refuse_for_now(const struct update *u, size_t i, const char *why)
{
    return tool_fail_with(u->c->t, u->c->r.member[i].endpoint, PL_FAIL_FOR_NOW(UNLOCK_UNSAFE), "%s",
                          why);
}

static int check_vault(const struct update *u, size_t i)
{
    const struct pl_unlock_info *info = &u->sight[i].unlock;
    if (u->sight[i].health.error != PL_OK)
        return member_must_answer(u->c, &u->c->r.member[i], u->sight[i].health.error);
    if (!info->unlockable)
        return refuse(u, i,
                      "only its seal opens this vault, so an update would destroy it; hand "
                      "its keys over to a new vault instead");
    return -1;
}

/* It runs once, as soon as every vault serves. */
static int check_owners(struct update *u)
{
    uint64_t due = 0;
    if (u->owners_checked || u->serving != u->c->r.members)
        return -1;
    u->owners_checked = true;
    for (size_t i = 0; i < u->c->r.members; i++)
        due |= (uint64_t)(is_due(u, i) && !runs_wanted(u, &u->sight[i])) << i;
    const int code = due ? losses_check_update(u->c, due, &u->wanted) : -1;
    if (code >= 0 && roster_accepts_wanted(u))
        tool_note(u->c->t, "the roster already accepts the new build, so reboot no host into it");
    return code;
}

/* Every other vault must serve: they open this one, and witness each other meanwhile. */
static int check_ready(struct update *u, size_t i)
{
    const struct pl_unlock_info *info = &u->sight[i].unlock;
    parts_await(&u->c->team);
    look_at_all(u);
    const int code = check_vault(u, i);
    for (size_t k = 0; code < 0 && k < u->c->r.members; k++)
        if (!serves(&u->sight[k]))
            return refuse_for_now(u, k, "it does not serve, so no other host may be updated now");
    if (code >= 0)
        return code;
    parts_explain(u->c, &u->c->r.member[i], info, u->serving);
    if (pl_witness_margin(u->serving, u->c->r.witnesses_needed) < 1 ||
        info->peers.holding < info->peers.quorum)
        return refuse(u, i, "too few other vaults could open it");
    return parts_are_current(info) ? -1
                                   : refuse_for_now(u, i, "the parts of its root are not current");
}

/* Names reach the command only through its environment. */
static int run_command(const struct constellation *c, const struct member *m)
{
    char shell[] = "sh", option[] = "-c", host[sizeof(m->endpoint)];
    char *command PL_CLEANUP(tool_text_free) = strdup(tool_text(c->t, "run"));
    char *const argv[] = {shell, option, command, NULL};
    const bool bracketed = *m->endpoint == '[';
    int status = 0;
    pid_t pid;
    snprintf(host, sizeof(host), "%.*s",
             (int)(strrchr(m->endpoint, ':') - m->endpoint) - 2 * bracketed,
             m->endpoint + bracketed);
    if (!command || setenv("PLEIAD_HOST", host, 1) != 0 ||
        setenv("PLEIAD_ENDPOINT", m->endpoint, 1) != 0 ||
        posix_spawn(&pid, "/bin/sh", NULL, NULL, argv, environ) != 0)
        return tool_fail(c->t, "--run", PL_FAIL(LAUNCH_PROGRAM));
    while (waitpid(pid, &status, 0) < 0 && errno == EINTR)
        ;
    if (WIFEXITED(status) && (WEXITSTATUS(status) == 0 || WEXITSTATUS(status) == SSH_DISCONNECTED))
        return -1;
    tool_note(c->t, "%s: the command of --run failed; correct that, and run the update again",
              m->endpoint);
    return TOOL_REFUSED;
}

/* `epoch` is that of the start which is to end, or 0. */
static int await_vault(struct update *u, size_t i, uint64_t epoch)
{
    struct tool *t = u->c->t;
    const struct member *m = &u->c->r.member[i];
    const struct sight *s = &u->sight[i];
    const int64_t until_ms = pl_clock_mono_ms() + 1000 * (int64_t)tool_number(t, "wait", WAIT_S);
    for (;; (void)poll(NULL, 0, POLL_MS)) {
        look(u, i);
        if (serves(s) && s->health.epoch > epoch && (!epoch || runs_wanted(u, s)))
            break;
        const bool is_stuck =
            s->unlock.locked && (s->unlock.verdict != PL_OK || u->serving < s->unlock.peers.quorum);
        if (!is_stuck && pl_clock_mono_ms() < until_ms)
            continue;
        parts_explain(u->c, m, &s->unlock, u->serving);
        if (!s->unlock.locked)
            tool_note(t, "%s %s; run the update again to go on waiting", m->endpoint,
                      serves(s) ? "has not been rebooted into the new build" : "is not back yet");
        return TOOL_UNREACHABLE;
    }
    tool_note(t, "%s serves again, with the build %.16s", m->endpoint, s->runs.build->value[0]);
    return -1;
}

static int update_host(struct update *u, size_t i)
{
    const struct member *m = &u->c->r.member[i];
    int code = check_ready(u, i);
    if (code < 0)
        code = check_owners(u);
    if (code >= 0 || !is_due(u, i))
        return code;
    const uint64_t epoch = u->sight[i].health.epoch;
    const bool runs = tool_text(u->c->t, "run") != NULL;
    u->has_updated_host = true;
    losses_tell_restart(u->c, m);
    tool_note(u->c->t, runs ? "updating %s" : "update and reboot the host of %s now, and no other",
              m->endpoint);
    code = runs ? run_command(u->c, m) : -1;
    return code < 0 ? await_vault(u, i, epoch) : code;
}

/* A vault that does not serve is in the middle of its update, and comes first. */
static int update_hosts(struct update *u)
{
    int code = -1;
    look_at_all(u);
    for (size_t i = 0; code < 0 && i < u->c->r.members; i++)
        if (!serves(&u->sight[i])) {
            tool_note(u->c->t, "waiting for %s", u->c->r.member[i].endpoint);
            code = await_vault(u, i, 0);
        }
    for (size_t i = 0; code < 0 && i < u->c->r.members; i++)
        code = is_due(u, i) ? update_host(u, i) : -1;
    return code;
}

static int begin(struct update *u, struct tool *t)
{
    const int code = constellation_open(&u->c, t);
    struct constellation *c = u->c;
    if (code >= 0)
        return code;
    if (!c->team.team)
        return tool_usage(t, "only a team's vaults are updated in place; a sole owner hands the "
                             "keys over to a vault of the new build");
    if (c->pending || c->r.members == 0)
        return tool_fail(t, c->h.dir, PL_FAIL(CONSTELLATION_PENDING));
    close(c->lock); /* the update takes long, and writes nothing in the folder but rosters */
    c->lock = -1;
    memset(u->named, t->n_args == 0, sizeof(u->named));
    for (unsigned i = 0; i < t->n_args; i++) {
        const struct member *m = record_find(&c->r, t->args[i]);
        if (!m)
            return tool_fail_with(t, t->args[i], PL_FAIL(CONSTELLATION_MEMBER),
                                  "no vault of this constellation has this address or id");
        u->named[m - c->r.member] = true;
    }
    look_at_all(u);
    for (size_t i = 0; i < c->r.members; i++)
        if (pl_err_code(u->sight[i].health.error) == PL_E_VAULT_RELEASE)
            return tool_fail(t, c->r.member[i].endpoint, u->sight[i].health.error);
    if (u->serving == c->r.members && !tool_nth(t, "build", 0) && !tool_nth(t, "measurement", 0) &&
        !tool_flag(t, "reboot") && !tool_flag(t, "unverified"))
        return tool_usage(t, "name the new build with --build or --measurement, or give --reboot");
    return read_wanted(u);
}

/* Customers' vaults are sealed, so their hosts are replaced instead of being updated. */
static bool only_announces(const struct update *u)
{
    bool is_any_due = false;
    for (size_t i = 0; i < u->c->r.members; i++) {
        if (u->sight[i].unlock.unlockable || u->sight[i].unlock.locked)
            return false;
        is_any_due |= serves(&u->sight[i]) && !runs_wanted(u, &u->sight[i]);
    }
    return is_any_due && pl_team_has_customers(u->c->team.team);
}

static int announce(struct update *u)
{
    struct tool *t = u->c->t;
    if (tool_text(t, "run") || tool_flag(t, "reboot"))
        return refuse(u, 0,
                      "only its seal opens this vault, so an update would destroy it; "
                      "announce the build without --run and --reboot");
    u->owners_checked = true; /* no key moves before a host is replaced */
    const int code = accept_builds(u);
    if (code >= 0)
        return code;
    tool_note(t, "the build is announced; reboot no host into it, but wait until `pleiad status` "
                 "shows that the customers have accepted it, and then replace each host with "
                 "`pleiad constellation add --replace`");
    return TOOL_DONE;
}

/* *out_again: colleagues have accepted the builds, so the roster must be read again. */
static int update(bool *out_again, struct tool *t)
{
    struct update *u PL_CLEANUP(update_free) = calloc(1, sizeof(*u));
    if (!u)
        return tool_fail(t, NULL, PL_FAIL(NO_MEMORY));
    int code = begin(u, t);
    if (code < 0 && only_announces(u))
        code = announce(u);
    for (size_t i = 0; code < 0 && i < u->c->r.members; i++)
        code = is_due(u, i) && u->sight[i].health.error == PL_OK ? check_vault(u, i) : -1;
    if (code < 0)
        code = check_owners(u);
    if (code < 0)
        code = accept_builds(u);
    *out_again = code == TOOL_DONE && u->c->team.completed;
    if (code < 0)
        code = update_hosts(u);
    if (code < 0)
        code = end_replaced_builds(u);
    return code < 0 ? status_print(u->c) : code;
}

int constellation_update(struct tool *t)
{
    bool again = false;
    const int code = update(&again, t);
    return again ? update(&again, t) : code;
}

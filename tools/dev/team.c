/* The people of `pleiad dev up`, who are set up with the commands that they would run.
 *
 * The file `founding` exists from the first step on, and is renamed to `reference` after the last.
 * Every step can be repeated, so the next `dev up` finishes an interrupted one. */
#include "platform/platform.h"
#include "private/archive.h"
#include "tools/cli/gnupg_home.h"
#include "tools/dev/dev.h"
#include "tools/team/founding.h"
#include "tools/team/team.h"

#include <errno.h>
#include <string.h>

enum { CUSTODIANS = 3, WORDS_MAX = 24, FILE_BYTES = 256 * 1024 };

static const struct person {
    const char *name, *role; /* without a role, they are in the first roster */
} people[] = {
    {"ben", NULL},
    {"cy", NULL},
    {"agent1", "agent"},
    {"agent2", "agent"},
    {"maintainer", "maintainer"},
    {"custodian1", NULL},
    {"custodian2", NULL},
    {"custodian3", NULL},
};

static const struct policy {
    const char *kind, *user;
} policies[] = {
    {"kv", "--client=agents"},
    {"transit", "--client=agents"},
    {"disk", "--app=app/billing.profile"},
    {"secret", "--app=app/billing.profile"},
    {"signing", "--app=app/billing.profile"},
    {"encryption", "--app=app/billing.profile"},
};

enum { PEOPLE = sizeof(people) / sizeof(*people), POLICIES = sizeof(policies) / sizeof(*policies) };

static bool has_file(const struct dev *d, const char *name)
{
    char path[PATH_MAX];
    tool_path(path, &d->h, "%s", name);
    return tool_exists(path);
}

bool tool_dev_is_reference(const struct dev *d)
{
    return has_file(d, "reference") || has_file(d, "founding");
}

const char *const *tool_dev_cosigners(const struct dev *d)
{
    static char ben[PATH_MAX], cy[PATH_MAX];
    static const char *const keys[] = {ben, cy, NULL};
    tool_path(ben, &d->h, "ben/identity.pem");
    tool_path(cy, &d->h, "cy/identity.pem");
    return tool_dev_is_reference(d) ? keys : NULL;
}

/* Runs a command in the folder, with its output in the file `out` unless that is NULL. The word
 * "pleiad" stands for this program. */
static pl_err run(struct dev *d, const char *out, const char *const *word)
{
    char self[PATH_MAX], log[PATH_MAX], path[PATH_MAX];
    const char *argv[WORDS_MAX] = {"/usr/bin/env", "-C", d->h.dir, "PLEIAD_HOME=."};
    PL_TRY(tool_dev_about(d, "pleiad", tool_program(self, "pleiad")));
    for (size_t n = 4; *word; word++, n++) {
        PL_ASSERT(n < WORDS_MAX - 1);
        argv[n] = strcmp(*word, "pleiad") == 0 ? self : *word;
    }
    tool_path(log, &d->h, "log/team.log");
    if (out)
        tool_path(path, &d->h, "%s", out);
    return tool_dev_run(d, argv, out ? path : NULL, log);
}
#define RUN(d, out, ...) run(d, out, (const char *const[]){__VA_ARGS__, NULL})

static pl_err append_file(struct pl_wr *out, struct dev *d, const char *name)
{
    char path[PATH_MAX];
    tool_path(path, &d->h, "%s", name);
    return tool_dev_about(d, path, pl_file_read(out, path, FILE_BYTES));
}

static pl_err write_file(struct dev *d, const char *name, struct pl_span bytes)
{
    char path[PATH_MAX];
    tool_path(path, &d->h, "%s", name);
    return tool_dev_about(d, path, pl_file_write(path, bytes, 0600, PL_FILE_REPLACE));
}

/* Returns whether the folder has nobody's key and no vault yet. */
static bool is_new(const struct dev *d)
{
    return !d->team && !d->n && !tool_dev_is_reference(d) && !has_file(d, "owner.pem") &&
           !has_file(d, "operator.pem") && !has_file(d, "identity.pem");
}

/* Returns the first option that was given and that only a team has, or NULL. */
static const char *teams_option(const struct tool *t)
{
    static const char *const flags[] = {"team", "no-maintainer", "sealed"};
    for (size_t i = 0; i < sizeof(flags) / sizeof(*flags); i++)
        if (tool_flag(t, flags[i]))
            return flags[i];
    return tool_nth(t, "sign-with", 0) ? "sign-with" : NULL;
}

int tool_dev_team_choose(struct dev *d)
{
    struct tool *t = d->t;
    const char *option = teams_option(t), *dir = tool_home_name(t);
    const bool sole_owner = tool_flag(t, "sole-owner");
    const bool of_team = d->team || tool_dev_is_reference(d);
    if (sole_owner && option)
        return tool_usage(t, "--%s is for a team, so it cannot be combined with --sole-owner",
                          option);
    if (sole_owner && of_team)
        return tool_usage(t, "%s is a team's folder; leave out --sole-owner, or name another --dir",
                          dir);
    if (option && !of_team && !is_new(d))
        return tool_usage(t, "%s is a sole owner's folder; leave out --%s, or name another --dir",
                          dir, option);
    if (tool_flag(t, "team") && d->team && !tool_dev_is_reference(d))
        return tool_usage(
            t, "--team founds the team acme, but %s has another team; leave out --team", dir);
    d->founds = tool_flag(t, "team") || has_file(d, "founding") || (is_new(d) && !sole_owner);
    return -1;
}

pl_err tool_dev_team_begin(struct dev *d)
{
    return d->founds && !tool_dev_is_reference(d) ? write_file(d, "founding", PL_LIT("")) : PL_OK;
}

/* ---- Before the vaults: the administrators and the custodians -------------------------------- */

void tool_dev_team_stop(struct dev *d)
{
    char home[PATH_MAX], log[PATH_MAX];
    const char *const argv[] = {"/usr/bin/env", "gpgconf",   "--homedir", home,
                                "--kill",       "gpg-agent", NULL};
    tool_path(log, &d->h, "log/team.log");
    for (unsigned i = 1; i <= CUSTODIANS; i++) {
        tool_path(home, &d->h, "custodian%u/gnupg", i);
        if (!tool_exists(home))
            continue;
        tool_gnupg_home_release(home);
        (void)!tool_proc_wait(argv, NULL, log);
    }
}

static pl_err keep_gnupg_home(struct dev *d, unsigned i)
{
    char home[PATH_MAX];
    tool_path(home, &d->h, "custodian%u/gnupg", i);
    return tool_dev_about(d, "the link to a custodian's GnuPG home", tool_gnupg_home_keep(home));
}

pl_err tool_dev_team_start(struct dev *d)
{
    for (unsigned i = 1; i <= CUSTODIANS; i++)
        PL_TRY(keep_gnupg_home(d, i));
    return PL_OK;
}

static pl_err make_custodian(struct pl_wr *keyring, struct dev *d, unsigned i)
{
    char name[32], home[64], certificate[64];
    snprintf(name, sizeof(name), "custodian%u", i);
    snprintf(home, sizeof(home), "%s/gnupg", name);
    snprintf(certificate, sizeof(certificate), "%s/certificate.asc", name);
    tool_progress(d->t, "generating the custodians' keys", i, CUSTODIANS);
    PL_TRY(tool_dev_folder(d, name));
    PL_TRY(tool_dev_remove(d, home)); /* an interrupted command may have left half a key */
    PL_TRY(tool_dev_folder(d, home));
    PL_TRY(keep_gnupg_home(d, i));
    PL_TRY(RUN(d, NULL, "gpg", "--homedir", home, "--batch", "--passphrase", "",
               "--quick-generate-key", name, "future-default", "default", "never"));
    PL_TRY(RUN(d, certificate, "gpg", "--homedir", home, "--batch", "--armor", "--export"));
    return append_file(keyring, d, certificate);
}

static pl_err make_custodians(struct dev *d)
{
    struct pl_wr keyring PL_CLEANUP(pl_wr_free) = pl_wr_heap(FILE_BYTES);
    pl_err e = PL_OK;
    tool_dev_team_stop(d);
    for (unsigned i = 1; e == PL_OK && i <= CUSTODIANS; i++)
        e = make_custodian(&keyring, d, i);
    tool_dev_team_stop(d);
    return e == PL_OK ? write_file(d, "custodians.asc", pl_wr_span(&keyring)) : e;
}

static pl_err make_key(struct dev *d, const char *name)
{
    char key[64];
    snprintf(key, sizeof(key), "%s/identity.pem", name);
    PL_TRY(tool_dev_remove(d, name)); /* an interrupted command may have left half a key */
    PL_TRY(tool_dev_folder(d, name));
    return RUN(d, NULL, "pleiad", "identity", "new", "--no-passphrase", "--out", key);
}

/* A custodian's own folder is set up later, with everybody else's. */
static pl_err reply_as_custodian(struct dev *d, unsigned i)
{
    char home[64], reply[64];
    snprintf(home, sizeof(home), "GNUPGHOME=custodian%u/gnupg", i);
    snprintf(reply, sizeof(reply), "replies/custodian%u.reply", i);
    PL_TRY(tool_dev_remove(d, "replies/folder"));
    return RUN(d, NULL, home, "pleiad", "join", "replies/invitation.json", "--no-passphrase",
               "--custodian", "--dir=replies/folder", "--out", reply);
}

static pl_err add_custodians(struct dev *d)
{
    static_assert(CUSTODIANS == 3);
    PL_TRY(tool_dev_remove(d, "replies"));
    PL_TRY(tool_dev_folder(d, "replies"));
    pl_err e = RUN(d, "replies/invitation.json", "pleiad", "team", "invite");
    for (unsigned i = 1; e == PL_OK && i <= CUSTODIANS; i++)
        e = reply_as_custodian(d, i);
    tool_dev_team_stop(d);
    PL_TRY(e);
    PL_TRY(RUN(d, NULL, "pleiad", "team", "add", "replies/custodian1.reply",
               "replies/custodian2.reply", "replies/custodian3.reply",
               "--sign-with=ben/identity.pem"));
    return tool_dev_remove(d, "replies");
}

static pl_err found(struct dev *d)
{
    if (!d->team) {
        PL_TRY(make_key(d, "ben"));
        PL_TRY(make_key(d, "cy"));
        PL_TRY(RUN(d, NULL, "pleiad", "team", "init", "ann", "--name=acme", "--no-passphrase",
                   "--admin=ben=ben/identity.pem.pub", "--admin=cy=cy/identity.pem.pub",
                   "--quorum=2"));
    }
    d->team = true;
    return add_custodians(d);
}

int tool_dev_team_found(struct dev *d)
{
    if (!has_file(d, "founding") || has_file(d, "hosts"))
        return -1;
    const int code = has_file(d, "custodians.asc") ? -1 : tool_dev_report(d, make_custodians(d));
    if (code >= 0)
        tool_note(d->t, strchr(d->h.dir, ':')
                            ? "GnuPG cannot use a folder whose path has a colon; name another --dir"
                            : "the custodians' keys need the packages gpg and gpg-agent");
    return code < 0 ? tool_dev_report(d, found(d)) : code;
}

/* ---- After the vaults: everybody else -------------------------------------------------------- */

static pl_err make_folders(struct dev *d)
{
    PL_TRY(RUN(d, "invitation.json", "pleiad", "team", "invite"));
    for (size_t i = 0; i < PEOPLE; i++) {
        tool_progress(d->t, "setting up the team", i, PEOPLE + POLICIES);
        PL_TRY(RUN(d, NULL, "pleiad", "join", "invitation.json", "--no-passphrase", "--dir",
                   people[i].name));
    }
    PL_TRY(tool_dev_folder(d, "policies"));
    PL_TRY(tool_dev_folder(d, "app"));
    PL_TRY(RUN(d, NULL, "cp", "-R", "anchor.json", "ben/authority", "app"));
    return RUN(d, "app/billing.profile", "pleiad", "sim", "measure", "--as=billing",
               "--measured=anchor.json", "--", "pleiad");
}

static pl_err add_member(struct dev *d, struct pl_team *team, const struct person *p)
{
    uint8_t spki[PL_PUBLIC_KEY_SPKI_MAX];
    char path[PATH_MAX];
    size_t n = 0;
    tool_path(path, &d->h, "%s/identity.pem.pub", p->name);
    PL_TRY(tool_dev_about(d, path, pl_public_key_read(spki, &n, path)));
    if (strcmp(p->role, "agent") == 0)
        return tool_team_draft_agent(team, p->name, (struct pl_bytes){spki, n});
    return pl_team_change(
        team, &(struct pl_team_change){.member = p->name, .role = p->role, .key = {spki, n}});
}

static pl_err add_auditor(struct dev *d, struct pl_team *team)
{
    struct pl_team_change change = {.member = "maintainer-audit", .group = PL_AUDITORS};
    uint8_t spki[PL_PUBLIC_KEY_SPKI_MAX];
    char path[PATH_MAX];
    tool_path(path, &d->h, "maintainer/" PL_AUDITOR_KEY_FILE);
    PL_TRY(tool_dev_about(d, path, tool_auditor_key(&change.key, spki, path)));
    return pl_team_change(team, &change);
}

/* Policies for secrets and disks are equal, and a roster takes equal ones for one application. */
static pl_err rename_rule(struct dev *d, const char *file, struct pl_wr *policy)
{
    const struct pl_span from = PL_LIT("\"use\""), to = PL_LIT("\"get\"");
    void *id = memmem(policy->p, policy->n, from.p, from.n);
    PL_REQUIRE(id, BUG);
    memcpy(id, to.p, to.n);
    return write_file(d, file, pl_wr_span(policy));
}

static pl_err add_policy(struct dev *d, struct pl_team *team, const struct policy *p)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(FILE_BYTES);
    char file[64];
    snprintf(file, sizeof(file), "policies/%s.json", p->kind);
    PL_TRY(RUN(d, file, "pleiad", "policy", "new", p->kind, p->user));
    PL_TRY(append_file(&text, d, file));
    PL_TRY(strcmp(p->kind, "secret") == 0 ? rename_rule(d, file, &text) : PL_OK);
    return pl_team_change(
        team, &(struct pl_team_change){.policy_name = p->kind, .policy = {text.p, text.n}});
}

/* It takes two rosters, because a policy can name only a group that exists. */
static pl_err complete(struct dev *d)
{
    struct tool_team team PL_CLEANUP(tool_team_close) = {.cosigner = tool_dev_cosigners(d)};
    char from[PATH_MAX], to[PATH_MAX];
    snprintf(d->failed, sizeof(d->failed), "roster");
    PL_TRY(make_folders(d));
    PL_TRY(tool_team_open(&team, &d->h));
    for (size_t i = 0; i < PEOPLE; i++)
        PL_TRY(people[i].role ? add_member(d, team.team, &people[i]) : PL_OK);
    /* New policies name this group, so a console that joins it later sees every key. */
    PL_TRY(
        pl_team_change(team.team, &(struct pl_team_change){.member = "ann", .group = "auditors"}));
    PL_TRY(add_auditor(d, team.team));
    PL_TRY(tool_team_commit_now(d->t, &team));
    for (size_t i = 0; i < POLICIES; i++) {
        tool_progress(d->t, "setting up the team", PEOPLE + i, PEOPLE + POLICIES);
        PL_TRY(add_policy(d, team.team, &policies[i]));
    }
    PL_TRY(tool_team_commit_now(d->t, &team));
    tool_path(from, &d->h, "founding");
    tool_path(to, &d->h, "reference");
    return tool_dev_about(d, to, rename(from, to) == 0 ? pl_folder_sync(to) : pl_file_err(errno));
}

int tool_dev_team_complete(struct dev *d)
{
    return has_file(d, "founding") ? tool_dev_report(d, complete(d)) : -1;
}

bool tool_dev_is_maintained(const struct dev *d)
{
    if (!has_file(d, "reference") || !has_file(d, "maintainer") || tool_flag(d->t, "no-maintainer"))
        return false;
    return tool_flag(d->t, "team") || !has_file(d, "no-maintainer");
}

pl_err tool_dev_team_maintain(struct dev *d)
{
    char self[PATH_MAX], home[PATH_MAX], backups[PATH_MAX], metrics[PATH_MAX], log[PATH_MAX],
        pid[PATH_MAX], archive[PATH_MAX];
    /* The folder of an earlier release has no such key, and its command ends before this option. */
    const char *archives = has_file(d, "maintainer/" PL_AUDITOR_KEY_FILE) ? "--archive" : NULL;
    const char *const argv[] = {self,     "maintain", "--json", "--interval=2", "--dir",
                                home,     "--backup", backups,  "--metrics",    metrics,
                                archives, archive,    NULL};
    unsigned stopped = 0;
    if (!has_file(d, "reference") || !has_file(d, "maintainer"))
        return PL_OK;
    if (tool_flag(d->t, "no-maintainer"))
        PL_TRY(write_file(d, "no-maintainer", PL_LIT("")));
    else if (tool_flag(d->t, "team"))
        PL_TRY(tool_dev_remove(d, "no-maintainer"));
    if (!tool_dev_is_maintained(d))
        return tool_dev_stop(d, TOOL_DEV_MAINTAINER, 0, &stopped);
    tool_dev_pid(pid, d, "maintainer", 0);
    if (tool_proc_find(pid).pid)
        return PL_OK;
    PL_TRY(tool_dev_about(d, "pleiad", tool_program(self, "pleiad")));
    tool_path(home, &d->h, "maintainer");
    tool_path(backups, &d->h, "backups");
    tool_path(archive, &d->h, "archive");
    tool_path(metrics, &d->h, "maintainer/metrics.prom");
    tool_path(log, &d->h, "log/maintainer.log");
    return tool_dev_start(d, &d->started[TOOL_DEV_MAINTAINER][0],
                          &(struct tool_proc_start){.argv = argv, .log = log, .pid_file = pid});
}

void tool_dev_team_print(const struct dev *d)
{
    if (d->founds)
        printf("\nYou are ann, an administrator of the team acme. The others have folders in %s:\n"
               "  ben, cy          administrators; two of the three must agree\n"
               "  custodian1 to 3  custodians; two of them can open the vaults and their backups\n"
               "  agent1, agent2   agents, with policies/kv.json and policies/transit.json\n"
               "  maintainer       repairs the vaults, and keeps backups/ and the audit archive/\n"
               "  app              the attested application billing, with the other policies\n",
               tool_home_name(d->t));
}

/* A development constellation: simulated machines, their processes and their builds. Which
 * vaults are members is decided by the engine in tools/constellation. */
#ifndef PL_TOOLS_DEV_H
#define PL_TOOLS_DEV_H

#include "platform/sim/sim.h"
#include "tools/home.h"
#include "tools/proc.h"

enum { TOOL_DEV_VAULTS_MAX = 32 };

/* In the order in which they are stopped: vaults withdraw their entries from the registry. */
enum tool_dev_kind {
    TOOL_DEV_MAINTAINER,
    TOOL_DEV_VAULT,
    TOOL_DEV_REGISTRY,
    TOOL_DEV_MACHINE,
    TOOL_DEV_KINDS
};

enum tool_dev_role {
    TOOL_DEV_JOINING, /* `dev up` is about to add it */
    TOOL_DEV_SPARE,   /* it waits for `pleiad constellation add` */
    TOOL_DEV_MEMBER,
    TOOL_DEV_ROLES
};

/* A process that this command started. */
struct tool_dev_process {
    struct tool_proc proc; /* pid 0: none */
    off_t log_from;        /* the size of its log before it started */
};

/* The program that is to run as a vault. */
struct tool_dev_build {
    bool chosen;            /* by --program */
    char profile[1024];     /* as `pleiad sim measure` prints it */
    char measurement[65];   /* hex; the mrenclave, for which the machine seals on every TEE */
    char resealed_from[65]; /* the build from which this command moved the vault, or "" */
};

struct dev {
    struct tool *t;
    struct tool_home h;
    struct pl_crypto *c;
    unsigned n;
    unsigned port; /* the last that was tried for an address; 0: none yet */
    struct tool_vault v[TOOL_VAULTS_MAX];
    bool dropped[TOOL_VAULTS_MAX + 1];         /* vault i has left the constellation */
    unsigned successor[TOOL_VAULTS_MAX + 1];   /* of vault i, by --successor; 0: none */
    unsigned replaced_by[TOOL_VAULTS_MAX + 1]; /* of vault i, by any --replace so far; 0: none */
    bool team;                                 /* the folder is a team's */
    bool founds; /* this command sets up the reference deployment, or repeats --team in it */
    bool left[TOOL_VAULTS_MAX + 1]; /* it counts as dropped only because it is no longer listed */
    enum tool_dev_role role[TOOL_VAULTS_MAX + 1];
    bool members_change;   /* this command adds or drops a vault */
    char registry[128];    /* host:port; "" until it first ran */
    char operator_id[65];  /* tool_operator */
    char failed[PATH_MAX]; /* what an error is about: a log, a file, a program */
    char reason[PATH_MAX + 1024]; /* with DEV_START: why the program failed, from its log */
    char reason_code[64];  /* the error code in that reason, or "" */
    struct tool_dev_build build[TOOL_DEV_VAULTS_MAX + 1]; /* of vault i */
    struct tool_dev_build genuine[PL_SIM_TEES];   /* pleiad-vaultd-sim, on each TEE in use */
    enum pl_sim_tee tee[TOOL_DEV_VAULTS_MAX + 1]; /* of vault i; 0: that of vault 1 */
    struct tool_dev_process started[TOOL_DEV_KINDS][TOOL_DEV_VAULTS_MAX + 1];
};

/* Functions that return int give -1 to go on, or else the exit code of an error that they have
 * reported, unless their comment says otherwise. */

/* Reports e, if it is an error, as one about d->failed. */
int tool_dev_report(const struct dev *d, pl_err e);

/* ---- up.c ---- */

/* Makes what is missing and starts what does not run. After an error no process that it started is
 * left. */
int tool_dev_up(struct dev *d);
PL_CHECKED pl_err tool_dev_folder(struct dev *d, const char *name); /* creates it if need be */
/* Starts the vaults in this role that have no id yet. Unless they are `configured` by config.json,
 * they wait for a configuration. */
PL_CHECKED pl_err tool_dev_start_new(struct dev *d, enum tool_dev_role role, bool configured);
/* Waits until every member serves and is listed at the registry. */
PL_CHECKED pl_err tool_dev_await_members(struct dev *d);
/* Starts the chosen vaults, which are stopped, and changes nothing else. */
PL_CHECKED pl_err tool_dev_start_vaults(struct dev *d,
                                        const bool chosen[static TOOL_DEV_VAULTS_MAX + 1]);
/* Destroys the chosen vaults with their machines, and starts a spare at the address of each. */
PL_CHECKED pl_err tool_dev_lose(struct dev *d, const bool chosen[static TOOL_DEV_VAULTS_MAX + 1]);
/* The pid file of "vault" or "machine" i (from 1), of the "service" that restarts that vault, or of
 * "registry" 0. */
void tool_dev_pid(char out[static PATH_MAX], const struct dev *d, const char *kind, unsigned i);

/* ---- process.c. A function that fails sets d->failed, and d->reason with DEV_START. ---- */

/* Returns e. If that is an error, records `what` as the thing that failed. */
PL_CHECKED pl_err tool_dev_about(struct dev *d, const char *what, pl_err e);
/* Starts a daemon and waits until it is ready. p is its element of d->started. */
PL_CHECKED pl_err tool_dev_start(struct dev *d, struct tool_dev_process *p,
                                 const struct tool_proc_start *how);
/* Runs a program to its end, with its standard output in the file `out` (NULL: discarded). */
PL_CHECKED pl_err tool_dev_run(struct dev *d, const char *const *argv, const char *out,
                               const char *log);
/* True if this command started vault i and it has not yet said that it serves. */
bool tool_dev_is_starting(const struct dev *d, unsigned i);
/* True if this command started vault i, and its seal did not open. */
bool tool_dev_was_locked(const struct dev *d, unsigned i);
/* Whether vault i runs, or is being restarted by its service. */
bool tool_dev_is_running(const struct dev *d, unsigned i);
/* For a vault that is not running: DEV_START if this command started it. */
PL_CHECKED pl_err tool_dev_may_restart(struct dev *d, unsigned i);
/* For a request to the registry that failed with e: DEV_START if this command started the registry
 * and it has ended, else e. */
PL_CHECKED pl_err tool_dev_registry_failed(struct dev *d, const char *log, pl_err e);
/* Stop one process, or all of the folder, and add to *stopped how many were running. DEV_STOP. */
PL_CHECKED pl_err tool_dev_stop(struct dev *d, enum tool_dev_kind kind, unsigned i,
                                unsigned *stopped);
PL_CHECKED pl_err tool_dev_stop_all(struct dev *d, unsigned *stopped);
/* Stops the processes that this command started, and no others. */
void tool_dev_stop_started(struct dev *d);

/* ---- members.c ---- */

/* Sets d->n, d->v, d->role and d->dropped from the folder. */
PL_CHECKED pl_err tool_dev_members_read(struct dev *d);
PL_CHECKED pl_err tool_dev_hosts_write(struct dev *d);
PL_CHECKED pl_err tool_dev_dropped_write(struct dev *d);
bool tool_dev_is(const struct dev *d, unsigned i, enum tool_dev_role role); /* and not dropped */
unsigned tool_dev_members(const struct dev *d); /* vaults that are neither dropped nor spare */
unsigned tool_dev_number(const struct dev *d, const char *vault_id); /* 0: it is not the folder's */
/* The last vault in the chain of those that have replaced vault i, or 0. */
unsigned tool_dev_replacement(const struct dev *d, unsigned i);
/* Applies --drop, --replace and --successor. Returns 0, or the exit code of a usage error. */
int tool_dev_members_choose(struct dev *d);
PL_CHECKED pl_err tool_dev_remove(struct dev *d, const char *name); /* a subfolder, whole */
/* Also removes the data and the machines of those that were replaced. */
PL_CHECKED pl_err tool_dev_stop_dropped(struct dev *d);

/* ---- follow.c ---- */

/* Brings d->role, d->dropped and d->n up to date with the roster or the vault list. */
void tool_dev_follow(struct dev *d);
bool tool_dev_lists_vaults(const struct dev *d); /* pl_hsm_folder_vaults() finds any */

/* ---- change.c ---- */

/* Starts the joining vaults, and has the engine add them and remove the dropped ones. It also
 * finishes an interrupted change, and has the present build accepted. */
int tool_dev_change(struct dev *d);

/* ---- team.c: the reference deployment ---- */

bool tool_dev_is_reference(const struct dev *d);
/* Sets d->founds, and refuses options that contradict each other or the folder. Writes nothing. */
int tool_dev_team_choose(struct dev *d);
/* If d->founds, marks a new folder as the reference deployment's. */
PL_CHECKED pl_err tool_dev_team_begin(struct dev *d);
/* The steps before the vaults exist, and those after. Both do nothing in another folder, or once
 * the team is complete. */
int tool_dev_team_found(struct dev *d);
int tool_dev_team_complete(struct dev *d);
/* Starts the maintainer unless it runs. --no-maintainer stops it, until --team is given without. */
PL_CHECKED pl_err tool_dev_team_maintain(struct dev *d);
/* The other administrators' keys, ended by NULL; NULL in another folder. */
const char *const *tool_dev_cosigners(const struct dev *d);
bool tool_dev_is_maintained(const struct dev *d); /* once this `up` has finished */
void tool_dev_team_print(const struct dev *d);
/* Lets gpg run in the custodians' GnuPG homes, however deep those are. */
PL_CHECKED pl_err tool_dev_team_start(struct dev *d);
/* Undoes that, and ends the custodians' gpg-agents. */
void tool_dev_team_stop(struct dev *d);

/* ---- update.c ---- */

bool tool_dev_has_updates(const struct dev *d); /* `dev build` has run in the folder */
bool tool_dev_is_updating(const struct dev *d); /* and some vaults, but not all, run a new build */
/* Makes the next build, and a JSON array of its profiles, which the caller frees. */
PL_CHECKED pl_err tool_dev_build(struct dev *d, struct pl_wr *out_profiles);
/* Restarts the chosen vaults with it. */
PL_CHECKED pl_err tool_dev_update(struct dev *d, const bool chosen[static TOOL_DEV_VAULTS_MAX + 1]);

/* ---- tees.c ---- */

/* Sets d->tee from the folder's file `tees`. Without it, every vault is on SGX. */
PL_CHECKED pl_err tool_dev_tees_read(struct dev *d);
/* The same for `up`, which may choose them with --tee. Returns 0, or the exit code of the error
 * that it reported. */
int tool_dev_tees_choose(struct dev *d);

/* ---- builds.c ---- */

/* The text of a member of a JSON object; "null" if there is none. */
struct pl_span tool_dev_member(struct pl_span object, const char *name);
/* Sets the profile and the measurement that `program` has as a vault on this TEE. */
PL_CHECKED pl_err tool_dev_measure(struct dev *d, struct tool_dev_build *out, const char *program,
                                   enum pl_sim_tee tee);
/* Whether the measurement in a registry entry (hex) is that of d->build[i]. */
bool tool_dev_is_build(const struct dev *d, unsigned i, const char *listed);
/* Records that vault i now runs d->build[i], if its registry entry will not say so. */
PL_CHECKED pl_err tool_dev_record_running(struct dev *d, unsigned i);
/* Adds d->build, and the builds that the folder's files name, to the file `builds`. */
PL_CHECKED pl_err tool_dev_record_builds(struct dev *d);
/* Stops the processes that belong to another build than d->build. */
PL_CHECKED pl_err tool_dev_stop_outdated(struct dev *d);
/* Has the machine of vault i seal the vault's root for d->build[i], and tells the user. */
PL_CHECKED pl_err tool_dev_reseal(struct dev *d, unsigned i);

#endif

/* The commands that involve a team's custodians. Functions that return int give -1 to go on, or
 * else the exit code of an error that they have reported. */
#ifndef PL_TOOLS_CUSTODIAN_CUSTODIAN_H
#define PL_TOOLS_CUSTODIAN_CUSTODIAN_H

#include "private/custodian.h"
#include "tools/team/team.h"

/* ---- OpenPGP, which only pleiad-secret has: see tools/secret/custodian.c --------------------- */

struct tool_pgp {
    struct pl_openpgp openpgp;
    /* Reads the certificates of the next custodians into `who`. */
    int (*read_keyrings)(struct tool_pgp *pgp, const char *const *paths, size_t n);
    /* Checks that those certificates qualify. The expiry of a present custodian of `team`, which
     * may be NULL, only causes a warning. */
    int (*qualify)(struct tool_pgp *pgp, const struct pl_team *team);
    /* Puts into who[0] the one custodian whose secret key GnuPG has, or whom --custodian names. */
    int (*identify)(struct tool_pgp *pgp, const struct pl_team *team);
    /* After `identify`, warns if GnuPG knows a revocation of that key, or of a subkey to which the
     * decrypted recovery key was encrypted. Returns true if it has warned. */
    bool (*warn_if_revoked)(const struct tool_pgp *pgp);
    /* After `identify`, sets `certificate`. */
    int (*export_own)(struct tool_pgp *pgp);
    /* Both steps for somebody who is no custodian yet: GnuPG's one usable secret key, among those
     * that match `wanted` unless that is NULL. */
    int (*choose_own)(struct tool_pgp *pgp, const char *wanted);
    pl_keyring_verify_fn *verify_with;
    /* pl_custodian_verify_request(), with the keyrings of --custodians. */
    int (*verify_request)(struct tool_pgp *pgp, const struct pl_approval *request);
    /* Reports an error of libpleiad, which may come from `openpgp`. */
    int (*fail)(const struct tool_pgp *pgp, const char *what, pl_err e);
    void (*close)(struct tool_pgp *pgp);
    struct pl_custodian_name who[PL_CUSTODIANS_MAX];
    size_t n;
    struct pl_bytes certificate; /* of the custodian whom `identify` or `choose_own` found */
};
/* In `pleiad` this starts the command again in pleiad-secret, so call it before any other effect.
 */
int tool_pgp_open(struct tool_pgp **out, struct tool *t);
void tool_pgp_close(struct tool_pgp **pgp);

/* ---- session.c ------------------------------------------------------------------------------- */

/* A custodian at their own desk. */
struct tool_custodian {
    struct tool_pgp *pgp;
    struct tool_team team;
    struct pl_custodian *custodian;
};
/* Begins with tool_pgp_open(). The command needs TOOL_CUSTODIAN_OPT and TOOL_HOME_OPT. Close a
 * zeroed *out in any case. */
int tool_custodian_begin(struct tool *t, struct tool_custodian *out);
void tool_custodian_close(struct tool_custodian *c);

#define TOOL_CUSTODIAN_OPT                                                                         \
    {                                                                                              \
        .name = "custodian", .arg = TOOL_TEXT, .meta = "WHO",                                      \
        .help = "fingerprint or part of the user id, if GnuPG has the keys of several custodians"  \
    }

/* ---- appoint.c ------------------------------------------------------------------------------- */

int tool_custodians_set(struct tool *t); /* pleiad team custodians */
/* Their part of `pleiad team show`: a table, and warnings. */
PL_CHECKED pl_err tool_custodians_print(const struct tool *t, const struct pl_team *team);
void tool_custodians_warn(const struct tool *t, const struct pl_team *team);

/* ---- verify.c -------------------------------------------------------------------------------- */

/* Verifies the custodians' signatures in the request that the command's first argument names. It
 * may use tool_pgp_open(), so call it before any output. The command needs TOOL_CERTIFICATES_OPT.
 */
int tool_custodians_verify(struct tool *t, const struct pl_approval *request);

#define TOOL_CERTIFICATES_OPT                                                                      \
    {                                                                                              \
        .name = "custodians", .arg = TOOL_FILE, .meta = "KEYRING", .repeats = true,                \
        .help = "verify all custodians' signatures in a roster with these OpenPGP certificates"    \
    }

/* ---- recover.c, drill.c, report.c ------------------------------------------------------------ */

extern const struct tool_opt tool_recover_opts[], tool_custodian_drill_opts[];
int tool_recover(struct tool *t);
/* Shows the team, the custodian, and who has signed the roster. */
int tool_custodian_show_roster(struct tool *t, const struct tool_custodian *c);
int tool_custodian_drill(struct tool *t);
/* The custodians' last drills for `pleiad constellation status`, as members of an open JSON object
 * or as a table. There is no output if `team` is NULL or has no custodians. */
void tool_drills_put(struct pl_jw *j, const struct pl_team *team);
PL_CHECKED pl_err tool_drills_print(const struct tool *t, const struct pl_team *team);
/* Prints the rows of a recovery or a drill, and each error. Returns the exit code. */
int tool_custodian_report(const struct tool *t, const struct pl_custodian_vault *vault, size_t n,
                          bool drill);

#endif

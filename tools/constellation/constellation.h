/* pleiad constellation: the operator's record of the vaults, and changes to it.
 *
 * DIR/constellation.json is the record. A change is planned without side effects, written whole to
 * DIR/constellation.next.json, carried out, and committed by rewriting the record. Every step in
 * between can be repeated. config.json, vaults, the profiles and the vault list are derived.
 *
 * A team's folder has none of these files: see derive.c and roster.c. A development folder has no
 * record either. `pleiad dev` changes its vaults through the same functions, with another order. */
#ifndef PL_TOOLS_CONSTELLATION_CONSTELLATION_H
#define PL_TOOLS_CONSTELLATION_CONSTELLATION_H

#include "attest/tpm/authority.h"
#include "private/inventory.h"
#include "private/unlock.h"
#include "tools/config.h"
#include "tools/constellation/vault_list.h"
#include "tools/team/team.h"

#define RECORD_FILE      "constellation.json"
#define PENDING_FILE     "constellation.next.json"
#define DEVELOPMENT_NAME "development"
#define NO_ROOT          "0000000000000000000000000000000000000000000000000000000000000000"

enum {
    MEMBERS_MAX = PL_WITNESSES_MAX,
    MEMBERS_SAFE = 4, /* with fewer, the loss of one vault stops all others */
    CREATORS_MAX = 256,
    EVIDENCE_BYTES = 8192,
    RECORD_BYTES = 1 << 20,
    HEX_SIZE = 65,
    PROFILES_MAX = 8,
    CLAIMS_MAX = 3,
    BUILDS_MAX = 2 * MEMBERS_MAX,
};

struct member {
    char endpoint[128], id[HEX_SIZE];
    char evidence[EVIDENCE_BYTES]; /* what pl_vault_show() said when the vault was added */
    /* Only in a pending change: */
    bool joins, leaves;
    bool retires;             /* it leaves and was running, so it is told to stop serving */
    char successor[HEX_SIZE]; /* of one that leaves; "": none */
    bool skipped;             /* this command does not wait for it; never stored */
    bool is_named;            /* this command was asked to add it; never stored */
    /* Only in a derived record: */
    bool listed;   /* in the roster or the vault list */
    pl_err unseen; /* why `evidence` is empty; 0 if it is not */
};

/* Whether the profiles must accept this vault. One that retires still serves as a witness. */
static inline bool member_is_needed(const struct member *m, bool with_retirees)
{
    return !m->leaves || (with_retirees && m->retires);
}

struct record {
    char name[64];
    bool pin_witnesses;
    /* Settings that only development vaults have: */
    bool no_witnesses;  /* the configuration names no vaults, so it outlasts a change of them */
    bool open_creation; /* anyone may create keys */
    bool endless_log;   /* the first configuration sets no retention */
    unsigned tcb;       /* PL_TCB_BIT of each status that is accepted beyond PL_TCB_FLOOR */
    uint64_t min_tcb[PL_LINE_COUNT][PL_CLAIM_COUNT]; /* `least` of each minimum, or 0 */
    char creator[CREATORS_MAX][HEX_SIZE];            /* further keys that may create keys */
    size_t creators;
    struct member member[2 * MEMBERS_MAX];
    size_t members;
    struct pl_wr config; /* the signed configuration; empty before the first vault */
    /* Of that configuration, in hex; "" without one. A first one replaces a root of zeros. */
    char root[HEX_SIZE], replaces[HEX_SIZE];
    char development_root[HEX_SIZE]; /* the digest of the development authority's key, or "" */
    unsigned witnesses_needed;
    struct pl_authorities authorities; /* from authorities_plan(); each gets a profile */
};

/* A build that the caller has measured, and the file of the folder that is to hold its profile. */
struct measured_build {
    char file[32];
    const char *profile; /* as `pleiad sim measure` prints it */
};

/* How the caller wants a change to be made. */
struct order {
    bool force;              /* accept too few vaults, and losses */
    bool accept_unaccounted; /* retire vaults with copies that no descriptor explains */
    bool repairs;            /* the caller repairs the keys afterwards */
    bool maintained;         /* a maintainer is known to run afterwards */
    bool restores;           /* the caller says itself how a restore goes on */
    bool configures;         /* it changes settings, and not only members */
    /* The caller runs the hosts and has the quorum's keys. Nothing is asked, no request is left for
     * others to sign, and only warnings are printed. */
    bool unattended;
    unsigned wait_s; /* for the vaults to restart */
    /* If there are any, the profiles name these builds instead of those that the vaults show. */
    const struct measured_build *build;
    size_t builds;
    const char *const *cosigner; /* see struct tool_team */
    /* The configuration to continue if the roster's is lost with all vaults; may be "". */
    char earlier_root[HEX_SIZE];
};

struct constellation {
    struct tool *t;
    struct tool_home h;
    struct pl_app *app; /* the owner, or that of `team` */
    int lock;
    struct order order;
    struct record r;
    bool derived;          /* a sole owner's development folder, which stores no record */
    struct pl_wr list;     /* a sole owner's vault list in canonical form, or empty */
    bool same_config;      /* the pending change needs no new configuration */
    bool pending;          /* r is a planned or unfinished change */
    struct tool_team team; /* team.team is NULL for a sole owner */
    bool lacks_config;     /* r.config is empty, although the roster names r.root */
    bool remade_config;    /* this command has derived r.config from the previous one */
    bool only_reports;     /* the command waits once for vaults to start, not for each */
    bool losses_named;     /* this command has accepted the losses of its change */
    bool quorum_lost;      /* this command replaces vaults without their quorum: see lost.c */
    bool new_authorities;  /* the change adds or withdraws a TPM enrolment authority */
    bool new_tpms;         /* the change lists a TPM that the roster does not */
    struct pl_wr roots;    /* the next configuration's; empty if they stay */
    /* The team's draft has its first custodians. */
    bool appoints_custodians;
};

/* Functions that return int give -1 to go on, or else the exit code of an error that they have
 * reported. */

/* ---- record.c ---- */

/* Locks the folder and reads the pending change, or else the record. Close *out in any case. */
int constellation_open(struct constellation **out, struct tool *t);
/* The same for a command that only reports. */
int constellation_open_to_report(struct constellation **out, struct tool *t);
/* The same with the sole owner's record, in a folder that a team is adopting. */
int constellation_open_record(struct constellation **out, struct tool *t);
/* For a caller that has locked the folder: opens the team's vaults, or else the sole owner's. */
int constellation_open_with(struct constellation **out, struct tool *t, const struct order *order,
                            bool of_team);
void constellation_close(struct constellation **c);
PL_CHECKED pl_err record_write(const struct record *r, const struct tool_home *h, const char *file);
PL_CHECKED pl_err record_set_config(struct record *r, struct pl_span config);
/* A member of the configuration; empty if there is none. */
struct pl_span record_setting(const struct record *r, const char *name);
/* Ends a change: forgets the vaults that left. */
void record_settle(struct record *r);
size_t record_staying(const struct record *r);
size_t record_creator(const struct record *r, const char *hash); /* its index, or r->creators */
/* The member at this address, or whose id starts with these 8 or more digits; else NULL. */
struct member *record_find(struct record *r, const char *name);
/* Writes host:port, with the default port if `address` has none. False if it is no address. */
bool endpoint_of(char out[static 128], const char *address);

/* What a member says now. */
struct health {
    pl_err error; /* PL_OK if this very vault answered */
    char root[HEX_SIZE], state[16], tcb[48];
    char evidence[EVIDENCE_BYTES];
    uint64_t epoch;
};
struct health member_health(const struct constellation *c, const struct member *m);
void constellation_has_waited(const struct constellation *c, pl_err failure);
bool health_serves(const struct health *h);
/* Sets the evidence and the id from the vault at m->endpoint. With `waiting`, also from one that
 * waits for its witnesses. */
PL_CHECKED pl_err member_inspect(struct member *m, struct pl_app *app, bool waiting);
/* Whether its evidence shows this configuration. */
bool member_has_root(const struct member *m, const char *root);
/* Whether its evidence shows that nobody can unlock it after an update. */
bool member_is_sealed(const struct member *m);
int member_must_answer(const struct constellation *c, const struct member *m, pl_err why);

/* ---- configs.c ---- */

bool config_has_root(struct pl_span document, const char *root);
PL_CHECKED pl_err configs_keep(const struct tool_home *h, struct pl_span document);
/* Looks in the folder, and then asks the members. Free *out in any case. */
bool configs_find(struct pl_wr *out, const struct constellation *c, const char *root);

/* ---- derive.c ---- */

/* Sets c->r, c->pending and c->lacks_config. */
PL_CHECKED pl_err derive_record(struct constellation *c);
/* Sets c->r and c->list from the files of a sole owner's development folder. */
PL_CHECKED pl_err derive_owners_record(struct constellation *c, char failed[static PATH_MAX]);
/* For a stored record: sets c->list, and raises c->r.min_tcb to what that requires. */
PL_CHECKED pl_err derive_owners_terms(struct constellation *c, char failed[static PATH_MAX]);
/* The vaults in a sole owner's file `vaults`, and then the others in their signed list. */
PL_CHECKED pl_err derive_owners_vaults(struct tool_vault out[static TOOL_VAULTS_MAX], size_t *out_n,
                                       const struct tool_home *h);
/* The profiles that the roster or c->list accepts, as a canonical JSON array. */
struct pl_span derive_profiles(const struct constellation *c);
/* Makes a configuration the record's, with its settings. */
PL_CHECKED pl_err derive_settings(struct record *r, struct pl_span document);
/* For c->lacks_config: takes the configuration that the vaults still have instead. */
PL_CHECKED pl_err derive_from_previous(struct constellation *c);

/* ---- lost.c: only for a team ---- */

/* Sets c->quorum_lost if too few vaults answer to witness a replacement. */
int lost_detect(struct constellation *c);
/* Checks the vaults that stay against each other, and writes the member `survivors`. */
PL_CHECKED pl_err lost_put_survivors(struct pl_jw *j, const struct constellation *c);
/* Says what the change risks, and returns the question to confirm. */
const char *lost_warn(const struct constellation *c);

/* ---- authorities.c ---- */

/* Which TPM enrolment authorities of the folder a team's change proposes for its vaults. */
enum proposal {
    PROPOSE_NONE,
    PROPOSE_NEW, /* those that the configuration lacks, unless they were withdrawn */
    PROPOSE_ALL, /* also those that it has, which may have been meant only for applications */
};
/* Sets c->r.authorities, c->new_authorities, c->new_tpms and c->roots, once the members are
 * planned. It refuses if a vault that stays would lack its authority. `withdraws` is a label, or
 * NULL. */
int authorities_plan(struct constellation *c, enum proposal what, const char *withdraws);
/* Whether the member runs on an enrolled TPM, and if so the digest of its authority's key. */
bool member_authority(uint8_t out_sha256[static PL_SHA256_BYTES], const struct member *m);

/* ---- profiles.c ---- */

/* The claims that identify a vault's program. The first one tells which TEE they are from. */
struct kind {
    const char *tee, *claim[CLAIMS_MAX];
};
/* Of evidence, or of a profile's `measurements`; NULL if it is none. */
const struct kind *kind_in(struct pl_span object);

/* Writes one profile for each kind of TEE, which accepts the programs of the vaults that stay. In
 * `transition` it accepts the previous configuration too. */
PL_CHECKED pl_err profiles_write(const struct constellation *c, bool transition);
/* Whether the profiles in force accept this measured build. */
bool profiles_have(const struct constellation *c, const char *measured);
/* Whether they accept a build that no vault is known to run. */
bool profiles_have_idle_build(const struct constellation *c);
/* Refuses unless they accept what each listed vault that stays runs now. */
int profiles_check_builds(const struct constellation *c);

struct profiles {
    struct pl_wr memory[PROFILES_MAX];
    const char *text[PROFILES_MAX];
    size_t n;
};
void profiles_free(struct profiles *p);
/* Appends `text` with `with` in place of `part`, which lies within it. */
void put_replaced(struct pl_wr *out, struct pl_span text, struct pl_span part, struct pl_span with);
PL_CHECKED pl_err profiles_add(struct profiles *p, struct pl_span text);
PL_CHECKED pl_err profiles_add_once(struct profiles *p, struct pl_span text);
/* The same profiles in memory, with one for each of r->authorities in place of the TPM's. In a
 * transition they accept the retiring vaults' builds too, since those must still list their copies.
 */
PL_CHECKED pl_err profiles_draft(struct profiles *out, const struct record *r, bool transition);
/* Those of a canonical JSON array. With `root` they accept only that configuration. */
PL_CHECKED pl_err profiles_copy(struct profiles *out, struct pl_span array, const char *root);
/* Whether one in a canonical JSON array names the build that the member's evidence shows. */
bool profiles_accept(struct pl_span array, const struct member *m);
/* The same, but the member's TPM may also have a new personal authority. That admits no TPM by
 * itself, since the roster must list each one and its signers check those. */
bool profiles_accept_newcomer(struct pl_span array, const struct member *m);

/* ---- builds.c ---- */

/* The values are compared as bytes, so they start zeroed. */
struct build {
    const struct kind *kind;
    char value[CLAIMS_MAX][129];
};
struct builds {
    struct build build[BUILDS_MAX];
    size_t n;
};
bool build_set_value(struct build *out, size_t claim, struct pl_span hex); /* false: it is no hex */
bool builds_have(const struct builds *set, const struct build *one);
bool builds_have_kind(const struct builds *set, const struct kind *kind);
PL_CHECKED pl_err builds_add(struct builds *set, const struct build *one);
/* Adds those of evidence, or of a profile's `measurements`. JSON_MISSING, JSON_VALUE. */
PL_CHECKED pl_err builds_read(struct builds *set, struct pl_span object);
/* Adds the builds of a profile. A TPM's may list the registers in place of their digest. */
PL_CHECKED pl_err builds_read_profile(struct builds *set, struct pl_span profile);
/* Adds those of the files that the option --build names. */
int builds_given(struct builds *out, const struct tool *t);
/* Whether a profile in a canonical JSON array has the build's measurements. */
bool profiles_list(struct pl_span array, const struct build *one);
/* Those profiles with these builds too, or `only` with these. A build that they did not list is
 * never accepted in debug mode. */
PL_CHECKED pl_err profiles_with_builds(struct profiles *out, struct pl_span array,
                                       const struct builds *set, bool only);

/* ---- parts.c: only for a team ---- */

PL_CHECKED pl_err parts_ask(struct pl_unlock_info *out, const struct pl_team *team, const char *id);
bool parts_are_current(const struct pl_unlock_info *info);
/* Gives the vaults a few seconds to follow a change of the roster. */
void parts_await(const struct tool_team *team);
/* The same, and unless `t` is NULL, names each vault that its peers could not open yet. */
void parts_await_and_warn(const struct tool *t, const struct tool_team *team);
const char *parts_ways(const struct pl_unlock_info *info); /* who would open it after an update */
/* Says why the vault is locked or its parts are not current, and what to do; else nothing. */
void parts_explain(const struct constellation *c, const struct member *m,
                   const struct pl_unlock_info *info, size_t serving);

/* ---- update.c ---- */

int constellation_update(struct tool *t);

/* ---- tcb.c ---- */

bool tcb_accepted(const struct record *r, const char *status);
#define TCB_OPT                                                                                    \
    {                                                                                              \
        .name = "tcb", .arg = TOOL_TEXT, .meta = "STATUS", .repeats = true,                        \
        .help = "accept vaults with this Intel TCB status too; replaces the earlier choice"        \
    }
#define MIN_TCB_OPT                                                                                \
    {                                                                                              \
        .name = "min-tcb", .arg = TOOL_TEXT, .meta = "NAME=N", .repeats = true,                    \
        .help = "refuse SEV-SNP vaults below this minimum, as in tcb_snp=24 or Milan.tcb_snp=24"   \
    }
/* The member "tcb" of the record and of Intel profiles. It is left out for the default statuses. */
PL_CHECKED pl_err tcb_read(struct record *r, struct pl_span list);
void tcb_put(struct pl_jw *j, const struct record *r);
/* The member "min_tcb" of the record and of SEV-SNP profiles. Components of 0 are left out. */
PL_CHECKED pl_err min_tcb_read(struct record *r, struct pl_span object);
void min_tcb_put(struct pl_jw *j, const struct record *r);
bool min_tcb_applies(const char *evidence); /* whether it is from SEV-SNP */
enum { MISSED_SIZE = 128 };
/* Whether the evidence misses a minimum. If so, `out` says what it has instead. */
bool min_tcb_missed(char out[static MISSED_SIZE], const struct record *r, const char *evidence);
/* Replaces the accepted statuses by those of --tcb, and sets the components of --min-tcb. */
int tcb_choose(struct constellation *c);
/* Refuses unless every vault that stays and answers has an accepted TCB now. */
int tcb_check(const struct constellation *c);

/* ---- plan.c: these change only c->r ---- */

/* Asks at the terminal, unless --yes is given. */
int constellation_confirm(struct tool *t, const char *question);
/* Verifies the vaults at these addresses and makes them members. */
int plan_additions(struct constellation *c, const char *const *address, size_t n);
/* Marks a member as leaving. `successor` may be NULL. */
int plan_removal(struct constellation *c, struct member *m, const char *successor);
/* Checks the result, and signs its configuration. `with` is a file of further changes, or NULL. */
int plan_configuration(struct constellation *c, const char *with);
/* After derive_from_previous(): makes the configuration with this root again, if it changes only
 * the vaults. Free *out in any case. */
bool plan_again(struct pl_wr *out, struct constellation *c, const char *root);
/* Signs a first configuration without witnesses, which needs no vault to exist yet. */
int plan_unwitnessed(struct constellation *c);

/* ---- losses.c ---- */

/* Refuses if an item cannot do without the vaults that leave, or if a running one holds copies that
 * no descriptor explains. With c->order.force, or after a lost quorum, it only names them. */
int losses_check_removal(struct constellation *c);
/* For a change in which no vault leaves: refuses likewise if it would stop a customer. */
int losses_check_addition(struct constellation *c);
/* The same just before vaults are retired, since keys may have been created meanwhile. */
int losses_check_retirement(const struct constellation *c);
/* Refuses to give this set of members builds that data owners have not accepted. It also
 * tells the signers which other owners the update exposes or stops. */
int losses_check_update(struct constellation *c, uint64_t due, const struct builds *builds);
/* Names what is unavailable while this vault restarts. */
void losses_tell_restart(const struct constellation *c, const struct member *m);

/* ---- adopt.c ---- */

/* Makes the folder's team the authority of the sole owner's vaults. */
int adopt_constellation(struct constellation *c);

/* ---- apply.c ---- */

/* Write config.json, and the file `vaults`. */
PL_CHECKED pl_err apply_config_file(const struct constellation *c);
PL_CHECKED pl_err apply_vaults_file(const struct constellation *c);
/* Signs and publishes an owner's list. In `transition`, vaults need not confirm it. */
PL_CHECKED pl_err apply_list(const struct constellation *c, struct pl_app *owner,
                             const struct pl_vault_list_spec *spec, bool transition,
                             struct pl_report *report);
/* Carries out a pending change, or else brings lagging vaults and the vault list up to date. */
int apply(struct constellation *c);
/* Its steps: bringing every vault that stays to the record's configuration, and then the others. */
int converge(struct constellation *c);
void retire(const struct constellation *c);
/* Returns the error of member_health(). A vault that has just started waits for its witnesses, and
 * must not be taken for dead, so it gets some time unless the quorum is lost. That time is short,
 * because a vault that was rolled back waits for ever. */
pl_err member_await(const struct constellation *c, const struct member *m);

/* ---- roster.c: only for a team ---- */

/* Refuses if the team's vaults cannot be changed from this folder now. */
int roster_check(const struct constellation *c);
/* Puts the record into the next roster. It returns an exit code also if others must sign that. */
int roster_propose(struct constellation *c);
/* Puts other profiles into the draft. */
PL_CHECKED pl_err roster_set_profiles(struct constellation *c, const struct profiles *profiles);
/* apply(), once the roster says what the record does. */
int roster_apply(struct constellation *c);
/* Whether the team has lost most of its vaults, and has not confirmed their restore. Blocks. */
bool roster_awaits_restore(const struct constellation *c);

/* ---- commands.c: for `pleiad team found` and `pleiad restore` ---- */

/* constellation_open(), and then it finishes an interrupted change. */
int constellation_begin(struct constellation **out, struct tool *t);
/* The rest of `pleiad constellation add`. The roster gets the team's other drafted changes too. It
 * always returns an exit code. */
int constellation_add(struct constellation *c, const char *const *address, size_t n);
/* After a lost quorum: replaces the vaults that do not answer by those at these addresses. */
int constellation_replace_lost(struct constellation *c, const char *const *address, size_t n);

/* ---- status.c ---- */

/* Prints the state of every vault, and returns the exit code. */
int status_print(struct constellation *c);

#endif

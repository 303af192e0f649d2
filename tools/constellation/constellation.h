/* pleiad constellation: the operator's record of the vaults, and changes to it.
 *
 * DIR/constellation.json is the record. A change is planned without side effects, written whole to
 * DIR/constellation.next.json, carried out, and committed by rewriting the record. Every step in
 * between can be repeated. config.json, vaults, the profiles and the vault list are derived. */
#ifndef PL_TOOLS_CONSTELLATION_CONSTELLATION_H
#define PL_TOOLS_CONSTELLATION_CONSTELLATION_H

#include "tools/config.h"
#include "tools/constellation/vault_list.h"

#define RECORD_FILE  "constellation.json"
#define PENDING_FILE "constellation.next.json"

enum {
    MEMBERS_MAX = PL_WITNESSES_MAX,
    MEMBERS_SAFE = 4, /* with fewer, the loss of one vault stops all others */
    CREATORS_MAX = 256,
    EVIDENCE_BYTES = 8192,
    HEX_SIZE = 65,
};

struct member {
    char endpoint[128], id[HEX_SIZE];
    char evidence[EVIDENCE_BYTES]; /* what pl_vault_show() said when the vault was added */
    /* Only in a pending change: */
    bool joins, leaves;
    bool retires;             /* it leaves and was running, so it is told to stop serving */
    char successor[HEX_SIZE]; /* of one that leaves; "": none */
    bool skipped;             /* this command does not wait for it; never stored */
};

struct record {
    char name[64];
    bool pin_witnesses;
    unsigned tcb; /* PL_TCB_BIT of each status that is accepted beyond PL_TCB_FLOOR */
    char creator[CREATORS_MAX][HEX_SIZE]; /* further keys that may create keys */
    size_t creators;
    struct member member[2 * MEMBERS_MAX];
    size_t members;
    struct pl_wr config; /* the signed configuration; empty before the first vault */
    /* Of that configuration, in hex; "" without one. A first one replaces a root of zeros. */
    char root[HEX_SIZE], replaces[HEX_SIZE];
    unsigned witnesses_needed;
};

struct constellation {
    struct tool *t;
    struct tool_home h;
    struct pl_app *app; /* the owner */
    int lock;
    struct record r;
    bool pending; /* r is a planned or unfinished change */
};

/* Functions that return int give -1 to go on, or else the exit code of an error that they have
 * reported. */

/* ---- record.c ---- */

/* Locks the folder and reads the pending change, or else the record. Close *out in any case. */
int constellation_open(struct constellation **out, struct tool *t);
void constellation_close(struct constellation **c);
PL_CHECKED pl_err record_write(const struct record *r, const struct tool_home *h, const char *file);
PL_CHECKED pl_err record_set_config(struct record *r, struct pl_span config);
size_t record_staying(const struct record *r);
/* The member at this address, or whose id starts with these 8 or more digits; else NULL. */
struct member *record_find(struct record *r, const char *name);
/* Writes host:port, with the default port if `address` has none. False if it is no address. */
bool endpoint_of(char out[static 128], const char *address);

/* What a member says now. */
struct health {
    pl_err error; /* PL_OK if this very vault answered */
    char root[HEX_SIZE], state[16], tcb[48];
};
struct health member_health(const struct constellation *c, const struct member *m);
bool health_serves(const struct health *h);

/* ---- profiles.c ---- */

/* Writes one profile for each kind of TEE, which accepts the programs of the vaults that stay. In
 * `transition` it accepts the previous configuration too. With h NULL it only checks. */
PL_CHECKED pl_err profiles_write(const struct record *r, const struct tool_home *h,
                                 bool transition);

/* ---- tcb.c ---- */

bool tcb_accepted(const struct record *r, const char *status);
/* The member "tcb" of the record and of Intel profiles. It is left out for the default statuses. */
PL_CHECKED pl_err tcb_read(struct record *r, struct pl_span list);
void tcb_put(struct pl_jw *j, const struct record *r);
/* Replaces the accepted statuses by those of --tcb, if the command has any. */
int tcb_choose(struct constellation *c);
/* Refuses unless every vault that stays and answers has an accepted status now. */
int tcb_check(const struct constellation *c);

/* ---- plan.c: these change only c->r ---- */

/* Verifies the vaults at the command's arguments and makes them members. */
int plan_additions(struct constellation *c);
/* Marks a member as leaving. `successor` may be NULL. */
int plan_removal(struct constellation *c, struct member *m, const char *successor);
/* Checks the result, and signs its configuration. `with` is a file of further changes, or NULL. */
int plan_configuration(struct constellation *c, const char *with);

/* ---- apply.c ---- */

/* Carries out a pending change, or else brings lagging vaults and the vault list up to date. */
int apply(struct constellation *c);

/* ---- status.c ---- */

/* Prints the state of every vault, and returns the exit code. */
int status_print(struct constellation *c);

#endif

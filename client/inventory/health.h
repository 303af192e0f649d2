/* Building the reports of pleiad/drill.h. drill.c and inventory.c collect what the vaults say, in
 * different ways; margin.c draws every conclusion from it. */
#ifndef PL_CLIENT_INVENTORY_HEALTH_H
#define PL_CLIENT_INVENTORY_HEALTH_H

#include "client/inventory/survey.h"
#include "pleiad/drill.h"

enum { PL_HEALTH_VAULTS_MAX = 1024 };

struct pl_health_vault {
    struct pl_place place;
    bool member; /* of the constellation */
    bool answered;
    pl_err error; /* why it does not serve */
    const char *detail;
    unsigned witnesses, witnesses_needed;
    bool witnessed_by_peers;
    uint8_t operator_id[32];
    char path[64]; /* of its next request; "": none */
    unsigned requests;
    /* inventory.c */
    uint64_t page;
    bool without_details;
};

/* What a vault says of its share of a threshold key. */
struct pl_share_health {
    bool described, voted;
    uint64_t member; /* 0: it has none */
    uint64_t generation;
    uint8_t membership[32];
};

/* A share or replica. What its vault has not said is 0, false or NULL. */
struct pl_copy_health {
    struct pl_holder_health holder;
    struct pl_health_vault *vault;
    bool at_successor; /* of the vault that the descriptor names */
    uint64_t min_version;
    int64_t expires_s;
    const char *kek_state;
    bool has_policy;
    uint8_t policy[32]; /* pl_policy_common() */
    struct pl_share_health share;
};

struct pl_health_entry {
    struct pl_key_health key; /* first */
    struct pl_copy_health *copy;
    /* From the key's wanted state; 0 or NULL if it does not say. */
    uint32_t wanted_version;
    const char *wanted_state; /* "frozen", "deleted" or "destroyed"; otherwise NULL */
};

struct pl_health {
    struct pl_hsm *hsm;   /* only while the report is made */
    unsigned deadline_ms; /* of each request */
    struct pl_health_entry *entry;
    size_t entries;
    struct pl_health_vault *vault[PL_HEALTH_VAULTS_MAX];
    size_t vaults;
    int witness_margin; /* how many more vaults may fail as witnesses; INT_MAX: any number */
    struct pl_health_expiries expiries;
    struct pl_crypto *crypto;       /* for wanted states */
    struct pl_health_block *blocks; /* all memory of the report */
    bool no_memory;
};

/* ---- health.c -------------------------------------------------------------------------------- */

PL_CHECKED pl_err pl_health_new(struct pl_health **out, struct pl_hsm *hsm, size_t keys,
                                unsigned deadline_ms);
void pl_health_cleanup(struct pl_health **h); /* for PL_CLEANUP */
/* Zeroed memory that lives as long as the report; NULL without memory. */
void *pl_health_alloc(struct pl_health *h, size_t bytes);
/* A string that lives as long as the report. Without memory it is "", and no_memory is set. */
const char *pl_health_text(struct pl_health *h, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Fills in what the descriptor says. Every holder is ready until pl_holder_fail() is called. */
PL_CHECKED pl_err pl_health_begin(struct pl_health *h, struct pl_health_entry *e,
                                  const struct pl_descriptor *d);
/* The first reason stays. `detail` must live as long as the report. */
void pl_holder_fail(struct pl_holder_health *holder, pl_err why, const char *detail);
/* Adds a warning, unless the key has it already. */
void pl_health_warn(struct pl_health *h, struct pl_health_entry *e, const char *text);

/* ---- vaults.c -------------------------------------------------------------------------------- */

/* Finds a vault of the report, or adds it. */
PL_CHECKED pl_err pl_health_vault(struct pl_health_vault **out, struct pl_health *h,
                                  const struct pl_place *place);
/* GETs the path of every vault that has one and has not failed, all at once, and repeats that while
 * `take` sets further paths. What `take` returns becomes the vault's error. */
typedef pl_err pl_health_take(void *arg, struct pl_health_vault *v, const struct pl_hsm_result *r);
PL_CHECKED pl_err pl_health_ask(struct pl_health *h, pl_health_take *take, void *arg);
/* Reads an answer to GET /v1/status. Returns why the vault does not serve. */
PL_CHECKED pl_err pl_vault_take_status(struct pl_health_vault *v, const struct pl_hsm_result *r);
/* Reads the status of the vaults, and sets witness_margin. */
PL_CHECKED pl_err pl_health_check_vaults(struct pl_health *h);

/* ---- members.c: threshold keys --------------------------------------------------------------- */

/* Fails the members that have no usable share. */
void pl_health_judge_members(struct pl_health *h, struct pl_health_entry *e);
/* Uses the key with each member that is still ready, and fails those with which that goes wrong. */
PL_CHECKED pl_err pl_health_exercise_members(struct pl_health *h, struct pl_health_entry *e,
                                             const struct pl_survey *s, struct pl_span descriptor);

/* ---- margin.c -------------------------------------------------------------------------------- */

/* Reads the wanted state beside the descriptor's file, and warns of what it says is missing. */
PL_CHECKED pl_err pl_health_read_wanted(struct pl_health *h, struct pl_health_entry *e,
                                        const struct pl_descriptor *d, const char *path);
/* Fails a copy whose vault, state, expiry or key-encryption key makes it unusable. */
void pl_health_judge(struct pl_health *h, struct pl_health_entry *e, size_t i);
/* Judges and compares the copies of every key, and sets its margin and status. */
PL_CHECKED pl_err pl_health_conclude(struct pl_health *h);

#endif

/* The vaults of a descriptor: checking them against an anchor, and one request about the key to
 * each. Recovery shares the checks. */
#ifndef PL_CLIENT_ASK_H
#define PL_CLIENT_ASK_H

#include "client/hsm/hsm.h"

struct pl_key_vaults {
    struct pl_descriptor d;
    struct pl_replica replica[PL_VAULTS_MAX];
    uint8_t commitment[PL_VAULTS_MAX][32];
    uint8_t membership[32];        /* of a threshold key, as its statements have it */
    struct pl_approval_file *file; /* the order's approvals */
    size_t files;
};
/* Reads the descriptor and the approvals. Free *out in any case. */
PL_CHECKED pl_err pl_key_vaults_read(struct pl_key_vaults *out, struct pl_app *app,
                                     const struct pl_recover_order *o);
/* Begins a row of the report for each vault, with an error if its entry does not verify. Fails if
 * fewer than `need` do. Without o->bound, the key must have zeros unless `any_bound` is set. */
PL_CHECKED pl_err pl_key_vaults_check(struct pl_key_vaults *k, struct pl_app *app,
                                      const struct pl_recover_order *o, bool any_bound, size_t need,
                                      struct pl_report *report);
void pl_key_vaults_free(struct pl_key_vaults *k);

enum { PL_MEMBERS = 2 };
struct pl_member {
    const char *name; /* NULL: no more */
    struct pl_span value;
};
/* The body of a request to vault i: these members, if any, and the approvals. */
PL_CHECKED pl_err pl_key_vaults_body(struct pl_wr *out, const struct pl_key_vaults *k,
                                     struct pl_app *app, size_t i, const struct pl_member *member);

/* A successful response of vault i. */
struct pl_reply {
    const struct pl_ask *ask;
    struct pl_app *app;
    const struct pl_key_vaults *key;
    size_t i;
    struct pl_report_vault *row;
    struct pl_api_in in;
};
/* Reads a receipt for this key. If the change can still be undone, the row gets KEYS_PENDING. */
PL_CHECKED pl_err pl_reply_receipt(struct pl_api_receipt *out, struct pl_reply *reply);

struct pl_update;
struct pl_ask {
    const char *method, *rest; /* what follows the path of the key: "/policy/explain" */
    /* Of the body, with their JSON values. Without a value: the policy that `meant` plans there. */
    struct pl_member member[PL_MEMBERS];
    const struct pl_update *meant; /* for the policies that were read there; NULL: for any */
    /* The answer must be a receipt: of this key, active or frozen, and of the proposed profile
     * with this id, if there is one. */
    bool receipt;
    const uint8_t *id;
    const bool *passed_over; /* by vault: it is only connected to. NULL: each is asked */
    bool threshold;          /* k entries of the descriptor must verify, and not only one */
    /* It waits for every vault, and not only for k. A change is then sent with one idempotency key
     * for each vault, so that repeating it spends no approval. */
    bool needs_all;
    /* It lifts a restriction, so it is not repeated once a vault has obeyed. It could otherwise
     * arrive after a later restriction that all vaults have acknowledged. */
    bool lifts;
    pl_err (*take)(struct pl_reply *reply); /* its error is the vault's; may be NULL */
    void *user;
};
/* answer: NULL, or PL_VAULTS_MAX of them in the order of the descriptor, zeros before; free them in
 * any case. KEYS_SOME unless all answered: *report says why not. */
PL_CHECKED pl_err pl_ask_each(struct pl_app *app, const struct pl_recover_order *order,
                              const struct pl_ask *ask, struct pl_answer *answer,
                              struct pl_report *report);
/* Turns KEYS_SOME into success if one vault answered, and else into RECOVER_FEW. */
PL_CHECKED pl_err pl_one_answered(pl_err e, const struct pl_report *report);

#endif

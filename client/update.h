/* One change of policy at every vault of a key, in three steps that a caller can look between: what
 * stands at each, what it becomes there, and the change itself. Nothing depends on what an earlier
 * call did: whatever was interrupted is read again and does what is left.
 *
 *     struct pl_update u = {0};
 *     PL_TRY(pl_update_read(&u, app, &order, &report));
 *     PL_TRY(pl_update_plan(&u, app->crypto, PL_OP_UPDATE_POLICY, document, &why));
 *     ... u.at[i].was, u.at[i].next ...
 *     PL_TRY(pl_update_run(&u, app, &order_with_approvals, &report));
 */
#ifndef PL_CLIENT_UPDATE_H
#define PL_CLIENT_UPDATE_H

#include "client/change.h"
#include "private/app.h"

struct pl_update_seat {
    uint8_t vault_id[32], handle[16];
    uint64_t version;             /* of the policy there; 0: it did not answer */
    uint64_t restrictions;        /* as in struct pl_act */
    bool pending;                 /* whoever runs the vault can still undo the last change of it */
    struct pl_policy *was, *next; /* next NULL: not planned */
    struct pl_act act;
    pl_err why;     /* next NULL: the document does not go with the policy there */
    bool successor; /* the descriptor names a predecessor of this vault */
    bool changed;   /* by pl_update_run */
};
struct pl_update {
    char name[129]; /* of the key; k of n shares give it back */
    unsigned k, n;
    enum pl_op op;
    struct pl_span document; /* the caller's */
    size_t vaults;
    struct pl_update_seat at[PL_VAULTS_MAX];
};
void pl_update_free(struct pl_update *u);

/* The key's vaults, as the descriptor has them; none is asked. */
PL_CHECKED pl_err pl_update_begin(struct pl_update *u, struct pl_app *app,
                                  const struct pl_recover_order *key);
/* Asks each vault of the descriptor. PL_OK when at least one answered. report: of each, in the
 * order of u->at; may be NULL. */
PL_CHECKED pl_err pl_update_read(struct pl_update *u, struct pl_app *app,
                                 const struct pl_recover_order *key, bool needs_all,
                                 struct pl_report *report);
/* `next` and `act` for each that answered. A vault says of its policy what it likes: where the
 * document does not go with it, that vault is left behind. An error when it goes with none. */
PL_CHECKED pl_err pl_update_plan(struct pl_update *u, struct pl_crypto *c, enum pl_op op,
                                 struct pl_span document, struct pl_refusal *why);
/* For a document that says only a part of the new policy: keeps the vaults that would have the same
 * as most, salts and owners' keys aside, and leaves the others behind. CHANGE_ALONE when these are
 * fewer than u->k, which is never 1: so few may all be hostile, and what a person is shown would be
 * their word. */
PL_CHECKED pl_err pl_update_alike(struct pl_update *u, struct pl_crypto *c);
/* What is said of these vaults speaks against the change. Fewer than u->k may all lie: they are
 * left behind with `why`. It is returned when they are as many, or when no other is left. */
PL_CHECKED pl_err pl_update_pass(struct pl_update *u, const bool over[static PL_VAULTS_MAX],
                                 pl_err why);
/* The name of the owner whose key differs between the vaults: the only owner of `p`, or else the
 * caller. `p` is the `was` or `next` of a seat. CHANGE_ALONE if a vault has the same policy with
 * another key for one of the other owners; TRANSFER_OWNER if the caller is none of several. */
PL_CHECKED pl_err pl_update_owner(const char **out, const struct pl_update *u, struct pl_app *app,
                                  const struct pl_policy *p);
/* It answered, and has another policy than was planned. */
bool pl_update_due(const struct pl_update_seat *s);
/* Nothing is left to ask for there: is that so for good? KEYS_PENDING. */
PL_CHECKED pl_err pl_update_rests(const struct pl_update_seat *s);
/* Changes where it is due, with the order's approvals. KEYS_SOME when any vault of the key is left
 * behind, one that did not answer before included. */
PL_CHECKED pl_err pl_update_run(struct pl_update *u, struct pl_app *app,
                                const struct pl_recover_order *key, struct pl_report *report);

/* ---- The change in the key's wanted state, from before the first vault changes until the last has
 */

struct pl_wanted;
/* Whether *w has an unfinished change of this key. */
bool pl_update_is_recorded(const struct pl_update *u, const struct pl_wanted *w);
/* Puts the document of update_policy into *w, with the policies that it replaces. What an earlier
 * record of the same change knows of vaults that are silent now stays. *w gets no change if too few
 * vaults agree on their policy to tell later whether somebody has gone on from there. */
PL_CHECKED pl_err pl_update_keep(const struct pl_update *u, struct pl_span document,
                                 struct pl_wanted *w);
/* After the plan of the recorded document. A vault whose policy is neither the replaced one nor the
 * new one is left behind, or the result is CHANGE_OVERTAKEN. */
PL_CHECKED pl_err pl_update_overtaken(struct pl_update *u, const struct pl_wanted *w);

#endif

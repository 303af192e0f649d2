/* What the files behind private/admin.h, policy.h, approval.h and audit.h share. */
#ifndef PL_CLIENT_ADMIN_ADMIN_H
#define PL_CLIENT_ADMIN_ADMIN_H

#include "client/ask.h"
#include "client/hsm/hsm.h"
#include "client/update.h"
#include "private/approval.h"
#include "private/policy.h"

/* What one vault says is staged. */
struct pl_staged_list {
    struct pl_answer answer;
    struct pl_api_pending m; /* empty if anything went wrong */
    alignas(max_align_t) uint8_t scratch[8192];
};

struct pl_admin {
    struct pl_hsm *hsm;      /* NULL: attached to the caller's app */
    struct pl_hsm *borrowed; /* then, during a call: it waits for a silent vault only once */
    struct pl_app *app;
    struct pl_recover_order key;
    struct pl_wr descriptor; /* behind `key`, unless the handle is attached */
    char *path;              /* of the descriptor; NULL: none */
    struct pl_descriptor_info info;
    struct pl_hsm_key *owned; /* a data owner's key, with a replica for each of info.vault */
    bool examined;            /* the request that it presents is known not to be overtaken */
    bool is_part_of_widening; /* see pl_approval_request_part() */

    /* The rest is cleared by pl_admin_begin(). */
    struct pl_report report; /* the first error of each vault */
    struct pl_report step;   /* of the last request */
    struct pl_update update;
    struct pl_answer answer[PL_VAULTS_MAX];
    struct pl_staged_list *staged; /* one for each vault; NULL: not read */
    struct pl_admin_vault view[PL_VAULTS_MAX];
    struct pl_admin_plan plan;
    struct pl_wr document;
    bool derived; /* the planned policy was computed from those that the vaults have */
    bool widens;  /* the plan only adds a right */
    bool revokes; /* it is a restriction, which also counts where it changes nothing */
    bool remains; /* the plan leaves a right that was to be removed */
    char summary[512];
    uint8_t id[32]; /* of the staged profile that the plan is about */
    /* Applies the plan; NULL: there is none, or it was applied. */
    pl_err (*apply)(struct pl_admin *a, const struct pl_admin_options *o);
    int lock; /* on the descriptor's file; -1: none */
};

/* app_template.c. After a change of policy: keeps the text of the key's template in the team's
 * records, and notes there if it admits a build that the key has lost. */
PL_CHECKED pl_err pl_admin_note_template(struct pl_admin *a);
/* Whether the planned change is a retirement, or takes a build from the key in another way. */
bool pl_admin_removes_build(const struct pl_admin *a);

struct pl_origin;
/* app_builds.c. Asks how the key came to be. A handle without a pl_hsm gets one in *borrowed. */
PL_CHECKED pl_err pl_admin_origin(struct pl_origin *out, struct pl_hsm **borrowed,
                                  struct pl_admin *a);

/* ---- admin.c --------------------------------------------------------------------------------- */

/* pl_admin_attach() for a key of a pl_hsm. */
PL_CHECKED pl_err pl_admin_open_as(struct pl_admin **out, struct pl_hsm *hsm,
                                   const struct pl_recover_order *key, const char *path);
/* Starts a public function: takes the app, and connects as the owner if it has the owner's key.
 * Call pl_admin_leave() if this succeeds. CALL_BLOCKING. */
PL_CHECKED pl_err pl_admin_enter(struct pl_admin *a);
/* The same, and forgets what earlier calls found. */
PL_CHECKED pl_err pl_admin_begin(struct pl_admin *a);
/* Ends a public function: updates the views, sets the thread's detail, and returns `e`. */
pl_err pl_admin_leave(struct pl_admin *a, pl_err e);
/* Sets the app's detail, which pl_admin_leave() gives to the thread, and returns `e`. */
__attribute__((format(printf, 3, 4))) pl_err pl_admin_refuse(struct pl_app *app, pl_err e,
                                                             const char *format, ...);
/* The key with the approvals of `o`, which may be NULL. Selects the key that connects. */
struct pl_recover_order pl_admin_order(struct pl_admin *a, const struct pl_admin_options *o);
/* Takes the descriptor that is now at a->path, if it is genuine and has the same name. */
PL_CHECKED pl_err pl_admin_take_descriptor(struct pl_admin *a);
/* Reads the policies into a->update. */
PL_CHECKED pl_err pl_admin_read(struct pl_admin *a);
/* Sends a request to each vault; the results are in a->answer and a->step. The failure of a vault
 * is no error. */
PL_CHECKED pl_err pl_admin_ask(struct pl_admin *a, const struct pl_ask *ask,
                               const struct pl_admin_options *o);
/* Copies a->step to a->report, for the vaults that have not failed before. */
void pl_admin_merge(struct pl_admin *a);
/* KEYS_SOME if any vault has failed. */
PL_CHECKED pl_err pl_admin_all_done(const struct pl_admin *a);
/* vacant.c: the result of a change whose requests have returned `applied`. A successor that has no
 * copy of the key yet does not count as failed. */
PL_CHECKED pl_err pl_admin_conclude(struct pl_admin *a, pl_err applied);
/* Gives such successors the state PL_ADMIN_VACANT in the report of a read. */
void pl_admin_mark_vacant(struct pl_admin *a);
/* Computes the policy that `op` with a->document gives each vault. */
PL_CHECKED pl_err pl_admin_compute(struct pl_admin *a, enum pl_op op);
/* The `seen` of a policy. */
PL_CHECKED pl_err pl_admin_digest(char out[static 65], struct pl_crypto *c,
                                  const struct pl_policy *p);

/* Locks the descriptor, if it is a file, until the plan is applied or dropped. DESCRIPTOR_BUSY,
 * which in a team passes as a lease does. */
PL_CHECKED pl_err pl_admin_lock(struct pl_admin *a);
void pl_admin_unlock(struct pl_admin *a);

/* ---- follow.c -------------------------------------------------------------------------------- */

/* Call it with the key's lease. If the key has other holders than when the change was planned, it
 * plans the same change for them. DESCRIPTOR_BUSY if their policy is not the one that was reviewed.
 * Approvals still count only at the vaults that they name. */
PL_CHECKED pl_err pl_admin_follow_key(struct pl_admin *a);

/* ---- owned.c --------------------------------------------------------------------------------- */

/* Opens a->key.descriptor under the grant of a->hsm, and asks the listed vaults which of them have
 * the key. Call it between pl_admin_enter() and pl_admin_leave(), like the next three. */
PL_CHECKED pl_err pl_admin_find_owned(struct pl_admin *a);
/* Fills a->report with the state of each copy. */
PL_CHECKED pl_err pl_admin_owned_status(struct pl_admin *a);
/* pl_vault_call() for a GET at vault i, whose evidence the grant must accept. */
PL_CHECKED pl_err pl_admin_owned_get(struct pl_answer *out, struct pl_admin *a, size_t i,
                                     const char *path);
/* Asks each copy to decode a refusal's id. Fills a->answer and a->step, as pl_admin_ask() does. */
PL_CHECKED pl_err pl_admin_owned_explain(struct pl_admin *a, const char *refused);

/* ---- policy.c -------------------------------------------------------------------------------- */

/* Plans a policy that was computed from those in a->update. The descriptor must be locked. */
PL_CHECKED pl_err pl_admin_plan_derived(struct pl_admin *a, const char *owner,
                                        struct pl_span policy);
/* Plans the change of policy that an approval has as its document. It begins and leaves the handle.
 */
PL_CHECKED pl_err pl_admin_plan_document(struct pl_admin *a, struct pl_span document);

/* ---- threshold.c ----------------------------------------------------------------------------- */

/* Appends a new policy. Members verify each other against its vault profiles, so a threshold key
 * keeps those in a->update if the policy does not mention any. A team's key likewise keeps
 * lifecycle.recoverable. */
PL_CHECKED pl_err pl_admin_keep_profiles(struct pl_wr *out, const struct pl_admin *a,
                                         struct pl_span policy);
/* NOT_A_MEMBER if a threshold key's descriptor is outdated: a change would miss some members. */
PL_CHECKED pl_err pl_admin_check_members(struct pl_admin *a);

/* ---- describe.c ------------------------------------------------------------------------------ */

/* Writes a member whose value is JSON, unless that is empty. */
void pl_put_json(struct pl_jw *j, const char *name, struct pl_bytes value);
/* Writes a string member, unless the string is NULL. Invalid UTF-8 gives an empty string. */
void pl_put_text(struct pl_jw *j, const char *name, const char *text);

/* GROUP/NAME. The text of a result that is not stored lasts until the end of the expression. */
struct pl_principal_ref {
    char text[2 * PL_POLICY_NAME + 2];
};
struct pl_principal_ref pl_principal_ref(const struct pl_principal *who);
/* The JSON object that defines a principal in its policy. */
struct pl_span pl_principal_json(const struct pl_policy *p, const struct pl_principal *who);
/* Whether the principal is the roster's team, or one of its members or groups. `roster` may be
 * NULL. */
bool pl_principal_is_of(const struct pl_principal *pr, const struct pl_roster *roster);
/* Appends the COSE key of the roster's passkey as a JSON string, if `out` is empty and there is
 * such a passkey. `r` may be NULL. */
void pl_passkey_of_team(struct pl_wr *out, const struct pl_roster *r, struct pl_span credential_id);
/* Appends the signed envelope of an assertion. `key` is the COSE key as a JSON string. */
PL_CHECKED pl_err pl_passkey_envelope(struct pl_wr *out,
                                      const struct pl_passkey_assertion *assertion,
                                      struct pl_span key, struct pl_span statement);

/* A policy at one vault, and what replaces it; `next` NULL: nothing. */
struct pl_transition {
    const uint8_t *vault_id;
    const struct pl_policy *was, *next;
};
/* Writes the member `changes`: each distinct change once, with the vaults that it applies to. */
void pl_put_changes(struct pl_jw *j, const struct pl_transition *at, size_t n);
/* Writes the member `current`: the profiles that the app of a staged document has in `policy`. */
void pl_put_current(struct pl_jw *j, struct pl_span policy, struct pl_span staged);

#endif

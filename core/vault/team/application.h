/* An application is a policy that the roster approves, its template. An attested caller that is
 * among the template's apps or clients acts as a creator with the template's name: it writes
 * records, and gives a new key its first replicas. */
#ifndef PL_VAULT_TEAM_APPLICATION_H
#define PL_VAULT_TEAM_APPLICATION_H

#include "vault/team/policy_voucher.h"
#include "vault/team/retired.h"

struct pl_env;
struct pl_turn;

/* What the vault's state must still show for a writer who brings vouchers. */
struct pl_writer_conditions {
    struct pl_retirements barring;
    struct pl_policy_claim claim;
};

/* For a plain record request with a policy: sets call->application, which borrows from the roster.
 * It needs no mutex. *out starts zeroed. TEAM_CONSENT, GENERATION_AWAITED. */
PL_CHECKED pl_err pl_application_check_writer(struct pl_writer_conditions *out,
                                              struct pl_register_call *call,
                                              const struct pl_env *env,
                                              const struct pl_roster *roster);
/* Under the mutex: the rest of that check, for a request with a voucher. It has the same errors. */
PL_CHECKED pl_err pl_application_confirm_writer(const struct pl_vault *v,
                                                const struct pl_writer_conditions *conditions);
/* For a new key: the name of the template under which the caller may create it, and that
 * template's digest. Otherwise *out_name is NULL, and *out_cause says why. */
PL_CHECKED pl_err pl_application_of_new_key(const char **out_name, const char **out_cause,
                                            uint8_t out_digest[static 32], struct pl_turn *t,
                                            const struct pl_env *env,
                                            const struct pl_api_create *m);
/* Under the mutex: the rest of that check. TEAM_CONSENT, GENERATION_AWAITED. */
PL_CHECKED pl_err pl_application_confirm_key(const struct pl_vault *v, struct pl_turn *t);
/* Lets the caller's build finish the creation of its typed key, as a grant would. A process that
 * restarts has another connection key, and would leave a threshold key partly active. */
void pl_application_note_build(struct pl_turn *t);
/* Whether an application is copying its whole key within PL_PREPARED_S of that key's creation.
 * The source and the target both ask. */
bool pl_application_replicates(const struct pl_turn *t, struct pl_crypto *c);

#endif

/* The records of an attested application (vault/team/application.h).
 *
 * An application keeps a descriptor wherever it likes. The name inside it leads to its record
 * (store/app_names.h), and the folder DESCRIPTOR.record is that one record's cache. */
#ifndef PL_CLIENT_RECORDS_KINDS_APPLICATION_H
#define PL_CLIENT_RECORDS_KINDS_APPLICATION_H

#include "client/records/register/register.h"
#include "client/split.h"
#include "client/store/app_names.h"

struct pl_chain;

enum { PL_VOUCHERS_MAX = 16 };

/* Adds the vouchers to the request for a share. */
void pl_vouchers_present(struct pl_api_create *m, const struct pl_vouchers *vouchers);

/* While it lasts, each register that this thread opens presents the policy, and writes as the
 * application. One pl_hsm can thus serve several templates at once. */
struct pl_acting {
    char application[PL_POLICY_NAME_SIZE]; /* empty: the caller acts as itself */
    struct pl_wr policy;
    struct pl_vouchers vouchers; /* for that policy, during a reshare; they borrow from these: */
    struct pl_span voucher[PL_VOUCHERS_MAX];
    struct pl_wr vouchers_text;
    /* The stored name and the descriptor of a key that is being created; otherwise empty. */
    char name[PL_HSM_NAME_MAX + 1], descriptor[PL_HSM_PATH_SIZE];
    struct pl_acting *outer;
};
/* Has no effect unless the caller is attested, is no creator, and the roster approves the policy.
 * End a zeroed *out in any case, after closing those registers. */
PL_CHECKED pl_err pl_acting_begin(struct pl_acting *out, const struct pl_app *app,
                                  const struct pl_anchor *anchor, struct pl_bytes policy);
/* Acts as the application that these vouchers name, and keeps a copy of them. There are 1 to
 * PL_VOUCHERS_MAX. NO_MEMORY. */
PL_CHECKED pl_err pl_acting_vouch(struct pl_acting *as, const char *application,
                                  struct pl_spans vouchers);
void pl_acting_end(struct pl_acting *as);
struct pl_acting *pl_acting_now(void); /* NULL: the caller acts as itself */
/* Gives a new key its stored name, and returns true. It returns false if the caller acts as itself,
 * if the name is too long, or if `descriptor` is in use for a key of another name. */
bool pl_acting_create(struct pl_acting *as, const char *key, const char *descriptor);
/* Both steps for a split. Only a secret in a folder's keys/ gets a stored name. */
PL_CHECKED pl_err pl_acting_split(struct pl_acting *out, struct pl_split_order *order,
                                  const struct pl_app *app);
/* A team may approve one policy under several names, or rename it. If the key that this thread is
 * creating exists under another of those names, that becomes its stored name. */
PL_CHECKED pl_err pl_acting_find_existing(struct pl_hsm *hsm);

/* Whether the caller is attested, and has no role in the team that lets it write records. */
bool pl_is_application(const struct pl_app *app, const struct pl_anchor *anchor);
/* Whether the anchor's roster approves this policy. */
bool pl_is_template(const struct pl_anchor *anchor, struct pl_bytes policy);
/* Whether a roster has approved the policy under this name, or under any if that is NULL. The
 * quorum may replace a name's policy, and the keys from before stay with that name. */
bool pl_chain_has_approved(const struct pl_chain *rosters, const uint8_t policy[static 32],
                           const char *name);
/* Finds the record of a descriptor that the calling application keeps. False if it has none. */
bool pl_application_record_of(char out_name[static PL_HSM_NAME_MAX + 1], const struct pl_hsm *hsm,
                              const char *descriptor);

/* ---- application_trust.c --------------------------------------------------------------------- */

/* Call it before taking a new key from the record `name`. An application asks the key's vaults
 * whether their copies were created under the template in that name. RECORD_OTHER_KEY, or the error
 * of a vault. */
PL_CHECKED pl_err pl_application_check_key(struct pl_hsm *hsm, const char *name,
                                           struct pl_span descriptor);

#endif

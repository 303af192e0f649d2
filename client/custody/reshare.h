/* What the files behind pl_reshare() share. */
#ifndef PL_CLIENT_CUSTODY_RESHARE_H
#define PL_CLIENT_CUSTODY_RESHARE_H

#include "client/custody/custody.h"
#include "client/shares/tracking.h"
#include "client/records/kinds/application.h"
#include "client/split.h"

struct pl_reshare {
    struct pl_app *app;
    struct pl_reshare_order o;
    struct pl_reshare_outcome outcome;
    struct pl_custody *c;
    struct pl_split_files next; /* of the split that makes the new shares */
    uint8_t bound[32];
    struct pl_acting as;
    struct pl_tracking tracking;
    uint8_t policy[32];       /* pl_policy_common() of the new shares */
    bool keeps_apart;         /* as in struct pl_resplit */
    unsigned tolerated;       /* as in struct pl_choice_rule */
    struct pl_report report;  /* for the caller */
    struct pl_report ignored; /* of steps whose failure is no error */
};

/* Names this key by one of its descriptors, without approvals. */
struct pl_recover_order pl_reshare_key(const struct pl_reshare *r, struct pl_span descriptor);
/* Whether the order replaces this vault, or the successor that now holds its share. */
bool pl_reshare_replaces(const struct pl_reshare *r, const uint8_t vault_id[static PL_ID_BYTES]);

/* ---- reshare_policy.c ------------------------------------------------------------------------ */

struct pl_agreed_policy {
    struct pl_wr text; /* as one of the vaults has it */
    char owner_name[PL_POLICY_NAME + 1];
    uint8_t common_sha256[32]; /* without the salt and the owner's key */
};
/* The policy of at least k vaults, and of every vault that answers and is not being replaced.
 * Free *out in any case. */
PL_CHECKED pl_err pl_agreed_policy_read(struct pl_agreed_policy *out, const struct pl_reshare *r,
                                        struct pl_span descriptor, struct pl_report *report);
void pl_agreed_policy_free(struct pl_agreed_policy *p);

/* ---- reshare_voucher.c ----------------------------------------------------------------------- */

/* Before the key is opened: begins r->as if the caller is a team's application. */
PL_CHECKED pl_err pl_reshare_act(struct pl_reshare *r);

/* ---- reshare_grant.c ------------------------------------------------------------------------- */

/* POLICY_VERSION unless the order's grant has the policy that these shares have now. */
PL_CHECKED pl_err pl_reshare_check_grant(struct pl_reshare *r, struct pl_span descriptor);

#endif

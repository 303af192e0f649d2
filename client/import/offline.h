/* What import offers and key attestations share: verifying a vault from its stored certificate, and
 * reporting on it. */
#ifndef PL_CLIENT_IMPORT_OFFLINE_H
#define PL_CLIENT_IMPORT_OFFLINE_H

#include "client/base/material.h"
#include "client/vault_list/team.h"

struct pl_offline_vault {
    struct pl_claims claims;
    struct pl_vault_self self;
    struct pl_period leaf; /* the certificate's validity */
    int64_t verified_at_s; /* the time at which the evidence holds */
};

/* Verifies evidence -> vault id -> key list, and that one of the profiles accepts the evidence. The
 * certificate may have expired: it is the vault's long-term keys that sign what is verified next.
 * at_s: 0 for now. */
PL_CHECKED pl_err pl_offline_vault_verify(struct pl_offline_vault *out, struct pl_app *app,
                                          struct pl_span certificate,
                                          struct pl_session_profiles profiles, int64_t at_s);
bool pl_same_key(const struct pl_pub *a, const struct pl_pub *b);

/* A document of api.def as a person saved it, with the memory behind it. Zeroed it is empty. */
struct pl_document {
    struct pl_wr text; /* canonical */
    struct pl_parsed parsed;
};
/* Returns `malformed`, explained, unless the file is such a message. Free *d in any case. */
PL_CHECKED pl_err pl_document_read(struct pl_document *d, enum pl_api_msg kind, void *out_message,
                                   struct pl_bytes file, pl_err malformed);
void pl_document_free(struct pl_document *d);

/* UNLOCK_POLICY if a team can open the vault, and the policy does not accept that. */
PL_CHECKED pl_err pl_offline_vault_admits(const struct pl_offline_vault *v, struct pl_crypto *c,
                                          struct pl_span policy);

/* Each writes members of an open JSON object: `vault`; and `policy`, `policy_sha256`,
 * `policy_text`, `mobility` and `extraction`. */
void pl_report_offline_vault(struct pl_jw *j, const struct pl_offline_vault *v);
PL_CHECKED pl_err pl_report_policy(struct pl_jw *j, struct pl_crypto *c, struct pl_span policy,
                                   bool exportable, const struct pl_roster *roster);

#endif

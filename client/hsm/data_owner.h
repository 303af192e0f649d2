/* Finding a data owner's key. Its descriptor only says where to look. What is trusted is the
 * owner's grant: each request names the grant's key id, and goes only to a vault that it accepts.
 */
#ifndef PL_CLIENT_HSM_DATA_OWNER_H
#define PL_CLIENT_HSM_DATA_OWNER_H

#include "client/hsm/hsm.h"
#include "private/data_owner.h"
#include "policy/data_owner.h"

struct pl_owned_key {
    uint8_t handle[16], id[32];
};

/* A template, draft or grant. Free a zeroed one in any case. */
struct pl_data_grant {
    struct pl_crypto *crypto;
    struct pl_policy *policy;
    const struct pl_data_owner *terms;
};
void pl_data_grant_free(struct pl_data_grant *g);
/* Verifies no signature. `what` names the document in an error's detail. */
PL_CHECKED pl_err pl_data_grant_parse(struct pl_data_grant *out, struct pl_span text,
                                      const char *what);
/* Takes only a grant that its owner has signed. */
PL_CHECKED pl_err pl_data_grant_read(struct pl_data_grant *out, struct pl_span text);
/* GRANT_OTHER unless the grant is for this team. */
PL_CHECKED pl_err pl_data_grant_check_team(const struct pl_data_grant *g, const struct pl_hsm *hsm);

/* GRANT_OTHER for that of another key. *out_first, unless NULL, is the set of `place` that it
 * names. */
PL_CHECKED pl_err pl_owned_descriptor_read(struct pl_owned_key *out, uint64_t *out_first,
                                           const struct pl_data_grant *g, struct pl_span text,
                                           const struct pl_place *place, size_t places);
struct pl_replica pl_owned_replica(const struct pl_owned_key *key, const struct pl_place *place);

/* For key.c: fills a handle that has its descriptor. */
PL_CHECKED pl_err pl_owned_key_load(struct pl_hsm_key *key, struct pl_span grant, const char *name);
/* In key.c: pl_hsm_key_load() with a grant, which may be empty. */
PL_CHECKED pl_err pl_hsm_key_new(struct pl_hsm_key **out, struct pl_hsm *hsm,
                                 struct pl_span descriptor, const char *name, struct pl_span grant);

#endif

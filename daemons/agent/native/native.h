/* The native protocol, which the PKCS#11 module speaks. */
#ifndef PL_DAEMONS_AGENT_NATIVE_H
#define PL_DAEMONS_AGENT_NATIVE_H

#include "daemons/agent/keys/keys.h"

/* Appends the response to one message, with its length. */
void agent_native_respond(struct agent_client *c, struct pl_span message, struct pl_wr *out);

/* DENIED or NAME_TAKEN unless the client may give a key this label. */
PL_CHECKED pl_err agent_label_check(const struct agent_client *c, struct pl_span label);
/* PL_AGENT_SET and PL_AGENT_DELETE, for the key as it appears under `label`. */
PL_CHECKED pl_err agent_labels_set(const struct agent_client *c, struct agent_key *key,
                                   struct pl_span label, uint8_t attribute, struct pl_span value);
PL_CHECKED pl_err agent_labels_remove(const struct agent_client *c, struct agent_key *key,
                                      struct pl_span label);
/* An unused name for a key with this label, which may be empty: the label itself, LABEL-RANDOM with
 * hyphens for the characters that a name cannot have, or pkcs11-UID-RANDOM. */
PL_CHECKED pl_err agent_name_choose(char out[static PL_HSM_NAME_MAX + 1],
                                    const struct agent_client *c, struct pl_span label);

/* Creates the token key of PL_AGENT_CREATE_OBJECT.
 * `decrypts`: the client has asked for a key that does. */
PL_CHECKED pl_err agent_object_create(struct agent_key **out, const struct agent_client *c,
                                      const struct pl_agent_key *wanted, bool decrypts,
                                      struct pl_span raw);

/* Each appends the data of its response. */
PL_CHECKED pl_err agent_session_key_create(struct pl_wr *out, const struct agent_client *c,
                                           struct pl_agent_key wanted, struct pl_span raw);
PL_CHECKED pl_err agent_session_key_use(struct pl_wr *out, const struct agent_client *c,
                                        struct pl_span sealed, const struct pl_agent_request *r);
/* Appends the bytes of the key wanted->sealed, for its import into the vaults. */
PL_CHECKED pl_err agent_session_key_export(struct pl_wr *out, const struct agent_client *c,
                                           const struct pl_agent_key *wanted);

#endif

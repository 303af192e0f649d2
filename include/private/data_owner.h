/* The grants of a data owner, who is a user of an application and owns one of its keys.
 * The conventions of pleiad/sdk.h apply. The application uses pl_hsm_owner_key() of pleiad/sdk.h.
 *
 * A grant is the key's policy with its name, state, a serial number and the owner's signature. The
 * first lets the application create the key, and each later one replaces the one before. A draft
 * is a grant without the signature. All are public JSON documents. Only pl_data_grant_apply()
 * contacts a vault. */
#ifndef PL_PRIVATE_DATA_OWNER_H
#define PL_PRIVATE_DATA_OWNER_H

#include "private/approval.h"

/* Whether the document claims to be a template, draft or grant of a data owner. */
bool pl_is_data_owners(struct pl_bytes document);

struct pl_data_grant_spec {
    /* The template from `pleiad policy new --data-owner`. With `previous` it may be empty, and the
     * policy then stays. */
    struct pl_bytes policy;
    struct pl_bytes previous; /* the owner's newest grant; empty for the first */
    /* With `previous`: "active", "frozen" or "deleted", or NULL to keep the state. "active" also
     * accepts the vaults' present trust settings. */
    const char *state;

    /* Only for the first grant. The owner is either a key, or a principal as in a policy. */
    const struct pl_signing_key *key;
    struct pl_bytes owner;
    const char *name, *type; /* of the key; the default type is aes256_gcm */
    int64_t life_s;          /* for how long the key can be created; the default is a day */

    /* With `previous` and `policy`: "vaults" takes only the template's builds of the vaults, and
     * "application" takes everything else. NULL takes the whole template. */
    const char *only;
};

/* Writes a draft. GRANT_OTHER if the template is for another application or kind of vault than
 * `previous`. POLICY_*, NAME_FORM, KEY_TYPE. */
[[nodiscard]] pl_err pl_data_grant_draft(struct pl_hsm_result **out,
                                         const struct pl_data_grant_spec *spec);

/* Describes a template, draft or grant as JSON, and verifies a grant's signature; libpleiad-sdk(3)
 * lists the members under grant.show. With `previous`, which may be empty, it also says what
 * changes. Show the owner `decision` and `who_else` before they sign; `changes` and `readers`
 * give the details. */
[[nodiscard]] pl_err pl_data_grant_describe(struct pl_hsm_result **out, struct pl_bytes document,
                                            struct pl_bytes previous);

/* These two turn a draft into a grant. GRANT_OWNER if the signer is not its owner. The assertion's
 * challenge is the `challenge` of the description. */
[[nodiscard]] pl_err pl_data_grant_sign(struct pl_hsm_result **out, struct pl_bytes draft,
                                        const struct pl_signing_key *key);
[[nodiscard]] pl_err pl_data_grant_add_passkey(struct pl_hsm_result **out, struct pl_bytes draft,
                                               const struct pl_passkey_assertion *assertion);

/* Sends a grant to every listed vault, for the key with this descriptor, which may be empty.
 * Anybody may do that, and may repeat it. *out_copies is the number of copies that have the grant,
 * also after an error. Errors: KEYS_SOME unless every vault has answered, GRANT_OUTDATED,
 * GRANT_OTHER, KEY_ACCEPT, and DENIED if no vault has the key. */
[[nodiscard]] pl_err pl_data_grant_apply(struct pl_hsm *hsm, struct pl_bytes grant,
                                         struct pl_bytes descriptor, size_t *out_copies);

#endif

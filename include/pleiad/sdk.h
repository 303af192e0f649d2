/* libpleiad for applications. These functions are all that an application needs, and the Go, Rust
 * and Python bindings call no others. Seven of them are declared here. The rest come from
 * pleiad/key.h and pleiad/pleiad.h, where their contracts are; libpleiad-sdk(3) describes them all.
 *
 *     Connecting    pl_hsm_open, pl_hsm_close
 *     Keys          pl_hsm_key_add, pl_hsm_key_keep, pl_hsm_key_get, pl_hsm_key_load,
 *                   pl_hsm_owner_key, pl_hsm_key_descriptor, pl_hsm_key_type, pl_hsm_key_close
 *     Operations    pl_hsm_run, pl_hsm_start, pl_hsm_verify_any, pl_hsm_approval_request
 *     Formats       pl_hsm_public_key, pl_hsm_signature_encode
 *     Results       pl_hsm_result_bytes, pl_hsm_result_version, pl_hsm_result_free, and after
 *                   pl_hsm_start also pl_hsm_result_error and pl_hsm_result_detail
 *     Errors        pl_ok, pl_error_name, pl_error_class, pl_error_message, pl_hsm_detail
 *     Secrets       pl_hsm_secret_create, pl_hsm_secret_recover, pl_hsm_secret_given
 *     Management    pl_hsm_manage
 *
 * The conventions of pleiad/key.h apply. The functions below block, and any number of threads
 * may call them at once. When the vaults refuse, the error is a vault's own, such as DENIED. */
#ifndef PLEIAD_SDK_H
#define PLEIAD_SDK_H

#include "key.h"

#ifdef __cplusplus
extern "C" {
#endif

/* ---- Keys ------------------------------------------------------------------------------------ */

/* Creates a key as pl_hsm_key_create() does, after checking its name. An application may have older
 * keys without records, so for such a caller it reads the metadata of each key that the vaults list
 * to it. The error is NAME_TAKEN if one has this name, which means that its descriptor is missing.
 * A key whose vaults do not answer is not found. */
PL_API_CHECKED pl_err pl_hsm_key_add(struct pl_hsm_key **out, struct pl_hsm *hsm,
                                     const struct pl_hsm_key_spec *spec);

/* Opens a key as pl_hsm_key_open() does, but only text with a "/" is a path. Anything else is a
 * name (or NAME_FORM), and never refers to a file in the working directory. */
PL_API_CHECKED pl_err pl_hsm_key_get(struct pl_hsm_key **out, struct pl_hsm *hsm,
                                     const char *name_or_path);

/* Opens a data owner's key, or with an empty descriptor creates it with all its replicas, unless
 * the vaults that it asks have it already. Store pl_hsm_key_descriptor(), and give it from then on.
 *
 * `grant` is the owner's newest (pleiad/data_owner.h). It decides whose key this is, so receive it
 * from that user over a connection that ends in the TEE. The descriptor need not be trusted. The
 * key's requests go only to vaults that the grant accepts. Opening contacts no vault; the action
 * "grant.apply" gives them a new grant.
 *
 * Errors: GRANT_OWNER, SIGNATURE, GRANT_OTHER; when creating also GRANT_TEMPLATE, GRANT_PROFILE,
 * GRANT_VAULT, STATEMENT_EXPIRED, OWNER_KEYS, and a vault's error if too few can take the key. */
PL_API_CHECKED pl_err pl_hsm_owner_key(struct pl_hsm_key **out, struct pl_hsm *hsm,
                                       struct pl_bytes grant, struct pl_bytes descriptor);

/* ---- Split secrets --------------------------------------------------------------------------- */

struct pl_hsm_secret_spec {
    size_t size;
    const char *name;       /* as in struct pl_hsm_key_spec, and so are the next three */
    struct pl_bytes policy; /* a sole owner's entry is principals.owner.me */
    struct pl_bytes grant;  /* on a team: a policy that the team has approved */
    const char *descriptor;
    size_t threshold; /* how many shares recover it; default: the anchor's minimum, or 2 */
    /* How many vaults must take a share. By default threshold + 2 are asked if so many are listed,
     * and threshold + 1 suffice. */
    size_t shares;
    size_t vendors; /* the shares are on TEEs of at least so many vendors */
};
#define PL_HSM_SECRET_SPEC(...)                                                                    \
    ((struct pl_hsm_secret_spec){.size = sizeof(struct pl_hsm_secret_spec), __VA_ARGS__})

/* Splits a secret of 1 byte to 64 KiB over the vaults, and writes its descriptor. An interrupted
 * call for that name is discarded, unless it had stored its secret (NAME_TAKEN). Errors: NAME_FORM,
 * NAME_TAKEN, SECRET_*, SHARE_PARAMS, POLICY_*, SPLIT_FEW, FILE_*, and a vault's refusal.
 *
 * An application must keep the descriptor. The vaults do not know a secret's name, so without that
 * file this call creates a second secret. */
PL_API_CHECKED pl_err pl_hsm_secret_create(struct pl_hsm *hsm,
                                           const struct pl_hsm_secret_spec *spec,
                                           struct pl_bytes secret);

struct pl_hsm_secret_options {
    size_t size;
    /* The descriptor's bytes, which need not be trusted. By default they come from the folder or
     * from the team's record. */
    struct pl_bytes descriptor;
    unsigned deadline_ms;            /* of the requests for shares */
    const struct pl_bytes *approval; /* signed requests for the operation "export" */
    size_t approvals;
};
#define PL_HSM_SECRET_OPTIONS(...)                                                                 \
    ((struct pl_hsm_secret_options){.size = sizeof(struct pl_hsm_secret_options), __VA_ARGS__})

/* Recovers the secret with this name. The result has its bytes, in ordinary memory that
 * pl_hsm_result_free() wipes. `options` may be NULL. Errors: NAME_UNKNOWN, ANCHOR_KEY for the
 * descriptor of another secret, DESCRIPTOR_*, RECOVER_FEW, and a vault's refusal. */
PL_API_CHECKED pl_err pl_hsm_secret_recover(struct pl_hsm *hsm, const char *name,
                                            const struct pl_hsm_secret_options *options,
                                            struct pl_hsm_result **out);

/* Reads a secret that the team's quorum has given to an application with `pleiad key split
 * --application`. `name` is APPLICATION/NAME. It needs only the anchor, keeps no file, and returns
 * the present value each time, as pl_hsm_secret_recover() returns its result. `deadline_ms` is that
 * of the requests for shares, or 0.
 *
 * Errors: NAME_FORM, NAME_UNKNOWN, RECORD_FEW, RECOVER_FEW, a vault's refusal, and RECORD_OTHER_KEY
 * for a secret that the quorum has not given, such as one that the application has created. */
PL_API_CHECKED pl_err pl_hsm_secret_given(struct pl_hsm *hsm, const char *name,
                                          unsigned deadline_ms, struct pl_hsm_result **out);

/* ---- Management ------------------------------------------------------------------------------ */

/* Performs an action, such as "vault.list", "profile.promote" or "audit.read"; libpleiad-sdk(3)
 * lists them. `arguments` is a JSON object, or empty. The result is a JSON object, to which later
 * versions may add members. Its strings come from other parties: show them as text.
 *
 * An unknown action (CALL_ARGUMENT) or argument (JSON_UNKNOWN) is refused before anything is sent.
 * KEYS_SOME means that only some vaults made a change; the same call then does what is left. */
PL_API_CHECKED pl_err pl_hsm_manage(struct pl_hsm *hsm, const char *action,
                                    struct pl_bytes arguments, struct pl_hsm_result **out);

#ifdef __cplusplus
}
#endif

#endif

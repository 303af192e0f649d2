/* A team that owns keys together.
 *
 * A team's roster lists its members, groups, vaults and accepted builds, and a quorum of its
 * administrators signs each change. Vaults judge requests by it wherever a policy names the team.
 *
 * A member's folder holds team.json, which is an anchor, and the member's own key or its name.
 * Every function that takes a folder takes such a one too: `as_owner` then means "as that member".
 *
 *     pl_team_open()      the newest roster
 *     pl_team_change()    any number of times
 *     pl_team_request()   a request, which is a pl_approval: see private/approval.h
 *     pl_team_check()     by each signer, before pl_approval_sign() or pl_approval_add_passkey()
 *     pl_team_apply()     once pl_team_missing() is 0
 *
 * One thread at a time may use a pl_team. The conventions of pleiad/sdk.h apply. */
#ifndef PL_PRIVATE_TEAM_H
#define PL_PRIVATE_TEAM_H

#include "private/approval.h"
#include "private/vault_list.h"

/* ---- Folders --------------------------------------------------------------------------------- */

bool pl_team_is_folder(const char *folder);
/* Returns NAME/KEY if a descriptor's name is that of an application's key, and otherwise `stored`.
 * Functions that open a key by name accept both forms. */
const char *pl_team_key_name(char buffer[PL_HSM_NAME_MAX + 1], const char *stored);
/* The name of the key with which the folder's user acts: the member's, or else owner.pem. It is a
 * name for pl_signing_key_open(). */
[[nodiscard]] pl_err pl_folder_key_name(char out[PL_HSM_PATH_SIZE], const char *folder);
/* Records the name of the member's key; NULL: it is the folder's identity.pem. */
[[nodiscard]] pl_err pl_team_set_identity(const char *folder, const char *key_name);

struct pl_team_change;

struct pl_team_spec {
    const char *name, *member; /* of the team, and of its first administrator */
    struct pl_bytes key;       /* that administrator's SubjectPublicKeyInfo */
    unsigned replicas;         /* of a new typed key; 0: the folder's default, or three */
    struct pl_bytes adopted;   /* the SubjectPublicKeyInfo of a sole owner, or empty */
    unsigned threshold;        /* as in pl_team_change; 0: the folder's default, or 1 */
    /* Further members, groups, custodians and the quorum. They are part of the first roster, which
     * nobody signs, so the founder is never a quorum alone. */
    const struct pl_team_change *const *change;
    size_t changes;
};
/* Makes an existing folder that of a new team. It keeps the folder's instance id, if there
 * is one. Errors: TEAM_FOLDER, TEAM_CHANGE, ROSTER_FORM, FILE_*. */
[[nodiscard]] pl_err pl_team_create(const char *folder, const struct pl_team_spec *spec);

/* Fills an existing folder from an invitation, which decides whom the folder trusts and must come
 * from an administrator unaltered. The same team's invitation renews a folder. Errors: TEAM_FOLDER,
 * ANCHOR_FORM, ROSTER_*, FILE_*. */
[[nodiscard]] pl_err pl_team_join(const char *folder, struct pl_bytes invitation);

/* ---- The roster ------------------------------------------------------------------------------ */

struct pl_team;

/* Asks the vaults for a newer roster, and uses the folder's if too few answer. `app` is from
 * pl_hsm_folder_app(), and must outlive the team. Errors: TEAM_FOLDER, ROSTER_*. */
[[nodiscard]] pl_err pl_team_open(struct pl_team **out, struct pl_app *app, const char *folder);
void pl_team_close(struct pl_team *team); /* NULL is allowed */

/* Valid until the roster changes. */
struct pl_team_info {
    uint8_t id[PL_ID_BYTES], roster_sha256[32];
    uint8_t operator_id[32]; /* for the first start of a vault */
    const char *name;
    uint64_t serial;
    unsigned quorum;
    bool confirmed;         /* half of the vaults know no newer roster */
    struct pl_bytes roster; /* the message `roster` of the vaults' OpenAPI document */
    bool has_annex;         /* the vaults then renew their secrets at each new basis */
};
const struct pl_team_info *pl_team_about(const struct pl_team *team);
/* The member whose key has this SPKI hash, or NULL. */
const char *pl_team_member(const struct pl_team *team, const uint8_t spki_sha256[32]);

/* An anchor for applications, which stays the same when members and vaults change. `k` may be 0. */
[[nodiscard]] pl_err pl_team_anchor(const struct pl_team *team, unsigned k,
                                    struct pl_hsm_result **out);
/* An invitation: that anchor, the rosters and the folder's roots of trust. It gives no rights. It
 * shows the names of keys to whoever can also list them, so do not publish it. */
[[nodiscard]] pl_err pl_team_invite(const struct pl_team *team, struct pl_hsm_result **out);

/* ---- Changes --------------------------------------------------------------------------------- */

enum { PL_CUSTODIANS_MAX = 16 };
struct pl_custodian_name;
struct pl_openpgp;
struct pl_restored;

/* Members that are zero change nothing. */
struct pl_team_change {

    const char *member;      /* is added or changed by the next four, or with `remove` removed */
    const char *role;        /* "admin", "creator", "maintainer", or "user", which is the default */
    struct pl_bytes key;     /* a SubjectPublicKeyInfo, which replaces the member's key */
    struct pl_bytes passkey; /* the JSON of a policy's passkey principal, which is added */
    bool drop_passkeys;      /* first removes the member's passkeys */
    /* With `member`, they join the group, or with `remove` only leave it. Without, `remove` removes
     * the group. */
    const char *group;
    /* Approves `policy` under this name, or with `remove` withdraws the approval. */
    const char *policy_name;
    struct pl_bytes policy;
    bool remove;

    unsigned quorum, replicas;
    /* The vaults, builds and further successions; `previous`, `valid_s` and `quorum` are unused. A
     * vault that is given stays listed even if it has a successor. Without profiles, it takes those
     * in the folder's vaults*.profile if there are any, and otherwise keeps the roster's. */
    const struct pl_vault_list_spec *vaults;
    /* The configuration that the vaults may adopt, and the one that it replaces, if any. */
    struct pl_bytes config, replaced_config;
    /* With `vaults`: declares the vaults that it removes lost. The roster then comes into force
     * without them, and the team's records go on from what the others have. */
    bool quorum_lost;

    /* See private/custodian.h. These replace the custodians. Those who stay keep their recovery
     * keys, and the others' are generated in this process. */
    const struct pl_custodian_name *custodian;
    size_t custodians;
    unsigned custodian_quorum; /* at least 2 */
    /* The fingerprint of a custodian who generates and signs a new recovery key in this process. */
    const char *renew_custodian;
    const struct pl_openpgp *openpgp;

    /* See private/backup.h. It confirms the backups that these vaults have restored. */
    const struct pl_restored *restored;
    size_t restores;

    /* New ed25519, x25519 and AES keys are threshold keys that this many members can use, unless
     * their creator says otherwise; 1: they are whole. */
    unsigned threshold;

    /* With `renew_custodian`: their binary OpenPGP certificate, which the request carries to its
     * signers. */
    struct pl_bytes certificate;
    /* Makes the roster a new basis, as a change of administrators does, so that the vaults renew
     * their secrets. */
    bool new_basis;
    /* A report of private/restore.h, which the request carries to its signers. Like `restored`, it
     * ends the wait for a restore. */
    const char *losses;
};
/* Changes the draft of the next roster. CALL_ARGUMENT. */
[[nodiscard]] pl_err pl_team_change(struct pl_team *team, const struct pl_team_change *change);
/* The member `survivors` of a configuration that these vaults adopt without their quorum of
 * witnesses: a JSON array with the newest checkpoint of each, which is malloc'ed. There may be
 * none. CONFIG_SURVIVOR if one lacks what another has cosigned for it; CONFIG_PINNED. */
[[nodiscard]] pl_err pl_team_survivors(struct pl_app *app, const struct pl_place *vault, size_t n,
                                       char **out_json);
/* A request for the draft that nobody has signed; *out is NULL if the roster says the same already.
 * `reason` may be NULL. ROSTER_FORM. */
[[nodiscard]] pl_err pl_team_request(struct pl_team *team, const char *reason,
                                     struct pl_approval **out);

/* Tells any request who the team's members are, so that it names its signers and accepts their
 * passkeys. A request for a roster cannot be signed before this, because the file could show a
 * false difference: ROSTER_STALE, ROSTER_FORK or ROSTER_TEAM unless it replaces this roster.
 * If a new administrator must see a configuration that the request lacks, it asks the vaults and
 * writes the display again. If the request changes credentials or roles, it asks them for later
 * restrictions: CHANGE_OVERTAKEN if the request would bypass a suspension. The request's summary
 * then names each restriction that ends with its signer.
 * Also call pl_custodian_verify_request() before signing. */
[[nodiscard]] pl_err pl_team_check(const struct pl_team *team, struct pl_approval *request);
/* How many more administrators must sign a request for a roster, at least. *out_who, unless it is
 * NULL, becomes their possible names, valid until a signature is added. */
unsigned pl_team_missing(const struct pl_approval *request, const char **out_who);
/* Sends the roster to the vaults, and saves it once most of the old ones have logged it. Vaults
 * that it declares lost do not count, and if all are, the new ones do. With NULL it sends the
 * present roster to the vaults that lack it. `report` may be NULL. Errors: ROSTER_*, and
 * CHANGE_OVERTAKEN as in pl_team_check(). */
[[nodiscard]] pl_err pl_team_apply(struct pl_team *team, const struct pl_approval *request,
                                   struct pl_report *report);

#endif

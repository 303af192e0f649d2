/* The vault list, which an owner signs and which tells applications which vaults and
 * vault builds to trust. An anchor that follows it names only the owner, so vaults can be upgraded
 * and replaced without a change to an application's measured input.
 *
 * pl_anchor_measured(), pl_anchor_read() and pl_hsm_open() accept both kinds of anchor. For one
 * that follows the list they block while they obtain it:
 *
 *  1. They take the list with the highest serial among the app's files.
 *  2. They ask its vaults, over attested connections, for a newer one. The list is accepted when
 *     its quorum of vaults has answered and none had a newer one.
 *  3. Without such a list, they ask every known address for one and repeat step 2.
 *
 * Their additional errors are VAULT_LIST_NONE, VAULT_LIST_FORM, VAULT_LIST_OLD and
 * VAULT_LIST_UNCONFIRMED. An anchor keeps its list; read it again to obtain a newer one. An app
 * with a folder saves the newest list there if it can, and a pl_hsm without one beside its anchor.
 *
 * The conventions of private/app.h apply. */
#ifndef PL_PRIVATE_VAULT_LIST_H
#define PL_PRIVATE_VAULT_LIST_H

#include "private/app.h"

/* ---- Applications ---------------------------------------------------------------------------- */

/* Adds a place to look for the list: a file, or the host:port of a vault. Sources are not trusted,
 * and a file that does not exist is skipped. Those in the environment variable PLEIAD_VAULT_LIST,
 * separated by commas, and /etc/pleiad/vault-list.json are always tried. CALL_ARGUMENT for more
 * than 16. */
[[nodiscard]] pl_err pl_app_add_vault_list_source(struct pl_app *app, const char *source);
/* The signed list that an anchor uses, valid as long as the anchor; NULL if it has none. Storing it
 * in one of the app's files keeps the app from ever accepting an older one. */
const char *pl_anchor_vault_list(const struct pl_anchor *anchor);

/* ---- Owners ---------------------------------------------------------------------------------- */

/* Makes an anchor that follows the vault list of order->owner_spki. The order must have no vault
 * profiles. `source` holds up to 16 host:port addresses at which applications ask for the list.
 * Lists below `min_serial` are refused; 0 accepts any. *out_json is malloc'ed. */
[[nodiscard]] pl_err pl_anchor_make_following(char **out_json, struct pl_app *app,
                                              const struct pl_anchor_order *order,
                                              const char *const *source, size_t sources,
                                              uint64_t min_serial);

/* The keys of vault `from` were handed over to vault `to`. */
struct pl_succession {
    uint8_t from[PL_ID_BYTES], to[PL_ID_BYTES];
};
struct pl_vault_list_spec {
    const struct pl_place *place; /* the vaults; those that have a successor are left out */
    size_t places;
    const char *const *vault_profile; /* 1 to 8 JSON texts, each with a config_root */
    size_t vault_profiles;
    const struct pl_succession *succession; /* in addition to those of `previous` */
    size_t successions;
    const char *previous; /* the list that this one replaces; NULL for the first */
    int64_t valid_s;      /* seconds until it expires; 0: when `previous` does; negative: never */
    unsigned quorum;      /* 0: half of the vaults, rounded up, unless `previous` chose another */
};

/* Signs a list with the app's owner_key. The result is `previous` if that says the same, and
 * otherwise has the next serial. *out_json is malloc'ed. CALL_ARGUMENT, VAULT_LIST_FORM,
 * ANCHOR_CONFIG; pl_app_detail() gives the reason. */
[[nodiscard]] pl_err pl_vault_list_sign(char **out_json, struct pl_app *app,
                                        const struct pl_vault_list_spec *spec);
/* pl_vault_list_sign() for a constellation's folder, which supplies the previous list, and the
 * vaults and profiles unless `spec` has them. It replaces the folder's vault-list.json. */
[[nodiscard]] pl_err pl_vault_list_sign_folder(char **out_json, struct pl_app *app,
                                               const char *folder,
                                               const struct pl_vault_list_spec *spec);
/* Sends a list to its vaults, as the app's owner. Returns VAULT_LIST_UNCONFIRMED if the vaults that
 * did not store it could still form a quorum. `report` may be NULL. deadline_ms 0: 5000. */
[[nodiscard]] pl_err pl_vault_list_publish(struct pl_app *app, const char *list,
                                           unsigned deadline_ms, struct pl_report *report);

/* ---- Operators ------------------------------------------------------------------------------- */

/* The SPKI hash of the key that the app's owner_key has at a vault: what a configuration's
 * create.allow lists. CALL_ARGUMENT without an owner_key. */
[[nodiscard]] pl_err pl_app_owner_sha256(uint8_t out[PL_ID_BYTES], struct pl_app *app,
                                         const uint8_t vault_id[PL_ID_BYTES]);
/* Sends a signed configuration to the vault at `endpoint`, which restarts to adopt it. It succeeds
 * also if the vault has it already. CONFIG_* if the vault refuses it. */
[[nodiscard]] pl_err pl_vault_deliver_config(struct pl_app *app, const char *endpoint,
                                             const void *config, size_t bytes);
/* The configuration of a team's vault. It is not verified: compare its root with the roster's.
 * *out_json is malloc'ed. METHOD if no team is the vault's authority. */
[[nodiscard]] pl_err pl_vault_read_config(struct pl_app *app, const char *endpoint,
                                          char **out_json);

#endif

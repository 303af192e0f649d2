/* Creating a typed key in steps, for imports, which bring their own material.
 *
 *     pl_hsm_candidates()   which vaults may take the key
 *     pl_hsm_place()        its policy and certificate at one of them
 *     pl_hsm_create_at()    create, write the descriptor, activate
 *
 * `spec` is a full-sized copy, as pl_hsm_copy_sized() makes it. pl_hsm_exchange() sends any other
 * request, such as the one for a vault's import key, over the same connection. */
#ifndef PL_CLIENT_CREATION_CREATE_H
#define PL_CLIENT_CREATION_CREATE_H

#include "client/records/kinds/application.h"

struct pl_first_replicas;
struct pl_sync;

/* Where a new key's material comes from. */
enum pl_key_source {
    PL_SOURCE_GENERATED,
    PL_SOURCE_IMPORTED,
    PL_SOURCE_PUBLIC, /* an import of only a public key */
    PL_SOURCE_SEALED, /* an offline import */
    PL_SOURCE_KEPT,   /* derived or unwrapped by another key */
};

/* What is fixed about a key before it exists. It holds no secret, and may be stored in between. */
struct pl_placement {
    struct pl_place place;
    uint8_t key_id[32], commitment[32];
    struct pl_wr policy;      /* canonical, with the salt and the owner's key at this vault */
    struct pl_wr certificate; /* by which the owner's root vouches for that key and policy */
    struct pl_wr grant;       /* empty when the owner creates the key */
};
void pl_placement_free(struct pl_placement *p);

/* Checks the name and type and that the name is free, and completes or discards an interrupted
 * creation of it. Returns the vaults in the order in which they are to be tried. */
PL_CHECKED pl_err pl_hsm_candidates(struct pl_place out[static PL_VAULTS_MAX], size_t *out_n,
                                    struct pl_hsm *hsm, const struct pl_hsm_key_spec *spec);
/* Completes or discards the creation that has left PATH.pending. `path` exists afterwards if it is
 * complete, and may do so after an error if the key lacks replicas. */
PL_CHECKED pl_err pl_hsm_resume_creation(struct pl_hsm *hsm, const char *path, const char *name);
/* provenance.c. Asks the vaults about a pending key's name, type and first public key. If none
 * confirms them, it fails for now while one still might, and with DENIED if one contradicts them.
 */
PL_CHECKED pl_err pl_hsm_key_check_pending(struct pl_hsm_key *key);
/* Contacts no vault. Free *out in any case. */
PL_CHECKED pl_err pl_hsm_place(struct pl_placement *out, struct pl_hsm *hsm,
                               const struct pl_hsm_key_spec *spec, const struct pl_place *place);
/* The same for a key that must have exactly this canonical policy; the caller is the owner. */
PL_CHECKED pl_err pl_hsm_place_exactly(struct pl_placement *out, struct pl_hsm *hsm,
                                       const char *name, const struct pl_place *place,
                                       struct pl_span policy);
/* The create request for this placement; it borrows from both. Add `import` or `ticket` to it. */
struct pl_api_create pl_placement_request(const struct pl_placement *p,
                                          const struct pl_hsm_key_spec *spec);
/* Gives the spec the folder's default threshold or number of replicas, and checks that those can be
 * made. *out_why_whole is as in pl_threshold_defaults(), and belongs in the new key's handle. */
PL_CHECKED pl_err pl_hsm_choose_custody(struct pl_hsm_key_spec *spec, const char **out_why_whole,
                                        struct pl_hsm *hsm, enum pl_key_source source);
/* Sends the request, with the placement's grant, and finishes the creation. */
PL_CHECKED pl_err pl_hsm_create_at(struct pl_hsm_key **out, struct pl_hsm *hsm,
                                   const struct pl_hsm_key_spec *spec, const struct pl_placement *p,
                                   const struct pl_api_create *request, bool has_others);
/* Writes the descriptor of a key that these vaults have prepared, and activates it. `first`
 * may be NULL. */
PL_CHECKED pl_err pl_hsm_finish_creation(struct pl_hsm_key **out, struct pl_hsm *hsm,
                                         const struct pl_hsm_key_spec *spec,
                                         const struct pl_placement *placement,
                                         struct pl_spans statements,
                                         struct pl_first_replicas *first);
/* The vaults that spec->grant and spec->vault allow, with the silent ones last. */
PL_CHECKED pl_err pl_hsm_allowed_vaults(struct pl_place out[static PL_VAULTS_MAX], size_t *out_n,
                                        struct pl_hsm *hsm, const struct pl_hsm_key_spec *spec);

/* ---- application.c --------------------------------------------------------------------------- */

/* If the caller is an application of a team, it acts as one until *as is ended, and *spec gets the
 * key's stored name and its descriptor's path, which borrow from *as. */
PL_CHECKED pl_err pl_application_begin_key(struct pl_acting *as, struct pl_hsm_key_spec *spec,
                                           struct pl_hsm *hsm);

/* ---- race.c ---------------------------------------------------------------------------------- */

/* Opens the record's key if it is what creating `spec` would have given, apart from its creator's
 * name, and the caller may use it. NAME_TAKEN, with the difference. */
PL_CHECKED pl_err pl_hsm_open_rival(struct pl_hsm_key **out, const struct pl_sync *r,
                                    const struct pl_hsm_key_spec *spec);

/* ---- defaults.c ------------------------------------------------------------------------------ */

bool pl_is_shared_by_default(enum pl_key_type type);
/* Why such a key cannot be a threshold key, whatever is asked for; NULL if it can. */
const char *pl_why_never_shared(const struct pl_hsm_key_spec *spec, enum pl_key_source source);
/* Makes spec->threshold 0 for a whole key, or else completes it from the defaults. *out_why_whole
 * is the reason for a whole key, as a static clause, and NULL for a threshold key. KEY_THRESHOLD
 * if the default is a threshold key, this one cannot be one, and the caller has not accepted that.
 */
PL_CHECKED pl_err pl_threshold_defaults(struct pl_hsm_key_spec *spec, const char **out_why_whole,
                                        struct pl_hsm *hsm, enum pl_key_source source);
/* Sets spec->replicas for a whole key: the default, as far as the key's policy allows it.
 * CALL_ARGUMENT if a sole owner's key could have only one copy, and nobody has asked for that. */
PL_CHECKED pl_err pl_replica_defaults(struct pl_hsm_key_spec *spec, const struct pl_hsm *hsm);
/* The number of members for such a spec: spec->members, or by default what suits the vaults. */
size_t pl_threshold_members(struct pl_hsm *hsm, const struct pl_hsm_key_spec *spec);

/* Whether a key can be begun while its name's record is read, as far as the folder knows. */
bool pl_hsm_seems_free(struct pl_hsm *hsm, const struct pl_hsm_key_spec *spec);

/* ---- threshold.c ----------------------------------------------------------------------------- */

/* Generates the key, or with a seed imports it. `unread` is NULL, or the name's record, which is
 * then pulled beside the first round. TURN_AGAIN if that leaves the name in doubt. */
PL_CHECKED pl_err pl_threshold_create(struct pl_hsm_key **out, struct pl_hsm *hsm,
                                      const struct pl_hsm_key_spec *spec, struct pl_span imported,
                                      struct pl_sync *unread);
/* Activates the members of a new key. Unless `all`, as many may fail as a new key may have
 * vacancies. */
PL_CHECKED pl_err pl_threshold_activate(struct pl_hsm_key *key, bool all);
/* The same for a creation that was interrupted, perhaps another client's; see activation.h. A
 * refusal means that the key has lapsed. */
PL_CHECKED pl_err pl_threshold_resume(struct pl_hsm_key *key);

#endif

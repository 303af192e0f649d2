/* The keys that every protocol serves, and the agent's session with their vaults. */
#ifndef PL_DAEMONS_AGENT_KEYS_H
#define PL_DAEMONS_AGENT_KEYS_H

#include "daemons/agent/clients/clients.h"
#include "key/key.h"
#include "private/import.h"
#include "private/origin.h"
#include "private/threshold.h"

/* FNV-1a, for spreading values that no attacker chooses. */
static inline uint32_t agent_hash(struct pl_span value)
{
    uint32_t hash = 2166136261U;
    for (size_t i = 0; i < value.n; i++)
        hash = (hash ^ value.p[i]) * 16777619U;
    return hash;
}

/* ---- membership.c, session.c, faulty.c ------------------------------------------------------- */

/* The team's approved policies; NULL for one that the agent does not fetch. */
struct agent_policies {
    struct pl_hsm_result *transit, *kv;
};
/* Free a zeroed *out in any case. */
PL_CHECKED pl_err agent_policies_fetch(struct agent_policies *out, struct pl_hsm *hsm,
                                       const struct agent_config *config);
void agent_policies_free(struct agent_policies *p);
/* Blocks until the agent is a member and can fetch its policies. False if a signal ends it. */
bool agent_await_team(const struct agent_config *config, int signals);

struct agent_session {
    struct pl_hsm *hsm;
    /* Each pl_hsm has one I/O thread, so the keys are spread over `hsm` and these. */
    struct pl_hsm *further[AGENT_ENGINES_MAX - 1];
    size_t furthers;
    struct pl_record_feed *feed;
    struct pl_kv *kv;               /* NULL without a KV mount */
    struct pl_hsm_key_spec new_key; /* that of the configuration, with `grant` */
    struct pl_wr grant;
    struct agent_policies fetched;
    bool needs_membership; /* it serves as a member of a team, and not as an application */
    _Atomic uint64_t accepted_terms; /* see struct pl_new_key */
    _Atomic unsigned references;
};

PL_CHECKED pl_err agent_session_start(struct agent *agent);
struct agent_session *agent_session_get(void);
void agent_session_put(struct agent_session **session); /* for PL_CLEANUP */
/* The pl_hsm for everything about the key with this name. */
struct pl_hsm *agent_hsm_for(const struct agent_session *session, const char *name);
bool agent_session_is_current(const struct agent_session *session);
/* Opens the constellation again, in the background. Success is not logged if `quietly`. */
void agent_session_reload(bool quietly);
/* Does so, at most twice a minute, if this error suggests that a key has moved to another vault. */
void agent_session_note(pl_err e);
/* Notes that the check of a key's record is due. While that is frequent, the feed is polled. */
void agent_session_note_check(void);
void agent_session_stop(void); /* also after a start that failed */

pl_hsm_faulty agent_faulty_count;
pl_hsm_suspected agent_suspects_count;
/* Logs the vaults that were counted, each at most once a minute unless `stopping`. */
void agent_faulty_log(bool stopping);

/* ---- fitness.c ------------------------------------------------------------------------------- */

/* The result of a check that is too slow to repeat for every request. Start `last` as PL_OK. */
struct agent_verdict {
    int64_t life_ms;
    pl_err (*judge)(const void *arg, pl_err previous);
    _Atomic int64_t due_ms;
    _Atomic(pl_err) last;
};
/* Once the verdict has expired, one caller renews it, while the others get the last one. */
PL_CHECKED pl_err agent_verdict_get(struct agent_verdict *v, const void *arg);

/* TEAM_MEMBER if the team has removed this agent, and SUSPENDED if it has stopped it. */
PL_CHECKED pl_err agent_check_standing(void);
/* Vaults deny such an agent everything, which says nothing about its client's rights. This replaces
 * a denial by that error, and returns any other outcome as it is. */
PL_CHECKED pl_err agent_blame(pl_err e);
/* Whether the agent can use its folder, which also takes a free file descriptor. */
PL_CHECKED pl_err agent_check_folder(const struct agent *agent);

/* ---- keys.c, import.c ------------------------------------------------------------------------ */

struct agent_key {
    struct pl_hsm_key *handle;
    const struct pl_type_row *type;
    const char *name;
    struct agent_session *session;
    uint32_t prior_versions; /* as in struct pl_hsm_key_spec */
    _Atomic unsigned references;
    /* From the last description that a vault gave. */
    _Atomic uint32_t newest;
    _Atomic uint32_t oldest_usable, pinned; /* see struct pl_usable_versions */
    _Atomic bool inactive, frozen;
    _Atomic bool exportable; /* until then, from the descriptor */
    _Atomic bool unanswered; /* no vault answered the last time that a listing asked */
    _Atomic int64_t describe_after_ms;
    _Atomic bool decrypts_pkcs1; /* its policy lets the agent do that without approvals */
    /* pl_hsm_key_stamp() at the last description, if that was denied or allowed the agent no use of
     * the key; otherwise 0. */
    _Atomic uint64_t unusable_at;
    _Atomic bool origin_known, generated; /* found when a listing first needs it */
    _Atomic unsigned restrictions;        /* see agent_key_check_use() */
    _Atomic int64_t restrictions_due_ms;
    _Atomic int64_t synced_ms; /* when its record was last confirmed; 0: never */
    _Atomic bool syncing;
    _Atomic unsigned catch_ups;         /* how many have begun */
    _Atomic uint32_t oldest;            /* see pl_hsm_key_catch_up() */
    _Atomic int64_t rotation_due_s;     /* when Transit next checks the age of its newest version */
    _Atomic uint32_t rotation_period_s; /* for which that was computed */
    _Atomic bool displaced;             /* its name now belongs to another key, or to none */
};

/* Excludes the other locks with the same name and purpose. Unlocking one that is not held is
 * allowed. */
struct agent_name_lock {
    const char *name;
    enum { AGENT_CONFIGURING = 1, AGENT_CREATING, AGENT_OPENING, AGENT_CATCHING_UP } purpose;
    bool held;
    uint64_t turn; /* tells one leader from the next */
    struct agent_name_lock *next;
};
void agent_name_lock(struct agent_name_lock *l);
/* Takes it if it is free. Otherwise waits until its holder is done, and does not take it. */
void agent_name_lead_or_follow(struct agent_name_lock *l);
void agent_name_unlock(struct agent_name_lock *l);

struct agent_keys {
    struct agent_key **key;
    size_t n;
};

/* Opens a key of the folder if the client may use it. NAME_FORM, DENIED, NAME_UNKNOWN,
 * DESCRIPTOR_KIND. */
PL_CHECKED pl_err agent_key_get(struct agent_key **out, const struct agent_client *c,
                                const char *name);
/* The same for a key that is used on behalf of another, which the client may use. */
PL_CHECKED pl_err agent_key_get_unchecked(struct agent_key **out, const struct agent *agent,
                                          const char *name);
void agent_key_put(struct agent_key **key); /* for PL_CLEANUP */
/* Has the next use of this name look at its descriptor again. */
void agent_key_expire(const char *name);
/* Whether the folder has another key under this one's name, or none. False if that is unknown. */
bool agent_key_is_displaced(const struct agent *agent, const struct agent_key *key);
/* Asks the vaults about those of the keys whose descriptions are more than a few seconds old, or
 * with `all` about every one. A vault records each question in that key's log, so a key that the
 * agent may not use is asked about only when its stamp changes. */
PL_CHECKED pl_err agent_keys_refresh(const struct agent_keys *keys, bool all);
/* Opens the keys that a search of the catalog found; one that does not open is logged and left out.
 * If the vaults denied it, they are asked again only after a reload or a change of its stamp.
 * It then refreshes them, and keeps only the active ones. Free *out in any case. */
struct agent_matches;
PL_CHECKED pl_err agent_keys_list(struct agent_keys *out, const struct agent_client *c,
                                  const struct agent_matches *matches);
void agent_keys_free(struct agent_keys *keys);
/* Asks a vault for the key's description. */
PL_CHECKED pl_err agent_key_describe(json_t **out, struct agent_key *key);
/* The same from a description that the caller has. */
PL_CHECKED pl_err agent_key_learn(json_t **out, struct agent_key *key,
                                  const struct pl_hsm_result *description);
/* DENIED unless the client may manage the key with this name. */
PL_CHECKED pl_err agent_key_check_manager(const struct agent_client *c, const char *name);
enum agent_custody {
    AGENT_DEFAULT_CUSTODY, /* a threshold key, if that is the folder's default for the type */
    AGENT_EXPORTABLE,      /* and therefore whole */
};
#define AGENT_WHOLE(reason) \
    "this key would be whole in each of its vaults, because " reason "; to accept that, start the agent with --replicas"
enum { AGENT_CAVEAT_SIZE = 256 };
struct agent_key_order {
    const char *name;
    const struct pl_type_row *type;
    enum agent_custody custody;
    uint32_t prior_versions;
    bool unwrap_pkcs1;      /* as in struct pl_hsm_key_spec */
    int64_t *out_created_s; /* receives pl_hsm_new_key_time(); may be NULL */
    const char *why_whole;  /* AGENT_WHOLE(), if the key cannot have shares */
    char *out_caveat;       /* AGENT_CAVEAT_SIZE bytes for pl_hsm_key_caveat(); may be NULL */
};
PL_CHECKED pl_err agent_key_generate(struct agent_key **out, const struct agent_client *c,
                                     const struct agent_key_order *order);
/* KEY_THRESHOLD if the order needs a whole key, and nobody has asked for such keys. */
PL_CHECKED pl_err agent_key_check_custody(const struct agent_key_order *order,
                                          const struct agent_session *session);
/* Logs a new key's caveat, and gives it to the order. `handle` is NULL if the creation has failed.
 */
void agent_key_tell_caveat(struct pl_hsm_key *handle, const struct pl_hsm_key_spec *spec,
                           const struct agent_key_order *order);
PL_CHECKED pl_err agent_key_public(struct pl_hsm_result **out, struct agent_key *key,
                                   uint32_t version, enum pl_hsm_format format);
/* A string that tells this key from others that have had its name; NULL without memory. */
json_t *agent_key_identity(const struct agent_key *key);
/* Drops the open keys; those in use stay open until they are put. Without `all`, the newest
 * version that each has seen is kept for its next handle. */
void agent_keys_forget(bool all);

static inline struct pl_span agent_result_span(const struct pl_hsm_result *r)
{
    struct pl_span s;
    s.p = pl_hsm_result_bytes(r, &s.n);
    return s;
}

static inline struct pl_bytes agent_bytes(struct pl_span s) { return (struct pl_bytes){s.p, s.n}; }

/* Creates a key with the agent's policy and replicas. The caller has checked that the client may.
 */
PL_CHECKED pl_err agent_key_import(const struct agent_client *c,
                                   const struct agent_key_order *order,
                                   const struct pl_import_key *material);

/* ---- catalog.c ------------------------------------------------------------------------------- */

/* Ways to find keys. Those without a value take an empty one. */
enum agent_index {
    AGENT_ALL,
    AGENT_CERTIFIED,
    AGENT_ID,                /* value: the PKCS#11 id */
    AGENT_LABEL,             /* value: a PKCS#11 label */
    AGENT_CERTIFICATE_LABEL, /* or that of the public key */
    AGENT_SSH_KEY,           /* value: a public key that the ssh socket offers */
    AGENT_SSH_IDENTITIES,    /* value: as in struct agent_match */
    AGENT_SSH_OFFERED,       /* the keys that have one */
    AGENT_SSH_DUE,           /* the keys for which that must be determined, or determined again */
};

struct agent_match {
    uint64_t stamp;
    struct pl_span
        identities; /* vec public key, vec comment, for each version that ssh is offered */
    char name[];
};

struct agent_matches {
    struct agent_match **at; /* ordered by name */
    size_t n, capacity;
};

/* The description from which the ssh socket decided what to offer. */
struct agent_ssh_state {
    uint32_t version; /* 0: it does not matter */
    uint32_t oldest_usable;
    bool inactive;
    int64_t due_ms; /* 0: only when the key is known to have changed */
};

/* Adds the keys that the client may use to *out, which starts as zeros. Free it in any case. */
PL_CHECKED pl_err agent_catalog_find(struct agent_matches *out, const struct agent_client *c,
                                     enum agent_index index, struct pl_span value);
void agent_matches_free(struct agent_matches *matches);
/* NAME_TAKEN if any key other than `name` has this id or label. */
PL_CHECKED pl_err agent_catalog_check_unused(const struct agent *agent, enum agent_index index,
                                             struct pl_span value, const char *name);
/* NAME_TAKEN if a key that the client does not manage has this label. */
PL_CHECKED pl_err agent_catalog_check_label(const struct agent_client *c, struct pl_span label);
/* Records the identities to offer, or none, unless the key has changed since it was found. */
void agent_catalog_set_ssh(const struct agent_match *match, struct agent_ssh_state state,
                           struct pl_span identities);
/* Makes the key due if its new description differs from the recorded one. */
void agent_catalog_note(const struct agent_key *key);
void agent_catalog_forget(void);

/* ---- turns.c --------------------------------------------------------------------------------- */

/* About how many bytes a call adds to a request to one vault, before base64. */
size_t agent_call_bytes(const struct agent_key *key, size_t input_bytes);
/* Waits if the calls are large and too many such are under way. True: end the turn afterwards. */
bool agent_turn_begin(const struct agent_key *key, const struct pl_hsm_call *calls, size_t n);
void agent_turn_end(void);

/* ---- approvals.c ----------------------------------------------------------------------------- */

/* Creates the directory of waiting requests, and removes those of an earlier run. */
PL_CHECKED pl_err agent_approvals_start(const struct agent *agent);
/* Performs one call, or a batch when n is above 1. If the key's policy asks for approvals, requests
 * them and waits. */
PL_CHECKED pl_err agent_call(struct pl_hsm_result **out, struct agent_client *c,
                             struct agent_key *key, const struct pl_hsm_call *calls, size_t n);

/* ---- input.c --------------------------------------------------------------------------------- */

enum { AGENT_DIGEST_MAX = 64 };
/* Converts a digest of 20 to 64 bytes to the value of out_n bytes that ECDSA signs (FIPS 186-5
 * section 6.4.1). DIGEST_SIZE. */
PL_CHECKED pl_err agent_ecdsa_digest(uint8_t *out, size_t out_n, struct pl_span digest);
/* Hashes a message with the algorithm of this OpenSSL name, and converts the digest likewise. */
PL_CHECKED pl_err agent_ecdsa_hash(uint8_t *out, size_t out_n, const char *algorithm,
                                   struct pl_span message);
/* Copies a key's name. NAME_FORM. */
PL_CHECKED pl_err agent_name_read(char out[static PL_HSM_NAME_MAX + 1], struct pl_span name);

/* ---- files.c --------------------------------------------------------------------------------- */

/* keys/NAME.SUFFIX in the folder. */
PL_CHECKED pl_err agent_file_path(char out[static PATH_MAX], const struct agent *agent,
                                  const char *name, const char *suffix);
/* Reads text into a heap writer. A missing file reads as an empty one. */
PL_CHECKED pl_err agent_file_read(struct pl_wr *out, const char *path);
/* Empty contents remove the file. */
PL_CHECKED pl_err agent_file_write(const struct agent *agent, const char *name, const char *suffix,
                                   struct pl_span contents);
/* Brings a key's files up to date with a team's record, which another agent may have changed. */
PL_CHECKED pl_err agent_key_sync(const char *name);
/* Like agent_key_get(), but every few seconds it also reads the key's record, and catches up its
 * copies. A failure of that is only logged. */
PL_CHECKED pl_err agent_key_get_synced(struct agent_key **out, const struct agent_client *c,
                                       const char *name);
/* Does that for an open key. If it has been idle, `use` may run during the check of its record. The
 * caller must withhold what that has produced if the key is displaced, or has other settings. */
void agent_key_sync_beside(const struct agent_client *c, struct agent_key *key,
                           void (*use)(void *arg), void *arg);
/* Fetches a team's key that the folder lacks. It is no error if there is none. */
PL_CHECKED pl_err agent_key_fetch(const struct agent *agent, const char *name);
bool agent_key_exists(const struct agent *agent, const char *name);
/* Tells every agent on this folder that the key has changed at its vaults. */
void agent_file_touch(const struct agent *agent, const char *name);
/* Deletes the key at its vaults, and renames its files to FILE.deleted-TIME. The caller has
 * checked that the client may do so. */
PL_CHECKED pl_err agent_key_delete(const struct agent_client *c, struct agent_key *key);
/* The two steps of agent_key_delete(), for a caller that needs the key's files between them. */
PL_CHECKED pl_err agent_key_delete_copies(const struct agent_client *c, struct agent_key *key);
PL_CHECKED pl_err agent_key_free_name(const struct agent_client *c, struct agent_key *key);

/* ---- labels_file.c, restrictions.c ----------------------------------------------------------- */

enum { AGENT_LABELS_MAX = 8 };

struct agent_label {
    size_t n;
    uint8_t bytes[PL_AGENT_LABEL_MAX];
};

/* The PKCS#11 attributes of a key, apart from its id. They are as in struct pl_agent_key. */
struct agent_labels {
    size_t n; /* more than one after a client has copied the key */
    struct agent_label label[AGENT_LABELS_MAX];
    struct agent_label certificate, public_key; /* empty: that of the key */
    struct agent_label subject, mechanisms;
    uint8_t restrictions;
};

/* Whether the bytes are UTF-8 without the control characters of ASCII. */
bool agent_is_text(struct pl_span bytes);
static inline struct pl_span agent_label_span(const struct agent_label *label)
{
    return pl_span(label->bytes, label->n);
}

PL_CHECKED pl_err agent_label_copy(struct agent_label *out, struct pl_span bytes);
PL_CHECKED pl_err agent_labels_parse(struct agent_labels *out, struct pl_span text);
/* *out is empty on error. */
PL_CHECKED pl_err agent_labels_read(struct agent_labels *out, const struct agent *agent,
                                    const char *name);
PL_CHECKED pl_err agent_labels_write(const struct agent *agent, const char *name,
                                     const struct agent_labels *labels);

/* DENIED if the PKCS#11 attributes with which the key was created rule out this operation. */
PL_CHECKED pl_err agent_key_check_use(const struct agent_client *c, struct agent_key *key,
                                      enum pl_hsm_op op);
/* The same for one enum pl_agent_restriction. */
PL_CHECKED pl_err agent_key_check_restriction(const struct agent *agent, struct agent_key *key,
                                              unsigned restriction);

/* ---- certificates.c: the files NAME.crt and NAME.id beside a key's descriptor ---------------- */

/* Appends a vec with the DER of each certificate in a PEM or DER file, which it rewrites. */
PL_CHECKED pl_err agent_certificates_parse(struct pl_wr *out, struct pl_wr *file);
/* Each version of a key has its own chain, which may be empty. */
PL_CHECKED pl_err agent_certificates_read(struct pl_wr *out, const struct agent *agent,
                                          struct agent_key *key, uint32_t version);
/* Replaces the chain of the version that the first certificate is for. An empty chain removes that
 * of `version`. */
PL_CHECKED pl_err agent_certificates_store(const struct agent *agent, struct agent_key *key,
                                           uint32_t version, struct pl_span chain);
bool agent_key_is_certified(const struct agent *agent, const char *name);
/* Appends nothing when the key has no id. */
PL_CHECKED pl_err agent_id_read(struct pl_wr *out, const struct agent *agent, const char *name);
PL_CHECKED pl_err agent_id_store(const struct agent *agent, const char *name, struct pl_span id);

#endif

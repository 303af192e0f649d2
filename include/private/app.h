/* The lower layer of the library, on which a pl_hsm and the calls of pleiad/luks.h are built: the
 * registry (pl_registry_*), one vault (pl_vault_call), and secrets that are split over many
 * (pl_split, pl_recover, pl_keys_*). The conventions of pleiad/luks.h apply.
 *
 * A vault gets no request until it has proved what the anchor asks of it: evidence in the channel's
 * certificate under the roots of pl_app_config, one of the anchor's vault profiles (which must name
 * a configuration root), the expected vault_id, and a key list of its identity. No secret is sent
 * before its evidence over this very connection. Several apps may be used in parallel. */
#ifndef PL_PRIVATE_APP_H
#define PL_PRIVATE_APP_H

#include "pleiad/luks.h"

/* ---- Errors ---------------------------------------------------------------------------------- */

const char *pl_error_text(pl_err e); /* a sentence: what to do next */
const char *pl_library_version(void);

/* ---- This process ---------------------------------------------------------------------------- */

bool pl_app_attested(const struct pl_app *app);
/* A new certificate for `client_key`, PEM, malloc'ed, good for most of a day: to be appended to its
 * file, and shown to an issuer that binds tokens to it (RFC 8705). */
[[nodiscard]] pl_err pl_app_certificate(char **out_pem, struct pl_app *app);
/* A file of this process's measured input, as it was when it was measured; false: no such. */
bool pl_app_measured(struct pl_app *app, const char *name, const void **out, size_t *out_n);

/* ---- Secrets --------------------------------------------------------------------------------- */

[[nodiscard]] pl_err pl_secret_new(struct pl_secret *out, size_t n); /* zeros */
[[nodiscard]] pl_err pl_random(void *out, size_t n);

/* ---- Anchor: what a descriptor is judged by -------------------------------------------------- */

/* Makes one (the owner). owner_spki: DER; exactly one of instance_id and key_id, 32 bytes;
 * profiles: JSON texts. *out_json is malloc'ed. */
struct pl_anchor_order {
    const void *owner_spki;
    size_t owner_spki_bytes;
    const uint8_t *instance_id, *key_id;
    const char *const *vault_profile;
    size_t vault_profiles;
    unsigned k; /* keys that fewer vaults give back are refused; 0: 2 */
};
[[nodiscard]] pl_err pl_anchor_make(char **out_json, struct pl_app *app,
                                    const struct pl_anchor_order *order);

/* ---- Discovery: where vaults are ------------------------------------------------------------- */

/* What a vault signed about itself, verified: hardware -> evidence -> vault_id, configuration root,
 * measurement -> its keys -> the rest. Endpoint and labels are its operator's word; the channel
 * shows whom an endpoint belongs to. */
struct pl_registry_entry {
    struct pl_place place; /* the first endpoint */
    uint8_t config_root[32];
    uint64_t serial;
    int64_t not_before_s, not_after_s; /* seconds since 1970; no new key is placed there later */
    char tee[33], measurement[129];
    char labels[16 * 65]; /* name=value, commas in between */
    bool listed;          /* the registry gives it; false: it is in `known` alone */
    char *carrier;        /* as it was signed: JSON, ended by NUL */
};
struct pl_registry_order {
    const char *url; /* "https://host:port" or "host:port"; NULL: `known` alone */
    /* A static file of entries; or what pl_registry_page made of an earlier call, so that a
     * registry cannot go back behind it: of two entries of one vault the higher serial counts. */
    const void *known;
    size_t known_bytes;
    const char *tee, *measurement, *label;  /* NULL: any */
    const uint8_t (*vault_id)[PL_ID_BYTES]; /* the owner's list: others are passed over */
    size_t vaults;                          /* 0: any */
    unsigned deadline_ms;                   /* of all of it; 0: 15000 */
};
struct pl_registry_list {
    size_t n;
    struct pl_registry_entry *entry;
    size_t bad;     /* entries that do not verify; left out */
    pl_err bad_why; /* of the first of these */
    size_t expired; /* outside of their period; left out */
    size_t older;   /* serial below that of an entry which is known; left out */
    size_t other;   /* not what was asked for; left out */
    size_t pages;   /* that the registry gave */
};
/* Reads all of a registry's list, or a file of the same form. Nobody believes a registry: every
 * entry is verified here, its evidence under the app's roots, and one that does not hold is left
 * out and counted. What a registry can do is to omit vaults or to show older entries that hold.
 * TLS hides from the network which vaults are looked at; the registry's certificate can be anyone's
 * and this app shows none, nor names a vault: it reads pages and picks. A page's entries are
 * verified within one step. REGISTRY_URL, REGISTRY_QUERY; NET_*, TLS_*, JSON_*; REGISTRY_ANSWER (no
 * page of entries; pl_app_detail says more), REGISTRY_LONG. */
[[nodiscard]] pl_err pl_registry_read(struct pl_app *app, const struct pl_registry_order *order,
                                      struct pl_registry_list *out);
/* The list as a file of entries, malloc'ed. REGISTRY_LONG above 256. */
[[nodiscard]] pl_err pl_registry_page(char **out_json, const struct pl_registry_list *list);
void pl_registry_free(struct pl_registry_list *list); /* NULL and zeros allowed */

/* ---- What happened at each vault ------------------------------------------------------------- */

const char *pl_step_text(enum pl_step s);
/* Called at least five times a second while a blocking call of this app waits; NULL: no longer. It
 * must not call anything of this app. */
typedef void pl_progress(void *arg, const struct pl_report *report);
void pl_app_progress(struct pl_app *app, pl_progress *progress, void *arg);

/* ---- Split ----------------------------------------------------------------------------------- */

/* Splits, stores, activates; on PL_OK the descriptor is at its path. Files while it runs, none with
 * a secret or a share: PATH.journal (vaults, handles, states), PATH.new (the whole descriptor).
 * SPLIT_UNFINISHED when such files of an interrupted call are there: pl_split_resume first;
 * DESCRIPTOR_BUSY while another call writes them.
 * SPLIT_FEW with the report naming each vault; SPLIT_STUCK when they took their shares and then too
 * few made them active: pl_split_resume goes on there. report may be NULL. */
[[nodiscard]] pl_err pl_split(struct pl_app *app, const struct pl_split_order *order,
                              struct pl_report *report);

/* Needs anchor and descriptor of the order. `bound` and `name` when they are not NULL must be those
 * of the interrupted split (ANCHOR_BOUND, SPLIT_OTHER), unless `anew`; min_vaults is how many are
 * good enough now: SPLIT_STUCK while fewer answer. Where vaults know its keys no more, since a
 * prepared key lapses after an hour, it is dropped. A share that was active already stays where its
 * policy does not let this caller delete it. A file with one of these names that is not of this
 * split stays as it is: FILE_EXISTS, JOURNAL_FORM. */
[[nodiscard]] pl_err pl_split_resume(struct pl_app *app, const struct pl_split_order *order,
                                     enum pl_resumed *out, struct pl_report *report);

/* ---- Recover --------------------------------------------------------------------------------- */

/* All vaults at once; the first k verified answers win. A wrong share is named in the report when
 * the others suffice. RECOVER_FEW at the deadline, or as soon as too few are left, with the report
 * naming each vault and cause; ANCHOR_* before anything is combined. report may be NULL. */
[[nodiscard]] pl_err pl_recover(struct pl_app *app, const struct pl_recover_order *order,
                                struct pl_secret *out, struct pl_report *report);

/* The same of a descriptor that is the anchor's owner's at each vault, as pl_recover asks of it
 * before it calls any; `bound` may be NULL. What vaults are asked by these handles is about this
 * key where signer_sha256 is the vault's own attestation key. */
[[nodiscard]] pl_err pl_descriptor_verify(struct pl_descriptor_info *out, struct pl_app *app,
                                          const struct pl_recover_order *order);
/* Replaces each vault that has left the anchor's list by its successor, which then has the copy and
 * is the vault that approvals must name. `anchor` may be NULL. */
void pl_descriptor_follow(struct pl_descriptor_info *info, const struct pl_anchor *anchor);

/* ---- Every vault of a descriptor ------------------------------------------------------------- */

/* Describes the key at each: report.vault[i].state. PL_OK when at least one answered. */
[[nodiscard]] pl_err pl_keys_status(struct pl_app *app, const struct pl_recover_order *order,
                                    struct pl_report *report);
/* Deletes it at each; seven days later it is destroyed. PL_OK when all did, else KEYS_SOME and the
 * state of those that did: what a vault did stays done, unless its `why` is KEYS_PENDING. */
[[nodiscard]] pl_err pl_keys_delete(struct pl_app *app, const struct pl_recover_order *order,
                                    struct pl_report *report);
/* Likewise: a frozen key serves nobody until it is unfrozen. To repeat either is to do it once. */
[[nodiscard]] pl_err pl_keys_freeze(struct pl_app *app, const struct pl_recover_order *order,
                                    struct pl_report *report);
[[nodiscard]] pl_err pl_keys_unfreeze(struct pl_app *app, const struct pl_recover_order *order,
                                      struct pl_report *report);
/* Takes a deleted key back before it is destroyed; it is frozen then. */
[[nodiscard]] pl_err pl_keys_restore(struct pl_app *app, const struct pl_recover_order *order,
                                     struct pl_report *report);
/* Ends a deleted key before its seven days are over. No vault takes that back. */
[[nodiscard]] pl_err pl_keys_destroy(struct pl_app *app, const struct pl_recover_order *order,
                                     struct pl_report *report);

/* ---- Approvals ------------------------------------------------------------------------------- */

struct pl_approval_order {
    const struct pl_recover_order *key; /* which key; the caller must be let read its policy */
    const char *op;                     /* "export", "delete", ... */
    const uint8_t *requester; /* 32 bytes: SPKI hash of the key whose connection will use it */
    int64_t life_s; /* beyond what clocks may differ by; 0: five minutes, at most an hour in all */
    const void *document; /* "update_policy": {"owner":NAME,"policy":{...}}; the others have none */
    size_t document_bytes;
};
/* Makes one statement, good at every vault that answers, as a file that others sign elsewhere
 * (pleiad approval sign). *out_json is malloc'ed. Vaults whose policy has other rules for the
 * operation than most are left out, and those where nothing is left to do. */
[[nodiscard]] pl_err pl_approval_request(char **out_json, struct pl_app *app,
                                         const struct pl_approval_order *order,
                                         struct pl_report *report);
/* The same for the vaults, versions and policies of an earlier file, without asking anybody:
 * order->key is not looked at. */
[[nodiscard]] pl_err pl_approval_renew(char **out_json, struct pl_app *app, const void *like,
                                       size_t bytes, const struct pl_approval_order *order);

/* ---- What vaults hold ------------------------------------------------------------------------ */

struct pl_key_info {
    uint8_t vault_id[PL_ID_BYTES];
    uint8_t handle[16];
    char type[32], state[17];
    uint64_t policy_version;
    bool pending; /* whoever runs the vault can still undo the last change */
    /* with `describe` */
    bool described, exportable;
    uint8_t policy_sha256[32];
    uint64_t generation, index;                   /* of its split; log entry of its creation */
    int64_t created_earliest_s, created_latest_s; /* Unix time */
    const char *custody, *origin, *memory;        /* words, as in docs/openapi.json; static */
    char allowed[512];                            /* operations, separated by commas */
};
struct pl_list_order {
    const struct pl_anchor *anchor; /* which vaults are spoken to */
    const struct pl_place *place;   /* every key there that this caller may list */
    size_t places;
    /* Or the keys of this descriptor, which was verified: not listed but asked for by handle, and
     * then without place. */
    const struct pl_descriptor_info *only;
    bool describe;        /* what is listed is described too */
    unsigned deadline_ms; /* for each answer; 0: 5000 */
};
/* *out is malloc'ed, by vault in the order of places, then by age; NULL for no keys. PL_OK when at
 * least one vault answered, RECOVER_FEW when none did; the report names each. A vault shows a
 * caller what policies let it see and is silent about the rest. One that lists more than 65536 keys
 * ends with LIST_LONG; those are given. */
[[nodiscard]] pl_err pl_keys_list(struct pl_app *app, const struct pl_list_order *order,
                                  struct pl_key_info **out, size_t *out_n,
                                  struct pl_report *report);

/* ---- One vault ------------------------------------------------------------------------------- */

struct pl_answer {
    int status; /* HTTP; problems come as errors, with *this filled too */
    char *body; /* JSON, ended by NUL; wiped by pl_answer_free */
    size_t n;
};
void pl_answer_free(struct pl_answer *a); /* NULL and zeros allowed */

struct pl_call_order {
    const struct pl_place *place;
    const struct pl_anchor *anchor;
    const char *method, *path; /* "GET", "/v1/status"; see docs/openapi.json */
    const void *body;          /* JSON; empty: none */
    size_t body_bytes;
    const char *idempotency_key; /* NULL: none */
    const char *if_match;        /* NULL: none; at most 15 bytes */
    unsigned deadline_ms;        /* 0: 5000 */
};
/* Connects, verifies, binds the session, asks once. `seen` (may be NULL) tells how far it came. */
[[nodiscard]] pl_err pl_vault_call(struct pl_app *app, const struct pl_call_order *order,
                                   struct pl_answer *out, struct pl_report_vault *seen);

/* What a vault's verified evidence says, for people: JSON, malloc'ed. Any profile: nothing is
 * accepted by this call, it shows who answers. */
[[nodiscard]] pl_err pl_vault_show(struct pl_app *app, const char *endpoint, char **out_json);
/* The same, also for a vault that waits for its witnesses. Of such a vault only the certificate's
 * evidence is verified, and it may run from an older copy of its directory. */
[[nodiscard]] pl_err pl_vault_inspect(struct pl_app *app, const char *endpoint, char **out_json);
/* The same as "evidence", and what it answers to GET /v1/status as "status"; what both say must
 * agree, else VAULT_ANSWER. The rest of the status is the vault's unsigned word. "post_quantum"
 * says whether this connection's key exchange was X25519MLKEM768. */
[[nodiscard]] pl_err pl_vault_health(struct pl_app *app, const char *endpoint, char **out_json);
/* pl_vault_show() and pl_vault_health() with a time limit in milliseconds; 0 means 5000. */
[[nodiscard]] pl_err pl_vault_show_within(struct pl_app *app, const char *endpoint,
                                          unsigned deadline_ms, char **out_json);
[[nodiscard]] pl_err pl_vault_health_within(struct pl_app *app, const char *endpoint,
                                            unsigned deadline_ms, char **out_json);

/* ---- Grants (the owner) ---------------------------------------------------------------------- */

struct pl_grant_spec {
    const char *name, *owner_name; /* what the owner calls it; the member of principals.owner */
    const void *policy;            /* template */
    size_t policy_bytes;
    const uint8_t *instance_id; /* 32 bytes, as in the anchor */
    const char *profile;        /* a profile of the template, or NULL and requester */
    const uint8_t *requester;   /* 32 bytes, SPKI hash of a channel key */
    uint32_t count;             /* keys that may be made at each vault */
    int64_t life_s;             /* 0: a day */
    const uint8_t (*vault_id)[PL_ID_BYTES];
    size_t vaults;
    const char *owner_key; /* file: PKCS#8, PEM, P-256; NULL: the app's owner */
    bool one_owner_key;    /* the same key at every vault: vaults can tell */
    /* The owner was told that `auto_migrate_to_next_attestation_profile` of the policy lets new
     * builds reach his keys without him. Else such a policy is POLICY_MIGRATES. */
    bool auto_migrate;
};
/* *out_json is malloc'ed. */
[[nodiscard]] pl_err pl_grant_make(char **out_json, struct pl_app *app,
                                   const struct pl_grant_spec *spec);
/* The vaults that a grant lists, every one certified by the owner's root key: what to ask a
 * registry for (`vault_id` of its order), so that nobody else is read of, however many are there.
 */
[[nodiscard]] pl_err pl_grant_vaults(struct pl_app *app, const void *grant, size_t bytes,
                                     uint8_t out[PL_VAULTS_MAX][PL_ID_BYTES], size_t *out_n);

/* ---- Start, step, finish --------------------------------------------------------------------- */

struct pollfd;
struct pl_work; /* one call under way; at most one per app */

[[nodiscard]] pl_err pl_split_start(struct pl_work **out, struct pl_app *app,
                                    const struct pl_split_order *order);
/* Fills fds for poll(2) and how long to wait at most. Returns how many of cap (PL_VAULTS_MAX) are
 * used. */
size_t pl_work_poll(struct pl_work *w, struct pollfd *fds, size_t cap, int *out_timeout_ms);
/* Does what can be done now; true when it is finished. Fetching own evidence blocks for as long as
 * the TEE takes, once for all vaults that wait; so does the fsync of a split's files. */
bool pl_work_step(struct pl_work *w);
/* Ends it, finished or not (an unfinished one is given up), and frees it. */
[[nodiscard]] pl_err pl_recover_finish(struct pl_work *w, struct pl_secret *out,
                                       struct pl_report *report);
[[nodiscard]] pl_err pl_split_finish(struct pl_work *w, struct pl_report *report);

#endif

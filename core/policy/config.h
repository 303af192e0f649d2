/* A vault's configuration: one document for all vaults of an operator, signed by its configuration
 * authority, adopted at birth as the first thing in the log. What a vault believes stands here and
 * nowhere else: roots of attestation, source of time, who may create keys, limits. Another one
 * takes its place only if it follows it (pl_config_follows).
 *
 *     {"pleiad_config":1, "serial":1, "name":"...", "replaces":ROOT,
 *      "authority":{"at_least":1,"keys":[SPKI...]},
 *      "create":{"allow":[{"kind":"key","spki_sha256":HEX}, {"kind":"anyone"}],
 *                "keys_per_owner":200000, "keys_of_anyone":10000},
 *      "time":"witnessed",
 *      "witnesses":{"f":1,"w":3,"list":[{"key":"name+id+key","url":"https://192.0.2.7:8445"},
 *                   {"key":"name+id+key","log":"name+id+key","url":"https://192.0.2.8:8443/witness"}]},
 *      "roots":[{"label":"dev","tee":"sgx","trust":"dev","cert":DER}],
 *      "limits":{"keys":1000000, "log_days":365, "archive_days":30, "reseal_days":90},
 *      "issuers":[{"issuer":URL, "audience":"...", "keys":[JWK]}], "issuer_keys":"rotating",
 *      "labels":["NAME=VALUE"], "post_quantum":true,
 *      "draining":["name+id+key"],
 *      "retired":["name+id+key"],
 *      "backups":[{"log":"name+id+key", "size":812, "root":HEX}],
 *      "survivors":[{"log":"name+id+key", "size":812, "root":HEX}]}
 *
 * witnesses (ledger/witness.h): w of those in the list must have cosigned the log before the vault
 * serves, and before it answers what gives, makes or changes something; f of them may lie, forget
 * or be rolled back. {"f":0,"list":[]}: there are none. Those with a `log` are vaults, the ones
 * that this document is for: each cosigns the logs of the others, and passes over itself when it
 * counts. time: `witnessed` is what a quorum of them says, and no clock of the vault's host counts;
 * `host` is that clock. roots, limits, issuers (policy/jwt.h) and labels may be absent: none beyond
 * what is built in. log_days: older parts of the log are put away; absent: never. reseal_days: at a
 * start, log and snapshots get new keys when theirs are as old. replaces: the root of the
 * configuration that it follows, absent in a first one. retired: logs of vaults that end under this
 * configuration, and serve nobody again; the others go on as their witnesses. draining: logs of
 * vaults that make no new keys. Policies ask for labels (condition `vault`). SPKI and DER in
 * base64url. It travels as
 * {"config":{...},"signatures":[{"spki":K,"signature":S}]}, S over "pleiad config 1\0" || canonical
 * config: by its own authority, and by that of the one that it replaces.
 * archive_days: the vault removes what it archived after so many more days; absent: never.
 * issuer_keys: with `rotating`, the authority may add and drop an issuer's keys without freezing
 * any key. With `pinned`, the default, that is a change of trust. So is switching between the two.
 * vault_witnesses: with `rotating`, the authority may change which vaults witness each other, and
 * their quorum, without freezing any key, as long as some witness remains. The default is `pinned`.
 * authority may be {"team":ID} instead (policy/team/roster.h). Such a document needs no signatures, and
 * the team's creators may create keys that the team owns. A team stays the authority for good.
 * backups: of retired vaults; keys may be restored from a copy of the directory whose log has this
 * head, or grew from it (vault/vault.h). Whoever was an owner then decides what becomes of a key,
 * so it should be the newest that there is.
 * survivors: only of a team; the vaults that went on from these checkpoints when their quorum of
 * witnesses was lost (vault/team/survivor.h). Changing it is a change of trust, so later configurations
 * repeat it.
 *
 * config_root = SHA-256("pleiad config root 1\0" || for each leaf in the order of names: u8 length
 * of the name, name, SHA-256(canonical value)). Leaves are the top-level members. Clients pin the
 * root. Whom a vault believes has digests of its own: when they change, the keys whose policies
 * hang on it are frozen until their owners unfreeze them (vault/vault.h).
 */
#ifndef PL_POLICY_CONFIG_H
#define PL_POLICY_CONFIG_H

#include "attest/attest.h"
#include "attest/identity.h"
#include "ledger/witness.h"
#include "policy/jwt.h"
#include "policy/policy.h"

enum {
    PL_CONFIG_BYTES = 128 * 1024, /* the signed document */
    PL_CONFIG_AUTHORITY_MAX = 16,
    PL_CONFIG_SIGNATURES = 2 * PL_CONFIG_AUTHORITY_MAX, /* of the old and the new authority */
    PL_CONFIG_ALLOW_MAX = 1024,
    PL_CONFIG_KEYS_MAX = 1000000,
    PL_CONFIG_LOG_DAYS = 36500,
    /* Keys of one owner, and keys that `anyone` alone let be made, where the document says nothing
     */
    PL_CONFIG_OWNER_KEYS = 200000,
    PL_CONFIG_ANYONE_KEYS = 10000,
    PL_CONFIG_LABELS = 16,
    PL_CONFIG_URL_MAX = 512,
};

enum pl_time_source { PL_TIME_NONE = 0, PL_TIME_HOST, PL_TIME_WITNESSED };
enum {
    PL_TIME_HOST_SKEW_S = 300, /* time: host is the host's clock plus or minus this */
    /* time: witnessed: what gives is decided as if it were so much later than witnesses said last,
     * and leaves only if it was not later. They are asked every minute at least. */
    PL_TIME_AHEAD_S = 120,
};

struct pl_config_witness {
    struct pl_note_key key, log; /* log.kind is PL_NOTE_NONE where it is no vault */
    struct pl_span at, path;     /* of its url: host[:port], and what "/add-checkpoint" is behind */
};

struct pl_config_backup {
    uint8_t log[PL_ED25519_PUB_BYTES]; /* its key; that of a backup is among the retired ones */
    struct pl_head head;
};

/* Who signs it, and the one that follows it. */
struct pl_config_authority {
    unsigned at_least, n;
    struct pl_pub key[PL_CONFIG_AUTHORITY_MAX];
    bool is_team; /* it has no keys then: the roster names the configuration's root */
    uint8_t team[32];
};

struct pl_config {
    uint32_t refs; /* counted; touched under the vault's mutex only */
    uint8_t root[32];
    uint8_t replaces[32];           /* a root; zeros: none */
    uint8_t belief[PL_BELIEFS][32]; /* digests: equal exactly when these parts say the same */
    uint64_t serial;
    struct pl_config_authority authority;
    uint8_t operator_id[32]; /* SHA-256 of that member, canonical: struct pl_vault_self */
    uint8_t unlock_id[32];   /* pl_unlock_operator() of it */
    char name[64];
    enum pl_time_source time;
    bool post_quantum; /* sessions and requests about keys need a hybrid key exchange */
    bool anyone;       /* may create */
    unsigned allowed;
    uint8_t allow[PL_CONFIG_ALLOW_MAX][32]; /* SPKI hashes, ascending */
    uint64_t keys_max, keys_per_owner, anyone_keys;
    uint64_t log_days;     /* 0: all of it is kept */
    uint64_t archive_days; /* 0: archived parts are never removed */
    uint64_t reseal_days;  /* 0: as its host says */
    struct pl_roots roots; /* the vendors' compiled in, then these */
    struct pl_issuers issuers;
    bool issuer_keys_rotate, vault_witnesses_rotate;
    struct pl_span label[PL_CONFIG_LABELS]; /* in text */
    unsigned labels;
    unsigned gone; /* logs of vaults that end under it, or did */
    struct pl_note_key retired[PL_WITNESSES_MAX];
    unsigned drained;
    uint8_t draining[PL_WITNESSES_MAX][PL_ED25519_PUB_BYTES];
    unsigned backups, survivors;
    struct pl_config_backup backup[PL_WITNESSES_MAX], survivor[PL_WITNESSES_MAX];
    struct pl_quorum quorum;    /* of the witnesses that one log has; n is 0 without any */
    unsigned witnesses, vaults; /* in the list; how many of them are vaults */
    struct pl_config_witness witness[PL_WITNESSES_MAX];
    struct pl_span text; /* the signed document */
    /* private: backing memory */
    void *text_owned, *cert[PL_ROOTS_MAX];
    unsigned certs;
};

/* Verifies and compiles. `signed_doc` is copied. out_pointer (PL_JSON_POINTER_MAX bytes, may be
 * NULL) names the offender. Errors: JSON_*, CONFIG_VALUE, CONFIG_BUILD (a leaf that this build does
 * not know how to keep), QUORUM, CONFIG_SIGNATURES (fewer than at_least of its own authority's keys
 * signed), ROOT_*, NO_MEMORY. One reference is the caller's. */
PL_CHECKED pl_err pl_config_load(struct pl_config **out, struct pl_crypto *c,
                                 struct pl_span signed_doc, char *out_pointer);
/* Did the authority of `by` sign `cfg` too? CONFIG_AUTHORITY: fewer than at_least of its keys. */
PL_CHECKED pl_err pl_config_signed(struct pl_crypto *c, const struct pl_config *by,
                                   const struct pl_config *cfg);
/* May `next` take the place of `now`? CONFIG_OTHER: it replaces another one; CONFIG_SERIAL: its
 * serial is no higher; as pl_config_signed by `now`. If a team is the authority, the caller must
 * also find next->root in its roster. */
PL_CHECKED pl_err pl_config_follows(struct pl_crypto *c, const struct pl_config *now,
                                    const struct pl_config *next);
/* Whether peers and custodians can open this vault (policy/backup/unlock.h). `cfg` may be NULL. */
bool pl_config_unlocks(const struct pl_config *cfg, const struct pl_vault_self *self);
void pl_config_get(struct pl_config *cfg);
void pl_config_put(struct pl_config *cfg); /* NULL allowed */
/* The key of the log with this origin, of a vault in the list or a retired one; NULL: none. */
const struct pl_note_key *pl_config_log(const struct pl_config *cfg, struct pl_span origin);
/* The vault in the list whose log has this origin; NULL: none. */
const struct pl_config_witness *pl_config_vault(const struct pl_config *cfg, struct pl_span origin);
/* Does the vault whose log has this key end under it? */
bool pl_config_retires(const struct pl_config *cfg, const uint8_t log[static PL_ED25519_PUB_BYTES]);
/* The backup that it names of the log with this key; NULL: none. */
const struct pl_config_backup *pl_config_backup(const struct pl_config *cfg,
                                                const uint8_t log[static PL_ED25519_PUB_BYTES]);
/* The checkpoint with which it lists the log with this key as a survivor; NULL: none. */
const struct pl_head *pl_config_survivor(const struct pl_config *cfg,
                                         const uint8_t log[static PL_ED25519_PUB_BYTES]);
/* Whether any change of its witnesses is a change of trust. */
bool pl_config_pins_witnesses(const struct pl_config *cfg);
/* Is it in create.allow by its hash? `anyone` is not asked. */
bool pl_config_lists(const struct pl_config *cfg, const uint8_t spki_sha256[static 32]);

/* The operator's side: signs the canonical form of `config` with `keys` and appends the document.
 */
PL_CHECKED pl_err pl_config_sign(struct pl_crypto *c, struct pl_wr *out, struct pl_span config,
                                 const struct pl_priv *keys, size_t n);
/* The same document with one signature more. */
PL_CHECKED pl_err pl_config_sign_too(struct pl_crypto *c, struct pl_wr *out,
                                     struct pl_span signed_doc, const struct pl_priv *key);
/* The root of a canonical configuration document, for whoever pins it. */
PL_CHECKED pl_err pl_config_root(struct pl_crypto *c, uint8_t out[static 32],
                                 struct pl_span config);

#endif

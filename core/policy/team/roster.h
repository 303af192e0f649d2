/* A team's roster: its members, groups, vaults and accepted builds, signed by its administrators.
 *
 * A roster travels as the message signed_roster of api.def. Each proof signs the canonical roster
 * as a statement is signed (attest/carrier.h), with a key or with a passkey. A roster's digest is
 * the SHA-256 of that canonical text, and a team's id is the digest of its first roster.
 *
 * A roster follows another if it has a higher serial, both their quorums signed it, and either
 * `previous` names the other or, when serials were skipped, both have the same `basis`. The basis
 * is the last roster that changed the administrators or custodians. A verifier therefore needs only
 * those and the newest roster, however many changes of members and vaults there were: that is a
 * chain.
 *
 * Rosters are immutable. References are counted without a lock, so a vault takes them under its
 * mutex. */
#ifndef PL_POLICY_TEAM_ROSTER_H
#define PL_POLICY_TEAM_ROSTER_H

#include "api/api.h"
#include "policy/policy.h"

#define PL_ROSTER_TYP "pleiad-roster-1"
/* The groups that every roster has. `creators` includes the administrators. */
#define PL_GROUP_ADMINS   "admins"
#define PL_GROUP_CREATORS "creators"
/* The members of this group may change each other's records. */
#define PL_GROUP_AGENTS "pleiad.agents"
/* In a team with an annex, the users in this group have the role of a maintainer. Released programs
 * see only a user and a group. */
#define PL_GROUP_MAINTAINERS "pleiad.maintainers"
/* A roster has this empty group from the loss of most vaults until the restore is confirmed. Unlike
 * a member of the annex, it is accepted by survivors of every release. */
#define PL_GROUP_AWAITING  "pleiad.awaiting-restore"
#define PL_ROLE_MAINTAINER "maintainer"

enum {
    PL_ROSTER_BYTES = 160 * 1024, /* with its proofs and its annex */
    PL_ROSTER_MEMBERS = 256,
    PL_ROSTER_ADMINS = 16,
    PL_ROSTER_BUILDS = 8,
    PL_ROSTER_LIST = 64, /* of groups, of passkeys, and of policies including the annex */
    PL_ROSTER_POLICIES = PL_LIMIT_APPROVED_POLICIES + 1, /* with the annex and its supplement */
    PL_CHAIN_ROSTERS = 4096,
};

struct pl_roster_member {
    const char *name;
    enum pl_api_role role;
    uint32_t admin_bit; /* 0 unless an administrator */
    bool maintains;
};

/* What a roster says about holds; see policy/holds/hold.h. */
struct pl_manifest {
    bool exists;
    uint64_t floor;
    struct pl_span kept, lifted; /* ids, in ascending order */
};

/* The builds of all applications; see policy/team/builds.h. */
struct pl_build_lists {
    struct pl_listed_build *at;
    size_t n;
    bool malformed;
};

/* An annex and its supplements, in the order in which they are obtained; see policy/team/annex.h.
 */
enum pl_annex_part { PL_PART_ANNEX, PL_PART_POLICIES, PL_PART_LOGINS, PL_ANNEX_PARTS };

struct pl_supplement {
    bool is_named;
    uint8_t sha256[32];
    struct pl_span text; /* empty while it is not known */
    void *memory;
};

struct pl_approved_policies {
    const struct pl_api_team_policy *v;
    size_t n;
};

struct pl_roster {
    uint32_t refs;
    struct pl_api_roster m;
    struct pl_span text, statement; /* canonical: with its proofs, and without */
    struct pl_spans envelopes;      /* the text of each proof */
    uint8_t sha256[32], team[32];
    uint8_t basis[32];               /* of the rosters that follow it */
    struct pl_roster_member *member; /* one for each of m.members */
    /* Read this instead of m.policies, which is only its beginning. One entry may be the annex's.
     * It is complete unless pl_roster_lacks_policies(), which a vault's roster never does. */
    struct pl_approved_policies approved;
    /* See policy/team/annex.h. `annex` is empty if the roster names none, or if its text is not
     * known. `whole` is `text` with that annex, as vaults exchange and store it. */
    struct pl_span annex, whole;
    const uint8_t *annex_sha256; /* NULL: it names none */
    /* From the annex, and zero while its text is not known. */
    struct pl_manifest manifest;
    struct pl_build_lists listed;
    bool strict, threshold_p256, numbered_holds, safe_defaults;
    struct pl_span customers; /* see policy/customer.h; empty: none */

    /* Private. */
    struct pl_roster_credential *credential;
    size_t credentials;
    struct pl_roster_proof *proof;
    size_t proofs;
    struct pl_profile *build;
    struct pl_supplement supplement[PL_ANNEX_PARTS]; /* the annex's own place is unused */
    void *scratch, *copy, *annexed, *manifest_ids, *further;
};

/* Reads a signed_roster and verifies each of its proofs, however few there are. `why` may be NULL.
 * Errors: JSON_*, ROSTER_FORM, ROSTER_FORGED, ROSTER_ANNEX, NO_MEMORY. The caller has a reference.
 */
PL_CHECKED pl_err pl_roster_load(struct pl_roster **out, struct pl_crypto *c, struct pl_span text,
                                 struct pl_refusal *why);
void pl_roster_put(struct pl_roster *r); /* NULL allowed */
void pl_roster_cleanup(struct pl_roster **r);

/* The administrators of `of` who signed `r`, as a set of their admin_bit. */
uint32_t pl_roster_signers(const struct pl_roster *r, const struct pl_roster *of);
/* The member of `of` who made proof i of `r`, or NULL. */
const struct pl_roster_member *pl_roster_signer(const struct pl_roster *r, size_t i,
                                                const struct pl_roster *of);
bool pl_roster_is_quorum(const struct pl_roster *of, uint32_t admins);
/* How proof i was made, and the SPKI hash of its key. */
enum pl_proof_form pl_roster_proof(uint8_t out_spki_sha256[static 32], const struct pl_roster *r,
                                   size_t i);
bool pl_roster_same_custodians(const struct pl_roster *a, const struct pl_roster *b);
/* Custodians count too. */
bool pl_roster_same_admins(const struct pl_roster *a, const struct pl_roster *b);
/* Whether `next` may replace `now`, apart from its signatures: ROSTER_TEAM, ROSTER_STALE,
 * ROSTER_FORK, ROSTER_GAP, ROSTER_FORM. */
PL_CHECKED pl_err pl_roster_descends(const struct pl_roster *now, const struct pl_roster *next);
/* The same with the signatures: ROSTER_QUORUM. With `now` NULL it must be a first roster, which its
 * digest authenticates; otherwise ROSTER_GAP. */
PL_CHECKED pl_err pl_roster_follows(const struct pl_roster *now, const struct pl_roster *next);

/* ---- Lookups; each returns NULL or false for a roster that is NULL --------------------------- */

/* Whether the roster names an annex (policy/team/annex.h). All that follow it then do. */
static inline bool pl_roster_has_annex(const struct pl_roster *r) { return r && r->annex_sha256; }
/* Whether the quorum has reserved early destruction, and the revival of versions, for itself. */
static inline bool pl_roster_is_strict(const struct pl_roster *r) { return r && r->strict; }
/* Whether the vaults keep numbered holds (policy/holds/numbered.h). */
static inline bool pl_roster_numbers_holds(const struct pl_roster *r)
{
    return r && r->numbered_holds;
}
static inline bool pl_roster_takes_holds(const struct pl_roster *r)
{
    return r && r->manifest.exists;
}
const struct pl_roster_member *pl_roster_named(const struct pl_roster *r, struct pl_span name);
/* The member whose key, and not passkey, has this SPKI hash. */
const struct pl_roster_member *pl_roster_by_key(const struct pl_roster *r,
                                                const uint8_t spki_sha256[static 32]);
/* The member who has a key or a passkey with this SPKI hash. It proves nothing. */
const struct pl_roster_member *pl_roster_by_credential(const struct pl_roster *r,
                                                       const uint8_t spki_sha256[static 32]);
/* The SPKI hashes of a member's key and passkeys, at most `max`; returns how many. They borrow. */
size_t pl_roster_credentials(struct pl_span *out, size_t max, const struct pl_roster *r,
                             const struct pl_roster_member *who);
/* The member whose key or passkey made this proof. */
const struct pl_roster_member *pl_roster_by_signer(const struct pl_roster *r,
                                                   const struct pl_signer *s);
bool pl_roster_has_passkey(const struct pl_roster *r, const struct pl_api_team_passkey *passkey);
/* Whether this is the name of a group that every roster has. */
bool pl_roster_is_built_in(struct pl_span group);
bool pl_roster_has_group(const struct pl_roster *r, struct pl_span group);
bool pl_roster_in_group(const struct pl_roster *r, const struct pl_roster_member *who,
                        struct pl_span group);
static inline bool pl_member_creates(const struct pl_roster_member *who)
{
    return who && who->role != PL_API_ROLE_USER;
}
static inline bool pl_member_maintains(const struct pl_roster_member *who)
{
    return who && who->maintains;
}
const struct pl_api_team_vault *pl_roster_vault(const struct pl_roster *r,
                                                const uint8_t vault_id[static 32]);
static inline bool pl_roster_awaits_restore(const struct pl_roster *r)
{
    return pl_roster_has_group(r, PL_LIT(PL_GROUP_AWAITING));
}
/* Whether the quorum has declared the vault lost. */
bool pl_roster_has_lost(const struct pl_roster *r, const uint8_t vault_id[static 32]);
bool pl_roster_succeeds(const struct pl_roster *r, const uint8_t from[static 32],
                        const uint8_t to[static 32]);
/* PL_OK if these are the claims of a listed vault that runs an accepted build. Otherwise
 * TRANSFER_PROFILE, or an error of class AGAIN when the time does not decide. */
PL_CHECKED pl_err pl_roster_accepts_vault(const struct pl_roster *r, const struct pl_claims *claims,
                                          struct pl_interval now);
/* The `operator` of a vault that this team configures: see struct pl_vault_self. */
PL_CHECKED pl_err pl_team_operator(struct pl_crypto *c, uint8_t out[static 32],
                                   const uint8_t team[static 32]);

/* ---- Policies -------------------------------------------------------------------------------- */

/* Whether a roster can affect what the policy allows. */
bool pl_policy_names_team(const struct pl_policy *p);
/* The bit of the owner that is this team's quorum; 0: there is none. */
uint64_t pl_policy_team_owner(const struct pl_policy *p, const uint8_t team[static 32]);
/* Whether the policy names nothing but this team, and only its quorum could widen it. A key with
 * such a policy gives its creator no lasting power, so one member may create it. */
bool pl_policy_is_teams_alone(const struct pl_policy *p, const uint8_t team[static 32]);
/* The name that a MEMBER or TEAM_GROUP has in the roster. */
struct pl_span pl_principal_team_name(const struct pl_policy *p, const struct pl_principal *pr);

/* ---- Chains ---------------------------------------------------------------------------------- */

/* The first roster, each that changed the administrators, and the newest. Zeroed: empty. */
struct pl_chain {
    struct pl_roster **roster;
    size_t n, capacity;
};
struct pl_roster *pl_chain_head(const struct pl_chain *chain); /* NULL if it is empty */
PL_CHECKED pl_err pl_chain_reserve(struct pl_chain *chain);    /* NO_MEMORY, LIST_LONG */
/* Adds a reference to a roster that follows the head, after pl_chain_reserve(). */
void pl_chain_append(struct pl_chain *chain, struct pl_roster *r);
/* Whether the roster is the head, or follows it (*out_new). The errors of pl_roster_follows(). */
PL_CHECKED pl_err pl_chain_check(bool *out_new, const struct pl_chain *chain,
                                 const struct pl_roster *r);
/* All three. */
PL_CHECKED pl_err pl_chain_extend(struct pl_chain *chain, struct pl_roster *r);
/* Free *out in any case. */
PL_CHECKED pl_err pl_chain_copy(struct pl_chain *out, const struct pl_chain *chain);
/* Appends a roster_chain with the rosters from this index on: one, and more while they fit. */
PL_CHECKED pl_err pl_chain_write(struct pl_wr *out, const struct pl_chain *chain, size_t from,
                                 size_t bytes);
/* A roster's entity tag, which is its digest in hex and in quotes. */
enum { PL_ROSTER_TAG_SIZE = 67 };
void pl_roster_tag(char out[static PL_ROSTER_TAG_SIZE], const struct pl_roster *r);
/* Appends a vault's answer to a client that has the roster with this serial: the rosters from that
 * one on, or the newest alone. If `known` is the tag of the newest, it is PL_ROSTER_UNCHANGED.
 * ROSTER_NONE. */
#define PL_ROSTER_UNCHANGED "{\"rosters\":[]}"
PL_CHECKED pl_err pl_chain_answer(struct pl_wr *out, const struct pl_chain *chain, uint64_t serial,
                                  struct pl_span known, size_t bytes);
bool pl_chain_has_basis(const struct pl_chain *chain, const uint8_t basis[static 32]);
/* The index of the first roster with at least this serial; chain->n if there is none. */
size_t pl_chain_from(const struct pl_chain *chain, uint64_t serial);
void pl_chain_free(struct pl_chain *chain);

#endif

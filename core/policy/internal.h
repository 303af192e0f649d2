/* The compiled policy, and what the loader's files share. Not for other folders. */
#ifndef PL_POLICY_INTERNAL_H
#define PL_POLICY_INTERNAL_H

#include "policy/customer.h"
#include "policy/data_owner.h"

/* ---- Compiled ------------------------------------------------------------------------------- */

enum pl_cond {
    PL_COND_NONE = 0,
#define PL_COND(name, ...) PL_COND_##name,
#include "policy/cond.def"
#undef PL_COND
    PL_COND_COUNT
};

/* Where a text lies in the canonical document. */
struct word {
    uint32_t at, n;
};

/* Enough distinct approvals. at_least 0, which no document can say: none are asked for. */
struct quorum {
    uint64_t of;
    uint32_t fresh_s;
    uint8_t at_least, per_issuer;
    bool self, crowded; /* crowded: at one issuer are more than count */
};

/* Conditions in the order of the document; the parts of all, any and not lie between a node and
 * its `end`. */
struct node {
    uint8_t kind; /* pl_cond */
    uint8_t days; /* TIME: bit 0 is Monday */
    uint16_t end; /* index behind the last part */
    uint32_t arg; /* ATTESTED: the profile; ROLE, STEP_UP, VAULT: its bit in facts */
    union {
        struct {
            int64_t from_s, until_s; /* TIME: [from, until); INT64_MIN, INT64_MAX: not given */
            int32_t open_s, close_s; /* TIME: of the day, [open, close) */
        };
        struct quorum approvals; /* APPROVALS */
        struct {
            uint64_t
                of; /* ROLE: principals, unless there are words; STEP_UP: whose confirmations */
            uint32_t fresh_s; /* STEP_UP */
            /* ROLE: issuer, then roles. STEP_UP: amr. VAULT: vendor, label; one may be empty. */
            struct pl_words words;
        };
    };
};

struct rule {
    char id[PL_POLICY_NAME + 1];
    bool deny;          /* applies to everybody */
    uint64_t ops, to;   /* sets of operations and principals */
    uint16_t when, end; /* its nodes; when == end: no condition */
};

struct profile {
    char name[PL_POLICY_NAME + 1];
    uint8_t sha256[32];
    uint32_t packed_at; /* where it lies among the packed ones */
    bool of_team;       /* it stands for a roster's vaults and builds; the team's id is packed */
    bool refers;        /* it stands for the builds of the application of its name; see builds.h */
};

struct guard {
    enum pl_guard as; /* the entry that it is; NONE: not listed */
    bool strictest;   /* with every demand for as many approvals as pl_policy.strictest */
    uint64_t by;
    struct quorum approvals;
};

struct pl_policy {
    uint8_t sha256[32];
    struct pl_lifecycle life;
    unsigned owner_quorum;
    bool has_mutability, names_team, has_data_owner, has_customer;
    bool follows_lists; /* it has references, and they are valid */
    struct guard guard[PL_GUARD_COUNT];
    uint64_t group[PL_GROUP_COUNT];
    uint64_t staging;  /* who may stage */
    uint8_t strictest; /* the highest at_least in the document; 0: none */
    uint16_t principals, profiles, vault_profiles, rules, nodes, quotas, words;
    uint8_t roles, steps, vaults; /* conditions that have a bit in facts */
    uint32_t text_n, packed_n;
    uint32_t salt_at; /* in the text; nothing but the text and its digest depends on the salt */
    struct pl_principal *principal;
    struct profile *profile, *vault_profile;
    struct rule *rule;
    struct node *node;
    struct pl_quota *quota;
    struct word *word;
    struct pl_data_owner *data_owner;
    struct pl_customer *customer;
    /* packed: profiles, by pl_profile_pack; of passkeys SHA-256(rp_id), u16 length, credential id
     */
    uint8_t *text, *packed;
};

/* Asserted, both. */
struct pl_span pl_word(const struct pl_policy *p, unsigned i);
const struct node *pl_node(const struct pl_policy *p, unsigned i);

#define PL_REFERENCE_TEE "custom-app"
/* builds.c: whether one team is the only owner, and its quorum needs nobody else to add a profile.
 */
bool pl_quorum_alone_promotes(const struct pl_policy *p);

enum pl_tri pl_both(enum pl_tri a, enum pl_tri b); /* Kleene's and */

_Static_assert((int)PL_GUARD_OWNER == (int)PL_GROUP_OWNER &&
                   (int)PL_GUARD_PLATFORMS == (int)PL_GROUP_PLATFORMS,
               "the first guards are those of the groups, in their order");

/* Parts of the policy's sentences. */
void pl_render_who(struct pl_wr *w, const struct pl_policy *p, uint64_t who);
void pl_render_condition(struct pl_wr *w, const struct pl_policy *p, unsigned i, bool unmet);
/* Of who may do it, those in `view` are named. */
void pl_render_guard(struct pl_wr *w, const struct pl_policy *p, enum pl_guard g, uint64_t view);
void pl_render_quota(struct pl_wr *w, const struct pl_policy *p, unsigned i);
void pl_render_release(struct pl_wr *w, const struct pl_policy *p);
/* team.c: what a profile stands for that a roster fills in. */
void pl_render_roster_profile(struct pl_wr *w, const struct pl_policy *p, const struct profile *one);

/* What the policy says of the principal, profile, rule or quota that a pointer ends with, or of the
 * whole field of this guard: a space and a sentence for each; nothing of what is not there. The
 * principals of whom it spoke. */
uint64_t pl_policy_say_part(struct pl_wr *out, const struct pl_policy *p, enum pl_guard of,
                            struct pl_span part);
/* Every sentence that counts one of them: what they may do, approve and change. A star may mean
 * them. */
void pl_policy_say_of(struct pl_wr *out, const struct pl_policy *p, uint64_t who);

/* guard.def */
struct guard_row {
    const char *word;
    enum { FIELD = 1, ACT, NARROW, DERIVED, MOVE } kind;
    enum { NOBODY = 0, OWNERS, STRICTEST, BUILDS } absent;
};
extern const struct guard_row pl_guards[PL_GUARD_COUNT];

/* Who may change this field or do this act, listed or not; by 0: nobody. */
struct guard pl_guard_of(const struct pl_policy *p, enum pl_guard g);
/* The approvals that a guard asks for: its own, or those that stand for it. Of all in the document,
 * PL_GUARD_COUNT entries of `mutability` and then the conditions, the i-th, if it is one of them;
 * else NULL. */
unsigned pl_demands(const struct pl_policy *p);
const struct quorum *pl_demand(const struct pl_policy *p, const struct guard *g, unsigned i);
bool pl_same_quorum(const struct quorum *a, const struct quorum *b);
/* Owners, and whom a guard asks or has ask, but for that of `narrow`. Who could take one of these
 * away could make himself needed. */
uint64_t pl_guards_need(const struct pl_policy *p);
/* These, and release keys: who may read the policy whatever its rules say. */
uint64_t pl_policy_readers(const struct pl_policy *p);

/* ---- team.c --------------------------------------------------------------------------------- */

/* Adds the principals that the caller is by the roster. */
void pl_match_team(struct pl_facts *out, const struct pl_policy *p, const struct pl_caller *who);

/* ---- keep.c --------------------------------------------------------------------------------- */

bool pl_policy_grants_keep(const struct pl_policy *p); /* by an allow rule */
/* The limit that a child kept by this caller would evade, such as "its quotas"; NULL: none. */
const char *pl_keep_evades(const struct pl_policy *p, const struct pl_facts *f);
/* Whether the right to derive includes `keep`. */
enum pl_tri pl_keep_implied(const struct pl_policy *p, const struct pl_facts *f);
/* The first rule for `keep` lifts quotas and the limit on replicas, so it needs their guards. */
uint32_t pl_keep_guards(const struct pl_policy *was, const struct pl_policy *is);

/* ---- unlock.c ------------------------------------------------------------------------------- */

/* To add `lifecycle.unlock` admits new builds, so it needs the guard of `vault_profiles`. */
uint32_t pl_unlock_guards(const struct pl_policy *was, const struct pl_policy *is);

/* ---- Loading -------------------------------------------------------------------------------- */

enum pl_field {
#define PL_FIELD(name, word, required, load) FIELD_##name,
#include "policy/field.def"
#undef PL_FIELD
    FIELD_COUNT
};

/* One load. Loaders read a value from j; what they find wrong they say with pl_load_refuse, which
 * makes every further read of j fail, so they go on without asking. */
struct load {
    struct pl_crypto *c;
    struct pl_refusal *why;
    struct pl_policy p;  /* points into the arrays below */
    struct pl_span text; /* canonical */
    struct pl_wr packed;
    struct pl_principal principal[PL_POLICY_PRINCIPALS];
    struct profile profile[PL_POLICY_PROFILES], vault_profile[PL_POLICY_VAULT_PROFILES];
    struct rule rule[PL_POLICY_RULES];
    struct node node[PL_POLICY_NODES];
    struct pl_quota quota[PL_POLICY_QUOTAS];
    struct word word[PL_POLICY_WORDS];
    struct pl_data_owner data_owner;
    struct pl_customer customer;
    bool same_config; /* a vault profile has "config_root": "same" */
    /* Sets of principals: for each, himself and all of his OIDC issuer; those of kind ROLES. */
    uint64_t same_issuer[PL_POLICY_PRINCIPALS], by_role;
    bool present[FIELD_COUNT];
    struct pl_json at[FIELD_COUNT]; /* bookmarks at the values */
};

bool pl_load_ok(const struct pl_json *j);
/* Always false. The first refusal stays. */
bool pl_load_refuse(struct pl_refusal *why, struct pl_json *j, pl_err e, const char *text, ...)
    __attribute__((format(printf, 4, 5)));
/* A refusal that belongs to no value being read. */
pl_err pl_load_refuse_at(struct pl_refusal *why, pl_err e, const char *pointer, const char *text,
                         ...) __attribute__((format(printf, 4, 5)));
/* The same with only the sentence of the error's code. */
pl_err pl_load_fail_at(struct pl_refusal *why, pl_err e, const char *pointer);
/* The error of j, with its pointer and at least the code's sentence in why. */
pl_err pl_load_error(struct pl_refusal *why, const struct pl_json *j);
/* Text of a value or key, safe to print: at most 40 bytes of it. */
struct pl_shown {
    char text[48];
};
struct pl_shown pl_shown(struct pl_span s);
void pl_load_name(struct pl_refusal *why, struct pl_json *j, struct pl_span s,
                  char out[static PL_POLICY_NAME + 1]);
/* Refuses a member of this name; has: what there is instead. */
void pl_load_unknown(struct pl_refusal *why, struct pl_json *j, struct pl_span key,
                     const char *has);
/* Is there more of s behind this beginning? */
bool pl_load_begins(struct pl_span s, const char *with);
/* "5m", "1h", "30d": a whole number of seconds, minutes, hours, days. */
void pl_load_duration(struct pl_refusal *why, struct pl_json *j, uint32_t *out_s);
void pl_load_sha256(struct load *l, struct pl_json *j, uint8_t out[static 32], struct pl_span of);
/* A text of 1 to max bytes, appended to `words` (whose last it follows). */
struct pl_span pl_load_word(struct load *l, struct pl_json *j, size_t max, struct pl_words *words);
/* The same for an array of 1 to `most` of them. */
void pl_load_words(struct load *l, struct pl_json *j, unsigned most, struct pl_words *words);
enum pl_group pl_load_group_of(struct pl_span word); /* NONE when there is none */
bool pl_load_group_rules(enum pl_group g);           /* may stand in rules and guards */
/* What an array named so far. Its reader refuses a name that it does not know, and none knows so
 * many. */
struct names {
    size_t n;
    struct pl_span at[2 * PL_POLICY_PRINCIPALS];
};
#define NO_NAMES ((struct names){.n = 0})
/* The next text of an array that has none twice. False: no more. */
bool pl_load_next(struct load *l, struct pl_json *j, struct names *list, struct pl_span *out);
/* An array of references: "GROUP/NAME", a star instead of the name, or a star alone. Is there one
 * such? Principals of `platforms` are refused unless `staging`. *out was 0. */
bool pl_load_refs(struct load *l, struct pl_json *j, bool staging, uint64_t *out);
void pl_load_principals(struct load *l, struct pl_json *j);
/* {"of", "at_least", "fresh_for"} and what may be beside: of rules and of mutability. */
void pl_load_approvals(struct load *l, struct pl_json *j, struct quorum *out);
/* How many approvals can count at most. */
unsigned pl_load_capacity(const struct load *l, const struct quorum *q);
/* Those without whose approval too few can count. */
uint64_t pl_load_needed(const struct load *l, const struct quorum *q);
/* Where a condition stands. */
struct place {
    bool plain;       /* not in a deny, not under not: what a caller can withhold may stand here */
    unsigned nesting; /* of all, any, not */
    unsigned lists;   /* of all, any */
};
void pl_load_condition(struct load *l, struct pl_json *j, struct place at);
void pl_load_quotas(struct load *l, struct pl_json *j);
void pl_load_staging(struct load *l, struct pl_json *j);
void pl_load_profile(struct pl_refusal *why, struct pl_json *j, struct pl_profile *out);
/* Likewise, but `config_root` may also be "same". Returns whether it is. */
bool pl_load_vault_profile(struct pl_refusal *why, struct pl_json *j, struct pl_profile *out);
void pl_load_rules(struct load *l, struct pl_json *j);
void pl_load_lifecycle(struct load *l, struct pl_json *j);
void pl_load_mutability(struct load *l, struct pl_json *j);
/* What only the whole can show: weak guards, keys nobody could use. */
PL_CHECKED pl_err pl_load_whole(struct load *l);
void pl_load_data_owner(struct load *l, struct pl_json *j);
PL_CHECKED pl_err pl_check_data_owner(struct load *l); /* once all fields are loaded */
/* The sentences about `data_owner`, each after a full stop; nothing without that field. */
void pl_say_data_owner(struct pl_wr *w, const struct pl_policy *p);

void pl_load_customer(struct load *l, struct pl_json *j);
/* The sentences about `data_owner` or `customer`, in the same form. */
void pl_say_outside_owner(struct pl_wr *w, const struct pl_policy *p);
/* facts.c: whether a principal or a condition depends on a token's issuer. */
bool pl_policy_names_issuers(const struct pl_policy *p);

/* unlock.c: what `lifecycle.unlock` adds to the sentence about a key's life; "" without it. */
struct pl_clause {
    char text[160];
};
struct pl_clause pl_unlock_clause(const struct pl_lifecycle *life);

#endif

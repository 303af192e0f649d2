/* Principals of a policy's document: who is known by which name, and how he proves it. */
#include "policy/internal.h"
#include "policy/say.h"
#include "policy/webauthn.h"

#include <string.h>

enum { CREDENTIAL_MAX = 1023, COSE_MAX = 1024 };

static const struct {
    const char *word;
    bool rules;
} groups[PL_GROUP_COUNT] = {
#define PL_GROUP(name, word_, rules_) [PL_GROUP_##name] = {word_, rules_},
#include "policy/group.def"
#undef PL_GROUP
};

enum pl_group pl_load_group_of(struct pl_span word)
{
    for (unsigned g = 1; g < PL_GROUP_COUNT; g++) {
        if (pl_span_is(word, groups[g].word))
            return (enum pl_group)g;
    }
    return PL_GROUP_NONE;
}

bool pl_load_group_rules(enum pl_group g) { return groups[g].rules; }

/* ---- Members -------------------------------------------------------------------------------- */

static struct pl_span word_at(const struct load *l, unsigned i)
{
    return pl_span_sub(l->text, l->word[i].at, l->word[i].n);
}

static bool same_words(const struct load *l, const struct pl_words *a, const struct pl_words *b)
{
    bool same = a->n == b->n;
    for (unsigned i = 0; same && i < a->n; i++)
        same = pl_span_eq(word_at(l, a->at + i), word_at(l, b->at + i));
    return same;
}

static bool is_key(const struct pl_principal *pr)
{
    return pr->kind == PL_KIND_KEY || pr->kind == PL_KIND_PASSKEY;
}

/* SHA-256(rp_id), length and credential id; empty when it is no passkey, or there is no memory. */
static struct pl_span packed_credential(const struct load *l, const struct pl_principal *pr)
{
    if (pr->kind != PL_KIND_PASSKEY || l->packed.bad)
        return (struct pl_span){.n = 0};
    const uint8_t *at = l->packed.p + pr->packed_at;
    return pl_span(at, 34 + ((size_t)at[32] << 8 | at[33]));
}

/* Would one proof make somebody both, or does one credential stand for two keys? */
static bool same_credential(const struct load *l, const struct pl_principal *a,
                            const struct pl_principal *b)
{
    struct pl_span credential = packed_credential(l, a);
    if (credential.n != 0 && pl_span_eq(credential, packed_credential(l, b)))
        return true;
    return memcmp(a->spki_sha256, b->spki_sha256, sizeof(a->spki_sha256)) == 0 &&
           (is_key(a) ? is_key(b)
                      : a->kind == b->kind && a->kind != PL_KIND_TEE &&
                            same_words(l, &a->words, &b->words));
}

static void check_unique(struct load *l, struct pl_json *j, const struct pl_principal *pr)
{
    for (const struct pl_principal *other = l->principal; pl_load_ok(j) && other < pr; other++) {
        if (same_credential(l, other, pr))
            pl_load_refuse(
                l->why, j, PL_FAIL(POLICY_TWICE),
                "the key of `%s/%s` is repeated here: a key may belong to only one principal",
                groups[other->group].word, other->name);
    }
}

static void load_spki(struct load *l, struct pl_json *j, struct pl_principal *pr)
{
    (void)l;
    pl_json_hex_exact(j, pr->spki_sha256, sizeof(pr->spki_sha256));
}

static void load_san(struct load *l, struct pl_json *j, struct pl_principal *pr)
{
    struct pl_span san = pl_load_word(l, j, 255, &pr->words);
    if (!pl_load_begins(san, "dns:") && !pl_load_begins(san, "uri:") &&
        !pl_load_begins(san, "email:"))
        pl_load_refuse(
            l->why, j, PL_FAIL(POLICY_VALUE),
            "`%s` is not a valid certificate name: write dns:NAME, uri:URI or email:ADDRESS",
            pl_shown(san).text);
}

/* Read before rp_id: the place in `packed` is made here, for both. */
static void load_credential(struct load *l, struct pl_json *j, struct pl_principal *pr)
{
    static const uint8_t rp_id_later[32];
    uint8_t id[CREDENTIAL_MAX];
    size_t n;
    pl_json_b64u(j, id, sizeof(id), &n);
    if (n == 0)
        pl_load_refuse(l->why, j, PL_FAIL(POLICY_VALUE), "credential_id must not be empty");
    pr->packed_at = (uint32_t)l->packed.n;
    pl_wr_bytes(&l->packed, PL_ARR(rp_id_later));
    pl_wr_be16(&l->packed, (uint16_t)n);
    pl_wr_bytes(&l->packed, pl_span(id, n));
}

static void load_origins(struct load *l, struct pl_json *j, struct pl_principal *pr)
{
    pl_load_words(l, j, 8, &pr->words);
}

static void load_public_key(struct load *l, struct pl_json *j, struct pl_principal *pr)
{
    uint8_t cose[COSE_MAX];
    size_t n;
    pl_json_b64u(j, cose, sizeof(cose), &n);
    if (pl_cose_spki(l->c, pr->spki_sha256, pl_span(cose, n)) != PL_OK)
        pl_load_refuse(l->why, j, PL_FAIL(POLICY_VALUE),
                       "public_key must be a COSE key in base64url: ES256, EdDSA, or RS256 of 2048 "
                       "to 4096 bits");
}

static void load_rp_id(struct load *l, struct pl_json *j, struct pl_principal *pr)
{
    struct pl_span rp_id = pl_load_word(l, j, 253, &pr->words);
    uint8_t digest[32];
    pl_load_sha256(l, j, digest, rp_id);
    if (l->packed.n >= pr->packed_at + sizeof(digest)) /* else no memory, or no credential_id */
        memcpy(l->packed.p + pr->packed_at, digest, sizeof(digest));
}

static void load_strict(struct load *l, struct pl_json *j, struct pl_principal *pr)
{
    (void)l;
    pl_json_bool(j, &pr->strict_counter);
}

static void load_text(struct load *l, struct pl_json *j, struct pl_principal *pr)
{
    pl_load_word(l, j, 255, &pr->words);
}

static void load_team_name(struct load *l, struct pl_json *j, struct pl_principal *pr)
{
    char name[PL_POLICY_NAME + 1] = "";
    pl_load_name(l->why, j, pl_load_word(l, j, PL_POLICY_NAME, &pr->words), name);
}

static void load_role_words(struct load *l, struct pl_json *j, struct pl_principal *pr)
{
    pl_load_words(l, j, 16, &pr->words);
}

static void load_bare(struct load *l, struct pl_json *j, struct pl_principal *pr)
{
    (void)l;
    pl_json_bool(j, &pr->bare_bearer);
}

static void load_tee(struct load *l, struct pl_json *j, struct pl_principal *pr)
{
    struct names list = NO_NAMES;
    struct pl_span name;
    for (pl_json_array(j); pl_load_next(l, j, &list, &name);) {
        unsigned i = 0;
        while (i < l->p.profiles && !pl_span_is(name, l->profile[i].name))
            i++;
        if (i == l->p.profiles)
            pl_load_refuse(l->why, j, PL_FAIL(POLICY_NAME),
                           "unknown profile `%s`: add it under profiles", pl_shown(name).text);
        else
            pr->profiles |= UINT32_C(1) << i;
    }
}

/* ---- Kinds ---------------------------------------------------------------------------------- */

static const struct {
    const char *word, *mark;
} kinds[PL_KIND_COUNT] = {
#define PL_KIND(name, word_, mark_) [PL_KIND_##name] = {word_, mark_},
#include "policy/kind.def"
#undef PL_KIND
};

#define IN(kind) (1u << PL_KIND_##kind)
static const struct {
    const char *word;
    unsigned needed, may;
    void (*load)(struct load *l, struct pl_json *j, struct pl_principal *pr);
} members[] = {
#define PL_MEMBER(word_, needed_, may_, load_) {word_, needed_, may_, load_},
#include "policy/member.def"
#undef PL_MEMBER
};
#undef IN
enum { MEMBERS = sizeof(members) / sizeof(members[0]) };

/* `kind` and the members that stand beside it decide how these are read. */
static enum pl_kind load_kind(struct load *l, struct pl_json *j)
{
    struct pl_json ahead = *j;
    struct pl_span key, word = {.n = 0};
    bool marked[PL_KIND_COUNT] = {false};
    for (pl_json_object(&ahead); pl_json_key(&ahead, &key);) {
        for (unsigned k = 1; k < PL_KIND_COUNT; k++)
            marked[k] |= pl_span_is(key, kinds[k].mark);
        if (pl_span_is(key, "kind"))
            pl_json_plain(&ahead, &word);
        else
            pl_json_skip(&ahead);
    }
    unsigned found = PL_KIND_NONE;
    for (unsigned k = 1; k < PL_KIND_COUNT; k++) {
        if (pl_span_is(word, kinds[k].word) && (found == PL_KIND_NONE || marked[k] > marked[found]))
            found = k;
    }
    if (found == PL_KIND_NONE)
        pl_load_refuse(
            l->why, j, word.n > 0 ? PL_FAIL(POLICY_NAME) : PL_FAIL(JSON_MISSING),
            "unknown principal kind `%s`: write \"kind\": key, passkey, oidc, tee or team",
            pl_shown(word).text);
    return (enum pl_kind)found;
}

static void unknown_member(struct load *l, struct pl_json *j, struct pl_span key, enum pl_kind kind)
{
    char has[128] = "";
    for (unsigned m = 0; m < MEMBERS; m++) {
        size_t n = strlen(has);
        if (((members[m].needed | members[m].may) >> kind & 1) != 0)
            pl_say_text(has + n, sizeof(has) - n, "%s%s", n > 0 ? ", " : "", members[m].word);
    }
    pl_load_refuse(l->why, j, PL_FAIL(JSON_UNKNOWN),
                   "a principal of kind `%s` has no member `%s` here: it takes %s",
                   kinds[kind].word, pl_shown(key).text, has);
}

/* A needed member is not there; perhaps a later form of the kind was meant: load_kind takes the
 * first where nothing shows which. */
static void missing_member(struct load *l, struct pl_json *j, const char *word, enum pl_kind kind)
{
    unsigned other = kind + 1u;
    while (other < PL_KIND_COUNT && strcmp(kinds[other].word, kinds[kind].word) != 0)
        other++;
    bool form = other < PL_KIND_COUNT && strcmp(word, kinds[kind].mark) == 0;
    pl_load_refuse(l->why, j, PL_FAIL(JSON_MISSING), "a principal of kind `%s` needs %s%s%s",
                   kinds[kind].word, word, form ? ", or else " : "", form ? kinds[other].mark : "");
}

static void load_principal(struct load *l, struct pl_json *j, struct pl_principal *pr)
{
    pr->kind = load_kind(l, j);
    unsigned has = 0;
    struct pl_span key, word;
    for (pl_json_object(j); pl_json_key(j, &key);) {
        unsigned m = 0;
        while (m < MEMBERS && !pl_span_is(key, members[m].word))
            m++;
        if (pl_span_is(key, "kind"))
            pl_json_plain(j, &word);
        else if (m == MEMBERS || ((members[m].needed | members[m].may) >> pr->kind & 1) == 0)
            unknown_member(l, j, key, pr->kind);
        else
            members[m].load(l, j, pr);
        has |= 1u << m;
    }
    for (unsigned m = 0; m < MEMBERS; m++) {
        if ((members[m].needed >> pr->kind & 1) != 0 && (has >> m & 1) == 0)
            missing_member(l, j, members[m].word, pr->kind);
    }
    check_unique(l, j, pr);
    l->p.names_team |= pl_is_of_team(pr);
}

static bool has_issuer(const struct pl_principal *pr)
{
    return pr->kind == PL_KIND_OIDC || pr->kind == PL_KIND_ROLES;
}

/* Issuers are compared here, once: every set of approvals asks who shares one. */
static void note_issuer(struct load *l, unsigned i)
{
    const struct pl_principal *pr = &l->principal[i];
    l->same_issuer[i] = UINT64_C(1) << i;
    l->by_role |= (uint64_t)(pr->kind == PL_KIND_ROLES) << i;
    for (unsigned k = 0; k != i && has_issuer(pr); k++) {
        const struct pl_principal *other = &l->principal[k];
        if (has_issuer(other) &&
            pl_span_eq(word_at(l, other->words.at), word_at(l, pr->words.at))) {
            l->same_issuer[i] |= UINT64_C(1) << k;
            l->same_issuer[k] |= UINT64_C(1) << i;
        }
    }
}

static void load_group(struct load *l, struct pl_json *j, enum pl_group g)
{
    struct pl_span key;
    for (pl_json_object(j); pl_json_key(j, &key);) {
        if (l->p.principals == PL_POLICY_PRINCIPALS) {
            pl_load_refuse(l->why, j, PL_FAIL(POLICY_LIMIT), "more than %u principals",
                           PL_POLICY_PRINCIPALS);
            return;
        }
        struct pl_principal *pr = &l->principal[l->p.principals];
        pr->group = g;
        pl_load_name(l->why, j, key, pr->name);
        load_principal(l, j, pr);
        note_issuer(l, l->p.principals);
        l->p.group[g] |= UINT64_C(1) << l->p.principals++;
    }
}

void pl_load_principals(struct load *l, struct pl_json *j)
{
    struct pl_span key;
    for (pl_json_object(j); pl_json_key(j, &key);) {
        enum pl_group g = pl_load_group_of(key);
        if (g == PL_GROUP_NONE)
            pl_load_refuse(
                l->why, j, PL_FAIL(POLICY_NAME),
                "unknown group `%s`: use owner, managers, auditors, apps, clients or platforms",
                pl_shown(key).text);
        else
            load_group(l, j, g);
    }
    if (l->p.group[PL_GROUP_OWNER] == 0)
        pl_load_refuse(l->why, j, PL_FAIL(POLICY_UNUSABLE),
                       "principals.owner is empty: nobody could create the key; name its owner");
    l->p.owner_quorum = (unsigned)__builtin_popcountll(l->p.group[PL_GROUP_OWNER]);
}

/* ---- References ----------------------------------------------------------------------------- */

static uint64_t ref_members(const struct load *l, enum pl_group g, struct pl_span name)
{
    if (pl_span_is(name, "*"))
        return l->p.group[g];
    for (unsigned i = 0; i < l->p.principals; i++) {
        if (l->principal[i].group == g && pl_span_is(name, l->principal[i].name))
            return UINT64_C(1) << i;
    }
    return 0;
}

/* One reference; adds to *out. */
static void load_ref(struct load *l, struct pl_json *j, struct pl_span s, bool staging,
                     uint64_t *out)
{
    size_t slash = 0;
    while (slash < s.n && s.p[slash] != '/')
        slash++;
    size_t behind = slash < s.n ? slash + 1 : s.n;
    struct pl_span name = pl_span_sub(s, behind, s.n - behind);
    enum pl_group g = pl_load_group_of(pl_span_sub(s, 0, slash));
    uint64_t named = ref_members(l, g, name);
    if (g == PL_GROUP_NONE || (named == 0 && !pl_span_is(name, "*")))
        pl_load_refuse(l->why, j, PL_FAIL(POLICY_NAME),
                       "unknown principal `%s`: write group/name, group/* or *", pl_shown(s).text);
    else if (!groups[g].rules && !staging)
        pl_load_refuse(l->why, j, PL_FAIL(POLICY_VALUE),
                       "`%s` may only be listed in staging, because a platform only deploys builds",
                       pl_shown(s).text);
    *out |= named;
}

bool pl_load_refs(struct load *l, struct pl_json *j, bool staging, uint64_t *out)
{
    bool all = false;
    struct names list = NO_NAMES;
    struct pl_span s;
    for (pl_json_array(j); pl_load_next(l, j, &list, &s);) {
        if (!pl_span_is(s, "*"))
            load_ref(l, j, s, staging, out);
        else
            all = true;
    }
    for (unsigned g = 1; all && g < PL_GROUP_COUNT; g++) {
        if (groups[g].rules)
            *out |= l->p.group[g];
    }
    return all;
}

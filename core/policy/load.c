/* A policy's document: its fields and profiles; and the making of the compiled form.
 * The document is brought into canonical form first, and only that form is read. */
#include "policy/team/builds.h"
#include "policy/internal.h"
#include "policy/say.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

/* ---- Refusing ------------------------------------------------------------------------------- */

bool pl_load_ok(const struct pl_json *j) { return j->err == PL_OK; }

bool pl_load_refuse(struct pl_refusal *why, struct pl_json *j, pl_err e, const char *text, ...)
{
    if (!pl_load_ok(j))
        return false;
    va_list args;
    va_start(args, text);
    pl_say_textv(why->text, sizeof(why->text), text, args);
    va_end(args);
    why->is_generic = false;
    pl_json_refuse(j, e);
    return false;
}

pl_err pl_load_refuse_at(struct pl_refusal *why, pl_err e, const char *pointer, const char *text,
                         ...)
{
    va_list args;
    va_start(args, text);
    pl_say_textv(why->text, sizeof(why->text), text, args);
    va_end(args);
    pl_say_text(why->pointer, sizeof(why->pointer), "%s", pointer);
    why->is_generic = false;
    return e;
}

pl_err pl_load_fail_at(struct pl_refusal *why, pl_err e, const char *pointer)
{
    const pl_err same = pl_load_refuse_at(why, e, pointer, "%s", pl_code_text(pl_err_code(e)));
    why->is_generic = true;
    return same;
}

pl_err pl_load_error(struct pl_refusal *why, const struct pl_json *j)
{
    static const char *const types[] = {
        [PL_JSON_OBJECT] = "an object in braces", [PL_JSON_ARRAY] = "a list in square brackets",
        [PL_JSON_STRING] = "a string in quotes",  [PL_JSON_NUMBER] = "a number without quotes",
        [PL_JSON_BOOL] = "true or false",         [PL_JSON_NULL] = "null"};
    pl_json_pointer(j, why->pointer, sizeof(why->pointer));
    if (why->text[0] == '\0' && j->expected != PL_JSON_NONE)
        pl_say_text(why->text, sizeof(why->text), "a value has the wrong JSON type; write %s",
                    types[j->expected]);
    if (why->text[0] == '\0') {
        pl_say_text(why->text, sizeof(why->text), "%s", pl_code_text(pl_err_code(j->err)));
        why->is_generic = true;
    }
    return j->err;
}

struct pl_shown pl_shown(struct pl_span s)
{
    struct pl_shown out = {""};
    size_t n = s.n < 40 ? s.n : 40;
    for (size_t i = 0; i < n; i++)
        out.text[i] = s.p[i] >= 0x20 && s.p[i] < 0x7f ? (char)s.p[i] : '?';
    memcpy(out.text + n, s.n > n ? "..." : "", s.n > n ? 4 : 1);
    return out;
}

/* ---- Small values --------------------------------------------------------------------------- */

static bool name_byte(uint8_t b)
{
    return (b >= 'a' && b <= 'z') || (b >= 'A' && b <= 'Z') || (b >= '0' && b <= '9') || b == '-' ||
           b == '_' || b == '.';
}

bool pl_is_policy_name(struct pl_span s)
{
    bool good = s.n >= 1 && s.n <= PL_POLICY_NAME;
    for (size_t i = 0; good && i < s.n; i++)
        good = name_byte(s.p[i]);
    return good;
}

void pl_load_name(struct pl_refusal *why, struct pl_json *j, struct pl_span s,
                  char out[static PL_POLICY_NAME + 1])
{
    if (pl_is_policy_name(s))
        memcpy(out, s.p, s.n); /* behind it are zeros */
    else
        pl_load_refuse(why, j, PL_FAIL(POLICY_VALUE),
                       "`%s` is not a valid name: use 1 to %u of a-z A-Z 0-9 - _ .",
                       pl_shown(s).text, PL_POLICY_NAME);
}

bool pl_load_begins(struct pl_span s, const char *with)
{
    size_t n = strlen(with);
    return s.n > n && memcmp(s.p, with, n) == 0;
}

void pl_load_unknown(struct pl_refusal *why, struct pl_json *j, struct pl_span key, const char *has)
{
    pl_load_refuse(why, j, PL_FAIL(JSON_UNKNOWN), "unknown member `%s`: %s", pl_shown(key).text,
                   has);
}

bool pl_load_next(struct load *l, struct pl_json *j, struct names *list, struct pl_span *out)
{
    if (!pl_json_item(j) || !pl_json_plain(j, out))
        return false;
    for (const struct pl_span *one = list->at; one != list->at + list->n; one++) {
        if (pl_span_eq(*one, *out))
            return pl_load_refuse(l->why, j, PL_FAIL(POLICY_TWICE), "`%s` is listed twice",
                                  pl_shown(*one).text);
    }
    PL_ASSERT(list->n < sizeof(list->at) / sizeof(*list->at));
    list->at[list->n++] = *out;
    return true;
}

void pl_load_duration(struct pl_refusal *why, struct pl_json *j, uint32_t *out_s)
{
    static const uint32_t units[256] = {['s'] = 1, ['m'] = 60, ['h'] = 3600, ['d'] = 86400};
    struct pl_span s;
    pl_json_plain(j, &s);
    uint64_t n = 0;
    size_t i = 0;
    for (; i < s.n && i < 9 && s.p[i] >= '0' && s.p[i] <= '9'; i++)
        n = n * 10 + (uint64_t)(s.p[i] - '0');
    n *= i + 1 == s.n && s.p[0] != '0' ? units[s.p[i]] : 0;
    if (n == 0 || n > 3660 * UINT64_C(86400))
        pl_load_refuse(why, j, PL_FAIL(POLICY_VALUE),
                       "`%s` is not a valid duration: write 90s, 5m, 1h or 30d, ten years at most",
                       pl_shown(s).text);
    *out_s = (uint32_t)n;
}

void pl_load_sha256(struct load *l, struct pl_json *j, uint8_t out[static 32], struct pl_span of)
{
    pl_err e = pl_sha256_one(l->c, out, of);
    if (e != PL_OK)
        pl_json_refuse(j, e);
}

struct pl_span pl_load_word(struct load *l, struct pl_json *j, size_t max, struct pl_words *words)
{
    struct pl_span s;
    pl_json_plain(j, &s);
    if (s.n == 0 || s.n > max) {
        pl_load_refuse(l->why, j, PL_FAIL(POLICY_VALUE), "expected a string of 1 to %u bytes",
                       (unsigned)max);
    } else if (l->p.words == PL_POLICY_WORDS) {
        pl_load_refuse(l->why, j, PL_FAIL(POLICY_LIMIT),
                       "more than %u names and addresses in principals and conditions",
                       PL_POLICY_WORDS);
    } else {
        words->at = words->n == 0 ? l->p.words : words->at;
        words->n++;
        l->word[l->p.words++] = (struct word){(uint32_t)(s.p - l->text.p), (uint32_t)s.n};
    }
    return s;
}

void pl_load_words(struct load *l, struct pl_json *j, unsigned most, struct pl_words *words)
{
    unsigned n = 0;
    for (pl_json_array(j); pl_json_item(j); n++) {
        if (n == most)
            pl_load_refuse(l->why, j, PL_FAIL(POLICY_LIMIT), "more than %u entries in this list",
                           most);
        pl_load_word(l, j, 255, words);
    }
    if (n == 0)
        pl_load_refuse(l->why, j, PL_FAIL(POLICY_VALUE),
                       "an empty list matches nothing: add at least one entry");
}

/* ---- Profiles ------------------------------------------------------------------------------- */

/* {"team": ID}. False, with nothing read, for any other profile. */
static bool load_team_profile(struct load *l, struct pl_json *j, struct profile *entry)
{
    struct pl_json ahead = *j;
    struct pl_span key, raw;
    uint8_t team[32] = {0};
    if (!pl_json_raw(&ahead, &raw) || !pl_json_member(raw, "team").n)
        return false;
    for (pl_json_object(j); pl_json_key(j, &key);) {
        if (pl_span_is(key, "team"))
            pl_json_hex_exact(j, team, sizeof(team));
        else
            pl_load_unknown(l->why, j, key, "a profile with `team` takes nothing else");
    }
    pl_wr_bytes(&l->packed, PL_ARR(team));
    pl_load_sha256(l, j, entry->sha256, raw);
    entry->of_team = l->p.names_team = true;
    return true;
}

static bool is_reference(struct load *l, struct pl_json *j, const char *name, struct pl_span raw)
{
    uint8_t text[PL_REFERENCE_BYTES];
    struct pl_wr w = pl_wr_fixed(text, sizeof(text));
    const pl_err e = pl_reference_write(&w, l->c, name);
    if (e != PL_OK)
        pl_json_refuse(j, e);
    return e == PL_OK && pl_span_eq(pl_wr_span(&w), raw);
}

static void load_profile_set(struct load *l, struct pl_json *j, struct profile *set,
                             uint16_t *count, size_t max)
{
    bool vault = set == l->vault_profile;
    struct pl_span key, raw;
    for (pl_json_object(j); pl_json_key(j, &key);) {
        if (*count == max) {
            pl_load_refuse(l->why, j, PL_FAIL(POLICY_LIMIT), "more than %u profiles",
                           (unsigned)max);
            return;
        }
        struct profile *entry = &set[*count];
        pl_load_name(l->why, j, key, entry->name);
        struct pl_json whole = *j;
        struct pl_profile compiled;
        entry->packed_at = (uint32_t)l->packed.n;
        if (vault && load_team_profile(l, j, entry)) {
            ++*count;
            continue;
        }
        if (!vault)
            pl_load_profile(l->why, j, &compiled);
        else if (pl_load_vault_profile(l->why, j, &compiled))
            l->same_config = true;
        else if (compiled.config_roots == 0 && !l->present[FIELD_CUSTOMER])
            pl_load_refuse(l->why, j, PL_FAIL(POLICY_VALUE),
                           "vault profile `%s` has no config_root: list the accepted configuration "
                           "roots (pleiad vault status prints them)",
                           entry->name);
        pl_profile_pack(&l->packed, &compiled);
        pl_json_raw(&whole, &raw);
        pl_load_sha256(l, j, entry->sha256, raw);
        entry->refers = !vault && strcmp(compiled.tee, PL_REFERENCE_TEE) == 0 &&
                        is_reference(l, j, entry->name, raw);
        ++*count;
    }
}

static void load_profiles(struct load *l, struct pl_json *j)
{
    load_profile_set(l, j, l->profile, &l->p.profiles, PL_POLICY_PROFILES);
}

static void load_vault_profiles(struct load *l, struct pl_json *j)
{
    load_profile_set(l, j, l->vault_profile, &l->p.vault_profiles, PL_POLICY_VAULT_PROFILES);
}

/* ---- The whole ------------------------------------------------------------------------------ */

static void load_version(struct load *l, struct pl_json *j)
{
    uint64_t v;
    pl_json_u53(j, UINT32_MAX, &v);
    if (v != 1)
        pl_load_refuse(l->why, j, PL_FAIL(POLICY_VALUE),
                       "this build reads policies of version 1: write \"pleiad_policy\": 1");
}

enum { SALT_CHARS = (4 * PL_SALT_BYTES + 2) / 3 };

static void load_salt(struct load *l, struct pl_json *j)
{
    uint8_t salt[PL_SALT_BYTES];
    struct pl_span s;
    pl_json_plain(j, &s);
    if (pl_unb64u_exact(salt, sizeof(salt), s) != PL_OK)
        pl_load_refuse(l->why, j, PL_FAIL(JSON_LENGTH),
                       "salt must be 16 random bytes in base64url, 22 characters");
    else
        l->p.salt_at = (uint32_t)(s.p - l->text.p);
}

static void load_owner_quorum(struct load *l, struct pl_json *j)
{
    unsigned owners = l->p.owner_quorum;
    uint64_t m;
    pl_json_u53(j, UINT16_MAX, &m);
    if (m == 0 || m > owners)
        pl_load_refuse(l->why, j, PL_FAIL(POLICY_UNUSABLE),
                       "a quorum of %u cannot be met by %u owners: write 1 to %u", (unsigned)m,
                       owners, owners);
    l->p.owner_quorum = (unsigned)m;
}

static const struct {
    const char *word;
    bool required;
    void (*load)(struct load *l, struct pl_json *j);
} fields[FIELD_COUNT] = {
#define PL_FIELD(name, word_, required_, load_) [FIELD_##name] = {word_, required_, load_},
#include "policy/field.def"
#undef PL_FIELD
};

/* Finds the fields; leaves a bookmark at each value. */
static void find_fields(struct load *l, struct pl_json *j)
{
    struct pl_span key;
    for (pl_json_object(j); pl_json_key(j, &key);) {
        unsigned f = 0;
        while (f < FIELD_COUNT && !pl_span_is(key, fields[f].word))
            f++;
        if (f == FIELD_COUNT) {
            pl_load_refuse(l->why, j, PL_FAIL(JSON_UNKNOWN), "unknown policy field `%s`",
                           pl_shown(key).text);
            return;
        }
        l->present[f] = true;
        l->at[f] = *j;
        if (pl_load_ok(j))
            pl_json_skip(j);
    }
    for (unsigned f = 0; f < FIELD_COUNT; f++) {
        if (fields[f].required && !l->present[f])
            pl_load_refuse(l->why, j, PL_FAIL(JSON_MISSING), "a policy needs the field `%s`",
                           fields[f].word);
    }
}

static pl_err load_fields(struct load *l, struct pl_span canonical)
{
    struct pl_json j;
    pl_json_init(&j, canonical);
    find_fields(l, &j);
    if (!pl_load_ok(&j))
        return pl_load_error(l->why, &j);
    for (unsigned f = 0; f < FIELD_COUNT; f++) {
        if (!l->present[f])
            continue;
        fields[f].load(l, &l->at[f]);
        if (!pl_load_ok(&l->at[f]))
            return pl_load_error(l->why, &l->at[f]);
    }
    PL_TRY(pl_check_data_owner(l));
    return pl_load_whole(l);
}

/* The next n elements of `size` bytes in a block, and a copy of them; without a block only room. */
static void *place(uint8_t *block, size_t *at, const void *from, size_t n, size_t size)
{
    void *here = block ? block + *at : NULL;
    if (block && n > 0)
        memcpy(here, from, n * size);
    *at += (n * size + 7) / 8 * 8;
    return here;
}

static size_t lay_out(struct pl_policy *p, uint8_t *block, const struct pl_policy *from,
                      struct pl_span text)
{
    size_t at = sizeof(*p);
    p->principal = place(block, &at, from->principal, p->principals, sizeof(*p->principal));
    p->profile = place(block, &at, from->profile, p->profiles, sizeof(*p->profile));
    p->vault_profile =
        place(block, &at, from->vault_profile, p->vault_profiles, sizeof(*p->profile));
    p->rule = place(block, &at, from->rule, p->rules, sizeof(*p->rule));
    p->node = place(block, &at, from->node, p->nodes, sizeof(*p->node));
    p->quota = place(block, &at, from->quota, p->quotas, sizeof(*p->quota));
    p->word = place(block, &at, from->word, p->words, sizeof(*p->word));
    p->data_owner = place(block, &at, from->data_owner, p->has_data_owner, sizeof(*p->data_owner));
    p->customer = place(block, &at, from->customer, p->has_customer, sizeof(*p->customer));
    p->text = place(block, &at, text.p, text.n, 1);
    p->packed = place(block, &at, from->packed, p->packed_n, 1);
    return at;
}

/* A copy of `from` with this text, in one block of exactly the size: a vault holds very many. */
static pl_err compact(struct pl_policy **out, struct pl_crypto *c, const struct pl_policy *from,
                      struct pl_span text)
{
    struct pl_policy p = *from;
    p.text_n = (uint32_t)text.n;
    PL_TRY(pl_sha256_one(c, p.sha256, text));
    void *block = malloc(lay_out(&p, NULL, from, text));
    PL_REQUIRE(block, NO_MEMORY);
    lay_out(&p, block, from, text);
    *out = memcpy(block, &p, sizeof(p));
    return PL_OK;
}

static void free_load(struct load **l)
{
    if (*l)
        pl_wr_free(&(*l)->packed);
    free(*l);
}

/* Each profile as large as it may be; and credentials, whose text is longer. */
enum {
    PACKED_MAX = (PL_POLICY_PROFILES + PL_POLICY_VAULT_PROFILES) * sizeof(struct pl_profile) +
                 PL_POLICY_BYTES
};

static pl_err load_canonical(struct pl_policy **out, struct pl_crypto *c, struct pl_span canonical,
                             struct pl_refusal *why)
{
    PL_CLEANUP(free_load) struct load *l = calloc(1, sizeof(*l));
    PL_REQUIRE(l, NO_MEMORY);
    l->c = c;
    l->why = why;
    l->text = canonical;
    l->packed = pl_wr_heap(PACKED_MAX);
    l->p.life = (struct pl_lifecycle){
        .expires_s = INT64_MAX, .replicas = 1, .unwitnessed_max = PL_UNWITNESSED_MAX};
    l->p.node = l->node;
    PL_TRY(load_fields(l, canonical));
    PL_TRY(pl_wr_end(&l->packed));
    l->p.principal = l->principal;
    l->p.profile = l->profile;
    l->p.vault_profile = l->vault_profile;
    l->p.rule = l->rule;
    l->p.quota = l->quota;
    l->p.word = l->word;
    l->p.data_owner = &l->data_owner;
    l->p.customer = &l->customer;
    l->p.packed = l->packed.p;
    l->p.packed_n = (uint32_t)l->packed.n;
    PL_TRY(compact(out, c, &l->p, canonical));
    (*out)->follows_lists = pl_policy_reference(*out) && pl_quorum_alone_promotes(*out);
    return PL_OK;
}

enum { CANONICAL_MAX = 2 * PL_POLICY_BYTES }; /* with room to sort */

/* The canonical form, or a refusal with the place where there is one. */
static pl_err canonical_form(struct pl_wr *out, struct pl_span text, struct pl_refusal *why)
{
    if (text.n > PL_POLICY_BYTES)
        return pl_load_refuse_at(why, PL_FAIL(POLICY_LIMIT), "",
                                 "a policy may have at most %u bytes; this one has %u",
                                 PL_POLICY_BYTES, (unsigned)text.n);
    struct pl_json j;
    pl_json_init(&j, text);
    pl_json_skip(&j);
    if (pl_json_end(&j) != PL_OK)
        return pl_load_error(why, &j);
    pl_err e = pl_jcs(out, text);
    if (e != PL_OK)
        return pl_load_fail_at(why, e, "");
    return PL_OK;
}

pl_err pl_policy_load(struct pl_policy **out, struct pl_crypto *c, struct pl_span text,
                      struct pl_refusal *why)
{
    struct pl_refusal ignored;
    why = why ? why : &ignored;
    *why = (struct pl_refusal){.pointer = ""};
    *out = NULL;
    PL_CLEANUP(pl_wr_free) struct pl_wr canonical = pl_wr_heap(CANONICAL_MAX);
    PL_TRY(canonical_form(&canonical, text, why));
    return load_canonical(out, c, pl_wr_span(&canonical), why);
}

bool pl_policy_is_resalted(const struct pl_policy *p, struct pl_span text)
{
    uint8_t salt[PL_SALT_BYTES];
    const size_t end = p->salt_at + SALT_CHARS;
    return text.n == p->text_n && memcmp(text.p, p->text, p->salt_at) == 0 &&
           memcmp(text.p + end, p->text + end, text.n - end) == 0 &&
           pl_unb64u_exact(salt, sizeof(salt), pl_span_sub(text, p->salt_at, SALT_CHARS)) == PL_OK;
}

pl_err pl_policy_resalt(struct pl_policy **out, struct pl_crypto *c, const struct pl_policy *p,
                        struct pl_span text)
{
    *out = NULL;
    PL_ASSERT(pl_policy_is_resalted(p, text));
    return compact(out, c, p, text);
}

void pl_policy_free(struct pl_policy *p) { free(p); }

pl_err pl_profile_load(struct pl_profile *out, uint8_t *out_sha256, struct pl_crypto *c,
                       struct pl_span text, struct pl_refusal *why)
{
    struct pl_refusal ignored;
    why = why ? why : &ignored;
    *why = (struct pl_refusal){.pointer = ""};
    *out = (struct pl_profile){.tee = ""};
    PL_CLEANUP(pl_wr_free) struct pl_wr canonical = pl_wr_heap(CANONICAL_MAX);
    PL_TRY(canonical_form(&canonical, text, why));
    struct pl_json j;
    pl_json_init(&j, pl_wr_span(&canonical));
    struct pl_profile p;
    pl_load_profile(why, &j, &p);
    if (pl_json_end(&j) != PL_OK)
        return pl_load_error(why, &j);
    if (out_sha256)
        PL_TRY(pl_sha256_one(c, out_sha256, pl_wr_span(&canonical)));
    *out = p;
    return PL_OK;
}

/* Both work on the canonical text: what they do not write themselves is copied byte by byte. */
#include "policy/staged.h"
#include "api/api.h"
#include "policy/internal.h"
#include "policy/transfer.h"

#include <string.h>

static bool lists(struct pl_span list, const char *name)
{
    struct pl_json j;
    struct pl_span one;
    pl_json_init(&j, list);
    for (pl_json_array(&j); pl_json_item(&j);)
        if (pl_json_plain(&j, &one) && pl_span_is(one, name))
            return true;
    return false;
}

/* The list with this name before the first greater one: whatever was promoted gives one policy, in
 * whatever order that was done. */
static void put_in_list(struct pl_wr *out, struct pl_span list, const char *name)
{
    struct pl_json j;
    struct pl_span one;
    struct pl_jw w = pl_jw(out);
    bool there = false;
    pl_jw_open(&w, '[');
    pl_json_init(&j, list);
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_plain(&j, &one);) {
        size_t n = strlen(name), least = one.n < n ? one.n : n;
        int order = memcmp(one.p, name, least);
        if (!there && (order > 0 || (order == 0 && one.n > n))) {
            pl_jw_text(&w, name);
            there = true;
        }
        pl_jw_str(&w, one);
    }
    if (!there)
        pl_jw_text(&w, name);
    pl_jw_close(&w, ']');
}

/* `"NAME":VALUE,` behind the opening bracket: the loader sorts. */
static void put_first(struct pl_wr *out, struct pl_span object, const char *name,
                      struct pl_span value)
{
    struct pl_jw j = pl_jw(out);
    pl_jw_text(&j, name);
    pl_wr_str(out, ":");
    pl_wr_bytes(out, value);
    pl_wr_str(out, object.n > 2 ? "," : "");
}

static pl_err splice(struct pl_wr *out, const struct pl_policy *was, const struct pl_api_staged *m,
                     struct pl_refusal *why)
{
    struct pl_span text = pl_policy_text(was), all = pl_json_member(text, "profiles");
    struct pl_span apps = pl_json_member(pl_json_member(text, "principals"), "apps");
    struct pl_span list = pl_json_member(pl_json_member(apps, m->app), "profiles");
    struct pl_span there = pl_json_member(all, m->name);
    if (!list.n || !all.n)
        return pl_load_refuse_at(why, PL_FAIL(POLICY_NAME), "/document/app",
                                 "the policy has no app `%s` of kind tee", m->app);
    if (there.n && !pl_span_eq(there, m->profile))
        return pl_load_refuse_at(
            why, PL_FAIL(POLICY_TWICE), "/document/name",
            "the policy already has a different profile `%s`: choose a new name", m->name);
    PL_REQUIRE(!lists(list, m->name), POLICY_SAME);
    const uint8_t *from = text.p, *end = text.p + text.n; /* principals stand before profiles */
    pl_wr_bytes(out, pl_span(from, (size_t)(list.p - from)));
    put_in_list(out, list, m->name);
    from = list.p + list.n;
    pl_wr_bytes(out, pl_span(from, (size_t)(all.p + 1 - from)));
    if (!there.n)
        put_first(out, all, m->name, m->profile);
    pl_wr_bytes(out, pl_span(all.p + 1, (size_t)(end - all.p - 1)));
    return pl_wr_end(out);
}

static pl_err splice_vault_profile(struct pl_wr *out, const struct pl_policy *was,
                                   const struct pl_api_staged *m, struct pl_refusal *why)
{
    const struct pl_span text = pl_policy_text(was), all = pl_json_member(text, "vault_profiles");
    const struct pl_span there = all.n ? pl_json_member(all, m->name) : all;
    PL_REQUIRE(!pl_span_eq(there, m->profile), POLICY_SAME);
    if (there.n)
        return pl_load_refuse_at(
            why, PL_FAIL(POLICY_TWICE), "/document/name",
            "the policy already has a different vault profile `%s`: choose a new name", m->name);
    const size_t at = all.n ? (size_t)(all.p - text.p) + 1 : 1;
    pl_wr_bytes(out, pl_span(text.p, at));
    pl_wr_str(out, all.n ? "" : "\"vault_profiles\":{");
    put_first(out, all, m->name, m->profile);
    pl_wr_str(out, all.n ? "" : "},");
    pl_wr_bytes(out, pl_span_sub(text, at, text.n - at));
    return pl_wr_end(out);
}

pl_err pl_policy_promote(struct pl_policy **out, struct pl_crypto *c, const struct pl_policy *was,
                         struct pl_span document, struct pl_refusal *why)
{
    /* Room for each string with its NUL, and for their spans. */
    _Alignas(max_align_t) uint8_t strings[2 * PL_STAGED_BYTES];
    struct pl_arena scratch = pl_arena(strings, sizeof(strings));
    struct pl_api_in in = {.body = document, .scratch = &scratch};
    struct pl_api_staged m;
    struct pl_refusal ignored;
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(2 * PL_POLICY_BYTES);
    *out = NULL;
    why = why ? why : &ignored;
    *why = (struct pl_refusal){.pointer = ""};
    pl_err e = pl_api_read_staged(&m, &in);
    if (e != PL_OK)
        return pl_load_refuse_at(why, e, "/document", "at %s: %s", in.pointer,
                                 pl_code_text(pl_err_code(e)));
    PL_TRY(
        (strcmp(m.app, PL_STAGED_VAULT) == 0 ? splice_vault_profile : splice)(&text, was, &m, why));
    return pl_policy_load(out, c, pl_wr_span(&text), why);
}

/* ---- releases ---- */

/* Whether two canonical objects have the same members, with equal values unless `may_differ`. */
static bool same_members(struct pl_span was, struct pl_span is, bool (*may_differ)(struct pl_span))
{
    struct pl_json a, b;
    struct pl_span key, other, x, y;
    pl_json_init(&a, was);
    pl_json_init(&b, is);
    pl_json_object(&b);
    for (pl_json_object(&a); pl_json_key(&a, &key);) {
        const bool any_value = may_differ(key); /* reading the value ends the life of `key` */
        if (!pl_json_key(&b, &other) || !pl_span_eq(key, other) || !pl_json_raw(&a, &x) ||
            !pl_json_raw(&b, &y) || !(any_value || pl_span_eq(x, y)))
            return false;
    }
    return !pl_json_key(&b, &other) && pl_json_end(&a) == PL_OK && pl_json_end(&b) == PL_OK;
}

static bool describes_build(struct pl_span key)
{
    return pl_span_is(key, "measurements") || pl_span_is(key, "image");
}

/* Measurements that name a signer or an owner do not change with a build. */
static bool measures_build(struct pl_span key)
{
    const enum pl_claim claim = pl_claim_parse(key);
    return claim != PL_CLAIM_NONE && claim != PL_CLAIM_ID_KEY_DIGEST &&
           claim != PL_CLAIM_AUTHOR_KEY_DIGEST && claim != PL_CLAIM_MR_OWNER;
}

/* Two canonical profiles that are equal but for the values of measurements and images. */
static bool another_build(struct pl_span was, struct pl_span is)
{
    struct pl_span a = pl_json_member(was, "measurements"), b = pl_json_member(is, "measurements");
    const bool signer_only = pl_json_member(a, "signer").n && !pl_json_member(a, "mrenclave").n;
    return !signer_only && same_members(was, is, describes_build) &&
           same_members(a, b, measures_build);
}

bool pl_policy_next_build(const struct pl_policy *was, struct pl_span document)
{
    struct pl_span profiles = pl_json_member(pl_policy_text(was), "profiles");
    struct pl_span app = pl_json_member(document, "app"), is = pl_json_member(document, "profile");
    uint32_t has = 0;
    bool next = false;
    for (unsigned i = 0; i < was->principals; i++) {
        const struct pl_principal *pr = pl_policy_principal(was, i);
        if (pr->group == PL_GROUP_APPS && pl_span_is(pl_span_sub(app, 1, app.n - 2), pr->name))
            has = pr->profiles;
    }
    struct pl_json j; /* once through: they stand there in the order of their bits */
    struct pl_span key, one;
    pl_json_init(&j, profiles);
    for (pl_json_object(&j); has && !next && pl_json_key(&j, &key) && pl_json_raw(&j, &one);
         has >>= 1)
        next = (has & 1) != 0 && another_build(one, is);
    return next;
}

/* ---- retiring ---- */

struct cut {
    struct pl_wr *out;
    const uint8_t *at; /* copied up to here */
    const char *name;
    uint64_t keep; /* principals who lose nothing */
};

/* Whom guards need, and to whom nobody could ever give a profile again. */
static uint64_t who_keeps(const struct pl_policy *p)
{
    uint64_t who = pl_guards_need(p);
    for (unsigned g = 1; g < PL_GROUP_COUNT; g++) {
        bool promotes = g == PL_GROUP_APPS && p->staging != 0;
        who |= promotes || pl_guard_of(p, (enum pl_guard)g).by != 0 ? 0 : p->group[g];
    }
    return who;
}

static void copy_to(struct cut *c, const uint8_t *to)
{
    if (to > c->at)
        pl_wr_bytes(c->out, pl_span(c->at, (size_t)(to - c->at)));
}

/* Leaves this part of a list or object out, with the comma behind it, or else before it. */
static void cut(struct cut *c, const uint8_t *from, const uint8_t *to)
{
    bool more = *to == ',';
    copy_to(c, from - (!more && from[-1] == ','));
    c->at = to + more;
}

static void cut_from_list(struct cut *c, struct pl_json *j)
{
    struct pl_span one;
    for (pl_json_array(j); pl_json_item(j);)
        if (pl_json_plain(j, &one) && pl_span_is(one, c->name))
            cut(c, one.p - 1, one.p + one.n + 1);
}

static void cut_from_principals(struct cut *c, struct pl_span principals)
{
    struct pl_json j;
    struct pl_span key;
    uint64_t one = 1; /* in the order of the document */
    pl_json_init(&j, principals);
    for (pl_json_object(&j); pl_json_key(&j, &key);)
        for (pl_json_object(&j); pl_json_key(&j, &key); one <<= 1)
            for (pl_json_object(&j); pl_json_key(&j, &key);) {
                if (pl_span_is(key, "profiles") && (c->keep & one) == 0)
                    cut_from_list(c, &j);
                else
                    pl_json_skip(&j);
            }
}

static struct pl_span find_profile(const struct pl_policy *p, const char *field, const char *name)
{
    const struct pl_span all = pl_json_member(pl_policy_text(p), field);
    return all.n ? pl_json_member(all, name) : all;
}

bool pl_policy_has_profile(const struct pl_policy *p, const char *name)
{
    return find_profile(p, "profiles", name).n || find_profile(p, "vault_profiles", name).n;
}

bool pl_policy_retires_vault_profile(const struct pl_policy *was, const char *name)
{
    return !find_profile(was, "profiles", name).n && find_profile(was, "vault_profiles", name).n;
}

pl_err pl_policy_retire(struct pl_policy **out, struct pl_crypto *c, const struct pl_policy *was,
                        const char *name, struct pl_refusal *why)
{
    struct pl_refusal ignored;
    struct pl_wr less PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_POLICY_BYTES);
    struct pl_span text = pl_policy_text(was);
    const bool of_vaults = pl_policy_retires_vault_profile(was, name);
    struct pl_span gone = find_profile(was, of_vaults ? "vault_profiles" : "profiles", name);
    struct cut w = {&less, text.p, name, who_keeps(was)};
    *out = NULL;
    why = why ? why : &ignored;
    if (!gone.n)
        return pl_load_refuse_at(why, PL_FAIL(POLICY_NAME), "/profile",
                                 "the policy has no profile `%s`", name);
    cut_from_principals(&w, pl_json_member(text, "principals"));
    cut(&w, gone.p - strlen(name) - 3, gone.p + gone.n); /* "NAME":VALUE */
    copy_to(&w, text.p + text.n);
    PL_TRY(pl_wr_end(&less));
    pl_err e = pl_policy_load(out, c, pl_wr_span(&less), why);
    if (e == PL_OK)
        return PL_OK;
    return pl_load_refuse_at(why, e, "/profile",
                             "the policy needs `%s` at %s: change it there, or freeze the key",
                             name, why->pointer);
}

#include "policy/change.h"
#include "policy/internal.h"
#include "policy/say.h"

#include <string.h>

enum { PARTS = 128, POINTER = 128 };

struct walk {
    pl_difference_fn *tell;
    void *arg;
    const struct pl_policy *was;
    uint32_t changes;
    bool widens;
    uint64_t needed;     /* principals, of the old policy */
    bool keep;           /* what is being compared may be needed to undo it */
    enum pl_guard guard; /* of the field being compared */
    char pointer[POINTER];
};
typedef void compare_fn(struct walk *w, struct pl_span name, struct pl_span was, struct pl_span is);

/* ---- parts of a canonical document ---- */

/* Members of an object; elements of an array, by their `id`. */
struct parts {
    size_t n;
    struct pl_span name[PARTS], value[PARTS];
};

/* Without its quotes: names hold no escapes. */
static struct pl_span unquoted(struct pl_span s)
{
    return s.n >= 2 && *s.p == '"' ? pl_span_sub(s, 1, s.n - 2) : s;
}

static void add_part(struct parts *out, struct pl_span name, struct pl_span value)
{
    PL_ASSERT(out->n < PARTS); /* twice as many as the loader lets through */
    out->name[out->n] = name;
    out->value[out->n++] = value;
}

/* Of a policy that was loaded: everything reads. */
static void read_parts(struct parts *out, struct pl_span text)
{
    struct pl_json j;
    struct pl_span key, value;
    *out = (struct parts){.n = 0};
    if (text.n == 0)
        return;
    pl_json_init(&j, text);
    if (pl_json_peek(&j) == PL_JSON_ARRAY)
        for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &value);) {
            struct pl_span id = unquoted(pl_json_member(value, "id"));
            add_part(out, id.n ? id : unquoted(value), value);
        }
    else /* `"name":value`, and nothing between them: the form is canonical */
        for (pl_json_object(&j); pl_json_key(&j, &key) && pl_json_raw(&j, &value);)
            add_part(out, pl_span(value.p - 2 - key.n, key.n), value);
    PL_ASSERT(pl_json_end(&j) == PL_OK);
}

static struct pl_span find(const struct parts *in, struct pl_span name)
{
    for (size_t i = 0; i < in->n; i++)
        if (pl_span_eq(in->name[i], name))
            return in->value[i];
    return pl_span(NULL, 0);
}

/* Compares what has one name; first what was there, in its order. */
static void each(struct walk *w, struct pl_span was, struct pl_span is, compare_fn *compare)
{
    struct parts a, b;
    size_t at = strlen(w->pointer);
    read_parts(&a, was);
    read_parts(&b, is);
    for (size_t i = 0; i < a.n + b.n; i++) {
        bool old = i < a.n;
        struct pl_span name = old ? a.name[i] : b.name[i - a.n];
        struct pl_span one = find(&a, name), two = find(&b, name);
        if ((!old && one.n) || pl_span_eq(one, two))
            continue;
        struct pl_wr p = pl_wr_fixed(w->pointer + at, POINTER - at);
        pl_wr_u8(&p, '/');
        pl_wr_bytes(&p, name);
        pl_wr_u8(&p, 0);
        compare(w, name, one, two);
    }
}

/* ---- one difference ---- */

static void differ(struct walk *w, struct pl_span was, struct pl_span is, bool takes_away)
{
    const struct pl_difference d = {w->guard, takes_away && !w->keep, w->pointer, was, is};
    w->changes |= UINT32_C(1) << w->guard;
    w->widens |= !d.narrows;
    if (w->tell)
        w->tell(w->arg, &d);
}

static void widens(struct walk *w, struct pl_span name, struct pl_span was, struct pl_span is)
{
    (void)name;
    differ(w, was, is, false);
}

/* Only absence is less. */
static void gone(struct walk *w, struct pl_span name, struct pl_span was, struct pl_span is)
{
    (void)name;
    differ(w, was, is, is.n == 0);
}

/* Two lists, and nothing in the second that is not in the first. */
static bool shorter(struct pl_span was, struct pl_span is)
{
    struct parts a, b;
    read_parts(&a, was);
    read_parts(&b, is);
    bool fewer = was.n && is.n;
    for (size_t i = 0; i < b.n; i++)
        fewer = fewer && find(&a, b.name[i]).n;
    return fewer;
}

/* A member of a principal, a rule or of staging: whom and what it names may get less. */
static void part(struct walk *w, struct pl_span name, struct pl_span was, struct pl_span is)
{
    bool list = pl_span_is(name, "profiles") || pl_span_is(name, "allow") ||
                pl_span_is(name, "to") || pl_span_is(name, "by");
    differ(w, was, is, list && shorter(was, is));
}

static void parts_or_gone(struct walk *w, struct pl_span name, struct pl_span was,
                          struct pl_span is)
{
    if (was.n && is.n)
        each(w, was, is, part);
    else
        gone(w, name, was, is);
}

static void rule(struct walk *w, struct pl_span name, struct pl_span was, struct pl_span is)
{
    (void)name;
    if (was.n && is.n) {
        each(w, was, is, part);
        return;
    }
    /* What asks for the most may guard an act that is not listed. */
    bool guards = (pl_guard_of(w->was, PL_GUARD_THAW).strictest ||
                   pl_guard_of(w->was, PL_GUARD_LIFECYCLE_ACTS).strictest) &&
                  pl_span_contains(was, "\"approvals\":");
    differ(w, was, is, !is.n && pl_json_member(was, "allow").n && !guards);
}

static uint64_t number(struct pl_span s)
{
    struct pl_json j;
    uint64_t n = UINT64_MAX;
    pl_json_init(&j, s);
    return s.n && pl_json_u53(&j, (UINT64_C(1) << 53) - 1, &n) ? n : UINT64_MAX;
}

static void quota_member(struct walk *w, struct pl_span name, struct pl_span was, struct pl_span is)
{
    differ(w, was, is, pl_span_is(name, "max") && number(is) < number(was));
}

static void quota(struct walk *w, struct pl_span name, struct pl_span was, struct pl_span is)
{
    (void)name;
    if (was.n && is.n)
        each(w, was, is, quota_member);
    else
        differ(w, was, is, was.n == 0);
}

/* To end sooner is no narrowing: an expired policy never changes again, so it ends the key. */
static void life_member(struct walk *w, struct pl_span name, struct pl_span was, struct pl_span is)
{
    const bool less = !is.n && pl_span_is(name, "auto_migrate_to_next_attestation_profile");
    differ(w, was, is,
           less || (pl_span_is(name, "recoverable") && (!is.n || pl_span_is(is, "false"))));
}

/* ---- the fields ---- */

/* The guard of "principals." and a group, or of a field. One that no guard names is guarded as the
 * guards are. */
static enum pl_guard guard_of(const char *prefix, struct pl_span name)
{
    size_t n = strlen(prefix);
    for (unsigned g = 1; g < PL_GUARD_COUNT; g++)
        if (strncmp(pl_guards[g].word, prefix, n) == 0 && pl_span_is(name, pl_guards[g].word + n))
            return (enum pl_guard)g;
    return PL_GUARD_MUTABILITY;
}

static void principal(struct walk *w, struct pl_span name, struct pl_span was, struct pl_span is)
{
    for (unsigned i = 0; i < w->was->principals; i++) {
        const struct pl_principal *pr = pl_policy_principal(w->was, i);
        w->keep |= (w->needed >> i & 1) != 0 && (int)pr->group == (int)w->guard &&
                   pl_span_is(name, pr->name);
    }
    parts_or_gone(w, name, was, is);
    w->keep = false;
}

static void group(struct walk *w, struct pl_span name, struct pl_span was, struct pl_span is)
{
    w->guard = guard_of("principals.", name);
    each(w, was, is, principal);
}

static const struct {
    const char *word;
    bool whole; /* else by its parts */
    compare_fn *compare;
} fields[] = {
    {"lifecycle", false, life_member},
    {"operations", false, rule},
    {"profiles", false, gone},
    {"vault_profiles", false, gone},
    {"quotas", false, quota},
    {"staging", true, parts_or_gone},
    {"", true, widens}, /* any other */
};

static void field(struct walk *w, struct pl_span name, struct pl_span was, struct pl_span is)
{
    size_t row = 0;
    while (*fields[row].word && !pl_span_is(name, fields[row].word))
        row++;
    w->guard = guard_of("", name);
    if (pl_span_is(name, "principals"))
        each(w, was, is, group);
    else if (!fields[row].whole)
        each(w, was, is, fields[row].compare);
    else if (!pl_span_is(name, "salt"))
        fields[row].compare(w, name, was, is);
}

struct pl_policy_change pl_policy_change(const struct pl_policy *was, const struct pl_policy *is,
                                         pl_difference_fn *tell, void *arg)
{
    struct walk w = {.tell = tell, .arg = arg, .was = was, .needed = pl_guards_need(was)};
    each(&w, pl_policy_text(was), pl_policy_text(is), field);
    w.changes |= pl_keep_guards(was, is) | pl_unlock_guards(was, is);
    return (struct pl_policy_change){w.changes, w.changes != 0 && !w.widens};
}

/* ---- in words ---- */

struct telling {
    struct pl_wr *w;
    const struct pl_policy *was, *is;
    char part[POINTER]; /* the last that was said whole */
    uint64_t joined;    /* principals of `is` */
};

/* "/principals/apps/a/kind" is about "/principals/apps/a", "/lifecycle/expires" about its field. */
static struct pl_span part_of(const struct pl_difference *d)
{
    unsigned deep = d->guard <= PL_GUARD_PLATFORMS                                   ? 3
                    : d->guard == PL_GUARD_LIFECYCLE || d->guard == PL_GUARD_STAGING ? 1
                                                                                     : 2;
    size_t n = 0;
    for (unsigned i = 0; d->pointer[n] && (i += d->pointer[n] == '/') <= deep;)
        n++;
    return pl_span(d->pointer, n);
}

static void tell_one(void *arg, const struct pl_difference *d)
{
    struct telling *t = arg;
    struct pl_span part = part_of(d);
    pl_wr_str(t->w, d->narrows ? " It takes away " : " It WIDENS ");
    pl_wr_str(t->w, d->pointer);
    pl_wr_str(t->w, ".");
    if (pl_span_is(part, t->part))
        return;
    size_t from = t->w->n;
    uint64_t who = pl_policy_say_part(t->w, t->is, d->guard, part);
    t->joined |= d->pointer[part.n] ? 0 : who;
    if (t->w->n == from && !d->narrows) { /* it is gone, and held something back */
        pl_wr_str(t->w, " Gone:");
        pl_policy_say_part(t->w, t->was, d->guard, part);
    }
    memcpy(t->part, part.p, part.n);
    t->part[part.n] = 0;
}

pl_err pl_policy_say_change(struct pl_wr *out, const struct pl_policy *was,
                            const struct pl_policy *is)
{
    struct telling t = {.w = out, .was = was, .is = is};
    pl_policy_change(was, is, tell_one, &t);
    if (was->owner_quorum != is->owner_quorum) { /* also where nobody wrote it: it is all of them */
        t.joined |= is->group[PL_GROUP_OWNER];
        pl_say(out, " It takes %u of the owners where it took %u:", is->owner_quorum,
               was->owner_quorum);
    } else if (t.joined) {
        pl_wr_str(out, " Who joins is meant here:");
    }
    if (t.joined)
        pl_policy_say_of(out, is, t.joined);
    return pl_wr_end(out);
}

/* ---- at all vaults ---- */

struct pieces {
    const uint8_t *from;
    size_t n;
    struct pl_span all[2 * PL_POLICY_PRINCIPALS + 3];
};

/* Instead of a value: "". */
static void blank(struct pieces *p, struct pl_span value)
{
    if (value.n == 0)
        return;
    p->all[p->n++] = pl_span(p->from, (size_t)(value.p - p->from));
    p->all[p->n++] = PL_LIT("\"\"");
    p->from = value.p + value.n;
}

pl_err pl_policy_common(struct pl_crypto *c, uint8_t out[static 32], struct pl_span canonical)
{
    struct pieces p = {.from = canonical.p};
    struct pl_json j;
    struct pl_span key, value;
    pl_json_init(&j, pl_json_member(pl_json_member(canonical, "principals"), "owner"));
    for (pl_json_object(&j); pl_json_key(&j, &key) && pl_json_raw(&j, &value);) {
        PL_REQUIRE(p.n < 2 * PL_POLICY_PRINCIPALS, POLICY_LIMIT);
        blank(&p, pl_json_member(value, "spki_sha256"));
    }
    blank(&p, pl_json_member(canonical, "salt")); /* the last: members are sorted */
    p.all[p.n++] = pl_span(p.from, (size_t)(canonical.p + canonical.n - p.from));
    return pl_sha256(c, out, p.all, p.n);
}

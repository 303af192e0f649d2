#include "tools/constellation/terms.h"
#include "attest/attest.h"
#include "attest/tpm/personal.h"
#include "policy/team/closing.h"
#include "private/explain.h"
#include "tools/constellation/tpms.h"

#include <string.h>
#include <strings.h>

enum { PROFILE_BYTES = 16 * 1024 };

struct merge {
    const struct constellation *c;
    struct pl_span draft, old;
    struct pl_span related[PROFILES_MAX]; /* the profiles in force that may give it terms */
    size_t n;
    bool divides;  /* the builds that only other profiles list are left out */
    bool is_empty; /* and none remains */
};

bool array_lists(struct pl_span array, struct pl_span quoted)
{
    return array.n && quoted.n && memmem(array.p, array.n, quoted.p, quoted.n);
}

static struct pl_span measured(struct pl_span profile, const char *claim)
{
    return pl_json_member(pl_json_member(profile, "measurements"), claim);
}

static const struct kind *kind_of(struct pl_span profile)
{
    return kind_in(pl_json_member(profile, "measurements"));
}

/* ---- Which profiles have terms for a draft --------------------------------------------------- */

static bool shares_build(struct pl_span old, struct pl_span draft)
{
    const char *claim = kind_of(draft)->claim[0];
    struct pl_span value;
    struct pl_json j;
    pl_json_init(&j, measured(draft, claim));
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &value);)
        if (array_lists(measured(old, claim), value))
            return true;
    return false;
}

static void find_related(struct merge *m, bool same_tee)
{
    const struct pl_span tee = pl_json_member(m->draft, "tee");
    struct pl_span old;
    struct pl_json j;
    pl_json_init(&j, derive_profiles(m->c));
    for (pl_json_array(&j); m->n < PROFILES_MAX && pl_json_item(&j) && pl_json_raw(&j, &old);)
        if (kind_of(old) == kind_of(m->draft) &&
            (same_tee ? pl_span_eq(pl_json_member(old, "tee"), tee) : shares_build(old, m->draft)))
            m->related[m->n++] = old;
}

/* A new TPM enrolment authority is a TEE of its own, for the same builds. */
static struct merge begin(const struct constellation *c, struct pl_span draft)
{
    struct merge m = {.c = c, .draft = draft};
    if (kind_of(draft))
        find_related(&m, true);
    if (kind_of(draft) && m.n == 0)
        find_related(&m, false);
    return m;
}

/* ---- Merging --------------------------------------------------------------------------------- */

static bool belongs_elsewhere(const struct merge *m, const char *claim, struct pl_span value)
{
    const struct pl_span own = measured(m->old, claim);
    if (!m->divides || !own.n || array_lists(own, value))
        return false;
    for (size_t i = 0; i < m->n; i++)
        if (array_lists(measured(m->related[i], claim), value))
            return true;
    return false;
}

static void put_builds(struct pl_jw *w, struct merge *m, const char *claim, struct pl_span values)
{
    struct pl_span value;
    struct pl_json j;
    size_t n = 0;
    pl_jw_open(w, '[');
    pl_json_init(&j, values);
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &value);) {
        if (belongs_elsewhere(m, claim, value))
            continue;
        pl_jw_raw(w, value);
        n++;
    }
    pl_jw_close(w, ']');
    m->is_empty |= n == 0;
}

typedef void put_member(struct pl_jw *w, struct merge *m, const char *name, struct pl_span drafted);

/* Calls `put` for the members of `draft`, and then for those that only `old` has. */
static void put_object(struct pl_jw *w, struct merge *m, struct pl_span draft, struct pl_span old,
                       put_member *put)
{
    char name[PL_JSON_KEY_BYTES + 1];
    const struct pl_span objects[] = {draft, old};
    pl_jw_open(w, '{');
    for (size_t i = 0; i < 2; i++) {
        struct pl_span key, value;
        struct pl_json j;
        pl_json_init(&j, objects[i]);
        for (pl_json_object(&j); pl_json_key(&j, &key);) {
            snprintf(name, sizeof(name), "%.*s", (int)key.n, (const char *)key.p);
            if (pl_json_raw(&j, &value) && (i == 0 || !pl_json_member(draft, name).n))
                put(w, m, name, pl_json_member(draft, name));
        }
    }
    pl_jw_close(w, '}');
}

static void put_measurement(struct pl_jw *w, struct merge *m, const char *claim,
                            struct pl_span drafted)
{
    pl_jw_key(w, claim);
    if (drafted.n)
        put_builds(w, m, claim, drafted);
    else
        pl_jw_raw(w, measured(m->old, claim));
}

/* A profile that is not divided takes the place of all related ones, so it needs their vaults. */
static bool inherits_platform(const struct merge *m, struct pl_span value)
{
    for (size_t i = 0; !m->divides && i < m->n; i++) {
        const struct pl_span listed = pl_json_member(m->related[i], "platforms");
        if (pl_span_is(listed, "\"any\"") || array_lists(listed, value))
            return true;
    }
    return false;
}

/* Whoever adds a vault asks for its machine to be accepted. */
static void put_platforms(struct pl_jw *w, const struct merge *m, struct pl_span old)
{
    const struct record *r = &m->c->r;
    struct pl_span value;
    struct pl_json j;
    pl_jw_open(w, '[');
    pl_json_init(&j, old);
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &value);)
        pl_jw_raw(w, value);
    for (const struct member *v = r->member; v < r->member + r->members; v++) {
        const struct pl_span evidence = pl_span_str(v->evidence);
        value = pl_json_member(evidence, "platform");
        if ((v->joins || inherits_platform(m, value)) && !v->leaves &&
            kind_in(evidence) == kind_of(m->draft) && !array_lists(pl_wr_span(w->w), value))
            pl_jw_raw(w, value);
    }
    pl_jw_close(w, ']');
}

/* The record has only the statuses beyond the default ones, of all profiles together. */
static bool has_chosen_tcb(const struct constellation *c)
{
    unsigned listed = 0;
    struct pl_span profile, status;
    struct pl_json j, each;
    pl_json_init(&j, derive_profiles(c));
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &profile);) {
        pl_json_init(&each, pl_json_member(profile, "tcb"));
        for (pl_json_array(&each); pl_json_item(&each) && pl_json_plain(&each, &status);)
            listed |= PL_TCB_BIT(pl_tcb_parse(status)) & ~PL_TCB_FLOOR;
    }
    return tool_nth_if_taken(c->t, "tcb", 0) || listed != c->r.tcb;
}

/* Whether the member comes from the vaults' evidence or from the record. */
static bool is_drafted(const struct merge *m, const char *name, struct pl_span drafted)
{
    static const char *const own[] = {"tee", "roots", "memory", "config_root"};
    if (strcmp(name, "tcb") == 0)
        return has_chosen_tcb(m->c);
    if (strcmp(name, "min_tcb") == 0)
        return strcmp(kind_of(m->draft)->tee, "snp") == 0;
    for (size_t i = 0; i < sizeof(own) / sizeof(*own); i++)
        if (strcmp(name, own[i]) == 0)
            return drafted.n > 0;
    return drafted.n && strcmp(name, "platforms") != 0 && !shares_build(m->old, m->draft);
}

static void put_term(struct pl_jw *w, struct merge *m, const char *name, struct pl_span drafted)
{
    const struct pl_span old = pl_json_member(m->old, name);
    const struct pl_span value = !old.n || is_drafted(m, name, drafted) ? drafted : old;
    if (value.n == 0)
        return;
    pl_jw_key(w, name);
    if (strcmp(name, "measurements") == 0)
        put_object(w, m, drafted, old, put_measurement);
    else if (strcmp(name, "platforms") == 0 && value.p[0] == '[')
        put_platforms(w, m, value);
    else
        pl_jw_raw(w, value);
}

static pl_err put_merged(struct pl_wr *out, struct merge *m, struct pl_span old)
{
    struct pl_jw w = pl_jw(out);
    m->old = old;
    m->is_empty = false;
    put_object(&w, m, m->draft, old, put_term);
    return pl_wr_end(out);
}

pl_err terms_keep(struct pl_wr *out, const struct constellation *c, struct pl_span draft)
{
    struct merge m = begin(c, draft);
    for (size_t i = 0; i < m.n; i++)
        if (shares_build(m.related[i], draft))
            return put_merged(out, &m, m.related[i]);
    return put_merged(out, &m, m.n ? m.related[0] : PL_LIT("{}"));
}

static pl_err divide(struct profiles *out, const struct constellation *c, struct pl_span draft)
{
    struct merge m = begin(c, draft);
    m.divides = true;
    for (size_t i = 0; i < m.n; i++) {
        struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PROFILE_BYTES);
        PL_TRY(put_merged(&text, &m, m.related[i]));
        PL_TRY(m.is_empty ? PL_OK : profiles_add_once(out, pl_wr_span(&text)));
    }
    return m.n ? PL_OK : profiles_add(out, draft);
}

pl_err terms_keep_each(struct profiles *out, const struct constellation *c,
                       const struct profiles *drafts)
{
    for (size_t i = 0; i < drafts->n; i++)
        PL_TRY(divide(out, c, pl_span_str(drafts->text[i])));
    return PL_OK;
}

/* ---- Withdrawing what no vault needs --------------------------------------------------------- */

static struct pl_span fact(const struct member *v, const char *name)
{
    return pl_json_member(pl_span_str(v->evidence), name);
}

static bool knows_all_vaults(const struct record *r)
{
    for (const struct member *v = r->member; v < r->member + r->members; v++)
        if (!v->leaves && !*v->evidence)
            return false;
    return r->members > 0;
}

pl_err terms_without_debug(struct pl_wr *out, struct pl_span profile)
{
    return pl_profile_without(out, profile, PL_LIT("[]"), false);
}

static bool had_debug(const struct constellation *c, struct pl_span profile)
{
    struct pl_span old;
    struct pl_json j;
    pl_json_init(&j, derive_profiles(c));
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &old);)
        if (pl_span_is(pl_json_member(old, "debug"), "true") && shares_build(old, profile))
            return true;
    return false;
}

bool terms_need_debug(const struct constellation *c, struct pl_span profile, bool with_retirees)
{
    const struct record *r = &c->r;
    const struct kind *kind = kind_of(profile);
    for (const struct member *v = r->member; v < r->member + r->members; v++)
        if (member_is_needed(v, with_retirees) && pl_span_is(fact(v, "debug"), "true") &&
            (!kind || array_lists(measured(profile, kind->claim[0]), fact(v, kind->claim[0]))))
            return true;
    return !knows_all_vaults(r) && (!kind || had_debug(c, profile));
}

/* A profile may have the hexadecimal digits of a machine's id in either case. */
static bool runs_on(const struct member *v, struct pl_span machine)
{
    const struct pl_span own = fact(v, "platform");
    return own.n == machine.n &&
           strncasecmp((const char *)own.p, (const char *)machine.p, own.n) == 0;
}

/* Only a stored record says on which machine a lost vault ran. Without one, any machine that has no
 * vault may be that one. */
static bool has_departed(const struct constellation *c, struct pl_span machine, bool with_retirees)
{
    bool departed = c->team.team || c->derived;
    for (const struct member *v = c->r.member; v < c->r.member + c->r.members; v++) {
        if (!runs_on(v, machine))
            continue;
        if (member_is_needed(v, with_retirees))
            return false;
        departed = true;
    }
    return departed && knows_all_vaults(&c->r);
}

bool terms_is_vacated(const struct constellation *c, struct pl_span machine, bool is_marked)
{
    bool is_left = is_marked || knows_all_vaults(&c->r);
    for (const struct member *v = c->r.member; v < c->r.member + c->r.members; v++) {
        if (runs_on(v, machine) && !v->leaves)
            return false;
        is_left |= runs_on(v, machine);
    }
    return is_left;
}

/* Appends the profile's `platforms` without departed machines, and returns whether any is left.
 * The lists of enrolled TPMs are left to tpms_put(). */
static bool put_remaining(struct pl_wr *out, const struct constellation *c, struct pl_span profile,
                          bool with_retirees)
{
    const struct pl_span listed = pl_json_member(profile, "platforms");
    struct pl_jw w = pl_jw(out);
    struct pl_span machine;
    struct pl_json j;
    if (!listed.n || listed.p[0] != '[' ||
        (tpms_are_listed(c) && pl_profile_is_enrolled(profile))) {
        pl_wr_bytes(out, listed);
        return true;
    }
    pl_jw_open(&w, '[');
    pl_json_init(&j, listed);
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &machine);)
        if (!has_departed(c, machine, with_retirees))
            pl_jw_raw(&w, machine);
    pl_jw_close(&w, ']');
    return !pl_span_is(pl_wr_span(out), "[]");
}

static pl_err narrow(struct pl_wr *out, bool *has_machine, const struct constellation *c,
                     struct pl_span profile, bool with_retirees)
{
    struct pl_wr machines PL_CLEANUP(pl_wr_free) = pl_wr_heap(PROFILE_BYTES);
    char name[PL_JSON_KEY_BYTES + 1];
    struct pl_jw w = pl_jw(out);
    struct pl_span key, value;
    struct pl_json j;
    *has_machine = put_remaining(&machines, c, profile, with_retirees);
    PL_TRY(pl_wr_end(&machines));
    pl_jw_open(&w, '{');
    pl_json_init(&j, profile);
    for (pl_json_object(&j); pl_json_key(&j, &key);) {
        snprintf(name, sizeof(name), "%.*s", (int)key.n, (const char *)key.p);
        if (!pl_json_raw(&j, &value))
            break;
        if (strcmp(name, "platforms") == 0 && *has_machine)
            value = pl_wr_span(&machines);
        if (strcmp(name, "debug") != 0 || terms_need_debug(c, profile, with_retirees))
            pl_jw_put_raw(&w, name, value);
    }
    pl_jw_close(&w, '}');
    PL_TRY(pl_json_end(&j));
    return pl_wr_end(out);
}

pl_err terms_narrow(struct pl_wr *out, const struct constellation *c, struct pl_span profile,
                    bool with_retirees)
{
    bool has_machine;
    return narrow(out, &has_machine, c, profile, with_retirees);
}

pl_err terms_narrow_each(struct profiles *out, const struct constellation *c,
                         const struct profiles *profiles)
{
    for (size_t i = 0; i < profiles->n; i++) {
        struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PROFILE_BYTES);
        bool has_machine;
        PL_TRY(narrow(&text, &has_machine, c, pl_span_str(profiles->text[i]), true));
        PL_TRY(has_machine ? profiles_add_once(out, pl_wr_span(&text)) : PL_OK);
    }
    if (profiles->n && !out->n)
        return pl_hsm_explain(
            PL_FAIL(CONSTELLATION_MEMBER),
            "no vault profile lists a remaining vault's machine under `platforms`");
    return PL_OK;
}

/* Whom a name means, and the view of who can do what. */
#include "client/admin/access.h"
#include "policy/customer.h"
#include "private/mounts.h"
#include "policy/team/builds.h"

#include <stdio.h>
#include <string.h>

enum { JSON_MAX = 16 << 20 };

void pl_put_operations(struct pl_wr *w, uint64_t ops)
{
    while (ops) {
        pl_wr_str(w, pl_op_row((enum pl_op)__builtin_ctzll(ops))->word);
        ops &= ops - 1;
        pl_wr_str(w, !ops ? "" : (ops & (ops - 1)) ? ", " : " and ");
    }
}

/* ---- Names ----------------------------------------------------------------------------------- */

/* A group has the rights that all its members get from the same principals. */
static void find_in_roster(struct pl_grantee *g, const struct pl_policy *p,
                           const struct pl_roster *r)
{
    const struct pl_span name = pl_span_str(g->name);
    uint64_t shared = UINT64_MAX;
    bool any = false, admins = true;
    for (size_t i = 0; i < pl_policy_principals(p); i++) {
        const struct pl_principal *pr = pl_policy_principal(p, i);
        if (pr->kind == g->kind && pl_principal_is_of(pr, r) &&
            pl_span_eq(pl_principal_team_name(p, pr), name))
            g->own = UINT64_C(1) << i;
        g->jointly |= (uint64_t)(pr->kind == PL_KIND_TEAM && pl_principal_is_of(pr, r)) << i;
    }
    for (const struct pl_roster_member *m = r->member; m < r->member + r->m.members.n; m++) {
        if (g->kind == PL_KIND_MEMBER ? !pl_span_is(name, m->name)
                                      : !pl_roster_in_group(r, m, name))
            continue;
        shared &= pl_member_principals(p, r, m);
        admins &= m->admin_bit != 0;
        any = true;
    }
    g->jointly = any && admins ? g->jointly : 0;
    g->all = g->own | (any ? shared : 0) | (r->m.quorum == 1 ? g->jointly : 0);
}

static uint64_t principals_named(const struct pl_policy *p, const struct pl_access_spec *spec)
{
    uint64_t found = 0;
    for (size_t i = 0; i < pl_policy_principals(p); i++) {
        const struct pl_principal *pr = pl_policy_principal(p, i);
        const struct pl_principal_ref full = pl_principal_ref(pr);
        const bool named =
            spec->key_sha256
                ? pr->kind == PL_KIND_KEY && memcmp(pr->spki_sha256, spec->key_sha256, 32) == 0
                : strcmp(spec->who, full.text) == 0 || strcmp(spec->who, pr->name) == 0;
        found |= (uint64_t)named << i;
    }
    return found;
}

static pl_err find_in_policy(struct pl_grantee *g, struct pl_app *app, const struct pl_policy *p,
                             const struct pl_roster *roster, const struct pl_access_spec *spec)
{
    g->own = g->all = principals_named(p, spec);
    if (spec->key_sha256) {
        g->kind = PL_KIND_KEY;
        if (g->own || !roster || !pl_policy_team_owner(p, roster->team))
            return PL_OK;
        return pl_admin_refuse(app, PL_FAIL(POLICY_NAME),
                               "no member has this key; first run `pleiad team add`");
    }
    if (!g->own)
        return pl_admin_refuse(app, PL_FAIL(POLICY_NAME), "%s %.64s",
                               roster ? "neither the team nor the policy has a"
                                      : "give a public key file, since the policy has no",
                               spec->who);
    if (g->own & (g->own - 1))
        return pl_admin_refuse(app, PL_FAIL(POLICY_TWICE), "write GROUP/%s", spec->who);
    const struct pl_principal *pr = pl_policy_principal(p, (size_t)__builtin_ctzll(g->own));
    if (pr->kind == PL_KIND_MEMBER && pl_principal_is_of(pr, roster))
        g->all |=
            pl_member_principals(p, roster, pl_roster_named(roster, pl_principal_team_name(p, pr)));
    return PL_OK;
}

pl_err pl_grantee_find(struct pl_grantee *out, struct pl_app *app, const struct pl_policy *p,
                       const struct pl_roster *roster, const struct pl_access_spec *spec)
{
    const struct pl_span name = pl_span_str(spec->who);
    const struct pl_roster_member *member = spec->key_sha256
                                                ? pl_roster_by_key(roster, spec->key_sha256)
                                                : pl_roster_named(roster, name);
    *out = (struct pl_grantee){0};
    if (!roster || (!member && (spec->key_sha256 || !pl_roster_has_group(roster, name))))
        return find_in_policy(out, app, p, roster, spec);
    out->kind = member ? PL_KIND_MEMBER : PL_KIND_TEAM_GROUP;
    out->name = member ? member->name : spec->who;
    find_in_roster(out, p, roster);
    /* The policy may also name a member's key itself, or use this name for somebody else. */
    out->all |= principals_named(p, spec) & ~out->jointly;
    return PL_OK;
}

/* ---- The view -------------------------------------------------------------------------------- */

struct view {
    struct pl_jw j;
    struct pl_wr text;
    const struct pl_policy *p;
    const struct pl_roster *roster;
    bool is_kv_key; /* only its owner deletes it, whatever the policy says */
};

static void view_free(struct view *v) { pl_wr_free(&v->text); }

static void put_text(struct view *v, const char *member)
{
    pl_jw_put_str(&v->j, member, pl_wr_span(&v->text));
    v->text.n = 0;
}

static void put_members(struct view *v, size_t principal)
{
    const struct pl_roster *r = v->roster;
    const bool quorum = pl_policy_principal(v->p, principal)->kind == PL_KIND_TEAM;
    pl_jw_put_open(&v->j, "members", '[');
    for (const struct pl_roster_member *m = r->member; m < r->member + r->m.members.n; m++)
        if (quorum ? m->admin_bit != 0 : (pl_member_principals(v->p, r, m) >> principal & 1) != 0)
            pl_jw_text(&v->j, m->name);
    pl_jw_close(&v->j, ']');
}

static void put_builds(struct view *v, uint32_t profiles)
{
    pl_jw_put_open(&v->j, "builds", '[');
    for (; profiles; profiles &= profiles - 1) {
        const size_t i = (size_t)__builtin_ctz(profiles);
        char text[sizeof("listed for ") + PL_POLICY_NAME];
        (void)snprintf(text, sizeof(text), "%s%s",
                       pl_profile_is_reference(v->p, i) ? "listed for " : "",
                       pl_policy_profile_name(v->p, i));
        pl_jw_text(&v->j, text);
    }
    pl_jw_close(&v->j, ']');
}

/* Opens the object of a right. */
static void begin_right(struct view *v, size_t principal)
{
    const struct pl_principal *pr = pl_policy_principal(v->p, principal);
    pl_jw_open(&v->j, '{');
    pl_describe_who(&v->text, v->p, UINT64_C(1) << principal, v->roster);
    put_text(v, "who");
    pl_jw_put_text(&v->j, "principal", pl_principal_ref(pr).text);
    if (pl_principal_is_of(pr, v->roster))
        put_members(v, principal);
    if (pr->kind == PL_KIND_TEE)
        put_builds(v, pr->profiles);
}

static void put_rule(struct view *v, size_t i)
{
    const struct pl_rule_info rule = pl_policy_rule(v->p, i);
    const uint64_t ops = rule.deny ? rule.ops : rule.ops & ~pl_policy_never(v->p);
    pl_jw_put_open(&v->j, rule.deny ? "cannot" : "can", '[');
    for (enum pl_op op = PL_OP_NONE + 1; op < PL_OP_COUNT; op++)
        if (ops & PL_OP_BIT(op))
            pl_jw_text(&v->j, pl_op_row(op)->word);
    pl_jw_close(&v->j, ']');
    pl_put_text(&v->j, "rule", rule.id);
    if (rule.conditional) {
        pl_describe_condition(&v->text, v->p, i);
        put_text(v, "if");
    }
    pl_jw_close(&v->j, '}');
}

static void put_act(struct view *v, size_t principal, const char *act, enum pl_guard guard)
{
    begin_right(v, principal);
    pl_jw_put_open(&v->j, "can", '[');
    pl_jw_text(&v->j, act);
    pl_jw_close(&v->j, ']');
    if (guard && pl_policy_guard_is_joint(v->p, guard, UINT64_C(1) << principal)) {
        pl_describe_guard(&v->text, v->p, guard, v->roster);
        put_text(v, "needs");
    }
    pl_jw_close(&v->j, '}');
}

/* All fields that can change have the same entry. */
static enum pl_guard widening_guard(const struct pl_policy *p)
{
    enum pl_guard g = PL_GUARD_OWNER;
    while (g < PL_GUARD_MUTABILITY && !pl_policy_guard_is_open(p, g))
        g++;
    return g;
}

static void put_rights(struct view *v, size_t principal)
{
    const struct {
        const char *act;
        enum pl_guard guard;
    } acts[] = {{"change the policy", widening_guard(v->p)},
                {"freeze and remove rights", PL_GUARD_NARROW},
                {"unfreeze", PL_GUARD_THAW},
                {pl_policy_customer(v->p) ? "rebuild lost shares" : "replicate and move",
                 PL_GUARD_TRANSFER},
                {"delete", PL_GUARD_LIFECYCLE_ACTS}};
    const bool deletes =
        !v->is_kv_key || pl_policy_principal(v->p, principal)->group == PL_GROUP_OWNER;
    for (size_t i = 0; i < pl_policy_rules(v->p); i++) {
        const struct pl_rule_info rule = pl_policy_rule(v->p, i);
        if (rule.deny || !(rule.to >> principal & 1) || !(rule.ops & ~pl_policy_never(v->p)))
            continue;
        begin_right(v, principal);
        put_rule(v, i);
    }
    for (size_t i = 0; i < sizeof(acts) / sizeof(*acts); i++)
        if (pl_policy_guard_by(v->p, acts[i].guard) >> principal & 1 &&
            (deletes || acts[i].guard != PL_GUARD_LIFECYCLE_ACTS))
            put_act(v, principal, acts[i].act, acts[i].guard);
    if (pl_policy_staging(v->p) >> principal & 1)
        put_act(v, principal, "propose builds", PL_GUARD_NONE);
    if (pl_policy_approvers(v->p) >> principal & 1)
        put_act(v, principal, "approve requests", PL_GUARD_NONE);
}

/* A view of one vault's policy would hide a right that another still grants. */
static pl_err common_policy(const struct pl_policy **out, struct pl_admin *a)
{
    char first[65], other[65];
    *out = NULL;
    for (const struct pl_update_seat *s = a->update.at; s < a->update.at + a->update.vaults; s++) {
        if (!s->was)
            continue;
        PL_TRY(pl_admin_digest(*out ? other : first, a->app->crypto, s->was));
        if (*out && strcmp(first, other) != 0)
            return pl_admin_refuse(a->app, PL_FAIL(CHANGE_ALONE),
                                   "the vaults have different policies; run `pleiad repair`");
        *out = *out ? *out : s->was;
    }
    PL_REQUIRE(*out, RECOVER_FEW);
    return PL_OK;
}

static pl_err describe(struct pl_hsm_result **out, struct pl_admin *a,
                       const struct pl_access_spec *spec)
{
    struct pl_wr json PL_CLEANUP(pl_wr_free) = pl_wr_heap(JSON_MAX);
    struct view v PL_CLEANUP(view_free) = {.j = pl_jw(&json),
                                           .text = pl_wr_heap((size_t)8 * PL_POLICY_BYTES),
                                           .roster = pl_anchor_roster(a->key.anchor),
                                           .is_kv_key = pl_kv_is_key_name(a->info.name)};
    struct pl_grantee who = {.all = UINT64_MAX};
    PL_TRY(pl_admin_read(a));
    PL_TRY(common_policy(&v.p, a));
    if (spec->who || spec->key_sha256)
        PL_TRY(pl_grantee_find(&who, a->app, v.p, v.roster, spec));
    pl_jw_open(&v.j, '[');
    for (size_t i = 0; i < pl_policy_principals(v.p); i++)
        if ((who.all | who.jointly) >> i & 1)
            put_rights(&v, i);
    for (size_t i = 0; who.all && i < pl_policy_rules(v.p); i++) {
        if (!pl_policy_rule(v.p, i).deny)
            continue;
        pl_jw_open(&v.j, '{');
        pl_put_text(&v.j, "who", "everybody");
        put_rule(&v, i);
    }
    pl_jw_close(&v.j, ']');
    PL_TRY(pl_wr_end(&v.text));
    return pl_result_of(out, &json, 0);
}

pl_err pl_admin_access(struct pl_admin *admin, const struct pl_access_spec *spec,
                       struct pl_hsm_result **out)
{
    struct pl_access_spec s = PL_OR_DEFAULTS(spec);
    *out = NULL;
    PL_TRY(pl_admin_begin(admin));
    return pl_admin_leave(admin, describe(out, admin, &s));
}

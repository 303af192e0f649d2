/* The template of the application that created a key: what a promotion or retirement would make of
 * it, and whether it still admits a retired build. */
#include "client/inventory/builds.h"
#include "client/inventory/origin.h"
#include "client/admin/admin.h"
#include "client/holds/holds.h"
#include "client/records/kinds/retirement.h"
#include "client/records/kinds/template.h"
#include "client/vault_list/team.h"
#include "policy/change.h"
#include "private/templates.h"
#include "vault/team/retired.h"

#include <stdio.h>
#include <string.h>

struct approved {
    struct pl_hsm *hsm, *borrowed;
    struct pl_hold_set holds; /* read only for a draft */
    struct pl_register reg;
    struct pl_cell cell;
    const struct pl_update_seat *seat; /* a vault for which a change is planned */
    const char *name;                  /* NULL: the key has no template */
    /* The templates of that name, of which the last is the newest. */
    uint8_t digest[PL_TEMPLATES_MAX][PL_SHA256_BYTES];
    size_t templates;
    /* The one that is loaded. */
    struct pl_template_memo memo;
    struct pl_policy *policy, *next; /* NULL: the text is not known */
};

static void approved_free(struct approved *t)
{
    pl_policy_free(t->policy);
    pl_policy_free(t->next);
    pl_hold_set_free(&t->holds);
    pl_cell_free(&t->cell);
    pl_register_close(&t->reg);
    pl_hsm_close(t->borrowed);
}

static bool has_digest(const struct approved *t, const struct pl_policy *p,
                       const uint8_t digest[static 32])
{
    return pl_template_has_digest(t->reg.crypto, pl_policy_text(p), digest);
}

static pl_err load(struct approved *t, size_t i)
{
    const uint8_t *digest = t->digest[i];
    pl_policy_free(t->policy);
    t->policy = NULL;
    pl_cell_free(&t->cell);
    t->cell = (struct pl_cell){0};
    PL_TRY(pl_template_memo_read(&t->memo, &t->reg, &t->cell, digest));
    if (!t->memo.policy.n && has_digest(t, t->seat->was, digest))
        t->memo.policy = pl_policy_text(t->seat->was);
    if (!t->memo.policy.n && has_digest(t, t->seat->next, digest))
        t->memo.policy = pl_policy_text(t->seat->next);
    return t->memo.policy.n ? pl_policy_load(&t->policy, t->reg.crypto, t->memo.policy, NULL)
                            : PL_OK;
}

/* A key that gets a reference in place of its builds keeps them through the list. */
static bool is_changing(const struct pl_update_seat *s)
{
    return s->next && (s->changed || pl_update_due(s)) &&
           !(pl_policy_reference(s->next) && s->act.op == PL_OP_UPDATE_POLICY);
}

static void find_templates(struct approved *t, struct pl_approved_policies all,
                           const struct pl_origin *origin)
{
    for (size_t i = 0; !t->name && i < all.n; i++)
        if (origin->before_annex ? has_digest(t, t->seat->was, all.v[i].sha256)
                                 : strcmp(all.v[i].name, origin->approved_policy) == 0)
            t->name = all.v[i].name;
    for (size_t i = 0; t->name && i < all.n; i++)
        if (strcmp(all.v[i].name, t->name) == 0)
            memcpy(t->digest[t->templates++], all.v[i].sha256, PL_SHA256_BYTES);
}

static pl_err find(struct approved *t, struct pl_admin *a)
{
    const struct pl_roster *roster = pl_anchor_roster(a->key.anchor);
    struct pl_origin origin;
    for (size_t i = 0; i < a->update.vaults; i++)
        t->seat = is_changing(&a->update.at[i]) ? &a->update.at[i] : t->seat;
    if (!t->seat ||
        (!pl_policy_group(t->seat->was, PL_GROUP_APPS) && a->update.op != PL_OP_RETIRE) ||
        !roster || !pl_member_creates(pl_anchor_member(a->key.anchor, a->app)))
        return PL_OK;
    PL_TRY(pl_admin_origin(&origin, &t->borrowed, a));
    t->hsm = a->hsm ? a->hsm : t->borrowed;
    PL_TRY(pl_register_open(&t->reg, t->hsm, 0));
    if (!pl_policy_group(t->seat->was, PL_GROUP_APPS))
        return PL_OK;
    PL_REQUIRE(origin.described || origin.refused, RECOVER_FEW);
    find_templates(t, roster->approved, &origin);
    return PL_OK;
}

static struct pl_span profile_of(const struct pl_policy *p, size_t i)
{
    return pl_json_member(pl_json_member(pl_policy_text(p), "profiles"),
                          pl_policy_profile_name(p, i));
}

static bool admits(const struct pl_policy *p, struct pl_span profile)
{
    for (size_t i = 0; i < pl_policy_profiles(p); i++)
        if (pl_span_eq(profile_of(p, i), profile))
            return true;
    return false;
}

/* The name in `p` of a build that `with` admits and `without` does not; NULL if there is none. */
static const char *differing_build(const struct pl_policy *p, const struct pl_policy *with,
                                   const struct pl_policy *without)
{
    for (size_t i = 0; i < pl_policy_profiles(p); i++) {
        const struct pl_span profile = profile_of(p, i);
        if (profile.n && admits(with, profile) && !admits(without, profile))
            return pl_policy_profile_name(p, i);
    }
    return NULL;
}

/* Whether this change or an earlier one has retired a build of the template. A promotion undoes
 * that. */
static bool is_retired(const struct approved *t, size_t build)
{
    const struct pl_span profile = profile_of(t->policy, build);
    const bool admitted = admits(t->seat->was, profile);
    if (pl_profile_is_reference(t->policy, build))
        return false;
    if (profile.n && admitted != admits(t->seat->next, profile))
        return admitted;
    return pl_hold_set_stops_literal(&t->holds, t->policy, t->name,
                                     pl_policy_profile_sha256(t->policy, build)) ||
           pl_template_memo_retires(&t->memo, pl_policy_profile_name(t->policy, build));
}

static pl_err set_retired(struct approved *t, const char *build, const uint8_t profile[static 32],
                          bool retired)
{
    struct pl_retirement r;
    (void)snprintf(r.application, sizeof(r.application), "%s",
                   t->name ? t->name : PL_UNNAMED_APPLICATION);
    (void)snprintf(r.build, sizeof(r.build), "%s", build);
    memcpy(r.profile, profile, sizeof(r.profile));
    return pl_retirement_set(&t->reg, &r, retired);
}

/* For each build that `with` admits and `without` does not. */
static pl_err set_each_retired(struct approved *t, const struct pl_policy *with,
                               const struct pl_policy *without, bool retired)
{
    for (size_t i = 0; i < pl_policy_profiles(with); i++)
        if (!pl_profile_is_reference(with, i) && !admits(without, profile_of(with, i)))
            PL_TRY(set_retired(t, pl_policy_profile_name(with, i),
                               pl_policy_profile_sha256(with, i), retired));
    return PL_OK;
}

/* A vault profile's memo has the digest of its name, and so bars nobody. It only tells a repeated
 * retirement from a mistyped one. */
static pl_err record_retirements(struct approved *t, const struct pl_update *u)
{
    char name[PL_POLICY_NAME + 1];
    uint8_t digest[PL_SHA256_BYTES];
    struct pl_json j;
    if (u->op != PL_OP_RETIRE || differing_build(t->seat->was, t->seat->was, t->seat->next)) {
        PL_TRY(set_each_retired(t, t->seat->was, t->seat->next, true));
        return set_each_retired(t, t->seat->next, t->seat->was, false);
    }
    pl_json_at(&j, u->document, "profile");
    PL_REQUIRE(pl_json_str(&j, name, sizeof(name), 1, NULL), POLICY_NAME);
    PL_TRY(pl_sha256_one(t->reg.crypto, digest, pl_span_str(name)));
    return set_retired(t, name, digest, true);
}

bool pl_admin_removes_build(const struct pl_admin *a)
{
    for (const struct pl_update_seat *s = a->update.at; s < a->update.at + a->update.vaults; s++)
        if (is_changing(s) && differing_build(s->was, s->was, s->next))
            return true;
    return a->update.op == PL_OP_RETIRE;
}

static pl_err note_retired(struct approved *t)
{
    char names[PL_TRACKED_LABEL_MAX];
    struct pl_wr retired = pl_wr_fixed(names, sizeof(names));
    for (size_t i = 0; i < pl_policy_profiles(t->policy); i++)
        if (is_retired(t, i)) {
            pl_wr_str(&retired, retired.n ? "," : "");
            pl_wr_str(&retired, pl_policy_profile_name(t->policy, i));
        }
    PL_TRY(pl_wr_end(&retired));
    return pl_template_memo_write(&t->reg, &t->cell,
                                  (struct pl_template_memo){t->memo.policy, pl_wr_span(&retired)});
}

pl_err pl_admin_note_template(struct pl_admin *a)
{
    struct approved t PL_CLEANUP(approved_free) = {0};
    PL_TRY(find(&t, a));
    PL_TRY(t.reg.by.admin ? record_retirements(&t, &a->update) : PL_OK);
    for (size_t i = 0; i < t.templates; i++) {
        PL_TRY(load(&t, i));
        PL_TRY(t.policy ? note_retired(&t) : PL_OK);
    }
    return PL_OK;
}

static bool lacks_change(const struct pl_policy *p, const struct pl_update_seat *s)
{
    return differing_build(p, s->was, s->next) ||
           (differing_build(s->next, s->next, s->was) && !differing_build(p, s->next, s->was));
}

/* The quorum may not have approved the draft of an earlier retirement yet. */
static pl_err omit_retired(struct approved *t)
{
    for (size_t i = 0; i < pl_policy_profiles(t->policy); i++) {
        char document[sizeof("{\"profile\":\"\"}") + PL_POLICY_NAME];
        struct pl_act act = {.op = PL_OP_RETIRE};
        struct pl_policy *without = NULL;
        struct pl_refusal why;
        if (!is_retired(t, i) || !admits(t->next, profile_of(t->policy, i)))
            continue;
        (void)snprintf(document, sizeof(document), "{\"profile\":\"%s\"}",
                       pl_policy_profile_name(t->policy, i));
        PL_TRY(pl_change_next(&without, t->reg.crypto, &act, pl_span_str(document), t->next, &why));
        pl_policy_free(t->next);
        t->next = without;
    }
    return PL_OK;
}

/* Rights that only this key has are not to spread to new keys. Its own policy serves only if the
 * change does not fit the template, for example because that has missed a promotion. */
static const struct pl_policy *changed(struct approved *t, const struct pl_admin *a)
{
    struct pl_refusal why;
    struct pl_act act = t->seat->act;
    if (t->policy && !lacks_change(t->policy, t->seat))
        return t->policy;
    if (t->policy &&
        pl_change_next(&t->next, t->reg.crypto, &act, a->update.document, t->policy, &why) ==
            PL_OK &&
        omit_retired(t) == PL_OK && pl_policy_profiles(t->next) && !lacks_change(t->next, t->seat))
        return t->next;
    return t->seat->next;
}

/* A promotion concerns only the newest template, and a retirement all. The newest stays loaded. */
static pl_err needs_change(bool *out, struct approved *t)
{
    const bool retires = differing_build(t->seat->was, t->seat->was, t->seat->next) != NULL;
    *out = false;
    for (size_t i = 0; i < t->templates; i++) {
        if (!retires && i + 1 < t->templates)
            continue;
        PL_TRY(load(t, i));
        *out |= lacks_change(t->policy ? t->policy : t->seat->was, t->seat);
    }
    return PL_OK;
}

static pl_err draft(struct pl_hsm_result **out, char out_name[static 32], struct pl_admin *a)
{
    struct approved t PL_CLEANUP(approved_free) = {0};
    bool needed;
    PL_TRY(find(&t, a));
    if (!t.name)
        return PL_OK;
    PL_TRY(needs_change(&needed, &t));
    if (!needed)
        return PL_OK;
    PL_TRY(pl_hsm_holds(&t.holds, t.hsm));
    const struct pl_span text = pl_policy_text(changed(&t, a));
    PL_TRY(pl_template_memo_keep(&t.reg, text));
    memcpy(out_name, t.name, strlen(t.name) + 1);
    return pl_result_deliver(out, pl_result_new(text, 0));
}

pl_err pl_admin_next_template(struct pl_admin *admin, char out_name[32], struct pl_hsm_result **out)
{
    *out = NULL;
    *out_name = '\0';
    pl_hsm_enter();
    PL_REQUIRE(!admin->hsm || !pl_engine_is_current(admin->hsm->engine), CALL_BLOCKING);
    return draft(out, out_name, admin);
}

pl_err pl_admin_check_retired(struct pl_admin *admin, const char *name)
{
    struct pl_hsm *hsm PL_CLEANUP(pl_hsm_cleanup) = NULL;
    struct pl_health *h PL_CLEANUP(pl_health_cleanup) = NULL;
    const struct pl_anchor *anchor = admin->key.anchor;
    struct pl_place place[PL_VAULTS_MAX];
    pl_hsm_enter();
    if (!pl_anchor_is_administrator(anchor, admin->app))
        return PL_OK;
    if (!admin->hsm)
        PL_TRY(pl_hsm_borrow(&hsm, admin->app, anchor, place, pl_anchor_places(anchor, place)));
    PL_TRY(pl_inventory_of_keys(&h, hsm ? hsm : admin->hsm, 0));
    PL_REQUIRE(pl_builds_knows_retired(h, name), POLICY_NAME);
    return PL_OK;
}

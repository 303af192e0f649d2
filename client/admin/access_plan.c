/* Planning to give or take away a right at all vaults of a key. */
#include "client/admin/access.h"
#include "platform/input/input.h"
#include "policy/change.h"
#include "policy/denial.h"
#include "private/rights.h"

#include <stdio.h>
#include <string.h>

static void edit_free(struct pl_access_edit *e)
{
    pl_policy_free(e->policy);
    pl_wr_free(&e->summary);
}

static pl_err parse_operation(enum pl_op *out, struct pl_app *app, struct pl_span given)
{
    char word[32] = "";
    for (size_t i = 0; i < given.n && i + 1 < sizeof(word); i++)
        word[i] = (char)(given.p[i] == '-' ? '_' : given.p[i]);
    *out = pl_op_of(pl_span_str(word));
    if (*out == PL_OP_NONE)
        return pl_admin_refuse(app, PL_FAIL(POLICY_NAME), "there is no operation `%s`", word);
    if (pl_op_row(*out)->ruled != PL_RULED_OPERATIONS)
        return pl_admin_refuse(app, PL_FAIL(POLICY_VALUE),
                               "no rule governs `%s`; change `mutability` with `pleiad policy set`",
                               word);
    return PL_OK;
}

static pl_err parse_operations(uint64_t *out, uint64_t *out_unfit, struct pl_admin *a,
                               const char *list)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    PL_TRY(pl_descriptor_read(&d, NULL, pl_span(a->key.descriptor, a->key.descriptor_bytes)));
    *out = *out_unfit = 0;
    for (struct pl_span word; pl_text_item(&word, &list, ",");) {
        enum pl_op op;
        PL_TRY(parse_operation(&op, a->app, pl_trimmed(word)));
        if (pl_op_fits(op, d.type) || op == PL_OP_EXPORT) /* a blob's policy may name it too */
            *out |= PL_OP_BIT(op);
        else
            *out_unfit |= PL_OP_BIT(op);
    }
    if (*out)
        return PL_OK;
    if (*out_unfit & PL_OP_BIT(PL_OP_KEEP))
        return pl_admin_refuse(a->app, PL_FAIL(KEY_TYPE),
                               "the first rule for `keep` also affects everyone else who may "
                               "derive; change such rules with `pleiad policy set`");
    return pl_admin_refuse(a->app, PL_FAIL(KEY_TYPE), "a key of type %s cannot do that",
                           pl_key_type_word(d.type));
}

uint64_t pl_admin_unfit_operations(struct pl_admin *admin, const char *list)
{
    uint64_t fit = 0, unfit = 0;
    return parse_operations(&fit, &unfit, admin, list) == PL_OK ? unfit : 0;
}

static pl_err check_change(const struct pl_access_edit *e, const struct pl_policy *was,
                           pl_access_edit_fn *edit)
{
    const struct pl_policy_change change = pl_policy_change(was, e->policy, NULL, NULL);
    for (enum pl_guard g = PL_GUARD_NONE + 1; g < PL_GUARD_COUNT; g++)
        if ((change.changes >> g & 1) && !pl_policy_guard_is_open(was, g))
            return pl_admin_refuse(e->app, PL_FAIL(POLICY_UNUSABLE),
                                   "`mutability` lets nobody change the key's %s",
                                   g == PL_GUARD_CLIENTS ? "clients" : "rules");
    if (change.changes && !change.narrows && edit == pl_access_disallow)
        return pl_admin_refuse(e->app, PL_FAIL(ACCESS_REMAINS),
                               "the rule's approvals also guard other acts, so removing it is no "
                               "mere restriction; use `pleiad policy set`");
    return PL_OK;
}

static pl_err edit_one(struct pl_access_edit *e, const struct pl_policy *was,
                       pl_access_edit_fn *edit)
{
    e->summary = pl_wr_heap((size_t)8 * PL_POLICY_BYTES);
    PL_TRY(pl_policy_load(&e->policy, e->app->crypto, pl_policy_text(was), NULL));
    if (e->spec)
        PL_TRY(pl_grantee_find(&e->who, e->app, e->policy, e->roster, e->spec));
    PL_TRY(edit(e));
    PL_TRY(pl_wr_end(&e->summary));
    return check_change(e, was, edit);
}

/* The policy is replaced whole, so every vault's must lead to the same result. After an interrupted
 * change it does, because an edit that was made already changes nothing. */
static pl_err edit_all(struct pl_access_edit *out, const struct pl_policy **out_base,
                       struct pl_admin *a, pl_access_edit_fn *edit)
{
    const struct pl_access_edit order = *out;
    char first[65], other[65];
    unsigned answered = 0;
    for (const struct pl_update_seat *s = a->update.at; s < a->update.at + a->update.vaults; s++) {
        struct pl_access_edit next PL_CLEANUP(edit_free) = order;
        if (!s->was)
            continue;
        struct pl_access_edit *e = answered ? &next : out;
        PL_TRY(edit_one(e, s->was, edit));
        PL_TRY(pl_admin_digest(answered ? other : first, a->app->crypto, e->policy));
        if (answered && strcmp(first, other) != 0)
            return pl_admin_refuse(a->app, PL_FAIL(CHANGE_ALONE),
                                   "the vaults have different policies; run `pleiad repair`, or "
                                   "after a restore choose one with `pleiad policy set`");
        *out_base = answered++ ? *out_base : s->was;
    }
    PL_REQUIRE(answered > 0 && answered >= a->update.k, RECOVER_FEW);
    return PL_OK;
}

/* How many others must sign, as far as the caller's key shows. The vaults decide. */
static pl_err count_approvals(struct pl_admin *a, const struct pl_update_seat *s)
{
    const struct pl_policy_change change = pl_policy_change(s->was, s->next, NULL, NULL);
    struct pl_facts f;
    uint8_t key[32];
    memcpy(key, a->app->spki_sha256, sizeof(key));
    PL_TRY(a->app->owner ? pl_owner_sha256_at(key, a->app, s->vault_id) : PL_OK);
    pl_policy_facts(&f, s->was,
                    &(struct pl_caller){.client_spki_sha256 = key,
                                        .roster = pl_anchor_roster(a->key.anchor),
                                        .now = pl_app_now()});
    f.op = PL_OP_UPDATE_POLICY;
    f.changes = change.changes;
    f.narrows = change.narrows;
    const uint64_t denial = pl_policy_denial(s->was, &f);
    const unsigned needed[] = {
        pl_denial_approvals_needed(denial),
        denial & PL_DENIAL_BIT(QUORUM) ? pl_policy_owner_quorum(s->was) - 1 : 0,
        denial && f.admins && f.admins < f.admins_needed ? (unsigned)(f.admins_needed - f.admins)
                                                         : 0};
    for (size_t i = 0; i < sizeof(needed) / sizeof(*needed); i++)
        a->plan.approvals = needed[i] > a->plan.approvals ? needed[i] : a->plan.approvals;
    return PL_OK;
}

pl_err pl_admin_plan_edit(struct pl_admin *a, struct pl_access_edit order, pl_access_edit_fn *edit)
{
    struct pl_access_edit e PL_CLEANUP(edit_free) = order;
    const struct pl_policy *base = NULL;
    const char *owner;
    PL_TRY(pl_admin_lock(a));
    PL_TRY(pl_admin_read(a));
    PL_TRY(edit_all(&e, &base, a, edit));
    PL_TRY(pl_update_owner(&owner, &a->update, a->app, base));
    PL_TRY(pl_admin_plan_derived(a, owner, pl_policy_text(e.policy)));
    (void)snprintf(a->summary, sizeof(a->summary), "%.*s", (int)e.summary.n,
                   (const char *)e.summary.p);
    a->plan.summary = a->summary;
    a->remains = e.remains;
    a->widens = edit == pl_access_allow;
    a->revokes = edit == pl_access_disallow;
    for (const struct pl_update_seat *s = a->update.at; s < a->update.at + a->update.vaults; s++)
        PL_TRY(pl_update_due(s) ? count_approvals(a, s) : PL_OK);
    return PL_OK;
}

static pl_err plan(struct pl_admin *a, const struct pl_access_spec *spec, pl_access_edit_fn *edit)
{
    struct pl_access_edit e = {
        .app = a->app, .roster = pl_anchor_roster(a->key.anchor), .spec = spec};
    PL_REQUIRE((spec->who || spec->key_sha256) && spec->operations, CALL_ARGUMENT);
    PL_TRY(parse_operations(&e.ops, &(uint64_t){0}, a, spec->operations));
    return pl_admin_plan_edit(a, e, edit);
}

static pl_err run(struct pl_admin *admin, const struct pl_access_spec *spec,
                  pl_access_edit_fn *edit)
{
    struct pl_access_spec s = PL_OR_DEFAULTS(spec);
    PL_TRY(pl_admin_begin(admin));
    return pl_admin_leave(admin, plan(admin, &s, edit));
}

pl_err pl_admin_plan_allow(struct pl_admin *admin, const struct pl_access_spec *spec)
{
    return run(admin, spec, pl_access_allow);
}

pl_err pl_admin_plan_disallow(struct pl_admin *admin, const struct pl_access_spec *spec)
{
    return run(admin, spec, pl_access_disallow);
}

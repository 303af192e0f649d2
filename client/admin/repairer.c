/* Whether a planned policy or a freeze leaves somebody who could repair the key. */
#include "client/admin/admin.h"
#include "client/records/register/pins.h"
#include "client/shares/rebuild.h"
#include "client/shares/resharer.h"
#include "client/split.h"
#include "client/vault_list/team.h"
#include "private/mounts.h"
#include "private/repairers.h"

/* A vault whose policy is to change, or NULL. */
static const struct pl_update_seat *find_due(const struct pl_update *u)
{
    for (const struct pl_update_seat *s = u->at; s < u->at + u->vaults; s++)
        if (s->was && pl_update_due(s))
            return s;
    return NULL;
}

/* A split secret's record shows its maker. One without a record is reshared by its user. */
static pl_err read_maker(struct pl_repair_terms *terms, struct pl_hsm *hsm, const char *name)
{
    struct pl_register reg PL_CLEANUP(pl_register_close) = {0};
    struct pl_cell cell PL_CLEANUP(pl_cell_free) = pl_cell_named(name);
    PL_TRY(pl_register_open(&reg, hsm, 0));
    PL_TRY(pl_register_read(&reg, &cell));
    const struct pl_value *v = &cell.value;
    const struct pl_roster_member *maker = pl_register_member(&reg, v->maker);
    if (maker)
        pl_repair_terms_set_maker(terms, terms->roster, maker->name);
    terms->is_users =
        !*v->name || v->removed || (pl_maker_is_application(v->maker) && !terms->unlinkable);
    return PL_OK;
}

/* Sets *out if somebody could repair the key under the policy `was`, but nobody can under `next`,
 * with or without a freeze. */
static pl_err judge(const char **out, const struct pl_admin *a, const struct pl_policy *was,
                    const struct pl_policy *next, bool freezes)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    struct pl_hsm *borrowed PL_CLEANUP(pl_hsm_cleanup) = NULL;
    PL_TRY(pl_descriptor_read(&d, NULL, pl_span(a->key.descriptor, a->key.descriptor_bytes)));
    struct pl_repair_terms terms = {.policy = next,
                                    .roster = pl_anchor_roster(a->key.anchor),
                                    .kind = pl_kind_of(d.type, d.m.k),
                                    .takes_cards = pl_descriptor_takes_cards(a->key.anchor, &d),
                                    .unlinkable = pl_descriptor_is_unlinkable(&d),
                                    .is_frozen = freezes,
                                    .maker = ""};
    if (d.m.vaults.n <= d.m.k)
        return PL_OK;
    if (terms.kind == PL_KIND_REPLICAS && !pl_kv_is_key_name(d.m.name))
        terms.replicas = (unsigned)d.m.vaults.n;
    if (!pl_why_unrepairable(&terms)) /* even without its maker */
        return PL_OK;
    if (terms.kind == PL_KIND_SPLIT) {
        if (!a->hsm)
            PL_TRY(pl_hsm_borrow(&borrowed, a->app, a->key.anchor, NULL, 0));
        PL_TRY(read_maker(&terms, a->hsm ? a->hsm : borrowed, d.m.name));
    }
    const char *why = pl_why_unrepairable(&terms);
    terms.policy = was;
    terms.is_frozen = false;
    *out = pl_why_unrepairable(&terms) ? NULL : why;
    return PL_OK;
}

static bool is_of_team(const struct pl_admin *a)
{
    return !a->owned && pl_anchor_roster(a->key.anchor) && !a->key.anchor->customer;
}

const char *pl_admin_plan_loses_repairer(const struct pl_admin *admin)
{
    const struct pl_failure before = *pl_failure_last();
    const struct pl_update_seat *due = find_due(&admin->update);
    const char *why = NULL;
    if (!due || !is_of_team(admin))
        return NULL;
    /* After a failure here, the status still names the key. */
    (void)!judge(&why, admin, due->was, due->next, false);
    pl_failure_clear();
    (void)pl_failure_restore(&before);
    return why;
}

/* A frozen key can still be copied, so only a split secret's policy is read. */
const char *pl_admin_freeze_loses_repairer(struct pl_admin *admin)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    const struct pl_span text = pl_span(admin->key.descriptor, admin->key.descriptor_bytes);
    const char *why = NULL;
    if (!is_of_team(admin) || pl_descriptor_read(&d, NULL, text) != PL_OK ||
        pl_kind_of(d.type, d.m.k) != PL_KIND_SPLIT || pl_admin_read_policy(admin) != PL_OK)
        return NULL;
    const struct pl_update_seat *s = admin->update.at;
    while (!s->was) /* at least one vault has answered */
        s++;
    (void)!judge(&why, admin, s->was, s->was, true);
    return why;
}

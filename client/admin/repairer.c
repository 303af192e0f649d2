/* Whether a planned policy leaves somebody who could repair the key. */
#include "client/admin/admin.h"
#include "client/records/register/pins.h"
#include "client/shares/rebuild.h"
#include "client/shares/resharer.h"
#include "client/split.h"
#include "client/vault_list/team.h"
#include "pleiad/mounts.h"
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

static pl_err judge(const char **out, const struct pl_admin *a, const struct pl_update_seat *s)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    struct pl_hsm *borrowed PL_CLEANUP(pl_hsm_cleanup) = NULL;
    PL_TRY(pl_descriptor_read(&d, NULL, pl_span(a->key.descriptor, a->key.descriptor_bytes)));
    struct pl_repair_terms terms = {.policy = s->next,
                                    .roster = pl_anchor_roster(a->key.anchor),
                                    .kind = pl_kind_of(d.type, d.m.k),
                                    .takes_cards = pl_descriptor_takes_cards(a->key.anchor, &d),
                                    .unlinkable = pl_descriptor_is_unlinkable(&d),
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
    terms.policy = s->was;
    *out = pl_why_unrepairable(&terms) ? NULL : why;
    return PL_OK;
}

const char *pl_admin_plan_loses_repairer(const struct pl_admin *admin)
{
    const struct pl_failure before = *pl_failure_last();
    const struct pl_update_seat *due = find_due(&admin->update);
    const char *why = NULL;
    if (!due || admin->owned || !pl_anchor_roster(admin->key.anchor) || admin->key.anchor->customer)
        return NULL;
    (void)!judge(&why, admin, due); /* the status names the key in any case */
    pl_failure_clear();
    (void)pl_failure_restore(&before);
    return why;
}

/* A repair may move a key between the plan for a change of its policy and the change itself. */
#include "client/admin/admin.h"
#include "client/store/stored.h"
#include "client/vault_list/team.h"

#include <string.h>

static pl_err has_moved(void)
{
    return pl_hsm_explain(PL_FAIL_FOR_NOW(DESCRIPTOR_BUSY),
                          "the key has moved; run the command again");
}

/* Whether the plan addresses the descriptor's copies, perhaps as the successors of lost ones. */
static bool addresses(const struct pl_admin *a, const struct pl_descriptor *d)
{
    bool same = d->m.vaults.n == a->info.vaults;
    for (size_t i = 0; same && i < a->info.vaults; i++) {
        struct pl_place place;
        pl_anchor_locate(&place, a->key.anchor, d, i);
        const uint8_t *known = a->info.vault[i].place.vault_id;
        same = memcmp(d->m.vaults.v[i].handle, a->info.vault[i].handle, 16) == 0 &&
               (memcmp(d->m.vaults.v[i].vault_id, known, PL_ID_BYTES) == 0 ||
                memcmp(place.vault_id, known, PL_ID_BYTES) == 0);
    }
    return same;
}

/* Whether the same key now has other holders. New shares have new handles, and so has another key
 * that has taken the name. The caller may have counted the vaults, so they never become fewer. */
static bool has_other_holders(const struct pl_api_descriptor *was,
                              const struct pl_api_descriptor *now)
{
    bool differs = was->vaults.n != now->vaults.n;
    for (size_t i = 0; i < now->vaults.n; i++) {
        if (memcmp(now->vaults.v[i].handle, was->vaults.v[0].handle, 16) != 0)
            return false;
        differs = differs ||
                  memcmp(now->vaults.v[i].vault_id, was->vaults.v[i].vault_id, PL_ID_BYTES) != 0;
    }
    return differs && now->vaults.n >= was->vaults.n;
}

/* Whether the plan follows from its document alone. It does not if it leaves a vault behind. */
static bool can_be_planned_again(const struct pl_update *u)
{
    for (const struct pl_update_seat *s = u->at; s < u->at + u->vaults; s++)
        if (s->was && !s->next)
            return false;
    return u->op == PL_OP_UPDATE_POLICY || u->op == PL_OP_RETIRE;
}

/* A holder that the plan has read must be unchanged, and any other must agree with one of those. */
static pl_err require_reviewed(struct pl_crypto *c, const struct pl_update *planned,
                               const struct pl_update_seat *now)
{
    char digest[2][65];
    bool agrees = false;
    PL_TRY(pl_admin_digest(digest[0], c, now->was));
    for (const struct pl_update_seat *s = planned->at; s < planned->at + planned->vaults; s++) {
        if (!s->was)
            continue;
        if (memcmp(s->vault_id, now->vault_id, PL_ID_BYTES) == 0 && s->version != now->version)
            return has_moved();
        PL_TRY(pl_admin_digest(digest[1], c, s->was));
        agrees |= strcmp(digest[0], digest[1]) == 0;
    }
    return agrees ? PL_OK : has_moved();
}

static pl_err plan_again(struct pl_admin *a)
{
    for (size_t i = 0; i < a->info.vaults; i++)
        pl_answer_free(&a->answer[i]);
    PL_TRY(pl_admin_take_descriptor(a));
    struct pl_update planned PL_CLEANUP(pl_update_free) = a->update;
    a->update = (struct pl_update){0};
    memset(a->view, 0, sizeof(a->view));
    memset(&a->report, 0, sizeof(a->report));
    const pl_err read = pl_admin_read(a);
    PL_TRY(pl_admin_compute(a, planned.op));
    for (const struct pl_update_seat *s = a->update.at; s < a->update.at + a->update.vaults; s++)
        PL_TRY(s->was ? require_reviewed(a->app->crypto, &planned, s) : PL_OK);
    return read;
}

pl_err pl_admin_follow_key(struct pl_admin *a)
{
    struct pl_descriptor was PL_CLEANUP(pl_descriptor_free) = {0};
    struct pl_stored now PL_CLEANUP(pl_stored_close) = {0};
    PL_TRY(pl_hsm_explain(pl_stored_read(&now, a->path, NULL, (struct pl_span){0}), "%s", a->path));
    PL_TRY(pl_descriptor_read(&was, NULL, pl_span(a->key.descriptor, a->key.descriptor_bytes)));
    if (has_other_holders(&was.m, &now.d.m) && can_be_planned_again(&a->update))
        return plan_again(a);
    return addresses(a, &now.d) ? PL_OK : has_moved();
}

/* The keys of a waiting request: what has become of them, and making their change. */
#include "client/requests/request.h"
#include "client/admin/overtaken.h"
#include "client/admin/profiles.h"
#include "client/custody/custody.h"
#include "client/records/register/refuted.h"
#include "client/store/app_names.h"
#include "platform/input/input.h"
#include "private/cleanup.h"

#include <string.h>

static const struct state_change {
    enum pl_op op;
    enum pl_hsm_change change;
    const char *result, *other_result;
} state_changes[] = {
    {PL_OP_FREEZE, PL_HSM_FREEZE, "frozen", ""},
    {PL_OP_UNFREEZE, PL_HSM_UNFREEZE, "active", ""},
    {PL_OP_DELETE, PL_HSM_DELETE, "deleted", ""},
    {PL_OP_RESTORE, PL_HSM_RESTORE, "frozen", "active"},
    {PL_OP_DESTROY, PL_HSM_DESTROY, "", ""},
};

static enum pl_op op_of(const struct pl_approval *item) { return item->content->file.statement.op; }

/* NULL unless the item changes a key's state. */
static const struct state_change *state_change_of(const struct pl_approval *item)
{
    for (size_t i = 0; i < sizeof(state_changes) / sizeof(*state_changes); i++)
        if (state_changes[i].op == op_of(item))
            return &state_changes[i];
    return NULL;
}

/* ---- Examining ------------------------------------------------------------------------------- */

/* Sets of the descriptor's vaults. */
struct findings {
    uint64_t named, answered, done, changed, inactive, denied;
};

/* One vault may lie, or may only now have been repaired, so it takes half of them. */
static bool is_shown(uint64_t by, uint64_t among)
{
    return by && 2 * pl_count_bits(by) >= pl_count_bits(among);
}

static const struct pl_approval_target *target_at(const struct pl_approval *item,
                                                  const struct pl_admin *key, size_t vault)
{
    const struct pl_descriptor_place *copy = &key->info.vault[vault];
    const struct pl_approval_target *target;
    for (size_t i = 0; (target = pl_approval_target_at(item, i)); i++)
        if (memcmp(target->vault_id, copy->place.vault_id, PL_ID_BYTES) == 0 &&
            memcmp(target->handle, copy->handle, sizeof(target->handle)) == 0)
            return target;
    return NULL;
}

static bool has_state(const struct pl_approval *item, const struct pl_report_vault *row)
{
    const struct state_change *change = state_change_of(item);
    return change && !row->pending &&
           (strcmp(row->state, change->result) == 0 ||
            strcmp(row->state, change->other_result) == 0);
}

static bool is_administrator(const struct pl_admin *key)
{
    const struct pl_roster_member *who = pl_anchor_member(key->key.anchor, key->app);
    return who && (who->admin_bit || who->maintains);
}

/* A vault denies every request for a copy that it has destroyed. */
static pl_err read_states(struct findings *f, const struct pl_approval *item, struct pl_admin *key)
{
    const pl_err e = pl_admin_status(key);
    for (size_t v = 0; v < key->report.vaults; v++) {
        const struct pl_report_vault *row = &key->report.vault[v];
        const struct pl_approval_target *target = target_at(item, key, v);
        const uint64_t bit = target ? UINT64_C(1) << v : 0;
        f->named |= bit;
        f->denied |= row->why && pl_err_code(row->why) == PL_E_DENIED ? bit : 0;
        if (row->why || !target)
            continue;
        f->answered |= bit;
        f->inactive |= strcmp(row->state, "active") != 0 ? bit : 0;
        if (has_state(item, row))
            f->done |= bit;
        else if (row->policy_version != target->policy_version)
            f->changed |= bit;
    }
    if (op_of(item) == PL_OP_DESTROY && is_administrator(key))
        f->done |= f->denied;
    else if (f->named && f->denied == f->named)
        return PL_FAIL(APPROVAL_OP);
    return f->done ? PL_OK : e;
}

/* A vault whose policy has changed may have the very one that the item asks for. */
static pl_err read_policies(struct findings *f, const struct pl_approval *item,
                            struct pl_admin *key)
{
    if (!f->changed || !pl_approval_target_at(item, 0)->next.n)
        return PL_OK;
    PL_TRY(pl_admin_read_policy(key));
    for (size_t v = 0; v < key->info.vaults; v++) {
        const uint64_t bit = f->changed & UINT64_C(1) << v;
        if (!bit)
            continue;
        const struct pl_span policy = pl_span_of(key->view[v].policy);
        if (!policy.n)
            f->answered &= ~bit;
        else if (!pl_span_eq(policy, pl_span_of(target_at(item, key, v)->next)))
            continue;
        f->changed &= ~bit;
        f->done |= policy.n && !key->update.at[v].pending ? bit : 0;
    }
    return PL_OK;
}

/* An active copy has not been frozen since, but its minimum version may have changed. */
static pl_err check_unrestricted(const struct findings *f, const struct pl_waiting *w,
                                 const struct pl_approval *item, struct pl_admin *key)
{
    if (pl_approval_names_restrictions(item))
        return pl_admin_check_restrictions(
            key, item, (struct pl_log_question){.vaults = ~f->done, .marks = w->manifest.marks});
    if (pl_approval_narrows(item))
        return PL_OK;
    const uint64_t vaults =
        (pl_approval_sets_min_version(item) ? f->answered : f->inactive) & ~f->done;
    const struct pl_log_question q = {vaults, f->answered & ~vaults, w->manifest.marks};
    return vaults ? pl_admin_check_since_marks(key, item, q) : PL_OK;
}

/* The logs say who has changed the policy, if the caller may read them. */
static pl_err refuse_changed(const struct findings *f, const struct pl_waiting *w,
                             const struct pl_approval *item, struct pl_admin *key)
{
    const struct pl_log_question q = {.vaults = f->changed, .marks = w->manifest.marks};
    const pl_err e = pl_admin_check_since_marks(key, item, q);
    if (pl_err_code(e) == PL_E_CHANGE_OVERTAKEN)
        return e;
    return pl_hsm_explain(PL_FAIL(CHANGE_OVERTAKEN),
                          "has got another policy since the request was made");
}

/* A restriction looks for further copies by each handle of the descriptor. The requester may have
 * written that, with the handle of another key. */
static bool has_foreign_entry(const struct pl_approval *item, const struct pl_admin *key)
{
    for (size_t v = 0; v < key->report.vaults; v++) {
        const struct pl_approval_target *target;
        bool is_elsewhere = false;
        for (size_t i = 0; (target = pl_approval_target_at(item, i)); i++)
            is_elsewhere |=
                memcmp(target->vault_id, key->info.vault[v].place.vault_id, PL_ID_BYTES) == 0;
        if (pl_refutes_entry(key->report.vault[v].why) ||
            (is_elsewhere && !target_at(item, key, v)))
            return true;
    }
    return false;
}

/* Whether the item removes the key, and a holder that it does not name still has its copy. */
static bool removal_omits_copy(const struct pl_approval *item, const struct pl_admin *key)
{
    if (op_of(item) != PL_OP_DELETE && op_of(item) != PL_OP_DESTROY)
        return false;
    for (size_t v = 0; v < key->report.vaults; v++) {
        const struct pl_report_vault *row = &key->report.vault[v];
        if (!target_at(item, key, v) && !row->why && !has_state(item, row))
            return true;
    }
    return false;
}

static pl_err find_progress(bool *out_done, struct findings *f, const struct pl_waiting *w,
                            const struct pl_approval *item, struct pl_admin *key)
{
    *out_done = false;
    PL_TRY(read_states(f, item, key));
    PL_TRY(read_policies(f, item, key));
    if (!f->named)
        return pl_hsm_explain(PL_FAIL(CHANGE_OVERTAKEN),
                              "has moved or got new shares since the request was made");
    if (has_foreign_entry(item, key))
        return pl_hsm_explain(PL_FAIL(CHANGE_OVERTAKEN),
                              "has a descriptor with a false entry, or one that differs from the "
                              "requester's");
    if (f->done == f->named && removal_omits_copy(item, key))
        return pl_hsm_explain(PL_FAIL(CHANGE_OVERTAKEN),
                              "has a copy that the request does not name");
    *out_done = f->done == f->named;
    if (!*out_done && is_shown(f->changed, f->answered))
        return refuse_changed(f, w, item, key);
    if (*out_done && op_of(item) == PL_OP_UNFREEZE && key->hsm && key->path)
        return pl_custody_note_unfreeze(key->hsm, &key->key, key->path);
    return PL_OK;
}

static pl_err name_key(pl_err e, const struct pl_admin *key)
{
    if (pl_err_code(e) == PL_E_APPROVAL_OP)
        return pl_hsm_explain(e,
                              "the vaults do not show you the key %s, so you cannot approve it "
                              "here; its requester can give you a file with --out",
                              PL_KEY_SHOWN(key->info.name));
    return pl_overtaken_name_key(e, key->info.name);
}

/* A given secret also needs its name. */
static pl_err find_item_progress(bool *out_done, struct findings *f, const struct pl_waiting *w,
                                 size_t i, struct pl_admin *key)
{
    bool named = true;
    PL_TRY(find_progress(out_done, f, w, w->item[i], key));
    PL_TRY(i == 0 && pl_waiting_is_gift(w)
               ? pl_gift_examine(&named, w, key, is_shown(f->done, f->answered))
               : PL_OK);
    *out_done = *out_done && named;
    return PL_OK;
}

pl_err pl_waiting_progress(bool *out_done, const struct pl_waiting *w, size_t i,
                           struct pl_admin *key)
{
    return name_key(find_item_progress(out_done, &(struct findings){0}, w, i, key), key);
}

pl_err pl_waiting_examine(bool *out_done, const struct pl_waiting *w, size_t i,
                          struct pl_admin *key)
{
    struct findings f = {0};
    pl_err e = find_item_progress(out_done, &f, w, i, key);
    if (e == PL_OK && !*out_done)
        e = check_unrestricted(&f, w, w->item[i], key);
    return name_key(e, key);
}

/* ---- Applying -------------------------------------------------------------------------------- */

static pl_err plan(const struct pl_waiting *w, size_t i, struct pl_admin *key)
{
    const struct pl_span document = pl_span_of(pl_approval_about(w->item[i])->document);
    const enum pl_op op = op_of(w->item[i]);
    char name[2 * PL_SHA256_BYTES + 1] = "";
    struct pl_json j;
    if (op == PL_OP_UPDATE_POLICY) {
        PL_TRY(pl_admin_plan_document(key, document));
        key->derived = w->plan[i] & PL_PLAN_DERIVED;
        key->widens = w->plan[i] & PL_PLAN_WIDENS;
        return PL_OK;
    }
    if (op == PL_OP_RETIRE) {
        PL_REQUIRE(pl_json_str(pl_json_at(&j, document, "profile"), name, sizeof(name), 1, NULL),
                   APPROVAL_FILE);
        return pl_admin_plan_retire(key, name);
    }
    pl_hex(name, PL_ARR(w->item[i]->content->file.at[0].act.params.document_sha256));
    return op == PL_OP_PROMOTE ? pl_admin_plan_reviewed(key, name, document)
                               : pl_admin_plan_drop(key, name);
}

static pl_err apply(const struct pl_waiting *w, size_t i, struct pl_admin *key)
{
    const struct pl_bytes file = pl_approval_bytes(w->item[i]);
    const struct pl_admin_options options = {.approval = &file, .approvals = 1, .resume = true};
    const struct state_change *change = state_change_of(w->item[i]);
    PL_REQUIRE(pl_op_is_portable(op_of(w->item[i])), APPROVAL_OP);
    key->examined = true;
    if (change)
        return pl_admin_change(key, change->change, &options);
    const pl_err e = plan(w, i, key);
    if (op_of(w->item[i]) == PL_OP_REVOKE && pl_err_code(e) == PL_E_STAGED_NONE)
        return pl_admin_all_done(key);
    return e == PL_OK ? pl_admin_apply(key, &options) : e;
}

pl_err pl_waiting_apply(const struct pl_waiting *w, size_t i, struct pl_admin *key)
{
    return pl_waiting_is_gift(w) ? name_key(pl_gift_apply(w, i, key, apply), key)
                                 : apply(w, i, key);
}

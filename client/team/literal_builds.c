/* What retirements mean for the templates that spell their builds out. The roster has only their
 * digests, so the texts come from the memos (records/kinds/template.h). */
#include "client/records/kinds/template.h"
#include "client/team/builds.h"

#include <string.h>

void pl_template_texts_free(struct pl_template_texts *texts)
{
    for (size_t i = 0; i < PL_ROSTER_POLICIES; i++)
        pl_policy_free(texts->policy[i]);
}

static bool is_annex(const struct pl_api_team_policy *entry)
{
    return strcmp(entry->name, PL_ANNEX_POLICY) == 0;
}

/* Leaves *out NULL unless the text is the policy with this digest. */
static void load(struct pl_policy **out, struct pl_crypto *c, struct pl_span text,
                 const uint8_t wanted[static 32])
{
    if (!*out && pl_template_has_digest(c, text, wanted) &&
        pl_policy_load(out, c, text, NULL) != PL_OK)
        *out = NULL;
}

static pl_err read_memos(struct pl_template_texts *texts)
{
    struct pl_hsm *hsm PL_CLEANUP(pl_hsm_cleanup) = NULL;
    struct pl_register reg PL_CLEANUP(pl_register_close) = {0};
    const struct pl_approved_policies all = texts->next->approved;
    PL_TRY(pl_hsm_open(&hsm, &PL_HSM_CONFIG(.folder = texts->team->folder, .as_owner = true)));
    PL_TRY(pl_register_open(&reg, hsm, 0));
    for (size_t i = 0; i < all.n; i++) {
        struct pl_cell cell PL_CLEANUP(pl_cell_free) = {0};
        struct pl_template_memo memo;
        if (texts->policy[i] || is_annex(&all.v[i]))
            continue;
        PL_TRY(pl_template_memo_read(&memo, &reg, &cell, all.v[i].sha256));
        load(&texts->policy[i], reg.crypto, memo.policy, all.v[i].sha256);
    }
    return PL_OK;
}

/* A text that cannot be read only keeps a hold or a template, so that is no error. */
static void read_texts(struct pl_template_texts *texts)
{
    const struct pl_spans added = pl_team_draft_documents(texts->team);
    const struct pl_approved_policies all = texts->next->approved;
    if (texts->read)
        return;
    texts->read = true;
    for (size_t i = 0; i < all.n; i++)
        for (size_t k = 0; k < added.n; k++)
            load(&texts->policy[i], texts->team->app->crypto, added.v[k], all.v[i].sha256);
    if (read_memos(texts) != PL_OK)
        pl_hsm_enter();
}

bool pl_templates_may_admit(struct pl_template_texts *texts, const struct pl_build_id *build)
{
    const struct pl_approved_policies all = texts->next->approved;
    read_texts(texts);
    for (size_t i = 0; i < all.n; i++) {
        const struct pl_policy *p = texts->policy[i];
        if (is_annex(&all.v[i]) || texts->dropped[i])
            continue;
        if (!p || (pl_policy_can_be_held(p, texts->next) &&
                   pl_policy_has_literal(p, build, pl_span_str(all.v[i].name))))
            return true;
    }
    return false;
}

static bool is_retired(const struct pl_template_texts *texts, const struct pl_hold_set *holds,
                       size_t template, size_t profile)
{
    const struct pl_policy *p = texts->policy[template];
    const char *name = texts->next->approved.v[template].name;
    struct pl_build_id id;
    size_t at = 0;
    while (
        !pl_profile_is_reference(p, profile) &&
        pl_hold_set_next_on_literal(&id, &at, holds, p, name, pl_policy_profile_sha256(p, profile)))
        if (!pl_team_readmits(texts->team, &id))
            return true;
    return false;
}

static bool admits_nobody(const struct pl_template_texts *texts, const struct pl_hold_set *holds,
                          size_t template)
{
    const struct pl_policy *p = texts->policy[template];
    bool nobody = p && pl_policy_can_be_held(p, texts->next) && pl_policy_profiles(p) > 0 &&
                  !pl_policy_group(p, PL_GROUP_CLIENTS);
    for (size_t i = 0; nobody && i < pl_policy_profiles(p); i++)
        nobody = is_retired(texts, holds, template, i);
    return nobody;
}

/* The name must stay, because the application's keys and records are stored under it. */
static bool has_sibling(const struct pl_template_texts *texts, size_t template)
{
    const struct pl_approved_policies all = texts->next->approved;
    for (size_t i = 0; i < all.n; i++)
        if (i != template && !texts->dropped[i] && strcmp(all.v[i].name, all.v[template].name) == 0)
            return true;
    return false;
}

pl_err pl_templates_drop_retired(struct pl_template_texts *texts, const struct pl_hold_set *holds)
{
    const struct pl_approved_policies all = texts->next->approved;
    bool retires = false;
    for (size_t i = 0; i < holds->n; i++)
        retires |= holds->at[i]->m.subject == PL_API_HOLD_BUILD;
    for (size_t i = all.n; retires && i-- > 0;) { /* so that earlier positions stay */
        if (!has_sibling(texts, i))
            continue;
        read_texts(texts);
        if (!admits_nobody(texts, holds, i))
            continue;
        texts->dropped[i] = true;
        PL_TRY(pl_team_draft_withdrawal(texts->team, i));
    }
    return PL_OK;
}

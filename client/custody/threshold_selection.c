/* Which vaults become members. */
#include "client/custody/threshold.h"
#include "client/vault_list/list.h"

bool pl_selection_is_bound(const struct pl_run *run, const struct pl_membership *old, bool forced)
{
    const struct pl_anchor *a = run->anchor;
    for (unsigned i = 1; a->team && a->follows && i <= old->n; i++) {
        const uint8_t *id = pl_membership_id(old, i);
        const bool listed = pl_run_find(run, id) < run->places;
        if (pl_vault_list_successor(a->list, id) && (old->encrypts || forced || listed))
            return true;
    }
    return false;
}

void pl_selection_begin(struct pl_choice *out, const struct pl_run *run, struct pl_choice_rule rule)
{
    *out = (struct pl_choice){.rule = rule, .candidates = run->places};
    out->rule.distinct_machines = true;
    for (size_t i = 0; i < run->places; i++)
        if (run->vault[i].answered)
            out->candidate[i] = pl_candidate_of(&run->claims[i]);
}

static pl_err refuse_exposure(void)
{
    return pl_hsm_explain(PL_FAIL(SPLIT_FEW),
                          "a new member would let one cloud provider use this key; replace that "
                          "vault by one elsewhere, or accept it with `pleiad key reshare`");
}

pl_err pl_selection_require_apart(const struct pl_choice *s)
{
    struct pl_choice apart = *s, best = *s;
    best.rule.k = 0;
    pl_choose_vaults(&apart);
    pl_choose_vaults(&best);
    return apart.set == best.set ? PL_OK : refuse_exposure();
}

pl_err pl_selection_fill(struct pl_choice *s, size_t least)
{
    char names[PL_DETAIL_SIZE / 2] = "";
    struct pl_wr w = pl_wr_fixed(names, sizeof(names) - 1);
    pl_choose_vaults(s);
    if (s->n < least && s->kept_apart)
        return refuse_exposure();
    if (s->n < least)
        return pl_hsm_explain(
            PL_FAIL(SPLIT_FEW),
            "the key needs %zu members on different machines, and only %zu vaults "
            "can be members now; start or add a vault, or ask for fewer members",
            least, s->n);
    if (s->vendors >= s->rule.vendors)
        return PL_OK;
    for (size_t i = 0; i < s->vendors; i++) {
        pl_wr_str(&w, i ? " or " : "");
        pl_wr_str(&w, s->vendor[i]);
    }
    return pl_hsm_explain(
        PL_FAIL(SPLIT_FEW),
        "the members would run on TEEs of %zu of the %zu vendors that are required; start or add a "
        "vault of another vendor than %s%s",
        s->vendors, s->rule.vendors, names,
        s->rule.balances ? "" : ", or lower the rule with `pleiad key reshare --diversity`");
}

pl_err pl_selection_check_threshold(const struct pl_choice *s, const struct pl_run *run,
                                    struct pl_crypto *c, size_t k)
{
    for (size_t i = 0; i < s->n; i++) {
        const unsigned enough =
            pl_opened_by_peers(run->anchor, c, run->vault[s->chosen[i]].operator_id);
        PL_REQUIRE(!enough || k <= enough, UNLOCK_THRESHOLD);
    }
    return PL_OK;
}

/* Marking replaced builds, and making the closing roster that ends them. */
#include "private/closing.h"
#include "client/identity/signing_key.h"
#include "client/team/documents.h"
#include "policy/team/annex.h"
#include "policy/team/closing.h"

#include <string.h>

pl_err pl_team_replaced(struct pl_bytes *out, const struct pl_team *team, const char *list)
{
    pl_hsm_enter();
    PL_TRY(pl_team_require_annex(team));
    *out = pl_bytes_of(pl_roster_replaced(pl_anchor_roster(team->anchor), list));
    return PL_OK;
}

struct pl_leftovers pl_team_leftovers(const struct pl_team *team)
{
    const struct pl_roster *r = pl_anchor_roster(team->anchor);
    struct pl_leftovers found = {.former_config = pl_roster_accepts_former_config(r),
                                 .needs_quorum = pl_roster_is_closing(r)};
    for (size_t i = 0; i < r->m.vault_profiles.n; i++)
        found.debug |= r->build[i].debug;
    return found;
}

pl_err pl_team_mark_replaced(struct pl_team *team, const char *list, struct pl_bytes array)
{
    const struct pl_span value =
        pl_span_is(pl_span_of(array), "[]") ? PL_LIT("") : pl_span_of(array);
    pl_hsm_enter();
    if (pl_span_eq(value, pl_json_member(pl_team_draft_annex(team), list)))
        return PL_OK;
    return pl_team_draft_annex_member(team, list, value);
}

static pl_err sign(struct pl_roster **out, struct pl_crypto *c, const struct pl_api_roster *m,
                   const struct pl_signing_key *key)
{
    struct pl_wr statement PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_ROSTER_BYTES);
    struct pl_wr envelope PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_ROSTER_BYTES);
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_ROSTER_BYTES);
    PL_TRY(pl_api_write_roster(&statement, m));
    PL_TRY(pl_any_signed_make(c, &envelope, pl_signing_priv(key), PL_ROSTER_TYP,
                              pl_wr_span(&statement)));
    const struct pl_span proof = pl_json_member(pl_wr_span(&envelope), "proof");
    PL_TRY(pl_api_write_signed_roster(
        &text,
        &(struct pl_api_signed_roster){.proofs = {&proof, 1}, .roster = pl_wr_span(&statement)}));
    return pl_roster_load(out, c, pl_wr_span(&text), NULL);
}

pl_err pl_team_end_replaced(struct pl_team *team, const char *const *profile, size_t profiles,
                            const struct pl_signing_key *key)
{
    struct pl_roster *next PL_CLEANUP(pl_roster_cleanup) = NULL;
    struct pl_span text[PL_ROSTER_BUILDS];
    pl_hsm_enter();
    PL_TRY(pl_team_require_annex(team));
    PL_REQUIRE(profiles <= PL_ROSTER_BUILDS, CALL_ARGUMENT);
    for (size_t i = 0; i < profiles; i++)
        text[i] = pl_span_str(profile[i]);
    const struct pl_roster *now = pl_anchor_roster(team->anchor);
    const struct pl_span previous = PL_ARR(now->sha256);
    struct pl_api_roster m = now->m;
    m.serial++;
    m.new_basis = false;
    m.previous = (struct pl_spans){&previous, 1};
    m.vault_profiles = (struct pl_spans){text, profiles};
    memcpy(m.basis, now->basis, sizeof(m.basis));
    PL_TRY(sign(&next, team->app->crypto, &m, key));
    const struct pl_roster_member *who = pl_roster_signer(next, 0, now);
    PL_REQUIRE(pl_member_maintains(who) || (who && who->admin_bit), TEAM_ROLE);
    /* Such an administrator would be a quorum, and so make an ordinary roster. */
    PL_REQUIRE(!pl_roster_is_quorum(now, who->admin_bit), TEAM_ROLE);
    PL_REQUIRE(pl_roster_closes(now, next), ROSTER_QUORUM);
    PL_TRY(pl_closing_check(now, next));
    PL_TRY(pl_annex_inherit(next, team->app->crypto, now, PL_PART_LOGINS));
    return pl_team_publish(team, next);
}

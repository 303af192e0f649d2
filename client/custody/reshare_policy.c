/* The policy that an owner's reshare carries over. Fewer than k vaults may all be lying. */
#include "client/custody/reshare.h"
#include "client/update.h"
#include "policy/change.h"

#include <stdio.h>
#include <string.h>

void pl_agreed_policy_free(struct pl_agreed_policy *p) { pl_wr_free(&p->text); }

static pl_err disagree(struct pl_app *app)
{
    pl_app_say(app, "", "every vault that is not replaced must have the same policy");
    return PL_FAIL(CHANGE_ALONE);
}

/* The first policy of a vault that stays, or else the first of any. */
static const struct pl_policy *choose(const struct pl_reshare *r, const struct pl_update *u)
{
    const struct pl_policy *first = NULL;
    for (size_t i = 0; i < u->vaults; i++) {
        if (u->at[i].was && !pl_reshare_replaces(r, u->at[i].vault_id))
            return u->at[i].was;
        first = first ? first : u->at[i].was;
    }
    return first;
}

static pl_err check_votes(const struct pl_reshare *r, const struct pl_update *u,
                          const uint8_t wanted[static 32])
{
    unsigned answered = 0, votes = 0;
    for (size_t i = 0; i < u->vaults; i++) {
        uint8_t digest[32];
        if (!u->at[i].was)
            continue;
        PL_TRY(pl_policy_common(r->app->crypto, digest, pl_policy_text(u->at[i].was)));
        const bool same = memcmp(digest, wanted, sizeof(digest)) == 0;
        if (!same && !pl_reshare_replaces(r, u->at[i].vault_id))
            return disagree(r->app);
        answered++;
        votes += same;
    }
    PL_REQUIRE(answered >= u->k, RECOVER_FEW);
    return votes >= u->k ? PL_OK : disagree(r->app);
}

pl_err pl_agreed_policy_read(struct pl_agreed_policy *out, const struct pl_reshare *r,
                             struct pl_span descriptor, struct pl_report *report)
{
    struct pl_update u PL_CLEANUP(pl_update_free) = {0};
    const struct pl_recover_order key = pl_reshare_key(r, descriptor);
    PL_TRY(pl_update_read(&u, r->app, &key, false, report));
    const struct pl_policy *p = choose(r, &u);
    PL_REQUIRE(p, RECOVER_FEW);
    PL_TRY(pl_policy_common(r->app->crypto, out->common_sha256, pl_policy_text(p)));
    PL_TRY(check_votes(r, &u, out->common_sha256));
    const char *owner;
    PL_TRY(pl_update_owner(&owner, &u, r->app, p));
    snprintf(out->owner_name, sizeof(out->owner_name), "%s", owner);
    out->text = pl_wr_heap(PL_POLICY_BYTES);
    pl_wr_bytes(&out->text, pl_policy_text(p));
    return pl_wr_end(&out->text);
}

/* The collateral that vaults have served to a customer's anchor. Each app that uses the anchor
 * verifies it under its own roots. */
#include "client/customers/customer.h"
#include "private/team_state.h"

#include <string.h>

/* Expired collateral is of use if one of the profiles may accept it. */
static pl_err merge(struct pl_app *app, const struct pl_anchor *a, struct pl_served served)
{
    uint32_t grace_s = 0;
    for (size_t i = 0; i < a->profiles; i++)
        if (a->profile[i].collateral_max_age_s > grace_s)
            grace_s = a->profile[i].collateral_max_age_s;
    return pl_trust_merge(&app->trust, app->crypto, served, pl_app_now(), grace_s);
}

static void note_merged(struct pl_app *app, const struct pl_anchor *a)
{
    memcpy(app->served_sha256, a->served_sha256, sizeof(app->served_sha256));
    app->served_generation = app->trust->generation;
}

static void share_collateral(struct pl_app *app, const struct pl_anchor *a)
{
    if (!a->served.n || (app->served_generation == app->trust->generation &&
                         memcmp(app->served_sha256, a->served_sha256, 32) == 0))
        return;
    for (struct pl_rd in = pl_rd(pl_wr_span(&a->served)); pl_rd_left(&in) > 0;) {
        struct pl_served served;
        served.evidence = pl_rd_vec(&in, PL_RATLS_MAX);
        served.collateral = pl_rd_vec(&in, PL_NET_RESPONSE_MAX);
        (void)!merge(app, a, served); /* the verification of that vault will report the cause */
    }
    note_merged(app, a);
}

void pl_app_serve(struct pl_app *app, const struct pl_anchor *a)
{
    pl_app_learn_authorities(app, pl_anchor_roster(a));
    app->is_customers = a->customer;
    share_collateral(app, a);
}

/* The anchor keeps only answers that have verified, so that a faulty source takes no room. */
pl_err pl_served_keep(struct pl_anchor *a, struct pl_app *app, struct pl_served served)
{
    PL_TRY(merge(app, a, served));
    PL_REQUIRE(8 + served.evidence.n + served.collateral.n <= PL_SERVED_BYTES - a->served.n,
               NO_SPACE);
    pl_wr_vec(&a->served, served.evidence);
    pl_wr_vec(&a->served, served.collateral);
    PL_TRY(pl_wr_end(&a->served));
    PL_TRY(pl_sha256_one(app->crypto, a->served_sha256, pl_wr_span(&a->served)));
    note_merged(app, a);
    return PL_OK;
}

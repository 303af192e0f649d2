/* What entitles a team's application to a reshare: the policy in force, and a holder's voucher for
 * it (vault/policy_voucher.h). */
#include "client/ask.h"
#include "client/custody/reshare.h"

#include <stdio.h>

struct offer {
    const struct pl_reshare_order *order;
    struct pl_wr policy, voucher;
    char application[PL_POLICY_NAME_SIZE];
    unsigned rank; /* of the answer that was taken */
};

static void offer_free(struct offer *o)
{
    pl_wr_free(&o->policy);
    pl_wr_free(&o->voucher);
}

/* The vaults that stay must agree on the policy, so any of them will do. */
static pl_err take(struct pl_reply *reply)
{
    struct pl_parsed parsed PL_CLEANUP(pl_parsed_free) = {0};
    struct offer *o = reply->ask->user;
    struct pl_api_policy_voucher voucher = {.application = ""};
    struct pl_api_policy m;
    bool stays = true;
    PL_TRY(pl_api_read_policy(&m, &reply->in));
    PL_TRY(m.has_voucher ? pl_parse(&parsed, PL_API_policy_voucher, &voucher, m.voucher) : PL_OK);
    for (size_t i = 0; i < o->order->replaced; i++)
        stays &= !pl_id_starts_with(reply->row->vault_id, o->order->replace[i]);
    const unsigned rank = 1U + m.has_voucher + 2U * stays;
    if (rank <= o->rank)
        return PL_OK;
    o->rank = rank;
    o->policy.n = o->voucher.n = 0;
    pl_wr_bytes(&o->policy, m.policy);
    pl_wr_bytes(&o->voucher, m.voucher);
    (void)snprintf(o->application, sizeof(o->application), "%s", voucher.application);
    return PL_OK;
}

/* Whatever keeps the vaults from answering here also stops the reshare, which then names it. */
pl_err pl_reshare_act(struct pl_reshare *r)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    struct offer o PL_CLEANUP(offer_free) = {.order = &r->o,
                                             .policy = pl_wr_heap(PL_POLICY_BYTES),
                                             .voucher = pl_wr_heap(PL_POLICY_BYTES)};
    const struct pl_descriptor_slot *slot = r->o.slot;
    if (!pl_is_application(r->app, r->o.anchor))
        return PL_OK;
    PL_TRY(slot ? PL_OK : pl_file_read(&file, r->o.descriptor, PL_DESCRIPTOR_MAX));
    const bool vouches = pl_roster_has_annex(pl_anchor_roster(r->o.anchor));
    const struct pl_ask ask = {
        .method = "GET", .rest = vouches ? "/policy?voucher" : "/policy", .take = take, .user = &o};
    const struct pl_recover_order key = {.descriptor = slot ? slot->descriptor : file.p,
                                         .descriptor_bytes = slot ? slot->descriptor_bytes : file.n,
                                         .anchor = r->o.anchor,
                                         .place = r->o.place,
                                         .places = r->o.places,
                                         .deadline_ms = r->o.deadline_ms};
    (void)!pl_ask_each(r->app, &key, &ask, NULL, &r->ignored);
    PL_TRY(pl_acting_begin(&r->as, r->app, r->o.anchor, (struct pl_bytes){o.policy.p, o.policy.n}));
    if (!o.voucher.n)
        return PL_OK;
    (void)snprintf(r->as.application, sizeof(r->as.application), "%s", o.application);
    r->as.voucher = o.voucher;
    o.voucher = (struct pl_wr){0};
    return PL_OK;
}

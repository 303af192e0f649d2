/* What entitles a team's application to a reshare: the policy in force, and the holders' vouchers
 * for it (vault/team/policy_voucher.h). */
#include "client/ask.h"
#include "client/custody/reshare.h"
#include "policy/change.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* One holder's answer. */
struct offer {
    struct pl_wr policy, voucher;
    uint8_t digest[PL_SHA256_BYTES];
    char application[PL_POLICY_NAME_SIZE]; /* empty without a voucher */
    uint64_t generation;
    bool stays;
};

struct offers {
    const struct pl_reshare_order *order;
    struct offer at[PL_VAULTS_MAX]; /* in the order of the descriptor; zeroed without an answer */
};

static void offer_free(struct offer *o)
{
    pl_wr_free(&o->policy);
    pl_wr_free(&o->voucher);
}

static void offers_free(struct offers **all)
{
    for (size_t i = 0; *all && i < PL_VAULTS_MAX; i++)
        offer_free(&(*all)->at[i]);
    free(*all);
}

static pl_err take(struct pl_reply *reply)
{
    struct pl_parsed parsed PL_CLEANUP(pl_parsed_free) = {0};
    struct offers *all = reply->ask->user;
    struct offer *o = &all->at[reply->i];
    struct pl_api_policy_voucher voucher = {.application = ""};
    struct pl_api_policy m;
    PL_TRY(pl_api_read_policy(&m, &reply->in));
    PL_TRY(m.has_voucher ? pl_parse(&parsed, PL_API_policy_voucher, &voucher, m.voucher) : PL_OK);
    PL_TRY(pl_policy_common(reply->app->crypto, o->digest, m.policy));
    offer_free(o);
    o->policy = pl_wr_heap(PL_POLICY_BYTES);
    o->voucher = pl_wr_heap(PL_POLICY_BYTES);
    pl_wr_bytes(&o->policy, m.policy);
    pl_wr_bytes(&o->voucher, m.voucher);
    (void)snprintf(o->application, sizeof(o->application), "%s", voucher.application);
    o->generation = voucher.generation;
    o->stays = true;
    for (size_t i = 0; i < all->order->replaced; i++)
        o->stays &= !pl_id_starts_with(reply->row->vault_id, all->order->replace[i]);
    return PL_OK;
}

static bool agree(const struct offer *a, const struct offer *b)
{
    return a->policy.n && b->policy.n && memcmp(a->digest, b->digest, sizeof(a->digest)) == 0 &&
           strcmp(a->application, b->application) == 0 && a->generation == b->generation;
}

/* The vaults that stay must agree on the policy. Of their answers, this takes the most common one,
 * so that a faulty vault does not name the application. */
static const struct offer *choose(const struct offers *all)
{
    const struct offer *best = all->at;
    size_t best_rank = 0;
    for (const struct offer *o = all->at; o < all->at + PL_VAULTS_MAX; o++) {
        size_t alike = o->stays ? PL_VAULTS_MAX : 0;
        for (size_t i = 0; i < PL_VAULTS_MAX; i++)
            alike += agree(o, &all->at[i]);
        const size_t rank = 2 * alike + (o->voucher.n > 0);
        if (rank > best_rank) {
            best = o;
            best_rank = rank;
        }
    }
    return best;
}

static pl_err keep_vouchers(struct pl_acting *as, const struct offers *all,
                            const struct offer *chosen)
{
    struct pl_span found[PL_VOUCHERS_MAX] = {pl_wr_span(&chosen->voucher)};
    size_t n = 1;
    for (const struct offer *o = all->at; o < all->at + PL_VAULTS_MAX && n < PL_VOUCHERS_MAX; o++)
        if (o != chosen && agree(o, chosen))
            found[n++] = pl_wr_span(&o->voucher);
    return pl_acting_vouch(as, chosen->application, (struct pl_spans){found, n});
}

/* Whatever keeps the vaults from answering here also stops the reshare, which then names it. */
pl_err pl_reshare_act(struct pl_reshare *r)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    const struct pl_descriptor_slot *slot = r->o.slot;
    if (!pl_is_application(r->app, r->o.anchor))
        return PL_OK;
    struct offers *all PL_CLEANUP(offers_free) = calloc(1, sizeof(*all));
    PL_REQUIRE(all, NO_MEMORY);
    all->order = &r->o;
    PL_TRY(slot ? PL_OK : pl_file_read(&file, r->o.descriptor, PL_DESCRIPTOR_MAX));
    const struct pl_roster *roster = pl_anchor_roster(r->o.anchor);
    const struct pl_ask ask = {.method = "GET",
                               .rest = pl_roster_has_annex(roster) ? "/policy?voucher" : "/policy",
                               .take = take,
                               .user = all};
    const struct pl_recover_order key = {.descriptor = slot ? slot->descriptor : file.p,
                                         .descriptor_bytes = slot ? slot->descriptor_bytes : file.n,
                                         .anchor = r->o.anchor,
                                         .place = r->o.place,
                                         .places = r->o.places,
                                         .deadline_ms = r->o.deadline_ms};
    (void)!pl_ask_each(r->app, &key, &ask, NULL, &r->ignored);
    const struct offer *o = choose(all);
    PL_TRY(
        pl_acting_begin(&r->as, r->app, r->o.anchor, (struct pl_bytes){o->policy.p, o->policy.n}));
    return o->voucher.n ? keep_vouchers(&r->as, all, o) : PL_OK;
}

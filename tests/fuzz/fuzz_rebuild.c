/* What a faulty holder can sign or seal when a share is rebuilt. The input is a vec of cards, and a
 * rest that is read both as the notes of a parcel and as the first holder's offer. Vouchers are
 * valid, and sealing changes nothing. */
#include "fuzz.h"

#include "policy/internal.h"
#include "vault/rebuild/run.h"

#include <string.h>

FUZZ_DOUBLE(pl_err, pl_import_unseal,
            (struct pl_span * out, const struct pl_turn *t, const struct pl_env *env,
             const struct sealed_import *in))
{
    (void)t, (void)env;
    *out = in->sealed;
    return PL_OK;
}

FUZZ_DOUBLE(pl_err, pl_voucher_verify,
            (const struct pl_turn *t, const struct pl_env *env,
             const struct pl_api_voucher *voucher, struct pl_span text,
             const struct pl_claims *evidence))
{
    (void)t, (void)env, (void)voucher, (void)text, (void)evidence;
    return PL_OK;
}

FUZZ_DOUBLE(struct pl_span, pl_policy_text, (const struct pl_policy *p))
{
    (void)p;
    return PL_LIT("{}");
}

static struct policy_ref *blank_policy(bool of_customer)
{
    static struct pl_customer customer;
    static struct pl_policy policy = {.customer = &customer};
    static struct policy_ref ref = {.policy = &policy};
    policy.has_customer = of_customer;
    return &ref;
}

static void receive(const struct pl_env *env, struct pl_span text, struct cards cards)
{
    static struct pl_turn t;
    struct pl_rd in = pl_rd(text);
    t = (struct pl_turn){.policy = blank_policy(cards.descriptor.n > 0)};
    struct pl_span share = PL_LIT("a share");
    /* The fuzzer cannot compute a tag. */
    FUZZ_CHECK(pl_receive_with_cards(&t, env, share, &in, PL_LIT("")) != PL_OK);
    (void)!pl_rebuild_unmask(&share, &cards, &t, env, &in);
    FUZZ_CHECK(pl_uses_are_valid(t.change.uses));
    pl_wr_free(&t.sealed);
    pl_wr_free(&t.transfer.uses);
    pl_wr_free(&t.transfer.siblings);
}

static void take_offer(const struct pl_env *env, const struct cards *cards, struct pl_span data)
{
    static struct pl_turn t;
    static struct pl_roster roster;
    static struct pl_api_team_vault vault;
    static struct rebuild b;
    static struct pl_span offers[PL_CARDS_MAX];
    struct pl_wr voucher PL_CLEANUP(pl_wr_free) = pl_wr_heap(PARCEL_BYTES);
    struct pl_wr offer PL_CLEANUP(pl_wr_free) = pl_wr_heap(PARCEL_BYTES);
    FUZZ_CHECK(pl_api_write_voucher(&voucher, &(struct pl_api_voucher){.key_list = PL_LIT("{}")}) ==
               PL_OK);
    const struct pl_api_contribution m = {
        .has_data = true, .data = data, .has_voucher = true, .voucher = pl_wr_span(&voucher)};
    if (pl_api_write_contribution(&offer, &m) != PL_OK)
        return;
    for (size_t i = 0; i < PL_CARDS_MAX; i++)
        offers[i] = i ? PL_LIT("{}") : pl_wr_span(&offer);
    roster.m.vaults.v = &vault;
    roster.m.vaults.n = 1;
    b = (struct rebuild){.m = {.has_lost = true,
                               .lost = PL_CARDS_MAX - 1,
                               .helpers = data.n % 2 ? 6 : 3,
                               .offers = {offers, cards->split.n}},
                         .cards = *cards,
                         .had_cards = true};
    t = (struct pl_turn){.policy = blank_policy(false), .roster = &roster, .rebuild = &b};
    FUZZ_CHECK(pl_share_offers_take(&t, env) != PL_OK); /* the second helper has made no offer */
    FUZZ_CHECK(!cards->card->x || memcmp(b.cards.card, cards->card, sizeof(cards->card)) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static uint8_t memory[PL_TURN_SECRETS] __attribute__((aligned(16)));
    static struct pl_crypto *crypto;
    static struct pl_vault_keys keys;
    static struct pl_vault_self self;
    struct pl_wr written PL_CLEANUP(pl_wr_free) = pl_wr_heap(PARCEL_BYTES);
    struct pl_rd in = pl_rd(pl_span(data, size));
    struct cards cards = {.own = 0};
    if (pl_cards_read(&cards, pl_rd_vec(&in, CARDS_MAX)) != PL_OK)
        return 0;
    const struct pl_span rest = pl_rd_bytes(&in, pl_rd_left(&in));
    FUZZ_CHECK(pl_cards_put(&written, &cards) == PL_OK);
    FUZZ_CHECK(pl_span_eq(pl_wr_span(&written), pl_span(data, size - rest.n)));
    FUZZ_CHECK(crypto || pl_crypto_new(&crypto) == PL_OK);
    struct pl_arena secrets = pl_arena(memory, sizeof(memory));
    const struct pl_env env = {.crypto = crypto, .keys = &keys, .self = &self, .secrets = &secrets};
    receive(&env, pl_span(data, size), cards);
    take_offer(&env, &cards, rest);
    return 0;
}

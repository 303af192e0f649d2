#include "vault/customer.h"

#include "policy/rights.h"
#include "shamir/shamir.h"
#include "vault/acceptance.h"
#include "vault/data_owner.h"
#include "vault/rebuild/rebuild.h"

#include <string.h>

bool pl_customer_is_admitted(const struct pl_turn *t, const struct pl_customer *customer)
{
    return customer && pl_roster_customer(NULL, t->roster, customer->key) &&
           memcmp(t->roster->team, customer->team, sizeof(customer->team)) == 0;
}

bool pl_customer_asks(const struct pl_turn *t)
{
    bool asks = t->peer.has_key && pl_roster_customer(NULL, t->roster, t->peer.spki_sha256);
    for (unsigned i = 0; !asks && i < t->statements; i++) {
        const struct pl_statement *s = &t->proofs->statement[i];
        asks =
            s->typ == PL_TYP_GRANT && pl_roster_customer(NULL, t->roster, s->signer.authenticator);
    }
    return asks;
}

pl_err pl_customer_refuse_unlisted(struct pl_turn *t)
{
    return pl_turn_refuse(t, PL_FAIL(CREATE_DENIED),
                          "the vault's team does not list the policy's owner as a customer; "
                          "ask its administrators for `pleiad team add`");
}

static pl_err check_policy(struct pl_turn *t, const struct pl_env *env, const struct pl_policy *p)
{
    const pl_err e = pl_customer_check(env->crypto, p, &t->why);
    if (e != PL_OK)
        pl_point_into_policy(&t->why);
    return e;
}

/* Anybody can seal a parcel under a policy that names the customer. Its holders' offers have been
 * verified against the policy's builds, so the customer must have signed those. */
static pl_err check_rebuilt(struct pl_turn *t, const struct pl_env *env,
                            const struct pl_api_create *m)
{
    const struct pl_policy *p = t->policy->policy;
    if (!m->has_ceremony)
        return pl_turn_refuse(t, PL_FAIL(PARCEL), "a customer's share arrives only by a rebuild");
    PL_TRY(pl_customer_check_acceptance(env->crypto, p, &t->why));
    PL_TRY(pl_check_attested_parcel(t, env, m));
    t->facts.consent |= pl_policy_group(p, PL_GROUP_OWNER);
    return PL_OK;
}

pl_err pl_customer_consent(struct pl_turn *t, const struct pl_env *env,
                           const struct pl_api_create *m)
{
    const struct pl_customer *customer = pl_policy_customer(t->policy->policy);
    struct birth *b = &t->change.birth;
    if (!pl_customer_is_admitted(t, customer))
        return pl_customer_refuse_unlisted(t);
    if (b->type != PL_KEY_RAW_SHARE)
        return pl_turn_refuse(t, PL_FAIL(CREATE_DENIED), "a customer has only split secrets");
    b->has_sponsor = true;
    memcpy(b->sponsor, customer->key, sizeof(b->sponsor));
    if (m->has_parcel)
        return check_rebuilt(t, env, m);
    if (m->share.n > 1 + pl_packed_bytes(PL_LIMIT_CUSTOMER_SECRET_BYTES))
        return pl_turn_refuse(t, PL_FAIL(CREATE_DENIED), "a customer's secret has at most 1 KiB");
    return check_policy(t, env, t->policy->policy);
}

pl_err pl_customer_check_next(struct pl_turn *t, const struct pl_env *env,
                              const struct pl_policy *next)
{
    const struct pl_customer *customer = pl_policy_customer(t->policy->policy);
    if (!pl_same_customer(customer, pl_policy_customer(next)))
        return pl_turn_refuse(t, PL_FAIL(POLICY_WEAK),
                              "no change adds or removes `customer`, or replaces a customer's "
                              "owner or team");
    return customer ? check_policy(t, env, next) : PL_OK;
}

/* The limit does not stop a rebuild, whose secret may already protect data. */
static pl_err check_room(const struct pl_vault *v, struct pl_turn *t,
                         const struct pl_customer *customer)
{
    const uint64_t *shares = pl_map_get(&v->owners, customer->key);
    if (t->received || !shares || *shares < PL_LIMIT_CUSTOMER_SHARES)
        return PL_OK;
    return pl_turn_refuse(t, PL_FAIL(OWNER_KEYS),
                          "a customer has at most 1,024 shares in a vault; delete secrets that are "
                          "no longer used, which stop counting after seven days");
}

pl_err pl_customer_check_request(const struct pl_vault *v, struct pl_turn *t)
{
    const struct pl_customer *customer = pl_policy_customer(t->policy->policy);
    if (!customer)
        return PL_OK;
    if (t->asked == PL_OP_CREATE)
        return check_room(v, t, customer);
    if (t->asked == PL_OP_ACTIVATE && !pl_record_cards(t->record).n)
        return pl_turn_refuse(t, PL_FAIL(SHARE_CARDS),
                              "a customer's share is activated only after an exchange of cards");
    PL_REQUIRE(t->asked != PL_OP_DESTROY, CUSTOMER_DESTROY);
    if (t->asked == PL_OP_HAND_OVER && !t->rebuild)
        return pl_turn_refuse(t, PL_FAIL(TRANSFER_PROFILE),
                              "a customer's share is never handed over; replace its vault, and "
                              "`pleiad repair --all` rebuilds it");
    return PL_OK;
}

static bool write_acceptance(struct pl_wr *out, const struct record *r,
                             const uint8_t key[static 32])
{
    const struct pl_customer *customer = pl_policy_customer(r->policy->policy);
    if (!customer || memcmp(customer->key, key, sizeof(customer->key)) != 0)
        return false;
    const struct pl_span text = pl_policy_text(r->policy->policy);
    const struct pl_api_acceptance m = {.customer = pl_json_member(text, "customer"),
                                        .vault_profiles = pl_json_member(text, "vault_profiles")};
    return pl_api_write_acceptance(out, &m) == PL_OK;
}

size_t pl_vault_write_acceptance(struct pl_wr *out, const struct pl_vault *v,
                                 const uint8_t customer[static 32])
{
    size_t searched = 0;
    for (size_t i = pl_map_get(&v->owners, customer) ? v->order.chunks : 0; i-- > 0;)
        for (unsigned j = v->order.chunk[i]->n; j-- > 0; searched++)
            if (write_acceptance(out, v->order.chunk[i]->at[j], customer))
                return searched;
    return searched;
}

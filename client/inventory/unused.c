#include "client/inventory/unused.h"
#include "client/inventory/problem.h"
#include "client/vault_list/team.h"
#include "policy/team/annex.h"
#include "policy/team/closing.h"

static bool all_serve(const struct pl_health *h, const struct pl_roster *r)
{
    for (size_t i = 0; i < r->m.vaults.n; i++) {
        const struct pl_health_vault *v = pl_health_vault_of(h, r->m.vaults.v[i].vault_id);
        if (!v || v->error != PL_OK || !v->claims ||
            memcmp(v->config_root, r->m.config, sizeof(v->config_root)) != 0)
            return false;
    }
    return r->m.vaults.n > 0;
}

static const struct pl_claims *claims_of(const struct pl_health *h, const struct pl_roster *r,
                                         size_t i)
{
    return pl_health_vault_of(h, r->m.vaults.v[i].vault_id)->claims;
}

static bool is_run(const struct pl_health *h, const struct pl_roster *r,
                   const struct pl_profile_value *v)
{
    for (size_t i = 0; i < r->m.vaults.n; i++)
        if (pl_span_eq(pl_claim_get(claims_of(h, r, i), v->claim), pl_span(v->want, v->n)))
            return true;
    return false;
}

static bool has_debug_vault(const struct pl_health *h, const struct pl_roster *r)
{
    for (size_t i = 0; i < r->m.vaults.n; i++)
        if (claims_of(h, r, i)->debug)
            return true;
    return false;
}

/* It names one thing only, and first one that needs no approval to end. A team with customers
 * announces a build long before it installs it, and its status has notes on that instead. */
static void say_unused(struct pl_problem *p, const struct pl_health *h, const struct pl_roster *r)
{
    static const char resume[] = "pleiad constellation resume";
    char hex[2 * PL_PROFILE_VALUE_BYTES + 1];
    for (const struct pl_profile *b = r->build; b < r->build + r->m.vault_profiles.n; b++) {
        for (const struct pl_profile_value *v = b->measurement;
             v < b->measurement + b->measurements; v++) {
            if (is_run(h, r, v))
                continue;
            pl_hex(hex, pl_span(v->want, v->n));
            if (pl_span_contains(pl_roster_replaced(r, PL_REPLACED_BUILDS), hex))
                say(p, resume, "the roster still accepts the replaced vault build %.16s", hex);
            else if (!*p->text && !r->customers.n)
                say(p, "pleiad constellation update --build PROFILE",
                    "the roster accepts the vault build %.16s, which no vault runs; finish the "
                    "update to it, or withdraw it by naming the present build",
                    hex);
        }
        if (b->debug && !has_debug_vault(h, r))
            say(p, resume, "the roster still accepts vaults in debug mode");
    }
    if (pl_roster_accepts_former_config(r))
        say(p, resume, "the roster still accepts the vaults' previous configuration");
}

/* A team that is not upgraded is told to upgrade, which ends all of these. */
void pl_health_unused_terms(struct pl_health *h)
{
    const struct pl_roster *r = h->holds.roster;
    struct pl_problem p = {.status = PL_HEALTH_DEGRADED};
    if (!pl_anchor_roster(h->hsm->anchor) || !pl_roster_is_upgraded(r) || !all_serve(h, r))
        return;
    say_unused(&p, h, r);
    if (*p.text)
        pl_health_problem(h, NULL, p);
}

#include "vault/team/policy_voucher.h"
#include "policy/change.h"
#include "vault/internal.h"
#include "vault/team/retired.h"
#include "vault/team/signer.h"

#include <string.h>

enum { TEXT_BYTES = 128, SCAN_STEP = 64 };

/* The digest does not cover the keys of other owners, so the team must be the only one. */
static bool is_app_of_team(const struct pl_roster *roster, const struct pl_policy *p,
                           const struct pl_facts *facts)
{
    return pl_roster_has_annex(roster) && (facts->is & pl_policy_group(p, PL_GROUP_APPS)) &&
           pl_policy_team_owner(p, roster->team) == pl_policy_group(p, PL_GROUP_OWNER);
}

static const char *listed_application(const struct pl_roster *roster, const char *name)
{
    for (size_t i = 0; i < roster->approved.n; i++)
        if (strcmp(roster->approved.v[i].name, name) == 0)
            return roster->approved.v[i].name;
    return strcmp(name, PL_UNNAMED_APPLICATION) == 0 ? PL_UNNAMED_APPLICATION : NULL;
}

static pl_err signed_text(struct pl_wr *out, const uint8_t policy[static PL_SHA256_BYTES],
                          const struct pl_api_policy_voucher *m)
{
    pl_wr_bytes(out, PL_LIT("pleiad policy voucher 1\0"));
    pl_wr_bytes(out, pl_span(policy, PL_SHA256_BYTES));
    pl_wr_be64(out, m->generation);
    pl_wr_be64(out, (uint64_t)m->until);
    pl_wr_str(out, m->application);
    return pl_wr_end(out);
}

pl_err pl_policy_voucher_write(struct pl_wr *out, const struct pl_env *env,
                               const struct pl_policy *policy, struct pl_vouched what)
{
    struct pl_wr key_list PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_KEY_LIST_BYTES);
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_BYTES);
    const struct pl_priv *key;
    uint8_t digest[PL_SHA256_BYTES];
    PL_TRY(pl_signer_own(&key, &key_list, env));
    struct pl_api_policy_voucher m = {.application = what.application,
                                      .generation = what.generation,
                                      .has_key_list = key_list.n > 0,
                                      .key_list = pl_wr_span(&key_list),
                                      .until = env->now.earliest_s + PL_PREPARED_S};
    memcpy(m.vault_id, env->self->vault_id, sizeof(m.vault_id));
    PL_TRY(pl_policy_common(env->crypto, digest, pl_policy_text(policy)));
    PL_TRY(signed_text(&text, digest, &m));
    PL_TRY(pl_priv_sign(env->crypto, m.signature, key, pl_wr_span(&text)));
    return pl_api_write_policy_voucher(out, &m);
}

bool pl_policy_voucher_is_barred(const struct pl_vault *v, const struct pl_turn *t)
{
    char name[sizeof(t->record->birth.provenance.policy) + 1] = "";
    struct pl_retirements barring;
    if (!t->record || !t->facts.profile_is)
        return true;
    memcpy(name, t->record->birth.provenance.policy, sizeof(name) - 1);
    pl_retirements_for(&barring, name, t->policy->policy, t->facts.profile_is);
    return pl_vault_has_retirement(v, &barring);
}

/* The application for which this copy stands; NULL: none. A frozen share may be a former one, whose
 * policy still admits a retired build. A policy with a reference and no template, such as a given
 * secret's, must not let its readers create shares. */
static const char *application_of(const struct record *r, const struct pl_roster *roster,
                                  const uint64_t since[static PL_BELIEFS])
{
    char name[sizeof(r->birth.provenance.policy) + 1] = "";
    if (r->birth.type != PL_KEY_RAW_SHARE || pl_record_state(r, since) != PL_STATE_ACTIVE ||
        !(r->birth.consents & pl_policy_group(r->policy->policy, PL_GROUP_OWNER)))
        return NULL;
    memcpy(name, r->birth.provenance.policy, sizeof(name) - 1);
    if (*name)
        return listed_application(roster, name);
    const char *template = pl_roster_template(roster, r->policy->common);
    const uint8_t by = r->birth.provenance.by;
    if (template || by == BY_MEMBER || by == BY_UNAPPROVED ||
        pl_policy_reference(r->policy->policy))
        return template;
    return PL_UNNAMED_APPLICATION;
}

bool pl_policy_voucher_is_due(const struct pl_turn *t)
{
    return is_app_of_team(t->roster, t->record->policy->policy, &t->facts) &&
           application_of(t->record, t->roster, t->since);
}

pl_err pl_policy_voucher_offer(struct pl_wr *out, const struct pl_turn *t, const struct pl_env *env)
{
    const struct record *r = t->record;
    const struct pl_policy *p = r->policy->policy;
    if (!is_app_of_team(t->roster, p, &t->facts))
        return PL_OK;
    const struct pl_vouched what = {application_of(r, t->roster, t->since), r->birth.generation};
    return what.application ? pl_policy_voucher_write(out, env, p, what) : PL_OK;
}

/* ---- Checking -------------------------------------------------------------------------------- */

/* `m` borrows from the text and from the memory. */
struct parsed {
    struct pl_api_policy_voucher m;
    alignas(max_align_t) uint8_t memory[256];
};

static pl_err parse(struct parsed *out, struct pl_span voucher)
{
    struct pl_arena scratch = pl_arena(out->memory, sizeof(out->memory));
    return pl_api_read_policy_voucher(&out->m,
                                      &(struct pl_api_in){.body = voucher, .scratch = &scratch});
}

static pl_err verify(const struct pl_api_policy_voucher *m, const struct pl_env *env,
                     const struct pl_roster *roster, const struct pl_policy_claim *claim)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_BYTES);
    struct pl_pub key;
    PL_REQUIRE(strcmp(m->application, claim->what.application) == 0 &&
                   m->generation == claim->what.generation &&
                   pl_roster_vault(roster, m->vault_id) && env->now.earliest_s <= m->until,
               TEAM_CONSENT);
    PL_TRY(pl_signer_find(&key, env, m->vault_id, m->key_list));
    PL_TRY(signed_text(&text, claim->policy, m));
    PL_REQUIRE(pl_pub_verify(env->crypto, &key, pl_wr_span(&text), m->signature) == PL_OK,
               TEAM_CONSENT);
    return PL_OK;
}

/* Counts the vaults that have vouched for the claim, up to two. A faulty holder must not stop a
 * reshare, so an invalid voucher is skipped. *out_awaited: one could not be verified yet. */
static unsigned count_signers(bool *out_awaited, const struct pl_env *env,
                              const struct pl_roster *roster, const struct pl_policy_claim *claim,
                              struct pl_shown_vouchers shown)
{
    uint8_t signer[32] = {0};
    unsigned signers = 0;
    for (size_t i = 0; i <= shown.others.n && signers < 2; i++) {
        struct parsed one;
        if (parse(&one, i ? shown.others.v[i - 1] : shown.first) != PL_OK ||
            (signers && memcmp(signer, one.m.vault_id, sizeof(signer)) == 0))
            continue;
        const pl_err e = verify(&one.m, env, roster, claim);
        *out_awaited |= pl_err_code(e) == PL_E_GENERATION_AWAITED;
        if (e == PL_OK && signers++ == 0)
            memcpy(signer, one.m.vault_id, sizeof(signer));
    }
    return signers;
}

pl_err pl_policy_voucher_check(struct pl_policy_claim *out, const struct pl_env *env,
                               const struct pl_roster *roster, const struct pl_policy *policy,
                               const struct pl_facts *facts, struct pl_shown_vouchers shown)
{
    struct parsed first;
    bool awaited = false;
    PL_REQUIRE(is_app_of_team(roster, policy, facts), TEAM_CONSENT);
    PL_TRY(parse(&first, shown.first));
    *out = (struct pl_policy_claim){
        .what = {listed_application(roster, first.m.application), first.m.generation}};
    PL_REQUIRE(out->what.application, TEAM_CONSENT);
    PL_TRY(pl_policy_common(env->crypto, out->policy, pl_policy_text(policy)));
    const char *template = pl_roster_template(roster, out->policy);
    out->is_template = template && strcmp(template, out->what.application) == 0;
    if (out->is_template)
        return PL_OK;
    const unsigned signers = count_signers(&awaited, env, roster, out, shown);
    PL_REQUIRE(signers || !awaited, GENERATION_AWAITED);
    PL_REQUIRE(signers, TEAM_CONSENT);
    out->needs_share = signers < 2 && !pl_roster_trusts_one_voucher(roster);
    out->awaits_signer = awaited;
    return PL_OK;
}

static bool confirms(const struct pl_vault *v, const struct record *r,
                     const struct pl_policy_claim *claim)
{
    if (r->birth.type != PL_KEY_RAW_SHARE || !pl_record_is_live(r) ||
        (!claim->any_generation && r->birth.generation != claim->what.generation) ||
        memcmp(r->policy->common, claim->policy, sizeof(claim->policy)) != 0)
        return false;
    const char *application = application_of(r, pl_chain_head(&v->rosters), v->since);
    return application && strcmp(application, claim->what.application) == 0 &&
           !pl_copy_is_stopped(v, r);
}

/* Only a request with a listed vault's valid voucher causes this scan. */
pl_err pl_policy_claim_confirm(const struct pl_vault *v, const struct pl_policy_claim *claim)
{
    struct record *step[SCAN_STEP];
    if (!claim->needs_share)
        return PL_OK;
    for (size_t n = pl_order_from(&v->order, step, SCAN_STEP, 0); n;
         n = pl_order_from(&v->order, step, SCAN_STEP, step[n - 1]->born + 1))
        for (size_t i = 0; i < n; i++)
            if (confirms(v, step[i], claim))
                return PL_OK;
    return claim->awaits_signer ? PL_FAIL(GENERATION_AWAITED) : PL_FAIL(TEAM_CONSENT);
}

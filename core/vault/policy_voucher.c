#include "vault/policy_voucher.h"
#include "policy/change.h"
#include "vault/internal.h"
#include "vault/retired.h"
#include "vault/signer.h"

#include <string.h>

enum { TEXT_BYTES = 128 };

/* The digest does not cover the keys of other owners, so the team must be the only one. */
static bool is_app_of_team(const struct pl_roster *roster, const struct pl_policy *p,
                           const struct pl_facts *facts)
{
    return pl_roster_has_annex(roster) && (facts->is & pl_policy_group(p, PL_GROUP_APPS)) &&
           pl_policy_team_owner(p, roster->team) == pl_policy_group(p, PL_GROUP_OWNER);
}

static const char *listed_application(const struct pl_roster *roster, const char *name)
{
    for (size_t i = 0; i < roster->m.policies.n; i++)
        if (strcmp(roster->m.policies.v[i].name, name) == 0)
            return roster->m.policies.v[i].name;
    return strcmp(name, PL_UNNAMED_APPLICATION) == 0 ? PL_UNNAMED_APPLICATION : NULL;
}

static pl_err signed_text(struct pl_wr *out, struct pl_crypto *c, const struct pl_policy *policy,
                          const struct pl_api_policy_voucher *m)
{
    uint8_t digest[PL_SHA256_BYTES];
    PL_TRY(pl_policy_common(c, digest, pl_policy_text(policy)));
    pl_wr_bytes(out, PL_LIT("pleiad policy voucher 1\0"));
    pl_wr_bytes(out, PL_ARR(digest));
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
    PL_TRY(pl_signer_own(&key, &key_list, env));
    struct pl_api_policy_voucher m = {.application = what.application,
                                      .generation = what.generation,
                                      .has_key_list = key_list.n > 0,
                                      .key_list = pl_wr_span(&key_list),
                                      .until = env->now.earliest_s + PL_PREPARED_S};
    memcpy(m.vault_id, env->self->vault_id, sizeof(m.vault_id));
    PL_TRY(signed_text(&text, env->crypto, policy, &m));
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

/* A frozen share may be a former one, whose policy still admits a retired build. */
pl_err pl_policy_voucher_offer(struct pl_wr *out, const struct pl_turn *t, const struct pl_env *env)
{
    const struct record *r = t->record;
    const struct pl_policy *p = r->policy->policy;
    char name[sizeof(r->birth.provenance.policy) + 1] = "";
    uint8_t digest[PL_SHA256_BYTES];
    if (r->birth.type != PL_KEY_RAW_SHARE || pl_record_state(r, t->since) != PL_STATE_ACTIVE ||
        !is_app_of_team(t->roster, p, &t->facts) ||
        !(r->birth.consents & pl_policy_group(p, PL_GROUP_OWNER)))
        return PL_OK;
    memcpy(name, r->birth.provenance.policy, sizeof(name) - 1);
    PL_TRY(pl_policy_common(env->crypto, digest, pl_policy_text(p)));
    struct pl_vouched what = {listed_application(t->roster, name), r->birth.generation};
    if (!*name)
        what.application = pl_roster_template(t->roster, digest);
    if (!*name && !what.application && r->birth.provenance.by != BY_MEMBER)
        what.application = PL_UNNAMED_APPLICATION;
    return what.application ? pl_policy_voucher_write(out, env, p, what) : PL_OK;
}

pl_err pl_policy_voucher_check(struct pl_vouched *out, const struct pl_env *env,
                               const struct pl_roster *roster, const struct pl_policy *policy,
                               const struct pl_facts *facts, struct pl_span voucher)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_BYTES);
    _Alignas(max_align_t) uint8_t memory[256];
    struct pl_arena scratch = pl_arena(memory, sizeof(memory));
    struct pl_api_policy_voucher m;
    struct pl_pub key;
    PL_REQUIRE(is_app_of_team(roster, policy, facts), TEAM_CONSENT);
    PL_TRY(
        pl_api_read_policy_voucher(&m, &(struct pl_api_in){.body = voucher, .scratch = &scratch}));
    *out = (struct pl_vouched){listed_application(roster, m.application), m.generation};
    PL_REQUIRE(out->application && pl_roster_vault(roster, m.vault_id) &&
                   env->now.earliest_s <= m.until,
               TEAM_CONSENT);
    PL_TRY(pl_signer_find(&key, env, m.vault_id, m.key_list));
    PL_TRY(signed_text(&text, env->crypto, policy, &m));
    PL_REQUIRE(pl_pub_verify(env->crypto, &key, pl_wr_span(&text), m.signature) == PL_OK,
               TEAM_CONSENT);
    return PL_OK;
}

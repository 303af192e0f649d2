#include "vault/team/application.h"
#include "policy/change.h"
#include "vault/team/auditable.h"
#include "vault/internal.h"
#include "vault/team/team.h"

#include <string.h>

static bool is_user(const struct pl_policy *p, const struct pl_facts *facts)
{
    return facts->is & (pl_policy_group(p, PL_GROUP_APPS) | pl_policy_group(p, PL_GROUP_CLIENTS));
}

/* The digest does not cover the keys of other owners, so the team must be the only one. */
static pl_err find_template(const char **out_name, uint8_t out_digest[static 32],
                            struct pl_crypto *c, const struct pl_roster *roster,
                            const struct pl_policy *p)
{
    PL_TRY(pl_policy_common(c, out_digest, pl_policy_text(p)));
    *out_name = pl_policy_team_owner(p, roster->team) == pl_policy_group(p, PL_GROUP_OWNER)
                    ? pl_roster_template(roster, out_digest)
                    : NULL;
    return PL_OK;
}

pl_err pl_application_check_writer(struct pl_writer_conditions *out, struct pl_register_call *call,
                                   const struct pl_env *env, const struct pl_roster *roster)
{
    struct pl_policy *p PL_CLEANUP(pl_policy_cleanup) = NULL;
    const struct pl_peer *peer = call->peer;
    struct pl_crypto *c = env->crypto;
    struct pl_facts facts;
    uint8_t digest[PL_SHA256_BYTES];
    const char *name;
    PL_REQUIRE(pl_policy_load(&p, c, call->m.policy, NULL) == PL_OK, TEAM_CONSENT);
    PL_TRY(find_template(&name, digest, c, roster, p));
    pl_policy_facts(&facts, p,
                    &(struct pl_caller){.client_spki_sha256 = peer->spki_sha256,
                                        .certified = peer->certified,
                                        .claims = peer->claims,
                                        .roster = roster,
                                        .retired = call->retired,
                                        .born_under = pl_span_str(name ? name : ""),
                                        .now = call->now});
    if (call->m.has_voucher) {
        const struct pl_shown_vouchers shown = {call->m.voucher, call->m.vouchers};
        PL_TRY(pl_policy_voucher_check(&out->claim, env, roster, p, &facts, shown));
        out->claim.any_generation = true;
        name = out->claim.what.application;
        pl_retirements_for(&out->barring, name, p, facts.profile_is);
    }
    PL_REQUIRE(name && is_user(p, &facts), TEAM_CONSENT);
    call->application = name;
    return PL_OK;
}

pl_err pl_application_confirm_writer(const struct pl_vault *v,
                                     const struct pl_writer_conditions *conditions)
{
    PL_REQUIRE(!pl_vault_has_retirement(v, &conditions->barring), TEAM_CONSENT);
    return pl_policy_claim_confirm(v, &conditions->claim);
}

/* Whoever brings a share, an import or a ticket may know the key. */
static bool stays_in_vaults(const struct birth *b)
{
    return b->type != PL_KEY_RAW_SHARE && b->typed.origin == PL_API_ORIGIN_GENERATED &&
           !b->typed.exportable;
}

/* Whether the policy is for builds or for holders of certificates, who are no members. */
static bool serves_outsiders(const struct pl_policy *p)
{
    for (uint64_t left = pl_policy_group(p, PL_GROUP_CLIENTS); left; left &= left - 1)
        if (pl_policy_principal(p, (size_t)__builtin_ctzll(left))->kind == PL_KIND_CERTIFICATE)
            return true;
    return pl_policy_group(p, PL_GROUP_APPS) != 0;
}

/* The roster is public and the caller sent the policy, so these causes disclose nothing. */
static const char *why_refused(const struct pl_turn *t, bool approved)
{
    const struct pl_policy *p = t->policy->policy;
    const struct pl_roster_member *member = pl_roster_by_key(t->roster, t->peer.spki_sha256);
    if (!approved)
        return t->peer.claims ? "the team has not approved this policy, or has replaced it; ask an "
                                "administrator for the application's present template"
                              : PL_UNAPPROVED;
    if (is_user(p, &t->facts))
        return NULL;
    if (!member || !member->admin_bit || !serves_outsiders(p))
        return PL_NOT_OF_TEMPLATE;
    if (stays_in_vaults(&t->change.birth))
        return NULL;
    return "under an application's policy, an administrator creates only unexportable keys that "
           "the vaults generate; let the application create this one";
}

pl_err pl_application_of_new_key(const char **out_name, const char **out_cause,
                                 uint8_t out_digest[static 32], struct pl_turn *t,
                                 const struct pl_env *env, const struct pl_api_create *m)
{
    const struct pl_policy *p = t->policy->policy;
    struct pl_policy_claim *claim = &t->claim;
    const char *name;
    PL_TRY(find_template(&name, out_digest, env->crypto, t->roster, p));
    /* A caller with a voucher has found its secret, and gives it new shares. */
    const bool reshares = m->has_voucher && t->change.birth.type == PL_KEY_RAW_SHARE;
    if (reshares) {
        const struct pl_shown_vouchers shown = {m->voucher, m->vouchers};
        PL_TRY(pl_policy_voucher_check(claim, env, t->roster, p, &t->facts, shown));
        const bool fits = claim->is_template || m->generation == claim->what.generation + 1;
        name = fits ? claim->what.application : NULL;
    }
    *out_cause = why_refused(t, name != NULL);
    *out_name = *out_cause ? NULL : name;
    return PL_OK;
}

pl_err pl_application_confirm_key(const struct pl_vault *v, struct pl_turn *t)
{
    const pl_err e = pl_policy_claim_confirm(v, &t->claim);
    if (pl_err_code(e) != PL_E_TEAM_CONSENT)
        return e;
    return pl_turn_refuse(t, e,
                          "only one vault vouches for this policy, and this vault has no share "
                          "with it; update the application's library, or run `pleiad repair --all` "
                          "first");
}

void pl_application_note_build(struct pl_turn *t)
{
    struct birth *b = &t->change.birth;
    if (b->type == PL_KEY_RAW_SHARE || b->has_subject || !t->facts.build)
        return;
    b->has_subject = b->subject_is_profile = true;
    memcpy(b->subject, t->facts.build_sha256, sizeof(b->subject));
}

bool pl_application_replicates(const struct pl_turn *t, struct pl_crypto *c)
{
    const struct pl_policy *p = t->policy->policy;
    const struct birth *b = t->received ? &t->change.birth : &t->record->birth;
    const struct pl_interval created = t->received ? t->change.created : t->record->created;
    uint8_t digest[PL_SHA256_BYTES];
    const char *name;
    return t->roster && t->peer.claims && is_user(p, &t->facts) && b->type != PL_KEY_RAW_SHARE &&
           !b->typed.threshold &&
           t->change.now.earliest_s <= pl_ends_after(created, PL_PREPARED_S) &&
           find_template(&name, digest, c, t->roster, p) == PL_OK && name;
}

/* Mistakes that are refused when a policy is about to be stored, but not when one is loaded. */
#include "policy/team/builds.h"
#include "policy/internal.h"
#include "policy/say.h"
#include "policy/staged.h"

#include <string.h>

static bool all_zero(const uint8_t *p, size_t n)
{
    uint8_t any = 0;
    for (size_t i = 0; i < n; i++)
        any |= p[i];
    return n > 0 && any == 0;
}

/* Unused RTMRs and PCRs really are zero, so a register is a placeholder only if all values are. */
static bool is_placeholder(const struct pl_profile *p)
{
    unsigned zeros = 0;
    for (unsigned i = 0; i < p->signers; i++)
        if (all_zero(p->signer[i].mrsigner, sizeof(p->signer[i].mrsigner)))
            return true;
    for (unsigned i = 0; i < p->measurements; i++) {
        const struct pl_profile_value *v = &p->measurement[i];
        if (!all_zero(v->want, v->n))
            continue;
        zeros++;
        if (v->claim == PL_CLAIM_MRENCLAVE || v->claim == PL_CLAIM_MRTD ||
            v->claim == PL_CLAIM_MEASUREMENT)
            return true;
    }
    /* A Nitro enclave in debug mode reports zero for every PCR. */
    return zeros > 0 && zeros == p->measurements && !p->signers && !p->debug;
}

bool pl_staged_is_placeholder(struct pl_crypto *c, struct pl_span document)
{
    struct pl_profile profile;
    return pl_profile_load(&profile, NULL, c, pl_json_member(document, "profile"), NULL) == PL_OK &&
           is_placeholder(&profile);
}

static bool is_used(const struct pl_policy *p, unsigned profile)
{
    for (unsigned i = 0; i < p->principals; i++)
        if (p->principal[i].kind == PL_KIND_TEE && (p->principal[i].profiles >> profile & 1))
            return true;
    for (unsigned i = 0; i < p->nodes; i++)
        if (p->node[i].kind == PL_COND_ATTESTED && p->node[i].arg == profile)
            return true;
    return false;
}

static bool was_unused(const struct pl_policy *was, const char *name)
{
    for (unsigned i = 0; was && i < was->profiles; i++)
        if (strcmp(was->profile[i].name, name) == 0)
            return !is_used(was, i);
    return false;
}

static bool lists(const struct profile *set, unsigned n, const struct profile *one)
{
    for (unsigned i = 0; i < n; i++)
        if (memcmp(set[i].sha256, one->sha256, sizeof(one->sha256)) == 0)
            return true;
    return false;
}

static bool is_new_placeholder(const struct pl_policy *p, const struct pl_policy *was,
                               const struct profile *one)
{
    struct pl_profile profile;
    if (one->of_team)
        return false;
    if (was && (lists(was->profile, was->profiles, one) ||
                lists(was->vault_profile, was->vault_profiles, one)))
        return false;
    pl_profile_unpack(&profile, p->packed + one->packed_at);
    return is_placeholder(&profile);
}

static pl_err check_profiles(const struct pl_policy *p, const struct pl_policy *was,
                             struct pl_refusal *why)
{
    char at[PL_JSON_POINTER_MAX];
    const char *placeholder = NULL;
    for (unsigned i = 0; !placeholder && i < p->profiles; i++)
        placeholder = is_new_placeholder(p, was, &p->profile[i]) ? p->profile[i].name : NULL;
    for (unsigned i = 0; i < p->profiles; i++) {
        const char *name = p->profile[i].name;
        if (is_used(p, i) || was_unused(was, name))
            continue;
        const bool also = placeholder && placeholder != name;
        pl_say_text(at, sizeof(at), "/profiles/%s", name);
        return pl_load_refuse_at(why, PL_FAIL(POLICY_UNUSED), at,
                                 "no principal uses profile `%s`%s%s%s", name,
                                 also ? ", and `" : "", also ? placeholder : "",
                                 also ? "` still has its all-zero measurement" : "");
    }
    if (placeholder) {
        pl_say_text(at, sizeof(at), "/profiles/%s", placeholder);
        return pl_load_refuse_at(why, PL_FAIL(POLICY_PLACEHOLDER), at,
                                 "profile `%s` has an all-zero measurement, which no program has: "
                                 "use --set profiles.%s=@FILE",
                                 placeholder, placeholder);
    }
    for (unsigned i = 0; i < p->vault_profiles; i++) {
        const char *name = p->vault_profile[i].name;
        pl_say_text(at, sizeof(at), "/vault_profiles/%s", name);
        if (is_new_placeholder(p, was, &p->vault_profile[i]))
            return pl_load_refuse_at(why, PL_FAIL(POLICY_PLACEHOLDER), at,
                                     "vault profile `%s` has an all-zero measurement", name);
    }
    return PL_OK;
}

/* The principals that somebody could be. A template's owner is filled in by the tools. */
static uint64_t real_principals(const struct pl_policy *p)
{
    uint64_t real = 0;
    for (unsigned i = 0; i < p->principals; i++) {
        const struct pl_principal *pr = &p->principal[i];
        const bool keyed = pr->kind == PL_KIND_KEY || pr->kind == PL_KIND_CERTIFICATE;
        const bool nobody = keyed ? all_zero(pr->spki_sha256, 32) && pr->group != PL_GROUP_OWNER
                                  : pr->kind == PL_KIND_TEE && !pr->profiles;
        real |= (uint64_t)!nobody << i;
    }
    return real;
}

/* The operations that some rule allows to one of `who`, and that no rule always denies. */
static uint64_t allowed_to(const struct pl_policy *p, uint64_t who)
{
    uint64_t allowed = 0, denied = 0;
    for (const struct rule *r = p->rule; r < p->rule + p->rules; r++) {
        allowed |= !r->deny && (r->to & who) ? r->ops : 0;
        denied |= r->deny && r->when == r->end ? r->ops : 0;
    }
    return allowed & ~denied;
}

static bool can_change(const struct pl_policy *p, enum pl_guard g)
{
    for (const struct rule *r = p->rule; r < p->rule + p->rules; r++)
        if (r->deny && r->when == r->end && (r->ops & PL_OP_BIT(PL_OP_UPDATE_POLICY)))
            return false;
    return !p->life.sealed && (pl_guard_of(p, g).by & real_principals(p)) != 0;
}

/* Could anybody use the key, now or after a change that the policy permits? */
static bool is_usable(const struct pl_policy *p, uint64_t usage)
{
    uint64_t who = real_principals(p);
    if (can_change(p, PL_GUARD_OPERATIONS))
        return true;
    if (can_change(p, PL_GUARD_PROFILES))
        for (unsigned i = 0; i < p->principals; i++)
            who |= (uint64_t)(p->principal[i].kind == PL_KIND_TEE) << i;
    for (unsigned g = PL_GROUP_OWNER; g < PL_GROUP_COUNT; g++)
        who |= can_change(p, (enum pl_guard)g) ? p->group[g] : 0;
    return (allowed_to(p, who) & usage) != 0;
}

static uint64_t every_use(void)
{
    uint64_t ops = 0;
    for (enum pl_op op = PL_OP_NONE + 1; op < PL_OP_COUNT; op++)
        if (pl_op_row(op)->usage != PL_USAGE_NONE)
            ops |= PL_OP_BIT(op);
    return ops;
}

/* A key whose only use is export is a stored secret. Its creator may discard the original at once,
 * so it is not enough that the rules could be changed. */
static pl_err check_readable(const struct pl_policy *p, uint64_t usage, struct pl_refusal *why)
{
    if (usage != PL_OP_BIT(PL_OP_EXPORT) || (allowed_to(p, UINT64_MAX) & usage))
        return PL_OK;
    return pl_load_refuse_at(why, PL_FAIL(POLICY_UNUSABLE), "/operations",
                             "this policy lets nobody read the secret: use one that allows "
                             "`export`, as `pleiad policy new secret` writes");
}

pl_err pl_policy_check_new(const struct pl_policy *p, const struct pl_policy *was, uint64_t ops,
                           struct pl_refusal *why)
{
    const uint64_t usage = ops & every_use();
    PL_TRY(check_profiles(p, was, why));
    PL_TRY(pl_policy_check_references(p, why));
    PL_TRY(was ? PL_OK : check_readable(p, usage, why));
    if (is_usable(p, usage) || (was && !is_usable(was, usage)))
        return PL_OK;
    if (allowed_to(p, UINT64_MAX) & usage)
        return pl_load_refuse_at(why, PL_FAIL(POLICY_UNUSABLE), "/principals",
                                 "only placeholder principals may use the key, and they cannot be "
                                 "changed later: fill in their keys or profiles");
    return pl_load_refuse_at(why, PL_FAIL(POLICY_UNUSABLE), "/operations",
                             "no rule allows an operation that uses this type of key, and the "
                             "rules cannot be changed later: add one");
}

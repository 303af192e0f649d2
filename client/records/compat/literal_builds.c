/* Replacing an application's literal builds in a policy by a reference to its list. */
#include "client/change.h"
#include "client/records/kinds/template.h"
#include "policy/team/builds.h"
#include "policy/data_owner.h"
#include "private/templates.h"

#include <stdio.h>
#include <string.h>

enum { TEXT_MAX = 2 * PL_POLICY_BYTES };

static const struct pl_principal *principal_of(const struct pl_policy *p, const char *application)
{
    const uint64_t apps = pl_policy_group(p, PL_GROUP_APPS);
    for (uint64_t left = apps; left; left &= left - 1) {
        const struct pl_principal *who = pl_policy_principal(p, (size_t)__builtin_ctzll(left));
        if (who->kind == PL_KIND_TEE &&
            (strcmp(who->name, application) == 0 || __builtin_popcountll(apps) == 1))
            return who;
    }
    return NULL;
}

uint32_t pl_policy_builds_of(const struct pl_policy *p, const char *application)
{
    const struct pl_principal *who = principal_of(p, application);
    return who ? who->profiles : 0;
}

/* Replaces *object by one in which this member has the value, or is missing if that is empty. */
static pl_err set_member(struct pl_wr *object, const char *name, struct pl_span value)
{
    struct pl_wr old PL_CLEANUP(pl_wr_free) = *object;
    *object = pl_wr_heap(TEXT_MAX);
    return pl_json_with(object, pl_wr_span(&old), name, value);
}

/* The text is canonical, and has no unescaped quote inside a string. */
static bool is_condition(const struct pl_policy *p, const char *profile)
{
    char text[sizeof("\"attested\":{\"profile\":\"\"}") + PL_POLICY_NAME];
    (void)snprintf(text, sizeof(text), "\"attested\":{\"profile\":\"%s\"}", profile);
    return pl_span_contains(pl_policy_text(p), text);
}

/* A profile stays if another principal has it too. */
static pl_err write_profiles(struct pl_wr *out, struct pl_crypto *c, const struct pl_policy *p,
                             const struct pl_principal *who, const char *application)
{
    struct pl_wr reference PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_REFERENCE_BYTES);
    uint32_t shared = 0;
    for (size_t i = 0; i < pl_policy_principals(p); i++) {
        const struct pl_principal *other = pl_policy_principal(p, i);
        shared |= other != who && other->kind == PL_KIND_TEE ? other->profiles : 0;
    }
    pl_wr_bytes(out, pl_json_member(pl_policy_text(p), "profiles"));
    for (size_t i = 0; i < pl_policy_profiles(p); i++) {
        const char *name = pl_policy_profile_name(p, i);
        const bool is_own = who->profiles >> i & 1, is_named = strcmp(name, application) == 0;
        if (is_own && pl_profile_is_reference(p, i) && !is_named)
            return pl_hsm_explain(PL_FAIL(POLICY_UNUSABLE), "it refers to the builds of %s", name);
        if (is_named && !pl_profile_is_reference(p, i) &&
            (!is_own || shared >> i & 1 || is_condition(p, name)))
            return pl_hsm_explain(PL_FAIL(POLICY_UNUSABLE),
                                  "another of its principals or rules has a profile named %s",
                                  name);
        PL_TRY(is_own && !(shared >> i & 1) ? set_member(out, name, (struct pl_span){0}) : PL_OK);
    }
    PL_TRY(pl_reference_write(&reference, c, application));
    return set_member(out, application, pl_wr_span(&reference));
}

static pl_err write_principals(struct pl_wr *out, const struct pl_policy *p,
                               const struct pl_principal *who, const char *application)
{
    struct pl_wr own PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_MAX);
    struct pl_wr apps PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_MAX);
    const struct pl_span all = pl_json_member(pl_policy_text(p), "principals");
    const struct pl_span old = pl_json_member(all, "apps");
    char list[PL_POLICY_NAME + sizeof("[\"\"]")];
    (void)snprintf(list, sizeof(list), "[\"%s\"]", application);
    PL_TRY(pl_json_with(&own, pl_json_member(old, who->name), "profiles", pl_span_str(list)));
    PL_TRY(pl_json_with(&apps, old, who->name, pl_wr_span(&own)));
    return pl_json_with(out, all, "apps", pl_wr_span(&apps));
}

bool pl_policy_follows_team(const struct pl_policy *p)
{
    const uint64_t owners = pl_policy_group(p, PL_GROUP_OWNER);
    return !pl_policy_data_owner(p) && __builtin_popcountll(owners) == 1 &&
           pl_policy_principal(p, (size_t)__builtin_ctzll(owners))->kind == PL_KIND_TEAM;
}

static pl_err write_policy(struct pl_wr *out, struct pl_crypto *c, const struct pl_policy *p,
                           const char *application)
{
    struct pl_wr profiles PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_MAX);
    struct pl_wr principals PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_MAX);
    const struct pl_principal *who = principal_of(p, application);
    if (!who)
        return pl_hsm_explain(PL_FAIL(POLICY_UNUSABLE), "none of its `apps` is named %s",
                              application);
    if (!pl_policy_follows_team(p))
        return pl_hsm_explain(PL_FAIL(POLICY_UNUSABLE), "the team is not its only owner");
    PL_TRY(write_profiles(&profiles, c, p, who, application));
    PL_TRY(write_principals(&principals, p, who, application));
    PL_TRY(pl_json_with(out, pl_policy_text(p), "profiles", pl_wr_span(&profiles)));
    return set_member(out, "principals", pl_wr_span(&principals));
}

pl_err pl_policy_with_reference(struct pl_policy **out, const struct pl_policy *p,
                                const char *application)
{
    struct pl_crypto *c PL_CLEANUP(pl_crypto_cleanup) = NULL;
    struct pl_policy *next PL_CLEANUP(pl_policy_cleanup) = NULL;
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_MAX);
    struct pl_refusal why = {0};
    *out = NULL;
    PL_REQUIRE(pl_is_policy_name(pl_span_str(application)), POLICY_NAME);
    PL_TRY(pl_crypto_new(&c));
    PL_TRY(write_policy(&text, c, p, application));
    const pl_err e = pl_policy_load(&next, c, pl_wr_span(&text), &why);
    PL_REQUIRE(pl_err_code(e) != PL_E_NO_MEMORY, NO_MEMORY);
    if (e != PL_OK)
        return pl_hsm_explain(PL_FAIL(POLICY_UNUSABLE), "it needs its own profiles at %s",
                              why.pointer);
    if (pl_policy_check_references(next, &why) != PL_OK)
        return pl_hsm_explain(PL_FAIL(POLICY_UNUSABLE),
                              "the team's quorum alone may not change its profiles");
    *out = next;
    next = NULL;
    return PL_OK;
}

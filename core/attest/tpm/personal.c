#include "attest/tpm/personal.h"
#include "base/json.h"

#include <string.h>

static bool is_personal(struct pl_span name, struct pl_span prefix)
{
    uint8_t digits[PL_PERSONAL_DIGITS / 2];
    return name.n == prefix.n + PL_PERSONAL_DIGITS && pl_span_has_prefix(name, prefix) &&
           pl_unhex(digits, sizeof(digits), pl_span_sub(name, prefix.n, PL_PERSONAL_DIGITS)) ==
               PL_OK;
}

static struct pl_span tee_of(struct pl_span profile)
{
    struct pl_span name;
    struct pl_json j;
    pl_json_init(&j, pl_json_member(profile, "tee"));
    return pl_json_plain(&j, &name) ? name : (struct pl_span){0};
}

bool pl_label_is_personal(const char *label)
{
    return is_personal(pl_span_str(label), PL_LIT(PL_PERSONAL_LABEL));
}

bool pl_profile_is_personal(struct pl_span profile)
{
    return is_personal(tee_of(profile), PL_LIT(PL_CUSTOM_TEE PL_PERSONAL_LABEL));
}

bool pl_profile_may_be_enrolled(struct pl_span profile)
{
    return pl_span_has_prefix(tee_of(profile), PL_LIT(PL_CUSTOM_TEE)) &&
           pl_span_contains(pl_json_member(profile, "measurements"), "\"pcr");
}

bool pl_profile_is_enrolled(struct pl_span profile)
{
    return pl_profile_may_be_enrolled(profile) &&
           pl_json_member(pl_json_member(profile, "measurements"), "pcr_digest").n;
}

bool pl_profile_lists_platforms(struct pl_span profile)
{
    return pl_span_has_prefix(pl_json_member(profile, "platforms"), PL_LIT("["));
}

enum pl_tpm_rule pl_tpm_rule_of_roster(struct pl_span statement)
{
    enum pl_tpm_rule rule = PL_TPMS_NONE;
    struct pl_span profile;
    struct pl_json j;
    pl_json_init(&j, pl_json_member(statement, "vault_profiles"));
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &profile);) {
        if (!pl_profile_is_enrolled(profile))
            continue;
        if (!pl_profile_lists_platforms(profile))
            return PL_TPMS_ANY;
        rule = PL_TPMS_LISTED;
    }
    return rule;
}

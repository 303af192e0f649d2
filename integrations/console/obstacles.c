/* The changes of a roster that need a check which only a signer's own computer can make. */
#include "attest/tpm/personal.h"
#include "integrations/console/roster.h"
#include "private/restore.h"

/* A member of the request's `current` or `next` roster. */
static struct pl_span member_of(const struct pl_approval *request, const char *which,
                                const char *name)
{
    const struct pl_bytes text = pl_approval_bytes(request);
    const struct pl_span envelope = pl_json_member(pl_span(text.p, text.n), which);
    return pl_json_member(pl_json_member(envelope, "roster"), name);
}

bool roster_changes(const struct pl_approval *request, const char *name)
{
    return !pl_span_eq(member_of(request, "current", name), member_of(request, "next", name));
}

bool roster_removes_vault(const struct pl_approval *request)
{
    const struct pl_span now = member_of(request, "current", "vaults");
    json_auto_t *vaults = json_loadb((const char *)now.p, now.n, 0, NULL);
    for (size_t i = 0; i < json_array_size(vaults); i++)
        if (!pl_span_contains(member_of(request, "next", "vaults"),
                              text_of(json_array_get(vaults, i), "vault_id")))
            return true;
    return !vaults;
}

/* The listed TPMs, as the names of an object. */
static json_t *tpms_of(struct pl_span profiles)
{
    json_t *tpms = json_object();
    struct pl_span profile, digest;
    struct pl_json j, k;
    pl_json_init(&j, profiles);
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &profile);) {
        if (!pl_profile_may_be_enrolled(profile))
            continue;
        pl_json_init(&k, pl_json_member(profile, "platforms"));
        for (pl_json_array(&k); pl_json_item(&k) && pl_json_raw(&k, &digest);) {
            json_auto_t *name = json_stringn((const char *)digest.p, digest.n);
            if (json_object_set_new(tpms, json_string_value(name), json_true()) != 0) {
                json_decref(tpms);
                return NULL;
            }
        }
    }
    return tpms;
}

bool roster_lists_new_tpm(const struct pl_approval *request)
{
    json_auto_t *was = tpms_of(member_of(request, "current", "vault_profiles"));
    json_auto_t *is = tpms_of(member_of(request, "next", "vault_profiles"));
    const char *digest;
    json_t *unused;
    json_object_foreach(is, digest, unused)
    {
        if (!json_object_get(was, digest))
            return true;
    }
    return !is;
}

const char *roster_obstacle(const struct pl_approval *request)
{
    if (roster_lists_new_tpm(request))
        return ROSTER_NEW_TPM;
    if (roster_removes_vault(request))
        return "it removes a vault, and the console cannot check what that would lose";
    if (pl_approval_losses(request).n ||
        pl_span_contains(member_of(request, "next", "groups"), "\"pleiad.awaiting-restore\""))
        return "it is part of a restore, which each signer must compare with their own folder";
    return NULL;
}

/* Editing a key's policy. */
#include "integrations/console/changes.h"

#include <stdlib.h>
#include <string.h>

json_t *policy_principal(const json_t *policy, const char *group, const char *name)
{
    return json_object_get(json_object_get(json_object_get(policy, "principals"), group), name);
}

pl_err policy_add(json_t *policy, const char *group, const char *name, json_t *principal)
{
    json_t *principals = json_object_get(policy, "principals");
    if (!json_object_get(principals, group))
        json_object_set_new(principals, group, json_object());
    PL_REQUIRE(json_object_set(json_object_get(principals, group), name, principal) == 0,
               NO_MEMORY);
    return PL_OK;
}

const char *policy_owner(const json_t *policy)
{
    const char *name, *found = NULL;
    json_t *owner;
    json_object_foreach(json_object_get(json_object_get(policy, "principals"), "owner"), name,
                        owner)
    {
        if (json_object_get(owner, "spki_sha256"))
            found = found ? "me" : name;
    }
    return found ? found : "me";
}

pl_err policy_plan(struct pl_admin *admin, const json_t *policy, const struct pl_admin_vault *base)
{
    char seen[ID_SIZE];
    memcpy(seen, base->seen, sizeof(seen)); /* planning clears `base` */
    char *text = json_dumps(policy, JSON_COMPACT | JSON_SORT_KEYS);
    PL_REQUIRE(text, NO_MEMORY);
    const pl_err e =
        pl_admin_plan_policy(admin, &(struct pl_policy_spec){.policy = {text, strlen(text)},
                                                             .owner_name = policy_owner(policy),
                                                             .seen = seen});
    free(text);
    return e;
}

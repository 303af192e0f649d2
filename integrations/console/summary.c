/* What the page shows of a request. */
#include "integrations/console/roster.h"
#include "private/cleanup.h"
#include "private/summary.h"
#include "private/team.h"
#include "private/uses.h"

#include <stdlib.h>
#include <string.h>

json_t *principal_with(const json_t *policy, const char *hash)
{
    const char *group, *name;
    json_t *members, *principal;
    json_object_foreach(json_object_get(policy, "principals"), group, members)
    {
        json_object_foreach(members, name, principal)
        {
            if (strcmp(text_of(principal, "spki_sha256"), hash) == 0)
                return json_sprintf("%s/%s", group, name);
        }
    }
    return json_null();
}

size_t target_position(const struct pl_descriptor_info *key,
                       const struct pl_approval_target *target)
{
    for (size_t i = 0; i < key->vaults; i++)
        if (memcmp(key->vault[i].place.vault_id, target->vault_id, sizeof(target->vault_id)) == 0 &&
            memcmp(key->vault[i].handle, target->handle, sizeof(target->handle)) == 0)
            return i;
    return key->vaults;
}

static json_t *check_name(struct pl_app *app, const char *folder, struct pl_approval *request)
{
    const struct pl_approval_info *info = pl_approval_about(request);
    struct pl_anchor *anchor PL_CLEANUP(pl_anchor_cleanup) = NULL;
    char path[PL_HSM_PATH_SIZE];
    bool named = false;
    /* Other members write a team's descriptors, so those count only if they verify. */
    if (pl_hsm_folder_anchor(&anchor, app, folder) != PL_OK && pl_team_is_folder(folder))
        return json_null();
    const pl_err e = pl_approval_find_key(request, app, anchor, folder);
    if (*info->known_key)
        return e == PL_OK ? json_true() : json_string(info->known_key);
    const bool exists = pl_hsm_folder_find(path, &named, folder, info->key) == PL_OK && named;
    return exists && !pl_team_is_folder(folder) ? json_false() : json_null();
}

/* A request names its key by handles; the name beside them is the requester's claim. The result is
 * true if the folder confirms the name, the real name if the handles are those of another key, and
 * otherwise false, or null if the folder has no key of that name. Only check.c confirms the name of
 * a team's key. The console's own handle is not used here, since a call to a silent vault may be
 * holding it. */
json_t *request_key_known(const struct console *c, struct pl_approval *request)
{
    static pthread_mutex_t reading = PTHREAD_MUTEX_INITIALIZER;
    pthread_mutex_lock(&reading);
    json_t *known = check_name(c->reader, c->config->hsm.folder, request);
    pthread_mutex_unlock(&reading);
    return known;
}

json_t *request_text(struct pl_approval *const *request, size_t n)
{
    struct pl_hsm_result *lines PL_CLEANUP(pl_result_cleanup) = NULL;
    const struct pl_summary_spec spec = {.request = request, .requests = n};
    return pl_approvals_summary(&lines, &spec) == PL_OK
               ? json_string(pl_hsm_result_bytes(lines, NULL))
               : NULL;
}

/* How many approvals the request lacks without any of its signatures. */
static size_t count_needed(const struct console *c, const struct pl_approval *request)
{
    struct pl_approval *bare PL_CLEANUP(pl_approval_cleanup) = NULL;
    const struct pl_bytes bytes = pl_approval_bytes(request);
    json_auto_t *file = json_loadb(bytes.p, bytes.n, 0, NULL);
    json_array_clear(json_object_get(file, "approvals"));
    json_array_clear(json_object_get(json_object_get(file, "next"), "proofs"));
    char *text = json_dumps(file, JSON_COMPACT | JSON_SORT_KEYS);
    const bool opened = text && pl_approval_open(&bare, text, strlen(text)) == PL_OK &&
                        roster_check(c, bare) == PL_OK;
    free(text);
    return pl_approval_missing(opened ? bare : request);
}

json_t *request_summary(const struct console *c, const struct pl_approval *request)
{
    struct pl_hsm_result *result = NULL;
    const struct pl_approval_target *first = pl_approval_target_at(request, 0);
    json_auto_t *policy = first ? json_loadb(first->policy.p, first->policy.n, 0, NULL) : NULL;
    if (pl_approval_describe(request, &result) != PL_OK)
        return NULL;
    json_t *summary = json_of(result);
    json_object_set_new(summary, "missing", json_integer((json_int_t)pl_approval_missing(request)));
    json_object_set_new(summary, "needed", json_integer((json_int_t)count_needed(c, request)));
    char names[PL_APPROVERS_SIZE];
    json_object_set_new(summary, "approvers", json_string(pl_approval_approvers(names, request)));
    json_object_set_new(summary, "requester_name",
                        principal_with(policy, text_of(summary, "requester")));
    json_object_set_new(summary, "requester_member",
                        roster_member(c, pl_approval_about(request)->requester));
    return summary;
}

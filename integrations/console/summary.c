/* What the page shows of a request. */
#include "integrations/console/roster.h"

#include <stdlib.h>
#include <string.h>

enum { DESCRIPTOR_MAX = 1 << 20 };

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

/* How many of the request's targets belong to the folder's key `name`; -1 without such a key. */
static int count_held(struct pl_app *app, const struct pl_anchor *anchor, const char *folder,
                      const char *name, const struct pl_approval *request)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(DESCRIPTOR_MAX);
    const struct pl_approval_target *target;
    struct pl_descriptor_info key;
    char path[PL_HSM_PATH_SIZE];
    bool named = false;
    int held = 0;
    if (!console_is_name(name, PL_HSM_NAME_MAX) ||
        pl_hsm_folder_find(path, &named, folder, name) != PL_OK || !named ||
        pl_file_read(&text, path, DESCRIPTOR_MAX) != PL_OK ||
        pl_descriptor_info(&key, app, text.p, text.n) != PL_OK)
        return -1;
    pl_descriptor_follow(&key, anchor);
    for (size_t i = 0; (target = pl_approval_target_at(request, i)); i++)
        held += target_position(&key, target) < key.vaults;
    return held;
}

/* The name of another key of the folder that the request acts on, or NULL. */
static json_t *other_key(struct pl_app *app, const struct pl_anchor *anchor, const char *folder,
                         const struct pl_approval *request)
{
    struct pl_hsm_result *list = NULL;
    json_t *found = NULL;
    if (pl_hsm_folder_list(&list, folder) != PL_OK)
        return NULL;
    for (size_t i = 0; !found && i < pl_hsm_result_count(list); i++) {
        const char *name = pl_hsm_result_bytes(pl_hsm_result_item(list, i), NULL);
        if (strcmp(name, pl_approval_about(request)->key) != 0 &&
            count_held(app, anchor, folder, name, request) > 0)
            found = json_string(name);
    }
    pl_hsm_result_free(list);
    return found;
}

static void anchor_free(struct pl_anchor **anchor) { pl_anchor_free(*anchor); }

static json_t *check_name(struct pl_app *app, const char *folder, const struct pl_approval *request)
{
    const struct pl_approval_info *info = pl_approval_about(request);
    struct pl_anchor *anchor PL_CLEANUP(anchor_free) = NULL;
    (void)!pl_hsm_folder_anchor(&anchor, app, folder); /* without it, successors are unknown */
    const int held = count_held(app, anchor, folder, info->key, request);
    if (held == (int)info->targets)
        return json_true();
    json_t *other = other_key(app, anchor, folder, request);
    if (other)
        return other;
    return held < 0 ? json_null() : json_false();
}

/* A request names its key by handles; the name beside them is the requester's claim. The result is
 * true if the folder confirms the name, the real name if the handles are those of another key, and
 * otherwise false, or null if the folder has no key of that name. The console's own handle is not
 * used, since a call to a silent vault may be holding it. */
json_t *request_key_known(const struct console *c, const struct pl_approval *request)
{
    static pthread_mutex_t reading = PTHREAD_MUTEX_INITIALIZER;
    pthread_mutex_lock(&reading);
    json_t *known = check_name(c->reader, c->config->hsm.folder, request);
    pthread_mutex_unlock(&reading);
    return known;
}

/* How many approvals the request lacks without any of its signatures. */
static size_t count_needed(const struct console *c, const struct pl_approval *request)
{
    struct pl_approval *bare PL_CLEANUP(approval_close) = NULL;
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
    json_object_set_new(summary, "requester_name",
                        principal_with(policy, text_of(summary, "requester")));
    json_object_set_new(summary, "requester_member",
                        roster_member(c, pl_approval_about(request)->requester));
    return summary;
}

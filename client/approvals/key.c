/* Finding the key that a request acts on. Its statement covers vaults and handles, but no name. */
#include "client/records/register/refuted.h"
#include "client/approvals/approval.h"
#include "client/store/store.h"
#include "client/vault_list/team.h"
#include "platform/input/input.h"
#include "private/access.h"
#include "private/requests.h"
#include "private/team.h"

#include <stdio.h>
#include <string.h>

struct search {
    struct pl_approval *request;
    struct pl_app *app;
    const struct pl_anchor *anchor;
    bool asks_vaults;
    bool by_name;  /* this pass reads the files of the claimed name; otherwise, all others */
    bool matches;  /* a descriptor of the claimed name has all handles */
    bool misnamed; /* that of another name has one */
};

/* How many of the request's targets have the handle of one of these entries. A copy keeps its
 * handle and its name when it moves. */
static size_t count_targets(const struct pl_approval *request, const struct pl_descriptor_info *key,
                            uint64_t entries)
{
    const struct pl_approval_target *target;
    size_t n = 0;
    for (size_t t = 0; (target = pl_approval_target_at(request, t)); t++) {
        bool found = false;
        for (size_t i = 0; i < key->vaults; i++)
            found |= (entries >> i & 1) &&
                     memcmp(key->vault[i].handle, target->handle, sizeof(target->handle)) == 0;
        n += found;
    }
    return n;
}

/* A successor has not signed the statement, so only its description can confirm a name. */
static uint64_t confirmed_entries(const struct search *s, const struct pl_descriptor_info *key,
                                  const struct pl_entry_verdicts *said)
{
    uint64_t confirmed = 0;
    for (size_t i = 0; i < key->vaults; i++) {
        struct pl_place place;
        const bool moved = pl_anchor_locate_info(&place, s->anchor, key, i) != NULL;
        if (pl_roster_vault(pl_anchor_roster(s->anchor), place.vault_id))
            confirmed |= (moved ? said->described : said->confirmed) & UINT64_C(1) << i;
    }
    return confirmed;
}

/* A descriptor that is invalid proves nothing. */
static void compare(struct search *s, const char *path, const char *name)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    const size_t targets = pl_approval_about(s->request)->targets;
    struct pl_entry_verdicts said = {0};
    struct pl_descriptor_info key;
    if (pl_file_read(&text, path, PL_DESCRIPTOR_MAX) != PL_OK ||
        !pl_waiting_names_copy(s->request, pl_wr_span(&text)))
        return;
    const struct pl_recover_order order = {
        .descriptor = text.p, .descriptor_bytes = text.n, .anchor = s->anchor, .name = name};
    const pl_err e = s->anchor ? pl_descriptor_verify(&key, s->app, &order)
                               : pl_descriptor_info(&key, s->app, text.p, text.n);
    if (e != PL_OK ||
        (s->asks_vaults && pl_descriptor_judge_entries(&said, s->app, &order) != PL_OK))
        return;
    const bool is_team = s->anchor && s->anchor->team; /* any member can then invent a descriptor */
    const uint64_t confirmed = is_team ? confirmed_entries(s, &key, &said) : UINT64_MAX;
    /* Once one entry is refuted, those of silent vaults get no benefit of the doubt. */
    const size_t n = count_targets(s->request, &key, said.refuted ? confirmed : UINT64_MAX);
    s->misnamed = !s->by_name && n > 0;
    s->matches = s->by_name && n == targets;
    if (s->misnamed || count_targets(s->request, &key, confirmed) == targets)
        (void)snprintf(s->request->known_key, sizeof(s->request->known_key), "%s", name);
}

static pl_err compare_file(void *arg, const struct pl_store_entry *file)
{
    struct search *s = arg;
    const bool is_former = file->kind == PL_STORE_RETIRED || file->kind == PL_STORE_REMOVED;
    const bool has_name = strcmp(file->name, pl_approval_about(s->request)->key) == 0;
    if (!s->matches && !s->misnamed && has_name == s->by_name &&
        (is_former || (file->kind == PL_STORE_KEY && !has_name)))
        compare(s, file->path, file->name);
    return PL_OK;
}

/* The descriptors of other keys are read only if none of the claimed name matches. */
static pl_err find(struct search s, const char *folder)
{
    char shown[PL_HSM_NAME_MAX + 1], claimed[PL_HSM_NAME_MAX + 1];
    struct pl_approval *a = s.request;
    const struct pl_approval_info *info = pl_approval_about(a);
    char path[PL_HSM_PATH_SIZE];
    *a->known_key = '\0';
    if (!info->targets)
        return PL_OK;
    s.by_name = true;
    if (pl_hsm_folder_file(path, folder, info->key, "key") == PL_OK)
        compare(&s, path, info->key);
    PL_TRY(s.matches ? PL_OK : pl_store_each(folder, compare_file, &s));
    s.by_name = false;
    PL_TRY(s.matches ? PL_OK : pl_store_each(folder, compare_file, &s));
    pl_hsm_enter();
    if (s.misnamed)
        return pl_hsm_explain(PL_FAIL(APPROVAL_FILE), "it acts on the key %s, but calls it %s",
                              pl_team_key_name(shown, a->known_key),
                              pl_team_key_name(claimed, info->key));
    return PL_OK;
}

pl_err pl_approval_find_key(struct pl_approval *a, struct pl_app *app,
                            const struct pl_anchor *anchor, const char *folder)
{
    return find((struct search){.request = a, .app = app, .anchor = anchor}, folder);
}

pl_err pl_approval_confirm_key(struct pl_approval *a, struct pl_app *app,
                               const struct pl_anchor *anchor, const char *folder)
{
    const struct search s = {
        .request = a, .app = app, .anchor = anchor, .asks_vaults = anchor && anchor->team};
    return find(s, folder);
}

pl_err pl_approval_resolve_key(struct pl_approval *a, struct pl_hsm *hsm)
{
    PL_REQUIRE(hsm->folder, CALL_ARGUMENT);
    for (bool synced = false;; synced = true) {
        struct pl_app *app = pl_hsm_lock(hsm);
        PL_TRY(pl_hsm_unlock(hsm, pl_approval_confirm_key(a, app, hsm->anchor, hsm->folder)));
        if (synced || *pl_approval_about(a)->known_key)
            return PL_OK;
        (void)!pl_hsm_sync(hsm, NULL); /* without the records, the name stays a claim */
    }
}

bool pl_waiting_names_copy(const struct pl_approval *item, struct pl_span descriptor)
{
    const struct pl_approval_target *target;
    char handle[PL_B64U_LEN(16) + 1];
    for (size_t i = 0; (target = pl_approval_target_at(item, i)); i++) {
        pl_b64u(handle, PL_ARR(target->handle));
        if (pl_text_from(descriptor, handle).n)
            return true;
    }
    return false;
}

/* Finding the key that a request acts on. Its statement covers vaults and handles, but no name. */
#include "client/records/refuted.h"
#include "client/lifecycle/approval.h"
#include "client/store/store.h"
#include "client/vault_list/team.h"
#include "platform/input/input.h"
#include "pleiad/access.h"

#include <stdio.h>
#include <string.h>

struct search {
    struct pl_approval *request;
    struct pl_app *app;
    const struct pl_anchor *anchor;
    bool asks_vaults;
    bool misnamed;
};

/* This spares parsing the descriptors of all other keys. */
static bool mentions_a_handle(const struct pl_approval *request, struct pl_span text)
{
    const struct pl_approval_target *target;
    char handle[PL_B64U_LEN(16) + 1];
    for (size_t i = 0; (target = pl_approval_target_at(request, i)); i++) {
        pl_b64u(handle, PL_ARR(target->handle));
        if (pl_text_from(text, handle).n)
            return true;
    }
    return false;
}

static bool has_copy(const struct pl_descriptor_info *key, const struct pl_approval_target *target,
                     uint64_t refuted)
{
    for (size_t i = 0; i < key->vaults; i++)
        if (!(refuted >> i & 1) &&
            memcmp(key->vault[i].place.vault_id, target->vault_id, PL_ID_BYTES) == 0 &&
            memcmp(key->vault[i].handle, target->handle, sizeof(target->handle)) == 0)
            return true;
    return false;
}

/* How many of the request's targets this descriptor names. One that is invalid names none. */
static size_t count_targets(const struct search *s, const char *path, const char *name)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    const struct pl_approval_target *target;
    struct pl_descriptor_info key;
    size_t n = 0;
    if (pl_file_read(&text, path, PL_DESCRIPTOR_MAX) != PL_OK ||
        !mentions_a_handle(s->request, pl_wr_span(&text)))
        return 0;
    const struct pl_recover_order order = {
        .descriptor = text.p, .descriptor_bytes = text.n, .anchor = s->anchor, .name = name};
    const pl_err e = s->anchor ? pl_descriptor_verify(&key, s->app, &order)
                               : pl_descriptor_info(&key, s->app, text.p, text.n);
    struct pl_entry_verdicts said = {0};
    if (e != PL_OK ||
        (s->asks_vaults && pl_descriptor_judge_entries(&said, s->app, &order) != PL_OK))
        return 0;
    struct pl_descriptor_info moved = key;
    pl_descriptor_follow(&moved, s->anchor);
    /* A successor has not signed the statement, so only its description can verify a name. */
    const bool verifies = s->asks_vaults && strcmp(name, pl_approval_about(s->request)->key) == 0;
    const uint64_t doubted = verifies ? ~said.described : said.refuted;
    for (size_t i = 0; (target = pl_approval_target_at(s->request, i)); i++)
        n += has_copy(&key, target, said.refuted) || has_copy(&moved, target, doubted);
    return n;
}

static void compare(struct search *s, const char *path, const char *name)
{
    const struct pl_approval_info *info = pl_approval_about(s->request);
    const size_t n = count_targets(s, path, name);
    s->misnamed = n > 0 && strcmp(name, info->key) != 0;
    if (s->misnamed || n == info->targets)
        (void)snprintf(s->request->known_key, sizeof(s->request->known_key), "%s", name);
}

static pl_err compare_file(void *arg, const struct pl_store_entry *file)
{
    struct search *s = arg;
    const bool is_former = file->kind == PL_STORE_RETIRED || file->kind == PL_STORE_REMOVED;
    const bool is_known = strcmp(file->name, s->request->known_key) == 0;
    if (!s->misnamed && !is_known && (file->kind == PL_STORE_KEY || is_former))
        compare(s, file->path, file->name);
    return PL_OK;
}

static pl_err find(struct search s, const char *folder)
{
    struct pl_approval *a = s.request;
    const struct pl_approval_info *info = pl_approval_about(a);
    char path[PL_HSM_PATH_SIZE];
    *a->known_key = '\0';
    if (info->targets && pl_hsm_folder_file(path, folder, info->key, "key") == PL_OK)
        compare(&s, path, info->key);
    /* A member can invent a team's descriptor, so a name is unknown if two keys claim a copy. */
    const bool matches = *a->known_key != '\0';
    if (info->targets && (!matches || (s.anchor && s.anchor->team)))
        PL_TRY(pl_store_each(folder, compare_file, &s));
    pl_hsm_enter();
    if (s.misnamed && matches)
        *a->known_key = '\0';
    else if (s.misnamed)
        return pl_hsm_explain(PL_FAIL(APPROVAL_FILE), "it acts on the key %s, but calls it %s",
                              a->known_key, info->key);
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

/* The constellation's folder: the owner's own anchor, and the vaults. */
#include "client/customers/customer.h"
#include "client/hsm/hsm.h"
#include "client/identity/signing_key.h"
#include "client/place.h"
#include "client/vault_list/list.h"
#include "client/vault_list/team.h"
#include "platform/input/input.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

enum { PROFILE_BYTES = 16 * 1024, INSTANCE_BYTES = 256 };

/* ---- Trust ----------------------------------------------------------------------------------- */

/* The packages create an empty folder for collateral, which vaults on TPMs do not need. */
static bool is_missing_or_empty(const char *path)
{
    DIR *dir PL_CLEANUP(pl_dir_cleanup) = opendir(path);
    if (!dir)
        return !pl_file_there(path);
    const struct dirent *entry = readdir(dir);
    while (entry && entry->d_name[0] == '.')
        entry = readdir(dir);
    return entry == NULL;
}

static pl_err open_with_roots(struct pl_app **out, struct pl_app_config cfg, const char *folder)
{
    struct pl_root_paths *custom PL_CLEANUP(pl_heap_cleanup) = calloc(1, sizeof(*custom));
    char development[PL_HSM_PATH_SIZE], collateral[PL_HSM_PATH_SIZE];
    struct pl_root_file file[PL_ROOTS_MAX + 1];
    PL_REQUIRE(custom, NO_MEMORY);
    PL_TRY(pl_hsm_join(development, folder, "/authority/root.pem"));
    if (pl_file_there(development))
        file[cfg.roots++] = (struct pl_root_file){development, "dev", "sgx", true};
    PL_TRY(pl_hsm_join(collateral, folder, cfg.roots ? "/authority/collateral" : "/collateral"));
    if (!cfg.collateral && !is_missing_or_empty(collateral))
        cfg.collateral = collateral;
    PL_TRY(pl_root_paths_of_folder(custom, folder));
    for (const struct pl_root_path *r = custom->root; r < custom->root + custom->n; r++)
        file[cfg.roots++] = (struct pl_root_file){r->path, r->label, pl_tee_text(r->tee), false};
    cfg.root = file;
    return pl_app_open(out, &cfg);
}

pl_err pl_hsm_folder_app(struct pl_app **out, const struct pl_app_config *cfg, const char *folder)
{
    *out = NULL;
    char list[PL_HSM_PATH_SIZE];
    PL_TRY(pl_hsm_join(list, folder, "/" PL_VAULT_LIST_FILE));
    pl_err e = cfg->roots ? pl_app_open(out, cfg) : open_with_roots(out, *cfg, folder);
    if (e == PL_OK)
        e = pl_app_add_vault_list_source(*out, list);
    if (e == PL_OK)
        (*out)->list_folder = realpath(folder, NULL);
    if (e != PL_OK) {
        pl_app_close(*out);
        *out = NULL;
    }
    return e;
}

/* Reads a text file without the white space at its end, and terminates it with a NUL. */
static pl_err read_text(struct pl_wr *out, struct pl_app *app, const char *folder, const char *file)
{
    char path[PL_HSM_PATH_SIZE];
    PL_TRY(pl_hsm_join(path, folder, file));
    if (app)
        pl_app_say(app, path, "");
    PL_TRY(pl_file_read(out, path, out->max - 1));
    pl_input_text(out);
    while (out->n && out->p[out->n - 1] <= ' ')
        out->n--;
    pl_wr_u8(out, 0);
    return pl_wr_end(out);
}

/* Reads the file that pl_hsm_folder_export() writes in place of the owner's key. */
static pl_err exported_owner(struct pl_pub *out, struct pl_app *app, const char *folder)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PROFILE_BYTES);
    uint8_t spki[PL_SPKI_MAX];
    size_t n = 0;
    PL_TRY(read_text(&text, app, folder, "/owner.pub"));
    struct pl_span pem = pl_span(text.p, text.n - 1);
    PL_TRY(pl_unpem(spki, sizeof(spki), &n, &pem, "PUBLIC KEY"));
    return pl_pub_from_spki(out, pl_span(spki, n));
}

static pl_err owner_public_key(struct pl_pub *out, struct pl_app *app, const char *folder)
{
    char path[PL_HSM_PATH_SIZE], exported[PL_HSM_PATH_SIZE];
    struct pl_locked locked PL_CLEANUP(pl_locked_unmap) = {0};
    if (app->refreshing) { /* the key's file may need a passphrase */
        *out = app->refreshing->owner;
        return PL_OK;
    }
    if (app->owner && !app->owner_file) /* from pl_app_set_owner() */
        return pl_any_public(app->crypto, out, app->owner);
    PL_TRY(pl_hsm_join(path, folder, "/owner.pem"));
    PL_TRY(pl_hsm_join(exported, folder, "/owner.pub"));
    if (!pl_file_there(path) && pl_file_there(exported))
        return exported_owner(out, app, folder);
    PL_TRY(pl_locked_map(&locked, sizeof(struct pl_priv)));
    struct pl_priv *key = (struct pl_priv *)(void *)locked.base;
    PL_TRY(pl_key_file(app, key, path));
    return pl_any_public(app->crypto, out, key);
}

struct profiles {
    struct pl_wr file[PL_ANCHOR_PROFILES];
    const char *text[PL_ANCHOR_PROFILES];
    size_t n;
};

static void profiles_free(struct profiles *p)
{
    for (size_t i = 0; i < p->n; i++)
        pl_wr_free(&p->file[i]);
}

static pl_err add_profile(struct profiles *p, struct pl_app *app, const char *folder,
                          const char *file)
{
    PL_REQUIRE(p->n < PL_ANCHOR_PROFILES, ANCHOR_FORM);
    struct pl_wr *w = &p->file[p->n++];
    *w = pl_wr_heap(PROFILE_BYTES);
    PL_TRY(read_text(w, app, folder, file));
    p->text[p->n - 1] = (const char *)w->p;
    return PL_OK;
}

/* vaults.profile, vaults-TEE.profile for each further TEE that the vaults run on, and
 * vaults-next.profile for a second build. They are what the next list will be signed with, so a
 * build that the owner removes loses their trust at once. Without them, those of the list. */
static pl_err read_profiles(struct profiles *out, struct pl_app *app, const char *folder,
                            const struct pl_vault_list *list)
{
    if (list && !pl_hsm_has_file(folder, "/vaults.profile")) {
        for (; out->n < list->m.vault_profiles.n; out->n++) {
            struct pl_wr *w = &out->file[out->n];
            *w = pl_wr_heap(PROFILE_BYTES + 1);
            pl_wr_bytes(w, list->m.vault_profiles.v[out->n]);
            pl_wr_u8(w, 0);
            out->text[out->n] = w->bad ? "" : (const char *)w->p;
        }
        return PL_OK;
    }
    PL_TRY(add_profile(out, app, folder, "/vaults.profile"));
    for (unsigned tee = PL_TEE_NONE + 1; tee < PL_TEE_COUNT; tee++) {
        char file[64];
        snprintf(file, sizeof(file), "/vaults-%s.profile", pl_tee_text((enum pl_tee)tee));
        if (pl_hsm_has_file(folder, file))
            PL_TRY(add_profile(out, app, folder, file));
    }
    static const char next[] = "/vaults-next.profile";
    return pl_hsm_has_file(folder, next) ? add_profile(out, app, folder, next) : PL_OK;
}

static pl_err read_list(struct pl_vault_list **out, struct pl_app *app, const struct pl_pub *owner,
                        const char *folder)
{
    struct pl_vault_list *any PL_CLEANUP(pl_vault_list_free) = NULL;
    char path[PL_HSM_PATH_SIZE];
    PL_TRY(pl_hsm_join(path, folder, "/" PL_VAULT_LIST_FILE));
    const pl_err e = pl_vault_list_load(out, app->crypto, owner, path);
    const bool of_another = pl_err_code(e) == PL_E_VAULT_LIST_FORM &&
                            pl_vault_list_load(&any, app->crypto, NULL, path) == PL_OK;
    if (e != PL_OK)
        pl_app_say(
            app, path,
            of_another
                ? "another key than this owner's has signed it; restore this folder's owner.pem"
                : "");
    return e;
}

/* Free *out_list in any case. */
static pl_err make_anchor(char **out_json, struct pl_vault_list **out_list, struct pl_app *app,
                          const char *folder, const struct pl_anchor_order *terms)
{
    struct pl_wr instance PL_CLEANUP(pl_wr_free) = pl_wr_heap(INSTANCE_BYTES);
    struct profiles profiles PL_CLEANUP(profiles_free) = {0};
    uint8_t spki[PL_SPKI_MAX], instance_id[PL_INSTANCE_ID_BYTES];
    struct pl_anchor_order order = *terms;
    struct pl_pub owner;
    PL_TRY(owner_public_key(&owner, app, folder));
    PL_TRY(read_text(&instance, app, folder, "/instance"));
    PL_TRY(pl_unhex(instance_id, sizeof(instance_id), pl_span(instance.p, instance.n - 1)));
    order.owner_spki = spki;
    order.owner_spki_bytes = pl_pub_to_spki(spki, &owner);
    order.instance_id = instance_id;
    order.key_id = NULL;
    if (order.vault_profiles == 0) {
        PL_TRY(read_list(out_list, app, &owner, folder));
        PL_TRY(read_profiles(&profiles, app, folder, *out_list));
        order.vault_profile = profiles.text;
        order.vault_profiles = profiles.n;
    }
    return pl_anchor_make(out_json, app, &order);
}

static pl_err read_team_anchor(struct pl_anchor **out, struct pl_app *app, const char *folder)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    const pl_err e = pl_team_anchor_text(&text, folder);
    pl_app_say(app, e == PL_OK ? "" : pl_hsm_detail(), "");
    return e == PL_OK ? pl_anchor_of_member(out, app, pl_wr_span(&text)) : e;
}

static pl_err make_team_anchor(char **out_json, struct pl_app *app, const char *folder,
                               const struct pl_anchor_order *terms)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PROFILE_BYTES);
    struct pl_anchor *a PL_CLEANUP(pl_anchor_cleanup) = NULL;
    pl_app_say(app, "", "a team's anchor takes its vault profiles from the roster");
    PL_REQUIRE(terms->vault_profiles == 0, CALL_ARGUMENT);
    PL_TRY(read_team_anchor(&a, app, folder));
    PL_TRY(pl_team_anchor_write(&text, a, terms->k));
    *out_json = pl_text_copy(pl_wr_span(&text));
    PL_REQUIRE(*out_json, NO_MEMORY);
    return PL_OK;
}

static pl_err customers_anchor(char **out_json, struct pl_app *app, const char *folder,
                               const struct pl_anchor_order *terms)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_POLICY_BYTES);
    pl_app_say(app, "", "a customer's anchor has the vault builds that it has accepted");
    PL_REQUIRE(terms->vault_profiles == 0, CALL_ARGUMENT);
    const pl_err e = pl_customer_anchor_text(&text, folder, terms->k);
    pl_app_say(app, e == PL_OK ? "" : pl_hsm_detail(), "");
    PL_TRY(e);
    *out_json = pl_text_copy(pl_wr_span(&text));
    PL_REQUIRE(*out_json, NO_MEMORY);
    return PL_OK;
}

pl_err pl_hsm_folder_anchor_make(char **out_json, struct pl_app *app, const char *folder,
                                 const struct pl_anchor_order *terms)
{
    struct pl_vault_list *list PL_CLEANUP(pl_vault_list_free) = NULL;
    *out_json = NULL;
    if (pl_team_is_folder(folder))
        return make_team_anchor(out_json, app, folder, terms);
    if (pl_customer_is_folder(folder))
        return customers_anchor(out_json, app, folder, terms);
    return make_anchor(out_json, &list, app, folder, terms);
}

pl_err pl_hsm_folder_anchor(struct pl_anchor **out, struct pl_app *app, const char *folder)
{
    struct pl_vault_list *list PL_CLEANUP(pl_vault_list_free) = NULL;
    char *json PL_CLEANUP(pl_heap_cleanup) = NULL;
    *out = NULL;
    if (pl_team_is_folder(folder))
        return read_team_anchor(out, app, folder);
    if (pl_customer_is_folder(folder)) {
        PL_TRY(customers_anchor(&json, app, folder, &(struct pl_anchor_order){0}));
        return pl_anchor_of_member(out, app, pl_span_str(json));
    }
    PL_TRY(make_anchor(&json, &list, app, folder, &(struct pl_anchor_order){0}));
    PL_TRY(pl_anchor_read(out, app, json, strlen(json)));
    (*out)->list = list; /* for its successors */
    list = NULL;
    return PL_OK;
}

/* ---- The vaults ------------------------------------------------------------------------------ */

static pl_err merge_list(struct pl_place *place, size_t *n, const struct pl_vault_list *list)
{
    size_t kept = 0;
    for (size_t i = 0; i < *n; i++)
        if (!pl_vault_list_successor(list, place[i].vault_id))
            place[kept++] = place[i];
    *n = kept;
    for (size_t i = 0; i < list->m.vaults.n; i++)
        if (!pl_place_find(place, *n, list->m.vaults.v[i].vault_id)) {
            PL_REQUIRE(*n < PL_VAULTS_MAX, DEV_LIST);
            pl_listed_place(&place[(*n)++], &list->m.vaults.v[i]);
        }
    return PL_OK;
}

pl_err pl_hsm_folder_vaults(struct pl_place out[PL_VAULTS_MAX], size_t *out_n, const char *folder)
{
    struct pl_vault_list *list PL_CLEANUP(pl_vault_list_free) = NULL;
    struct pl_crypto *c PL_CLEANUP(pl_crypto_cleanup) = NULL;
    char path[PL_HSM_PATH_SIZE];
    *out_n = 0;
    pl_hsm_enter();
    PL_TRY(pl_crypto_new(&c));
    if (pl_team_is_folder(folder) || pl_customer_is_folder(folder)) {
        PL_TRY((pl_team_is_folder(folder) ? pl_team_folder_list : pl_customer_folder_list)(&list, c,
                                                                                           folder));
        return merge_list(out, out_n, list);
    }
    PL_TRY(pl_hsm_join(path, folder, "/" PL_VAULT_LIST_FILE));
    PL_TRY(pl_hsm_explain(pl_vault_list_load(&list, c, NULL, path), "%s", path));
    PL_TRY(pl_hsm_join(path, folder, "/vaults"));
    if (!list || pl_file_there(path))
        PL_TRY(pl_hsm_explain(pl_places_read(out, PL_VAULTS_MAX, out_n, path, true), "%s", path));
    return list ? merge_list(out, out_n, list) : PL_OK;
}

pl_err pl_hsm_folder_number(unsigned *out, const char *folder, const char *file)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(INSTANCE_BYTES);
    uint64_t n = 0;
    *out = 0;
    if (!folder || !pl_hsm_has_file(folder, file))
        return PL_OK;
    PL_TRY(pl_hsm_explain(read_text(&text, NULL, folder, file), "%s%s", folder, file));
    if (pl_undecimal(&n, pl_trimmed(pl_span(text.p, text.n - 1))) != PL_OK || n < 1 ||
        n > PL_HSM_REPLICAS_MAX)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "%s%s must hold a number from 1 to %d",
                              folder, file, PL_HSM_REPLICAS_MAX);
    *out = (unsigned)n;
    return PL_OK;
}

/* ---- The vault list -------------------------------------------------------------------------- */

static pl_err store_list(struct pl_app *app, const char *folder, const char *list)
{
    char path[PL_HSM_PATH_SIZE];
    PL_TRY(pl_hsm_join(path, folder, "/" PL_VAULT_LIST_FILE));
    const pl_err e = pl_file_write(path, pl_span_str(list), 0644, PL_FILE_REPLACE);
    pl_app_say(app, e == PL_OK ? "" : path, "");
    return e;
}

pl_err pl_folder_list_of_team(struct pl_wr *out, struct pl_app *app, const char *folder,
                              const struct pl_vault_list_spec *given,
                              const struct pl_vault_list *previous)
{
    struct profiles profiles PL_CLEANUP(profiles_free) = {0};
    struct pl_vault_list_spec spec = PL_OR_DEFAULTS(given);
    if (spec.vault_profiles == 0) {
        PL_TRY(read_profiles(&profiles, app, folder, previous));
        spec.vault_profile = profiles.text;
        spec.vault_profiles = profiles.n;
    }
    return pl_vault_list_of_team(out, app, &spec, previous);
}

pl_err pl_vault_list_sign_folder(char **out_json, struct pl_app *app, const char *folder,
                                 const struct pl_vault_list_spec *given)
{
    struct pl_vault_list *previous PL_CLEANUP(pl_vault_list_free) = NULL;
    struct profiles profiles PL_CLEANUP(profiles_free) = {0};
    struct pl_place place[PL_VAULTS_MAX];
    struct pl_vault_list_spec spec = PL_OR_DEFAULTS(given);
    struct pl_pub owner;
    char path[PL_HSM_PATH_SIZE];
    *out_json = NULL;
    PL_TRY(pl_hsm_join(path, folder, "/vaults"));
    PL_TRY(app->owner ? pl_any_public(app->crypto, &owner, app->owner) : PL_OK);
    PL_TRY(read_list(&previous, app, app->owner ? &owner : NULL, folder));
    if (spec.places == 0) {
        pl_app_say(app, path, "");
        if (previous && !pl_file_there(path))
            PL_TRY(merge_list(place, &spec.places, previous));
        else
            PL_TRY(pl_places_file(place, PL_VAULTS_MAX, &spec.places, path));
        spec.place = place;
    }
    if (spec.vault_profiles == 0) {
        PL_TRY(read_profiles(&profiles, app, folder, previous));
        spec.vault_profile = profiles.text;
        spec.vault_profiles = profiles.n;
    }
    spec.previous = previous ? (const char *)previous->text.p : NULL;
    PL_TRY(pl_vault_list_sign(out_json, app, &spec));
    const pl_err e = store_list(app, folder, *out_json);
    if (e != PL_OK) {
        free(*out_json);
        *out_json = NULL;
    }
    return e;
}

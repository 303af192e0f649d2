/* The constellation's folder: named keys in keys/NAME.key, and the owner's own anchor. */
#include "client/hsm/hsm.h"
#include "client/lifecycle/signing_key.h"
#include "client/split.h"
#include "client/vault_list/list.h"
#include "platform/input/input.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

enum { PROFILE_BYTES = 16 * 1024, INSTANCE_BYTES = 256 };

#define ALPHANUMERIC "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"
static const char suffix[] = ".key";

static bool is_name(const char *name, size_t n)
{
    return n > 0 && n <= PL_HSM_NAME_MAX && strspn(name, ALPHANUMERIC) > 0 &&
           strspn(name, ALPHANUMERIC "._-") >= n;
}

pl_err pl_hsm_check_name(const char *name)
{
    PL_REQUIRE(name && is_name(name, strlen(name)), NAME_FORM);
    return PL_OK;
}

pl_err pl_hsm_join(char out[static PL_HSM_PATH_SIZE], const char *first, const char *second)
{
    const int n = snprintf(out, PL_HSM_PATH_SIZE, "%s%s", first, second);
    PL_REQUIRE(n > 0 && n < PL_HSM_PATH_SIZE, FILE_KIND);
    return PL_OK;
}

static pl_err key_path(char out[static PL_HSM_PATH_SIZE], const char *folder, const char *name)
{
    char file[sizeof("/keys/") + PL_HSM_NAME_MAX + sizeof(suffix)];
    PL_TRY(pl_hsm_check_name(name));
    snprintf(file, sizeof(file), "/keys/%s%s", name, suffix);
    return pl_hsm_join(out, folder, file);
}

pl_err pl_hsm_folder_find(char out[PL_HSM_PATH_SIZE], bool *out_named, const char *folder,
                          const char *name_or_path)
{
    pl_hsm_enter();
    *out_named = folder && key_path(out, folder, name_or_path) == PL_OK && pl_file_there(out);
    if (*out_named)
        return PL_OK;
    out[0] = '\0';
    PL_REQUIRE(pl_file_there(name_or_path), NAME_UNKNOWN);
    return pl_hsm_join(out, name_or_path, "");
}

pl_err pl_hsm_folder_new_key(char out[PL_HSM_PATH_SIZE], const char *folder, const char *name)
{
    char keys[PL_HSM_PATH_SIZE];
    pl_hsm_enter();
    PL_TRY(key_path(out, folder, name));
    if (pl_file_there(out))
        return pl_hsm_explain(PL_FAIL(NAME_TAKEN), "%s", out);
    PL_TRY(pl_hsm_join(keys, folder, "/keys"));
    if (mkdir(keys, 0700) == 0)
        return pl_folder_sync(keys);
    return errno == EEXIST ? PL_OK : pl_hsm_explain(pl_file_err(errno), "%s", keys);
}

/* ---- Listing --------------------------------------------------------------------------------- */

/* The key's name in the name of a file; empty for any other file. */
static struct pl_span name_in(const struct dirent *entry)
{
    const size_t n = strlen(entry->d_name), tail = sizeof(suffix) - 1;
    const bool is_key = n > tail && strcmp(entry->d_name + n - tail, suffix) == 0 &&
                        is_name(entry->d_name, n - tail);
    return pl_span(entry->d_name, is_key ? n - tail : 0);
}

static int is_key_file(const struct dirent *entry) { return name_in(entry).n > 0; }

static int by_name(const struct dirent **a, const struct dirent **b)
{
    const struct pl_span x = name_in(*a), y = name_in(*b);
    const int order = memcmp(x.p, y.p, x.n < y.n ? x.n : y.n);
    return order ? order : (x.n > y.n) - (x.n < y.n);
}

pl_err pl_hsm_folder_list(struct pl_hsm_result **out, const char *folder)
{
    char keys[PL_HSM_PATH_SIZE];
    struct dirent **found = NULL;
    *out = NULL;
    pl_hsm_enter();
    PL_TRY(pl_hsm_join(keys, folder, "/keys"));
    const int n = scandir(keys, &found, is_key_file, by_name);
    if (n < 0 && errno != ENOENT)
        return pl_hsm_explain(pl_file_err(errno), "%s", keys);
    struct pl_hsm_result *list = pl_result_list(n > 0 ? (size_t)n : 0);
    for (size_t i = 0; i < list->items; i++) {
        list->item[i] = pl_result_new(name_in(found[i]), 0);
        if (list->item[i]->error != PL_OK)
            list->error = list->item[i]->error;
    }
    for (int i = 0; i < n; i++)
        free(found[i]);
    free(found);
    return pl_result_deliver(out, list);
}

/* ---- Trust ----------------------------------------------------------------------------------- */

struct folder_roots {
    size_t n;
    struct pl_root_file file[PL_ROOTS_MAX];
    struct {
        char path[PL_HSM_PATH_SIZE], label[PL_LABEL_MAX + 1];
    } text[PL_ROOTS_MAX];
};

static const char root_suffix[] = ".pem";

static int is_root_file(const struct dirent *e)
{
    const char *dot = strrchr(e->d_name, '.');
    return e->d_name[0] != '.' && dot && strcmp(dot, root_suffix) == 0;
}

/* "Test Root.pem" is labelled "test-root". */
static pl_err add_root(struct folder_roots *roots, const char *dir, const char *name,
                       const char *tee)
{
    PL_REQUIRE(roots->n < PL_ROOTS_MAX, ROOTS_FULL);
    char *path = roots->text[roots->n].path, *label = roots->text[roots->n].label;
    for (size_t i = 0; i < strlen(name) - strlen(root_suffix) && i < PL_LABEL_MAX; i++)
        label[i] = (char)(strchr(ALPHANUMERIC "._", name[i]) ? tolower(name[i]) : '-');
    roots->file[roots->n++] = (struct pl_root_file){path, label, tee, false};
    return pl_hsm_join(path, dir, name);
}

/* Adds the operator's own roots for one TEE: roots/TEE/LABEL.pem. */
static pl_err add_custom_roots(struct folder_roots *roots, const char *folder, const char *tee)
{
    char dir[PL_HSM_PATH_SIZE], below[64];
    struct dirent **found = NULL;
    (void)snprintf(below, sizeof(below), "/roots/%s/", tee);
    PL_TRY(pl_hsm_join(dir, folder, below));
    const int n = scandir(dir, &found, is_root_file, alphasort);
    pl_err e = n < 0 && errno != ENOENT ? pl_file_err(errno) : PL_OK;
    for (int i = 0; i < n; i++) {
        if (e == PL_OK)
            e = add_root(roots, dir, found[i]->d_name, tee);
        free(found[i]);
    }
    free(found);
    return e;
}

/* The packages create an empty folder for collateral, which vaults on TPMs do not need. */
static bool is_missing_or_empty(const char *path)
{
    DIR *dir = opendir(path);
    if (!dir)
        return !pl_file_there(path);
    const struct dirent *entry = readdir(dir);
    while (entry && entry->d_name[0] == '.')
        entry = readdir(dir);
    const bool empty = entry == NULL;
    closedir(dir);
    return empty;
}

static pl_err open_with_roots(struct pl_app **out, struct pl_app_config cfg, const char *folder,
                              struct folder_roots *roots)
{
    char development[PL_HSM_PATH_SIZE], custom[PL_HSM_PATH_SIZE], collateral[PL_HSM_PATH_SIZE];
    PL_TRY(pl_hsm_join(development, folder, "/authority/root.pem"));
    PL_TRY(pl_hsm_join(custom, folder, "/roots"));
    if (pl_file_there(development))
        roots->file[roots->n++] = (struct pl_root_file){development, "dev", "sgx", true};
    PL_TRY(pl_hsm_join(collateral, folder, roots->n ? "/authority/collateral" : "/collateral"));
    if (!cfg.collateral && (roots->n || !is_missing_or_empty(collateral)))
        cfg.collateral = collateral;
    const bool has_custom = pl_file_there(custom);
    for (unsigned t = PL_TEE_NONE + 1; has_custom && t < PL_TEE_COUNT; t++)
        PL_TRY(add_custom_roots(roots, folder, pl_tee_text((enum pl_tee)t)));
    cfg.root = roots->file;
    cfg.roots = roots->n;
    return pl_app_open(out, &cfg);
}

pl_err pl_hsm_folder_app(struct pl_app **out, const struct pl_app_config *cfg, const char *folder)
{
    *out = NULL;
    char list[PL_HSM_PATH_SIZE];
    PL_TRY(pl_hsm_join(list, folder, "/" PL_VAULT_LIST_FILE));
    struct folder_roots *roots = calloc(1, sizeof(*roots));
    PL_REQUIRE(roots, NO_MEMORY);
    pl_err e = cfg->roots ? pl_app_open(out, cfg) : open_with_roots(out, *cfg, folder, roots);
    free(roots);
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
 * vaults-next.profile for a second build. */
static pl_err read_profiles(struct profiles *out, struct pl_app *app, const char *folder)
{
    PL_TRY(add_profile(out, app, folder, "/vaults.profile"));
    for (unsigned tee = PL_TEE_NONE + 1; tee < PL_TEE_COUNT; tee++) {
        char file[64], path[PL_HSM_PATH_SIZE];
        snprintf(file, sizeof(file), "/vaults-%s.profile", pl_tee_text((enum pl_tee)tee));
        PL_TRY(pl_hsm_join(path, folder, file));
        if (pl_file_there(path))
            PL_TRY(add_profile(out, app, folder, file));
    }
    char next[PL_HSM_PATH_SIZE];
    PL_TRY(pl_hsm_join(next, folder, "/vaults-next.profile"));
    return pl_file_there(next) ? add_profile(out, app, folder, "/vaults-next.profile") : PL_OK;
}

static pl_err read_list(struct pl_vault_list **out, struct pl_app *app, const struct pl_pub *owner,
                        const char *folder)
{
    char path[PL_HSM_PATH_SIZE];
    PL_TRY(pl_hsm_join(path, folder, "/" PL_VAULT_LIST_FILE));
    return pl_vault_list_load(out, app, owner, path);
}

pl_err pl_hsm_folder_anchor(struct pl_anchor **out, struct pl_app *app, const char *folder)
{
    struct pl_wr instance PL_CLEANUP(pl_wr_free) = pl_wr_heap(INSTANCE_BYTES);
    struct profiles profiles PL_CLEANUP(profiles_free) = {0};
    uint8_t spki[PL_SPKI_MAX], instance_id[PL_INSTANCE_ID_BYTES];
    struct pl_pub owner;
    char *json;
    *out = NULL;
    PL_TRY(owner_public_key(&owner, app, folder));
    PL_TRY(read_text(&instance, app, folder, "/instance"));
    PL_TRY(pl_unhex(instance_id, sizeof(instance_id), pl_span(instance.p, instance.n - 1)));
    PL_TRY(read_profiles(&profiles, app, folder));
    const struct pl_anchor_order order = {.owner_spki = spki,
                                          .owner_spki_bytes = pl_pub_to_spki(spki, &owner),
                                          .instance_id = instance_id,
                                          .vault_profile = profiles.text,
                                          .vault_profiles = profiles.n};
    PL_TRY(pl_anchor_make(&json, app, &order));
    pl_err e = pl_anchor_read(out, app, json, strlen(json));
    free(json);
    /* The folder's files decide which vaults its owner trusts; the list adds only successors. */
    if (e == PL_OK)
        e = read_list(&(*out)->list, app, &owner, folder);
    if (e != PL_OK) {
        pl_anchor_free(*out);
        *out = NULL;
    }
    return e;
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

pl_err pl_vault_list_sign_folder(char **out_json, struct pl_app *app, const char *folder,
                                 const struct pl_vault_list_spec *given)
{
    struct pl_vault_list *previous PL_CLEANUP(pl_vault_list_free) = NULL;
    struct profiles profiles PL_CLEANUP(profiles_free) = {0};
    struct pl_place place[PL_VAULTS_MAX];
    struct pl_vault_list_spec spec;
    char path[PL_HSM_PATH_SIZE];
    *out_json = NULL;
    PL_TRY(pl_hsm_copy_sized(&spec, sizeof(spec), given));
    spec.size = sizeof(spec);
    PL_TRY(pl_hsm_join(path, folder, "/vaults"));
    if (spec.places == 0) {
        pl_app_say(app, path, "");
        PL_TRY(pl_places_file(place, PL_VAULTS_MAX, &spec.places, path));
        spec.place = place;
    }
    if (spec.vault_profiles == 0) {
        PL_TRY(read_profiles(&profiles, app, folder));
        spec.vault_profile = profiles.text;
        spec.vault_profiles = profiles.n;
    }
    PL_TRY(read_list(&previous, app, NULL, folder));
    spec.previous = previous ? (const char *)previous->text.p : NULL;
    PL_TRY(pl_vault_list_sign(out_json, app, &spec));
    const pl_err e = store_list(app, folder, *out_json);
    if (e != PL_OK) {
        free(*out_json);
        *out_json = NULL;
    }
    return e;
}

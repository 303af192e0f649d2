/* Listing the files of a folder. */
#include "client/store/kv_names.h"
#include "client/store/store.h"
#include "platform/stamp.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

enum { TEMPORARY_DIGITS = 16, TEMPORARY_S = 60, ID_DIGITS = 2 * PL_STORE_ID_BYTES };

/* Whether exactly that many hex digits follow the separator. NULL is allowed. */
static bool has_digits(const char *separator, size_t digits)
{
    return separator && strspn(separator + 1, "0123456789abcdef") == digits &&
           !separator[1 + digits];
}

static bool is_temporary(const char *path)
{
    return has_digits(strrchr(path, '.'), TEMPORARY_DIGITS);
}

static pl_err report(const char *directory, const char *file, pl_store_entry_fn *found, void *arg)
{
    char path[PL_HSM_PATH_SIZE], name[PL_HSM_NAME_MAX + 1];
    PL_TRY(pl_hsm_join(path, directory, file));
    const enum pl_store_kind kind = pl_store_parse(name, file);
    const char *suffix = kind == PL_STORE_OTHER ? file : file + strlen(name) + 1;
    return found(arg, &(struct pl_store_entry){path, kind, name, suffix});
}

/* `directory` is empty or ends with a slash. */
static pl_err each_in(const char *directory, pl_store_entry_fn *found, void *arg)
{
    DIR *dir PL_CLEANUP(pl_dir_cleanup) = opendir(*directory ? directory : ".");
    if (!dir)
        return errno == ENOENT ? PL_OK : pl_hsm_explain(pl_file_err(errno), "%s", directory);
    errno = 0;
    for (const struct dirent *entry; (entry = readdir(dir)); errno = 0)
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0)
            PL_TRY(report(directory, entry->d_name, found, arg));
    return errno ? pl_hsm_explain(pl_file_err(errno), "%s", directory) : PL_OK;
}

pl_err pl_store_each(const char *folder, pl_store_entry_fn *found, void *arg)
{
    char directory[PL_HSM_PATH_SIZE];
    PL_TRY(pl_hsm_join(directory, folder, PL_STORE_DIRECTORY "/"));
    return each_in(directory, found, arg);
}

/* ---- Sorted lists ---------------------------------------------------------------------------- */

void pl_store_list_free(struct pl_store_list *list)
{
    for (size_t i = 0; i < list->n; i++)
        free(list->text[i]);
    free((void *)list->text);
    *list = (struct pl_store_list){0};
}

static pl_err append(struct pl_store_list *list, const char *text)
{
    char **more = (char **)pl_array_grow((void *)list->text, list->n, sizeof(*more));
    PL_REQUIRE(more, NO_MEMORY);
    list->text = more;
    list->text[list->n] = strdup(text);
    PL_REQUIRE(list->text[list->n], NO_MEMORY);
    list->n++;
    return PL_OK;
}

static int by_text(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

/* Sorts what a listing has found, and returns that listing's result. */
static pl_err sorted(struct pl_store_list *list, pl_err listed)
{
    if (list->n)
        qsort((void *)list->text, list->n, sizeof(*list->text), by_text);
    return listed;
}

static size_t first_from(const struct pl_store_list *list, const char *text)
{
    size_t low = 0;
    for (size_t high = list->n; low < high;) {
        const size_t middle = low + (high - low) / 2;
        if (strcmp(list->text[middle], text) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* ---- Names ----------------------------------------------------------------------------------- */

static pl_err add_name(void *list, const struct pl_store_entry *entry)
{
    const bool is_key = entry->kind == PL_STORE_KEY || entry->kind == PL_STORE_PENDING;
    return is_key ? append(list, entry->name) : PL_OK;
}

pl_err pl_store_names(struct pl_store_list *out, const char *folder)
{
    return sorted(out, pl_store_each(folder, add_name, out));
}

struct cache_listing {
    struct pl_store_list *names;
    const char *folder;
};

static bool has_file(const char *folder, const char *name, enum pl_store_kind kind)
{
    char path[PL_HSM_PATH_SIZE];
    return pl_store_path(path, folder, name, kind) == PL_OK && pl_file_there(path);
}

/* The temporary file of another process has a valid name too, but no descriptor. */
static pl_err add_cached_name(void *arg, const struct pl_store_entry *entry)
{
    const struct cache_listing *l = arg;
    const char *file = strrchr(entry->path, '/') + 1;
    const bool is_name = pl_hsm_check_name(file) == PL_OK &&
                         (!is_temporary(file) || has_file(l->folder, file, PL_STORE_KEY) ||
                          has_file(l->folder, file, PL_STORE_PENDING));
    return is_name ? append(l->names, file) : PL_OK;
}

pl_err pl_store_cached_names(struct pl_store_list *out, const char *folder)
{
    char directory[PL_HSM_PATH_SIZE];
    PL_TRY(pl_store_cache_path(directory, folder, PL_CACHE_RECORD, ""));
    return sorted(out, each_in(directory, add_cached_name, &(struct cache_listing){out, folder}));
}

static pl_err add_named_key(void *list, const struct pl_store_entry *entry)
{
    const bool named = entry->kind == PL_STORE_KEY &&
                       pl_kv_name_kind(pl_span_str(entry->name)) == PL_KV_OTHER &&
                       !pl_kv_is_key_name(entry->name);
    return named ? append(list, entry->name) : PL_OK;
}

pl_err pl_hsm_folder_list(struct pl_hsm_result **out, const char *folder)
{
    struct pl_store_list names PL_CLEANUP(pl_store_list_free) = {0};
    *out = NULL;
    pl_hsm_enter();
    PL_TRY(sorted(&names, pl_store_each(folder, add_named_key, &names)));
    struct pl_hsm_result *list = pl_result_list(names.n);
    for (size_t i = 0; i < names.n && i < list->items; i++) {
        list->item[i] = pl_result_new(pl_span_str(names.text[i]), 0);
        if (list->item[i]->error != PL_OK)
            list->error = list->item[i]->error;
    }
    return pl_result_deliver(out, list);
}

/* ---- Former descriptors and temporary files -------------------------------------------------- */

static pl_err add_leftover(void *list, const struct pl_store_entry *entry)
{
    const bool former = pl_store_former_kind(entry->path) != PL_STORE_OTHER &&
                        has_digits(strchr(strrchr(entry->path, '.'), '-'), ID_DIGITS);
    return former || is_temporary(entry->path) ? append(list, entry->path) : PL_OK;
}

void pl_store_index_free(struct pl_store_index *index)
{
    pl_store_list_free(&index->paths);
    free(index->directory);
    index->directory = NULL;
}

pl_err pl_store_index_read(struct pl_store_index *out, const char *folder)
{
    char directory[PL_HSM_PATH_SIZE];
    pl_store_index_free(out);
    PL_TRY(pl_hsm_join(directory, folder, PL_STORE_DIRECTORY "/"));
    out->directory = strdup(directory);
    PL_REQUIRE(out->directory, NO_MEMORY);
    return sorted(&out->paths, each_in(directory, add_leftover, &out->paths));
}

static pl_err report_leftovers(const struct pl_store_list *paths, const char *descriptor,
                               pl_store_leftover_fn *found, void *arg)
{
    const size_t n = strlen(descriptor);
    for (size_t i = first_from(paths, descriptor);
         i < paths->n && strncmp(paths->text[i], descriptor, n) == 0; i++) {
        const char *path = paths->text[i];
        const bool temporary = is_temporary(path);
        /* The name of another key may begin with this descriptor's name. */
        const bool ours = temporary ? path[n] == '.' && !strstr(path + n, ".key.")
                                    : strrchr(path, '.') == path + n;
        if (ours && pl_file_there(path))
            PL_TRY(found(arg, path, temporary));
    }
    return PL_OK;
}

pl_err pl_store_leftovers(const struct pl_store_index *index, const char *descriptor,
                          pl_store_leftover_fn *found, void *arg)
{
    struct pl_store_list paths PL_CLEANUP(pl_store_list_free) = {0};
    char directory[PL_HSM_PATH_SIZE];
    const char *slash = strrchr(descriptor, '/');
    snprintf(directory, sizeof(directory), "%.*s", slash ? (int)(slash + 1 - descriptor) : 0,
             descriptor);
    if (index->directory && strcmp(index->directory, directory) == 0)
        return report_leftovers(&index->paths, descriptor, found, arg);
    const pl_err e = sorted(&paths, each_in(directory, add_leftover, &paths));
    PL_TRY(pl_err_code(e) == PL_E_NO_MEMORY ? e : PL_OK);
    if (e != PL_OK) /* a descriptor stays usable in a directory that cannot be listed */
        pl_hsm_enter();
    return report_leftovers(&paths, descriptor, found, arg);
}

void pl_store_remove_temporary(const struct pl_store_index *index)
{
    for (size_t i = 0; i < index->paths.n; i++) {
        const char *path = index->paths.text[i];
        if (is_temporary(path) && strstr(strrchr(path, '/'), ".key.") &&
            pl_file_written_before(path, time(NULL) - TEMPORARY_S))
            unlink(path);
    }
}

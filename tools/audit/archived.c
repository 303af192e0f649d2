#include "tools/audit/archived.h"
#include "platform/platform.h"
#include "private/cleanup.h"
#include "tools/audit_key.h"

#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <string.h>
#include <sys/stat.h>

enum { FILE_BYTES = 2 * TOOL_FILE_MAX, DIGEST_BYTES = 16, FILE_NAME_SIZE = 2 * DIGEST_BYTES + 6 };

static pl_err path_of(char out[static PATH_MAX], const char *archive, const char *file)
{
    PL_REQUIRE(snprintf(out, PATH_MAX, "%s/keys/%s", archive, file) < PATH_MAX, FILE_SIZE);
    return PL_OK;
}

static pl_err name_file(char out[static FILE_NAME_SIZE], struct pl_crypto *c, const char *name,
                        struct pl_span descriptor)
{
    uint8_t digest[PL_SHA256_BYTES];
    char digits[2 * DIGEST_BYTES + 1];
    PL_TRY(
        pl_sha256(c, digest, (struct pl_span[]){pl_span(name, strlen(name) + 1), descriptor}, 2));
    pl_hex(digits, pl_span(digest, DIGEST_BYTES));
    (void)snprintf(out, FILE_NAME_SIZE, "%s.json", digits);
    return PL_OK;
}

/* ---- Writing --------------------------------------------------------------------------------- */

static pl_err keep(struct pl_crypto *c, const char *archive, const struct pl_history_source *s)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(FILE_BYTES);
    struct pl_jw j = pl_jw(&w);
    char file[FILE_NAME_SIZE], path[PATH_MAX];
    PL_TRY(name_file(file, c, s->name, pl_span(s->descriptor, s->descriptor_bytes)));
    PL_TRY(path_of(path, archive, file));
    if (!s->descriptor_bytes || tool_exists(path))
        return PL_OK;
    pl_jw_open(&j, '{');
    pl_jw_put_b64u(&j, "descriptor", pl_span(s->descriptor, s->descriptor_bytes));
    pl_jw_put_text(&j, "name", s->name);
    pl_jw_close(&j, '}');
    PL_TRY(pl_wr_end(&w));
    return pl_file_write(path, pl_wr_span(&w), 0600, PL_FILE_REPLACE);
}

pl_err audit_archive_keep_names(const struct tool *t, struct pl_hsm *hsm, const char *archive)
{
    struct pl_history_sources all PL_CLEANUP(pl_history_sources_free) = {0};
    struct pl_crypto *c PL_CLEANUP(pl_crypto_cleanup) = NULL;
    char path[PATH_MAX];
    PL_TRY(pl_crypto_new(&c));
    PL_TRY(path_of(path, archive, ""));
    if (mkdir(path, 0700) != 0 && errno != EEXIST)
        return pl_file_err(errno);
    const pl_err listed = pl_history_sources_list_all(&all, hsm, tool_home_name(t));
    for (size_t i = 0; i < all.n; i++)
        PL_TRY(keep(c, archive, &all.source[i]));
    return listed;
}

/* ---- Reading --------------------------------------------------------------------------------- */

/* Returns whether the key is selected. */
static bool choose_name(char out[static AUDIT_WORDS], const struct audit_naming *n,
                        const char *stored, const struct pl_descriptor_info *key)
{
    const struct pl_history_sources *all = n->sources;
    bool is_selected = n->items->n == 0;
    for (const struct pl_history_source *s = all->source; s < all->source + all->n; s++) {
        if (s->retired || memcmp(s->key_id, key->key_id, sizeof(s->key_id)) != 0)
            continue;
        pl_history_name_generation(out, s->name, key, key->generation != s->generation);
        return true;
    }
    for (size_t i = 0; i < n->items->n; i++)
        is_selected |= fnmatch(n->items->item[i], stored, 0) == 0;
    (void)snprintf(out, AUDIT_WORDS, "%.1000s@former", stored);
    return is_selected;
}

static pl_err read_file(char out_name[static AUDIT_WORDS], struct pl_wr *out, struct pl_crypto *c,
                        const char *path)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    char file[FILE_NAME_SIZE];
    struct pl_json j;
    PL_TRY(tool_read(&text, path, FILE_BYTES));
    PL_REQUIRE(pl_wr_take(out, text.n + 1), NO_MEMORY);
    pl_json_init(&j, pl_json_member(pl_wr_span(&text), "name"));
    PL_REQUIRE(pl_json_str(&j, out_name, AUDIT_WORDS, 1, NULL), AUDIT_TILE);
    pl_json_init(&j, pl_json_member(pl_wr_span(&text), "descriptor"));
    PL_REQUIRE(pl_json_b64u(&j, out->p, text.n, &out->n), AUDIT_TILE);
    PL_TRY(name_file(file, c, out_name, pl_wr_span(out)));
    PL_REQUIRE(strcmp(file, strrchr(path, '/') + 1) == 0, AUDIT_TILE);
    return PL_OK;
}

static pl_err add_file(struct pl_history_copies *out, const struct audit_naming *n,
                       struct pl_crypto *c, const char *file)
{
    struct pl_wr descriptor PL_CLEANUP(pl_wr_free) = pl_wr_heap(FILE_BYTES + 1);
    struct pl_admin *admin PL_CLEANUP(pl_admin_cleanup) = NULL;
    char path[PATH_MAX], stored[AUDIT_WORDS], name[AUDIT_WORDS];
    PL_TRY(path_of(path, n->archive, file));
    if (read_file(stored, &descriptor, c, path) != PL_OK)
        return n->damaged(n->arg, path);
    /* A member may have put an unusable descriptor into a record. */
    if (pl_admin_load(&admin, n->hsm, descriptor.p, descriptor.n, NULL) != PL_OK ||
        !choose_name(name, n, stored, pl_admin_key(admin)))
        return PL_OK;
    return pl_history_copies_add(out, name, pl_admin_key(admin));
}

pl_err audit_archive_add_names(struct pl_history_copies *out, const struct audit_naming *n)
{
    struct pl_crypto *c PL_CLEANUP(pl_crypto_cleanup) = NULL;
    char path[PATH_MAX];
    pl_err e = PL_OK;
    PL_TRY(pl_crypto_new(&c));
    PL_TRY(path_of(path, n->archive, ""));
    DIR *folder = opendir(path);
    if (!folder)
        return n->damaged(n->arg, path);
    for (struct dirent *one; e == PL_OK && (one = readdir(folder));)
        if (fnmatch("*.json", one->d_name, FNM_PERIOD) == 0)
            e = add_file(out, n, c, one->d_name);
    closedir(folder);
    return e;
}

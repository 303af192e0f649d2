/* Reading and verifying a backup's files. */
#include "client/approvals/roster_request.h"
#include "client/backup/contents.h"
#include "client/backup/replaced.h"
#include "platform/input/input.h"
#include "private/progress.h"

#include <errno.h>
#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#define NOT_ITS_BACKUP "it is not a backup of the vault that it names"

enum { LINE_BYTES = PL_PAGE_BYTES + 4 };

/* ---- The manifest ---------------------------------------------------------------------------- */

static pl_err read_whole(struct pl_wr *out, const char *path, size_t most)
{
    *out = pl_wr_heap(most);
    const pl_err e = pl_file_read(out, path, most);
    if (pl_err_code(e) == PL_E_FILE_MISSING)
        return pl_hsm_explain(PL_FAIL(BACKUP_PARTIAL), "%s is missing", path);
    return pl_hsm_explain(pl_err_code(e) == PL_E_FILE_SIZE ? PL_FAIL(BACKUP_DAMAGED) : e, "%s",
                          path);
}

static pl_err check_file(const struct pl_backup_set *set, const struct pl_api_backup_file *file)
{
    struct pl_wr bytes PL_CLEANUP(pl_wr_free) = {0};
    char path[PL_HSM_PATH_SIZE];
    uint8_t digest[32];
    if (file->path[0] != '/' || strstr(file->path, "/."))
        return pl_hsm_explain(PL_FAIL(BACKUP_DAMAGED), "%s%s names a file outside the backup",
                              set->path, PL_MANIFEST_FILE);
    PL_TRY(pl_hsm_join(path, set->path, file->path));
    PL_TRY(read_whole(&bytes, path, PL_CHAIN_BYTES));
    PL_TRY(pl_sha256_one(set->crypto, digest, pl_wr_span(&bytes)));
    if (memcmp(digest, file->sha256, sizeof(digest)) != 0)
        return pl_hsm_explain(PL_FAIL(BACKUP_DAMAGED), "%s is not the file that backup.json lists",
                              path);
    return PL_OK;
}

static pl_err read_rosters(struct pl_backup_set *set)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    char path[PL_HSM_PATH_SIZE];
    PL_TRY(pl_team_chain_path(path, set->path, set->m.team));
    PL_TRY(read_whole(&text, path, PL_CHAIN_BYTES));
    if (pl_team_list_read(&set->list, set->crypto, set->m.team, NULL, pl_wr_span(&text)) != PL_OK)
        return pl_hsm_explain(PL_FAIL(BACKUP_DAMAGED), "%s has no valid rosters of the team", path);
    set->roster = pl_chain_head(&set->list->chain);
    if (set->roster->m.vaults.n == 0)
        return pl_hsm_explain(PL_FAIL(BACKUP_DAMAGED), "%s lists no vault", path);
    return PL_OK;
}

pl_err pl_backup_open(struct pl_backup_set *out, const char *path)
{
    char manifest[PL_HSM_PATH_SIZE];
    PL_TRY(pl_hsm_join(out->path, path, ""));
    PL_TRY(pl_hsm_join(manifest, path, PL_MANIFEST_FILE));
    PL_TRY(pl_crypto_new(&out->crypto));
    PL_TRY(read_whole(&out->text, manifest, PL_MANIFEST_BYTES));
    pl_input_canonical(&out->text);
    if (pl_parse(&out->memory, PL_API_backup_manifest, &out->m, pl_wr_span(&out->text)) != PL_OK)
        return pl_hsm_explain(PL_FAIL(BACKUP_DAMAGED), "%s cannot be parsed", manifest);
    PL_TRY(pl_sha256_one(out->crypto, out->sha256, pl_wr_span(&out->text)));
    for (size_t i = 0; i < out->m.files.n; i++)
        PL_TRY(check_file(out, &out->m.files.v[i]));
    return read_rosters(out);
}

void pl_backup_salvage(struct pl_backup_set *set, const uint8_t team[static 32])
{
    set->roster = NULL;
    memcpy(set->m.team, team, sizeof(set->m.team));
}

void pl_backup_close(struct pl_backup_set *set)
{
    pl_vault_list_free(&set->list);
    pl_parsed_free(&set->memory);
    pl_wr_free(&set->text);
    pl_crypto_free(set->crypto);
}

bool pl_backup_is_config(struct pl_crypto *c, const struct pl_roster *roster, struct pl_span text)
{
    return pl_roster_names_config(roster, c, pl_json_member(text, "config"));
}

/* ---- A vault's file -------------------------------------------------------------------------- */

pl_err pl_backup_vault_path(char out[static PL_HSM_PATH_SIZE], const char *backup,
                            const uint8_t vault_id[static 32])
{
    char name[80];
    snprintf(name, sizeof(name), "/%s.backup", pl_hex32(vault_id).text);
    return pl_hsm_join(out, backup, name);
}

bool pl_backup_has_vault(const char *backup, const uint8_t vault_id[static 32])
{
    char path[PL_HSM_PATH_SIZE];
    return pl_backup_vault_path(path, backup, vault_id) == PL_OK && pl_file_there(path);
}

static pl_err fault(const struct pl_backup_reader *r, pl_err e, const char *text)
{
    return pl_hsm_explain(e, "%s, line %zu: %s", r->path, r->lines, text);
}

/* r->line is empty at the end of the file. */
static pl_err read_line(struct pl_backup_reader *r)
{
    /* The positions give the length, since a damaged line may contain a NUL. */
    const off_t from = ftello(r->file);
    const size_t n =
        fgets(r->buffer, LINE_BYTES + 1, r->file) ? (size_t)(ftello(r->file) - from) : 0;
    r->lines++;
    if (from < 0 || n > LINE_BYTES || ferror(r->file))
        return pl_hsm_explain(pl_file_err(errno), "%s", r->path);
    r->line = pl_trimmed(pl_span(r->buffer, n));
    return n < LINE_BYTES ? PL_OK : fault(r, PL_FAIL(BACKUP_DAMAGED), "it is too long");
}

static pl_err unreadable(const struct pl_backup_reader *r)
{
    return feof(r->file) ? fault(r, PL_FAIL(BACKUP_PARTIAL), "the file ends too early")
                         : fault(r, PL_FAIL(BACKUP_DAMAGED), "it is not what the vault signed");
}

pl_err pl_backup_reader_open_any(struct pl_backup_reader *out, const struct pl_backup_set *set,
                                 const uint8_t vault_id[static 32])
{
    const struct pl_parts *parts = &out->parts;
    out->set = set;
    out->buffer = malloc(LINE_BYTES + 1);
    PL_REQUIRE(out->buffer, NO_MEMORY);
    PL_TRY(pl_backup_vault_path(out->path, set->path, vault_id));
    out->file = fopen(out->path, "re");
    if (!out->file && errno == ENOENT)
        return pl_hsm_explain(PL_FAIL(BACKUP_PARTIAL), "%s is missing", out->path);
    if (!out->file)
        return pl_hsm_explain(pl_file_err(errno), "%s", out->path);
    PL_TRY(read_line(out));
    if (pl_parts_load(&out->parts, set->crypto, pl_without_bom(out->line)) != PL_OK)
        return unreadable(out);
    if (memcmp(parts->m.vault_id, vault_id, 32) != 0)
        return fault(out, PL_FAIL(BACKUP_MIXED), NOT_ITS_BACKUP);
    return PL_OK;
}

pl_err pl_backup_reader_open(struct pl_backup_reader *out, const struct pl_backup_set *set,
                             const uint8_t vault_id[static 32])
{
    const struct pl_parts *parts = &out->parts;
    PL_TRY(pl_backup_reader_open_any(out, set, vault_id));
    if (!pl_parts_are_backup(parts, set->m.team))
        return fault(out, PL_FAIL(BACKUP_MIXED), NOT_ITS_BACKUP);
    if (set->roster && (!pl_chain_has_basis(&set->list->chain, parts->m.basis) ||
                        !pl_parts_fit_custodians(parts, set->roster)))
        return fault(out, PL_FAIL(BACKUP_MIXED), "it was made under another roster");
    return PL_OK;
}

static void tell_progress(const struct pl_backup_reader *r)
{
    struct stat file;
    const off_t at = ftello(r->file);
    if (at >= 0 && fstat(fileno(r->file), &file) == 0)
        (void)pl_progress_tell("KiB of one vault's backup:", (uint64_t)at >> 10,
                               (uint64_t)file.st_size >> 10);
}

pl_err pl_backup_reader_next(struct pl_backup_reader *r)
{
    PL_TRY(read_line(r));
    tell_progress(r);
    pl_page_free(&r->page);
    pl_err e = pl_page_load(&r->page, r->set->crypto, &r->parts, r->line);
    if (pl_err_code(e) == PL_E_BACKUP_DAMAGED)
        return unreadable(r);
    if (e == PL_OK)
        e = pl_page_chain_add(&r->chain, &r->page);
    if (e != PL_OK)
        return fault(r, e,
                     pl_err_code(e) == PL_E_BACKUP_PARTIAL ? "a page is missing before it"
                                                           : "the page does not belong here");
    if (r->set->roster && memcmp(r->page.m.manifest, r->set->sha256, sizeof(r->set->sha256)) != 0)
        return fault(r, PL_FAIL(BACKUP_MIXED), "it was made together with another backup.json");
    return PL_OK;
}

void pl_backup_reader_close(struct pl_backup_reader *r)
{
    if (r->file) {
        (void)fclose(r->file);
        (void)pl_progress_tell(NULL, 0, 0);
    }
    free(r->buffer);
    pl_page_free(&r->page);
    pl_parts_free(&r->parts);
}

pl_err pl_backup_reader_end(struct pl_backup_event *out, struct pl_backup_reader *r)
{
    while (!r->chain.complete)
        PL_TRY(pl_backup_reader_next(r));
    out->date_s = r->parts.m.date;
    out->quorum = (unsigned)r->parts.m.custodian_quorum;
    out->keys = r->page.m.keys;
    out->records = r->page.m.records;
    out->left_out = r->page.m.left_out;
    out->unchecked = !pl_hsm_has_file(r->set->path, PL_INDEX_FILE);
    while (!feof(r->file)) {
        PL_TRY(read_line(r));
        if (r->line.n)
            return fault(r, PL_FAIL(BACKUP_MIXED), "it follows the last page");
    }
    return PL_OK;
}

pl_err pl_backup_fail(struct pl_backup_event *event, pl_err e)
{
    event->error = e == PL_OK ? NULL : e;
    event->detail = e == PL_OK ? "" : pl_hsm_detail();
    return e;
}

pl_err pl_backup_check(struct pl_backup_event *out, const struct pl_backup_set *set,
                       const uint8_t vault_id[static 32])
{
    struct pl_backup_reader r PL_CLEANUP(pl_backup_reader_close) = {0};
    *out = (struct pl_backup_event){.path = set->path, .vault_id = vault_id, .team = set->m.team};
    PL_TRY(pl_backup_fail(out, pl_backup_reader_open(&r, set, vault_id)));
    return pl_backup_fail(out, pl_backup_reader_end(out, &r));
}

/* ---- A folder of backups --------------------------------------------------------------------- */

static int is_backup(const struct dirent *entry)
{
    return fnmatch("[0-9][0-9][0-9][0-9][01][0-9][0-3][0-9]T[0-2][0-9][0-5][0-9][0-6][0-9]Z",
                   entry->d_name, 0) == 0;
}

static int last_name_first(const struct dirent **a, const struct dirent **b)
{
    return strcmp((*b)->d_name, (*a)->d_name);
}

static int is_vault_file(const struct dirent *entry)
{
    return fnmatch("*.backup", entry->d_name, 0) == 0;
}

pl_err pl_backup_list(struct pl_backup_list *out, const char *folder)
{
    *out = (struct pl_backup_list){.folder = folder};
    int n = scandir(folder, &out->entry, is_vault_file, NULL);
    if (n < 0)
        return pl_hsm_explain(pl_file_err(errno), "%s", folder);
    out->n = (size_t)n;
    pl_backup_list_free(out);
    out->n = n > 0 || pl_hsm_has_file(folder, PL_MANIFEST_FILE);
    if (out->n)
        return PL_OK;
    n = scandir(folder, &out->entry, is_backup, last_name_first);
    out->n = n > 0 ? (size_t)n : 0;
    if (n <= 0)
        return pl_hsm_explain(PL_FAIL(FILE_MISSING), "%s has no backup", folder);
    return pl_backup_list_sort(out);
}

pl_err pl_backup_list_path(char out[static PL_HSM_PATH_SIZE], const struct pl_backup_list *list,
                           size_t i)
{
    char name[sizeof(list->entry[i]->d_name) + 1] = "";
    if (list->entry)
        snprintf(name, sizeof(name), "/%s", list->entry[i]->d_name);
    return pl_hsm_join(out, list->folder, name);
}

void pl_backup_list_free(struct pl_backup_list *list)
{
    for (size_t i = 0; list->entry && i < list->n; i++)
        free(list->entry[i]);
    free((void *)list->entry);
    list->entry = NULL;
    list->n = 0;
}

/* ---- Verifying ------------------------------------------------------------------------------- */

pl_err pl_backup_order_read(struct pl_backup_order *out, const struct pl_backup_order *given)
{
    pl_hsm_enter();
    *out = PL_OR_DEFAULTS(given);
    PL_REQUIRE(out->folder && *out->folder, CALL_ARGUMENT);
    return PL_OK;
}

pl_err pl_backup_report(const struct pl_backup_order *order, const struct pl_backup_event *event)
{
    if (order->report)
        order->report(order->arg, event);
    return event->error ? event->error : PL_OK;
}

/* The files that are not the vaults'. A full restore needs none of them. */
static pl_err check_own_files(struct pl_index_head *out_head, const struct pl_backup_set *set,
                              bool with_folder)
{
    PL_TRY(pl_backup_contents_check(set, with_folder));
    PL_TRY(pl_index_check(out_head, set));
    PL_TRY(pl_sealed_check(PL_SEALED_SECRETS, set));
    PL_TRY(pl_sealed_check(PL_SEALED_LEDGER, set));
    PL_TRY(pl_vanished_check(set));
    return pl_replaced_check(set->path);
}

static pl_err verify_index(const struct pl_backup_order *order, const struct pl_backup_set *set,
                           bool with_folder)
{
    struct pl_backup_event event = {.path = set->path, .team = set->m.team};
    struct pl_index_head head = {};
    pl_hsm_enter();
    const pl_err e = check_own_files(&head, set, with_folder);
    pl_backup_fail(&event, e == PL_OK && head.incomplete ? PL_FAIL(BACKUP_INCOMPLETE) : e);
    return event.error ? pl_backup_report(order, &event) : PL_OK;
}

uint64_t pl_backup_dispensable(const struct pl_backup_set *set)
{
    struct pl_index_head head;
    return pl_index_peek(&head, set) == PL_OK && head.vaults && !head.incomplete ? ~head.vaults : 0;
}

/* The newest backup must have every vault, or an outage that still lasts would go unnoticed. */
static pl_err verify_one(const struct pl_backup_order *order, const char *path, bool is_newest)
{
    struct pl_backup_set set PL_CLEANUP(pl_backup_close) = {0};
    struct pl_backup_event event = {.path = path};
    pl_err first = PL_OK;
    if (pl_backup_fail(&event, pl_backup_open(&set, path)) != PL_OK)
        return pl_backup_report(order, &event);
    const uint64_t dispensable = is_newest ? 0 : pl_backup_dispensable(&set);
    for (size_t i = 0; i < set.roster->m.vaults.n; i++) {
        if (dispensable >> i & 1)
            continue;
        pl_backup_check(&event, &set, set.roster->m.vaults.v[i].vault_id);
        const pl_err e = pl_backup_report(order, &event);
        first = first == PL_OK ? e : first;
    }
    /* Somebody may have moved replaced values away since an older backup, to make room. */
    const bool with_folder = is_newest && strcmp(path, order->folder) != 0;
    return first == PL_OK ? verify_index(order, &set, with_folder) : first;
}

pl_err pl_backup_verify(const struct pl_backup_order *given)
{
    struct pl_backup_list list PL_CLEANUP(pl_backup_list_free) = {0};
    struct pl_backup_order order;
    char path[PL_HSM_PATH_SIZE];
    pl_err first = PL_OK;
    size_t faulty = 0;
    PL_TRY(pl_backup_order_read(&order, given));
    PL_TRY(pl_backup_list(&list, order.folder));
    for (size_t i = 0; i < list.n; i++) {
        PL_TRY(pl_backup_list_path(path, &list, i));
        const pl_err e = verify_one(&order, path, i == 0);
        first = first == PL_OK ? e : first;
        faulty += e != PL_OK;
    }
    pl_hsm_enter();
    const pl_err replaced = list.entry ? pl_replaced_check(order.folder) : PL_OK;
    if (first == PL_OK)
        return replaced;
    struct pl_backup_event event = {.path = order.folder};
    if (pl_backup_fail(&event, replaced) != PL_OK)
        (void)pl_backup_report(&order, &event);
    return pl_hsm_explain(first, "%zu of %zu backups cannot be restored whole", faulty, list.n);
}

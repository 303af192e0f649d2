/* Taking a backup. It is written under a temporary name, verified and renamed, and only then are
 * the vaults given receipts and older backups removed. */
#include "client/hsm/round.h"
#include "client/store/stored.h"
#include "client/team/documents.h"
#include "client/unlock/backup.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <time.h>
#include <unistd.h>

enum { KEEP = 7, BATCH_MS = 20000, REQUEST_BYTES = 4096, OPEN_FOLDERS = 8 };

struct taking {
    struct pl_hsm *hsm;
    struct pl_backup_order order;
    const struct pl_vault_list *list;
    const struct pl_roster *roster;
    struct pl_replica *vault;
    struct pl_crypto *crypto;
    int lock;
    char temporary[PL_HSM_PATH_SIZE], path[PL_HSM_PATH_SIZE];

    struct pl_api_backup_manifest manifest;
    struct pl_api_backup_file file[PL_MANIFEST_FILES];
    char file_path[PL_MANIFEST_FILES][256];

    struct pl_round_request each[PL_VAULTS_MAX];
    struct pl_wr request[PL_VAULTS_MAX], parts[PL_VAULTS_MAX];
    struct pl_report report;
    struct pl_backup_event event[PL_VAULTS_MAX];
    char detail[PL_VAULTS_MAX][PL_DETAIL_SIZE];
    size_t taken;
};

static int remove_entry(const char *path, const struct stat *st, int kind, struct FTW *at)
{
    (void)st, (void)kind, (void)at;
    return remove(path);
}

static pl_err remove_tree(const char *path)
{
    if (nftw(path, remove_entry, OPEN_FOLDERS, FTW_DEPTH | FTW_PHYS) == 0 || errno == ENOENT)
        return PL_OK;
    return pl_hsm_explain(pl_file_err(errno), "%s", path);
}

static void taking_free(struct taking **taking)
{
    struct taking *t = *taking;
    if (!t)
        return;
    if (*t->temporary)
        (void)!nftw(t->temporary, remove_entry, OPEN_FOLDERS, FTW_DEPTH | FTW_PHYS);
    if (t->lock >= 0)
        close(t->lock);
    for (size_t i = 0; i < PL_VAULTS_MAX; i++) {
        pl_wr_free(&t->request[i]);
        pl_wr_free(&t->parts[i]);
    }
    pl_crypto_free(t->crypto);
    free(t->vault);
    free(t);
}

struct pl_replica *pl_backup_vaults(const struct pl_hsm *hsm, const struct pl_roster *roster)
{
    struct pl_replica *vault = calloc(roster->m.vaults.n + 1, sizeof(*vault));
    for (size_t i = 0; vault && i < roster->m.vaults.n; i++) {
        struct pl_place listed = {0};
        memcpy(listed.vault_id, roster->m.vaults.v[i].vault_id, PL_ID_BYTES);
        snprintf(listed.endpoint, sizeof(listed.endpoint), "%s", roster->m.vaults.v[i].endpoint);
        vault[i].place = pl_newest_place(listed, hsm->given_place, hsm->given_places);
    }
    return vault;
}

static pl_err lock_folder(struct taking *t)
{
    const char *folder = t->order.folder;
    if (mkdir(folder, 0777) != 0 && errno != EEXIST)
        return pl_hsm_explain(pl_file_err(errno), "%s", folder);
    t->lock = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (t->lock < 0)
        return pl_hsm_explain(pl_file_err(errno), "%s", folder);
    if (flock(t->lock, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK)
        return pl_hsm_explain(PL_FAIL(FILE_EXISTS), "another backup is being written to %s",
                              folder);
    if (pl_hsm_has_file(folder, PL_MANIFEST_FILE))
        return pl_hsm_explain(PL_FAIL(FILE_EXISTS), "%s is a backup; name the folder above it",
                              folder);
    PL_TRY(pl_hsm_join(t->temporary, folder, "/.unfinished"));
    PL_TRY(remove_tree(t->temporary));
    return mkdir(t->temporary, 0777) == 0 ? PL_OK
                                          : pl_hsm_explain(pl_file_err(errno), "%s", t->temporary);
}

/* ---- The public files ------------------------------------------------------------------------ */

/* Unlike a member's files, these get the modes that the umask allows. */
static pl_err append(const char *path, struct pl_span bytes, bool line)
{
    const int fd = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0666);
    if (fd < 0)
        return pl_hsm_explain(pl_file_err(errno), "%s", path);
    pl_err e = pl_fd_write(fd, bytes);
    if (e == PL_OK && line)
        e = pl_fd_write(fd, PL_LIT("\n"));
    if (close(fd) != 0 && e == PL_OK)
        e = pl_file_err(errno);
    return pl_hsm_explain(e, "%s", path);
}

static pl_err add_file(void *arg, const char *relative, struct pl_span content)
{
    struct taking *t = arg;
    const size_t i = t->manifest.files.n;
    char path[PL_HSM_PATH_SIZE];
    if (i == PL_MANIFEST_FILES || strlen(relative) >= sizeof(t->file_path[i]))
        return pl_hsm_explain(PL_FAIL(LIST_LONG), "a backup has at most 256 files of trust");
    PL_TRY(pl_hsm_join(path, t->temporary, relative));
    for (char *slash = path + strlen(t->temporary); (slash = strchr(slash + 1, '/'));) {
        *slash = '\0';
        if (mkdir(path, 0777) != 0 && errno != EEXIST)
            return pl_hsm_explain(pl_file_err(errno), "%s", path);
        *slash = '/';
    }
    snprintf(t->file_path[i], sizeof(t->file_path[i]), "%s", relative);
    t->file[i].path = t->file_path[i];
    t->manifest.files.n++;
    PL_TRY(pl_sha256_one(t->crypto, t->file[i].sha256, content));
    return append(path, content, false);
}

/* In the middle of a change, neither the folder nor a vault may have the roster's yet. */
static pl_err add_config(struct taking *t)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_CONFIG_BYTES);
    struct pl_round r PL_CLEANUP(pl_round_free) = {.replica = t->vault,
                                                   .vaults = pl_first_vaults(t->roster->m.vaults.n),
                                                   .method = "GET",
                                                   .path = "/v1/config"};
    char root[65], name[96], path[PL_HSM_PATH_SIZE];
    pl_hex(root, PL_ARR(t->roster->m.config));
    snprintf(name, sizeof(name), "/configs/%s.json", root);
    PL_TRY(pl_hsm_join(path, t->hsm->folder, name));
    if (pl_file_read(&text, path, PL_LIMIT_CONFIG_BYTES) == PL_OK &&
        pl_backup_is_config(t->crypto, t->roster, pl_wr_span(&text)))
        return add_file(t, name, pl_wr_span(&text));
    PL_TRY(pl_round_run(&r, t->hsm));
    for (size_t i = 0; i < t->roster->m.vaults.n; i++) {
        const struct pl_span answer = pl_span(r.answer[i]->bytes, r.answer[i]->n);
        if (r.answer[i]->error == PL_OK && pl_backup_is_config(t->crypto, t->roster, answer))
            return add_file(t, name, answer);
    }
    return PL_OK;
}

/* A new vault needs the annex of each roster in the chain. */
static pl_err add_annex(struct taking *t, const struct pl_roster *r)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    char name[PL_DOCUMENT_NAME_SIZE];
    if (!pl_roster_has_annex(r))
        return PL_OK;
    pl_annex_file_name(name, r->annex_sha256);
    if (pl_hsm_has_file(t->temporary, name))
        return PL_OK;
    const struct pl_document_sources from = {pl_hsm_lock(t->hsm), t->hsm->folder, &t->roster->m};
    PL_TRY(pl_hsm_unlock(t->hsm, pl_annex_obtain(&text, from, r)));
    PL_REQUIRE(text.n > 0, ROSTER_ANNEX);
    return add_file(t, name, pl_wr_span(&text));
}

static pl_err write_manifest(uint8_t out_sha256[static 32], struct taking *t)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_MANIFEST_BYTES);
    char path[PL_HSM_PATH_SIZE];
    t->manifest.files.v = t->file;
    memcpy(t->manifest.team, t->roster->team, sizeof(t->manifest.team));
    PL_TRY(pl_clock_wall(&t->manifest.date));
    PL_TRY(pl_entropy(t->manifest.nonce, sizeof(t->manifest.nonce)));
    PL_TRY(pl_team_chain_path(path, "", t->roster->team));
    PL_TRY(add_file(t, path, pl_wr_span(&t->list->text)));
    for (size_t i = 0; i < t->list->chain.n; i++)
        PL_TRY(add_annex(t, t->list->chain.roster[i]));
    PL_TRY(add_config(t));
    PL_TRY(pl_folder_each_trusted(t->hsm->folder, add_file, t));
    PL_TRY(pl_api_write_backup_manifest(&text, &t->manifest));
    PL_TRY(pl_sha256_one(t->crypto, out_sha256, pl_wr_span(&text)));
    PL_TRY(pl_hsm_join(path, t->temporary, PL_MANIFEST_FILE));
    return append(path, pl_wr_span(&text), true);
}

/* ---- The vaults' files ----------------------------------------------------------------------- */

static pl_err set_request(struct taking *t, size_t i, const struct pl_api_backup_request *m)
{
    pl_wr_free(&t->request[i]);
    t->request[i] = pl_wr_heap(REQUEST_BYTES);
    PL_TRY(pl_api_write_backup_request(&t->request[i], m));
    t->each[i].body = pl_wr_span(&t->request[i]);
    return PL_OK;
}

/* The pages are verified afterwards, as they are on the disk. */
static pl_err take_batch(bool *out_more, struct taking *t, size_t i, const struct pl_hsm_result *a)
{
    struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_backup_batch m;
    char path[PL_HSM_PATH_SIZE];
    PL_TRY(pl_hsm_explain(a->error, "%s", pl_hsm_result_detail(a)));
    PL_REQUIRE(pl_parse(&memory, PL_API_backup_batch, &m, pl_span(a->bytes, a->n)) == PL_OK &&
                   m.pages.n > 0,
               VAULT_ANSWER);
    PL_TRY(pl_backup_vault_path(path, t->temporary, t->vault[i].place.vault_id));
    PL_TRY(m.has_parts ? append(path, m.parts, true) : PL_OK);
    pl_wr_bytes(&t->parts[i], m.parts);
    for (size_t n = 0; n < m.pages.n; n++)
        PL_TRY(append(path, m.pages.v[n], true));
    const struct pl_span header = pl_json_member(m.pages.v[m.pages.n - 1], "header");
    PL_TRY(set_request(t, i, &(struct pl_api_backup_request){.has_after = true, .after = header}));
    *out_more = pl_span_is(pl_json_member(pl_json_member(header, "statement"), "last"), "false");
    return PL_OK;
}

static void keep_detail(struct taking *t, size_t i)
{
    snprintf(t->detail[i], sizeof(t->detail[i]), "%s", t->event[i].detail);
    t->event[i].detail = t->detail[i];
}

static bool answered(struct pl_round *r, size_t i)
{
    struct taking *t = r->user;
    bool more = false;
    pl_hsm_enter();
    pl_backup_fail(&t->event[i], take_batch(&more, t, i, r->answer[i]));
    keep_detail(t, i);
    return more;
}

static pl_err fetch(struct taking *t)
{
    struct pl_api_backup_request start = {.has_manifest = true};
    struct pl_round r PL_CLEANUP(pl_round_free) = {.replica = t->vault,
                                                   .vaults = pl_first_vaults(t->roster->m.vaults.n),
                                                   .method = "POST",
                                                   .path = "/v1/backup",
                                                   .each = t->each,
                                                   .deadline_ms = BATCH_MS,
                                                   .as = PL_AS_OWNER,
                                                   .repeatable = true,
                                                   .answered = answered,
                                                   .user = t,
                                                   .report = &t->report};
    PL_TRY(write_manifest(start.manifest, t));
    for (size_t i = 0; i < t->roster->m.vaults.n; i++) {
        t->event[i] = (struct pl_backup_event){.error = PL_FAIL(NET_DEADLINE), .detail = ""};
        t->parts[i] = pl_wr_heap(PL_PARTS_BYTES);
        PL_TRY(set_request(t, i, &start));
    }
    return pl_round_run(&r, t->hsm);
}

/* Removes the files that are not whole. */
static pl_err verify(struct taking *t)
{
    struct pl_backup_set set PL_CLEANUP(pl_backup_close) = {0};
    char path[PL_HSM_PATH_SIZE];
    PL_TRY(pl_backup_open(&set, t->temporary));
    for (size_t i = 0; i < t->roster->m.vaults.n; i++) {
        struct pl_backup_event *event = &t->event[i];
        const uint8_t *id = t->vault[i].place.vault_id;
        if (!event->error) {
            pl_backup_check(event, &set, id);
            keep_detail(t, i);
        }
        event->path = t->path;
        event->vault_id = id;
        event->team = t->roster->team;
        t->taken += !event->error;
        PL_TRY(pl_backup_vault_path(path, t->temporary, id));
        PL_TRY(event->error ? remove_tree(path) : PL_OK);
    }
    return PL_OK;
}

static int sync_entry(const char *path, const struct stat *st, int kind, struct FTW *at)
{
    (void)st, (void)kind, (void)at;
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    const int failed = fd < 0 || fsync(fd) != 0, error = errno;
    if (fd >= 0)
        close(fd);
    errno = error;
    return failed;
}

/* A second backup within one second takes the next second's name. */
static pl_err publish(struct taking *t)
{
    char name[32];
    struct tm tm;
    for (time_t s = t->manifest.date; !*t->path || pl_file_there(t->path); s++) {
        PL_REQUIRE(gmtime_r(&s, &tm) && strftime(name, sizeof(name), "/%Y%m%dT%H%M%SZ", &tm),
                   CLOCK);
        PL_TRY(pl_hsm_join(t->path, t->order.folder, name));
    }
    if (nftw(t->temporary, sync_entry, OPEN_FOLDERS, FTW_DEPTH | FTW_PHYS) != 0 ||
        rename(t->temporary, t->path) != 0 || fsync(t->lock) != 0)
        return pl_hsm_explain(pl_file_err(errno), "%s", t->path);
    return PL_OK;
}

/* ---- Receipts -------------------------------------------------------------------------------- */

/* Replaces the request for a further batch, which has the last header, by the receipt. */
static pl_err set_receipt(struct taking *t, size_t i)
{
    struct pl_wr last PL_CLEANUP(pl_wr_free) = t->request[i];
    const struct pl_api_backup_receipt m = {.header = pl_json_member(pl_wr_span(&last), "after"),
                                            .parts = pl_wr_span(&t->parts[i])};
    t->request[i] = pl_wr_heap(PL_PARTS_BYTES + REQUEST_BYTES);
    PL_TRY(pl_api_write_backup_receipt(&t->request[i], &m));
    t->each[i].body = pl_wr_span(&t->request[i]);
    return PL_OK;
}

/* The backup is valid whatever happens here. Vaults of release 0.2.0 take no receipts. */
static void send_receipts(struct taking *t)
{
    const size_t n = t->roster->m.vaults.n;
    struct pl_round r PL_CLEANUP(pl_round_free) = {.replica = t->vault,
                                                   .vaults = pl_first_vaults(n),
                                                   .method = "POST",
                                                   .path = "/v1/backup/receipt",
                                                   .each = t->each,
                                                   .deadline_ms = BATCH_MS,
                                                   .as = PL_AS_OWNER,
                                                   .repeatable = true};
    pl_err e = PL_OK;
    for (size_t i = 0; e == PL_OK && i < n; i++)
        e = set_receipt(t, i);
    if (e == PL_OK)
        e = pl_round_run(&r, t->hsm);
    for (size_t i = 0; i < n; i++) {
        const pl_err outcome = e == PL_OK ? r.answer[i]->error : e;
        if (outcome != PL_OK && pl_err_code(outcome) != PL_E_NO_ROUTE)
            t->event[i].receipt_error = outcome;
    }
}

/* ---- Older backups --------------------------------------------------------------------------- */

static bool is_superseded(const struct pl_backup_list *list, size_t at, const uint8_t *vault_id)
{
    char path[PL_HSM_PATH_SIZE];
    for (size_t i = 0; i < at; i++)
        if (pl_backup_list_path(path, list, i) == PL_OK && pl_backup_has_vault(path, vault_id))
            return true;
    return false;
}

static bool is_restored(const struct pl_roster *roster, const uint8_t *vault_id, int64_t date_s)
{
    for (size_t i = 0; i < roster->m.restored.n; i++) {
        const struct pl_api_team_restore *one = &roster->m.restored.v[i];
        if (one->date == date_s && pl_roster_succeeds(roster, vault_id, one->vault_id))
            return true;
    }
    return false;
}

/* Backups of successors must not displace the one that the custodians are about to restore.
 * What cannot be read, or is another team's, is left to a person. */
static bool must_stay(const struct taking *t, const struct pl_backup_list *list, size_t at,
                      const char *path)
{
    struct pl_backup_set set PL_CLEANUP(pl_backup_close) = {0};
    struct pl_backup_event event;
    if (strcmp(path, t->path) == 0 || pl_backup_open(&set, path) != PL_OK ||
        memcmp(set.m.team, t->roster->team, sizeof(set.m.team)) != 0)
        return true;
    const struct pl_api_roster *m = &set.roster->m;
    for (size_t i = 0; i < m->vaults.n; i++) {
        const uint8_t *id = m->vaults.v[i].vault_id;
        if (!pl_backup_has_vault(path, id) || is_superseded(list, at, id))
            continue;
        pl_backup_check(&event, &set, id);
        if (event.error || t->taken < t->roster->m.vaults.n ||
            (event.keys > 0 && !is_restored(t->roster, id, event.date_s)))
            return true;
    }
    return false;
}

/* A backup loses its name first, so that an interruption leaves no partial one. */
static pl_err prune(struct taking *t)
{
    struct pl_backup_list list PL_CLEANUP(pl_backup_list_free) = {0};
    char path[PL_HSM_PATH_SIZE];
    PL_TRY(pl_backup_list(&list, t->order.folder));
    for (size_t i = t->order.keep ? t->order.keep : KEEP; i < list.n; i++) {
        PL_TRY(pl_backup_list_path(path, &list, i));
        if (must_stay(t, &list, i, path))
            continue;
        if (rename(path, t->temporary) != 0)
            return pl_hsm_explain(pl_file_err(errno), "%s", path);
        PL_TRY(remove_tree(t->temporary));
    }
    return PL_OK;
}

/* ---- The whole ------------------------------------------------------------------------------- */

static pl_err begin(struct taking *t)
{
    const struct pl_anchor *anchor = t->hsm->anchor;
    if (!anchor || !anchor->team || !t->hsm->folder)
        return pl_hsm_explain(PL_FAIL(TEAM_FOLDER),
                              "only a team's vaults have such backups; a sole owner has `pleiad "
                              "vault backup`");
    t->list = anchor->list;
    t->roster = pl_anchor_roster(anchor);
    PL_REQUIRE(t->roster->m.custodians.n > 0, BACKUP_CUSTODIANS);
    if (t->roster->m.vaults.n == 0)
        return pl_hsm_explain(PL_FAIL(TEAM_FOLDER), "the team's roster lists no vault");
    t->vault = pl_backup_vaults(t->hsm, t->roster);
    PL_REQUIRE(t->vault, NO_MEMORY);
    PL_TRY(pl_crypto_new(&t->crypto));
    return lock_folder(t);
}

static pl_err conclude(struct taking *t)
{
    const size_t n = t->roster->m.vaults.n;
    const pl_err first = t->event[0].error;
    if (!t->taken && pl_err_code(first) == PL_E_DENIED)
        return PL_FAIL(TEAM_MEMBER);
    PL_TRY(t->taken ? publish(t) : PL_OK);
    if (t->taken == n)
        send_receipts(t);
    for (size_t i = 0; i < n; i++)
        pl_backup_report(&t->order, &t->event[i]);
    if (!t->taken)
        return pl_hsm_explain(first, "no backup was made");
    PL_TRY(prune(t));
    pl_hsm_enter();
    return pl_hsm_explain(
        t->taken == n ? PL_OK : PL_FAIL(BACKUP_PARTIAL),
        "%s has only %zu of %zu vaults; take another backup once the others serve", t->path,
        t->taken, n);
}

pl_err pl_backup_take(struct pl_hsm *hsm, const struct pl_backup_order *order)
{
    struct taking *t PL_CLEANUP(taking_free) = calloc(1, sizeof(*t));
    PL_REQUIRE(t, NO_MEMORY);
    t->hsm = hsm;
    t->lock = -1;
    PL_TRY(pl_backup_order_read(&t->order, order));
    PL_REQUIRE(!pl_engine_is_current(hsm->engine), CALL_BLOCKING);
    PL_TRY(begin(t));
    PL_TRY(fetch(t));
    PL_TRY(verify(t));
    pl_hsm_enter();
    return conclude(t);
}

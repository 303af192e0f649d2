/* Taking a backup. It is written under a temporary name, verified, rehearsed, renamed and uploaded.
 * Only then are the vaults given receipts, and older good backups removed. */
#include "client/hsm/round.h"
#include "client/holds/numbered.h"
#include "client/hsm/silence.h"
#include "client/store/stored.h"
#include "client/holds/holds.h"
#include "client/team/documents.h"
#include "client/backup/backup.h"
#include "client/backup/contents.h"
#include "client/backup/instance.h"
#include "client/backup/replaced.h"
#include "platform/lock.h"
#include "private/team_state.h"
#include "private/holds.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

struct taking {
    struct pl_backup_draft d;
    struct pl_backup_order order;
    const struct pl_vault_list *list;
    int lock;
    char path[PL_HSM_PATH_SIZE]; /* its final one */
    bool published;
    char unrehearsed[PL_DETAIL_SIZE];    /* why its rehearsal has failed, if it has */
    enum pl_api_replaced_fault replaced; /* 0: all vanished KV values are kept */

    struct pl_api_backup_manifest manifest;
    struct pl_api_backup_file file[PL_MANIFEST_FILES];
    char file_path[PL_MANIFEST_FILES][256];
};

static void taking_free(struct taking **taking)
{
    struct taking *t = *taking;
    if (!t)
        return;
    if (*t->d.path)
        (void)!pl_backup_remove(t->d.path);
    pl_fd_cleanup(&t->lock);
    for (size_t i = 0; i < PL_VAULTS_MAX; i++) {
        pl_wr_free(&t->d.file[i].header);
        pl_wr_free(&t->d.file[i].parts);
    }
    pl_wr_free(&t->d.index.plain);
    pl_wr_free(&t->d.index.ledger);
    pl_wr_free(&t->d.index.secrets);
    pl_crypto_free(t->d.crypto);
    free(t->d.vault);
    free(t);
}

struct pl_replica *pl_backup_vaults(const struct pl_hsm *hsm, const struct pl_roster *roster)
{
    struct pl_replica *vault = calloc(roster->m.vaults.n + 1, sizeof(*vault));
    for (size_t i = 0; vault && i < roster->m.vaults.n; i++) {
        const struct pl_place listed = pl_roster_place(&roster->m.vaults.v[i]);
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
    if (pl_lock_file(t->lock) == EWOULDBLOCK)
        return pl_hsm_explain(PL_FAIL(FILE_EXISTS), "another backup is being written to %s",
                              folder);
    if (pl_hsm_has_file(folder, PL_MANIFEST_FILE))
        return pl_hsm_explain(PL_FAIL(FILE_EXISTS), "%s is a backup; name the folder above it",
                              folder);
    PL_TRY(pl_hsm_join(t->d.path, folder, PL_UNFINISHED));
    PL_TRY(pl_backup_remove(t->d.path));
    return mkdir(t->d.path, 0777) == 0 ? PL_OK
                                       : pl_hsm_explain(pl_file_err(errno), "%s", t->d.path);
}

/* ---- The public files ------------------------------------------------------------------------ */

static pl_err add_file(void *arg, const char *relative, struct pl_span content)
{
    struct taking *t = arg;
    const size_t i = t->manifest.files.n;
    char path[PL_HSM_PATH_SIZE];
    if (i == PL_MANIFEST_FILES || strlen(relative) >= sizeof(t->file_path[i]))
        return pl_hsm_explain(PL_FAIL(LIST_LONG), "a backup has at most 256 files of trust");
    PL_TRY(pl_hsm_join(path, t->d.path, relative));
    for (char *slash = path + strlen(t->d.path); (slash = strchr(slash + 1, '/'));) {
        *slash = '\0';
        if (mkdir(path, 0777) != 0 && errno != EEXIST)
            return pl_hsm_explain(pl_file_err(errno), "%s", path);
        *slash = '/';
    }
    snprintf(t->file_path[i], sizeof(t->file_path[i]), "%s", relative);
    t->file[i].path = t->file_path[i];
    t->manifest.files.n++;
    PL_TRY(pl_sha256_one(t->d.crypto, t->file[i].sha256, content));
    return pl_backup_append(path, content, false);
}

/* In the middle of a change, neither the folder nor a vault may have the roster's yet. */
static pl_err add_config(struct taking *t)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_CONFIG_BYTES);
    struct pl_round r PL_CLEANUP(pl_round_free) = {.replica = t->d.vault,
                                                   .vaults =
                                                       pl_first_vaults(t->d.roster->m.vaults.n),
                                                   .method = "GET",
                                                   .path = "/v1/config"};
    char name[PL_DOCUMENT_NAME_SIZE], path[PL_HSM_PATH_SIZE];
    pl_config_file_name(name, t->d.roster);
    PL_TRY(pl_hsm_join(path, t->d.hsm->folder, name));
    if (pl_file_read(&text, path, PL_LIMIT_CONFIG_BYTES) == PL_OK &&
        pl_backup_is_config(t->d.crypto, t->d.roster, pl_wr_span(&text)))
        return add_file(t, name, pl_wr_span(&text));
    PL_TRY(pl_round_run(&r, t->d.hsm));
    for (size_t i = 0; i < t->d.roster->m.vaults.n; i++) {
        const struct pl_span answer = pl_result_span(r.answer[i]);
        if (r.answer[i]->error == PL_OK && pl_backup_is_config(t->d.crypto, t->d.roster, answer))
            return add_file(t, name, answer);
    }
    return PL_OK;
}

/* A new vault needs the annex of each roster in the chain, with its supplements. Other threads may
 * be using the roster, so they go into a copy. */
static pl_err add_annex(struct taking *t, const struct pl_roster *of)
{
    struct pl_roster *r PL_CLEANUP(pl_roster_cleanup) = NULL;
    char name[PL_DOCUMENT_NAME_SIZE];
    if (!pl_roster_has_annex(of))
        return PL_OK;
    pl_annex_file_name(name, of->annex_sha256);
    if (pl_hsm_has_file(t->d.path, name))
        return PL_OK;
    PL_TRY(pl_roster_load(&r, t->d.crypto, of->text, NULL));
    const struct pl_document_sources from = {
        .app = pl_hsm_lock(t->d.hsm), .folder = t->d.hsm->folder, .vaults = &t->d.roster->m};
    const pl_err e = pl_annex_inherit(r, t->d.crypto, of, PL_PART_LOGINS);
    PL_TRY(pl_hsm_unlock(t->d.hsm, e == PL_OK ? pl_annex_complete(r, from, PL_PART_LOGINS) : e));
    for (enum pl_annex_part part = 0; part < PL_ANNEX_PARTS; part++) {
        if (!pl_annex_part_sha256(r, part))
            continue;
        pl_annex_file_name(name, pl_annex_part_sha256(r, part));
        if (!pl_hsm_has_file(t->d.path, name))
            PL_TRY(add_file(t, name, pl_annex_part_text(r, part)));
    }
    return PL_OK;
}

/* A restore gives them to the new vaults before it sends any key. */
static pl_err add_holds(struct taking *t)
{
    struct pl_hold_set set PL_CLEANUP(pl_hold_set_free) = {0};
    PL_TRY(pl_hsm_holds(&set, t->d.hsm));
    const size_t n = set.n + set.lapses;
    struct pl_wr lines PL_CLEANUP(pl_wr_free) = pl_wr_heap((n + 1) * (PL_LIMIT_HOLD_BYTES + 1));
    for (size_t i = 0; i < n; i++) {
        pl_wr_bytes(&lines, (i < set.n ? set.at[i] : set.lapsed[i - set.n])->text);
        pl_wr_u8(&lines, '\n');
    }
    PL_TRY(pl_wr_end(&lines));
    return n ? add_file(t, PL_HOLDS_DIRECTORY "/all.jsonl", pl_wr_span(&lines)) : PL_OK;
}

/* They tell a restore from an earlier backup what was restricted since. */
static pl_err add_numbered_holds(struct taking *t)
{
    struct pl_numbered_set set PL_CLEANUP(pl_numbered_set_free) = {0};
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    PL_TRY(pl_numbered_set_fetch(&set, NULL, t->d.hsm));
    PL_TRY(pl_numbered_set_write(&text, &set));
    return set.n ? add_file(t, PL_NUMBERED_FILE, pl_wr_span(&text)) : PL_OK;
}

static pl_err add_instance(struct taking *t)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_INSTANCE_FILE_BYTES);
    PL_TRY(pl_team_require_instance(t->d.hsm->folder));
    if (!t->d.hsm->anchor->has_instance)
        return PL_OK;
    PL_TRY(pl_instance_seal(&text, t->d.crypto, t->d.roster, t->d.hsm->anchor->id));
    return add_file(t, PL_INSTANCE_FILE, pl_wr_span(&text));
}

static pl_err write_manifest(uint8_t out_sha256[static 32], struct taking *t)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_MANIFEST_BYTES);
    char path[PL_HSM_PATH_SIZE];
    t->manifest.files.v = t->file;
    memcpy(t->manifest.team, t->d.roster->team, sizeof(t->manifest.team));
    PL_TRY(pl_clock_wall(&t->manifest.date));
    PL_TRY(pl_entropy(t->manifest.nonce, sizeof(t->manifest.nonce)));
    PL_TRY(pl_team_chain_path(path, "", t->d.roster->team));
    PL_TRY(add_file(t, path, pl_wr_span(&t->list->text)));
    for (size_t i = 0; i < t->list->chain.n; i++)
        PL_TRY(add_annex(t, t->list->chain.roster[i]));
    PL_TRY(add_holds(t));
    PL_TRY(add_numbered_holds(t));
    PL_TRY(add_config(t));
    PL_TRY(add_instance(t));
    PL_TRY(pl_folder_each_trusted(t->d.hsm->folder, add_file, t));
    PL_TRY(pl_api_write_backup_manifest(&text, &t->manifest));
    PL_TRY(pl_sha256_one(t->d.crypto, out_sha256, pl_wr_span(&text)));
    PL_TRY(pl_hsm_join(path, t->d.path, PL_MANIFEST_FILE));
    return pl_backup_append(path, pl_wr_span(&text), true);
}

/* ---- Checking -------------------------------------------------------------------------------- */

static bool is_indexed(const struct pl_backup_draft *d)
{
    return d->vaults && d->vaults == d->index.vaults;
}

static void on_rehearsed(void *arg, const struct pl_backup_event *event)
{
    struct taking *t = arg;
    const struct pl_roster *roster = t->d.roster;
    const size_t i = (size_t)(pl_roster_vault(roster, event->vault_id) - roster->m.vaults.v);
    if (!event->error)
        return;
    snprintf(t->unrehearsed, sizeof(t->unrehearsed), "the vault at %.80s: %.120s [%s]",
             t->d.vault[i].place.endpoint,
             *event->detail ? event->detail : pl_error_text(event->error),
             pl_error_name(event->error));
    if (pl_err_class(event->error) == PL_C_CORRUPT)
        pl_backup_draft_fail(&t->d, i, event->error);
}

/* Removes the files that are not whole, and an index that counts on them. */
static pl_err remove_faulty(struct taking *t)
{
    struct pl_backup_draft *d = &t->d;
    char path[PL_HSM_PATH_SIZE];
    for (size_t i = 0; i < d->roster->m.vaults.n; i++) {
        struct pl_backup_event *event = &d->file[i].event;
        event->path = t->path;
        event->vault_id = d->vault[i].place.vault_id;
        event->team = d->roster->team;
        event->unchecked = !is_indexed(d);
        PL_TRY(pl_backup_vault_path(path, d->path, event->vault_id));
        PL_TRY(event->error ? pl_backup_remove(path) : PL_OK);
    }
    PL_TRY(pl_hsm_join(path, d->path, PL_INDEX_FILE));
    return is_indexed(d) ? PL_OK : pl_backup_remove(path);
}

static pl_err check(struct taking *t)
{
    struct pl_backup_set set PL_CLEANUP(pl_backup_close) = {0};
    struct pl_backup_draft *d = &t->d;
    PL_TRY(pl_backup_open(&set, d->path));
    for (size_t i = 0; i < d->roster->m.vaults.n; i++) {
        struct pl_backup_event *event = &d->file[i].event;
        if (event->error)
            continue;
        if (pl_backup_check(event, &set, d->vault[i].place.vault_id) != PL_OK)
            pl_backup_draft_fail(d, i, event->error);
    }
    PL_TRY(is_indexed(d) ? pl_index_write(&d->index, &set, d->hsm) : PL_OK);
    if (t->order.rehearse)
        PL_TRY(pl_backup_rehearse_set(&(struct pl_rehearsed){0}, d->vaults, d->hsm, &set,
                                      &(struct pl_backup_order){.report = on_rehearsed, .arg = t}));
    PL_TRY(remove_faulty(t));
    PL_TRY(is_indexed(d) ? pl_index_write_secrets(&d->index, &set, d->hsm) : PL_OK);
    return is_indexed(d) ? pl_index_write_ledger(&d->index, &set, d->hsm) : PL_OK;
}

/* ---- Receipts -------------------------------------------------------------------------------- */

/* The backup is valid whatever happens here. */
static void send_receipts(struct pl_backup_draft *d, enum pl_api_replaced_fault replaced)
{
    const size_t n = d->roster->m.vaults.n;
    struct pl_round_request each[PL_VAULTS_MAX] = {0};
    struct pl_wr body[PL_VAULTS_MAX] = {0};
    struct pl_round r PL_CLEANUP(pl_round_free) = {.replica = d->vault,
                                                   .vaults = d->vaults,
                                                   .method = "POST",
                                                   .path = "/v1/backup/receipt",
                                                   .each = each,
                                                   .deadline_ms = PL_BACKUP_REQUEST_MS,
                                                   .as = PL_AS_OWNER,
                                                   .repeatable = true};
    pl_err e = PL_OK;
    for (size_t i = 0; e == PL_OK && i < n; i++) {
        const struct pl_api_backup_receipt m = {.header = pl_wr_span(&d->file[i].header),
                                                .parts = pl_wr_span(&d->file[i].parts),
                                                .has_replaced = replaced != 0,
                                                .replaced = replaced};
        body[i] = pl_wr_heap(PL_LIMIT_BODY_BYTES);
        e = pl_api_write_backup_receipt(&body[i], &m);
        each[i].body = pl_wr_span(&body[i]);
    }
    if (e == PL_OK)
        e = pl_round_run(&r, d->hsm);
    for (size_t i = 0; i < n; i++) {
        const pl_err outcome = e == PL_OK ? r.answer[i]->error : e;
        if (outcome != PL_OK)
            d->file[i].event.receipt_error = outcome;
        pl_wr_free(&body[i]);
    }
}

/* ---- The whole ------------------------------------------------------------------------------- */

static pl_err begin(struct taking *t)
{
    const struct pl_anchor *anchor = t->d.hsm->anchor;
    if (!anchor || !anchor->team || !t->d.hsm->folder)
        return pl_hsm_explain(PL_FAIL(TEAM_FOLDER),
                              "only a team's vaults have such backups; a sole owner has `pleiad "
                              "vault backup`");
    t->list = anchor->list;
    t->d.roster = pl_anchor_roster(anchor);
    PL_REQUIRE(t->d.roster->m.custodians.n > 0, BACKUP_CUSTODIANS);
    if (t->d.roster->m.vaults.n == 0)
        return pl_hsm_explain(PL_FAIL(TEAM_FOLDER), "the team's roster lists no vault");
    t->d.vault = pl_backup_vaults(t->d.hsm, t->d.roster);
    PL_REQUIRE(t->d.vault, NO_MEMORY);
    PL_TRY(pl_crypto_new(&t->d.crypto));
    return lock_folder(t);
}

static pl_err explain_faults(const struct taking *t)
{
    const struct pl_backup_draft *d = &t->d;
    const size_t n = d->roster->m.vaults.n;
    pl_hsm_enter();
    if (*t->unrehearsed)
        return pl_hsm_explain(PL_FAIL(BACKUP_REHEARSAL), "%s", t->unrehearsed);
    if (!d->vaults)
        return pl_hsm_explain(d->file[0].event.error, "no backup was made");
    if (d->vaults != pl_first_vaults(n))
        return pl_hsm_explain(
            PL_FAIL(BACKUP_PARTIAL),
            "%s has only %d of %zu vaults; take another backup once the others serve", t->path,
            __builtin_popcountll(d->vaults), n);
    if (d->index.lacking)
        return pl_hsm_explain(PL_FAIL(BACKUP_INCOMPLETE), "%s lacks %s%s, which kept changing",
                              t->path, d->index.example,
                              d->index.lacking > 1 ? " and other items" : "");
    return PL_OK;
}

/* Whether the folder ends with a backup that is faulty, or whose upload has not succeeded. */
static bool has_failed_attempt(const char *folder)
{
    struct pl_backup_folder f PL_CLEANUP(pl_backup_folder_free) = {0};
    struct pl_backup_set newest PL_CLEANUP(pl_backup_close) = {0};
    return pl_backup_folder_read(&f, folder) == PL_OK && f.list.n > 0 &&
           pl_backup_open_graded(&newest, &f, 0) < PL_GRADE_SUFFICIENT;
}

/* A fault here must not prevent the backup of the keys, so only the order and the receipts report
 * it. Returns whether the backup has all replaced values that await their upload. */
static bool keep_replaced(struct taking *t)
{
    const struct pl_backup_order *order = &t->order;
    struct pl_failure fault;
    pl_hsm_enter();
    pl_failure_keep(&fault, pl_vanished_collect(&t->d, order->folder, t->manifest.date));
    const pl_err e = order->stored ? pl_replaced_enclose(order->folder, t->d.path) : PL_OK;
    if (e != PL_OK)
        pl_failure_keep(&fault, e);
    if (fault.error != PL_OK)
        t->replaced = pl_err_code(fault.error) == PL_E_DISK_FULL ? PL_API_REPLACED_FULL
                                                                 : PL_API_REPLACED_FAILED;
    if (order->replaced)
        order->replaced(order->arg, fault.error == PL_OK ? NULL : fault.error, fault.detail);
    pl_hsm_enter();
    return e == PL_OK;
}

static pl_err hand_to_order(const struct taking *t, bool is_retry, bool has_replaced)
{
    const struct pl_backup_order *order = &t->order;
    /* Failed or killed uploads must not pile up. A fault here is reported by the next call. */
    if (is_retry)
        (void)!pl_backup_prune(order, t->d.hsm, t->d.roster, t->path);
    pl_hsm_enter();
    PL_TRY(order->stored(order->arg, t->path));
    if (has_replaced)
        pl_replaced_mark_sent(order->folder);
    return pl_backup_confirm(order->folder, t->path, true);
}

static pl_err store(struct taking *t)
{
    const struct pl_backup_order *order = &t->order;
    const bool faultless = explain_faults(t) == PL_OK;
    const bool suffices = is_indexed(&t->d) && !t->d.index.lacking && !*t->unrehearsed;
    const bool is_retry = order->stored && has_failed_attempt(order->folder);
    const bool has_replaced = is_indexed(&t->d) && keep_replaced(t);
    PL_TRY(pl_backup_contents_write(&t->d, order));
    PL_TRY(pl_backup_name(t->path, order->folder, t->manifest.date));
    PL_TRY(pl_backup_publish(order->folder, t->path, !order->stored && !*t->unrehearsed));
    t->published = true;
    if (order->stored && (faultless || suffices))
        PL_TRY(hand_to_order(t, is_retry, has_replaced));
    if (faultless)
        send_receipts(&t->d, t->replaced);
    return pl_backup_prune(order, t->d.hsm, t->d.roster, t->path);
}

/* The vaults give a suspended member the same answer as a stranger. */
static pl_err explain_denial(struct pl_hsm *hsm)
{
    char text[PL_HOLD_TEXT_SIZE];
    const struct pl_roster_member *self = pl_anchor_member(hsm->anchor, hsm->app);
    if (self && pl_hsm_suspension(text, hsm, self->name))
        return pl_hsm_explain(PL_FAIL(SUSPENDED), "%s, so this member takes no backup", text);
    return PL_FAIL(TEAM_MEMBER);
}

static pl_err conclude(struct taking *t)
{
    const struct pl_backup_draft *d = &t->d;
    char detail[PL_DETAIL_SIZE];
    if (!d->vaults && pl_err_code(d->file[0].event.error) == PL_E_DENIED)
        return explain_denial(d->hsm);
    const pl_err e = d->vaults ? store(t) : PL_OK;
    snprintf(detail, sizeof(detail), "%s", pl_hsm_detail());
    for (size_t i = 0; i < d->roster->m.vaults.n; i++)
        if (t->published || d->file[i].event.error)
            pl_backup_report(&t->order, &d->file[i].event);
    return e == PL_OK ? explain_faults(t) : pl_hsm_explain(e, "%s", detail);
}

static pl_err write_and_store(struct taking *t)
{
    PL_TRY(write_manifest(t->d.manifest, t));
    PL_TRY(pl_backup_fetch(&t->d));
    PL_TRY(check(t));
    pl_hsm_enter();
    return conclude(t);
}

/* The failure is still reported, because the disk is too small for what the order keeps. */
static pl_err make_room(struct taking *t, pl_err full)
{
    char detail[PL_DETAIL_SIZE];
    (void)snprintf(detail, sizeof(detail), "%s", pl_hsm_detail());
    if (pl_backup_remove(t->d.path) == PL_OK)
        (void)!pl_backup_make_room(&t->order, t->d.hsm, t->d.roster);
    pl_hsm_enter();
    return pl_hsm_explain(full, "%s", detail);
}

pl_err pl_backup_take(struct pl_hsm *hsm, const struct pl_backup_order *order)
{
    struct taking *t PL_CLEANUP(taking_free) = calloc(1, sizeof(*t));
    PL_REQUIRE(t, NO_MEMORY);
    t->d.hsm = hsm;
    t->lock = -1;
    PL_TRY(pl_backup_order_read(&t->order, order));
    PL_REQUIRE(!pl_engine_is_current(hsm->engine), CALL_BLOCKING);
    pl_err e = begin(t);
    if (e == PL_OK)
        e = write_and_store(t);
    const bool is_locked = *t->d.path != '\0';
    return pl_err_code(e) == PL_E_DISK_FULL && t->order.makes_room && is_locked ? make_room(t, e)
                                                                                : e;
}

/* The files of replaced.h. Each has
 *
 *     "pleiad-replaced-2\n", 32 the team's id, 32 salt
 *
 * and then, under AES-256-GCM with a key from the instance id and the salt:
 *
 *     for each record: u64 serial and u64 round of its ballot, and a record as in secrets.c
 *
 * It ends with the SHA-256 of all that, so that anybody can check it for damage. A file that begins
 * with "pleiad-replaced-1\n" has no digest.
 *
 * A record is a part of a large value, or a path's entry with only one of its values. The serial is
 * all ones if a backup had the value. Each value is also still encrypted under its data key. */
#include "client/backup/replaced.h"
#include "private/replaced.h"

#include <errno.h>
#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#define MAGIC "pleiad-replaced-2\n"
#define OLDER_MAGIC "pleiad-replaced-1\n"
#define UNSENT ".unsent"
#define DAMAGED ".damaged"
#define NAME   "[0-9][0-9][0-9][0-9][01][0-9][0-3][0-9]T[0-2][0-9][0-5][0-9][0-6][0-9]Z"
enum {
    NAME_LENGTH = sizeof("20260101T000000Z") - 1,
    SALT_BYTES = 32,
    HEAD_BYTES = sizeof(MAGIC) - 1 + 32 + SALT_BYTES,
    DAY_S = 24 * 3600,
};

static const uint8_t zero_iv[PL_GCM_IV_BYTES];

struct key {
    uint8_t bytes[PL_AES_KEY_BYTES];
};

static void wipe_key(struct key *key) { pl_wipe(key, sizeof(*key)); }

static pl_err derive(struct key *out, const struct pl_register *reg, const uint8_t *head)
{
    return pl_register_derive(out, sizeof(*out), reg, "pleiad replaced values 1",
                              head + HEAD_BYTES - SALT_BYTES);
}

pl_err pl_replaced_digest(uint8_t out[static 32], struct pl_crypto *c,
                          const struct pl_value *record, const struct pl_kv_slot *slot)
{
    uint8_t bytes[2 * PL_HSM_NAME_MAX + PL_POLICY_NAME_SIZE + 64];
    struct pl_wr head = pl_wr_fixed(bytes, sizeof(bytes));
    pl_wr_vec(&head, pl_span_str(record->name));
    pl_wr_vec(&head, pl_span_str(record->policy));
    if (slot) {
        pl_wr_bytes(&head, PL_ARR(slot->sealed.id));
        pl_wr_u8(&head, slot->sealed.parts);
        pl_wr_vec(&head, slot->key);
        pl_wr_bytes(&head, slot->lock);
    }
    PL_TRY(pl_wr_end(&head));
    const struct pl_span parts[] = {pl_wr_span(&head), slot ? slot->box : record->payload};
    return pl_sha256(c, out, parts, 2);
}

/* ---- Listing --------------------------------------------------------------------------------- */

static int is_file(const struct dirent *entry)
{
    return fnmatch(NAME, entry->d_name, 0) == 0 || fnmatch(NAME UNSENT, entry->d_name, 0) == 0;
}

static int takes_room(const struct dirent *entry)
{
    return is_file(entry) || fnmatch(NAME DAMAGED, entry->d_name, 0) == 0;
}

/* Lists the files from the oldest on. *out borrows `path`, which becomes that of `replaced`. */
static pl_err list_files(struct pl_backup_list *out, char path[static PL_HSM_PATH_SIZE],
                         const char *folder, int (*filter)(const struct dirent *))
{
    PL_TRY(pl_hsm_join(path, folder, PL_REPLACED_FOLDER));
    out->folder = path;
    const int n = scandir(path, &out->entry, filter, alphasort);
    if (n < 0 && errno != ENOENT)
        return pl_hsm_explain(pl_file_err(errno), "%s", path);
    out->n = n > 0 ? (size_t)n : 0;
    return PL_OK;
}

static bool is_unsent(const struct dirent *entry) { return entry->d_name[NAME_LENGTH] != '\0'; }

static int64_t date_of(const char *name)
{
    struct tm tm = {0};
    return strptime(name, PL_BACKUP_NAME_FORMAT, &tm) ? timegm(&tm) : INT64_MAX;
}

static bool has_expired(const char *name, int64_t now_s)
{
    return date_of(name) < now_s - (int64_t)PL_REPLACED_DAYS * DAY_S;
}

bool pl_replaced_may_have_expired(const char *name)
{
    return has_expired(name, pl_clock_about(1).latest_s);
}

pl_err pl_replaced_expire(size_t *out_room, const char *folder, int64_t now_s)
{
    struct pl_backup_list files PL_CLEANUP(pl_backup_list_free) = {0};
    char own[PL_HSM_PATH_SIZE], path[PL_HSM_PATH_SIZE];
    uint64_t used = HEAD_BYTES + PL_GCM_TAG_BYTES + PL_SHA256_BYTES;
    struct stat st;
    PL_TRY(list_files(&files, own, folder, takes_room));
    for (size_t i = 0; i < files.n; i++) {
        PL_TRY(pl_backup_list_path(path, &files, i));
        if (has_expired(files.entry[i]->d_name, now_s))
            PL_TRY(pl_backup_remove(path));
        else if (stat(path, &st) == 0)
            used += (uint64_t)st.st_size;
    }
    *out_room = used < PL_REPLACED_BYTES ? PL_REPLACED_BYTES - used : 0;
    return PL_OK;
}

void pl_replaced_each_name(const char *folder, void (*visit)(void *arg, const char *name),
                           void *arg)
{
    struct pl_backup_list files PL_CLEANUP(pl_backup_list_free) = {};
    char own[PL_HSM_PATH_SIZE], name[NAME_LENGTH + 1];
    if (list_files(&files, own, folder, is_file) != PL_OK)
        return;
    for (size_t i = 0; i < files.n; i++) {
        (void)snprintf(name, sizeof(name), "%.*s", NAME_LENGTH, files.entry[i]->d_name);
        visit(arg, name);
    }
}

bool pl_replaced_has(const char *folder, const char *name)
{
    char own[PL_HSM_PATH_SIZE], path[PL_HSM_PATH_SIZE];
    return pl_hsm_join(own, folder, PL_REPLACED_FOLDER "/") == PL_OK &&
           pl_hsm_join(path, own, name) == PL_OK &&
           (pl_file_there(path) || pl_hsm_has_file(path, UNSENT) || pl_hsm_has_file(path, DAMAGED));
}

/* ---- Writing --------------------------------------------------------------------------------- */

void pl_replaced_add(struct pl_wr *body, const struct pl_value *record)
{
    pl_wr_be64(body, record->ballot.serial);
    pl_wr_be64(body, record->ballot.round);
    pl_secrets_add(body, record);
}

/* Gives the path of a file in the subfolder `replaced`, and creates that subfolder. */
static pl_err prepare_path(char out[static PL_HSM_PATH_SIZE], const char *folder, const char *name,
                           const char *suffix)
{
    char own[PL_HSM_PATH_SIZE], file[NAME_LENGTH + sizeof("/" DAMAGED)];
    PL_TRY(pl_hsm_join(own, folder, PL_REPLACED_FOLDER));
    if (mkdir(own, 0777) != 0 && errno != EEXIST)
        return pl_hsm_explain(pl_file_err(errno), "%s", own);
    (void)snprintf(file, sizeof(file), "/%.*s%s", NAME_LENGTH, name, suffix);
    return pl_hsm_join(out, own, file);
}

/* A partial file would stop every search, and would take room on a disk that is full. */
static pl_err write_file(const char *path, const char *folder, struct pl_span bytes)
{
    char unfinished[PL_HSM_PATH_SIZE];
    PL_TRY(pl_hsm_join(unfinished, folder, PL_REPLACED_FOLDER PL_UNFINISHED));
    const pl_err e = pl_backup_replace(path, unfinished, bytes);
    if (e != PL_OK)
        (void)remove(unfinished);
    return e;
}

/* The clock may have been set back, or an attempt in the same second may have failed. */
static pl_err prepare_unused_path(char out[static PL_HSM_PATH_SIZE], const char *folder,
                                  int64_t date_s)
{
    char name[NAME_LENGTH + 1];
    struct tm tm;
    for (time_t s = date_s;; s++) {
        PL_REQUIRE(gmtime_r(&s, &tm) && strftime(name, sizeof(name), PL_BACKUP_NAME_FORMAT, &tm),
                   CLOCK);
        PL_TRY(prepare_path(out, folder, name, ""));
        if (!pl_file_there(out) && !pl_hsm_has_file(out, UNSENT))
            return prepare_path(out, folder, name, UNSENT);
    }
}

pl_err pl_replaced_store(const char *folder, int64_t date_s, const struct pl_register *reg,
                         struct pl_span body)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_REPLACED_BYTES);
    struct key key PL_CLEANUP(wipe_key) = {0};
    char path[PL_HSM_PATH_SIZE];
    pl_wr_str(&file, MAGIC);
    pl_wr_bytes(&file, PL_ARR(reg->team));
    uint8_t *salt = pl_wr_take(&file, SALT_BYTES + body.n + PL_GCM_TAG_BYTES);
    PL_REQUIRE(salt, NO_MEMORY);
    PL_TRY(pl_entropy(salt, SALT_BYTES));
    PL_TRY(derive(&key, reg, file.p));
    PL_TRY(pl_gcm_seal(reg->crypto, file.p + HEAD_BYTES, key.bytes, zero_iv, PL_LIT(""), body));
    PL_TRY(pl_backup_append_digest(&file, reg->crypto));
    PL_TRY(prepare_unused_path(path, folder, date_s));
    return write_file(path, folder, pl_wr_span(&file));
}

/* ---- Uploading ------------------------------------------------------------------------------- */

pl_err pl_replaced_enclose(const char *folder, const char *backup)
{
    struct pl_backup_list files PL_CLEANUP(pl_backup_list_free) = {0};
    char own[PL_HSM_PATH_SIZE], path[PL_HSM_PATH_SIZE];
    PL_TRY(list_files(&files, own, folder, is_file));
    for (size_t i = 0; i < files.n; i++) {
        struct pl_wr file PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_REPLACED_BYTES);
        if (!is_unsent(files.entry[i]))
            continue;
        PL_TRY(pl_backup_list_path(path, &files, i));
        PL_TRY(pl_hsm_explain(pl_file_read(&file, path, PL_REPLACED_BYTES), "%s", path));
        PL_TRY(prepare_path(path, backup, files.entry[i]->d_name, ""));
        PL_TRY(write_file(path, backup, pl_wr_span(&file)));
    }
    return PL_OK;
}

void pl_replaced_mark_sent(const char *folder)
{
    struct pl_backup_list files PL_CLEANUP(pl_backup_list_free) = {0};
    char own[PL_HSM_PATH_SIZE], from[PL_HSM_PATH_SIZE], to[PL_HSM_PATH_SIZE];
    if (list_files(&files, own, folder, is_file) != PL_OK)
        return;
    for (size_t i = 0; i < files.n; i++)
        if (is_unsent(files.entry[i]) && pl_backup_list_path(from, &files, i) == PL_OK &&
            prepare_path(to, folder, files.entry[i]->d_name, "") == PL_OK)
            (void)rename(from, to);
}

/* ---- Reading --------------------------------------------------------------------------------- */

/* Reads a file, and leaves out its digest. */
static pl_err read_file(struct pl_wr *out, const char *path, struct pl_crypto *c)
{
    *out = pl_wr_heap(PL_REPLACED_BYTES);
    PL_TRY(pl_file_read(out, path, PL_REPLACED_BYTES));
    PL_REQUIRE(out->n > HEAD_BYTES + PL_GCM_TAG_BYTES, BACKUP_DAMAGED);
    if (memcmp(out->p, OLDER_MAGIC, strlen(OLDER_MAGIC)) == 0)
        return PL_OK;
    PL_REQUIRE(memcmp(out->p, MAGIC, strlen(MAGIC)) == 0 &&
                   out->n > HEAD_BYTES + PL_GCM_TAG_BYTES + PL_SHA256_BYTES,
               BACKUP_DAMAGED);
    return pl_backup_remove_digest(out, c);
}

static pl_err read_body(struct pl_wr *out, const char *path, const struct pl_register *reg)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = {};
    struct key key PL_CLEANUP(wipe_key) = {0};
    PL_TRY(read_file(&file, path, reg->crypto));
    PL_REQUIRE(memcmp(file.p + strlen(MAGIC), reg->team, sizeof(reg->team)) == 0, ROSTER_TEAM);
    const struct pl_span sealed = pl_span(file.p + HEAD_BYTES, file.n - HEAD_BYTES);
    uint8_t *plain = pl_wr_take(out, sealed.n - PL_GCM_TAG_BYTES);
    PL_REQUIRE(plain, NO_MEMORY);
    PL_TRY(derive(&key, reg, file.p));
    PL_REQUIRE(pl_gcm_open(reg->crypto, plain, key.bytes, zero_iv, PL_LIT(""), sealed) == PL_OK,
               BACKUP_DAMAGED);
    return PL_OK;
}

static pl_err visit_file(const char *path, const struct pl_register *reg, pl_replaced_visit *visit,
                         void *arg)
{
    struct pl_wr body PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_REPLACED_BYTES);
    PL_TRY(read_body(&body, path, reg));
    for (struct pl_rd r = pl_rd(pl_wr_span(&body)); pl_rd_left(&r);) {
        struct pl_value record;
        const uint64_t serial = pl_rd_be64(&r), round = pl_rd_be64(&r);
        PL_TRY(pl_secrets_next(&record, &r));
        record.ballot = (struct pl_ballot){serial, round};
        if (visit)
            PL_TRY(visit(arg, path, &record));
    }
    return PL_OK;
}

/* No later backup looks into the subfolder of an earlier one. */
static pl_err explain(pl_err e, const char *path, const char *folder)
{
    const bool is_damaged = pl_err_code(e) == PL_E_BACKUP_DAMAGED;
    if (is_damaged && !pl_hsm_has_file(folder, PL_MANIFEST_FILE))
        return pl_hsm_explain(e,
                              "%s; take a backup into %s, which fetches its values again, or "
                              "else move that file away",
                              path, folder);
    if (is_damaged || pl_err_code(e) == PL_E_ROSTER_TEAM)
        return pl_hsm_explain(e, "%s; move that file away to search the others", path);
    return pl_hsm_explain(e, "%s", path);
}

pl_err pl_replaced_each(const char *folder, const struct pl_register *reg, pl_replaced_visit *visit,
                        void *arg)
{
    struct pl_backup_list files PL_CLEANUP(pl_backup_list_free) = {0};
    char own[PL_HSM_PATH_SIZE], path[PL_HSM_PATH_SIZE];
    PL_TRY(list_files(&files, own, folder, is_file));
    for (size_t i = 0; i < files.n; i++) {
        PL_TRY(pl_backup_list_path(path, &files, i));
        PL_TRY(explain(visit_file(path, reg, visit, arg), path, folder));
    }
    return PL_OK;
}

/* ---- Damage ---------------------------------------------------------------------------------- */

pl_err pl_replaced_check(const char *folder)
{
    struct pl_backup_list files PL_CLEANUP(pl_backup_list_free) = {};
    struct pl_crypto *c PL_CLEANUP(pl_crypto_cleanup) = NULL;
    char own[PL_HSM_PATH_SIZE], path[PL_HSM_PATH_SIZE];
    PL_TRY(pl_crypto_new(&c));
    PL_TRY(list_files(&files, own, folder, is_file));
    for (size_t i = 0; i < files.n; i++) {
        struct pl_wr file PL_CLEANUP(pl_wr_free) = {};
        PL_TRY(pl_backup_list_path(path, &files, i));
        PL_TRY(explain(read_file(&file, path, c), path, folder));
    }
    return PL_OK;
}

pl_err pl_replaced_verify(struct pl_hsm *hsm, const char *folder)
{
    struct pl_register reg PL_CLEANUP(pl_register_close) = {};
    pl_hsm_enter();
    PL_TRY(pl_register_open(&reg, hsm, 0));
    return pl_replaced_each(folder, &reg, NULL, NULL);
}

static bool is_damaged(const char *path, const struct pl_register *reg)
{
    return pl_err_code(visit_file(path, reg, NULL, NULL)) == PL_E_BACKUP_DAMAGED;
}

pl_err pl_replaced_find_damage(int64_t *out_date_s, const char *folder,
                               const struct pl_register *reg)
{
    struct pl_backup_list files PL_CLEANUP(pl_backup_list_free) = {};
    char own[PL_HSM_PATH_SIZE], path[PL_HSM_PATH_SIZE];
    *out_date_s = INT64_MAX;
    PL_TRY(list_files(&files, own, folder, is_file));
    for (size_t i = 0; i < files.n && *out_date_s == INT64_MAX; i++) {
        PL_TRY(pl_backup_list_path(path, &files, i));
        if (is_damaged(path, reg))
            *out_date_s = date_of(files.entry[i]->d_name);
    }
    return PL_OK;
}

pl_err pl_replaced_each_intact(const char *folder, const struct pl_register *reg,
                               pl_replaced_visit *visit, void *arg)
{
    struct pl_backup_list files PL_CLEANUP(pl_backup_list_free) = {};
    char own[PL_HSM_PATH_SIZE], path[PL_HSM_PATH_SIZE];
    PL_TRY(list_files(&files, own, folder, is_file));
    for (size_t i = 0; i < files.n; i++) {
        PL_TRY(pl_backup_list_path(path, &files, i));
        const pl_err e = visit_file(path, reg, visit, arg);
        if (pl_err_code(e) != PL_E_BACKUP_DAMAGED && pl_err_code(e) != PL_E_ROSTER_TEAM)
            PL_TRY(pl_hsm_explain(e, "%s", path));
    }
    return PL_OK;
}

pl_err pl_replaced_set_damaged_aside(const char *folder, const struct pl_register *reg)
{
    struct pl_backup_list files PL_CLEANUP(pl_backup_list_free) = {};
    char own[PL_HSM_PATH_SIZE], from[PL_HSM_PATH_SIZE], to[PL_HSM_PATH_SIZE];
    PL_TRY(list_files(&files, own, folder, is_file));
    for (size_t i = 0; i < files.n; i++) {
        PL_TRY(pl_backup_list_path(from, &files, i));
        PL_TRY(prepare_path(to, folder, files.entry[i]->d_name, DAMAGED));
        if (is_damaged(from, reg) && rename(from, to) != 0)
            return pl_hsm_explain(pl_file_err(errno), "%s", from);
    }
    return PL_OK;
}

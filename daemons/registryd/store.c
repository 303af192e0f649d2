/* What is listed, in one SQLite file. Times and serials are integers, everything else text or
 * blobs that were checked before they came here; every value is bound, none is put into SQL. */
#include "backend.h"
#include "platform/unix.h"

#include <limits.h>
#include <pthread.h>
#include <sqlite3.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { BUSY_MS = 2000 };

/* A row outlives its entry by the longest life that an older entry of the same vault could have:
 * its serial is what that one would be refused by. Such rows have no carrier, and an index of their
 * own: whoever reads the list does not walk over them. */
static const char schema[] =
    "CREATE TABLE IF NOT EXISTS vault (vault_id BLOB PRIMARY KEY NOT NULL, serial INTEGER NOT NULL,"
    " expires INTEGER NOT NULL, forget INTEGER NOT NULL, tee TEXT NOT NULL,"
    " measurement TEXT NOT NULL, platform BLOB NOT NULL, registry BLOB NOT NULL, carrier BLOB);"
    "CREATE INDEX IF NOT EXISTS vault_listed ON vault (vault_id, expires, platform, tee,"
    " measurement) WHERE carrier IS NOT NULL;"
    "CREATE INDEX IF NOT EXISTS vault_left ON vault (platform, forget) WHERE carrier IS NULL;"
    "CREATE INDEX IF NOT EXISTS vault_forget ON vault (forget) WHERE carrier IS NULL;"
    "CREATE TABLE IF NOT EXISTS label (label TEXT NOT NULL, vault_id BLOB NOT NULL,"
    " PRIMARY KEY (label, vault_id)) WITHOUT ROWID;"
    "CREATE INDEX IF NOT EXISTS label_vault ON label (vault_id);"
    "PRAGMA user_version = 1;";

enum statement {
    Q_BEGIN = 0,
    Q_COMMIT,
    Q_ROLLBACK,
    Q_SERIAL,
    Q_ROOM,
    Q_CROWD,
    Q_PUT,
    Q_UNLABEL,
    Q_LABEL,
    Q_GET,
    Q_LEAVE,
    Q_PAGE,
    Q_LABELLED, /* the same, from the label on: few may have it */
    Q_SWEEP_LABELS,
    Q_SWEEP,
    Q_FORGET,
    Q_COUNT,
    Q_N
};

/* LISTED: what anybody may see at ?1. A statement that cannot use the index it names is an error
 * at the start. */
#define LISTED      "carrier IS NOT NULL AND expires >= ?1"
#define FROM_LISTED " FROM vault INDEXED BY vault_listed WHERE "

static const char *const sql[Q_N] = {
    [Q_BEGIN] = "BEGIN IMMEDIATE",
    [Q_COMMIT] = "COMMIT",
    [Q_ROLLBACK] = "ROLLBACK",
    [Q_SERIAL] = "SELECT serial, carrier FROM vault WHERE vault_id = ?2",
    [Q_ROOM] = "SELECT count(*), count(*) FILTER (WHERE platform = ?3)" FROM_LISTED LISTED
               " AND vault_id <> ?2",
    [Q_CROWD] = "DELETE FROM vault WHERE rowid IN (SELECT rowid FROM vault INDEXED BY vault_left"
                " WHERE carrier IS NULL AND platform = ?3 ORDER BY forget DESC LIMIT -1 OFFSET ?4)",
    [Q_PUT] = "INSERT INTO vault VALUES (?2, ?4, ?5, ?6, ?7, ?8, ?3, ?9, ?10)"
              " ON CONFLICT (vault_id) DO UPDATE SET serial = ?4, expires = ?5, forget = ?6,"
              " tee = ?7, measurement = ?8, platform = ?3, registry = ?9, carrier = ?10",
    [Q_UNLABEL] = "DELETE FROM label WHERE vault_id = ?2",
    [Q_LABEL] = "INSERT OR IGNORE INTO label VALUES (?4, ?2)",
    [Q_GET] = "SELECT carrier, registry, serial FROM vault WHERE vault_id = ?2 AND " LISTED,
    [Q_LEAVE] = "UPDATE vault SET serial = ?4, forget = ?6, carrier = NULL WHERE vault_id = ?2",
    [Q_PAGE] = "SELECT vault_id, carrier" FROM_LISTED LISTED
               " AND vault_id > ?2 AND (?3 IS NULL OR tee = ?3)"
               " AND (?4 IS NULL OR measurement = ?4) ORDER BY vault_id",
    [Q_LABELLED] = "SELECT label.vault_id, carrier FROM label CROSS JOIN vault INDEXED BY"
                   " vault_listed ON vault.vault_id = label.vault_id WHERE " LISTED
                   " AND label = ?5 AND label.vault_id > ?2 AND (?3 IS NULL OR tee = ?3)"
                   " AND (?4 IS NULL OR measurement = ?4) ORDER BY label.vault_id",
    [Q_SWEEP_LABELS] = "DELETE FROM label WHERE vault_id IN (SELECT vault_id" FROM_LISTED
                       "carrier IS NOT NULL AND expires < ?1)",
    [Q_SWEEP] = "UPDATE vault INDEXED BY vault_listed SET carrier = NULL"
                " WHERE carrier IS NOT NULL AND expires < ?1",
    [Q_FORGET] = "DELETE FROM vault INDEXED BY vault_forget WHERE carrier IS NULL AND forget < ?1",
    [Q_COUNT] = "SELECT count(*)" FROM_LISTED LISTED,
};

struct database {
    struct store base;
    sqlite3 *db;
    int folder; /* of a database whose path is too long for SQLite, or -1 */
    uint64_t max;
    sqlite3_stmt *q[Q_N];
};

/* ---- statements ---- */

/* Back to what can be bound and stepped again, whatever came of it. */
static sqlite3_stmt *fresh(struct database *st, enum statement q)
{
    sqlite3_reset(st->q[q]);
    sqlite3_clear_bindings(st->q[q]);
    return st->q[q];
}

static void bind_blob(sqlite3_stmt *s, int at, struct pl_span v)
{
    if (v.p)
        sqlite3_bind_blob(s, at, v.p, (int)v.n, SQLITE_STATIC);
}

static void bind_text(sqlite3_stmt *s, int at, struct pl_span v)
{
    if (v.p)
        sqlite3_bind_text(s, at, (const char *)v.p, (int)v.n, SQLITE_STATIC);
}

static pl_err run(sqlite3_stmt *s)
{
    int r = sqlite3_step(s);
    sqlite3_reset(s);
    PL_REQUIRE(r == SQLITE_DONE, REGISTRY_STORE);
    return PL_OK;
}

/* *out_row, or none. */
static pl_err step(sqlite3_stmt *s, bool *out_row)
{
    int r = sqlite3_step(s);
    *out_row = r == SQLITE_ROW;
    PL_REQUIRE(r == SQLITE_ROW || r == SQLITE_DONE, REGISTRY_STORE);
    return PL_OK;
}

static struct pl_span column(sqlite3_stmt *s, int at)
{
    const void *p = sqlite3_column_blob(s, at);
    return pl_span(p, (size_t)sqlite3_column_bytes(s, at));
}

static pl_err simple(struct database *st, enum statement q, int64_t now_s)
{
    sqlite3_stmt *s = fresh(st, q);
    if (sqlite3_bind_parameter_count(s) > 0)
        sqlite3_bind_int64(s, 1, now_s);
    return run(s);
}

/* ---- open, close ---- */

#define VERBATIM_VFS "pleiad-verbatim"

static int copy_path(sqlite3_vfs *, const char *path, int size, char *out)
{
    sqlite3_snprintf(size, out, "%s", path);
    return SQLITE_OK;
}

/* SQLite's own file system layer would resolve a path through /proc/self/fd into the long one. */
static void register_verbatim_vfs(void)
{
    static sqlite3_vfs vfs;
    vfs = *sqlite3_vfs_find(NULL);
    vfs.zName = VERBATIM_VFS;
    vfs.xFullPathname = copy_path;
    (void)sqlite3_vfs_register(&vfs, false);
}

/* SQLite's limit, usually 512 bytes, applies to the absolute path of the database's journal. */
static bool is_too_deep(const char *path)
{
    char current[PATH_MAX];
    const sqlite3_vfs *vfs = sqlite3_vfs_find(NULL);
    size_t n = strlen(path) + sizeof("-journal");
    if (*path != '/' && getcwd(current, sizeof(current)))
        n += strlen(current) + 1;
    return vfs && n > (size_t)vfs->mxPathname;
}

static pl_err open_file(struct database *st, const char *path)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    const int flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX |
                      SQLITE_OPEN_NOFOLLOW | SQLITE_OPEN_PRIVATECACHE;
    char short_path[PL_UNIX_PATH_MAX + 1];
    const char *vfs = NULL;
    if (strcmp(path, ":memory:") != 0 && is_too_deep(path)) {
        st->folder = pl_unix_open_folder(short_path, path);
        PL_REQUIRE(st->folder >= 0 && pthread_once(&once, register_verbatim_vfs) == 0,
                   REGISTRY_STORE);
        path = short_path;
        vfs = VERBATIM_VFS;
    }
    PL_REQUIRE(sqlite3_open_v2(path, &st->db, flags, vfs) == SQLITE_OK, REGISTRY_STORE);
    return PL_OK;
}

static pl_err prepare(struct database *st, const char *path)
{
    PL_TRY(open_file(st, path));
    sqlite3_busy_timeout(st->db, BUSY_MS);
    sqlite3_limit(st->db, SQLITE_LIMIT_LENGTH, 1024 * 1024);
    sqlite3_db_config(st->db, SQLITE_DBCONFIG_DEFENSIVE, 1, NULL);
    PL_REQUIRE(sqlite3_exec(st->db,
                            "PRAGMA trusted_schema = OFF; PRAGMA journal_mode = WAL;"
                            "PRAGMA synchronous = NORMAL;",
                            NULL, NULL, NULL) == SQLITE_OK,
               REGISTRY_STORE);
    PL_REQUIRE(sqlite3_exec(st->db, schema, NULL, NULL, NULL) == SQLITE_OK, REGISTRY_STORE);
    for (unsigned i = 0; i < Q_N; i++)
        PL_REQUIRE(sqlite3_prepare_v3(st->db, sql[i], -1, SQLITE_PREPARE_PERSISTENT, &st->q[i],
                                      NULL) == SQLITE_OK,
                   REGISTRY_STORE);
    return PL_OK;
}

static void sqlite_close(struct store *base)
{
    struct database *st = (struct database *)base;
    for (unsigned i = 0; i < Q_N; i++)
        sqlite3_finalize(st->q[i]);
    sqlite3_close(st->db);
    if (st->folder >= 0)
        close(st->folder);
    free(st);
}

/* ---- changing ---- */

/* Nothing of it stays when one part of it fails. */
static pl_err end(struct database *st, pl_err e)
{
    if (e == PL_OK)
        e = simple(st, Q_COMMIT, 0);
    if (e != PL_OK && !sqlite3_get_autocommit(st->db) && simple(st, Q_ROLLBACK, 0) != PL_OK)
        return PL_FAIL(REGISTRY_STORE);
    return e;
}

/* *out_same: this very entry is listed. */
static pl_err check_serial(struct database *st, const struct listing *l, bool *out_same,
                           bool *out_new)
{
    bool row;
    sqlite3_stmt *s = fresh(st, Q_SERIAL);
    bind_blob(s, 2, pl_span(l->vault_id, PL_SHA256_BYTES));
    PL_TRY(step(s, &row));
    uint64_t seen = row ? (uint64_t)sqlite3_column_int64(s, 0) : 0;
    struct pl_span carrier = row ? column(s, 1) : pl_span(NULL, 0);
    *out_same = row && seen == l->serial && pl_span_eq(carrier, l->carrier);
    *out_new = !carrier.p;
    sqlite3_reset(s);
    PL_REQUIRE(!row || *out_same || l->serial > seen, ENTRY_STALE);
    return PL_OK;
}

static pl_err check_room(struct database *st, const struct listing *l, int64_t now_s)
{
    bool row;
    sqlite3_stmt *s = fresh(st, Q_ROOM);
    sqlite3_bind_int64(s, 1, now_s);
    bind_blob(s, 2, pl_span(l->vault_id, PL_SHA256_BYTES));
    bind_blob(s, 3, l->platform);
    PL_TRY(step(s, &row));
    uint64_t all = (uint64_t)sqlite3_column_int64(s, 0);
    uint64_t here = (uint64_t)sqlite3_column_int64(s, 1);
    sqlite3_reset(s);
    PL_REQUIRE(row && all < st->max, REGISTRY_FULL);
    PL_REQUIRE(here < REGISTRY_PER_PLATFORM, ENTRY_PLATFORM);
    return PL_OK;
}

/* Of a machine's vaults that are no longer listed, those that left last are remembered: neither can
 * it fill the file, nor is a new vault on it refused because of old ones. */
static pl_err forget_crowd(struct database *st, struct pl_span platform)
{
    sqlite3_stmt *s = fresh(st, Q_CROWD);
    bind_blob(s, 3, platform);
    sqlite3_bind_int64(s, 4, PL_LIMIT_LEFT_PER_PLATFORM);
    return run(s);
}

static pl_err unlabel(struct database *st, const uint8_t *vault_id)
{
    sqlite3_stmt *s = fresh(st, Q_UNLABEL);
    bind_blob(s, 2, pl_span(vault_id, PL_SHA256_BYTES));
    return run(s);
}

static pl_err put_labels(struct database *st, const struct listing *l)
{
    PL_TRY(unlabel(st, l->vault_id));
    for (size_t i = 0; i < l->labels.n; i++) {
        sqlite3_stmt *s = fresh(st, Q_LABEL);
        bind_blob(s, 2, pl_span(l->vault_id, PL_SHA256_BYTES));
        bind_text(s, 4, l->labels.v[i]);
        PL_TRY(run(s));
    }
    return PL_OK;
}

static pl_err put(struct database *st, const struct listing *l, int64_t now_s, bool *out_new)
{
    bool same;
    PL_TRY(check_serial(st, l, &same, out_new));
    if (same)
        return PL_OK;
    PL_TRY(check_room(st, l, now_s));
    PL_TRY(forget_crowd(st, l->platform));
    sqlite3_stmt *s = fresh(st, Q_PUT);
    bind_blob(s, 2, pl_span(l->vault_id, PL_SHA256_BYTES));
    bind_blob(s, 3, l->platform);
    sqlite3_bind_int64(s, 4, (int64_t)l->serial);
    sqlite3_bind_int64(s, 5, l->expires_s);
    sqlite3_bind_int64(s, 6, now_s + PL_VAULT_ENTRY_LIFE_MAX_S);
    bind_text(s, 7, pl_span_str(l->tee));
    bind_text(s, 8, pl_span_str(l->measurement));
    bind_blob(s, 9, pl_span(l->registry_spki, l->registry_spki_n));
    bind_blob(s, 10, l->carrier);
    PL_TRY(run(s));
    return put_labels(st, l);
}

static pl_err sqlite_put(struct store *base, const struct listing *l, int64_t now_s, bool *out_new)
{
    struct database *st = (struct database *)base;
    PL_TRY(simple(st, Q_BEGIN, 0));
    return end(st, put(st, l, now_s, out_new));
}

/* The row of a listed vault: Q_GET, stepped. Reset it. */
static pl_err listed(struct database *st, const uint8_t *vault_id, int64_t now_s,
                     sqlite3_stmt **out)
{
    bool row;
    sqlite3_stmt *s = fresh(st, Q_GET);
    sqlite3_bind_int64(s, 1, now_s);
    bind_blob(s, 2, pl_span(vault_id, PL_SHA256_BYTES));
    *out = s;
    PL_TRY(step(s, &row));
    PL_REQUIRE(row, ENTRY_NONE);
    return PL_OK;
}

static pl_err leave(struct database *st, const uint8_t *vault_id, uint64_t serial, int64_t now_s)
{
    sqlite3_stmt *s;
    pl_err e = listed(st, vault_id, now_s, &s);
    uint64_t seen = e == PL_OK ? (uint64_t)sqlite3_column_int64(s, 2) : 0;
    sqlite3_reset(s);
    PL_TRY(e);
    PL_REQUIRE(serial > seen, ENTRY_STALE);
    PL_TRY(unlabel(st, vault_id));
    s = fresh(st, Q_LEAVE);
    bind_blob(s, 2, pl_span(vault_id, PL_SHA256_BYTES));
    sqlite3_bind_int64(s, 4, (int64_t)serial);
    sqlite3_bind_int64(s, 6, now_s + PL_VAULT_ENTRY_LIFE_MAX_S);
    return run(s);
}

static pl_err sqlite_leave(struct store *base, const uint8_t *vault_id, uint64_t serial,
                           int64_t now_s)
{
    struct database *st = (struct database *)base;
    PL_TRY(simple(st, Q_BEGIN, 0));
    return end(st, leave(st, vault_id, serial, now_s));
}

/* ---- reading ---- */

static pl_err sqlite_get(struct store *base, const uint8_t *vault_id, int64_t now_s,
                         struct pl_wr *carrier)
{
    struct database *st = (struct database *)base;
    sqlite3_stmt *s;
    pl_err e = listed(st, vault_id, now_s, &s);
    if (e == PL_OK)
        pl_wr_bytes(carrier, column(s, 0));
    sqlite3_reset(s);
    PL_TRY(e);
    return pl_wr_end(carrier);
}

static pl_err sqlite_key(struct store *base, const uint8_t *vault_id, int64_t now_s,
                         struct pl_pub *out)
{
    struct database *st = (struct database *)base;
    sqlite3_stmt *s;
    pl_err e = listed(st, vault_id, now_s, &s);
    if (e == PL_OK)
        e = pl_pub_from_spki(out, column(s, 1));
    sqlite3_reset(s);
    return e;
}

static pl_err put_entries(struct page *p, sqlite3_stmt *s)
{
    for (bool row;;) {
        PL_TRY(step(s, &row));
        if (!row)
            return PL_OK;
        struct pl_span id = column(s, 0), carrier = column(s, 1);
        if (!page_is_entry(id, carrier))
            continue;
        p->more = !page_fits(p, 1, carrier.n);
        if (p->more)
            return PL_OK;
        page_add(p, id, carrier);
    }
}

static pl_err sqlite_page(struct store *base, const struct store_query *q, int64_t now_s,
                          struct page *out)
{
    struct database *st = (struct database *)base;
    sqlite3_stmt *s = fresh(st, q->label.p ? Q_LABELLED : Q_PAGE);
    sqlite3_bind_int64(s, 1, now_s);
    bind_blob(s, 2, pl_span(q->after, q->has_after ? sizeof(q->after) : 0));
    bind_text(s, 3, q->tee);
    bind_text(s, 4, q->measurement);
    bind_text(s, 5, q->label);
    pl_err e = put_entries(out, s);
    sqlite3_reset(s);
    return e;
}

static pl_err sweep(struct database *st, int64_t now_s, uint64_t *out_listed)
{
    bool row;
    PL_TRY(simple(st, Q_SWEEP_LABELS, now_s));
    PL_TRY(simple(st, Q_SWEEP, now_s));
    PL_TRY(simple(st, Q_FORGET, now_s));
    sqlite3_stmt *s = fresh(st, Q_COUNT);
    sqlite3_bind_int64(s, 1, now_s);
    PL_TRY(step(s, &row));
    *out_listed = (uint64_t)sqlite3_column_int64(s, 0);
    sqlite3_reset(s);
    return PL_OK;
}

static pl_err sqlite_sweep(struct store *base, int64_t now_s, uint64_t *out_listed)
{
    struct database *st = (struct database *)base;
    PL_TRY(simple(st, Q_BEGIN, 0));
    return end(st, sweep(st, now_s, out_listed));
}

pl_err store_open(struct store **out, const char *path, uint64_t max)
{
    static const struct store_ops ops = {sqlite_close, sqlite_put,  sqlite_get,  sqlite_key,
                                         sqlite_leave, sqlite_page, sqlite_sweep};
    struct database *st = calloc(1, sizeof(*st));
    *out = NULL;
    PL_REQUIRE(st, NO_MEMORY);
    st->base.ops = &ops;
    st->max = max;
    st->folder = -1;
    pl_err e = prepare(st, path);
    if (e != PL_OK) {
        sqlite_close(&st->base);
        return e;
    }
    *out = &st->base;
    return PL_OK;
}

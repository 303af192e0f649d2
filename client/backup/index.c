/* A backup's index. Anybody can read its head, and check the file for damage:
 *
 *     "pleiad-backup-index-1\n", 32 the manifest's digest, u64 a bit for each saved vault,
 *     u8 complete, 32 salt, 32 SHA-256 of the body, 32 SHA-256 of the head so far
 *
 * The body is under AES-256-GCM, with a key from the instance id and the head up to its salt:
 *
 *     for each of 64 vaults: 32 the chained digests of its batches' contents
 *     for each item: vec name, vec record, u8 class, u8 is a path, u32 version, u8 lack
 *
 * Both names end with a NUL. The files of ledger.c and secrets.c have the same head, each with its
 * own first line. */
#include "client/records/register/register.h"
#include "client/backup/backup.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define MAGIC "pleiad-backup-index-1\n"
enum {
    SALT_BYTES = 32,
    BOUND_BYTES = sizeof(MAGIC) - 1 + PL_SHA256_BYTES + 8 + 1 + SALT_BYTES,
    CHECKED_BYTES = BOUND_BYTES + PL_SHA256_BYTES,
    HEAD_BYTES = CHECKED_BYTES + PL_SHA256_BYTES,
    CONTENTS_BYTES = PL_VAULTS_MAX * PL_SHA256_BYTES,
    NAME_BYTES = 64 * 1024,
    INDEX_BYTES = 1 << 30,
};
static_assert(PL_VAULTS_MAX == 64, "the format has that many digests");

static const struct {
    const char magic[sizeof(MAGIC)], *name;
} files[] = {[PL_SEALED_INDEX] = {MAGIC, PL_INDEX_FILE},
             [PL_SEALED_LEDGER] = {"pleiad-backup-items-1\n", PL_LEDGER_FILE},
             [PL_SEALED_SECRETS] = {"pleiad-backup-paths-1\n", PL_SECRETS_FILE}};

static const uint8_t zero_iv[PL_GCM_IV_BYTES];

struct key {
    uint8_t bytes[PL_AES_KEY_BYTES];
};

static void wipe_key(struct key *key) { pl_wipe(key, sizeof(*key)); }

static pl_err derive(struct key *out, const struct pl_backup_set *set, const struct pl_hsm *hsm,
                     const uint8_t head[static BOUND_BYTES])
{
    const struct pl_anchor *anchor = hsm->anchor;
    return pl_hkdf(set->crypto, out->bytes, sizeof(out->bytes), PL_ARR(anchor->id),
                   PL_ARR(set->m.team), pl_span(head, BOUND_BYTES));
}

pl_err pl_backup_chain_contents(uint8_t chain[static 32], struct pl_crypto *c,
                                const uint8_t batch[static 32])
{
    uint8_t digest[PL_SHA256_BYTES];
    PL_TRY(pl_sha256_one(c, digest, PL_LIT("{\"copies\":[],\"records\":[]}")));
    if (memcmp(digest, batch, sizeof(digest)) == 0)
        return PL_OK;
    PL_TRY(pl_sha256(c, digest, (struct pl_span[]){pl_span(chain, 32), pl_span(batch, 32)}, 2));
    memcpy(chain, digest, sizeof(digest));
    return PL_OK;
}

/* ---- Writing --------------------------------------------------------------------------------- */

void pl_index_clear(struct pl_index_draft *index)
{
    pl_wr_free(&index->plain);
    index->plain = pl_wr_heap(INDEX_BYTES);
    pl_wr_zeros(&index->plain, CONTENTS_BYTES);
    pl_wr_free(&index->ledger);
    index->ledger = pl_wr_heap(INDEX_BYTES);
    pl_wr_free(&index->secrets);
    index->secrets = pl_wr_heap(INDEX_BYTES - HEAD_BYTES - PL_GCM_TAG_BYTES);
    index->lacking = index->changing = 0;
}

void pl_index_add(struct pl_index_draft *index, const struct pl_backup_item *item)
{
    struct pl_wr *w = &index->plain;
    pl_wr_vec(w, pl_span(item->name, strlen(item->name) + 1));
    pl_wr_vec(w, pl_span(item->record, strlen(item->record) + 1));
    pl_wr_u8(w, (uint8_t)item->item_class);
    pl_wr_u8(w, item->is_path);
    pl_wr_be32(w, item->version);
    pl_wr_u8(w, (uint8_t)item->lack);
    index->changing += item->lack == PL_LACK_CHANGING;
    if (item->lack >= PL_LACK_VAULTS && index->lacking++ == 0)
        snprintf(index->example, sizeof(index->example), "%s", item->name);
}

static pl_err write_sealed(enum pl_sealed_file kind, struct pl_span plain,
                           const struct pl_index_draft *index, const struct pl_backup_set *set,
                           const struct pl_hsm *hsm)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = pl_wr_heap(INDEX_BYTES);
    struct key key PL_CLEANUP(wipe_key) = {0};
    const size_t n = plain.n + PL_GCM_TAG_BYTES;
    char path[PL_HSM_PATH_SIZE];
    pl_wr_str(&file, files[kind].magic);
    pl_wr_bytes(&file, PL_ARR(set->sha256));
    pl_wr_be64(&file, index->vaults);
    pl_wr_u8(&file, index->lacking == 0);
    uint8_t *salt = pl_wr_take(&file, HEAD_BYTES - file.n + n);
    PL_REQUIRE(salt, NO_MEMORY);
    PL_TRY(pl_entropy(salt, SALT_BYTES));
    PL_TRY(derive(&key, set, hsm, file.p));
    PL_TRY(pl_gcm_seal(set->crypto, file.p + HEAD_BYTES, key.bytes, zero_iv, PL_LIT(""), plain));
    PL_TRY(pl_sha256_one(set->crypto, file.p + BOUND_BYTES, pl_span(file.p + HEAD_BYTES, n)));
    PL_TRY(pl_sha256_one(set->crypto, file.p + CHECKED_BYTES, pl_span(file.p, CHECKED_BYTES)));
    PL_TRY(pl_hsm_join(path, set->path, files[kind].name));
    return pl_backup_append(path, pl_wr_span(&file), false);
}

pl_err pl_index_write(struct pl_index_draft *index, const struct pl_backup_set *set,
                      const struct pl_hsm *hsm)
{
    PL_TRY(pl_wr_end(&index->plain));
    memcpy(index->plain.p, index->contents, CONTENTS_BYTES);
    return write_sealed(PL_SEALED_INDEX, pl_wr_span(&index->plain), index, set, hsm);
}

pl_err pl_index_write_ledger(struct pl_index_draft *index, const struct pl_backup_set *set,
                             const struct pl_hsm *hsm)
{
    pl_ledger_end(&index->ledger);
    PL_TRY(pl_wr_end(&index->ledger));
    return write_sealed(PL_SEALED_LEDGER, pl_wr_span(&index->ledger), index, set, hsm);
}

pl_err pl_index_write_secrets(struct pl_index_draft *index, const struct pl_backup_set *set,
                              const struct pl_hsm *hsm)
{
    /* The vaults' files have the same records, so a backup whose secrets do not fit is whole. */
    if (pl_wr_end(&index->secrets) != PL_OK || !index->secrets.n)
        return PL_OK;
    return write_sealed(PL_SEALED_SECRETS, pl_wr_span(&index->secrets), index, set, hsm);
}

/* ---- Reading --------------------------------------------------------------------------------- */

static pl_err explain(pl_err e, const struct pl_backup_set *set)
{
    return pl_hsm_explain(e, "%s%s", set->path, PL_INDEX_FILE);
}

static pl_err check_digest(struct pl_crypto *c, const uint8_t *expected, struct pl_span bytes)
{
    uint8_t digest[PL_SHA256_BYTES];
    PL_TRY(pl_sha256_one(c, digest, bytes));
    PL_REQUIRE(memcmp(digest, expected, sizeof(digest)) == 0, BACKUP_DAMAGED);
    return PL_OK;
}

static pl_err parse_head(struct pl_index_head *out, enum pl_sealed_file kind,
                         const struct pl_backup_set *set, struct pl_span file)
{
    struct pl_rd r = pl_rd(file);
    PL_REQUIRE(file.n >= HEAD_BYTES &&
                   pl_span_is(pl_rd_bytes(&r, sizeof(MAGIC) - 1), files[kind].magic),
               BACKUP_DAMAGED);
    PL_TRY(check_digest(set->crypto, file.p + CHECKED_BYTES, pl_span(file.p, CHECKED_BYTES)));
    PL_REQUIRE(pl_span_eq(pl_rd_bytes(&r, PL_SHA256_BYTES), PL_ARR(set->sha256)), BACKUP_MIXED);
    out->vaults = pl_rd_be64(&r);
    out->incomplete = pl_rd_u8(&r) != 1;
    PL_REQUIRE(out->vaults, BACKUP_DAMAGED);
    return PL_OK;
}

pl_err pl_index_parse_head(struct pl_index_head *out, const struct pl_backup_set *set,
                           struct pl_span file)
{
    return parse_head(out, PL_SEALED_INDEX, set, file);
}

pl_err pl_index_peek(struct pl_index_head *out, const struct pl_backup_set *set)
{
    char path[PL_HSM_PATH_SIZE];
    uint8_t head[HEAD_BYTES];
    *out = (struct pl_index_head){0};
    PL_TRY(pl_hsm_join(path, set->path, PL_INDEX_FILE));
    FILE *file = fopen(path, "re");
    if (!file)
        return errno == ENOENT ? PL_OK : explain(pl_file_err(errno), set);
    const size_t n = fread(head, 1, sizeof(head), file);
    (void)fclose(file);
    return explain(pl_index_parse_head(out, set, pl_span(head, n)), set);
}

static pl_err read_file(struct pl_wr *out, struct pl_index_head *out_head, enum pl_sealed_file kind,
                        const struct pl_backup_set *set)
{
    char path[PL_HSM_PATH_SIZE];
    *out = pl_wr_heap(INDEX_BYTES);
    PL_TRY(pl_hsm_join(path, set->path, files[kind].name));
    PL_TRY(pl_file_read(out, path, INDEX_BYTES));
    PL_TRY(parse_head(out_head, kind, set, pl_wr_span(out)));
    PL_REQUIRE(out->n > HEAD_BYTES + PL_GCM_TAG_BYTES, BACKUP_DAMAGED);
    return check_digest(set->crypto, out->p + BOUND_BYTES,
                        pl_span(out->p + HEAD_BYTES, out->n - HEAD_BYTES));
}

pl_err pl_index_check(struct pl_index_head *out, const struct pl_backup_set *set)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = {0};
    PL_TRY(pl_index_peek(out, set));
    return out->vaults ? explain(read_file(&file, out, PL_SEALED_INDEX, set), set) : PL_OK;
}

pl_err pl_sealed_check(enum pl_sealed_file kind, const struct pl_backup_set *set)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = {0};
    struct pl_index_head head;
    if (!pl_hsm_has_file(set->path, files[kind].name))
        return PL_OK;
    return pl_hsm_explain(read_file(&file, &head, kind, set), "%s%s", set->path, files[kind].name);
}

static const char *read_name(struct pl_rd *r)
{
    const struct pl_span name = pl_rd_vec(r, NAME_BYTES);
    return name.n && name.p[name.n - 1] == '\0' ? (const char *)name.p : NULL;
}

static pl_err read_item(struct pl_backup_item *out, struct pl_rd *r)
{
    out->name = read_name(r);
    out->record = read_name(r);
    const uint8_t item_class = pl_rd_u8(r);
    out->is_path = pl_rd_u8(r) != 0;
    out->version = pl_rd_be32(r);
    const uint8_t lack = pl_rd_u8(r);
    PL_REQUIRE(!r->bad && out->name && out->record && item_class < PL_ITEM_CLASSES &&
                   lack <= PL_LACK_CHANGING,
               BACKUP_DAMAGED);
    out->item_class = (enum pl_item_class)item_class;
    out->lack = (enum pl_backup_lack)lack;
    return PL_OK;
}

pl_err pl_index_parse(struct pl_index *index)
{
    struct pl_rd r = pl_rd(pl_wr_span(&index->plain));
    size_t n = 0;
    pl_rd_copy(&r, (uint8_t *)index->contents, CONTENTS_BYTES);
    PL_REQUIRE(!r.bad, BACKUP_DAMAGED);
    for (struct pl_rd counting = r; pl_rd_left(&counting); n++)
        PL_TRY(read_item(&(struct pl_backup_item){0}, &counting));
    const struct pl_backup_item **item =
        (const struct pl_backup_item **)calloc(n + 1, sizeof(struct pl_backup_item *));
    index->shown.item = index->pointers = item;
    index->item = calloc(n + 1, sizeof(*index->item));
    PL_REQUIRE(item && index->item, NO_MEMORY);
    for (size_t i = 0; i < n; i++) {
        item[i] = &index->item[i];
        PL_TRY(read_item(&index->item[i], &r));
    }
    index->shown.items = n;
    return PL_OK;
}

pl_err pl_sealed_read(struct pl_wr *out, struct pl_index_head *out_head, enum pl_sealed_file kind,
                      const struct pl_backup_set *set, const struct pl_hsm *hsm)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = {0};
    struct key key PL_CLEANUP(wipe_key) = {0};
    PL_TRY(read_file(&file, out_head, kind, set));
    const struct pl_span body = pl_span(file.p + HEAD_BYTES, file.n - HEAD_BYTES);
    *out = pl_wr_heap(body.n);
    uint8_t *plain = pl_wr_take(out, body.n - PL_GCM_TAG_BYTES);
    PL_REQUIRE(plain, NO_MEMORY);
    PL_TRY(derive(&key, set, hsm, file.p));
    PL_REQUIRE(pl_gcm_open(set->crypto, plain, key.bytes, zero_iv, PL_LIT(""), body) == PL_OK,
               BACKUP_DAMAGED);
    return PL_OK;
}

static pl_err decrypt(struct pl_index *index, const struct pl_backup_set *set,
                      const struct pl_hsm *hsm)
{
    struct pl_index_head head = {0};
    PL_TRY(pl_sealed_read(&index->plain, &head, PL_SEALED_INDEX, set, hsm));
    memcpy(index->path, set->path, sizeof(index->path));
    index->shown = (struct pl_backup_index){
        .path = index->path, .date_s = set->m.date, .complete = !head.incomplete};
    return pl_index_parse(index);
}

pl_err pl_backup_require_team(const struct pl_backup_set *set, const struct pl_hsm *hsm)
{
    if (!pl_register_exists(hsm))
        return pl_hsm_explain(PL_FAIL(TEAM_FOLDER), "this needs the folder of a team's member");
    if (memcmp(pl_anchor_roster(hsm->anchor)->team, set->m.team, sizeof(set->m.team)) != 0)
        return pl_hsm_explain(PL_FAIL(ROSTER_TEAM), "%s is a backup of another team", set->path);
    return PL_OK;
}

pl_err pl_index_open(struct pl_index **out, const struct pl_backup_set *set,
                     const struct pl_hsm *hsm)
{
    PL_TRY(pl_backup_require_team(set, hsm));
    *out = calloc(1, sizeof(**out));
    PL_REQUIRE(*out, NO_MEMORY);
    return explain(decrypt(*out, set, hsm), set);
}

void pl_index_free(struct pl_index **index)
{
    if (!*index)
        return;
    pl_wr_free(&(*index)->plain);
    free((void *)(*index)->pointers);
    free((*index)->item);
    free(*index);
}

void pl_backup_index_free(struct pl_backup_index *index)
{
    pl_index_free(&(struct pl_index *){(struct pl_index *)index});
}

pl_err pl_backup_index_read(struct pl_backup_index **out, struct pl_hsm *hsm, const char *folder)
{
    struct pl_backup_list list PL_CLEANUP(pl_backup_list_free) = {0};
    struct pl_backup_set set PL_CLEANUP(pl_backup_close) = {0};
    struct pl_index *index PL_CLEANUP(pl_index_free) = NULL;
    char path[PL_HSM_PATH_SIZE];
    *out = NULL;
    pl_hsm_enter();
    PL_REQUIRE(folder && *folder, CALL_ARGUMENT);
    PL_TRY(pl_backup_list(&list, folder));
    for (size_t i = 0; i < list.n; i++) {
        PL_TRY(pl_backup_list_path(path, &list, i));
        if (!pl_hsm_has_file(path, PL_INDEX_FILE))
            continue;
        PL_TRY(pl_backup_open(&set, path));
        PL_TRY(pl_index_open(&index, &set, hsm));
        *out = &index->shown;
        index = NULL;
        return PL_OK;
    }
    return pl_hsm_explain(PL_FAIL(FILE_MISSING), "%s has no backup with an index", folder);
}

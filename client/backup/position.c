#include "client/backup/position.h"
#include "client/records/kinds/followers.h"
#include "private/aftermath.h"

#include <string.h>
#include <time.h>

enum {
    POSITION_BYTES = PL_SHA256_BYTES + 8 + PL_VAULTS_MAX * (PL_ID_BYTES + 8),
    WANTED_BYTES = 512 * 1024,
    CLOCK_SKEW_S = 300,
};

bool pl_position_parse(struct pl_position *out, struct pl_span text)
{
    struct pl_rd r = pl_rd(text);
    pl_rd_copy(&r, out->wanted, sizeof(out->wanted));
    out->noted_s = (int64_t)pl_rd_be64(&r);
    for (out->n = 0; pl_rd_left(&r) && out->n < PL_VAULTS_MAX; out->n++) {
        pl_rd_copy(&r, out->log[out->n].vault_id, PL_ID_BYTES);
        out->log[out->n].size = pl_rd_be64(&r);
    }
    return pl_rd_end(&r) == PL_OK;
}

struct position {
    char path[PL_HSM_PATH_SIZE];
    uint8_t wanted[PL_SHA256_BYTES], bytes[POSITION_BYTES];
    struct pl_position stored;
    bool is_current;
};

/* Fails if there is no wanted state. */
static pl_err read_position(struct position *out, const char *descriptor)
{
    struct pl_crypto *c PL_CLEANUP(pl_crypto_cleanup) = NULL;
    struct pl_wr wanted PL_CLEANUP(pl_wr_free) = pl_wr_heap(WANTED_BYTES);
    struct pl_wr text = pl_wr_fixed(out->bytes, sizeof(out->bytes));
    PL_TRY(pl_store_beside(out->path, descriptor, PL_STORE_WANTED));
    PL_TRY(pl_file_read(&wanted, out->path, WANTED_BYTES));
    PL_TRY(pl_crypto_new(&c));
    PL_TRY(pl_sha256_one(c, out->wanted, pl_wr_span(&wanted)));
    PL_TRY(pl_hsm_join(out->path, descriptor, PL_POSITION_SUFFIX));
    out->is_current = pl_file_read(&text, out->path, POSITION_BYTES) == PL_OK &&
                      pl_position_parse(&out->stored, pl_wr_span(&text)) &&
                      memcmp(out->stored.wanted, out->wanted, sizeof(out->wanted)) == 0;
    return PL_OK;
}

/* A successor may have restored another of its predecessors, whose log is not comparable. The dates
 * must therefore agree with the sizes. */
bool pl_position_is_saved(const char *descriptor, const struct pl_roster *roster,
                          const struct pl_review_order *order)
{
    struct position p;
    uint64_t saved = 0;
    if (read_position(&p, descriptor) != PL_OK || !p.is_current)
        return false;
    for (size_t i = 0; i < p.stored.n; i++)
        for (const struct pl_restored *v = order->vault; v < order->vault + order->vaults; v++) {
            if (!pl_roster_succeeds(roster, p.stored.log[i].vault_id, v->vault_id))
                continue;
            if (p.stored.log[i].size > v->log_size || p.stored.noted_s > v->date_s + CLOCK_SKEW_S)
                return false;
            saved |= UINT64_C(1) << (v - order->vault);
        }
    /* One vault may have been down, and one vault's word is not enough. */
    const size_t agreeing = pl_count_bits(saved);
    return agreeing == order->vaults || (agreeing > 1 && agreeing + 1 == order->vaults);
}

static pl_err write_position(struct position *p, const struct pl_changes *now)
{
    struct pl_wr text = pl_wr_fixed(p->bytes, sizeof(p->bytes));
    pl_wr_bytes(&text, PL_ARR(p->wanted));
    pl_wr_be64(&text, (uint64_t)time(NULL));
    for (const struct pl_vault_changes *v = now->vault; v < now->vault + now->vaults; v++) {
        if (!v->changed)
            continue;
        pl_wr_bytes(&text, PL_ARR(v->vault_id));
        pl_wr_be64(&text, v->changed);
    }
    PL_TRY(pl_wr_end(&text));
    return pl_file_write(p->path, pl_wr_span(&text), 0600, PL_FILE_REPLACE);
}

pl_err pl_disks_note_positions(const char *folder, pl_changes_source *ask)
{
    char directory[PL_HSM_PATH_SIZE], path[PL_HSM_PATH_SIZE];
    struct pl_changes now = {0};
    bool asked = false;
    PL_TRY(pl_hsm_join(directory, folder, "/disks/"));
    DIR *d PL_CLEANUP(pl_dir_cleanup) = opendir(directory);
    for (const struct dirent *file; d && (file = readdir(d));) {
        struct position p;
        PL_TRY(pl_hsm_join(path, directory, file->d_name));
        if (!pl_store_has(path, PL_STORE_WANTED) || read_position(&p, path) != PL_OK ||
            p.is_current)
            continue;
        if (!asked)
            ask(&now, folder);
        asked = true;
        PL_TRY(write_position(&p, &now));
    }
    return PL_OK;
}

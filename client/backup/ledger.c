/* A backup's ledger says what key material it can restore, so that retention.c can compare two
 * backups. Names do not suffice for that, because they can be used again. It is sealed like the
 * index, and its body is:
 *
 *     for each entry: u8 1, vec name, 16 subject, 16 values, u32 oldest, u32 newest
 *     u8 0
 *
 * The name ends with a NUL. struct pl_saved_material explains the rest. */
#include "client/backup/backup.h"

#include <string.h>

enum { NAME_BYTES = 64 * 1024 };

void pl_ledger_add(struct pl_wr *ledger, const struct pl_saved_material *material)
{
    pl_wr_u8(ledger, 1);
    pl_wr_vec(ledger, pl_span(material->name, strlen(material->name) + 1));
    pl_wr_bytes(ledger, PL_ARR(material->subject));
    pl_wr_bytes(ledger, PL_ARR(material->values));
    pl_wr_be32(ledger, material->oldest);
    pl_wr_be32(ledger, material->newest);
}

void pl_ledger_end(struct pl_wr *ledger) { pl_wr_u8(ledger, 0); }

bool pl_ledger_next(struct pl_saved_material *out, struct pl_rd *r)
{
    const uint8_t kind = pl_rd_u8(r);
    if (kind != 1) {
        r->bad |= kind != 0 || pl_rd_left(r) > 0;
        return false;
    }
    const struct pl_span name = pl_rd_vec(r, NAME_BYTES);
    out->name = (const char *)name.p;
    pl_rd_copy(r, out->subject, sizeof(out->subject));
    pl_rd_copy(r, out->values, sizeof(out->values));
    out->oldest = pl_rd_be32(r);
    out->newest = pl_rd_be32(r);
    r->bad |= !name.n || name.p[name.n - 1] != '\0';
    return !r->bad;
}

void pl_ledger_read(struct pl_wr *out, char out_path[static PL_HSM_PATH_SIZE], struct pl_hsm *hsm,
                    const struct pl_backup_list *list, size_t at)
{
    struct pl_backup_set set PL_CLEANUP(pl_backup_close) = {0};
    struct pl_index_head head;
    if (pl_backup_list_path(out_path, list, at) != PL_OK ||
        pl_backup_open(&set, out_path) != PL_OK ||
        pl_sealed_read(out, &head, PL_SEALED_LEDGER, &set, hsm) != PL_OK)
        pl_wr_free(out);
}

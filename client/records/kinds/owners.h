/* The record of which vaults have data owners' keys. Its contents are
 *
 *     u8 1, and for each row {vec application, u32 keys, vec holders, vec samples}
 *
 * A row counts the keys of one application that have the same holders. Each holder is the start of
 * a vault's id. Each sample is the start of the SHA-256 of one key's handle and id. A large team
 * has fewer samples than keys. */
#ifndef PL_CLIENT_RECORDS_KINDS_OWNERS_H
#define PL_CLIENT_RECORDS_KINDS_OWNERS_H

#include "client/records/register/register.h"

#define PL_OWNERS_RECORD "pleiad.owners"
enum { PL_OWNERS_FORMAT = 1, PL_OWNERS_ID = 8 /* bytes of a holder or sample */ };

struct pl_owners_row {
    struct pl_span application, holders, samples;
    uint32_t keys;
};

/* The contents of the record; empty unless an administrator or a maintainer has written it. */
struct pl_span pl_owners_contents(const struct pl_value *v);
/* A reader of the rows. It is `bad` at once if the contents have another version. */
struct pl_rd pl_owners_rows(struct pl_span contents);
/* Reads the next row, which borrows. False at the end, and at a damaged row. */
bool pl_owners_row_parse(struct pl_owners_row *out, struct pl_rd *rows);
/* Appends a row to the contents, which may be empty. */
void pl_owners_row_write(struct pl_wr *contents, const struct pl_owners_row *row);

/* Writes the next contents, given the present ones. */
typedef pl_err pl_owners_edit(struct pl_wr *out, struct pl_span present, const void *arg);
/* Reads the record, and replaces it if `edit` changes it. Blocks. NAME_TAKEN, RECORD_*. */
PL_CHECKED pl_err pl_owners_record_edit(struct pl_hsm *hsm, pl_owners_edit *edit, const void *arg);

#endif
